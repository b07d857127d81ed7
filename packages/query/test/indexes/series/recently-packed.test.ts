import { FairCache, IndexCaches } from "@kvs/env";
import { expect, test } from "vitest";
import { RecentlyPacked } from "../../../src/indexes/series/recently-packed.ts";

test("the packed points of one database do not push out those of another", () => {
  const [recent, caches] = [new RecentlyPacked(), new IndexCaches(100_000)];
  const add = (owner: string, key: number): void =>
    recent.add(Uint8Array.of(key), new Uint8Array(600), { caches, owner, user: 1 });

  add("quiet", 0);
  for (let key = 1; key <= 100; key++) add("loud", key);

  const lengths = [0, 1, 100].map((key) => recent.get(Uint8Array.of(key))?.length);
  expect(lengths).toEqual([600, undefined, 600]);
});

test("a packed row is kept as it first came, until the cache is cleared", () => {
  const [recent, caches] = [new RecentlyPacked(), new IndexCaches(100_000)];
  const [key, value] = [Uint8Array.of(1), Uint8Array.of(7)];
  const shared = { caches, owner: undefined, user: 1 };

  recent.add(key, value, shared);
  recent.add(key, value.fill(8), shared);
  expect(recent.get(key)).toEqual(Uint8Array.of(7));
  recent.clear();

  expect(recent.get(key)).toBeUndefined();
  expect(caches.of("packedPoints", (bytes) => new FairCache(bytes)).usedBytes).toBe(0);
});
