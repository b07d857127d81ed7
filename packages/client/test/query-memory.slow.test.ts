import { MemoryBudget } from "@kvs/env";
import { expect, test } from "vitest";
import { failureOf, withServer } from "./world.ts";

const MB = 1 << 20;
const server = { callerLimits: { queryMemoryBytes: MB } };
/** Four megabytes. */
const DOCUMENTS = Array.from({ length: 80 }, (_, at) => ({
  _id: at,
  rank: (at * 7) % 80,
  text: String(at).padEnd(50_000),
}));

test("a sort and a distinct stay within the memory of a query, and give all", async () => {
  const budget = new MemoryBudget(256 * MB);
  await withServer({ server, budget, isOnDisk: true }, async (world) => {
    const notes = (await world.connect()).collection("notes");
    await notes.insertMany(DOCUMENTS);
    let mostBytes = 0;
    const tryTake = budget.tryTake.bind(budget);
    budget.tryTake = (bytes) => {
      if (bytes % MB === 0) mostBytes += bytes; // sorts grow by whole megabytes, beyond their first
      return tryTake(bytes);
    };

    const sorted = await notes.find({ sort: { rank: 1 } }).toArray();
    const texts = await notes.distinct("text");

    expect(sorted).toMatchObject(DOCUMENTS.map((_, rank) => ({ rank })));
    expect(texts).toHaveLength(80);
    expect(mostBytes).toBe(0);
  });
});

test("a write by a filter beyond it changes nothing, and gets through in parts", async () => {
  await withServer({ server }, async (world) => {
    const notes = (await world.connect()).collection("notes");
    await notes.insertMany(DOCUMENTS.slice(0, 40));
    const update = { $set: { isSeen: true } };

    const error = await failureOf(notes.updateMany({}, update));
    const changed = await notes.countDocuments({ isSeen: true });
    const inParts = await notes.updateMany({}, update, { atomic: false });

    expect(error).toMatchObject({
      code: "TXN_TOO_LARGE",
      outcome: "none",
      details: { memoryBytes: MB },
    });
    expect([changed, inParts.modifiedCount]).toEqual([0, 40]);
  });
});

test("a filter that would decode more of one document is refused", async () => {
  await withServer({ server }, async (world) => {
    const notes = (await world.connect()).collection("notes");
    await notes.insert({ list: Array.from({ length: 100_000 }, () => ({})) });

    const error = await failureOf(notes.countDocuments({ list: [1] }));

    expect(error).toMatchObject({ code: "MEMORY_LIMIT", details: { limitBytes: MB } });
  });
});

test("a request that waits for memory at a server's first sweep is not taken for stuck", async () => {
  const budget = new MemoryBudget(4 * MB);
  await withServer({ budget }, async ({ connect, sleep }) => {
    const database = await connect();
    budget.charge(2 * MB);

    const written = database.kv.put("a", "a".repeat(500_000));
    await sleep(1000);

    expect(budget.waitingCount).toBe(1);
    await written;
  });
});
