import {
  type KeyProvider,
  aPositiveNumber,
  badArgument,
  requireInteger,
  requirePath,
} from "@kvs/env/internal";
import { type WalArchive } from "@kvs/wal";
import type { CommitStreamOptions } from "../apply/commit-stream.ts";
import { HISTORY_MS_MAX } from "../trees/history.ts";
import { type RecoveryProgress } from "../recovery/recovery.ts";
import { refuseInitialFormat } from "../base/store-format.ts";

/** Page cache unless told: half of what a node of 512 MB has for pages. */
const MEMORY_BYTES_DEFAULT: number = 128 << 20;
/** The shortest log that starts a checkpoint: recovery reads it in about two seconds. */
const CHECKPOINT_LOG_BYTES_DEFAULT: number = 256 << 20;
/** Time after which a checkpoint begins by itself, if anything was written. */
const CHECKPOINT_INTERVAL_MS_DEFAULT = 60_000;

export interface StoreOptions {
  /** The store's directory, which is created if necessary. */
  readonly path: string;
  /**
   * Opens an existing store without changing its directory, and refuses writes with
   * `TXN_READ_ONLY`. Several processes can open a store this way at once. A store that was not
   * closed cleanly is recovered in memory. Default: false.
   */
  readonly readOnly?: boolean;
  /**
   * The directory for the temporary files of a `readOnly` store. Other programs may use the same
   * directory. Default: the store has no temporary files.
   */
  readonly temporaryPath?: string;
  /**
   * The size of the page cache, at least 16 KiB (four pages). The default is 128 MiB for a `Store`
   * and for `":memory:"`. For a folder, `open` of `kvsdb` derives it from the memory of the machine
   * or container: 1/8 below 1 GiB, 128 MiB up to 4 GiB, and then 1/32, at most 1 GiB.
   */
  readonly memoryBytes?: number;
  /**
   * The maximum size of a log file. If it is above 1 MiB, a small or quiet log uses shorter files.
   * Default: 64 MiB.
   */
  readonly segmentBytes?: number;
  /**
   * Starts a checkpoint after this many bytes have been written to the log. Default: 256 MiB, and
   * up to 512 MiB while writes are scattered over a large store, if memory and disk allow it.
   */
  readonly checkpointLogBytes?: number;
  /** Starts a checkpoint after this many milliseconds, if anything was written. Default: 60,000. */
  readonly checkpointIntervalMs?: number;
  /**
   * How many milliseconds into the past `snapshotAt` can read. 0 turns history off. The default is
   * the value with which the store was last opened, so that opening it with a tool does not discard
   * an application's history. For a new store, it is 0.
   */
  readonly historyMs?: number | undefined;
  /**
   * The size limit for past versions on disk. At the limit, the oldest are dropped early.
   * `Infinity` means no limit.
   *
   * With `"auto"`, history may grow until it is as large as the remaining free disk space, and
   * always to at least 64 MiB. The default is the stored limit, which is `"auto"` at first.
   */
  readonly historyBytes?: number | "auto" | undefined;
  /**
   * Encrypts everything that is written to disk, with AES-256-GCM. Opening an unencrypted store
   * with this option encrypts its existing data first. An encrypted store cannot be opened without
   * this option. Default: no encryption.
   */
  readonly encryption?: EncryptionOptions;
  /**
   * Receives each full log segment, so that you can keep the store's whole log elsewhere. A segment
   * is not deleted until the archive has taken it, so the log grows while the archive fails: watch
   * `stats().wal.archiveError`. Closing waits for a segment that is being archived. Default: none.
   */
  readonly archive?: WalArchive;
  /**
   * Retains the commits for a reader, such as a continuous backup. See `CommitStream`. It cannot be
   * combined with `isReplicated`.
   *
   * Once a stream was started, an open without this option goes on retaining commits for the
   * reader's return, until they exceed `holdBytes`. `false` ends that at once.
   */
  readonly commitStream?: CommitStreamOptions | false;
  /**
   * Compresses long values, the log, or both. You can change this setting each time you open the
   * store. Default: none.
   */
  readonly compression?: CompressionOptions;
  /**
   * Makes the store apply timestamped batches from an external log, through `Store.replicated`. The
   * batches are already durable in that log, so they are visible once applied, and reach this
   * store's disk a little later. After a crash, the batches after `publishedTs` are applied again.
   * Default: false.
   */
  readonly isReplicated?: boolean;
  /**
   * Internal to KVS.
   * Keeps the counts that `Store.rowCount` returns. Set it only if the keys of the main tree have
   * few prefixes. A store whose log has the counts keeps them without this option. Default: false.
   */
  readonly countsRows?: boolean;
  /**
   * Lets a single writer block the event loop during disk writes, which makes its writes about a
   * third faster. It applies only while a single caller awaits one batch after another, and such
   * writes take less than a millisecond. Turn it off to stay responsive when the disk hangs.
   * Default: true.
   */
  readonly mayBlock?: boolean;
  /**
   * The position at which a new store's log begins. Tests use it to simulate a store that has
   * written a lot. Default: 0.
   */
  readonly startPosition?: number;
  /**
   * The timestamp at which a new store begins. Tests use it to exercise very large timestamps.
   * Default: 0.
   */
  readonly startTimestamp?: number;
  /**
   * Called with the progress of crash recovery, up to a few hundred times per recovery. It must not
   * throw.
   */
  readonly onProgress?: (progress: RecoveryProgress) => void;
  /**
   * Called once, with the error, when a failure has stopped all writes. The store may still be
   * opening or closing. It must not throw.
   */
  readonly onFailure?: (error: unknown) => void;
}

export interface EncryptionOptions {
  /** Provides the master keys, which wrap the store's own data keys. */
  readonly provider: KeyProvider;
}

export interface CompressionOptions {
  /**
   * Compresses values that are large enough to be stored in separate pages, if that saves at least
   * an eighth of their size. It uses a method that favors small size over speed. Default: false.
   */
  readonly values?: boolean;
  /** Compresses log records, with a method that favors speed. Default: false. */
  readonly log?: boolean;
}

type Switches =
  | "encryption"
  | "compression"
  | "archive"
  | "commitStream"
  | "temporaryPath"
  | "historyMs"
  | "historyBytes";

export type ResolvedStoreOptions = Required<Omit<StoreOptions, Switches>> &
  Pick<StoreOptions, Switches> & { readonly isCheckpointDistanceFixed: boolean };

/** Fills in the defaults and checks the ranges. */
export function resolveStoreOptions(options: StoreOptions): ResolvedStoreOptions {
  requirePath(options.path);
  const resolved = {
    memoryBytes: MEMORY_BYTES_DEFAULT,
    segmentBytes: 64 << 20,
    checkpointLogBytes: CHECKPOINT_LOG_BYTES_DEFAULT,
    checkpointIntervalMs: CHECKPOINT_INTERVAL_MS_DEFAULT,
    startPosition: 0,
    startTimestamp: 0,
    readOnly: false,
    isReplicated: false,
    countsRows: false,
    mayBlock: true,
    onProgress: () => undefined,
    onFailure: () => undefined,
    ...options,
    isCheckpointDistanceFixed: options.checkpointLogBytes !== undefined,
  };
  if (!(resolved.memoryBytes >= 4 * 4096))
    throw badArgument("memoryBytes", "a number of at least 16384", resolved.memoryBytes);
  const { historyMs = 0, historyBytes = "auto", commitStream } = options;
  requireInteger("historyMs", historyMs, 0, HISTORY_MS_MAX);
  refuseInitialFormat(options);
  if (historyBytes !== "auto") aPositiveNumber("historyBytes", historyBytes);
  if (resolved.isReplicated && commitStream)
    throw badArgument("commitStream", "omitted when `isReplicated` is set", commitStream);
  const passesCommits = resolved.isReplicated || Boolean(options.archive ?? commitStream);
  if (resolved.readOnly && passesCommits)
    throw badArgument(
      "readOnly",
      "false when `archive`, `commitStream` or `isReplicated` is set",
      true,
    );
  return resolved;
}
