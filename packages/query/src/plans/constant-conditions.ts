/** Works out the conditions of a filter that have the same answer for every document, before a plan is sought. */
import { isTruthy } from "../language/expression/evaluation.ts";
import { type ExpressionNode, type FilterNode } from "../language/filter/filter-node.ts";
import { type Constants, comparisonOf } from "./expression-bounds.ts";

const ALWAYS: FilterNode = { type: "and", filters: [] };
const NEVER: FilterNode = { type: "or", filters: [] };

/**
 * A filter that says the same without its constant conditions. These are an `$expr` that reads no field and draws nothing at
 * random, an empty `$in`, and the logical operators that such conditions decide.
 *
 * If a constant fails, as a division by zero does, nothing is worked out: a false condition beside it would hide the error.
 *
 * @param filter What `withComparisons` gave, so that the `$and` and `$or` of expressions are nodes.
 */
export function withoutConstants(filter: FilterNode, constants?: Constants): FilterNode {
  const rest = folded(filter, constants);
  if (constants?.hasFailed === true) return filter;
  // A hint, `$text` and `$near` refuse a filter that their index does not serve, so they still have to see its conditions.
  return rest === NEVER ? { type: "and", filters: [NEVER, filter] } : rest;
}

/** @param filter What `withoutConstants` gave. */
export function matchesNothing(filter: FilterNode): boolean {
  return filter.type === "and" && filter.filters[0] === NEVER;
}

/** @param filter What `withoutConstants` gave. */
export function matchesEverything(filter: FilterNode): boolean {
  return filter.type === "and" && filter.filters.length === 0;
}

function folded(node: FilterNode, constants: Constants | undefined): FilterNode {
  if (node.type === "field") {
    const { test } = node;
    return test.type === "in" && test.values.length + test.expressions.length === 0 ? NEVER : node;
  }
  if (node.type === "expr") return foldedExpression(node, constants);
  if (node.type === "not") return opposite(folded(node.filter, constants)) ?? node;
  return "filters" in node ? foldedLogic(node, constants) : node;
}

function foldedExpression(node: ExpressionNode, constants: Constants | undefined): FilterNode {
  const constant = comparisonOf(node) ? undefined : constants?.of(node.expression, node);
  if (constant === undefined) return node;
  return isTruthy(constant.value) ? ALWAYS : NEVER;
}

function foldedLogic(
  node: Extract<FilterNode, { readonly filters: unknown }>,
  constants: Constants | undefined,
): FilterNode {
  const parts = node.filters.map((each) => folded(each, constants));
  const [neutral, deciding] = node.type === "and" ? [ALWAYS, NEVER] : [NEVER, ALWAYS];
  const isDecided = parts.includes(deciding);
  if (isDecided || parts.every((each) => each === neutral)) {
    const answer = isDecided ? deciding : neutral;
    return node.type === "nor" ? opposite(answer)! : answer;
  }
  if (parts.every((each, at) => each === node.filters[at] && each !== neutral)) return node;
  const filters = parts.filter((each) => each !== neutral);
  return filters.length === 1 && node.type !== "nor" ? filters[0]! : { type: node.type, filters };
}

function opposite(node: FilterNode): FilterNode | undefined {
  if (node === ALWAYS) return NEVER;
  return node === NEVER ? ALWAYS : undefined;
}
