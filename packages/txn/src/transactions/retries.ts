/**
 * Priority for transactions that are run again. Validation lets the first committer win, so a slow transaction would lose
 * to quick writers for ever. A retry names the attempt before it, and inherits from that attempt:
 *
 *   attempt ──fails──▶ retry: keeps its age ──second conflict──▶ retry: waits for its turn ──▶ reserves ──▶ reads
 *
 * 1. A retry keeps the age of the first attempt, so it is not the victim of every deadlock.
 * 2. After two conflicts it reserves the keys and ranges that had changed, before its first read. Others who want to write
 *    there wait. After a further conflict it reserves all that it had read or written.
 * 3. Reservations that overlap take turns, the oldest first: two at once would end in a deadlock. Writers that waited for
 *    one reservation go before the next, so a queue of retries does not starve them.
 *    A reservation ends when its commit has a position in the log, if those that wait for it may follow that commit.
 * 4. A reservation expires, because its client may stall. It only spares conflicts: validation stays the same.
 */
import { type Clock, type Timer, assert, sleep } from "@kvs/env/internal";
import { type ConflictWindow } from "../isolation/conflict-window.ts";
import { type LockKeyRange, isInRange } from "../isolation/lock-key.ts";
import { type GuardedKeys } from "../isolation/lock-guards.ts";
import { type LockTable } from "../isolation/lock-table.ts";
import { type Footprint } from "../isolation/read-set.ts";
import { type Transaction } from "./transaction.ts";

const CONFLICTS_BEFORE_RESERVING = 2;
/** A reservation lasts twice as long as an attempt without one did, within these bounds. Writers wait 5 s for a lock. */
const RESERVATION_MS_MIN = 500;
const RESERVATION_MS_MAX = 4000;
/** A retry that has waited so long for its turn runs without a reservation. */
const TURN_WAIT_MS = 2000;
/** How long a reservation waits for the writers that an earlier one held up. */
const WRITERS_WAIT_MS = 200;
/** Of one reservation. Each request for a lock looks through the ranges of all reservations. */
const POINTS_MAX = 4096;
const RANGES_MAX = 64;
/** Failed attempts are remembered for ten times the longest pause of `Database.transaction`. */
const REMEMBERED_MS = 5000;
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
}

interface FailedAttempt extends Attempts {
  readonly database: string;
  readonly endedMs: number;
}

interface Reservation {
  readonly transaction: Transaction;
  readonly points: ReadonlySet<string>;
  readonly ranges: readonly LockKeyRange[];
  /** Ends the wait for its turn. */
  readonly admit: () => void;
  /** Ends that wait, and later the reservation. */
  timer: Timer;
  /** While it waits: one reservation that it overlaps, and that goes first. */
  blocker?: Reservation | undefined;
  /** The reservations whose `blocker` it is. Only these are examined when it is released. */
  readonly blocked: Set<Reservation>;
}

export interface RetriesDependencies {
  readonly clock: Clock;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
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
  readonly #waiting: Reservation[] = [];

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
    const conflictCount = before.conflictCount + 1;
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

  /** Call it for every transaction that ends. @param hasFailed Whether it ended against its caller's will. */
  noteEnd(transaction: Transaction, hasFailed: boolean): void {
    if (transaction.attempts !== undefined) this.#release(transaction);
    const { database } = transaction.options;
    if (!hasFailed || database === undefined) return;
    const attempts = attemptsOf(transaction);
    const endedMs = this.#deps.clock.monotonicMs();
    // A reservation may have made the attempt longer: its body may wait for a write that it holds up.
    const ownMs =
      attempts.conflictCount > CONFLICTS_BEFORE_RESERVING ? 0 : endedMs - transaction.beganMs;
    const durationMs = Math.max(attempts.durationMs, ownMs);
    this.#failed.set(transaction.id, { ...attempts, durationMs, database, endedMs });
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

  /** Rules 2 to 4, for a transaction that has done nothing yet. @returns `undefined` if it reserves nothing. */
  reserve(transaction: Transaction): Promise<void> | undefined {
    const { attempts } = transaction;
    if (attempts === undefined || sizeOf(attempts) === 1) return undefined;
    return this.#reserve(transaction, attempts);
  }

  async #reserve(transaction: Transaction, { contended, durationMs }: Attempts): Promise<void> {
    const { clock, locks } = this.#deps;
    const { points, ranges } = contended;
    const { promise: turn, resolve: admit } = Promise.withResolvers<void>();
    const waitMs = Math.min(TURN_WAIT_MS, transaction.options.timeoutMs / 2);
    const timer = clock.schedule(waitMs, () => this.#release(transaction));
    const blocked = new Set<Reservation>();
    const reservation = { transaction, points: new Set(points), ranges, admit, timer, blocked };
    this.#waiting.splice(this.#indexOf(transaction), 0, reservation);
    this.#admitOrBlock(reservation);
    await turn;
    if (!this.#holding.has(transaction)) return;
    const endMs = clock.monotonicMs() + WRITERS_WAIT_MS;
    const writers = locks.waitersAt((lockKey) => covers(reservation, lockKey));
    while (writers.some((writer) => locks.isWaiting(writer)) && clock.monotonicMs() < endMs)
      await sleep(clock, 1);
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

  /** Rule 3. The blocker is the nearest older waiter if possible, so the waiters for one key form a chain. */
  #admitOrBlock(reservation: Reservation): void {
    const index = this.#indexOf(reservation.transaction);
    assert(this.#waiting[index] === reservation, "waiting retries have distinct ages");
    const isInWay = (other: Reservation): boolean => overlaps(reservation, other);
    let older = index - 1;
    while (older >= 0 && !isInWay(this.#waiting[older]!)) older--;
    reservation.blocker =
      older >= 0 ? this.#waiting[older] : [...this.#holding.values()].find(isInWay);
    if (reservation.blocker !== undefined) {
      reservation.blocker.blocked.add(reservation);
      return;
    }
    this.#waiting.splice(index, 1);
    this.#holding.set(reservation.transaction, reservation);
    reservation.timer.cancel();
    reservation.admit();
  }

  /** The index that a transaction has, or would have, among those that wait. */
  #indexOf({ age }: Transaction): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#waiting[middle]!.transaction.age < age) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Gives up the turn of a transaction, or its wait for one. */
  #release(transaction: Transaction): void {
    const index = this.#indexOf(transaction);
    const reservation = this.#holding.get(transaction) ?? this.#waiting[index];
    if (reservation?.transaction !== transaction) return;
    if (!this.#holding.delete(transaction)) this.#waiting.splice(index, 1);
    reservation.blocker?.blocked.delete(reservation);
    reservation.timer.cancel();
    reservation.admit();
    for (const next of reservation.blocked) this.#admitOrBlock(next);
    reservation.blocked.clear();
  }

  #forgetOld(): void {
    const oldestMs = this.#deps.clock.monotonicMs() - REMEMBERED_MS;
    for (const [id, failed] of this.#failed) {
      if (failed.endedMs >= oldestMs && this.#failedSize <= REMEMBERED_SIZE_MAX) return;
      this.#forget(id, failed);
    }
  }

  #forget(id: string, failed: FailedAttempt): void {
    this.#failed.delete(id);
    this.#failedSize -= sizeOf(failed);
  }
}

function attemptsOf({ attempts, age }: Transaction): Attempts {
  return attempts ?? { age, conflictCount: 0, durationMs: 0, contended: NOTHING };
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
