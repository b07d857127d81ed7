import { type Disk, type Environment, parentOf, writeFullyAt } from "@kvs/env";
import { checkWal } from "@kvs/wal";

/** The files below a store's directory. */
export function storePaths(path: string): { lock: string; pages: string; log: string } {
  return { lock: `${path}/lock`, pages: `${path}/pages.kvs`, log: `${path}/log` };
}

/** The file that vouches that the store in this directory has lost no commit. A copy never holds it, and a restore removes it. */
export function timelinePath(path: string): string {
  return `${path}/timeline`;
}

/**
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

/** Removes a file, or a directory with all that is in it, if it is there. */
export async function removeTree(disk: Disk, path: string): Promise<void> {
  const stat = await disk.stat(path);
  if (stat === undefined) return;
  if (stat.type !== "directory") return disk.unlink(path);
  for (const name of await disk.list(path)) await removeTree(disk, `${path}/${name}`);
  await disk.removeDirectory(path);
}

/** Where the log in this directory ends, which nobody has open; `undefined` if it is damaged. Cost: reads the log once. */
export async function findLogEnd(
  environment: Environment,
  path: string,
): Promise<number | undefined> {
  const { state, endLsn } = await checkWal(environment, path);
  return state === "damaged" ? undefined : endLsn;
}

/** What has the file's new content until it takes the file's place. */
const NEW_SUFFIX = ".new";

/**
 * Gives a small file new content, durably: written under another name, synced, renamed. After a crash
 * the file is the old one or the new one, whole.
 *
 * @param directory The directory that holds `path`.
 * @throws {KvsError} of the disk: the file is then the old one or the new one.
 */
export async function replaceFile(
  environment: Environment,
  directory: string,
  path: string,
  content: Uint8Array,
): Promise<void> {
  const { disk } = environment;
  const newPath = `${path}${NEW_SUFFIX}`;
  const file = await disk.open(newPath, { create: true });
  try {
    await file.truncate(0); // a crash may have left one
    await writeFullyAt(file, content, 0);
    await file.datasync();
  } finally {
    await file.close();
  }
  await disk.rename(newPath, path);
  await disk.syncDirectory(directory);
}
