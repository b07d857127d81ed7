/** Files that are read and written whole. */
import { type Disk, readFullyAt, writeFullyAt } from "./disk.ts";
import { type Environment } from "./environment.ts";

/** The content of a file, up to `bytesMax`, or `undefined` if the file does not exist. */
export async function readFile(
  disk: Disk,
  path: string,
  bytesMax?: number,
): Promise<Uint8Array | undefined> {
  const stat = await disk.stat(path);
  if (stat === undefined) return undefined;
  const file = await disk.open(path, { readOnly: true });
  try {
    const bytes = new Uint8Array(bytesMax ?? stat.sizeBytes);
    return bytes.subarray(0, await readFullyAt(file, bytes, 0));
  } finally {
    await file.close();
  }
}

/** What has the file's new content until it takes the file's place. */
const NEW_SUFFIX = ".new";

/**
 * Replaces the contents of a small file atomically and durably, by writing a temporary file,
 * syncing it and renaming it. After a crash, the file has either its old or its new contents.
 *
 * @param directory The directory that holds `path`.
 * @throws {KvsError} Disk errors. The file then has either its old or its new contents.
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
