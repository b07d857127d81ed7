/**
 * Keeps a new, empty store from serving in the place of the database that its backup target
 * belongs to. That happens when the data's disk is not mounted.
 *
 * 1. The target is asked before the store is created, so a refusal leaves room for a restore.
 * 2. A target that does not answer proves nothing, and must not prevent a first start. The store is
 *    then created with the file `target-unchecked`. While that file exists, each start asks again,
 *    and a writer that finds another database's backups stops the store.
 * 3. A writer saves its state before it changes the target, and the file is removed before that.
 *    So the store's own backups never count against it.
 */
import {
  CancelSource,
  type Environment,
  type KvsError,
  ignoreFailure,
  isKvsError,
  quote,
  within,
} from "@kvs/env/internal";
import { makeDirectory, refuseForeignData, storePaths } from "@kvs/txn/internal";
import { archiveError } from "./archive-error.ts";
import { type BackupWriterOptions } from "./backup-writer.ts";
import { TargetClient } from "./target-client.ts";

/** How long a first start waits for the target. An SDK may need seconds to find its credentials. */
const CHECK_MS = 5000;

export interface NewStoreOptions extends Pick<BackupWriterOptions, "target" | "takeOver"> {
  /** The store's directory. */
  readonly path: string;
  /** False for one of several founders: another node's writer would not remove its file of rule 2. */
  readonly isAlone: boolean;
}

/**
 * Refuses to create a store whose target has backups. Call it before the store is opened. For an
 * existing store, it makes no request.
 *
 * @throws {KvsError} `ARCHIVE_TARGET_IN_USE`; errors of the disk.
 */
export async function checkNewStore(
  environment: Environment,
  options: NewStoreOptions,
): Promise<void> {
  const { disk } = environment;
  const { path, takeOver, isAlone } = options;
  const isNew = (await disk.stat(storePaths(path).pages)) === undefined;
  if (!isNew && !(await isUnchecked(environment, path))) return;
  await refuseForeignData(environment, path);
  const found = await askTarget(environment, options);
  if (found?.timeline !== undefined && found.timeline !== takeOver)
    throw emptyStoreError(options, found.timeline);
  if (found !== undefined || !isAlone) return;
  await makeDirectory(environment, path);
  await (await disk.open(uncheckedPath(path), { create: true })).close();
  await disk.syncDirectory(path);
}

/**
 * Adds rules 2 and 3 to the options of a store's writer.
 *
 * @param stop Must make the store refuse all requests with this error.
 */
export function guardNewStore(
  environment: Environment,
  options: BackupWriterOptions,
  path: string,
  stop: (error: KvsError) => void,
): BackupWriterOptions {
  const { disk } = environment;
  const { source, target, onError } = options;
  const stopIfUnchecked = async (timeline: number): Promise<void> => {
    if (await isUnchecked(environment, path)) stop(emptyStoreError({ path, target }, timeline));
  };
  return {
    ...options,
    source: {
      ...source,
      updateState: async (change) => {
        if (await isUnchecked(environment, path)) {
          await disk.unlink(uncheckedPath(path));
          await disk.syncDirectory(path);
        }
        await source.updateState(change);
      },
    },
    onError: (error) => {
      onError?.(error);
      if (error.code === "ARCHIVE_TARGET_IN_USE" && !error.retryable)
        stopIfUnchecked(error.details["timeline"] as number).catch(ignoreFailure);
    },
  };
}

/** The target's newest timeline, if it has one; `undefined` if the target gives no answer. */
async function askTarget(
  environment: Environment,
  { target }: NewStoreOptions,
): Promise<{ readonly timeline?: number } | undefined> {
  const request = new CancelSource();
  const client = new TargetClient(environment, { target, signal: request.signal, tries: 1 });
  try {
    return await within(environment.clock, CHECK_MS, client.newestTimeline());
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined; // the writer reports the failure
  } finally {
    request.cancel();
  }
}

async function isUnchecked({ disk }: Environment, path: string): Promise<boolean> {
  return (await disk.stat(uncheckedPath(path))) !== undefined;
}

function uncheckedPath(path: string): string {
  return `${path}/target-unchecked`;
}

function emptyStoreError(
  { path, target }: Pick<NewStoreOptions, "path" | "target">,
  timeline: number,
): KvsError {
  const message =
    `${quote(path)} has no data of the database whose backups are in ${target.url}. ` +
    "If its disk is not mounted, mount it. If the data is lost, and no other node of its cluster has it, " +
    "restore it into an empty folder with kvsctl backup restore. To start a new database, choose another " +
    `backup target, or take over timeline ${timeline} with --backup-take-over or the option "takeOver"`;
  return archiveError("ARCHIVE_TARGET_IN_USE", message, { details: { path, timeline } });
}
