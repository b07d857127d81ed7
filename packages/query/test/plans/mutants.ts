/** Deliberate bugs of plans, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "query.fields-of-hidden-by-id",
    breaks: "a conflict tells which field of a hidden document has changed",
    file: "packages/query/src/plans/row-filter.ts",
    find: "(rule && testOfFilter({ ...rule, rule }, fields)) ?? ",
    replace: "",
    tests: { "packages/query/test/plans/read-fields.slow.test.ts": "a ruled read" },
  },
  {
    id: "query.fields-of-hidden-by-cost",
    breaks: "a costly filter tells which field of a hidden document has changed",
    file: "packages/query/src/plans/row-filter.ts",
    find: "plan.rule !== undefined",
    replace: "false",
    tests: { "packages/query/test/plans/read-fields.slow.test.ts": "a ruled read" },
  },
];
