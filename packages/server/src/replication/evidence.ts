import { CopyOnWriteDisk, type Environment, isKvsError } from "@kvs/env/internal";
import {
  Store,
  type StoreOptions,
  isFullyEncrypted,
  makeDirectory,
  removeTree,
  storePaths,
} from "@kvs/txn/internal";
import { TIMELINES_FILE } from "../timelines/timelines-file.ts";
import { type NodeFile } from "./membership/node-file.ts";

/** Matches the folders of evidence. A folder that the administrator has renamed is not removed. */
const FOLDER_NAME = /^evidence-\d+$/;
/** The evidence must leave this much free for the logs, and this share of the data's size for their growth. */
const FREE_BYTES_MIN: number = 64 << 20;
const FREE_SHARE_MIN = 1 / 4;

/**
 * Keeps a closed store that a repair has replaced as *evidence*, for later inspection. Its files
 * move into their own folder, and earlier evidence is removed. The page file moves last, so a
 * folder that a crash has left incomplete does not open as a store.
 *
 * @returns The folder, or `undefined` if the disk has too little room to keep the files.
 * @throws {KvsError} errors of the disk.
 */
export async function keepEvidence(
  environment: Environment,
  file: NodeFile,
  old: { readonly path: string; readonly dataBytes: number },
): Promise<string | undefined> {
  const { disk } = environment;
  const directory = file.pathOf("");
  for (const name of await disk.list(directory)) {
    if (FOLDER_NAME.test(name)) await removeTree(disk, file.pathOf(name));
  }
  const { freeBytes } = await disk.space(directory);
  if (freeBytes < FREE_BYTES_MIN + old.dataBytes * FREE_SHARE_MIN) return undefined;
  const path = file.pathOf(`evidence-${file.stateNumber}`);
  const [from, to] = [storePaths(old.path), storePaths(path)];
  await makeDirectory(environment, to.log);
  for (const name of await disk.list(from.log))
    await disk.rename(`${from.log}/${name}`, `${to.log}/${name}`);
  for (const name of await disk.list(old.path)) {
    if (name === "keys" || name === TIMELINES_FILE)
      await disk.rename(`${old.path}/${name}`, `${path}/${name}`);
  }
  for (const each of [to.log, from.log, path]) await disk.syncDirectory(each);
  await disk.rename(from.pages, to.pages);
  for (const each of [path, old.path]) await disk.syncDirectory(each);
  return path;
}

/**
 * Encrypts the evidence of a repair from before the node had a key. Evidence that is too damaged to
 * be encrypted, that a crash has left incomplete, or whose master key is gone, is removed. Call it
 * with the node's store open.
 *
 * @throws {KvsError} errors of the disk and of the key provider.
 */
export async function encryptEvidence(
  environment: Environment,
  file: NodeFile,
  { encryption, memoryBytes }: Pick<StoreOptions, "encryption" | "memoryBytes">,
): Promise<void> {
  const { disk, trace } = environment;
  if (encryption === undefined) return;
  if (disk instanceof CopyOnWriteDisk) return; // a reader's changes stay in memory
  const directory = file.pathOf("");
  for (const name of await disk.list(directory)) {
    if (!FOLDER_NAME.test(name)) continue;
    const path = file.pathOf(name);
    const options = { path, encryption, ...(memoryBytes !== undefined && { memoryBytes }) };
    if (await tryToEncrypt(environment, options)) continue;
    const message = "removing the evidence of an earlier repair, because it cannot be encrypted";
    trace.event("warn", "server.cluster", message, { path });
    await removeTree(disk, path);
    await disk.syncDirectory(directory);
  }
}

/** Returns false if the store is incomplete or damaged, or needs a master key that is gone. */
async function tryToEncrypt(environment: Environment, options: StoreOptions): Promise<boolean> {
  const { path } = options;
  if ((await environment.disk.stat(storePaths(path).pages)) === undefined) return false;
  try {
    if (await isFullyEncrypted(environment, path)) return true;
    await (await Store.open(environment, { ...options, isReplicated: true })).close();
    return true;
  } catch (error) {
    // Rewrapping a node's keys skips its evidence, which therefore still needs the earlier master key.
    if (isKvsError(error, "KEY_UNKNOWN_MASTER", "KEY_REFUSED")) return false;
    if (!isKvsError(error) || error.retryable || /^(?:DISK|KEY)_/.test(error.code)) throw error;
    return false;
  }
}
