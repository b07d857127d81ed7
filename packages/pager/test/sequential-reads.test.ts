import { expect, test } from "vitest";
import { type Pager, toPageId, toPageLsn } from "../src/index.ts";
import { PageView } from "../src/page-view.ts";
import { SequentialReads } from "../src/sequential-reads.ts";
import { type World, changePage, makeWorld, openPager, readPage, writePage } from "./fixture.ts";

const FIRST = 3;
const PAGES = 200;

/** A file of pages, each of its own number, none of them in a frame. */
async function writtenPages(world: World, frames: number): Promise<Pager> {
  const pager = await openPager(world, { frames: 256 });
  await pager.grow(PAGES);
  for (let id = FIRST; id < PAGES; id++) await writePage(pager, toPageId(id), id);
  await pager.flushBefore(toPageLsn(1));
  await pager.close();
  return openPager(world, { frames });
}

/** Notes how many pages each read from now on asks for. */
function noteReads(world: World): number[] {
  const reads: number[] = [];
  world.onCall = ({ operation, bytes = 0 }) => {
    if (operation === "readAtSync") reads.push(bytes / 4096);
    return undefined;
  };
  return reads;
}

test("who reads pages in their order is read for ahead, in larger and larger pieces", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  const pager = await writtenPages(world, 1024);
  const reads = noteReads(world);

  for (let id = FIRST; id < PAGES; id++) expect(await readPage(pager, toPageId(id))).toBe(id);

  expect(reads.slice(0, 10)).toEqual([1, 1, 1, 1, 2, 1, 4, 1, 8, 1]);
  expect(reads.length).toBeLessThan(PAGES / 4);
  await pager.close();
});

test("who reads here and there is not, nor who has a small cache", async () => {
  for (const [frames, step] of [
    [1024, 7],
    [16, 1],
  ] as const) {
    const world = makeWorld({ plan: { inMemory: 1 } });
    const pager = await writtenPages(world, frames);
    const reads = noteReads(world);

    for (let id = FIRST; id < PAGES; id += step) await readPage(pager, toPageId(id));

    expect(new Set(reads)).toEqual(new Set([1]));
    await pager.close();
  }
});

test("pages that are changed, or damaged, are what they are to who comes to them", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  const pager = await writtenPages(world, 1024);
  await changePage(pager, toPageId(20), 1000, toPageLsn(2));
  const file = await world.environment.disk.open("db/pages");
  await file.writeAt(Uint8Array.of(1, 2, 3), 30 * 4096 + 1000);
  await file.close();

  for (let id = FIRST; id < 50; id++) {
    const reading = readPage(pager, toPageId(id));
    if (id === 30) await expect(reading).rejects.toThrow("PAGER_CORRUPT_PAGE");
    else expect(await reading).toBe(id === 20 ? 1000 : id);
  }
  await pager.close();
});

test("a page that is made where one was read ahead is the new one", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  const pager = await writtenPages(world, 1024);
  for (let id = FIRST; id < 20; id++) await readPage(pager, toPageId(id));
  const next = toPageId(20);
  const isAhead = pager.attemptSync(() => pager.lsnInMemory(next) > 0);

  await writePage(pager, next, 7777, toPageLsn(2));

  expect(isAhead).toBe(true);
  expect(await readPage(pager, next)).toBe(7777);
  await pager.close();
});

test("a full cache makes room for what is ahead, but not of what was just read", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  const pager = await writtenPages(world, 128);
  const view = new PageView();
  for (let id = FIRST; id < PAGES; id++) {
    await pager.attempt(() => pager.fetch(toPageId(id), view));
    expect(pager.lsnInMemory(toPageId(id))).toBe(1);
  }
  expect(pager.stats().evictions).toBeGreaterThan(0);
  await pager.close();
});

test("a walk passes over a few pages of others, and begins anew behind a gap", () => {
  const ahead = new SequentialReads(10_000);
  const counts = [100, 101, 103, 107, 112, 140].map((id) => ahead.pagesBehind(toPageId(id)));
  expect(counts).toEqual([0, 1, 2, 4, 8, 0]);
});
