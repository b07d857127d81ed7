/**
 * Items in the ascending order of a number. Adding the last item and removing the first take constant
 * time. `Array.shift` would not do, because it moves all items once an array has thousands.
 */
export class SortedQueue<T> {
  readonly #orderOf: (item: T) => number;
  /** The items begin at `#start`. */
  #items: (T | undefined)[] = [];
  #start = 0;

  constructor(orderOf: (item: T) => number) {
    this.#orderOf = orderOf;
  }

  get length(): number {
    return this.#items.length - this.#start;
  }

  at(index: number): T | undefined {
    return this.#items[this.#start + index];
  }

  /** The number of items whose order is lower. */
  countBefore(order: number): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#orderOf(this.at(middle)!) < order) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  add(item: T): void {
    this.#items.splice(this.#start + this.countBefore(this.#orderOf(item)), 0, item);
  }

  removeAt(index: number): void {
    if (index > 0) this.#items.splice(this.#start + index, 1);
    else this.#items[this.#start++] = undefined;
    if (this.#start <= this.length) return;
    this.#items = this.#items.slice(this.#start);
    this.#start = 0;
  }
}
