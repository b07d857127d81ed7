import { type Trace } from "@kvs/env";
import { type IndexAdvice, type SlowQuery } from "@kvs/protocol";
import { type Collation } from "../language/collation/collation.ts";

/** When the table is full, the shape that was not seen for the longest time makes room. */
const SHAPES_MAX = 500;

const NONE = {
  count: 0,
  timeMs: 0,
  timeMsMax: 0,
  keysExamined: 0,
  documentsExamined: 0,
  documentsReturned: 0,
};

type Summary = Omit<SlowQuery, keyof IndexAdvice>;

/** An index with which a query would have done less work. */
export interface WantedIndex {
  /** The first fields. Their order and directions do not matter. */
  readonly equal: readonly string[];
  readonly sorted: readonly (readonly [path: string, direction: 1 | -1])[];
  readonly range: string | undefined;
  readonly collation: Collation | undefined;
}

/** The queries of one shape, and what is kept of the latest one. */
interface SlowShape {
  readonly summary: Summary;
  readonly wanted: readonly WantedIndex[];
  /** As `exampleOf` gives it. It is the only part with values of users. */
  readonly example: Uint8Array | undefined;
}

/** Sums up the slow queries of a store by their shape. */
export class SlowQueryTable {
  /** Where each slow query is logged. */
  readonly trace: Trace;
  /** From this time on a query is slow; `undefined` if none is. An operator may change it. */
  thresholdMs: number | undefined;
  /** The one that was seen last comes last. */
  readonly #shapes = new Map<string, SlowShape>();
  readonly #onQuery: (() => void) | undefined;

  constructor(trace: Trace, thresholdMs: number | undefined, onQuery?: () => void) {
    this.#onQuery = onQuery;
    this.trace = trace;
    this.thresholdMs = thresholdMs;
  }

  add(query: Omit<Summary, "count" | "timeMsMax">, latest: Omit<SlowShape, "summary">): void {
    this.#onQuery?.();
    const key = keyOf(query);
    const before = this.#shapes.get(key)?.summary ?? NONE;
    this.#shapes.delete(key);
    if (this.#shapes.size >= SHAPES_MAX) this.#shapes.delete(this.#shapes.keys().next().value!);
    const summary = {
      ...query,
      count: 1 + before.count,
      timeMs: query.timeMs + before.timeMs,
      timeMsMax: Math.max(query.timeMs, before.timeMsMax),
      keysExamined: query.keysExamined + before.keysExamined,
      documentsExamined: query.documentsExamined + before.documentsExamined,
      documentsReturned: query.documentsReturned + before.documentsReturned,
    };
    this.#shapes.set(key, { summary, ...latest });
  }

  find(name: Pick<SlowQuery, "database" | "collection" | "shape">): SlowShape | undefined {
    return this.#shapes.get(keyOf(name));
  }

  /** Those with the most time first. */
  list(): SlowShape[] {
    return [...this.#shapes.values()].toSorted((a, b) => b.summary.timeMs - a.summary.timeMs);
  }
}

function keyOf(name: Pick<SlowQuery, "database" | "collection" | "shape">): string {
  return JSON.stringify([name.database, name.collection, name.shape]);
}
