import { statSync } from "node:fs";
import { type Environment, type KvsError, isKvsError } from "@kvs/env";
import { type StoppedNode, findStoppedNode } from "@kvs/server/internal";
import { storePaths } from "@kvs/txn/internal";
import { CommandFailure, callersPath } from "../invocation.ts";
import type { OfflineFlags } from "./encryption.ts";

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
    const message = `${describeUse(dataDir, node, error)}; stop it first`;
    throw new CommandFailure(message, { cause: error });
  }
  return { ...node, path };
}

/** As `stoppedData`, for a command that may write to the folder. */
export async function stoppedDataToWrite(
  environment: Environment,
  flags: OfflineFlags,
): Promise<StoppedData> {
  const data = await stoppedData(environment, flags);
  refuseRootInOthersFolder(flags);
  return data;
}

/** Call this before a write. Files that root adds to another user's folder would keep that user's server from starting. */
export function refuseRootInOthersFolder({ dataDir }: OfflineFlags): void {
  if (process.geteuid?.() !== 0) return;
  const { uid } = statSync(callersPath(dataDir));
  if (uid === 0) return;
  throw new CommandFailure(
    `${dataDir} belongs to user ${uid}, who could not open the files that root adds to it; ` +
      `run this command as that user: sudo -u '#${uid}' kvsctl …`,
  );
}

/** Says who has locked a folder, with the process id where the system reveals it. */
export function describeUse(dataDir: string, { log }: StoppedNode, { details }: KvsError): string {
  const id = details["owner"] === undefined ? "" : ` (process ${details["owner"]})`;
  return `${dataDir} is in use by ${log === undefined ? "a program" : "a server"}${id}`;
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
