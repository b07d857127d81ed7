import { type TurnBudget, type Turns, isKvsError } from "@kvs/env";
import { Evaluation, type ExpressionScope } from "../expression/evaluation.ts";
import { AT_ONCE_WORK_MAX } from "../filter/sliced-filter.ts";

/** The work between two readings of the clock. A scan with one plain condition does so much in eight of its steps. */
const SLICE_WORK: number = 512 << 10;
/** The work of one step of an expression. */
export const STEP_WORK = 16;

/**
 * Whether queries evaluate stored bytes. Turning off `short-document` leaves them only the code for
 * decoded documents, which is the reference that tests compare with.
 */
export function readsStoredBytes({ shortDocument }: Turns): boolean {
  return shortDocument?.isOn !== false;
}

/**
 * Bounds the evaluation of stored documents, which cannot pause because it reads pages in place.
 * Work is counted as in sliced-filter.ts: the bytes that are decoded, times the cost of each.
 *
 * An evaluator gives up on a document that needs too much work, and on all documents while the turn
 * is spent. The code for decoded documents, which can pause, then takes them.
 */
export class WorkLimit {
  readonly #budget: TurnBudget | undefined;
  #left = AT_ONCE_WORK_MAX;
  #sinceClock = 0;

  constructor(budget: TurnBudget | undefined) {
    this.#budget = budget;
  }

  /** Starts on the next document. Returns false if this turn has no time left. */
  begin(): boolean {
    this.#sinceClock += AT_ONCE_WORK_MAX - Math.max(0, this.#left);
    this.#left = AT_ONCE_WORK_MAX;
    if (this.#sinceClock < SLICE_WORK) return true;
    if (this.#budget?.isSpent() === true) return false;
    this.#sinceClock = 0;
    return true;
  }

  /** Returns whether the current document may take this much more work. */
  spend(work: number): boolean {
    return (this.#left -= work) >= 0;
  }

  /** As `spend`, for passing over bytes without decoding them. */
  spendOnWalk(bytes: number): boolean {
    return this.spend((bytes >>> 1) + 1);
  }
}

/**
 * Evaluates expressions within a `WorkLimit`. It reports no errors: the code for decoded documents
 * evaluates the expression again, and throws at the right position of the results.
 */
export class TrialEvaluation extends Evaluation {
  /** True after an error that is likely to recur, such as that of `$rand`. Errors are slow. */
  hasFailed = false;
  readonly #work: WorkLimit;

  /** A document may be evaluated twice, which would bias `$rand`. So the scope gets no randomness. */
  constructor(scope: ExpressionScope, work: WorkLimit) {
    super(null, { nowMs: scope.nowMs, timeZones: scope.timeZones, variables: scope.variables });
    this.#work = work;
  }

  override spend(steps: number): void {
    if (!this.#work.spend(Math.ceil(steps * STEP_WORK))) super.spend(Infinity);
  }

  /** Takes an error of an expression. It rethrows a bug. */
  noteError(error: unknown): void {
    if (!isKvsError(error)) throw error;
    this.hasFailed ||= error.code !== "QUERY_EXPRESSION_LIMIT";
  }
}
