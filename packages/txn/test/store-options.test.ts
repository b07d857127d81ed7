import { expect, test } from "vitest";
import { cacheBytesOf } from "../src/store-options.ts";

const MIB = 1 << 20;

test("the page cache has all of a small memory, and leaves room for buffers in a large one", () => {
  const memories = [1, 16, 32, 128, 1024];

  const caches = memories.map((memory) => Math.round(cacheBytesOf(memory * MIB) / MIB));

  expect(caches).toEqual([1, 16, 28, 103, 963]);
});
