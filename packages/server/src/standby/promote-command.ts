import { type CancelSignal, type Clock, type KvsError, isKvsError, sleep } from "@kvs/env";
import { unfinished } from "./promotion.ts";

/** A caller whose request has timed out is expected to repeat it within this time. */
const RETURN_MS = 10_000;
const LOOK_MS = 100;

/** A request that waits for a command. */
interface Caller {
  /** Is canceled when the caller leaves or its request times out. A caller without a signal never leaves. */
  readonly signal: CancelSignal | undefined;
  readonly reject: (error: KvsError) => void;
}

/**
 * An administrator's order to promote, and the requests that wait for its result. A catch-up may take hours, after which the
 * order may be unwanted. So a command that has waited goes on only while one of its callers is there (rule 10 of promotion.ts).
 */
export class PromoteCommand {
  readonly isForced: boolean;
  readonly #clock: Clock;
  readonly #began: { readonly wallMs: number; readonly monotonicMs: number };
  #callers: readonly Caller[] = [];
  /** When the command was first found to have no caller, or `undefined` while it has one. */
  #leftMs: number | undefined;
  #hasWaited = false;

  constructor(clock: Clock, isForced: boolean) {
    this.isForced = isForced;
    this.#clock = clock;
    this.#began = { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
  }

  /** True if the command has waited for a catch-up, or for longer than `RETURN_MS` behind another command. */
  get hasWaited(): boolean {
    return this.#hasWaited;
  }

  /** True if the command must not go on until a caller returns. */
  get needsCaller(): boolean {
    return this.#hasWaited && !this.#hasCaller;
  }

  /** As `FenceOrder.mayLoseUpToMs`. */
  get mayLoseUpToMs(): number {
    if (!this.isForced) return -Infinity;
    return this.#hasWaited ? this.#began.wallMs : Infinity;
  }

  /**
   * @param signal Canceled when the caller has left, or its time has run out.
   * @returns A promise that never resolves. It rejects with `PROMOTION_UNFINISHED` if the command is still waiting
   *   after the signal was canceled.
   */
  addCaller(signal: CancelSignal | undefined): Promise<never> {
    const { promise, reject } = Promise.withResolvers<never>();
    this.#callers = [...this.#callers, { signal, reject }];
    this.#leftMs = undefined;
    return promise;
  }

  /** Call it when the commands before this one have ended. */
  noteTurn(): void {
    this.#hasWaited = this.#clock.monotonicMs() - this.#began.monotonicMs > RETURN_MS;
  }

  /** Call it before each pause of a wait. @throws {KvsError} `PROMOTION_UNFINISHED` if its callers have left for good. */
  noteWait(): void {
    this.#hasWaited = true;
    this.#dismissLateCallers();
    if (!this.#hasCaller && !this.#mayReturn())
      throw unfinished("the command was interrupted while nodes were catching up", false);
  }

  /**
   * Throws the command's failure, but waits until a caller is there to hear it, or until none can be expected.
   *
   * Say a forced command waits an hour for a catch-up. Meanwhile the primary returns and takes writes, so the command
   * refuses to go on. If it failed just between two requests of its caller, the next request would begin a new command,
   * and that command's `--force` would give up the very writes that this one protected.
   */
  async fail(error: unknown, closing: CancelSignal): Promise<never> {
    while (isKvsError(error) && this.needsCaller && this.#mayReturn()) {
      this.#dismissLateCallers();
      await sleep(this.#clock, LOOK_MS, closing);
    }
    throw error;
  }

  /**
   * Answers the callers whose signal was canceled. A request holds a place in the server until it is answered, and a
   * request over HTTP gets no other answer at its deadline.
   */
  #dismissLateCallers(): void {
    for (const { reject } of this.#callers.filter(isLate))
      reject(unfinished("the request timed out before the promotion finished", false));
    this.#callers = this.#callers.filter((each) => !isLate(each));
  }

  /** Call it while there is no caller. */
  #mayReturn(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#leftMs ??= nowMs;
    return nowMs - this.#leftMs <= RETURN_MS;
  }

  get #hasCaller(): boolean {
    return !this.#callers.every(isLate);
  }
}

function isLate({ signal }: Caller): boolean {
  return signal?.aborted === true;
}
