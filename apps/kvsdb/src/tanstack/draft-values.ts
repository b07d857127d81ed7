/**
 * Gets values such as an `ObjectId` back from a draft of TanStack DB, which copies class instances into plain objects.
 *
 * That copy keeps properties with symbol keys, and does not copy functions. So each instance gets a hidden function that
 * returns it. The function survives when an edit moves the value, and when the next edit copies a pending row again.
 */
const INSTANCE = Symbol.for("kvs.tanstack.instance");

export type Fields = Readonly<Record<string, unknown>>;

/** Prepares all instances in a value for being copied. */
export function markInstances(value: unknown): void {
  if (typeof value !== "object" || value === null || isCopiedWhole(value)) return;
  if (Array.isArray(value) || value instanceof Map) {
    for (const item of value.values()) markInstances(item);
  } else if (isFields(value)) {
    for (const item of Object.values(value)) markInstances(item);
  } else if (!(INSTANCE in value)) Reflect.defineProperty(value, INSTANCE, { value: () => value });
}

/**
 * A copy of a draft's value, with the instances in place of their copies. As in the database, `undefined` is an absent field,
 * or null in an array.
 *
 * @throws {TypeError} if the edit has changed the inside of such a copy.
 */
export function withInstances(value: unknown): unknown {
  if (Array.isArray(value)) return Array.from(value, (item) => withInstances(item) ?? null);
  if (value instanceof Map)
    return new Map(Array.from(value, ([key, item]) => [key, withInstances(item)]));
  if (!isFields(value)) return value;
  const instance = (Reflect.get(value, INSTANCE) as (() => object) | undefined)?.();
  if (instance === undefined) {
    const fields = Object.entries(value).filter(([, item]) => item !== undefined);
    return Object.fromEntries(fields.map(([name, item]) => [name, withInstances(item)]));
  }
  if (signatureOf({ ...instance }) === signatureOf(value)) return instance;
  throw new TypeError(
    `an instance of ${instance.constructor.name} cannot be modified in place; assign a new instance`,
  );
}

/** Whether a value is a plain object, of any realm. */
export function isFields(value: unknown): value is Fields {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** A string that is equal for equal values of the same types. */
export function signatureOf(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value !== "object" || value === null)
    return Object.is(value, -0) ? "-0" : String(value);
  if (value instanceof Date) return `Date(${value.getTime()})`;
  if (value instanceof RegExp) return `RegExp(${JSON.stringify(String(value))})`;
  if (ArrayBuffer.isView(value))
    return `${Reflect.get(value, Symbol.toStringTag)}(${(value as Uint8Array).join()})`;
  if (Array.isArray(value) || value instanceof Map)
    return `[${Array.from(value, signatureOf).join()}]`;
  // The string of an instance also shows what it keeps in private fields.
  const type = isFields(value)
    ? ""
    : `${value.constructor.name}(${(value as { toString(): string }).toString()})`;
  return `${type}{${Object.entries(value).map(signatureOf).join()}}`;
}

function isCopiedWhole(value: object): boolean {
  return value instanceof Date || value instanceof RegExp || ArrayBuffer.isView(value);
}
