import {
  Backoff,
  type CancelSignal,
  type Environment,
  type KvsError,
  ManyFields,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";
import { archiveError } from "./archive-error.ts";
import type { BackupWriterOptions, ScheduledVerification } from "./backup-writer.ts";
import { type FullBackupDependencies, recordHash, uploadFullBackup } from "./full-backup.ts";
import { type NamedManifest, type TimelineFindings, inspectTimeline } from "./inspect-timeline.ts";
import { backupIdOf, numberOf } from "./layout.ts";
import { type LogHead, type LogShipper } from "./log-shipper.ts";
import { applyRetention } from "./retention.ts";
import { type Retention, findRetention, storeRetention } from "./stored-retention.ts";
import { type FullBackup } from "./survey.ts";
import { TargetClient, lastOf } from "./target-client.ts";
import { verifyBackup } from "./verify.ts";

/**
 * Milliseconds from one run to the next, or a function from the time of the last run to that of the next, both in
 * milliseconds since 1970. `parseSchedule` makes one from a cron expression. A run that was missed is made up for once.
 */
export type Schedule = number | ((lastMs: number) => number);

/**
 * The pauses after failures of retention, and of a verification whose target has failed, double from the first to the longest.
 * Any other verification that has failed waits for the longest, unless its schedule comes first.
 */
const RETENTION_RETRY = { firstMs: 1000, maxMs: 600_000 };
const VERIFICATION_RETRY = { firstMs: 10_000, maxMs: 600_000 };
/** The target is checked this often after an upload, and this often while the database is idle. */
const CHECK_MS = { busy: 600_000, idle: 3_600_000 } as const;
/**
 * Checks may list one page of the log in each `pageMs`, and save up for `savedMs`. So a program that flushes now and then gets
 * a check each time, and one that flushes after every write, or has a day's log to list, pays little for them.
 */
const ALLOWANCE = { pageMs: 30_000, savedMs: 600_000 } as const;
/** The pause before a timeline is inspected again whose end the shipper has had to search. */
const MOVED_MS = 1000;
/** The clocks of two leaders may differ by this much. */
const CLOCK_SKEW_MS_MAX = 3_600_000;

export interface BackupJobsDependencies extends Pick<
  FullBackupDependencies,
  "partBytes" | "untilArchived"
> {
  readonly environment: Environment;
  readonly options: BackupWriterOptions;
  readonly signal: CancelSignal;
  readonly fullSchedule: Schedule;
  readonly shipper: LogShipper;
  readonly renewLogKey: () => void;
  readonly report: (error: unknown, before: KvsError | undefined) => KvsError;
  /** Told that the newest commit cannot be restored until the full backup that follows. */
  readonly onDamage: (damage: KvsError) => void;
  /** Told that the timeline began with a gap, which its writer has reported, and has no full backup yet. */
  readonly onOpenGap: () => void;
}

/** What the newest timeline has. It is read from the target, so that schedules outlive restarts and changes of leader. */
interface TimelineState {
  readonly timelineId: string;
  /** The full backup from which the newest commit can be restored. */
  full: NamedManifest | undefined;
  /** Whether a hash was recorded at or after that full backup. */
  hasHash: boolean;
  /** Whether that is true of any full backup. */
  isComplete: boolean;
}

interface Retry {
  readonly dueMs: number;
  /** The last failure, and the pause that will follow the next one. */
  readonly error?: KvsError | undefined;
  readonly backoff?: Backoff;
}

/** The scheduled work of a `BackupWriter`, one step at a time: a full backup, retention, a hash, a verification, a check. */
export class BackupJobs extends ManyFields {
  readonly #deps: BackupJobsDependencies;
  readonly #target: TargetClient;
  readonly #uploading: FullBackupDependencies;
  #timeline: TimelineState | undefined;
  #startedMs = 0;
  #retention: Retry = { dueMs: Infinity };
  /** The retention time. It is read together with the timeline's state. */
  #retained: Retention | undefined;
  #verification: Retry | undefined;
  /** On the monotonic clock: the last check with the log's newest segment then, and how far the allowance is spent. */
  #checked = { atMs: 0, segment: -1, spentUntilMs: -Infinity };
  #checking: Promise<boolean> | undefined;
  /** Full backups are numbered as they begin: the last one, the last that was uploaded, and the first that callers accept. */
  readonly #fulls = { begun: 0, uploaded: 0, wanted: 0 };
  /** Set when a verification has found the newest backup unusable. */
  #needsFull = false;
  /** Set after a full backup has failed, whose parts may be what fills the target. */
  #hasLeftovers = true;
  /** As in `RetentionRule`. It grows by one id for each full backup that fails. */
  readonly #abandoned = new Set<string>();
  lastProofMs: number | undefined;

  constructor(deps: BackupJobsDependencies) {
    super();
    const { environment, options, signal, partBytes, untilArchived, shipper } = deps;
    const target = new TargetClient(environment, { ...options, signal });
    const head = (): LogHead | undefined => shipper.head;
    this.#deps = deps;
    this.#target = target;
    this.#uploading = {
      environment,
      source: options.source,
      target,
      partBytes,
      untilArchived,
      head,
    };
  }

  /** A failure of retention or of a verification. Neither holds up the next full backup. */
  get error(): KvsError | undefined {
    return this.#retention.error ?? this.#verification?.error;
  }

  lastFullBackupMs(head: LogHead | undefined): number | undefined {
    return this.#timeline?.timelineId === head?.timelineId
      ? this.#timeline?.full?.completedMs
      : undefined;
  }

  /** Whether this timeline is known to have no usable full backup. It is false until the target has been read. */
  lacksFullBackup(head: LogHead): boolean {
    return this.#timeline?.timelineId === head.timelineId && this.#timeline.full === undefined;
  }

  /** Whether this timeline can be restored and verified. */
  isComplete(head: LogHead): boolean {
    const state = this.#timeline;
    return state?.timelineId === head.timelineId && state.isComplete && !this.#needsFull;
  }

  /** Asks for a full backup that begins after this call. The result gives that backup once it can be verified. */
  wantFull(): (head: LogHead) => FullBackup | undefined {
    const wanted = (this.#fulls.wanted = this.#fulls.begun + 1);
    return ({ timeline, timelineId }) => {
      const state = this.#timeline;
      const isDone = state?.timelineId === timelineId && state.hasHash;
      if (!isDone || state.full === undefined || this.#fulls.uploaded < wanted) return undefined;
      const { version, completedMs, bytes, storedBytes } = state.full;
      return { timeline, version, completedMs, bytes, storedBytes };
    };
  }

  /**
   * Checks that the target still has all that a restore of the newest commit needs. If the allowance is spent, it looks only
   * for the end of the log. It does not wait for other work.
   *
   * @param trustMs As for `LogShipper.confirmHead`.
   * @returns False if the log or a full backup has to mend something first.
   */
  async check(trustMs?: number): Promise<boolean> {
    // A check that is under way may have listed an object before it was lost. The callers that wait here share the next one.
    if ((await this.#checking) === false) return false;
    const isAllowed = this.#untilAllowedMs <= 0;
    return this.#joinCheck(() =>
      isAllowed ? this.#check() : this.#deps.shipper.confirmHead(trustMs),
    );
  }

  /**
   * Does the most urgent step that is due.
   *
   * @returns The milliseconds until the next step: 0 after one was done.
   */
  async runNext(head: LogHead): Promise<number> {
    const { environment, options, fullSchedule } = this.#deps;
    const nowMs = environment.clock.wallMs();
    const state = this.#timeline;
    if (state?.timelineId !== head.timelineId) return this.#readState(head);
    const isUrgent = this.#isFullUrgent(state);
    const fullMs = isUrgent ? 0 : dueMs(fullSchedule, state.full!.completedMs, nowMs);
    const verifyMs = isUrgent ? Infinity : this.#verifyMs(nowMs);
    const checkMs = nowMs + this.#untilCheckMs(head);
    if (state.full !== undefined && !state.hasHash) await this.#recordHash(state, head);
    else if (this.#retention.dueMs <= nowMs) await this.#applyRetention();
    else if (verifyMs <= nowMs) await this.#verify(options.verify!);
    else if (fullMs <= nowMs) await this.#takeFull(state);
    else if (checkMs <= nowMs) await this.#checkOnSchedule();
    else return Math.min(fullMs, verifyMs, checkMs, this.#retention.dueMs) - nowMs;
    return 0;
  }

  #isFullUrgent({ full }: TimelineState): boolean {
    return full === undefined || this.#needsFull || this.#fulls.uploaded < this.#fulls.wanted;
  }

  async #recordHash(state: TimelineState, head: LogHead): Promise<void> {
    const { full } = state;
    await recordHash(this.#uploading, head);
    // A check may have found that backup damaged meanwhile.
    if (state.full === full) [state.hasHash, state.isComplete] = [true, true];
    this.#retention = { ...this.#retention, dueMs: 0 };
  }

  async #checkOnSchedule(): Promise<void> {
    if (!(await this.#joinCheck(() => this.#check()))) await this.#confirmOwnership();
  }

  #verifyMs(nowMs: number): number {
    const { verify } = this.#deps.options;
    if (verify === undefined) return Infinity;
    if (this.#verification !== undefined) return this.#verification.dueMs;
    return this.lastProofMs === undefined ? 0 : dueMs(verify.schedule, this.lastProofMs, nowMs);
  }

  get #untilAllowedMs(): number {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    return this.#checked.spentUntilMs - ALLOWANCE.savedMs - nowMs;
  }

  #untilCheckMs({ segment }: LogHead): number {
    const checked = this.#checked;
    const intervalMs = segment === checked.segment ? CHECK_MS.idle : CHECK_MS.busy;
    const nowMs = this.#deps.environment.clock.monotonicMs();
    return Math.max(checked.atMs + intervalMs - nowMs, this.#untilAllowedMs);
  }

  /** @returns As `runNext`. */
  async #readState({ timeline, timelineId }: LogHead): Promise<number> {
    const findings = await this.#inspect(undefined);
    if (findings.type === "moved") return this.#confirmOwnership().then(() => MOVED_MS);
    const proof = await lastOf(this.#target.list("proofs/"));
    await this.#findRetention(timeline);
    const { full, hashedTs, damage, reason } = findings;
    this.#timeline = {
      timelineId,
      full,
      hasHash: full !== undefined && hashedTs >= full.version,
      isComplete: full !== undefined && hashedTs >= 0,
    };
    if (proof !== undefined) this.lastProofMs = numberOf(proof);
    // A takeover that no administrator has asked for is that of a promoted standby.
    const isPromoted = reason === "takeover" && this.#deps.options.takeOver !== timeline - 1;
    if (damage !== undefined) this.#deps.onDamage(damage);
    else if (full === undefined && (reason === "gap" || isPromoted)) this.#deps.onOpenGap();
    return 0;
  }

  async #findRetention(timeline: number): Promise<Retention> {
    const { environment, options } = this.#deps;
    const found = await findRetention(this.#target, {
      timeline,
      retainMs: options.retainMs,
      initialMs: this.#retained?.retainMs,
      nowMs: environment.clock.wallMs(),
    });
    if (found.newName !== undefined) this.#retention = { ...this.#retention, dueMs: 0 };
    if (
      this.#retained === undefined &&
      options.retainMs === undefined &&
      found.retainMs === Infinity
    ) {
      const message = "the backup target keeps all backups; set keepFor or backup.keep_for";
      environment.trace.event("warn", "archive", message);
    }
    return (this.#retained = found);
  }

  #joinCheck(begin: () => Promise<boolean>): Promise<boolean> {
    return (this.#checking ??= begin().finally(() => (this.#checking = undefined)));
  }

  async #check(): Promise<boolean> {
    const state = this.#timeline;
    const full = state?.full;
    if (full === undefined || state!.timelineId !== this.#deps.shipper.head!.timelineId)
      return false;
    const findings = await this.#inspect(full.name);
    if (findings.type === "moved") return false;
    if (findings.full !== undefined) return true;
    // A newer full backup has been uploaded meanwhile. The hole may lie before or behind it.
    if (state!.full !== full) return this.#check();
    [state!.full, state!.isComplete] = [undefined, false];
    if (findings.damage !== undefined) this.#deps.onDamage(findings.damage);
    return false;
  }

  async #inspect(manifestName: string | undefined): Promise<TimelineFindings> {
    const { environment, shipper } = this.#deps;
    const { segment } = shipper.head!;
    const findings = await inspectTimeline(this.#target, () => shipper.head!, manifestName);
    if (findings.type === "moved") shipper.reconnect(true);
    const atMs = environment.clock.monotonicMs();
    const costMs = ALLOWANCE.pageMs * (findings.type === "found" ? findings.pages : 1);
    this.#checked = {
      atMs,
      segment,
      spentUntilMs: Math.max(this.#checked.spentUntilMs, atMs) + costMs,
    };
    return findings;
  }

  async #takeFull(state: TimelineState): Promise<void> {
    const { environment, shipper, renewLogKey } = this.#deps;
    if (this.#hasLeftovers) await this.#applyRetention();
    const start = await this.#confirmOwnership();
    if (start.timelineId !== state.timelineId) return;
    this.#target.renewKey();
    renewLogKey();
    this.#startedMs = Math.max(this.#startedMs + 1, environment.clock.wallMs());
    this.#hasLeftovers = true;
    const number = ++this.#fulls.begun;
    const wasIntact = state.full !== undefined;
    const full = await uploadFullBackup(
      this.#uploading,
      start,
      backupIdOf(this.#startedMs, shipper.writerId),
    );
    // A check may have found a hole meanwhile, which this backup would not bridge.
    if (full === undefined || (wasIntact && state.full === undefined)) return;
    this.#fulls.uploaded = number;
    [state.full, state.hasHash, this.#needsFull, this.#hasLeftovers] = [full, false, false, false];
    const fields = { timeline: start.timeline, bytes: full.bytes, storedBytes: full.storedBytes };
    environment.trace.event("info", "archive", "full backup completed", fields);
  }

  /** An idle writer does not notice that it has lost the target. This waits until the target is reachable and ours. */
  #confirmOwnership(): Promise<LogHead> {
    const { shipper, untilArchived, options } = this.#deps;
    shipper.reconnect();
    return untilArchived(options.source.lastTs());
  }

  async #applyRetention(): Promise<void> {
    const { environment, fullSchedule, shipper, report, signal } = this.#deps;
    const nextDueMs = (lastMs: number): number => dueMs(fullSchedule, lastMs, Infinity);
    const head = await this.#confirmOwnership();
    const idleWriters = [...shipper.earlierWriters, shipper.writerId];
    try {
      const isStored = this.#retained!.newName === undefined;
      const retained = isStored ? this.#retained! : await this.#findRetention(head.timeline);
      const rule = {
        retainMs: retained.retainMs,
        nextDueMs,
        idleWriters,
        abandoned: this.#abandoned,
      };
      // A full target can take the new value only after the deletions.
      await storeRetention(this.#target, head, retained).finally(() =>
        applyRetention(environment, this.#target, rule),
      );
      this.#retained = { ...retained, newName: undefined };
      this.#retention = { dueMs: Infinity };
    } catch (cause) {
      throwIfCanceled(signal);
      const error = report(cause, this.#retention.error);
      const backoff = this.#retention.backoff ?? new Backoff(RETENTION_RETRY);
      this.#retention = { dueMs: environment.clock.wallMs() + backoff.next(), error, backoff };
    }
  }

  async #verify(verify: ScheduledVerification): Promise<void> {
    const { environment, options, signal, report } = this.#deps;
    const { target, keyProvider } = options;
    const head = await this.#confirmOwnership();
    // A gap may have begun a timeline during that wait, which has no full backup to verify yet.
    if (head.timelineId !== this.#timeline?.timelineId) return;
    try {
      await recordHash(this.#uploading, head);
      const proof = await verifyBackup(environment, {
        ...verify,
        target,
        keyProvider,
        signal,
        checksAll: false,
      });
      this.lastProofMs = proof.window.lastProofMs;
      this.#verification = undefined;
      environment.trace.event(
        "info",
        "archive",
        "backup verified: the test restore matches the source",
        {
          version: proof.version,
        },
      );
      // Older moments are lost, which no new backup can mend. It is reported once for each verification.
      const problem = proof.window.problems.find(({ code }) => code === "ARCHIVE_DAMAGED");
      if (problem !== undefined)
        report(archiveError("ARCHIVE_DAMAGED", problem.message), undefined);
    } catch (cause) {
      throwIfCanceled(signal);
      const before = this.#verification?.error;
      const error = report(cause, before);
      const nowMs = environment.clock.wallMs();
      const isRepeated = before?.code === error.code && !error.retryable;
      const scheduledMs = dueMs(verify.schedule, nowMs, nowMs);
      const backoff = this.#verification?.backoff ?? new Backoff(VERIFICATION_RETRY);
      if (!error.code.startsWith("TARGET_")) backoff.delayMs = VERIFICATION_RETRY.maxMs;
      const pauseMs = backoff.next();
      this.#verification = {
        error,
        backoff,
        dueMs: isRepeated ? scheduledMs : Math.min(scheduledMs, nowMs + pauseMs),
      };
      this.#needsFull = isKvsError(
        error,
        "ARCHIVE_DAMAGED",
        "ARCHIVE_PROOF_FAILED",
        "ARCHIVE_OUTSIDE_WINDOW",
      );
    }
  }
}

/** A last run that lies far in the future was timed by a wrong clock, and would put off the next for just as long. */
function dueMs(schedule: Schedule, lastMs: number, nowMs: number): number {
  if (lastMs > nowMs + CLOCK_SKEW_MS_MAX) return 0;
  return typeof schedule === "number" ? lastMs + schedule : schedule(lastMs);
}
