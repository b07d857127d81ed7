/**
 * Chooses the lengths of a log's segments, so that a small log takes little space and a busy one seldom changes files.
 *
 *     64 KiB ──▶ 1 MiB ──▶ 16 MiB ──▶ 64 MiB        with `smallestSegmentBytes` 64 KiB and `segmentBytes` 64 MiB
 *
 * A log goes on to the next length when it has filled half of that length since it was opened or truncated. These steps
 * are planned in the geometry ahead of time, so an append decides nothing. A log returns to a shorter length only when
 * its owner asks, because it must first fill the rest of its long segment.
 *
 * 1. A plan changes no segment that has a file, or a record in the buffer.
 * 2. No plan is stored. An open takes the lengths from the files, and plans anew behind them.
 * 3. While somebody holds the length, all new segments have the length of the one that is being written. Copies of a
 *    store need that, because they record one length for a whole log. A closing store holds it, too.
 *
 * A sparse file would change metadata at the first write to each block. With short segments only,
 * a log of 256 MiB would be 4,096 open files.
 */
import { type GeometryStep } from "./geometry.ts";
import { type SegmentSet } from "./segment-set.ts";

/** Each length is so many times the one before: three steps lead from 64 KiB to 64 MiB. */
const STEP_FACTOR = 16;

export interface SegmentGrowthDependencies {
  readonly segments: SegmentSet;
  readonly endLsn: () => number;
  /** `undefined`: the log keeps the length that it has. */
  readonly smallestBytes: number | undefined;
  readonly largestBytes: number;
}

export class SegmentGrowth {
  readonly #deps: SegmentGrowthDependencies;
  /** The lengths that are chosen from, ascending; empty if the log keeps its own. */
  readonly #lengths: number[] = [];
  #leastBytes: number;
  #holdCount = 0;

  constructor(deps: SegmentGrowthDependencies) {
    const { smallestBytes, largestBytes } = deps;
    this.#deps = deps;
    this.#leastBytes = smallestBytes ?? 0;
    if (smallestBytes === undefined) return;
    for (let bytes = smallestBytes; bytes < largestBytes; bytes *= STEP_FACTOR) {
      this.#lengths.push(bytes);
    }
    this.#lengths.push(largestBytes);
    this.#planGrowth();
  }

  /** The length of the segment that is being written. */
  get currentBytes(): number {
    const { segments, endLsn } = this.#deps;
    return segments.geometry.bytesAt(endLsn() - 1);
  }

  /** Whether `planShorter` would change anything. */
  get canShorten(): boolean {
    return (
      this.#lengths.length > 0 && this.#holdCount === 0 && this.currentBytes > this.#leastBytes
    );
  }

  /** See `Wal.preferSegments`. */
  prefer(bytes: number): void {
    this.#leastBytes = this.#lengths.findLast((each) => each <= bytes) ?? this.#lengths[0] ?? 0;
  }

  /** Begins to count anew how much the log fills. Returns `undefined` if the log cannot grow. */
  restart(): Promise<void> | undefined {
    const { segments, largestBytes } = this.#deps;
    if (this.#lengths.length === 0 || this.currentBytes >= largestBytes) return undefined;
    return segments.changeAfter(
      () => Infinity,
      () => this.#planGrowth(),
    );
  }

  /**
   * Removes the spare segments, and plans the shortest that are wanted behind the one that is being written.
   *
   * @returns Where they begin.
   */
  planShorter(): Promise<number> {
    return this.#deps.segments.changeAfter(this.#deps.endLsn, () => {
      if (this.#holdCount === 0) this.#plan(this.#leastBytes);
      return this.#fixedEnd;
    });
  }

  /** See `Wal.holdSegmentLength`. */
  async hold(): Promise<() => void> {
    const { segments, endLsn } = this.#deps;
    const { geometry } = segments;
    let isHeld = true;
    const release = (): void => {
      if (isHeld) this.#holdCount--;
      isHeld = false;
    };
    this.#holdCount++;
    try {
      await segments.changeAfter(
        () => geometry.stepAfter(endLsn() - 1),
        () => geometry.plan([{ base: this.#fixedEnd, segmentBytes: this.currentBytes }]),
      );
    } catch (error) {
      release();
      throw error;
    }
    return () => {
      release();
      void this.restart();
    };
  }

  /** Up to here the lengths are fixed: rule 1. */
  get #fixedEnd(): number {
    const { segments, endLsn } = this.#deps;
    return Math.max(segments.preparedEnd, segments.geometry.endAfter(endLsn()));
  }

  #planGrowth(): void {
    if (this.#holdCount > 0) return;
    const lastBytes = this.#deps.segments.geometry.bytesAt(this.#fixedEnd - 1);
    this.#plan(Math.max(lastBytes, this.#leastBytes));
  }

  #plan(firstBytes: number): void {
    const { geometry, headBase } = this.#deps.segments;
    const steps: GeometryStep[] = [{ base: this.#fixedEnd, segmentBytes: firstBytes }];
    for (const nextBytes of this.#lengths.filter((bytes) => bytes > firstBytes)) {
      const { base, segmentBytes } = steps.at(-1)!;
      const count = Math.ceil(nextBytes / 2 / segmentBytes);
      steps.push({ base: base + count * segmentBytes, segmentBytes: nextBytes });
    }
    geometry.forgetBefore(headBase);
    geometry.plan(steps);
  }
}
