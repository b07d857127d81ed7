import { type Random, assert } from "@kvs/env/internal";
import { CentroidBlock, assignAll, meanOf } from "./centroid-block.ts";
import { countOf, vectorAt } from "./quantized.ts";
import { type VectorSpace } from "./vector-space.ts";

export interface KMeansOptions {
  /** How many clusters to make: from 1 to the number of vectors. */
  readonly count: number;
  readonly random: Random;
  /** The most passes over the vectors; 8 by default. Training ends sooner once a pass moves at most 1 % of them. */
  readonly rounds?: number;
  /** The origin with which a block was quantized. */
  readonly origin?: Float32Array | undefined;
}

/**
 * Clusters vectors in short steps, between which the caller can do other work. The result depends only on the vectors and the options.
 *
 * The centroids begin as random vectors. Each round assigns every vector to its nearest centroid, and then moves each centroid to
 * the mean of its vectors. A centroid without vectors starts again at a random vector, which most likely lies in a large cluster.
 *
 * Source: Lloyd, "Least squares quantization in PCM" (1982).
 *
 * @example
 * const training = new KMeans(space, vectors, { count: 100, random });
 * while (!training.step()) await yieldTurn(clock);
 * const centroids = new Centroids(space, training.centroids);
 */
export class KMeans {
  /** The centroids, one after the other. They are final once `step` has returned true. */
  readonly centroids: Float32Array;
  /** The cluster of each vector in the last round. Each centroid is the mean of its cluster, which is empty only in rare cases, as with equal vectors. */
  readonly assignments: Uint32Array;
  readonly #space: VectorSpace;
  /** Gives that many vectors from a number on, or fewer at the end. */
  readonly #read: (first: number, count: number) => Float32Array;
  readonly #random: Random;
  readonly #sums: Float64Array;
  readonly #sizes: Uint32Array;
  #roundsLeft: number;
  #round: Round | undefined;

  /** @param vectors Floats, or a quantized block. They must stay unchanged until the training has ended. */
  constructor(space: VectorSpace, vectors: Float32Array | Uint8Array, options: KMeansOptions) {
    const { count, random, rounds = ROUNDS_DEFAULT, origin } = options;
    const stride = vectors instanceof Uint8Array ? space.recordBytes : space.dimensions;
    const total = countOf(vectors, stride);
    assert(Number.isInteger(count) && count >= 1 && count <= total, "each cluster has a vector");
    assert(rounds >= 1, "training takes a round");
    this.#space = space;
    this.#read = (first, length) => {
      const slice = vectors.subarray(first * stride, (first + length) * stride);
      return slice instanceof Uint8Array ? space.restore(slice, origin) : slice;
    };
    this.#random = random;
    this.#roundsLeft = rounds;
    this.centroids = new Float32Array(count * space.dimensions);
    this.assignments = new Uint32Array(total).fill(count);
    this.#sums = new Float64Array(this.centroids.length);
    this.#sizes = new Uint32Array(count);
    // Selection sampling takes each vector at most once: Knuth, TAOCP 3.4.2, algorithm S.
    for (let index = 0, cluster = 0; cluster < count; index++) {
      if (random.below(total - index) < count - cluster) this.#startAt(cluster++, index);
    }
  }

  /** Works for a millisecond or two, and returns whether the training has ended. */
  step(): boolean {
    if (this.#roundsLeft <= 0) return true;
    const { dimensions, quantizer } = this.#space;
    if (this.#round === undefined) {
      const origin = meanOf(this.centroids, dimensions);
      const block = new CentroidBlock(quantizer, quantizer.encode(this.centroids, false, origin));
      this.#round = { block, origin, next: 0, moved: 0 };
    } else if (this.#round.next < this.assignments.length) {
      const cost = (dimensions + PAIR_COST) * (this.#sizes.length + VECTOR_COST);
      this.#assign(this.#round, Math.ceil(STEP_COST / cost));
    } else {
      this.#endRound(this.#round);
    }
    return this.#roundsLeft <= 0;
  }

  #assign(round: Round, count: number): void {
    const { dimensions } = this.#space;
    const sums = this.#sums;
    const slice = this.#read(round.next, count);
    const clusters = assignAll(this.#space, slice, round.origin, round.block);
    for (const [inSlice, cluster] of clusters.entries()) {
      const index = round.next++;
      if (this.assignments[index] !== cluster) round.moved++;
      this.assignments[index] = cluster;
      this.#sizes[cluster]!++;
      const vector = vectorAt(slice, inSlice, dimensions);
      const factor = this.#factorOf(vector);
      const to = cluster * dimensions;
      for (let i = 0; i < dimensions; i++) sums[to + i]! += vector[i]! * factor;
    }
  }

  #endRound({ moved }: Round): void {
    const { dimensions } = this.#space;
    const total = this.assignments.length;
    const isSettled = moved <= total * MOVED_SHARE_SETTLED && !this.#sizes.includes(0);
    this.#roundsLeft = isSettled ? 0 : this.#roundsLeft - 1;
    for (const [cluster, size] of this.#sizes.entries()) {
      if (size === 0) {
        this.#startAt(cluster, this.#random.below(total));
        continue;
      }
      for (let at = cluster * dimensions; at < (cluster + 1) * dimensions; at++) {
        this.centroids[at] = this.#sums[at]! / size;
      }
    }
    this.#sums.fill(0);
    this.#sizes.fill(0);
    this.#round = undefined;
  }

  #startAt(cluster: number, index: number): void {
    const { dimensions } = this.#space;
    const vector = this.#read(index, 1);
    const factor = this.#factorOf(vector);
    for (let i = 0; i < dimensions; i++) {
      this.centroids[cluster * dimensions + i] = vector[i]! * factor;
    }
  }

  /** For `cosine`, what scales a vector to length 1. */
  #factorOf(vector: Float32Array): number {
    if (this.#space.similarity !== "cosine") return 1;
    return 1 / (Math.sqrt(this.#space.dot(vector, vector)) || 1);
  }
}

/** One pass over the vectors. */
interface Round {
  /** The centroids, quantized around `origin`. */
  readonly block: CentroidBlock;
  readonly origin: Float32Array;
  /** The first vector that is not assigned yet. */
  next: number;
  /** How many vectors have changed their cluster. */
  moved: number;
}

const ROUNDS_DEFAULT = 8;
const MOVED_SHARE_SETTLED = 0.01;
/** The work of a step, in multiplications of the scan. */
const STEP_COST = 6_000_000;
/** Comparing a vector with a centroid costs as much as this many further dimensions. */
const PAIR_COST = 64;
/** Quantizing and summing a vector costs as much as this many further centroids. */
const VECTOR_COST = 64;
