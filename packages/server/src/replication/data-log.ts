import { CopyOnWriteDisk, type Environment, isKvsError } from "@kvs/env/internal";
import { type NodeRecord } from "@kvs/protocol";
import { isStandalone, noteStandalone } from "@kvs/query/engine/internal";
import { type LogIndex } from "@kvs/raft";
import { type WalGroupLog, WalLogStore } from "@kvs/raft/wal";
import {
  KeyRing,
  SEGMENT_BYTES_DEFAULT,
  type Store,
  type StoreOptions,
  smallestSegmentBytes,
} from "@kvs/txn/internal";
import { NodeFile } from "./membership/node-file.ts";
import { type StoreMachine } from "./store-machine.ts";

/** The id of the Raft group that replicates the data. There is no other group. */
export const DATA_GROUP = 1;
/**
 * A store with a timestamp below this has no data. A new replicated store counts from 0, whereas the timestamp of a
 * real commit comes from the clock and is far larger.
 */
const FRESH_TS = 4096;
/**
 * A log shorter than this share of a segment is not dropped on close, because replaying it takes about as long as
 * dropping it.
 */
const DROPPED_FROM_SHARE = 1 / 16;

/**
 * Opens the log of the data group. If the store already has data, from a single server or a standby, the new log starts
 * after them, so other members receive a snapshot first.
 */
export async function openLog(
  log: WalLogStore,
  { store, machine }: { readonly store: Store; readonly machine: StoreMachine },
  file: NodeFile,
  members: readonly NodeRecord[],
): Promise<WalGroupLog> {
  const incoming = file.isInvited ? [] : members.map(({ id }) => id);
  const groupLog = await log.group(DATA_GROUP, { incoming });
  const { lastIndex, hardState, base } = groupLog.image();
  const isNew = lastIndex === 0 && hardState.term === 0;
  // After a promotion, only a store that ends exactly at the fork may count as the start of the log. A node that lags
  // keeps an empty log, so it cannot be elected, and gets a snapshot.
  const forkTs = file.site?.promotion?.forkTs;
  const hasFirstData = forkTs === undefined ? hasOwnData(store) : store.publishedTs === forkTs;
  if (!isNew || incoming.length === 0 || !hasFirstData) return groupLog;
  // The existence of the session file shows that the log does not hold every write.
  await machine.saveSessions();
  const point = { index: 1, term: 1, configuration: base.configuration };
  groupLog.write({
    hardState: { term: 1, votedFor: 0, commitIndex: 1 },
    newBase: { point, keepsSuffix: false },
    cutFrom: 0,
    entries: [],
  });
  await groupLog.sync();
  return groupLog;
}

/** The options of the store that also apply to the cluster's log. */
type LogOptions = Pick<StoreOptions, "encryption" | "segmentBytes">;

/**
 * Opens the cluster's log for a node that holds its store's lock. With encryption, it first rewrites a log that may
 * hold records without a key, or with a retired one. After a crash, the next call repeats that.
 *
 * @throws {KvsError} as `WalLogStore.open`, `WalLogStore.rewrite` and `KeyRing.open`.
 */
export async function openLogStore(
  environment: Environment,
  file: NodeFile,
  options: LogOptions,
): Promise<WalLogStore> {
  const keys = await logKeys(environment, file, options);
  const { segmentBytes = SEGMENT_BYTES_DEFAULT } = options;
  const log = await WalLogStore.open(environment, {
    path: file.logPath,
    segmentBytes,
    smallestSegmentBytes: smallestSegmentBytes(segmentBytes),
    ...keys,
  });
  try {
    if (keys.keys !== undefined) await encryptLog(environment, log, keys.keys);
  } catch (error) {
    await log.close().catch(() => undefined); // the first error is the one to report
    throw error;
  }
  return log;
}

async function encryptLog(
  environment: Environment,
  log: WalLogStore,
  ring: KeyRing,
): Promise<void> {
  const oldKeys = (): number[] => [...ring.idsIn("retired"), ...ring.idsIn("rewritten")];
  if (ring.isAllSealed && oldKeys().length === 0) return;
  if (environment.disk instanceof CopyOnWriteDisk) return; // a reader's changes stay in memory
  if (!(await log.rewrite())) {
    // Only the leader can repair the entries, so the node has to start.
    const message =
      "the replication log has damaged entries, so its old files could not be encrypted; " +
      "restart this node after the leader has repaired them";
    return environment.trace.event("error", "server.cluster", message);
  }
  await ring.markRewritten([]);
  await ring.destroy(oldKeys());
}

/**
 * Encrypts the log of a stopped node with a new key, and destroys the old keys. Call it with the node's store open. It
 * does nothing in a directory without such a log.
 *
 * @throws {KvsError} as `openLogStore` and `KeyRing.addKey`.
 */
export async function rotateLogKeys(
  environment: Environment,
  { path, encryption }: Required<Pick<StoreOptions, "path" | "encryption">>,
): Promise<void> {
  const file = await NodeFile.find(environment, path);
  if (file === undefined || (await environment.disk.stat(file.logPath)) === undefined) return;
  const wasStandalone = await isStandalone(environment, path);
  await (await logKeys(environment, file, { encryption })).keys!.addKey();
  const log = await openLogStore(environment, file, { encryption });
  await log.close();
  // The standalone note records the end of the log, which has moved.
  if (wasStandalone) await noteStandalone(environment, path, log.extent.end);
}

/** The keys that seal the cluster's log if the store is encrypted. The log keeps its own keys in its own directory. */
export async function logKeys(
  environment: Environment,
  file: NodeFile,
  { encryption }: Pick<StoreOptions, "encryption">,
): Promise<{ readonly keys?: KeyRing }> {
  if (encryption === undefined) return {};
  const { logPath, logId } = file;
  await environment.disk.makeDirectory(logPath);
  const options = { directory: logPath, provider: encryption.provider, storeId: logId };
  const ring = await KeyRing.open(environment, options);
  return { keys: ring ?? (await KeyRing.create(environment, options)) };
}

/** Whether a store holds any commit. If the Raft log is new, those commits were made before the log began. */
export function hasOwnData({ publishedTs }: Store): boolean {
  return publishedTs >= FRESH_TS;
}

/**
 * Saves the commit index when a node closes. Otherwise a leader could truncate the last entries after the next start,
 * which is safe only if no client has seen them.
 */
export async function saveCommitIndex(groupLog: WalGroupLog, commitIndex: LogIndex): Promise<void> {
  const { hardState } = groupLog.image();
  if (hardState.commitIndex >= commitIndex) return;
  groupLog.write({
    hardState: { ...hardState, commitIndex },
    newBase: undefined,
    cutFrom: 0,
    entries: [],
  });
  await groupLog.sync();
}

/**
 * Drops the applied entries when the only member closes, so that its next start replays nothing.
 * Members of a larger cluster keep theirs for lagging followers. On a disk error, the entries stay.
 *
 * Call it after `saveCommitIndex`, because a log must begin at a committed entry.
 */
export async function dropApplied(parts: {
  readonly environment: Environment;
  readonly log: WalLogStore;
  readonly groupLog: WalGroupLog;
  readonly machine: StoreMachine;
}): Promise<void> {
  const { environment, log, groupLog, machine } = parts;
  const { head, end } = log.extent;
  if (end - head < log.segmentBytes * DROPPED_FROM_SHARE) return;
  try {
    const point = await machine.makeDurable();
    if (point === undefined) return;
    const newBase = { point, keepsSuffix: true };
    groupLog.write({ hardState: undefined, newBase, cutFrom: 0, entries: [] });
    await groupLog.sync();
    await log.prune();
  } catch (error) {
    if (!isKvsError(error)) throw error;
    const fields = { code: error.code };
    environment.trace.event(
      "warn",
      "server.cluster",
      "could not truncate the replication log",
      fields,
    );
  }
}
