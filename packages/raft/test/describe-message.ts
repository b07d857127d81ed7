import { countOf, type EntryBatch, lastIndexOf } from "../src/core/entry.ts";
import { describeNode } from "../src/core/inspect.ts";
import { type Message } from "../src/core/message.ts";

/**
 * Describes a message in one line, such as
 * `n1->n2 append-request term=1 prev=0/0 entries=[1/1] commit=0`.
 */
export function describeMessage(message: Message): string {
  const { type, term } = message;
  const kind = "isPreVote" in message && message.isPreVote ? `pre-${type}` : type;
  const way = `${describeNode(message.from)}->${describeNode(message.to)}`;
  const content = CONTENTS[message.type](message as never);
  return `${way} ${kind} term=${term}${content === "" ? "" : ` ${content}`}`;
}

/**
 * Describes each batch as `term/index` or `term/first-last`, and names its kind unless that is
 * `command`.
 */
export function describeEntries(entries: readonly EntryBatch[]): string {
  const texts = entries.map((batch) => {
    const { term, firstIndex, kind } = batch;
    const range = countOf(batch) === 1 ? `${firstIndex}` : `${firstIndex}-${lastIndexOf(batch)}`;
    return `${term}/${range}${kind === "command" ? "" : `:${kind}`}`;
  });
  return `[${texts.join(" ")}]`;
}

type Describe<T extends Message["type"]> = (
  message: Extract<Message, { readonly type: T }>,
) => string;

const CONTENTS: { readonly [T in Message["type"]]: Describe<T> } = {
  "vote-request": (m) => `log=${m.lastTerm}/${m.lastIndex}${m.isTransfer ? " transfer" : ""}`,
  "vote-response": (m) => (m.granted ? "granted" : "refused"),
  "append-request": (m) =>
    `prev=${m.prevTerm}/${m.prevIndex} entries=${describeEntries(m.entries)} commit=${m.commitIndex}`,
  "append-response": (m) =>
    m.accepted
      ? `match=${m.matchIndex}`
      : `rejected=${m.rejectedIndex} hint=${m.hintTerm}/${m.hintIndex}`,
  "heartbeat-request": (m) => `round=${m.round} commit=${m.commitIndex}`,
  "heartbeat-response": (m) => `round=${m.round}`,
  "hibernate-request": (m) => `last=${m.lastIndex} commit=${m.commitIndex}`,
  "hibernate-response": (m) => (m.accepted ? "accepted" : "refused"),
  "snapshot-request": ({ snapshot, offset, data }) =>
    `snapshot=${snapshot.term}/${snapshot.index} offset=${offset} bytes=${data.length} of=${snapshot.sizeBytes}`,
  "snapshot-response": (m) => `snapshot=${m.index} offset=${m.offset}`,
  "timeout-now": (m) => `log=${m.lastTerm}/${m.lastIndex}`,
  "read-request": () => "",
  "read-response": (m) => `index=${m.index}`,
  "fetch-request": (m) => `prev=${m.prevTerm}/${m.prevIndex}`,
  "fetch-response": (m) =>
    `prev=${m.prevTerm}/${m.prevIndex} entries=${describeEntries(m.entries)}`,
};
