import { type CancelSignal, type Clock, type KvsError, isKvsError, sleep } from "@kvs/env";
import { unfinished } from "./promotion.ts";

/** A caller whose time has run out asks again within this time. */
const RETURN_MS = 10_000;
const LOOK_MS = 100;

/** A request that waits for a command. */
interface Caller {
  /** A caller without one never leaves. */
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
  /** When it was first found without a caller; `undefined` while it has one. */
  #leftMs: number | undefined;
  #hasWaited = false;

  constructor(clock: Clock, isForced: boolean) {
    this.isForced = isForced;
    this.#clock = clock;
    this.#began = { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
  }

  /** Whether it has waited for a catch-up, or long for another command. */
  get hasWaited(): boolean {
    return this.#hasWaited;
  }

  /** Whether it must not go on until a caller returns. */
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
   * @returns A promise that rejects with `PROMOTION_UNFINISHED` if the command waits after that.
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
      throw unfinished("the command was interrupted while nodes caught up", false);
  }

  /**
   * Throws the command's failure once a caller is there to hear it, or none has returned. A caller that missed it between two
   * requests would begin a new command, whose `--force` covers the writes that this one has refused to give up.
   */
  async fail(error: unknown, closing: CancelSignal): Promise<never> {
    while (isKvsError(error) && this.needsCaller && this.#mayReturn()) {
      this.#dismissLateCallers();
      await sleep(this.#clock, LOOK_MS, closing);
    }
    throw error;
  }

  /** A request holds a place in the server until it is answered, and one over HTTP has no other answer at its deadline. */
  #dismissLateCallers(): void {
    for (const { reject } of this.#callers.filter(isLate))
      reject(unfinished("the promotion takes longer than this request may", false));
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
