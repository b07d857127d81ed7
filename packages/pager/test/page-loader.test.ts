import { expect, test } from "vitest";
import { type Pager, toPageId, toPageLsn } from "../src/index.ts";
import { type World, makeWorld, openPager, readPage, writePage } from "./fixture.ts";

/** A pager of four empty frames, on a file whose pages 3 to 19 hold their numbers. Every read takes a thread. */
async function openCold(world: World): Promise<Pager> {
  const first = await openPager(world, { frames: 8 });
  await first.grow(20);
  for (let id = 3; id < 20; id++) await writePage(first, toPageId(id), id);
  await first.flushBefore(toPageLsn(1));
  await first.close();
  return openPager(world);
}

test("a page that is preloaded is read once, also if an attempt asks for it meanwhile", async () => {
  const pager = await openCold(makeWorld());

  const loading = pager.preload(toPageId(5));
  const again = pager.preload(toPageId(5));
  const found = await readPage(pager, toPageId(5));
  await loading;

  expect([loading, again]).toEqual([expect.any(Promise), undefined]);
  expect([found, pager.preload(toPageId(5)), pager.stats().reads]).toEqual([5, undefined, 1]);
  await pager.close();
});

test("preloads that hold all frames keep no attempt waiting for good", async () => {
  const pager = await openCold(makeWorld());

  const loading = [3, 4, 5, 6, 7].map((id) => pager.preload(toPageId(id)));
  const found = await Promise.all([10, 11].map((id) => readPage(pager, toPageId(id))));

  expect(loading.map((each) => each !== undefined)).toEqual([true, true, true, true, false]);
  expect(found).toEqual([10, 11]);
  await pager.close();
});

test("a page that is made anew while it is preloaded keeps its new content", async () => {
  const pager = await openCold(makeWorld());

  const loading = pager.preload(toPageId(5));
  await writePage(pager, toPageId(5), 55, toPageLsn(2));
  await loading;

  expect(await readPage(pager, toPageId(5))).toBe(55);
  await pager.close();
});

test("a preload that fails gives its frame back; a header and a closed pager are not read", async () => {
  const world = makeWorld();
  const pager = await openCold(world);
  world.onCall = () => ({ type: "error", code: "DISK_IO" });

  for (let id = 3; id < 9; id++)
    await expect(pager.preload(toPageId(id))).rejects.toThrow("DISK_IO");
  world.onCall = undefined;

  expect([await readPage(pager, toPageId(10)), pager.preload(toPageId(1))]).toEqual([
    10,
    undefined,
  ]);
  await pager.close();
  expect(pager.preload(toPageId(11))).toBeUndefined();
});
