const SOURCES = "packages/query/src";
const MODEL = "tools/simulator/test/model.slow.test.ts";

/**
 * Deliberate bugs in which one value stands for others: a cache entry for the writes of several
 * transactions, or the bounds of a bucket for the points between them.
 */
export const mutants = [
  {
    id: "model.pending-of-other-transaction",
    breaks:
      "a search takes the pending documents of another transaction with the same snapshot and as many writes",
    file: `${SOURCES}/rows/transaction-rows.ts`,
    find: "`${id} ${readTimestamp} ",
    replace: "`${readTimestamp} ",
    tests: { [MODEL]: "searches by words and vectors" },
  },
  {
    id: "model.pending-before-savepoint",
    breaks: "a search takes the pending documents that a rollback to a savepoint has undone",
    file: `${SOURCES}/rows/transaction-rows.ts`,
    find: " ${rollbackCount} ${mark}`",
    replace: " ${mark}`",
    tests: { [MODEL]: "searches by words and vectors" },
  },
  {
    id: "model.pending-of-undone-write",
    breaks: "a search takes what was derived from a rolled-back write of the same id",
    file: `${SOURCES}/indexes/packed/pending-documents.ts`,
    find: "row?.version === 0 ? this.#ownRows.get(name) : row?.version",
    replace: "row?.version",
    tests: { [MODEL]: "searches by words and vectors" },
  },
  {
    id: "model.pending-of-replaced-write",
    breaks: "a search finds a rolled-back write once the transaction has written other ids instead",
    file: `${SOURCES}/indexes/packed/pending-documents.ts`,
    find: "if (base !== undefined) this.#noteLacking(base);",
    replace: "if (base !== undefined && base.rows.size > rows.length) this.#noteLacking(base);",
    tests: { [MODEL]: "searches by words and vectors" },
  },
  {
    id: "model.bucket-ends-in-list",
    breaks: "a whole bucket matches a list that has its least and its greatest value",
    file: `${SOURCES}/indexes/series/series-filter.ts`,
    find: "const isWithin = touched.some(\n      (range) => overlaps(range, min, min) && overlaps(range, max, max),\n    );",
    replace:
      "const isWithin = [min, max].every((end) => touched.some((range) => overlaps(range, end, end)));",
    tests: { [MODEL]: "time series" },
  },
  {
    id: "model.bucket-ends-in-ranges",
    breaks: "a whole bucket matches an $or of ranges that hold its least and its greatest value",
    file: `${SOURCES}/indexes/series/series-filter.ts`,
    find: "const answers = node.filters.map((each) => this.#answer(each, bucket));",
    replace: `const path = node.filters[0]?.path;
    const isOnePath = node.type === "or" && node.filters.every((each) => each.path === path);
    const summary = isOnePath && path !== undefined ? bucket.summaryOf(path.split(".")) : {};
    const matchesAt = (end) =>
      this.#answer(node, { summaryOf: () => ({ ...summary, min: end, max: end }) }) === YES;
    if (summary.min < summary.max && matchesAt(summary.min) && matchesAt(summary.max)) return YES;
    const answers = node.filters.map((each) => this.#answer(each, bucket));`,
    tests: { [MODEL]: "time series" },
  },
  {
    id: "model.bucket-of-integers",
    breaks: "a whole bucket matches a list with as many values as there are integers in its bounds",
    file: `${SOURCES}/indexes/series/series-filter.ts`,
    find: "return isComplete && isWithin ? YES : MAYBE;",
    replace: "return isComplete && (isWithin || touched.length >= max - min + 1) ? YES : MAYBE;",
    tests: { [MODEL]: "time series" },
  },
];
