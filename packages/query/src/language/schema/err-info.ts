/** MongoDB's `errInfo`, which says why a validator has refused a document: all conditions and rules that it breaks, as far as they fit. */
import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  type Turns,
  bsonTypeOf,
  documentOf,
  encodeBase64,
  encodeDocument,
  entriesIn,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { parsePath, reachedLists } from "../document-path.ts";
import { type FilterNode } from "../filter/filter-node.ts";
import { parseFilter } from "../filter/parse-filter.ts";
import { type CompiledSchema, compileSchema } from "./compile-schema.ts";

/** One answer may hold a thousand errors. */
const ERR_INFO_BYTES_MAX = 4096;
/** Where all does not fit, longer values of the document and the validator go before any rule does. */
const SHOWN_BYTES_MAX = 128;
/** The members that hold such values. All other lists and documents are made here. */
const OF_USERS: ReadonlySet<string> = new Set(
  "specifiedAs consideredValue consideredValues duplicatedValue additionalItems".split(" "),
);
/** No longer list of findings fits. */
const LIST_LENGTH_MAX = 256;

/** MongoDB's words for a condition on a field that is present. */
const REASONS: Readonly<Record<string, string>> = {
  $eq: "comparison failed",
  $lt: "comparison failed",
  $lte: "comparison failed",
  $gt: "comparison failed",
  $gte: "comparison failed",
  $ne: "comparison succeeded",
  $in: "no matching value found in array",
  $nin: "matching value found in array",
  $type: "type did not match",
  $regex: "regular expression did not match",
  $size: "array length was not equal to given size",
};
/** These look at an array as a whole, and the others at its elements. */
const OF_ARRAYS: ReadonlySet<string> = new Set(["$size", "$all", "$elemMatch"]);
/** These only qualify the operator beside them. */
const QUALIFIERS: ReadonlySet<string> = new Set(["$options"]);

/** A validator, cut into the parts that MongoDB reports one by one. */
export type Clause =
  | { readonly type: "$and" | "$or"; readonly clauses: readonly Clause[] }
  | { readonly type: "schema"; readonly schema: CompiledSchema }
  | Condition;

interface Condition {
  readonly type: "condition";
  readonly operatorName: string;
  /** Of its field; `undefined` for one on the whole document. */
  readonly path: string | undefined;
  readonly specifiedAs: DocumentValue;
  readonly node: FilterNode;
}

/** A document that is refused. */
export interface Refused {
  readonly document: DocumentValue;
  readonly turns: Turns;
  meets(node: FilterNode): Promise<boolean>;
}

/** @param filter One that `parseFilter` has accepted. */
export function clauseOf(filter: DocumentValue): Clause {
  const clauses = entriesIn(filter).flatMap(([name, operand]) => clausesOf(name, operand));
  return clauses.length === 1 ? clauses[0]! : { type: "$and", clauses };
}

function clausesOf(name: string, operand: DocumentValue): Clause[] {
  if (name === "$comment") return [];
  if (name === "$jsonSchema")
    return [{ type: "schema", schema: compileSchema(operand, "validator.$jsonSchema") }];
  if (name === "$and" || name === "$or")
    return [{ type: name, clauses: (operand as readonly DocumentValue[]).map(clauseOf) }];
  const condition = (operatorName: string, given: DocumentValue): Condition => {
    const specifiedAs = documentOf([[name, given]]);
    const path = name.startsWith("$") ? undefined : name;
    return { type: "condition", operatorName, path, specifiedAs, node: parseFilter(specifiedAs) };
  };
  if (name.startsWith("$")) return [condition(name, operand)];
  const members = entriesIn(operand);
  const operators = members.filter(([each]) => !QUALIFIERS.has(each));
  if (!/^\$(?!ref$|id$|db$)/u.test(operators[0]?.[0] ?? ""))
    return [condition(bsonTypeOf(operand) === "regex" ? "$regex" : "$eq", operand)];
  const qualifiers = members.filter(([each]) => QUALIFIERS.has(each));
  return operators.map((member) =>
    condition(member[0], documentOf([member, ...(member[0] === "$regex" ? qualifiers : [])])),
  );
}

/** The `details` of a clause; `undefined` if the document meets it. @throws {KvsError} `QUERY_SCHEMA_LIMIT`. */
export async function detailsOf(
  clause: Clause,
  refused: Refused,
): Promise<DocumentObject | undefined> {
  await refused.turns.wait();
  if (clause.type === "schema") return clause.schema.describe(refused.document, refused.turns);
  if (clause.type === "condition")
    return (await refused.meets(clause.node)) ? undefined : describeCondition(clause, refused);
  const clausesNotSatisfied: DocumentObject[] = [];
  for (const [index, each] of clause.clauses.entries()) {
    const details = await detailsOf(each, refused);
    if (details !== undefined) clausesNotSatisfied.push({ index, details });
    else if (clause.type === "$or") return undefined;
  }
  return clausesNotSatisfied.length === 0
    ? undefined
    : { operatorName: clause.type, clausesNotSatisfied };
}

async function describeCondition(
  { operatorName, path, specifiedAs }: Condition,
  refused: Refused,
): Promise<DocumentObject> {
  const named = { operatorName, specifiedAs };
  if (path === undefined)
    return operatorName === "$expr" ? { ...named, reason: "expression did not match" } : named;
  const values = await consideredAt(path, refused);
  if (operatorName === "$exists")
    return { ...named, reason: values.length > 0 ? "path does exist" : "path does not exist" };
  if (values.length === 0) return { ...named, reason: "field was missing" };
  const described = { ...named, reason: REASONS[operatorName] };
  const elements = OF_ARRAYS.has(operatorName)
    ? values
    : values.flatMap((value) =>
        Array.isArray(value) && value.length > 0 ? value.slice(0, LIST_LENGTH_MAX) : [value],
      );
  if (elements.length > 1) return { ...described, consideredValues: elements };
  const consideredType = operatorName === "$type" ? bsonTypeOf(elements[0]) : undefined;
  return { ...described, consideredValue: elements[0], consideredType };
}

/** The first values that a path reaches. */
async function consideredAt(path: string, { document, turns }: Refused): Promise<DocumentValue[]> {
  const values: DocumentValue[] = [];
  for (const list of reachedLists(document as AnyDocument, parsePath(path), "whole")) {
    values.push(...list.slice(0, LIST_LENGTH_MAX).filter((value) => value !== undefined));
    if (values.length >= LIST_LENGTH_MAX) break;
    await turns.wait();
  }
  return values;
}

/** An encoded document in base64. If it gets too long, it lacks long values, then the ends of its lists, and at last all details. */
export function errInfoOf(failingDocumentId: DocumentValue, details: DocumentObject = {}): string {
  const encode = (shown: DocumentValue): Uint8Array | undefined =>
    encodedWithin({ failingDocumentId, details: shown }, ERR_INFO_BYTES_MAX);
  let bytes = encode(details);
  if (bytes !== undefined) return encodeBase64(bytes);
  const brief = withoutLongValues(details);
  bytes = encodeDocument({ failingDocumentId, details: {} });
  // A search for the longest lists that fit.
  for (let [fitting, excessive] = [0, LIST_LENGTH_MAX + 1]; excessive - fitting > 1;) {
    const length = (fitting + excessive) >> 1;
    const tried = encode(withShortLists(brief, length));
    if (tried === undefined) excessive = length;
    else [fitting, bytes] = [length, tried];
  }
  return encodeBase64(bytes);
}

function withoutLongValues(part: DocumentValue): DocumentValue {
  if (Array.isArray(part)) return part.map(withoutLongValues);
  if (typeof part !== "object") return part;
  const members = entriesIn(part).flatMap(([name, value]): [string, DocumentValue][] => {
    if (!OF_USERS.has(name)) return [[name, withoutLongValues(value)]];
    return encodedWithin(value, SHOWN_BYTES_MAX) === undefined ? [] : [[name, value]];
  });
  return documentOf(members);
}

function withShortLists(part: DocumentValue, length: number): DocumentValue {
  if (Array.isArray(part)) return part.slice(0, length).map((each) => withShortLists(each, length));
  if (typeof part !== "object") return part;
  return documentOf(
    entriesIn(part).map(([name, value]) => [
      name,
      OF_USERS.has(name) ? value : withShortLists(value, length),
    ]),
  );
}

function encodedWithin(value: DocumentValue, maxBytes: number): Uint8Array | undefined {
  try {
    return encodeDocument(value, { maxBytes });
  } catch (error) {
    if (!isKvsError(error, "CODEC_TOO_LARGE", "CODEC_TOO_DEEP")) throw error;
    return undefined;
  }
}
