import { assert } from "@kvs/env/internal";
import TinyQueue from "tinyqueue";

export interface Neighbor<Item> {
  readonly distance: number;
  readonly item: Item;
}

/**
 * Keeps the `k` nearest of the items that it is offered. Of two at the same distance, the one offered first wins.
 *
 * @example
 * if (distance < top.limit) top.offer(distance, ids[index]);
 */
export class TopK<Item> {
  readonly #k: number;
  /** A binary heap with the farthest item at its root. */
  readonly #heap = new TinyQueue<Entry<Item>>([], (a, b) => compare(b, a));
  #offered = 0;
  #limit = Infinity;

  constructor(k: number) {
    assert(Number.isInteger(k) && k >= 1, "k is a positive whole number");
    this.#k = k;
  }

  /** Only an item below this distance is kept. It is infinite until there are `k` items. */
  get limit(): number {
    return this.#limit;
  }

  get size(): number {
    return this.#heap.length;
  }

  offer(distance: number, item: Item): void {
    if (!(distance < this.#limit)) return;
    if (this.#heap.length === this.#k) this.#heap.pop();
    this.#heap.push({ distance, item, order: this.#offered++ });
    if (this.#heap.length === this.#k) this.#limit = this.#heap.peek()!.distance;
  }

  /** The items, the nearest first. */
  sorted(): Neighbor<Item>[] {
    return this.#heap.data.toSorted(compare).map(({ distance, item }) => ({ distance, item }));
  }
}

interface Entry<Item> extends Neighbor<Item> {
  readonly order: number;
}

function compare<Item>(a: Entry<Item>, b: Entry<Item>): number {
  return a.distance - b.distance || a.order - b.order;
}
