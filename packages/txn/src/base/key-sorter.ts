/** Up to this many keys, an insertion sort costs less than counting into all buckets. */
const INSERTION_KEYS_MAX = 16;
/** Bucket 0 is for keys that have ended. Each value of a byte has one of the others. */
const BUCKETS = 257;

/**
 * Internal to KVS.
 * Sorts keys that are stored in one byte array, without an allocation or a function call per key.
 * The sort is stable.
 *
 * It is a most-significant-byte radix sort: keys with a common prefix are partitioned by the next
 * byte in which they differ. It runs in steps, so that the caller can yield to the event loop.
 *
 * Source: McIlroy, Bostic & McIlroy, "Engineering Radix Sort" (1993).
 */
export class KeySorter {
  /** The indexes of the keys. They are in key order once `step` has returned true. */
  readonly order: Int32Array;
  readonly #bytes: Uint8Array;
  readonly #starts: Int32Array;
  readonly #ends: Int32Array;
  readonly #moved: Int32Array;
  /** The bucket of each key of the group that is being divided. */
  readonly #buckets: Uint16Array;
  readonly #counts = new Int32Array(BUCKETS);
  /** The unsorted groups, as triples: start and end in `order`, and the common prefix's length. */
  readonly #groups: number[];

  /**
   * Creates a sorter in which key `n` is the range [starts[n], ends[n]) of `bytes`. The three
   * arrays must not change until the sort has finished.
   */
  constructor(bytes: Uint8Array, starts: Int32Array, ends: Int32Array) {
    const count = starts.length;
    this.#bytes = bytes;
    this.#starts = starts;
    this.#ends = ends;
    this.order = new Int32Array(count);
    for (let key = 0; key < count; key++) this.order[key] = key;
    this.#moved = new Int32Array(count);
    this.#buckets = new Uint16Array(count);
    this.#groups = [0, count, 0];
  }

  /**
   * Continues the sort until it has processed `keysMax` keys, and at least one group of keys.
   * Returns whether the sort is complete.
   */
  step(keysMax: number): boolean {
    const groups = this.#groups;
    for (let left = keysMax; left > 0 && groups.length > 0;) {
      const depth = groups.pop()!;
      const to = groups.pop()!;
      const from = groups.pop()!;
      if (to - from <= INSERTION_KEYS_MAX) this.#insertAll(from, to, depth);
      else this.#divide(from, to, this.#sharedBytes(from, to, depth));
      left -= to - from;
    }
    return groups.length === 0;
  }

  /**
   * Compares two keys, given by index, whose first `depth` bytes are equal. The result is negative
   * if the left key sorts first, positive if the right key does, and 0 if they are equal.
   */
  compare(left: number, right: number, depth: number = 0): number {
    const bytes = this.#bytes;
    const leftEnd = this.#ends[left]!;
    const rightEnd = this.#ends[right]!;
    let at = this.#starts[left]! + depth;
    let other = this.#starts[right]! + depth;
    for (; at < leftEnd && other < rightEnd; at++, other++) {
      const difference = bytes[at]! - bytes[other]!;
      if (difference !== 0) return difference;
    }
    return leftEnd - at - (rightEnd - other);
  }

  /** Returns the length of a group's common prefix. It stops early if that is only `depth`. */
  #sharedBytes(from: number, to: number, depth: number): number {
    const { order } = this;
    const bytes = this.#bytes;
    const first = this.#starts[order[from]!]!;
    let shared = this.#ends[order[from]!]! - first;
    for (let at = from + 1; at < to && shared > depth; at++) {
      const start = this.#starts[order[at]!]!;
      const most = Math.min(shared, this.#ends[order[at]!]! - start);
      shared = depth;
      while (shared < most && bytes[start + shared] === bytes[first + shared]) shared++;
    }
    return shared;
  }

  #divide(from: number, to: number, depth: number): void {
    const { order } = this;
    const bytes = this.#bytes;
    const buckets = this.#buckets;
    const counts = this.#counts;
    let lowest = BUCKETS;
    let highest = 0;
    for (let at = from; at < to; at++) {
      const key = order[at]!;
      const byte = this.#starts[key]! + depth;
      const bucket = byte < this.#ends[key]! ? bytes[byte]! + 1 : 0;
      buckets[at] = bucket;
      counts[bucket]!++;
      if (bucket < lowest) lowest = bucket;
      if (bucket > highest) highest = bucket;
    }
    for (let bucket = lowest, start = from; bucket <= highest; bucket++) {
      const count = counts[bucket]!;
      if (count > 1 && bucket > 0) this.#groups.push(start, start + count, depth + 1);
      counts[bucket] = start;
      start += count;
    }
    const moved = this.#moved;
    for (let at = from; at < to; at++) moved[counts[buckets[at]!]!++] = order[at]!;
    for (let at = from; at < to; at++) order[at] = moved[at]!;
    for (let bucket = lowest; bucket <= highest; bucket++) counts[bucket] = 0;
  }

  #insertAll(from: number, to: number, depth: number): void {
    const { order } = this;
    for (let next = from + 1; next < to; next++) {
      const key = order[next]!;
      let at = next;
      for (; at > from && this.compare(order[at - 1]!, key, depth) > 0; at--)
        order[at] = order[at - 1]!;
      order[at] = key;
    }
  }
}
