import { txnError } from "../base/txn-error.ts";
import type { WrittenKeys } from "../store/commit-log.ts";

/** Batches that wait for those before them hold so many bytes at most: two of the longest. */
const WAITING_BYTES_MAX: number = 128 << 20;
/** What a waiting batch holds besides its bytes. */
const WAITING_BATCH_BYTES = 512;

/** One who has come to a queue and not left it. */
interface Turn {
  next: Turn | undefined;
  before: Turn | undefined;
  /** Called when nobody is before it any more. Returns whether it leaves at once. */
  onFirst: (() => boolean) | undefined;
}

/** A function that is written into the assignment itself would be made in V8's old space, and keep its write alive. */
function whenFirst(turn: Turn, onFirst: () => boolean): void {
  turn.onFirst = onFirst;
}

/** Lets those who came leave one after the other. */
class Queue {
  #first: Turn | undefined;
  #last: Turn | undefined;

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  come(): Turn {
    const turn: Turn = { before: this.#last, next: undefined, onFirst: undefined };
    if (this.#last === undefined) this.#first = turn;
    else this.#last.next = turn;
    this.#last = turn;
    return turn;
  }

  isFirst(turn: Turn): boolean {
    return turn === this.#first;
  }

  leave(turn: Turn): void {
    const wasFirst = this.isFirst(turn);
    this.#unlink(turn);
    if (wasFirst) this.callFirst();
  }

  /** Tells the first that it is that. In a loop: thousands may leave at once, one after the other. */
  callFirst(): void {
    while (this.#first?.onFirst?.() === true) this.#unlink(this.#first);
  }

  #unlink(turn: Turn): void {
    const { before, next } = turn;
    turn.before = turn.next = undefined; // else one old turn keeps all later ones from being collected
    if (next === undefined) this.#last = before;
    else next.before = before;
    if (before === undefined) this.#first = next;
    else before.next = next;
  }
}

/** The position of one write in the queue of all writes. */
export interface QueuePosition {
  /**
   * The write's place in the queue for requesting locks. The write keeps this place until it has
   * requested its locks.
   */
  locking: Turn | undefined;
  /**
   * The write's place in the queue for the commit log. The write keeps this place until it is
   * submitted to the log or ends, but gives it up while waiting for a transaction.
   */
  proposing: Turn | undefined;
}

/** A write as rule 3 of `WriteOrder` sees it. */
export interface RankedWrite extends WrittenKeys {
  /** From `nextRank`, when it first asks for its locks. */
  readonly rank: number;
}

/**
 * Has writes proposed in the order of their calls, though what they read first may come late.
 *
 *   call ─── asks for its locks ─── has them, reads, is evaluated ─── is proposed
 *    ├────────── locking ──┘                                             │
 *    └────────── proposing ──────────────────────────────────────────────┘
 *
 * Only the ends of the two spans are in order: evaluation overlaps. A write that waited for its turn while
 * another waited for its locks would be a deadlock. So:
 *
 * 1. Locks are asked for in the order of the calls: nobody waits for a lock of one who comes later.
 * 2. The first of all that waits for a lock of an open transaction, for which nobody knows how long that
 *    takes, lets the others go first. It comes last when it has the lock.
 * 3. The victim of a deadlock loses its places in the queues of its locks. Suppose that `batch(a, b)` is the victim, and that
 *    `put(a)` has waited behind it. The put now gets the lock, and the batch would overwrite its value later. So a write that gets
 *    a key of an earlier victim gives up its locks too, and asks again behind that victim.
 *
 * The order covers all keys, because a crash must not keep a marker such as `put("done")` and lose an earlier write of another
 * key. A slow read therefore delays the writes behind it. Evaluating writes one by one would be simpler, but a cold cache
 * would then be filled one page at a time.
 */
export class WriteOrder {
  readonly #locking = new Queue();
  readonly #proposing = new Queue();
  /** Those that have given up their locks, and do not have them all again. */
  readonly #victims = new Set<RankedWrite>();
  #waitingBytes = 0;
  #lastRank = 0;

  /** Whether a write that begins now has nobody to wait for. */
  get isEmpty(): boolean {
    return this.#proposing.isEmpty;
  }

  /** Takes the last position. Leave it, however the write ends. */
  come(): QueuePosition {
    return { locking: this.#locking.come(), proposing: this.#proposing.come() };
  }

  /**
   * Waits until those who came before have asked for their locks. Then ask at once, and call `hasAsked`.
   *
   * @returns `undefined` if they have.
   */
  untilLocking({ locking }: QueuePosition): Promise<void> | undefined {
    if (locking === undefined || this.#locking.isFirst(locking)) return undefined;
    return new Promise((resolve) => {
      whenFirst(locking, () => {
        resolve();
        return false;
      });
    });
  }

  hasAsked(position: QueuePosition): void {
    const { locking } = position;
    position.locking = undefined;
    if (locking !== undefined) this.#locking.leave(locking);
  }

  nextRank(): number {
    return ++this.#lastRank;
  }

  hasLostLocks(write: RankedWrite): void {
    this.#victims.add(write);
  }

  /** Whether a write that has its locks must give them up: rule 3. */
  passesVictim(write: RankedWrite): boolean {
    if (this.#victims.size === 0) return false;
    for (const each of this.#victims)
      if (each.rank < write.rank && shareKey(each, write)) return true;
    return false;
  }

  /** It has its locks for good, or has ended. */
  forgetVictim(write: RankedWrite): void {
    if (this.#victims.size > 0) this.#victims.delete(write);
  }

  /** While it waits for locks: lets the others go first if it is the first, and `isStuck`. */
  yieldIf(position: QueuePosition, isStuck: () => boolean): void {
    const { proposing } = position;
    if (proposing === undefined) return;
    whenFirst(proposing, () => {
      if (!isStuck()) return false;
      position.proposing = undefined;
      return true;
    });
    if (this.#proposing.isFirst(proposing)) this.#proposing.callFirst();
  }

  /** Has the first of all look again whether it is stuck: something has changed for the locks that it waits for. */
  lookAgain(): void {
    this.#proposing.callFirst();
  }

  /** It has its locks. */
  comeBack(position: QueuePosition): void {
    position.proposing ??= this.#proposing.come();
    position.proposing.onFirst = undefined;
  }

  /**
   * Waits until all who came before are proposed. Then propose at once, and leave.
   *
   * @returns `undefined` if they are.
   * @throws {KvsError} `TXN_OVERLOADED` (retryable).
   */
  untilFirst({ proposing }: QueuePosition, batchBytes: number): Promise<void> | undefined {
    if (proposing === undefined || this.#proposing.isFirst(proposing)) return undefined;
    const held = batchBytes + WAITING_BATCH_BYTES;
    if (this.#waitingBytes + held > WAITING_BYTES_MAX) {
      const message = "too many writes are waiting for earlier writes; retry later";
      throw txnError("TXN_OVERLOADED", message, { retryable: true });
    }
    this.#waitingBytes += held;
    return new Promise((resolve) => {
      whenFirst(proposing, () => {
        proposing.onFirst = undefined; // it may stay the first for some turns
        this.#waitingBytes -= held;
        resolve();
        return false;
      });
    });
  }

  leave(position: QueuePosition): void {
    this.hasAsked(position);
    const { proposing } = position;
    position.proposing = undefined;
    if (proposing !== undefined) this.#proposing.leave(proposing);
  }
}

/** Cost: the keys of the smaller write. */
function shareKey(a: WrittenKeys, b: WrittenKeys): boolean {
  const [small, large] = a.lockKeys.length < b.lockKeys.length ? [a, b] : [b, a];
  return small.lockKeys.some((key) => large.lockKeySet?.has(key) ?? large.lockKeys.includes(key));
}
