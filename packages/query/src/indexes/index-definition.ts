import {
  type DocumentObject,
  type DocumentValue,
  compareValues,
  utf8Length,
} from "@kvs/codec/internal";
import {
  INDEX_SYNTAX,
  type IndexDefinition,
  type IndexOrder,
  type IndexState,
} from "@kvs/protocol/internal";
import { parseCollation } from "../language/collation/collation.ts";
import { type DocumentPath, parsePath } from "../language/document-path.ts";
import { compileFilter } from "../language/filter/compile-filter.ts";
import { type FilterNode } from "../language/filter/filter-node.ts";
import { parseFilter } from "../language/filter/parse-filter.ts";
import { showValue } from "../language/show-value.ts";
import { badDefinition } from "./index-error.ts";
import { INDEX_FIELDS_MAX } from "./index-rows.ts";
import type { Index, IndexKind, NamedDefinition } from "./index-kind.ts";
import { INDEX_KINDS, kindOf } from "./index-kinds.ts";

/** As in MongoDB. */
const EXPIRY_SECONDS_MAX: number = 2 ** 31 - 1;
/** The default name of 32 fields with paths of 30 characters fits. */
const NAME_BYTES_MAX = 1024;

/** The options of all kinds that decide the rows of an index. */
const SHARED_ROW_OPTIONS = ["key", "unique", "sparse", "partialFilter", "collation"];

/** What every collection has without asking: its documents are stored in the order of their ids. */
export const ID_INDEX: NamedDefinition = { name: "_id_", key: [["_id", 1]] };

/**
 * @param definition As `checkDefinition` gave it.
 * @param rules What else the catalog stores of the index. Its kind reads them.
 */
export function compileIndex(
  definition: NamedDefinition,
  space: number,
  state: IndexState,
  rules: object = {},
): Index {
  const { name, key, unique: isUnique = false, partialFilter } = definition;
  const kind = kindOf(key);
  const collation = parseCollation(definition.collation);
  const filter = partialFilter && parseFilter(partialFilter);
  const partial = filter && { filter, matches: compileFilter(filter, collation) };
  const index = kind.compile({
    ...rules,
    kind,
    name,
    space,
    state,
    isUnique,
    partial,
    collation,
    definition,
  });
  if (filter === undefined) return index;
  const filtered = pathsOf(filter).map(({ names }) => names[0]!);
  const { members, sources } = index;
  return {
    ...index,
    members: members === "all" ? members : new Set([...members, ...filtered]),
    sources: sources && {
      ...sources,
      wholeMembers: new Set([...sources.wholeMembers, ...filtered]),
    },
  };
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
    ...checkByKind(key, given),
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
  const options = [...SHARED_ROW_OPTIONS, ...Object.keys(kindOf(left.key).syntax.options)];
  return (options as (keyof IndexDefinition)[]).every(
    (name) => compareValues(left[name] as DocumentValue, right[name] as DocumentValue) === 0,
  );
}

function checkByKind(key: IndexDefinition["key"], given: DocumentObject): IndexDefinition {
  const kind = kindOf(key);
  const foreign = Object.fromEntries(
    Object.entries(given).filter(([name]) => !Object.hasOwn(kind.syntax.options, name)),
  );
  for (const other of INDEX_KINDS) if (other !== kind) other.refuseOwnOptions?.(foreign);
  return kind.check(key, given);
}

function checkName(name: DocumentValue): string {
  if (typeof name === "string" && name !== "" && name !== "*" && utf8Length(name) <= NAME_BYTES_MAX)
    return name;
  throw badDefinition(
    `an index name must be a string of 1 to ${NAME_BYTES_MAX} bytes other than "*", but got ${showValue(name)}`,
  );
}

function checkKey(key: DocumentValue | undefined): [string, IndexOrder][] {
  if (!Array.isArray(key) || key.length === 0 || key.length > INDEX_FIELDS_MAX) {
    throw badDefinition(`an index must have 1 to ${INDEX_FIELDS_MAX} fields, such as {email: 1}`);
  }
  const kind = kindOf((key as DocumentValue[]).filter(isField));
  const fields = (key as DocumentValue[]).map((field) => checkField(field, kind));
  const twice = fields.find(([path], at) => fields.findIndex(([other]) => other === path) < at);
  if (twice !== undefined)
    throw badDefinition(`the field ${showValue(twice[0])} appears twice in the index`);
  if (fields.filter(([, order]) => order === "hashed").length > 1) {
    throw badDefinition("only one field of an index can be hashed", 31_303);
  }
  return fields;
}

function isField(field: DocumentValue): field is [string, DocumentValue] {
  return Array.isArray(field) && typeof field[0] === "string";
}

function checkField(field: DocumentValue, kind: IndexKind): [string, IndexOrder] {
  if (!isField(field)) throw badDefinition(`invalid index field ${showValue(field)}`);
  const [path, order] = field;
  if (
    !kind.isPattern(path, order) &&
    parsePath(path, "the index").names.some((name) => name.startsWith("$"))
  )
    throw badDefinition(`invalid index path ${showValue(path)}: field names must not begin with $`);
  const orders: DocumentValue[] = [
    1,
    -1,
    ...Object.values(INDEX_SYNTAX).flatMap((each) => each.orders),
  ];
  if (orders.includes(order)) return [path, order as IndexOrder];
  const shown = orders.map((each) => showValue(each));
  throw badDefinition(
    `the index direction or type of ${showValue(path)} must be ${shown.slice(0, -1).join(", ")} or ` +
      `${shown.at(-1)}, but got ${showValue(order)}`,
  );
}

function isSet(given: DocumentObject, name: string): boolean {
  const value = given[name];
  if (value === undefined || typeof value === "boolean") return value === true;
  throw badDefinition(`"${name}" must be true or false, but got ${showValue(value)}`);
}

function checkUnique(key: IndexDefinition["key"]): void {
  if (key.some(([, order]) => order === "hashed"))
    throw badDefinition('a hashed index cannot be unique; use 1 instead of "hashed"', 16_764);
}

function checkPartial(filter: DocumentValue, isSparse: boolean): void {
  if (isSparse)
    throw badDefinition(
      "an index cannot be both sparse and partial; use $exists in the partial filter instead",
    );
  pathsOf(parseFilter(filter));
}

function checkExpiry(seconds: DocumentValue, key: IndexDefinition["key"]): void {
  if (typeof seconds !== "number" || !(seconds >= 0 && seconds <= EXPIRY_SECONDS_MAX)) {
    throw badDefinition(
      `"expireAfterSeconds" must be a number from 0 to ${EXPIRY_SECONDS_MAX}, but got ${showValue(seconds)}`,
    );
  }
  const [path, order] = key[0]!;
  if (key.length > 1 || path === "_id" || order === "hashed") {
    throw badDefinition(
      '"expireAfterSeconds" requires a single-field index that is not on _id and is not hashed',
    );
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
  throw badDefinition(
    "the filter of a partial index can use only equality, $gt, $gte, $lt, $lte, $in with values, $type, " +
      "$exists: true, $and and $or",
  );
}
