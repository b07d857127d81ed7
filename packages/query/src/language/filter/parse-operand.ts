import { type GivenMember, givenMembers, noDocumentValue } from "@kvs/protocol/internal";
import {
  type BitsOperator,
  type ComparisonOperator,
  type FilterNode,
  type RegexTest,
  type ValueTest,
} from "./filter-node.ts";
import { GEO_RELATIONS, parseGeo } from "./geo-test.ts";
import { integerOf, parseBits, parseMod } from "./integer-tests.ts";
import { REFERENCE_NAMES, TOP_OPERATORS, unknownOperator } from "./operator-names.ts";
import { badOperand, type QueryReader } from "./query-reader.ts";
import { fromExpression, fromPattern, isExpression } from "./regular-expression.ts";
import { parseTypes } from "./type-names.ts";
import { describeKind } from "./value-kind.ts";

/** What parsing the operators beside one field needs from around them. */
export interface OperandContext {
  readonly reader: QueryReader;
  /** Parses a filter on the documents of an array. */
  readonly parseFilter: (filter: unknown, at: string) => FilterNode;
  /** Binds a test to the field, or to the element within `$elemMatch`. */
  readonly ask: (test: ValueTest) => FilterNode;
  readonly depth: number;
}

type Operands = readonly GivenMember[];
type Parser = (
  context: OperandContext,
  operand: unknown,
  at: string,
  beside: Operands,
) => FilterNode;

/** Parses `{$gt: 1, $lt: 5}`: one filter for each operator, all of which must hold. */
export function parseOperators(
  context: OperandContext,
  operators: Operands,
  at: string,
): readonly FilterNode[] {
  context.reader.checkDepth(context.depth, at);
  const filters: FilterNode[] = [];
  for (const [name, operand] of operators) {
    const parser = PARSERS.get(name);
    if (parser !== undefined) {
      context.reader.countTest();
      filters.push(parser(context, operand, `${at}.${name}`, operators));
    } else if (name !== "$options") {
      throw unknownOperator(name, `${at}.${name}`, FIELD_OPERATORS, TOP_OPERATORS);
    } else if (!operators.some(([other]) => other === "$regex")) {
      throw badOperand(`${at}.$options`, "$options requires $regex");
    }
  }
  return filters;
}

const BITS_OPERATORS: readonly BitsOperator[] = [
  "$bitsAllClear",
  "$bitsAllSet",
  "$bitsAnyClear",
  "$bitsAnySet",
];

/**
 * The operators that stand beside a field. One that asks a new question also needs a `ValueTest` in filter-node.ts, and its
 * case in `compileTest`. The planner draws no bounds from a test that it does not know.
 */
const PARSERS: ReadonlyMap<string, Parser> = new Map<string, Parser>([
  ["$all", parseAll],
  ...BITS_OPERATORS.map((operator): [string, Parser] => [
    operator,
    ({ reader, ask }, operand, at) =>
      ask(parseBits(reader, operator, reader.value(operand, at), at)),
  ]),
  ["$elemMatch", parseElemMatch],
  ["$eq", (context, operand, at) => parseComparison(context, "$eq", operand, at)],
  ["$exists", parseExists],
  ...Array.from(GEO_RELATIONS, ([operator, relation]): [string, Parser] => [
    operator,
    ({ reader, ask }, operand, at, beside) => {
      if (beside.length > 1)
        throw badOperand(
          at,
          `${operator} cannot share an object with other operators`,
          "combine the conditions with $and",
        );
      return ask(parseGeo(reader, relation, operand, at));
    },
  ]),
  ["$gt", (context, operand, at) => parseComparison(context, "$gt", operand, at)],
  ["$gte", (context, operand, at) => parseComparison(context, "$gte", operand, at)],
  ["$in", parseIn],
  ["$lt", (context, operand, at) => parseComparison(context, "$lt", operand, at)],
  ["$lte", (context, operand, at) => parseComparison(context, "$lte", operand, at)],
  ["$mod", ({ reader, ask }, operand, at) => ask(parseMod(reader.value(operand, at), at))],
  ["$ne", (context, operand, at) => negation(parseComparison(context, "$ne", operand, at))],
  ["$nin", (context, operand, at) => negation(parseIn(context, operand, at))],
  ["$not", parseNot],
  ["$regex", parseRegex],
  ["$size", parseSize],
  [
    "$type",
    ({ reader, ask }, operand, at) =>
      ask({ type: "type", names: parseTypes(reader.value(operand, at), at) }),
  ],
]);

/** Their names. `$options` has no parser, because `$regex` reads it. */
export const FIELD_OPERATORS: readonly string[] = [...PARSERS.keys(), "$options"].toSorted();

function negation(filter: FilterNode): FilterNode {
  return { type: "not", filter };
}

function parseComparison(
  { reader, ask }: OperandContext,
  operator: ComparisonOperator | "$ne",
  operand: unknown,
  at: string,
): FilterNode {
  if (operator !== "$eq" && isExpression(operand)) {
    throw badOperand(
      at,
      `${operator} does not accept a regular expression`,
      "to match a pattern, use $regex, $in or $not",
    );
  }
  return ask({
    type: "compare",
    operator: operator === "$ne" ? "$eq" : operator,
    value: reader.value(operand, at),
  });
}

function parseIn({ reader, ask }: OperandContext, operand: unknown, at: string): FilterNode {
  const expressions: RegexTest[] = [];
  const values = [];
  const elements = list(operand, at);
  for (let position = 0; position < elements.length; position++) {
    const element = elements[position];
    if (isExpression(element)) {
      reader.countTest();
      expressions.push(reader.expression(() => fromExpression(element, `${at}[${position}]`)));
    } else {
      refuseOperators(element, at, position);
      values.push(reader.element(element, at, position));
    }
  }
  return ask({ type: "in", values, expressions });
}

/** `$all` is the conjunction of an equality, expression or `$elemMatch` for each element. */
function parseAll(context: OperandContext, operand: unknown, at: string): FilterNode {
  const elements = list(operand, at);
  if (elements.length === 0) return { type: "or", filters: [] };
  const isElemMatch = Array.from(
    elements,
    (element) => givenMembers(element)?.[0]?.[0] === "$elemMatch",
  );
  if (isElemMatch.includes(true) && isElemMatch.includes(false)) {
    throw badOperand(
      at,
      "$all cannot mix $elemMatch with plain values",
      "use only $elemMatch, or only values",
    );
  }
  const filters = Array.from(elements, (element, position) => {
    const place = `${at}[${position}]`;
    if (isElemMatch[position]!) return parseLoneElemMatch(context, givenMembers(element)!, place);
    context.reader.countTest();
    if (isExpression(element))
      return context.ask(context.reader.expression(() => fromExpression(element, place)));
    refuseOperators(element, at, position);
    return parseComparison(context, "$eq", element, place);
  });
  return filters.length === 1 ? filters[0]! : { type: "and", filters };
}

function parseLoneElemMatch(context: OperandContext, element: Operands, at: string): FilterNode {
  if (element.length > 1) {
    throw badOperand(
      at,
      "$elemMatch must be the only field in its object",
      "use {$elemMatch: {…}}",
    );
  }
  return parseOperators(context, element, at)[0]!;
}

/** `{$elemMatch: {$gt: 1}}` asks the elements themselves; all else asks documents in the array. */
function parseElemMatch(context: OperandContext, operand: unknown, at: string): FilterNode {
  const members = givenMembers(operand);
  if (members === undefined) throw wrongType("$elemMatch", "an object", operand, at);
  const first = members[0]?.[0] ?? "";
  const isOfValues =
    first.startsWith("$") && !TOP_OPERATORS.includes(first) && !REFERENCE_NAMES.includes(first);
  if (!isOfValues) {
    const filter = context.parseFilter(operand, at);
    return context.ask({ type: "elemMatch", of: "documents", filter });
  }
  const inner: OperandContext = {
    reader: context.reader,
    parseFilter: context.parseFilter,
    ask: (test) => ({ type: "element", test }),
    depth: context.depth + 1,
  };
  const filter: FilterNode = { type: "and", filters: parseOperators(inner, members, at) };
  return context.ask({ type: "elemMatch", of: "values", filter });
}

function parseExists({ reader, ask }: OperandContext, operand: unknown, at: string): FilterNode {
  const flag = typeof operand === "boolean" ? BigInt(operand) : integerIn(reader, operand, at);
  if (flag !== 0n && flag !== 1n) throw wrongType("$exists", "true or false", operand, at);
  const exists = ask({ type: "exists" });
  return flag === 1n ? exists : negation(exists);
}

function integerIn(reader: QueryReader, operand: unknown, at: string): bigint | undefined {
  return operand === undefined ? undefined : integerOf(reader.value(operand, at));
}

function parseNot(context: OperandContext, operand: unknown, at: string): FilterNode {
  if (isExpression(operand))
    return negation(context.ask(context.reader.expression(() => fromExpression(operand, at))));
  const members = givenMembers(operand);
  if (members === undefined || members.length === 0) {
    throw wrongType("$not", "an object of operators or a regular expression", operand, at);
  }
  const inner: OperandContext = { ...context, depth: context.depth + 1 };
  const filters = parseOperators(inner, members, at);
  return negation(filters.length === 1 ? filters[0]! : { type: "and", filters });
}

function parseRegex(
  { reader, ask }: OperandContext,
  operand: unknown,
  at: string,
  beside: Operands,
): FilterNode {
  const [, options] = beside.find(([name]) => name === "$options") ?? ["", ""];
  if (typeof options !== "string") throw wrongType("$options", "a string", options, at);
  if (typeof operand === "string")
    return ask(reader.expression(() => fromPattern(operand, options, at)));
  if (!isExpression(operand)) {
    throw wrongType("$regex", "a string or a regular expression", operand, at);
  }
  if (options !== "" && (operand instanceof RegExp ? operand.flags : operand.options) !== "") {
    throw badOperand(
      at,
      "flags are set in both $options and the regular expression",
      "set them in only one place",
      51_075,
    );
  }
  return ask(reader.expression(() => fromExpression(operand, at, options || undefined)));
}

function parseSize({ reader, ask }: OperandContext, operand: unknown, at: string): FilterNode {
  const size = Number(integerIn(reader, operand, at));
  if (!Number.isSafeInteger(size) || size < 0) {
    throw wrongType("$size", "a non-negative integer", operand, at);
  }
  return ask({ type: "size", size });
}

function list(operand: unknown, at: string): readonly unknown[] {
  if (Array.isArray(operand)) return operand;
  if (operand instanceof Set || operand instanceof Promise) throw noDocumentValue(at, operand);
  throw badOperand(at, `expected an array, but got ${describeKind(operand)}`);
}

/** Whether an object is a DBRef, which is a document to equal. */
export function isReference(members: Operands): boolean {
  return members.some(([name]) => name === "$ref") && members.some(([name]) => name === "$id");
}

/** MongoDB refuses them too: `{$in: [{$gt: 1}]}` never means what it seems to. */
function refuseOperators(element: unknown, at: string, position: number): void {
  const members = givenMembers(element);
  if (members === undefined || isReference(members)) return;
  const operator = members.find(([name]) => name.startsWith("$"))?.[0];
  if (operator === undefined) return;
  throw badOperand(
    `${at}[${position}]`,
    `the operator ${JSON.stringify(operator.slice(0, 40))} is not allowed in an array of values`,
    "combine conditions with $or or $and",
  );
}

function wrongType(operator: string, needed: string, operand: unknown, at: string): Error {
  return badOperand(at, `${operator} must be ${needed}, but got ${describeKind(operand)}`);
}
