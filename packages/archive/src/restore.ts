import { isoOf } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Environment,
  type KeyProvider,
  KvsError,
  quote,
} from "@kvs/env/internal";
import {
  type Timestamp,
  makeDirectory,
  noteRollback,
  removeTree,
  storePaths,
  timestampFromMs,
} from "@kvs/txn/internal";
import { archiveError } from "./archive-error.ts";
import { isContinuedAt } from "./deletions.ts";
import { type Deletion, numberOf, timelineOf } from "./layout.ts";
import { type ObjectStore } from "./object-store.ts";
import {
  Replay,
  type ReplayDependencies,
  type RestoreProgress,
  type RestoredStoreOptions,
  forgetProgress,
  storePathOf,
} from "./replay.ts";
import { type BackupProblem, type RestoreWindow, Survey, type UsableBackup } from "./survey.ts";
import { TargetClient } from "./target-client.ts";

/** Where backups are read from. */
export interface ReadOptions {
  readonly target: ObjectStore;
  /** The master keys, if the backups are encrypted. With a provider, objects that are not encrypted are refused. */
  readonly keyProvider?: KeyProvider | undefined;
  readonly signal?: CancelSignal | undefined;
}

export interface RestoreOptions extends ReadOptions {
  /** An empty or absent folder, or one in which a restore was interrupted. */
  readonly path: string;
  /** The result has every commit up to this time (milliseconds since 1970) or version. Default: the newest commit. */
  readonly at?: RestoreMoment | undefined;
  /** Looks in this timeline only. Default: in the one that was current at that moment. */
  readonly timeline?: number | undefined;
  /** `encryption` defaults to `keyProvider`. */
  readonly store?: RestoredStoreOptions | undefined;
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
}

export type RestoreMoment = { readonly timeMs: number } | { readonly version: Timestamp };

export interface RestoredBackup {
  /** The newest commit in the restored store, and its time. */
  readonly version: Timestamp;
  readonly timeMs: number;
  readonly timeline: number;
  /** Whether opening the store needs a master key. */
  readonly isEncrypted: boolean;
  /** Missing or damaged objects that this restore could do without. Show them to the user. */
  readonly problems: readonly BackupProblem[];
}

/** The folder within the result's folder in which the store is built. */
const WORK_FOLDER = "restore.partial";
/** While this file exists, `Store.open` refuses the folder with `TXN_RESTORE_INCOMPLETE`. */
const MARKER = "pages.kvs.restoring";
/** Names that a folder without data may have, and those that an interrupted restore leaves. */
const HARMLESS_NAMES: readonly string[] = ["lock", "lost+found"];
const UNFINISHED_NAMES: readonly string[] = [MARKER, WORK_FOLDER, "log", "keys", "rollback"];

/**
 * Makes a store with the contents that the source had at a moment. The folder holds a store only when all is there. After an
 * interruption, the same call resumes. If a full backup is damaged, an older one is used.
 *
 * The result is a new database: it cannot write to this target unless it takes the target over. The disk needs room for the
 * store and, unless the target is a folder, for a while also for the compressed full backup.
 *
 * @throws {KvsError} `ARCHIVE_OUTSIDE_WINDOW` or `ARCHIVE_DAMAGED`, whose message has the window that can be restored;
 *   `MOMENT_AMBIGUOUS`; `TXN_STORE_EXISTS` if the folder holds anything else; `ARCHIVE_KEY_MISMATCH`; errors of the target, the keys and the disk.
 *
 * @example
 * ```ts
 * const at = { timeMs: Date.now() - 10 * 60_000 };
 * const { version } = await restoreBackup(environment, { target, path: "restored", at });
 * ```
 */
export async function restoreBackup(
  environment: Environment,
  options: RestoreOptions,
): Promise<RestoredBackup> {
  const { disk } = environment;
  const { path } = options;
  await requireNoData(environment, path);
  const target = new TargetClient(environment, options);
  const survey = await surveyOf(target);
  await choosePlan(survey, options, undefined); // a moment that cannot be restored leaves nothing on the disk
  await makeDirectory(environment, path);
  const lock = await disk.lock(storePaths(path).lock);
  try {
    await requireNoData(environment, path);
    await (await disk.open(`${path}/${MARKER}`, { create: true })).close();
    await disk.syncDirectory(path);
    const work = {
      ...replayOptionsOf(options),
      environment,
      target,
      path: `${path}/${WORK_FOLDER}`,
    };
    const keepsParts = options.target.isLocal !== true;
    const restored = await buildStore({ ...work, keepsParts }, survey, options);
    await moveIntoPlace(environment, path);
    return restored;
  } finally {
    await lock.release();
  }
}

/**
 * Says which moments can be restored. It lists the target and reads a few objects.
 *
 * @throws {KvsError} `ARCHIVE_KEY_MISMATCH`; errors of the target and the keys.
 *
 * @example
 * ```ts
 * const { ranges, gaps, problems } = await readRestoreWindow(environment, { target });
 * ```
 */
export async function readRestoreWindow(
  environment: Environment,
  options: ReadOptions,
): Promise<RestoreWindow> {
  return (await surveyOf(new TargetClient(environment, options))).window();
}

/** Returns `lastProofMs` of the restore window, without a listing of the whole target. */
export async function readLastProofMs(
  environment: Environment,
  options: ReadOptions,
): Promise<number | undefined> {
  let lastMs: number | undefined;
  for await (const name of new TargetClient(environment, options).list("proofs/"))
    lastMs = Math.max(lastMs ?? 0, numberOf(name));
  return lastMs;
}

/** An entry of `listDeletions`. */
export interface ListedDeletion extends Deletion {
  readonly timeline: number;
  /** The time of its first commit, in milliseconds since 1970. */
  readonly timeMs: number;
}

/**
 * The drops, replacements, large deletions and large updates in the log, oldest first.
 *
 * Cost: reads the manifests, and one object for each log segment that has any, and keeps the result in memory.
 *
 * @throws {KvsError} `ARCHIVE_DAMAGED`, `ARCHIVE_KEY_MISMATCH`; errors of the target and the keys.
 *
 * @example
 * ```ts
 * for await (const { kind, name, timeMs, versionBefore } of listDeletions(environment, { target })) {
 *   console.log(kind, name, new Date(timeMs), `undo with version ${versionBefore}`);
 * }
 * ```
 */
export async function* listDeletions(
  environment: Environment,
  options: ReadOptions,
): AsyncGenerator<ListedDeletion, void, undefined> {
  const target = new TargetClient(environment, options);
  const all: ListedDeletion[] = [];
  /** Where the latest entry of each kind and name is. */
  const latest = new Map<string, number>();
  const survey = await Survey.ofManifests(target);
  for await (const name of target.list("deletions/")) {
    const timeline = timelineOf(name);
    const record = await survey
      .readerOf(timeline)
      ?.readRecord<{ readonly deletions: Deletion[] }>(name);
    for (const deletion of record?.deletions ?? []) {
      const key = `${timeline} ${deletion.kind} ${deletion.name}`;
      const at = latest.get(key) ?? all.length;
      const count = all[at] && mergedCount(all[at], deletion);
      if (count !== undefined) all[at] = { ...all[at]!, count, lastVersion: deletion.lastVersion };
      else {
        latest.set(key, all.length);
        all.push({ ...deletion, timeline, timeMs: survey.dateOf(timeline, deletion.version) });
      }
    }
  }
  // A series is listed some time after it began.
  yield* all.toSorted((one, other) => one.timeline - other.timeline || one.version - other.version);
}

/** The count of both entries together, if the later one continues the earlier one. */
function mergedCount(earlier: Deletion, later: Deletion): number | undefined {
  if (later.kind === "series") return later.version === earlier.version ? later.count : undefined;
  return isContinuedAt(earlier, later.version) ? earlier.count + later.count : undefined;
}

export async function surveyOf(target: TargetClient): Promise<Survey> {
  const survey = await Survey.of(target);
  survey.requireKey();
  return survey;
}

export function replayOptionsOf(
  options: Pick<RestoreOptions, "keyProvider" | "store" | "onProgress">,
): Pick<ReplayDependencies, "store" | "onProgress"> {
  const { keyProvider: provider, store, onProgress } = options;
  return { store: { ...(provider && { encryption: { provider } }), ...store }, onProgress };
}

async function requireNoData({ disk }: Environment, path: string): Promise<void> {
  const stat = await disk.stat(path);
  if (stat === undefined) return;
  const names = stat.type === "directory" ? await disk.list(path) : [path];
  const allowed = names.includes(MARKER)
    ? [...HARMLESS_NAMES, ...UNFINISHED_NAMES]
    : HARMLESS_NAMES;
  if (names.every((name) => allowed.includes(name))) return;
  const message = `${quote(path)} is not empty, and a restore never overwrites files; restore into an empty folder`;
  throw new KvsError("TXN_STORE_EXISTS", message, { outcome: "none", details: { path } });
}

/** Each damaged object narrows the survey, so the loop ends with a store or with no plan. */
async function buildStore(
  deps: ReplayDependencies,
  survey: Survey,
  options: RestoreOptions,
): Promise<RestoredBackup> {
  for (;;) {
    const begunFrom = await Replay.begunFrom(deps.environment, deps.path);
    const { backup, version: wanted } = await choosePlan(survey, options, begunFrom);
    let replay: Replay | undefined;
    try {
      replay = await Replay.open(deps, backup, wanted);
      await replay.applyUpTo(wanted);
    } catch (error) {
      await replay?.store.close().catch(() => undefined); // the first error is the one to report
      survey.noteProblem(error);
      continue;
    }
    const version = replay.store.publishedTs;
    const isEncrypted = replay.store.keys().length > 0;
    await replay.store.close();
    if (version > wanted) {
      const message = `${backup.name} contains commits that are newer than its recorded version; use another full backup`;
      throw archiveError("ARCHIVE_DAMAGED", message, { details: { object: backup.name } });
    }
    const { problems } = await survey.window();
    return {
      version,
      timeMs: survey.dateOf(backup.timeline, version),
      timeline: backup.timeline,
      isEncrypted,
      problems,
    };
  }
}

/** The newest full backup from which the moment can be reached, or the one with which an interrupted restore began. */
async function choosePlan(
  survey: Survey,
  { at, timeline }: RestoreOptions,
  begunFrom: string | undefined,
): Promise<{ readonly backup: UsableBackup; readonly version: Timestamp }> {
  const wantedIn = (backup: UsableBackup): Timestamp | undefined =>
    at === undefined
      ? Infinity
      : "version" in at
        ? at.version
        : survey.versionOf(backup.timeline, at.timeMs);
  // `notBeforeTs` was taken from the wall clock, so it has no lead.
  const dateTs = at !== undefined && "timeMs" in at ? timestampFromMs(at.timeMs) : undefined;
  const isVersion = at !== undefined && "version" in at;
  const all = (await survey.usable()).filter(
    (each) => each.timeline === (timeline ?? each.timeline),
  );
  // As far as the target knows, nothing was committed between its newest commit and a later time.
  const isAtEnd = (backup: UsableBackup): boolean =>
    backup.isNewest || (at === undefined && timeline !== undefined && backup.isLast);
  const fits = (backup: UsableBackup): boolean => {
    const wanted = wantedIn(backup);
    if (wanted === undefined || wanted < backup.version) return false;
    if (wanted > backup.toVersion && (isVersion || !isAtEnd(backup))) return false;
    if (timeline !== undefined || (isVersion && wanted === backup.version)) return true;
    return (dateTs ?? wanted) >= backup.notBeforeTs;
  };
  const newest = all.findLast(fits);
  if (newest === undefined) {
    const what =
      at === undefined
        ? "the newest commit"
        : "version" in at
          ? `version ${at.version}`
          : isoOf(at.timeMs);
    throw await survey.refusal(timeline === undefined ? what : `${what} in timeline ${timeline}`);
  }
  const begun = all.find(
    (each) => each.name === begunFrom && each.timeline === newest.timeline && fits(each),
  );
  const backup = begun ?? newest;
  return { backup, version: Math.min(wantedIn(backup)!, backup.toVersion) };
}

/** Moves the finished store up into the result's folder. A crash in between begins the restore anew. */
async function moveIntoPlace(environment: Environment, path: string): Promise<void> {
  const { disk } = environment;
  const work = `${path}/${WORK_FOLDER}`;
  const [from, to] = [storePaths(storePathOf(work)), storePaths(path)];
  await forgetProgress(environment, work);
  await removeTree(disk, to.log);
  await removeTree(disk, `${path}/keys`);
  await disk.makeDirectory(to.log);
  await disk.syncDirectory(path);
  for (const name of await disk.list(from.log))
    await disk.rename(`${from.log}/${name}`, `${to.log}/${name}`);
  const keys = `${storePathOf(work)}/keys`;
  if ((await disk.stat(keys)) !== undefined) await disk.rename(keys, `${path}/keys`);
  await disk.rename(from.pages, `${path}/${MARKER}`);
  for (const directory of [to.log, path, from.log, storePathOf(work)])
    await disk.syncDirectory(directory);
  await removeTree(disk, work);
  await noteRollback(environment, path); // also makes the removal durable
  await disk.rename(`${path}/${MARKER}`, to.pages);
  await disk.syncDirectory(path);
}
