import type { BackupStatus } from "@kvs/archive/core";
import { type KeyProvider, type KvsError } from "@kvs/env";
import {
  type Database,
  KnownOptions,
  badArgument,
  checkInteger,
  checkListener,
  describeGiven,
} from "@kvs/protocol";

/** The options of `open` for a continuous backup. */
export interface OpenBackupOptions {
  /** Backs the folder up continuously, to a folder, `s3://bucket/prefix` or `azblob://container/prefix`. Default: no backup. */
  readonly backupTo?: string | undefined;
  /** How it does so. It has no effect without `backupTo`. */
  readonly backup?: BackupOptions | undefined;
}

export interface BackupOptions {
  /** When full backups are taken: an interval such as `"6h"`, or cron in UTC such as `"30 2 * * *"`. Default: `"1d"`. */
  readonly schedule?: string | undefined;
  /** Every moment of this time before now can be restored. Default: `"7d"`. */
  readonly keepFor?: string | undefined;
  /** When the newest backup is restored and compared with the data, as `schedule`. Default: never. */
  readonly verifySchedule?: string | undefined;
  /** The folder for those restores. Default: the database's. */
  readonly scratchDir?: string | undefined;
  /** Encrypts the backups. Default: the provider of `encryption`, if there is one. */
  readonly keyProvider?: KeyProvider | undefined;
  /** The most log that is kept while the target is down. More makes a gap in the restore window. Default: 1 GiB. */
  readonly holdBytes?: number | undefined;
  /** The timeline of a database that is gone, or of this one before it was moved, whose target this one takes over. */
  readonly takeOver?: number | undefined;
  /** Receives each new failure and each gap. Default: `process.emitWarning`. */
  readonly onError?: ((error: KvsError) => void) | undefined;
}

/** What `open` returns. */
export interface EmbeddedDatabase extends Database {
  /**
   * Absent unless the folder is open with `backupTo`.
   *
   * @example
   * ```ts
   * const db = await open("./data", { backupTo: "s3://backups/shop" });
   * await db.continuousBackup!.flush();
   * console.log(db.continuousBackup!.status().lagMs);
   * ```
   */
  readonly continuousBackup?: ContinuousBackup;
}

export interface ContinuousBackup {
  status(): BackupStatus;
  /**
   * Waits until every write so far can be restored from the target. In a new target that includes a full backup.
   *
   * @throws {KvsError} The first failure that it meets. The backup goes on trying.
   */
  flush(): Promise<void>;
}

/** A backup that the closing of its store ends. */
export interface RunningBackup extends ContinuousBackup {
  /** Uploads what is left, for a bounded time. It does not throw. */
  close(): Promise<void>;
}

const BACKUP_OPTIONS: KnownOptions<BackupOptions> = new KnownOptions("backup", {
  schedule: true,
  keepFor: true,
  verifySchedule: true,
  scratchDir: true,
  keyProvider: true,
  holdBytes: true,
  takeOver: true,
  onError: true,
});

const HOLD_BYTES_MIN: number = 1 << 20;

/** @throws {KvsError} `BAD_OPTION`. */
export function checkBackupOptions({ backupTo, backup }: OpenBackupOptions): void {
  const { holdBytes, takeOver, onError, keyProvider, ...texts } = BACKUP_OPTIONS.read(backup);
  for (const [name, value] of Object.entries({ backupTo, ...texts })) {
    if (value === undefined || (typeof value === "string" && value !== "")) continue;
    throw badArgument(name, `${name} is a text that is not empty, not ${describeGiven(value)}`);
  }
  checkInteger("holdBytes", holdBytes, HOLD_BYTES_MIN);
  checkInteger("takeOver", takeOver, 1);
  checkListener("onError", onError);
  if (keyProvider !== undefined && typeof keyProvider?.wrap !== "function") {
    // What was given may be a password, and has no place in a message.
    throw badArgument(
      "keyProvider",
      'keyProvider takes a provider of master keys: fileKeyProvider("master.keys")',
    );
  }
}
