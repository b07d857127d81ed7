import { hasBytesAt } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { type Frame, NO_PAGE, PageView, pageIdOf } from "@kvs/pager/internal";
import { Descent } from "./descent.ts";
import { PageEditor } from "./page-editor.ts";
import { writeRemove } from "./page-op.ts";
import { type PageReader, type PageWriter } from "./page-writer.ts";
import { NEWEST_VERSION, Probe } from "./probe.ts";
import { RowRemoval } from "./row-removal.ts";
import { findChild } from "./search.ts";
import { TreeMerge } from "./tree-merge.ts";
import {
  INFO_OVERFLOW,
  TREE_KEY_BYTES_MAX,
  childAt,
  copyKey,
  entryCount,
  entryInfo,
  nextPage,
  prefixLength,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import { type UpcomingPages } from "./upcoming-pages.ts";

/**
 * Removes every version of every key that begins with a prefix, from left to right, and frees the
 * pages. Nobody may read or write these keys any more.
 *
 *   parent ─┬────────────┬─────────┬────────────┬────────────┐
 *         edge leaf    empty     next leaf    …            edge leaf
 *                        └── takes over its key range ──▶
 *
 * The first leaf under each parent is emptied. Each further leaf is then freed whole, without a
 * change to its rows, and the empty leaf takes over its key range. `TreeMerge` removes the empty
 * leaf and its parent at the end.
 *
 * 1. Each step is at most one mini-transaction of four pages, and leaves a valid tree in which each
 *    used page has one owner. The steps may therefore stop at any point, and start over.
 * 2. A leaf is freed whole only if all of its rows have the prefix, and none has a long value. All
 *    other rows go through `RowRemoval`, which frees a value's pages and piece with its row.
 * 3. Across a pause, only a position is remembered. Any other change of the tree may intervene.
 */
export class PrefixRemoval {
  readonly #tree: TreeState;
  readonly #writer: PageWriter;
  readonly #prefix: Uint8Array;
  /** No row before the descent's probe has the prefix any more. */
  readonly #descent: Descent;
  readonly #removal: RowRemoval;
  readonly #merge: TreeMerge;
  readonly #editor = new PageEditor();
  readonly #parent = new PageView();
  readonly #left = new PageView();
  readonly #key: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  #isMerging = false;
  #hasNextLeaf = true;

  constructor(tree: TreeState, pages: PageReader, writer: PageWriter, prefix: Uint8Array) {
    assert(prefix.length > 0, "a prefix selects a part of the tree");
    this.#tree = tree;
    this.#writer = writer;
    this.#prefix = prefix;
    this.#descent = new Descent(tree, pages);
    this.#descent.probe.set(prefix, prefix.length, NEWEST_VERSION);
    this.#removal = new RowRemoval(tree, pages, writer);
    this.#merge = new TreeMerge(tree, pages, writer);
  }

  /** Whether others may change the tree before the next step. */
  get mayPause(): boolean {
    return !this.#isMerging;
  }

  /** Lists the leaves that are left, and the shared pages of their values. */
  forecast(upcoming: UpcomingPages): void {
    const lastKey = new Uint8Array(TREE_KEY_BYTES_MAX).fill(0xff);
    lastKey.set(this.#prefix);
    const high = new Probe().set(lastKey, lastKey.length, 0);
    upcoming.addRange(this.#tree, { low: this.#descent.probe, high, values: "tails" });
  }

  /** Call it after each pause. */
  resume(): void {
    this.#removal.begin();
  }

  /**
   * @returns Whether all rows are gone.
   * @throws {PageMiss} before anything changed; call again.
   */
  step(): boolean {
    if (this.#isMerging) this.#isMerging = !this.#merge.step();
    else this.#stepLeaf();
    return !this.#isMerging && !this.#hasNextLeaf;
  }

  #stepLeaf(): void {
    const descent = this.#descent;
    const { view } = descent;
    descent.reachWithFences(0);
    const frame = this.#writer.need(descent.pageAt(0), view);
    const slots = this.#slotsWithPrefix(view);
    const mayFree = !descent.isRoot(0) && slots.length === entryCount(view) && !hasLongValue(view);
    if (mayFree) {
      const parentFrame = this.#writer.need(descent.pageAt(1), this.#parent);
      const slot = findChild(this.#parent, descent.probe);
      const hasRightSibling = slot + 1 < entryCount(this.#parent);
      if (this.#tryFreeLeaf(parentFrame, slot) || slots.length === 0)
        return this.#advance(hasRightSibling);
    }
    if (slots.length === 0) return this.#advance(false);
    this.#removal.remove({ frame, view }, slots, { undo: "none", freesValues: true });
  }

  #slotsWithPrefix(leaf: PageView): number[] {
    const { low, high } = this.#descent;
    const isInside =
      this.#hasPrefix(low.bytes, low.length) && this.#hasPrefix(high.bytes, high.length);
    const slots: number[] = [];
    for (let slot = 0; slot < entryCount(leaf); slot++) {
      if (isInside || this.#hasPrefix(this.#key, copyKey(leaf, slot, this.#key))) slots.push(slot);
    }
    return slots;
  }

  #hasPrefix(key: Uint8Array, length: number): boolean {
    return length >= this.#prefix.length && hasBytesAt(key, 0, this.#prefix);
  }

  /** Frees the descent's leaf, which is at `slot` of its parent, if its left sibling is empty. */
  #tryFreeLeaf(parentFrame: Frame, slot: number): boolean {
    const writer = this.#writer;
    const parent = this.#parent;
    const left = this.#left;
    const { view: leaf, low } = this.#descent;
    if (slot < 0) return false;
    const leftId = childAt(parent, slot - 1);
    const leftFrame = writer.need(leftId, left);
    if (entryCount(left) > 0) return false;
    const freed = { first: pageIdOf(leaf), count: 1 };
    writer.needBits(freed);

    writer.begin("none");
    const { treeId } = this.#tree;
    const shape = { id: leftId, level: 0, treeId, next: nextPage(leaf), firstChild: NO_PAGE };
    // The separator between the two leaves begins with the prefixes of both.
    const commonBytes = Math.min(prefixLength(left), prefixLength(leaf));
    this.#editor.format(left, shape, low.bytes.subarray(0, commonBytes));
    writer.image(leftFrame);
    writeRemove(writer.ops, pageIdOf(parent), slot);
    writer.apply(parentFrame);
    writer.free(freed);
    this.#tree.structureVersion++;
    writer.end();
    this.#tree.changeVersion++;
    return true;
  }

  /** Goes on to the next leaf, and merges the current one unless it can take over that leaf. */
  #advance(isEmptyLeftSibling: boolean): void {
    const descent = this.#descent;
    const { probe, high } = descent;
    this.#hasNextLeaf = this.#hasPrefix(high.bytes, high.length);
    this.#isMerging = !this.#hasNextLeaf || !isEmptyLeftSibling;
    if (this.#isMerging) this.#merge.begin(probe, 0);
    probe.set(high.bytes, high.length, high.version);
    descent.restart();
  }
}

function hasLongValue(leaf: PageView): boolean {
  for (let slot = 0; slot < entryCount(leaf); slot++) {
    if ((entryInfo(leaf, slot) & INFO_OVERFLOW) !== 0) return true;
  }
  return false;
}
