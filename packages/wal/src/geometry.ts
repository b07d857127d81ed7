import { assert, requireInteger } from "@kvs/env/internal";
import { FRAGMENT_HEADER_BYTES, SEAL_BYTES } from "./record-format.ts";
import { SEGMENT_HEADER_BYTES } from "./segment-format.ts";

/**
 * A rest of a segment smaller than this takes no fragment: it is skipped. A sealed fragment with one
 * byte would fit; the same for unsealed ones, so that positions alone tell where a fragment begins.
 */
export const FRAGMENT_MIN_BYTES: number = FRAGMENT_HEADER_BYTES + SEAL_BYTES + 1;

/** From `base` on, segments have this length. */
export interface GeometryStep {
  readonly base: number;
  readonly segmentBytes: number;
}

/**
 * How positions fall into segments: the segment at base `b` covers [b, b + its length), so the
 * offset in its file is the position minus `b`. The length changes at steps, see segment-growth.ts.
 *
 * A position that ends a fragment belongs to the segment of the byte before it: a fragment that
 * fills its segment ends at the next one's base.
 */
export class Geometry {
  /** Ascending, and neighbours differ in their lengths. The first also holds for all positions before it. */
  #steps: GeometryStep[] = [];
  #smallestBytes: number;

  /** @param origin The base of any segment of this log. */
  constructor(origin: number, segmentBytes: number) {
    this.#smallestBytes = segmentBytes;
    this.#add({ base: origin, segmentBytes });
  }

  /** Replaces the lengths from the first of these steps on. Each step is at a base of the lengths before it. */
  plan(steps: readonly GeometryStep[]): void {
    const from = steps[0]?.base ?? Infinity;
    this.#steps = this.#steps.filter(({ base }, at) => at === 0 || base < from);
    for (const step of steps) {
      assert(this.isBase(step.base), "a length changes where a segment begins");
      if (step.segmentBytes !== this.#steps.at(-1)!.segmentBytes) this.#add(step);
    }
    this.#smallestBytes = Math.min(...this.#steps.map(({ segmentBytes }) => segmentBytes));
  }

  /** Forgets the steps that concern only segments before `base`. */
  forgetBefore(base: number): void {
    this.#steps = this.#steps.slice(this.#steps.indexOf(this.#stepAt(base)));
  }

  /** Where the segments begin that have the same length as the one with the byte at `position`. */
  stepBefore(position: number): number {
    return this.#stepAt(position).base;
  }

  /** Where they end; `Infinity` if no other length is planned. */
  stepAfter(position: number): number {
    return this.#steps[this.#steps.indexOf(this.#stepAt(position)) + 1]?.base ?? Infinity;
  }

  /** The length of the segment that holds the byte at `position`. */
  bytesAt(position: number): number {
    return this.#stepAt(position).segmentBytes;
  }

  /** The base of the segment that holds the byte at `position`. */
  baseOf(position: number): number {
    const { base, segmentBytes } = this.#stepAt(position);
    return base + Math.floor((position - base) / segmentBytes) * segmentBytes;
  }

  /** Where the segment that holds the byte at `position` ends, and the next one begins. */
  endOf(position: number): number {
    const { base, segmentBytes } = this.#stepAt(position);
    return base + (Math.floor((position - base) / segmentBytes) + 1) * segmentBytes;
  }

  /** The base of the segment that holds the byte before `lsn`. */
  baseBefore(lsn: number): number {
    return this.baseOf(lsn - 1);
  }

  /** Where the segment that holds the byte before `lsn` ends. */
  endAfter(lsn: number): number {
    return this.endOf(lsn - 1);
  }

  /** Where the fragment that follows one ending at `lsn` begins. */
  startAfter(lsn: number): number {
    const end = this.endAfter(lsn);
    if (end - lsn < FRAGMENT_MIN_BYTES) return end + SEGMENT_HEADER_BYTES;
    return Math.max(lsn, this.baseBefore(lsn) + SEGMENT_HEADER_BYTES);
  }

  /** Where a record of `length` bytes ends that follows one ending at `lsn`; not compressed. */
  recordEnd(lsn: number, length: number, sealBytes: number): number {
    const headerBytes = FRAGMENT_HEADER_BYTES + sealBytes;
    let end = lsn;
    let left = length;
    do {
      const start = this.startAfter(end);
      const rest = this.endOf(start) - start - headerBytes;
      const count = Math.min(left, rest);
      end = start + headerBytes + count;
      left -= count;
    } while (left > 0);
    return end;
  }

  /** Whether a fragment at `start` is the first of its segment. */
  isFirstInSegment(start: number): boolean {
    return start - this.baseOf(start) === SEGMENT_HEADER_BYTES;
  }

  /** Bytes of log that a record of `length` takes at most, all headers and skipped rests included. */
  bytesFor(length: number, sealBytes: number): number {
    const headers = FRAGMENT_HEADER_BYTES + sealBytes;
    const perSegment = this.#smallestBytes - SEGMENT_HEADER_BYTES - headers;
    const segments = Math.ceil(length / perSegment) + 1;
    return length + headers + segments * (SEGMENT_HEADER_BYTES + headers + FRAGMENT_MIN_BYTES);
  }

  /** Whether `base` is a place where a segment of this log may begin. */
  isBase(base: number): boolean {
    return this.baseOf(base) === base;
  }

  #stepAt(position: number): GeometryStep {
    const steps = this.#steps;
    let at = 0;
    while (at + 1 < steps.length && steps[at + 1]!.base <= position) at++;
    return steps[at]!;
  }

  #add(step: GeometryStep): void {
    const isLongEnough = step.segmentBytes > SEGMENT_HEADER_BYTES + FRAGMENT_MIN_BYTES;
    assert(isLongEnough, "a segment holds a fragment");
    this.#steps.push(step);
  }
}

declare const lsnBrand: unique symbol;

/**
 * A position in the log: the number of bytes before it since the log began, including segment
 * headers. The LSN *of a record* is the position just past its last byte, so a record is durable
 * once the log is durable up to its LSN.
 *
 * An LSN is a safe integer. A log that is written continuously at 1 GB per second reaches 2^53
 * after about a hundred days.
 */
export type Lsn = number & { readonly [lsnBrand]: true };

/**
 * Converts a number to the type `Lsn`. Internal: you do not need it, because every method of `Wal`
 * accepts plain numbers.
 */
export function toLsn(value: number): Lsn {
  requireInteger("value", value, 0);
  return value as Lsn;
}
