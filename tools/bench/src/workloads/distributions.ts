/** The random choices of YCSB (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", 2010) and of TPC-C. */
import { type Random, createRandom } from "@kvs/env";

/** YCSB's skew: rank `r`, counted from 1, is drawn in proportion to 1 / r^0.99. */
const THETA = 0.99;
const WEIGHT_OF_TWO_RANKS = 1 + 2 ** -THETA;
/** YCSB's scrambled distribution draws from so many ranks, however many records there are. */
const SCRAMBLED_RANKS = 1e10;
/** Up to this rank the weights are added one by one. From there on their integral is exact to nine digits. */
const SUMMED_RANKS = 1000;

/**
 * Ranks from 0, the most popular first. The first two have their exact share, and the others an approximate one.
 *
 * Source: Gray et al., "Quickly Generating Billion-Record Synthetic Databases" (1994).
 */
export class Zipfian {
  readonly #summedWeight = summedWeightOf(SUMMED_RANKS);
  #count = 0;
  #weight = 0;
  #eta = 0;

  /** A rank below `count`, which is at least 3 and may differ from call to call. */
  next(random: Random, count: number): number {
    if (count !== this.#count) this.#resize(count);
    const uniform = random.nextFloat();
    if (uniform * this.#weight < 1) return 0;
    if (uniform * this.#weight < WEIGHT_OF_TWO_RANKS) return 1;
    return Math.floor(count * (1 - this.#eta * (1 - uniform)) ** (1 / (1 - THETA)));
  }

  #resize(count: number): void {
    const integral = (rank: number): number => (rank + 0.5) ** (1 - THETA) / (1 - THETA);
    this.#count = count;
    this.#weight =
      count < SUMMED_RANKS
        ? summedWeightOf(count)
        : this.#summedWeight + integral(count) - integral(SUMMED_RANKS);
    this.#eta = (1 - (2 / count) ** (1 - THETA)) / (1 - WEIGHT_OF_TWO_RANKS / this.#weight);
  }
}

function summedWeightOf(count: number): number {
  let sum = 0;
  for (let rank = 1; rank <= count; rank++) sum += rank ** -THETA;
  return sum;
}

/** Draws the number of one of the `count` records that exist. */
export type RecordChooser = (count: number) => number;

/**
 * Popular records are spread over all numbers below `space`, and stay the same while records are added. A number whose
 * record does not exist yet is drawn again.
 */
export function scrambledZipfian(random: Random, space: number): RecordChooser {
  const zipfian = new Zipfian();
  const modulus = BigInt(space);
  return (count) => {
    for (;;) {
      const number = Number(hashOf(zipfian.next(random, SCRAMBLED_RANKS)) % modulus);
      if (number < count) return number;
    }
  };
}

/** The newest record is the most popular. */
export function latest(random: Random): RecordChooser {
  const zipfian = new Zipfian();
  return (count) => count - 1 - zipfian.next(random, count);
}

/** YCSB's hash: the magnitude of the signed 64-bit FNV-1a of a number's eight bytes, the lowest first. */
export function hashOf(number: number): bigint {
  let hash = 0xcbf29ce484222325n;
  for (let byte = 0, rest = number; byte < 8; byte++, rest = Math.floor(rest / 256)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(rest % 256)) * 0x100000001b3n);
  }
  const signed = BigInt.asIntN(64, hash);
  return signed < 0n ? -signed : signed;
}

/** A uniform integer from `low` to `high`, both included. */
export function between(random: Random, low: number, high: number): number {
  return low + random.below(high - low + 1);
}

/** The constants `A` and `C` of TPC-C's clause 2.1.6. */
export interface Skew {
  readonly mask: number;
  readonly shift: number;
}

/** TPC-C's NURand: an integer from `low` to `high`. Before the shift, those with many low bits set are the most likely. */
export function nonUniform(random: Random, skew: Skew, low: number, high: number): number {
  const bits = between(random, 0, skew.mask) | between(random, low, high);
  return low + ((bits + skew.shift) % (high - low + 1));
}

/** Far longer than the window of a page's compression, which therefore finds no repeats. */
const CHARACTERS = Buffer.from(createRandom(0).fill(new Uint8Array(3 << 18))).toString("base64");

/** Random printable characters. They are cut from one long text, so that the client spends little time on them. */
export function textOf(random: Random, length: number): string {
  const start = random.below(CHARACTERS.length - length);
  return CHARACTERS.slice(start, start + length);
}
