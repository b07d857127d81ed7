import {
  requireArray,
  requireFunction,
  requireInteger,
  requireObject,
  requirePath,
} from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { type NodeId } from "../src/core/ids.ts";
import { checkNetworkOptions, checkReplicaOptions } from "../src/driver/check-options.ts";
import { type GroupOptions } from "../src/driver/group-options.ts";
import {
  type ListeningTransportOptions,
  NetworkTransport,
} from "../src/driver/network-transport.ts";
import { type RaftNode } from "../src/driver/raft-node.ts";
import { GROUP, ReplicaFolder } from "../src/driver/replica-folder.ts";
import { InProcessHub } from "../src/driver/transport.ts";

export interface OpenReplicaOptions<Result = unknown> extends Omit<
  GroupOptions<Result>,
  "group" | "log" | "snapshots"
> {
  /**
   * The id of this node. It is recorded in the folder, which then cannot be opened with a different
   * id.
   */
  readonly self: NodeId;
  /**
   * The ids of the group's initial members. Pass the same list to each of them. Pass an empty list
   * for a node that waits to be added. Once the folder has a log, the members are read from that
   * log.
   */
  readonly members: readonly NodeId[];
  /**
   * The address that this node listens on, and how it finds its peers. If all nodes run in this
   * process, pass an `InProcessHub` instead.
   */
  readonly network: Omit<ListeningTransportOptions, "self"> | InProcessHub;
}

export interface Replica<Result = unknown> extends AsyncDisposable {
  /** The running node, which accepts proposals and read requests. */
  readonly node: RaftNode<Result>;
  /** Stops the node, closes its sockets and files, and unlocks its folder. A second call waits for the first. */
  close(): Promise<void>;
}

/**
 * Starts one node of one Raft group, with its log and its snapshots in a folder. The folder stays
 * locked until the replica is closed.
 *
 * @param path A folder for the node alone, which is created if necessary.
 * @throws {KvsError} `DISK_LOCKED` if the folder is already open, in this process or another; the
 *   errors of `WalLogStore.open`, `NetworkTransport.open` and `MultiRaft.open`.
 *
 * @example
 * ```ts
 * const addressOf = (id: number) => `ws://127.0.0.1:${8000 + id}/`;
 * const network = { cluster: 1, host: "127.0.0.1", port: 8001, addressOf };
 * const members = [1, 2, 3];
 * const { node } = await openReplica("./node-1", { self: 1, members, machine, network });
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
  return await ReplicaFolder.open(environment, { path, self }, async (folder) => {
    const log = await folder.logs.group(GROUP, { incoming: members });
    const transport =
      network instanceof InProcessHub
        ? network.transport(environment, self)
        : await NetworkTransport.open(environment, { ...network, self });
    const node = await folder.start<Result>({ transport }, { ...groupOptions, log });
    const close = (): Promise<void> => folder.close();
    return { node, close, [Symbol.asyncDispose]: close };
  });
}

/** Runs before the folder records the id and the founders, which cannot be corrected later. */
function checkOptions(options: OpenReplicaOptions): void {
  requireObject("options", options);
  const { self, members, network } = options;
  requireInteger("self", self, 1);
  requireArray("members", members);
  for (const member of members) requireInteger("each member", member, 1);
  checkReplicaOptions("options", options);
  requireObject("network", network);
  if (network instanceof InProcessHub) return;
  requireInteger("network.cluster", network.cluster, 0);
  requireFunction("network.addressOf", network.addressOf);
  checkNetworkOptions("network", network);
}
