/**
 * Priority for transactions that are run again. Validation lets the first committer win, so a slow transaction would lose
 * to quick writers for ever. A retry names the attempt before it, and inherits from that attempt:
 *
 *   attempt ──fails──▶ retry: keeps its age ──second conflict──▶ retry: waits for its turn ──▶ reserves ──▶ reads
 *
 * 1. A retry keeps the age of the first attempt, so it is not the victim of every deadlock.
 * 2. After two conflicts it reserves the keys and ranges that had changed, before its first read. Others who want to write
 *    there wait. After a further conflict it reserves all that it had read or written. One conflict is enough if other
 *    retries already wait for its key.
 * 3. Reservations that overlap take turns, the oldest first: two at once would end in a deadlock. Writers that waited for
 *    one reservation go before the next, so a queue of retries does not starve them.
 *    A reservation ends when its commit has a position in the log, if those that wait for it may follow that commit.
 * 4. A reservation expires, because its client may stall. It only spares conflicts: validation stays the same.
 * 5. A retry never runs without its turn, because it would only fail the others. If its request cannot wait any longer,
 *    it fails at once, and the next attempt has the same position.
 * 6. `QueuePace` refuses a retry that would not get its turn before its caller's deadline.
 */
import {
  type Clock,
  QueuePace,
  SortedQueue,
  type Timer,
  type Trace,
  TurnBudget,
  assert,
  crowdError,
  sleep,
  yieldTurn,
} from "@kvs/env/internal";
import { type ConflictWindow } from "../isolation/conflict-window.ts";
import { type LockKeyRange, isInRange } from "../isolation/lock-key.ts";
import { type GuardedKeys } from "../isolation/lock-guards.ts";
import { type LockTable } from "../isolation/lock-table.ts";
import { type Footprint } from "../isolation/read-set.ts";
import { transactionError } from "../isolation/transaction-error.ts";
import { type Transaction } from "./transaction.ts";

const CONFLICTS_BEFORE_RESERVING = 2;
/** A reservation lasts twice as long as an attempt without one did, within these bounds. Writers wait 5 s for a lock. */
const RESERVATION_MS_MIN = 500;
const RESERVATION_MS_MAX = 4000;
/** The time that a caller is assumed to have for all its attempts, unless it names its own. */
export const DEADLINE_MS_DEFAULT = 30_000;
/** How long a reservation waits for the writers that an earlier one held up. */
const WRITERS_WAIT_MS = 200;
/** Of one reservation. Each request for a lock looks through the ranges of all reservations. */
const POINTS_MAX = 4096;
const RANGES_MAX = 64;
/** Failed attempts that are remembered, and their keys and ranges, together: some 10 MB. */
const REMEMBERED_SIZE_MAX = 100_000;

/** The state that a transaction carries from one attempt to the next. */
export interface Attempts {
  readonly age: number;
  readonly conflictCount: number;
  /**
   * The duration of the longest attempt, in milliseconds. Attempts that reserved the `contended`
   * keys in advance are not counted.
   */
  readonly durationMs: number;
  /**
   * The keys and ranges on which earlier attempts conflicted. The next attempt reserves them before
   * its first read, so that other writers wait.
   */
  readonly contended: Footprint;
  /** Whether an attempt has asked for its turn. Rule 6 then refuses no later one. */
  readonly hasQueued: boolean;
  /** When the caller stops retrying. Its attempts are remembered until then. */
  readonly deadlineMs: number;
}

/** The times of one attempt. See the members of `BeginOptions` with these names. */
export interface RetryTimes {
  readonly timeLeftMs?: number | undefined;
  readonly waitMsMax?: number | undefined;
}

interface FailedAttempt extends Attempts {
  readonly database: string;
}

/** The reservations that wait for each other, directly or not. */
interface Line {
  waitingCount: number;
  pace: QueuePace | undefined;
}

interface Reservation {
  readonly transaction: Transaction;
  readonly points: ReadonlySet<string>;
  readonly ranges: readonly LockKeyRange[];
  /** Ends the wait for its turn. */
  readonly admit: () => void;
  /** Ends that wait, and later the reservation. */
  timer?: Timer;
  readonly sinceMs: number;
  /** Absent unless it has waited, or another has waited for it. */
  line?: Line;
  /** While it waits: one reservation that it overlaps, and that goes first. */
  blocker?: Reservation | undefined;
  /** The reservations whose `blocker` it is. Only these are examined when it is released. */
  readonly blocked: Set<Reservation>;
}

export interface RetriesDependencies {
  readonly clock: Clock;
  readonly trace: Trace;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  describeKey(lockKey: string): string;
  /** Guards the keys, and waits a short while for those who hold some of them. */
  guard(transaction: Transaction, keys: GuardedKeys): Promise<void>;
}

const NOTHING: Footprint = { points: [], ranges: [] };

export class Retries {
  readonly #deps: RetriesDependencies;
  /** By the id of the transaction, the oldest first. */
  readonly #failed = new Map<string, FailedAttempt>();
  #failedSize = 0;
  readonly #holding = new Map<Transaction, Reservation>();
  /** The oldest first. */
  readonly #waiting = new SortedQueue<Reservation>(({ transaction }) => transaction.age);

  constructor(deps: RetriesDependencies) {
    this.#deps = deps;
  }

  /** What a retry inherits. Only one retry gets it, and only in the same database: ids are easy to guess. */
  take(id: string, database: string | undefined): Attempts | undefined {
    this.#forgetOld();
    const failed = this.#failed.get(id);
    if (failed === undefined || failed.database !== database) return undefined;
    this.#forget(id, failed);
    return failed;
  }

  /** Call it before the transaction ends. @param lockKey The key of the conflict, if that is known. */
  noteConflict(transaction: Transaction, lockKey: string | undefined): void {
    if (transaction.options.database === undefined) return;
    const before = attemptsOf(transaction);
    const leastCount = this.#hasLineAt(lockKey) ? CONFLICTS_BEFORE_RESERVING : 1;
    const conflictCount = Math.max(before.conflictCount + 1, leastCount);
    if (conflictCount < CONFLICTS_BEFORE_RESERVING) {
      transaction.attempts = { ...before, conflictCount };
      return;
    }
    const { window } = this.#deps;
    const isWhole = conflictCount > CONFLICTS_BEFORE_RESERVING;
    const timestamp = isWhole ? undefined : transaction.readTimestamp;
    let { points, ranges } = transaction.dependencies();
    if (timestamp !== undefined) {
      points = points.filter((point) => window.isWrittenAfter(point, timestamp));
      ranges = ranges.filter((range) => window.writtenInRange(range, timestamp) !== undefined);
    }
    const found = { points: lockKey === undefined ? [] : [lockKey], ranges: [] };
    const contended = unionOf([found, before.contended, { points, ranges }]);
    transaction.attempts = { ...before, conflictCount, contended };
  }

  #hasLineAt(lockKey: string | undefined): boolean {
    if (lockKey === undefined || this.#waiting.length === 0) return false;
    return this.#holding.values().some((held) => held.blocked.size > 0 && covers(held, lockKey));
  }

  /** Call it for every transaction that ends. @param hasFailed Whether it ended against its caller's will. */
  noteEnd(transaction: Transaction, hasFailed: boolean): void {
    if (transaction.attempts !== undefined) this.#release(transaction);
    const { database } = transaction.options;
    if (!hasFailed || database === undefined) return;
    const attempts = attemptsOf(transaction);
    // A reservation may have made the attempt longer: its body may wait for a write that it holds up.
    const ownMs = attempts.hasQueued ? 0 : this.#deps.clock.monotonicMs() - transaction.beganMs;
    const durationMs = Math.max(attempts.durationMs, ownMs);
    this.#failed.set(transaction.id, { ...attempts, durationMs, database });
    this.#failedSize += sizeOf(attempts);
    this.#forgetOld();
  }

  /**
   * Ends the reservation of a transaction whose commit can be followed, if it has one.
   *
   * @returns False, with nothing done, if a retry waits for it that could not read the commit yet.
   */
  tryPassOn(transaction: Transaction): boolean {
    for (const next of this.#holding.get(transaction)?.blocked ?? [])
      if (!next.transaction.isFollowing) return false;
    this.#release(transaction);
    return true;
  }

  /** Rules 2 to 6, for a transaction that has done nothing yet. @returns `undefined` if it reserves nothing. */
  reserve(
    transaction: Transaction,
    { timeLeftMs, waitMsMax = Infinity }: RetryTimes,
  ): Promise<void> | undefined {
    const { attempts, beganMs, options } = transaction;
    transaction.deadlineMs = timeLeftMs === undefined ? undefined : beganMs + timeLeftMs;
    if (attempts === undefined || sizeOf(attempts) === 1) return undefined;
    const idleMsMax = Math.min(options.timeoutMs / 2, DEADLINE_MS_DEFAULT); // it is idle while it waits
    const waitMs = Math.min(timeLeftMs ?? Infinity, waitMsMax, idleMsMax);
    return this.#reserve(transaction, attempts, Math.max(0, waitMs));
  }

  async #reserve(transaction: Transaction, attempts: Attempts, waitMs: number): Promise<void> {
    const { clock, locks } = this.#deps;
    const { contended, durationMs } = attempts;
    const { points, ranges } = contended;
    const { promise: turn, resolve: admit } = Promise.withResolvers<void>();
    const reservation: Reservation = {
      transaction,
      points: new Set(points),
      ranges,
      admit,
      sinceMs: clock.monotonicMs(),
      blocked: new Set(),
    };
    transaction.attempts = { ...attempts, hasQueued: true };
    this.#waiting.add(reservation);
    this.#admitOrBlock(reservation);
    if (reservation.blocker !== undefined) this.#joinLine(reservation, attempts, waitMs);
    await turn;
    await TurnBudget.of(clock).begin();
    if (!this.#holding.has(transaction)) return;
    const writers = locks.waitersAt((lockKey) => covers(reservation, lockKey));
    await pollUntil(clock, () => !writers.some((each) => locks.isWaiting(each)), WRITERS_WAIT_MS);
    if (!this.#holding.has(transaction)) return;
    const inRanges = (lockKey: string): boolean =>
      ranges.some((range) => isInRange(lockKey, range));
    await this.#deps.guard(transaction, {
      points,
      covers: ranges.length > 0 ? inRanges : undefined,
    });
    if (!this.#holding.has(transaction)) return;
    const lastsMs = Math.min(Math.max(2 * durationMs, RESERVATION_MS_MIN), RESERVATION_MS_MAX);
    reservation.timer = clock.schedule(lastsMs, () => {
      // A commit ends by itself, and a transaction that is being prepared has guards that must stay.
      if (transaction.isCommitting) return;
      locks.unguard(transaction);
      this.#release(transaction);
    });
  }

  /** Rules 5 and 6, for a reservation that has to wait. */
  #joinLine(reservation: Reservation, { contended, hasQueued }: Attempts, waitMs: number): void {
    const { clock, trace, locks } = this.#deps;
    const { transaction, blocker, sinceMs } = reservation;
    const line = (reservation.line = blocker!.line ??= { waitingCount: 0, pace: undefined });
    const waitingCount = line.waitingCount++;
    const describe = (): string =>
      this.#deps.describeKey(contended.points[0] ?? contended.ranges[0]!.from);
    line.pace ??= new QueuePace(trace, sinceMs);
    const { id, connectionPool } = transaction;
    const isFull = locks.poolWaits.isFull(connectionPool, hasQueued);
    locks.poolWaits.add(connectionPool, 1);
    if (!hasQueued && !line.pace.admits(waitingCount, sinceMs, deadlineOf(transaction))) {
      void transaction.rollback();
      throw crowdError(waitingCount, describe());
    }
    const stopWaiting = (): void => {
      const message = `transaction ${id} is still waiting for its turn at ${describe()}; retry the transaction`;
      transaction.abort(transactionError("TXN_CONFLICT", message, { transaction: id }));
    };
    if (isFull) stopWaiting();
    else reservation.timer = clock.schedule(waitMs, stopWaiting);
  }

  /** Rule 3. The blocker is the nearest older waiter if possible, so the waiters for one key form a chain. */
  #admitOrBlock(reservation: Reservation): void {
    const index = this.#waiting.countBefore(reservation.transaction.age);
    assert(this.#waiting.at(index) === reservation, "waiting retries have distinct ages");
    const isInWay = (other: Reservation): boolean => overlaps(reservation, other);
    let older = index - 1;
    while (older >= 0 && !isInWay(this.#waiting.at(older)!)) older--;
    reservation.blocker =
      older >= 0 ? this.#waiting.at(older) : [...this.#holding.values()].find(isInWay);
    if (reservation.blocker !== undefined) {
      reservation.blocker.blocked.add(reservation);
      return;
    }
    reservation.line?.pace!.noteServed(reservation.sinceMs, this.#deps.clock.monotonicMs());
    this.#holding.set(reservation.transaction, reservation);
    this.#endWait(reservation, index);
  }

  #endWait({ transaction, line, timer, admit }: Reservation, index: number): void {
    this.#waiting.removeAt(index);
    timer?.cancel();
    admit();
    if (line === undefined) return;
    this.#deps.locks.poolWaits.add(transaction.connectionPool, -1);
    if (--line.waitingCount === 0) line.pace = undefined;
  }

  /** Gives up the turn of a transaction, or its wait for one. */
  #release(transaction: Transaction): void {
    const index = this.#waiting.countBefore(transaction.age);
    const reservation = this.#holding.get(transaction) ?? this.#waiting.at(index);
    if (reservation?.transaction !== transaction) return;
    if (this.#holding.delete(transaction)) reservation.timer?.cancel();
    else this.#endWait(reservation, index);
    reservation.blocker?.blocked.delete(reservation);
    for (const next of reservation.blocked) this.#admitOrBlock(next);
    reservation.blocked.clear();
  }

  #forgetOld(): void {
    const nowMs = this.#deps.clock.monotonicMs();
    for (const [id, failed] of this.#failed) {
      if (failed.deadlineMs >= nowMs && this.#failedSize <= REMEMBERED_SIZE_MAX) return;
      this.#forget(id, failed);
    }
  }

  #forget(id: string, failed: FailedAttempt): void {
    this.#failed.delete(id);
    this.#failedSize -= sizeOf(failed);
  }
}

/**
 * Waits until a condition holds, for at most `timeoutMs`. Most conditions hold by the end of the
 * turn, so the first check needs no timer, which would take a millisecond.
 */
export async function pollUntil(
  clock: Clock,
  holds: () => boolean,
  timeoutMs: number,
): Promise<void> {
  if (holds()) return;
  const endMs = clock.monotonicMs() + timeoutMs;
  await yieldTurn(clock);
  while (!holds() && clock.monotonicMs() < endMs) await sleep(clock, 1);
}

function attemptsOf(transaction: Transaction): Attempts {
  const { attempts, age } = transaction;
  if (attempts !== undefined) return attempts;
  const deadlineMs = deadlineOf(transaction);
  return { age, conflictCount: 0, durationMs: 0, contended: NOTHING, hasQueued: false, deadlineMs };
}

function deadlineOf({ deadlineMs, attempts, beganMs }: Transaction): number {
  return deadlineMs ?? attempts?.deadlineMs ?? beganMs + DEADLINE_MS_DEFAULT;
}

function sizeOf({ contended }: Attempts): number {
  return 1 + contended.points.length + contended.ranges.length;
}

/** Each key and range once. Beyond the limits, the later ones are left out. */
function unionOf(footprints: readonly Footprint[]): Footprint {
  const points = new Set(footprints.flatMap((each) => each.points.slice(0, POINTS_MAX)));
  const ranges: LockKeyRange[] = [];
  for (const range of footprints.flatMap((each) => each.ranges)) {
    const isKnown = ranges.some(({ from, to }) => from === range.from && to === range.to);
    if (!isKnown && ranges.push(range) === RANGES_MAX) break;
  }
  return { points: [...points].slice(0, POINTS_MAX), ranges };
}

function covers({ points, ranges }: Reservation, lockKey: string): boolean {
  return points.has(lockKey) || ranges.some((range) => isInRange(lockKey, range));
}

function overlaps(a: Reservation, b: Reservation): boolean {
  return beginsWithin(a, b) || beginsWithin(b, a);
}

/** Whether a key of the first, or the start of one of its ranges, lies in the second. */
function beginsWithin(first: Reservation, second: Reservation): boolean {
  for (const lockKey of first.points) if (covers(second, lockKey)) return true;
  return first.ranges.some(({ from }) => covers(second, from));
}
