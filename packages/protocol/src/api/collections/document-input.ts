import {
  type AnyDocument,
  type DocumentValue,
  bsonTypeOf,
  isDocument,
  memberOf,
  toExact,
  utf8Length,
} from "@kvs/codec/internal";
import { KvsError, describeValue } from "@kvs/env/internal";
import { describeGiven } from "../../base/arguments.ts";
import { FIND_QUERY } from "../../data/query-spelling.ts";
import { protocolError } from "../../base/protocol-error.ts";

/**
 * Checks the arguments of a collection's methods. The database runs these checks, and so does the client before it
 * sends a request.
 */

const ID_BYTES_MAX = 512;
const ID_TYPES: ReadonlySet<string> = new Set(["number", "bigint", "boolean"]);

/** Whether an `_id` is a string of 1 to 512 bytes. Only the key of its row holds it. */
export function isDocumentId(id: unknown): id is string {
  return typeof id === "string" && id.length > 0 && utf8Length(id) <= ID_BYTES_MAX;
}

/**
 * The exact value of the id that a method such as `get` is given. Null, the empty text and objects can be ids, but as an
 * argument they are nearly always a variable that is not set, or a filter: such documents are reached by a filter.
 *
 * @throws {KvsError} `QUERY_BAD_ID`.
 */
export function idArgument(id: unknown): DocumentValue {
  if (typeof id === "string" && id !== "") return id;
  if (typeof id === "object" ? id !== null && isTyped(id) : ID_TYPES.has(typeof id)) {
    const value = toExact(id);
    if (bsonTypeOf(value) !== "regex" && !Number.isNaN(value)) return value;
  }
  const advice =
    describeValue(id) === "an object"
      ? "to search by other fields, use find({filter: …})"
      : undefined;
  const shown = id === "" ? "an empty string" : describeGiven(id, advice);
  throw protocolError(
    "QUERY_BAD_ID",
    `_id must be a string, a number, an ObjectId or another scalar value, but got ${shown}`,
  );
}

/** Whether an object is a value other than a list or a document. */
function isTyped(value: object): boolean {
  if (Array.isArray(value)) return false;
  return !isDocument(value) || ("_bsontype" in value && !Object.hasOwn(value, "_bsontype"));
}

/** The `_id` that a caller's document has. */
export function givenId(document: object): unknown {
  if (document instanceof Map) return document.get("_id");
  return Object.hasOwn(document, "_id") ? (document as { readonly _id?: unknown })._id : undefined;
}

/**
 * Checks that a document has names and values. The encoder alone would also accept dates, bytes and arrays.
 *
 * @param call The name of the method, for messages.
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkDocumentInput(call: string, document: unknown): asserts document is object {
  if (isDocument(document) && !isTyped(document) && !(document instanceof Promise)) return;
  throw protocolError(
    "BAD_OPTION",
    `${call} expects an object, but got ${describeGiven(document)}`,
  );
}

/**
 * The items of any iterable object, as an array.
 *
 * @throws {KvsError} `BAD_OPTION` for any other value.
 */
export function listOf<T>(what: string, items: readonly T[]): readonly T[] {
  if (Array.isArray(items)) return items;
  const given: unknown = items;
  const isObject = typeof given === "object" && given !== null;
  if (isObject && Symbol.iterator in given) return [...items];
  const advice = isObject ? "wrap it in [ … ]" : undefined;
  throw protocolError(
    "BAD_OPTION",
    `${what} expects an array, but got ${describeGiven(given, advice)}`,
  );
}

/** Operators of MongoDB's updates. */
const UPDATE_OPERATORS: ReadonlySet<string> = new Set([
  "$addToSet",
  "$bit",
  "$currentDate",
  "$inc",
  "$max",
  "$min",
  "$mul",
  "$pop",
  "$pull",
  "$pullAll",
  "$push",
  "$rename",
  "$set",
  "$setOnInsert",
  "$unset",
]);

/** Whether the argument of `update` is an update and no replacement: a pipeline, or an object with an update operator. */
export function isUpdate(change: unknown): boolean {
  if (typeof change !== "object" || change === null) return false;
  if (Array.isArray(change)) return change.length > 0 && change.every(isStage);
  for (const name of namesOf(change)) if (UPDATE_OPERATORS.has(name)) return true;
  return false;
}

function isStage(stage: unknown): boolean {
  return isDocument(stage) && [...namesOf(stage)][0]?.startsWith("$") === true;
}

function namesOf(document: object): Iterable<string> {
  return document instanceof Map ? Array.from(document.keys(), String) : Object.keys(document);
}

/**
 * Refuses a replacement that was meant to change some members: the rest of the document would be lost. Such a
 * replacement has an update operator, or only names that begin with `$`, which may be misspelt operators. Other
 * documents may use such names as data, as JSON schemas do: `{$schema: …, type: …}`.
 *
 * A replacement whose fields are all `undefined` is refused too, because it would erase the document.
 *
 * @throws {KvsError} `QUERY_UNSUPPORTED`, `QUERY_BAD_OPERAND`.
 */
export function checkReplacement(document: object): void {
  let operator: string | undefined;
  let hasData = false;
  let hasValue = false;
  for (const name of namesOf(document)) {
    hasValue ||= name !== "_id" && memberOf(document as AnyDocument, name) !== undefined;
    if (!name.startsWith("$")) hasData ||= name !== "_id";
    else if (UPDATE_OPERATORS.has(name)) throw updateUnsupported(name);
    else operator ??= name;
  }
  if (operator !== undefined && !hasData) throw updateUnsupported(operator);
  if (hasValue || !hasData) return;
  const message =
    "a replacement must have a value, but all its fields are undefined, which would erase the document; " +
    "to change individual fields, use operators such as $set, and to erase all fields, pass {}";
  throw new KvsError("QUERY_BAD_OPERAND", message, { outcome: "none" });
}

function updateUnsupported(name: string): Error {
  const message =
    `a replacement document cannot contain the update operator ${JSON.stringify(name.slice(0, 40))}; ` +
    "to change individual fields, use updateOne with operators such as $set";
  return new KvsError("QUERY_UNSUPPORTED", message, { outcome: "none" });
}

/**
 * Whether a filter looks like a query of `find`: it asks a member named `filter` for
 * equality with a document.
 */
export function isQueryForFilter(filter: unknown): boolean {
  if (typeof filter !== "object" || filter === null) return false;
  if (!Object.hasOwn(filter, "filter")) return false;
  const inner = (filter as { readonly filter?: unknown }).filter;
  if (typeof inner !== "object" || inner === null || Array.isArray(inner)) return false;
  const isPlain = Object.getPrototypeOf(inner) === Object.prototype;
  return (
    isPlain &&
    !Object.keys(inner).some(isOperator) &&
    Object.keys(filter).every((name) => FIND_QUERY.has(name))
  );
}

/** Whether a name is a field operator, as opposed to a logical operator at the top of a filter. */
function isOperator(name: string): boolean {
  return name.startsWith("$") && !["$and", "$or", "$nor"].includes(name);
}

/** @throws {KvsError} `BAD_OPTION` for a query in the place of a filter. */
export function checkCountFilter(filter: unknown): void {
  if (!isQueryForFilter(filter)) return;
  const [name = "owner"] = Object.keys((filter as { readonly filter: object }).filter);
  const message =
    `count takes the filter directly, as in count({${name.slice(0, 40)}: …}); to count a query, use find(…).count(); ` +
    'to match a field named "filter", use {filter: {$eq: …}}';
  throw protocolError("BAD_OPTION", message);
}
