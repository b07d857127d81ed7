import { type Shortcut } from "./shortcuts.ts";
import { type TurnBudget } from "./turn-budget.ts";

/**
 * Tells long-running work when to yield to the event loop. `TurnBudget` is the simplest
 * implementation. A query's implementation also checks for timeouts and cancellation.
 */
export interface Turns {
  /**
   * Returns a promise that resolves in the next event loop turn with time left, or `undefined` if
   * the current turn still has time.
   */
  wait(): Promise<void> | undefined;
  /** Throws what `wait` would throw, without waiting. Absent if `wait` never throws. */
  requireRunning?(): void;
  /**
   * The switch of the shortcut `short-document`. If absent, the shortcut is on. While it is off,
   * every document takes the code path for large documents. An object that wraps another `Turns`
   * must forward this property.
   */
  readonly shortDocument?: Shortcut | undefined;
}

/**
 * The `Turns` of one query engine. It uses the process-wide `TurnBudget`, but has its own
 * `short-document` switch, which may differ between the engines of a process.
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

  /** Waits for an event loop turn in which new work may start; see `TurnBudget.begin`. */
  begin(queue?: object): Promise<void> | undefined {
    return this.#budget.begin(queue);
  }

  /**
   * Returns whether the current event loop turn has used up its time budget; see
   * `TurnBudget.isSpent`.
   */
  isSpent(): boolean {
    return this.#budget.isSpent();
  }
}
