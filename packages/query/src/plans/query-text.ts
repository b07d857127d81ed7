/**
 * Writes a query in the syntax of its author, with `?` for each value: `{filter: {age: {$gt: ?}, city: ?}, sort: {name: 1}}`.
 *
 * Accounts that may read no documents see this text. It is made from the parsed filter, because only the parser knows which
 * objects are conditions and which are values, whose names must stay hidden too.
 */
import { type DocumentValue, entriesIn } from "@kvs/codec/internal";
import { type FilterNode, type ValueTest } from "../language/filter/filter-node.ts";
import { operatorOfGeo } from "../language/filter/geo-test.ts";
import { isOfElement } from "./query-example.ts";
import { type QueryPlan } from "./query-plan.ts";

/** A longer text is cut. */
const CHARACTERS_MAX = 500;
/** So many items of a list fill the text, and the others are not visited. */
const ITEMS_MAX = 170;

/** A member of an object, whose value is a finished text or the operators that apply to a field. */
export type Member = readonly [name: string, value: string | readonly Member[]];

const NEGATIONS: ReadonlyMap<string, Member> = new Map([
  ["$eq", ["$ne", "?"]],
  ["$in", ["$nin", "[?]"]],
  ["$exists", ["$exists", "false"]],
]);

export function textOfQuery({ filter, sort, indexSearch, skip, limit }: QueryPlan): string {
  const order = sort.map(({ path, direction, score }): Member => [
    path.text,
    score === undefined ? `${direction}` : "{$meta: ?}",
  ]);
  const parts: Member[] = [["filter", printConditions({ filter, indexSearch })]];
  if (order.length > 0) parts.push(["sort", order]);
  if (skip > 0) parts.push(["skip", "?"]);
  if (limit < Infinity) parts.push(["limit", "?"]);
  return cut(print(parts));
}

export function printConditions(conditions: Pick<QueryPlan, "filter" | "indexSearch">): string {
  return printFilter([...searchOf(conditions.indexSearch), ...membersOf(conditions.filter)]);
}

/** For a stage such as `$search`, of which only the names of the operators are shown. */
export function textOfStage(stage: string, names: readonly string[], filter?: FilterNode): string {
  const parts = names.map((name): Member => [name, "?"]);
  if (filter !== undefined) parts.push(["filter", printFilter(membersOf(filter))]);
  return cut(print([[stage, parts]]));
}

/** The parser takes `$text` and `$near` out of the filter. The stage `$geoNear` names no field. */
function searchOf(search: QueryPlan["indexSearch"]): Member[] {
  if (search === undefined) return [];
  const { operator, filter } = search;
  const name = entriesIn(filter)[0]?.[0] ?? operator;
  return [[name, name === operator ? "?" : [[operator, "?"]]]];
}

function membersOf(node: FilterNode): readonly Member[] {
  if (node.type === "field") return [[node.path, [operatorOf(node.test)]]];
  if (node.type === "element") return [operatorOf(node.test)];
  if (node.type === "not") return [negationOf(node.filter)];
  if (node.type === "expr") return [["$expr", printExpression(node.expression)]];
  if (node.type === "jsonSchema") return [["$jsonSchema", "?"]];
  const parts = node.filters.slice(0, ITEMS_MAX).map(membersOf);
  if (node.type === "and") return joined(parts.flat());
  return [[`$${node.type}`, `[${parts.map(printFilter).join(", ")}]`]];
}

/** The parser makes two conditions of `{at: {$gte: 1, $lt: 2}}`. This puts such neighbours together again. */
function joined(members: readonly Member[]): Member[] {
  const result: Member[] = [];
  for (const [name, value] of members) {
    const [lastName, last = ""] = result.at(-1) ?? [];
    const both = typeof last === "string" || typeof value === "string" ? [] : [...last, ...value];
    if (name === lastName && both.length > 0 && hasDistinctNames(both))
      result[result.length - 1] = [name, both];
    else result.push([name, value]);
  }
  return result;
}

function negationOf(node: FilterNode): Member {
  const members = membersOf(node);
  if (isOfElement(node)) return negated(members);
  const [path = "", operators = ""] = members[0] ?? [];
  return members.length === 1 && typeof operators !== "string"
    ? [path, [negated(operators)]]
    : ["$nor", `[${printFilter(members)}]`];
}

function negated(operators: readonly Member[]): Member {
  const [name = "", operand] = operators[0] ?? [];
  const short = operators.length === 1 && operand !== "false" ? NEGATIONS.get(name) : undefined;
  return short ?? ["$not", print(operators)];
}

function operatorOf(test: ValueTest): Member {
  if (test.type === "compare" || test.type === "bits") return [test.operator, "?"];
  if (test.type === "geo") return [operatorOfGeo(test), "?"];
  if (test.type === "elemMatch") return ["$elemMatch", printFilter(membersOf(test.filter))];
  if (test.type === "exists") return ["$exists", "true"];
  return [`$${test.type}`, test.type === "in" ? "[?]" : "?"];
}

/** Shows operators, their named arguments and the paths of fields. Any other object may be a user's value. */
export function printExpression(value: DocumentValue, isOperand = false): string {
  if (typeof value === "string")
    return /^\$\$?[\p{L}_][\p{L}\d_.]{0,99}$/u.test(value) ? `"${value}"` : "?";
  if (Array.isArray(value)) {
    const items = value.slice(0, ITEMS_MAX).map((each: DocumentValue) => printExpression(each));
    return items.every((item) => item === "?") ? "[?]" : `[${items.join(", ")}]`;
  }
  return printObject(value, isOperand);
}

function printObject(value: DocumentValue, isOperand: boolean): string {
  const entries = entriesIn(value).slice(0, ITEMS_MAX);
  const first = entries[0]?.[0];
  if (first === undefined || first === "$literal" || first === "$const") return "?";
  const isOperator = first.startsWith("$");
  if (!isOperator && !isOperand) return "?";
  const members = entries.map(([name, each]) => [name, printExpression(each, isOperator)] as const);
  return isOperator || members.some(([, text]) => text.includes('"$')) ? print(members) : "?";
}

/** An object cannot have a name twice, so such conditions need an `$and`. */
function printFilter(members: readonly Member[]): string {
  if (hasDistinctNames(members)) return print(members);
  return `{$and: [${members.map((member) => print([member])).join(", ")}]}`;
}

export function print(members: readonly Member[]): string {
  const parts = members.slice(0, ITEMS_MAX).map(([path, value]) => {
    const short = path.slice(0, CHARACTERS_MAX);
    const name = /^[A-Za-z_$][\w$]*$/.test(short) ? short : JSON.stringify(short);
    const text = typeof value === "string" ? value : print(value);
    return `${name}: ${typeof value !== "string" && text === "{$eq: ?}" ? "?" : text}`;
  });
  return `{${parts.join(", ").slice(0, CHARACTERS_MAX)}}`;
}

function hasDistinctNames(members: readonly Member[]): boolean {
  return new Set(members.map(([name]) => name)).size === members.length;
}

export function cut(text: string): string {
  return (
    text.length > CHARACTERS_MAX ? `${text.slice(0, CHARACTERS_MAX - 1)}…` : text
  ).toWellFormed();
}
