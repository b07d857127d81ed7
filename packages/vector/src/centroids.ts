import { concatBytes } from "@kvs/codec/internal";
import { assert, createRandom } from "@kvs/env/internal";
import {
  type Best,
  CentroidBlock,
  type CentroidSearch,
  assignAll,
  meanOf,
} from "./centroid-block.ts";
import { KMeans } from "./k-means.ts";
import { countOf } from "./quantized.ts";
import { VectorSpace } from "./vector-space.ts";

/**
 * Finds the centroids that are nearest to vectors. It keeps the centroids quantized around their mean, in a quarter of their size,
 * so of two centroids at nearly the same distance it may take either. For `cosine`, centroids are means of vectors of length 1.
 */
export class Centroids {
  readonly count: number;
  readonly #space: VectorSpace;
  readonly #mean: Float32Array;
  readonly #records: Uint8Array;
  #search: CentroidSearch;
  #assigned = 0;
  /** Clusters the centroids for a `Router`, a few steps in each call of `assign`. */
  #grouping: KMeans | undefined;

  /** @param vectors At least one centroid. The array is not kept. */
  constructor(space: VectorSpace, vectors: Float32Array) {
    this.count = countOf(vectors, space.dimensions);
    assert(this.count > 0, "there is a centroid");
    this.#space = space;
    this.#mean = meanOf(vectors, space.dimensions);
    this.#records = space.quantizer.encode(vectors, false, this.#mean);
    this.#search = new CentroidBlock(space.quantizer, this.#records);
  }

  /** The estimated distance from a vector to each centroid, by the space's similarity: the order in which to search their lists. */
  distances(vector: Float32Array): Float64Array {
    return this.#space.query(vector, this.#mean).scan(this.#records);
  }

  /**
   * The number of the nearest centroid for each vector; of equal centroids, the first. For `dotProduct` too, nearness is Euclidean
   * here: otherwise the longest centroid would take most vectors.
   *
   * With 384 centroids or more, and after as many vectors, it searches only the groups of centroids that are near a vector. About
   * one vector in 20 then gets a centroid that is a little farther than their nearest.
   */
  assign(vectors: Float32Array): Uint32Array {
    const isWorthRouting = this.count >= ROUTED_COUNT_MIN && this.#assigned >= this.count;
    const count = countOf(vectors, this.#space.dimensions);
    if (isWorthRouting && !(this.#search instanceof Router)) this.#group(count);
    this.#assigned += count;
    return assignAll(this.#space, vectors, this.#mean, this.#search);
  }

  /** Works on the groups for about as long as that many vectors take without them. */
  #group(vectorCount: number): void {
    const { quantizer, dimensions } = this.#space;
    const grouping = (this.#grouping ??= new KMeans(
      new VectorSpace(quantizer.memory, dimensions, "euclidean"),
      this.#records,
      {
        count: Math.ceil(GROUPS_FACTOR * Math.sqrt(this.count)),
        random: createRandom(this.count),
        rounds: GROUPING_ROUNDS,
        origin: this.#mean,
      },
    ));
    for (let steps = vectorCount / VECTORS_PER_STEP; steps > 0; steps--) {
      if (!grouping.step()) continue;
      this.#search = new Router(this.#space, this.#records, this.#mean, grouping);
      this.#grouping = undefined;
      return;
    }
  }
}

/**
 * Compares a vector with the means of groups of centroids, and then with the centroids of the nearest groups.
 *
 * How many groups it takes depends on the data: at one fixed quota, 0.4 % of the images of Fashion-MNIST missed their nearest
 * centroid, and 21 % of generated vectors. So the router compares a few vectors with all centroids, and adjusts its quota.
 */
class Router implements CentroidSearch {
  readonly #means: CentroidBlock;
  readonly #groups: readonly CentroidBlock[];
  readonly #distances: Float64Array;
  readonly #count: number;
  /** How many centroids to compare at least. */
  #quota: number;
  #routed = 0;

  constructor(space: VectorSpace, records: Uint8Array, origin: Float32Array, grouping: KMeans) {
    const { quantizer, recordBytes } = space;
    this.#means = new CentroidBlock(quantizer, quantizer.encode(grouping.centroids, false, origin));
    const members = Array.from({ length: this.#means.count }, (): number[] => []);
    for (const [number, group] of grouping.assignments.entries()) members[group]!.push(number);
    const recordOf = (number: number): Uint8Array =>
      records.subarray(number * recordBytes, (number + 1) * recordBytes);
    this.#groups = members.map(
      (numbers) => new CentroidBlock(quantizer, concatBytes(numbers.map(recordOf)), numbers),
    );
    this.#distances = new Float64Array(members.length);
    this.#count = grouping.assignments.length;
    this.#quota = 2 * QUOTA_FACTOR_MIN * Math.sqrt(this.#count);
  }

  compare(queryScale: number, best: Best): void {
    this.#means.compare(queryScale, { distance: Infinity, number: 0 }, this.#distances);
    const compared = this.#compareNext(this.#quota, queryScale, best);
    if (++this.#routed % CHECK_INTERVAL !== 0) return;
    const found = best.number;
    this.#compareNext(this.#count - compared, queryScale, best);
    const quota = this.#quota * (best.number === found ? AFTER_HIT : AFTER_MISS);
    this.#quota = Math.min(this.#count, Math.max(quota, QUOTA_FACTOR_MIN * Math.sqrt(this.#count)));
  }

  /** Compares the nearest groups that are left, until they had `wanted` centroids. Returns how many they had. */
  #compareNext(wanted: number, queryScale: number, best: Best): number {
    const distances = this.#distances;
    let compared = 0;
    while (compared < wanted) {
      let nearest = 0;
      for (let group = 1; group < distances.length; group++) {
        if (distances[group]! < distances[nearest]!) nearest = group;
      }
      distances[nearest] = Infinity;
      this.#groups[nearest]!.compare(queryScale, best);
      compared += this.#groups[nearest]!.count;
    }
    return compared;
  }
}

/** With fewer centroids, a router saves too little for what it costs to make. */
const ROUTED_COUNT_MIN = 384;
/** Times the root of the number of centroids: how many groups there are, and the least quota. */
const GROUPS_FACTOR = 2;
const QUOTA_FACTOR_MIN = 2;
const GROUPING_ROUNDS = 4;
const VECTORS_PER_STEP = 16;
const CHECK_INTERVAL = 32;
/** Factors for the quota. They cancel out when one vector in 20 misses its nearest centroid. */
const AFTER_MISS = 1.1;
const AFTER_HIT = 0.995;
