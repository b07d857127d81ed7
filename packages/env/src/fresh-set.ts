import { FreshMap } from "./fresh-map.ts";

/**
 * A set for members that are constantly added and removed. See `FreshMap` for its purpose and its
 * limitation.
 */
export class FreshSet<T> {
  readonly #members = new FreshMap<T, true>();

  get size(): number {
    return this.#members.size;
  }

  has(member: T): boolean {
    return this.#members.has(member);
  }

  add(member: T): void {
    this.#members.set(member, true);
  }

  /** Removes a member, and returns whether it existed. */
  delete(member: T): boolean {
    return this.#members.delete(member);
  }

  /** Iterates over the members in insertion order. */
  [Symbol.iterator](): IterableIterator<T> {
    return this.#members.keys();
  }
}
