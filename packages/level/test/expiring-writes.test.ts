import { type Environment, createRandom, sleep } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { Keyv } from "keyv";
import { Keyv as Keyv5 } from "keyv-5";
import { expect, test } from "vitest";
import { KeyvStore, StoreLevel } from "../src/index.ts";

const STORE = { path: "store", memoryBytes: 1 << 20, segmentBytes: 1 << 18 };

function inWorld(body: (environment: Environment) => Promise<void>): Promise<void> {
  const storage = new SimStorage({ random: createRandom(1) });
  return new InstantWorld(storage, { answers: "in-turn" }).run(body);
}

test.each([
  ["6", Keyv],
  ["5", Keyv5 as unknown as typeof Keyv],
])(
  "values of Keyv %s that have expired leave the store, though nobody reads them",
  async (_version, Cache) => {
    await inWorld(async (environment) => {
      const level = new StoreLevel(environment, STORE);
      await level.open();
      const cache = new Cache({ store: new KeyvStore(level), namespace: "n" });
      await cache.setMany(
        Array.from({ length: 300 }, (_, at) => ({ key: `${at}`, value: at, ttl: 60_000 })),
      );
      await cache.set("one", 1, 60_000);
      await cache.set("later", 1, 600_000);
      await cache.set("kept", 1);

      await sleep(environment.clock, 50_000);
      expect(await level.keys().all()).toHaveLength(303);
      await sleep(environment.clock, 15_000);

      expect((await level.keys().all()).map((key) => key.replace(/^n:+/, ""))).toEqual([
        "kept",
        "later",
      ]);
      await level.close();
    });
  },
);

test("a value expires also if the database was closed meanwhile", async () => {
  await inWorld(async (environment) => {
    const level = new StoreLevel(environment, STORE);
    await level.open();
    await Promise.all([new KeyvStore(level).set("a", 1, 5000), level.close()]);
    await level.open();
    expect(await level.keys().all()).toEqual(["a"]);

    await sleep(environment.clock, 8000);

    expect(await level.keys().all()).toEqual([]);
    await level.close();
  });
});

test("a write at any moment around the expiry of the value before it stays", async () => {
  await inWorld(async (environment) => {
    const { clock } = environment;
    const level = new StoreLevel(environment, STORE);
    await level.open();
    const store = new KeyvStore(level);
    const keys = Array.from({ length: 200 }, (_, at) => `key ${at}`);
    const first = store.setMany(keys.map((key) => ({ key, value: "old", ttl: 500 })));
    await Promise.all([first, store.set(keys[0]!, "new")]);
    await store.setMany([
      { key: "twice", value: "old", ttl: 500 },
      { key: "twice", value: "new" },
    ]);

    await sleep(clock, 1000);
    const writes: Promise<unknown>[] = [];
    for (const key of keys.slice(1)) {
      writes.push(store.set(key, "new"));
      await Promise.resolve();
      await Promise.resolve();
    }
    await Promise.all(writes);
    await sleep(clock, 3000);

    expect(await store.getMany([...keys, "twice"])).toEqual(
      Array.from({ length: 201 }, () => "new"),
    );
    await level.close();
  });
});
