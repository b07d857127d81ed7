import { isoOf } from "@kvs/codec/internal";
import { type KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import {
  type Leads,
  type Timestamp,
  dateOfVersion,
  timestampToMs,
  versionOfDate,
} from "@kvs/txn/internal";
import { archiveError, damagedObject } from "./archive-error.ts";
import {
  type LeadsRecord,
  type Manifest,
  lastTsOf,
  nameOf,
  numberOf,
  timelineOf,
} from "./layout.ts";
import { isArchived } from "./object-store.ts";
import { findLeads } from "./stored-leads.ts";
import { type TargetClient } from "./target-client.ts";

/** What can be restored from a target. Times are milliseconds since 1970. */
export interface RestoreWindow {
  /** Every moment within a range can be restored. The oldest range is first. */
  readonly ranges: readonly RestoreRange[];
  /** The times between the ranges, and after the last range if the newest commits cannot be restored. */
  readonly gaps: readonly RestoreGap[];
  readonly fullBackups: readonly FullBackup[];
  /** Objects that are missing or unreadable. A listing finds missing ones; `verifyBackup` finds all damaged ones. */
  readonly problems: readonly BackupProblem[];
  /** Sentences about older timelines that are read with another setting of the key. Absent if there are none. */
  readonly notes?: readonly string[];
  /** When a restore last matched the source's hash. */
  readonly lastProofMs: number | undefined;
}

export interface RestoreRange {
  readonly timeline: number;
  readonly fromVersion: Timestamp;
  readonly toVersion: Timestamp;
  readonly fromMs: number;
  readonly toMs: number;
  /** True if the range ends with the newest commit that the target has received. */
  readonly isNewest: boolean;
  /** Present if the range is from before encryption was turned on. Its moments are restored without the key. */
  readonly isPlain?: true;
}

export interface RestoreGap {
  readonly fromMs: number;
  /** `undefined` if no range follows. */
  readonly toMs: number | undefined;
}

export interface FullBackup {
  readonly timeline: number;
  readonly version: Timestamp;
  readonly completedMs: number;
  /** Its length before compression, and in the target. */
  readonly bytes: number;
  readonly storedBytes: number;
}

export interface BackupProblem {
  /** Its name within the target. */
  readonly object: string;
  readonly code: string;
  readonly message: string;
}

/** A full backup whose manifest could be read. */
export interface FoundBackup extends Manifest {
  /** The manifest's name, and its last part. */
  readonly name: string;
  readonly id: string;
  readonly timeline: number;
  readonly timelineId: string;
}

/** A full backup with all its parts, and the unbroken log behind it. */
export interface UsableBackup extends FoundBackup {
  readonly toSegment: number;
  readonly toVersion: Timestamp;
  /** Whether that is the end of its timeline, and whether it is also the newest commit in the target. */
  readonly isLast: boolean;
  readonly isNewest: boolean;
}

interface TimelineLog {
  /** The highest number of a segment that is known to have existed, or -1. An end marker does not count once it was read. */
  lastSegment: number;
  isEnded: boolean;
  /** Segments that are missing or damaged. */
  readonly holes: { readonly from: number; readonly to: number }[];
}

/** Problems that one survey reports. A target that has lost a day's log would otherwise give a list of any length. */
const PROBLEMS_MAX = 100;

/**
 * What the listings and manifests of a target say, and what readers have found damaged since.
 *
 * Cost: lists all objects; reads each manifest, and the last segment of each range. Memory does not grow with the log.
 */
export class Survey {
  readonly #target: TargetClient;
  readonly #logs = new Map<number, TimelineLog>();
  readonly #errors = new Map<string, KvsError>();
  readonly #segmentEnds = new Map<string, Timestamp>();
  /** By timeline. `undefined` if the table cannot be read. */
  readonly #leads = new Map<number, Leads | undefined>();
  /** The ids of full backups with a missing or damaged part. */
  readonly #broken = new Set<string>();
  /** The older timelines from before encryption was turned on or off. That is no damage. */
  readonly #otherKeyTimelines = new Set<number>();
  /** With a key: their full backups. The key cannot vouch for those, so they are shown and never restored. */
  readonly #plainBackups: FoundBackup[] = [];
  readonly #plainTarget: TargetClient;
  readonly backups: FoundBackup[] = [];
  /** The names of the hashes, oldest first. */
  readonly hashes: string[] = [];
  newestTimeline = 0;
  lastProofMs: number | undefined;

  private constructor(target: TargetClient) {
    this.#target = target;
    this.#plainTarget = target.withoutKey();
  }

  /** Objects are listed before those that they depend on, so that a writer at work makes nothing look missing. */
  static async of(target: TargetClient): Promise<Survey> {
    const survey = new Survey(target);
    for await (const name of target.list("hashes/")) survey.hashes.push(name);
    await survey.#readManifests();
    for (const backup of survey.#allBackups) await survey.#countParts(backup);
    await survey.#listLog();
    await survey.#readLeads();
    for await (const name of target.list("timelines/")) survey.#logOf(timelineOf(name));
    for await (const name of target.list("proofs/")) {
      survey.lastProofMs = Math.max(survey.lastProofMs ?? 0, numberOf(name));
    }
    return survey;
  }

  /** Reads only the manifests and the leads. */
  static async ofManifests(target: TargetClient): Promise<Pick<Survey, "readerOf" | "dateOf">> {
    const survey = new Survey(target);
    await survey.#readManifests();
    await survey.#readLeads();
    return survey;
  }

  /** Returns when a commit was made, in milliseconds since 1970. */
  dateOf(timeline: number, version: Timestamp): number {
    return dateOfVersion(this.#leads.get(timeline) ?? [], version);
  }

  /** Returns the earliest date of a range of versions. After a clock was set back, it is not that of the first. */
  earliestDateOf(timeline: number, from: Timestamp, to: Timestamp): number {
    const versions = (this.#leads.get(timeline) ?? []).map(({ version }) => version);
    const firsts = [from, ...versions.filter((version) => version > from && version <= to)];
    return Math.min(...firsts.map((version) => this.dateOf(timeline, version)));
  }

  /**
   * Returns the last version of a date, or `undefined` if the timeline's leads are damaged.
   *
   * @throws {KvsError} `MOMENT_AMBIGUOUS`.
   */
  versionOf(timeline: number, dateMs: number): Timestamp | undefined {
    const leads = this.#leads.has(timeline) ? this.#leads.get(timeline) : [];
    return leads && versionOfDate(leads, dateMs);
  }

  /** The client that opens a timeline's objects; `undefined` for an older, encrypted timeline if there is no key. */
  readerOf(timeline: number): TargetClient | undefined {
    if (!this.#otherKeyTimelines.has(timeline)) return this.#target;
    return this.#target.isEncrypting ? this.#plainTarget : undefined;
  }

  /**
   * Notes that an object is missing or cannot be read, so that `usable` and `window` do without it.
   *
   * @throws The error itself, unless it is about one object.
   */
  noteProblem(error: unknown, name?: string): void {
    const codes = ["ARCHIVE_DAMAGED", "ARCHIVE_KEY_MISMATCH", "KEY_UNKNOWN_MASTER", "KEY_REFUSED"];
    if (!isKvsError(error) || !(codes.includes(error.code) || isArchived(error))) throw error;
    const object = name ?? error.details["object"];
    if (typeof object !== "string") throw error;
    if (this.#errors.size < PROBLEMS_MAX) this.#errors.set(object, error);
    const [folder, , id] = object.split("/");
    if (folder === "parts" || folder === "manifests") this.#broken.add(id!);
    if (folder !== "log") return;
    this.#logOf(timelineOf(object)).holes.push({ from: numberOf(object), to: numberOf(object) });
  }

  /** The full backups from which a restore can begin, oldest first. */
  usable(): Promise<UsableBackup[]> {
    return this.#usableOf(this.backups);
  }

  async window(): Promise<RestoreWindow> {
    const usable = await this.#usableOf(this.#allBackups);
    const ranges = rangesOf(usable, this).map((range) =>
      this.#otherKeyTimelines.has(range.timeline) ? { ...range, isPlain: true as const } : range,
    );
    const gaps = ranges.flatMap(({ toMs, isNewest }, at) => {
      const next = ranges[at + 1];
      const isClosed = isNewest || (next !== undefined && next.fromMs <= toMs);
      return isClosed ? [] : [{ fromMs: toMs, toMs: next?.fromMs }];
    });
    const fullBackups = usable.map(({ timeline, version, completedMs, bytes, storedBytes }) => {
      return { timeline, version, completedMs, bytes, storedBytes };
    });
    const problems = [...this.#errors].map(([object, error]) => {
      return { object, code: error.code, message: withoutCode(error) };
    });
    const notes = [...this.#otherKeyTimelines].map((timeline) =>
      this.#target.isEncrypting
        ? `timeline ${timeline} is not encrypted; restore from it without the key`
        : `timeline ${timeline} is encrypted; supply its key to list it or restore from it`,
    );
    const window = { ranges, gaps, fullBackups, problems, lastProofMs: this.lastProofMs };
    return notes.length === 0 ? window : { ...window, notes };
  }

  /** @throws {KvsError} of the key, if it opens no manifest at all: that is a wrong key and not a damaged target. */
  requireKey(): void {
    if (this.backups.length > 0) return;
    const refusal = [...this.#errors.values()].findLast(({ code }) => code !== "ARCHIVE_DAMAGED");
    if (refusal !== undefined) throw refusal;
  }

  /** The error for a moment that cannot be restored. Its message names the cause and the window that remains. */
  async refusal(what: string): Promise<KvsError> {
    const { ranges, problems, notes = [] } = await this.window();
    const remaining = ranges.map(
      ({ fromMs, toMs, fromVersion, toVersion, timeline }) =>
        `${isoOf(fromMs)} to ${isoOf(toMs)} (versions ${fromVersion} to ${toVersion}, timeline ${timeline})`,
    );
    const advice =
      ranges.length === 0
        ? "the target has no complete full backup"
        : `choose a time from ${remaining.slice(-RANGES_NAMED_MAX).join(", or from ")}`;
    const problem = problems.at(-1);
    const details = {
      ...(problem === undefined ? {} : { object: problem.object }),
      ...(ranges.length === 0 ? {} : { newestVersion: ranges.at(-1)!.toVersion }),
    };
    const code = problem === undefined ? "ARCHIVE_OUTSIDE_WINDOW" : "ARCHIVE_DAMAGED";
    const cause = problem === undefined ? "" : `${problem.message}; `;
    const message = [`${what} cannot be restored: ${cause}${advice}`, ...notes].join("; ");
    return archiveError(code, message, { details });
  }

  get #allBackups(): FoundBackup[] {
    return [...this.#plainBackups, ...this.backups].toSorted(inOrder);
  }

  async #usableOf(backups: readonly FoundBackup[]): Promise<UsableBackup[]> {
    const usable: UsableBackup[] = [];
    for (const backup of backups) {
      const reach = this.#broken.has(backup.id) ? undefined : await this.#reachOf(backup);
      if (reach !== undefined) usable.push({ ...backup, ...reach });
    }
    return usable;
  }

  /** A manifest that does not fit the key is a problem, unless its whole timeline is older than one that fits. */
  async #readManifests(): Promise<void> {
    const unfit = new Map<string, KvsError>();
    for await (const name of this.#target.list("manifests/")) {
      await this.#readManifest(this.#target, name, this.backups).catch((error: unknown) => {
        if (isKvsError(error, "ARCHIVE_KEY_MISMATCH")) unfit.set(name, error);
        else this.noteProblem(error, name);
      });
    }
    this.backups.sort(inOrder);
    const fitting = this.backups.map(({ timeline }) => timeline);
    for (const [name, mismatch] of unfit) {
      const timeline = timelineOf(name);
      if (fitting.includes(timeline) || timeline > (fitting.at(-1) ?? 0)) {
        this.noteProblem(mismatch, name);
        continue;
      }
      this.#otherKeyTimelines.add(timeline);
      if (!this.#target.isEncrypting) continue;
      await this.#readManifest(this.#plainTarget, name, this.#plainBackups).catch(
        (error: unknown) => this.noteProblem(error, name),
      );
    }
  }

  async #readManifest(target: TargetClient, name: string, into: FoundBackup[]): Promise<void> {
    const timeline = timelineOf(name);
    this.#logOf(timeline);
    const found = await target.readRecord<Manifest>(name);
    // Retention may have removed it since it was listed.
    if (found !== undefined) into.push({ ...found, name, timeline, id: name.split("/")[2]! });
  }

  async #readLeads(): Promise<void> {
    for (const [timeline, name] of await findLeads(this.#target)) {
      try {
        const record = await this.readerOf(timeline)?.readRecord<LeadsRecord>(name);
        this.#leads.set(timeline, record?.leads);
      } catch (error) {
        this.noteProblem(error, name);
        this.#leads.set(timeline, undefined);
      }
    }
  }

  async #countParts({ timeline, id, parts }: FoundBackup): Promise<void> {
    const present = await this.#target.countParts(timeline, id);
    if (present >= parts) return;
    this.noteProblem(damagedObject(nameOf("parts", timeline, id, present), "is missing"));
  }

  async #listLog(): Promise<void> {
    for await (const name of this.#target.list("log/")) {
      this.#noteMissing(timelineOf(name), numberOf(name) - 1);
      this.#logOf(timelineOf(name)).lastSegment = numberOf(name);
    }
    for (const { timeline, lastSegment } of this.#allBackups)
      this.#noteMissing(timeline, lastSegment);
  }

  /** The segments behind the last known one, up to `to`, are missing. Those before the oldest full backup are not needed. */
  #noteMissing(timeline: number, to: number): void {
    const log = this.#logOf(timeline);
    if (to <= log.lastSegment) return;
    const firsts = this.#allBackups.filter((each) => each.timeline === timeline);
    const neededFrom = Math.min(...firsts.map(({ firstSegment }) => firstSegment));
    const from = Math.max(log.lastSegment + 1, neededFrom);
    log.lastSegment = to;
    if (from > to) return;
    const what =
      from === to ? "is missing" : `is missing, and so are the ${to - from} segments after it`;
    this.noteProblem(damagedObject(nameOf("log", timeline, from), what));
    log.holes.push({ from, to });
  }

  async #reachOf(backup: FoundBackup): Promise<Omit<UsableBackup, keyof FoundBackup> | undefined> {
    const { timeline, firstSegment } = backup;
    const log = this.#logOf(timeline);
    for (;;) {
      let toSegment = log.lastSegment;
      for (const { from, to } of log.holes) {
        if (to >= firstSegment) toSegment = Math.min(toSegment, Math.max(from, firstSegment) - 1);
      }
      if (toSegment < backup.lastSegment) return undefined;
      const toVersion =
        toSegment < firstSegment ? backup.version : await this.#endOf(backup, toSegment);
      if (toVersion === undefined) continue;
      const isLast = toSegment === log.lastSegment;
      // A hash is written after the log has reached its version. So it shows that segments are missing at the very end.
      const hash = this.hashes.findLast((name) => timelineOf(name) === timeline);
      if (isLast && hash !== undefined && numberOf(hash) > toVersion) {
        this.#noteMissing(timeline, toSegment + 1);
        return { toSegment, toVersion, isLast: false, isNewest: false };
      }
      const isNewest = isLast && !log.isEnded && timeline === this.newestTimeline;
      return { toSegment, toVersion, isLast, isNewest };
    }
  }

  /** The last timestamp of a segment, or `undefined` after noting that it is no segment. */
  async #endOf(backup: FoundBackup, segment: number): Promise<Timestamp | undefined> {
    const name = nameOf("log", backup.timeline, segment);
    const log = this.#logOf(backup.timeline);
    if (this.#segmentEnds.has(name)) return this.#segmentEnds.get(name);
    try {
      const object = await this.#target.requireObject(name, backup.timelineId);
      const content = await this.readerOf(backup.timeline)!.openSegment(object);
      if (content !== "end") this.#segmentEnds.set(name, lastTsOf(content));
      else if (segment < log.lastSegment)
        throw damagedObject(name, "marks the end of its timeline, but later log segments exist");
      else Object.assign(log, { lastSegment: segment - 1, isEnded: true });
    } catch (error) {
      this.noteProblem(error, name);
    }
    return this.#segmentEnds.get(name);
  }

  #logOf(timeline: number): TimelineLog {
    this.newestTimeline = Math.max(this.newestTimeline, timeline);
    const log = this.#logs.get(timeline) ?? { lastSegment: -1, isEnded: false, holes: [] };
    this.#logs.set(timeline, log);
    return log;
  }
}

function inOrder(one: FoundBackup, other: FoundBackup): number {
  return one.timeline - other.timeline || one.version - other.version;
}

/** The newest ranges that an error's message names. */
const RANGES_NAMED_MAX = 4;

/** Backups that reach the same segment form one range, which begins with the oldest of them. */
function rangesOf(usable: readonly UsableBackup[], survey: Survey): RestoreRange[] {
  const firsts = usable.filter((backup, at) => {
    const before = usable[at - 1];
    return before?.timeline !== backup.timeline || before.toSegment !== backup.toSegment;
  });
  return firsts.map(({ timeline, version, notBeforeTs, toVersion, isNewest }) => {
    const firstMs = survey.earliestDateOf(timeline, version, toVersion);
    const fromMs = Math.max(firstMs, timestampToMs(notBeforeTs));
    // Before a gap, the millisecond of the last commit may have had further ones.
    const toMs = Math.max(fromMs, survey.dateOf(timeline, toVersion) - (isNewest ? 0 : 1));
    return { timeline, fromVersion: version, toVersion, fromMs, toMs, isNewest };
  });
}
