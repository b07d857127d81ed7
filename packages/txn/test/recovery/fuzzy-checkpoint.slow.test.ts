import { sleep } from "@kvs/env";
import { type SimStorage, Simulation } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Mutation, Store } from "../../src/index.ts";
import { SMALL, contentOf, del, expectSound, newStorage, put, withStore } from "../fixture.ts";

/** Rows in an order that jumps about, so that a small cache misses again and again. */
function longBatch(): Mutation[] {
  const rows = Array.from({ length: 120 }, (_, at) =>
    put(`row ${(at * 37) % 120}`, "n".repeat(500)),
  );
  return [...rows, put("long", "l".repeat(30_000))];
}

/** Every so many-th call is looked at: a prime, so that all kinds of calls are. */
const STRIDE = 47;

/** The disk at calls from the time when a checkpoint begins in the middle of a long batch. */
async function imagesOfCheckpoint(): Promise<{
  readonly images: readonly SimStorage[];
  readonly before: Record<string, string>;
  readonly after: Record<string, string>;
}> {
  const storage = newStorage();
  const images: SimStorage[] = [];
  let isWatched = false;
  let calls = 0;
  const onCall = (): undefined => {
    if (isWatched && ++calls % STRIDE === 0) images.push(storage.worstCase());
  };
  const contents = await withStore(
    storage,
    async (store) => {
      for (let at = 0; at < 120; at++) await store.batch([put(`row ${at}`, "o".repeat(500))]);
      const before = await contentOf(store);
      const state = { isUnderWay: true };
      const batch = store.batch(longBatch()).finally(() => (state.isUnderWay = false));
      isWatched = true;
      let checkpoints = 0;
      while (state.isUnderWay) {
        await store.checkpoint();
        checkpoints++;
      }
      await batch;
      isWatched = false;
      expect(checkpoints).toBeGreaterThan(4);
      return { before, after: await contentOf(store) };
    },
    {
      store: { segmentBytes: 4096 },
      world: { answers: "in-turn", disk: { onCall } },
    },
  );
  return { images, ...contents };
}

async function expectAllOrNothing(): Promise<number> {
  const { images, before, after } = await imagesOfCheckpoint();
  for (const [at, image] of images.entries()) {
    try {
      const look = async (store: Store): Promise<void> => {
        const content = await contentOf(store);
        expect(content).toEqual(content["long"] === undefined ? before : after);
        await expectSound(store);
      };
      await withStore(image, look, { store: { segmentBytes: 4096 } });
    } catch (error) {
      throw new Error(`image ${at} of ${images.length}`, { cause: error });
    }
  }
  return images.length;
}

test("a crash between the begin and the end of checkpoints, a batch under way: the log is never cut too early", async () => {
  expect(await expectAllOrNothing()).toBeGreaterThan(10);
});

const ROOMY = { ...SMALL, memoryBytes: 4 << 20, segmentBytes: 4 << 20 };
const ROWS = Array.from({ length: 40 }, (_, at) => `row ${String(at).padStart(2, "0")}`);

/**
 * Cuts the power right after a slow checkpoint that follows the batches. The vacuum's turn comes while it is under way,
 * and frees what they have changed, by a record that nobody waits for.
 */
async function expectKeptAcrossCheckpoint(
  slowFile: string,
  batches: readonly Mutation[][],
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  let isSlow = false;
  const host = simulation.addHost("host", {
    onDiskCall: ({ path }) =>
      isSlow && path.includes(slowFile) ? { type: "delay", micros: 100_000 } : undefined,
  });
  let left: { image: SimStorage; content: Record<string, string> } | undefined;
  host.start(async (environment) => {
    const store = await Store.open(environment, ROOMY);
    await store.batch(ROWS.map((key) => put(key, "o".repeat(400))));
    await store.batch(ROWS.filter((_, at) => at % 2 === 1).map((key) => del(key)));
    await sleep(environment.clock, 1000);
    await store.checkpoint();
    for (const batch of batches) await store.batch(batch);
    isSlow = true;
    await store.checkpoint();
    left = { image: host.storage.worstCase(), content: await contentOf(store) };
  });
  await simulation.run({ untilMs: 10_000 });

  const look = async (store: Store): Promise<void> => {
    expect(await contentOf(store)).toEqual(left!.content);
  };
  await withStore(left!.image, look, { store: ROOMY });
}

test("a leaf that is merged away during a checkpoint keeps its answered changes after a power cut", async () => {
  for (let from = 24; from < 36; from += 2) {
    const batch = [del(ROWS[from]!), del(ROWS[from + 2]!), del(ROWS[from + 4]!)];
    await expectKeptAcrossCheckpoint("log", [batch]);
  }
});

test("a long value that is freed during a checkpoint leaves no damaged page after a power cut", async () => {
  await expectKeptAcrossCheckpoint("pages", [[put("long", "l".repeat(900_000))], [del("long")]]);
});
