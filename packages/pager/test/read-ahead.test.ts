import { expect, test } from "vitest";
import { type PageId, PageView, type Pager, toPageId, toPageLsn } from "../src/index.ts";
import {
  PATH,
  type World,
  changePage,
  makeWorld,
  openExisting,
  openPager,
  readBody,
  readPage,
  writePage,
} from "./fixture.ts";

const PAGES = 2400;
/** A forecast has 16 pages in such a cache. */
const FRAMES = 512;

/** An empty cache on a file whose pages hold their numbers. */
async function openCold(world: World, backgroundReadsMax = 8): Promise<Pager> {
  const first = await openPager(world, { frames: 256 });
  await first.grow(PAGES);
  for (let id = 3; id < PAGES; id++) await writePage(first, toPageId(id), id);
  await first.flushBefore(toPageLsn(1));
  await first.close();
  Object.assign(world.disk, { backgroundReadsMax });
  return openExisting(world.environment, { frames: FRAMES });
}

function pages(first: number, count: number, step: number): PageId[] {
  return Array.from({ length: count }, (_, at) => toPageId(first + at * step));
}

/** Reads the page at `at`, and forecasts the pages from there on. */
function readAt(pager: Pager, ids: readonly PageId[], at: number): Promise<number> {
  const view = new PageView();
  const read = (): number => {
    pager.fetch(ids[at]!, view);
    return readBody(view);
  };
  return pager.attemptReadingAhead(read, (pagesMax) => ids.slice(at, at + pagesMax));
}

async function readAll(pager: Pager, ids: readonly PageId[]): Promise<void> {
  for (const [at, id] of ids.entries()) expect(await readAt(pager, ids, at)).toBe(id);
}

/** Records the pages of each read that a thread begins from now on. */
function recordReads(world: World): number[] {
  const reads: number[] = [];
  world.onCall = ({ operation, bytes = 0 }) => {
    if (operation === "readAt") reads.push(bytes / 4096);
    return undefined;
  };
  return reads;
}

test("a miss starts as many reads of its forecast as the disk allows, and each page is read once", async () => {
  const world = makeWorld();
  const pager = await openCold(world, 5);
  const reads = recordReads(world);
  const ids = pages(10, 100, 3);

  const first = readAt(pager, ids, 0);
  const begunCount = reads.length;
  await first;
  await readAll(pager, ids);

  expect([begunCount, reads.length]).toEqual([1 + 5, 100]);
  await pager.close();
});

test.each([1, -1])("neighbors in a forecast with the step %i share a read", async (step) => {
  const world = makeWorld();
  const pager = await openCold(world);
  const reads = recordReads(world);

  await readAll(pager, pages(100, 16, step));

  expect(reads).toEqual([1, 15]);
  await pager.close();
});

test("no forecast is made while the operating system has the pages", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  const pager = await openCold(world);

  await readAll(pager, pages(10, 20, 7));

  expect(world.probes).not.toContain("pager.read-ahead");
  await pager.close();
});

test("a page that is created while it is read ahead keeps its new content", async () => {
  const pager = await openCold(makeWorld());
  const ids = pages(10, 3, 2);

  const reading = readAt(pager, ids, 0);
  const writing = writePage(pager, ids[1]!, 7777, toPageLsn(2));
  await Promise.all([reading, writing, readPage(pager, ids[2]!)]);

  expect(await readPage(pager, ids[1]!)).toBe(7777);
  await pager.close();
});

test("a page that is freed while it is read ahead does not enter the cache", async () => {
  const pager = await openCold(makeWorld());
  const ids = pages(10, 3, 2);

  const reading = readAt(pager, ids, 0);
  pager.drop(ids[1]!);
  await Promise.all([reading, readPage(pager, ids[2]!)]);

  expect(ids.map((id) => pager.lsnInMemory(id))).toEqual([1, 0, 1]);
  await pager.close();
});

test("a damaged or missing page in a forecast is reported only to a reader of that page", async () => {
  const world = makeWorld();
  const pager = await openCold(world);
  const file = await world.disk.open(PATH);
  await file.writeAt(Uint8Array.of(1, 2, 3), 11 * 4096 + 1000);
  await file.close();
  const ids = [20, 10, 11, 12, 0, 1_000_000].map((id) => id as PageId);

  const found = await Promise.all([0, 1, 3].map((at) => readAt(pager, ids, at)));

  expect([found, pager.quarantined()]).toEqual([[20, 10, 12], []]);
  await expect(readAt(pager, ids, 2)).rejects.toThrow("PAGER_CORRUPT_PAGE");
  await pager.close();
});

test("a long scan that reads ahead leaves the hot pages in the cache", async () => {
  const pager = await openCold(makeWorld());
  const hot = pages(3, 400, 1);
  for (const id of hot) await readPage(pager, id);
  await readAll(pager, pages(404, 190, 2)); // fills the cache
  const cached = hot.filter((id) => pager.lsnInMemory(id) > 0);

  for (let first = 790; first < PAGES - 40; first += 40) {
    const ids = pages(first, 16, 2);
    await readAt(pager, ids, 0);
    await readPage(pager, ids.at(-1)!);
    await readPage(pager, toPageId(first + 35)); // another reader's miss, before the pages are used
    await readAll(pager, ids.slice(1, -1));
  }

  expect(cached.length).toBeGreaterThan(380);
  // Only the page that each round waits for may count as used twice.
  expect(cached.filter((id) => pager.lsnInMemory(id) === 0).length).toBeLessThanOrEqual(40);
  await pager.close();
});

test("pages that are read ahead do not evict each other while a writer dirties them", async () => {
  const world = makeWorld();
  const pager = await openCold(world);
  for (const id of pages(3, 600, 1)) await readPage(pager, id);
  const reads = recordReads(world);
  const ids = pages(700, 120, 2);

  for (const [at, id] of ids.entries()) {
    await readAt(pager, ids, at);
    await changePage(pager, id, 1, toPageLsn(2));
  }

  expect(reads).toHaveLength(120);
  await pager.close();
});

test("close starts no queued read", async () => {
  const world = makeWorld();
  const pager = await openCold(world, 2);
  const reads = recordReads(world);

  const reading = readAt(pager, pages(10, 16, 2), 0).catch(() => undefined);
  await pager.close();
  await reading;

  expect(reads).toHaveLength(1 + 2);
});
