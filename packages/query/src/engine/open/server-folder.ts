/**
 * How a folder passes between a server and a program that opens it.
 *
 * A server's newest writes may be in the cluster's log alone, and other nodes get all writes from there. So a program may
 * write only if the store has everything, and no other node exists. A server that has always been alone says both when it
 * stops, in the file `standalone`. `open` then removes the server's files, which leaves a folder like any that `open` has
 * made. The next server founds a new cluster of one with these data.
 *
 * 1. The note holds the position at which the cluster's log ended. Every start of a server appends to that log, so a note
 *    is void once any release has served the folder again.
 * 2. `node.json` is removed first, and the note last. Whoever finds the note alone finishes the removal.
 * 3. If the data have a cluster's history, `open` notes their last commit in the file `fork` before its first write. The next
 *    server begins a timeline there. Otherwise the program's writes into a restored copy would hide from a standby that the
 *    copy lacks the standby's newest commits.
 */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, TurnBudget, readFile } from "@kvs/env/internal";
import { type Store, type Timestamp, findLogEnd, replaceFile } from "@kvs/txn/internal";
import { HISTORY_ROW } from "../../indexes/stored-timelines.ts";
import { KeyFollower } from "../key-follower.ts";

/** It says who the node is. */
const NODE_FILE = "node.json";
const NOTE_FILE = "standalone";
const FORK_FILE = "fork";
const LOG_DIRECTORY = "raft";
const SESSIONS_FILE = "sessions";
/** More than a position has digits. */
const NOTE_BYTES_MAX = 32;

/** Whether a server keeps its data in this folder. */
export async function isServerFolder({ disk }: Environment, path: string): Promise<boolean> {
  return (await disk.stat(`${path}/${NODE_FILE}`)) !== undefined;
}

/** Notes that a server without other members has stopped, and that its store has all of its log, which ends at `logEnd`. */
export function noteStandalone(
  environment: Environment,
  path: string,
  logEnd: number,
): Promise<void> {
  return replaceFile(environment, path, `${path}/${NOTE_FILE}`, encodeUtf8(`${logEnd}\n`));
}

/** Whether the note of a server holds, so that its store has all writes. Call it with the store open. */
export async function isStandalone(environment: Environment, path: string): Promise<boolean> {
  const note = await readNote(environment, `${path}/${NOTE_FILE}`);
  if (note === undefined) return false;
  return note === `${await findLogEnd(environment, `${path}/${LOG_DIRECTORY}`)}\n`;
}

/**
 * Removes the files of a server, if it has noted that nothing is lost by that. Call it with the store open.
 *
 * @returns Whether the folder belongs to no server now.
 */
export async function takeOverFolder(environment: Environment, path: string): Promise<boolean> {
  const { disk } = environment;
  if (await isServerFolder(environment, path)) {
    if (!(await isStandalone(environment, path))) return false;
    await disk.unlink(`${path}/${NODE_FILE}`);
  }
  await removeStandaloneNote(environment, path);
  return true;
}

/** Removes the note. If `node.json` is gone, it first removes the server's other files. Call it with the store open. */
export async function removeStandaloneNote(environment: Environment, path: string): Promise<void> {
  const { disk } = environment;
  if ((await disk.stat(`${path}/${NOTE_FILE}`)) === undefined) return;
  if (!(await isServerFolder(environment, path))) {
    await disk.syncDirectory(path); // `node.json` must not come back without its log
    const names = await disk.list(path);
    if (names.includes(LOG_DIRECTORY)) {
      const log = `${path}/${LOG_DIRECTORY}`;
      for (const name of await disk.list(log)) await disk.unlink(`${log}/${name}`);
      await disk.syncDirectory(log);
      await disk.removeDirectory(log);
    }
    if (names.includes(SESSIONS_FILE)) await disk.unlink(`${path}/${SESSIONS_FILE}`);
    await disk.syncDirectory(path);
  }
  await disk.unlink(`${path}/${NOTE_FILE}`);
  await disk.syncDirectory(path);
}

/** Rule 3. Call it before a program writes in the store. */
export async function noteProgramFork(
  environment: Environment,
  store: Store,
  path: string,
): Promise<void> {
  const rows = new KeyFollower(HISTORY_ROW.database).read(store, TurnBudget.of(environment.clock));
  let hasHistory = false;
  for await (const [key] of rows) hasHistory ||= key === HISTORY_ROW.key;
  if (!hasHistory) return;
  const file = `${path}/${FORK_FILE}`;
  // A process that was killed may have written the file without syncing its directory.
  if ((await environment.disk.stat(file)) !== undefined) await environment.disk.syncDirectory(path);
  else await replaceFile(environment, path, file, encodeUtf8(`${store.publishedTs}\n`));
}

/**
 * Gives `use` the last commit before a program first opened the folder, or `undefined` if none has. Then it removes that note.
 * A damaged note reads as 0, so that no follower takes its data for an ancestor.
 */
export async function takeProgramFork(
  environment: Environment,
  path: string,
  use: (forkTs: Timestamp | undefined) => Promise<void>,
): Promise<void> {
  const { disk } = environment;
  const file = `${path}/${FORK_FILE}`;
  if ((await disk.stat(file)) === undefined) return use(undefined);
  const note = (await readNote(environment, file)) ?? "";
  await use(/^\d+\n$/.test(note) ? Number(note) : 0);
  await disk.unlink(file);
  await disk.syncDirectory(path);
}

async function readNote({ disk }: Environment, path: string): Promise<string | undefined> {
  const note = await readFile(disk, path, NOTE_BYTES_MAX);
  return note?.every((byte) => byte < 128) === true ? decodeUtf8(note) : undefined;
}
