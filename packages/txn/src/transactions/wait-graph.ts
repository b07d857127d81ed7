/** Who waits for whom in a `LockTable`. A wait is for the one who holds the lock, and for all who stand before it in the queue. */
import { type KvsError, type Timer } from "@kvs/env";
import type { LockOwner } from "./lock-table.ts";
import { type CallSite } from "./lock-wait.ts";

/** One that waits for one key. */
export interface Wait {
  readonly owner: LockOwner;
  readonly lock: Lock;
  readonly site: CallSite;
  readonly resolve: () => void;
  readonly reject: (error: KvsError) => void;
  readonly sinceMs: number;
  /** Listens to the signal of the owner's requester. */
  readonly onKill: () => void;
  timer: Timer | undefined;
}

/** A key that somebody holds and somebody waits for, or waited. */
export class Lock {
  readonly key: string;
  holder: LockOwner;
  /** Its holder only guards the key: the lock is there for those who wait. */
  isGuarded = false;
  readonly queue: Wait[] = [];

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
  /** The waits at the head of each queue whose owners have been reached. */
  readonly #heads = new Map<Lock, Set<Wait>>();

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
    const head = (owner === this.start ? undefined : this.#heads.get(lock)) ?? new Set<Wait>();
    if (owner !== this.start) this.#heads.set(lock, head);
    while (!head.has(wait)) {
      const before = lock.queue[head.size]!;
      if (before === wait) return;
      head.add(before);
      if (before.owner !== owner) yield before.owner;
    }
  }
}
