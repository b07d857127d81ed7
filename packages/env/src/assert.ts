/**
 * The error for a violated invariant. It always means a bug in the program, never a fault of the
 * caller, the disk or the network.
 */
export class AssertionFailure extends Error {
  override readonly name = "AssertionFailure";
}

/**
 * Stops the engine when `condition` is false. Never catch what it throws: the state can no longer
 * be trusted.
 *
 * @param invariant What must hold, phrased as a true statement, such as "the term never goes back".
 * @throws {AssertionFailure} if `condition` is false.
 */
export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new AssertionFailure(invariant);
}

/**
 * Marks the end of an exhaustive `switch`. A missing case is a compile error, and an unknown value
 * at run time throws.
 *
 * @throws {AssertionFailure} always.
 */
export function unreachable(value: never, what = "value"): never {
  throw new AssertionFailure(`every ${what} is handled, but not ${JSON.stringify(value)}`);
}
