import { ManyFields, assert } from "@kvs/env/internal";
import { type PageId, type Extent } from "@kvs/pager";
import { BulkInsert } from "./bulk-insert.ts";
import { Descent } from "./descent.ts";
import { setPiecePlace } from "./overflow-value.ts";
import { type PageReader, type PageWriter, type RowChange } from "./page-writer.ts";
import { type Probe } from "./probe.ts";
import { RowFinder } from "./row-finder.ts";
import { type LeafPlace, RowRemoval } from "./row-removal.ts";
import {
  type RowValue,
  leafCellLength,
  valueBytesAt,
  valueBytesOf,
  writeRowInsert,
  writeRowReplace,
} from "./row.ts";
import { hasKey, lowerBound } from "./search.ts";
import { SharedPages } from "./shared-pages.ts";
import {
  ENTRY_BYTES,
  INFO_OVERFLOW,
  LEAF_CELL_BYTES_MAX,
  TREE_KEY_BYTES_MAX,
  cellLength,
  contiguousFreeBytes,
  copyKey,
  entryCount,
  entryInfo,
  freeBytes,
  leafVersion,
} from "./tree-page.ts";
import { TreeMerge, isUnderfull } from "./tree-merge.ts";
import { TreeSplit } from "./tree-split.ts";
import { type TreeState } from "./tree-state.ts";
import { type IsSeen, hasSameKey, prunableSlots, replaceableSlot } from "./vacuum.ts";

export interface TreeWriterOptions {
  /** Returns whether any reader may read at a version in [from, below). Default: always true. */
  readonly isSeen?: IsSeen;
}

/**
 * Changes one tree, one operation at a time. Start an operation with `begin`, then call its method,
 * such as `insert`, until it returns true. Each call runs at most one mini-transaction, and may
 * throw `PageMiss` before changing anything. In that case, load the page and call again. No call
 * needs more than four pages at once, including new ones.
 *
 * An insert into a cached leaf that has room costs one descent and one page operation, and
 * allocates nothing.
 */
export class TreeWriter extends ManyFields {
  readonly #tree: TreeState;
  readonly #pages: PageReader;
  readonly #writer: PageWriter;
  readonly #descent: Descent;
  readonly #split: TreeSplit;
  readonly #merge: TreeMerge;
  readonly #removal: RowRemoval;
  readonly #shared: SharedPages;
  readonly #isSeen: IsSeen | undefined;
  /** The leaf of the attempt under way. */
  readonly #leaf: { -readonly [Field in keyof LeafPlace]: LeafPlace[Field] };
  readonly #lastKey: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  /** What the operation is busy with besides its row. */
  #detour: "none" | "split" | "merge" = "none";
  /** Its `oldBytes` is `NOT_FOUND_YET` until an insert has looked for the previous version. */
  readonly #change: { -readonly [Field in keyof RowChange]: RowChange[Field] };
  /** The search for a previous version that may lie in a later leaf, while it is under way. */
  #search: Descent | undefined = undefined;
  #hasVacuumed = false;
  /** How many new keys in a row went closely behind the one before, and where the last went; slot -1 after a split. */
  readonly #run = { length: 0, frame: 0, slot: -1 };
  #bulk: BulkInsert | undefined = undefined;

  constructor(
    tree: TreeState,
    pages: PageReader,
    writer: PageWriter,
    options: TreeWriterOptions = {},
  ) {
    super();
    this.#tree = tree;
    this.#pages = pages;
    this.#writer = writer;
    this.#descent = new Descent(tree, pages);
    this.#split = new TreeSplit(tree, pages, writer);
    this.#merge = new TreeMerge(tree, pages, writer);
    this.#removal = new RowRemoval(tree, pages, writer);
    this.#shared = new SharedPages(tree, writer);
    this.#leaf = { frame: 0, view: this.#descent.view };
    this.#change = { treeId: tree.treeId, probe: this.#descent.probe, oldBytes: -1, newBytes: -1 };
    this.#isSeen = options.isSeen;
  }

  /**
   * The `BulkInsert` that inserts many ascending rows at once. Use it only between operations. It
   * is created on first use, because it takes 150 KB.
   */
  get bulk(): BulkInsert {
    return (this.#bulk ??= new BulkInsert(this.#tree, this.#pages, this.#writer, this.#isSeen));
  }

  /**
   * The frame of the leaf that received the latest row. Use it only to tell whether rows share a
   * leaf, and not to read the page.
   */
  get lastFrame(): number {
    return this.#leaf.frame;
  }

  /**
   * Begins an operation at the probe's position. The probe's bytes must stay unchanged until the
   * operation is done.
   */
  begin(probe: Probe): void {
    this.beginAt(probe.bytes, 0, probe.length, probe.version);
  }

  /** As `begin`, at the key in [from, to), which is copied. */
  // oxlint-disable-next-line eslint/max-params -- as `Probe.setRange`
  beginAt(bytes: Uint8Array, from: number, to: number, version: number): void {
    this.#descent.probe.setRange(bytes, from, to, version);
    this.#descent.restart();
    this.#removal.begin();
    this.#detour = "none";
    this.#hasVacuumed = false;
    this.#change.oldBytes = NOT_FOUND_YET;
    this.#search = undefined;
  }

  /**
   * Inserts a row with the probe's key and version. The same mini-transaction removes the older
   * versions of the key that no reader needs at `horizon`.
   *
   * A row with the same key and version is replaced, and the pages of its value are freed. A batch
   * that may be undone must therefore write each key only once.
   *
   * @param value The row's value. Its cell must not exceed `LEAF_CELL_BYTES_MAX`.
   * @param horizon The lowest version at which any current or future reader reads, or -1 to keep
   *   all versions.
   * @returns True when done. False after an intermediate step, such as a split; call again.
   */
  insert(value: RowValue, horizon: number): boolean {
    if (this.#detour === "split") {
      this.#split.step();
      this.#detour = "none";
      this.#run.slot = -1;
      return false;
    }
    if (this.#search !== undefined) return this.#searchPrevious();
    this.#needLeaf(false);
    const { view, probe } = this.#descent;
    const slot = lowerBound(view, probe);
    const hasPrevious = slot < entryCount(view) && hasKey(view, slot, probe, false);
    if (this.#change.oldBytes === NOT_FOUND_YET) {
      if (slot === entryCount(view) && this.#descent.endsWithinKey) return this.#searchPrevious();
      this.#change.oldBytes = hasPrevious ? valueBytesAt(view, slot) : -1;
    }
    return this.#insertAt(slot, hasPrevious, value, horizon);
  }

  /** @param hasPrevious Whether the row at `slot` of the leaf has the same key. */
  #insertAt(slot: number, hasPrevious: boolean, value: RowValue, horizon: number): boolean {
    const { view, probe } = this.#descent;
    const cell = leafCellLength(view, probe, value);
    assert(cell <= LEAF_CELL_BYTES_MAX, "a long value has pages of its own");
    let staleFrom = 0;
    let staleTo = 0;
    if (hasPrevious) {
      if (leafVersion(view, slot) === probe.version) return this.#replace(slot, value, horizon);
      staleFrom = this.#staleFrom(slot, horizon);
      staleTo = this.#staleTo(slot, staleFrom);
      this.#run.length = 0;
    }
    if (staleTo === staleFrom && contiguousFreeBytes(view) < cell + ENTRY_BYTES) {
      const gone = replaceableSlot(view, horizon, cell);
      if (gone >= 0) return this.#insertInstead(gone, gone + 1, slot, value);
    }
    const wanted = cell + ENTRY_BYTES - this.#bytesOf(staleFrom, staleTo);
    if (freeBytes(view) < wanted) {
      const slots = this.#prunable(horizon);
      if (!this.#sufficesWithout(slots, cell)) return this.#makeRoom(slots, wanted);
      return this.#insertFor(slots, slot, value);
    }
    if (staleTo > staleFrom) return this.#insertInstead(staleFrom, staleTo, slot, value);
    const writer = this.#writer;
    this.#beginRow(value);
    writeRowInsert(writer.ops, view, slot, { probe, value });
    writer.apply(this.#leaf.frame);
    writer.end();
    this.#tree.changeVersion++;
    this.#noteInsert(slot);
    return true;
  }

  /**
   * Removes the row with exactly the probe's key and version, if it exists.
   *
   * @param freesValue Whether to free the overflow pages of a long value as well. The value's piece
   *   in a shared page is always freed.
   * @returns True when done. False after an intermediate step; call again.
   */
  remove(freesValue: boolean): boolean {
    if (this.#detour === "merge") return this.#merge.step();
    this.#needLeaf(false);
    const slot = lowerBound(this.#descent.view, this.#descent.probe);
    if (!this.#isSameRow(slot)) return true;
    const options = { undo: "row", freesValues: freesValue } as const;
    return this.#removal.remove(this.#leaf, [slot], options) && this.#mergeIfUnderfull();
  }

  /**
   * Removes obsolete rows from the leaf that contains the probe's position. A row is obsolete if no
   * reader at version `horizon` or later needs it.
   *
   * @returns True when done. False after an intermediate step; call again.
   */
  vacuum(horizon: number): boolean {
    if (this.#detour === "merge") return this.#merge.step();
    this.#needLeaf(true);
    const { view } = this.#descent;
    const slots = prunableSlots(view, horizon, this.#isLastKeyWhole(), this.#isSeen);
    if (slots.length > 0 && !this.#removal.remove(this.#leaf, slots, UPKEEP)) return false;
    return this.#mergeIfUnderfull();
  }

  /** Begins the mini-transaction that inserts a row, and stores the row's piece in it. @throws {PageMiss} before that. */
  #beginRow(value: RowValue): void {
    const { piece, bytes, from } = value;
    this.#change.newBytes = valueBytesOf(value);
    if (piece === undefined) return this.#writer.begin("row", this.#change);
    this.#shared.reserve(piece.length);
    setPiecePlace(bytes, from, this.#shared);
    this.#writer.begin("row", this.#change);
    this.#shared.add(piece);
  }

  /**
   * Looks for the key's previous version in the following leaves. It begins one of them if an undo
   * has removed the newer versions from this leaf.
   */
  #searchPrevious(): false {
    if (this.#search === undefined) {
      this.#search = new Descent(this.#tree, this.#pages);
      this.#search.probe.copyFrom(this.#descent.probe);
    }
    const finder = new RowFinder(this.#pages);
    const isFound = finder.findBy(this.#search);
    this.#change.oldBytes = isFound ? valueBytesAt(finder.view, finder.slot) : -1;
    this.#search = undefined;
    return false;
  }

  #noteInsert(slot: number): void {
    const run = this.#run;
    const { frame } = this.#leaf;
    const isNext = frame === run.frame && slot > run.slot && slot <= run.slot + RUN_STEP_MAX;
    run.length = isNext || run.slot < 0 ? Math.min(run.length + 1, RUN_ROWS) : 0;
    run.frame = frame;
    run.slot = slot;
  }

  #needLeaf(withFences: boolean): void {
    const descent = this.#descent;
    if (withFences) descent.reachWithFences(0);
    else descent.reach(0);
    this.#leaf.frame = this.#writer.need(descent.pageAt(0), descent.view);
  }

  #isSameRow(slot: number): boolean {
    const { view, probe } = this.#descent;
    if (slot === entryCount(view) || !hasKey(view, slot, probe, false)) return false;
    return leafVersion(view, slot) === probe.version;
  }

  /** Whether no version of the leaf's last key stands in the next leaf. */
  #isLastKeyWhole(): boolean {
    const { view, high } = this.#descent;
    const count = entryCount(view);
    if (count === 0 || !high.isFinite) return true;
    const length = copyKey(view, count - 1, this.#lastKey);
    return !high.hasKey(this.#lastKey, length);
  }

  /** First in order the room, then the pages of the old value, then both rows at once. */
  #replace(slot: number, value: RowValue, horizon: number): boolean {
    const { view, probe } = this.#descent;
    const old = ENTRY_BYTES + cellLength(view, slot);
    const wanted = ENTRY_BYTES + leafCellLength(view, probe, value);
    if (freeBytes(view) + old < wanted) {
      return this.#makeRoom(this.#prunable(horizon), wanted - old);
    }
    const freed: Extent<PageId>[] = [];
    const removal = this.#removal;
    if (!removal.canFree(this.#leaf, slot, freed)) {
      removal.freePart(this.#leaf, slot);
      return false;
    }
    removal.needBits(freed);
    const writer = this.#writer;
    this.#beginRow(value);
    removal.writeRemove(this.#leaf, slot, 1);
    writeRowInsert(writer.ops, view, slot, { probe, value });
    writer.apply(this.#leaf.frame);
    removal.endWith(freed);
    return true;
  }

  /**
   * The first of the key's older versions in this leaf that can go: the one behind the newest at or
   * below the horizon; the count if there is none.
   */
  #staleFrom(slot: number, horizon: number): number {
    const { view } = this.#descent;
    const count = entryCount(view);
    if (horizon < 0) return count;
    let visible = slot;
    while (leafVersion(view, visible) > horizon) {
      visible++;
      if (visible === count || !hasSameKey(view, slot, visible)) return count;
    }
    return visible + 1;
  }

  /** The end of what can go at once: values with pages of their own are left to a vacuum. */
  #staleTo(slot: number, from: number): number {
    const { view } = this.#descent;
    const count = entryCount(view);
    let to = from;
    while (to < count && hasSameKey(view, slot, to)) {
      if ((entryInfo(view, to) & INFO_OVERFLOW) !== 0) break;
      to++;
    }
    return to;
  }

  #bytesOf(from: number, to: number): number {
    let bytes = 0;
    for (let slot = from; slot < to; slot++) {
      bytes += ENTRY_BYTES + cellLength(this.#descent.view, slot);
    }
    return bytes;
  }

  /** What can go from a full leaf, unless that was tried already. */
  #prunable(horizon: number): readonly number[] {
    if (this.#hasVacuumed) return NO_SLOTS;
    return prunableSlots(this.#descent.view, horizon, false, this.#isSeen);
  }

  /** Whether a row's cell fits once these slots are gone, and they can go at once. */
  #sufficesWithout(slots: readonly number[], cell: number): boolean {
    const { view } = this.#descent;
    let free = freeBytes(view);
    for (const slot of slots) {
      if ((entryInfo(view, slot) & INFO_OVERFLOW) !== 0) return false;
      free += ENTRY_BYTES + cellLength(view, slot);
    }
    return free >= cell + ENTRY_BYTES;
  }

  /** Inserts a row in the place of the rows [from, to), of which there is one at least. */
  // oxlint-disable-next-line eslint/max-params -- an object for them is what this path avoids
  #insertInstead(from: number, to: number, slot: number, value: RowValue): true {
    const writer = this.#writer;
    const { view, probe } = this.#descent;
    this.#beginRow(value);
    if (to > from + 1) this.#removal.writeRemove(this.#leaf, from + 1, to - from - 1);
    writeRowReplace(writer.ops, view, { gone: from, slot }, { probe, value });
    writer.apply(this.#leaf.frame);
    writer.end();
    this.#tree.changeVersion++;
    return true;
  }

  /** Inserts a row in the same mini-transaction in which what can go from the full leaf goes. */
  #insertFor(slots: readonly number[], slot: number, value: RowValue): true {
    const writer = this.#writer;
    const { view, probe } = this.#descent;
    const at = slot - slots.filter((gone) => gone < slot).length;
    this.#beginRow(value);
    for (let last = slots.length; last > 0;) {
      let first = last - 1; // slots side by side go as one
      while (first > 0 && slots[first - 1] === slots[first]! - 1) first--;
      this.#removal.writeRemove(this.#leaf, slots[first]!, last - first);
      last = first;
    }
    writeRowInsert(writer.ops, view, at, { probe, value });
    writer.apply(this.#leaf.frame);
    writer.end();
    this.#tree.changeVersion++;
    return true;
  }

  /** Removes what can go from a full leaf; if that is not enough, the next step splits it. */
  #makeRoom(slots: readonly number[], wanted: number): false {
    if (!this.#hasVacuumed) {
      const hasAny = slots.length > 0;
      this.#hasVacuumed = !hasAny || this.#removal.remove(this.#leaf, slots, UPKEEP);
      if (hasAny && freeBytes(this.#descent.view) >= wanted) return false;
    }
    this.#split.begin(this.#descent.probe, 0, this.#run.length === RUN_ROWS);
    this.#detour = "split";
    return false;
  }

  #mergeIfUnderfull(): boolean {
    if (!isUnderfull(this.#descent.view) || this.#descent.isRoot(0)) return true;
    this.#merge.begin(this.#descent.probe, 0);
    this.#detour = "merge";
    return false;
  }
}

/** So many rows make a run, if each passes at most one older row. */
const RUN_ROWS = 8;
const RUN_STEP_MAX = 2;
const NOT_FOUND_YET = -2;
const NO_SLOTS: readonly number[] = [];
/** What nobody can need is not brought back. */
const UPKEEP = { undo: "none", freesValues: true } as const;
