import { type Clock, createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { MemoryObjectStore, type ObjectStoreFaults } from "../src/testing/index.ts";
import { objectStoreCases } from "./object-store-cases.ts";
import { readObject } from "./read-object.ts";

const BYTES = Uint8Array.of(1, 2, 3);

/** A store whose timers run when the test calls them. */
function storeWith(faults: ObjectStoreFaults, seed = 1) {
  const timers: (() => void)[] = [];
  const clock: Clock = {
    monotonicMs: () => 0,
    wallMs: () => 0,
    defer: (action) => void timers.push(action),
    schedule(_delayMs, action) {
      timers.push(action);
      return { cancel() {} };
    },
  };
  const store = new MemoryObjectStore({ clock, random: createRandom(seed) });
  store.faults = faults;
  return { store, timers };
}

objectStoreCases(() => storeWith({}).store);

test.each([
  [{ isDown: true }, "TARGET_UNREACHABLE", "none", false],
  [{ isRefusing: true }, "TARGET_DENIED", "none", false],
  [{ capacityBytes: 2 }, "TARGET_FULL", "none", false],
  [{ lostRequests: 1 }, "TARGET_UNREACHABLE", "unknown", false],
  [{ lostAnswers: 1 }, "TARGET_UNREACHABLE", "unknown", true],
])("with %j a create fails with %s and the outcome %s", async (faults, code, outcome, isStored) => {
  const { store } = storeWith(faults);

  await expect(store.create("a", BYTES)).rejects.toMatchObject({ code, outcome, retryable: true });

  expect(store.objects.has("a")).toBe(isStored);
});

test.each([{ lateRequests: 1 }, { delayMs: 10 }])(
  "with %j a create takes effect later",
  async (faults) => {
    const { store, timers } = storeWith(faults);

    void store.create("a", BYTES).catch(() => {});
    await expect.poll(() => timers.length).toBe(1);
    expect(store.objects.has("a")).toBe(false);
    timers[0]!();

    await expect.poll(() => store.objects.get("a")).toEqual(BYTES);
  },
);

test("a damaged read leaves the object intact, and `damage` does not", async () => {
  const { store } = storeWith({ damagedReads: 1 });
  for (const name of ["read", "flipped", "cut"]) await store.create(name, BYTES);

  store.damage("flipped");
  store.damage("cut", "truncate");

  expect(await readObject(store, "read")).not.toEqual(BYTES);
  expect(store.objects.get("read")).toEqual(BYTES);
  expect(store.objects.get("flipped")).not.toEqual(BYTES);
  expect(store.objects.get("cut")!.length).toBeLessThan(BYTES.length);
});

test("the same seed gives the same faults", async () => {
  async function survivors(seed: number): Promise<string[]> {
    const { store } = storeWith({ lostRequests: 0.5 }, seed);
    await Promise.allSettled(Array.from({ length: 40 }, (_, at) => store.create(`${at}`, BYTES)));
    return [...store.objects.keys()];
  }

  expect(await survivors(7)).toEqual(await survivors(7));
  expect(await survivors(7)).not.toEqual(await survivors(8));
});
