/**
 * Follows a target as it grows: the newest full backup, and then the chain of log segments.
 *
 * 1. The reader follows the timeline of the newest full backup. A new timeline counts only once it has one.
 * 2. It only reads, and never lists the log, which may have a million names. It finds a segment by a search over their numbers.
 * 3. An absent segment is the end of the log, unless a later segment or a manifest shows that it has existed. Then retention has
 *    removed it, or it is lost. Either way only a full backup that begins behind it helps.
 * 4. An idle reader asks for the next segment every few seconds, and checks rules 1 and 3 twice a minute. A `PollPause`
 *    makes both rarer.
 * 5. Timestamps of different databases may be equal. The caller must check `history` or `lineageId` before it uses commits.
 */
import {
  type CancelSignal,
  CancelSource,
  type Clock,
  type Environment,
  type KvsError,
  isKvsError,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import { type StampedBatch, type Timestamp } from "@kvs/txn";
import { archiveError, damagedObject } from "./archive-error.ts";
import { type LogSegment, type Manifest, lastTsOf, nameOf, timelineOf } from "./layout.ts";
import { type StoredObject } from "./object-format.ts";
import { PARTS_AHEAD, SEGMENTS_AHEAD, readAhead } from "./replay.ts";
import { type ReadOptions } from "./restore.ts";
import { type FoundBackup } from "./survey.ts";
import { TargetClient, belongsTo } from "./target-client.ts";

/** The pause between two requests for the next segment is this share of the time without news, within these bounds. */
const POLL = { share: 1 / 10, msMin: 200, msMax: 3000 } as const;
/** Rules 1 and 3 are checked after this time, or after this many pauses of a `PollPause` if they take longer. */
const CHECK = { ms: 30_000, pauses: 10 } as const;
/** Where a segment is absent, the reader looks this far behind it for a later one. A longer loss shows in the next manifest. */
const PROBE_DISTANCES = [1, 2, 16] as const;
/** The reader of the tail tries again by itself, and must report an unreachable target soon. */
const TRIES = 3;

export interface TailOptions extends Omit<ReadOptions, "signal"> {
  /** Default: the pause grows from 0.2 to 3 seconds while nothing new comes. */
  readonly pause?: PollPause | undefined;
}

/**
 * A long pause between two requests for the next segment, which saves requests. A look by any tail that shares it ends it, so that
 * a promotion does not wait for commits that it has seen in the target.
 */
export class PollPause {
  readonly intervalMs: number;
  readonly #waits = new Set<CancelSource>();
  #ends = 0;

  constructor(intervalMs: number) {
    this.intervalMs = intervalMs;
  }

  /** How often `end` was called. A reader does not pause if that has happened since it began its request. */
  get ends(): number {
    return this.#ends;
  }

  async wait(clock: Clock, signal: CancelSignal | undefined): Promise<void> {
    const waiting = new CancelSource();
    const end = (): void => waiting.cancel();
    throwIfCanceled(signal);
    signal?.addEventListener("abort", end);
    this.#waits.add(waiting);
    await sleep(clock, this.intervalMs, waiting.signal).catch(() => undefined); // it was ended
    this.#waits.delete(waiting);
    signal?.removeEventListener("abort", end);
    throwIfCanceled(signal);
  }

  end(): void {
    this.#ends++;
    for (const waiting of this.#waits) waiting.cancel();
  }
}

/** A target as it was at one look. Its calls end when the signal of that look is canceled. */
export interface TailView {
  /** What `BackupSource.history` gave for the newest full backup; `undefined` if the source has no such method. */
  readonly history: unknown;
  /** The same for all timelines that one database has written into this target. */
  readonly lineageId: string;
  /** The newest commit in the target. The database may have later ones. */
  readonly newestTs: Timestamp;
  /**
   * The commits after the one with this timestamp; 0 stands for an empty store.
   *
   * @throws {KvsError} `ARCHIVE_DAMAGED` or `ARCHIVE_GAP` if neither the log nor a full backup leads further at present; errors of
   *   the target and the keys. The steps of the pages throw the same.
   */
  after(timestamp: Timestamp): Promise<TailAnswer>;
  /** The hot copy in the newest usable full backup. If it fails with `ARCHIVE_DAMAGED`, the next call takes an older one. */
  copy(): AsyncIterable<Uint8Array>;
}

export type TailAnswer =
  /** The pages end when the target has changed in such a way that the caller must look at it again. */
  | { readonly type: "commits"; readonly pages: AsyncIterable<TailPage> }
  /**
   * `gone`: the log does not lead on from the timestamp, and `copy` does. `behind`: the target has not reached the timestamp.
   * `diverged`: the log covers that time, and has no such commit.
   */
  | { readonly type: "gone" | "behind" | "diverged" };

/** The commits of one segment. A page without commits says that the target has no more at present. */
export interface TailPage {
  readonly afterTs: Timestamp;
  readonly commits: readonly StampedBatch[];
  /** The data format that they may need. */
  readonly format: number;
  readonly newestTs: Timestamp;
}

/**
 * @example
 * ```ts
 * const view = await new BackupTail(environment, { target }).look(signal);
 * const answer = await view.after(store.publishedTs);
 * if (answer.type === "gone") await restoreCopy(environment, view.copy(), path);
 * if (answer.type === "commits") for await (const { commits } of answer.pages) await apply(commits);
 * ```
 */
export class BackupTail {
  readonly #environment: Environment;
  readonly #options: TailOptions;
  readonly #notes: Notes = { end: undefined, copied: undefined, damagedParts: new Map() };

  constructor(environment: Environment, options: TailOptions) {
    this.#environment = environment;
    this.#options = options;
  }

  /**
   * @throws {KvsError} `ARCHIVE_OUTSIDE_WINDOW` if the target has no full backup; `ARCHIVE_DAMAGED`, `ARCHIVE_KEY_MISMATCH`; errors
   *   of the target and the keys.
   */
  async look(signal?: CancelSignal): Promise<TailView> {
    const environment = this.#environment;
    const target = new TargetClient(environment, { ...this.#options, signal, tries: TRIES });
    const { pause } = this.#options;
    const manifests = await listManifests(target);
    for await (const newest of readBackups(target, manifests, true)) {
      const view = new View({ environment, target, notes: this.#notes, manifests, newest, pause });
      await view.findEnd();
      pause?.end();
      return view;
    }
    const message = `the backup target ${this.#options.target.url} has no full backup; check the URL, or wait for the first backup`;
    throw archiveError("ARCHIVE_OUTSIDE_WINDOW", message, { retryable: true });
  }
}

/** What one look leaves for the next. */
interface Notes {
  /** The newest segment that was read. */
  end: (Span & { readonly timelineId: string }) | undefined;
  /** The full backup that was last read to its end. */
  copied: string | undefined;
  /** The first damaged part of a full backup, by the name of its manifest. */
  readonly damagedParts: Map<string, string>;
}

/** The number of a segment, and the time that it covers. */
interface Span {
  readonly segment: number;
  readonly previousTs: Timestamp;
  readonly lastTs: Timestamp;
}

interface ViewDependencies {
  readonly environment: Environment;
  readonly target: TargetClient;
  readonly notes: Notes;
  /** The names of all manifests, and the newest one that could be read. */
  readonly manifests: readonly string[];
  readonly newest: FoundBackup;
  readonly pause: PollPause | undefined;
}

/** A reader's place: the next commit follows `afterTs`, and is in `segment` or a later one. */
interface Cursor {
  segment: number;
  afterTs: Timestamp;
}

class View implements TailView {
  readonly history: unknown;
  readonly lineageId: string;
  readonly #deps: ViewDependencies;

  constructor(deps: ViewDependencies) {
    this.#deps = deps;
    this.history = deps.newest.history;
    this.lineageId = deps.newest.lineageId ?? deps.newest.timelineId;
  }

  get newestTs(): Timestamp {
    return Math.max(this.#deps.newest.version, this.#end?.lastTs ?? 0);
  }

  get #end(): Span | undefined {
    const { notes, newest } = this.#deps;
    return notes.end?.timelineId === newest.timelineId ? notes.end : undefined;
  }

  async findEnd(): Promise<void> {
    const { lastSegment } = this.#deps.newest;
    await this.#search(Math.max(lastSegment, (this.#end?.segment ?? -1) + 1), Infinity);
  }

  async after(timestamp: Timestamp): Promise<TailAnswer> {
    if (timestamp > this.newestTs) return { type: "behind" };
    const cursor = await this.#seek(timestamp);
    if (cursor === undefined) {
      await this.#usableBackup(({ version }) => version > timestamp);
      return { type: "gone" };
    }
    try {
      const segment = await this.#readNeeded(cursor.segment);
      if (segment === undefined) return { type: "commits", pages: this.#pages(cursor) };
      const isKnown = (each: StampedBatch): boolean => each.timestamp === timestamp;
      if (timestamp < segment.previousTs) return await this.#around(cursor, undefined);
      const isWithin = timestamp > segment.previousTs && timestamp <= lastTsOf(segment);
      if (isWithin && !segment.commits.some(isKnown)) return { type: "diverged" };
      return { type: "commits", pages: this.#pages(cursor, segment) };
    } catch (error) {
      if (!isKvsError(error, "ARCHIVE_DAMAGED")) throw error;
      return this.#around(cursor, error);
    }
  }

  async *copy(): AsyncGenerator<Uint8Array, void, undefined> {
    const { target, notes } = this.#deps;
    const { name, timeline, timelineId, id, parts } = await this.#usableBackup(() => true);
    const fetch = (part: number): Promise<StoredObject> =>
      target.requireObject(nameOf("parts", timeline, id, part), timelineId);
    try {
      for await (const object of readAhead(fetch, 0, parts - 1, PARTS_AHEAD)) {
        yield await target.open(object);
      }
    } catch (error) {
      if (isKvsError(error, "ARCHIVE_DAMAGED"))
        notes.damagedParts.set(name, String(error.details["object"]));
      throw error;
    }
    notes.copied = name;
  }

  /** The segment in which the commit after `afterTs` belongs. It may be absent, or begin later if the log does not reach back. */
  async #seek(afterTs: Timestamp): Promise<Cursor | undefined> {
    const end = this.#end;
    if (end?.lastTs === afterTs) return { segment: end.segment + 1, afterTs };
    let base = this.#deps.newest;
    // An empty store needs a copy, unless the database was empty too when the newest full backup began.
    if (afterTs > 0) for await (base of this.#backups()) if (base.version <= afterTs) break;
    const found = await this.#search(base.firstSegment, afterTs);
    if (found !== undefined)
      return { segment: found.lastTs > afterTs ? found.segment : found.segment + 1, afterTs };
    const isBeforeLog = afterTs < base.version && base.lastSegment < base.firstSegment;
    return isBeforeLog ? undefined : { segment: base.firstSegment, afterTs };
  }

  /** The last segment from `first` on that begins at or before a timestamp. The leaps double until they overshoot, and then halve. */
  async #search(first: number, timestamp: Timestamp): Promise<Span | undefined> {
    let best: Span | undefined;
    let hasOvershot = false;
    for (let leap = 1; leap >= 1; leap = hasOvershot ? leap / 2 : leap * 2) {
      const found = await this.#probe((best?.segment ?? first - 1) + leap);
      if (found === undefined || found.previousTs > timestamp) hasOvershot = true;
      else if (found.lastTs >= timestamp) return found;
      else best = found;
    }
    return best;
  }

  /** This segment, or else one shortly behind it. */
  async #probe(from: number): Promise<Span | undefined> {
    for (const distance of [0, ...PROBE_DISTANCES]) {
      try {
        const object = await this.#fetch(from + distance);
        if (object === undefined) continue;
        const content = await this.#open(object, from + distance);
        return content === "end" ? undefined : spanOf(from + distance, content);
      } catch (error) {
        if (!isKvsError(error, "ARCHIVE_DAMAGED")) throw error; // whoever needs this segment reports it
      }
    }
    return undefined;
  }

  /** @returns `undefined` at the end of the log. @throws {KvsError} `ARCHIVE_DAMAGED` by rule 3; `ARCHIVE_GAP`. */
  async #readNeeded(segment: number): Promise<LogSegment | undefined> {
    const { target, newest } = this.#deps;
    let object = await this.#fetch(segment);
    if (object === undefined) {
      const lastKnown = Math.max(newest.lastSegment, this.#end?.segment ?? -1);
      if (segment > lastKnown && (await this.#probe(segment + 1)) === undefined) return undefined;
      // The writer may have added both segments since the first request.
      object = await target.requireObject(this.#nameOf(segment), newest.timelineId);
    }
    const content = await this.#open(object, segment);
    if (content === "end") throw timelineEnded(newest.timeline);
    return content;
  }

  /** The log does not lead on from the cursor. A copy may end before its `version`, so the same one is not offered twice. */
  async #around(cursor: Cursor, damage: KvsError | undefined): Promise<TailAnswer> {
    const { notes } = this.#deps;
    const isBeyond = ({ name, firstSegment, version }: FoundBackup): boolean =>
      version > cursor.afterTs &&
      (damage === undefined || firstSegment > cursor.segment || name !== notes.copied);
    await this.#usableBackup(isBeyond, damage);
    return { type: "gone" };
  }

  /** The newest full backup that has all its parts. @throws {KvsError} `ARCHIVE_DAMAGED` if there is none, or if it does not help. */
  async #usableBackup(
    helps: (backup: FoundBackup) => boolean,
    logDamage?: KvsError,
  ): Promise<FoundBackup> {
    let damage = logDamage;
    for await (const backup of this.#backups()) {
      if (!helps(backup)) break;
      try {
        await this.#requireParts(backup);
        return backup;
      } catch (error) {
        if (!isKvsError(error, "ARCHIVE_DAMAGED")) throw error;
        damage ??= error;
      }
    }
    throw (
      damage ?? damagedObject(this.#deps.newest.name, "does not follow on from the preceding log")
    );
  }

  /** A part that was damaged is read again, because the target may have been mended. That is cheaper than another copy. */
  async #requireParts({ name, timeline, timelineId, id, parts }: FoundBackup): Promise<void> {
    const { target, notes } = this.#deps;
    const present = await target.countParts(timeline, id);
    if (present < parts) throw damagedObject(nameOf("parts", timeline, id, present), "is missing");
    const damaged = notes.damagedParts.get(name);
    if (damaged !== undefined) await target.open(await target.requireObject(damaged, timelineId));
    notes.damagedParts.delete(name);
  }

  async *#pages(cursor: Cursor, first?: LogSegment): AsyncGenerator<TailPage, void, undefined> {
    const { environment, target, manifests, pause } = this.#deps;
    const { clock } = environment;
    let format = first?.format ?? 0;
    let [newsMs, checkedMs] = [clock.monotonicMs(), clock.monotonicMs()];
    if (first !== undefined) yield this.#advance(cursor, first);
    for (;;) {
      const ends = pause?.ends;
      for await (const object of this.#present(cursor.segment)) {
        const segment = await this.#open(object, cursor.segment);
        if (segment === "end") return;
        [format, newsMs] = [segment.format, clock.monotonicMs()];
        yield this.#advance(cursor, segment);
      }
      if (clock.monotonicMs() - checkedMs >= this.#checkMs) {
        if ((await listManifests(target)).at(-1) !== manifests.at(-1)) return;
        await this.#probe(cursor.segment + 1);
        checkedMs = clock.monotonicMs();
      }
      // The next look tells whether the segment is lost, or has come in the meantime.
      if (this.newestTs > cursor.afterTs) return;
      yield { afterTs: cursor.afterTs, commits: [], format, newestTs: this.newestTs };
      await this.#pause(clock.monotonicMs() - newsMs, ends);
    }
  }

  get #checkMs(): number {
    return Math.max(CHECK.ms, CHECK.pauses * (this.#deps.pause?.intervalMs ?? 0));
  }

  /** @param ends `PollPause.ends` before the request that found nothing. */
  #pause(quietMs: number, ends: number | undefined): Promise<void> {
    const { environment, target, pause } = this.#deps;
    if (pause?.ends !== ends) return Promise.resolve();
    if (pause !== undefined) return pause.wait(environment.clock, target.signal);
    const pauseMs = Math.min(Math.max(quietMs * POLL.share, POLL.msMin), POLL.msMax);
    return sleep(environment.clock, pauseMs, target.signal);
  }

  /** The segments that are there. A reader that keeps up finds one at most, so it downloads ahead only after the second. */
  async *#present(from: number): AsyncGenerator<StoredObject, void, undefined> {
    for (const segment of [from, from + 1]) {
      const object = await this.#fetch(segment);
      if (object === undefined) return;
      yield object;
    }
    yield* readAhead((segment) => this.#fetch(segment), from + 2, Infinity, SEGMENTS_AHEAD);
  }

  #advance(cursor: Cursor, segment: LogSegment): TailPage {
    const { afterTs } = cursor;
    const known = segment.commits.findIndex(({ timestamp }) => timestamp === afterTs);
    if (known < 0 && segment.previousTs !== afterTs) {
      throw damagedObject(
        this.#nameOf(cursor.segment),
        "does not follow on from the preceding commits",
      );
    }
    cursor.segment++;
    cursor.afterTs = lastTsOf(segment);
    const commits = segment.commits.slice(known + 1);
    return { afterTs, commits, format: segment.format, newestTs: this.newestTs };
  }

  async #fetch(segment: number): Promise<StoredObject | undefined> {
    const { target, newest } = this.#deps;
    const object = await target.fetchObject(this.#nameOf(segment));
    if (object === undefined || belongsTo(object, newest.timelineId)) return object;
    throw damagedObject(object.name, "belongs to another database");
  }

  async #open(object: StoredObject, segment: number): Promise<LogSegment | "end"> {
    const { target, notes, newest } = this.#deps;
    const content = await target.openSegment(object);
    if (content !== "end" && segment > (this.#end?.segment ?? -1)) {
      notes.end = { ...spanOf(segment, content), timelineId: newest.timelineId };
    }
    return content;
  }

  #nameOf(segment: number): string {
    return nameOf("log", this.#deps.newest.timeline, segment);
  }

  /** The full backups of the timeline, from the newest. */
  async *#backups(): AsyncGenerator<FoundBackup, void, undefined> {
    const { target, manifests, newest } = this.#deps;
    yield newest;
    const older = manifests.filter(
      (name) => name < newest.name && timelineOf(name) === newest.timeline,
    );
    for await (const backup of readBackups(target, older, false)) {
      if (backup.timelineId === newest.timelineId) yield backup;
    }
  }
}

async function listManifests(target: TargetClient): Promise<string[]> {
  const names: string[] = [];
  for await (const name of target.list("manifests/")) names.push(name);
  return names;
}

/**
 * The manifests of the newest timeline that can be read, from the newest.
 *
 * @param isRequired Whether to throw the first failure if none of them can be read.
 */
async function* readBackups(
  target: TargetClient,
  names: readonly string[],
  isRequired: boolean,
): AsyncGenerator<FoundBackup, void, undefined> {
  const timeline = timelineOf(names.at(-1) ?? "");
  let failure: KvsError | undefined;
  for (const name of names.filter((each) => timelineOf(each) === timeline).toReversed()) {
    try {
      const found = await target.readRecord<Manifest>(name);
      // Retention may have removed it since it was listed.
      if (found !== undefined) yield { ...found, name, timeline, id: name.split("/")[2]! };
    } catch (error) {
      // An old backup may need a master key that is retired. Without the newest key, the log cannot be read either.
      const isPassed = isKvsError(error, "ARCHIVE_DAMAGED", "KEY_UNKNOWN_MASTER");
      if (!isPassed || (isRequired && error.code !== "ARCHIVE_DAMAGED")) throw error;
      failure ??= error;
    }
  }
  if (isRequired && failure !== undefined) throw failure;
}

function spanOf(segment: number, content: LogSegment): Span {
  return { segment, previousTs: content.previousTs, lastTs: lastTsOf(content) };
}

function timelineEnded(timeline: number): KvsError {
  const message =
    `timeline ${timeline} of the backup target has ended, and the next one has no full backup yet; ` +
    "wait for that backup, or check the log of the database that writes it";
  return archiveError("ARCHIVE_GAP", message, { retryable: true, details: { timeline } });
}
