import { type Environment, type FileLock, KvsError, type Random } from "@kvs/env";
import {
  NO_PAGE,
  type PageFileHeader,
  Pager,
  createPageFile,
  toPageLsn,
} from "@kvs/pager/internal";
import { Wal, type WalOptions } from "@kvs/wal";
import { CATALOG_TREE, MAIN_TREE } from "../base/batch-format.ts";
import { type StreamSettings, findStreamSettings } from "../apply/stream-settings.ts";
import { keptLogBytes, smallestSegmentBytes } from "../log/space-reservation.ts";
import { refuseForeignData } from "../base/foreign-data.ts";
import { Forest } from "../trees/forest.ts";
import { KeyRing, keyRingPath } from "../keys/key-ring.ts";
import { LogHolds } from "../log/log-holds.ts";
import { MiniTransaction } from "../log/mini-transaction.ts";
import { MutationGuard } from "../log/mutation-guard.ts";
import { type Analysis, analyzeAndRedo } from "../recovery/recovery.ts";
import { isRestoring, restoreIncomplete } from "../copies/restore-copy.ts";
import { type ResolvedStoreOptions } from "./store-options.ts";
import { makeDirectory, storePaths } from "../base/store-files.ts";
import { newStoreFormat } from "../base/store-format.ts";
import { txnError } from "../base/txn-error.ts";
import { undoBatch } from "../recovery/undo.ts";

/** An engine that has recovered, before it takes writes. */
export interface OpenedEngine {
  readonly lock: FileLock;
  /** `undefined` if the store is plain. */
  readonly keys: KeyRing | undefined;
  /** Who still reads the log. */
  readonly holds: LogHolds;
  /** `undefined` if the store has no commit stream. */
  readonly stream: StreamSettings | undefined;
  readonly wal: Wal;
  readonly pager: Pager;
  readonly guard: MutationGuard;
  readonly mini: MiniTransaction;
  readonly forest: Forest;
  readonly header: PageFileHeader;
  readonly analysis: Analysis;
  /** Whether the store is new: its trees are to be made. */
  readonly isNew: boolean;
  /** Rows that undo removed, the first few thousand: their leaves may be left empty. */
  readonly undoneRows: readonly UndoneRow[];
}

/** A row that is gone. */
export interface UndoneRow {
  readonly tree: number;
  readonly key: Uint8Array;
}

/** Rows remembered for the vacuum. */
const UNDONE_ROWS_MAX = 8192;
/**
 * Records of the log that are sealed by one call. The puts of 64 callers are some 16 KiB; and undo
 * opens a whole sealed block for each record that it reads.
 */
const LOG_BLOCK_BYTES: number = 16 << 10;

/**
 * Opens log and page file, and recovers: analysis, redo, undo. What follows is a checkpoint.
 *
 * A new store is complete once its header names a catalog; a crash before that leaves a page file
 * without one, and the next open starts over. So nothing can be lost: nothing was acknowledged.
 *
 * @throws {KvsError} `DISK_LOCKED`; `DISK_EXISTS` in a folder with other files of these names; `TXN_DAMAGED_STORE`; errors of the log, the pages and the disk.
 */
export async function openEngine(
  environment: Environment,
  options: ResolvedStoreOptions,
): Promise<OpenedEngine> {
  const { disk } = environment;
  const paths = storePaths(options.path);
  await refuseForeignData(environment, options.path);
  await disk.makeDirectory(options.path); // its name is made durable when there is a store
  const lock = await disk.lock(paths.lock);
  const closers: (() => Promise<void>)[] = [() => lock.release()];
  try {
    const found = await findHeader(environment, options.path);
    const isNew = found === undefined || found.catalogRoot === NO_PAGE;
    const header = isNew ? await createFiles(environment, options, found) : found;
    const keys = await openKeys(environment, options, header.storeId, isNew);
    const wal = await Wal.open(environment, {
      path: paths.log,
      ...segmentLengthsOf(options),
      startPosition: options.startPosition,
      ...(keys === undefined ? {} : sealingOf(keys)),
      ...(options.archive === undefined ? {} : { archive: options.archive }),
      ...(options.compression?.log === true ? { compression: { compressor: "fast" } } : {}),
      ...(isNew ? {} : { readFrom: header.checkpointLsn, knownRecord: header.redoLsn }),
    });
    closers.push(() => wal.close());
    return await openParts({ environment, options, lock, keys, wal, isNew, closers }, header);
  } catch (error) {
    for (const close of closers.toReversed()) await close().catch(() => undefined);
    throw error;
  }
}

/** An archive gets segments of one length. Otherwise the length follows the use of the log, and so does the reserve. */
function segmentLengthsOf({ segmentBytes, archive }: ResolvedStoreOptions): Partial<WalOptions> {
  const smallestBytes = archive === undefined ? smallestSegmentBytes(segmentBytes) : segmentBytes;
  return {
    segmentBytes,
    smallestSegmentBytes: smallestBytes,
    reserveBytes: keptLogBytes(segmentBytes),
    smallestReserveBytes: keptLogBytes(smallestBytes),
  };
}

/** The page file's header, if there is one. Its name is durable then, and so is that of the keys. */
async function findHeader(
  environment: Environment,
  path: string,
): Promise<PageFileHeader | undefined> {
  const found = await Pager.readHeader(environment, storePaths(path).pages);
  // A process may have been killed between a rename and this sync.
  if (found !== undefined) await environment.disk.syncDirectory(path);
  else if (await isRestoring(environment, path)) throw restoreIncomplete(path);
  return found;
}

/**
 * How the log is sealed. Once all pages are, so is all log that recovery reads: it begins at a checkpoint
 * of a life that had keys from its start, and so do the batches that are open there.
 */
function sealingOf(keys: KeyRing): Pick<WalOptions, "keys" | "sealBlockBytes" | "sealedFrom"> {
  return {
    keys,
    sealBlockBytes: LOG_BLOCK_BYTES,
    ...(keys.isAllSealed ? { sealedFrom: 0 } : {}),
  };
}

/**
 * Makes sure that there is a store, complete or not.
 *
 * @throws {KvsError} `TXN_NO_STORE`.
 */
export async function requireStore(environment: Environment, path: string): Promise<void> {
  const { pages } = storePaths(path);
  if ((await environment.disk.stat(pages)) !== undefined) return;
  if (await isRestoring(environment, path)) return;
  const message = `${path} does not contain a KVS store; check the path`;
  throw txnError("TXN_NO_STORE", message, { details: { path } });
}

interface Opening {
  readonly environment: Environment;
  readonly options: ResolvedStoreOptions;
  readonly lock: FileLock;
  readonly keys: KeyRing | undefined;
  readonly wal: Wal;
  readonly isNew: boolean;
  readonly closers: (() => Promise<void>)[];
}

async function openParts(opening: Opening, before: PageFileHeader): Promise<OpenedEngine> {
  const { environment, options, lock, keys, wal, isNew, closers } = opening;
  const header = { ...before, epoch: before.epoch + 1 };
  const { onProgress } = options;
  const guard = new MutationGuard();
  const pager = await Pager.open(environment, {
    path: storePaths(options.path).pages,
    memoryBytes: options.memoryBytes,
    fileId: header.fileId,
    epoch: header.epoch,
    gate: {
      get durableLsn() {
        return wal.durableLsn;
      },
      makeDurable: (lsn) => wal.sync(lsn),
    },
    ...(keys === undefined ? {} : { keys, onlySealed: keys.isAllSealed }),
    onFailure: (error) => guard.poison(error),
  });
  closers.push(() => pager.close());
  guard.onPoisoned((cause) => pager.poison(poisonOf(cause)));
  guard.onPoisoned(options.onFailure);
  const mini = new MiniTransaction({ pager, wal, guard });
  mini.checkpointLsn = header.checkpointLsn;
  const analysis = isNew
    ? NOTHING
    : await analyzeAndRedo({ environment, wal, pager, header, onProgress });
  await pager.space.load(analysis.regionCount);
  if (options.countsRows || analysis.counts !== undefined)
    mini.counts.start(analysis.committedTs, isNew ? new Map() : analysis.counts);
  const forest = new Forest({ pager, mini });
  const undoneRows: UndoneRow[] = [];
  if (!isNew) {
    forest.add(CATALOG_TREE, header.catalogRoot);
    await forest.load();
    const onRowUndone = (tree: number, key: Uint8Array): void => {
      if (undoneRows.length < UNDONE_ROWS_MAX) undoneRows.push({ tree, key });
    };
    const parts = { environment, wal, pager, mini, guard, forest, onRowUndone };
    for (const batch of analysis.losers) {
      const totalBytes = batch.lastStart - batch.firstStart;
      const onStep = (start: number): void => {
        onProgress({ phase: "undo", doneBytes: batch.lastStart - start, totalBytes });
      };
      await undoBatch({ ...parts, onStep }, batch);
    }
  }
  const holds = new LogHolds(wal);
  const opened = {
    lock,
    keys,
    holds,
    stream: await findStreamSettings(environment, options, keys),
    wal,
    pager,
    guard,
    mini,
    header,
    analysis,
    isNew,
    undoneRows,
  };
  return { ...opened, forest: isNew ? forest : await reload(opened) };
}

const NOTHING: Analysis = {
  losers: [],
  committedTs: 0,
  newestTs: 0,
  recordCount: 0,
  logBytes: 0,
  redone: { applied: 0, skipped: 0, pages: 0 },
  regionCount: 0,
  counts: undefined,
};

/** The forest as undo left it: without trees whose making was taken back. */
async function reload(parts: {
  pager: Pager;
  mini: MiniTransaction;
  header: PageFileHeader;
}): Promise<Forest> {
  const forest = new Forest(parts);
  forest.add(CATALOG_TREE, parts.header.catalogRoot);
  await forest.load();
  return forest;
}

/**
 * The store's keys: made with the store, or when a plain store is first opened with a provider.
 *
 * @returns `undefined` if the store is plain and is to stay so.
 * @throws {KvsError} `TXN_KEYS_REQUIRED`; as `KeyRing.open` and `KeyRing.create`.
 */
async function openKeys(
  environment: Environment,
  options: ResolvedStoreOptions,
  storeId: PageFileHeader["storeId"],
  isNew: boolean,
): Promise<KeyRing | undefined> {
  const { encryption, path: directory } = options;
  if (encryption === undefined) {
    const path = keyRingPath(directory);
    if ((await environment.disk.stat(path)) === undefined) return undefined;
    throw txnError(
      "TXN_KEYS_REQUIRED",
      `the store in ${directory} is encrypted; open it with the provider of its master key ` +
        "(encryption.provider, or the server's storage.encryption settings)",
      { details: { path } },
    );
  }
  const ringOptions = { directory, storeId, provider: encryption.provider };
  const ring = isNew ? undefined : await KeyRing.open(environment, ringOptions);
  return ring ?? (options.readOnly ? undefined : KeyRing.create(environment, ringOptions));
}

/** The files of a log: docs/formats/wal.md. */
const LOG_FILE_NAME = /^(?:\d{20}\.wal(?:\.named)?|segment\.new|repair(?:\.new)?)$/;

/** A new store must not share its names with files of another program. @param inLog The names in its `log`. */
async function requireFreeNames(
  { disk }: Environment,
  directory: string,
  inLog: readonly string[],
): Promise<void> {
  const [{ log }, keys] = [storePaths(directory), keyRingPath(directory)];
  const isLogTaken = inLog.length > 0 || (await disk.stat(log))?.type === "file";
  if (!isLogTaken && (await disk.stat(keys))?.type !== "directory") return;
  const path = isLogTaken ? log : keys;
  const message =
    `cannot create a database in ${directory}, because ${path} already exists; ` +
    `give the database a folder of its own, such as ${directory}/data`;
  throw new KvsError("DISK_EXISTS", message, { outcome: "none", details: { path } });
}

/** Makes an empty page file, after clearing what a creation that crashed left behind. */
async function createFiles(
  environment: Environment,
  options: ResolvedStoreOptions,
  found: PageFileHeader | undefined,
): Promise<PageFileHeader> {
  const { disk, hooks, random } = environment;
  const { pages, log } = storePaths(options.path);
  const names = (await disk.stat(log))?.type === "directory" ? await disk.list(log) : [];
  const leftovers = names.filter((name) => LOG_FILE_NAME.test(name));
  if (found === undefined && leftovers.length > 0) {
    throw txnError(
      "TXN_DAMAGED_STORE",
      `${pages} is missing, but the store's write-ahead log exists; restore the store from a backup`,
      { details: { path: pages } },
    );
  }
  if (found === undefined) await requireFreeNames(environment, options.path, names);
  await makeDirectory(environment, options.path);
  await disk.makeDirectory(log);
  const header = newHeader(random, newStoreFormat(hooks, options.isReplicated));
  if (found !== undefined) await replacePageFile(environment, options.path, header);
  for (const name of leftovers) await disk.unlink(`${log}/${name}`);
  await disk.syncDirectory(log);
  if (found === undefined) await createPageFile(environment, pages, header);
  return header;
}

/**
 * Replaces the page file before its log is cleared, and in one step. The old one may have a header that names a catalog
 * and could not be read this time. That file without its log would look like a loss, and so would a log alone.
 */
async function replacePageFile(
  environment: Environment,
  directory: string,
  header: PageFileHeader,
): Promise<void> {
  const { disk } = environment;
  const { pages } = storePaths(directory);
  const next = `${pages}.next`;
  if ((await disk.stat(next)) !== undefined) await disk.unlink(next);
  await createPageFile(environment, next, header);
  await disk.rename(next, pages);
  await disk.syncDirectory(directory);
}

/** The header of a store that is not complete: it names no catalog. */
function newHeader(random: Random, format: number): PageFileHeader {
  return {
    format,
    storeId: [random.nextUint32(), random.nextUint32()],
    fileId: random.nextUint32(),
    sequence: 0,
    checkpointLsn: toPageLsn(0),
    redoLsn: toPageLsn(0),
    catalogRoot: NO_PAGE,
    regionCount: 0,
    epoch: 0,
    publishedTimestamp: 0,
    nextTreeId: MAIN_TREE,
    isClean: false,
  };
}

function poisonOf(cause: unknown): KvsError {
  if (cause instanceof KvsError) return cause;
  return txnError("TXN_POISONED", "a write failed partway through", { cause });
}
