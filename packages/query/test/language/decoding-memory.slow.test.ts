import { type Environment, MemoryBudget } from "@kvs/env";
import { hostedExecutor } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { DecodingMemory } from "../../src/language/decoding-memory.ts";
import { openDatabase } from "../../src/index.ts";
import { SMALL, newStorage, withDatabase } from "../fixture.ts";

const MIB: number = 1 << 20;

test("large values are decoded one at a time, and count until that ends", async () => {
  const memory = new MemoryBudget(8 * MIB);
  const decoding = new DecodingMemory(memory);
  const used = (): Promise<number> => Promise.resolve().then(() => memory.usedBytes / MIB);

  const seen = await Promise.all([decoding.run(4 * MIB, used), decoding.run(3 * MIB, used)]);
  await expect(decoding.run(2 * MIB, () => Promise.reject(new Error("no")))).rejects.toThrow("no");

  expect(seen).toEqual([4, 3]);
  expect(memory.usedBytes).toBe(0);
});

test("a query is refused only if what it has to decode is too large", () =>
  withDatabase(newStorage(), async (_, { environment }) => {
    const bounded = Object.create(environment, {
      memory: { value: new MemoryBudget(4 * MIB) },
    }) as Environment;
    const database = await openDatabase(bounded, "bounded", SMALL);
    const things = database.collection("things");
    const list = Array.from({ length: 33_000 }, () => ({}));
    const within = { list: list.slice(0, 20_000) };
    await things.insertMany([3, 1, 4, 2].map((n) => ({ n, list, within })));
    const query = { projection: { "list.a": 1 } } as const;
    const projected = await hostedExecutor(database).execute(
      { type: "find", collection: "things", query },
      {},
    );

    const refusal = { code: "MEMORY_LIMIT", retryable: false };
    expect(await things.count({ "list.a": 1 })).toBe(0);
    await expect(things.count({ list: [1] })).rejects.toMatchObject(refusal);
    expect((await projected.next(4, MIB)).items).toHaveLength(4);
    await projected.close();
    // A sort holds its keys as bytes, so it decodes only one of them at a time.
    expect(await things.find({ sort: { within: 1 } }).toArray()).toHaveLength(4);
    expect(await things.find({ sort: { n: 1 }, limit: 1 }).toArray()).toMatchObject([{ n: 1 }]);
  }));

test("the owners that wait to decode take turns", async () => {
  const decoding = new DecodingMemory(new MemoryBudget(8 * MIB));
  const order: string[] = [];
  const decode = (shareOwner: string): Promise<unknown> => {
    const quota = { shareOwner, hasSpare: () => true, require: () => {}, add: () => {} };
    return decoding.within(Infinity, quota).run(2 * MIB, async () => order.push(shareOwner));
  };

  await Promise.all(["loud", "loud", "loud", "loud", "quiet"].map(decode));

  expect(order).toEqual(["loud", "loud", "quiet", "loud", "loud"]);
});
