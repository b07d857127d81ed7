import { FreshMap } from "./fresh-map.ts";

/** A set for members that come and go all the time. It has the reason and the limit of `FreshMap`. */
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

  /** @returns Whether it was there. */
  delete(member: T): boolean {
    return this.#members.delete(member);
  }

  /** In the order in which they were added. */
  [Symbol.iterator](): IterableIterator<T> {
    return this.#members.keys();
  }
}
