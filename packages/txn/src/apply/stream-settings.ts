/**
 * Remembers that a store's commit stream has a reader, such as a continuous backup. A script or a
 * tool that opens the store without that reader then keeps the commits for it.
 *
 * The file `commit-stream` holds `holdBytes` as a decimal number. It is not part of a hot copy, so a
 * restored store keeps no commits for the original's reader.
 */
import { decodeUtf8, encodeUtf8, isUtf8 } from "@kvs/codec/internal";
import { type Environment, isKvsError, readFile, replaceFile } from "@kvs/env/internal";

export interface StreamSettings {
  readonly holdBytes: number;
  /** False if the store was opened without `commitStream`, and keeps commits for a later open. */
  readonly hasReader: boolean;
}

/** The members of `StoreOptions` that decide whether a store retains commits. */
interface StreamOptions {
  readonly path: string;
  readonly commitStream?: { readonly holdBytes: number } | false;
  readonly readOnly: boolean;
  readonly isReplicated: boolean;
}

/** Returns the settings, or `undefined` if no commits are kept. Call it under the store's lock. */
export async function findStreamSettings(
  environment: Environment,
  { path, commitStream, readOnly, isReplicated }: StreamOptions,
  keys: { readonly isAllSealed: boolean } | undefined,
): Promise<StreamSettings | undefined> {
  if (commitStream) return { holdBytes: commitStream.holdBytes, hasReader: true };
  if (readOnly || isReplicated) return undefined;
  const holdBytes = await readHoldBytes(environment, path);
  if (holdBytes === undefined) return undefined;
  // The log of a store that is being encrypted has plain text, which must not be kept.
  const hasPlainLog = keys !== undefined && !keys.isAllSealed;
  if (commitStream !== false && !hasPlainLog) return { holdBytes, hasReader: false };
  await forgetStream(environment, path);
  return undefined;
}

/** Internal to KVS. Whether the store in this directory keeps its commits for a reader. */
export async function hasStreamReader({ disk }: Environment, path: string): Promise<boolean> {
  return (await disk.stat(filePath(path))) !== undefined;
}

/** Durably records that the stream has a reader. */
export async function rememberStream(
  environment: Environment,
  path: string,
  holdBytes: number,
): Promise<void> {
  if ((await readHoldBytes(environment, path)) === holdBytes) return;
  try {
    await replaceFile(environment, path, filePath(path), encodeUtf8(`${holdBytes}\n`));
  } catch (error) {
    // The store must open on a full disk, which has no room to keep commits anyway.
    if (!isKvsError(error, "DISK_FULL")) throw error;
  }
}

/** Removes the file. If that fails or is not durable, the next open only keeps too much log. */
export async function forgetStream({ disk }: Environment, path: string): Promise<void> {
  try {
    await disk.unlink(filePath(path));
  } catch (error) {
    if (!isKvsError(error)) throw error;
  }
}

/** Returns `Infinity` for a damaged file, so that only the free disk space limits the log. */
async function readHoldBytes({ disk }: Environment, path: string): Promise<number | undefined> {
  const bytes = await readFile(disk, filePath(path));
  if (bytes === undefined) return undefined;
  const holdBytes = isUtf8(bytes) ? Number(decodeUtf8(bytes)) : NaN;
  return holdBytes >= 0 ? holdBytes : Infinity;
}

function filePath(path: string): string {
  return `${path}/commit-stream`;
}
