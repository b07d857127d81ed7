/** Writes a parsed query as a document again, so that somebody can explain a slow query whose request is long gone. */
import {
  type DocumentObject,
  type DocumentValue,
  RegularExpression,
  encodeDocument,
} from "@kvs/codec";
import { isKvsError, unreachable } from "@kvs/env/internal";
import { type FilterNode, type RegexTest, type ValueTest } from "../language/filter/filter-node.ts";
import { operatorOfGeo } from "../language/filter/geo-test.ts";
import { type QueryPlan } from "./query-plan.ts";

/** The table of slow queries keeps one for each of its 500 shapes. */
const EXAMPLE_BYTES_MAX: number = 4 << 10;

/**
 * The filter, sort, skip, limit and collation of a query, encoded. `undefined` if they are long, or mean nothing without
 * the query's variables or its `$text`.
 */
export function exampleOf(query: QueryPlan): Uint8Array | undefined {
  const { filter, sort, skip, limit, collation, indexSearch, scope } = query;
  if ((indexSearch ?? scope.variables) !== undefined) return undefined;
  const example = {
    filter: filterOf(filter),
    ...(sort.length > 0 && { sort: new Map(sort.map((each) => [each.path.text, each.direction])) }),
    ...(skip > 0 && { skip }),
    ...(limit < Infinity && { limit }),
    ...(collation && { collation: collation.options }),
  };
  try {
    return encodeDocument(example, { maxBytes: EXAMPLE_BYTES_MAX });
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}

/** Within an `$elemMatch` of values, the result is a document of operators. */
function filterOf(node: FilterNode): DocumentObject {
  switch (node.type) {
    case "and":
      return allOf(node.filters.map(filterOf));
    case "or":
    case "nor":
      return { [`$${node.type}`]: node.filters.map(filterOf) };
    case "not":
      return negationOf(node.filter);
    case "field": {
      const { path, test } = node;
      const isPlain = test.type === "compare" && test.operator === "$eq" && !isObject(test.value);
      return { [path]: isPlain ? test.value : operatorOf(test) };
    }
    case "element":
      return operatorOf(node.test);
    case "expr":
      return { $expr: node.expression };
    case "jsonSchema":
      return { $jsonSchema: node.schema };
    default:
      return unreachable(node);
  }
}

/** Joins conditions as people write them: side by side, unless two have the same name. */
function allOf(parts: readonly DocumentObject[]): DocumentObject {
  const members = parts.flatMap((part) => Object.entries(part));
  const isDistinct = new Set(members.map(([name]) => name)).size === members.length;
  return isDistinct ? Object.fromEntries(members) : { $and: [...parts] };
}

function negationOf(node: FilterNode): DocumentObject {
  if (node.type === "field") return { [node.path]: { $not: operatorOf(node.test) } };
  return isOfElement(node) ? { $not: filterOf(node) } : { $nor: [filterOf(node)] };
}

/** Whether a node tests the value itself, as within an `$elemMatch` of values. */
export function isOfElement(node: FilterNode): boolean {
  if (node.type === "not") return isOfElement(node.filter);
  return node.type === "element" || ("filters" in node && node.filters.some(isOfElement));
}

function operatorOf(test: ValueTest): DocumentObject {
  switch (test.type) {
    case "compare":
      return { [test.operator]: test.value };
    case "in": {
      const stored = test.expressions.map(storedOf);
      return {
        $in: stored.length === 0 ? test.values : [...test.values, ...stored],
      };
    }
    case "regex":
      return { $regex: storedOf(test) };
    case "mod":
      return { $mod: [test.divisor, test.remainder] };
    case "bits":
      return { [test.operator]: [...test.positions] };
    case "geo":
      return { [operatorOfGeo(test)]: test.operand };
    case "exists":
      return { $exists: true };
    case "type":
      return { $type: [...test.names] };
    case "size":
      return { $size: test.size };
    case "elemMatch":
      return { $elemMatch: filterOf(test.filter) };
    default:
      return unreachable(test);
  }
}

function storedOf(test: RegexTest): RegularExpression {
  const { pattern, options } = test.written ?? test;
  return new RegularExpression(pattern, options);
}

/** A document or a regular expression would mean something else without `$eq`. */
function isObject(value: DocumentValue): boolean {
  return typeof value === "object" && value !== null;
}
