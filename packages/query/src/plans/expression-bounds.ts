/** Finds the comparisons of a field with a constant in `$expr`, from which the planner draws bounds. */
import { type DocumentValue, entriesIn } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { type Collation } from "../language/collation/collation.ts";
import {
  Evaluation,
  type ExpressionScope,
  type Value,
  isArray,
} from "../language/expression/evaluation.ts";
import { ExpressionCompiler } from "../language/expression/expression-compiler.ts";
import {
  type ComparisonOperator,
  type ExpressionNode,
  type FilterNode,
} from "../language/filter/filter-node.ts";

/**
 * What an expression demands of a field. It is not the filter with the same operator: an expression compares values of
 * different types, takes an array as a whole, and puts a missing value between `MinKey` and null.
 */
export type FieldComparison = { readonly path: string } & (
  | { readonly operator: ComparisonOperator; readonly value: Value }
  | { readonly operator: "$in"; readonly values: readonly DocumentValue[] }
);

/** An `$expr` that holds exactly if its comparison does. */
interface ComparingNode extends ExpressionNode {
  readonly comparison: FieldComparison;
}

/** Each operator, and the one that says the same with its arguments swapped. */
const SWAPPED: ReadonlyMap<string, ComparisonOperator> = new Map([
  ["$eq", "$eq"],
  ["$gt", "$lt"],
  ["$gte", "$lte"],
  ["$lt", "$gt"],
  ["$lte", "$gte"],
]);

const FIELD_PATH = /^\$(?:\$(?:ROOT|CURRENT)\.)?(?<path>[^$].*)$/su;
/** The operators and stages whose result may differ from one document to the next, although they name no field. */
const UNSTEADY = /^\$(?:rand|sample|create|meta)/u;

/**
 * A filter that says the same, in which the `$and` and `$or` of expressions are nodes, and `comparisonOf` knows their parts.
 *
 * @param scope Its variables count as constants, with the values that they have now.
 */
export function withComparisons(
  filter: FilterNode,
  collation: Collation | undefined,
  scope: ExpressionScope,
): FilterNode {
  const constants = new Constants(collation, scope);
  const expanded = (node: FilterNode): FilterNode => {
    if ("filters" in node) {
      const filters = node.filters.map(expanded);
      return filters.every((each, at) => each === node.filters[at]) ? node : { ...node, filters };
    }
    if (node.type !== "expr") return node;
    const [name, operand] = entriesIn(node.expression)[0] ?? [];
    if (name === undefined || !isArray(operand)) return node;
    if (name === "$and" || name === "$or") {
      const filters = operand.map((expression) => expanded({ ...node, expression }));
      return { type: name === "$and" ? "and" : "or", filters };
    }
    const comparison = comparisonIn(name, operand, (side) => constants.of(side, node));
    return comparison === undefined ? node : ({ ...node, comparison } as ComparingNode);
  };
  return expanded(filter);
}

/** @param node A part of what `withComparisons` gave. */
export function comparisonOf(node: FilterNode): FieldComparison | undefined {
  return (node as Partial<ComparingNode>).comparison;
}

/** Whether an expression or a pipeline may give another result for the same input. */
export function isUnsteady(part: DocumentValue): boolean {
  if (isArray(part)) return part.some(isUnsteady);
  return entriesIn(part).some(([name, member]) => UNSTEADY.test(name) || isUnsteady(member));
}

/** Evaluates the expressions of one filter that have the same value for every document. They share one limit of work. */
export class Constants {
  /** Whether one of them has thrown. The filter reports that failure, if a document gets that far. */
  hasFailed = false;
  readonly #collation: Collation | undefined;
  readonly #scope: ExpressionScope;
  #evaluation: Evaluation | undefined;

  /** @param scope Its variables and its `$$NOW` count as constants, with the values that they have now. */
  constructor(collation: Collation | undefined, scope: ExpressionScope) {
    this.#collation = collation;
    this.#scope = scope;
  }

  /** @param expression A part of the node. @returns `undefined` if it is no constant, or fails. */
  of(expression: DocumentValue, { variables }: ExpressionNode): Constant | undefined {
    if (isUnsteady(expression)) return undefined;
    try {
      const compiler = new ExpressionCompiler({ collation: this.#collation, variables });
      const evaluate = compiler.compile(expression, "filter.$expr");
      if (compiler.fields === "all" || compiler.fields.size > 0) return undefined;
      const evaluation = (this.#evaluation ??= new Evaluation({}, this.#scope));
      return { value: evaluation.weigh(evaluate(evaluation)) };
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.hasFailed = true;
      return undefined;
    }
  }
}

interface Constant {
  readonly value: Value;
}

function comparisonIn(
  name: string,
  [left, right]: readonly DocumentValue[],
  constantOf: (expression: DocumentValue) => Constant | undefined,
): FieldComparison | undefined {
  const [leftPath, rightPath] = [pathOf(left), pathOf(right)];
  if (name === "$in" && leftPath !== undefined) {
    const values = constantOf(right!)?.value;
    return isArray(values) ? { path: leftPath, operator: "$in", values } : undefined;
  }
  const [path, swapped] = [leftPath ?? rightPath, SWAPPED.get(name)];
  if (path === undefined || swapped === undefined) return undefined;
  const constant = constantOf(leftPath === undefined ? left! : right!);
  const operator = leftPath === undefined ? swapped : (name as ComparisonOperator);
  return constant && { path, operator, value: constant.value };
}

function pathOf(expression: Value): string | undefined {
  return typeof expression === "string" ? FIELD_PATH.exec(expression)?.groups!["path"] : undefined;
}
