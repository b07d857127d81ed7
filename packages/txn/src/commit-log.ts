import { type KvsError } from "@kvs/env";
import { type Timestamp } from "./timestamp.ts";

/**
 * The one way in for changes: where evaluated batches go to become durable, applied and visible.
 *
 * In a process alone it is the engine's log (`Store`); in a server it is consensus. The code that evaluates
 * conditions, filters and constraints never knows which, and has to make sure itself that what it
 * evaluated against has not changed when the batch is applied: by holding locks on the keys from
 * before it reads until `propose` has answered.
 *
 * 1. Batches are applied whole, in the order of the calls.
 * 2. When `propose` resolves, the batch is durable, and every later read sees it.
 */
export interface CommitPipe {
  /**
   * Whether writers are told of their places. Then autocommit writes are proposed in the order of their calls, and
   * one that only waits for the disk holds up nobody who writes the same keys.
   */
  readonly tellsPlaces?: boolean;
  /**
   * @param batch As `encodeBatch` made it; must stay unchanged until the promise settles.
   * @param origin What the caller of `Transactions.write` or `Transaction.commit` gave that is no pipe; see `pipeVia`.
   * @param writer Told if the pipe tells places.
   * @returns The commit timestamp: the version of what the batch wrote.
   * @throws {KvsError} with the outcome "none" if the batch certainly has no effect, "unknown" if
   *   nobody can tell. If it may still take effect, `details.version` says under which timestamp.
   */
  propose(
    batch: Uint8Array,
    origin?: object,
    writer?: BatchWriter,
  ): Promise<{ readonly version: Timestamp }>;
  /** Whether `proposeBlind` may be called with this batch now. A pipe that tells places takes none. */
  takesBlind?(batch: Uint8Array): boolean;
  /**
   * As `propose`, for a batch whose key nobody has locked: earlier batches of that key may still be under way. The
   * outcome goes to `writer`, perhaps within this call.
   */
  proposeBlind?(batch: Uint8Array, origin: object, writer: BlindWriter): void;
  /**
   * Waits until all that was proposed is durable: for a reader that has seen writes whose outcome is unknown.
   * A pipe that tells places has it.
   *
   * @throws {KvsError} if nobody can tell whether it will be.
   */
  sync?(): Promise<void>;
  /** Milliseconds since 1970 by which values expire. Default: the wall clock's, or the newest batch's. */
  nowMs?(): number;
}

/** The writer on whose behalf a batch is proposed. */
export interface BatchWriter {
  /**
   * The batch is applied, and all that are proposed later come after it, on the disk, too: what it wrote can be
   * read with `isNewest`. Only a failure that ends all writing takes it back.
   */
  onPlaced(): void;
  /** For a pipe that tells no places, because it applies a batch only once that is durable. */
  readonly link?: CommitDependency | undefined;
  /** The writes that have led to the batch, in their order. They stay valid until `propose` settles. */
  history?(): Iterable<PastWrite>;
}

/** One write of a key. A batch holds only the last one of each key. */
export interface PastWrite {
  readonly tree?: number | undefined;
  readonly key: Uint8Array;
  /** Absent for a delete. */
  readonly value?: Uint8Array | undefined;
  /** See `Transaction.annotate`. */
  readonly note?: string | undefined;
  /** The write of the same key that this one overwrites, if there is one. */
  readonly earlier?: { readonly value: Uint8Array | undefined } | undefined;
  /** True if a later write overwrites this one. */
  readonly isOverwritten?: boolean;
}

/**
 * Lets writes of one key be pipelined. A pipe that calls `onProposed` promises that a batch takes effect only
 * if all in its `after` do.
 */
export interface CommitDependency {
  /** The batches whose rows it has read before they were decided. */
  readonly after: readonly CommitDependency[] | undefined;
  /** The pipe's own. */
  refusal: KvsError | undefined;
  /** All later batches come after this one, which has this version if it takes effect. */
  onProposed(version: Timestamp): void;
}

/** The writer of a batch that has read nothing. It is told once that the batch is published, or has failed. */
export interface BlindWriter {
  /**
   * The batch is durable, and not applied yet. A pipe that calls this has later reads wait for the batch, and so the first
   * read of a transaction that begins meanwhile.
   *
   * @returns Whether the writer has answered its caller.
   */
  onCommitted?(version: Timestamp): boolean;
  /** The batch is durable, and every later read sees it. */
  onPublished(version: Timestamp): void;
  /** @param error As `CommitPipe.propose` throws it. */
  onFailed(error: unknown): void;
}

/**
 * The pipe for one write: the one that its caller brings, or else the pipe of all writes.
 *
 * @param via An object that is not a pipe is passed to `propose` as `origin`, which older programs rely on.
 */
export function pipeVia(pipe: CommitPipe, via: CommitPipe | object | undefined): CommitPipe {
  if (via === undefined) return pipe;
  if ("propose" in via) return via;
  return { propose: (batch, _origin, writer) => pipe.propose(batch, via, writer) };
}
