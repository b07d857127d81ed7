import { type Random, createRandom, isKvsError, sleep } from "@kvs/env";
import { expect, test } from "vitest";

import { fixtureSize, seeds } from "../../../../tools/toolchain/seeds.ts";
import { dropSpace, spacePrefix } from "../../src/base/space-drop.ts";
import { type Store } from "../../src/index.ts";
import {
  contentOf,
  encodedAsIs,
  expectSound,
  newStorage,
  put,
  text,
  withStore,
} from "../fixture.ts";

const [BEFORE, DROPPED, ALSO_DROPPED, AFTER] = [16, 17, 18, 19];
/** Inline; with a piece of a third, of a half and of another length; and with pages. */
const LENGTHS = [20, 1400, 1400, 1400, 2100, 2100, 5200, 9000];
const SEGMENT_BYTES: number = 1 << 20;

/** Long keys that differ only at their end make a tree of several levels out of few rows. */
function keyIn(space: number, number: number): string {
  return text(spacePrefix(space)) + `${number}`.padStart(200, "~");
}

function drawValue(random: Random, length = LENGTHS[random.below(LENGTHS.length)]!): string {
  return text(Uint8Array.from({ length }, () => random.below(256)));
}

/** Writes in scattered order, so that the rows of a shared page lie in different leaves. */
async function fill(store: Store, space: number, values: readonly string[]): Promise<void> {
  const puts = values.map((value, at) => put(keyIn(space, (at * 7919) % values.length), value));
  await store.propose(encodedAsIs(puts));
}

function drop(store: Store, ...spaces: number[]): Promise<unknown> {
  return store.propose(encodedAsIs(spaces.map(dropSpace)));
}

async function isFreed(store: Store): Promise<boolean> {
  return (await store.estimateRows({ gte: spacePrefix(DROPPED), lt: spacePrefix(AFTER) })) === 0;
}

test("freeing scattered values reads their leaves, but not their full shared pages", () =>
  withStore(
    newStorage(),
    async (store, { clock }) => {
      await fill(store, DROPPED, Array<string>(600).fill("v".repeat(2100)));
      await store.checkpoint();
      const full = store.stats();

      await drop(store, DROPPED);
      await sleep(clock, 1100);

      const { dataBytes, pager, wal } = store.stats();
      expect(dataBytes).toBeLessThan(10 * 4096);
      expect(pager.reads - full.pager.reads).toBeLessThan(full.dataBytes / 4096 / 2);
      expect(wal.endLsn - full.wal.endLsn).toBeLessThan(full.dataBytes / 8);
    },
    { store: { memoryBytes: 64 * 4096, segmentBytes: SEGMENT_BYTES } },
  ));

test("freeing survives crashes, compactions and writes that reuse its pages and pieces", async () => {
  for (const seed of seeds(fixtureSize(1, 3))) {
    const random = createRandom(seed);
    const storage = newStorage(seed);
    const drawValues = (length: number): string[] =>
      Array.from({ length }, () => drawValue(random));
    const kept = await withStore(storage, async (store) => {
      await fill(store, DROPPED, drawValues(150));
      for (let number = 0; number < 30; number++) {
        store.snapshot(); // keeps a key's versions, which fill several leaves
        const keys = [BEFORE, ALSO_DROPPED, AFTER].map((space) => keyIn(space, number));
        await store.batch([...keys, keyIn(DROPPED, 7)].map((key) => put(key, drawValue(random))));
      }
      await drop(store, DROPPED, ALSO_DROPPED);
      return contentOf(store);
    });

    let lives = 0;
    for (let isDone = false; !isDone; lives++) {
      let callsLeft = Infinity;
      const onCall = () =>
        callsLeft-- > 0 ? undefined : ({ type: "error", code: "DISK_IO" } as const);
      const memoryBytes = [4, 8, 32][random.below(3)]! * 4096;
      isDone = await withStore(
        storage,
        async (store, { clock }) => {
          await expectSound(store);
          expect(await contentOf(store)).toMatchObject(kept);
          if (await isFreed(store)) return true;
          callsLeft = random.below(80);
          const compacting = random.chance(0.3)
            ? store.compact().catch(() => undefined)
            : undefined;
          try {
            for (let number = 100 * (lives + 1); ; number++) {
              await sleep(clock, random.below(20));
              const key = keyIn(AFTER, number);
              const value = drawValue(random);
              await store.batch([put(key, value)]);
              kept[key] = value;
            }
          } catch (error) {
            if (!isKvsError(error)) throw error;
          }
          await compacting;
          return false;
        },
        { store: { memoryBytes }, world: { random, disk: { onCall } }, isDamaged: true },
      );
      storage.crash();
    }

    expect(lives, `seed ${seed}`).toBeGreaterThan(3);
  }
});
