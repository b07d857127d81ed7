import { type Environment, isKvsError, withoutCode } from "@kvs/env/internal";
import { encryptionOf } from "./settings/key-settings.ts";
import { backupKeysOf } from "./load-backup.ts";
import { invalid } from "./settings/load-config.ts";
import { RESTORE_SETTINGS } from "./settings/restore-settings.ts";
import { type ServerConfig } from "./settings/settings.ts";

/**
 * Fills a data directory without data from the backup that `--restore-from` names, or resumes that. A directory with data
 * stays as it is, and the target is not asked then.
 *
 * @throws {KvsError} `CONFIG_INVALID` for a wrong URL and a missing SDK; as `restoreBackup`.
 */
export async function restoreAtStart(
  environment: Environment,
  config: ServerConfig,
): Promise<void> {
  const { restoreFrom = "", restoreAt = "", dataDir: path } = config;
  const { trace } = environment;
  if (restoreFrom === "") return;
  if (await hasData(environment, path)) {
    const message =
      "skipping the restore because the data directory is not empty; remove --restore-from, or this node " +
      "will start a second cluster with old data if its disk is ever lost";
    trace.event("warn", "server.backup", message);
    return;
  }
  const { openTarget, restoreBackup } = await import("@kvs/archive");
  try {
    const target = openTarget(restoreFrom);
    trace.event("info", "server.backup", "restoring from the backup", { target: target.url });
    const { version, timeline, problems } = await restoreBackup(environment, {
      target,
      path,
      keyProvider: backupKeysOf(config),
      at: restoreAt === "" ? undefined : { timeMs: Date.parse(restoreAt) },
      store: { memoryBytes: config.memory, ...encryptionOf(config) },
    }).finally(() => target.close());
    for (const { message: problem } of problems) {
      trace.event(
        "warn",
        "server.backup",
        "the restore succeeded despite a missing or damaged backup object",
        { problem },
      );
    }
    trace.event("info", "server.backup", "restore complete", { version, timeline });
  } catch (error) {
    if (!isKvsError(error, "TARGET_INVALID")) throw error;
    throw invalid([`${RESTORE_SETTINGS.restoreFrom.path}: ${withoutCode(error)}`]);
  }
}

/** A restore makes `pages.kvs` last. After a snapshot from another node, only `node.json` is still at the top. */
async function hasData({ disk }: Environment, path: string): Promise<boolean> {
  const found = await Promise.all(
    ["pages.kvs", "node.json"].map((name) => disk.stat(`${path}/${name}`)),
  );
  return found.some((stat) => stat !== undefined);
}
