import { ByteWriter } from "@kvs/codec";
import { assert } from "@kvs/env/internal";
import {
  type Extent,
  type Frame,
  NO_PAGE,
  PAGE_HEADER_BYTES,
  PAGE_OVERFLOW,
  type PageId,
  PageView,
  pageType,
} from "@kvs/pager/internal";
import { damagedValue } from "./btree-error.ts";
import { Descent } from "./descent.ts";
import {
  OVERFLOW_PAGE_BYTES,
  type OverflowValue,
  overflowAt,
  pieceLengthOf,
  planPiece,
  writeOverflow,
} from "./overflow-value.ts";
import { type PageReader } from "./page-writer.ts";
import { NEWEST_VERSION, type Probe } from "./probe.ts";
import { writeRowReplace } from "./row.ts";
import { lowerBound } from "./search.ts";
import { SharedPages, hasRoomFor } from "./shared-pages.ts";
import {
  INFO_OVERFLOW,
  TREE_KEY_BYTES_MAX,
  cellValueAt,
  cellValueLength,
  copyKey,
  entryCount,
  freeBytes,
  leafVersion,
} from "./tree-page.ts";
import { TreeSplit } from "./tree-split.ts";
import { type TreeState } from "./tree-state.ts";
import { type PlacingWriter, isLiveLongValue, valueMovesOf } from "./value-move.ts";
import { THIRD_PIECE_BYTES, type ValueTail } from "./value-tail.ts";

/**
 * Walks over the rows of a tree and moves the tails of their values (value-tail.ts). Use it only on data of format 24 or
 * later, and use each object for one walk, with either `pack` or `moveBelow`.
 *
 * Each step is at most one mini-transaction, which writes the tail to its new place, names that place in the row, and
 * frees the old one. So a crash at any moment leaves a whole value, and a later walk finishes the job. The value's bytes,
 * checksum and version stay the same. A reader that waits for a page of the value meanwhile must be a `MovableValue`.
 */
export class TailMove {
  readonly #tree: TreeState;
  readonly #writer: PlacingWriter;
  readonly #descent: Descent;
  readonly #split: TreeSplit;
  readonly #shared: SharedPages;
  readonly #lastPage = new PageView();
  readonly #key: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  readonly #descriptor = new ByteWriter();
  /** The pages that are being filled, with pieces of up to a third and with longer ones. */
  readonly #targets: [third: PageId, half: PageId] = [NO_PAGE, NO_PAGE];
  #leafFrame: Frame = 0;

  /** Begins at the tree's first row. The tree may be read and changed between two steps. */
  constructor(tree: TreeState, pages: PageReader, writer: PlacingWriter) {
    this.#tree = tree;
    this.#writer = writer;
    this.#descent = new Descent(tree, pages);
    this.#split = new TreeSplit(tree, pages, writer);
    this.#shared = new SharedPages(tree, writer);
    this.#descent.probe.set(this.#key, 0, NEWEST_VERSION);
    this.#descent.restart();
  }

  /** The position at which the next step begins. */
  get place(): Probe {
    return this.#descent.probe;
  }

  /**
   * Takes the next tail out of a page of its own, or out of a shared page that is not full.
   *
   * @returns Whether the tree is done.
   * @throws {PageMiss} before anything changed; call again. {KvsError} `BTREE_DAMAGED_VALUE`, `DISK_FULL`.
   */
  pack(): boolean {
    return this.#step((slot, value) =>
      value.tail === undefined ? this.#convert(slot, value) : this.#gather(slot, value, value.tail),
    );
  }

  /** As `pack`, but moves the next piece that lies at or beyond page `end` to a page before it. */
  moveBelow(end: number): boolean {
    return this.#step((slot, value) => {
      const { tail } = value;
      return tail !== undefined && tail.page >= end && this.#evacuate(slot, value, tail, end);
    });
  }

  /** Visits the long values of one leaf, until a visit has changed something. */
  #step(visit: (slot: number, value: OverflowValue) => boolean): boolean {
    const descent = this.#descent;
    const { view, high, probe } = descent;
    descent.reachWithFences(0);
    this.#leafFrame = this.#writer.need(descent.pageAt(0), view);
    for (let slot = lowerBound(view, probe); slot < entryCount(view); slot++) {
      if (!isLiveLongValue(view, slot)) continue;
      // After a page miss or a change, the walk continues at this row.
      probe.set(this.#key, copyKey(view, slot, this.#key), leafVersion(view, slot));
      if (visit(slot, overflowAt(view, slot))) return false;
    }
    if (!high.isFinite) return true;
    this.#key.set(high.bytes.subarray(0, high.length));
    probe.set(this.#key, high.length, high.version);
    descent.restart();
    return false;
  }

  /** Turns the last page of a value into a tail, if a new value of that length would have one. */
  #convert(slot: number, value: OverflowValue): boolean {
    const writer = this.#writer;
    const shared = this.#shared;
    const { view, probe } = this.#descent;
    const pieceBytes = planPiece(probe.length, value.length);
    if (pieceBytes === undefined || value.listedRuns > 0) return false;
    const { runs, last } = withoutLastPage(value.runs);
    const tailBytes = this.#readLastPage(last.first, value.length % OVERFLOW_PAGE_BYTES);
    const inline = tailBytes.subarray(0, tailBytes.length - pieceBytes);
    const unplaced = { ...value, runs, tail: { inline, page: NO_PAGE, pieceId: 0 } };
    if (freeBytes(view) + cellValueLength(view, slot) < this.#encode(unplaced).length) {
      this.#split.begin(probe, 0);
      this.#split.step();
      return true;
    }
    writer.needBits(last);
    if (pieceBytes > 0) shared.reserve(pieceBytes);

    writer.begin("none");
    if (pieceBytes > 0) shared.add(tailBytes.subarray(inline.length));
    writer.free(last);
    this.#endWith(slot, pieceBytes > 0 ? this.#placed(unplaced, inline) : unplaced);
    return true;
  }

  #readLastPage(id: PageId, length: number): Uint8Array {
    const page = this.#lastPage;
    this.#writer.need(id, page);
    if (pageType(page) !== PAGE_OVERFLOW) {
      throw damagedValue(`page ${id} has the wrong type`, { page: id });
    }
    const from = page.base + PAGE_HEADER_BYTES;
    return page.u8.subarray(from, from + length);
  }

  /** Moves a piece from a page with room to the page that is being filled. If there is none, its own page is filled next. */
  #gather(slot: number, value: OverflowValue, tail: ValueTail): boolean {
    if (tail.page === NO_PAGE) return false;
    const shared = this.#shared;
    const pieceBytes = pieceLengthOf(value);
    const free = freeBytes(shared.needPiece(tail).view);
    if (!hasRoomFor(free, pieceBytes)) return false;
    const target = this.#targetFor(pieceBytes);
    if (target === undefined || target === tail.page) {
      shared.roomyPages.note(tail.page, free);
      this.#targets[targetIndexOf(pieceBytes)] = tail.page;
      return false;
    }
    shared.reserveIn(target, pieceBytes);
    this.#move(slot, value, tail);
    return true;
  }

  // oxlint-disable-next-line eslint/max-params -- a row, and the bound of the walk
  #evacuate(slot: number, value: OverflowValue, tail: ValueTail, end: number): boolean {
    const pieceBytes = pieceLengthOf(value);
    const target = this.#targetFor(pieceBytes);
    if (target !== undefined && target < end) this.#shared.reserveIn(target, pieceBytes);
    else {
      const { first, count } = this.#writer.findFree(1, end);
      if (count === 0) return false;
      this.#writer.allocateAt({ first: first as PageId, count: 1 });
      this.#shared.reserveNew(first as PageId);
    }
    this.#move(slot, value, tail);
    return true;
  }

  /** The page that is being filled with such pieces, unless it is full or was freed since the last step. */
  #targetFor(pieceBytes: number): PageId | undefined {
    const target = this.#targets[targetIndexOf(pieceBytes)];
    return this.#shared.roomyPages.hasRoom(target, pieceBytes) ? target : undefined;
  }

  /** Moves a piece to the place that was reserved for it. */
  #move(slot: number, value: OverflowValue, tail: ValueTail): void {
    const writer = this.#writer;
    const shared = this.#shared;
    assert(shared.page !== tail.page, "a piece moves to another page");
    const source = shared.needPiece(tail);
    const from = cellValueAt(source.view, source.slot);
    const length = cellValueLength(source.view, source.slot);
    if (length !== pieceLengthOf(value))
      throw damagedValue("one of its pieces has the wrong length");
    const { freedPage } = shared;
    if (freedPage !== undefined) writer.needBits(freedPage);

    writer.begin("none");
    shared.add(source.view.u8.subarray(from, from + length));
    shared.remove();
    if (freedPage !== undefined) writer.free(freedPage);
    this.#targets[targetIndexOf(length)] = shared.page;
    this.#endWith(slot, this.#placed(value, tail.inline));
  }

  /** The value with its piece in the reserved place. */
  #placed(value: OverflowValue, inline: Uint8Array): OverflowValue {
    const { page, pieceId } = this.#shared;
    return { ...value, tail: { inline, page, pieceId } };
  }

  #encode(value: OverflowValue): Uint8Array {
    this.#descriptor.reset();
    writeOverflow(this.#descriptor, value);
    return this.#descriptor.view();
  }

  /** Gives the row its new descriptor, and ends the mini-transaction. */
  #endWith(slot: number, value: OverflowValue): void {
    const writer = this.#writer;
    const { view, probe } = this.#descent;
    const bytes = this.#encode(value);
    const row = { probe, value: { flags: INFO_OVERFLOW, bytes, from: 0, to: bytes.length } };
    writeRowReplace(writer.ops, view, { gone: slot, slot }, row);
    writer.apply(this.#leafFrame);
    this.#tree.valueMoveCount = valueMovesOf(this.#tree) + 1;
    writer.end();
    this.#tree.changeVersion++;
  }
}

function targetIndexOf(pieceBytes: number): 0 | 1 {
  return pieceBytes <= THIRD_PIECE_BYTES ? 0 : 1;
}

function withoutLastPage(extents: readonly Extent<PageId>[]): {
  readonly runs: readonly Extent<PageId>[];
  readonly last: Extent<PageId>;
} {
  const { first, count } = extents.at(-1)!;
  const runs = extents.slice(0, -1);
  if (count > 1) runs.push({ first, count: count - 1 });
  return { runs, last: { first: (first + count - 1) as PageId, count: 1 } };
}
