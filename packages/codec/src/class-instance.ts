import { toDate } from "./date-value.ts";
import { Decimal128 } from "./decimal128.ts";
import { type DocumentValue } from "./document-value.ts";
import {
  Binary,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  fromRegExp,
} from "./value-classes.ts";

/** What the classes of the package `bson` (versions 4 to 7) have, each some of it, and those of another copy of this package. */
interface Foreign {
  readonly _bsontype?: unknown;
  readonly value: number;
  readonly bytes: Uint8Array;
  readonly subtype?: number;
  readonly buffer: Uint8Array;
  readonly position: number;
  readonly sub_type: number;
  readonly t?: number;
  readonly i?: number;
  readonly high: number;
  readonly low: number;
  readonly pattern: string;
  readonly options: string;
  toHexString(): string;
  toString(): string;
  toJSON(): DocumentValue;
}

const CONVERSIONS = new Map<unknown, (value: Foreign) => DocumentValue>([
  ["ObjectId", (id) => new ObjectId(id.toHexString())],
  ["ObjectID", (id) => new ObjectId(id.toHexString())],
  ["Decimal128", ({ bytes }) => new Decimal128(bytes)],
  ["Int32", ({ value }) => value | 0],
  ["Double", ({ value }) => new Double(value)],
  ["Long", (long) => BigInt(long.toString())],
  ["Binary", binaryOfForeign],
  ["Timestamp", ({ t, i, high, low }) => new Timestamp(t ?? high >>> 0, i ?? low >>> 0)],
  ["MinKey", () => new MinKey()],
  ["MaxKey", () => new MaxKey()],
  ["BSONRegExp", ({ pattern, options }) => new RegularExpression(pattern, options)],
  // BSON has it as an ordinary document with $ref and $id.
  ["DBRef", (reference) => reference.toJSON()],
]);

function binaryOfForeign(binary: Foreign): Binary {
  if (binary.subtype !== undefined) return new Binary(binary.bytes, binary.subtype);
  return new Binary(binary.buffer.subarray(0, binary.position), binary.sub_type);
}

/** The value that an instance of a class of `bson` stands for; `undefined` for any other instance. */
export function fromBson(instance: object): DocumentValue | undefined {
  return CONVERSIONS.get((instance as Foreign)._bsontype)?.(instance as Foreign);
}

/**
 * The value that a date or a regular expression of another context stands for; `undefined` for any other instance. In
 * Jest, `structuredClone` and Node's modules make such instances, and `instanceof` does not know them.
 */
export function fromOtherContext(instance: object): DocumentValue | undefined {
  const tag = Object.prototype.toString.call(instance);
  if (tag === "[object Date]") return toDate((instance as Date).getTime());
  return tag === "[object RegExp]" ? fromRegExp(instance as RegExp) : undefined;
}

/**
 * Says what to do about an instance whose own enumerable properties are not all that it holds.
 *
 * @returns `undefined` if it can be stored as a document of those properties.
 */
export function adviceAgainst(instance: object): string | undefined {
  if ("then" in instance && typeof instance.then === "function") return "await it first";
  if ("_bsontype" in instance)
    return "BSON code and symbol values are not supported, so convert it to a string";
  if (instance instanceof Error) return "store its name and message in a plain object";
  if (ArrayBuffer.isView(instance) || instance instanceof ArrayBuffer) {
    return "convert it to a Uint8Array or an array of numbers";
  }
  // Built-in classes keep their state in internal slots, and all have a tag of their own.
  const isBuiltIn = Object.prototype.toString.call(instance) !== "[object Object]";
  if (Symbol.iterator in instance || Symbol.asyncIterator in instance) {
    return "convert it to an array or a string";
  }
  if (isBuiltIn) return "convert it to a string, a number or a plain object first";
  return adviceAgainstHiddenData(instance);
}

/** Says what to do about an instance of a program's class that may keep data outside its own properties. */
function adviceAgainstHiddenData(instance: object): string | undefined {
  if ("toJSON" in instance && typeof instance.toJSON === "function")
    return "its own properties may not be all of its data, so call its toJSON() and store the result";
  if (Object.keys(instance).length === 0 || inheritsData(instance))
    return "its data is not in its own properties, so copy the data into a plain object";
  if (inheritsGetter(instance))
    return "its class has a getter, whose value would be lost, so copy the data into a plain object";
  return undefined;
}

/** Skips the last prototype, `Object.prototype` of any context, whose `__proto__` is a getter. */
function inheritsGetter(instance: object): boolean {
  const prototype = Object.getPrototypeOf(instance) as object | null;
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  const isGetter = (name: string): boolean =>
    Object.getOwnPropertyDescriptor(prototype, name)!.get !== undefined;
  return Object.getOwnPropertyNames(prototype).some(isGetter) || inheritsGetter(prototype);
}

function inheritsData(instance: object): boolean {
  const prototype = Object.getPrototypeOf(instance) as Record<string, unknown>;
  for (const name in prototype) {
    const isData = typeof Reflect.get(prototype, name, instance) !== "function";
    if (isData && !Object.hasOwn(instance, name)) return true;
  }
  return false;
}
