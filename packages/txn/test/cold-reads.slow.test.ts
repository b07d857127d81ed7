import { type Environment, TurnBudget, createRandom } from "@kvs/env";
import { type DiskCall } from "@kvs/sim";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { type Mutation, type Store } from "../src/index.ts";
import { bytes, contentOf, newStorage, put, text, withStore } from "./fixture.ts";

const ROOMY = { memoryBytes: 16 << 20, segmentBytes: 1 << 20 };

/** Writes rows, opens the store again, and returns the reads of the disk that the body causes. */
async function readsOf(
  rows: readonly Mutation[],
  inMemory: number,
  body: (store: Store, environment: Environment) => Promise<void>,
): Promise<string[]> {
  const storage = newStorage();
  await withStore(storage, (store) => store.batch(rows).then(() => store.close()), {
    store: ROOMY,
  });
  const reads: string[] = [];
  const onCall = ({ operation }: DiskCall): undefined => {
    if (operation.startsWith("readAt")) reads.push(operation);
  };
  const counted = async (store: Store, environment: Environment): Promise<string[]> => {
    const before = reads.length;
    await body(store, environment);
    return reads.slice(before);
  };
  return withStore(storage, counted, {
    store: ROOMY,
    world: { disk: { onCall, plan: { inMemory } } },
  });
}

const READERS: Readonly<Record<string, (store: Store) => Promise<string | undefined>>> = {
  get: async (store) => text((await store.get(bytes("long")))!),
  getSync: async (store) => text(store.getSync(bytes("long"))!),
  scan: async (store) => (await contentOf(store))["long"],
};

test.each(Object.keys(READERS))("%s reads a long value in few calls", async (name) => {
  for (const seed of seeds(4)) {
    const random = createRandom(seed);
    const length = 80_000 + random.below(100_000);
    const value = text(Uint8Array.from({ length }, () => random.below(256)));

    const reads = await readsOf([put("long", value)], seed % 2, async (store) => {
      expect(await READERS[name]!(store)).toBe(value);
    });

    expect(reads.length, `seed ${seed}`).toBeLessThanOrEqual(4);
  }
});

test("a scan in a turn without time waits for the next, and hands no page to a thread", async () => {
  const rows = Array.from({ length: 60 }, (_, at) => put(`key ${at}`, "v".repeat(1000)));

  const reads = await readsOf(rows, 1, async (store, { clock }) => {
    clock.defer(TurnBudget.of(clock).pause());
    expect(Object.keys(await contentOf(store))).toHaveLength(60);
  });

  expect(new Set(reads)).toEqual(new Set(["readAtSync"]));
});

test("a scan reads long values into the memory that its caller gives, while there is some", () =>
  withStore(newStorage(), async (store) => {
    const values = ["a", "b"].map((letter) => letter.repeat(9000));
    await store.batch(values.map((value) => put(value[0]!, value)));
    const room = new Uint8Array(9000).fill(1);
    const rooms = [room];

    const content = await contentOf(store, { roomFor: () => rooms.pop() });

    expect(Object.values(content)).toEqual(values);
    expect(text(room)).toBe(values[0]);
  }));

test("a scan that holds locks does not wait for a turn, and has a thread read its page", async () => {
  const rows = Array.from({ length: 60 }, (_, at) => put(`key ${at}`, "v".repeat(1000)));

  const reads = await readsOf(rows, 1, async (store, { clock }) => {
    clock.defer(TurnBudget.of(clock).pause());
    expect(Object.keys(await contentOf(store, { holdsLocks: true }))).toHaveLength(60);
  });

  expect(reads).toContain("readAt");
});

test("a scan that finds nothing in cached pages fails when its store closes", () =>
  withStore(
    newStorage(),
    async (store) => {
      await store.batch(Array.from({ length: 400 }, (_, at) => put(`key ${at}`, "v".repeat(900))));
      let closing: Promise<void> | undefined;
      const keeps = (): boolean => {
        closing ??= Promise.resolve().then(() => store.close());
        return false;
      };

      await expect(contentOf(store, { keeps })).rejects.toMatchObject({ code: "TXN_CLOSED" });
      await closing;
    },
    { store: ROOMY },
  ));
