import { utf8Length } from "@kvs/codec";
import { KvsError, describeValue } from "@kvs/env";
import { describeGiven } from "./arguments.ts";
import { FIND_QUERY } from "./known-options.ts";
import { protocolError } from "./protocol-error.ts";

/**
 * Checks the arguments of a collection's methods. The database runs these checks, and so does the client before it
 * sends, because an older server would accept the bad input.
 */

const ID_BYTES_MAX = 512;

export function isDocumentId(id: unknown): id is string {
  return typeof id === "string" && id.length > 0 && utf8Length(id) <= ID_BYTES_MAX;
}

/**
 * @param isNew Whether the id is for a new document, in which case advice on searching does not apply.
 * @throws {KvsError} `QUERY_BAD_ID` unless it is a text of 1 to 512 bytes.
 */
export function checkDocumentId(id: unknown, isNew = false): asserts id is string {
  if (isDocumentId(id)) return;
  const shown =
    typeof id === "string"
      ? `one of ${id.length} characters`
      : describeGiven(id, adviceOnId(id, isNew));
  throw protocolError(
    "QUERY_BAD_ID",
    `an _id is a text of 1 to ${ID_BYTES_MAX} bytes, not ${shown}`,
  );
}

/** Advice for an invalid id. */
function adviceOnId(id: unknown, isNew: boolean): string | undefined {
  if (id === undefined || id === null || Array.isArray(id)) return undefined;
  if (describeValue(id) !== "an object") return "write String(id)";
  return isNew ? undefined : "to search by other members write find({filter: …})";
}

/**
 * Checks that a document is a plain object. The encoder alone would also accept dates, bytes and arrays.
 *
 * @param call The name of the method, for messages.
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkPlainObject(call: string, document: unknown): asserts document is object {
  if (typeof document === "object" && document !== null) {
    const prototype: unknown = Object.getPrototypeOf(document);
    // This also recognizes the `Object.prototype` of another realm.
    if (prototype === null || Object.getPrototypeOf(prototype) === null) return;
  }
  const isInstance = describeValue(document).startsWith("an instance");
  const advice = isInstance ? "write {...it}" : undefined;
  const message = `${call} takes a plain object, not ${describeGiven(document, advice)}`;
  throw protocolError("BAD_OPTION", message);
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
  const advice = isObject ? "write [ … ] around it" : undefined;
  throw protocolError("BAD_OPTION", `${what} takes a list, not ${describeGiven(given, advice)}`);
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

/**
 * Refuses a replacement that was meant to change some members: the rest of the document would be lost. Such a
 * replacement has an update operator, or only names that begin with `$`, which may be misspelt operators. Other
 * documents may use such names as data, as JSON schemas do: `{$schema: …, type: …}`.
 *
 * @throws {KvsError} `QUERY_UNSUPPORTED`.
 */
export function checkReplacement(document: object): void {
  let operator: string | undefined;
  let hasData = false;
  for (const name in document) {
    if (!name.startsWith("$")) hasData ||= name !== "_id";
    else if (UPDATE_OPERATORS.has(name)) throw updateUnsupported(name);
    else operator ??= name;
  }
  if (operator !== undefined && !hasData) throw updateUnsupported(operator);
}

function updateUnsupported(name: string): Error {
  const message =
    `update replaces the whole document, and does not execute ${JSON.stringify(name.slice(0, 40))}; ` +
    "get the document, change it, and pass all of it, with ifVersion if others write it too";
  return new KvsError("QUERY_UNSUPPORTED", message, { outcome: "none" });
}

/**
 * Whether the filter of a `count` looks like a query of `find`: it asks a member named `filter` for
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
    `count takes the filter itself: count({${name.slice(0, 40)}: …}), and find(…).count() a query; ` +
    "a member named filter is compared with {filter: {$eq: …}}";
  throw protocolError("BAD_OPTION", message);
}
