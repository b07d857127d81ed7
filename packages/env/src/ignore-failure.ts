import { isKvsError } from "./kvs-error.ts";

/** For `catch`, where a failure of disk, network or peer needs no handling. A bug is thrown on. */
export function ignoreFailure(error: unknown): undefined {
  if (!isKvsError(error)) throw error;
  return undefined;
}
