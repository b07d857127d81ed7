import { assert } from "./assert.ts";
import { type CancelSignal, CancelSource, throwIfCanceled } from "./cancel-signal.ts";
import { type Clock, type Timer } from "./clock.ts";
import { KvsError } from "./kvs-error.ts";
import { POOLS, type PoolName, poolSize } from "./pools.ts";
import { type Ledger, Reservation, type ReservationQuota } from "./reservation.ts";
import { SUBJECT_SHARE, SubjectTurns, groupOfOwner } from "./subjects.ts";

/** Somebody who waits for room. */
interface Waiting {
  readonly bytes: number;
  readonly owner: string | undefined;
  readonly queue: QueueName;
  /** The group of `queue` if that names a subject, and otherwise `queue` itself. */
  readonly group: QueueName;
  readonly admitted: () => void;
}

/** The queues of one owner and of its subjects, in the order of their turns. No queue is empty. */
type GroupQueues = Map<QueueName, Set<Waiting>>;

/**
 * Identifies a queue of tasks that are waiting for memory. It is either the name of a tenant or
 * account, or the tasks' `TurnBudget.owner`.
 */
export type QueueName = string | object | undefined;

interface Patience {
  readonly clock: Clock;
  readonly lookMs: number;
  readonly isVain: () => boolean;
  /** The queue to wait in; see `takeInTurn`. */
  readonly queue?: QueueName;
}

/**
 * A shared pool that limits the total memory of requests, responses, transactions or sorts. pools.ts
 * declares all pools. Per-request limits alone do not protect the process: a thousand connections
 * can exhaust its memory while each stays within its limit.
 *
 * 1. An *owner* is a tenant or an account, named as it appears in messages. An owner may hold only
 *    a fraction of what the others leave free, its *share*, so some capacity remains for any number
 *    of owners. Reservations without an owner are not limited by a share.
 * 2. Waiting owners take turns, and the waiters of one owner are served in order of arrival. The
 *    waiter whose turn it is blocks all others, so small requests cannot starve a large one. A
 *    waiter that is blocked by its own owner's usage gets no turn, and blocks only that owner.
 * 3. Only a task that holds nothing may wait. Two tasks that each hold half of the pool and wait
 *    for more would deadlock. A task that needs more than it holds calls `Reservation.tryAdd`, and
 *    spills to disk or gives up if that fails.
 * 4. Every `Reservation` must be released. No state is kept for an owner that holds nothing and is
 *    not waiting.
 * 5. Use `charge` for memory that is already allocated, or for work that frees memory. It may
 *    exceed the limit and the share, and others then wait longer.
 * 6. Memory that is held for only one step of work is granted in turns, but does not count against
 *    a share; see `takeInTurn`.
 * 7. Rules 1 and 2 also apply among the subjects (end users) of an owner, within that owner's share
 *    and turns. What a subject holds also counts for its group. See subjects.ts.
 *
 * Refusing requests while resident memory is high would not work, because resident memory falls
 * only after garbage collection, and does not show what admitted requests will still need. Callers
 * estimate their need from a request's length, so a layer that adds a copy must raise the estimates
 * in the server's `frame-reservation.ts` and in the store's `ValueMemory`.
 *
 * Why: docs/decisions/0120-a-share-of-what-others-leave.md.
 */
export class MemoryBudget {
  readonly limitBytes: number;
  /**
   * Called by the process's memory monitor when the process is about to run out of memory even
   * after garbage collection. The call may come from within a method of this budget.
   */
  onExhausted: (() => void) | undefined = undefined;
  readonly #share: number;
  readonly #parent: MemoryBudget | undefined;
  readonly #ledger: Ledger = {
    hasRoom: (bytes, owner) => !this.hasWaiters(owner) && this.fits(bytes, owner),
    add: (bytes, owner) => this.#change(bytes, owner),
  };
  readonly #heldBytes = new Map<string, number>();
  /** By `Waiting.group`, in the order of their turns. No entry is empty. */
  readonly #groups = new Map<QueueName, GroupQueues>();
  #waitingCount = 0;
  /** Whether a waiter has its turn, and lacks room. */
  #isBlocked = false;
  #usedBytes = 0;
  #givenBytes = 0;

  /**
   * `new MemoryBudget(limitBytes)` creates the request memory of a process.
   *
   * @param pool The name of a row in pools.ts, or the size of the request memory in bytes.
   * @param basis The request memory, if the process has one, from which the row derives the pool's
   *   size and parent. A number replaces the size in the row.
   */
  constructor(pool: PoolName | number, basis?: MemoryBudget | number) {
    const name = typeof pool === "number" ? "requests" : pool;
    const given = typeof pool === "number" ? pool : basis;
    const limitBytes = typeof given === "number" ? given : poolSize(name, given?.limitBytes);
    assert(Number.isSafeInteger(limitBytes) && limitBytes > 0, "a budget has room for something");
    const { parent, share = 1 } = POOLS[name];
    this.limitBytes = limitBytes;
    this.#share = share;
    this.#parent = parent !== undefined && typeof given === "object" ? given : undefined;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  /** The total number of bytes released so far. If it stops growing, waiting is pointless. */
  get givenBytes(): number {
    return this.#givenBytes;
  }

  /**
   * Returns the most that an owner can reserve with `tryTake`, which is its share when nobody else
   * holds anything.
   */
  limitOf(owner: string | undefined): number {
    if (owner === undefined) return this.limitBytes;
    const shareBytes = Math.ceil(this.#share * this.limitBytes);
    return groupOfOwner(owner) === undefined ? shareBytes : Math.ceil(SUBJECT_SHARE * shareBytes);
  }

  heldBy(owner: string): number {
    return this.#heldBytes.get(owner) ?? 0;
  }

  /**
   * Returns how much an owner may hold now. The share shrinks as others reserve memory, but
   * existing reservations are never revoked. Without an owner, it returns the limit.
   */
  shareOf(owner: string | undefined): number {
    if (owner === undefined) return this.limitBytes;
    const group = groupOfOwner(owner);
    const freeBytes =
      group === undefined
        ? this.limitBytes - this.#usedBytes
        : this.shareOf(group) - this.heldBy(group);
    const share = group === undefined ? this.#share : SUBJECT_SHARE;
    return Math.ceil(share * Math.max(0, freeBytes + this.heldBy(owner)));
  }

  /**
   * Returns whether `bytes` more would stay within the limit and the owner's share. With 0, it
   * returns whether neither is exceeded now.
   */
  fits(bytes: number, owner?: string): boolean {
    if (this.#usedBytes + bytes > this.limitBytes) return false;
    if (owner === undefined) return true;
    if (this.heldBy(owner) + bytes > this.shareOf(owner)) return false;
    const group = groupOfOwner(owner);
    return group === undefined || this.fits(bytes, group);
  }

  /** Whether a new request of this owner would have to wait behind another. */
  hasWaiters(owner?: string): boolean {
    if (this.#waitingCount === 0) return false;
    if (this.#isBlocked) return true;
    const queues = this.#groups.get(groupOfQueue(owner));
    return queues !== undefined && (queues.has(owner) || this.#nextOfGroup(queues) !== undefined);
  }

  /** Reserves `bytes` if they fit and no other caller is waiting ahead of this one. */
  tryTake(bytes: number, owner?: string): Reservation | undefined {
    assert(isSize(bytes), "a size is a safe integer of at least 0");
    return this.#ledger.hasRoom(bytes, owner) ? this.charge(bytes, owner) : undefined;
  }

  /** Reserves `bytes` unconditionally, even if that exceeds the limit, the share or the quota. */
  charge(bytes: number, owner?: string, quota?: ReservationQuota): Reservation {
    const reservation = new Reservation(this.#ledger, 0, owner, quota);
    reservation.add(bytes);
    return reservation;
  }

  /**
   * Reserves `bytes`, and waits until they fit within the owner's share. While the owner holds at
   * most half of its share, one request may exceed the share, so any request that fits in the
   * budget is eventually served.
   *
   * @throws {KvsError} `MEMORY_LIMIT` if the request can never fit, or the signal's reason if the
   *   caller cancels. Nothing is reserved in either case.
   */
  take(bytes: number, signal?: CancelSignal, owner?: string): Promise<Reservation> {
    return this.#take(bytes, signal, owner, owner);
  }

  /**
   * Reserves `bytes` like `take`, but waits in the given queue. Queues are served in round-robin
   * order. The reservation has no owner.
   */
  takeInTurn(bytes: number, queue: QueueName): Promise<Reservation> {
    return this.#take(bytes, undefined, undefined, queue);
  }

  async #take(
    bytes: number,
    signal: CancelSignal | undefined,
    owner: string | undefined,
    queueName: QueueName,
  ): Promise<Reservation> {
    throwIfCanceled(signal);
    if (bytes > this.limitBytes) throw memoryLimit(bytes, this.limitBytes);
    const reservation = this.tryTake(bytes, owner);
    if (reservation !== undefined) return reservation;
    await new Promise<void>((resolve, reject) => {
      const canceled = (): void => {
        this.#dequeue(waiting);
        this.#admit(); // it may have been the large one at the head that held up the others
        reject(signal!.reason);
      };
      const admitted = (): void => {
        signal?.removeEventListener("abort", canceled);
        resolve();
      };
      const queue = queueName instanceof SubjectTurns ? queueName.name : queueName;
      const waiting: Waiting = { bytes, owner, queue, group: groupOfQueue(queue), admitted };
      const queues: GroupQueues = this.#groups.get(waiting.group) ?? new Map();
      queues.set(queue, (queues.get(queue) ?? new Set<Waiting>()).add(waiting));
      this.#groups.set(waiting.group, queues);
      this.#waitingCount++;
      signal?.addEventListener("abort", canceled);
      if (!this.#isBlocked) this.#admit();
    });
    return new Reservation(this.#ledger, bytes, owner);
  }

  /**
   * Reserves `bytes` as soon as they fit, or regardless of the limit once `isVain` reports that
   * waiting will not help. `isVain` is called immediately, and then every `lookMs`.
   */
  async takeUnlessVain(
    bytes: number,
    { clock, lookMs, isVain, queue }: Patience,
  ): Promise<Reservation> {
    const patience = new CancelSource();
    let timer: Timer | undefined;
    const look = (): void => {
      if (isVain()) patience.cancel();
      else timer = clock.schedule(lookMs, look);
    };
    look();
    try {
      return await this.#take(bytes, patience.signal, undefined, queue);
    } catch {
      assert(patience.signal.aborted, "what is longer than the budget asks for all of it");
      return this.charge(bytes);
    } finally {
      timer?.cancel();
    }
  }

  /**
   * Admits the next waiter even if its request does not fit. Call it when you know that no memory
   * will be released.
   */
  admitFirst(): void {
    const waiting = this.#nextInTurn();
    if (waiting === undefined) return;
    this.#enter(waiting);
    this.#admit();
  }

  /** A hook for the memory monitor. It is called when a reservation has grown or shrunk by `bytes`. */
  protected onChange?(bytes: number): void;

  #change(bytes: number, owner: string | undefined): void {
    this.#add(bytes, owner);
    if (bytes < 0) this.#givenBytes -= bytes;
    // After a charge, the waiter whose turn it was may be beyond its share.
    if (bytes < 0 ? this.#waitingCount > 0 : this.#isBlocked) this.#admit();
    this.onChange?.(bytes);
  }

  /** In the same call as the room appears: nobody can slip in between. */
  #admit(): void {
    let waiting = this.#nextInTurn();
    while (waiting !== undefined && this.#usedBytes + waiting.bytes <= this.limitBytes) {
      this.#enter(waiting);
      waiting = this.#nextInTurn();
    }
    this.#isBlocked = waiting !== undefined;
  }

  /** Rule 2. Cost: it passes the owners that wait for themselves, which are few because each holds much. */
  #nextInTurn(): Waiting | undefined {
    for (const queues of this.#groups.values()) {
      const waiting = this.#nextOfGroup(queues);
      if (waiting === undefined) continue;
      const { bytes, owner } = waiting;
      if (this.#shareAdmits(bytes, groupOfOwner(owner) ?? owner)) return waiting;
    }
    return undefined;
  }

  /** Rule 7: the first waiter of a group that does not wait for its own subject's share. */
  #nextOfGroup(queues: GroupQueues): Waiting | undefined {
    for (const queue of queues.values()) {
      const waiting = queue.values().next().value!;
      const isSubject = waiting.queue !== waiting.group;
      if (!isSubject || this.#shareAdmits(waiting.bytes, waiting.owner)) return waiting;
    }
    return undefined;
  }

  /** Whether the owner's share lets a waiter have its turn. See `take`. */
  #shareAdmits(bytes: number, owner: string | undefined): boolean {
    if (owner === undefined) return true;
    const heldBytes = this.heldBy(owner);
    const shareBytes = this.shareOf(owner);
    const mayPassShare = heldBytes <= shareBytes / 2 && heldBytes + bytes <= this.limitBytes;
    return heldBytes === 0 || heldBytes + bytes <= shareBytes || mayPassShare;
  }

  /** The owner's next waiter comes after those of all other owners. */
  #enter(waiting: Waiting): void {
    const { bytes, owner } = waiting;
    const queues = this.#groups.get(waiting.group)!;
    this.#dequeue(waiting);
    moveToEnd(queues, waiting.queue);
    moveToEnd(this.#groups, waiting.group);
    this.#add(bytes, owner);
    waiting.admitted();
  }

  #dequeue(waiting: Waiting): void {
    const queues = this.#groups.get(waiting.group)!;
    const queue = queues.get(waiting.queue)!;
    queue.delete(waiting);
    if (queue.size === 0) queues.delete(waiting.queue);
    if (queues.size === 0) this.#groups.delete(waiting.group);
    this.#waitingCount--;
  }

  #add(bytes: number, owner: string | undefined): void {
    this.#usedBytes += bytes;
    for (let name = owner; name !== undefined; name = groupOfOwner(name)) {
      const heldBytes = this.heldBy(name) + bytes;
      if (heldBytes === 0) this.#heldBytes.delete(name);
      else this.#heldBytes.set(name, heldBytes);
    }
    if (this.#parent !== undefined) this.#parent.#change(bytes, undefined);
  }
}

function groupOfQueue(queue: QueueName): QueueName {
  return typeof queue === "string" ? (groupOfOwner(queue) ?? queue) : queue;
}

function moveToEnd<Value>(map: Map<QueueName, Value>, key: QueueName): void {
  const value = map.get(key);
  if (value === undefined) return;
  map.delete(key);
  map.set(key, value);
}

/**
 * - `MEMORY_LIMIT`: the request needs more memory than the server, the caller's share or the tenant's quota allows.
 *   Request less data at once, close cursors and live queries, or raise the limit that the message names.
 */
function memoryLimit(bytes: number, limitBytes: number): KvsError<"MEMORY_LIMIT"> {
  const message =
    `this request needs ${bytes} bytes of memory, but the limit for all requests together is ${limitBytes}; ` +
    "request less data at once, or give the server more memory";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { bytes, limitBytes } });
}

function isSize(bytes: number): boolean {
  return Number.isSafeInteger(bytes) && bytes >= 0;
}
