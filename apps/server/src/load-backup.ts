import type { Schedule } from "@kvs/archive";
import {
  type Environment,
  type KeyProvider,
  type KvsError,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import { keyProvider, parseKeySource } from "@kvs/node/internal";
import { type ReplicatedNode, type StartBackup } from "@kvs/server";
import type { ClusterBackupOptions } from "@kvs/server/backup";
import { BACKUP_SETTINGS, type BackupConfig } from "./settings/backup-settings.ts";
import { encryptionOf } from "./settings/key-settings.ts";
import { invalid } from "./settings/load-config.ts";
import { type ServerConfig } from "./settings/settings.ts";

export interface LoadedBackup {
  readonly start: StartBackup;
  /** Runs the server's last stop. @throws {KvsError} `ARCHIVE_INCOMPLETE` if its node has left commits out of the backup. */
  watchStop(stop: () => Promise<void>): Promise<void>;
  /** Closes the connections to the target. Call it after the node has closed. */
  close(): void;
}

/**
 * Loads the backup's code and the target's SDK, unless the backup is off. It makes no request, so a target that is down
 * does not keep the server from its start.
 *
 * @throws {KvsError} `CONFIG_INVALID` for a wrong URL or schedule, and for a missing SDK.
 */
export async function loadBackup(config: ServerConfig): Promise<LoadedBackup | undefined> {
  const { backupTo = "" } = config;
  if (backupTo === "" || backupTo === "off") return undefined;
  const { openTarget, parseSchedule } = await import("@kvs/archive/internal");
  const { clusterBackup } = await import("@kvs/server/backup");
  try {
    const schedules = schedulesOf(config, parseSchedule);
    const target = openTarget(backupTo);
    const stopping: { failure?: KvsError | undefined } = {};
    const watchStop = async (stop: () => Promise<void>): Promise<void> => {
      delete stopping.failure; // a node also closes when it changes its role
      await stop();
      if (stopping.failure !== undefined) throw stopping.failure;
    };
    const start = clusterBackup({
      target,
      ...schedules,
      keyProvider: backupKeysOf(config),
      onIncomplete: (error) => void (stopping.failure = error),
      uploadIntervalMs: config.backupUploadInterval,
      retainMs: config.backupKeepFor,
      holdBytes: config.backupHoldSize,
      takeOver: config.backupTakeOver || undefined,
    });
    return { start, watchStop, close: () => target.close() };
  } catch (error) {
    if (!isKvsError(error, "BAD_OPTION", "TARGET_INVALID")) throw error;
    const setting = error.code === "BAD_OPTION" ? "" : `${BACKUP_SETTINGS.backupTo.path}: `;
    throw invalid([setting + withoutCode(error)]);
  }
}

/** Warns whenever a node without a target begins to lead a cluster that has had one, because no other node backs up then. */
export function warnOfMissingTarget({ trace }: Environment, node: ReplicatedNode): void {
  const look = async (): Promise<void> => {
    if (!node.isLeading || !(await node.wasBackedUp())) return;
    const message =
      "continuous backup has stopped because this node is the leader and was started without --backup-to";
    trace.event("warn", "server.backup", message);
  };
  node.onLeadership(() => void look());
  void look();
}

function schedulesOf(
  config: ServerConfig,
  parse: (setting: string, text: string) => Schedule,
): Pick<ClusterBackupOptions, "fullSchedule" | "verify"> {
  const { backupSchedule: full, backupVerifySchedule: verify } = BACKUP_SETTINGS;
  const { backupSchedule = full.fallback, backupVerifySchedule = verify.fallback } = config;
  const fullSchedule = parse(full.path, backupSchedule);
  if (backupVerifySchedule === "off") return { fullSchedule };
  const schedule = parse(verify.path, backupVerifySchedule);
  const scratchPath = config.backupScratchDir || config.dataDir;
  return { fullSchedule, verify: { schedule, scratchPath, store: encryptionOf(config) } };
}

/** The master keys of a backup target: its own, or else those of the data. */
export function backupKeysOf(config: ServerConfig): KeyProvider | undefined {
  return ownKeysOf(config) ?? encryptionOf(config).encryption?.provider;
}

function ownKeysOf({
  backupKeyFile: path = "",
  backupKeySource: source = "",
}: BackupConfig): KeyProvider | undefined {
  if (path !== "") return keyProvider({ type: "file", path });
  return source === "" ? undefined : keyProvider(parseKeySource(source));
}
