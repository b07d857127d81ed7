import { expect, test } from "vitest";
import { type Step, findingsOf, treeOf } from "../src/pages/queries/explanation.ts";
import type { Explanation, PlanDescription } from "@kvs/protocol";

const READ = { index: "a_1", bounds: { a: "1 value" }, isReverse: false };

function explained(plan: Partial<PlanDescription>, figures: Partial<Explanation>) {
  const plain = {
    type: "scan",
    reads: [],
    isCovered: false,
    filtersDocuments: false,
    sortsDocuments: false,
    estimatedRows: 0,
  } as const;
  const none = { keysExamined: 0, documentsExamined: 0, documentsReturned: 0, timeMs: 1 };
  const query = {
    plan: { ...plain, ...plan },
    rejectedPlans: [],
    isCached: false,
    ...none,
    ...figures,
  };
  return { ...query, query, stages: [] };
}

function outlineOf({ title, isCostly, inputs }: Step): string {
  const inner = inputs.length === 0 ? "" : ` (${inputs.map(outlineOf).join(", ")})`;
  return `${title}${isCostly === true ? "!" : ""}${inner}`;
}

test("a scan that filters and sorts is blamed for both", () => {
  const slow = explained(
    { filtersDocuments: true, sortsDocuments: true },
    { documentsExamined: 5000, documentsReturned: 3 },
  );

  expect(outlineOf(treeOf(slow)!)).toBe("Result of the query (Sort! (Filter (Collection scan!)))");
  expect(findingsOf(slow)).toEqual([
    "No index is used, so the query reads 5,000 documents to return 3.",
    expect.stringContaining("No index provides the sort order"),
  ]);
});

test("a union has a branch for each index, and a covered query fetches nothing", () => {
  const figures = { keysExamined: 500, documentsReturned: 500 };
  const union = explained({ type: "union", reads: [READ, { ...READ, index: "b_1" }] }, figures);
  const covered = explained({ type: "index", reads: [READ], isCovered: true }, figures);

  expect(outlineOf(treeOf(union)!)).toBe(
    "Result of the query (Fetch (Union (Index scan a_1, Index scan b_1)))",
  );
  expect(outlineOf(treeOf(covered)!)).toBe("Result of the query (Index scan a_1)");
  expect([union, covered].flatMap(findingsOf)).toEqual([]);
});

test("the stages of a pipeline stand above its query, and a join that scans is blamed", () => {
  const join = {
    name: "$lookup",
    method: "scan",
    documentsReturned: 9,
    documentsExamined: 900,
  } as const;
  const pipeline = {
    ...explained({}, {}),
    stages: [join, { name: "$group", documentsReturned: 1 }],
  };

  expect(outlineOf(treeOf(pipeline)!)).toBe(
    "$group ($lookup! (Result of the query (Collection scan)))",
  );
  expect(findingsOf(pipeline)).toEqual([
    expect.stringContaining("An index on that collection's join field"),
  ]);
});
