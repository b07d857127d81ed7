import type { BackupStatus } from "@kvs/archive/core";
import {
  type Environment,
  type KeyProvider,
  type KvsError,
  durationMsOf,
  quote,
} from "@kvs/env/internal";
import {
  type Database,
  KnownOptions,
  type TakenBackup,
  badArgument,
  checkInteger,
  checkListener,
  describeGiven,
} from "@kvs/protocol/internal";
import { hasStreamReader } from "@kvs/txn/internal";

/** The options of `open` for a continuous backup. */
export interface OpenBackupOptions {
  /**
   * The target of a continuous backup of the database's folder: another folder,
   * `s3://bucket/prefix` or `azblob://container/prefix`. Default: no uploads.
   *
   * A folder that has been backed up keeps its log while this option is omitted, up to
   * `backup.holdBytes`, and uploads it when the option is given again. `false` drops that log.
   * For such a folder, `undefined` is refused, since it may come from a variable that is not set.
   */
  readonly backupTo?: string | false | undefined;
  /** The settings of the continuous backup. They have no effect without `backupTo`. */
  readonly backup?: BackupOptions | undefined;
}

export interface BackupOptions {
  /**
   * The interval between uploads of the log of recent writes, at most `"1h"`. A longer interval
   * means fewer requests, but the backup lags further behind. Default: `"750ms"`.
   */
  readonly uploadInterval?: string | undefined;
  /**
   * When full backups are taken: an interval such as `"6h"`, or a cron expression in UTC such as
   * `"30 2 * * *"`. Default: `"1d"`.
   */
  readonly schedule?: string | undefined;
  /**
   * How long backups are kept, which is how far back you can restore. Default: the value that is
   * stored in the target, which is `"7d"` at first.
   */
  readonly keepFor?: string | undefined;
  /**
   * When to test the newest backup by restoring it and comparing it with the database. The format
   * is the same as for `schedule`. Default: never.
   */
  readonly verifySchedule?: string | undefined;
  /** The folder for the test restores of `verifySchedule`. Default: the database's folder. */
  readonly scratchDir?: string | undefined;
  /**
   * Provides the master keys for encrypting the backups. Default: the key provider in the
   * `encryption` option, if that option is set.
   */
  readonly keyProvider?: KeyProvider | undefined;
  /**
   * The maximum size, in bytes, of the log that is kept for upload while the backup target is
   * unavailable. If the log grows beyond this size, the backup has a gap: a period that cannot be
   * restored. Default: 1 GiB.
   */
  readonly holdBytes?: number | undefined;
  /**
   * Lets a restored or moved database reuse its previous backup target. Pass the timeline number
   * that the `ARCHIVE_TARGET_IN_USE` error reports.
   */
  readonly takeOver?: number | undefined;
  /**
   * Called for each new backup failure, and for each gap (a period that cannot be restored).
   * Default: `process.emitWarning`.
   */
  readonly onError?: ((error: KvsError) => void) | undefined;
}

/** A database that runs in this process, as `open` returns it. */
export interface EmbeddedDatabase extends Database {
  /**
   * Controls the continuous backup. It is `undefined` unless the folder is open with `backupTo`.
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
  /** Returns the backup's state, its lag and its last error. */
  status(): BackupStatus;
  /**
   * Waits until every write made so far can be restored from the backup target. If the target is
   * new, or a backup file is missing from it, this includes waiting for a full backup.
   *
   * If you call `flush` often, or the backed-up log is long, the check for missing files covers
   * only the end of the log, and runs at most once every 30 seconds.
   *
   * @throws {KvsError} The first failure that occurs. The backup itself keeps retrying.
   */
  flush(): Promise<void>;
  /**
   * Takes a full backup now, and waits until it is complete.
   *
   * @throws {KvsError} The same errors as `flush`.
   */
  take(): Promise<TakenBackup>;
}

/** A backup that the closing of its store ends. */
export interface RunningBackup extends ContinuousBackup {
  /** Does the work of `close`, and goes on running. It does not throw. @returns Whether every write so far can be restored. */
  settle(timeoutMs: number): Promise<boolean>;
  /**
   * Uploads what is left, and stops.
   *
   * @param timeoutMs Default: ten seconds.
   * @throws {KvsError} `ARCHIVE_INCOMPLETE` if that was not all.
   */
  close(timeoutMs?: number): Promise<void>;
}

const BACKUP_OPTIONS: KnownOptions<BackupOptions> = new KnownOptions("backup", {
  uploadInterval: true,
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
const UPLOAD_INTERVAL_MS = { min: 750, max: 3_600_000 } as const;

/** `undefined` for the default. @throws {KvsError} `BAD_OPTION`. */
export function uploadIntervalMsOf({ uploadInterval: text }: BackupOptions): number | undefined {
  if (text === undefined) return undefined;
  const ms = durationMsOf(text) ?? 0;
  if (ms >= UPLOAD_INTERVAL_MS.min && ms <= UPLOAD_INTERVAL_MS.max) return ms;
  const expected = '"uploadInterval" must be a duration from "750ms" to "1h", such as "30s"';
  throw badArgument("uploadInterval", `${expected}, but got ${describeGiven(text)}`);
}

/** @throws {KvsError} `BAD_OPTION`. */
export function checkBackupOptions({ backupTo, backup }: OpenBackupOptions): void {
  const { holdBytes, takeOver, onError, keyProvider, ...texts } = BACKUP_OPTIONS.read(backup);
  const target = backupTo === false ? {} : { backupTo };
  for (const [name, value] of Object.entries({ ...target, ...texts })) {
    if (value === undefined || (typeof value === "string" && value !== "")) continue;
    throw badArgument(
      name,
      `"${name}" must be a non-empty string, but got ${describeGiven(value)}`,
    );
  }
  checkInteger("holdBytes", holdBytes, HOLD_BYTES_MIN);
  checkInteger("takeOver", takeOver, 1);
  checkListener("onError", onError);
  if (keyProvider !== undefined && typeof keyProvider?.wrap !== "function") {
    // What was given may be a password, and has no place in a message.
    throw badArgument(
      "keyProvider",
      '"keyProvider" must be a master key provider, such as fileKeyProvider("master.keys")',
    );
  }
}

/**
 * Refuses `backupTo: undefined` where it would stop a folder's backup.
 *
 * @param given The caller's own object, which still has its undefined members.
 * @throws {KvsError} `BAD_OPTION`.
 */
export async function refuseUnsetTarget(
  environment: Environment,
  path: string,
  given: OpenBackupOptions & { readonly readOnly?: boolean | undefined },
): Promise<void> {
  const isUnset = "backupTo" in given && given.backupTo === undefined && given.readOnly !== true;
  if (!isUnset || !(await hasStreamReader(environment, path))) return;
  const message =
    `"backupTo" must be the backup target of ${quote(path)}, but got undefined; if it comes from a variable, ` +
    "check that the variable is set. Omit the option to keep the writes for a later upload, or pass false to end the backup";
  throw badArgument("backupTo", message);
}
