import { isoOf } from "@kvs/codec/internal";
import { type Environment, KvsError, isKvsError, quote } from "@kvs/env/internal";
import { type Store, type Timestamp, makeDirectory, removeTree } from "@kvs/txn/internal";
import { archiveError, damagedObject } from "./archive-error.ts";
import { hashContents } from "./backup-source.ts";
import { type HashRecord, drawId, nameOf, numberOf, timelineOf } from "./layout.ts";
import { isArchived } from "./object-store.ts";
import { Replay } from "./replay.ts";
import { type ReadOptions, type RestoreOptions, replayOptionsOf, surveyOf } from "./restore.ts";
import { type RestoreWindow, type Survey, type UsableBackup } from "./survey.ts";
import { TargetClient, unlessLost } from "./target-client.ts";

export interface VerifyOptions extends ReadOptions, Pick<RestoreOptions, "store" | "onProgress"> {
  /** A folder with room for the store. The restore is made in its subfolder `verify.partial`, which is removed afterwards. */
  readonly scratchPath: string;
  /** Whether to read and check every object of the older backups too. Default: true. */
  readonly checksAll?: boolean | undefined;
}

export interface BackupProof {
  /** The version at which the restored store equals the source, its time, and the hash of both. */
  readonly version: Timestamp;
  readonly timeMs: number;
  readonly hash: string;
  /** The log was replayed on from there, to this commit. */
  readonly replayedToVersion: Timestamp;
  /** If `window.problems` is not empty, objects outside this restore are missing or damaged, or commits never reached the target: report that as a failure. */
  readonly window: RestoreWindow;
}

const WORK_FOLDER = "verify.partial";
/**
 * A verification begins only if this many times the full backup's length is free, so that it never fills a database's disk.
 * The log may make the scratch store much longer than that, so the replay ends once the store is longer than the free space.
 */
const FREE_FACTOR = 2;
/** The page cache of the scratch store. It may live beside a database in a small server. */
const MEMORY_BYTES: number = 32 << 20;

/**
 * Proves the newest backup from the target alone: restores it to the version of the newest hash that the source has
 * recorded, compares the hashes, and replays the rest of the log. It notes the proof in the target, if it may write there.
 *
 * @throws {KvsError} `ARCHIVE_PROOF_FAILED`; `ARCHIVE_DAMAGED` or `ARCHIVE_OUTSIDE_WINDOW`, whose message has the window that
 *   can be restored; `DISK_FULL`; `ARCHIVE_KEY_MISMATCH`; errors of the target and the keys.
 *
 * @example
 * ```ts
 * const { timeMs, window } = await verifyBackup(environment, { target, scratchPath: tmpdir() });
 * if (window.problems.length > 0) process.exitCode = 1;
 * ```
 */
export async function verifyBackup(
  environment: Environment,
  options: VerifyOptions,
): Promise<BackupProof> {
  const { disk, clock, random } = environment;
  const target = new TargetClient(environment, options);
  const survey = await surveyOf(target);
  const hashName = survey.hashes.findLast((name) => timelineOf(name) === survey.newestTimeline);
  const version = hashName === undefined ? -1 : numberOf(hashName);
  const newest = (await survey.usable()).filter((each) => each.isNewest);
  if (newest.length === 0) throw await survey.refusal("the newest commit");
  const backup = newest.findLast((each) => each.version <= version);
  if (backup === undefined) {
    const message =
      "the backup can be restored, but its source has not yet recorded a hash to compare it with; " +
      "the hash is recorded after each full backup, so keep the database running with this target and verify again later";
    throw archiveError("ARCHIVE_OUTSIDE_WINDOW", message, { retryable: true });
  }
  const path = `${options.scratchPath}/${WORK_FOLDER}`;
  await makeDirectory(environment, path);
  const lock = await disk.lock(`${path}/lock`);
  let proof: Omit<BackupProof, "window" | "timeMs">;
  try {
    proof = await prove(
      { environment, target, options, path: `${path}/replay` },
      backup,
      hashName!,
    );
  } catch (error) {
    survey.noteProblem(error);
    throw await survey.refusal("the newest commit");
  } finally {
    await removeTree(disk, `${path}/replay`).finally(() => lock.release());
    await removeTree(disk, path);
  }
  if (options.checksAll !== false) await checkAll(target, survey);
  survey.lastProofMs = Math.max(0, clock.wallMs());
  const origin = { timelineId: backup.timelineId, writerId: drawId(random) };
  await target
    .createRecord(nameOf("proofs", backup.timeline, survey.lastProofMs), origin, { version })
    .catch((error: unknown) => {
      if (!isKvsError(error) || !/^(?:TARGET|KEY)_/.test(error.code)) throw error;
    });
  const timeMs = survey.dateOf(backup.timeline, proof.version);
  return { ...proof, timeMs, window: await withLostCommits(target, await survey.window()) };
}

/**
 * Adds a problem for each gap in which the source has lost commits before their upload. The pause
 * before a takeover, or before the first encrypted backup, is intended.
 */
async function withLostCommits(
  target: TargetClient,
  window: RestoreWindow,
): Promise<RestoreWindow> {
  const problems = [...window.problems];
  for (const [at, { timeline, fromMs }] of window.ranges.entries()) {
    const before = window.ranges[at - 1];
    if (before === undefined || before.timeline === timeline) continue;
    const record = await target.readTimeline(before.timeline + 1).catch(unlessLost);
    if (record?.reason !== "gap") continue;
    const message =
      `the commits between ${isoOf(before.toMs)} and ${isoOf(fromMs)} are not in the backup, ` +
      "so that period cannot be restored";
    const object = nameOf("timelines", before.timeline + 1);
    problems.push({ object, code: "ARCHIVE_GAP", message });
  }
  return { ...window, problems };
}

interface Proving {
  readonly environment: Environment;
  readonly target: TargetClient;
  readonly options: VerifyOptions;
  readonly path: string;
}

async function prove(
  { environment, target, options, path }: Proving,
  backup: UsableBackup,
  hashName: string,
): Promise<Omit<BackupProof, "window" | "timeMs">> {
  const version = numberOf(hashName);
  const recorded = await target.readRecord<HashRecord>(hashName);
  if (recorded === undefined) throw damagedObject(hashName, "is missing");
  await removeTree(environment.disk, path);
  await requireSpace(environment, options.scratchPath, FREE_FACTOR * backup.bytes);
  const beforeSegment = (scratch: Store): Promise<void> =>
    requireSpace(environment, options.scratchPath, scratch.stats().dataBytes);
  const { store, onProgress } = replayOptionsOf(options);
  const deps = { environment, target, path, onProgress, beforeSegment, keepsParts: false };
  const replay = await Replay.open(
    { ...deps, store: { memoryBytes: MEMORY_BYTES, ...store } },
    backup,
    version,
  );
  try {
    await replay.applyUpTo(version);
    const found = await hashContents(environment, replay.store, target.signal);
    if (found.version !== version || found.hash !== recorded.hash) {
      const message =
        `the restore of ${backup.name} to version ${version} differs from the source at that version; ` +
        "do not rely on this backup: take a new full backup, and check the source database for damage";
      throw archiveError("ARCHIVE_PROOF_FAILED", message, { details: { version } });
    }
    await replay.applyUpTo(backup.toVersion);
    return {
      ...found,
      replayedToVersion: replay.store.publishedTs,
    };
  } finally {
    await replay.store.close().catch(() => undefined); // it is removed anyway
  }
}

async function requireSpace({ disk }: Environment, path: string, bytes: number): Promise<void> {
  if ((await disk.space(path)).freeBytes >= bytes) return;
  const message =
    `verifying the backup needs ${bytes} free bytes in ${quote(path)}; ` +
    "free some space, or choose another folder";
  throw new KvsError("DISK_FULL", message, { outcome: "none", retryable: true, details: { path } });
}

/** Reads every object that a restore or a listing may need, and notes those that are damaged. */
async function checkAll(target: TargetClient, survey: Survey): Promise<void> {
  const checks: Promise<void>[] = [];
  const check = async (name: string): Promise<void> => {
    if (/^(?:timelines|retention)\//.test(name)) return checkRecord(target, name);
    const object = await target.fetchObject(name);
    const reader = survey.readerOf(timelineOf(name));
    // Retention has removed the object, or only its checksum can be checked.
    if (object === undefined || reader === undefined) return;
    const backup = survey.backups.find(({ timeline }) => timeline === timelineOf(name));
    const isEnd = name.startsWith("log/") && (await reader.openSegment(object)) === "end";
    if (!name.startsWith("log/")) await reader.open(object);
    if (isEnd || backup === undefined || backup.timelineId === object.timelineId) return;
    throw damagedObject(name, "belongs to another database");
  };
  for (const prefix of ["timelines/", "retention/", "parts/", "log/", "deletions/", "hashes/"]) {
    for await (const name of target.list(prefix)) {
      const checking = check(name).catch((error: unknown) => survey.noteProblem(error, name));
      checking.catch(() => undefined); // it is reported when its turn comes
      if (checks.push(checking) >= CHECKS_MAX) await checks.shift();
    }
  }
  await Promise.all(checks);
}

/** No restore needs the record of a timeline or of the retention time, so it may lie in an archive tier. */
async function checkRecord(target: TargetClient, name: string): Promise<void> {
  await target
    .withoutKey()
    .readRecord(name)
    .catch((error: unknown) => {
      if (!isArchived(error)) throw error;
    });
}

/** Objects that are checked at a time. */
const CHECKS_MAX = 4;
