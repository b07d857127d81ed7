/**
 * The folder of a node with one group, as `openReplica` and `openService` use it:
 *
 *   lock        keeps a second process out
 *   node-id-ID  an empty file that names the node
 *   log/        the Raft log
 *   snapshot    the last snapshot of the state
 */
import { type Disk, type Environment } from "@kvs/env";

import { type GroupId, type NodeId } from "../core/ids.ts";
import { invalidOptions } from "../core/raft-error.ts";
import { WalLogStore } from "../wal/wal-log-store.ts";
import { DiskSnapshotStore } from "./disk-snapshot-store.ts";
import { type GroupOptions } from "./group-options.ts";
import { MultiRaft, type MultiRaftOptions } from "./multi-raft.ts";
import { type RaftNode } from "./raft-node.ts";

export const GROUP: GroupId = 1;
/** A segment is filled with zeros when it is made, so a new log begins with a short one. */
const SMALLEST_SEGMENT_BYTES: number = 1 << 20;
/** A restart replays this much of the log in about a second. */
const SNAPSHOT_BYTES: number = 64 << 20;
/** The id is the rest of an empty file's name, so a crash cannot leave a part of it. */
const PREFIX = "node-id-";

export class ReplicaFolder {
  readonly path: string;
  readonly logs: WalLogStore;
  readonly snapshots: DiskSnapshotStore;
  readonly #environment: Environment;
  readonly #self: NodeId;
  #closeParts: () => Promise<void>;
  #closing: Promise<void> | undefined;

  private constructor(
    environment: Environment,
    { path, self }: FolderName,
    logs: WalLogStore,
    unlock: () => Promise<void>,
  ) {
    this.#environment = environment;
    this.path = path;
    this.#self = self;
    this.logs = logs;
    this.snapshots = new DiskSnapshotStore(environment, `${path}/snapshot`);
    this.#closeParts = unlock;
    this.own(logs);
  }

  /**
   * Locks a folder, which is made if absent, opens its log, and passes it to `use`. If `use` fails, the folder is closed.
   *
   * @throws {KvsError} `DISK_LOCKED`; `RAFT_INVALID_OPTIONS` if the folder belongs to another node; as `WalLogStore.open`.
   */
  static async open<T>(
    environment: Environment,
    name: FolderName,
    use: (folder: ReplicaFolder) => Promise<T>,
  ): Promise<T> {
    const { disk } = environment;
    const { path, self } = name;
    await disk.makeDirectory(path);
    const lock = await disk.lock(`${path}/lock`);
    let folder: ReplicaFolder | undefined;
    try {
      await claimFolder(disk, path, self);
      const logOptions = { path: `${path}/log`, smallestSegmentBytes: SMALLEST_SEGMENT_BYTES };
      const logs = await WalLogStore.open(environment, logOptions);
      folder = new ReplicaFolder(environment, name, logs, () => lock.release());
      return await use(folder);
    } catch (error) {
      await (folder === undefined ? lock.release() : folder.close());
      throw error;
    }
  }

  /** Closes `part` with the folder. Parts close in reverse order, also if one of them fails to close. */
  own<Part extends { close(): Promise<void> }>(part: Part): Part {
    const closeEarlier = this.#closeParts;
    this.#closeParts = () => part.close().finally(closeEarlier);
    return part;
  }

  /** Starts the node, which then owns the transport. @throws {KvsError} as `MultiRaft.open`. */
  start<Result>(
    host: Omit<MultiRaftOptions, "self">,
    options: Omit<GroupOptions<Result>, "group" | "snapshots">,
  ): Promise<RaftNode<Result>> {
    const raft = this.own(new MultiRaft(this.#environment, { ...host, self: this.#self }));
    const { snapshotBytes = SNAPSHOT_BYTES } = options;
    return raft.open({ ...options, snapshotBytes, group: GROUP, snapshots: this.snapshots });
  }

  /** Closes all parts, and unlocks the folder. A second call waits for the first. */
  close(): Promise<void> {
    return (this.#closing ??= this.#closeParts());
  }
}

interface FolderName {
  readonly path: string;
  readonly self: NodeId;
}

/**
 * Binds a locked folder to the first node that opens it. Under another id, its log and its vote would count for a node
 * that never wrote them.
 *
 * @throws {KvsError} `RAFT_INVALID_OPTIONS` if the folder belongs to another node.
 */
async function claimFolder(disk: Disk, path: string, self: NodeId): Promise<void> {
  const ownName = `${PREFIX}${self}`;
  const other = (await disk.list(path)).find((name) => name.startsWith(PREFIX) && name !== ownName);
  if (other !== undefined) {
    const owner = other.slice(PREFIX.length);
    throw invalidOptions(
      `the folder ${path} belongs to node ${owner}, but the option "self" is ${self}`,
    );
  }
  const file = await disk.open(`${path}/${ownName}`, { create: true });
  await file.close();
  await disk.syncDirectory(path);
}
