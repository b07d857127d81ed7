/**
 * What a simulated disk refuses under `hasWindowsRules`. These are the strictest rules of Windows; NTFS lets a recent libuv
 * remove an open file, but FAT and network shares keep its name until the last handle is closed.
 *
 * 1. An open file is neither removed nor replaced by a rename. It can be renamed, because libuv shares that right.
 * 2. A locked file is not even renamed: SQLite, which holds the lock, does not share that right.
 * 3. A directory is not renamed while a file below it is open, and never replaces another one.
 * 4. A directory cannot be synced. A sync of a file stores its name, and all changes of names on the disk before that one.
 * 5. A file that is open for reading only cannot be synced.
 *
 * Sources: Microsoft's FILE_RENAME_INFORMATION, DeleteFile, FlushFileBuffers and "File Caching"; libuv's src/win/fs.c.
 */
import { diskError } from "./disk-error.ts";
import { type StorageState } from "./storage-state.ts";

/** Who uses the files of a disk. */
export interface FileUsers {
  /** The disk itself, and no copy of it: copies have no handles. */
  readonly state: StorageState;
  /** By the numbers of files. */
  readonly locks: ReadonlyMap<number, unknown>;
}

/** @throws {KvsError} `DISK_DENIED` by rule 1. */
export function checkUnlink(users: FileUsers, path: string): void {
  if (users.state.traits.hasWindowsRules && isInUse(users, users.state.idOf(path))) {
    throw refusal(path);
  }
}

/** @throws {KvsError} `DISK_DENIED` by rules 1 to 3. */
export function checkRename(users: FileUsers, from: string, to: string): void {
  const { state, locks } = users;
  if (!state.traits.hasWindowsRules) return;
  const [source, target] = [state.idOf(from), state.idOf(to)];
  if (source === undefined || source === target) return;
  if (isInUse(users, target) || state.directories.has(target ?? 0)) throw refusal(to);
  if (state.files.has(source) ? locks.has(source) : isInUse(users, source)) throw refusal(from);
}

/** Whether this file, or one below this directory, is open or locked. */
function isInUse(users: FileUsers, id: number | undefined): boolean {
  if (id === undefined) return false;
  const { state, locks } = users;
  const file = state.files.get(id);
  if (file !== undefined) return file.handles > 0 || locks.has(id);
  return [...state.directories.get(id)!.entries.values()].some((child) => isInUse(users, child));
}

function refusal(path: string): Error {
  return diskError("DISK_DENIED", path, "none", { isInUse: true });
}
