import { type Disk, type Environment, parentOf } from "@kvs/env";
import { checkWal } from "@kvs/wal";

export { replaceFile } from "@kvs/env/internal";

/** The files below a store's directory. */
export function storePaths(path: string): { lock: string; pages: string; log: string } {
  return { lock: `${path}/lock`, pages: `${path}/pages.kvs`, log: `${path}/log` };
}

/**
 * Internal to KVS.
 * The file that vouches that the store in this directory has lost no commit. A copy never holds it, and a restore removes it.
 */
export function timelinePath(path: string): string {
  return `${path}/timeline`;
}

/**
 * Internal to KVS.
 * Makes a directory and the missing ones above it. When this resolves, no crash takes the directory away, nor
 * what is made durable in it.
 */
export async function makeDirectory({ disk }: Environment, path: string): Promise<void> {
  // A process that died may have made it a moment ago: its name is never taken for durable.
  const holders = [parentOf(path)];
  while ((await disk.stat(holders[0]!)) === undefined) holders.unshift(parentOf(holders[0]!));
  await disk.makeDirectory(path);
  for (const holder of holders) await disk.syncDirectory(holder);
}

/** Internal to KVS. Removes a file, or a directory with all that is in it, if it is there. */
export async function removeTree(disk: Disk, path: string): Promise<void> {
  const stat = await disk.stat(path);
  if (stat === undefined) return;
  if (stat.type !== "directory") return disk.unlink(path);
  for (const name of await disk.list(path)) await removeTree(disk, `${path}/${name}`);
  await disk.removeDirectory(path);
}

/**
 * Internal to KVS.
 * Where the log in this directory ends, which nobody has open; `undefined` if it is damaged. Cost: reads the log once.
 */
export async function findLogEnd(
  environment: Environment,
  path: string,
): Promise<number | undefined> {
  const { state, endLsn } = await checkWal(environment, path);
  return state === "damaged" ? undefined : endLsn;
}
