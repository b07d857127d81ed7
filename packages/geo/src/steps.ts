import { KvsError } from "@kvs/env";

/**
 * - `GEO_TOO_COMPLEX`: validating, covering or comparing shapes takes too many steps, because very many of their edges
 *   lie close together; simplify the shapes, or split them.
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
    if (this.#left >= 0) return;
    throw new KvsError<GeoErrorCode>(
      "GEO_TOO_COMPLEX",
      `a shape needs more than the ${STEPS_MAX} steps allowed, because too many edges lie close together; ` +
        "simplify it, or split it into several shapes",
      { outcome: "none", details: { max: STEPS_MAX, mongoCode: 2 } },
    );
  }
}
