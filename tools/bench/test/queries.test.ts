import { expect, test } from "vitest";
import { Answers, answerText } from "../src/queries/answers.ts";
import { makeDocuments } from "../src/queries/data-sets.ts";
import { RowFailure } from "../src/suite.ts";
import { queriesSuite } from "../src/suites/queries.ts";

test("answers are compared sample by sample, whichever side is first", () => {
  const answers = new Answers();

  answers.record("ours", ["1"]);
  answers.record("theirs", ["1"]);
  answers.record("theirs", ["2", "3"]);

  expect(() => answers.record("ours", ["2", "4"])).toThrow(RowFailure);
});

test("the order of an answer counts unless the query leaves it open", () => {
  const sorted = [{ a: 1 }, { a: 2 }];

  expect(answerText(sorted.toReversed())).not.toBe(answerText(sorted));
  expect(answerText(sorted.toReversed(), true)).toBe(answerText(sorted, true));
  expect(answerText([{ a: 1 }, { a: 3 }], true)).not.toBe(answerText(sorted, true));
});

test.each([
  ["articles", 8000],
  ["reports", 100_000],
] as const)("a document of %s is the same each time, and has about %i bytes", (name, bytes) => {
  const [document] = makeDocuments(name, 1);

  expect(makeDocuments(name, 1)).toEqual([document]);
  expect(JSON.stringify(document).length / bytes).toBeCloseTo(1, 1);
});

test("each class has a geometric mean against each peer, and its worst row above 50 ms", () => {
  const rows = [
    { id: "queries.short@mongodb", value: 50, ratio: 1 / 16 },
    { id: "queries.long@mongodb", value: 51, ratio: 1 / 2 },
    { id: "queries.won@mongodb", value: 900, ratio: 4 },
    { id: "queries.alone", value: 900 },
    { id: "queries.warm.short@mongodb", value: 20, ratio: 1 / 3 },
    { id: "queries.reports.join@mongodb", value: 60, ratio: 4 },
    { id: "queries.reports.join@postgresql", value: 60, ratio: 1 / 5 },
  ];

  const summary = queriesSuite.summarize!(rows.map((row) => ({ ...row, unit: "ms" })));

  expect(Object.fromEntries(summary.map(({ id, value }) => [id, value]))).toEqual({
    "queries.geometric-mean": expect.closeTo(2),
    "queries.worst": 2,
    "queries.warm.geometric-mean": expect.closeTo(3),
    "queries.reports.geometric-mean": expect.closeTo(0.25),
    "queries.reports.worst": 0.25,
    "queries.reports.postgresql-geometric-mean": expect.closeTo(5),
    "queries.reports.postgresql-worst": 5,
  });
  expect(summary[1]!.note).toMatch(/^queries\.long@mongodb,/);
});
