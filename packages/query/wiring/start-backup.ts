/** Loaded only by an `open` with `backupTo`, and `@kvs/archive` with it. */
import {
  BackupWriter,
  HOLD_BYTES_DEFAULT,
  checkNewStore,
  guardNewStore,
  openStoreSource,
  openTarget,
  parseDuration,
  parseSchedule,
} from "@kvs/archive/internal";
import { type Environment, type KvsError } from "@kvs/env";
import { withoutLinks } from "@kvs/node/internal";
import { type Store } from "@kvs/txn";
import { type RunningBackup, uploadIntervalMsOf } from "../src/engine/open/backup-options.ts";
import { DeletionNames } from "../src/engine/inspect/deletion-names.ts";
import { readLeads } from "../src/rows/lead-table.ts";
import { type BackupPlan, type OpenOptions } from "../src/engine/open/open-database.ts";

/**
 * Checks the settings of a backup before its store is opened. The target gets no request until `check`.
 *
 * @param path The canonical path of the folder. It is the backup's identity, so a copy elsewhere cannot use the target.
 * @throws {KvsError} `BAD_OPTION`, `TARGET_INVALID`.
 */
export function planBackup(
  environment: Environment,
  path: string,
  url: string,
  options: OpenOptions,
): BackupPlan {
  const { backup = {}, encryption } = options;
  const { schedule, keepFor, verifySchedule, scratchDir, takeOver } = backup;
  const scratchPath = scratchDir === undefined ? path : withoutLinks(scratchDir);
  const {
    holdBytes = HOLD_BYTES_DEFAULT,
    keyProvider = encryption?.provider,
    onError = warn,
  } = backup;
  const store = encryption && { encryption };
  const settings = {
    keyProvider,
    takeOver,
    onError,
    holdBytes,
    uploadIntervalMs: uploadIntervalMsOf(backup),
    fullSchedule: schedule === undefined ? undefined : parseSchedule("schedule", schedule),
    retainMs: keepFor === undefined ? undefined : parseDuration("keepFor", keepFor),
    verify:
      verifySchedule === undefined
        ? undefined
        : { schedule: parseSchedule("verifySchedule", verifySchedule), scratchPath, store },
  };
  const target = openTarget(url);
  const check = (): Promise<void> =>
    checkNewStore(environment, { target, takeOver, path, isAlone: true }).catch(
      (error: unknown) => {
        target.close();
        throw error;
      },
    );
  const start = async (opened: Store, stop: (error: KvsError) => void): Promise<RunningBackup> => {
    const names = new DeletionNames(opened);
    await names.load();
    const source = await openStoreSource(environment, opened, {
      path,
      identity: path,
      describe: (batch) => names.describe(batch),
      skipToNewest: () => names.reload(),
      leads: () => readLeads(opened),
    });
    const guarded = guardNewStore(environment, { ...settings, source, target }, path, stop);
    const writer = BackupWriter.start(environment, guarded);
    return {
      status: () => writer.status(),
      flush: () => writer.flush(),
      take: () => writer.takeFullBackup(),
      settle: async (timeoutMs) => (await writer.settle(timeoutMs)) === undefined,
      close: (timeoutMs) => writer.finish(timeoutMs).finally(() => target.close()),
    };
  };
  return { holdBytes, check, start };
}

/** A program that has not asked for the errors must still learn that its backup does not work. */
function warn(error: KvsError): void {
  process.emitWarning(error.message, { type: "KvsBackupWarning" });
}
