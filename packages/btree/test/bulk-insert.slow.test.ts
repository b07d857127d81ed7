import { type Random, createRandom, pick } from "@kvs/env/internal";
import { PageView } from "@kvs/pager";
import { expect, test } from "vitest";
import { isLongValue } from "../src/overflow-value.ts";
import { type SortedRows } from "../src/row-stage.ts";
import { BODY_BYTES, pageLevel, usedBytes } from "../src/tree-page.ts";
import { MemoryPages } from "./memory-pages.ts";
import { Model, type Row, TestTree, drawKey, expectSameRows, utf8 } from "./test-tree.ts";

type Put = Row & { readonly value: Uint8Array };

/** The rows in one array, as a batch has them. */
function sortedRows(rows: readonly Put[]): SortedRows {
  const bytes = Buffer.concat(rows.flatMap(({ key, value }) => [key, value]));
  let at = 0;
  const cursor = {
    bytes,
    keyFrom: 0,
    keyTo: 0,
    valueFrom: 0,
    valueTo: 0,
    next(): boolean {
      const row = rows[at++];
      if (row === undefined) return false;
      cursor.keyFrom = cursor.valueTo;
      cursor.keyTo = cursor.valueFrom = cursor.keyFrom + row.key.length;
      cursor.valueTo = cursor.valueFrom + row.value.length;
      return true;
    },
  };
  return cursor;
}

/** Inserts rows of one version in bulk where that takes them, and else one by one. Returns how many it took. */
function insertAll(tree: TestTree, rows: readonly Put[], horizon = -1): number {
  const { bulk } = tree.writer;
  let taken = 0;
  for (let at = 0; at < rows.length;) {
    const { key, version, value } = rows[at]!;
    const count = tree.pages.run(() => {
      const planned = bulk.plan(sortedRows(rows.slice(at, at + 3000)), version, horizon);
      if (planned > 0) bulk.write();
      return planned;
    });
    if (count === 0) tree.insert(key, version, value, horizon);
    at += Math.max(1, count);
    taken += count;
  }
  return taken;
}

/** Distinct keys that begin alike, nearly always in order. */
function drawRows(random: Random, version: number): Put[] {
  const stem = drawKey(random).subarray(0, 1096);
  const valueBytesMax = pick(random, [0, 5, 100, 900]);
  const tailBytes = 1 + random.below(4);
  const byName = new Map<string, Put>();
  for (let left = random.below(stem.length > 500 ? 60 : 400); left > 0; left--) {
    const key = Uint8Array.of(...stem, ...random.fill(new Uint8Array(random.below(tailBytes + 1))));
    const value = random.fill(new Uint8Array(random.below(valueBytesMax + 1)));
    if (!isLongValue(key.length, value.length)) byName.set(key.join(), { key, version, value });
  }
  const rows = [...byName.values()].toSorted((a, b) => Buffer.compare(a.key, b.key));
  if (random.below(3) === 0) rows.push(...rows.splice(random.below(rows.length + 1), 1));
  return rows;
}

test.each([
  [1, undefined],
  [2, undefined],
  [3, 12],
  [4, 40],
])(
  "bulk inserts leave the rows that single inserts would, seed %i, %s frames",
  async (seed, frames) => {
    const random = createRandom(seed);
    const tree = new TestTree(new MemoryPages(frames === undefined ? {} : { frames, random }));
    const model = new Model();
    let taken = 0;

    for (let round = 1; round <= 40; round++) {
      const version = round * 0x1_0000_0101;
      const rows = drawRows(random, version);
      taken += insertAll(tree, rows);
      const others = [undefined, new Uint8Array(5000).fill(round)].map((value, at) => ({
        key: drawKey(random),
        version: version + 1 + at,
        value,
      }));
      for (const row of others) tree.insert(row.key, row.version, row.value);
      for (const row of [...rows, ...others]) model.insert(row);
    }

    await tree.check();
    expectSameRows(tree.rows(), model.rows);
    expect(
      model.rows.every(({ key, version }) => tree.find(key, version)?.version === version),
    ).toBe(true);
    expect(taken).toBeGreaterThan(500);
  },
);

function numbered(count: number, version: number, step = 1, first = 0): Put[] {
  return Array.from({ length: count }, (_, at) => ({
    key: utf8(`row ${100_000 + first + at * step}`),
    version,
    value: new Uint8Array(40),
  }));
}

async function fillOfLeaves(tree: TestTree): Promise<number> {
  const pages = (await tree.check()).pages.map((id) => PageView.of(tree.pages.bytesOf(id)));
  const leaves = pages.filter((page) => pageLevel(page) === 0);
  return leaves.reduce((sum, leaf) => sum + usedBytes(leaf), 0) / leaves.length / BODY_BYTES;
}

test("ascending rows take few mini-transactions, and leave room for new versions", async () => {
  const tree = new TestTree(new MemoryPages());

  insertAll(tree, numbered(6000, 1));

  expect(tree.pages.minis).toBeLessThan(150);
  expect(await fillOfLeaves(tree)).toBeCloseTo(0.86, 1);
});

test("rows between those of full leaves share the new leaves evenly", async () => {
  const tree = new TestTree(new MemoryPages());
  insertAll(tree, numbered(3000, 1, 12));

  for (const first of [1, 2, 3]) insertAll(tree, numbered(1000, 1 + first, 36, first));

  expect(await fillOfLeaves(tree)).toBeGreaterThan(0.7);
});

test("a leaf with rows that nobody needs is pruned before it takes rows in bulk", () => {
  const tree = new TestTree(new MemoryPages());
  insertAll(tree, numbered(200, 1));
  tree.insert(utf8("row 100199+"), 2, undefined);
  tree.insert(utf8("row 100199-"), 2, new Uint8Array(0));

  insertAll(tree, numbered(200, 3, 1, 200), 2);

  expect(tree.find(utf8("row 100199+"))).toBeUndefined();
});
