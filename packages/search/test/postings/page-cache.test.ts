import { FairCache } from "@kvs/env";
import { expect, test } from "vitest";
import { type CachedPage, PageCache } from "../../src/postings/page-cache.ts";

test("the pages of one owner do not push out those of another", () => {
  const room = new FairCache(20_000);
  const fill = (owner: string, count: number): Map<number, CachedPage> => {
    const [cache, pages] = [new PageCache(room, owner), new Map<number, CachedPage>()];
    for (let slot = 0; slot < count; slot++) cache.add(pages, slot, slot, 744);
    return pages;
  };

  const [quiet, loud] = [fill("quiet", 5), fill("loud", 100)];

  expect([quiet.size, loud.has(0), loud.has(99)]).toEqual([5, false, true]);
  expect(room.usedBytes).toBe(1000 * (quiet.size + loud.size));
});
