import { expect, test } from "vitest";
import { BufferPool } from "../src/buffer-pool.ts";

test("BufferPool lends a buffer again only after it was given back", () => {
  const pool = new BufferPool();
  const first = pool.take(5000);
  const second = pool.take(5000);

  pool.giveBack(first);

  expect(second).not.toBe(first);
  expect(pool.take(8193).length).toBe(16_384);
  expect(pool.take(8192)).toBe(first);
  expect(pool.take(8192)).not.toBe(first);
});

test("BufferPool keeps a sixteenth of the request memory, and no buffer above 2 MiB", () => {
  const pool = new BufferPool(64 << 20);
  const buffers = [(2 << 20) + 1, 2 << 20, 2 << 20, 1].map((bytes) => pool.take(bytes));

  for (const buffer of buffers) pool.giveBack(buffer);

  expect(pool.idleBytes).toBe(4 << 20);
});

test("BufferPool fails an assertion if a buffer is given back twice", () => {
  const pool = new BufferPool();
  const buffer = pool.take(1);
  pool.giveBack(buffer);

  expect(() => pool.giveBack(buffer)).toThrow("a buffer is given back once");
});
