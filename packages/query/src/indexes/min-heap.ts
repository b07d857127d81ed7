/**
 * A binary heap of numbers, the one with the least key first. Unlike `tinyqueue`, it needs no object
 * for an entry, of which a search adds thousands.
 */
export class MinHeap {
  readonly #keys: number[] = [];
  readonly #values: number[] = [];
  readonly #winsTie: ((value: number, other: number) => boolean) | undefined;

  /** @param winsTie Whether a value comes before another with the same key. Without it, they come in any order. */
  constructor(winsTie?: (value: number, other: number) => boolean) {
    this.#winsTie = winsTie;
  }

  get size(): number {
    return this.#keys.length;
  }

  /** `Infinity` if the heap is empty. */
  get leastKey(): number {
    return this.#keys.length === 0 ? Infinity : this.#keys[0]!;
  }

  push(key: number, value: number): void {
    const keys = this.#keys;
    const values = this.#values;
    let at = keys.length;
    keys.push(key);
    values.push(value);
    for (let parent = (at - 1) >> 1; at > 0; parent = (at - 1) >> 1) {
      if (!this.#isBefore(key, value, keys[parent]!, values[parent]!)) break;
      keys[at] = keys[parent]!;
      values[at] = values[parent]!;
      at = parent;
    }
    keys[at] = key;
    values[at] = value;
  }

  /** Removes the first entry, and returns its value. The heap is not empty. */
  pop(): number {
    const keys = this.#keys;
    const values = this.#values;
    const first = values[0]!;
    const key = keys.pop()!;
    const value = values.pop()!;
    if (keys.length === 0) return first;
    let at = 0;
    for (let child = 1; child < keys.length; child = 2 * at + 1) {
      const right = child + 1;
      if (
        right < keys.length &&
        this.#isBefore(keys[right]!, values[right]!, keys[child]!, values[child]!)
      )
        child++;
      if (!this.#isBefore(keys[child]!, values[child]!, key, value)) break;
      keys[at] = keys[child]!;
      values[at] = values[child]!;
      at = child;
    }
    keys[at] = key;
    values[at] = value;
    return first;
  }

  #isBefore(key: number, value: number, otherKey: number, other: number): boolean {
    return key < otherKey || (key === otherKey && this.#winsTie?.(value, other) === true);
  }

  clear(): void {
    this.#keys.length = 0;
    this.#values.length = 0;
  }
}
