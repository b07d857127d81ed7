import { type Clock } from "./clock.ts";

/** Work of one turn beyond which the rest waits for the next: other connections want to be heard. */
export const TURN_BUDGET_MS = 5;

/** Turns that long work leaves to short work, one after the other. */
const LEFT_OUT_MAX = 3;

/**
 * Tells work that can be cut when this turn of the event loop has lasted long enough. Everything that
 * shares the object shares the turn: ten pieces of work that begin in one turn do not each take the
 * whole budget. So everybody in a process asks the one of its clock, `TurnBudget.of`.
 *
 * 1. Work that begins goes before work that goes on: a short write does not wait for all long ones.
 * 2. Work that goes on leaves out a turn in which something short was done, for that is mostly one step of several: a
 *    write would wait for a slice of long work at each of them.
 * 3. After three such turns one of those that go on does so, however long the turn was by then: none waits for ever.
 *    Among themselves they take turns.
 *
 * In a simulation computing takes no time, so that nothing is ever cut.
 *
 * Cost: one reading of the clock a call, and one `defer` a turn.
 */
export class TurnBudget {
  static readonly #shared = new WeakMap<Clock, TurnBudget>();
  readonly #clock: Clock;
  readonly #limitMs: number;
  /** When the first piece of work of this turn asked; `undefined` between turns. */
  #startMs: number | undefined;
  /** Who waits for a turn, in the order of arrival: those that begin, and those that go on. */
  readonly #beginning: (() => void)[] = [];
  readonly #goingOn: (() => void)[] = [];
  /** Whether one went on in this turn. */
  #hasGoneOn = false;
  /** Whether something short was done at the end of this turn. */
  #isShort = false;
  /** Whether long work leaves out this turn, once that is decided; and how many it has left out since it went on. */
  #isLeftOut: boolean | undefined;
  #leftOut = 0;
  /** What is to be done at the end of this turn, before any of them. */
  readonly #last: Last[] = [];

  constructor(clock: Clock, limitMs: number = TURN_BUDGET_MS) {
    this.#clock = clock;
    this.#limitMs = limitMs;
  }

  /** The budget that all who have this clock share. */
  static of(clock: Clock): TurnBudget {
    let budget = TurnBudget.#shared.get(clock);
    if (budget === undefined) TurnBudget.#shared.set(clock, (budget = new TurnBudget(clock)));
    return budget;
  }

  /**
   * Whether this turn has lasted too long already.
   *
   * @param limitMs For work that others could do as well: it leaves them the rest of the turn.
   */
  isSpent(limitMs: number = this.#limitMs): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#startMs === undefined) {
      this.#startMs = nowMs;
      this.#clock.defer(() => {
        this.#startMs = undefined;
        this.#hasGoneOn = false;
        this.#isShort = false;
        this.#isLeftOut = undefined;
      });
    }
    return nowMs - this.#startMs > limitMs;
  }

  /**
   * As `Clock.defer`, but before the work that waits for a turn: for what others wait for, such as answers. They
   * would leave behind the slice of a long piece of work else.
   */
  defer(action: () => void): void {
    const last: Last = { action };
    this.#last.push(last);
    this.#clock.defer(() => {
      this.#callOnce(last); // not the first of them: a simulation may call back in another order
      while (this.#last.length > 0 && this.#last[0]!.action === undefined) this.#last.shift();
    });
  }

  /** For long work that goes on: waits for a turn with time left; `undefined` if this one has some. */
  wait(): Promise<void> | undefined {
    return this.isSpent() ? this.#queue(this.#goingOn) : undefined;
  }

  /** As `wait`, for work that begins, or that others wait for. */
  begin(): Promise<void> | undefined {
    return this.isSpent() ? this.#queue(this.#beginning) : undefined;
  }

  #queue(waiting: (() => void)[]): Promise<void> {
    return new Promise((resolve) => {
      waiting.push(resolve);
      this.#clock.defer(this.#admit);
    });
  }

  /** Lets one in, in a callback of its own: the next is asked for when this one has worked. */
  readonly #admit = (): void => {
    for (let last = this.#last.shift(); last !== undefined; last = this.#last.shift()) {
      this.#callOnce(last);
    }
    const hasTime = !this.isSpent();
    const next = (hasTime ? this.#nextToBegin() : undefined) ?? this.#nextToGoOn(hasTime);
    if (next === undefined) this.#clock.defer(this.#admit);
    else next();
  };

  #nextToBegin(): (() => void) | undefined {
    const next = this.#beginning.shift();
    if (next !== undefined) this.#isShort = true;
    return next;
  }

  #nextToGoOn(hasTime: boolean): (() => void) | undefined {
    if (this.#goingOn.length === 0 || (this.#hasGoneOn && !hasTime)) return undefined;
    this.#isLeftOut ??= this.#leavesOut();
    if (this.#isLeftOut) return undefined;
    this.#hasGoneOn = true;
    return this.#goingOn.shift();
  }

  /** Whether long work leaves this turn to short work. */
  #leavesOut(): boolean {
    const isLeftOut = this.#isShort && this.#leftOut < LEFT_OUT_MAX;
    this.#leftOut = isLeftOut ? this.#leftOut + 1 : 0;
    return isLeftOut;
  }

  #callOnce(last: Last): void {
    const { action } = last;
    if (action === undefined) return;
    last.action = undefined;
    this.#isShort = true;
    action();
  }
}

/** What is to be done at the end of a turn; without `action` it is done. */
interface Last {
  action: (() => void) | undefined;
}
