import { type EntryReader, type LoadedLog } from "../core/log.ts";
import { type Ready } from "../core/ready.ts";

/**
 * The parts of a `Ready` that a log store must write. Received snapshot chunks are not included,
 * because they go to the snapshot store.
 */
export type LogWrite = Pick<Ready, "hardState" | "newBase" | "cutFrom" | "entries"> &
  Partial<Pick<Ready, "repairs">>;

/**
 * Stores the log of one replica of one group. A server uses `WalGroupLog` (wal/wal-group-log.ts),
 * whose sync ends in `GroupCommit` of `@kvs/wal`. An implementation must guarantee the following:
 *
 * 1. A `write` is durable once a later call of `sync` has resolved. Writes become durable in order.
 *    A crash may leave only the first part of a write.
 * 2. `image` returns what the store found when it was opened. After a crash, that includes all
 *    synced writes, and possibly some later writes, in order.
 * 3. `read` returns the entries that were written, whether they are durable or not.
 *
 * The test suite `logStoreConformance` in `@kvs/raft/conformance` checks these guarantees.
 */
export interface GroupLog extends EntryReader {
  image(): LoadedLog;
  /**
   * Performs the log writes that a `Ready` asks for. The store takes ownership of the entries.
   *
   * @throws {KvsError} If the store has already failed. In that case, nothing is written.
   */
  write(write: LogWrite): void;
  /**
   * Waits until all earlier writes are durable.
   *
   * @param mayBlock A hint that only one caller is waiting, so the sync may block the event loop.
   * @throws {KvsError} A retryable error if the disk is full. After any other error, the store is
   *   unusable and it is unknown which writes are durable, so end the process.
   */
  sync(mayBlock?: boolean): Promise<void>;
  /**
   * Frees the disk space of compacted entries. It is called once a new base of the log is durable.
   * Omit it if there is nothing to free.
   *
   * @throws {KvsError} A retryable error if the disk is full. The call is then retried after the
   *   next compaction.
   */
  prune?(): Promise<void>;
  /**
   * Releases memory that the log does not need while its group is idle. Omit it if there is none.
   */
  rest?(): void;
  /**
   * Sets the log's only listener. It is called when the entries for which `read` returned
   * `undefined` have been loaded, or with an error if loading failed.
   */
  onLoaded(listener: (error?: unknown) => void): void;
}
