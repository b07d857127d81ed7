import * as z from "zod/mini";
import { keySource } from "./key-settings.ts";
import { duration, place, size, text, whole } from "./setting-schemas.ts";
import type { Setting } from "./settings.ts";

/** The settings of the continuous backup. Absent from a configuration that a program wrote before they existed. */
export interface BackupConfig {
  /** The target's URL; "" for none, and "off" to end a backup. */
  readonly backupTo?: string;
  /** In milliseconds. */
  readonly backupUploadInterval?: number;
  /** An interval or a cron expression. */
  readonly backupSchedule?: string;
  /** In milliseconds. If it is absent, the value that is stored in the target applies. */
  readonly backupKeepFor?: number | undefined;
  /** As `backupSchedule`, or "off". */
  readonly backupVerifySchedule?: string;
  /** "" for the data directory. */
  readonly backupScratchDir?: string;
  /** With neither, the backup uses the master keys of the data, if there are any. */
  readonly backupKeyFile?: string;
  readonly backupKeySource?: string;
  readonly backupHoldSize?: number;
  /** 0: none. */
  readonly backupTakeOver?: number;
}

const DAY_MS = 86_400_000;

type BackupSettings = {
  readonly [Name in keyof BackupConfig]-?: Setting<Required<BackupConfig>[Name]>;
};

export const BACKUP_SETTINGS: BackupSettings = {
  backupTo: {
    path: "backup.to",
    variable: "KVS_BACKUP_TO",
    flag: "--backup-to <url>",
    description:
      "continuous backup target, the same on all nodes: a folder, s3://… or azblob://…; off: end a backup",
    manual: "backup.md",
    schema: text(0, 4096),
    fallback: "",
  },
  backupUploadInterval: {
    path: "backup.upload_interval",
    variable: "KVS_BACKUP_UPLOAD_INTERVAL",
    flag: "--backup-upload-interval <time>",
    description: "time between uploads; a longer time costs less",
    manual: "backup.md#cost",
    schema: duration(750, 3_600_000),
    fallback: 750,
  },
  backupSchedule: {
    path: "backup.schedule",
    variable: "KVS_BACKUP_SCHEDULE",
    flag: "--backup-schedule <when>",
    description: "when to take full backups: an interval, or a cron expression in UTC",
    schema: text(1, 255),
    fallback: "1d",
  },
  backupKeepFor: {
    path: "backup.keep_for",
    variable: "KVS_BACKUP_KEEP_FOR",
    flag: "--backup-keep-for <time>",
    description: "how far back you can restore; default: the last value, at first 7d",
    // A number without its unit, such as 30 for days, would remove nearly the whole restore window.
    schema: z.optional(duration(3_600_000, 36_600 * DAY_MS)),
    fallback: undefined,
  },
  backupVerifySchedule: {
    path: "backup.verify_schedule",
    variable: "KVS_BACKUP_VERIFY_SCHEDULE",
    flag: "--backup-verify-schedule <when>",
    description: "when to run test restores",
    schema: text(1, 255),
    fallback: "off",
  },
  backupScratchDir: {
    path: "backup.scratch_dir",
    variable: "KVS_BACKUP_SCRATCH_DIR",
    flag: "--backup-scratch-dir <folder>",
    description:
      "folder for test restores, with room for twice the data; default: the data directory",
    schema: place(0),
    fallback: "",
  },
  backupKeyFile: {
    path: "backup.key_file",
    variable: "KVS_BACKUP_KEY_FILE",
    flag: "--backup-key-file <file>",
    description: "master keys for backups and --restore-from; default: the database's keys",
    schema: place(0),
    fallback: "",
  },
  backupKeySource: {
    path: "backup.key_source",
    variable: "KVS_BACKUP_KEY_SOURCE",
    flag: "--backup-key-source <source>",
    description: "get the backup keys from a command or service",
    schema: keySource(),
    fallback: "",
  },
  backupHoldSize: {
    path: "backup.hold_size",
    variable: "KVS_BACKUP_HOLD_SIZE",
    flag: "--backup-hold-size <size>",
    description: "log to keep while the target is down; exceeding it leaves a gap",
    schema: size(1 << 20, 2 ** 40),
    fallback: 1 << 30,
  },
  backupTakeOver: {
    path: "backup.take_over",
    variable: "KVS_BACKUP_TAKE_OVER",
    flag: "--backup-take-over <timeline>",
    description: "end this timeline, and take over a lost server's target",
    manual: "backup.md#the-server-is-lost",
    schema: whole(0, 2 ** 31),
    fallback: 0,
  },
};

/** Settings that would have no effect, because there is no target. */
export function idleBackupSettings(config: BackupConfig): (keyof BackupConfig)[] {
  if ((config.backupTo ?? "") !== "") return [];
  const names = Object.keys(BACKUP_SETTINGS) as (keyof BackupConfig)[];
  return names.filter(
    (name) => ![undefined, BACKUP_SETTINGS[name].fallback].includes(config[name]),
  );
}
