/**
 * The requests of a transaction that were sent behind its BEGIN_AHEAD, before its response.
 *
 *   sent ──(begun)────────────────────────────────▶ the callers get the responses
 *     └──(refused or lost)──▶ failed ──(BEGIN)───▶ the requests are sent again, in order
 *                                └──(fails too)──▶ the callers get that error
 *
 * 1. No caller sees a response before the begin is confirmed. So a new leader or a stale connection
 *    does not cost the transaction an attempt.
 * 2. Nothing is sent again while the first copy may be committed.
 */
import { assert, isKvsError } from "@kvs/env/internal";

/** A transaction that finds no free slot waits for one in the queue of `Database.transaction`. */
const FINAL_CODES: ReadonlySet<string> = new Set([
  "DEADLINE_EXCEEDED",
  "TOO_MANY_TRANSACTIONS",
  "TXN_TOO_MANY",
]);

interface EarlyRequest {
  /** The first copy's response. Absent if the request was made after the begin had failed. */
  readonly response: Promise<unknown> | undefined;
  readonly sendAgain: () => Promise<unknown>;
  readonly resolve: (response: unknown) => void;
}

export interface BeginSteps {
  readonly begun: Promise<unknown>;
  /** Rolls back what the first begin may have left. */
  readonly abandon: () => void;
  readonly beginAgain: () => Promise<void>;
  /** Called before any caller gets its response. `failure` is `undefined` after a success. */
  readonly settle: (failure: unknown) => void;
}

export class UnconfirmedBegin {
  hasFailed = false;
  /** Whether a caller may await a response. Only the commit awaits the writes of `atCommit`. */
  hasCallers = false;
  /** Resolves when the begin has succeeded or finally failed. It never rejects. */
  readonly settled: Promise<void>;
  readonly #requests: EarlyRequest[] = [];
  #mayBeCommitted: Promise<boolean> | undefined;

  constructor(steps: BeginSteps) {
    this.settled = this.#confirm(steps);
  }

  /** Returns the promise for a request's caller, which settles only after the begin has. */
  add<T>(response: Promise<T> | undefined, sendAgain: () => Promise<T>): Promise<T> {
    assert(this.hasFailed === (response === undefined), "nothing is sent behind a failed begin");
    response?.catch(() => undefined); // it is dropped if the begin fails
    return new Promise<unknown>(
      (resolve) => void this.#requests.push({ response, sendAgain, resolve }),
    ) as Promise<T>;
  }

  /** Whether a commit that was sent behind the begin has had no effect because the begin has failed. */
  async hasStoppedCommit(commit: Promise<unknown>): Promise<boolean> {
    this.#mayBeCommitted = commit.then(
      () => true,
      (error: unknown) => !isKvsError(error) || error.outcome !== "none",
    );
    if (await this.#mayBeCommitted) return false;
    await this.settled;
    return this.hasFailed;
  }

  async #confirm(steps: BeginSteps): Promise<void> {
    let failure: unknown;
    try {
      await steps.begun;
    } catch (error) {
      this.hasFailed = true;
      steps.abandon();
      const mayRepeat = isKvsError(error) && error.retryable && !FINAL_CODES.has(error.code);
      if (!mayRepeat || (await this.#mayBeCommitted) === true) failure = error;
      else failure = await steps.beginAgain().catch((next: unknown) => next);
    }
    steps.settle(failure);
    for (const { response, sendAgain, resolve } of this.#requests) {
      if (failure === undefined) resolve(this.hasFailed ? sendAgain() : response);
      else resolve(Promise.reject(failure));
    }
  }
}
