import { type Shortcut } from "./shortcuts.ts";
import { type TurnBudget } from "./turn-budget.ts";

/** Tells long work when to pause. A `TurnBudget` is the plainest kind; a query adds its time limit and its cancellation. */
export interface Turns {
  /** Returns a promise of the next turn that has time left, or `undefined` if this turn has. */
  wait(): Promise<void> | undefined;
  /**
   * The switch of the shortcut `short-document`, which counts as on where it is absent. While it is off, every document takes
   * the code for long ones. An object that wraps other turns passes it on.
   */
  readonly shortDocument?: Shortcut | undefined;
}

/** The budget that a process shares, together with the switch of one engine. Engines in one process may differ in their switches. */
export class EngineTurns implements Turns {
  readonly shortDocument: Shortcut;
  readonly #budget: TurnBudget;

  constructor(budget: TurnBudget, shortDocument: Shortcut) {
    this.#budget = budget;
    this.shortDocument = shortDocument;
  }

  wait(): Promise<void> | undefined {
    return this.#budget.wait();
  }

  /** As `TurnBudget.begin`. */
  begin(queue?: object): Promise<void> | undefined {
    return this.#budget.begin(queue);
  }

  /** As `TurnBudget.isSpent`. */
  isSpent(): boolean {
    return this.#budget.isSpent();
  }
}
