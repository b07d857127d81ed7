/** Numbers the distinct ranges of one buffer in the order in which they first appear. */
export class DistinctBytes {
  /** Where each distinct range begins and ends. */
  readonly froms: number[] = [];
  readonly tos: number[] = [];
  readonly #bytes: Uint8Array;
  readonly #byHash = new Map<number, number>();

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get count(): number {
    return this.froms.length;
  }

  /** @param likely The number that the range probably has. If so, it is not hashed. */
  numberOf(from: number, to: number, likely: number): number {
    if (likely < this.froms.length && this.#equals(likely, from, to)) return likely;
    const bytes = this.#bytes;
    let hash = 0;
    for (let at = from; at < to; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
    // A range whose hash is taken moves on to the next hash that is free.
    for (hash >>= 2; ; hash++) {
      const found = this.#byHash.get(hash);
      if (found === undefined) break;
      if (this.#equals(found, from, to)) return found;
    }
    this.#byHash.set(hash, this.froms.length);
    this.tos.push(to);
    return this.froms.push(from) - 1;
  }

  bytesOf(number: number): Uint8Array {
    return this.#bytes.subarray(this.froms[number], this.tos[number]);
  }

  #equals(number: number, from: number, to: number): boolean {
    const bytes = this.#bytes;
    let other = this.froms[number]!;
    if (this.tos[number]! - other !== to - from) return false;
    for (let at = from; at < to; at++) if (bytes[at] !== bytes[other++]) return false;
    return true;
  }
}
