import { type DocumentValue } from "@kvs/codec";
import { Evaluation, type ExpressionScope } from "./evaluation.ts";
import {
  ExpressionCompiler,
  type ExpressionOptions,
  readExpression,
} from "./expression-compiler.ts";

export { type ExpressionScope, isTruthy } from "./evaluation.ts";
export { type ExpressionOptions } from "./expression-compiler.ts";

export interface CompiledExpression {
  /**
   * The value for one document, exact; `undefined` is "missing". It may share parts with the document and with other
   * results, so nobody may change it.
   *
   * @throws {KvsError} `QUERY_EXPRESSION_FAILED`, `QUERY_EXPRESSION_LIMIT`; the errors of regular expressions.
   */
  evaluate(root: DocumentValue, scope: ExpressionScope): DocumentValue | undefined;
  /** The top-level members that it reads. */
  readonly fields: ReadonlySet<string> | "all";
}

/**
 * Checks one of MongoDB's aggregation expressions and compiles it to closures, which share nothing with `expression`.
 *
 * The library mingo is not used, because it has only JavaScript's types: a pipeline update would turn stored ints into
 * doubles, and decimals would be lost. Its regular expressions also backtrack, and nothing bounds its work. decimal.js serves
 * only for powers, logarithms and angles, since it drops trailing zeros: 1.50 + 1.50 must be 3.00.
 *
 * @param at Where it stands in the query, for messages.
 * @throws {KvsError} `QUERY_UNKNOWN_OPERATOR`, `QUERY_UNSUPPORTED`, `QUERY_BAD_OPERAND`, `QUERY_BAD_PATH`,
 *   `QUERY_BAD_REGEX`, `QUERY_TOO_DEEP`, `QUERY_TOO_LARGE`.
 */
export function compileExpression(
  expression: unknown,
  at: string,
  options: ExpressionOptions = {},
): CompiledExpression {
  const compiler = new ExpressionCompiler(options);
  const evaluator = compiler.compile(readExpression(expression, at), at);
  return {
    evaluate(root, scope) {
      const run = new Evaluation(root, scope);
      return run.weigh(evaluator(run));
    },
    fields: compiler.fields,
  };
}
