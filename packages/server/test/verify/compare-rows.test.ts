import { KEY_BYTES_MAX } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import {
  FRESH_COPY_REASON,
  compareRows,
  comparedCopies,
  confirmSoundCopies,
} from "../../src/verify/compare-rows.ts";
import { type Part, type Pass } from "../../src/verify/verify-messages.ts";
import { DAMAGED, DIFFERS, DOWN, FRESH, type Marks, QUARANTINED, column, runOf } from "./runs.ts";

const THREE = "n1 n2 n3";
const FIVE = "n1 n2 n3 n4 n5";

function part(key: string, hash = "aa", rowCount = 1, tree = 1): Part {
  return { last: { tree, key }, hash, rowCount, bytes: 10 * rowCount };
}

/** Compares the parts of each copy, in the order of the pass. A copy without parts takes no part in the step. */
function compare(pass: Pass, partBytes: number, ...lists: (Part[] | undefined)[]): boolean {
  const digests = pass.copies.flatMap((copy, at) => {
    const [parts, place] = [lists[at], { space: "keys", description: copy.name } as const];
    return parts ? { copy, outcome: { type: "rows", parts, isEnd: false, place } as const } : [];
  });
  return compareRows(pass, digests, partBytes);
}

/** Votes twice on one row. Each letter is the value that a copy has, and `-` leaves the copy out. */
function voteTwice(pass: Pass, values: string): void {
  const lists = Array.from(values, (value) => (value === "-" ? undefined : [part("10", value)]));
  for (let count = 0; count < 2; count++) compare(pass, 0, ...lists);
}

test("equal parts move the position, count their rows, and end a narrowing", () => {
  const { pass } = runOf(THREE, { n3: { doubt: "row" } }, { narrowBytes: 5 });
  const parts = [part("10", "aa", 2), part("20", "bb", 3)];

  expect(compare(pass, 5, parts, parts, parts)).toBe(false);

  expect(pass).toMatchObject({ after: { key: "20" }, doneBytes: 50, narrowBytes: undefined });
  expect([column(pass, "rowsRead"), column(pass, "doubt")]).toEqual(["5 5 5", "- - part"]);
  expect(pass.lacksMajority).toBeUndefined();
  expect(compare(pass, 5, [], [], [])).toBe(true);
});

test.each([
  [65, 2, 2, 3],
  [65, 1, 2, 3],
  [65, 1, 1, 0],
  [1, 2, 2, 0],
])(
  "parts of %i bytes that differ with %i and %i rows are followed by parts of %i bytes",
  (partBytes, rightRows, oddRows, narrowBytes) => {
    const { pass } = runOf(THREE);
    const right = [part("10"), part("20", "aa", rightRows), part("30")];

    compare(pass, partBytes, right, right, right.with(1, part("20", "bb", oddRows)));

    expect(pass).toMatchObject({ narrowBytes, oddStepCount: 1, doneBytes: 10 });
    expect([column(pass, "doubt"), column(pass, "state")]).toEqual(["- - part", "- - -"]);
  },
);

const LONG = "11".repeat(KEY_BYTES_MAX - 1);

test.for<[string, string | undefined, Part[], Part[], string | undefined]>([
  ["an altered row", undefined, [part("2010")], [part("2010", "bb")], "200fffffffff"],
  ["an extra row", "05", [part("30")], [part("20", "bb")], "1fffffffff"],
  ["a missing row", "05", [part("20")], [part("30", "bb")], "1fffffffff"],
  ["a missing last row", "05", [part("20")], [], "1fffffffff"],
  ["a row in the earlier tree", "05", [part("30")], [part("20", "bb", 1, 2)], "2fffffffff"],
  ["a key that ends with 00", "05", [part("2000")], [], "20"],
  ["a key of the greatest length", "05", [part(`${LONG}20`)], [], `${LONG}1f`],
  ["a row right behind the position", "1fffffffffff", [part("20")], [], "1fffffffffff"],
  ["an empty key", undefined, [part("")], [], undefined],
])("a vote begins just before %s", ([, key, right, odd, expected]) => {
  const { pass } = runOf(THREE, {}, { after: key === undefined ? undefined : { tree: 1, key } });

  compare(pass, 65, right, right, odd);

  expect(pass.narrowBytes).toBe(0);
  expect(pass.after).toEqual(expected && { tree: 1, key: expected });
});

test.for<[Part[], Part[], string, string, string]>([
  [[part("20")], [part("20", "bb")], "altered", "n1", "20"],
  [[part("20")], [part("30", "bb")], "missing", "n1", "20"],
  [[part("20")], [], "missing", "n1", "20"],
  [[part("20")], [part("10", "bb", 1, 2)], "missing", "n1", "20"],
  [[part("20")], [part("10", "bb")], "extra", "n3", "20"],
  [[], [part("10", "bb")], "extra", "n3", "10"],
])(
  "a second lost vote names the row, and moves past it (%#)",
  ([right, odd, kind, source, key]) => {
    const { pass } = runOf(THREE, {}, { narrowBytes: 0 });

    compare(pass, 0, right, right, odd);
    expect([column(pass, "state"), pass.narrowBytes, pass.after]).toEqual(["- - -", 0, undefined]);
    compare(pass, 0, right, right, odd);

    expect(column(pass, "state")).toBe("- - differs");
    expect(pass.copies[2]).toMatchObject({
      difference: { kind, description: source },
      reason: expect.stringContaining("from those of the majority"),
    });
    expect(pass).toMatchObject({ after: { key }, narrowBytes: undefined, oddStepCount: 0 });
    expect([pass.voteCount, pass.lacksMajority]).toEqual([1, undefined]);
  },
);

test.each<[string, Marks, string, string]>([
  [THREE, {}, "baa", "differs - -"],
  [THREE, {}, "abc", "undecided undecided undecided"],
  [THREE, { n1: QUARANTINED }, "aab", "- - differs"],
  [THREE, { n1: QUARANTINED, n2: QUARANTINED }, "aab", "undecided undecided undecided"],
  [THREE, { n1: DIFFERS }, "aab", "differs - differs"],
  [THREE, { n1: DIFFERS }, "abc", "differs undecided undecided"],
  ["n1 r1", {}, "ab", "undecided undecided"],
  ["n1 r1 s1", {}, "aab", "- - differs"],
  ["n1 n2 r1 r2", {}, "abaa", "undecided undecided undecided undecided"],
  [FIVE, { n4: DAMAGED, n5: DAMAGED }, "aab--", "- - differs damaged damaged"],
  [FIVE, { n4: DAMAGED, n5: DOWN }, "aab--", "undecided undecided undecided damaged not-compared"],
  [FIVE, { n1: FRESH }, "aaaab", "- - - - differs"],
  [FIVE, { n1: FRESH }, "aaabb", "undecided undecided undecided undecided undecided"],
])("among %s with %j, the vote %s ends with: %s", (names, marks, values, states) => {
  const { pass } = runOf(names, marks);

  voteTwice(pass, values);

  expect(column(pass, "state")).toBe(states);
  expect(pass.lacksMajority).toBe(states.includes("undecided") || undefined);
});

test.each<[string, Marks, string, string[]]>([
  [THREE, { n2: FRESH, n3: FRESH }, "aab", ["n2"]],
  [THREE, { n1: FRESH }, "abc", []],
  ["n1 n2 n3 n4", { n1: FRESH }, "aabb", []],
  ["n1 r1", { n1: FRESH }, "ab", []],
])("among %s with %j, the vote %s fails because of the fresh %j", (names, marks, values, fresh) => {
  const { pass } = runOf(names, marks);

  voteTwice(pass, values);

  const blamed = pass.copies.filter(({ reason }) => reason === FRESH_COPY_REASON);
  expect(blamed.map(({ name }) => name)).toEqual(fresh);
});

test("an undecided copy's difference is described against a copy that disagrees with it", () => {
  const { pass } = runOf("n1 n2");

  for (let count = 0; count < 2; count++) compare(pass, 0, [part("10")], []);

  expect(pass.copies.map(({ difference }) => difference?.kind)).toEqual(["extra", "missing"]);
});

test.each([
  [34, "- - differs"],
  [35, "undecided undecided undecided"],
])("after %i votes among three copies, another one ends with: %s", (voteCount, states) => {
  const { pass } = runOf(THREE, {}, { voteCount });

  voteTwice(pass, "aab");

  expect(column(pass, "state")).toBe(states);
});

test.each<[Marks, string, string]>([
  [{ n1: { doubt: "part" } }, "aaba", "- - part -"],
  [{ n1: { doubt: "part", isOutvoted: true } }, "aaba", "part - part -"],
  [{ n1: { doubt: "part" } }, "aaab", "part - - part"],
])("a wrong voter explains a doubt that no majority has cast: %j, %s", (marks, values, doubts) => {
  const { pass } = runOf("n1 n2 n3 r1", marks);

  voteTwice(pass, values);

  expect(column(pass, "doubt")).toBe(doubts);
});

test("without a majority, all copies come into doubt, and none counts as outvoted", () => {
  const { pass } = runOf("n1 n2");

  compare(pass, 65, [part("10")], [part("10", "bb")]);

  expect(pass.copies.map((copy) => [copy.doubt, copy.isOutvoted])).toEqual([
    ["part", undefined],
    ["part", undefined],
  ]);
});

test.each<[Marks, string]>([
  [{}, "- - not-compared"],
  [{ n3: DIFFERS }, "not-compared not-compared differs"],
])("the search for a row is given up after 64 steps, with %j", (marks, states) => {
  const { pass } = runOf(THREE, marks, { oddStepCount: 63 });
  const step = (): boolean => compare(pass, 65, [part("10")], [part("10")], [part("10", "bb")]);

  step();
  expect(column(pass, "state")).not.toContain("not-compared");
  step();

  expect(column(pass, "state")).toBe(states);
  expect(pass).toMatchObject({ oddStepCount: 0, narrowBytes: undefined });
});

test("the position comes from a read replica rather than from more standby nodes", () => {
  const { pass } = runOf("s1 s2 r1");

  compare(pass, 65, [part("ff"), part("ff")], [part("ff"), part("ff")], [part("10", "aa", 2)]);

  expect(pass.doneBytes).toBe(20);
  expect(pass.lacksMajority).toBe(true);
});

test.each<[Marks, number | undefined, string]>([
  [{ n1: DIFFERS }, undefined, "n2 n3"],
  [{ n1: DIFFERS }, 0, "n2 n3 n1"],
  [{ n1: { ...DIFFERS, isAbsent: true } }, 0, "n2 n3"],
  [{ n1: DIFFERS, n2: DOWN }, undefined, "n3 n1"],
  [{ n1: DIFFERS, n2: FRESH }, undefined, "n2 n3 n1"],
  [{ n1: DIFFERS, n2: DAMAGED }, 0, "n3 n1"],
  [{ n1: DIFFERS, n2: DOWN, n3: DOWN }, 0, ""],
])("with %j, a step with parts of %s bytes is taken by: %s", (marks, narrowBytes, names) => {
  const copies = comparedCopies(runOf(THREE, marks, { narrowBytes }).pass);

  expect(copies.map(({ name }) => name).join(" ")).toBe(names);
});

test.each<[Marks, string[] | undefined]>([
  [{ n1: FRESH, n2: FRESH }, ["n1 1-1", "n2 1-1", "n3 1-0"]],
  [{ n3: { ...DOWN, ...FRESH } }, ["n1 1-0", "n2 1-0", "n3 old"]],
  [{ n1: FRESH, n3: DOWN }, ["n3 old", "gone old"]],
])("a pass with %j leaves these stores confirmed: %j", (marks, expected) => {
  const confirmed = ["n3", "gone"].map((id) => ({ id, store: "old" }));
  const { pass } = runOf(THREE, marks, { confirmed });

  confirmSoundCopies(pass);

  expect(pass.confirmed?.map(({ id, store }) => `${id} ${store}`)).toEqual(expected);
});
