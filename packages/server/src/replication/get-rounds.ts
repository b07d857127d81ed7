import { type TurnBudget, assert } from "@kvs/env/internal";
import { type RawEntry } from "@kvs/protocol";

type Found = RawEntry | undefined;

/** Reads a key, and returns a copy of its value that stays valid while the get waits. */
export type Get = () => Found | Promise<Found>;

/**
 * The most gets that a round reads ahead. More would outlast the heartbeats, and delay responses.
 */
const AHEAD_GETS_MAX = 64;
/** A round stops reading ahead once the values that it holds exceed this size. */
const AHEAD_BYTES_MAX: number = 256 << 10;

export interface GetRoundsDependencies {
  readonly budget: Pick<TurnBudget, "defer">;
  /** Returns the applied index, or `undefined` while some committed entries are not applied. */
  readonly currentIndex: () => number | undefined;
  readonly translateError: (error: unknown) => unknown;
}

interface WaitingGet {
  readonly get: Get;
  readonly resolve: (found: Found | Promise<Found>) => void;
  readonly reject: (error: unknown) => void;
}

/** The gets that share a confirmation. */
interface Round {
  readonly confirmed: Promise<number>;
  readonly gets: WaitingGet[];
  /** The results of the first gets, read ahead when the state had applied `aheadIndex`. */
  readonly ahead: (Found | Promise<Found>)[];
  aheadIndex: number;
  isOver: boolean;
}

/**
 * Lets a leader read keys while its followers confirm that it still leads, instead of after the confirmation.
 *
 * 1. No get is answered before its read index is confirmed.
 * 2. A value that was read ahead is used only if the state had already applied the read index. The state then had every
 *    write that was acknowledged before the get began, which is all that waiting would ensure. Otherwise the key is
 *    read again.
 * 3. A round reads ahead only if no earlier round is waiting. Otherwise it would delay the answers of that round, and a
 *    leader that is cut off would hold more and more values.
 *
 * With 64 callers this gives 1.22 times the rate. Reading all keys of every round ahead lowered it to 0.91 with 512 callers.
 */
export class GetRounds {
  readonly #deps: GetRoundsDependencies;
  /** The latest round, until it is over. */
  #latest: Round | undefined;
  #openCount = 0;

  constructor(deps: GetRoundsDependencies) {
    this.#deps = deps;
  }

  /** @param confirmed Resolves with a read index that was asked for in this turn, once the state has applied it. */
  add(confirmed: Promise<number>, get: Get): Promise<Found> {
    const round = this.#latest?.confirmed === confirmed ? this.#latest : this.#begin(confirmed);
    assert(!round.isOver, "a get never joins a round that is over");
    return new Promise((resolve, reject) => void round.gets.push({ get, resolve, reject }));
  }

  #begin(confirmed: Promise<number>): Round {
    const round: Round = { confirmed, gets: [], ahead: [], aheadIndex: -1, isOver: false };
    this.#latest = round;
    // Read only after Raft's turn, so that the heartbeats are sent first.
    if (this.#openCount++ === 0) this.#deps.budget.defer(() => this.#readAhead(round));
    confirmed.then(
      (index) => this.#answer(round, index),
      (error: unknown) => {
        this.#end(round);
        for (const { reject } of round.gets) reject(error);
      },
    );
    return round;
  }

  #readAhead(round: Round): void {
    const index = this.#deps.currentIndex();
    if (index === undefined || round.isOver) return;
    round.aheadIndex = index;
    let bytes = 0;
    for (const { get } of round.gets) {
      const found = this.#read(get);
      round.ahead.push(found);
      // Stop at a get that has to wait, because its length is unknown. If it fails, the failure becomes its answer,
      // unless the key is read again.
      if (found instanceof Promise) return void found.catch(() => undefined);
      bytes += found?.value.length ?? 0;
      if (bytes > AHEAD_BYTES_MAX || round.ahead.length === AHEAD_GETS_MAX) return;
    }
  }

  #answer(round: Round, index: number): void {
    this.#end(round);
    const { gets, ahead } = round;
    const count = round.aheadIndex >= index ? ahead.length : 0;
    for (let at = 0; at < gets.length; at++) {
      const { get, resolve } = gets[at]!;
      resolve(at < count ? ahead[at] : this.#read(get));
    }
  }

  #read(get: Get): Found | Promise<Found> {
    try {
      const found = get();
      return found instanceof Promise ? found.catch(this.#rethrow) : found;
    } catch (error) {
      return Promise.reject(this.#deps.translateError(error));
    }
  }

  readonly #rethrow = (error: unknown): never => {
    throw this.#deps.translateError(error);
  };

  #end(round: Round): void {
    round.isOver = true;
    if (this.#latest === round) this.#latest = undefined;
    this.#openCount--;
  }
}
