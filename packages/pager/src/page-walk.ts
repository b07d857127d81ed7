/**
 * Reads a stretch of an open page file, past the cache, while the store goes on. It takes no frame.
 *
 * A long read proves only that a page is sound. A page that fails may have been written during the read, or an attempt that
 * waits for a frame may have taken its number and not yet made it. Such a page is therefore read again alone:
 *
 * 1. The second look happens within `whileUnchanged`, where no page is taken, changed or freed.
 * 2. The page must be settled before that read: in use, clean, and not being written. By rule 1 it stays so.
 * 3. Checkpoints write headers at any time, so a copy of the header counts only if none was written during the read.
 */
import { isKvsError, readFullyAt } from "@kvs/env/internal";
import { HEADER_COPIES } from "./file-header.ts";
import { type FrameCache } from "./frame-cache.ts";
import { type FreeSpace } from "./free-space.ts";
import { type PageFile } from "./page-file.ts";
import { PAGE_BYTES } from "./page-header.ts";
import { type PageId, toPageId } from "./page-id.ts";
import { ABSENT } from "./page-table.ts";
import { type WriteBack } from "./write-back.ts";

/** Pages read at a time: 256 KiB. */
const READ_PAGES = 64;
/** A page that fails is read again so often, because a bit may have changed on its way. */
const REREADS_MAX = 2;
/** Damaged pages that a walk names. It counts the others. */
const NAMED_MAX = 100;

/** The result of checking a range of the page file. */
export interface WalkedPages {
  /** The first 100 damaged pages, in ascending order. */
  readonly damaged: readonly PageId[];
  readonly damagedCount: number;
  /** The number of used pages that were read and checked, including the damaged ones. */
  readonly readCount: number;
  /**
   * The number of used pages that were skipped, because their next write will replace the copy on
   * disk.
   */
  readonly pendingCount: number;
  /** The page at which to continue, or `undefined` at the end of the file. */
  readonly next: PageId | undefined;
  /** The current number of pages in the whole file, including free ones. */
  readonly pageCount: number;
}

export interface PageWalkDependencies {
  readonly file: PageFile;
  readonly cache: FrameCache;
  readonly writeBack: WriteBack;
  readonly space: FreeSpace;
}

/** The callbacks through which the pager's owner coordinates a scan of the file with other work. */
export interface WalkControl {
  /** Runs `body`, and ensures that no pages are changed while it runs. */
  whileUnchanged(body: () => Promise<void>): Promise<void>;
  /** Called before each long read. It may throw to stop the scan. */
  pause(): Promise<void> | undefined;
}

interface WalkOptions {
  readonly from: number;
  /** The page behind the last. */
  readonly to: number;
  /** Judges the bytes of a settled page, which may be too few. It may change them. */
  readonly isSound: (id: PageId, bytes: Uint8Array) => boolean;
  /** Without it, a page that is being made may count as damaged. */
  readonly control?: WalkControl;
}

/** @throws {KvsError} What the pager was poisoned or closed with; errors of the disk, except `DISK_IO`, which is damage. */
export function walkPages(deps: PageWalkDependencies, options: WalkOptions): Promise<WalkedPages> {
  return new PageWalk(deps, options).run();
}

class PageWalk {
  readonly #deps: PageWalkDependencies;
  readonly #options: WalkOptions;
  readonly #buffer: Uint8Array = new Uint8Array(READ_PAGES * PAGE_BYTES);
  readonly #found = { damaged: [] as PageId[], damagedCount: 0, readCount: 0, pendingCount: 0 };

  constructor(deps: PageWalkDependencies, options: WalkOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  async run(): Promise<WalkedPages> {
    const { from, control } = this.#options;
    const to = Math.min(this.#options.to, this.#pageCount());
    for (let first = from; first < to; first += READ_PAGES) {
      if (control !== undefined) await control.pause();
      for (const id of await this.#findDoubtful(first, Math.min(first + READ_PAGES, to))) {
        await (control?.whileUnchanged(() => this.#readAgain(id)) ?? this.#readAgain(id));
      }
    }
    const pageCount = this.#pageCount();
    return { ...this.#found, next: to < pageCount ? toPageId(to) : undefined, pageCount };
  }

  /** A file that has lost its end is shorter than its bitmaps say. */
  #pageCount(): number {
    return Math.max(this.#deps.file.pageCount, this.#deps.space.usedEnd);
  }

  async #findDoubtful(first: number, end: number): Promise<PageId[]> {
    while (first < end && this.#deps.space.isFree(first as PageId)) first++;
    if (first === end) return [];
    const bytes = await this.#read(first, end - first);
    const doubtful: PageId[] = [];
    for (let id = first as PageId; id < end; id++) {
      const at = (id - first) * PAGE_BYTES;
      if (!this.#passes(id, bytes.subarray(at, at + PAGE_BYTES))) doubtful.push(id);
    }
    return doubtful;
  }

  async #readAgain(id: PageId): Promise<void> {
    const { file } = this.#deps;
    const found = this.#found;
    for (let reads = 0; reads < REREADS_MAX; reads++) {
      const { header } = file;
      if (this.#skips(id) || this.#passes(id, await this.#read(id, 1))) return;
      if (id < HEADER_COPIES && header !== file.header) {
        found.pendingCount++;
        return;
      }
    }
    found.readCount++;
    if (found.damagedCount++ < NAMED_MAX) found.damaged.push(id);
  }

  #passes(id: PageId, bytes: Uint8Array): boolean {
    if (this.#skips(id)) return true;
    const isSound = this.#options.isSound(id, bytes);
    if (isSound) this.#found.readCount++;
    return isSound;
  }

  /** Whether the disk may hold anything in this place now. Counts the page if it is pending. */
  #skips(id: PageId): boolean {
    const { cache, writeBack, space, file } = this.#deps;
    if (space.isFree(id)) return true;
    const frame = id < HEADER_COPIES ? ABSENT : cache.frameOf(id);
    const isDirty = frame !== ABSENT && cache.isDirty(frame);
    const isPending = isDirty || writeBack.isWriting(id) || id === file.unsettledHeader;
    if (isPending) this.#found.pendingCount++;
    return isPending;
  }

  async #read(first: number, count: number): Promise<Uint8Array> {
    const { file, writeBack } = this.#deps;
    if (writeBack.error !== undefined) throw writeBack.error;
    const target = this.#buffer.subarray(0, count * PAGE_BYTES);
    try {
      return target.subarray(0, await readFullyAt(file.file, target, first * PAGE_BYTES));
    } catch (error) {
      if (!isKvsError(error, "DISK_IO")) throw error;
      return target.subarray(0, 0);
    }
  }
}
