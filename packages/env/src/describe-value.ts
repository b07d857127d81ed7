const SHOWN_CHARACTERS_MAX = 40;

/**
 * Describes an invalid value for an error message: `undefined`, `"5"`, `a promise`,
 * `an instance of Person`. Long strings are truncated, and other large values are described only by
 * their type.
 */
export function describeValue(value: unknown): string {
  if (typeof value === "string") return quote(value);
  if (typeof value === "bigint") return `the bigint ${value}n`;
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`;
  return typeof value === "object" && value !== null ? describeObject(value) : String(value);
}

function describeObject(value: object): string {
  if (Array.isArray(value)) return "an array";
  if (typeof (value as Partial<PromiseLike<unknown>>).then === "function") return "a promise";
  const prototype: unknown = Object.getPrototypeOf(value);
  // Of another realm, it is an object whose prototype has none.
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return "an object";
  const { constructor: made } = value as { readonly constructor?: { readonly name?: unknown } };
  const name = made?.name;
  return `an instance of ${typeof name === "string" && name !== "" ? name : "a class"}`;
}

/** Returns the string in quotes, truncated to a length that fits in a message. */
export function quote(text: string): string {
  const isLong = text.length > SHOWN_CHARACTERS_MAX;
  return JSON.stringify(isLong ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}…` : text);
}
