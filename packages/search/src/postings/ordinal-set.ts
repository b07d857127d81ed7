/** What a search for the next document gives if there is none. It is above every ordinal, and still a small integer. */
export const END = 0x3fff_fff0;

/** A set of the ordinals of one segment, with a bit for each. */
export class OrdinalSet {
  /** Bit `n & 7` of byte `n >> 3` stands for the ordinal `n`. */
  readonly bytes: Uint8Array;
  readonly #words: Int32Array;

  constructor(size: number) {
    this.#words = new Int32Array(Math.ceil(size / 32));
    this.bytes = new Uint8Array(this.#words.buffer, 0, Math.ceil(size / 8));
  }

  has(ordinal: number): boolean {
    return (this.bytes[ordinal >> 3]! & (1 << (ordinal & 7))) !== 0;
  }

  add(ordinal: number): void {
    this.bytes[ordinal >> 3]! |= 1 << (ordinal & 7);
  }

  /** The first member from `target` on, or `END`. */
  seek(target: number): number {
    const { bytes } = this;
    let at = target >> 3;
    if (at >= bytes.length) return END;
    let byte = bytes[at]! & (0xff << (target & 7));
    while (byte === 0) {
      at++;
      while ((at & 3) === 0 && at < bytes.length && this.#words[at >> 2] === 0) at += 4;
      if (at >= bytes.length) return END;
      byte = bytes[at]!;
    }
    return (at << 3) + 31 - Math.clz32(byte & -byte);
  }

  count(): number {
    let count = 0;
    for (let at = 0; at < this.#words.length; at++) count += bitCount(this.#words[at]!);
    return count;
  }

  /** A function that tells how many members lie below an ordinal. The set must not change afterwards. */
  ranks(): (ordinal: number) => number {
    const { bytes } = this;
    const before = new Int32Array(bytes.length + 1);
    for (let at = 0; at < bytes.length; at++) before[at + 1] = before[at]! + bitCount(bytes[at]!);
    return (ordinal) =>
      before[ordinal >> 3]! + bitCount(bytes[ordinal >> 3]! & ((1 << (ordinal & 7)) - 1));
  }
}

function bitCount(word: number): number {
  const pairs = word - ((word >>> 1) & 0x5555_5555);
  const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}
