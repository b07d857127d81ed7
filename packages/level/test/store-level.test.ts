import { createRandom } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { StoreLevel } from "../src/index.ts";

const SMALL = { path: "store", memoryBytes: 64 << 10, segmentBytes: 128 << 10 };

test("opening a Level database raises an old store to the newest format", async () => {
  const storage = new SimStorage({ random: createRandom(1) });
  await new InstantWorld(storage, { hooks: { newStoreFormat: 1 } }).run(async (environment) => {
    const level = new StoreLevel(environment, SMALL);
    await level.open();
    await level.close();

    await using store = await Store.open(environment, SMALL);
    expect(store.format).toBe(25);
  });
});
