import { type Disk, type Environment, parentOf } from "@kvs/env/internal";
import { checkWal } from "@kvs/wal/internal";

export { replaceFile } from "@kvs/env/internal";

/** Returns the paths of the lock file, the page file and the log in a store's directory. */
export function storePaths(path: string): { lock: string; pages: string; log: string } {
  return { lock: `${path}/lock`, pages: `${path}/pages.kvs`, log: `${path}/log` };
}

/**
 * Internal to KVS.
 * Returns the path of the timeline file, whose presence shows that the store in this directory has
 * not lost any commit. A copy never includes this file, and a restore removes it.
 */
export function timelinePath(path: string): string {
  return `${path}/timeline`;
}

/**
 * Internal to KVS.
 * Returns the path of the empty file whose presence shows that the store in this directory may have
 * lost commits. A layer that derives versions from the data removes it once it has raised them.
 */
export function rollbackPath(path: string): string {
  return `${path}/rollback`;
}

/** Internal to KVS. Durably creates the file `rollbackPath` in a store's directory. */
export async function noteRollback({ disk }: Environment, path: string): Promise<void> {
  await (await disk.open(rollbackPath(path), { create: true })).close();
  await disk.syncDirectory(path);
}

/**
 * Internal to KVS. Durably creates a directory and any missing parents. Once the call resolves, the
 * directory survives a crash, and so do any files that are later made durable in it.
 */
export async function makeDirectory({ disk }: Environment, path: string): Promise<void> {
  // A process that died may have made it a moment ago: its name is never taken for durable.
  const holders = [parentOf(path)];
  while ((await disk.stat(holders[0]!)) === undefined) holders.unshift(parentOf(holders[0]!));
  await disk.makeDirectory(path);
  for (const holder of holders) await disk.syncDirectory(holder);
}

/**
 * Internal to KVS.
 * Removes a file, or a directory with all its contents. It does nothing if the path does not exist.
 */
export async function removeTree(disk: Disk, path: string): Promise<void> {
  const stat = await disk.stat(path);
  if (stat === undefined) return;
  if (stat.type !== "directory") return disk.unlink(path);
  for (const name of await disk.list(path)) await removeTree(disk, `${path}/${name}`);
  await disk.removeDirectory(path);
}

/**
 * Internal to KVS.
 * Returns the end LSN of the log in this directory, or `undefined` if the log is damaged. The log
 * must not be open. The call reads the whole log once.
 */
export async function findLogEnd(
  environment: Environment,
  path: string,
): Promise<number | undefined> {
  const { state, endLsn } = await checkWal(environment, path);
  return state === "damaged" ? undefined : endLsn;
}
