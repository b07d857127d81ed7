/**
 * Recognizes the mounts on which a lock succeeds although another process has it. No attempt by one process can show that, so
 * they are known by their rows in Linux's table of mounts.
 *
 * Source: proc_pid_mountinfo(5); nfs(5), `local_lock`; mount.cifs(8), `nobrl`; https://github.com/docker/for-mac/issues/7004.
 */
import { readFile, realpath } from "node:fs/promises";
import { KvsError } from "@kvs/env";
import { mountOf } from "../mounts.ts";

/**
 * Refuses a folder in which a lock would not keep a second process out. A user who guarantees that
 * there is no second process sets `KVS_SINGLE_PROCESS=1`.
 *
 * @throws {KvsError} `DISK_LOCK_UNRELIABLE`.
 */
export async function requireReliableLocks(folder: string): Promise<void> {
  const doubt = await lockDoubtOf(folder);
  if (doubt === undefined || process.env["KVS_SINGLE_PROCESS"] === "1") return;
  const message =
    `a second process could open "${folder}" and damage the data: ${doubt}, ` +
    "or set KVS_SINGLE_PROCESS=1 if only one process will ever use the folder at a time";
  throw new KvsError("DISK_LOCK_UNRELIABLE", message, {
    outcome: "none",
    details: { path: folder },
  });
}

/** Says why the lock of a file may not keep others out, and what to do; `undefined` if nothing is known against it. */
async function lockDoubtOf(path: string): Promise<string | undefined> {
  if (process.platform !== "linux") return undefined;
  try {
    const [table, real] = await Promise.all([
      readFile("/proc/self/mountinfo", "utf8"),
      realpath(path),
    ]);
    return lockDoubtIn(table, real);
  } catch {
    return undefined; // `node --permission` hides the table
  }
}

/** @param path Absolute, and without links. */
export function lockDoubtIn(table: string, path: string): string | undefined {
  const { type = "", options = [] } = mountOf(() => table, path) ?? {};
  if (type === "fakeowner")
    return (
      "Docker Desktop shares this folder with the host, " +
      "and lets two processes hold the same lock there; use a named volume"
    );
  const option = options.find((each) => LOCAL_LOCKS.has(each));
  if (option === undefined) return undefined;
  return `the folder is mounted with ${option}, so other machines do not see its locks; use a local disk`;
}

/** The options with which NFS and SMB keep locks of byte ranges on their own machine. */
const LOCAL_LOCKS: ReadonlySet<string> = new Set([
  "nolock",
  "local_lock=all",
  "local_lock=posix",
  "nobrl",
]);
