import {
  type DocumentObject,
  type DocumentValue,
  MemberNames,
  compareValues,
  utf8Length,
} from "@kvs/codec";
import { type IndexDefinition, type IndexOrder, type IndexState } from "@kvs/protocol";
import { type Collation, parseCollation } from "../language/collation/collation.ts";
import { type DocumentPath, type DocumentQuestion, parsePath } from "../language/document-path.ts";
import { compileFilter } from "../language/filter/compile-filter.ts";
import { type FilterNode } from "../language/filter/filter-node.ts";
import { parseFilter } from "../language/filter/parse-filter.ts";
import { showValue } from "../language/show-value.ts";
import { indexError } from "./index-error.ts";
import { TEXT_OPTIONS, WILDCARD, checkTextDefinition } from "./text/text-definition.ts";
import { TextFields } from "./text/text-fields.ts";

/** An index of a collection, checked and compiled. */
export interface Index {
  readonly name: string;
  /** Where its rows lie. No other index ever has this number. */
  readonly space: number;
  /** Writes maintain an index that is `building` or `ready`. Queries use one that is `ready`. */
  readonly state: IndexState;
  readonly fields: readonly IndexField[];
  readonly isUnique: boolean;
  /** Whether it leaves out documents that have none of its fields. */
  readonly isSparse: boolean;
  /** It leaves out documents that do not match, under the index's collation. */
  readonly partial: { readonly filter: FilterNode; readonly matches: DocumentQuestion } | undefined;
  readonly collation: Collation | undefined;
  /** Whether its keys hold the values themselves: it has no collation, and no field is hashed. */
  readonly keepsValues: boolean;
  /** The top-level members that its fields and its filter read. */
  readonly members: ReadonlySet<string>;
  /** Of a text index. `TERM_FIELD` stands among its `fields`. */
  readonly text: TextFields | undefined;
  /** As the catalog stores it. */
  readonly definition: NamedDefinition;
}

export interface IndexField {
  readonly path: DocumentPath;
  readonly order: Exclude<IndexOrder, "text">;
}

/** Where the keys of a text index hold a term; in a unique one its score follows. No filter can name its path. */
export const TERM_FIELD: IndexField = { path: parsePath("$text"), order: 1 };

export interface NamedDefinition extends IndexDefinition {
  readonly name: string;
}

/** As in MongoDB. */
const FIELDS_MAX = 32;
const EXPIRY_SECONDS_MAX: number = 2 ** 31 - 1;
/** The default name of 32 fields with paths of 30 characters fits. */
const NAME_BYTES_MAX = 1024;

/** What every collection has without asking: its documents are stored in the order of their ids. */
export const ID_INDEX: NamedDefinition = { name: "_id_", key: [["_id", 1]] };

export function compileIndex(definition: NamedDefinition, space: number, state: IndexState): Index {
  const { name, key, unique = false, sparse = false, partialFilter } = definition;
  const text = definition.weights && new TextFields(definition);
  const fields = key
    .filter(([path]) => text === undefined || unique || path !== "_ftsx")
    .map(([path, order]) => (order === "text" ? TERM_FIELD : { path: parsePath(path), order }));
  const collation = parseCollation(definition.collation);
  const filter = partialFilter && parseFilter(partialFilter);
  const paths = [...fields.map(({ path }) => path), ...(filter ? pathsOf(filter) : [])];
  return {
    name,
    space,
    state,
    fields,
    isUnique: unique,
    isSparse: sparse && text === undefined,
    partial: filter && { filter, matches: compileFilter(filter, collation) },
    collation,
    keepsValues: collation === undefined && fields.every(({ order }) => order !== "hashed"),
    members: new Set([...paths.map(({ names }) => names[0]!), ...(text?.members ?? [])]),
    text,
    definition,
  };
}

/** The top-level members that these indexes read. */
export function namesOf(indexes: readonly Index[]): MemberNames | "all" {
  if (indexes.some(({ text }) => text?.isWildcard)) return "all";
  return new MemberNames(new Set(indexes.flatMap(({ members }) => [...members])));
}

/**
 * Checks a definition from outside, and writes it in the one form in which definitions are stored and compared.
 *
 * @throws {KvsError} `INDEX_BAD_DEFINITION`; `QUERY_…` for a path, the filter or the collation.
 */
export function checkDefinition(given: DocumentObject): NamedDefinition {
  const key = checkKey(given["key"]);
  const { partialFilter, expireAfterSeconds } = given;
  const name = checkName(given["name"] ?? key.flat().join("_"));
  const [unique, sparse] = [isSet(given, "unique"), isSet(given, "sparse")];
  if (unique) checkUnique(key);
  if (partialFilter !== undefined) checkPartial(partialFilter, sparse);
  if (expireAfterSeconds !== undefined) checkExpiry(expireAfterSeconds, key);
  const collation = parseCollation(given["collation"])?.options;
  return {
    name,
    key,
    ...checkText(key, given),
    ...(unique && { unique }),
    ...(sparse && { sparse }),
    ...(partialFilter !== undefined && { partialFilter: partialFilter as object }),
    ...(expireAfterSeconds !== undefined && { expireAfterSeconds: Number(expireAfterSeconds) }),
    ...(collation !== undefined && { collation }),
    ...(isSet(given, "hidden") && { hidden: true }),
  };
}

/** Whether two definitions give the same rows. Name, expiry and `hidden` may differ. */
export function haveSameRows(left: IndexDefinition, right: IndexDefinition): boolean {
  return (
    ["key", "unique", "sparse", "partialFilter", "collation", ...TEXT_OPTIONS] as const
  ).every((name) => compareValues(left[name] as DocumentValue, right[name] as DocumentValue) === 0);
}

/** The stored form has two fields for the texts, and is checked again when the index is changed. */
function checkText(key: IndexDefinition["key"], given: DocumentObject): object | undefined {
  const text = checkTextDefinition(key, given);
  if (text !== undefined && text.key.length > FIELDS_MAX)
    throw bad(`a text index has at most ${FIELDS_MAX - 2} fields beside its text fields`);
  return text;
}

function checkName(name: DocumentValue): string {
  if (typeof name === "string" && name !== "" && name !== "*" && utf8Length(name) <= NAME_BYTES_MAX)
    return name;
  throw bad(
    `the name of an index is a text of 1 to ${NAME_BYTES_MAX} bytes, not ${showValue(name)}`,
  );
}

function checkKey(key: DocumentValue | undefined): [string, IndexOrder][] {
  if (!Array.isArray(key) || key.length === 0 || key.length > FIELDS_MAX) {
    throw bad(`an index has 1 to ${FIELDS_MAX} fields, such as {email: 1}`);
  }
  const fields = (key as DocumentValue[]).map(checkField);
  const twice = fields.find(([path], at) => fields.findIndex(([other]) => other === path) < at);
  if (twice !== undefined) throw bad(`the index has the field ${showValue(twice[0])} twice`);
  if (fields.filter(([, order]) => order === "hashed").length > 1) {
    throw bad("only one field of an index can be hashed", 31_303);
  }
  return fields;
}

function checkField(field: DocumentValue): [string, IndexOrder] {
  const [path, order] = Array.isArray(field) ? (field as DocumentValue[]) : [];
  if (typeof path !== "string") throw bad(`${showValue(field)} is no field of an index`);
  if (path === WILDCARD && order === "text") return [path, order];
  if (parsePath(path, "the index").names.some((name) => name.startsWith("$"))) {
    throw bad(`a name in the path ${showValue(path)} begins with $; there are no wildcard indexes`);
  }
  if (order === 1 || order === -1 || order === "hashed" || order === "text") return [path, order];
  throw bad(
    `the order of ${showValue(path)} is 1, -1, "hashed" or "text", not ${showValue(order)}`,
  );
}

function isSet(given: DocumentObject, name: string): boolean {
  const value = given[name];
  if (value === undefined || typeof value === "boolean") return value === true;
  throw bad(`${name} is true or false, not ${showValue(value)}`);
}

function checkUnique(key: IndexDefinition["key"]): void {
  if (key.some(([, order]) => order === "hashed"))
    throw bad("a hashed index cannot be unique; use 1 for the field", 16_764);
}

function checkPartial(filter: DocumentValue, isSparse: boolean): void {
  if (isSparse)
    throw bad("an index cannot be both sparse and partial; put $exists into the filter");
  pathsOf(parseFilter(filter));
}

function checkExpiry(seconds: DocumentValue, key: IndexDefinition["key"]): void {
  if (typeof seconds !== "number" || !(seconds >= 0 && seconds <= EXPIRY_SECONDS_MAX)) {
    throw bad(`expireAfterSeconds is 0 to ${EXPIRY_SECONDS_MAX}, not ${showValue(seconds)}`);
  }
  const [path, order] = key[0]!;
  if (key.length > 1 || path === "_id" || order === "hashed") {
    throw bad("expireAfterSeconds needs an index of one field that is not _id and not hashed");
  }
}

/** The paths in the filter of a partial index. Its conditions are those from which a planner can draw conclusions. */
function pathsOf(node: FilterNode): DocumentPath[] {
  if (node.type === "and" || node.type === "or") return node.filters.flatMap(pathsOf);
  if (node.type === "field") {
    const { test } = node;
    const isList = test.type === "in" && test.expressions.length === 0;
    if (isList || ["compare", "exists", "type"].includes(test.type)) return [parsePath(node.path)];
  }
  throw bad(
    "the filter of a partial index takes equality, $gt, $gte, $lt, $lte, $in with values, $type, " +
      "$exists: true, $and and $or",
  );
}

function bad(message: string, mongoCode = 67): Error {
  return indexError("INDEX_BAD_DEFINITION", message, { mongoCode });
}
