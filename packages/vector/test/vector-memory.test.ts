import { expect, test } from "vitest";
import { VectorMemory } from "../src/index.ts";

test("four bodies at once get scratch memory of their own, and a fifth gets none", async () => {
  const memory = new VectorMemory();

  const lent = [1, 2, 3, 4, 5].map((number) =>
    memory.withScratch(async (take) => {
      const pieces = [take(10)?.fill(number), take(1 << 20), take(10)?.fill(10 * number)];
      await Promise.resolve();
      return pieces.map((piece) => piece?.[9]).join();
    }),
  );

  expect(await Promise.all(lent)).toEqual(["1,,10", "2,,20", "3,,30", "4,,40", ",,"]);
});

test("scratch memory is used again, also after a body has failed", async () => {
  const memory = new VectorMemory();
  const first = await memory.withScratch(async (take) => take(1)!.buffer);

  await expect(memory.withScratch(() => Promise.reject(new Error("lost")))).rejects.toThrow("lost");

  expect(await memory.withScratch(async (take) => take(1)!.buffer === first)).toBe(true);
});
