import { KvsError } from "@kvs/env";

/**
 * - `GEO_TOO_COMPLEX`: a shape has too many positions, or so many edges close together that validating or comparing it
 *   takes too many steps; simplify the shape, or split it.
 */
export type GeoErrorCode = "GEO_TOO_COMPLEX";

/**
 * The most boxes and edges that one operation looks at. An operation cannot pause, and this many take about half a
 * second. Validating a border takes about 10 steps for each vertex.
 */
const STEPS_MAX = 10_000_000;

/** Counts the work of one operation, which for contrived shapes grows with the square of their edges. */
export class Steps {
  #left = STEPS_MAX;

  /** @throws {KvsError} `GEO_TOO_COMPLEX`. */
  take(count: number): void {
    this.#left -= count;
    if (this.#left < 0)
      throw tooComplex("steps, because too many of its edges lie close together", STEPS_MAX);
  }
}

export function tooComplex(what: string, max: number): KvsError<GeoErrorCode> {
  return new KvsError(
    "GEO_TOO_COMPLEX",
    `a shape takes more than the limit of ${max} ${what}; simplify it, or split it into several shapes`,
    { outcome: "none", details: { max, mongoCode: 2 } },
  );
}
