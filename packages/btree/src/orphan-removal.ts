import { ByteWriter, hasBytesAt } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { type Extent, type PageId, bitmapPageOf } from "@kvs/pager/internal";
import { Descent } from "./descent.ts";
import {
  type Orphan,
  extentOfOrphan,
  isOrphanList,
  orphanBytesAt,
  pageOfOrphan,
  pieceBytesOfOrphan,
  pieceIdOfOrphan,
  readOrphanList,
} from "./orphan-list.ts";
import { canJoin } from "./overflow-value.ts";
import { positionAt } from "./page-check.ts";
import { type PageReader, type PageWriter } from "./page-writer.ts";
import { NEWEST_VERSION, Probe } from "./probe.ts";
import { writeRowReplace } from "./row.ts";
import { lowerBound } from "./search.ts";
import { SharedPages } from "./shared-pages.ts";
import { BODY_BYTES, INFO_ORPHANS, entryCount } from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import { type UpcomingPages } from "./upcoming-pages.ts";
import { PIECE_OVERHEAD_BYTES } from "./value-tail.ts";

/** The orphans of this many consecutive pages are sorted at once, in a millisecond or two. */
const BUCKET_PAGES = 4096;
/** A step ends once it has freed this many pages. */
const STEP_PAGES = 256;

/**
 * Frees the orphans (orphan-list.ts) of one space in the order of the file. Each shared page is
 * therefore visited once, however its rows were scattered. A page that orphans fill exactly can
 * have no other piece, and is freed without being read.
 *
 * It first reads all lists, a leaf in each step. Each later step is one mini-transaction of at most
 * three pages, which frees the next orphans and raises `freedBelow` past them. The lists stay, and
 * own nothing at the end.
 */
export class OrphanRemoval {
  readonly #tree: TreeState;
  readonly #writer: PageWriter;
  readonly #prefix: Uint8Array;
  readonly #shared: SharedPages;
  /** Leads to the next leaf while the lists are read, and then to the last list. */
  readonly #descent: Descent;
  readonly #lastList = new Probe();
  readonly #list = new ByteWriter();
  #isReading = true;
  #freedBelow = 0;
  /** The orphans that are not sorted yet, by `page / BUCKET_PAGES`. */
  readonly #buckets: (Orphan[] | undefined)[] = [];
  #nextBucket = 0;
  /** The orphans of the current bucket. Those before `#next` are freed. */
  #sorted: Float64Array = new Float64Array(0);
  #next = 0;

  constructor(tree: TreeState, pages: PageReader, writer: PageWriter, prefix: Uint8Array) {
    this.#tree = tree;
    this.#writer = writer;
    this.#prefix = prefix;
    this.#shared = new SharedPages(tree, writer);
    this.#descent = new Descent(tree, pages);
    this.#descent.probe.set(prefix, prefix.length, NEWEST_VERSION);
  }

  /** Whether it has yet to read some lists, which lie from this position on. */
  get readingAt(): Probe | undefined {
    return this.#isReading ? this.#descent.probe : undefined;
  }

  /** Lists the shared pages that the next steps will read. */
  forecast(upcoming: UpcomingPages): void {
    for (let at = this.#next; at < this.#sorted.length && !upcoming.isFull;) {
      const end = this.#endOfPage(at);
      if (this.#wholePages(at, end) === undefined)
        upcoming.addExtent({ first: pageOfOrphan(this.#sorted[at]!), count: 1 });
      at = end;
    }
  }

  /**
   * @returns Whether all orphans are freed.
   * @throws {PageMiss} before anything changed; call again. {KvsError} `BTREE_DAMAGED_VALUE`.
   */
  step(): boolean {
    if (this.#isReading) this.#readLeaf();
    else if (this.#next < this.#sorted.length) this.#freeNext();
    else if (this.#nextBucket < this.#buckets.length) this.#sortNextBucket();
    else return true;
    return false;
  }

  #readLeaf(): void {
    const descent = this.#descent;
    const { view, probe, high } = descent;
    descent.reachWithFences(0);
    let slot = lowerBound(view, probe);
    for (; slot < entryCount(view) && isOrphanList(view, slot); slot++) {
      const { key, version } = positionAt(view, slot);
      if (!hasBytesAt(key, 0, this.#prefix)) break;
      const { freedBelow, orphans } = readOrphanList(view, slot);
      for (const orphan of orphans)
        (this.#buckets[Math.floor(pageOfOrphan(orphan) / BUCKET_PAGES)] ??= []).push(orphan);
      this.#freedBelow = freedBelow;
      this.#lastList.set(key, key.length, version);
    }
    const mayHaveMore = hasBytesAt(high.bytes.subarray(0, high.length), 0, this.#prefix);
    this.#isReading = slot === entryCount(view) && mayHaveMore;
    if (this.#isReading) probe.set(high.bytes, high.length, high.version);
    else probe.copyFrom(this.#lastList);
    descent.restart();
  }

  #sortNextBucket(): void {
    const bucket = this.#buckets[this.#nextBucket] ?? [];
    this.#buckets[this.#nextBucket++] = undefined;
    const owned = bucket.filter((orphan) => pageOfOrphan(orphan) >= this.#freedBelow);
    this.#sorted = new Float64Array(owned).toSorted();
    this.#next = 0;
  }

  /** Frees whole pages under one bitmap page, or else the orphans of one shared page. */
  #freeNext(): void {
    const writer = this.#writer;
    const shared = this.#shared;
    const { view, probe } = this.#descent;
    this.#descent.reach(0);
    const frame = writer.need(this.#descent.pageAt(0), view);
    const slot = lowerBound(view, probe);
    assert(slot < entryCount(view) && isOrphanList(view, slot), "the last list stays in the tree");
    const { freed, end } = this.#nextWholePages();
    const pieces = freed.length > 0 ? undefined : [...this.#sorted.subarray(this.#next, end)];
    if (pieces !== undefined) {
      shared.needPieces(pageOfOrphan(pieces[0]!), pieces.map(pieceIdOfOrphan));
      if (shared.freedPage !== undefined) freed.push(shared.freedPage);
    }
    for (const extent of freed) writer.needBits(extent);
    const list = this.#list;
    list.reset();
    list.u32(pageOfOrphan(this.#sorted[end - 1]!) + 1);
    list.bytes(orphanBytesAt(view, slot));

    writer.begin("none");
    const value = { flags: INFO_ORPHANS, bytes: list.buffer, from: 0, to: list.position };
    writeRowReplace(writer.ops, view, { gone: slot, slot }, { probe, value });
    writer.apply(frame);
    if (pieces !== undefined) shared.remove();
    for (const extent of freed) writer.free(extent);
    writer.end();
    this.#tree.changeVersion++;
    this.#next = end;
  }

  /** If the next page must be read, `freed` is empty, and `end` follows that page's orphans. */
  #nextWholePages(): { readonly freed: Extent<PageId>[]; readonly end: number } {
    const bitmap = bitmapPageOf(pageOfOrphan(this.#sorted[this.#next]!));
    const freed: Extent<PageId>[] = [];
    let at = this.#next;
    for (let pages = 0; at < this.#sorted.length && pages < STEP_PAGES;) {
      const end = this.#endOfPage(at);
      const extent = this.#wholePages(at, end);
      if (extent === undefined && pages === 0) return { freed, end };
      if (extent === undefined || bitmapPageOf(extent.first) !== bitmap) break;
      const last = freed.at(-1);
      if (last === undefined || !canJoin(last, extent)) freed.push(extent);
      else freed[freed.length - 1] = { first: last.first, count: last.count + extent.count };
      pages += extent.count;
      at = end;
    }
    return { freed, end: at };
  }

  /** The end of the sorted orphans that have the same page as the one at `from`. */
  #endOfPage(from: number): number {
    const page = pageOfOrphan(this.#sorted[from]!);
    let end = from + 1;
    while (end < this.#sorted.length && pageOfOrphan(this.#sorted[end]!) === page) end++;
    return end;
  }

  /** The pages that the orphans [from, to) of one page occupy, unless they may share it. */
  #wholePages(from: number, to: number): Extent<PageId> | undefined {
    const first = this.#sorted[from]!;
    let bytes = 0;
    for (let at = from; at < to; at++)
      bytes += PIECE_OVERHEAD_BYTES + pieceBytesOfOrphan(this.#sorted[at]!);
    const filled = bytes === BODY_BYTES ? { first: pageOfOrphan(first), count: 1 } : undefined;
    return extentOfOrphan(first) ?? filled;
  }
}
