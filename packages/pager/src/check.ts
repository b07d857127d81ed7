import {
  type DataKeys,
  type Environment,
  type File,
  isKvsError,
  readFullyAt,
} from "@kvs/env/internal";
import { BITMAP_BITS, FIRST_BITMAP_PAGE, hasBit } from "./bitmap.ts";
import { HEADER_COPIES, type PageFileHeader } from "./file-header.ts";
import { readFileHeader } from "./page-file.ts";
import { FLAG_AUTHENTICATED, PAGE_BITMAP, PAGE_BYTES, PAGE_FLAGS_OFFSET } from "./page-header.ts";
import { pageType } from "./page-header.ts";
import { type PageId } from "./page-id.ts";
import { findPageFault, sealedKeyOf } from "./page-seal.ts";
import { PageSealer } from "./page-sealer.ts";
import { PageView } from "./page-view.ts";
import { type CorruptionReason } from "./pager-error.ts";

/** Pages read at a time: 256 KiB. */
const READ_PAGES = 64;
/** The most problems that a report lists. */
const PROBLEMS_MAX = 1000;

/** A problem found in a page file. */
export interface PageProblem {
  readonly page: number;
  /** Where the page begins in the file. */
  readonly offset: number;
  /**
   * The kind of problem. In addition to each `CorruptionReason`, it can be:
   *
   * - `unreadable`: the disk reported a read error.
   * - `unmarked`: a header or bitmap page is marked as free in its bitmap.
   * - `not-authentic`, `key-unknown`: the page fails authentication, or its key is not among the
   *   given keys. `found` is the key's id.
   */
  readonly reason: CorruptionReason | "unreadable" | "unmarked" | "not-authentic" | "key-unknown";
  readonly expected: number;
  readonly found: number;
}

export interface VerifyOptions {
  /**
   * The keys to decrypt and authenticate encrypted pages. Without them, only checksums are
   * verified.
   */
  readonly keys?: DataKeys;
}

/** What `verifyPages` found. */
export interface PageFileReport {
  /** The file's header, read from an intact copy. */
  readonly header: PageFileHeader;
  /** The first 1,000 problems, in page order. */
  readonly problems: readonly PageProblem[];
}

/**
 * Reads a whole page file, and verifies the checksum, page id and file id of every page that the
 * bitmaps mark as used. With keys, it also authenticates those pages. It does not interpret their
 * contents. Free pages may hold anything, even damaged data, so it does not read them.
 *
 * The file must not be open for writing. If it was not closed cleanly (`header.isClean`), it is
 * complete only together with its log, and may lack pages that the log holds.
 *
 * Without keys, the bitmaps of an encrypted file cannot be read, so only its headers and bitmap
 * pages are verified.
 *
 * @returns `undefined` if there is no such file.
 * @throws {KvsError} `PAGER_NO_HEADER`, `PAGER_UNKNOWN_VERSION`; disk errors, except that `DISK_IO`
 *   on a page is reported as a problem of that page.
 */
export async function verifyPages(
  environment: Environment,
  path: string,
  options: VerifyOptions = {},
): Promise<PageFileReport | undefined> {
  const header = await readFileHeader(environment, path);
  if (header === undefined) return undefined;
  const owner = { fileId: header.fileId, epoch: header.epoch };
  const sealer = new PageSealer(environment, { path, owner, keys: options.keys });
  const file = await environment.disk.open(path, { readOnly: true });
  try {
    const isKeyed = options.keys !== undefined;
    return { header, problems: await new PageFileCheck({ file, header, sealer, isKeyed }).run() };
  } finally {
    await file.close();
  }
}

interface CheckDependencies {
  readonly file: File;
  readonly header: PageFileHeader;
  readonly sealer: PageSealer;
  readonly isKeyed: boolean;
}

class PageFileCheck {
  readonly #deps: CheckDependencies;
  readonly #problems: PageProblem[] = [];
  readonly #buffer: Uint8Array = new Uint8Array(READ_PAGES * PAGE_BYTES);
  readonly #bitmap: Uint8Array = new Uint8Array(PAGE_BYTES);

  constructor(deps: CheckDependencies) {
    this.#deps = deps;
  }

  async run(): Promise<readonly PageProblem[]> {
    const { regionCount } = this.#deps.header;
    if (regionCount === 0) await this.#checkUsed(0, HEADER_COPIES);
    for (let region = 0; region < regionCount; region++) {
      await this.#checkRegion(region * BITMAP_BITS);
    }
    return this.#problems;
  }

  async #checkRegion(from: number): Promise<void> {
    const id = from + FIRST_BITMAP_PAGE;
    if (!(await this.#readBitmap(id))) {
      if (from === 0) await this.#checkUsed(0, HEADER_COPIES);
      return;
    }
    const view = PageView.of(this.#bitmap);
    this.#checkReserved(from, view);
    for (let bit = 0; bit < BITMAP_BITS;) {
      const isUsed = hasBit(view, bit);
      let end = bit + 1;
      while (end < BITMAP_BITS && end - bit < READ_PAGES && hasBit(view, end) === isUsed) end++;
      if (isUsed) await this.#checkUsed(from + bit, end - bit);
      bit = end;
    }
  }

  /** Pages in use by their place are marked. */
  #checkReserved(from: number, view: PageView): void {
    for (let bit = 0; bit <= FIRST_BITMAP_PAGE; bit++) {
      const isReserved = from === 0 || bit === FIRST_BITMAP_PAGE;
      if (isReserved && !hasBit(view, bit)) this.#note(from + bit, "unmarked", 1, 0);
    }
  }

  /** Reads the bitmap page, which is verified with the others. Returns whether it can be used. */
  async #readBitmap(id: number): Promise<boolean> {
    const count = await this.#read(this.#bitmap, id);
    const page = this.#bitmap.subarray(0, Math.max(0, count));
    const fault = this.#faultOf(page, id);
    const isSealed = fault === undefined && sealedKeyOf(this.#bitmap) !== 0; // there are no keys
    const type = pageType(PageView.of(this.#bitmap));
    if (fault === undefined && type === PAGE_BITMAP && !isSealed) return true;
    await this.#checkUsed(id, 1);
    if (fault === undefined && type !== PAGE_BITMAP) this.#note(id, "type", PAGE_BITMAP, type);
    return false;
  }

  /** Verifies pages in a row. */
  async #checkUsed(first: number, count: number): Promise<void> {
    const target = this.#buffer.subarray(0, count * PAGE_BYTES);
    const read = await this.#read(target, first);
    if (read < 0 && count > 1) {
      for (let page = 0; page < count; page++) await this.#checkUsed(first + page, 1);
      return;
    }
    for (let page = 0; page < count; page++) {
      const from = page * PAGE_BYTES;
      const bytes = target.subarray(from, Math.max(from, Math.min(from + PAGE_BYTES, read)));
      const fault = read < 0 ? UNREADABLE : this.#faultOf(bytes, first + page);
      if (fault !== undefined) this.#note(first + page, fault.reason, fault.expected, fault.found);
    }
  }

  /** What is wrong with a page that must be one. Opens it in place if there are keys. */
  #faultOf(bytes: Uint8Array, page: number): Omit<PageProblem, "page" | "offset"> | undefined {
    const { header, sealer, isKeyed } = this.#deps;
    const id = page as PageId;
    const fault = findPageFault(bytes, { id, fileId: header.fileId });
    if (fault !== undefined || !isKeyed) return fault;
    const key = sealedKeyOf(bytes);
    try {
      if ((bytes[PAGE_FLAGS_OFFSET]! & FLAG_AUTHENTICATED) === 0) sealer.open(bytes, id);
      else sealer.requireAuthentic(bytes, id);
      return undefined;
    } catch (error) {
      const isUnknown = isKvsError(error, "PAGER_KEY_UNKNOWN");
      if (!isUnknown && !isKvsError(error, "PAGER_NOT_AUTHENTIC")) throw error;
      return { reason: isUnknown ? "key-unknown" : "not-authentic", expected: 0, found: key };
    }
  }

  /** How many bytes were read; -1 if the disk cannot read them. */
  async #read(target: Uint8Array, page: number): Promise<number> {
    try {
      return await readFullyAt(this.#deps.file, target, page * PAGE_BYTES);
    } catch (error) {
      if (!isKvsError(error, "DISK_IO")) throw error;
      return -1;
    }
  }

  #note(page: number, reason: PageProblem["reason"], expected: number, found: number): void {
    if (this.#problems.length === PROBLEMS_MAX) return;
    this.#problems.push({ page, offset: page * PAGE_BYTES, reason, expected, found });
  }
}

const UNREADABLE = { reason: "unreadable", expected: PAGE_BYTES, found: 0 } as const;
