/**
 * Filters, updates and pipelines can contain two things that no stored document can. This file
 * replaces them with forms that mean the same to MongoDB:
 *
 *   {a: {$ne: 1, $ne: 2}}           {$and: [{a: {$ne: 1}}, {a: {$ne: 2}}]}
 *   {$set: {a: 1}, $set: {b: 2}}    {$set: {a: 1, b: 2}}
 *   {at: {$lt: beyond last date}}   {at: {$lte: last date}}
 *
 * Go programs repeat names when they append to a `bson.D`, and Java programs write an open range
 * with `new Date(Long.MAX_VALUE)`.
 *
 * 1. Only a value whose conversion has failed is rewritten, so other commands pay nothing.
 * 2. Data is never changed. The second conversion refuses a repeated name or a distant date in a
 *    document to be stored, in a value to be compared for equality, or in a sort.
 */
import { DATE_MAX_MS, DOCUMENT_DEPTH_MAX } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import type { BsonValue } from "./bson-converter.ts";
import { Bson, readInt32 } from "./bson-element.ts";
import {
  type BsonField,
  type BsonNode,
  BsonTreeReader,
  arrayNode,
  documentNode,
  encodeNode,
} from "./bson-tree.ts";

/** Rewrites a value that has one role in a command. A value of an unexpected type stays as it is. */
type Rule = (node: BsonNode, reader: BsonTreeReader) => BsonNode;

/**
 * Returns the new BSON of a command's member, or of an element of that member. Returns `undefined`
 * if the member holds only data, or is malformed, too deep or too large to rewrite in one turn.
 */
export function rewriteInstructions(bson: Uint8Array, value: BsonValue): Uint8Array | undefined {
  const { type, from, to, member = "", index } = value;
  const rule = MEMBERS.get(member);
  if (rule === undefined) return undefined;
  const node = { type, bytes: bson.subarray(from, to) };
  try {
    const reader = new BsonTreeReader();
    if (index === undefined) return encodeNode(rule(node, reader));
    return encodeNode(reader.fieldsOf(rule(arrayNode([node]), reader))[0]![1]);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}

/** The members that hold instructions. A name has one role in all commands, statements and stages. */
const MEMBERS: ReadonlyMap<string, Rule> = new Map([
  ...withRule(filter, "filter query q validator partialFilterExpression restrictSearchWithMatch"),
  ...withRule(update, "u update updateMods"),
  ...withRule(eachElement(filter), "arrayFilters"),
  ...withRule(pipeline, "pipeline"),
  ...withRule(projection, "projection fields"),
  ...withRule(definitions, "let"),
  ...withRule(members, "explain"),
  ...withRule(eachElement(members), "updates deletes ops indexes"),
]);

const STAGES: ReadonlyMap<string, Rule> = new Map([
  ...withRule(filter, "$match"),
  ...withRule(members, "$lookup $graphLookup $unionWith $geoNear $vectorSearch"),
  ...withRule(expression, "$project $addFields $set $replaceRoot $replaceWith $redact"),
  ...withRule(definitions, "$group"),
  ...withRule(facets, "$facet"),
]);

const LOGICAL_OPERATORS: ReadonlySet<string> = new Set(["$and", "$or", "$nor"]);
/** A document that starts with another `$` name holds operators for one value. */
const FILTER_NAMES: ReadonlySet<string> = new Set([
  ...LOGICAL_OPERATORS,
  ..."$expr $jsonSchema $comment $ref $id $db".split(" "),
]);

/** What each comparison becomes if its operand lies after the last date, or before the first. */
const BOUNDS: ReadonlyMap<string, { readonly after: string; readonly before: string }> = new Map([
  ["$lt", { after: "$lte", before: "$lt" }],
  ["$lte", { after: "$lte", before: "$lt" }],
  ["$gt", { after: "$gt", before: "$gte" }],
  ["$gte", { after: "$gt", before: "$gte" }],
]);

function members(node: BsonNode, reader: BsonTreeReader): BsonNode {
  return mapFields(node, reader, (name, value) => MEMBERS.get(name)?.(value, reader) ?? value);
}

function pipeline(node: BsonNode, reader: BsonTreeReader): BsonNode {
  const stage: Rule = (each) =>
    mapFields(each, reader, (name, value) => STAGES.get(name)?.(value, reader) ?? value);
  return eachElement(stage)(node, reader);
}

function facets(node: BsonNode, reader: BsonTreeReader): BsonNode {
  return mapFields(keepLast(node, reader), reader, (_, value) => pipeline(value, reader));
}

/** Names for expressions, as in `let` and `$group`. */
function definitions(node: BsonNode, reader: BsonTreeReader): BsonNode {
  return mapFields(keepLast(node, reader), reader, (_, value) => expression(value, reader));
}

function projection(node: BsonNode, reader: BsonTreeReader): BsonNode {
  return mapFields(node, reader, (_, value) =>
    mapFields(value, reader, (name, operand) =>
      name === "$elemMatch" ? elementCondition(operand, reader) : operand,
    ),
  );
}

function update(node: BsonNode, reader: BsonTreeReader): BsonNode {
  if (node.type !== Bson.DOCUMENT) return pipeline(node, reader);
  const fields = reader.fieldsOf(node);
  if (!fields.every(([name, { type }]) => name.startsWith("$") && type === Bson.DOCUMENT))
    return node;
  const operators = [...Map.groupBy(fields, ([name]) => name)].map(([name, parts]): BsonField => {
    const joined = documentNode(parts.flatMap(([, part]) => reader.fieldsOf(part)));
    if (name !== "$pull") return [name, joined];
    return [name, mapFields(joined, reader, (_, value) => elementCondition(value, reader))];
  });
  return documentNode(operators);
}

function filter(node: BsonNode, reader: BsonTreeReader): BsonNode {
  if (node.type !== Bson.DOCUMENT) return node;
  const conditions = reader.fieldsOf(node).flatMap(([name, value]): BsonField[] => {
    if (LOGICAL_OPERATORS.has(name)) return [[name, eachElement(filter)(value, reader)]];
    if (name === "$expr") return [[name, expression(value, reader)]];
    const operators = name.startsWith("$") ? undefined : operatorsIn(value, reader);
    if (operators === undefined) return [[name, value]];
    return operatorGroups(operators, reader).map((group) => [name, documentNode(group)]);
  });
  if (new Map(conditions).size === conditions.length) return documentNode(conditions);
  return documentNode([["$and", arrayNode(conditions.map((each) => documentNode([each])))]]);
}

/** The operand of `$elemMatch` or `$pull`: operators for each element, or a filter. */
function elementCondition(node: BsonNode, reader: BsonTreeReader): BsonNode {
  const operators = operatorsIn(node, reader);
  return operators === undefined ? filter(node, reader) : joinOperators(operators, reader);
}

/** The fields of a value such as `{$gt: 1}`; `undefined` for other values. */
function operatorsIn(node: BsonNode, reader: BsonTreeReader): readonly BsonField[] | undefined {
  const fields = node.type === Bson.DOCUMENT ? reader.fieldsOf(node) : [];
  const first = fields[0]?.[0] ?? "";
  return first.startsWith("$") && !FILTER_NAMES.has(first) ? fields : undefined;
}

/**
 * Splits the operators for one value into groups without a repeated name, all of which must hold.
 * MongoDB uses only the last `$regex`, and refuses a second `$options`.
 */
function operatorGroups(operators: readonly BsonField[], reader: BsonTreeReader): BsonField[][] {
  const lastRegex = operators.findLast(([name]) => name === "$regex");
  const groups: BsonField[][] = [];
  const counts = new Map<string, number>();
  for (const given of operators) {
    if (given[0] === "$regex" && given !== lastRegex) continue;
    const field = operator(given, reader);
    const [name] = field;
    // A plain name among operators is an error, which a group of its own would hide.
    const at = name === "$options" || !name.startsWith("$") ? 0 : (counts.get(name) ?? 0);
    counts.set(name, at + 1);
    (groups[at] ??= []).push(field);
  }
  return groups;
}

function operator([name, operand]: BsonField, reader: BsonTreeReader): BsonField {
  if (name === "$elemMatch") return [name, elementCondition(operand, reader)];
  if (name === "$all") return [name, eachElement(allElement)(operand, reader)];
  const negated = name === "$not" ? operatorsIn(operand, reader) : undefined;
  if (negated !== undefined) return [name, joinOperators(negated, reader)];
  return nearestBound(name, operand) ?? [name, operand];
}

function allElement(node: BsonNode, reader: BsonTreeReader): BsonNode {
  return mapFields(node, reader, (name, value) =>
    name === "$elemMatch" ? elementCondition(value, reader) : value,
  );
}

/** Joins operators where `$and` is not allowed. A double negation gives each group its own document. */
function joinOperators(operators: readonly BsonField[], reader: BsonTreeReader): BsonNode {
  const groups = operatorGroups(operators, reader);
  if (groups.length > DOCUMENT_DEPTH_MAX) return documentNode(operators);
  return documentNode(groups.reduceRight((rest, group) => [...group, ...negate(negate(rest))]));
}

function negate(operators: readonly BsonField[]): BsonField[] {
  return [["$not", documentNode(operators)]];
}

function expression(node: BsonNode, reader: BsonTreeReader): BsonNode {
  if (node.type !== Bson.DOCUMENT) return eachElement(expression)(node, reader);
  const fields = reader.fieldsOf(node).map(([name, operand]): BsonField => {
    if (name === "$literal") return [name, operand];
    const value = expression(name === "$cond" ? keepLast(operand, reader) : operand, reader);
    const pair = value.type === Bson.ARRAY ? reader.fieldsOf(value) : [];
    const bound = pair.length === 2 ? nearestBound(name, pair[1]![1]) : undefined;
    return bound === undefined ? [name, value] : [bound[0], arrayNode([pair[0]![1], bound[1]])];
  });
  return documentNode(fields);
}

/** For a comparison with a date that cannot be stored, returns one that every stored value answers alike. */
function nearestBound(name: string, operand: BsonNode): BsonField | undefined {
  const names = BOUNDS.get(name);
  if (names === undefined || operand.type !== Bson.DATE || !("bytes" in operand)) return undefined;
  const ms = readInt32(operand.bytes, 4) * 2 ** 32 + (readInt32(operand.bytes, 0) >>> 0);
  if (Math.abs(ms) <= DATE_MAX_MS) return undefined;
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigInt64(0, BigInt(Math.sign(ms) * DATE_MAX_MS), true);
  return [ms > 0 ? names.after : names.before, { type: Bson.DATE, bytes }];
}

/** Keeps the last value of each name in a document. */
function keepLast(node: BsonNode, reader: BsonTreeReader): BsonNode {
  return node.type === Bson.DOCUMENT ? documentNode([...new Map(reader.fieldsOf(node))]) : node;
}

function mapFields(
  node: BsonNode,
  reader: BsonTreeReader,
  map: (name: string, value: BsonNode) => BsonNode,
): BsonNode {
  if (node.type !== Bson.DOCUMENT) return node;
  return documentNode(reader.fieldsOf(node).map(([name, value]) => [name, map(name, value)]));
}

function eachElement(rule: Rule): Rule {
  return (node, reader) =>
    node.type === Bson.ARRAY
      ? arrayNode(reader.fieldsOf(node).map(([, element]) => rule(element, reader)))
      : node;
}

function withRule(rule: Rule, names: string): [string, Rule][] {
  return names.split(" ").map((name) => [name, rule]);
}
