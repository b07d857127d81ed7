import { assert } from "@kvs/env/internal";
import { type Frame, NO_PAGE, type PageId, PageView, pageIdOf } from "@kvs/pager/internal";
import { Descent } from "./descent.ts";
import { commonPrefix } from "./fence.ts";
import { PageEditor, type TreePageShape } from "./page-editor.ts";
import { OP_KEEP_FIRST, writeOpHeader } from "./page-op.ts";
import { type PageReader, type PageWriter } from "./page-writer.ts";
import { type Probe } from "./probe.ts";
import { SeparatorChoice } from "./separator-choice.ts";
import { type Separator, separatorCellLength, writeSeparatorInsert } from "./row.ts";
import { findChild, hasKey, lowerBound } from "./search.ts";
import {
  ENTRY_BYTES,
  LEVEL_MAX,
  cellLength,
  childAt,
  entryCount,
  firstChild,
  freeBytes,
  nextPage,
  pageLevel,
  usedBytes,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";

/**
 * Splits a page in two, as a mini-transaction of its own. At most four pages change: the parent, the
 * page, its new right sibling, and a bitmap page. If the parent has no room for the separator, the
 * parent is split instead, and the caller comes back: the top-most full page goes first.
 *
 * A root keeps its number: its content first moves into a single new page below it, which is split
 * next.
 *
 * The left page of a split is logged as "keep so many entries", the right one as an image of what it
 * holds: together about half a page.
 */
export class TreeSplit {
  readonly #tree: TreeState;
  readonly #writer: PageWriter;
  readonly #descent: Descent;
  readonly #editor = new PageEditor();
  readonly #parent = new PageView();
  readonly #right = new PageView();
  readonly #child = new PageView();
  readonly #separator = new SeparatorChoice();
  #level = 0;
  #isInRun = false;

  constructor(tree: TreeState, pages: PageReader, writer: PageWriter) {
    this.#tree = tree;
    this.#writer = writer;
    this.#descent = new Descent(tree, pages);
  }

  /**
   * Begins to make room where an entry with this probe belongs, in the page of `level` there.
   *
   * @param isInRun Whether the latest rows came in ascending order, side by side.
   */
  begin(probe: Probe, level: number, isInRun = false): void {
    this.#isInRun = isInRun;
    this.#descent.probe.set(probe.bytes, probe.length, probe.version);
    this.#descent.restart();
    this.#level = level;
  }

  /**
   * Splits one page: the one that `begin` named or, if there is no room for its separator, one above
   * it; or makes the tree a level higher. Look again afterwards whether there is room.
   *
   * @throws {PageMiss} before anything changed; call again.
   */
  step(): void {
    const descent = this.#descent;
    for (;;) {
      descent.reachWithFences(this.#level);
      const frame = this.#writer.need(descent.pageAt(this.#level), descent.view);
      if (descent.isRoot(this.#level)) return this.#deepen(frame);
      const slot = this.#chooseSlot(descent.view, descent.probe);
      if (this.#split(frame, this.#separate(slot))) return;
      this.begin(descent.probe, this.#level + 1);
    }
  }

  /**
   * Chooses the separator before `slot`, and returns the first slot of the right half. A leaf that
   * keeps all its rows may lack room for its longer prefix, because short keys do not shrink with
   * it. It then gives up its last row, which frees more than the prefix can take.
   */
  #separate(slot: number): number {
    const { view, probe, low } = this.#descent;
    if (slot === entryCount(view)) {
      this.#separator.chooseAfter(view, probe);
      const prefix = commonPrefix(low, this.#separator.fence);
      if (this.#editor.canKeepFirst(view, slot, prefix)) return slot;
      slot--;
    }
    this.#separator.choose(view, slot);
    return slot;
  }

  /** Returns false, with nothing changed, if the parent has no room. */
  #split(frame: Frame, slot: number): boolean {
    const writer = this.#writer;
    const parentId = this.#descent.pageAt(this.#level + 1);
    const parentFrame = writer.need(parentId, this.#parent);
    const cell = separatorCellLength(
      this.#parent,
      this.#separator.probe,
      this.#separator.hasVersion,
    );
    if (freeBytes(this.#parent) < cell + ENTRY_BYTES) return false;
    const rightId = writer.allocate();
    const page = this.#descent.view;

    writer.begin("none");
    writer.create(rightId, this.#right);
    this.#fillRight(page, slot, rightId);
    const { low } = this.#descent;
    writeOpHeader(writer.ops, OP_KEEP_FIRST, pageIdOf(page));
    writer.ops.u16(slot);
    writer.ops.u16(commonPrefix(low, this.#separator.fence));
    writer.ops.u32(rightId);
    writer.apply(frame);
    const at = findChild(this.#parent, this.#separator.probe) + 1;
    writeSeparatorInsert(writer.ops, this.#parent, at, this.#separatorTo(rightId));
    writer.apply(parentFrame);
    this.#end();
    return true;
  }

  /** Moves the root's content into a page below it, the only child for now. */
  #deepen(frame: Frame): void {
    const writer = this.#writer;
    const root = this.#descent.view;
    const level = pageLevel(root);
    assert(level < LEVEL_MAX, "a tree is no higher than the number of pages makes it");
    const childId = writer.allocate();
    const child = this.#shape(childId, level, firstChild(root));
    const above = this.#shape(this.#tree.rootId, level + 1, childId);

    writer.begin("none");
    writer.create(childId, this.#child);
    this.#editor.format(this.#child, child, NO_PREFIX);
    this.#editor.appendFrom(this.#child, root, 0, entryCount(root));
    this.#editor.format(root, above, NO_PREFIX);
    writer.image(frame);
    this.#end();
  }

  #shape(id: PageId, level: number, first: PageId): TreePageShape {
    return { id, level, treeId: this.#tree.treeId, next: NO_PAGE, firstChild: first };
  }

  #separatorTo(child: PageId): Separator {
    return { probe: this.#separator.probe, hasVersion: this.#separator.hasVersion, child };
  }

  #end(): void {
    this.#tree.structureVersion++;
    this.#writer.end();
    this.#tree.changeVersion++;
  }

  /** Fills the new right page with the entries of `page` from `slot` on. */
  #fillRight(page: PageView, slot: number, id: PageId): void {
    const isLeaf = pageLevel(page) === 0;
    const first = isLeaf ? NO_PAGE : childAt(page, slot);
    const shape = { ...this.#shape(id, pageLevel(page), first), next: nextPage(page) };
    const prefix = commonPrefix(this.#separator.fence, this.#descent.high);
    const { bytes } = this.#separator.fence;
    this.#editor.format(this.#right, shape, bytes.subarray(0, prefix));
    // An interior page's separator moves up: its child is the right page's first.
    this.#editor.appendFrom(this.#right, page, isLeaf ? slot : slot + 1, entryCount(page));
  }

  /**
   * The first slot of the right half: where the bytes are halved, moved to a boundary between keys if
   * one is near. Where entries arrive in order, at one end of the level, nearly all stay together. If they are
   * few and long, all stay, and the right half begins with the row that is about to come.
   */
  #chooseSlot(page: PageView, probe: Probe): number {
    const count = entryCount(page);
    const isLeaf = pageLevel(page) === 0;
    const last = isLeaf ? count - 1 : count - 2;
    assert(last >= 1, "a full page has entries for both sides");
    const runEnd = isLeaf && this.#isInRun ? endOfLongRun(page, probe) : undefined;
    if (runEnd !== undefined) return runEnd;
    const goal = usedBytes(page) * this.#leftShare(page, probe);
    let used = 0;
    let slot = 0;
    while (slot < last && used < goal) {
      used += ENTRY_BYTES + cellLength(page, slot);
      slot++;
    }
    if (used < goal && isLeaf && isBehindLastKey(page, probe)) return count;
    if (slot < 1) slot = 1;
    return isLeaf ? this.#nearKeyBoundary(page, slot, last) : slot;
  }

  #leftShare(page: PageView, probe: Probe): number {
    const isLeaf = pageLevel(page) === 0;
    const before = isLeaf ? lowerBound(page, probe) : findChild(page, probe) + 1;
    if (before === entryCount(page) && nextPage(page) === NO_PAGE) return IN_ORDER_SHARE;
    if (this.#isInRun) return Math.max(HALF, runShare(before, entryCount(page)));
    if (before > 0 || this.#descent.low.isFinite) return HALF;
    const isVersion = isLeaf && hasKey(page, 0, probe, false); // of a key that was there before
    return isVersion ? HALF : 1 - IN_ORDER_SHARE;
  }

  #nearKeyBoundary(page: PageView, slot: number, last: number): number {
    for (let distance = 0; distance <= KEY_BOUNDARY_SLOTS; distance++) {
      if (slot - distance >= 1 && this.#separator.isKeyBoundary(page, slot - distance))
        return slot - distance;
      if (slot + distance <= last && this.#separator.isKeyBoundary(page, slot + distance)) {
        return slot + distance;
      }
    }
    return slot;
  }
}

/**
 * The slot where a run of long rows has come to, if they fill most of the leaf and other rows follow. Splitting there leaves
 * those rows behind. Otherwise each new leaf would inherit them, and be split before the run has filled it.
 */
function endOfLongRun(leaf: PageView, probe: Probe): number | undefined {
  const before = lowerBound(leaf, probe);
  if (before > LONG_RUN_ROWS_MAX || before === entryCount(leaf)) return undefined;
  let bytes = 0;
  for (let slot = 0; slot < before; slot++) bytes += ENTRY_BYTES + cellLength(leaf, slot);
  return bytes > usedBytes(leaf) * HALF ? before : undefined;
}

function isBehindLastKey(leaf: PageView, probe: Probe): boolean {
  const count = entryCount(leaf);
  return lowerBound(leaf, probe) === count && !hasKey(leaf, count - 1, probe, false);
}

/**
 * The share of the left page, where a run has come to the slot `before`. The run does not come back to fill that page.
 * So it goes on there, without the rows that lie ahead of it, or if these are few, in the right page.
 */
function runShare(before: number, count: number): number {
  if (before === count) return RUN_SHARE;
  if (before < count * RUN_SHARE) return before / count;
  return Math.min(RUN_SHARE, (before - 2) / count);
}

/** Share of a page that stays together when entries arrive in order. */
const IN_ORDER_SHARE = 0.95;
/** The same for a run between other keys, at most: the rest is room for new versions. */
const RUN_SHARE = 0.85;
/** Up to so many rows a leaf, the two that `runShare` moves to the right are more than `RUN_SHARE` would move. */
const LONG_RUN_ROWS_MAX = 13;
const HALF = 0.5;
/** How far the halves may differ so that the versions of a key stay together. */
const KEY_BOUNDARY_SLOTS = 8;
const NO_PREFIX = new Uint8Array(0);
