/**
 * What crosses between the main thread and the compression thread. Bytes lie in slots of shared memory, one for each
 * question under way; its results replace its input. Answers come in the order of the questions.
 *
 * A new buffer for each question would make V8 collect the main thread's whole heap several times as often.
 */
import type { CompressionMethod } from "@kvs/env";

/** A question takes up to 2 ms, and a heartbeat of Raft may wait behind the last one. */
export const SLOTS = 8;
/** A piece of a frame, with room for what does not shrink. */
export const SLOT_BYTES: number = 64 << 10;

export interface Question {
  readonly slot: number;
  readonly lengths: readonly number[];
  readonly method: CompressionMethod;
}

/** The lengths of the results. */
export type Answer = readonly number[];

/** @returns The lengths of the arrays; none if they do not fit. */
export function writeSlot(
  memory: SharedArrayBuffer,
  slot: number,
  arrays: readonly Uint8Array[],
): number[] {
  const lengths = arrays.map(({ length }) => length);
  if (lengths.reduce((sum, length) => sum + length, 0) > SLOT_BYTES) return [];
  for (const [at, place] of readSlot(memory, slot, lengths).entries()) place.set(arrays[at]!);
  return lengths;
}

export function readSlot(
  memory: SharedArrayBuffer,
  slot: number,
  lengths: readonly number[],
): Uint8Array[] {
  let end = slot * SLOT_BYTES;
  return lengths.map((length) => new Uint8Array(memory, (end += length) - length, length));
}
