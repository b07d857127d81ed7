import { KvsError } from "@kvs/env";

/**
 * - `GEO_TOO_COMPLEX`: a shape has too many vertices, or too many edges close together; simplify it, or split it.
 */
export type GeoErrorCode = "GEO_TOO_COMPLEX";

/**
 * The most boxes and edges that one operation looks at. This many take up to a second.
 * Validating a border takes about 7 steps for each vertex, and comparing two that coincide about 70.
 */
const STEPS_MAX = 10_000_000;

/** The steps between two pauses, which take about a millisecond. */
const SLICE_STEPS = 8192;

/** As many edges are read, or put into a tree, between two pauses. */
export const SLICE_EDGES = 2048;

/** Counts the steps of one operation, and ends it at a limit: for contrived shapes they grow with the square of the edges. */
export class WorkLimit {
  readonly #max: number;
  #taken = 0;
  #pausedAt = 0;

  constructor(max: number = STEPS_MAX) {
    this.#max = max;
  }

  /** @throws {KvsError} `GEO_TOO_COMPLEX`. */
  take(count: number): void {
    this.#taken += count;
    if (this.#taken > this.#max)
      throw tooComplex(
        "processing steps, because too many of its edges lie close together",
        this.#max,
      );
  }

  /** True once for each slice of steps. */
  isPauseDue(): boolean {
    if (this.#taken - this.#pausedAt < SLICE_STEPS) return false;
    this.#pausedAt = this.#taken;
    return true;
  }
}

export function tooComplex(what: string, max: number): KvsError<GeoErrorCode> {
  return new KvsError(
    "GEO_TOO_COMPLEX",
    `a shape exceeds the limit of ${max} ${what}; simplify it, or split it into several shapes`,
    { outcome: "none", details: { max, mongoCode: 2 } },
  );
}
