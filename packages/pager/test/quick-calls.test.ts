import { expect, test } from "vitest";
import { PageMiss } from "../src/page-miss.ts";
import { type Pager, toPageId, toPageLsn } from "../src/index.ts";
import { PageView } from "../src/page-view.ts";
import {
  CountingLog,
  type World,
  changePage,
  makeWorld,
  openPager,
  readPage,
  writePage,
} from "./fixture.ts";

const PAGES = 12;

/** A file with pages that are written, and none of them in a frame. */
async function writtenPages(world: World): Promise<void> {
  const pager = await openPager(world, { frames: PAGES });
  await pager.grow(PAGES + 3);
  for (let id = 3; id < 3 + PAGES; id++) await writePage(pager, toPageId(id), id);
  await pager.flushBefore(toPageLsn(1));
  await pager.close();
}

function fetchAll(pager: Pager, from: number, to: number): number {
  const view = new PageView();
  for (let id = from; id < to; id++) pager.fetch(toPageId(id), view);
  return to - from;
}

test("pages that the system has in memory are read within the turn", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  await writtenPages(world);
  const pager = await openPager(world, { frames: PAGES });

  const found = pager.attemptNow(() => fetchAll(pager, 3, 3 + PAGES));

  expect(found).toBe(PAGES);
  expect(pager.stats().reads).toBe(PAGES);
  await pager.close();
});

test("what the disk must be asked for is a miss, and `attempt` goes on", async () => {
  const world = makeWorld();
  await writtenPages(world);
  const pager = await openPager(world, { frames: PAGES });

  expect(() => pager.attemptNow(() => fetchAll(pager, 3, 5))).toThrow(PageMiss);
  expect(await pager.attempt(() => fetchAll(pager, 3, 5))).toBe(2);
  await pager.close();
});

test("a body that needs more pages than there are frames ends with a miss", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  await writtenPages(world);
  const pager = await openPager(world, { frames: 4 });

  expect(() => pager.attemptNow(() => fetchAll(pager, 3, 9))).toThrow(PageMiss);
  await pager.close();
});

test("a damaged page is no page, and `attempt` says so", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  await writtenPages(world);
  const file = await world.environment.disk.open("db/pages");
  await file.writeAt(Uint8Array.of(1, 2, 3), 4 * 4096 + 1000);
  await file.close();
  const pager = await openPager(world);

  expect(() => pager.attemptNow(() => fetchAll(pager, 4, 5))).toThrow(PageMiss);
  await expect(pager.attempt(() => fetchAll(pager, 4, 5))).rejects.toThrow("PAGER_CORRUPT_PAGE");
  await pager.close();
});

test("a page that is dropped while it waits for its log is read from what is to be written", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  await writtenPages(world);
  let sync = (): void => undefined;
  const isSynced = new Promise<void>((resolve) => (sync = resolve));
  const log = new CountingLog(() => isSynced);
  const pager = await openPager(world, { frames: 1024, gate: log });
  const lsn = log.append();
  const changed = [5, 9]; // the second one is read ahead
  for (const id of changed) await changePage(pager, toPageId(id), 100 * id, lsn);
  const flushed = pager.flushBefore(lsn);
  for (let id = 3; id < 3 + PAGES; id++) pager.drop(toPageId(id));

  for (let id = 3; id < 3 + PAGES; id++) {
    expect(await readPage(pager, toPageId(id))).toBe(changed.includes(id) ? 100 * id : id);
  }

  sync();
  await flushed;
  await pager.close();
});

test("a page is written at once only when its log is durable", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  const log = new CountingLog();
  const pager = await openPager(world, { frames: PAGES, gate: log });
  await pager.grow(PAGES + 3);
  await writePage(pager, toPageId(3), 1);
  await changePage(pager, toPageId(3), 2, log.append());
  const bytesBefore = world.storage.stats.bytesWritten;

  const flushed = pager.flushBefore(toPageLsn(log.endLsn));
  const bytesAtOnce = world.storage.stats.bytesWritten - bytesBefore;
  await flushed;

  expect(bytesAtOnce).toBe(0);
  expect(world.storage.stats.bytesWritten - bytesBefore).toBe(4096);
  await pager.close();
});
