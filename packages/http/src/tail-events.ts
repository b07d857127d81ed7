/** A tailable cursor as server-sent events. The `id` of an event is the reader's position, `COLLECTION:AFTER:PROOF`. */
import { type ExtendedJson } from "@kvs/codec/internal";
import { type CancelSignal } from "@kvs/env";
import {
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  type Executor,
  type FoundDocument,
  OpenBatches,
  type QueryFields,
  type ReadOptions,
  type RequestOf,
  TAIL_WAIT_MS,
  objectOf,
} from "@kvs/protocol/internal";
import type { Call } from "./call.ts";
import { exactDocument } from "./cursors.ts";
import { badRequest } from "./errors.ts";
import { type Events } from "./event-streams.ts";
import { Data, jsonOf } from "./reply.ts";

type Position = Pick<RequestOf<"tail">, "id" | "after" | "proof">;

export class TailEvents implements Events {
  readonly #fields: QueryFields;
  readonly #consistency: ReadOptions | undefined;
  readonly #form: ExtendedJson;
  #position: Position;

  constructor({ asked, consistency, form }: Call, fields: QueryFields) {
    this.#fields = fields;
    this.#consistency = consistency;
    this.#form = form;
    this.#position = positionOf(asked.exchange.request.headers.get("last-event-id"));
  }

  first(executor: Executor, signal: CancelSignal): Promise<string> {
    return this.#step(executor, signal, 0);
  }

  next(executor: Executor, signal: CancelSignal): Promise<string> {
    return this.#step(executor, signal, TAIL_WAIT_MS);
  }

  heartbeat(): string {
    return `: heartbeat\n${this.#idLine()}\n`;
  }

  async #step(executor: Executor, signal: CancelSignal, waitMs: number): Promise<string> {
    const request = { type: "tail", ...this.#fields, ...this.#position, waitMs } as const;
    const context = { signal, consistency: this.#consistency, decodes: false };
    const batches = new OpenBatches(executor.execute(request, context));
    const found: FoundDocument[] = [];
    try {
      for (let isEnd = false; !isEnd;) {
        const batch = await batches.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
        found.push(...batch.items);
        isEnd = batch.isEnd;
      }
    } finally {
      await batches.close();
    }
    this.#position = objectOf(found.shift()!) as Position;
    if (found.length === 0) return "";
    const documents = found.map((document) => new Data(exactDocument(document), this.#form));
    return `${this.#idLine()}data: ${jsonOf({ documents })}\n\n`;
  }

  #idLine(): string {
    const { id, after, proof } = this.#position;
    return `id: ${id}:${after}${proof === undefined ? "" : `:${proof}`}\n`;
  }
}

/** Any other id is refused, since to begin again would give the reader documents twice. */
function positionOf(text = "0:0"): Position {
  const [, first, second, proof] = /^(\d{1,16}):(\d{1,16})(?::([\w.]{1,64}))?$/.exec(text) ?? [];
  const [id, after] = [Number(first), Number(second)];
  if (Number.isSafeInteger(id) && Number.isSafeInteger(after)) return { id, after, proof };
  throw badRequest("Last-Event-ID must be the id of an earlier event from this route");
}
