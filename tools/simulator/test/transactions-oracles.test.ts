import { createRandom } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { StoreWitness } from "../src/scenarios/transactions/store-witness.ts";
import { toBytes } from "../src/scenarios/transactions/tagged-value.ts";
import { isSurvivorsEnd } from "../src/scenarios/transactions/workloads/deadlock-circles.ts";

/** Two commits lose their answers. The first writes "1:" to some keys; the store has only the second's write of "x". */
function violationsOf(firstKeys: readonly string[], secondSaw: string): Promise<string[]> {
  let count = 0;
  const witness = new StoreWitness("a", { now: () => ++count, next: () => ++count });
  const [first, second] = [witness.begin("serializable"), witness.begin("serializable")];
  for (const key of firstKeys) first.writes.set(key, "1:");
  second.reads.push({ key: "x", text: secondSaw, timestamp: undefined, isLocked: true });
  second.writes.set("x", "2:");
  witness.leaveUnknown(first);
  witness.leaveUnknown(second);
  return new InstantWorld(new SimStorage({ random: createRandom(1) })).run(async (environment) => {
    const options = { path: "a", memoryBytes: 32_768, segmentBytes: 16_384 };
    const store = await Store.open(environment, options);
    await store.batch([{ type: "put", key: toBytes("x"), value: toBytes("2:") }]);
    await witness.audit(store);
    await store.close();
    return witness.whiteBox.violations();
  });
}

test("a commit without an answer may have read another one that it overwrote", async () => {
  expect(await violationsOf(["x"], "1:")).toEqual([]);
});

test("a read of a commit that is partly lost, or of a value that nobody wrote, is a violation", async () => {
  const wrong = [expect.stringContaining("wrong-value")];
  expect(await violationsOf(["x", "y"], "1:")).toEqual(wrong);
  expect(await violationsOf(["x"], "3:")).toEqual(wrong);
});

test("the survivors of a deadlock commit, unless the disk fails", () => {
  const ends = ["committed", "DISK_FULL", "TXN_POISONED", "TXN_DEADLOCK", "TXN_LOCK_TIMEOUT"];
  expect(ends.filter((end) => !isSurvivorsEnd(end))).toEqual(["TXN_DEADLOCK", "TXN_LOCK_TIMEOUT"]);
});
