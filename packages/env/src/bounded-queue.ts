import { assert } from "./assert.ts";

/** A producer that waits for room, with what it wants to add. */
interface Waiting<T> {
  readonly item: T;
  readonly added: () => void;
}

/**
 * A FIFO queue with a maximum size. When it is full, `offer` fails and `put` waits.
 *
 * Items leave in the order in which `offer` and `put` were called, including those of waiting
 * producers. The queue counts as full while a producer waits, so later producers cannot overtake
 * it.
 *
 * Cost: amortized O(1) per call. Slots are reused, so a steady flow allocates nothing. Each waiting
 * producer holds one item, which does not count toward the limit.
 */
export class BoundedQueue<T> {
  readonly #capacity: number;
  readonly #items = new Slots<T>();
  readonly #waiting = new Slots<Waiting<T>>();

  /** @param capacity The maximum number of items, an integer of at least 1. */
  constructor(capacity: number) {
    assert(Number.isInteger(capacity) && capacity >= 1, "a queue holds at least one item");
    this.#capacity = capacity;
  }

  get count(): number {
    return this.#items.count;
  }

  get isFull(): boolean {
    return this.#items.count >= this.#capacity;
  }

  /** Adds an item to the end of the queue, or returns false if the queue is full. */
  offer(item: T): boolean {
    if (this.isFull) return false;
    this.#items.push(item);
    return true;
  }

  /**
   * Adds an item to the end of the queue as soon as there is room. Waiting producers are served in
   * order of arrival.
   */
  put(item: T): Promise<void> {
    if (this.offer(item)) return Promise.resolve();
    return new Promise((added) => {
      this.#waiting.push({ item, added });
    });
  }

  /** Removes and returns the first item, or returns `undefined` if the queue is empty. */
  take(): T | undefined {
    if (this.#items.count === 0) return undefined;
    const item = this.#items.shift();
    const next = this.#waiting.shift();
    if (next !== undefined) {
      this.#items.push(next.item); // in the same call: nobody can slip in between
      next.added();
    }
    assert(this.#waiting.count === 0 || this.isFull, "producers wait only while it is full");
    return item;
  }
}

/** A plain first-in-first-out list whose `shift` does not move the rest. */
class Slots<T> {
  #items: (T | undefined)[] = [];
  #head = 0;

  get count(): number {
    return this.#items.length - this.#head;
  }

  push(item: T): void {
    this.#items.push(item);
  }

  shift(): T | undefined {
    if (this.#head === this.#items.length) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head] = undefined; // let go of it: the slot may live long
    this.#head++;
    if (this.#head === this.#items.length) this.#reset();
    else if (this.#head > 1024 && this.#head * 2 > this.#items.length) this.#compact();
    return item;
  }

  #reset(): void {
    this.#items.length = 0;
    this.#head = 0;
  }

  #compact(): void {
    this.#items = this.#items.slice(this.#head);
    this.#head = 0;
  }
}
