/**
 * A live query as server-sent events. The steps of the node pass through as they are: to compare results, the gateway would
 * have to hold one for each stream. The `id` of an event is the reader's position, `VERSION:TOKEN`.
 */
import { type ExtendedJson, decodeExact } from "@kvs/codec/internal";
import { type CancelSignal } from "@kvs/env";
import {
  type Executor,
  FOUND_LIMITS,
  type LiveDocument,
  type LiveEdit,
  type LivePosition,
  type QueryFields,
  type ReadOptions,
} from "@kvs/protocol/internal";
import type { Call } from "./call.ts";
import { type Events, HEARTBEAT_MS } from "./event-streams.ts";
import { Data, jsonOf } from "./reply.ts";

export class LiveEvents implements Events {
  readonly #fields: QueryFields;
  readonly #consistency: ReadOptions | undefined;
  readonly #form: ExtendedJson;
  #since: LivePosition | undefined;

  constructor({ asked, consistency, form }: Call, fields: QueryFields) {
    this.#fields = fields;
    this.#consistency = consistency;
    this.#form = form;
    this.#since = positionOf(asked.exchange.request.headers.get("last-event-id"));
  }

  first(executor: Executor, signal: CancelSignal): Promise<string> {
    return this.#step(executor, signal, 0);
  }

  next(executor: Executor, signal: CancelSignal): Promise<string> {
    return this.#step(executor, signal, HEARTBEAT_MS);
  }

  heartbeat(): string {
    return `: heartbeat\nid: ${idOf(this.#since!)}\n\n`;
  }

  async #step(executor: Executor, signal: CancelSignal, waitMs: number): Promise<string> {
    const request = { type: "live", ...this.#fields, since: this.#since, waitMs } as const;
    const answer = await executor.execute(request, { signal, consistency: this.#consistency });
    const { token, isWhole, steps } = answer;
    this.#since = { version: answer.version, token };
    const events = steps.map(({ version, edits }, at) => {
      const event = isWhole
        ? { version, documents: edits.map(({ document }) => this.#data(document!)) }
        : { version, changes: edits.map((edit) => this.#changeOf(edit)) };
      // The token of a ruled caller fits only the version of the answer, at which the result is that of the last step.
      const position = at === steps.length - 1 ? answer : { version, token };
      return `id: ${idOf(position)}\ndata: ${jsonOf(event)}\n\n`;
    });
    return events.join("");
  }

  #changeOf({ index, document }: LiveEdit): object {
    if (document === undefined) return { type: "left", index };
    return { type: "entered", index, document: this.#data(document) };
  }

  #data({ data }: LiveDocument): Data {
    return new Data(decodeExact(data, FOUND_LIMITS), this.#form);
  }
}

function idOf({ version, token }: LivePosition): string {
  return `${version}:${token}`;
}

/** A reader with any other id gets the whole result, as does one whose token the node does not know. */
function positionOf(id = ""): LivePosition | undefined {
  const [, version, token] = /^(\d{1,16}):(.+)$/.exec(id) ?? [];
  const isValid = token !== undefined && Number.isSafeInteger(Number(version));
  return isValid ? { version: Number(version), token } : undefined;
}
