import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { snappy } from "../../src/wire/snappy.ts";

const method = snappy({ wait: () => undefined });
const decompress = (packed: Uint8Array, length: number) => method.decompress(packed, length);
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
/** A short literal, a copy of each kind, the first overlapping itself, and a literal with a length of its own. */
const STREAM = Uint8Array.from(
  Buffer.from("0e 046162 0902 0a0300 070b000000 f0007a".replaceAll(" ", ""), "hex"),
);

test("every kind of element is understood", async () => {
  expect(text(await decompress(STREAM, 14))).toBe("ababababbababz");
});

test.each([0, 3, 61, 70_000, 200_000])("%i bytes come back as they were", async (length) => {
  const noise = createRandom(length).fill(new Uint8Array(length));
  const words = noise.map((byte, at) => (at % 50 === 0 ? byte : at % 7));

  const packed = await Promise.all([noise, words].map((each) => method.compress(each)));
  const plain = await Promise.all(packed.map((each) => decompress(each, length)));

  expect(plain.map(text)).toEqual([noise, words].map(text));
  expect(packed[1]!.length).toBeLessThan(30 + length / 3);
});

test("a stream that is cut short, too long or points before its start is refused", async () => {
  const cut = Array.from(STREAM, (_byte, length) => STREAM.subarray(0, length));
  const broken = [...cut, Uint8Array.of(...STREAM, 0, 1), STREAM.with(5, 3), STREAM.with(5, 0)];

  for (const stream of broken) await expect(decompress(stream, 14)).rejects.toThrow(/damaged/);
  await expect(decompress(STREAM.with(0, 13), 13)).rejects.toThrow(/damaged/);
  await expect(decompress(STREAM, 15)).rejects.toThrow(/damaged/);
});

test("a long stream takes turns in both directions", async () => {
  let waits = 0;
  const counted = snappy({ wait: () => void waits++ });

  await counted.decompress(await counted.compress(new Uint8Array(1 << 20)), 1 << 20);

  expect(waits).toBeGreaterThanOrEqual(28);
});
