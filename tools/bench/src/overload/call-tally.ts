import { setTimeout as sleep } from "node:timers/promises";
import { isKvsError } from "@kvs/env";

/** The result of a call that was served, but wrote nothing because its condition did not hold. */
export const LOST_CONDITION: unique symbol = Symbol("lost condition");

/** Counts how calls end. An error that does not mean overload is kept for `throwUnexpected`. */
export class CallTally {
  #pending = 0;
  #applied = 0;
  /** Failed calls that may have taken effect. `clearErrors` does not reset it. */
  #inDoubt = 0;
  #unknownOutcomes = 0;
  #errors: Record<string, number> = {};
  #unexpected: { readonly error: unknown } | undefined;

  get pending(): number {
    return this.#pending;
  }

  /** The calls that are known to have taken effect. */
  get applied(): number {
    return this.#applied;
  }

  /** The calls that have taken effect, or may have. */
  get possiblyApplied(): number {
    return this.#applied + this.#inDoubt + this.#pending;
  }

  /** The failures since `clearErrors`, by "CODE/outcome". */
  get errors(): Readonly<Record<string, number>> {
    return { ...this.#errors };
  }

  get unknownOutcomes(): number {
    return this.#unknownOutcomes;
  }

  get hasUnexpectedError(): boolean {
    return this.#unexpected !== undefined;
  }

  /** Counts a call, and returns whether it succeeded. It never rejects. */
  async track(call: Promise<unknown>): Promise<boolean> {
    this.#pending++;
    try {
      if ((await call) !== LOST_CONDITION) this.#applied++;
      return true;
    } catch (error) {
      this.countError(error);
      return false;
    } finally {
      this.#pending--;
    }
  }

  countError(error: unknown): void {
    const failure = overloadFailureOf(error);
    if (failure === undefined) {
      this.#unexpected ??= { error };
      return;
    }
    const name = `${failure.code}/${failure.outcome}`;
    this.#errors[name] = (this.#errors[name] ?? 0) + 1;
    if (failure.outcome !== "none") this.#inDoubt++;
    if (failure.outcome === "unknown") this.#unknownOutcomes++;
  }

  clearErrors(): void {
    this.#errors = {};
    this.#unknownOutcomes = 0;
  }

  /** Throws the first error that did not mean overload, if there was one. */
  throwUnexpected(): void {
    if (this.#unexpected !== undefined) throw this.#unexpected.error;
  }

  /** Waits until no call is open, or the time is over. */
  async drain(timeoutMs: number): Promise<void> {
    const endMs = performance.now() + timeoutMs;
    while (this.#pending > 0 && performance.now() < endMs) await sleep(POLL_MS);
  }
}

const POLL_MS = 20;

const OVERLOAD_CODES = [
  "DEADLINE_EXCEEDED",
  "OVERLOADED",
  "RAFT_OVERLOADED",
  "TOO_MANY_TRANSACTIONS",
  "TXN_CONFLICT",
  "TXN_LOCK_TIMEOUT",
  "TXN_OVERLOADED",
  "TXN_TIMEOUT",
  "TXN_TOO_MANY",
  "TXN_TOO_MANY_WAITS",
  // A stalled server causes these, through an election or through missed heartbeats.
  "CONNECTION_FAILED",
  "CONNECTION_LOST",
  "LEASE_LOST",
  "NOT_LEADER",
  "RAFT_DROPPED",
  "RAFT_NOT_LEADER",
  "RAFT_READ_ABORTED",
  "RAFT_UNDECIDED",
];

/** The `codeName` of a server's error, or the `name` of the driver's own, with its outcome. */
const DRIVER_OUTCOMES: ReadonlyMap<string, string> = new Map([
  ["IngressRequestRateLimitExceeded", "none"],
  ["MongoServerSelectionError", "none"],
  ["NoSuchTransaction", "none"],
  ["NotWritablePrimary", "none"],
  ["PoolClearedError", "none"],
  ["TemporarilyUnavailable", "none"],
  ["TooManyLogicalSessions", "none"],
  ["WriteConflict", "none"],
  ["InterruptedDueToReplStateChange", "unknown"],
  ["MaxTimeMSExpired", "unknown"],
  ["MongoNetworkError", "unknown"],
  ["MongoNetworkTimeoutError", "unknown"],
  ["MongoOperationTimeoutError", "unknown"],
]);

interface Failure {
  readonly code: string;
  readonly outcome: string;
}

interface DriverError extends Error {
  readonly codeName?: string;
  readonly errorLabels?: readonly string[];
}

function overloadFailureOf(error: unknown): Failure | undefined {
  if (isKvsError(error)) return OVERLOAD_CODES.includes(error.code) ? error : undefined;
  if (!(error instanceof Error)) return undefined;
  const { name, codeName: code = name, errorLabels = [] }: DriverError = error;
  const outcome = DRIVER_OUTCOMES.get(code);
  if (outcome === undefined) return undefined;
  if (errorLabels.includes("UnknownTransactionCommitResult")) return { code, outcome: "unknown" };
  return { code, outcome: errorLabels.includes("TransientTransactionError") ? "none" : outcome };
}
