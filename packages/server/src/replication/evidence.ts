import { type Environment } from "@kvs/env";
import { makeDirectory, removeTree, storePaths } from "@kvs/txn";
import { TIMELINES_FILE } from "../timelines/timelines-file.ts";
import { type NodeFile } from "./membership/node-file.ts";

/** A folder that the administrator has renamed is not removed. */
const FOLDER_NAME = /^evidence-\d+$/;
/** The evidence must leave this much free for the logs, and this share of the data's size for their growth. */
const FREE_BYTES_MIN: number = 64 << 20;
const FREE_SHARE_MIN = 1 / 4;

/**
 * Moves the files of a closed store that a repair has replaced into a folder of their own, in place of earlier evidence.
 * The page file moves last, so a folder that a crash has left incomplete does not open as a store.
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
