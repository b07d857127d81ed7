import { type KvsError, isKvsError as isKvsErrorOf } from "@kvs/env";
import { type KvsErrorCode } from "./error-code.ts";

/** Whether `error` is a `KvsError`, also of another copy of this package, and has one of `codes` if any are given. */
export function isKvsError(error: unknown, ...codes: readonly KvsErrorCode[]): error is KvsError;
export function isKvsError<Code extends string>(
  error: unknown,
  ...codes: readonly (string extends Code ? Code : never)[]
): error is KvsError;
/** @deprecated KVS has no such code. If it is a code of your own, give it the type `string`. */
export function isKvsError(error: unknown, ...codes: readonly string[]): error is KvsError;
export function isKvsError(error: unknown, ...codes: readonly string[]): error is KvsError {
  return isKvsErrorOf(error, ...codes);
}
