import { assert } from "@kvs/env/internal";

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
  readonly #heap: Entry<Item>[] = [];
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
    const entry = { distance, item, order: this.#offered++ };
    if (this.#heap.length < this.#k) this.#add(entry);
    else this.#replaceRoot(entry);
    if (this.#heap.length === this.#k) this.#limit = this.#heap[0]!.distance;
  }

  /** The items, the nearest first. */
  sorted(): Neighbor<Item>[] {
    return this.#heap.toSorted(compare).map(({ distance, item }) => ({ distance, item }));
  }

  #add(entry: Entry<Item>): void {
    const heap = this.#heap;
    let at = heap.length;
    while (at > 0 && compare(heap[(at - 1) >> 1]!, entry) < 0) {
      heap[at] = heap[(at - 1) >> 1]!;
      at = (at - 1) >> 1;
    }
    heap[at] = entry;
  }

  #replaceRoot(entry: Entry<Item>): void {
    const heap = this.#heap;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && compare(heap[child]!, heap[child + 1]!) < 0) child++;
      if (compare(heap[child]!, entry) < 0) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = entry;
  }
}

interface Entry<Item> extends Neighbor<Item> {
  readonly order: number;
}

function compare<Item>(a: Entry<Item>, b: Entry<Item>): number {
  return a.distance - b.distance || a.order - b.order;
}
