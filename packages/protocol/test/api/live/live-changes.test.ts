import { expect, expectTypeOf, test } from "vitest";
import { type LiveEntry as Entry, changesBetween } from "../../../src/api/live/live-changes.ts";
import type { LiveResult, TypedCollection } from "../../../src/index.ts";

type LiveEntry = Entry<{ key: string }>;

const entryOf = (key: string): LiveEntry => ({ key, document: { key } });

/** Applies the changes, checks that they give the second result, and returns them. */
function checkedChanges(
  before: readonly LiveEntry[],
  after: readonly LiveEntry[],
): ReturnType<typeof changesBetween<{ key: string }>> {
  const changes = changesBetween(before, after);
  const list = before.map(({ document }) => document);
  for (const change of changes) {
    if (change.type === "entered") list.splice(change.index, 0, change.document);
    else if (change.type === "moved") list.splice(change.to, 0, ...list.splice(change.from, 1));
    else if (change.type === "changed") list[change.index] = change.document;
    else if (list[change.index] === change.document) list.splice(change.index, 1);
  }
  const isSame = list.every((document, at) => document === after[at]?.document);
  expect([isSame, list.length]).toEqual([true, after.length]);
  return changes;
}

/** Every selection of the items, in every order. */
function* arrangements<T>(items: readonly T[]): Generator<T[]> {
  yield [];
  for (const [at, item] of items.entries())
    for (const rest of arrangements(items.toSpliced(at, 1))) yield [item, ...rest];
}

function longestAscending(numbers: readonly number[], above = -1): number {
  const lengths = numbers.map((each, at) =>
    each > above ? 1 + longestAscending(numbers.slice(at + 1), each) : 0,
  );
  return Math.max(0, ...lengths);
}

test("the changes give the new result with the fewest moves, for every arrangement", () => {
  const before = ["a", "b", "c", "d", "e"].map(entryOf);
  const candidates = [
    entryOf("new"),
    entryOf("a"),
    ...before.slice(1, 3),
    entryOf("d"),
    before[4]!,
  ];

  for (const after of arrangements(candidates)) {
    const moves = checkedChanges(before, after).filter(({ type }) => type === "moved");

    const oldIndexes = after.map(({ key }) => "abcde".indexOf(key)).filter((index) => index >= 0);
    expect(moves.length).toBe(oldIndexes.length - longestAscending(oldIndexes));
  }
});

test("of two documents that swap places, the one that has changed moves", () => {
  const [a, b] = [entryOf("a"), entryOf("b")];

  expect(checkedChanges([a, b], [entryOf("b"), a])[0]).toMatchObject({ from: 1, to: 0 });
  expect(checkedChanges([a, b], [b, entryOf("a")])[0]).toMatchObject({ from: 0, to: 1 });
});

test("a long result is reversed with a move for each document but one", () => {
  const before = Array.from({ length: 1000 }, (_, at) => entryOf(String(at)));

  expect(checkedChanges(before, before.toReversed())).toHaveLength(999);
  expect(changesBetween(before, before)).toEqual([]);
});

function projectedNames(people: TypedCollection<{ name: string; born: number }>) {
  return people.find({ projection: { _id: 0, name: 1 } }).live();
}

test("the type of a result follows the projection", () => {
  type Result =
    ReturnType<typeof projectedNames> extends AsyncIterable<LiveResult<infer T>> ? T : never;

  expectTypeOf<keyof Result>().toEqualTypeOf<"name">();
});
