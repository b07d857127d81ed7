import {
  type CancelSignal,
  type Environment,
  type KvsError,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env";
import { type Timestamp } from "@kvs/txn";
import { archiveError } from "./archive-error.ts";
import type { BackupWriterOptions, ScheduledVerification } from "./backup-writer.ts";
import { type FullBackupDependencies, recordHash, uploadFullBackup } from "./full-backup.ts";
import { type Manifest, backupIdOf, nameOf, numberOf } from "./layout.ts";
import { type LogHead, type LogShipper } from "./log-shipper.ts";
import { applyRetention } from "./retention.ts";
import { TargetClient } from "./target-client.ts";
import { verifyBackup } from "./verify.ts";

/**
 * Milliseconds from one run to the next, or a function from the time of the last run to that of the next, both in
 * milliseconds since 1970. `parseSchedule` makes one from a cron expression. A run that was missed is made up for once.
 */
export type Schedule = number | ((lastMs: number) => number);

/** Retention or a verification that has failed is tried again after this time, unless its schedule comes first. */
const RETRY_MS = 600_000;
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
  readonly retainMs: number;
  readonly shipper: LogShipper;
  readonly renewLogKey: () => void;
  readonly report: (error: unknown, before: KvsError | undefined) => KvsError;
}

/** What the newest timeline has. It is read from the target, so that schedules outlive restarts and changes of leader. */
interface TimelineState {
  readonly timelineId: string;
  full: Pick<Manifest, "version" | "completedMs"> | undefined;
  /** Whether a hash was recorded at or after that full backup. */
  hasHash: boolean;
  /** Whether that is true of any full backup. */
  isComplete: boolean;
}

/** The scheduled work of a `BackupWriter`, one step at a time: a full backup, retention, a hash, a verification. */
export class BackupJobs {
  readonly #deps: BackupJobsDependencies;
  readonly #target: TargetClient;
  readonly #uploading: FullBackupDependencies;
  #timeline: TimelineState | undefined;
  #startedMs = 0;
  #retention: { readonly dueMs: number; readonly error?: KvsError | undefined } = {
    dueMs: Infinity,
  };
  #verification: { readonly dueMs: number; readonly error: KvsError } | undefined;
  /** Set when a verification has found the newest backup unusable. */
  #needsFull = false;
  /** Set after a full backup has failed, whose parts may be what fills the target. */
  #hasLeftovers = true;
  /** As in `RetentionRule`. It grows by one id for each full backup that fails. */
  readonly #abandoned = new Set<string>();
  lastProofMs: number | undefined;

  constructor(deps: BackupJobsDependencies) {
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

  /** Whether this timeline can be restored and verified. */
  isComplete(head: LogHead): boolean {
    return this.#timeline?.timelineId === head.timelineId && this.#timeline.isComplete;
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
    if (state?.timelineId !== head.timelineId) return this.#readState(head).then(() => 0);
    const fullMs =
      state.full === undefined || this.#needsFull
        ? 0
        : dueMs(fullSchedule, state.full.completedMs, nowMs);
    const verifyMs = this.#verifyMs(nowMs);
    if (state.full !== undefined && !state.hasHash) {
      await recordHash(this.#uploading, head);
      [state.hasHash, state.isComplete] = [true, true];
      this.#retention = { ...this.#retention, dueMs: 0 };
    } else if (this.#retention.dueMs <= nowMs) await this.#applyRetention();
    else if (verifyMs <= nowMs && state.full !== undefined && !this.#needsFull)
      await this.#verify(options.verify!);
    else if (fullMs <= nowMs) await this.#takeFull(state);
    else return Math.min(fullMs, verifyMs, this.#retention.dueMs) - nowMs;
    return 0;
  }

  #verifyMs(nowMs: number): number {
    const { verify } = this.#deps.options;
    if (verify === undefined) return Infinity;
    if (this.#verification !== undefined) return this.#verification.dueMs;
    return this.lastProofMs === undefined ? 0 : dueMs(verify.schedule, this.lastProofMs, nowMs);
  }

  async #readState({ timeline, timelineId }: LogHead): Promise<void> {
    const target = this.#target;
    const manifest = await lastOf(target.list(nameOf("manifests", timeline, "")));
    const hash = await lastOf(target.list(nameOf("hashes", timeline, "")));
    const proof = await lastOf(target.list("proofs/"));
    const full = manifest === undefined ? undefined : await this.#readUsable(timeline, manifest);
    const hashedTs: Timestamp = hash === undefined ? -1 : numberOf(hash);
    const hasHash = full !== undefined && hashedTs >= full.version;
    this.#timeline = {
      timelineId,
      full,
      hasHash,
      isComplete: full !== undefined && hash !== undefined,
    };
    if (proof !== undefined) this.lastProofMs = numberOf(proof);
  }

  /** A manifest that cannot be read, or lacks parts, counts as none, so that a new full backup is taken at once. */
  async #readUsable(timeline: number, name: string): Promise<Manifest | undefined> {
    try {
      const manifest = await this.#target.readRecord<Manifest>(name);
      const present = await this.#target.countParts(timeline, name.split("/")[2]!);
      return manifest !== undefined && present >= manifest.parts ? manifest : undefined;
    } catch (error) {
      if (!isKvsError(error, "ARCHIVE_DAMAGED", "KEY_UNKNOWN_MASTER")) throw error;
      return undefined;
    }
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
    const full = await uploadFullBackup(
      this.#uploading,
      start,
      backupIdOf(this.#startedMs, shipper.writerId),
    );
    if (full === undefined) return;
    [state.full, state.hasHash, this.#needsFull, this.#hasLeftovers] = [full, false, false, false];
    const fields = { timeline: start.timeline, bytes: full.bytes, storedBytes: full.storedBytes };
    environment.trace.event("info", "archive", "a full backup is complete", fields);
  }

  /** An idle writer does not notice that it has lost the target. This waits until the target is reachable and ours. */
  #confirmOwnership(): Promise<LogHead> {
    const { shipper, untilArchived, options } = this.#deps;
    shipper.reconnect();
    return untilArchived(options.source.lastTs());
  }

  async #applyRetention(): Promise<void> {
    const { environment, retainMs, shipper, report, signal } = this.#deps;
    await this.#confirmOwnership();
    const idleWriters = [...shipper.earlierWriters, shipper.writerId];
    try {
      await applyRetention(environment, this.#target, {
        retainMs,
        idleWriters,
        abandoned: this.#abandoned,
      });
      this.#retention = { dueMs: Infinity };
    } catch (cause) {
      throwIfCanceled(signal);
      const error = report(cause, this.#retention.error);
      this.#retention = { dueMs: environment.clock.wallMs() + RETRY_MS, error };
    }
  }

  async #verify(verify: ScheduledVerification): Promise<void> {
    const { environment, options, signal, report } = this.#deps;
    const { target, keyProvider } = options;
    const head = await this.#confirmOwnership();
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
      environment.trace.event("info", "archive", "a restore matches the source", {
        version: proof.version,
      });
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
      this.#verification = {
        error,
        dueMs: isRepeated ? scheduledMs : Math.min(scheduledMs, nowMs + RETRY_MS),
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

async function lastOf(names: AsyncIterable<string>): Promise<string | undefined> {
  let last: string | undefined;
  for await (const name of names) last = name;
  return last;
}
