import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { type Collation } from "../collation/collation.ts";
import { type CompiledExpression, compileExpression } from "./compile-expression.ts";
import { type ExpressionScope } from "./evaluation.ts";
import { readExpression } from "./expression-compiler.ts";
import { errorAt } from "./operator.ts";

/** As in MongoDB: capitals begin the names of its own variables. */
const NAME = /^[a-z\u0080-\u{10ffff}][\w\u0080-\u{10ffff}]*$/u;
/** Each is compiled and evaluated with its own bound, and all within one turn. */
const VARIABLES_MAX = 1000;

/** The variables that `let` gives a query or a write. Each may use those before it, and is evaluated once. */
export class Variables {
  readonly names: string[] = [];
  readonly #expressions: CompiledExpression[] = [];
  #values: ReadonlyMap<string, DocumentValue> | undefined;

  /** @throws {KvsError} as `compileExpression`. */
  constructor(given: unknown, collation: Collation | undefined) {
    const exact = readExpression(given, "let");
    const entries = isDocument(exact) ? entriesOf(exact) : undefined;
    if (entries === undefined || entries.length > VARIABLES_MAX) {
      const problem = `must be an object with at most ${VARIABLES_MAX} variables`;
      throw errorAt("QUERY_BAD_OPERAND", "let", problem, 14);
    }
    for (const [name, expression] of entries) {
      if (!NAME.test(name)) {
        const problem =
          `invalid variable name ${quote(name)}: it must start with ` +
          "a lowercase letter and contain only letters, digits and _";
        throw errorAt("QUERY_BAD_OPERAND", "let", problem, 9);
      }
      const at = `let.${name}`;
      const compiled = compileExpression(expression, at, { collation, variables: this.names });
      if (compiled.fields === "all" || compiled.fields.size > 0) {
        const problem =
          'a variable in "let" cannot refer to document fields; for a string that starts with $, use {$literal: …}';
        throw errorAt("QUERY_BAD_OPERAND", at, problem, 4_890_500);
      }
      this.#expressions.push(compiled);
      this.names.push(name);
    }
  }

  /** The same values at every call. @throws {KvsError} the errors of expressions. */
  valuesIn(scope: ExpressionScope): ReadonlyMap<string, DocumentValue> {
    if (this.#values !== undefined) return this.#values;
    const variables = new Map<string, DocumentValue>();
    for (const [at, expression] of this.#expressions.entries()) {
      const value = expression.evaluate({}, { ...scope, variables });
      if (value !== undefined) variables.set(this.names[at]!, value);
    }
    return (this.#values = variables);
  }
}
