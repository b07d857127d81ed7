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

test("the summary has the geometric mean of all rows, and the worst row above 50 ms", () => {
  const rows = [
    { id: "short", unit: "ms", value: 50, ratio: 1 / 16 },
    { id: "long", unit: "ms", value: 51, ratio: 1 / 2 },
    { id: "won", unit: "ms", value: 900, ratio: 4 },
    { id: "alone", unit: "ms", value: 900 },
  ];

  const [mean, worst] = queriesSuite.summarize!(rows);

  expect(mean!.value).toBeCloseTo(2);
  expect(worst).toMatchObject({ value: 2, note: expect.stringMatching(/^long,/) });
});
