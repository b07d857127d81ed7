import { FIRST_FORMAT } from "@kvs/codec";
import { SHARED_PAGES } from "@kvs/codec/internal";
import { type KeyProvider } from "@kvs/env";
import { badArgument, requireInteger, requirePath } from "@kvs/env/internal";
import { type WalArchive } from "@kvs/wal";
import type { CommitStreamOptions } from "./commit/commit-stream.ts";
import { HISTORY_MS_MAX } from "./history.ts";
import { type RecoveryProgress } from "./recovery/recovery.ts";

/** Page cache unless told: half of what a node of 512 MB has for pages. */
const MEMORY_BYTES_DEFAULT: number = 128 << 20;
/** Log after which a checkpoint begins by itself: recovery reads it in about two seconds. */
const CHECKPOINT_LOG_BYTES_DEFAULT: number = 256 << 20;
/** Time after which a checkpoint begins by itself, if anything was written. */
const CHECKPOINT_INTERVAL_MS_DEFAULT = 60_000;

export interface StoreOptions {
  /** The store's directory; made if absent. */
  readonly path: string;
  /**
   * Changes nothing in the directory, which must hold a store, and refuses writes with `TXN_READ_ONLY`. Several processes can
   * have a store open so. One that was not closed is recovered in memory. Default: false.
   */
  readonly readOnly?: boolean;
  /** Where a store with `readOnly` has its temporary files. Others may use that directory too. Default: it has none. */
  readonly temporaryPath?: string;
  /** Page cache: at least four pages of 4 KB. Default 128 MiB. */
  readonly memoryBytes?: number;
  /** Length of the segments of a busy log. If it is above 1 MiB, a small or quiet log has shorter ones. Default 64 MiB. */
  readonly segmentBytes?: number;
  /** Log bytes after which a checkpoint begins. Default 256 MiB. */
  readonly checkpointLogBytes?: number;
  /** Milliseconds after which a checkpoint begins, if anything was written. Default 60,000. */
  readonly checkpointIntervalMs?: number;
  /**
   * For how many milliseconds `snapshotAt` can read the past; 0 switches that off. Default: as when the store was open
   * last, so that a tool does not discard the history of a program. It is 0 for a new store.
   */
  readonly historyMs?: number;
  /**
   * The bytes that history may take on the disk; beyond them its window is shortened. `Infinity`: no limit. Default: as many as it
   * leaves free on the disk, and at least 64 MiB. Without `historyMs`, that comes on top of the history that the store has.
   */
  readonly historyBytes?: number | undefined;
  /**
   * Seals whatever is written to the disk with AES-256-GCM. A store that was plain is sealed from now
   * on, and all of it by `rotateKeys`. A sealed store cannot be opened without. Default: plain.
   */
  readonly encryption?: EncryptionOptions;
  /**
   * Gets every segment of the log that is full, and keeps it from being dropped until it was taken, to
   * keep the whole log of a store elsewhere. A segment that is not taken stays, so the log grows:
   * watch `stats().wal.archiveError`. Closing waits for a segment that is being taken. Default: none.
   */
  readonly archive?: WalArchive;
  /** Keeps the commits for a reader, such as a continuous backup: see `CommitStream`. Not with `isReplicated`. Default: none. */
  readonly commitStream?: CommitStreamOptions;
  /** What is compressed. It can be changed at any open. Default: nothing. */
  readonly compression?: CompressionOptions;
  /**
   * Batches come from a log of others, with timestamps, through `Store.replicated`, and are durable
   * there: they are visible once applied, and on this store's disk a little later. After a crash those
   * behind `publishedTs` are applied again. Default: false.
   */
  readonly isReplicated?: boolean;
  /**
   * Whether the event loop may stand still while the disk writes, if a single caller waits for one batch
   * after the other, and as long as such writes take less than a millisecond: a third faster. Not for a
   * program that must answer others while its disk hangs. Default: true.
   */
  readonly mayBlock?: boolean;
  /**
   * The data format that a new store begins with. Choose 1 if a release before format 24 must be able to open the store.
   * Long values then take whole pages. Default: 24, or 1 with `isReplicated`, where the nodes must agree on a format.
   */
  readonly initialFormat?: number;
  /** Where a new store's log and timestamps begin: for tests of large counters. Default 0. */
  readonly startPosition?: number;
  readonly startTimestamp?: number;
  /** Told how far recovery is, some hundred times; must not throw. */
  readonly onProgress?: (progress: RecoveryProgress) => void;
  /**
   * Told once, with the cause, when a failure ended all writing; the store may still be opening or closing.
   * Must not throw.
   */
  readonly onFailure?: (error: unknown) => void;
}

export interface EncryptionOptions {
  /** Where the master keys are, which the store's own keys are wrapped with. */
  readonly provider: KeyProvider;
}

export interface CompressionOptions {
  /** Values that have pages of their own, if that saves an eighth: dense. Default: false. */
  readonly values?: boolean;
  /** Records of the log: fast. Default: false. */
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
  Pick<StoreOptions, Switches>;

/** Fills in the defaults and checks the ranges. */
export function resolveStoreOptions(options: StoreOptions): ResolvedStoreOptions {
  requirePath(options.path);
  const resolved = {
    memoryBytes: MEMORY_BYTES_DEFAULT,
    segmentBytes: 64 << 20,
    checkpointLogBytes: CHECKPOINT_LOG_BYTES_DEFAULT,
    checkpointIntervalMs: CHECKPOINT_INTERVAL_MS_DEFAULT,
    initialFormat: options.isReplicated === true ? FIRST_FORMAT : SHARED_PAGES.format,
    startPosition: 0,
    startTimestamp: 0,
    readOnly: false,
    isReplicated: false,
    mayBlock: true,
    onProgress: () => undefined,
    onFailure: () => undefined,
    ...options,
  };
  if (!(resolved.memoryBytes >= 4 * 4096))
    throw badArgument("memoryBytes", "a number of at least 16384", resolved.memoryBytes);
  const { historyMs = 0, historyBytes = Infinity, commitStream } = options;
  requireInteger("historyMs", historyMs, 0, HISTORY_MS_MAX);
  requireInteger("initialFormat", resolved.initialFormat, FIRST_FORMAT, SHARED_PAGES.format);
  if (!(historyBytes > 0)) throw badArgument("historyBytes", "a positive number", historyBytes);
  if (resolved.isReplicated && commitStream !== undefined)
    throw badArgument("commitStream", "absent with `isReplicated`", commitStream);
  const passesCommits = resolved.isReplicated || (options.archive ?? commitStream) !== undefined;
  if (resolved.readOnly && passesCommits)
    throw badArgument("readOnly", "false with `archive`, `commitStream` or `isReplicated`", true);
  return resolved;
}
