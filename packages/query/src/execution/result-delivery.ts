import { type ResultSink } from "@kvs/protocol/internal";
import { isSelection, selectAtOnce } from "../language/projection/select-bytes.ts";
import { type QueryPlan } from "../plans/query-plan.ts";

/** A longer document comes as an item, whose conversion can pause. This much takes about 1 ms. */
const DELIVERED_BYTES_MAX: number = 128 << 10;

/**
 * Projects the results of a `find`, and passes them to the caller's `ResultSink`.
 *
 * 1. It takes documents only between `begin` and `end`, and within the limits of that step.
 * 2. Once it has declined a document, it takes no other in that step, so results keep their order.
 */
export class ResultDelivery implements ResultSink {
  /** The documents that were taken in the current step, and their bytes after the projection. */
  count = 0;
  bytes = 0;
  /** Whether any step has taken a document. */
  hasTaken = false;
  readonly #sink: ResultSink;
  readonly #query: { readonly plan: QueryPlan };
  #countMax = 0;
  #bytesMax = 0;

  constructor(sink: ResultSink, query: { readonly plan: QueryPlan }) {
    this.#sink = sink;
    this.#query = query;
  }

  get isFull(): boolean {
    return this.count >= this.#countMax || this.bytes >= this.#bytesMax;
  }

  /** Whether the plan's projection can be applied to stored bytes. */
  get fitsPlan(): boolean {
    const { projection } = this.#query.plan;
    return projection === undefined || isSelection(projection);
  }

  begin(countMax: number, bytesMax: number): void {
    this.count = 0;
    this.bytes = 0;
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
  }

  end(): void {
    this.#countMax = 0;
  }

  take(bytes: Uint8Array, from: number, to: number, id: string | undefined): boolean {
    if (this.isFull) return false;
    const { projection } = this.#query.plan;
    if (to - from > DELIVERED_BYTES_MAX || !this.fitsPlan) return this.#decline();
    if (projection === undefined) return this.#pass(bytes, from, to, id);
    const writer = selectAtOnce(projection, { id, data: bytes.subarray(from, to) });
    return this.#pass(writer.buffer, 0, writer.position, undefined);
  }

  #pass(bytes: Uint8Array, from: number, to: number, id: string | undefined): boolean {
    if (!this.#sink.take(bytes, from, to, id)) return this.#decline();
    this.count++;
    this.bytes += to - from;
    this.hasTaken = true;
    return true;
  }

  #decline(): false {
    this.end();
    return false;
  }
}
