/**
 * Answers the reads whose context names a moment.
 *
 * A moment gets rows, names and catalogs of its own, over a snapshot of the store. So all code above the rows takes that
 * moment for the present: dropped and renamed collections are there, values expire by its time, and nothing that the engine
 * keeps in memory for the present is read or replaced.
 */
import { DATE_TICK, isoOf } from "@kvs/codec/internal";
import { type Soon, andThen, sleep } from "@kvs/env/internal";
import {
  type Batches,
  type DataRequest,
  type Executor,
  type HistoryStatus,
  type RequestContext,
  type RequestType,
  VERSIONS_PER_MS,
  badArgument,
  protocolError,
} from "@kvs/protocol/internal";
import {
  type CommitLog,
  type Leads,
  type ScanOptions,
  type Snapshot,
  type Timestamp,
  dateOfVersion,
  leadAt,
  timestampToMs,
  versionOfDate,
} from "@kvs/txn/internal";
import { KeyRows } from "../execution/key-rows.ts";
import { SpaceList } from "../indexes/space-list.ts";
import { readTimelines } from "../indexes/stored-timelines.ts";
import { Expiry } from "../rows/expiry.ts";
import { type RowSource, RowStore, type RowStoreDependencies } from "../rows/row-store.ts";
import { StoredAnswers } from "../rows/stored-answers.ts";
import { RowExecutor } from "./row-executor.ts";
import { type Held, HeldBatches, whileHeld } from "./held-answer.ts";

/** The requests that read one state. The others write, wait for commits, or are about the node. */
const READS: ReadonlySet<RequestType> = new Set([
  "get",
  "getMany",
  "scan",
  "fetch",
  "fetchEnvelope",
  "find",
  "page",
  "count",
  "distinct",
  "explain",
  "aggregate",
  "search",
  "collections",
  "databases",
  "indexes",
  "schema",
  "checkSchema",
]);
/** The clock of a client may be ahead. A read waits for a moment that is at most so far in the future. */
const AHEAD_MS_MAX = 1000;
/** Moments whose compiled catalogs are kept for the next read. */
const MOMENTS_MAX = 4;
/** Versions below this lie in January 2025. Whoever gives one has probably written `Date.now()`. */
const MILLISECONDS_MAX = 1e13;

export interface PastDependencies extends Omit<RowStoreDependencies, "log"> {
  readonly log: CommitLog;
  /** Whether another engine writes the rows. */
  readonly isFollowing: boolean;
}

/** One database, as one snapshot of the store has it. */
export interface MomentOfDatabase {
  readonly database: string;
  readonly version: Timestamp;
  readonly rows: RowStore;
  readonly spaces: SpaceList;
  readonly keys: KeyRows;
  readonly executor: Executor;
}

export class Past {
  readonly #deps: PastDependencies;
  /** The one that was used last comes last. */
  #moments: Moment[] = [];

  constructor(deps: PastDependencies) {
    this.#deps = deps;
  }

  /** `undefined` if history is off. */
  get status(): HistoryStatus | undefined {
    const { leads } = this.#deps;
    const { history } = this.#deps.rows;
    if (history === undefined) return undefined;
    const { windowMs, oldestTs } = history;
    return { windowMs, oldestVersion: oldestTs, oldestMs: dateOfVersion(leads.known, oldestTs) };
  }

  /** @throws {KvsError} `BAD_OPTION` for what is no read; as `untilPassed`; `MOMENT_TOO_OLD`, `HISTORY_LOST`. */
  execute(database: string, request: DataRequest, context: RequestContext): unknown {
    requireRead(request);
    return whileHeld(
      request,
      () => this.enter(context),
      (moment) => moment.of(database).executor.execute(request, context),
    );
  }

  /** A long answer of several reads, which all see the moment of its first step. It needs no history. */
  ofPresent<T>(database: string, open: (moment: MomentOfDatabase) => Batches<T>): Batches<T> {
    const enter = async (): Promise<Moment> => {
      const snapshot = this.#deps.rows.snapshot();
      const moment = new Moment(this.#deps, snapshot.timestamp, snapshot, this.#deps.leads.known);
      moment.enter(snapshot);
      moment.retire();
      return moment;
    };
    return new HeldBatches(enter, (moment) => open(moment.of(database))) as Batches<T>;
  }

  /**
   * Returns the version that a read's `at` stands for. A date becomes the last version of its millisecond.
   *
   * @throws {KvsError} `MOMENT_AMBIGUOUS`; what `admitMoment` throws.
   */
  versionOf({ at, admitMoment }: RequestContext): Soon<Timestamp> {
    const ofDate = (leads: Leads): Timestamp => versionOfDate(leads, timestampToMs(at!));
    const isDate = at! % VERSIONS_PER_MS === DATE_TICK;
    return andThen(isDate ? andThen(this.#deps.leads.current(), ofDate) : at!, (version) => {
      admitMoment?.(version);
      return version;
    });
  }

  /**
   * Waits until a moment lies so many milliseconds back. Until it has passed, new commits could still fall before it.
   *
   * @throws {KvsError} `HISTORY_OFF`, `MOMENT_IN_FUTURE`.
   */
  async untilPassed(at: Timestamp, marginMs = 0): Promise<void> {
    const { clock, log, rows } = this.#deps;
    if (rows.history === undefined) throw historyOff();
    while (at > rows.publishedTs) {
      const nowMs = Math.max(clock.wallMs(), log.nowMs());
      const aheadMs = timestampToMs(at) - nowMs;
      if (aheadMs > AHEAD_MS_MAX) throw inFuture(at, nowMs, this.#deps.leads.known);
      if (aheadMs + marginMs < 0) return;
      // The margin ends early when a later commit arrives.
      await sleep(clock, Math.min(aheadMs + marginMs + 1, LOOK_MS));
    }
  }

  /** Holds a moment until `leave`. @throws {KvsError} as `execute`. */
  async enter(context: RequestContext): Promise<Held & { of(database: string): MomentOfDatabase }> {
    const { log, rows, isFollowing } = this.#deps;
    const at = await this.versionOf(context);
    await this.untilPassed(at);
    const leads = await this.#deps.leads.current();
    // A commit has its timestamp before it is durable. In a cluster, the server has waited for such commits.
    if (at > rows.publishedTs && !isFollowing) await log.sync();
    if (at >= rows.history!.oldestTs && (await this.#isOfLostCommit(at))) throw ofLostCommit(at);
    const snapshot = rows.snapshotAt!(at);
    if (snapshot === undefined) throw tooOld(at, this.status!, leads);
    const known = this.#moments.find((each) => each.isOf(at, snapshot));
    const moment = known ?? new Moment(this.#deps, at, snapshot, leads);
    this.#moments = [...this.#moments.filter((each) => each !== known), moment];
    if (this.#moments.length > MOMENTS_MAX) this.#moments.shift()!.retire();
    moment.enter(snapshot);
    return moment;
  }

  /** Frees what is kept for the next reads. */
  close(): void {
    for (const moment of this.#moments.splice(0)) moment.retire();
  }

  /**
   * Whether a version lies between the fork of a timeline and the commit that has begun it. These data have no commit of a
   * caller there, so the version is that of one which a forced promotion or a restore has lost. A date has become the last
   * version of its millisecond, and names no commit.
   */
  async #isOfLostCommit(at: Timestamp): Promise<boolean> {
    if (at % VERSIONS_PER_MS === VERSIONS_PER_MS - 1) return false;
    const { rows } = this.#deps;
    for (let next: Snapshot | undefined = rows.snapshot(); next !== undefined;) {
      const snapshot = next;
      const reading = readTimelines({ read: (key) => rows.read(key, { snapshot }) });
      const { timelines, version } = await reading.finally(() => snapshot.close());
      if (version <= at || timelines.length < 2) return false;
      if (at > timelines.at(-1)!.forkTs) return true;
      next = rows.snapshotAt!(version - 1);
    }
    return false;
  }
}

/** How often a read that waits for its moment looks for a later commit. */
const LOOK_MS = 10;

/** The store at one moment. Its snapshot is open only while a read runs. */
class Moment {
  readonly #at: Timestamp;
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  #snapshot: Snapshot;
  #readCount = 0;
  #isRetired = false;

  constructor(deps: PastDependencies, at: Timestamp, snapshot: Snapshot, leads: Leads) {
    this.#at = at;
    this.#snapshot = snapshot;
    this.#rows = new RowStore({
      ...deps,
      rows: this.#sourceOver(deps.rows),
      log: { nowMs: () => timestampToMs(at), requireNew: () => undefined },
      leadMs: leadAt(leads, at),
      valueSource: undefined,
    });
    this.#spaces = new SpaceList(this.#rows, true);
  }

  isOf(at: Timestamp, { timestamp }: Snapshot): boolean {
    return at === this.#at && timestamp === this.#snapshot.timestamp;
  }

  /** A read begins, and hands its snapshot over. */
  enter(snapshot: Snapshot): void {
    if (this.#readCount++ === 0) this.#snapshot = snapshot;
    else snapshot.close();
  }

  leave(): void {
    if (--this.#readCount > 0) return;
    this.#snapshot.close();
    if (this.#isRetired) this.#spaces.catalogs.caches.evictAll();
  }

  /** No new read will enter. The moment's cache entries are evicted when the last read has left. */
  retire(): void {
    this.#isRetired = true;
    if (this.#readCount === 0) this.#spaces.catalogs.caches.evictAll();
  }

  of(database: string): MomentOfDatabase {
    const [rows, spaces] = [this.#rows, this.#spaces];
    const keys = new KeyRows(database, rows, spaces, new Expiry(rows));
    const parts = { database, rows, spaces, keys };
    const executor = new RowExecutor({ ...parts, answers: new StoredAnswers(rows) });
    return { ...parts, version: this.#snapshot.timestamp, executor };
  }

  #sourceOver(store: RowSource): RowSource {
    const then = (options?: ScanOptions): ScanOptions => ({ snapshot: this.#snapshot, ...options });
    return {
      publishedTs: this.#snapshot.timestamp,
      snapshot: () => this.#snapshot.share(),
      read: (key, options) => store.read(key, then(options)),
      scan: (options) => store.scan(then(options)),
      scanBatches: (options) => store.scanBatches(then(options)),
      readFirst: (range, limit, options) => store.readFirst?.(range, limit, then(options)),
      readAhead: (keys) => store.readAhead?.(keys),
      estimateRows: (range) => store.estimateRows?.(range) ?? 0,
      ...(store.drawKey && { drawKey: (range, random) => store.drawKey!(range, random) }),
    };
  }
}

/** @throws {KvsError} `BAD_OPTION`. */
export function requireRead({ type }: DataRequest): void {
  if (READS.has(type)) return;
  throw badArgument(
    "at",
    `the request "${type}" cannot be run on a past version; remove the option "at"`,
  );
}

function historyOff(): Error {
  const message =
    'history is not enabled; open the database with an option such as {history: "1h"}, or start the ' +
    "server with --history 1h";
  return protocolError("HISTORY_OFF", message);
}

function tooOld(at: Timestamp, status: HistoryStatus, leads: Leads): Error {
  const { windowMs, oldestVersion, oldestMs } = status;
  const oldest = `the oldest available time is ${isoOf(oldestMs)} (version ${oldestVersion})`;
  const cause =
    at > 0 && at < MILLISECONDS_MAX
      ? `version ${at} is older than the retained history (a number means a version; pass a Date for a time)`
      : `${at === 0 ? "the requested time" : isoOf(dateOfVersion(leads, at))} is older than the retained history`;
  const details = { windowMs, oldestVersion, oldestMs };
  return protocolError("MOMENT_TOO_OLD", `${cause}; ${oldest}`, { details });
}

function ofLostCommit(at: Timestamp): Error {
  const message =
    `version ${at} is not in the history of this database, which can happen after a forced promotion or a ` +
    "restore; use another version, or a date";
  return protocolError("HISTORY_LOST", message, { details: { mongoCode: 239 } });
}

function inFuture(at: Timestamp, commitMs: number, leads: Leads): Error {
  const nowMs = commitMs - leadAt(leads, at);
  const message = `${isoOf(dateOfVersion(leads, at))} is in the future; the database's current time is ${isoOf(nowMs)}`;
  return protocolError("MOMENT_IN_FUTURE", message, { details: { nowMs: Math.floor(nowMs) } });
}
