import { type Environment } from "@kvs/env";
import { PAGE_BYTES } from "@kvs/pager";
import { redoCapacityBytes } from "./redo-window.ts";

/** What each image adds to the distance. Below the limits, images are thus under half of the log. */
const BYTES_PER_IMAGE: number = 2 * PAGE_BYTES;
/** The longest distance, as a multiple of the shortest: 512 MiB. More would save few images. */
const GROWTH_MAX = 2;
/**
 * The distance grows to at most this share of the log that redo holds in memory. Beyond that log,
 * redo would read most pages again. The rest is for what is written during the checkpoint.
 */
const REDO_SHARE = 0.9;
/** It is also limited to this share of the data, so a small store keeps a short log, */
const DATA_SHARE = 1 / 3;
/** and to this share of the free disk space, so the log can keep all its segments for reuse. */
const FREE_SHARE = 1 / 8;

interface DistanceOptions {
  readonly memoryBytes: number;
  readonly checkpointLogBytes: number;
  /** Whether the user has set `checkpointLogBytes`. The distance then does not grow. */
  readonly isCheckpointDistanceFixed: boolean;
}

/**
 * Decides how much log lies between two checkpoints.
 *
 * After a checkpoint, the first change of each page logs the whole page. With a fixed distance,
 * writes that are scattered over a large store would log little else, and their images would bring
 * on the next checkpoint before any page changed twice. So each image lengthens the distance.
 * Other workloads would gain nothing from a longer log, and keep their short recovery.
 */
export class CheckpointDistance {
  readonly #environment: Environment;
  readonly #options: DistanceOptions;
  #bytesMax: number;

  constructor(environment: Environment, options: DistanceOptions) {
    this.#environment = environment;
    this.#options = options;
    this.#bytesMax = options.checkpointLogBytes;
  }

  /** Returns the length at which a log with this many images needs a checkpoint. */
  bytesFor(imageCount: number): number {
    const { checkpointLogBytes } = this.#options;
    return Math.min(checkpointLogBytes + imageCount * BYTES_PER_IMAGE, this.#bytesMax);
  }

  /** Sets the limit for the next distance. Call it at each checkpoint. */
  async limit(dataBytes: number, freeBytes: () => Promise<number>): Promise<void> {
    const { hooks } = this.#environment;
    const { checkpointLogBytes: bytesMin, isCheckpointDistanceFixed, memoryBytes } = this.#options;
    const redoBytes = redoCapacityBytes(this.#environment, memoryBytes) * REDO_SHARE;
    let bytes = Math.min(GROWTH_MAX * bytesMin, redoBytes, dataBytes * DATA_SHARE);
    if (isCheckpointDistanceFixed && !hooks.buggify("txn.checkpoint-distance-grows")) bytes = 0;
    if (bytes > bytesMin) bytes = Math.min(bytes, (await freeBytes()) * FREE_SHARE);
    if (bytes > bytesMin) hooks.probe("txn.checkpoint-distance-may-grow");
    this.#bytesMax = Math.max(bytes, bytesMin);
  }
}
