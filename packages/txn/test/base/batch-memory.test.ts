import { ByteSlabs, ByteWriter } from "@kvs/codec";
import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { BatchMemory, encodeBatch } from "../../src/base/batch-format.ts";
import { bytes, newStorage, put, withStore } from "../fixture.ts";

test("copies that are out at the same time share nothing", () => {
  const random = createRandom(1);
  const memory = new BatchMemory(new ByteSlabs());
  const out: { copy: Uint8Array; expected: Uint8Array }[] = [];

  for (let step = 0; step < 500; step++) {
    const source = random.fill(new Uint8Array(4096 + random.below(40_000)));
    const copy = memory.copy(source, source.length);
    out.push({ copy, expected: source });
    if (out.length < 20) continue;
    const [done] = out.splice(random.below(out.length), 1);
    expect(Buffer.compare(done!.copy, done!.expected)).toBe(0);
    memory.giveBack(done!.copy);
  }
});

test("memory is used again, but not that of short and huge batches", () => {
  const memory = new BatchMemory(new ByteSlabs());
  const first = memory.copy(new Uint8Array(20_000), 17_000);
  memory.giveBack(first);

  expect(memory.copy(new Uint8Array(20_000), 18_000).buffer).toBe(first.buffer);
  for (const length of [4095, 1 << 20]) {
    const other = memory.copy(new Uint8Array(1 << 20), length);
    memory.giveBack(other);
    expect(memory.copy(new Uint8Array(1 << 20), length).buffer).not.toBe(other.buffer);
  }
});

/** Puts long values at the same time, and counts those that are not what was put. */
function countMixedUp(): Promise<number> {
  return withStore(newStorage(), async (store) => {
    const value = (at: number): string => String.fromCharCode(97 + at).repeat(9000);
    const numbers = Array.from({ length: 20 }, (_, at) => at);
    const key = (at: number): string => `key ${at + 10}`;
    await Promise.all(numbers.map((at) => store.batch([put(key(at), value(at))])));
    let mixedUp = 0;
    for (const at of numbers) {
      const found = await store.get(bytes(key(at)));
      if (found === undefined || Buffer.compare(found, bytes(value(at))) !== 0) mixedUp++;
    }
    return mixedUp;
  });
}

test("long values that are put at the same time are not mixed up", async () => {
  expect(await countMixedUp()).toBe(0);
});

test.each([4095, 4096, 16_384, (128 << 10) - 1, 128 << 10, 1 << 20])(
  "a lone value of %i bytes is encoded as in any batch",
  (length) => {
    const value = createRandom(1).fill(new Uint8Array(length));
    const mutations = [{ type: "put", tree: 300, key: bytes("key"), value }] as const;
    const expected = new ByteWriter();
    encodeBatch(expected, mutations);
    const memory = new BatchMemory(new ByteSlabs());

    const batch = memory.encode(new ByteWriter(), mutations);

    expect(Buffer.compare(batch, expected.view())).toBe(0);
    memory.giveBack(batch);
  },
);
