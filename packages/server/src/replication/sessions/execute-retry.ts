import { isKvsError } from "@kvs/env";
import { type NumberedWrite, protocolError } from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { type NoEffectWrites } from "./no-effect-writes.ts";
import { NO_EFFECT } from "./session-table.ts";
import { type WriteClaims } from "./write-claims.ts";

/** How to interpret and rebuild the results of one kind of write. */
export interface ResultRules<T> {
  /** Whether a result proves that the write committed something. */
  readonly isProof: (answer: T) => boolean;
  /** Rebuilds the result of a write from its version. Absent if such writes are not numbered. */
  readonly recall: Recall<T> | undefined;
}

/** What retries need from a commit log. `RaftCommitLog` and `WriteClaims` explain the members. */
export interface SessionLog {
  readonly claims: Pick<WriteClaims, "find" | "isClaimed">;
  readonly noEffectWrites: Pick<NoEffectWrites, "end" | "timeOut">;
  cancel(write: NumberedWrite): Promise<void>;
  untilDecided(write: NumberedWrite): Promise<void>;
}

export type Recall<T> = (version: Timestamp) => T | Promise<T>;

/**
 * Executes a write that the client has sent before. Another copy of it may have been executed, may
 * be in flight, or may still arrive.
 *
 * 1. If a copy was executed, its result is returned. If a copy is in flight, this call waits for
 *    it.
 * 2. Otherwise the write is evaluated. A result without effect is returned only after the write has
 *    been canceled, so that no other copy can take effect.
 * 3. A canceled write is still evaluated, to compute its result. If it would change something this
 *    time, it fails with `WRITE_OVERTAKEN`.
 * 4. A timeout does not cancel the write, so its outcome is `unknown`. A leader with a backlog
 *    refuses a write well before its deadline, and the client then retries it again.
 *
 * @param evaluate Evaluates and commits the write, with the leader's engine of the current turn.
 * @throws {KvsError} `SESSION_EXPIRED`, `WRITE_OVERTAKEN`; as `RaftCommitLog`, and `evaluate`.
 */
export async function executeRetry<T>(
  log: SessionLog,
  write: NumberedWrite,
  evaluate: () => Promise<T>,
  rules: Required<ResultRules<T>> & { readonly recall: Recall<T> },
): Promise<T> {
  for (;;) {
    // Avoid an `await` unless a copy is in flight. The write keeps its place ahead of the client's later requests only
    // if it is evaluated before this call first yields.
    const version = isInFlight(log, write)
      ? await awaitCopyInFlight(log, write)
      : log.claims.find(write);
    if (version !== undefined && version !== NO_EFFECT) return rules.recall(version);
    let settled: PromiseSettledResult<T>;
    try {
      const value = await evaluate();
      if (rules.isProof(value)) return value;
      settled = { status: "fulfilled", value };
    } catch (error) {
      if (isKvsError(error, "SERVER_WRITE_KNOWN")) {
        if (version === NO_EFFECT) throw overtakenError("unknown");
        continue;
      }
      throwUnlessFinal(log, write, error);
      settled = { status: "rejected", reason: error };
    }
    const done = await outcomeOf(log, write);
    if (done !== NO_EFFECT) return rules.recall(done);
    if (settled.status === "fulfilled") return settled.value;
    throw settled.reason;
  }
}

/**
 * Rethrows the error of a numbered write, and tells `NoEffectWrites` if it is final. A canceled
 * write fails with `WRITE_OVERTAKEN` instead: its client retried it after a refusal, but a later
 * write came first.
 */
export async function failWrite(
  log: SessionLog,
  write: NumberedWrite,
  error: unknown,
): Promise<never> {
  if (isKvsError(error, "SERVER_WRITE_KNOWN")) {
    const version = isInFlight(log, write)
      ? await awaitCopyInFlight(log, write)
      : log.claims.find(write);
    if (version === NO_EFFECT) throw overtakenError("none");
  } else if (isFinalRefusal(error)) {
    if (isKvsError(error, "DEADLINE_EXCEEDED")) log.noEffectWrites.timeOut(write);
    else log.noEffectWrites.end(write);
  }
  throw error;
}

/**
 * Returns the version that a write committed, or `NO_EFFECT`. A write that has not been executed is
 * canceled first, so the result is final.
 */
export async function outcomeOf(log: SessionLog, write: NumberedWrite): Promise<Timestamp> {
  const known = log.claims.find(write);
  if (known !== undefined) return known;
  await log.cancel(write);
  const version = log.claims.find(write);
  if (version !== undefined) return version;
  const message =
    "the session of this write has expired; check whether the write took effect before you retry it";
  throw protocolError("SESSION_EXPIRED", message, { outcome: "unknown" });
}

/** Whether an error says that the write had no effect, and that a retry would fail too. */
export function isFinalRefusal(error: unknown): boolean {
  return isKvsError(error) && error.outcome === "none" && !error.retryable;
}

function isInFlight({ claims }: SessionLog, write: NumberedWrite): boolean {
  return claims.find(write) === undefined && claims.isClaimed(write);
}

/** Waits until the copy in flight is decided, and returns the write's record, if it has one. */
async function awaitCopyInFlight(
  log: SessionLog,
  write: NumberedWrite,
): Promise<Timestamp | undefined> {
  await log.untilDecided(write);
  return log.claims.find(write);
}

/** Throws if the error of a retry leaves the write open for another copy. */
function throwUnlessFinal(log: SessionLog, write: NumberedWrite, error: unknown): void {
  if (!isFinalRefusal(error)) throw error;
  if (!isKvsError(error, "DEADLINE_EXCEEDED")) return;
  log.noEffectWrites.timeOut(write);
  const message =
    "the response to the write was lost, and its retry could not finish within the timeout; " +
    "read the data before you retry it";
  throw protocolError("DEADLINE_EXCEEDED", message, { outcome: "unknown", cause: error });
}

/** @param outcome `unknown` if an earlier response was lost. */
function overtakenError(outcome: "none" | "unknown"): Error {
  const first =
    outcome === "none"
      ? "the first attempt of the write was refused"
      : "the response to the write was lost";
  const message =
    `${first}, and the write was not retried because it could take effect after later ` +
    "writes of this client; read the data before you retry it";
  return protocolError("WRITE_OVERTAKEN", message, { outcome });
}
