import { expect, test } from "vitest";
import { isExcess, totalExamined } from "../src/examined.ts";

test("more than three times MongoDB's documents are too many, unless they are few", () => {
  const pairs = [
    [300, 100],
    [301, 100],
    [50, 0],
    [51, 0],
  ] as const;

  expect(pairs.map(([ours, theirs]) => isExcess(ours, theirs))).toEqual([false, true, false, true]);
});

test("MongoDB's total is that of its query, its joins and its unions", () => {
  const cursor = (totalDocsExamined: number): object => ({
    $cursor: { executionStats: { totalDocsExamined } },
  });
  const stages = [
    cursor(1),
    { $lookup: {}, totalDocsExamined: 20 },
    { $unionWith: { pipeline: [cursor(300)] } },
  ];

  expect(totalExamined({ stages, ok: 1 })).toBe(321);
});
