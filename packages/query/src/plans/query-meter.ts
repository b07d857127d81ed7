import { type Clock } from "@kvs/env";
import { CURSOR_BATCH_DEFAULT } from "@kvs/protocol/internal";
import { queryError } from "../language/query-error.ts";
import { type Examined } from "./plan-reader.ts";

/** A tenth of the default timeout of a request. */
const LONG_STEP_MS = 1000;

/** What one query has looked at, and how long it has worked. The time that a cursor waits for its reader does not count. */
export class QueryMeter implements Examined {
  keysExamined = 0;
  documentsExamined = 0;
  documentsReturned = 0;
  readonly #clock: Clock;
  #spentMs = 0;
  /** `undefined` while the query does not work. */
  #sinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get timeMs(): number {
    return (
      this.#spentMs + (this.#sinceMs === undefined ? 0 : this.#clock.monotonicMs() - this.#sinceMs)
    );
  }

  start(): void {
    this.#sinceMs ??= this.#clock.monotonicMs();
  }

  stop(): void {
    this.#spentMs = this.timeMs;
    this.#sinceMs = undefined;
  }

  /**
   * Whether a step that began when `timeMs` was `startMs` should end with the items that it has. A
   * large step would otherwise time out where matches become rare, although small steps would not.
   */
  isStepOver(startMs: number, itemCount: number): boolean {
    return itemCount >= CURSOR_BATCH_DEFAULT && this.timeMs - startMs >= LONG_STEP_MS;
  }

  /** @param maxTimeMS 0 for no limit. @throws {KvsError} `QUERY_TIME_LIMIT`. */
  check(maxTimeMS: number): void {
    if (maxTimeMS === 0 || this.timeMs <= maxTimeMS) return;
    const message = `the query exceeded its maxTimeMS of ${maxTimeMS}; add an index, or raise the limit`;
    throw queryError("QUERY_TIME_LIMIT", message, { maxTimeMS, mongoCode: 50 });
  }
}
