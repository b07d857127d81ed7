import { ByteWriter } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import {
  type Frame,
  NO_PAGE,
  type PageId,
  type PageView,
  type Extent,
  bitmapPageOf,
  pageIdOf,
} from "@kvs/pager/internal";
import { RunList } from "./overflow-reader.ts";
import {
  type OverflowValue,
  bytesInPages,
  listBytes,
  overflowAt,
  viewOverflow,
  writeOverflow,
} from "./overflow-value.ts";
import { writeRemove } from "./page-op.ts";
import { type PageReader, type PageWriter, type UndoKind } from "./page-writer.ts";
import { Probe } from "./probe.ts";
import { writeRowInsert } from "./row.ts";
import { SharedPages } from "./shared-pages.ts";
import {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  TREE_KEY_BYTES_MAX,
  cellValueAt,
  cellValueLength,
  copyKey,
  entryInfo,
  leafVersion,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import { hasSameKey } from "./vacuum.ts";
import { type ValueTail } from "./value-tail.ts";

const NO_SLOT = -1;

/** A leaf in its frame. */
export interface LeafPlace {
  readonly frame: Frame;
  readonly view: PageView;
}

/** How rows are removed. */
export interface RemovalOptions {
  readonly undo: UndoKind;
  /** Whether the pages of long values are given back with their rows. Pieces in shared pages always are. */
  readonly freesValues: boolean;
}

/** What one mini-transaction removes: rows by descending slot, pages, and perhaps the piece that `needPiece` found. */
interface Choice {
  readonly chosen: number[];
  readonly extents: Extent<PageId>[];
  hasPiece: boolean;
}

/**
 * Removes rows from a leaf, with the pages of their values.
 *
 * A mini-transaction changes one bitmap page at most, so that four frames are enough. A value whose
 * pages lie under several, or are listed in pages of their own, goes in steps: the row is marked with
 * tombstone and overflow together, and counts in `freedRuns` what is gone. Whenever the steps stop,
 * the row still names exactly the pages that it owns, and the next removal goes on there. Nobody
 * reads the row meanwhile: only what no reader can need is removed.
 *
 * For the same reason a mini-transaction removes one piece from a shared page at most. A value that goes
 * in steps loses its tail first.
 */
export class RowRemoval {
  readonly #tree: TreeState;
  readonly #pages: PageReader;
  readonly #writer: PageWriter;
  readonly #shared: SharedPages;
  readonly #probe = new Probe();
  readonly #key: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  readonly #descriptor = new ByteWriter();
  /** The list of pages that is being read. */
  #list: { readonly firstPage: PageId; readonly extents: RunList } | undefined = undefined;

  constructor(tree: TreeState, pages: PageReader, writer: PageWriter) {
    this.#tree = tree;
    this.#pages = pages;
    this.#writer = writer;
    this.#shared = new SharedPages(tree, writer);
  }

  /** Forgets what an operation before had begun to read. */
  begin(): void {
    this.#list = undefined;
  }

  /**
   * Removes rows, as far as one mini-transaction can.
   *
   * @param slots Ascending, not empty.
   * @returns Whether all are gone. If not: find them again, and call again.
   * @throws {PageMiss} before anything changed; call again.
   */
  remove(leaf: LeafPlace, slots: readonly number[], options: RemovalOptions): boolean {
    const { chosen, extents, hasPiece } = this.#choose(leaf.view, slots, options.freesValues);
    if (chosen.length === 0) {
      this.freePart(leaf, slots.at(-1)!);
      return false;
    }
    this.needBits(extents);
    this.#writer.begin(options.undo);
    for (const slot of chosen) this.writeRemove(leaf, slot, 1);
    if (hasPiece) this.#shared.remove();
    this.endWith(extents);
    return chosen.length === slots.length;
  }

  /** Picks the rows that one mini-transaction can remove. It picks none if the last row has to go in steps. */
  #choose(leaf: PageView, slots: readonly number[], freesValues: boolean): Choice {
    const choice: Choice = { chosen: [], extents: [], hasPiece: false };
    let kept = NO_SLOT;
    // From the end, for a row hides the older versions of its key: it goes after them, or with them.
    for (let at = slots.length - 1; at >= 0; at--) {
      const slot = slots[at]!;
      const hidesKept = slot + 1 === kept && hasSameKey(leaf, slot, kept);
      const value = longValueAt(leaf, slot);
      const hasPiece = sharedTailOf(value) !== undefined;
      if (hasPiece && choice.hasPiece) break;
      if (!hidesKept && this.#collect(value, freesValues, choice.extents)) {
        choice.chosen.push(slot);
        choice.hasPiece ||= hasPiece;
      } else if (hasPiece || choice.chosen.length === 0) break;
      else kept = slot;
    }
    return choice;
  }

  /** Whether the pages of the row's value, added to `extents`, can be given back at once. */
  canFree(leaf: LeafPlace, slot: number, extents: Extent<PageId>[]): boolean {
    const value = longValueAt(leaf.view, slot);
    // The caller may need its frames for a piece of its own.
    return sharedTailOf(value) === undefined && this.#collect(value, true, extents);
  }

  /** Adds the pages that go with a row, unless that would take another bitmap page, or a list. */
  #collect(
    value: OverflowValue | undefined,
    freesPages: boolean,
    extents: Extent<PageId>[],
  ): boolean {
    if (value === undefined) return true;
    if (freesPages && value.listedRuns > 0) return false;
    const owned = freesPages ? value.runs.slice(value.freedRuns) : [];
    const ownsAny = value.freedRuns < value.runs.length || value.tail !== undefined;
    assert(!freesPages || ownsAny, "a row whose pages are all gone is gone itself");
    const sharedPage = this.#needPiece(value);
    if (sharedPage !== undefined) owned.push(sharedPage);
    if (owned.length === 0) return true;
    const bitmap = bitmapPageOf((extents[0] ?? owned[0]!).first);
    if (owned.some((extent) => bitmapPageOf(extent.first) !== bitmap)) return false;
    extents.push(...owned);
    return true;
  }

  /** Finds the value's piece, if it has one. Returns the shared page if that goes with the piece. */
  #needPiece(value: OverflowValue): Extent<PageId> | undefined {
    const tail = sharedTailOf(value);
    if (tail === undefined) return undefined;
    this.#shared.needPiece(tail);
    return this.#shared.freedPage;
  }

  /** Gathers what `endWith` these extents takes; they lie under one bitmap page. */
  needBits(extents: readonly Extent<PageId>[]): void {
    for (const extent of extents) this.#writer.needBits(extent);
  }

  /** Gives the extents back and ends the mini-transaction. */
  endWith(extents: readonly Extent<PageId>[]): void {
    for (const extent of extents) this.#writer.free(extent);
    this.#writer.end();
    this.#tree.changeVersion++;
  }

  writeRemove(leaf: LeafPlace, slot: number, count: number): void {
    const { ops } = this.#writer;
    writeRemove(ops, pageIdOf(leaf.view), slot, count);
    this.#writer.apply(leaf.frame);
  }

  /** Gives back the next pages of a row's value that lie under one bitmap page, and notes it. */
  freePart(leaf: LeafPlace, slot: number): void {
    const value = overflowAt(leaf.view, slot);
    if (value.tail !== undefined) return this.#freeTail(leaf, slot, value);
    const extents = this.#extentsOf(value);
    const freed = stretchOf(extents, value.freedRuns);
    const freedRuns = value.freedRuns + freed.length;
    this.needBits(freed);
    this.#list = undefined;

    this.#writer.begin("none"); // taking it back would bring up a row that nobody can need
    const hasMore = freedRuns < extents.length;
    this.#rewrite(leaf, slot, hasMore ? { ...value, freedRuns } : asListAlone(value));
    this.endWith(freed);
  }

  #freeTail(leaf: LeafPlace, slot: number, value: OverflowValue): void {
    const sharedPage = this.#needPiece(value);
    const freed = sharedPage === undefined ? [] : [sharedPage];
    this.needBits(freed);

    this.#writer.begin("none");
    const pages = { ...value, length: bytesInPages(value), plainLength: 0, tail: undefined };
    this.#rewrite(leaf, slot, value.runs.length === 0 ? undefined : pages);
    if (sharedTailOf(value) !== undefined) this.#shared.remove();
    this.endWith(freed);
  }

  #extentsOf(value: OverflowValue): readonly Extent<PageId>[] {
    const firstPage = value.runs[0]!.first;
    if (this.#list?.firstPage !== firstPage) {
      this.#list = { firstPage, extents: new RunList(this.#pages, value) };
    }
    return this.#list.extents.read();
  }

  /** Marks the row as one that is being removed. Without a `value` it becomes a plain tombstone. */
  #rewrite(leaf: LeafPlace, slot: number, value: OverflowValue | undefined): void {
    const length = copyKey(leaf.view, slot, this.#key);
    this.#probe.set(this.#key, length, leafVersion(leaf.view, slot));
    this.#descriptor.reset();
    if (value !== undefined) writeOverflow(this.#descriptor, value);
    const bytes = this.#descriptor.view();
    const flags = value === undefined ? INFO_TOMBSTONE : INFO_TOMBSTONE | INFO_OVERFLOW;
    const row = { probe: this.#probe, value: { flags, bytes, from: 0, to: bytes.length } };
    this.writeRemove(leaf, slot, 1);
    writeRowInsert(this.#writer.ops, leaf.view, slot, row);
    this.#writer.apply(leaf.frame);
  }
}

function longValueAt(page: PageView, slot: number): OverflowValue | undefined {
  if ((entryInfo(page, slot) & INFO_OVERFLOW) === 0) return undefined;
  const from = cellValueAt(page, slot);
  return viewOverflow(page.u8, from, from + cellValueLength(page, slot));
}

/** The value's tail, if part of it lies in a shared page. */
function sharedTailOf(value: OverflowValue | undefined): ValueTail | undefined {
  return value?.tail?.page === NO_PAGE ? undefined : value?.tail;
}

/** The extents from `from` on that lie under the same bitmap page. */
function stretchOf(extents: readonly Extent<PageId>[], from: number): readonly Extent<PageId>[] {
  const first = extents[from];
  assert(first !== undefined, "there are pages left to give back");
  const bitmap = bitmapPageOf(first.first);
  let to = from + 1;
  while (to < extents.length && bitmapPageOf(extents[to]!.first) === bitmap) to++;
  return extents.slice(from, to);
}

/** The value's pages are gone: the pages of its list are left, as if they were the value. */
function asListAlone(value: OverflowValue): OverflowValue {
  assert(value.listedRuns > 0, "the last of a value's own pages go with its row");
  const length = listBytes(value.listedRuns);
  return { length, plainLength: 0, checksum: 0, runs: value.runs, listedRuns: 0, freedRuns: 0 };
}
