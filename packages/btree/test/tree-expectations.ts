import { expect } from "vitest";
import { type PageId, PageView, bitOf, bitmapPageOf, hasBit } from "@kvs/pager/internal";
import { BTree, type ScanOptions } from "../src/btree.ts";
import { type MapEntry } from "../src/load-rows.ts";
import { PATH, type makeWorld } from "./stand-alone.ts";

export async function entriesOf(tree: BTree, options: ScanOptions = {}): Promise<MapEntry[]> {
  const entries: MapEntry[] = [];
  for await (const entry of tree.scan(options)) entries.push(entry);
  return entries;
}

export function code(name: string): unknown {
  return expect.objectContaining({ code: name });
}

/** Every page in use is reached from the root, and every page reached is in use. */
export async function expectNoLeak(world: ReturnType<typeof makeWorld>): Promise<void> {
  const pager = await BTree.openPager(world.environment, PATH);
  const tree = await BTree.open(pager);
  const { pages, runs } = await tree.check();
  const owned = new Set<PageId>([...pages, 0 as PageId, 1 as PageId, 2 as PageId]);
  for (const run of runs) {
    for (let page = 0; page < run.count; page++) owned.add((run.first + page) as PageId);
  }
  const used = new Set<PageId>();
  const view = new PageView();
  for (let id = 0 as PageId; id < pager.pageCount; id++) {
    await pager.attempt(() => pager.fetch(bitmapPageOf(id), view));
    if (hasBit(view, bitOf(id))) used.add(id);
  }
  expect(used).toEqual(owned);
  await pager.close();
}
