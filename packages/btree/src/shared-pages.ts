import { assert } from "@kvs/env/internal";
import {
  type Extent,
  type Frame,
  NO_PAGE,
  PAGE_LEAF,
  type PageId,
  PageMiss,
  PageView,
  pageIdOf,
  pageType,
} from "@kvs/pager/internal";
import { damagedValue } from "./btree-error.ts";
import { PageEditor } from "./page-editor.ts";
import { writeRemove } from "./page-op.ts";
import { type PageWriter } from "./page-writer.ts";
import { Probe } from "./probe.ts";
import { writeRowInsert } from "./row.ts";
import { entryCount, entryWord, freeBytes, treeIdOf } from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import {
  HALF_PIECE_BYTES,
  PIECE_OVERHEAD_BYTES,
  THIRD_PIECE_BYTES,
  type PiecePlace,
  type ValueTail,
} from "./value-tail.ts";

/** The `treeId` of shared pages. No tree has it, so a descent that strays into one notices. */
const SHARED_TREE_ID = 0;
/** Pages with room that are remembered, for each of the two lengths. Compaction finds the others. */
const ROOMY_PAGES_MAX = 2048;

/**
 * Adds pieces of values (value-tail.ts) to shared pages, and removes them. A shared page has the layout of a leaf that
 * belongs to no tree. Each piece is a row with a key of one byte, so the ordinary page ops log and redo it.
 *
 * 1. Each piece is named by exactly one row. A piece is added, moved and removed in the mini-transaction that changes that
 *    row, so a crash or an undo cannot separate them. That row may be an orphan list.
 * 2. A shared page has at least one piece. It is freed with its last one.
 * 3. All pieces of a page belong to one tree.
 * 4. `TreeState.roomyPages` names only shared pages that are in use, with at least the room that it says. Only this class
 *    adds and removes pieces, and it updates the list in the same step.
 *
 * Each `reserve…` and `needPiece` belongs to the gather phase, and `add` and `remove` to the mutation that follows.
 */
export class SharedPages {
  /** The page and the key that the latest reservation picked. */
  page: PageId = NO_PAGE;
  pieceId = 0;
  readonly #tree: TreeState;
  readonly #writer: PageWriter;
  readonly #target = new PageView();
  /** `undefined` if the reserved page is new. */
  #targetFrame: Frame | undefined = undefined;
  readonly #source = new PageView();
  #sourceFrame: Frame = 0;
  #sourceSlots: readonly number[] = [];
  readonly #key: Uint8Array = new Uint8Array(1);
  readonly #probe = new Probe();
  #editor: PageEditor | undefined = undefined;

  constructor(tree: TreeState, writer: PageWriter) {
    this.#tree = tree;
    this.#writer = writer;
  }

  get roomyPages(): RoomyPages {
    return (this.#tree.roomyPages ??= new RoomyPages());
  }

  /**
   * Picks a cached page with room for a piece, or else a new page. A page that has left the cache is forgotten, so that
   * a write neither waits for it nor fails if it is damaged.
   *
   * @throws as `PageWriter.allocate`.
   */
  reserve(pieceBytes: number): void {
    const { roomyPages } = this;
    for (let page = roomyPages.latest(pieceBytes); page !== undefined;) {
      try {
        return this.reserveIn(page, pieceBytes);
      } catch (error) {
        if (!(error instanceof PageMiss)) throw error;
      }
      roomyPages.forget(page);
      page = roomyPages.latest(pieceBytes);
    }
    this.reserveNew(this.#writer.allocate());
  }

  /** Picks a page of `roomyPages`. @throws {PageMiss} */
  reserveIn(page: PageId, pieceBytes: number): void {
    const target = this.#target;
    this.#targetFrame = this.#writer.need(page, target);
    assert(isSharedPage(target), "a page with room for a piece is a shared page");
    assert(freeBytes(target) >= pieceBytes + PIECE_OVERHEAD_BYTES, "a roomy page has room");
    // The lowest free key is also the piece's slot.
    let pieceId = 0;
    while (pieceId < entryCount(target) && pieceIdAt(target, pieceId) === pieceId) pieceId++;
    assert(pieceId <= 0xff, "the key of a piece fits a byte");
    this.page = page;
    this.pieceId = pieceId;
  }

  /** Picks a page that the caller has allocated in this attempt. */
  reserveNew(page: PageId): void {
    this.#targetFrame = undefined;
    this.page = page;
    this.pieceId = 0;
  }

  /** Writes a piece into the reserved place. */
  add(piece: Uint8Array): void {
    const writer = this.#writer;
    const frame = this.#targetFrame ?? this.#create();
    this.#key[0] = this.pieceId;
    const probe = this.#probe.set(this.#key, 1, 0);
    const value = { flags: 0, bytes: piece, from: 0, to: piece.length, piece: undefined };
    writeRowInsert(writer.ops, this.#target, this.pieceId, { probe, value });
    writer.apply(frame);
    this.roomyPages.note(this.page, freeBytes(this.#target));
  }

  /**
   * Finds the piece that `remove` will remove.
   *
   * @returns Its page, valid in this attempt, and its slot there.
   * @throws {PageMiss}; {KvsError} `BTREE_DAMAGED_VALUE`.
   */
  needPiece(tail: ValueTail): { readonly view: PageView; readonly slot: number } {
    this.needPieces(tail.page, [tail.pieceId]);
    return { view: this.#source, slot: this.#sourceSlots[0]! };
  }

  /** As `needPiece`, for several pieces of one page. Their ids must ascend. */
  needPieces(page: PageId, pieceIds: readonly number[]): void {
    this.#sourceFrame = this.#writer.need(page, this.#source);
    this.#sourceSlots = pieceIds.map((pieceId) => requirePiece(this.#source, { page, pieceId }));
  }

  /** The pieces' page, if they are its last. The caller must free it in the mini-transaction of `remove`. */
  get freedPage(): Extent<PageId> | undefined {
    const hasOthers = entryCount(this.#source) > this.#sourceSlots.length;
    return hasOthers ? undefined : { first: pageIdOf(this.#source), count: 1 };
  }

  /** Removes the pieces that `needPiece` or `needPieces` found. */
  remove(): void {
    const writer = this.#writer;
    const page = pageIdOf(this.#source);
    if (this.freedPage !== undefined) return this.roomyPages.forget(page);
    for (const slot of this.#sourceSlots.toReversed()) {
      writeRemove(writer.ops, page, slot);
      writer.apply(this.#sourceFrame);
    }
    this.roomyPages.note(page, freeBytes(this.#source));
  }

  #create(): Frame {
    const id = this.page;
    const frame = this.#writer.create(id, this.#target);
    const shape = { id, level: 0, treeId: SHARED_TREE_ID, next: NO_PAGE, firstChild: NO_PAGE };
    (this.#editor ??= new PageEditor()).format(this.#target, shape, NO_PREFIX);
    return frame;
  }
}

/**
 * The shared pages of one tree that are known to have free space. This list is kept only in memory,
 * and is empty after a restart.
 */
export class RoomyPages {
  /** Pages with room for a third but not for a half, and those with room for a half. The latest is last. */
  readonly #thirds: PageId[] = [];
  readonly #halves: PageId[] = [];
  /** Which of the two lists has a page. */
  readonly #lists = new Map<PageId, PageId[]>();

  /** Records the number of free bytes in a page. */
  note(page: PageId, free: number): void {
    this.forget(page);
    if (!hasRoomFor(free, THIRD_PIECE_BYTES)) return;
    const pages = hasRoomFor(free, HALF_PIECE_BYTES) ? this.#halves : this.#thirds;
    if (pages.length === ROOMY_PAGES_MAX) {
      for (const oldest of pages.splice(0, ROOMY_PAGES_MAX / 2)) this.#lists.delete(oldest);
    }
    pages.push(page);
    this.#lists.set(page, pages);
  }

  forget(page: PageId): void {
    const pages = this.#lists.get(page);
    if (pages === undefined) return;
    pages.splice(pages.lastIndexOf(page), 1);
    this.#lists.delete(page);
  }

  /**
   * Returns the page that most recently had room for a piece of this size. That page is the most
   * likely to be cached and already dirty.
   */
  latest(pieceBytes: number): PageId | undefined {
    const third = pieceBytes <= THIRD_PIECE_BYTES ? this.#thirds.at(-1) : undefined;
    return third ?? this.#halves.at(-1);
  }

  hasRoom(page: PageId, pieceBytes: number): boolean {
    const pages = this.#lists.get(page);
    return pages === this.#halves || (pages === this.#thirds && pieceBytes <= THIRD_PIECE_BYTES);
  }
}

/** Whether so many free bytes count as room for a piece. A piece counts as a whole third or half. */
export function hasRoomFor(free: number, pieceBytes: number): boolean {
  const counted = pieceBytes <= THIRD_PIECE_BYTES ? THIRD_PIECE_BYTES : HALF_PIECE_BYTES;
  return free >= counted + PIECE_OVERHEAD_BYTES;
}

export function isSharedPage(page: PageView): boolean {
  return pageType(page) === PAGE_LEAF && treeIdOf(page) === SHARED_TREE_ID;
}

/** The slot of a piece; -1 if the page is not shared, or has no such piece. */
export function findPiece(page: PageView, pieceId: number): number {
  if (!isSharedPage(page)) return -1;
  let slot = Math.min(pieceId, entryCount(page) - 1);
  while (slot >= 0 && pieceIdAt(page, slot) !== pieceId) slot--;
  return slot;
}

/** The slot of a tail's piece in its page. @throws {KvsError} `BTREE_DAMAGED_VALUE` if it is not there. */
export function requirePiece(page: PageView, tail: PiecePlace): number {
  const slot = findPiece(page, tail.pieceId);
  if (slot >= 0) return slot;
  throw damagedValue(`page ${tail.page} has no piece ${tail.pieceId}`, { page: tail.page });
}

function pieceIdAt(page: PageView, slot: number): number {
  return page.u32[entryWord(page, slot)]! >>> 24;
}

const NO_PREFIX = new Uint8Array(0);
