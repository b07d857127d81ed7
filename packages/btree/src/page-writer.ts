import { type ByteWriter } from "@kvs/codec";
import { type Frame, type PageId, type PageView, type Extent } from "@kvs/pager";
import { type Probe } from "./probe.ts";

/**
 * The interface through which a tree changes pages, in a series of atomic mini-transactions. The
 * owner of the log implements it.
 *
 * Each mini-transaction has two phases.
 *
 * 1. Gather. The tree declares every page that it will change (`need`, `allocate`, `allocateRun`,
 *    `needBits`). If a page is missing, a `PageMiss` is thrown before anything has changed, and the
 *    attempt restarts once the page is available.
 * 2. Mutate, synchronously from `begin` to `end`. Nothing may throw in this phase. Partly changed
 *    pages must never reach the disk, so an exception here stops all of the store's writes.
 *
 * Each page is changed either through page operations or directly, with `image`, but not both ways.
 */
export interface PageWriter {
  /**
   * The maximum number of pages that `allocateRun` returns, limited by the available frames and the
   * size of a log record.
   */
  readonly runPagesMax: number;

  /**
   * Points `view` at a cached page that will be changed or read in this mini-transaction.
   *
   * @throws {PageMiss}
   */
  need(id: PageId, view: PageView): Frame;
  /**
   * Reserves a free page, and ensures that its bitmap page and a frame for it are available.
   * `begin` marks the page as used, so an attempt that stops earlier changes nothing.
   *
   * @throws {PageMiss}; {KvsError} `DISK_FULL` if the file cannot grow.
   */
  allocate(): PageId;
  /** Reserves 1 to `countMax` consecutive free pages, in the same way as `allocate`. */
  allocateRun(countMax: number): Extent<PageId>;
  /** Ensures that the extent's bitmap page is available, so that `free` can change it. */
  needBits(extent: Extent<PageId>): void;

  /**
   * Begins the mutate phase. `undo` says how to roll the mini-transaction back.
   *
   * @param change Describes the row that `TreeWriter.insert` adds. It is valid only during the call.
   */
  begin(undo: UndoKind, change?: RowChange): void;
  /**
   * The writer for the next page operation. Write the operation, then call `apply`. The writer is
   * valid only until that call.
   */
  readonly ops: ByteWriter;
  /** Applies the operation just written to `ops` to the page in this frame. */
  apply(frame: Frame): void;
  /**
   * Assigns a cache frame to a newly allocated page, which the caller then fills directly. The page
   * is logged as a full image, as if `image` had been called. The page is zeroed, except for
   * `bodyBytes` bytes after its header, which the caller must overwrite.
   */
  create(id: PageId, view: PageView, bodyBytes?: number): Frame;
  /**
   * Declares that the page in this frame is changed directly, instead of through page operations.
   */
  image(frame: Frame): void;
  /** Frees the pages of an extent. Their contents are invalid afterwards. */
  free(extent: Extent<PageId>): void;
  /** Ends the mini-transaction and hands it to the log. */
  end(): void;
}

/**
 * The part of `PageWriter` that bulk loads and long values need. They write whole pages, and never
 * free any.
 */
export type PageMaker = Pick<
  PageWriter,
  "runPagesMax" | "need" | "allocateRun" | "begin" | "create" | "image" | "end"
>;

/**
 * How to undo a mini-transaction if its batch does not commit.
 *
 * - `row`: remove the row of the current operation, if it exists.
 * - `rows`: remove the rows that a `BulkInsert` has planned.
 * - `pages`: free the allocated pages.
 * - `none`: do nothing. Splits, merges and removals of obsolete rows are not undone.
 */
export type UndoKind = "row" | "rows" | "pages" | "none";

/** What a new row changes. A length is that of the uncompressed value, or -1 if there is no value. */
export interface RowChange {
  readonly treeId: number;
  /** The row's key and version. */
  readonly probe: Probe;
  /** The length of the value in the key's previous version. */
  readonly oldBytes: number;
  readonly newBytes: number;
}

/** Read access to cached pages. A page that is not cached causes a `PageMiss`. */
export interface PageReader {
  /**
   * Points `view` at a cached page, and marks the page as used.
   *
   * @param runPages How many consecutive pages you will fetch, starting with this one. Default: 1.
   * @throws {PageMiss} If the page is not cached.
   */
  fetch(id: PageId, view: PageView, runPages?: number): Frame;
}
