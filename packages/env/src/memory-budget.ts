import { assert } from "./assert.ts";
import { type CancelSignal, CancelSource, throwIfCanceled } from "./cancel-signal.ts";
import { type Clock, type Timer } from "./clock.ts";
import { KvsError } from "./kvs-error.ts";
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

/** Names those who wait one behind the other: an owner, or the `TurnBudget.owner` of their work. */
export type QueueName = string | object | undefined;

interface Patience {
  readonly clock: Clock;
  readonly lookMs: number;
  readonly isVain: () => boolean;
  /** As of `takeInTurn`. */
  readonly queue?: QueueName;
}

/** The part of a budget that an owner may hold of what the other owners leave, unless the budget names another. */
const SHARE = 1 / 2;

/**
 * A pool that callers share: the memory that requests, answers, transactions and sorts may hold together, or a number of
 * items, each of which then counts as one byte. Limits for each request do not bound the process: a thousand connections below
 * theirs end it all the same.
 *
 * 1. An *owner* is a tenant or an account, named as messages name it. It may hold only a part of what the others leave, its
 *    *share*, so some room is left after any number of owners. What is taken without an owner has no share.
 * 2. Owners that wait take turns, and the waiters of one owner are served in the order of arrival. The waiter whose turn it
 *    is holds up all others, so a large request is not passed by small ones for ever. A waiter that lacks room because of
 *    what its own owner holds has no turn, and holds up only that owner.
 * 3. Only a task that holds nothing may wait. Two that hold half of the room each and wait for more would
 *    wait for each other: a task that needs more than it has calls `tryTake`, and goes to disk or gives up.
 * 4. What is taken is given back in whatever parts, exactly once, and under the same owner. Nothing is kept for an owner that
 *    holds nothing and does not wait.
 * 5. What exists already, or frees memory, is noted with `charge`: it may exceed the limit and the share, and then
 *    others wait for longer.
 * 6. Room that is held only for a step of work needs turns, but no share: see `takeInTurn`.
 * 7. Rules 1 and 2 hold again among the subjects of an owner, within that owner's share and turns.
 *    What a subject holds also counts for its group. See subjects.ts.
 *
 * Refusing requests while resident memory is high would not work: it falls only when garbage is collected, and does not show
 * what admitted requests will still need. Callers estimate their need from a request's length, so a layer that adds a copy
 * must raise the estimates in the server's `frame-reservation.ts` and in the store's `ValueMemory`.
 *
 * Why: docs/decisions/0120-a-share-of-what-others-leave.md.
 */
export class MemoryBudget {
  readonly limitBytes: number;
  /**
   * Called by whoever watches the process, when that is about to run out of memory although it has collected its garbage. The call may
   * come from within a method of this budget.
   */
  onExhausted: (() => void) | undefined = undefined;
  readonly #share: number;
  readonly #heldBytes = new Map<string, number>();
  /** By `Waiting.group`, in the order of their turns. No entry is empty. */
  readonly #groups = new Map<QueueName, GroupQueues>();
  #waitingCount = 0;
  /** Whether a waiter has its turn, and lacks room. */
  #isBlocked = false;
  #usedBytes = 0;
  #givenBytes = 0;

  /** @param share The part of rule 1. */
  constructor(limitBytes: number, share: number = SHARE) {
    assert(Number.isSafeInteger(limitBytes) && limitBytes > 0, "a budget has room for something");
    assert(share > 0 && share <= 1, "a share is a part of the budget");
    this.limitBytes = limitBytes;
    this.#share = share;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  /** All that was given back so far: whether it grows tells whether waiting is in vain. */
  get givenBytes(): number {
    return this.#givenBytes;
  }

  /** The most that an owner can hold with `tryTake`, which is its share while nobody else holds anything. */
  limitOf(owner: string | undefined): number {
    if (owner === undefined) return this.limitBytes;
    const shareBytes = Math.ceil(this.#share * this.limitBytes);
    return groupOfOwner(owner) === undefined ? shareBytes : Math.ceil(SUBJECT_SHARE * shareBytes);
  }

  heldBy(owner: string): number {
    return this.#heldBytes.get(owner) ?? 0;
  }

  /** What an owner may hold now. It shrinks as others take room, but nothing is taken away from the owner. */
  shareOf(owner: string): number {
    const group = groupOfOwner(owner);
    const freeBytes =
      group === undefined
        ? this.limitBytes - this.#usedBytes
        : this.shareOf(group) - this.heldBy(group);
    const share = group === undefined ? this.#share : SUBJECT_SHARE;
    return Math.ceil(share * Math.max(0, freeBytes + this.heldBy(owner)));
  }

  /** Whether so many more bytes stay within the limit and the owner's share. With 0: whether neither is exceeded. */
  fits(bytes: number, owner?: string): boolean {
    if (this.#usedBytes + bytes > this.limitBytes) return false;
    if (owner === undefined) return true;
    if (this.heldBy(owner) + bytes > this.shareOf(owner)) return false;
    const group = groupOfOwner(owner);
    return group === undefined || this.fits(bytes, group);
  }

  /** What has refused one more item: the owner's share if the pool still has room, or else the limit. */
  reachedLimit(owner: string | undefined): { readonly isShare: boolean; readonly limit: number } {
    const isShare = owner !== undefined && this.fits(1);
    return { isShare, limit: isShare ? this.shareOf(owner) : this.limitBytes };
  }

  /** Whether a new request of this owner would have to wait behind another. */
  hasWaiters(owner?: string): boolean {
    if (this.#waitingCount === 0) return false;
    if (this.#isBlocked) return true;
    const queues = this.#groups.get(groupOfQueue(owner));
    return queues !== undefined && (queues.has(owner) || this.#nextOfGroup(queues) !== undefined);
  }

  /** Takes room if it `fits` and nobody waits for it; otherwise nothing. */
  tryTake(bytes: number, owner?: string): boolean {
    assert(isSize(bytes), "a size is a safe integer of at least 0");
    if (this.hasWaiters(owner) || !this.fits(bytes, owner)) return false;
    this.#add(bytes, owner);
    return true;
  }

  /** Takes room whether there is some or not. */
  charge(bytes: number, owner?: string): void {
    assert(isSize(bytes), "a size is a safe integer of at least 0");
    this.#add(bytes, owner);
    if (this.#isBlocked) this.#admit(); // the waiter whose turn it was may be beyond its share now
  }

  /**
   * Takes room as soon as there is some within the owner's share. While the owner holds at most half of its share, one request
   * may go beyond it, so a request of any size that the budget can hold is served in the end.
   *
   * @throws {KvsError} `MEMORY_LIMIT` if there can never be so much; the signal's reason if the
   *   caller gives up. Nothing is taken then.
   */
  take(bytes: number, signal?: CancelSignal, owner?: string): Promise<void> {
    return this.#take(bytes, signal, owner, owner);
  }

  /** As `take` without an owner, but waits in a queue of its own. The queues take turns. Give the room back without an owner. */
  takeInTurn(bytes: number, queue: QueueName): Promise<void> {
    return this.#take(bytes, undefined, undefined, queue);
  }

  async #take(
    bytes: number,
    signal: CancelSignal | undefined,
    owner: string | undefined,
    queueName: QueueName,
  ): Promise<void> {
    throwIfCanceled(signal);
    if (bytes > this.limitBytes) throw memoryLimit(bytes, this.limitBytes);
    if (this.tryTake(bytes, owner)) return;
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
  }

  /**
   * Takes room as soon as there is some, or without any once `isVain` says that waiting does not help: it is asked at
   * once, and then every `lookMs`.
   */
  async takeUnlessVain(bytes: number, { clock, lookMs, isVain, queue }: Patience): Promise<void> {
    const patience = new CancelSource();
    let timer: Timer | undefined;
    const look = (): void => {
      if (isVain()) patience.cancel();
      else timer = clock.schedule(lookMs, look);
    };
    look();
    try {
      await this.#take(bytes, patience.signal, undefined, queue);
    } catch {
      assert(patience.signal.aborted, "what is longer than the budget asks for all of it");
      this.charge(bytes);
    } finally {
      timer?.cancel();
    }
  }

  /** Lets in the waiter whose turn it is, whether there is room or not: for a caller who knows that none comes free. */
  admitFirst(): void {
    const waiting = this.#nextInTurn();
    if (waiting === undefined) return;
    this.#enter(waiting);
    this.#admit();
  }

  give(bytes: number, owner?: string): void {
    const heldBytes = owner === undefined ? this.#usedBytes : this.heldBy(owner);
    assert(isSize(bytes) && bytes <= heldBytes, "what is given back was taken");
    this.#add(-bytes, owner);
    this.#givenBytes += bytes;
    if (this.#waitingCount > 0) this.#admit();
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
 * - `MEMORY_LIMIT`: the request needs more memory than the server, the caller's share or the tenant's quota allows. Ask for
 *   less at once, close cursors and live queries, or raise the limit that the message names.
 */
function memoryLimit(bytes: number, limitBytes: number): KvsError<"MEMORY_LIMIT"> {
  const message =
    `this takes ${bytes} bytes of memory, and all requests together may hold ${limitBytes}; ` +
    "ask for less at once, or give the server more memory";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { bytes, limitBytes } });
}

function isSize(bytes: number): boolean {
  return Number.isSafeInteger(bytes) && bytes >= 0;
}
