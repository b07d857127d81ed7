import {
  type Environment,
  type File,
  type FileLock,
  type KvsError,
  anIterable,
  badArgument,
  isBytes,
  isKvsError,
  requirePath,
  writeFullyAt,
} from "@kvs/env/internal";
import { PAGE_BYTES, type PageId, findPageFault } from "@kvs/pager/internal";
import { SEGMENT_BYTES_MAX, SEGMENT_BYTES_MIN } from "@kvs/wal/internal";
import {
  type CopyBegin,
  type CopyEnd,
  type CopyFrame,
  FRAME_BEGIN,
  FRAME_END,
  FRAME_KEYS,
  FRAME_LOG,
  FRAME_PAGES,
  damagedCopy,
  decodeBegin,
  decodeEnd,
  readFrames,
} from "./hot-copy-format.ts";
import { refuseForeignData } from "../base/foreign-data.ts";
import { decodeRing } from "../keys/key-ring-format.ts";
import { keyRingPath } from "../keys/key-ring.ts";
import {
  makeDirectory,
  noteRollback,
  removeTree,
  replaceFile,
  storePaths,
  timelinePath,
} from "../base/store-files.ts";
import { type TxnErrorCode, txnError } from "../base/txn-error.ts";

/** The result of `restoreCopy`, which describes the copy that was restored. */
export interface RestoredCopy {
  readonly pages: number;
  readonly logBytes: number;
  /**
   * When the copy was started, in milliseconds since 1970, by the clock of the machine that made
   * it.
   */
  readonly createdMs: number;
  /**
   * Whether the store is encrypted. If so, opening it requires the master key that was in use when
   * the copy was made.
   */
  readonly isEncrypted: boolean;
}

/**
 * Creates a store from a copy that `hotCopy` or `copyTo` made. Open the store as usual afterwards,
 * which recovers it.
 *
 * The restore checks every frame and page, and that none is missing. The page file is renamed to
 * its final name in the last step. Until then, opening the directory fails with
 * `TXN_RESTORE_INCOMPLETE`. After a failure or a crash, you can retry in the same directory.
 *
 * @param source The bytes of the copy, in chunks of any length.
 * @param path The directory of the new store, which is created if necessary. It must not hold a
 *   store.
 * @throws {KvsError} `TXN_STORE_EXISTS`, `TXN_DAMAGED_COPY`, `TXN_UNKNOWN_VERSION`, `DISK_LOCKED`;
 *   disk errors, and whatever the source throws.
 */
export async function restoreCopy(
  environment: Environment,
  source: AsyncIterable<Uint8Array>,
  path: string,
): Promise<RestoredCopy> {
  anIterable("source", source);
  if (isBytes(source)) throw badArgument("source", "an iterable of chunks", source);
  requirePath(path);
  return installCopy(environment, source, path, () => noteRollback(environment, path));
}

/**
 * Internal to KVS. As `restoreCopy`, for a replica that goes on with the history of the copy's
 * source, and so has lost no commits.
 *
 * @param beforeFinish Called when the copy has been read, and before the store can be opened.
 */
export async function installCopy(
  environment: Environment,
  source: AsyncIterable<Uint8Array>,
  path: string,
  beforeFinish?: () => Promise<void>,
): Promise<RestoredCopy> {
  const { disk } = environment;
  await refuseForeignData(environment, path);
  await makeDirectory(environment, path);
  const lock: FileLock = await disk.lock(storePaths(path).lock);
  try {
    await clear(environment, path);
    const restore = new Restore(environment, path);
    try {
      for await (const frame of readFrames(source)) await restore.take(frame);
      return await restore.finish(beforeFinish);
    } finally {
      await restore.close();
    }
  } finally {
    await lock.release();
  }
}

/** Whether a restore into this directory was begun and not finished. */
export async function isRestoring(environment: Environment, path: string): Promise<boolean> {
  return (await environment.disk.stat(restoringPath(path))) !== undefined;
}

/** What opening a directory meets in which a restore stopped half way. */
export function restoreIncomplete(path: string): KvsError<TxnErrorCode> {
  const message = `an earlier restore into ${path} did not finish; restore the backup again`;
  return txnError("TXN_RESTORE_INCOMPLETE", message, { details: { path } });
}

/** The page file until all is there. */
function restoringPath(path: string): string {
  return `${storePaths(path).pages}.restoring`;
}

/** Removes what an interrupted restore left; refuses anything else. */
async function clear(environment: Environment, path: string): Promise<void> {
  const { disk } = environment;
  const { pages, log } = storePaths(path);
  const names = (await disk.stat(log)) === undefined ? [] : await disk.list(log);
  const hasStore = (await disk.stat(pages)) !== undefined;
  const hasRing = (await disk.stat(keyRingPath(path))) !== undefined;
  const isOurs = await isRestoring(environment, path);
  if (hasStore || (!isOurs && (names.length > 0 || hasRing))) {
    const message = `${path} already contains a store; restore into another directory`;
    throw txnError("TXN_STORE_EXISTS", message, { details: { path } });
  }
  for (const name of names) await disk.unlink(`${log}/${name}`);
  if (hasRing) await disk.unlink(keyRingPath(path));
  await removeTree(disk, timelinePath(path));
}

/** Writes the frames of one copy to their places. */
class Restore {
  readonly #environment: Environment;
  readonly #path: string;
  #begin: CopyBegin | undefined;
  #end: CopyEnd | undefined;
  #pages: File | undefined;
  #segment: File | undefined;
  #latestKind = 0;
  #copiedPages = 0;
  #nextPage = 0;
  #logEnd = 0;
  #hasRing = false;
  /** A sync of the page file that runs beside the writes, so that the last one has little left to do. */
  #syncing: Promise<void> | undefined;

  constructor(environment: Environment, path: string) {
    this.#environment = environment;
    this.#path = path;
  }

  async take(frame: CopyFrame): Promise<void> {
    const { kind, payload } = frame;
    const mayRepeat = kind === FRAME_PAGES || kind === FRAME_LOG;
    const isInOrder = kind > this.#latestKind || (kind === this.#latestKind && mayRepeat);
    if (!isInOrder || (this.#latestKind === 0) !== (kind === FRAME_BEGIN)) {
      throw damagedCopy("its frames are out of order");
    }
    this.#latestKind = kind;
    if (kind === FRAME_BEGIN) await this.#takeBegin(payload);
    else if (kind === FRAME_PAGES) await this.#takePages(frame);
    else if (kind === FRAME_LOG) await this.#takeLog(frame);
    else if (kind === FRAME_KEYS) await this.#takeKeys(payload);
    else if (kind === FRAME_END) this.#end = decodeEnd(payload);
  }

  async finish(beforeRename: (() => Promise<void>) | undefined): Promise<RestoredCopy> {
    const begin = this.#begin;
    const end = this.#end;
    if (begin === undefined || end === undefined) throw damagedCopy("its end is missing");
    const isWhole = end.copiedPages === this.#copiedPages && end.logEnd === this.#logEnd;
    if (!isWhole || end.pageCount < this.#nextPage) throw damagedCopy("parts of it are missing");
    const { disk } = this.#environment;
    const { pages, log } = storePaths(this.#path);
    await this.#finishSegment();
    await disk.syncDirectory(log);
    const file = this.#pages!;
    const size = await file.size();
    if (size < end.pageCount * PAGE_BYTES) await file.allocate(size, end.pageCount * PAGE_BYTES);
    await this.#syncing;
    await file.datasync();
    await beforeRename?.();
    await disk.rename(restoringPath(this.#path), pages);
    await disk.syncDirectory(this.#path);
    return {
      pages: this.#copiedPages,
      logBytes: end.logEnd - begin.logStart,
      createdMs: begin.createdMs,
      isEncrypted: this.#hasRing,
    };
  }

  async close(): Promise<void> {
    await this.#syncing?.catch(() => undefined); // the restore has failed already
    await this.#segment?.close();
    await this.#pages?.close();
  }

  /** The page file comes first: from here on the directory is known as one being restored. */
  async #takeBegin(payload: Uint8Array): Promise<void> {
    const begin = decodeBegin(payload);
    const { segmentBytes } = begin;
    const isLength = segmentBytes >= SEGMENT_BYTES_MIN && segmentBytes <= SEGMENT_BYTES_MAX;
    if (!isLength) throw damagedCopy("its log has an invalid segment length");
    const { disk } = this.#environment;
    this.#pages = await disk.open(restoringPath(this.#path), { create: true });
    await this.#pages.truncate(0);
    await this.#pages.datasync();
    await disk.syncDirectory(this.#path);
    await disk.makeDirectory(storePaths(this.#path).log);
    await disk.syncDirectory(this.#path);
    this.#begin = begin;
    this.#logEnd = begin.logStart;
  }

  async #takePages({ position, payload }: CopyFrame): Promise<void> {
    const { fileId } = this.#begin!;
    const count = payload.length / PAGE_BYTES;
    const isInPlace = Number.isInteger(count) && count > 0 && position >= this.#nextPage;
    if (!isInPlace || position + count > PAGES_MAX) throw damagedCopy("its pages are out of order");
    for (let page = 0; page < count; page++) {
      const id = (position + page) as PageId;
      const bytes = payload.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES);
      const fault = findPageFault(bytes, { id, fileId });
      if (fault !== undefined) throw damagedCopy(`page ${id} is invalid (${fault.reason})`);
    }
    await writeFullyAt(this.#pages!, payload, position * PAGE_BYTES);
    this.#nextPage = position + count;
    this.#copiedPages += count;
    if (this.#copiedPages % SYNCED_PAGES >= count) return;
    await this.#syncing;
    this.#syncing = this.#pages!.datasync();
    this.#syncing.catch(() => undefined); // it is reported when it is awaited
  }

  async #takeLog({ position, payload }: CopyFrame): Promise<void> {
    const { logStart, segmentBytes } = this.#begin!;
    const offset = (position - logStart) % segmentBytes;
    const isInPlace = position === this.#logEnd && offset + payload.length <= segmentBytes;
    if (!isInPlace || payload.length === 0) throw damagedCopy("its log is out of order");
    if (offset === 0) {
      await this.#finishSegment();
      const path = segmentPath(storePaths(this.#path).log, position);
      this.#segment = await this.#environment.disk.open(path, { create: true });
    }
    await writeFullyAt(this.#segment!, payload, offset);
    this.#logEnd = position + payload.length;
  }

  /** A segment's file has its whole length, in zeros behind what was logged. */
  async #finishSegment(): Promise<void> {
    const file = this.#segment;
    if (file === undefined) return;
    const { segmentBytes } = this.#begin!;
    const size = await file.size();
    if (size < segmentBytes) await file.allocate(size, segmentBytes);
    await file.datasync();
    await file.close();
    this.#segment = undefined;
  }

  async #takeKeys(payload: Uint8Array): Promise<void> {
    const path = keyRingPath(this.#path);
    try {
      decodeRing(payload, path);
    } catch (error) {
      if (isKvsError(error, "TXN_DAMAGED_KEYS"))
        throw damagedCopy("its encryption keys are damaged");
      throw error;
    }
    await replaceFile(this.#environment, this.#path, path, payload);
    this.#hasRing = true;
  }
}

/** The file of the log's segment that begins at this position. */
function segmentPath(log: string, base: number): string {
  return `${log}/${String(base).padStart(SEGMENT_NAME_DIGITS, "0")}.wal`;
}

/** A sync begins after each 64 MiB. */
const SYNCED_PAGES = 16_384;
const SEGMENT_NAME_DIGITS = 20;
/** Page numbers have 32 bits. */
const PAGES_MAX = 2 ** 32;
