import { type Shortcut } from "./shortcuts.ts";
import { type TurnBudget } from "./turn-budget.ts";

/**
 * Tells long work when to pause. `TurnBudget` is the simplest implementation, and a query adds its
 * time limit and cancellation.
 */
export interface Turns {
  /**
   * Returns a promise for the next turn that has time left, or `undefined` if this turn still has
   * time.
   */
  wait(): Promise<void> | undefined;
  /**
   * The switch of the shortcut `short-document`. If absent, the shortcut is on. While it is off,
   * every document takes the code path for large documents. An object that wraps another `Turns`
   * must forward this property.
   */
  readonly shortDocument?: Shortcut | undefined;
}

/**
 * Combines the turn budget that a process shares with the shortcut switch of one engine. Engines in
 * one process may have different switches.
 */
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

  /** Waits for a turn in which new work may start; see `TurnBudget.begin`. */
  begin(queue?: object): Promise<void> | undefined {
    return this.#budget.begin(queue);
  }

  /** Returns whether this turn has used up its time; see `TurnBudget.isSpent`. */
  isSpent(): boolean {
    return this.#budget.isSpent();
  }
}
