import { isKvsError } from "@kvs/env";
import { type NumberedWrite, protocolError } from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { type NoEffectWrites } from "./no-effect-writes.ts";
import { NO_EFFECT } from "./session-table.ts";
import { type WriteClaims } from "./write-claims.ts";

/** How to interpret and reconstruct the answers of one kind of write. */
export interface ResultRules<T> {
  /** Whether an answer proves that something was committed. */
  readonly isProof: (answer: T) => boolean;
  /** Reconstructs the answer of a write that was executed at this version. Absent if such writes are not numbered. */
  readonly recall: Recall<T> | undefined;
}

/** A commit log that knows the numbers of its writes. `RaftCommitLog` and `WriteClaims` explain the members. */
export interface SessionLog {
  readonly claims: Pick<WriteClaims, "find" | "isClaimed" | "release">;
  readonly noEffectWrites: Pick<NoEffectWrites, "end">;
  cancel(write: NumberedWrite): Promise<void>;
  untilDecided(write: NumberedWrite): Promise<void>;
}

export type Recall<T> = (version: Timestamp) => T | Promise<T>;

/**
 * Answers a write that the client has sent more than once. Another copy of it may have been executed, may be in flight,
 * or may still arrive.
 *
 * 1. If a copy was executed, its answer counts. If one is in flight, this call waits for it.
 * 2. Otherwise the write is evaluated. An answer of "no effect" is given only once no other copy can take effect.
 * 3. A write that is closed is still evaluated, to compute its answer. If it would change something this time, it fails
 *    with `WRITE_OVERTAKEN`.
 *
 * @param evaluate Uses the leader's engine in the turn in which it is called.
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
      if (!isFinalRefusal(error)) throw error;
      settled = { status: "rejected", reason: error };
    }
    const done = await outcomeOf(log, write);
    if (done !== NO_EFFECT) return rules.recall(done);
    if (settled.status === "fulfilled") return settled.value;
    throw settled.reason;
  }
}

/**
 * Takes note of the error of a numbered write, and throws it. A write that is closed fails as overtaken: its client has
 * tried again after a refusal, and a later write has come first.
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
  } else if (isFinalRefusal(error)) log.noEffectWrites.end(write);
  throw error;
}

/**
 * Returns the version that a write committed, or `NO_EFFECT`. A write that has not been executed is closed first, so
 * the answer is final.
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

/** Whether an error says that the write had no effect, and that another try would end the same. */
export function isFinalRefusal(error: unknown): boolean {
  return isKvsError(error) && error.outcome === "none" && !error.retryable;
}

function isInFlight({ claims }: SessionLog, write: NumberedWrite): boolean {
  return claims.find(write) === undefined && claims.isClaimed(write);
}

/** Waits for the copy that is under way. Returns its version; `undefined` if it was not executed. */
async function awaitCopyInFlight(
  log: SessionLog,
  write: NumberedWrite,
): Promise<Timestamp | undefined> {
  await log.untilDecided(write);
  const version = log.claims.find(write);
  if (version === undefined) log.claims.release(write);
  return version;
}

/** @param outcome `unknown` if an earlier answer was lost. */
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
