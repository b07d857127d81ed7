import { expect, test } from "vitest";
import { type CacheEntry, FairCache, fairLevel } from "../src/fair-cache.ts";

/** A cache of 16 entries, which shrinks to 15. */
function fixture(): {
  cache: FairCache;
  evicted: string[];
  add: (owner: string, count: number) => CacheEntry[];
} {
  const cache = new FairCache(160);
  const evicted: string[] = [];
  const add = (owner: string, count: number): CacheEntry[] =>
    Array.from({ length: count }, (_, at) => {
      const entry = { bytes: 10, owner, evict: () => void evicted.push(`${owner} ${at}`) };
      cache.add(entry);
      return entry;
    });
  return { cache, evicted, add };
}

test("an owner that floods the cache evicts only its own entries", () => {
  const { cache, evicted, add } = fixture();
  add("quiet", 7);

  add("loud", 1000);

  expect(evicted.filter((name) => name.startsWith("quiet"))).toEqual([]);
  expect([evicted.length, cache.usedBytes]).toEqual([992, 150]);
});

test("one owner may fill the cache, and loses its oldest unused entries to another", () => {
  const { evicted, add } = fixture();
  const [first] = add("loud", 16);
  first!.isUsed = true;
  expect(evicted).toEqual([]);

  add("quiet", 1);

  expect(evicted).toEqual(["loud 1", "loud 2"]);
});

test("an entry that is removed makes room, and is not evicted", () => {
  const { cache, evicted, add } = fixture();
  const [first] = add("a", 2);

  cache.remove(first!);
  cache.remove(first!);
  expect(cache.usedBytes).toBe(10);
  cache.clear();

  expect([evicted, cache.usedBytes]).toEqual([["a 1"], 0]);
});

test("the fair level cuts only the largest amounts", () => {
  expect(fairLevel([100, 1, 30, 9], 50)).toBe(20);
  expect(fairLevel([10, 20], 30)).toBe(Infinity);
});
