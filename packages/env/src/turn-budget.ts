import { type Clock } from "./clock.ts";
import { ManyFields } from "./many-fields.ts";
import { SubjectTurns } from "./subjects.ts";

/**
 * How long a turn of the event loop may last before the remaining work waits for the next turn, so
 * that other connections are served.
 */
export const TURN_BUDGET_MS = 5;

/** The same while a process serves several owners. A short request takes a few turns, and waits for others' work in each. */
const SHARED_TURN_MS = 0.25;

/** The most consecutive turns that long work yields to short work. */
const LEFT_OUT_MAX = 3;

/** How long the tasks of one owner resume before those of the next. */
const OWNER_MS = 2;

/** Rule 7 of `TurnBudget`: one for the work that makes commits, and one for applying them. */
const EXTRA_BUDGETS = 2;

/** The most tasks that resume in one turn. Each needs a callback, which costs time also in the turns that have none left for it. */
const CALLBACKS_MAX = 128;

/**
 * Tells interruptible work when this turn of the event loop has lasted long enough. All users of
 * one object share its budget: ten tasks that start in one turn do not get a full budget each. A
 * process therefore uses one object per clock, `TurnBudget.of`.
 *
 * 1. New work runs before resumed work, so a short write does not wait for all long ones.
 * 2. Resumed work skips a turn in which short work ran. Short work is usually one step of several,
 *    and a write would otherwise wait for a slice of long work at each step.
 * 3. After three skipped turns, resumed work gets a whole budget however long the turn has lasted,
 *    so no task starves. Tasks resume in round-robin order.
 * 4. Owners resume in round-robin order, and the tasks of one owner share that owner's turns. So a
 *    hundred scans of one tenant get as much time as one scan of another. Unless `isShared` is set,
 *    an owner resumes tasks for `OWNER_MS`, or each of its short tasks would wait for a slice. A task
 *    belongs to the owner that was set last in its turn, and keeps that owner while it waits here.
 *    After waiting for anything else, such as a page, it may have no owner or the wrong one, which
 *    affects only fairness.
 * 5. The subjects (end users) of a group share that group's turns in round-robin order. See
 *    subjects.ts.
 * 6. When a resumed task waits again, the current owner is cleared. Otherwise the work that runs
 *    next, such as a commit whose sync has finished, would inherit that owner, and wait behind all
 *    of its tasks.
 * 7. If new work has waited since the last turn, and work that did not wait has spent this one, the
 *    first two tasks get a budget each. Otherwise a flood of requests would keep their own commits
 *    from being applied.
 *
 * In a simulation, computation takes no time, so work is never interrupted.
 *
 * Cost: one clock reading per call, and one `defer` per turn, with up to 128 more while tasks wait.
 */
export class TurnBudget extends ManyFields {
  static readonly #shared = new WeakMap<Clock, TurnBudget>();
  /**
   * The owner on whose behalf the current code runs. It is `undefined` at the start of each turn.
   */
  owner: object | undefined = undefined;
  /** Whether several owners currently have work. If so, turns are shorter. */
  isShared = false;
  readonly #clock: Clock;
  readonly #limitMs: number;
  /** When the budget was first checked in this turn; `undefined` between turns. */
  #startMs: number | undefined;
  /** The tasks that wait for a turn, by their owner and in order of arrival: new ones, and those to resume. */
  readonly #beginning: Queues = new Map();
  readonly #goingOn: Queues = new Map();
  /** The number of those tasks. Each of the first `CALLBACKS_MAX` has a deferred call of `#admit`. */
  #waitingCount = 0;
  /** The owner of the task that resumed last, until that task waits again or the turn ends. */
  #resumedOwner: object | undefined;
  /** The owner whose tasks are resuming, until the end of this turn at the latest. */
  #served:
    | { readonly queues: Queues; readonly owner: QueueName; readonly untilMs: number }
    | undefined;
  /** Whether a task resumed in this turn. */
  #hasGoneOn = false;
  /** Whether the rest of this turn is the budget of rule 3. */
  #isForResumed = false;
  /** The budgets that rule 7 may still give in this turn. */
  #extraBudgets = 0;
  /** Whether short work ran at the end of this turn. */
  #isShort = false;
  /** Whether long work skips this turn, once decided; and how many turns it has skipped since it last ran. */
  #isLeftOut: boolean | undefined;
  #leftOut = 0;
  #pauseCount = 0;
  /** The actions to run at the end of this turn, before any waiting task. */
  readonly #last: Last[] = [];

  constructor(clock: Clock, limitMs: number = TURN_BUDGET_MS) {
    super();
    this.#clock = clock;
    this.#limitMs = limitMs;
  }

  /** The budget shared by all users of this clock. */
  static of(clock: Clock): TurnBudget {
    let budget = TurnBudget.#shared.get(clock);
    if (budget === undefined) TurnBudget.#shared.set(clock, (budget = new TurnBudget(clock)));
    return budget;
  }

  /**
   * Returns whether the current turn of the event loop has used up its time budget.
   *
   * @param limitMs A lower time limit. Pass it if other tasks could also do this work, so that they
   *   get the rest of the turn.
   */
  isSpent(limitMs: number = this.#limitMs): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#startMs === undefined) {
      this.#startMs = nowMs;
      this.#clock.defer(() => {
        this.#startMs = undefined;
        this.owner = undefined;
        this.#resumedOwner = undefined;
        this.#served = undefined;
        this.#hasGoneOn = false;
        this.#isForResumed = false;
        this.#extraBudgets = this.#beginning.size > 0 ? EXTRA_BUDGETS : 0;
        this.#isShort = false;
        this.#isLeftOut = undefined;
      });
    }
    if (this.#pauseCount > 0) return true;
    return nowMs - this.#startMs > (this.isShared ? Math.min(limitMs, SHARED_TURN_MS) : limitMs);
  }

  /**
   * Defers an action like `Clock.defer`, but runs it before the tasks that are waiting for a turn.
   * Use it for urgent work such as sending responses, which would otherwise wait behind a slice of
   * long work.
   */
  defer(action: () => void): void {
    const last: Last = { action };
    this.#last.push(last);
    this.#clock.defer(() => {
      this.#callOnce(last); // not the head of the list: a simulation may call back in another order
      while (this.#last.length > 0 && this.#last[0]!.action === undefined) this.#last.shift();
    });
  }

  /**
   * Pauses long-running work until a turn of the event loop has time left for it. Returns
   * `undefined` if the current turn still has time.
   */
  wait(): Promise<void> | undefined {
    return this.isSpent() ? this.#queue(this.#goingOn, this.owner) : undefined;
  }

  /**
   * Waits like `wait`, but with priority over resumed work. Use it before you start new work, or
   * work that other tasks are waiting for.
   *
   * @param queue The owner whose queue the call waits in. If it is omitted, the call waits only
   *   behind other work that has no queue.
   */
  begin(queue?: object): Promise<void> | undefined {
    return this.isSpent() ? this.#queue(this.#beginning, queue) : undefined;
  }

  /**
   * Holds back all interruptible work until the returned function is called. Waiting tasks are not
   * protected from starvation in the meantime, so end the pause within a few turns of the event
   * loop.
   */
  pause(): () => void {
    this.#pauseCount++;
    return () => void this.#pauseCount--;
  }

  #queue(queues: Queues, queue: object | undefined): Promise<void> {
    const owner = queue ?? this.owner;
    const waiting =
      queue instanceof SubjectTurns ? tasksOfSubject(queues, queue) : tasksOf(queues, queue);
    if (this.owner === this.#resumedOwner) this.owner = undefined;
    this.#resumedOwner = undefined;
    return new Promise((resolve) => {
      waiting.push(() => {
        this.owner = owner;
        this.#resumedOwner = owner;
        resolve();
      });
      if (++this.#waitingCount <= CALLBACKS_MAX) this.#clock.defer(this.#admit);
    });
  }

  /** Admits one task per callback, so that it has run before the next one is chosen. */
  readonly #admit = (): void => {
    for (let last = this.#last.shift(); last !== undefined; last = this.#last.shift()) {
      this.#callOnce(last);
    }
    const hasTime = this.#findTime();
    const mayBegin = hasTime && !(this.#isForResumed && this.#goingOn.size > 0);
    const next = (mayBegin ? this.#nextToBegin() : undefined) ?? this.#nextToGoOn(hasTime);
    if (next === undefined || --this.#waitingCount >= CALLBACKS_MAX) this.#clock.defer(this.#admit);
    next?.();
  };

  /** Whether this turn has time for a waiting task, if need be by rule 7. */
  #findTime(): boolean {
    if (!this.isSpent()) {
      if (this.#extraBudgets === EXTRA_BUDGETS) this.#extraBudgets = 0;
      return true;
    }
    if (this.#extraBudgets === 0 || this.#beginning.size === 0 || this.#pauseCount > 0)
      return false;
    this.#extraBudgets--;
    this.#startMs = this.#clock.monotonicMs();
    return true;
  }

  #nextToBegin(): (() => void) | undefined {
    const next = this.#take(this.#beginning);
    if (next !== undefined) this.#isShort = true;
    return next;
  }

  #nextToGoOn(hasTime: boolean): (() => void) | undefined {
    if (this.#goingOn.size === 0 || this.#pauseCount > 0) return undefined;
    if (this.#hasGoneOn && !hasTime) return undefined;
    this.#isLeftOut ??= this.#leavesOut();
    if (this.#isLeftOut) return undefined;
    this.#hasGoneOn = true;
    if (!hasTime) {
      this.#startMs = this.#clock.monotonicMs();
      this.#isForResumed = true;
      this.#extraBudgets = 0;
    }
    return this.#take(this.#goingOn);
  }

  /** Rule 4. */
  #take(queues: Queues): (() => void) | undefined {
    const nowMs = this.#clock.monotonicMs();
    const served = this.#served;
    if (served?.queues === queues && nowMs < served.untilMs && !this.isShared) {
      const tasks = queues.get(served.owner);
      if (Array.isArray(tasks)) {
        if (tasks.length === 1) queues.delete(served.owner);
        return tasks.shift();
      }
    }
    const [owner] = queues.keys();
    if (queues.size > 0) this.#served = { queues, owner, untilMs: nowMs + OWNER_MS };
    return takeNext(queues);
  }

  /** Whether long work yields this turn to short work. */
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

type Tasks = (() => void)[];

/**
 * The tasks of each owner, and under the name of a group the queues of its subjects, in the order
 * of their turns. No entry is empty.
 */
type Queues = Map<QueueName, Tasks | Queues>;
type QueueName = object | string | undefined;

function tasksOf(queues: Queues, owner: QueueName): Tasks {
  let tasks = queues.get(owner) as Tasks | undefined;
  if (tasks === undefined) queues.set(owner, (tasks = []));
  return tasks;
}

function tasksOfSubject(queues: Queues, { name, group }: SubjectTurns): Tasks {
  let subjects = queues.get(group) as Queues | undefined;
  if (subjects === undefined) queues.set(group, (subjects = new Map()));
  return tasksOf(subjects, name);
}

/** The first task of the first queue, which then goes to the end. */
function takeNext(queues: Queues): (() => void) | undefined {
  for (const [owner, waiting] of queues) {
    queues.delete(owner);
    const hasSubjects = waiting instanceof Map;
    const next = hasSubjects ? takeNext(waiting) : waiting.shift();
    if ((hasSubjects ? waiting.size : waiting.length) > 0) queues.set(owner, waiting);
    return next;
  }
  return undefined;
}

/** An action deferred to the end of a turn. `action` is cleared when it runs. */
interface Last {
  action: (() => void) | undefined;
}
