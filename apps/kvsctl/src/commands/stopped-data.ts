import { type Environment, isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import type { Database } from "@kvs/protocol";
import { ReplicatedNode, type StoppedNode, findStoppedNode } from "@kvs/server/internal";
import { storePaths } from "@kvs/txn/internal";
import { CommandFailure, callersPath } from "../invocation.ts";
import { type OfflineFlags, encryptionOf } from "./encryption.ts";

/** Page cache of a node that a command opens for itself. */
export const MEMORY_BYTES: number = 64 << 20;

/** A data directory that no server has open. */
export interface StoppedData extends StoppedNode {
  /** The directory of the store. */
  readonly path: string;
}

/** Refuses a folder that is no data directory, or that a server has open. */
export async function stoppedData(
  environment: Environment,
  { dataDir }: OfflineFlags,
): Promise<StoppedData> {
  const node = await findStoppedNode(environment, callersPath(dataDir));
  const { path } = node.store;
  await requireData(environment, path, { dataDir });
  const { lock } = storePaths(path);
  try {
    await (await environment.disk.lock(lock)).release();
  } catch (error) {
    if (!isKvsError(error, "DISK_LOCKED")) throw error;
    const message = `${dataDir} is in use by a server; stop the server first`;
    throw new CommandFailure(message, { cause: error });
  }
  return { ...node, path };
}

/** Refuses a folder without a store. @param path Where the store is, in or below the folder. */
export async function requireData(
  environment: Environment,
  path: string,
  { dataDir }: OfflineFlags,
): Promise<void> {
  if ((await environment.disk.stat(storePaths(path).pages)) !== undefined) return;
  throw new CommandFailure(
    `${dataDir} contains no KVS data; specify the data directory with --data-dir`,
  );
}

/**
 * Opens a stopped server's data as the server would, with all that was ever answered, and closes them. Those
 * of a larger cluster are refused: only the cluster knows what is newest.
 */
export async function withStoppedNode(
  environment: Environment,
  flags: OfflineFlags,
  body: (node: ReplicatedNode) => Promise<void>,
): Promise<void> {
  const { memberCount } = await stoppedData(environment, flags);
  if (memberCount > 1) {
    throw new CommandFailure(
      `${flags.dataDir} belongs to one of ${memberCount} cluster nodes, ` +
        "and may lack the newest writes; connect to the running cluster instead",
    );
  }
  const node = await openAlone(environment, flags);
  try {
    await body(node);
  } finally {
    await node.close();
  }
}

/** Opens the data as the only node of its cluster. */
export function openAlone(environment: Environment, flags: OfflineFlags): Promise<ReplicatedNode> {
  const alone = { name: "kvsctl", host: "127.0.0.1", port: 1 };
  return ReplicatedNode.open(environment, {
    cluster: { nodeName: alone.name, nodes: [alone] },
    store: { path: callersPath(flags.dataDir), memoryBytes: MEMORY_BYTES, ...encryptionOf(flags) },
  });
}

/** As `withStoppedNode`, with a database. A program can open the folder again afterwards. */
export function withStoppedDatabase(
  flags: OfflineFlags,
  body: (database: Database) => Promise<void>,
): Promise<void> {
  return withStoppedNode(createNodeEnvironment(), flags, async (node) => {
    await body(await node.open("default"));
  });
}
