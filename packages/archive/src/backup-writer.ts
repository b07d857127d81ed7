import { isoOf } from "@kvs/codec/internal";
import {
  AssertionFailure,
  Backoff,
  CancelSource,
  type Clock,
  type Environment,
  type KeyProvider,
  type KvsError,
  ManyFields,
  type Timer,
  assert,
  isKvsError,
  scheduleUpkeep,
  sleep,
  unreachable,
  within,
  withoutCode,
} from "@kvs/env/internal";
import { type Timestamp } from "@kvs/txn/internal";
import { type ArchiveErrorCode, archiveError } from "./archive-error.ts";
import { BackupJobs, type Schedule } from "./backup-jobs.ts";
import { type BackupSource, HOLD_BYTES_DEFAULT } from "./backup-source.ts";
import { type GapCause, type LogHead, LogShipper, type Shipment } from "./log-shipper.ts";
import { type ObjectStore } from "./object-store.ts";
import { type RestoredStoreOptions } from "./replay.ts";
import { type FullBackup } from "./survey.ts";
import { TargetClient } from "./target-client.ts";

const DAY_MS = 86_400_000;
/** Uploads of the log begin at most this often, which leaves a quarter of a second for the upload within a lag of one. */
const SHIP_INTERVAL_MS = 750;
/** A longer interval ends early when the waiting commits have taken this share of what the source keeps for the target. */
const HELD_SHARE = 1 / 4;
const SEGMENT_BYTES_DEFAULT: number = 8 << 20;
/**
 * Under heavy writes the pause is shorter, so that it gathers only this share of a segment. The source then still has the
 * commits in memory, and the uploads have room to catch up.
 */
const GATHERED_SHARE = 1 / 2;
const PART_BYTES_DEFAULT: number = 8 << 20;
const LOG_RETRY = { firstMs: 250, maxMs: 5000 };
/** Full backups cost more than the log's uploads, so they are tried less often. */
const JOB_RETRY = { firstMs: 250, maxMs: 300_000 };
/** Timers take no longer delay. A schedule is also looked at this often, in case the wall clock was set or the machine slept. */
const SLEEP_MS_MAX = 600_000;
/** `close` gives scheduled work this long. A program that runs for a moment would otherwise never finish a later full backup. */
const CLOSING_JOBS_MS = 2000;
/** Within its time limit, `close` tries again after each failure, with this pause. */
const CLOSING_RETRY_MS = 400;

export interface BackupWriterOptions {
  readonly source: BackupSource;
  /** It stays open when the writer stops. */
  readonly target: ObjectStore;
  /** Encrypts all data in the target. It is required if the source is encrypted. */
  readonly keyProvider?: KeyProvider | undefined;
  /** The log is uploaded at most this often, unless somebody flushes or much is written. Default and minimum: 750. */
  readonly uploadIntervalMs?: number | undefined;
  /** The most log that the source keeps for a target that is behind. Default: 1 GiB. */
  readonly holdBytes?: number | undefined;
  /** When full backups are taken. Default: a day after the last. */
  readonly fullSchedule?: Schedule | undefined;
  /**
   * Every moment of this time before now stays restorable. It is stored in the target. Default: the
   * stored value, which is seven days in a new target.
   */
  readonly retainMs?: number | undefined;
  /** When and where the newest backup is restored and compared with the source. Default: never. */
  readonly verify?: ScheduledVerification | undefined;
  /**
   * The number of another database's timeline, which this writer ends in order to begin its own. It has no effect once a
   * later timeline exists, so it may stay in a configuration.
   */
  readonly takeOver?: number | undefined;
  /** Told of each gap, and of each failure that differs from the one before. It must not throw. */
  readonly onError?: ((error: KvsError) => void) | undefined;
  /** The content of a log segment, and of a part of a full backup. Default: 8 MiB for both. */
  readonly segmentBytes?: number | undefined;
  readonly partBytes?: number | undefined;
}

export interface ScheduledVerification {
  readonly schedule: Schedule;
  /** As for `verifyBackup`. */
  readonly scratchPath: string;
  readonly store?: RestoredStoreOptions | undefined;
}

/**
 * The status of a continuous backup, as last known to the process that writes it. The backup target
 * is not contacted. Points in time are in milliseconds since 1970.
 */
export interface BackupStatus {
  /**
   * The state of the backup. While it is `starting`, a full backup is in progress, and the newest
   * commits cannot be restored until that is complete. If it is `failing`, see `error`.
   */
  readonly state: "starting" | "ok" | "failing" | "stopped";
  /**
   * The number of the timeline (an unbroken series of backups) that is being written, or
   * `undefined` if it is not known yet.
   */
  readonly timeline: number | undefined;
  /** The version of the newest commit in the target. */
  readonly archivedVersion: Timestamp | undefined;
  /** How long the oldest commit that is not yet in the target has waited, or 0 if there is none. */
  readonly lagMs: number;
  /** When the timeline's newest full backup was completed. */
  readonly lastFullBackupMs: number | undefined;
  /** When a test restore last matched the source. */
  readonly lastProofMs: number | undefined;
  /** When this writer last found that commits were missing from the backup. */
  readonly lastGapMs: number | undefined;
  /**
   * The current failure, if any. If there are several, it is the first in this order: archiving the
   * log, a full backup, retention, verification.
   */
  readonly error: KvsError | undefined;
}

interface Waiter {
  readonly timestamp: Timestamp;
  readonly resolve: (head: LogHead) => void;
  readonly reject: (error: unknown) => void;
  /** A patient waiter outlasts failures of the target. */
  readonly isPatient: boolean;
}

/** A caller that waits for scheduled work. */
interface JobWaiter {
  /** Resolves the caller's promise if its work is done. @returns Whether it has. */
  readonly resolveIfDone: (head: LogHead) => boolean;
  readonly reject: (error: unknown) => void;
}

/**
 * Backs a database up continuously. One loop uploads the log; another takes full backups, applies retention, verifies,
 * and checks that the target has lost nothing. Neither makes a write wait. Failures are reported and tried again. Beyond its
 * schedules, an idle database causes one check an hour.
 *
 * @example
 * ```ts
 * const writer = BackupWriter.start(environment, { source, target, retainMs: 30 * 86_400_000 });
 * await writer.flush(); // every commit so far can be restored
 * console.log(writer.status().lagMs);
 * await writer.close(); // before the store closes; a leader that steps down calls stop()
 * ```
 */
export class BackupWriter extends ManyFields {
  readonly #environment: Environment;
  readonly #options: BackupWriterOptions;
  readonly #stopping = new CancelSource();
  readonly #shipper: LogShipper;
  readonly #jobs: BackupJobs;
  readonly #logAlarm: Alarm;
  readonly #jobAlarm: Alarm;
  /** Has rung while no scheduled work is under way. */
  readonly #jobsRest: Alarm;
  readonly #loops: Promise<unknown>;
  #waiters: Waiter[] = [];
  #jobWaiters: JobWaiter[] = [];
  /** On the monotonic clock: the first commit since the stream was last read, and the oldest that was read and not uploaded. */
  #unreadSinceMs: number | undefined;
  #unshippedSinceMs: number | undefined;
  #isLogIdle = false;
  /** The timeline for which the scheduled work was last woken. A round that fails may have found or begun another. */
  #announcedTimelineId: string | undefined;
  #logError: KvsError | undefined;
  #jobError: KvsError | undefined;
  #lastGapMs: number | undefined;
  /** The gap that the shipper has reported last. It reports a gap again until it has begun the next timeline. */
  #reportedGap: string | undefined;

  private constructor(environment: Environment, options: BackupWriterOptions) {
    super();
    const { source, takeOver, segmentBytes = SEGMENT_BYTES_DEFAULT } = options;
    const { signal } = this.#stopping;
    this.#environment = environment;
    this.#options = options;
    this.#logAlarm = new Alarm(environment.clock);
    this.#jobAlarm = new Alarm(environment.clock);
    this.#jobsRest = new Alarm(environment.clock);
    // The log's requests are not repeated by the client, so that the status shows a failure at once.
    const target = new TargetClient(environment, { ...options, signal, tries: 1, isFast: true });
    const onGap = (lastTs: Timestamp, cause: GapCause): void => this.#noteGap(lastTs, cause);
    this.#shipper = new LogShipper({ environment, source, target, segmentBytes, takeOver, onGap });
    this.#jobs = new BackupJobs({
      environment,
      options,
      signal,
      fullSchedule: options.fullSchedule ?? DAY_MS,
      partBytes: options.partBytes ?? PART_BYTES_DEFAULT,
      shipper: this.#shipper,
      renewLogKey: () => target.renewKey(),
      untilArchived: (timestamp) => this.#untilArchived(timestamp, true),
      report: (error, before) => this.#report(error, before),
      onDamage: (damage) => this.#noteDamage(damage),
      onOpenGap: () => void (this.#lastGapMs ??= environment.clock.wallMs()),
    });
    this.#unreadSinceMs = environment.clock.monotonicMs();
    this.#loops = Promise.all([this.#shipLog(), this.#runJobs()]);
  }

  /** Starts at once and asks nothing of the target first, so a database opens whatever state its target is in. */
  static start(environment: Environment, options: BackupWriterOptions): BackupWriter {
    const isCovered = options.keyProvider !== undefined || !options.source.isEncrypted();
    assert(isCovered, "the backups of an encrypted store have a key provider");
    return new BackupWriter(environment, options);
  }

  status(): BackupStatus {
    const { head } = this.#shipper;
    const sinceMs = this.#unshippedSinceMs ?? this.#unreadSinceMs;
    const error = this.#logError ?? this.#jobError ?? this.#jobs.error;
    const lastFullBackupMs = this.#jobs.lastFullBackupMs(head);
    const running =
      error !== undefined ? "failing" : lastFullBackupMs === undefined ? "starting" : "ok";
    return {
      state: this.#isStopped ? "stopped" : running,
      timeline: head?.timeline,
      archivedVersion: head?.lastTs,
      lagMs: sinceMs === undefined ? 0 : this.#environment.clock.monotonicMs() - sinceMs,
      lastFullBackupMs,
      lastProofMs: this.#jobs.lastProofMs,
      lastGapMs: this.#lastGapMs,
      error,
    };
  }

  /** Whether every commit so far can be restored, as far as this writer knows without asking the target. */
  get isCaughtUp(): boolean {
    const head = this.#shipper.trustedHead;
    if (head === undefined || head.lastTs < this.#options.source.lastTs()) return false;
    return this.#jobs.isComplete(head);
  }

  /** Whether the newest commits wait for a full backup. The state `starting` also covers a target that has not been read yet. */
  get lacksFullBackup(): boolean {
    const { head } = this.#shipper;
    return head !== undefined && this.#jobs.lacksFullBackup(head);
  }

  /**
   * Waits until every commit so far can be restored from the target. In a new timeline that includes its first full backup, and
   * so it does if a check shows that the target has lost an object. After frequent calls, or with a long log, the check looks
   * only for the timeline's record and the newest segment, and at most every 30 seconds.
   *
   * @throws {KvsError} The first failure that it meets; the writer goes on trying. `ARCHIVE_STOPPED`.
   */
  async flush(): Promise<void> {
    await this.#untilRestorable();
    if (!(await this.#jobs.check())) await this.#untilRestorable();
  }

  /**
   * Takes a full backup that begins after this call, and waits until it can be verified.
   *
   * @throws {KvsError} as `flush`.
   */
  takeFullBackup(): Promise<FullBackup> {
    return this.#untilJobs(this.#jobs.wantFull());
  }

  /**
   * As `flush` without its check, but it tries again after failures that may end, for at most `timeoutMs`.
   *
   * @returns `undefined` if every commit can be restored, and otherwise the reason. It does not throw.
   */
  async catchUp(timeoutMs: number): Promise<KvsError | undefined> {
    const { clock } = this.#environment;
    const endMs = clock.monotonicMs() + timeoutMs;
    for (let failure: KvsError | undefined; !this.isCaughtUp;) {
      const leftMs = endMs - clock.monotonicMs();
      try {
        const isDone = await within(
          clock,
          leftMs,
          this.#untilRestorable().then(() => true),
        );
        return isDone ? undefined : (failure ?? tooSlow(timeoutMs));
      } catch (error) {
        if (!isKvsError(error)) throw error;
        if (!error.retryable || endMs - clock.monotonicMs() <= CLOSING_RETRY_MS) return error;
        failure = error;
      }
      await sleep(clock, CLOSING_RETRY_MS);
    }
    return undefined;
  }

  /**
   * Does all the work of `finish`, and goes on running. A database that still serves others calls it first, and then needs
   * only a short `finish`.
   *
   * @returns As `catchUp`.
   */
  async settle(timeoutMs: number): Promise<KvsError | undefined> {
    const { clock } = this.#environment;
    const endMs = clock.monotonicMs() + timeoutMs;
    let cause = await this.catchUp(timeoutMs);
    const jobsEndMs = Math.min(endMs, clock.monotonicMs() + CLOSING_JOBS_MS);
    if (cause === undefined) {
      // Every commit has been uploaded, so a target that does not answer the check leaves nothing behind.
      const checking = this.#jobs.check(0).catch(unlessBug);
      const isIntact = await within(clock, jobsEndMs - clock.monotonicMs(), checking);
      if (isIntact === false) cause = await this.catchUp(endMs - clock.monotonicMs());
    }
    if (cause === undefined) await this.#jobsRest.wait(jobsEndMs - clock.monotonicMs(), true);
    return cause;
  }

  /**
   * Uploads what is left for at most `timeoutMs`, and stops. The next writer continues with what could not be uploaded.
   *
   * @throws {KvsError} `ARCHIVE_INCOMPLETE`, whose `cause` is the last failure, unless every commit can be restored. That
   *   includes a writer that has never reached the target, since it cannot know what is there.
   */
  async finish(timeoutMs: number = 10_000): Promise<void> {
    const cause = await this.settle(timeoutMs);
    if (cause?.code === "ARCHIVE_TOO_SLOW") this.#report(cause, this.#jobError);
    await this.stop();
    if (cause === undefined) return;
    const message =
      `the newest commits are safe in the database's folder, but may be missing from its backup: ${withoutCode(cause)}; ` +
      "keep the folder, so that the backup can resume at the next start";
    throw archiveError("ARCHIVE_INCOMPLETE", message, { cause, details: { cause: cause.code } });
  }

  /**
   * As `finish`, but it does not throw. `onError` has received the failure.
   *
   * @returns Whether every commit can be restored.
   */
  async close(timeoutMs?: number): Promise<boolean> {
    return (await this.finish(timeoutMs).then(() => true, unlessBug)) ?? false;
  }

  /** Cancels what is under way. When it resolves, the writer no longer uses the source or the target. */
  async stop(): Promise<void> {
    this.#stopping.cancel(archiveError("ARCHIVE_STOPPED", "the backup was stopped"));
    for (const { reject } of [...this.#waiters.splice(0), ...this.#jobWaiters.splice(0)]) {
      reject(this.#stopping.signal.reason);
    }
    this.#logAlarm.ring();
    this.#jobAlarm.ring();
    this.#jobsRest.ring();
    await this.#loops;
  }

  get #isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  async #untilRestorable(): Promise<void> {
    const head = await this.#untilArchived(this.#options.source.lastTs(), false);
    if (this.#jobs.isComplete(head)) return;
    await this.#untilJobs((newest) => this.#jobs.isComplete(newest) || undefined);
  }

  /** @param resultOf Asked after each step of the scheduled work, until it has a result. */
  #untilJobs<T>(resultOf: (head: LogHead) => T | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped) throw this.#stopping.signal.reason;
      const resolveIfDone = (head: LogHead): boolean => {
        const result = resultOf(head);
        if (result !== undefined) resolve(result);
        return result !== undefined;
      };
      this.#jobWaiters.push({ resolveIfDone, reject });
      this.#jobAlarm.ring();
    });
  }

  #untilArchived(timestamp: Timestamp, isPatient: boolean): Promise<LogHead> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped) throw this.#stopping.signal.reason;
      this.#waiters.push({ timestamp, resolve, reject, isPatient });
      this.#logAlarm.ring();
    });
  }

  async #shipLog(): Promise<void> {
    const { clock } = this.#environment;
    const unsubscribe = this.#options.source.onCommit(() => {
      this.#unreadSinceMs ??= clock.monotonicMs();
      if (this.#isLogIdle) this.#logAlarm.ring();
    });
    const gatheredBytes = GATHERED_SHARE * (this.#options.segmentBytes ?? SEGMENT_BYTES_DEFAULT);
    let [startMs, intervalMs] = [clock.monotonicMs(), SHIP_INTERVAL_MS];
    const backoff = new Backoff(LOG_RETRY);
    while (!this.#isStopped) {
      const previousMs = startMs;
      startMs = clock.monotonicMs();
      const startBytes = this.#options.source.loggedBytes?.() ?? 0;
      this.#logAlarm.reset();
      let hasMoved: boolean;
      try {
        const { outcome, bytes } = await this.#shipOnce(startMs);
        hasMoved = outcome === "moved";
        backoff.reset();
        if (outcome === "full") continue;
        const fittingMs = ((startMs - previousMs + 1) * gatheredBytes) / bytes;
        intervalMs = Math.min(SHIP_INTERVAL_MS, fittingMs);
      } catch (error) {
        if (!this.#isStopped) this.#noteLogFailure(error);
        await this.#logAlarm.wait(backoff.next(), false);
        continue;
      }
      // A program that ends without closing its database stays for this pause, and so uploads its last commits.
      if (await this.#logAlarm.wait(startMs + intervalMs - clock.monotonicMs(), true)) continue;
      await this.#untilLogHasWork();
      // After `moved`, the commits that have waited for their interval are still not uploaded.
      if (intervalMs === SHIP_INTERVAL_MS && !hasMoved) await this.#gather(startMs, startBytes);
    }
    unsubscribe();
  }

  async #untilLogHasWork(): Promise<void> {
    this.#isLogIdle = (this.#unreadSinceMs ?? this.#unshippedSinceMs) === undefined;
    if (this.#isLogIdle) await this.#logAlarm.wait(Infinity, false);
    this.#isLogIdle = false;
  }

  /** Waits for the rest of a longer interval between uploads, unless somebody needs the log or a burst of writes has come. */
  async #gather(startMs: number, startBytes: number): Promise<void> {
    const { clock } = this.#environment;
    const { source, uploadIntervalMs = 0, holdBytes = HOLD_BYTES_DEFAULT } = this.#options;
    const { segmentBytes = SEGMENT_BYTES_DEFAULT } = this.#options;
    const endBytes = startBytes + Math.min(segmentBytes, HELD_SHARE * holdBytes);
    while (!this.#isStopped && this.#waiters.length === 0) {
      const leftMs = startMs + uploadIntervalMs - clock.monotonicMs();
      if (leftMs < 1 || (source.loggedBytes?.() ?? 0) >= endBytes) return;
      this.#logAlarm.reset();
      await this.#logAlarm.wait(Math.min(leftMs, SHIP_INTERVAL_MS), true);
    }
  }

  async #shipOnce(startMs: number): Promise<Shipment> {
    this.#unshippedSinceMs ??= this.#unreadSinceMs;
    this.#unreadSinceMs = undefined;
    // Later waiters get a round of their own, for they may have asked the shipper to reconnect.
    const waiters = [...this.#waiters];
    const neededTs = waiters.reduce((most, { timestamp }) => Math.max(most, timestamp), 0);
    const shipment = await this.#shipper.ship(neededTs);
    const { outcome } = shipment;
    const head = this.#shipper.head!;
    if (outcome === "moved") {
      this.#unshippedSinceMs ??= startMs;
      return shipment;
    }
    if (this.#logError !== undefined) this.#trace("info", "the backup is working again");
    this.#logError = undefined;
    const ageMs = this.#environment.clock.wallMs() - this.#shipper.dateOf(head.lastTs);
    const oldestMs = Math.min(startMs, Math.max(this.#unshippedSinceMs ?? 0, startMs - ageMs));
    this.#unshippedSinceMs = outcome === "full" ? oldestMs : undefined;
    if (head.timelineId !== this.#announcedTimelineId) this.#jobAlarm.ring();
    this.#announcedTimelineId = head.timelineId;
    const served = new Set(waiters.filter(({ timestamp }) => timestamp <= head.lastTs));
    this.#waiters = this.#waiters.filter((waiter) => !served.has(waiter));
    for (const { resolve } of served) resolve(head);
    return shipment;
  }

  #noteLogFailure(cause: unknown): void {
    const error = this.#report(cause, this.#logError);
    this.#logError = error;
    const failed = [
      ...this.#waiters.filter((each) => !each.isPatient),
      ...this.#jobWaiters.splice(0),
    ];
    this.#waiters = this.#waiters.filter((each) => each.isPatient);
    for (const { reject } of failed) reject(error);
  }

  async #runJobs(): Promise<void> {
    const backoff = new Backoff(JOB_RETRY);
    while (!this.#isStopped) {
      const { head } = this.#shipper;
      this.#jobAlarm.reset();
      this.#jobsRest.reset();
      let pauseMs = Infinity;
      try {
        if (head !== undefined) pauseMs = await this.#jobs.runNext(head);
        this.#jobError = undefined;
        if (pauseMs > 0) backoff.reset();
      } catch (cause) {
        if (this.#isStopped) return;
        this.#jobError = this.#report(cause, this.#jobError);
        for (const { reject } of this.#jobWaiters.splice(0)) reject(this.#jobError);
        pauseMs = backoff.next();
      }
      const newest = this.#shipper.head;
      if (newest !== undefined)
        this.#jobWaiters = this.#jobWaiters.filter((each) => !each.resolveIfDone(newest));
      if (pauseMs <= 0) continue;
      this.#jobsRest.ring();
      await this.#jobAlarm.wait(Math.min(pauseMs, SLEEP_MS_MAX), false);
    }
  }

  #noteGap(lastTs: Timestamp, cause: GapCause): void {
    const gap = `${this.#shipper.head?.timelineId} ${lastTs}`;
    if (this.#reportedGap === gap) return;
    this.#reportedGap = gap;
    this.#noteLoss("ARCHIVE_GAP", describeGap(this.#shipper.dateOf(lastTs), cause), {
      version: lastTs,
    });
  }

  /** The loss of a part or a manifest need not leave a gap, since an older full backup may reach the same moments. */
  #noteDamage(damage: KvsError): void {
    const { details } = damage;
    const isOfLog = String(details["object"]).startsWith("log/");
    const what = `the backup ${isOfLog ? "has a gap" : "is damaged"}: ${withoutCode(damage)}`;
    this.#noteLoss(isOfLog ? "ARCHIVE_GAP" : "ARCHIVE_DAMAGED", what, details);
    this.#jobAlarm.ring();
  }

  #noteLoss(code: ArchiveErrorCode, what: string, details: KvsError["details"]): void {
    this.#lastGapMs = this.#environment.clock.wallMs();
    const message = `${what}; KVS is taking a new full backup, so that later points in time can be restored`;
    this.#report(archiveError(code, message, { details }), undefined);
  }

  /** Logs a failure and tells the owner, unless it only repeats the one before. A bug is thrown on. */
  #report(cause: unknown, before: KvsError | undefined): KvsError {
    if (cause instanceof AssertionFailure) throw cause;
    const error = isKvsError(cause)
      ? cause
      : archiveError("ARCHIVE_FAILED", `the backup has failed: ${String(cause)}`, {
          retryable: true,
          cause,
        });
    // The log and the scheduled work meet the same failure of the target.
    const ongoing = error.code.startsWith("TARGET_")
      ? [this.#logError, this.#jobError, this.#jobs.error]
      : [];
    if ([before, ...ongoing].some((each) => each?.code === error.code)) return error;
    this.#trace("error", "the backup has failed", error);
    this.#options.onError?.(error);
    return error;
  }

  #trace(level: "info" | "error", message: string, error?: KvsError): void {
    const fields = { target: this.#options.target.url, code: error?.code, error: error?.message };
    this.#environment.trace.event(level, "archive", message, fields);
  }
}

function describeGap(lastMs: number, cause: GapCause): string {
  const gap = `the backup has a gap after ${isoOf(lastMs)}, because`;
  switch (cause.type) {
    case "dropped":
      return `${gap} some later commits are no longer available`;
    case "promoted":
      return `${gap} this cluster was promoted and started a new timeline`;
    case "lost":
      return (
        `${gap} the object ${cause.object} is missing or unreadable (lifecycle ` +
        "rules must not expire or archive objects in the backup target)"
      );
    case "emptied":
      return (
        "earlier points in time can no longer be restored, " +
        "because the backup target was emptied, is not mounted, or is new"
      );
    default:
      return unreachable(cause);
  }
}

function tooSlow(timeoutMs: number): KvsError {
  const message = `timed out after ${Math.round(timeoutMs)} ms waiting for the backup to catch up`;
  return archiveError("ARCHIVE_TOO_SLOW", message, { retryable: true });
}

/** For `catch`. */
function unlessBug(error: unknown): undefined {
  if (error instanceof AssertionFailure) throw error;
}

/** Lets one loop sleep until a time, or until somebody needs it. A ring is remembered until `reset`. */
class Alarm {
  readonly #clock: Clock;
  #hasRung = false;
  #wake: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  ring(): void {
    this.#hasRung = true;
    this.#wake?.();
  }

  reset(): void {
    this.#hasRung = false;
  }

  /** @returns Whether it has rung. */
  async wait(delayMs: number, keepsProcess: boolean): Promise<boolean> {
    if (this.#hasRung || delayMs <= 0) return this.#hasRung;
    let timer: Timer | undefined;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      if (delayMs === Infinity) return;
      timer = keepsProcess
        ? this.#clock.schedule(delayMs, resolve)
        : scheduleUpkeep(this.#clock, delayMs, resolve);
    });
    timer?.cancel();
    this.#wake = undefined;
    return this.#hasRung;
  }
}
