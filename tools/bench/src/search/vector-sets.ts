import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { type Random, createRandom } from "@kvs/env";
import { ensureFile } from "../debian.ts";

/** A long series of vectors, any of which can be made again from its number. */
export interface VectorSet {
  readonly dimensions: number;
  readonly similarity: "euclidean" | "cosine";
  vectorOf(id: number): Float32Array;
  /** One of `TOPICS` groups of about equal size, whose vectors lie near each other. */
  topicOf(id: number): number;
  /** A vector that is not in the series, and resembles those at its end. */
  queryOf(index: number): Float32Array;
}

export const TOPICS = 50;
export const FASHION_IMAGES = 60_000;

const FASHION = "/usr/share/datasets/fashion-mnist";
const SIDE = 28;
const PIXELS = SIDE * SIDE;
const LABELS = 10;
/** The headers of IDX files with three dimensions, and with one. */
const IMAGES_HEADER_BYTES = 16;
const LABELS_HEADER_BYTES = 8;

/**
 * The images of Fashion-MNIST for training, with those for testing as queries. After the 60,000 originals come the same images
 * moved by a pixel in each of eight directions, and then all of these mirrored.
 *
 * @returns Why there is none, if the files are missing.
 */
export function openFashion(): VectorSet | string {
  const missing = ensureFile(`${FASHION}/train-images-idx3-ubyte.gz`, "dataset-fashion-mnist");
  if (missing !== undefined) return missing;
  const images = readIdx("train-images-idx3", IMAGES_HEADER_BYTES);
  const queries = readIdx("t10k-images-idx3", IMAGES_HEADER_BYTES);
  const labels = readIdx("train-labels-idx1", LABELS_HEADER_BYTES);
  return {
    dimensions: PIXELS,
    similarity: "euclidean",
    vectorOf: (id) => imageOf(images, id % FASHION_IMAGES, Math.floor(id / FASHION_IMAGES)),
    topicOf: (id) => labels[id % FASHION_IMAGES]! + LABELS * (id % (TOPICS / LABELS)),
    queryOf: (index) => imageOf(queries, index, 0),
  };
}

function readIdx(name: string, headerBytes: number): Uint8Array {
  return gunzipSync(readFileSync(`${FASHION}/${name}-ubyte.gz`)).subarray(headerBytes);
}

function imageOf(images: Uint8Array, index: number, variant: number): Float32Array {
  const moves = [0, 1, -1];
  const right = moves[variant % 3]!;
  const down = moves[Math.floor(variant / 3) % 3]!;
  const isMirrored = Math.floor(variant / 9) % 2 === 1;
  const vector = new Float32Array(PIXELS);
  for (let y = Math.max(0, down); y < Math.min(SIDE, SIDE + down); y++) {
    const row = index * PIXELS + (y - down) * SIDE - right;
    for (let x = Math.max(0, right); x < Math.min(SIDE, SIDE + right); x++) {
      vector[y * SIDE + (isMirrored ? SIDE - 1 - x : x)] = images[row + x]!;
    }
  }
  return vector;
}

const DIMENSIONS = 384;
/** As with embeddings of texts, the vectors vary in far fewer directions than they have dimensions. */
const HIDDEN = 48;
/** Each dimension is the sum of so many hidden ones, and of some noise. */
const MIXED = 4;
const NOISE = 0.5;
const CLUSTERS = 1000;
/** The spread of a cluster, where that of the centers is 1. Many of a vector's ten nearest then belong to other clusters. */
const SPREAD = 1.1;

/**
 * Vectors in overlapping clusters of unequal size. The centers drift: after `count` vectors, each has turned by a right angle, so
 * what an index has learned from the first vectors says nothing about the last.
 */
export function clusteredVectors(count: number): VectorSet {
  const shape = createRandom(0).split("shape");
  const starts = Float32Array.from({ length: CLUSTERS * HIDDEN }, () => normal(shape));
  const ends = Float32Array.from(starts, () => normal(shape));
  // The second half of `hidden` is the negated first half, so a pick also chooses a sign.
  const picks = Uint8Array.from({ length: DIMENSIONS * MIXED }, () => shape.below(2 * HIDDEN));
  const hidden = new Float32Array(2 * HIDDEN);
  const draw = (random: Random, progress: number): Float32Array => {
    const center = clusterOf(random) * HIDDEN;
    const [early, late] = [Math.cos((progress * Math.PI) / 2), Math.sin((progress * Math.PI) / 2)];
    for (let i = 0; i < HIDDEN; i++) {
      hidden[i] = early * starts[center + i]! + late * ends[center + i]! + SPREAD * normal(random);
      hidden[HIDDEN + i] = -hidden[i]!;
    }
    const vector = new Float32Array(DIMENSIONS);
    for (let i = 0; i < DIMENSIONS; i++) {
      let sum = NOISE * normal(random);
      for (let pick = i * MIXED; pick < (i + 1) * MIXED; pick++) sum += hidden[picks[pick]!]!;
      vector[i] = sum;
    }
    return vector;
  };
  return {
    dimensions: DIMENSIONS,
    similarity: "cosine",
    vectorOf: (id) => draw(createRandom(id), id / count),
    topicOf: (id) => clusterOf(createRandom(id)) % TOPICS,
    queryOf: (index) => draw(createRandom(index).split("query"), 1),
  };
}

/** The first cluster is 15 times as large as the last. */
function clusterOf(random: Random): number {
  return Math.floor(CLUSTERS * random.nextFloat() ** 1.5);
}

/** Close to the standard normal distribution: the sum of four uniform bytes. */
function normal(random: Random): number {
  const bits = random.nextUint32();
  return ((bits & 0xff) + ((bits >> 8) & 0xff) + ((bits >> 16) & 0xff) + (bits >>> 24) - 510) / 148;
}
