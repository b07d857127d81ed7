import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { VectorMemory } from "../src/index.ts";

test("a key gives its newest block or nothing, and the latest blocks stay", () => {
  const { cache } = new VectorMemory({ cacheBytes: 20_000 });
  const random = createRandom(1);
  const newest = new Map<string, Uint8Array>();
  let previous = "0";

  for (let round = 0; round < repeats(1000); round++) {
    const key = String(round === 0 ? 0 : random.below(30));
    newest.set(key, random.fill(new Uint8Array(random.below(5000))));
    cache.set(key, newest.get(key)!);

    const kept = [...newest].filter(([name]) => cache.get(name) !== undefined);
    expect(kept.every(([name, block]) => Buffer.compare(cache.get(name)!, block) === 0)).toBe(true);
    expect(kept.map(([name]) => name)).toEqual(expect.arrayContaining([key, previous]));
    previous = key;
  }
});

test("a block that is larger than the cache is handed back, and its key is forgotten", () => {
  const { cache } = new VectorMemory({ cacheBytes: 2000 });
  const block = new Uint8Array(2001);
  cache.set("a", new Uint8Array(1));

  expect(cache.set("a", block)).toBe(block);
  expect(cache.get("a")).toBeUndefined();
});

test("the blocks of one owner stay whole while another writes many rounds of the ring", () => {
  const { cache } = new VectorMemory({ cacheBytes: 40_000 });
  const random = createRandom(1);
  const quiet = Array.from({ length: 5 }, () => random.fill(new Uint8Array(3000)));

  for (let round = 0; round < 200; round++) {
    const block = random.fill(new Uint8Array(random.below(9000)));
    expect(Buffer.compare(cache.set(`loud ${round}`, block, "loud"), block)).toBe(0);
    if (round < quiet.length) cache.set(`quiet ${round}`, quiet[round]!, "quiet");
  }

  const kept = quiet.map((block, at) => Buffer.from(cache.get(`quiet ${at}`) ?? []).equals(block));
  expect(kept).toEqual([true, true, true, true, true]);
  expect(cache.get("loud 100")).toBeUndefined();
});

test("an owner that fills the ring alone has few of its blocks moved", () => {
  const { cache } = new VectorMemory({ cacheBytes: 100_000 });
  const random = createRandom(1);
  const places: (number | undefined)[] = [];
  let moves = 0;

  for (let round = 0; round < 300; round++) {
    places.push(cache.reserve(String(round), 1000 + random.below(12_000))!.byteOffset);
    for (const [key, before] of places.entries()) {
      places[key] = cache.get(String(key))?.byteOffset;
      if (places[key] !== undefined && places[key] !== before) moves++;
    }
  }

  expect(moves).toBeLessThan(30);
});
