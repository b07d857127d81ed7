import {
  requireArray,
  requireFunction,
  requireInteger,
  requireObject,
  requirePath,
} from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { type NodeId } from "../src/core/ids.ts";
import { DiskSnapshotStore } from "../src/driver/disk-snapshot-store.ts";
import { type GroupOptions } from "../src/driver/group-options.ts";
import { MultiRaft } from "../src/driver/multi-raft.ts";
import {
  type ListeningTransportOptions,
  NetworkTransport,
} from "../src/driver/network-transport.ts";
import { type RaftNode } from "../src/driver/raft-node.ts";
import { InProcessHub } from "../src/driver/transport.ts";
import { WalLogStore } from "../src/wal/wal-log-store.ts";
import { claimFolder } from "./claim-folder.ts";

export interface OpenReplicaOptions<Result = unknown> extends Omit<
  GroupOptions<Result>,
  "group" | "log" | "snapshots"
> {
  /** The id of this node. The folder records it, and refuses any other. */
  readonly self: NodeId;
  /**
   * The ids of the nodes that found the group, the same for all of them; none for a node that waits to be added. Once the
   * folder has a log, the members are read from that log.
   */
  readonly members: readonly NodeId[];
  /** Where this node listens and finds its peers; or a hub, if all nodes run in this process. */
  readonly network: Omit<ListeningTransportOptions, "self"> | InProcessHub;
}

export interface Replica<Result = unknown> extends AsyncDisposable {
  readonly node: RaftNode<Result>;
  /** Stops the node, closes its sockets and files, and unlocks its folder. A second call waits for the first. */
  close(): Promise<void>;
}

const GROUP = 1;
/** A segment is filled with zeros when it is made, so a new log begins with a short one. */
const SMALLEST_SEGMENT_BYTES = 1 << 20;

/**
 * Starts one node of one group, with its log and its snapshots in a folder. The folder stays locked until the replica is closed.
 *
 * @param path A folder of its own, made if absent.
 * @throws {KvsError} `DISK_LOCKED` if the folder is open, in this process or another; as `WalLogStore.open`,
 *   `NetworkTransport.open` and `MultiRaft.open`.
 *
 * @example
 * ```ts
 * const addressOf = (id: number) => `ws://127.0.0.1:${8000 + id}/`;
 * const network = { cluster: 1, host: "127.0.0.1", port: 8001, addressOf };
 * const { node } = await openReplica("./node-1", { self: 1, members: [1, 2, 3], machine, network });
 * ```
 */
export async function openReplica<Result = unknown>(
  path: string,
  options: OpenReplicaOptions<Result>,
): Promise<Replica<Result>> {
  requirePath(path);
  checkOptions(options);
  const { self, members, network, ...groupOptions } = options;
  const environment = createNodeEnvironment();
  await environment.disk.makeDirectory(path);
  const lock = await environment.disk.lock(`${path}/lock`);
  // Each part that opens wraps this function, so the parts close in reverse order, also if one of them fails to close.
  let closeParts = (): Promise<void> => lock.release();
  const own = <Part extends { close(): Promise<void> }>(part: Part): Part => {
    const closeEarlier = closeParts;
    closeParts = () => part.close().finally(closeEarlier);
    return part;
  };
  try {
    await claimFolder(environment.disk, path, self);
    const logOptions = { path: `${path}/log`, smallestSegmentBytes: SMALLEST_SEGMENT_BYTES };
    const logs = own(await WalLogStore.open(environment, logOptions));
    const log = await logs.group(GROUP, { incoming: members });
    const transport =
      network instanceof InProcessHub
        ? network.transport(environment, self)
        : await NetworkTransport.open(environment, { ...network, self });
    const raft = own(new MultiRaft(environment, { self, transport }));
    const snapshots = new DiskSnapshotStore(environment, `${path}/snapshot`);
    const node = await raft.open<Result>({ ...groupOptions, group: GROUP, log, snapshots });
    let closing: Promise<void> | undefined;
    const close = (): Promise<void> => (closing ??= closeParts());
    return { node, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await closeParts();
    throw error;
  }
}

/** Runs before the folder records the id and the founders, which cannot be corrected later. */
function checkOptions(options: OpenReplicaOptions): void {
  requireObject("options", options);
  const { self, members, machine, network } = options;
  requireInteger("self", self, 1);
  requireArray("members", members);
  for (const member of members) requireInteger("each member", member, 1);
  if (machine !== undefined) {
    requireObject("machine", machine);
    requireFunction("machine.apply", Reflect.get(machine, "apply"));
  }
  requireObject("network", network);
  if (network instanceof InProcessHub) return;
  requireInteger("network.cluster", network.cluster, 0);
  requireFunction("network.addressOf", network.addressOf);
}
