import { newestFormat } from "@kvs/codec/internal";
import {
  type Environment,
  type File,
  KvsError,
  assert,
  isKvsError,
  parentOf,
  readFullyAt,
  writeFullyAt,
} from "@kvs/env/internal";
import {
  HEADER_COPIES,
  type PageFileHeader,
  decodeFileHeader,
  encodeFileHeader,
  headerPageOf,
} from "./file-header.ts";
import { PAGE_BYTES } from "./page-header.ts";
import { FILE_PAGES_MAX, type PageId } from "./page-id.ts";
import { sealedKeyOf } from "./page-seal.ts";
import { type PageSealer } from "./page-sealer.ts";
import { diskFull, fileFull, noHeader, writeFailed } from "./pager-error.ts";

/** The file grows by at least this many pages, */
const GROW_PAGES_MIN = 16;
/** or by its size divided by this, */
const GROW_DIVISOR = 16;
/** but not by more than 16 MiB unless asked to: allocation writes real zeros. */
const GROW_PAGES_MAX = 4096;

/** An open page file: its length, its growth, its header. */
export class PageFile {
  readonly file: File;
  readonly #path: string;
  readonly #sealer: PageSealer;
  #pageCount: number;
  /** Pages up to the file's end, relied on or not. */
  #length: number;
  #header: PageFileHeader;
  /** Which key each copy of the header is under. */
  readonly #headerKeyIds: number[];
  /** Whether the newest header on disk is known to be durable, so that the other may go. */
  #isHeaderDurable = false;
  #unsettledHeader: PageId | undefined;
  #growing: Promise<void> = Promise.resolve();
  #growthCount = 0;
  /** Whether a `FileExtension` writes behind the end. */
  #isExtended = false;

  private constructor(parts: OpenedFile) {
    const { file, pageCount, headers, sealer } = parts;
    this.file = file;
    this.#path = file.path;
    this.#sealer = sealer;
    this.#pageCount = pageCount;
    this.#length = pageCount;
    this.#header = headers.newest;
    this.#headerKeyIds = headers.keyIds;
    this.#unsettledHeader = headers.broken;
  }

  /**
   * Opens a page file.
   *
   * @throws {KvsError} `DISK_NOT_FOUND`, `PAGER_NO_HEADER`, `PAGER_UNKNOWN_VERSION`, `DISK_IO`;
   *   of its header `PAGER_NOT_AUTHENTIC`, `PAGER_KEY_UNKNOWN`.
   */
  static async open(
    environment: Environment,
    path: string,
    options: { readonly readOnly: boolean; readonly sealer: PageSealer },
  ): Promise<PageFile> {
    const { readOnly, sealer } = options;
    const file = await environment.disk.open(path, { readOnly });
    try {
      const headers = await readHeaderCopies(environment, file);
      sealer.requireAuthentic(headers.page, headerPageOf(headers.newest.sequence));
      const pageCount = Math.floor((await file.size()) / PAGE_BYTES);
      return new PageFile({ file, pageCount, headers, sealer });
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** Pages that can be written to: they have their place on the disk, durably. */
  get pageCount(): number {
    return this.#pageCount;
  }

  /** The file's length in pages: at least `pageCount`, see `forgetEnd`. */
  get length(): number {
    return this.#length;
  }

  /** Times that the file grew. */
  get growthCount(): number {
    return this.#growthCount;
  }

  /** Which key each of the two copies of the header is under; 0 for none. */
  get headerKeyIds(): readonly number[] {
    return this.#headerKeyIds;
  }

  /**
   * The copy of the header that may be torn without any fault of the disk: its write is under way or has failed, or it was
   * broken when the file was opened, as a crash may leave it. The next write of the header replaces this copy.
   */
  get unsettledHeader(): PageId | undefined {
    return this.#unsettledHeader;
  }

  /** The header as read, or as written last. */
  get header(): PageFileHeader {
    return this.#header;
  }

  /**
   * Makes the file longer by at least `pages` pages of zeros, durably. Calls that overlap share.
   *
   * @throws {KvsError} `DISK_FULL` (retryable, nothing happened); `PAGER_FILE_FULL`;
   *   `PAGER_WRITE_FAILED`.
   */
  async grow(pages: number): Promise<void> {
    assert(Number.isInteger(pages) && pages >= 1, "a file grows by whole pages");
    assert(!this.#isExtended, "no zeros are written where the file is being extended");
    const target = this.#pageCount + pages;
    if (target > FILE_PAGES_MAX) throw fileFull(this.#path, this.#pageCount);
    const before = this.#growing;
    const own = before.then(() => this.#growTo(target));
    this.#growing = own.catch(() => undefined); // the next in line tries for itself
    await own;
  }

  /** Leaves what lies behind `pageCount` to a `FileExtension`: until `endExtension` the file does not grow, nor shrink. */
  async beginExtension(): Promise<void> {
    assert(!this.#isExtended, "a file has one extension at a time");
    this.#isExtended = true;
    await this.#growing;
  }

  /** The pages before `end` have their place on the disk, durably. */
  admit(end: number): void {
    this.#pageCount = end;
    this.#length = Math.max(this.#length, end);
    this.#growthCount++;
  }

  /** Gives back the space of pages before `end` that were not admitted. @throws {KvsError} `PAGER_WRITE_FAILED`. */
  async endExtension(end: number): Promise<void> {
    try {
      if (end > this.#length) await this.#undoGrowth();
    } finally {
      this.#isExtended = false;
    }
  }

  /**
   * Relies on no page from `end` on, until the file grows over it anew. Whoever died while the file grew
   * may have left a length without blocks behind it, so that a write there finds the disk full; or one
   * that is not durable, so that a power cut makes the file shorter than the log says.
   */
  forgetEnd(end: number): void {
    assert(end >= HEADER_COPIES, "a page file keeps its headers");
    this.#pageCount = Math.min(this.#pageCount, end);
  }

  /**
   * Cuts the file's end off, durably. Growth waits meanwhile, and from the choice on the pages
   * behind the new end do not exist for anybody.
   *
   * @param choose Called in the turn in which it is decided: the new length in pages.
   * @returns How many pages went.
   * @throws {KvsError} `PAGER_WRITE_FAILED`.
   */
  async shrink(choose: () => number): Promise<number> {
    const before = this.#growing;
    const own = before.then(() => (this.#isExtended ? 0 : this.#shrinkTo(choose())));
    this.#growing = own.then(
      () => undefined,
      () => undefined,
    );
    return own;
  }

  /** Makes durable what was written before this call. @throws {KvsError} `PAGER_WRITE_FAILED`. */
  async datasync(): Promise<void> {
    try {
      await this.file.datasync();
    } catch (error) {
      throw error instanceof KvsError ? writeFailed(this.#path, error) : error;
    }
  }

  /**
   * Writes the header, over the older of the two copies, and waits until it is durable.
   *
   * @throws {KvsError} `DISK_FULL`: the older header still holds. `PAGER_WRITE_FAILED`.
   */
  async writeHeader(fields: Omit<PageFileHeader, "sequence">): Promise<void> {
    const sequence = this.#header.sequence + 1;
    const header: PageFileHeader = { ...fields, sequence };
    const page = encodeFileHeader(header);
    this.#sealer.authenticate(page);
    try {
      // Written by a process that died before its sync, it may not be durable yet; the copy that is
      // about to be overwritten would then be the only one.
      if (!this.#isHeaderDurable) await this.file.datasync();
      this.#isHeaderDurable = true;
      this.#unsettledHeader = headerPageOf(sequence);
      await writeFullyAt(this.file, page, headerPageOf(sequence) * PAGE_BYTES);
      await this.file.datasync();
    } catch (error) {
      if (isKvsError(error, "DISK_FULL")) throw error;
      throw error instanceof KvsError ? writeFailed(this.#path, error) : error;
    }
    this.#header = header;
    this.#unsettledHeader = undefined;
    this.#headerKeyIds[headerPageOf(sequence)] = sealedKeyOf(page);
  }

  async #shrinkTo(end: number): Promise<number> {
    const pages = this.#length - end;
    if (pages <= 0) return 0;
    this.forgetEnd(end);
    this.#length = end;
    try {
      await this.file.truncate(end * PAGE_BYTES);
    } catch (error) {
      throw error instanceof KvsError ? writeFailed(this.#path, error) : error;
    }
    await this.datasync(); // else a crash could cut off what was allocated and written there later
    return pages;
  }

  /** By how many pages the file grows where there is space, if it needs so many more. */
  growthFor(missing: number): number {
    const ahead = Math.min(Math.floor(this.#pageCount / GROW_DIVISOR), GROW_PAGES_MAX);
    return Math.max(missing, GROW_PAGES_MIN, ahead);
  }

  async #growTo(target: number): Promise<void> {
    const missing = target - this.#pageCount;
    if (missing <= 0) return;
    const generous = Math.min(this.#pageCount + this.growthFor(missing), FILE_PAGES_MAX);
    try {
      await this.#allocate(generous).catch(async (error: unknown) => {
        if (generous === target || !isKvsError(error, "DISK_FULL")) throw error;
        await this.#allocate(target);
      });
    } catch (error) {
      if (isKvsError(error, "DISK_FULL")) {
        await this.#undoGrowth();
        throw diskFull(this.#path, error);
      }
      throw error instanceof KvsError ? writeFailed(this.#path, error) : error;
    }
  }

  /** A growth that failed has taken all the space that there was, which the log needs, too. */
  async #undoGrowth(): Promise<void> {
    const sizeBytes = this.#length * PAGE_BYTES;
    try {
      if ((await this.file.size()) <= sizeBytes) return;
      await this.file.truncate(sizeBytes);
    } catch (error) {
      if (isKvsError(error) && error.retryable) return; // the next growth uses what is left
      throw error instanceof KvsError ? writeFailed(this.#path, error) : error;
    }
    await this.datasync(); // as in `#shrinkTo`
  }

  async #allocate(to: number): Promise<void> {
    await this.file.allocate(this.#pageCount * PAGE_BYTES, to * PAGE_BYTES);
    this.admit(to);
  }
}

/**
 * Creates a page file that holds only its header, durably. It writes the file under another name
 * first, so that a crash leaves either a whole file or none.
 *
 * @param path The path of the file, which must not exist.
 * @throws {KvsError} `DISK_EXISTS`, or another disk error. A file that exists after an error is
 *   whole.
 */
export async function createPageFile(
  environment: Environment,
  path: string,
  header: Omit<PageFileHeader, "sequence">,
): Promise<void> {
  const { disk } = environment;
  if ((await disk.stat(path)) !== undefined) {
    const message = `${path} already exists; remove it first, or open it`;
    throw new KvsError("DISK_EXISTS", message, { outcome: "none", details: { path } });
  }
  const newPath = `${path}.new`;
  const file = await disk.open(newPath, { create: true });
  try {
    await file.truncate(0); // a crash may have left one
    for (let sequence = 0; sequence < HEADER_COPIES; sequence++) {
      const page = encodeFileHeader({ ...header, sequence });
      await writeFullyAt(file, page, headerPageOf(sequence) * PAGE_BYTES);
    }
    await file.datasync();
  } finally {
    await file.close();
  }
  await disk.rename(newPath, path);
  await disk.syncDirectory(parentOf(path));
}

/**
 * Reads the header of a page file that nobody has open.
 *
 * @returns `undefined` if there is no such file.
 * @throws {KvsError} `PAGER_NO_HEADER`, `PAGER_UNKNOWN_VERSION`, `DISK_IO`.
 */
export async function readFileHeader(
  environment: Environment,
  path: string,
): Promise<PageFileHeader | undefined> {
  if ((await environment.disk.stat(path)) === undefined) return undefined;
  const file = await environment.disk.open(path, { readOnly: true });
  try {
    return (await readHeaderCopies(environment, file)).newest;
  } finally {
    await file.close();
  }
}

interface OpenedFile {
  readonly file: File;
  readonly pageCount: number;
  readonly headers: Headers;
  readonly sealer: PageSealer;
}

interface Headers {
  readonly newest: PageFileHeader;
  /** The page that it was read from. */
  readonly page: Uint8Array;
  readonly keyIds: number[];
  /** The other copy, if it is not intact. */
  readonly broken: PageId | undefined;
}

async function readHeaderCopies({ hooks }: Environment, file: File): Promise<Headers> {
  const knownFormat = newestFormat(hooks);
  let newest: PageFileHeader | undefined;
  let newestPage: Uint8Array | undefined;
  const keyIds: number[] = [];
  let broken: PageId | undefined;
  for (let copy = 0; copy < HEADER_COPIES; copy++) {
    const page = new Uint8Array(PAGE_BYTES);
    const header = await readHeaderCopy(file, page, copy as PageId, knownFormat);
    keyIds.push(header === undefined ? 0 : sealedKeyOf(page));
    if (header === undefined) {
      broken = copy as PageId;
      continue;
    }
    if (newest !== undefined && newest.sequence > header.sequence) continue;
    newest = header;
    newestPage = page;
  }
  if (newest === undefined || newestPage === undefined) throw noHeader(file.path);
  return { newest, page: newestPage, keyIds, broken };
}

/** A copy that cannot be read is as good as a damaged one: the other may be intact. */
async function readHeaderCopy(
  file: File,
  page: Uint8Array,
  id: PageId,
  knownFormat: number,
): Promise<PageFileHeader | undefined> {
  let count = 0;
  try {
    count = await readFullyAt(file, page, id * PAGE_BYTES);
  } catch (error) {
    if (!isKvsError(error, "DISK_IO")) throw error;
  }
  return decodeFileHeader(page.subarray(0, count), id, file.path, knownFormat);
}
