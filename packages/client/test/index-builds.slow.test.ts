/** Index builds in a cluster. */
import { checkIndexes } from "@kvs/query/engine/internal";
import { expect, test } from "vitest";
import { codeOf } from "./access/access-world.ts";
import { withReplicas } from "./replicated-world.ts";

/** Enough for two batches of entries. */
const COUNT = 4100;

test.each([
  ["no duplicate", COUNT, "ok"],
  ["a duplicate in the second batch", COUNT - 1, "DUPLICATE_KEY"],
])("a new leader finishes a unique build that has %s", (_, lastKey, outcome) =>
  withReplicas({}, async (world) => {
    const name = await world.leader();
    const things = (await world.connect()).collection("things");
    const keys = [...Array.from({ length: COUNT }, (__, n) => n), lastKey];
    await things.insertMany(keys.map((n) => ({ n })));
    const firstBatch = Promise.withResolvers<void>();
    world.node(name).store.onBatch((batch) => {
      if (batch !== undefined && batch.length > 10 * COUNT) firstBatch.resolve();
    });
    const building = codeOf(things.createIndex("n", { unique: true }));

    await firstBatch.promise;
    world.kill(name);

    expect(await building).toBe(outcome);
    expect(await checkIndexes(world.node(await world.leader()).store)).toEqual([]);
  }),
);
