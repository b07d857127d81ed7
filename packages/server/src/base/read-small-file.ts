import { type Disk, readFullyAt } from "@kvs/env/internal";

/** Reads a file up to `bytesMax`. @returns `undefined` if there is none. @throws {KvsError} errors of the disk. */
export async function readSmallFile(
  disk: Disk,
  path: string,
  bytesMax: number,
): Promise<Uint8Array | undefined> {
  if ((await disk.stat(path)) === undefined) return undefined;
  const file = await disk.open(path, { readOnly: true });
  try {
    const bytes = new Uint8Array(Math.min(await file.size(), bytesMax));
    await readFullyAt(file, bytes, 0);
    return bytes;
  } finally {
    await file.close();
  }
}
