import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { PAGE_BYTES, PageView, type Pager, toPageId, toPageLsn } from "../src/index.ts";
import {
  CountingLog,
  type OpenTestOptions,
  PATH,
  TestKeys,
  type World,
  changePage,
  makeWorld,
  openPager,
  readBody,
  fillBody,
  readPageSync,
  writePage,
} from "./fixture.ts";

const PAGES = 400;

/** Empty frames, on a file whose pages from 3 on hold their numbers. With 1,024 frames, a run has 32 pages. */
async function openCold(world: World, options: OpenTestOptions = {}): Promise<Pager> {
  const first = await openPager(world, { frames: 64, ...(options.keys && { keys: options.keys }) });
  await first.grow(PAGES);
  for (let id = 3; id < PAGES; id++) await writePage(first, toPageId(id), id);
  await first.flushBefore(toPageLsn(1));
  await first.close();
  return openPager(world, { frames: 1024, ...options });
}

/** Notes how many pages each read from now on asks for. */
function noteReads(world: World): number[] {
  const reads: number[] = [];
  world.onCall = ({ operation, bytes = 0 }) => {
    if (operation.startsWith("readAt")) reads.push(bytes / PAGE_BYTES);
    return undefined;
  };
  return reads;
}

/** A body that reads consecutive pages as a long value's reader does, and returns their words. */
function run(pager: Pick<Pager, "fetch">, first: number, count: number): () => number[] {
  const [view, words] = [new PageView(), [] as number[]];
  return () => {
    while (words.length < count) {
      pager.fetch(toPageId(first + words.length), view, count - words.length);
      words.push(readBody(view));
    }
    return words;
  };
}

function numbers(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

const WAYS = [
  { way: "attempt", inMemory: 0 },
  { way: "attempt", inMemory: 1 },
  { way: "attemptNow", inMemory: 1 },
  { way: "attemptSync", inMemory: 0 },
] as const;
const WAYS_THAT_WAIT = WAYS.filter(({ way }) => way !== "attemptNow");

test.each(WAYS)("a run takes a call for each share of the cache: %o", async ({ way, inMemory }) => {
  for (const options of [{}, { keys: new TestKeys(1) }]) {
    const world = makeWorld({ plan: { inMemory } });
    await using pager = await openCold(world, options);
    const reads = noteReads(world);

    const words = await pager[way](run(pager, 10, 70));

    expect(words).toEqual(numbers(10, 70));
    expect(reads).toEqual([32, 32, 6]);
    expect(pager.stats()).toMatchObject({ reads: 70, freeFrames: 1024 - 70 });
  }
});

test.each(WAYS)("a run leaves changed pages as they are: %o", async ({ way, inMemory }) => {
  const world = makeWorld({ plan: { inMemory } });
  await using pager = await openCold(world);
  for (const id of [14, 12]) await changePage(pager, toPageId(id), 1000, toPageLsn(2));
  const reads = noteReads(world);

  expect(await pager[way](run(pager, 10, 5))).toEqual([10, 11, 1000, 13, 1000]);
  expect(reads).toEqual([4]);
});

test.each(WAYS_THAT_WAIT)(
  "a damaged page fails only its readers: %o",
  async ({ way, inMemory }) => {
    const world = makeWorld({ plan: { inMemory } });
    await using pager = await openCold(world);
    const file = await world.disk.open(PATH);
    await file.writeAt(Uint8Array.of(1, 2, 3), 15 * PAGE_BYTES + 1000);
    await file.close();

    await expect(async () => pager[way](run(pager, 10, 10))).rejects.toThrow("PAGER_CORRUPT_PAGE");

    expect(pager.quarantined()).toEqual([15]);
    expect(await pager[way](run(pager, 16, 4))).toEqual(numbers(16, 4));
    expect(pager.stats().freeFrames).toBe(1024 - 9);
  },
);

test.each(WAYS_THAT_WAIT)("a bad sector fails one run's read: %o", async ({ way, inMemory }) => {
  const world = makeWorld({ plan: { inMemory } });
  await using pager = await openCold(world);
  let failedRuns = 0;
  world.onCall = ({ position = 0, bytes = 0 }) => {
    if (position > 25 * PAGE_BYTES || position + bytes <= 25 * PAGE_BYTES) return undefined;
    if (bytes > PAGE_BYTES) failedRuns++;
    return { type: "error", code: "DISK_IO" };
  };

  await expect(async () => pager[way](run(pager, 10, 20))).rejects.toThrow("DISK_IO");

  expect([failedRuns, pager.stats().reads]).toEqual([1, 15]);
});

test("overlapping runs share their reads", async () => {
  const world = makeWorld();
  await using pager = await openCold(world);
  const reads = noteReads(world);

  const found = await Promise.all([20, 10, 30, 20].map((id) => pager.attempt(run(pager, id, 20))));

  expect(found).toEqual([20, 10, 30, 20].map((id) => numbers(id, 20)));
  expect(reads).toEqual([20, 10, 10]);
});

test("the runs under way have a sixteenth of the cache, and others read single pages", async () => {
  const world = makeWorld();
  await using pager = await openCold(world);
  const reads = noteReads(world);

  await Promise.all([10, 110, 210].map((id) => pager.attempt(run(pager, id, 32))));

  expect(reads.slice(0, 3)).toEqual([32, 32, 1]);
  expect(reads.length).toBeLessThan(8);
});

test("a run does not bring back a page that was made, read or dropped meanwhile", async () => {
  await using pager = await openCold(makeWorld());

  const reading = pager.attempt(() => pager.fetch(toPageId(10), new PageView(), 5));
  const writing = writePage(pager, toPageId(11), 1000, toPageLsn(2));
  readPageSync(pager, toPageId(12));
  pager.drop(toPageId(13));
  await Promise.all([reading, writing]);

  expect(numbers(10, 5).map((id) => pager.lsnInMemory(toPageId(id)))).toEqual([1, 2, 1, 0, 1]);
});

test("a run leaves out a dropped page that is still being written", async () => {
  const log = Promise.withResolvers<void>();
  await using pager = await openCold(makeWorld(), { gate: new CountingLog(() => log.promise, 1) });
  await changePage(pager, toPageId(12), 1000, toPageLsn(2));
  const flushing = pager.flushBefore(toPageLsn(2));
  await new Promise(setImmediate);
  pager.drop(toPageId(12));

  const words = await pager.attempt(run(pager, 10, 5));
  log.resolve();
  await flushing;

  expect(words).toEqual([10, 11, 1000, 13, 14]);
});

test("short runs in the order of the file are read ahead", async () => {
  const world = makeWorld({ plan: { inMemory: 1 } });
  await using pager = await openCold(world);
  const reads = noteReads(world);

  for (let id = 10; id < 310; id += 2) await pager.attempt(run(pager, id, 2));

  expect(reads.length).toBeLessThan(50);
});

test.each([4, 64, 256])("runs among writers find the newest pages in %i frames", async (frames) => {
  for (const seed of seeds(3)) {
    const random = createRandom(seed);
    const world = makeWorld({ seed, plan: { inMemory: 0.3, shortRead: 0.2 } });
    const keys = random.chance(0.5) && { keys: new TestKeys(1) };
    await using pager = await openCold(world, { frames, ...keys });
    const words = numbers(0, PAGES);
    let lsn = 1000;
    const fetch: Pager["fetch"] = (id, view, count) => {
      const frame = pager[random.chance(0.5) ? "fetch" : "fetchOrLoad"](id, view, count);
      if (readBody(view) !== words[id]) throw new Error(`seed ${seed}: page ${id} is old`);
      return frame;
    };
    const change = (id: number): void => {
      const view = new PageView();
      const frame = pager.fetch(toPageId(id), view);
      pager.requireFrames(0);
      fillBody(view, (words[id] = ++lsn));
      pager.dirtied(frame, toPageLsn(lsn));
    };

    const callers = numbers(0, 8).map(async () => {
      for (let step = 0; step < 20; step++) {
        const id = 3 + random.below(PAGES - 23);
        if (random.chance(0.5)) await pager.attempt(() => change(id));
        else await pager[random.chance(0.8) ? "attempt" : "attemptSync"](run({ fetch }, id, 20));
      }
    });
    await Promise.all(callers);

    expect(await pager.attempt(run(pager, 3, PAGES - 3))).toEqual(words.slice(3));
  }
});
