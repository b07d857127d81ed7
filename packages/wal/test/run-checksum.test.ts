import { wordsOf } from "@kvs/codec/internal";
import { expect, test } from "vitest";

import { FRAGMENT_HEADER_BYTES } from "../src/record-format.ts";
import { RUN_BYTES_MAX, RunChecksum } from "../src/run-checksum.ts";
import { SEGMENT_HEADER_BYTES as FROM } from "../src/segment-format.ts";
import { payloadOf } from "./fixture.ts";
import { MemoryLog } from "./memory-log.ts";

function segmentWith(lengths: readonly number[]): { bytes: Uint8Array; to: number; seed: number } {
  const log = new MemoryLog({ segmentBytes: 64 << 10 });
  for (const [at, length] of lengths.entries())
    log.buffer.append(1, payloadOf(at, length), 0, length);
  log.flush();
  return { bytes: log.segments.get(0)!, to: log.buffer.lsn, seed: log.identity.seed };
}

test("a run is sound as it was written, and not with any one bit flipped", () => {
  const { bytes, to, seed } = segmentWith([0, 3, 50, 1]);
  const view = wordsOf(bytes);
  const runs = new RunChecksum(seed);
  const isAccepted = (): boolean =>
    RunChecksum.endOf(view, FROM, to) === to && runs.isSound(bytes, view, FROM, to);

  const missed: number[] = [];
  for (let bit = 8 * FROM; bit < 8 * to; bit++) {
    bytes[bit >>> 3]! ^= 1 << (bit & 7);
    if (isAccepted()) missed.push(bit);
    bytes[bit >>> 3]! ^= 1 << (bit & 7);
  }

  expect(isAccepted()).toBe(true);
  expect(missed).toEqual([]);
});

test("a long run is sound only with the seed of its log", () => {
  const { bytes, to, seed } = segmentWith(Array.from({ length: 100 }, () => 140));

  expect(new RunChecksum(seed).isSound(bytes, wordsOf(bytes), FROM, to)).toBe(true);
  expect(new RunChecksum(seed ^ 1).isSound(bytes, wordsOf(bytes), FROM, to)).toBe(false);
});

test("a run ends before a fragment that would make it too long", () => {
  const longest = RUN_BYTES_MAX - FRAGMENT_HEADER_BYTES;
  const fitting = segmentWith([longest]);
  const tooLong = segmentWith([longest + 1]);

  expect(RunChecksum.endOf(wordsOf(fitting.bytes), FROM, fitting.to)).toBe(fitting.to);
  expect(RunChecksum.endOf(wordsOf(tooLong.bytes), FROM, tooLong.to)).toBe(FROM);
});
