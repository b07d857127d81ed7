import { assert } from "./assert.ts";

/**
 * A random number generator. In production it uses the operating system's generator, and in a
 * simulation it is derived from the seed. Code that needs secrets (keys, nonces, tokens) uses the
 * same interface, because the real environment's generator is cryptographically secure.
 */
export interface Random {
  /** A uniform integer in [0, 2^32). */
  nextUint32(): number;
  /** A uniform integer in [0, bound), without bias. `bound` is an integer in [1, 2^32]. */
  below(bound: number): number;
  /** A uniform number in [0, 1) with 53 random bits. */
  nextFloat(): number;
  /** True with probability `probability` (0 to 1). */
  chance(probability: number): boolean;
  /** Fills all of `target` with uniform bytes and returns it. */
  fill(target: Uint8Array): Uint8Array;
  /**
   * Returns an independent generator that is determined only by this generator's seed and `label`.
   * Drawing from one generator never affects another, so removing one kind of fault from a
   * simulation leaves the rest of the run unchanged.
   *
   * @param label A non-empty string.
   */
  split(label: string): Random;
}

/** The seed for `createRandom`: an integer in [0, 2^53). */
export type Seed = number;

/**
 * Makes a deterministic generator: the same seed gives the same numbers on every machine and
 * engine. Not for secrets.
 *
 * Cost: about 5 ns a draw; no allocation. Source: Blackman & Vigna, "Scrambled Linear Pseudorandom
 * Number Generators" (2021), xoshiro128**; the state is derived from the seed with SplitMix32.
 */
export function createRandom(seed: Seed): Random {
  assert(Number.isSafeInteger(seed) && seed >= 0, "a seed is an integer in [0, 2^53)");
  return new Xoshiro128(seed >>> 0, Math.floor(seed / 0x1_0000_0000));
}

/** Derives integers, fractions and chances from `nextUint32`, for a generator to extend. */
export abstract class WordRandom {
  abstract nextUint32(): number;

  below(bound: number): number {
    assert(Number.isInteger(bound) && bound >= 1 && bound <= 0x1_0000_0000, "1 <= bound <= 2^32");
    const usable = 0x1_0000_0000 - (0x1_0000_0000 % bound); // reject the uneven rest
    let drawn = this.nextUint32();
    while (drawn >= usable) drawn = this.nextUint32();
    return drawn % bound;
  }

  nextFloat(): number {
    const high = this.nextUint32() >>> 5;
    const low = this.nextUint32() >>> 6;
    return (high * 0x400_0000 + low) / 0x20_0000_0000_0000;
  }

  chance(probability: number): boolean {
    return this.nextFloat() < probability;
  }
}

class Xoshiro128 extends WordRandom implements Random {
  readonly #low: number;
  readonly #high: number;
  #a: number;
  #b: number;
  #c: number;
  #d: number;

  constructor(low: number, high: number) {
    super();
    this.#low = low;
    this.#high = high;
    this.#a = mix(low + 0x9e3779b9);
    this.#b = mix(this.#a ^ high);
    this.#c = mix(this.#b + 0x3c6ef372);
    this.#d = mix(this.#c ^ 0xdaa66d2b);
    if ((this.#a | this.#b | this.#c | this.#d) === 0) this.#a = 1; // the one forbidden state
  }

  nextUint32(): number {
    const product = Math.imul(this.#b, 5);
    const result = Math.imul((product << 7) | (product >>> 25), 9) >>> 0;
    const shifted = this.#b << 9;
    this.#c ^= this.#a;
    this.#d ^= this.#b;
    this.#b ^= this.#c;
    this.#a ^= this.#d;
    this.#c ^= shifted;
    this.#d = (this.#d << 11) | (this.#d >>> 21);
    return result;
  }

  fill(target: Uint8Array): Uint8Array {
    for (let at = 0; at < target.length; at += 4) {
      const word = this.nextUint32();
      const end = Math.min(4, target.length - at);
      for (let byte = 0; byte < end; byte++) target[at + byte] = word >>> (8 * byte);
    }
    return target;
  }

  split(label: string): Random {
    assert(label.length > 0, "a stream of its own has a name");
    // Mixed first: neighbouring seeds differ in the bits in which letters do.
    let low = mix(this.#low + 0x9e3779b9);
    let high = mix(this.#high ^ low ^ label.length);
    for (let at = 0; at < label.length; at++) {
      low = mix(low ^ label.charCodeAt(at));
      high = mix(high + low);
    }
    return new Xoshiro128(low >>> 0, high >>> 0);
  }
}

/** One SplitMix32 finaliser: every input bit reaches every output bit. */
function mix(value: number): number {
  let mixed = Math.imul((value ^ (value >>> 16)) | 0, 0x21f0aaad);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
  return mixed ^ (mixed >>> 15);
}

/** Returns a uniformly random element of `choices`, which must not be empty. */
export function pick<T>(random: Random, choices: readonly T[]): T {
  assert(choices.length > 0, "one can pick only from something");
  return choices[random.below(choices.length)]!;
}

/** Shuffles `items` uniformly, in place, and returns them. */
export function shuffle<T>(random: Random, items: T[]): T[] {
  for (let at = items.length - 1; at > 0; at--) {
    const other = random.below(at + 1);
    const held = items[at]!;
    items[at] = items[other]!;
    items[other] = held;
  }
  return items;
}

/**
 * Returns a random id: one of 2^52 integers, starting at 2^32. Counting up from it stays within the
 * safe integers.
 */
export function randomId(random: Random): number {
  return (1 + random.below(2 ** 20)) * 2 ** 32 + random.nextUint32();
}
