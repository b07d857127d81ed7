/**
 * The requests of live queries. A reader keeps its own copy of the result, and asks again and again for what follows it.
 * The node keeps nothing for a reader. So any node can answer the next request, and rights are checked for each.
 */
import { isKvsError } from "@kvs/env";
import { badArgument } from "../base/arguments.ts";
import { protocolError } from "../base/protocol-error.ts";
import { Encoded } from "../data/encoded.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import type { QueryFields } from "./query-requests.ts";
import { readQuery, writeQuery } from "./request-fields.ts";
import { type RequestRows, obeys } from "./request-row.ts";

/** The longest that a request waits for a difference. It is long, so that idle readers cost a node little. */
export const LIVE_WAIT_MS = 10_000;

/** The queries of one group. Each poll brings all of them again. */
export const LIVE_GROUP_MAX = 64;

export interface PolledQuery extends QueryFields {
  /** The position of the last answer. Without one, the whole result comes at once. */
  readonly since: LivePosition | undefined;
}

export interface LiveRequest extends PolledQuery {
  readonly type: "live";
  /** How long to wait if nothing follows `since`. The node waits for at most `LIVE_WAIT_MS`. */
  readonly waitMs: number;
}

/** Polls several queries at one version, and waits until any has a difference. If one of them fails, the request does. */
export interface LiveAllRequest {
  readonly type: "liveAll";
  readonly queries: readonly PolledQuery[];
  readonly waitMs: number;
}

/** Names the result that a reader has. */
export interface LivePosition {
  /** A fresh query at this version has that result. */
  readonly version: number;
  /**
   * Only nodes read it. A version alone would not do, since versions may repeat after a restore or a forced promotion.
   * A node that cannot tell from the token that its steps fit the reader's result sends the whole result.
   */
  readonly token: string;
}

/** Readers change nothing in an answer, so a node may give the same one to all of them. It fits one frame. */
export interface LiveAnswer extends LivePosition {
  /** If true, there is exactly one step, and it begins with an empty list in place of the reader's result. */
  readonly isWhole: boolean;
  /** In the order of their commits. There are none if the wait ended without a difference. */
  readonly steps: readonly LiveStep[];
}

/** What one commit has done to the result. */
export interface LiveStep {
  readonly version: number;
  /** Each applies to the list that the edits before it have left. A document that changes or moves is removed and inserted. */
  readonly edits: readonly LiveEdit[];
}

/** Inserts the document at the index. Without a document, it removes the one that is there. */
export interface LiveEdit {
  readonly index: number;
  readonly document?: LiveDocument | undefined;
}

export interface LiveDocument {
  /** Identifies the document within a result, on every node, even if the projection hides `_id`. A well-formed text. */
  readonly key: string;
  /** The whole document as the projection leaves it, encoded. Readers compare these bytes to see whether it has changed. */
  readonly data: Uint8Array;
}

export interface LiveAnswers {
  readonly live: LiveAnswer;
  /** One answer for each query, all with the same version. The list is empty if no node could tell, and the reader asks again. */
  readonly liveAll: readonly LiveAnswer[];
}

const QUERY_FIELDS = 4;
const ANSWER_FIELDS = 4;

export const LIVE_ROWS: RequestRows<{ live: 96; liveAll: 98 }> = {
  live: {
    code: 96,
    forTenants: "always",
    underRules: obeys,
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find" }],
    audit: { values: ({ query }) => ({ query }), isEmpty },
    isLong: true,
    fields: QUERY_FIELDS + 1,
    write(frame, request) {
      writePolled(frame, request);
      frame.uint(request.waitMs);
    },
    read: (reader) => ({
      type: "live",
      ...readQuery(reader),
      since: readPosition(reader),
      waitMs: reader.uint(),
    }),
    answer: { type: "value", fields: ANSWER_FIELDS, write: writeAnswer, read: readAnswer },
  },
  liveAll: {
    code: 98,
    forTenants: "always",
    underRules: obeys,
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find", collections: collectionsOf }],
    audit: {
      facts: (request) => ({ collections: collectionsOf(request) }),
      values: ({ queries }) => ({
        queries: queries.map(({ collection, query }) => ({ collection, query })),
      }),
      isEmpty: (answers) => answers.every(isEmpty),
    },
    isLong: true,
    fields: 2,
    write(frame, { queries, waitMs }) {
      frame.array(queries.length * QUERY_FIELDS);
      for (const query of queries) writePolled(frame, query);
      frame.uint(waitMs);
    },
    read(reader) {
      const length = reader.array() / QUERY_FIELDS;
      checkGroupSize(length);
      const queries = Array.from({ length }, () => ({
        collection: reader.text(),
        query: new Encoded(reader.bytes().slice()),
        since: readPosition(reader),
      }));
      return { type: "liveAll", queries, waitMs: reader.uint() };
    },
    answer: {
      type: "value",
      fields: 1,
      write(frame, answers) {
        frame.array(answers.length * ANSWER_FIELDS);
        for (const answer of answers) writeAnswer(frame, answer);
      },
      read: (reader) =>
        Array.from({ length: reader.array() / ANSWER_FIELDS }, () => readAnswer(reader)),
    },
  },
};

/**
 * Whether the error of a remote request says that no node can serve it for now. Live queries and
 * feeds wait for such an outage to end. `TXN_CLOSED` is then about the node's store.
 */
export function isOutage(error: unknown): boolean {
  const codes = ["DEADLINE_EXCEEDED", "CONNECTION_LOST", "TXN_CLOSED"];
  return isKvsError(error) && (error.retryable || codes.includes(error.code));
}

/** Whether a request polls one live query, or a group. */
export function isLive(request: {
  readonly type: string;
}): request is LiveRequest | LiveAllRequest {
  return request.type === "live" || request.type === "liveAll";
}

export function polledQueries(request: LiveRequest | LiveAllRequest): readonly PolledQuery[] {
  return request.type === "live" ? [request] : request.queries;
}

/** @throws {KvsError} `BAD_OPTION`. */
export function checkGroupSize(count: number): void {
  if (Number.isInteger(count) && count > 0 && count <= LIVE_GROUP_MAX) return;
  throw badArgument(
    "queries",
    `a group must have 1 to ${LIVE_GROUP_MAX} live queries, but got ${count}; ` +
      "pass them by name, as in db.live({ tasks: tasks.find() })",
  );
}

export function liveInTransaction(): Error {
  return protocolError(
    "BAD_OPTION",
    "cannot run a live query inside a transaction; open it outside the transaction",
  );
}

function collectionsOf({ queries }: LiveAllRequest): string[] {
  return [...new Set(queries.map(({ collection }) => collection))];
}

function isEmpty({ steps }: LiveAnswer): boolean {
  return steps.length === 0;
}

function writePolled(frame: FrameWriter, polled: PolledQuery): void {
  writeQuery(frame, polled);
  frame.text(polled.since?.token ?? "");
  frame.uintIfAny(polled.since?.version);
}

function readPosition(reader: FrameReader): LivePosition | undefined {
  const token = reader.text();
  const version = reader.uintIfAny();
  return version === undefined ? version : { token, version };
}

function writeAnswer(frame: FrameWriter, { token, version, isWhole, steps }: LiveAnswer): void {
  frame.text(token);
  frame.uint(version);
  frame.bool(isWhole);
  frame.array(steps.length * 2);
  for (const step of steps) {
    frame.uint(step.version);
    frame.array(step.edits.length * 3);
    for (const { index, document } of step.edits) {
      frame.uint(index);
      frame.text(document?.key ?? "");
      frame.bytesIfAny(document?.data);
    }
  }
}

function readAnswer(reader: FrameReader): LiveAnswer {
  return {
    token: reader.text(),
    version: reader.uint(),
    isWhole: reader.bool(),
    steps: Array.from({ length: reader.array() / 2 }, () => ({
      version: reader.uint(),
      edits: Array.from({ length: reader.array() / 3 }, () => {
        const index = reader.uint();
        const key = reader.text();
        const data = reader.bytesIfAny();
        return { index, document: data && { key, data } };
      }),
    })),
  };
}
