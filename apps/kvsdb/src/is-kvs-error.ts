import { type KvsError, isKvsError as isKvsErrorOf } from "@kvs/env";
import { type KvsErrorCode } from "./error-code.ts";

/**
 * Tests for a `KvsError` with one of the given codes, or with any code if you give none. It also
 * recognizes errors from another copy of this package.
 *
 * @example
 * ```ts
 * try {
 *   await people.insert({ _id: "ada", name: "Ada" });
 * } catch (error) {
 *   if (!isKvsError(error, "DUPLICATE_ID")) throw error;
 * }
 * ```
 */
export function isKvsError(error: unknown, ...codes: readonly KvsErrorCode[]): error is KvsError;
/**
 * Tests for a `KvsError` with one of the given codes. This overload is for codes of the general
 * type `string`.
 */
export function isKvsError<Code extends string>(
  error: unknown,
  ...codes: readonly (string extends Code ? Code : never)[]
): error is KvsError;
export function isKvsError(error: unknown, ...codes: readonly string[]): error is KvsError {
  return isKvsErrorOf(error, ...codes);
}
