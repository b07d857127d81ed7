import { type Clock, TurnBudget } from "@kvs/env";
import { type RequestContext } from "@kvs/protocol";
import { auditError } from "./audit-error.ts";
import { type AuditLog } from "./audit-log.ts";

/** A request that has not begun. */
interface Waiting {
  readonly begin: (context: RequestContext) => unknown;
  readonly context: RequestContext;
  readonly untilMs: number;
  readonly answer: PromiseWithResolvers<unknown>;
}

/** How often waiting requests look at the log and at their deadlines. */
const LOOK_MS = 50;
/** A client may name any deadline, and its connection is released only when nothing of it waits. */
const WAIT_MS_MAX = 60_000;

/**
 * The requests of one connection that wait for the audit log. They begin in their order, or fail at their deadlines
 * without having begun. The server's limits on requests in flight bound their number.
 */
export class WaitingRequests {
  readonly #clock: Clock;
  readonly #log: AuditLog;
  #queue: Waiting[] = [];
  /** Whether a request takes several turns to begin. Later ones wait for it, as in `Exchange`. */
  #isHeld = false;
  #isLookDue = false;

  constructor(clock: Clock, log: AuditLog) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Whether a new request would overtake another. */
  get isBusy(): boolean {
    return this.#queue.length > 0 || this.#isHeld;
  }

  /** @throws {KvsError} `AUDIT_UNAVAILABLE`; what `begin` throws. */
  add(begin: (context: RequestContext) => unknown, context: RequestContext): Promise<unknown> {
    const untilMs = Math.min(
      context.deadlineMs ?? Infinity,
      this.#clock.monotonicMs() + WAIT_MS_MAX,
    );
    const answer = Promise.withResolvers();
    this.#queue.push({ begin, context, untilMs, answer });
    this.#lookIn(LOOK_MS);
    return answer.promise;
  }

  #lookIn(delayMs: number): void {
    if (this.#isLookDue || this.#queue.length === 0) return;
    this.#isLookDue = true;
    this.#clock.schedule(delayMs, () => {
      this.#isLookDue = false;
      this.#look();
    });
  }

  #look(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#queue = this.#queue.filter(({ untilMs, context, answer }) => {
      if (nowMs < untilMs && !this.#log.isClosed) return true;
      answer.reject(notBegun(context));
      return false;
    });
    const budget = TurnBudget.of(this.#clock);
    while (this.#queue.length > 0 && !this.#isHeld && !this.#log.isBlocked) {
      this.#begin(this.#queue.shift()!);
      if (budget.isSpent()) break;
    }
    this.#lookIn(this.#log.isBlocked ? LOOK_MS : 1);
  }

  #begin({ begin, context, answer }: Waiting): void {
    let isBeginning = true;
    const hold = (): (() => void) => {
      let holds = isBeginning;
      this.#isHeld ||= holds;
      return () => {
        if (holds) this.#isHeld = false;
        holds = false;
      };
    };
    try {
      answer.resolve(owned(begin({ ...context, hold })));
    } catch (error) {
      answer.reject(error);
    }
    isBeginning = false;
  }
}

/** The bytes of a synchronous answer are views, which the next request may overwrite. */
export function owned(answer: unknown): unknown {
  const isPlain =
    typeof answer === "object" &&
    answer !== null &&
    Object.getPrototypeOf(answer) === Object.prototype;
  if (!isPlain) return answer;
  return Object.fromEntries(
    Object.entries(answer).map(([name, value]: [string, unknown]) => [
      name,
      value instanceof Uint8Array ? new Uint8Array(value) : value,
    ]),
  );
}

function notBegun({ write }: RequestContext): Error {
  const message =
    "the request was not executed because the server cannot write its audit log; " +
    "try again later, or tell the server's administrator";
  // The first copy of a repeated write may have been executed.
  const outcome = write?.isRepeated === true ? "unknown" : "none";
  return auditError("AUDIT_UNAVAILABLE", message, { outcome });
}
