import { ByteWriter } from "@kvs/codec";
import { type Extent, type Frame, type PageId, PageView, pageIdOf } from "@kvs/pager/internal";
import { Descent } from "./descent.ts";
import { type ValuePacking } from "./overflow-packing.ts";
import { OverflowReader } from "./overflow-reader.ts";
import {
  DIRECT_EXTENTS_MAX,
  type OverflowValue,
  canJoin,
  overflowAt,
  writeOverflow,
} from "./overflow-value.ts";
import { writeRemove } from "./page-op.ts";
import { type PageReader, type PageWriter } from "./page-writer.ts";
import { NEWEST_VERSION, type Probe } from "./probe.ts";
import { RowFinder } from "./row-finder.ts";
import { writeRowInsert } from "./row.ts";
import { lowerBound } from "./search.ts";
import {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  TREE_KEY_BYTES_MAX,
  cellValueLength,
  copyKey,
  entryCount,
  entryInfo,
  freeBytes,
  leafVersion,
} from "./tree-page.ts";
import { TreeSplit } from "./tree-split.ts";
import { type TreeState } from "./tree-state.ts";
import { type UpcomingPages } from "./upcoming-pages.ts";
import { writePageAs } from "./write-page-as.ts";

/** Pages moved by one step. It needs twice as many frames, and three more for the leaf and two bitmap pages. */
const STEP_PAGES = 4;

/** A writer that lets its caller choose free pages. */
export interface PlacingWriter extends PageWriter {
  /**
   * Returns the first extent of `count` free pages before page `end`. If there is none, it returns
   * the longest shorter extent, which may be empty. It does not allocate the pages.
   */
  findFree(count: number, end: number): Extent;
  isFree(id: PageId): boolean;
  /** Reserves exactly these free pages, in the same way as `allocateRun`. */
  allocateAt(extent: Extent<PageId>): void;
}

/** One step: the first pages of an extent of a value go to `target`. */
interface Move {
  readonly source: Extent<PageId>;
  readonly target: Extent<PageId>;
  /** The value afterwards. */
  readonly value: OverflowValue;
}

/**
 * Internal to KVS.
 * Moves the pages of a tree's long values toward the start of the file, so that the end of the file
 * becomes free.
 *
 * Each step is one mini-transaction that copies a few pages, points the row at the copies, and
 * frees the originals. A crash therefore always leaves a complete value. The row keeps its key and
 * version. A reader that may wait for a page of the value meanwhile must use {@link MovableValue}.
 *
 * A value is not moved if it has, or would get, more extents than fit in its cell.
 */
export class ValueMove {
  /** The number of pages moved so far. */
  pageCount = 0;
  readonly #tree: TreeState;
  readonly #writer: PlacingWriter;
  readonly #descent: Descent;
  readonly #split: TreeSplit;
  readonly #sources = Array.from({ length: STEP_PAGES }, () => new PageView());
  readonly #target = new PageView();
  readonly #key: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  readonly #descriptor = new ByteWriter();

  /**
   * Creates a move that starts at the tree's first row. The tree may be read and changed between
   * two steps.
   */
  constructor(tree: TreeState, pages: PageReader, writer: PlacingWriter) {
    this.#tree = tree;
    this.#writer = writer;
    this.#descent = new Descent(tree, pages);
    this.#split = new TreeSplit(tree, pages, writer);
    this.#aim(0, NEWEST_VERSION);
  }

  /** The position at which the next step begins. */
  get place(): Probe {
    return this.#descent.probe;
  }

  /**
   * Moves some pages of the next value that extends beyond page `end`, or advances to the next
   * leaf.
   *
   * @returns Whether the whole tree has been processed.
   * @throws {PageMiss} Before anything has changed. Load the page and call again.
   */
  step(end: number): boolean {
    const descent = this.#descent;
    const { view, high } = descent;
    descent.reachWithFences(0);
    const frame = this.#writer.need(descent.pageAt(0), view);
    for (let slot = lowerBound(view, descent.probe); slot < entryCount(view); slot++) {
      const move = isLiveLongValue(view, slot)
        ? this.#choose(overflowAt(view, slot), end)
        : undefined;
      if (move === undefined) continue;
      descent.probe.set(this.#key, copyKey(view, slot, this.#key), leafVersion(view, slot));
      this.#move(frame, slot, move);
      return false;
    }
    if (!high.isFinite) return true;
    this.#key.set(high.bytes.subarray(0, high.length));
    this.#aim(high.length, high.version);
    return false;
  }

  #aim(keyBytes: number, version: number): void {
    this.#descent.probe.set(this.#key, keyBytes, version);
    this.#descent.restart();
  }

  #choose(value: OverflowValue, end: number): Move | undefined {
    const at = value.runs.findIndex(({ first, count }) => first + count > end);
    if (at < 0 || value.listedRuns > 0) return undefined;
    const [before, run] = [value.runs[at - 1], value.runs[at]!];
    const target = this.#behind(before, run.count, end) ?? this.#elsewhere(value, run.count, end);
    if (target === undefined) return undefined;
    const { count } = target;
    const runs = value.runs.slice(0, at);
    if (before !== undefined && canJoin(before, target)) {
      runs[at - 1] = { first: before.first, count: before.count + count };
    } else runs.push(target);
    if (count < run.count)
      runs.push({ first: (run.first + count) as PageId, count: run.count - count });
    runs.push(...value.runs.slice(at + 1));
    if (runs.length > DIRECT_EXTENTS_MAX) return undefined;
    return { source: { first: run.first, count }, target, value: { ...value, runs } };
  }

  /** Free pages directly behind the extent that was moved last, so that a value stays in one piece. */
  #behind(
    before: Extent<PageId> | undefined,
    pages: number,
    end: number,
  ): Extent<PageId> | undefined {
    if (before === undefined) return undefined;
    const first = (before.first + before.count) as PageId;
    let count = 0;
    const countMax = Math.min(pages, STEP_PAGES, end - first);
    for (; count < countMax; count++) {
      const next = { first: (first + count) as PageId, count: 1 };
      if (
        !this.#writer.isFree(next.first) ||
        !canJoin({ ...before, count: before.count + count }, next)
      )
        break;
    }
    return count === 0 ? undefined : { first, count };
  }

  #elsewhere({ runs }: OverflowValue, pages: number, end: number): Extent<PageId> | undefined {
    const { first, count } = this.#writer.findFree(pages, end);
    // A value that is cut up and still cannot leave the tail would only be slower to read.
    if (count * (DIRECT_EXTENTS_MAX - runs.length + 1) < pages) return undefined;
    return { first: first as PageId, count: Math.min(count, STEP_PAGES) };
  }

  #move(frame: Frame, slot: number, { source, target, value }: Move): void {
    const writer = this.#writer;
    const { view, probe } = this.#descent;
    this.#descriptor.reset();
    writeOverflow(this.#descriptor, value);
    const bytes = this.#descriptor.view();
    if (freeBytes(view) + cellValueLength(view, slot) < bytes.length) {
      this.#split.begin(probe, 0);
      this.#split.step();
      return;
    }
    for (let page = 0; page < source.count; page++) {
      writer.need((source.first + page) as PageId, this.#sources[page]!);
    }
    writer.needBits(source);
    writer.allocateAt(target);

    writer.begin("none");
    for (let page = 0; page < source.count; page++) {
      const id = (target.first + page) as PageId;
      writer.create(id, this.#target);
      writePageAs(this.#target, id, this.#sources[page]!);
    }
    writeRemove(writer.ops, pageIdOf(view), slot);
    writer.apply(frame);
    const row = { probe, value: { flags: INFO_OVERFLOW, bytes, from: 0, to: bytes.length } };
    writeRowInsert(writer.ops, view, slot, row);
    writer.apply(frame);
    writer.free(source);
    this.#tree.valueMoveCount = valueMovesOf(this.#tree) + 1;
    writer.end();
    this.#tree.changeVersion++;
    this.pageCount += source.count;
  }
}

/** Whether the row has a long value that can be read. */
export function isLiveLongValue(leaf: PageView, slot: number): boolean {
  return (entryInfo(leaf, slot) & (INFO_OVERFLOW | INFO_TOMBSTONE)) === INFO_OVERFLOW;
}

/** Internal to KVS. Returns how many times pages of the tree's long values have moved. */
export function valueMovesOf(tree: TreeState): number {
  return tree.valueMoveCount ?? 0;
}

/** Describes a row with a long value, as it was when a reader looked it up. */
export interface FoundLongValue {
  readonly tree: TreeState;
  /** The row's key, which must stay unchanged until the value has been read. */
  readonly key: Uint8Array;
  readonly version: number;
  readonly overflow: OverflowValue;
  /** The result of `valueMovesOf(tree)` when the row was found, or earlier. */
  readonly moveCount: number;
}

/**
 * Internal to KVS.
 * Reads a long value whose pages may move during the read. A snapshot preserves the row, but not
 * the location of its pages. After each move in the tree, the reader therefore looks up the row
 * again, and restarts if the row refers to other pages.
 */
export class MovableValue {
  readonly #pages: PageReader;
  readonly #found: FoundLongValue;
  readonly #packing: ValuePacking | undefined;
  #overflow: OverflowValue;
  #moveCount: number;
  #reader: OverflowReader;
  /** The way to the row, while it is being looked for again. */
  #descent: Descent | undefined;

  /**
   * Creates a reader for the value of `found`.
   *
   * @param room A buffer for the stored bytes, of exactly their length. Default: a new buffer.
   */
  constructor(
    pages: PageReader,
    found: FoundLongValue,
    packing: ValuePacking | undefined,
    room?: Uint8Array,
  ) {
    this.#pages = pages;
    this.#found = found;
    this.#packing = packing;
    this.#overflow = found.overflow;
    this.#moveCount = found.moveCount;
    this.#reader = new OverflowReader(pages, found.overflow, packing, room);
  }

  /** Reads the rest of the value, with the same result and errors as `OverflowReader.read`. */
  read(): Uint8Array {
    if (this.#moveCount !== valueMovesOf(this.#found.tree)) this.#findAgain();
    return this.#reader.read();
  }

  /** Adds the pages that remain to be read, as far as they are known. */
  forecast(upcoming: UpcomingPages): void {
    this.#reader.forecast(upcoming);
  }

  #findAgain(): void {
    const { tree, key, version } = this.#found;
    if (this.#descent === undefined) {
      this.#descent = new Descent(tree, this.#pages);
      this.#descent.probe.set(key, key.length, version);
      this.#descent.restart();
    }
    const finder = new RowFinder(this.#pages);
    const isFound = finder.findBy(this.#descent);
    const { view, slot } = finder;
    this.#descent = undefined;
    this.#moveCount = valueMovesOf(tree);
    if (!isFound || leafVersion(view, slot) !== version || !isLiveLongValue(view, slot)) return;
    const overflow = overflowAt(view, slot);
    if (hasSameExtents(overflow, this.#overflow) && hasSamePiece(overflow, this.#overflow)) return;
    this.#overflow = overflow;
    this.#reader = new OverflowReader(this.#pages, overflow, this.#packing);
  }
}

function hasSamePiece({ tail }: OverflowValue, { tail: other }: OverflowValue): boolean {
  return tail?.page === other?.page && tail?.pieceId === other?.pieceId;
}

function hasSameExtents({ runs }: OverflowValue, { runs: others }: OverflowValue): boolean {
  if (runs.length !== others.length) return false;
  return runs.every(
    ({ first, count }, at) => first === others[at]!.first && count === others[at]!.count,
  );
}
