/** Checks for the arguments of the log's public calls. Each throws `BAD_ARGUMENT`. */
import { type DataKeys, type Environment } from "@kvs/env";
import { badArgument, requireFunction, requireObject } from "@kvs/env/internal";

/** Checks an upper bound that need not be a record's position: it may be negative, or have a fraction. */
export function requireAtMost(name: string, position: number, max: number): void {
  if (typeof position === "number" && position <= max) return;
  throw badArgument(name, `a number up to ${max}`, position);
}

/** Checks an estimate of bytes, which may have a fraction. */
export function requireSize(name: string, bytes: number, max: number = Infinity): void {
  if (typeof bytes === "number" && bytes >= 0 && bytes <= max) return;
  throw badArgument(name, max === Infinity ? "at least 0" : `a number from 0 to ${max}`, bytes);
}

export function requireBoolean(name: string, value: unknown): void {
  if (typeof value !== "boolean") throw badArgument(name, "a boolean", value);
}

/** Rejects unknown options, because a misspelled `from` would replay the whole log. */
export function requireOptions(options: object, known: readonly string[]): void {
  requireObject("options", options);
  for (const name of Object.keys(options)) {
    if (known.includes(name)) continue;
    throw badArgument("each name in options", `one of "${known.join('", "')}"`, name);
  }
}

/** Checks that `value` is an object with these methods. */
export function requireMethods(name: string, value: unknown, methods: readonly string[]): void {
  requireObject(name, value);
  for (const method of methods) {
    requireFunction(`${name}.${method}`, Reflect.get(value as object, method));
  }
}

export function requireEnvironment(environment: Environment): void {
  requireObject("environment", environment);
  requireMethods("environment.disk", environment.disk, ["open"]);
}

/** Checks the option `keys`. The message never shows the value, which may be a key. */
export function requireKeys(keys: DataKeys | undefined): void {
  if (keys === undefined || typeof keys?.cipherOf === "function") return;
  throw secretArgumentError("keys", "an object with `currentId` and `cipherOf`", keys);
}

/** Like `badArgument`, but shows only the type of the value. */
export function secretArgumentError(name: string, expected: string, value: unknown): Error {
  return badArgument(name, expected, typeof value === "string" ? Object(value) : value);
}
