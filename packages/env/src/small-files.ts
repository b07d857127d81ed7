/** Files that are read and written whole. */
import { type Disk, readFullyAt, writeFullyAt } from "./disk.ts";
import { type Environment } from "./environment.ts";

/** The content of a file, or `undefined` if it does not exist. */
export async function readFile(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  const stat = await disk.stat(path);
  if (stat === undefined) return undefined;
  const file = await disk.open(path, { readOnly: true });
  try {
    const bytes = new Uint8Array(stat.sizeBytes);
    return bytes.subarray(0, await readFullyAt(file, bytes, 0));
  } finally {
    await file.close();
  }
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
