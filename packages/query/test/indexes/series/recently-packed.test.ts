import { IndexCaches } from "@kvs/env";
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
