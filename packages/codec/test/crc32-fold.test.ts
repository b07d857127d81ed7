import { crc32 as zlibCrc32 } from "node:zlib";
import { createRandom } from "@kvs/env";
import { afterEach, expect, test, vi } from "vitest";
import { Crc32Folder, FOLDED_BYTES_MAX, FOLDED_BYTES_MIN, TAIL_SEED } from "../src/crc32-fold.ts";
import { crc32 } from "../src/crc32.ts";

const random = createRandom(1);
const noise = random.fill(new Uint8Array(1 << 20));

afterEach(() => void vi.unstubAllGlobals());

test("a message of each length folds into a tail with its checksum, whatever was folded before", () => {
  const folder = Crc32Folder.create()!;
  const wrong: number[] = [];

  for (let length = FOLDED_BYTES_MAX; length >= FOLDED_BYTES_MIN; length--) {
    const from = random.below(1000);
    const message = noise.subarray(from, from + length);
    const seed = random.nextUint32();
    const tail = folder.fold(message, seed);
    if (tail.length > 315 || zlibCrc32(tail, TAIL_SEED) !== zlibCrc32(message, seed))
      wrong.push(length);
  }

  expect(wrong).toEqual([]);
});

test("checksums are those of zlib around each length at which the method changes", () => {
  const edges = [0, 1, 2, 40].flatMap((pieces) => [
    pieces * FOLDED_BYTES_MAX + FOLDED_BYTES_MIN,
    (pieces + 1) * FOLDED_BYTES_MAX,
  ]);
  for (const length of edges.flatMap((edge) => [edge - 1, edge, edge + 1])) {
    for (const bytes of [noise.subarray(1, 1 + length), new Uint8Array(length)]) {
      for (const seed of [0, 0x8000_0001, 0xffff_ffff]) {
        expect(crc32(bytes, seed), `${length} bytes`).toBe(zlibCrc32(bytes, seed));
      }
    }
  }
});

test("a process without WebAssembly computes the same checksums", async () => {
  vi.resetModules();
  const fresh = await import("../src/crc32.ts");
  vi.stubGlobal("WebAssembly", undefined);

  expect(Crc32Folder.create()).toBeUndefined();
  expect(fresh.crc32(noise, 7)).toBe(zlibCrc32(noise, 7));
});
