/** Checks for the arguments of the layers' public calls, whose callers may have no type checker. */
import { describeValue } from "./describe-value.ts";
import { KvsError } from "./kvs-error.ts";

/** - `BAD_ARGUMENT`: an argument of a layer's call, or the result of a callback, is invalid; the message names it. */
type ArgumentErrorCode = "BAD_ARGUMENT";

/** @param expected Completes "NAME must be …". */
export function badArgument(
  name: string,
  expected: string,
  value: unknown,
): KvsError<ArgumentErrorCode> {
  return argumentError(name, `${name} must be ${expected}, but got ${describeValue(value)}`);
}

/** Like `badArgument`, for a problem that does not fit its sentence. */
export function argumentError(name: string, message: string): KvsError<ArgumentErrorCode> {
  return new KvsError("BAD_ARGUMENT", message, { outcome: "none", details: { argument: name } });
}

/** Unlike `instanceof`, this also recognizes the arrays of another realm, such as a Buffer under Jest. */
export function isBytes(value: unknown): value is Uint8Array {
  if (value instanceof Uint8Array) return true;
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array";
}

export function requireBytes(name: string, value: unknown): void {
  if (!isBytes(value)) throw badArgument(name, "a Uint8Array or a Buffer", value);
}

/** Both bounds are inclusive. */
export function requireInteger(
  name: string,
  value: number,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  throw badArgument(name, `an integer ${range}`, value);
}

export function requireOneOf(name: string, value: string, allowed: readonly string[]): void {
  if (!allowed.includes(value)) throw badArgument(name, `one of "${allowed.join('", "')}"`, value);
}

export function requirePath(value: unknown): void {
  if (typeof value !== "string" || value === "")
    throw badArgument("path", "a non-empty string", value);
}

export function requireArray(name: string, value: unknown): void {
  if (!Array.isArray(value)) throw badArgument(name, "an array", value);
}

export function requireObject(name: string, value: unknown): void {
  if (typeof value !== "object" || value === null) throw badArgument(name, "an object", value);
}

export function requireFunction(name: string, value: unknown): void {
  if (typeof value !== "function") throw badArgument(name, "a function", value);
}
