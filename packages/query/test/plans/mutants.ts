const LAW = { "packages/query/test/plans/law.test.ts": "with any index or hint" };
const UNIONS = { "packages/query/test/plans/union-plans.test.ts": "give what a scan gives" };

/** Deliberate bugs of plans, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "query.plan-intersect-arrays",
    breaks: "conditions that hold for different elements of an array are intersected",
    file: "packages/query/src/plans/field-bounds.ts",
    find: "if (this.#field.hasArrays) return false;",
    replace: "",
    tests: { "packages/query/test/plans/planner.test.ts": "bounds respect arrays" },
  },
  {
    id: "query.plan-compound-arrays",
    breaks: "two fields within one array are bounded as if one element had to satisfy both",
    file: "packages/query/src/plans/plan-search.ts",
    find: "if (hasArrays[field] !== true) return true;",
    replace: "if (field >= 0) return true;",
    tests: { "packages/query/test/plans/planner.test.ts": "bounds respect arrays" },
  },
  {
    id: "query.plan-sparse-for-missing",
    breaks: "a sparse index answers a query for documents that lack its fields",
    file: "packages/query/src/plans/plan-search.ts",
    find: "index.isSparse && !found.isPresent && ",
    replace: "false && ",
    tests: LAW,
  },
  {
    id: "query.plan-repeat-documents",
    breaks: "a document comes once for each of its entries",
    file: "packages/query/src/plans/plan-reader.ts",
    find: "plans.length > 1 || plans[0]!.hasRepeats",
    replace: "plans.length > 1",
    tests: LAW,
  },
  {
    id: "query.plan-short-range-unread",
    breaks: "a serializable transaction misses a phantom in a short range of an index",
    file: "packages/txn/src/transactions/transaction-scan.ts",
    find: "reads.closeRange(reads.openRange({ ...bounds, to }));",
    replace: "",
    tests: { "packages/query/test/plans/planner.test.ts": "conflicts with phantoms of its plan" },
  },
  {
    id: "query.plan-cached-for-good",
    breaks: "a cached choice stays although its range has grown",
    file: "packages/query/src/plans/planner.ts",
    find: "rows <= 2 * cached.rows + SHORT_ROWS",
    replace: "rows >= 0",
    tests: { "packages/query/test/plans/planner.test.ts": "the narrower index wins, or two" },
  },
  {
    id: "query.equality-ignores-flags",
    breaks: "an equality takes the plan of the one before although its index has met arrays since",
    file: "packages/query/src/plans/planner.ts",
    find: "const marking = this.#learn(this.#plans);",
    replace: "const marking = undefined;",
    tests: { "packages/query/test/plans/planner.test.ts": "an equality that takes the plan" },
  },
  {
    id: "query.equality-remembers-partial-index",
    breaks:
      "an equality takes the plan of the one before although that index lacks documents with its value",
    file: "packages/query/src/plans/equality-plans.ts",
    find: "if (isPlain && plan.isExact",
    replace: "if (plan.isExact",
    tests: { "packages/query/test/plans/sequences.test.ts": "each read gives what a scan gives" },
  },
  {
    id: "query.equality-remembers-groups",
    breaks:
      "an equality takes the plan of a $group before it, and finds one document of each group",
    file: "packages/query/src/plans/equality-plans.ts",
    find: "collation ?? paths ?? groups",
    replace: "collation ?? paths",
    tests: { "packages/query/test/plans/sequences.test.ts": "each read gives what a scan gives" },
  },
  {
    id: "query.union-merges-as-stored",
    breaks: "branches are merged by their keys as they are stored, whichever way each index runs",
    file: "packages/query/src/plans/union-plans.ts",
    find: "fields[place]!.order !== direction",
    replace: "direction === -1",
    tests: UNIONS,
  },
  {
    id: "query.seek-passes-next-interval",
    breaks: "a seek out of a gap in the bounds passes the entries of the next interval",
    file: "packages/query/src/plans/range-reader.ts",
    find: "isReverse ? to : from",
    replace: "isReverse ? from : to",
    tests: UNIONS,
  },
  {
    id: "query.page-seeks-behind-cut",
    breaks: "a page seeks by the part of a long key that the index has cut",
    file: "packages/query/src/plans/page-start.ts",
    find: "fields.length > FIELDS_BYTES_MAX",
    replace: "false",
    tests: {
      "packages/query/test/execution/paging.test.ts": "behind the cut",
    },
  },
  {
    id: "query.page-ties-unsorted",
    breaks: "a page takes ties in the order of a further field of the index",
    file: "packages/query/src/plans/plan-search.ts",
    find: "tiedFields !== undefined || ",
    replace: "",
    tests: {
      "packages/query/test/execution/paging.test.ts": "plain sort",
    },
  },
  {
    id: "query.plan-order-of-other-collation",
    breaks: "an index gives the order and the groups of a query with another collation",
    file: "packages/query/src/plans/plan-search.ts",
    find: "found.index.collation?.id !== collation?.id",
    replace: "false",
    tests: {
      "packages/query/test/language/collation/combinations.test.ts": "follows its own collation",
    },
  },
];
