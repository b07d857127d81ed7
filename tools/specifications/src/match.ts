/** The rules by which a result matches what a test expects: "Evaluating Matches" of the unified test format. */
import { inspect } from "node:util";
import { BSON, type Document } from "mongodb";

/** A test has not got what it expects. */
export class Mismatch extends Error {}

export interface Place {
  /** For messages. */
  readonly path: string;
  /** Whether a document here, or each one of a list here, may have further members. */
  readonly isRoot: boolean;
  /** The value that a test has saved under a name. */
  readonly entity: (name: string) => unknown;
}

/** @throws {Mismatch} naming the first difference. */
export function match(expected: unknown, actual: unknown, place: Place): void {
  if (Array.isArray(expected)) {
    const isAsLong = Array.isArray(actual) && actual.length === expected.length;
    demand(isAsLong, place.path, expected, actual);
    for (const [at, each] of expected.entries())
      match(each, (actual as unknown[])[at], { ...place, path: `${place.path}.${at}` });
  } else if (typeOf(expected) === "object") matchDocument(expected as Document, actual, place);
  else demand(comparable(expected) === comparable(actual), place.path, expected, actual);
}

/** @throws {Mismatch} unless it holds. */
export function demand(holds: boolean, path: string, expected: unknown, actual: unknown): void {
  if (!holds) throw new Mismatch(`${path}: expected ${show(expected)}, got ${show(actual)}`);
}

function show(value: unknown): string {
  return inspect(value, { breakLength: Infinity, compact: true, depth: 4 }).slice(0, 300);
}

function matchDocument(expected: Document, actual: unknown, place: Place): void {
  const [first = "", ...others] = Object.keys(expected);
  if (first.startsWith("$$") && others.length === 0)
    return matchOperator(first, expected[first], actual, place);
  demand(typeOf(actual) === "object", place.path, expected, actual);
  // The driver keeps sorts, keys of indexes and lists by number in maps.
  const members = (actual instanceof Map ? Object.fromEntries(actual) : actual) as Document;
  const names = Object.keys(place.isRoot ? expected : { ...expected, ...members });
  for (const name of names)
    match(expected[name], members[name], {
      ...place,
      path: `${place.path}.${name}`,
      isRoot: false,
    });
}

function matchOperator(name: string, operand: unknown, actual: unknown, place: Place): void {
  const check = (holds: boolean): void => demand(holds, place.path, { [name]: operand }, actual);
  switch (name) {
    case "$$exists":
      return check((actual !== undefined) === operand);
    case "$$type":
      return check([operand].flat().some((type) => hasType(actual, type as string)));
    case "$$unsetOrMatches":
      return actual === undefined ? undefined : match(operand, actual, place);
    case "$$matchesEntity":
      return match(place.entity(operand as string), actual, place);
    case "$$sessionLsid":
      return match(place.entity(`${operand as string}.lsid`), actual, place);
    case "$$matchesHexBytes":
      return check(Buffer.isBuffer(actual) && actual.equals(Buffer.from(operand as string, "hex")));
    default:
      throw new Error(`the runner lacks the operator ${name}`);
  }
}

/** The driver gives integers of both widths, and doubles, as plain numbers. */
function hasType(value: unknown, type: string): boolean {
  if (typeof value !== "number") return typeOf(value) === type;
  return type === "double" || (Number.isInteger(value) && (type === "int" || type === "long"));
}

const TYPES: Readonly<Record<string, string>> = {
  Binary: "binData",
  Decimal128: "decimal",
  Double: "double",
  Int32: "int",
  Long: "long",
  ObjectId: "objectId",
  Timestamp: "timestamp",
  bigint: "long",
  boolean: "bool",
  number: "double",
};

/** As the operator `$type` names it. */
function typeOf(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (value instanceof Date) return "date";
  const name = (Object(value) as { _bsontype?: string })._bsontype ?? typeof value;
  return TYPES[name] ?? name;
}

/** The same text for equal values, and for equal numbers of any type but decimal. */
function comparable(value: unknown): string {
  const type = typeOf(value);
  if (type === "int" || type === "long" || type === "double") return `number ${String(value)}`;
  const isSimple = type !== "undefined" && type !== "object" && type !== "array";
  return isSimple ? `${type} ${BSON.EJSON.stringify(value)}` : type;
}
