/** Bugs in queries that were chosen from the sources without a look at any test, and that the model has to notice. */
import { type Mutant } from "../src/catalogue.ts";

const MODEL = "tools/simulator/test/model.slow.test.ts";

export const mutants: readonly Mutant[] = [
  {
    id: "blind.vector-partly-covered-or",
    breaks:
      "a vector search misses the documents that match an $or only by a field which its index does not hold",
    file: "packages/query/src/indexes/vector/filter-values.ts",
    find: "node.filters.every((each) => this.#covers(each))",
    replace: "node.filters.some((each) => this.#covers(each))",
    tests: { [MODEL]: "searches by words and vectors" },
  },
  {
    id: "blind.wildcard-widened-is-exact",
    breaks:
      "a query for a long string by a wildcard index also finds strings that only begin alike",
    file: "packages/query/src/indexes/wildcard/wildcard-bounds.ts",
    find: "if (intervals === bounds.intervals) decided.push(...exact);",
    replace: "if (intervals.length === bounds.intervals.length) decided.push(...exact);",
    tests: { [MODEL]: "documents and indexes" },
  },
  {
    id: "blind.live-in-with-null",
    breaks:
      "a live query whose $in has null beside a number misses a new document without the field",
    file: "packages/query/src/engine/live/query-dispatch.ts",
    find: "values.every((value) => isScalar(value) &&",
    replace: "values.some((value) => isScalar(value) &&",
    tests: { [MODEL]: "live queries" },
  },
  {
    id: "blind.live-key-without-database",
    breaks: "a live query gives the documents of another database in which the same query is open",
    file: "packages/query/src/engine/live/live-queries.ts",
    find: "const key = `${name}${limitsKey",
    replace: "const key = `${JSON.stringify(request.collection)}${limitsKey",
    tests: { [MODEL]: "live queries" },
  },
  {
    id: "blind.past-moment-reused",
    breaks:
      "a read of the past gives a value that had expired by then, if an earlier moment behind the last commit was read before",
    file: "packages/query/src/engine/past.ts",
    find: "return at === this.#at && timestamp",
    replace: "return at >= this.#at && timestamp",
    tests: { [MODEL]: "reads of the past" },
  },
];
