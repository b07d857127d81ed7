import { createReadStream, existsSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { createNodeEnvironment } from "@kvs/node";
import { restoreCopy, storePaths } from "@kvs/txn/internal";
import { CommandFailure, type Invocation, callersPath, unreadable } from "../invocation.ts";

const READ_BYTES: number = 1 << 20;

/** Makes a data directory from a copy; `-` reads it from standard input. */
export async function restore(
  invocation: Invocation,
  file: string,
  dataDir: string,
): Promise<void> {
  requireNoTruncatedLog(dataDir);
  const source = await openBackupFile(file, "restore from");
  const report = await restoreCopy(createNodeEnvironment(), source, callersPath(dataDir));
  if (invocation.output.isJson) return invocation.output.value(report);
  const made = new Date(report.createdMs).toISOString();
  await invocation.output.say(
    `restored the backup of ${made} into ${dataDir} (${report.pages} pages)`,
  );
  if (report.isEncrypted)
    await invocation.output.say("the data is encrypted; you need its master key to open it");
}

/**
 * Opens a backup file, or standard input for `-`, and waits until it is readable.
 *
 * @param verb What the command would do with a backup target, for the advice if `file` is a directory.
 */
export async function openBackupFile(
  file: string,
  verb: "restore from" | "verify",
): Promise<Readable> {
  const source: Readable =
    file === "-"
      ? process.stdin
      : createReadStream(callersPath(file), { highWaterMark: READ_BYTES });
  const opened = new Promise<void>((resolve, reject) => {
    source.once("readable", resolve).once("end", resolve).once("error", reject);
  });
  await opened.catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== "EISDIR") throw unreadable(file, error);
    throw new CommandFailure(`${file} is a directory; to ${verb} a backup target, use --from`);
  });
  return source;
}

/**
 * A node would apply its log to the restored store, and silently lack the writes between the copy and the log's
 * beginning. The file of its sessions tells of such a log: docs/formats/sessions.md. A store is refused by `restoreCopy`.
 */
function requireNoTruncatedLog(dataDir: string): void {
  const path = callersPath(dataDir);
  if (!existsSync(join(path, "sessions")) || existsSync(storePaths(path).pages)) return;
  throw new CommandFailure(
    `${dataDir} already contains a node's log; restore into an empty directory`,
  );
}
