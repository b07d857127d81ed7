import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { ByteSlabs } from "../src/index.ts";

test("pieces of every length are zero, and no two share a byte", () => {
  const slabs = new ByteSlabs();
  const lengths = [0, 1, 64, 65, 100, 2048, 2049, 9000, ...Array.from({ length: 200 }, () => 200)];

  const pieces = lengths.map((length) => {
    const piece = slabs.take(length);
    expect(piece).toEqual(new Uint8Array(length));
    return piece.fill(0xff);
  });

  pieces.forEach((piece, at) => piece.fill(at));
  pieces.forEach((piece, at) => expect(piece.every((byte) => byte === at % 256)).toBe(true));
  expect(pieces.map(({ length }) => length)).toEqual(lengths);
});

test("pieces of middling length lie side by side", () => {
  const slabs = new ByteSlabs();

  const [one, other] = [slabs.take(100), slabs.take(100)];

  expect(other.buffer).toBe(one.buffer);
  expect(slabs.take(3000).buffer).not.toBe(one.buffer);
});

test("copies of every length are right, and stay so while others are made", () => {
  const random = createRandom(1);
  const source = Uint8Array.from({ length: 4096 }, () => random.below(256));
  const slabs = new ByteSlabs();
  const made: { from: number; to: number; copy: Uint8Array }[] = [];
  for (let count = 0; count < 2000; count++) {
    const from = random.below(2048);
    const to = from + random.below(random.chance(0.1) ? 2048 : 200);
    made.push({ from, to, copy: slabs.copy(source, from, to) });
  }

  for (const { from, to, copy } of made) expect(copy).toEqual(source.slice(from, to));
});

test("a copy is the caller's own: writing to it changes neither the source nor another copy", () => {
  const source = new Uint8Array(300).fill(1);
  const slabs = new ByteSlabs();
  const copies = [0, 65, 100, 101, 300].map((length) => slabs.copy(source, 0, length));

  for (const copy of copies.toReversed()) copy.fill(copy.length);

  expect(source).toEqual(new Uint8Array(300).fill(1));
  for (const copy of copies) expect(new Set(copy).size).toBeLessThanOrEqual(1);
});

test("a copy that is kept keeps at most 8 KiB, and a long one only itself", () => {
  const source = new Uint8Array(100_000);
  const slabs = new ByteSlabs();

  expect(slabs.copy(source, 0, 100).buffer.byteLength).toBe(8192);
  expect(slabs.copy(source, 0, 2049).buffer.byteLength).toBe(2049);
  expect(slabs.copy(source, 0, 100_000).buffer.byteLength).toBe(100_000);
});
