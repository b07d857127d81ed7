import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { NEWEST_VERSION, Probe } from "../src/probe.ts";
import { type DrawnKey, RandomDescent } from "../src/random-descent.ts";
import { MemoryPages } from "./memory-pages.ts";
import { TestTree, utf8 } from "./test-tree.ts";

const KEYS = 60;
/** The versions of one key fill several leaves. */
const VERSIONS = 40;
const VALUE = new Uint8Array(500);

function keyOf(n: number): Uint8Array {
  return utf8(`key ${String(n).padStart(2, "0")}`);
}

function newTree(): TestTree {
  const tree = new TestTree(new MemoryPages({ hasTwins: false }));
  for (let n = 0; n < KEYS; n++) tree.insert(keyOf(n), 1, VALUE);
  for (let version = 2; version <= VERSIONS; version++) tree.insert(keyOf(30), version, VALUE);
  return tree;
}

async function draw(tree: TestTree, from: number, to: number, count: number): Promise<DrawnKey[]> {
  const random = createRandom(1);
  const [low, high] = [keyOf(from), keyOf(to)].map((key) =>
    new Probe().set(key, key.length, NEWEST_VERSION),
  );
  const drawn: DrawnKey[] = [];
  while (drawn.length < count)
    drawn.push(
      await new RandomDescent(tree.state, tree.pages, random, [low!, high!]).draw(
        tree.pages.attempt,
      ),
    );
  return drawn;
}

test("each key of a range counts once by its odds, however many versions it has", async () => {
  const count = 20_000;

  const drawn = await draw(newTree(), 10, 50, count);

  const weights = new Map<string, number>();
  for (const { key, odds } of drawn) {
    const name = key && Buffer.from(key).toString();
    if (name !== undefined) weights.set(name, (weights.get(name) ?? 0) + odds / count);
  }
  expect([...weights.keys()].toSorted()).toEqual(
    Array.from({ length: 40 }, (_, n) => `key ${10 + n}`),
  );
  expect([...weights].filter(([, weight]) => Math.abs(weight - 1) > 0.4)).toEqual([]);
});

test("an empty range gives no key", async () => {
  expect(await draw(newTree(), 20, 20, 1)).toEqual([{ key: undefined, odds: 0 }]);
});
