import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { type CompressibleRange, FrameCutter, FrameJoiner } from "../src/frame-pieces.ts";
import { type Compressors, createRandom } from "../src/index.ts";
import { LONG_FRAME_BYTES } from "../src/network.ts";
import { deflaters, handThread, isSame, noise } from "./hand-compressors.ts";

function cut(
  frame: Uint8Array,
  ranges: readonly CompressibleRange[],
  compressors: Compressors = deflaters(),
): Uint8Array[] {
  const cutter = new FrameCutter(frame, ranges);
  const pieces: Uint8Array[] = [];
  while (cutter.remainingBytes > 0) pieces.push(cutter.next(compressors, "fast"));
  return pieces;
}

function join(pieces: readonly Uint8Array[], compressors = deflaters()): Uint8Array | undefined {
  const joiner = new FrameJoiner(compressors, 1 << 20);
  return pieces.map((piece) => joiner.add(piece)).at(-1);
}

function cutWithThread(frame: Uint8Array, ranges: readonly CompressibleRange[]) {
  const compressors = { ...deflaters(), thread: handThread() };
  const cutter = new FrameCutter(frame, ranges);
  const pieces: Uint8Array[] = [];
  let questions = 0;
  const take = (): void => void pieces.push(cutter.next(compressors, "fast"));
  while (cutter.remainingBytes > 0) {
    if (cutter.prepare(compressors, "fast", take)) questions += Number(compressors.thread.answer());
    else take();
  }
  return { pieces, questions };
}

test("any frame comes back whole, and each compression lies within one range", () => {
  let questions = 0;
  for (const seed of seeds(30)) {
    const random = createRandom(seed);
    const frame = noise(62_000 + (random.nextUint32() % 130_000), seed);
    const ranges: CompressibleRange[] = [];
    for (let from = random.nextUint32() % 3; from < frame.length;) {
      const length = 1 + (random.nextUint32() % [1100, 3000, 90_000][seed % 3]!);
      const to = Math.min(frame.length, from + length);
      if (random.chance(0.7)) frame.fill(7, from, to);
      if (random.chance(0.8)) ranges.push([from, to]);
      from = to;
    }
    const strays: Uint8Array[] = [];
    const compressors = deflaters((plain) => {
      const [first, end] = [plain.byteOffset, plain.byteOffset + plain.length];
      if (!ranges.some(([from, to]) => from <= first && end <= to)) strays.push(plain);
    });

    const pieces = cut(frame, ranges, compressors);

    expect([isSame(join(pieces), frame), strays]).toEqual([true, []]);
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(LONG_FRAME_BYTES);
    const threaded = cutWithThread(frame, ranges);
    expect(isSame(Buffer.concat(threaded.pieces), Buffer.concat(pieces))).toBe(true);
    questions += threaded.questions;
  }
  expect(questions).toBeGreaterThan(30);
});

test("the length does not tell whether a guess in one range equals the secret in another", () => {
  const secret = noise(600, 1);
  const lengthWith = (guess: Uint8Array, ...ranges: CompressibleRange[]): number => {
    const frame = new Uint8Array(4000);
    frame.set(secret, 0);
    frame.set(guess, 2000);
    return cut(frame, ranges)[0]!.length;
  };
  const gain = (...ranges: CompressibleRange[]): number =>
    lengthWith(noise(600, 2), ...ranges) - lengthWith(secret, ...ranges);

  expect(gain([0, 4000])).toBeGreaterThan(500);
  // What is left is how well each guess shrinks by itself.
  expect(gain([0, 2000], [2000, 4000])).toBe(gain([2000, 4000]));
});

test("what is short, or does not shrink, is sent as it is, and is tried once at most", () => {
  let calls = 0;
  const compressors = deflaters(() => calls++);
  const [short, random] = [new Uint8Array(1023), noise(5000)];

  expect(cut(short, [[0, 1023]], compressors)[0]).toBe(short);
  expect(cut(random, [[0, 5000]], compressors)[0]).toBe(random);
  expect(cut(noise(200_000), [[0, 200_000]], compressors)).toHaveLength(4);
  expect(calls).toBe(2);
});

test("a piece that is cut short or has a flipped bit is refused", () => {
  const frame = new Uint8Array(3000).fill(7);
  const [piece] = cut(frame, [[0, 3000]]) as [Uint8Array];

  for (let at = 0; at < piece.length; at++) {
    expect(() => join([piece.subarray(0, at)])).toThrow("CODEC_COMPRESSED");
    for (let bit = 1; bit < 256; bit *= 2) {
      expect(() => join([piece.with(at, piece[at]! ^ bit)])).toThrow("CODEC_COMPRESSED");
    }
  }
});

test("pieces that are missing, doubled or of another frame are refused", () => {
  const [first, second, third] = cut(new Uint8Array(150_000), [[0, 150_000]]);
  const other = cut(new Uint8Array(150_001), [[0, 150_001]])[1];

  for (const pieces of [[second], [first, third], [first, first], [first, other]]) {
    expect(() => join(pieces as Uint8Array[])).toThrow("does not match the previous pieces");
  }
});

test("a frame beyond the limit, and a piece that asks for too much work, restore nothing", () => {
  let calls = 0;
  const counting = deflaters(() => calls++);
  const long = new FrameCutter(new Uint8Array(2 << 20), [[0, 2 << 20]]).next(deflaters(), "zstd");
  const withPart = (plainBytes: number): Uint8Array => {
    const packed = deflaters().fast.compress(new Uint8Array(plainBytes));
    const heads = [0xc1, 1, 0, 0, 0xc1, 0, 0, 1, 0, 0, 0, 0, 0];
    return Uint8Array.of(...heads, plainBytes, plainBytes >> 8, packed.length, 0, ...packed);
  };

  expect(() => join([long], counting)).toThrow("2097152 bytes exceeds the limit of 1048576");
  expect(() => join([withPart(1023)], counting)).toThrow("a part has an invalid length");
  expect(() => join([withPart(61_441)], counting)).toThrow("a part has an invalid length");
  expect(calls).toBe(0);
});

test("the example of docs/formats/compression.md is what is written", () => {
  const page = new URL("../../../docs/formats/compression.md", import.meta.url);
  const example = /```example\n([^`]+)```/.exec(readFileSync(page, "utf8"))![1]!;
  const fast = { ...deflaters().fast, compress: () => Uint8Array.of(0xaa, 0xbb, 0xcc) };
  const frame = new Uint8Array(2003);
  frame.set([0xdc, 0, 1]);

  const [piece] = cut(frame, [[3, 2003]], { fast, zstd: fast });

  expect(Buffer.from(piece!).toString("hex")).toBe(example.replaceAll(/\s/g, ""));
});
