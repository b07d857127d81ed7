import { type TurnBudget } from "@kvs/env";
import { type Batches } from "@kvs/protocol";

/** After this long with the requests of only one tenant, turns get their usual length again. */
const SHARED_MS = 5000;

/** Tells the process's `TurnBudget` for which tenant it works, and whether several have work. */
export class TurnSharing {
  readonly #budget: TurnBudget;
  #last: object | undefined;
  /** Whether the tenant has changed since the last sweep. */
  #hasChanged = false;
  #sharedUntilMs: number | undefined;

  constructor(budget: TurnBudget) {
    this.#budget = budget;
  }

  /** @param tenant The same object for all requests of one tenant. */
  workFor(tenant: object): void {
    this.#budget.owner = tenant;
    if (tenant === this.#last) return;
    this.#hasChanged = this.#last !== undefined;
    this.#budget.isShared ||= this.#hasChanged;
    this.#last = tenant;
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    if (this.#hasChanged) this.#sharedUntilMs = nowMs + SHARED_MS;
    this.#hasChanged = false;
    if (nowMs < (this.#sharedUntilMs ?? Infinity)) return;
    this.#sharedUntilMs = undefined;
    this.#budget.isShared = false;
  }
}

/** The same results. Each step first calls `takeTurn`, which names the owner of its work. */
export function withTurnOwner<T>(
  batches: Batches<T> | Promise<Batches<T>>,
  takeTurn: () => void,
): Batches<T> | Promise<Batches<T>> {
  if (batches instanceof Promise) return batches.then((opened) => withTurnOwner(opened, takeTurn));
  return {
    get isRepeatable() {
      return batches.isRepeatable === true;
    },
    next: (itemsMax, bytesMax) => {
      takeTurn();
      return batches.next(itemsMax, bytesMax);
    },
    close: () => batches.close(),
  };
}
