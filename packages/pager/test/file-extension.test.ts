import { expect, test } from "vitest";
import {
  type FileExtension,
  PAGE_BYTES,
  PAGE_LEAF,
  type PageId,
  PageView,
  type Pager,
  formatPage,
  toPageId,
  toPageLsn,
} from "../src/index.ts";
import { type World, fillBody, makeWorld, openPager, readPage, writePage } from "./fixture.ts";

/** More than a buffer holds. */
const PAGES = 200;

/** A pager whose last pages are on the disk and in no frame, and an extension of it by pages of their own numbers. */
async function extended(world: World): Promise<{ pager: Pager; extension: FileExtension }> {
  const before = await openPager(world);
  await before.grow(16);
  for (const back of [1, 2]) await writePage(before, toPageId(before.pageCount - back), 0);
  await before.flushBefore(toPageLsn(1));
  await before.close();
  const pager = await openPager(world, { frames: 1024 });
  const extension = await pager.extend();
  const view = new PageView();
  for (let page = 0; page < PAGES; page++) {
    await extension.room();
    const id = extension.nextExtent(1).first;
    extension.add(id, view);
    formatPage(view, id, PAGE_LEAF);
    fillBody(view, id);
  }
  return { pager, extension };
}

function pageOf(id: PageId, word: number): PageView {
  const page = PageView.of(new Uint8Array(PAGE_BYTES));
  formatPage(page, id, PAGE_LEAF);
  fillBody(page, word);
  return page;
}

async function admitAll(extension: FileExtension): Promise<void> {
  for (const extent of await extension.sync()) extension.admit(extent);
  await extension.close();
}

test("pages are part of the file once they are admitted, each as it was given last", async () => {
  const { pager, extension } = await extended(makeWorld());
  const { first } = extension;
  const last = toPageId(first + PAGES - 1);
  for (const id of [first, last]) extension.rewrite(pageOf(id, 7));
  expect(pager.pageCount).toBe(first);

  await admitAll(extension);

  expect(pager.pageCount).toBeGreaterThan(last);
  expect(await readPage(pager, first)).toBe(7);
  expect(await readPage(pager, toPageId(first + 1))).toBe(first + 1);
  expect(await readPage(pager, last)).toBe(7);
  await pager.close();
});

test("what was read ahead of a page before it was final is forgotten", async () => {
  const { pager, extension } = await extended(makeWorld({ plan: { inMemory: 1 } }));
  const { first } = extension;
  for (const back of [2, 1]) await readPage(pager, toPageId(first - back));
  expect(pager.stats().reads).toBe(3);

  extension.rewrite(pageOf(first, 7));
  await admitAll(extension);

  expect(await readPage(pager, first)).toBe(7);
  await pager.close();
});

test("a checkpoint cuts nothing off a file that is being extended", async () => {
  const { pager, extension } = await extended(makeWorld());

  pager.markTail();

  expect(await pager.trimTail({ keepPages: 0 })).toBe(0);
  await extension.close();
  expect(await pager.trimTail({ keepPages: 0 })).toBeGreaterThan(0);
  await pager.close();
});
