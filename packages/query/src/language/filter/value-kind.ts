import { type AnyDocument, type DocumentValue, isDocument } from "@kvs/codec/internal";

/** A copy of a date. */
export function copyDate(date: Date): Date {
  // oxlint-disable-next-line eslint/no-restricted-globals -- With an argument it reads no clock.
  return new Date(date.getTime());
}

export function isArray(value: unknown): value is readonly DocumentValue[] {
  return Array.isArray(value);
}

/** Whether a value is an embedded document, plain or exact. */
export function isObject(value: DocumentValue | undefined): value is AnyDocument {
  return isDocument(value);
}

/**
 * Whether something from outside is an object literal: its prototype is null or one that has none,
 * as `Object.prototype` of any realm. Instances of classes are not, arrays neither.
 */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** An object that is being built. */
export type MutableObject = Record<string, DocumentValue>;

/** A type as messages name it; never the value itself. */
export function describeKind(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "an array";
  if (value instanceof RegExp) return "a regular expression";
  if (typeof value === "object" && !isPlainObject(value)) return "an instance of a class";
  const names: Readonly<Record<string, string>> = {
    undefined: "undefined",
    string: "a string",
    object: "an object",
  };
  return names[typeof value] ?? `a ${typeof value}`;
}
