import { ByteWriter, hasBytesAt } from "@kvs/codec/internal";
import { ManyFields, assert } from "@kvs/env/internal";
import { type Frame, NO_PAGE, type PageId, PageView, pageIdOf } from "@kvs/pager/internal";
import { Descent } from "./descent.ts";
import {
  ORPHAN_BYTES,
  ORPHAN_HEAD_BYTES,
  ORPHAN_SPACE_BYTES,
  isOrphanList,
  orphanBytesAt,
  tryWriteOrphans,
} from "./orphan-list.ts";
import { OrphanRemoval } from "./orphan-removal.ts";
import { isLongValue } from "./overflow-value.ts";
import { PageEditor } from "./page-editor.ts";
import { writeRemove } from "./page-op.ts";
import { type PageReader, type PageWriter } from "./page-writer.ts";
import { NEWEST_VERSION, Probe } from "./probe.ts";
import { type LeafPlace, RowRemoval } from "./row-removal.ts";
import { writeRowInsert } from "./row.ts";
import { findChild, lowerBound } from "./search.ts";
import { TreeMerge } from "./tree-merge.ts";
import {
  INFO_ORPHANS,
  TREE_KEY_BYTES_MAX,
  childAt,
  copyKey,
  entryCount,
  leafVersion,
  nextPage,
  prefixLength,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import { type UpcomingPages } from "./upcoming-pages.ts";

export interface PrefixRemovalOptions {
  /** If any of its rows has a long value, it must be a space (orphan-list.ts). */
  readonly prefix: Uint8Array;
  /** A walk ends once it has listed this many orphans, because they are sorted in memory. */
  readonly orphansMax: number;
}

/**
 * Removes every version of every key that begins with a prefix, and frees the pages. Nobody may
 * read or write these keys any more. It repeats two phases until a walk lists no orphan:
 *
 *   free the listed orphans (`OrphanRemoval`) ──▶ walk over the leaves, from left to right
 *
 *   parent ─┬────────────┬────────────┬────────────┬────────────┐
 *         edge leaf    holder       next leaf    …            edge leaf
 *                        └── takes over its key range and its orphans ──▶
 *
 * A *holder* is a leaf that is empty, or has only an orphan list. The walk frees each leaf whole,
 * and the holder on its left takes over. If there is no holder with room, the leaf becomes one.
 * `TreeMerge` removes the empty holders and their parents.
 *
 * 1. Each step is at most one mini-transaction of four pages, and leaves a valid tree in which each
 *    used page has one owner. The steps may therefore stop at any point, and start over.
 * 2. A leaf goes whole only if all of its rows have the prefix, and their orphans fit a list. All
 *    other rows go through `RowRemoval`, which frees a value's pages and piece with its row.
 * 3. The lists that a walk has made lie before its position. Those at or after it own nothing any
 *    more, and go like other rows.
 * 4. Across a pause, a walk remembers only its position. Any other change of the tree may intervene.
 */
export class PrefixRemoval extends ManyFields {
  readonly #tree: TreeState;
  readonly #pages: PageReader;
  readonly #writer: PageWriter;
  readonly #options: PrefixRemovalOptions;
  /** Before the descent's probe, only orphan lists have the prefix. */
  readonly #descent: Descent;
  readonly #removal: RowRemoval;
  readonly #merge: TreeMerge;
  readonly #editor = new PageEditor();
  readonly #parent = new PageView();
  readonly #left = new PageView();
  readonly #key: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  /** The value of the orphan list that the current step writes, and the position of its row. */
  readonly #list = new ByteWriter();
  readonly #listPlace = new Probe();
  /** Undefined during a walk. */
  #orphans: OrphanRemoval | undefined;
  #listedCount = 0;
  /** Whether the current leaf has to be emptied row by row. */
  #goesByRows = false;
  #isMerging = false;
  #hasNextLeaf = true;

  constructor(
    tree: TreeState,
    pages: PageReader,
    writer: PageWriter,
    options: PrefixRemovalOptions,
  ) {
    super();
    assert(options.prefix.length > 0, "a prefix selects a part of the tree");
    this.#tree = tree;
    this.#pages = pages;
    this.#writer = writer;
    this.#options = options;
    this.#descent = new Descent(tree, pages);
    this.#removal = new RowRemoval(tree, pages, writer);
    this.#merge = new TreeMerge(tree, pages, writer);
    this.#beginRound();
  }

  /** Whether others may change the tree before the next step. */
  get mayPause(): boolean {
    return !this.#isMerging;
  }

  /** Lists the leaves that are left, or the shared pages of the next orphans. */
  forecast(upcoming: UpcomingPages): void {
    const low = this.#orphans === undefined ? this.#descent.probe : this.#orphans.readingAt;
    if (low === undefined) return this.#orphans!.forecast(upcoming);
    const lastKey = new Uint8Array(TREE_KEY_BYTES_MAX).fill(0xff);
    lastKey.set(this.#options.prefix);
    const high = new Probe().set(lastKey, lastKey.length, 0);
    upcoming.addRange(this.#tree, { low, high, values: "none" });
  }

  /**
   * @returns Whether all rows are gone.
   * @throws {PageMiss} before anything changed; call again, without a pause in between.
   */
  step(): boolean {
    if (this.#orphans !== undefined) {
      if (this.#orphans.step()) this.#orphans = undefined;
    } else if (this.#isMerging) this.#isMerging = !this.#merge.step();
    else if (this.#hasNextLeaf) this.#stepLeaf();
    else if (this.#listedCount > 0) this.#beginRound();
    else return true;
    return false;
  }

  #beginRound(): void {
    const { prefix } = this.#options;
    this.#orphans = new OrphanRemoval(this.#tree, this.#pages, this.#writer, prefix);
    this.#descent.probe.set(prefix, prefix.length, NEWEST_VERSION);
    this.#descent.restart();
    this.#listedCount = 0;
    this.#hasNextLeaf = true;
  }

  #stepLeaf(): void {
    const descent = this.#descent;
    const { view } = descent;
    descent.reachWithFences(0);
    const frame = this.#writer.need(descent.pageAt(0), view);
    const slots = this.#slotsWithPrefix(view);
    this.#list.reset();
    this.#list.u32(0);
    const isWhole = !descent.isRoot(0) && slots.length === entryCount(view);
    const mayGoWhole = isWhole && (!this.#goesByRows || slots.length === 0);
    if (mayGoWhole && tryWriteOrphans(this.#list, view)) {
      const count = (this.#list.position - ORPHAN_HEAD_BYTES) / ORPHAN_BYTES;
      const parentFrame = this.#writer.need(descent.pageAt(1), this.#parent);
      const slot = findChild(this.#parent, descent.probe);
      const hasRightSibling = slot + 1 < entryCount(this.#parent);
      if (this.#tryFreeLeaf(parentFrame, slot) || slots.length === 0 || this.#tryHold(frame)) {
        this.#listedCount += count;
        return this.#advance(hasRightSibling);
      }
      this.#goesByRows = true; // in the next step, because this one already uses three pages
      return;
    }
    if (slots.length === 0) return this.#advance(false);
    this.#removal.remove({ frame, view }, slots, { undo: "none", freesValues: true });
  }

  #slotsWithPrefix(leaf: PageView): number[] {
    const { low, high, probe } = this.#descent;
    const isInside =
      this.#hasPrefix(low.bytes, low.length) && this.#hasPrefix(high.bytes, high.length);
    const slots: number[] = [];
    for (let slot = lowerBound(leaf, probe); slot < entryCount(leaf); slot++) {
      if (isInside || this.#hasPrefix(this.#key, copyKey(leaf, slot, this.#key))) slots.push(slot);
    }
    return slots;
  }

  #hasPrefix(key: Uint8Array, length: number): boolean {
    const { prefix } = this.#options;
    return length >= prefix.length && hasBytesAt(key, 0, prefix);
  }

  /** Frees the descent's leaf, which is at `slot` of its parent, if its left sibling takes over. */
  #tryFreeLeaf(parentFrame: Frame, slot: number): boolean {
    const writer = this.#writer;
    const parent = this.#parent;
    const left = this.#left;
    const { view: leaf } = this.#descent;
    if (slot < 0) return false;
    const leftFrame = writer.need(childAt(parent, slot - 1), left);
    if (!this.#tryJoinList(left)) return false;
    const freed = { first: pageIdOf(leaf), count: 1 };
    writer.needBits(freed);

    writer.begin("none");
    // The separator between the two leaves begins with the prefixes of both.
    const commonBytes = Math.min(prefixLength(left), prefixLength(leaf));
    this.#writeHolder({ frame: leftFrame, view: left }, commonBytes, nextPage(leaf));
    writeRemove(writer.ops, pageIdOf(parent), slot);
    writer.apply(parentFrame);
    writer.free(freed);
    this.#tree.structureVersion++;
    writer.end();
    this.#tree.changeVersion++;
    return true;
  }

  /** Returns whether a leaf is a holder with room for `#list`, and then adds its orphans to that. */
  #tryJoinList(leaf: PageView): boolean {
    if (entryCount(leaf) === 0) return !this.#hasOrphans;
    if (entryCount(leaf) > 1 || !isOrphanList(leaf, 0)) return false;
    const held = orphanBytesAt(leaf, 0);
    if (!this.#tryPlaceList(leaf, held.length)) return false;
    this.#list.bytes(held);
    return true;
  }

  /** Replaces the rows of the descent's leaf with the list of their orphans. */
  #tryHold(frame: Frame): boolean {
    const { view, low } = this.#descent;
    // After a separator with a version, an earlier list may have the key of the leaf's first row.
    if (!this.#hasOrphans || low.version !== NEWEST_VERSION) return false;
    if (!this.#tryPlaceList(view, 0)) return false;
    assert(this.#options.prefix.length === ORPHAN_SPACE_BYTES, "only a space has orphan lists");

    this.#writer.begin("none");
    this.#writeHolder({ frame, view }, prefixLength(view), nextPage(view));
    this.#writer.end();
    this.#tree.changeVersion++;
    return true;
  }

  get #hasOrphans(): boolean {
    return this.#list.position > ORPHAN_HEAD_BYTES;
  }

  /** Gives `#list` the position of a leaf's first row. Returns whether it fits, with more bytes. */
  #tryPlaceList(leaf: PageView, moreBytes: number): boolean {
    const keyBytes = copyKey(leaf, 0, this.#key);
    this.#listPlace.set(this.#key, keyBytes, leafVersion(leaf, 0));
    const fits = !isLongValue(keyBytes, this.#list.position + moreBytes);
    return fits && this.#hasPrefix(this.#key, keyBytes);
  }

  #writeHolder({ frame, view }: LeafPlace, prefixBytes: number, next: PageId): void {
    const writer = this.#writer;
    const { treeId } = this.#tree;
    const shape = { id: pageIdOf(view), level: 0, treeId, next, firstChild: NO_PAGE };
    this.#editor.format(view, shape, this.#descent.low.bytes.subarray(0, prefixBytes));
    writer.image(frame);
    if (!this.#hasOrphans) return;
    const value = {
      flags: INFO_ORPHANS,
      bytes: this.#list.buffer,
      from: 0,
      to: this.#list.position,
    };
    writeRowInsert(writer.ops, view, 0, { probe: this.#listPlace, value });
    writer.apply(frame);
  }

  /** Goes on to the next leaf, and merges the current one unless it can take over that leaf. */
  #advance(isHolder: boolean): void {
    const descent = this.#descent;
    const { probe, high } = descent;
    this.#goesByRows = false;
    const hasRoom = this.#listedCount < this.#options.orphansMax;
    this.#hasNextLeaf = hasRoom && this.#hasPrefix(high.bytes, high.length);
    // A leaf with a list would swallow the next leaf's rows. The next walk merges it instead.
    this.#isMerging = this.#listedCount === 0 && (!this.#hasNextLeaf || !isHolder);
    if (this.#isMerging) this.#merge.begin(probe, 0);
    probe.set(high.bytes, high.length, high.version);
    descent.restart();
  }
}
