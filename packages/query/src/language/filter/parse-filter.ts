import { type DocumentValue } from "@kvs/codec";
import { type GivenMember, givenMembers, noFilter } from "@kvs/protocol/internal";
import { parsePath } from "../document-path.ts";
import { isNumber, toDouble } from "../expression/arithmetic.ts";
import { compileExpression } from "../expression/compile-expression.ts";
import { compileSchema } from "../schema/compile-schema.ts";
import { type FilterNode } from "./filter-node.ts";
import {
  INDEX_OPERATORS,
  LOGICAL_OPERATORS,
  NEAR_OPERATORS,
  REFERENCE_NAMES,
  TOP_OPERATORS,
  unknownOperator,
} from "./operator-names.ts";
import {
  FIELD_OPERATORS,
  type OperandContext,
  isReference,
  parseOperators,
} from "./parse-operand.ts";
import { type IndexOperatorSink, badOperand, QueryReader } from "./query-reader.ts";
import { fromExpression, isExpression } from "./regular-expression.ts";
import { errorAt } from "../expression/operator.ts";

/**
 * Parses and checks a filter from outside, in MongoDB's query language: docs/query-language.md.
 *
 * The result shares nothing with `filter`. An empty filter is true of every document.
 *
 * @throws {KvsError} `QUERY_UNKNOWN_OPERATOR`, `QUERY_BAD_OPERAND`, `QUERY_BAD_PATH`,
 *   `QUERY_BAD_REGEX`, `QUERY_TOO_DEEP`, `QUERY_TOO_LARGE`; each says where in the filter.
 */
export function parseFilter(filter: unknown): FilterNode {
  return parseDocumentFilter(new QueryReader(), filter, TOP);
}

/** Checking a regular expression compiles it, which takes from 20 µs to milliseconds. */
const EXPRESSIONS_AT_ONCE = 4;

/**
 * As `parseFilter`, for `compileUnindexed`: large shapes and all but the first regular expressions are checked when its lists are indexed.
 *
 * @param takeIndexOperator Takes an operator such as `$text`, which the result leaves out.
 */
export function parseFilterDeferring(
  filter: unknown,
  variables?: readonly string[],
  takeIndexOperator?: IndexOperatorSink,
): { readonly filter: FilterNode; readonly sizeBytes: number } {
  const reader = new QueryReader(EXPRESSIONS_AT_ONCE, variables);
  reader.takeIndexOperator = takeIndexOperator;
  return { filter: parseDocumentFilter(reader, filter, TOP), sizeBytes: reader.sizeBytes };
}

/** The operand of `$elemMatch` in a projection, as a test of an array. */
export function parseElementCondition(
  reader: QueryReader,
  operand: unknown,
  at: string,
): FilterNode {
  const context = contextOf(reader, 0, (test) => ({ type: "element", test }));
  return parseOperators(context, [["$elemMatch", operand]], at)[0]!;
}

interface Place {
  readonly at: string;
  readonly depth: number;
  readonly isInElement: boolean;
}

const TOP: Place = { at: "filter", depth: 0, isInElement: false };

/** One member of a filter. */
interface Member extends Place {
  readonly name: string;
  readonly operand: unknown;
}

function parseDocumentFilter(
  reader: QueryReader,
  filter: unknown,
  { at, depth, isInElement }: Place,
): FilterNode {
  reader.checkDepth(depth, at);
  const members = givenMembers(filter);
  if (members === undefined) throw noFilter(at, filter);
  const filters: FilterNode[] = [];
  for (const [name, operand] of members) {
    const member = { name, operand, at: `${at}.${name}`, depth, isInElement };
    if (name === "$comment") reader.value(operand, member.at);
    else if (!name.startsWith("$") || REFERENCE_NAMES.includes(name))
      filters.push(parseField(reader, member));
    else if (LOGICAL_OPERATORS.includes(name)) filters.push(parseLogical(reader, member));
    else if (INDEX_OPERATORS.includes(name)) filters.push(takeOut(reader, member, name, operand));
    else filters.push(parseWhole(reader, member));
  }
  return conjunction(filters);
}

function parseWhole(reader: QueryReader, { name, operand, at, isInElement }: Member): FilterNode {
  if (!TOP_OPERATORS.includes(name))
    throw unknownOperator(name, at, TOP_OPERATORS, FIELD_OPERATORS);
  if (isInElement && name !== "$jsonSchema") {
    throw badOperand(
      at,
      `${name} cannot be used inside $elemMatch`,
      "move it to the top level, and use $filter or $map to test the elements",
    );
  }
  reader.countWhole();
  const given = reader.value(operand, at);
  const value = name === "$sampleRate" ? sampling(given, at) : given;
  if (name === "$jsonSchema") {
    compileSchema(value, at);
    return { type: "jsonSchema", schema: value };
  }
  const { variables } = reader;
  const { fields } = compileExpression(value, at, { variables });
  const read = fields === "all" ? fields : [...fields];
  return { type: "expr", expression: value, fields: read, ...(variables && { variables }) };
}

/** Hands an operator of an index to the reader's caller. What stays in the filter is true of every document. */
function takeOut(
  reader: QueryReader,
  { name, at, isInElement }: Member,
  operator: string,
  operand: unknown,
): FilterNode {
  const { takeIndexOperator } = reader;
  const isAtTop = !isInElement && /^filter(?:\.\$and\[\d+\])*\.$/.test(at.slice(0, -name.length));
  if (takeIndexOperator === undefined || !isAtTop) {
    const problem = `${operator} is supported only at the top level of a query's filter, or in a top-level $and`;
    throw errorAt("QUERY_UNSUPPORTED", at, problem, 2);
  }
  takeIndexOperator(operator, reader.value(operand, at), at);
  return conjunction([]);
}

/** The expression that `$sampleRate` is short for. */
function sampling(rate: DocumentValue, at: string): DocumentValue {
  if (isNumber(rate) && toDouble(rate) >= 0 && toDouble(rate) <= 1)
    return { $lt: [{ $rand: {} }, rate] };
  throw badOperand(at, "$sampleRate must be a number from 0 to 1");
}

function parseLogical(
  reader: QueryReader,
  { name, operand, at, depth, isInElement }: Member,
): FilterNode {
  if (!Array.isArray(operand) || operand.length === 0) {
    throw badOperand(at, `${name} must be a non-empty array of filters`, "use [{…}, {…}]");
  }
  const filters = Array.from(operand, (filter: unknown, position) => {
    reader.countTest();
    return parseDocumentFilter(reader, filter, {
      at: `${at}[${position}]`,
      depth: depth + 1,
      isInElement,
    });
  });
  if (name === "$and") return conjunction(filters);
  return { type: name === "$or" ? "or" : "nor", filters };
}

function parseField(reader: QueryReader, member: Member): FilterNode {
  const { name, operand, at, depth } = member;
  const path = parsePath(name, at).text;
  const context = contextOf(reader, depth, (test) => ({ type: "field", path, test }));
  const members = givenMembers(operand);
  if (members !== undefined && hasOperators(members, at)) {
    const near = members.find(([operator]) => NEAR_OPERATORS.includes(operator));
    if (near === undefined) return conjunction(parseOperators(context, members, at));
    return takeOut(reader, member, near[0], new Map([[name, operand]]));
  }
  reader.countTest();
  if (isExpression(operand))
    return context.ask(reader.expression(() => fromExpression(operand, at)));
  return context.ask({ type: "compare", operator: "$eq", value: reader.value(operand, at) });
}

function contextOf(reader: QueryReader, depth: number, ask: OperandContext["ask"]): OperandContext {
  return {
    reader,
    parseFilter: (filter, at) =>
      parseDocumentFilter(reader, filter, { at, depth: depth + 1, isInElement: true }),
    ask,
    depth,
  };
}

/** Tells `{$gt: 1}` from a document to equal. */
function hasOperators(members: readonly GivenMember[], at: string): boolean {
  if (isReference(members)) return false;
  const names = members.map(([name]) => name);
  const operators = names.filter((name) => name.startsWith("$"));
  if (operators.length > 0 && operators.length < names.length) {
    throw badOperand(
      at,
      "cannot mix operators and field names in one object",
      "use only operators, or use $eq to match a whole document",
    );
  }
  return operators.length > 0;
}

/** `and` of `filters`, without a level that says nothing. */
function conjunction(filters: readonly FilterNode[]): FilterNode {
  return filters.length === 1 ? filters[0]! : { type: "and", filters };
}
