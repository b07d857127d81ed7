import { createRandom, type Environment, isKvsError, type Random } from "@kvs/env";
import { expect, test } from "vitest";

import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { type Mutation, type Store } from "../../src/index.ts";
import { bytes, expectSound, newStorage, text, withStore } from "../fixture.ts";

const TREES = ["main", "second", "third"];

test("after crashes and recoveries no page is leaked, shared or marked wrongly", async () => {
  for (const seed of seeds(2)) {
    const random = createRandom(seed);
    const storage = newStorage(seed);
    const certain = new Map<string, string>();
    for (let life = 0; life < 6; life++) {
      const pending = new Map<string, string>();
      const killAt = random.below(400);
      const isPowerCut = random.below(2) === 0;
      let calls = 0;
      try {
        await withStore(
          storage,
          async (store, environment) => {
            for (const name of TREES) await store.openTree(name);
            if (life === 5) return;
            calls = 0;
            for (;;) await step({ store, environment, random, certain, pending });
          },
          {
            store: { memoryBytes: (4 + random.below(8)) * 4096 },
            world: {
              random: createRandom(seed * 100 + life),
              answers: random.below(2) === 0 ? "in-turn" : "at-once",
              disk: {
                onCall: ({ operation }) => {
                  if (++calls <= killAt || life === 5) return undefined;
                  // Names that were lost in a failed sync come to light at the power cut only.
                  if (operation === "syncDirectory" && !isPowerCut) return undefined;
                  return { type: "error", code: "DISK_IO" };
                },
              },
            },
          },
        );
      } catch (error) {
        if (!isKvsError(error)) throw new Error(`seed ${seed}, life ${life}`, { cause: error });
      }
      if (isPowerCut) storage.crash();
      // What was under way is there as a whole or not: look, once.
      await withStore(storage, async (store) => {
        await expectSound(store);
        await settle(store, certain, pending);
      });
    }
  }
});

interface Step {
  readonly store: Store;
  readonly environment: Environment;
  readonly random: Random;
  readonly certain: Map<string, string>;
  readonly pending: Map<string, string>;
}

async function step({ store, environment, random, certain, pending }: Step): Promise<void> {
  const kind = random.below(20);
  if (kind === 0) return store.checkpoint();
  if (kind === 1) return new Promise((resolve) => void environment.clock.schedule(50, resolve));
  const mutations: Mutation[] = [];
  const count = 1 + random.below(5);
  for (let at = 0; at < count; at++) {
    const name = TREES[random.below(TREES.length)]!;
    const tree = await store.openTree(name);
    const key = `key ${random.below(12)}`;
    const place = `${name}/${key}`;
    if (random.below(3) === 0) {
      mutations.push({ type: "delete", tree, key: bytes(key) });
      pending.set(place, "");
    } else {
      const length = [10, 900, 3000, 20_000, 60_000][random.below(5)]!;
      const letter = String.fromCharCode(97 + random.below(26));
      mutations.push({ type: "put", tree, key: bytes(key), value: bytes(letter.repeat(length)) });
      pending.set(place, letter.repeat(length));
    }
  }
  await store.batch(mutations);
  for (const [place, value] of pending) certain.set(place, value);
  pending.clear();
}

async function read(store: Store, place: string): Promise<string> {
  const [name, key] = place.split("/") as [string, string];
  if (!store.trees().has(name)) return "";
  const tree = await store.openTree(name);
  return text((await store.get(bytes(key), { tree })) ?? new Uint8Array(0));
}

async function expectContent(store: Store, certain: Map<string, string>): Promise<void> {
  for (const [place, value] of certain) expect(await read(store, place)).toBe(value);
}

async function settle(
  store: Store,
  certain: Map<string, string>,
  pending: Map<string, string>,
): Promise<void> {
  const isThere = new Set<boolean>();
  for (const [place, value] of pending) {
    const before = certain.get(place) ?? "";
    if (before !== value) isThere.add((await read(store, place)) === value);
  }
  expect(isThere.size).toBeLessThan(2);
  if (isThere.has(true)) for (const [place, value] of pending) certain.set(place, value);
  await expectContent(store, certain);
}
