import { isKvsError } from "./kvs-error.ts";

/**
 * A `catch` handler that ignores operational failures, such as those of the disk, the network or a
 * peer. It rethrows bugs.
 */
export function ignoreFailure(error: unknown): undefined {
  if (!isKvsError(error)) throw error;
  return undefined;
}
