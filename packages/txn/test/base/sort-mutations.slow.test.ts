import { compareBytes } from "@kvs/codec";
import { type Random, createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import {
  MAIN_TREE,
  type Mutation,
  SORTED_MAX,
  sortMutations,
} from "../../src/base/batch-format.ts";

/** The plain way: by key, and of each the last one. */
function lastOfEach(mutations: readonly Mutation[]): readonly Mutation[] {
  const treeOf = (mutation: Mutation): number => mutation.tree ?? MAIN_TREE;
  const order = (a: Mutation, b: Mutation): number =>
    treeOf(a) - treeOf(b) || compareBytes(a.key, b.key);
  return mutations
    .filter((each, at) => !mutations.slice(at + 1).some((later) => order(each, later) === 0))
    .toSorted(order);
}

test("mutations come in the order of their keys, the last one of each", () => {
  const random = createRandom(1);
  for (const run of seeds(750)) {
    const start = bytes(random, 12, 256);
    const mutations = Array.from({ length: random.below(60) }, (): Mutation => {
      const key = Uint8Array.of(...start, ...bytes(random, 9, 3));
      return { type: "delete", key, ...(run % 4 === 0 && { tree: MAIN_TREE + random.below(2) }) };
    });
    const sorted = sortMutations(mutations);
    const wanted = lastOfEach(mutations);
    expect(sorted).toHaveLength(wanted.length);
    for (const [at, each] of sorted.entries()) expect(each).toBe(wanted[at]);
  }
});

/** Few different bytes, zeros among them, make keys that begin alike, come twice, and end in zeros. */
function bytes(random: Random, lengthMax: number, different: number): Uint8Array {
  return Uint8Array.from({ length: random.below(lengthMax + 1) }, () => random.below(different));
}

test("as many as it takes, with the highest bytes, are told apart", () => {
  const mutations = Array.from({ length: SORTED_MAX }, (_, at): Mutation => {
    const number = SORTED_MAX - 1 - at;
    return {
      type: "delete",
      key: Uint8Array.of(number & 1 ? 255 : 0, 255, 255, number >>> 8, number),
    };
  });
  const sorted = sortMutations(mutations);
  expect(new Set(sorted).size).toBe(SORTED_MAX);
  for (const [at, { key }] of sorted.entries()) {
    if (at > 0 && compareBytes(sorted[at - 1]!.key, key) >= 0) expect(at).toBe("in order");
  }
});

test("large groups that begin alike are sorted like any others", () => {
  const random = createRandom(2);
  const stems = Array.from({ length: 5 }, (_, at) => [at % 3, ...bytes(random, 20, 256)]);
  const mutations = Array.from({ length: 600 }, (): Mutation => {
    const stem = stems[random.below(stems.length)]!;
    return { type: "delete", key: Uint8Array.of(...stem, ...bytes(random, 9, 3)) };
  });

  const places = sortMutations(mutations).map((each) => mutations.indexOf(each));

  expect(places).toEqual(lastOfEach(mutations).map((each) => mutations.indexOf(each)));
});
