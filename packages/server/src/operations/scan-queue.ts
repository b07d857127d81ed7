/**
 * Admits the scans of one owner a few at a time. If all ran at once, an overloaded server would
 * give each too little CPU time to finish before its deadline.
 *
 *   new ──(has examined many rows)──▶ waiting ──(gets a slot)──▶ running ──(lease ends)──▶ overdue
 *
 * 1. A request queues at most once, and only after it has proved expensive.
 * 2. A slot is a lease. An overdue scan continues without a slot, so no deadlock is possible, and
 *    very long scans do not starve short ones. While others wait, only the oldest overdue scan runs
 *    at full speed, and the rest take one step per sweep.
 * 3. The oldest waiter goes first, so a burst that fits its deadlines succeeds completely.
 * 4. While more scans time out than finish, the newest waiter goes first, because the oldest has no
 *    time left. The backlog then runs one at a time, so that it hardly delays new requests.
 * 5. The scan of a subject first needs one of the subject's slots, and then one of its group's. A
 *    subject has fewer slots than its group, so it never fills the group's queue alone.
 *
 * Rules 3 and 4 are known as adaptive LIFO.
 */
import { type Clock, TurnBudget, assert, groupOfOwner, isKvsError } from "@kvs/env/internal";
import { type RequestContext } from "@kvs/protocol";

/** Several slots let scans overlap their disk reads. */
const SLOTS = 3;
const SUBJECT_SLOTS = 2;
/** A query examines this many rows without a slot, or this share of the last scan's rows if more. */
const FREE_ROWS = 1024;
const FREE_SHARE = 1 / 32;
/** The lease adapts within these bounds to a multiple of the time that scans take. */
const LEASE_MS = { min: 200, max: 6400 } as const;
const LEASE_FACTOR = 4;
/** A scan that times out after it got a slot has wasted work, and counts as this many timeouts. */
const WASTED_WEIGHT = 8;
/** An overload ends this long after the last timeout at the latest. */
const OVERLOAD_MS = 2000;
/** During an overload, a scan that has waited this long belongs to the backlog. */
const BACKLOG_MS = 500;
/** Even during an overload, every nth slot goes to the oldest waiter, which may have no deadline. */
const OLDEST_EVERY = 16;

/** The queues of all owners that have scans. The limits on requests in flight bound their length. */
export class ScanQueues {
  readonly #clock: Clock;
  readonly #queues = new Map<string | undefined, ScanQueue>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  queueOf(owner: string | undefined): ScanQueue {
    let queue = this.#queues.get(owner);
    if (queue !== undefined) return queue;
    queue = new ScanQueue(this.#clock, groupOfOwner(owner) === undefined ? SLOTS : SUBJECT_SLOTS);
    this.#queues.set(owner, queue);
    return queue;
  }

  /** Ends expired leases, and wakes the waiters that were canceled. */
  sweep(nowMs: number): void {
    for (const [owner, queue] of this.#queues) {
      queue.sweep(nowMs);
      if (queue.isIdle) this.#queues.delete(owner);
    }
  }
}

type ScanAdmission = NonNullable<RequestContext["scans"]>;
type Query = Parameters<ScanAdmission["admit"]>[0];
type Owned = Pick<NonNullable<RequestContext["memoryQuota"]>, "shareOwner">;

interface Scan {
  readonly query: Query;
  /** When it began to wait, or to run. */
  sinceMs: number;
  wasAdmitted: boolean;
  wake: (() => void) | undefined;
}

/** The admission of one request. Call `settle` when the request, or a step of its cursor, ends. */
export class ScanTicket implements ScanAdmission {
  readonly #queues: ScanQueues;
  readonly #owner: string | undefined;
  #entry: { readonly queue: ScanQueue; readonly scan: Scan } | undefined;
  #isUsed = false;
  /** Rule 5. It is made once the scan of a subject has proved expensive. */
  #groupTicket: ScanTicket | undefined;

  constructor(queues: ScanQueues, { memoryQuota }: { readonly memoryQuota?: Owned | undefined }) {
    this.#queues = queues;
    this.#owner = memoryQuota?.shareOwner;
  }

  admit(query: Query): Promise<void> | undefined {
    const waiting = this.#admitToOwnQueue(query);
    const group = this.#entry === undefined ? undefined : groupOfOwner(this.#owner);
    if (group === undefined) return waiting;
    const admitToGroup = (): Promise<void> | undefined => {
      if (this.#entry?.scan.query !== query || query.isStopped()) return undefined;
      this.#groupTicket ??= new ScanTicket(this.#queues, { memoryQuota: { shareOwner: group } });
      return this.#groupTicket.admit(query);
    };
    return waiting === undefined ? admitToGroup() : waiting.then(admitToGroup);
  }

  #admitToOwnQueue(query: Query): Promise<void> | undefined {
    if (this.#entry?.scan.query === query) return this.#entry.queue.throttle(this.#entry.scan);
    if (this.#isUsed || rowsOf(query) < FREE_ROWS) return undefined;
    const queue = this.#queues.queueOf(this.#owner);
    if (rowsOf(query) < queue.freeRows) return undefined;
    const scan: Scan = { query, sinceMs: 0, wasAdmitted: false, wake: undefined };
    this.#isUsed = true;
    this.#entry = { queue, scan };
    return queue.enter(scan);
  }

  release(query: Query): void {
    this.#groupTicket?.release(query);
    if (this.#entry?.scan.query === query) this.#entry.queue.leave(this.#entry.scan);
  }

  /** @param error Why the request failed, if it did. */
  settle(error?: unknown): void {
    if (this.#entry === undefined) return;
    this.#end(isKvsError(error, "CANCELED", "DEADLINE_EXCEEDED", "QUERY_TIME_LIMIT"));
  }

  /** Call it when the request's cursor is closed. During a step, that means its caller gave up. */
  cancel(): void {
    if (this.#entry !== undefined) this.#end(true);
  }

  #end(hasTimedOut: boolean): void {
    const groupTicket = this.#groupTicket;
    if (groupTicket !== undefined && groupTicket.#entry !== undefined)
      groupTicket.#end(hasTimedOut);
    const { queue, scan } = this.#entry!;
    this.#entry = undefined;
    queue.noteResult(scan, hasTimedOut);
    queue.leave(scan);
  }
}

class ScanQueue {
  freeRows = 0;
  readonly #clock: Clock;
  readonly #running = new Set<Scan>();
  /** Both have the oldest first. */
  readonly #overdue = new Set<Scan>();
  #waiting: Scan[] = [];
  #leaseMs: number = LEASE_MS.min;
  /** Recent timeouts minus recent successes, from 0 to the number of waiters. */
  #excessTimeouts = 0;
  #lastTimeoutMs = -Infinity;
  #admittedCount = 0;
  readonly #slots: number;

  constructor(clock: Clock, slots: number) {
    this.#clock = clock;
    this.#slots = slots;
  }

  get isIdle(): boolean {
    return this.#running.size + this.#overdue.size + this.#waiting.length === 0;
  }

  /** @returns `undefined` if the scan got a slot at once. */
  enter(scan: Scan): Promise<void> | undefined {
    scan.sinceMs = this.#clock.monotonicMs();
    this.#waiting.push(scan);
    this.#fillSlots();
    return scan.wasAdmitted ? undefined : this.#suspend(scan);
  }

  /** Rule 2. Call it between the steps of a scan that was admitted. */
  throttle(scan: Scan): Promise<void> | undefined {
    if (this.#waiting.length === 0 || !this.#overdue.has(scan)) return undefined;
    const [oldest] = this.#overdue;
    return scan === oldest ? undefined : this.#suspend(scan);
  }

  #suspend(scan: Scan): Promise<void> {
    const turns = TurnBudget.of(this.#clock);
    const { owner } = turns;
    const { promise, resolve } = Promise.withResolvers<void>();
    scan.wake = resolve;
    return promise.then(() => void (turns.owner = owner));
  }

  /** Ends a scan's wait, or frees its slot. A second call does nothing. */
  leave(scan: Scan): void {
    if (this.#overdue.delete(scan)) wake(scan);
    else if (scan.wake !== undefined) {
      const index = this.#waiting.indexOf(scan);
      assert(index >= 0, "a scan that waits is in the queue");
      this.#waiting.splice(index, 1);
      wake(scan);
    } else if (this.#running.delete(scan)) {
      const tookMs = this.#clock.monotonicMs() - scan.sinceMs;
      this.#setLease(Math.max(LEASE_FACTOR * tookMs, this.#leaseMs / 2));
      this.freeRows = rowsOf(scan.query) * FREE_SHARE;
      this.#fillSlots();
    }
  }

  noteResult({ wasAdmitted }: Scan, hasTimedOut: boolean): void {
    const weight = wasAdmitted ? WASTED_WEIGHT : 1;
    const excess = this.#excessTimeouts + (hasTimedOut ? weight : -1);
    this.#excessTimeouts = Math.max(0, Math.min(excess, this.#waiting.length));
    if (hasTimedOut) this.#lastTimeoutMs = this.#clock.monotonicMs();
  }

  sweep(nowMs: number): void {
    for (const scan of this.#waiting) if (scan.query.isStopped()) wake(scan);
    this.#waiting = this.#waiting.filter((scan) => scan.wake !== undefined);
    const expired = [...this.#running].filter(({ sinceMs }) => nowMs - sinceMs >= this.#leaseMs);
    for (const scan of expired) {
      this.#running.delete(scan);
      this.#overdue.add(scan);
    }
    for (const scan of this.#overdue) wake(scan);
    // If all scans are long, a fixed lease would let none finish.
    this.#setLease(this.#leaseMs * 2 ** (expired.length / this.#slots));
    this.#fillSlots();
  }

  #setLease(ms: number): void {
    this.#leaseMs = Math.max(LEASE_MS.min, Math.min(ms, LEASE_MS.max));
  }

  #fillSlots(): void {
    const nowMs = this.#clock.monotonicMs();
    while (this.#running.size < this.#slots && this.#waiting.length > 0) {
      const scan = this.#takeNext(nowMs);
      if (scan === undefined) return;
      scan.sinceMs = nowMs;
      scan.wasAdmitted = true;
      this.#running.add(scan);
      wake(scan);
    }
  }

  /** Rules 3 and 4. */
  #takeNext(nowMs: number): Scan | undefined {
    const waiting = this.#waiting;
    const isOverloaded = this.#excessTimeouts > 0 && nowMs - this.#lastTimeoutMs < OVERLOAD_MS;
    if (!isOverloaded) return waiting.shift();
    const isBacklog = nowMs - waiting.at(-1)!.sinceMs >= BACKLOG_MS;
    if (isBacklog && this.#running.size > 0) return undefined;
    return ++this.#admittedCount % OLDEST_EVERY === 0 ? waiting.shift() : waiting.pop();
  }
}

function wake(scan: Scan): void {
  scan.wake?.();
  scan.wake = undefined;
}

function rowsOf({ examined }: Query): number {
  return Math.max(examined.keysExamined, examined.documentsExamined);
}
