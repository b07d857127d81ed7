/** Deliberate bugs of expressions, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "query.expression-result-unweighed",
    breaks: "an expression returns a value that is too deep or too large to walk",
    file: "packages/query/src/language/expression/compile-expression.ts",
    find: "run.weigh(evaluator(run))",
    replace: "evaluator(run)",
    tests: {
      "packages/query/test/language/expression/compile-expression.slow.test.ts":
        "ends at the limit",
    },
  },
  {
    id: "query.expression-double-as-int",
    breaks: "a double without a fraction becomes an int",
    file: "packages/query/src/language/expression/arithmetic.ts",
    find: "isInt(value) ? new Double(value) : value",
    replace: "value",
    tests: {
      "packages/query/test/language/expression/mongodb-answers.test.ts":
        "give MongoDB's values and types",
    },
  },
];
