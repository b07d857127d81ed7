import { ManyFields, assert } from "@kvs/env/internal";
import { type Frame, NO_PAGE, PAGE_BYTES, type PageId, PageView } from "@kvs/pager/internal";
import { Descent } from "./descent.ts";
import { type PageReader, type PageWriter } from "./page-writer.ts";
import { PageEditor } from "./page-editor.ts";
import { NEWEST_VERSION, Probe } from "./probe.ts";
import { separatorCellLength, writeSeparatorInsert } from "./row.ts";
import { RowStage, STAGE_ROWS, type SortedRows } from "./row-stage.ts";
import { findChild } from "./search.ts";
import {
  BODY_BYTES,
  ENTRY_BYTES,
  entriesOffset,
  entryCount,
  freeBytes,
  nextPage,
  prefixLength,
  usedBytes,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import { type IsSeen, prunableSlots } from "./vacuum.ts";

/**
 * Internal to KVS. The minimum number of rows in a bulk insert into one leaf. Fewer rows are
 * cheaper to insert individually.
 */
export const BULK_ROWS_MIN = 8;
/** So are rows that fit the leaf and take fewer bytes, because they need no image of it in the log. */
const BULK_BYTES_MIN: number = PAGE_BYTES >>> 1;
/** New leaves that one step aims at; long rows may take twice as many. The step rewrites the last leaf of the step before, which costs less the more there are. */
const NEW_LEAVES_MAX = 16;
/** A step takes at most this part of the frames that a mini-transaction may have. */
const FRAMES_DIVISOR = 4;
/** How full a leaf is made. The rest is room for new versions. */
const FULL_BYTES: number = BODY_BYTES - (BODY_BYTES >>> 3);
/** A leaf with less than this share of its goal takes any row that fits. Otherwise long rows would leave a third of it empty. */
const SPARSE_SHARE = 6 / 7;

/**
 * Inserts many rows that belong to one leaf in a single mini-transaction. It merges them with the
 * leaf's rows, writes the result as whole leaves, and adds their separators to the parent:
 *
 *   parent   … │ k │ …                  … │ k │ o │ s │ …
 *   leaves     [k p t]  + l m n o q r s  →  [k l m n] [o p q r] [s t]
 *
 * Each row is copied twice, and needs no search, page operation or split. Applying the rows then
 * takes 16% of an import's time instead of 34%.
 *
 * 1. It accepts only new keys, and only a leaf that has one version of each key and nothing to
 *    prune. `TreeWriter.insert` handles all other cases, and also splits a full parent.
 * 2. `plan` is the gather phase of the mini-transaction, and changes nothing. Call `write` after it
 *    in the same attempt.
 * 3. The leaves are logged as full page images. Undo removes the new rows by key, and keeps the new
 *    leaves, as it does after a split.
 *
 * Source: Graefe, "Modern B-Tree Techniques" (2011), on bulk insertion.
 */
export class BulkInsert extends ManyFields {
  readonly #tree: TreeState;
  readonly #writer: PageWriter;
  readonly #isSeen: IsSeen | undefined;
  readonly #descent: Descent;
  readonly #editor = new PageEditor();
  readonly #stage = new RowStage();
  readonly #parent = new PageView();
  readonly #created = new PageView();
  readonly #separator = new Probe();
  /** The rows of the stage in the order of their keys, and how many they are. */
  readonly #order = new Uint16Array(STAGE_ROWS);
  #count = 0;
  #leaves: PlannedLeaf[] = [];
  #leafFrame: Frame = 0;
  #parentFrame: Frame = 0;

  constructor(tree: TreeState, pages: PageReader, writer: PageWriter, isSeen?: IsSeen) {
    super();
    this.#tree = tree;
    this.#writer = writer;
    this.#isSeen = isSeen;
    this.#descent = new Descent(tree, pages);
  }

  /**
   * Selects the rows and pages for the next `write`.
   *
   * @param rows The rows to insert. The call reads them for as long as their keys ascend and belong
   *   to the first row's leaf, and may advance the iterator past those rows.
   * @param horizon The lowest version at which any current or future reader reads, or -1 to keep
   *   all versions.
   * @returns The number of leading rows that `write` will insert. If it is 0, insert the next row
   *   individually.
   * @throws {PageMiss} If a page is not cached. Insert the next row individually in that case,
   *   because each call needs all pages from the root to the leaf at once.
   */
  plan(rows: SortedRows, version: number, horizon: number): number {
    const newLeavesMax = Math.min(NEW_LEAVES_MAX, this.#writer.runPagesMax / FRAMES_DIVISOR) >>> 0;
    if (newLeavesMax === 0 || !rows.next()) return 0;
    const descent = this.#descent;
    descent.probe.setRange(rows.bytes, rows.keyFrom, rows.keyTo, version);
    descent.restart();
    descent.reachWithFences(0);
    if (descent.isRoot(0)) return 0;
    const leaf = descent.view;
    this.#leafFrame = this.#writer.need(descent.pageAt(0), leaf);
    this.#parentFrame = this.#writer.need(descent.pageAt(1), this.#parent);

    const stage = this.#stage;
    const roomBytes = (newLeavesMax + 1) * FULL_BYTES - usedBytes(leaf);
    const bytes = stage.takeNew(rows, version, descent, roomBytes);
    if (stage.newCount < BULK_ROWS_MIN) return 0;
    if (bytes < BULK_BYTES_MIN && bytes <= freeBytes(leaf)) return 0;
    if (prunableSlots(leaf, horizon, false, this.#isSeen).length > 0) return 0;
    return stage.takeOld(descent) ? this.#planLeaves(newLeavesMax) : 0;
  }

  /** Takes fewer of the new rows until the parent has room for their leaves. Returns how many. */
  #planLeaves(newLeavesMax: number): number {
    for (let most = this.#stage.newCount; most >= BULK_ROWS_MIN; most >>>= 1) {
      const taken = this.#merge(most);
      if (taken < BULK_ROWS_MIN) return 0;
      this.#divide();
      if (this.#leaves.length - 1 > 2 * newLeavesMax || !this.#hasParentRoom()) continue;
      this.#allocate();
      return taken;
    }
    return 0;
  }

  /**
   * Inserts the rows that `plan` selected.
   *
   * @throws {PageMiss} Before anything has changed. Handle it like a miss in `plan`.
   */
  write(): void {
    const writer = this.#writer;
    const tree = this.#tree;
    const leaves = this.#leaves;
    const { view } = this.#descent;
    const behind = nextPage(view);
    const slot = findChild(this.#parent, this.#descent.probe);

    writer.begin("rows");
    writer.image(this.#leafFrame);
    this.#fill(view, leaves[0]!, leaves[1]?.id ?? behind);
    for (let at = 1; at < leaves.length; at++) {
      const leaf = leaves[at]!;
      writer.create(leaf.id, this.#created);
      this.#fill(this.#created, leaf, leaves[at + 1]?.id ?? behind);
      const separator = { probe: this.#separatorOf(leaf), hasVersion: false, child: leaf.id };
      writeSeparatorInsert(writer.ops, this.#parent, slot + at, separator);
      writer.apply(this.#parentFrame);
    }
    if (leaves.length > 1) tree.structureVersion++;
    writer.end();
    tree.changeVersion++;
  }

  /** Orders the old rows and up to `most` new ones. It stops before a key that the leaf has. Returns how many are new. */
  #merge(most: number): number {
    const stage = this.#stage;
    const order = this.#order;
    const oldEnd = stage.newCount + entryCount(this.#descent.view);
    let old = stage.newCount;
    let fresh = 0;
    let count = 0;
    while (fresh < most) {
      const difference = old < oldEnd ? stage.compare(fresh, old) : -1;
      if (difference === 0) break;
      order[count++] = difference < 0 ? fresh++ : old++;
    }
    while (old < oldEnd) order[count++] = old++;
    this.#count = count;
    return fresh;
  }

  /**
   * Divides the rows into leaves. The prefix of a leaf depends on where the leaf ends, and where it can end depends on
   * the prefix. So the end is found twice: with the longest prefix possible, and then with the prefix of that end.
   */
  #divide(): void {
    const stage = this.#stage;
    const order = this.#order;
    const limitBytes = this.#leafBytes();
    const leaves: PlannedLeaf[] = (this.#leaves = []);
    let low = stage.lowFence;
    let lowBytes = stage.keyBytes(low);
    for (let from = 0; ;) {
      const prefixBefore = (row: number): number => Math.min(lowBytes, stage.common(low, row));
      const lastPrefix = prefixBefore(stage.highFence);
      let to = this.#endOfLeaf(from, lastPrefix, BODY_BYTES);
      if (to === this.#count) {
        leaves.push({ id: NO_PAGE, from, to, lowBytes, prefix: lastPrefix });
        return;
      }
      const last = this.#count - 1;
      to = Math.min(last, this.#endOfLeaf(from, prefixBefore(order[from]!), limitBytes));
      to = Math.min(to, this.#endOfLeaf(from, prefixBefore(order[to]!), limitBytes));
      assert(to > from, "a leaf has room for a row");
      leaves.push({ id: NO_PAGE, from, to, lowBytes, prefix: prefixBefore(order[to]!) });
      low = order[to]!;
      lowBytes = stage.common(order[to - 1]!, low) + 1;
      from = to;
    }
  }

  /**
   * How full the leaves before the last are made. Rows that end side by side are likely to be continued in the last leaf.
   * After scattered rows, any of the leaves may get more, so they share the free space.
   */
  #leafBytes(): number {
    const stage = this.#stage;
    const order = this.#order;
    let last = this.#count - 1;
    while (order[last]! >= stage.newCount) last--;
    const isRun = order[last - BULK_ROWS_MIN + 1] === order[last]! - BULK_ROWS_MIN + 1;
    if (isRun) return FULL_BYTES;
    const prefix = prefixLength(this.#descent.view);
    let bytes = 0;
    for (let at = 0; at < this.#count; at++) bytes += stage.rowBytes(order[at]!, prefix);
    return Math.max(BODY_BYTES >>> 1, bytes / Math.ceil(bytes / FULL_BYTES));
  }

  /** Where a leaf with this prefix ends that begins at `from`. It has one row at least, which always fits a page. */
  #endOfLeaf(from: number, prefix: number, limitBytes: number): number {
    const stage = this.#stage;
    const order = this.#order;
    let bytes = entriesOffset(prefix) - entriesOffset(0) + stage.rowBytes(order[from]!, prefix);
    let to = from + 1;
    for (; to < this.#count; to++) {
      const roomBytes = bytes < limitBytes * SPARSE_SHARE ? BODY_BYTES : limitBytes;
      bytes += stage.rowBytes(order[to]!, prefix);
      if (bytes > roomBytes) break;
    }
    return to;
  }

  #hasParentRoom(): boolean {
    let bytes = 0;
    for (const leaf of this.#leaves.slice(1)) {
      bytes += ENTRY_BYTES + separatorCellLength(this.#parent, this.#separatorOf(leaf), false);
    }
    return bytes <= freeBytes(this.#parent);
  }

  #allocate(): void {
    const leaves = this.#leaves;
    leaves[0]!.id = this.#descent.pageAt(0);
    for (let at = 1; at < leaves.length;) {
      const { first, count } = this.#writer.allocateRun(leaves.length - at);
      for (let page = 0; page < count; page++) leaves[at++]!.id = (first + page) as PageId;
    }
  }

  /** The separator before a new leaf, valid until the next call. */
  #separatorOf({ from, lowBytes }: PlannedLeaf): Probe {
    const key = this.#stage.keyStart(this.#order[from]!, lowBytes);
    return this.#separator.set(key, lowBytes, NEWEST_VERSION);
  }

  #fill(page: PageView, { id, from, to, prefix }: PlannedLeaf, next: PageId): void {
    const shape = { id, level: 0, treeId: this.#tree.treeId, next, firstChild: NO_PAGE };
    this.#editor.format(page, shape, this.#stage.keyStart(this.#order[from]!, prefix));
    this.#stage.fill(page, this.#order.subarray(from, to));
  }
}

interface PlannedLeaf {
  id: PageId;
  /** Its rows are [from, to) of the order. */
  readonly from: number;
  readonly to: number;
  /** The length of its lower fence. In a new leaf, that fence is the start of its first key. */
  readonly lowBytes: number;
  /** The length of what its two fences have in common. */
  readonly prefix: number;
}
