import { readdir } from "node:fs/promises";
import { expect, test } from "vitest";
import { BTree } from "../../src/btree.ts";
import {
  PAGE_LEAF,
  PageView,
  type Pager,
  formatPage,
  openPager,
  toPageId,
  toPageLsn,
} from "../../src/pager.ts";
import {
  NOT_BOOLEANS,
  NOT_BYTES,
  NOT_COUNTS,
  NOT_FUNCTIONS,
  NOT_OPTIONS,
  NOT_PATHS,
  type Row,
  expectEveryMethodTried,
  expectRefused,
  key,
  newFolder,
} from "./driver.ts";

const NOT_NUMBERS = ["1", -1, Number.NaN, null];
const NOT_PAGE_IDS = [...NOT_COUNTS, undefined, 2 ** 32];
const NOT_VIEWS = [undefined, {}, new Uint8Array(4096)];
const id = toPageId(5);
const lsn = toPageLsn(1);
const view = new PageView();

/** Opens a pager whose page `id` is written, and still in the frame that is returned. */
async function openWithPage(): Promise<{ pager: Pager; frame: number }> {
  const pager = await openPager(await newFolder(), { memoryBytes: 1 << 16 });
  await pager.grow(10);
  const frame = pager.create(id, view);
  formatPage(view, id, PAGE_LEAF);
  pager.dirtied(frame, lsn);
  await pager.flushBefore(lsn);
  return { pager, frame };
}

test("openPager refuses wrong options before it creates anything", async () => {
  const path = await newFolder();
  const open = (options: object) => openPager(path, options);

  await expectRefused([
    ["path", NOT_PATHS, (x) => openPager(x)],
    ["options", NOT_OPTIONS, (x) => openPager(path, x)],
    ["the name of an option", ["memory", "key", "fileID"], (x) => open({ [x]: 1 })],
    ["memoryBytes", [...NOT_NUMBERS, "1MB"], (memoryBytes) => open({ memoryBytes })],
    ["fileId", [...NOT_COUNTS, 2 ** 32], (fileId) => open({ fileId })],
    ["epoch", [...NOT_COUNTS, 2 ** 32], (epoch) => open({ epoch })],
    ["gate.durableLsn", [{ makeDurable() {} }], (gate) => open({ gate })],
    ["gate.makeDurable", [{ durableLsn: 0 }], (gate) => open({ gate })],
    ["keys.currentId", [key, { currentId: 0 }], (keys) => open({ keys })],
    ["onlySealed", NOT_BOOLEANS, (onlySealed) => open({ onlySealed })],
    ["onFailure", NOT_FUNCTIONS, (onFailure) => open({ onFailure })],
  ]);

  expect(await readdir(path)).toEqual([]);
});

test("openPager ignores options that are undefined", async () => {
  const options: object = { gate: undefined, fileId: undefined, epoch: undefined };

  await using pager = await openPager(await newFolder(), options);

  expect(pager.header).toMatchObject({ fileId: 1, epoch: 1 });
});

test("the pager refuses wrong arguments", async () => {
  const opened = await openWithPage();
  await using pager = opened.pager;
  const { frame } = opened;
  const { header, pageCount } = pager;
  const notContent = [...NOT_PAGE_IDS, 0, 1];
  const notFrames = [...NOT_COUNTS, undefined, id, 1e6];
  const notBodies = [undefined, Promise.resolve(), async () => undefined];
  const control = { whileUnchanged: (body: () => Promise<void>) => body(), pause: () => undefined };
  const rows: Row[] = [
    ["id", notContent, (x) => pager.fetch(x, view)],
    ["view", NOT_VIEWS, (x) => pager.fetch(id, x)],
    ["runPages", NOT_NUMBERS, (x) => pager.fetch(id, view, x)],
    ["id", notContent, (x) => pager.fetchOrLoad(x, view)],
    ["id", NOT_PAGE_IDS, (x) => pager.preload(x)],
    ["id", NOT_PAGE_IDS, (x) => pager.peek(x, view)],
    ["frame", notFrames, (x) => pager.point(x, view)],
    ["frame", notFrames, (x) => pager.pageLsnOf(x)],
    ["frame", NOT_COUNTS, (x) => pager.pageIn(x)],
    ["body", notBodies, (x) => pager.attempt(x)],
    ["body", notBodies, (x) => pager.attemptSync(x)],
    ["body", notBodies, (x) => pager.attemptNow(x)],
    ["count", [...NOT_COUNTS, undefined, 17], (x) => pager.requireFrames(x)],
    ["id", [...notContent, pageCount], (x) => pager.create(x, view)],
    ["view", NOT_VIEWS, (x) => pager.create(id, x)],
    ["bodyBytes", [...NOT_COUNTS, 4096], (x) => pager.create(id, view, x)],
    ["frame", notFrames, (x) => pager.dirtied(x, lsn)],
    ["lsn", [...NOT_COUNTS, undefined, Infinity], (x) => pager.dirtied(frame, x)],
    ["id", NOT_PAGE_IDS, (x) => pager.drop(x)],
    ["id", NOT_PAGE_IDS, (x) => pager.lsnInMemory(x)],
    ["pages", NOT_COUNTS, (x) => pager.growthBytes(x)],
    ["pages", [...NOT_COUNTS, 0, undefined], (x) => pager.grow(x)],
    ["keepPages", NOT_COUNTS, (keepPages) => pager.trimTail({ keepPages })],
    ["stepPages", [...NOT_NUMBERS, 0], (stepPages) => pager.trimTail({ stepPages })],
    ["lsn", [...NOT_NUMBERS, undefined], (x) => pager.flushBefore(x)],
    ["sliceFrames", [...NOT_NUMBERS, 0], (x) => pager.flushBefore(lsn, { sliceFrames: x })],
    ["header", [undefined, 1], (x) => pager.writeHeader(x)],
    ["fileId", [undefined, 2], (fileId) => pager.writeHeader({ ...header, fileId })],
    ["format", [0, 9999], (format) => pager.writeHeader({ ...header, format })],
    ["catalogRoot", NOT_PAGE_IDS, (x) => pager.writeHeader({ ...header, catalogRoot: x })],
    ["regionCount", [undefined, 2 ** 31], (x) => pager.writeHeader({ ...header, regionCount: x })],
    ["isClean", NOT_BOOLEANS, (isClean) => pager.writeHeader({ ...header, isClean })],
    ["from", NOT_PAGE_IDS, (x) => pager.pagesUnderOldKeys(x, 1)],
    ["countMax", [...NOT_NUMBERS, 0], (x) => pager.scrub(id, x, control)],
    ["control", [undefined], (x) => pager.scrub(id, 1, x)],
    ["page", NOT_BYTES, (x) => pager.isAsWritten(id, x)],
    ["error", [undefined, "disk broken"], (x) => pager.poison(x)],
  ];

  await expectRefused(rows);

  expect(pager.header).toBe(header);
  expect(pager.lsnInMemory(id)).toBe(lsn);
  expect(pager.stats().dirtyFrames).toBe(0);
  expectEveryMethodTried({ pager }, rows, {
    withoutArguments: ["extend", "markTail", "datasync", "stats", "quarantined", "close"],
    internal: ["tryFetch", "lendFrames", "eraseFreePages", "readAhead", "attemptReadingAhead"],
  });
});

test("dirtied refuses a page whose header was overwritten, so the disk keeps its content", async () => {
  const opened = await openWithPage();
  await using pager = opened.pager;
  view.u8.fill(7, view.base, view.base + 100);

  await expectRefused([["the header of page 5", [lsn], (x) => pager.dirtied(opened.frame, x)]]);

  expect(pager.stats().dirtyFrames).toBe(0);
});

test("a new page must be formatted by the end of its attempt, or before a flush", async () => {
  await using pager = (await openWithPage()).pager;
  const newId = toPageId(6);
  const create = () => pager.dirtied(pager.create(newId, view), lsn);

  await expectRefused([
    ["the header of page 6", [create], (x) => pager.attempt(x)],
    ["the header of page 6", [lsn], (x) => (create(), pager.flushBefore(x))],
  ]);

  expect(pager.stats().dirtyFrames).toBe(0);
  create();
  formatPage(view, newId, PAGE_LEAF);
  await pager.flushBefore(lsn);
});

test("a gate that resolves before its log is durable fails the write", async () => {
  const gate = { durableLsn: 0, makeDurable: () => Promise.resolve() };
  await using pager = await openPager(await newFolder(), { gate });
  await pager.grow(10);
  const frame = pager.create(id, view);
  formatPage(view, id, PAGE_LEAF);
  pager.dirtied(frame, lsn);

  const flushing = pager.flushBefore(lsn);

  await expect(flushing).rejects.toMatchObject({ cause: { code: "BAD_ARGUMENT" } });
  expect(pager.stats().pagesWritten).toBe(0);
});

test("the free space, toPageId and toPageLsn refuse wrong arguments", async () => {
  await using pager = (await openWithPage()).pager;
  const { space } = pager;
  const { first } = space.take(2);
  const { freePages } = space;
  const rows: Row[] = [
    ["a page id", NOT_PAGE_IDS, (x) => toPageId(x)],
    ["an LSN", [...NOT_COUNTS, undefined], (x) => toPageLsn(x)],
    ["regionCount", [...NOT_COUNTS, undefined], (x) => space.load(x)],
    ["countMax", [...NOT_COUNTS, 0], (x) => space.take(x)],
    ["count", [...NOT_NUMBERS, 0], (x) => space.findBelow(x, 10)],
    ["extent", [first, { first, count: 1 }], (x) => space.takeAt(x)],
    ["extent", [first, { first, count: 3 }, { first: 2, count: 1 }], (x) => space.release(x)],
    ["extent.count", [...NOT_COUNTS, undefined], (count) => space.release({ first, count })],
    ["id", NOT_PAGE_IDS, (x) => space.isFree(x)],
    ["extent", [first], (x) => space.needsBitmapPage(x)],
    ["region", [undefined, 1], (x) => space.beginRegion(x)],
  ];

  await expectRefused(rows);

  expect(space.freePages).toBe(freePages);
  expectEveryMethodTried({ space }, rows, {
    withoutArguments: ["markTail"],
    internal: ["noteGrowth"],
  });
});

test("closing a pager that has no log saves its changed pages", async () => {
  const path = await newFolder();
  const pager = await openPager(path);
  await pager.grow(10);
  const frame = pager.create(id, view);
  formatPage(view, id, PAGE_LEAF);
  view.u8[view.base + 100] = 7;
  pager.dirtied(frame, lsn);

  await pager.close();

  await using reopened = await openPager(path);
  await reopened.attempt(() => reopened.fetch(id, view));
  expect(view.u8[view.base + 100]).toBe(7);
});

test("a closed pager refuses to change a page that is still in its cache", async () => {
  const { pager, frame } = await openWithPage();
  const closed = expect.objectContaining({ code: "PAGER_CLOSED" });

  await pager.close();

  expect(() => pager.fetch(id, view)).toThrow(closed);
  expect(() => pager.create(id, view)).toThrow(closed);
  expect(() => pager.dirtied(frame, lsn)).toThrow(closed);
});

test("the checks accept all that a tree does with its pager", async () => {
  await using pager = await openPager(await newFolder(), { memoryBytes: 1 << 16 });
  const tree = await BTree.create(pager);
  const keys = Array.from({ length: 200 }, (_, at) => Uint8Array.of(at));

  await tree.load(keys.map((each) => ({ key: each, value: new Uint8Array(500) })));
  await tree.put(key, new Uint8Array(100_000));
  for (const each of keys.slice(2)) await tree.delete(each);
  await tree.flush();

  expect(await tree.get(key)).toHaveLength(100_000);
  expect((await tree.check()).findings).toEqual([]);
});
