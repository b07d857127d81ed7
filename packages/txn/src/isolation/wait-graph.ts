/** Who waits for whom in a `LockTable`. A wait is for the one who holds the lock, and for all who stand before it in the queue. */
import { type KvsError, type QueuePace, type Slot, type Timer, assert } from "@kvs/env/internal";
import type { LockOwner } from "./lock-table.ts";
import { type CallSite } from "./lock-wait.ts";

/** One that waits for one key. */
export interface Wait {
  readonly owner: LockOwner;
  readonly lock: Lock;
  readonly slot: Slot;
  readonly site: CallSite;
  readonly resolve: () => void;
  readonly reject: (error: KvsError) => void;
  readonly sinceMs: number;
  /** Listens to the signal of the owner's requester. */
  readonly onKill: () => void;
  timer: Timer | undefined;
  /** Its neighbors in the queue of its lock. Only `WaitQueue` sets them. */
  previous: Wait | undefined;
  next: Wait | undefined;
}

/** The waits for one key, oldest first. It is a linked list, so that any wait leaves in constant time. */
class WaitQueue {
  first: Wait | undefined = undefined;
  length = 0;
  #last: Wait | undefined = undefined;

  push(wait: Wait): void {
    wait.previous = this.#last;
    if (this.#last === undefined) this.first = wait;
    else this.#last.next = wait;
    this.#last = wait;
    this.length++;
  }

  remove(wait: Wait): void {
    const { previous, next } = wait;
    assert(previous !== undefined || this.first === wait, "a wait leaves its queue only once");
    wait.previous = wait.next = undefined; // see `FreshMap`
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    this.length--;
  }

  *[Symbol.iterator](): Generator<Wait> {
    for (let wait = this.first; wait !== undefined; wait = wait.next) yield wait;
  }
}

/** A key that somebody holds and somebody waits for, or waited. */
export class Lock {
  readonly key: string;
  holder: LockOwner;
  /** Its holder only guards the key: the lock is there for those who wait. */
  isGuarded = false;
  /** How often it has passed to a waiter. */
  grantCount = 0;
  /** Pending while its new holder waits for a later turn. A second request of that holder must not overtake the first. */
  resuming: Promise<void> | undefined = undefined;
  readonly queue: WaitQueue = new WaitQueue();
  /** Set from when the queue is long until it is empty. */
  pace: QueuePace | undefined = undefined;

  constructor(key: string, holder: LockOwner) {
    this.key = key;
    this.holder = holder;
  }
}

/** One who waits, and for whom. */
export interface WaitStep {
  readonly wait: Wait;
  readonly waitsFor: LockOwner;
}

/**
 * A search along the waits of one owner, nearest owners first. It may be used again while no wait has ended, and no other
 * owner has begun one.
 *
 * Cost: the waits that can be reached, each looked at once by all calls together. Without the memory of how far each queue has
 * been read, a queue of n would be read n times.
 * Source: Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems" (1987), §3.4.
 */
export class WaitSearch {
  readonly start: LockOwner;
  readonly #waitsOf: (owner: LockOwner) => Iterable<Wait>;
  readonly #cameFrom = new Map<LockOwner, WaitStep>();
  /** The waits at the head of each queue whose owners have been reached, and the first wait behind them. */
  readonly #heads = new Map<Lock, { readonly waits: Set<Wait>; next: Wait }>();

  constructor(start: LockOwner, waitsOf: (owner: LockOwner) => Iterable<Wait>) {
    this.start = start;
    this.#waitsOf = waitsOf;
  }

  /** @returns The steps of a shortest circle through this wait of `start`, from that wait round; `undefined` if there is none. */
  findCycle(closing: Wait): WaitStep[] | undefined {
    for (const last of this.stepsFrom([closing])) {
      if (last.waitsFor !== this.start) continue;
      const steps = [last];
      while (steps.at(-1)!.wait.owner !== this.start)
        steps.push(this.#cameFrom.get(steps.at(-1)!.wait.owner)!);
      return steps.toReversed();
    }
    return undefined;
  }

  /** The step to each owner that these waits of `start` lead to for the first time, and every step back to `start`. */
  *stepsFrom(own: Iterable<Wait>): Generator<WaitStep> {
    const waits = [...own];
    for (const wait of waits) {
      for (const waitsFor of this.#blockersOf(wait)) {
        if (this.#cameFrom.has(waitsFor)) continue;
        const step = { wait, waitsFor };
        yield step;
        if (waitsFor === this.start) continue;
        this.#cameFrom.set(waitsFor, step);
        for (const next of this.#waitsOf(waitsFor)) waits.push(next);
      }
    }
  }

  /** The holder first, then those before it in the queue who are not known to be reached. */
  *#blockersOf(wait: Wait): Generator<LockOwner> {
    const { lock, owner } = wait;
    yield lock.holder;
    // `start` does not wait for its own earlier wait, but those who stand behind that one do. So it leaves no memory.
    const head = (owner === this.start ? undefined : this.#heads.get(lock)) ?? {
      waits: new Set<Wait>(),
      next: lock.queue.first!,
    };
    if (owner !== this.start) this.#heads.set(lock, head);
    while (!head.waits.has(wait)) {
      const before = head.next;
      if (before === wait) return;
      head.waits.add(before);
      head.next = before.next!;
      if (before.owner !== owner) yield before.owner;
    }
  }
}
