import { type Environment, sleep } from "@kvs/env/internal";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { dropSpace } from "../src/base/space-drop.ts";
import { type Mutation, Store, type StoreOptions } from "../src/index.ts";
import { bytes, contentOf, del, encodedAsIs, put } from "./fixture.ts";

const READ_MS = 2;
const ROWS = fixtureSize(400, 1200);
const OPTIONS = { path: "store", memoryBytes: 8 << 20, segmentBytes: 1 << 20 };

/** The key of a row. Rows in the order of their numbers are scattered over the leaves. */
function keyOf(row: number): string {
  return String((row * 7919) % 10_007).padStart(5, "0");
}

function rows(from: number, count: number, valueBytes: number, prefix = ""): Mutation[] {
  return Array.from({ length: count }, (_, at) =>
    put(prefix + keyOf(from + at), "v".repeat(valueBytes)),
  );
}

/**
 * Fills a store, opens it again on a slow disk, and runs `body`. Returns the reads of the page file,
 * and the average number of them that were under way.
 */
async function measure(
  valueBytes: number,
  body: (store: Store, environment: Environment) => Promise<unknown>,
  options: Partial<StoreOptions> = {},
  prefix = "",
): Promise<{ reads: number; depth: number }> {
  const simulation = new Simulation({ seed: 1, knobs: { buggify: false } });
  const startsMs: number[] = [];
  let result = { reads: 0, depth: 0 };
  const host = simulation.addHost("host", {
    onDiskCall: ({ operation, path }) => {
      if (operation === "readAt" && path.endsWith("pages.kvs"))
        startsMs.push(simulation.nowMicros / 1000);
      return undefined;
    },
  });
  host.start(async (environment) => {
    const first = await Store.open(environment, OPTIONS);
    for (let from = 0; from < ROWS; from += 20)
      await first.batch(rows(from, 20, valueBytes, prefix));
    await first.close();
    const store = await Store.open(environment, { ...OPTIONS, ...options });
    host.configureDisk({ latencyMinMicros: READ_MS * 1000 });
    startsMs.length = 0;
    await body(store, environment);
    // The time during which any read was under way.
    const busyMs = startsMs.reduce(
      (sum, startMs, at) => sum + Math.min(READ_MS, (startsMs[at + 1] ?? Infinity) - startMs),
      0,
    );
    result = { reads: startsMs.length, depth: (startsMs.length * READ_MS) / busyMs };
    await store.close();
  });
  await simulation.run({ untilMs: 600_000 });
  return result;
}

test.each([
  { valueBytes: 900, reverse: false },
  { valueBytes: 900, reverse: true },
  { valueBytes: 2500, reverse: false },
  { valueBytes: 2500, reverse: true },
])("a scan of values of $valueBytes bytes reads ahead (reverse: $reverse)", async (given) => {
  const { depth } = await measure(given.valueBytes, async (store) => {
    expect(Object.keys(await contentOf(store, { reverse: given.reverse }))).toHaveLength(ROWS);
  });

  expect(depth).toBeGreaterThan(5);
});

test("a scan that tests long values in their pages reads ahead", async () => {
  const { depth } = await measure(2500, (store) =>
    contentOf(store, { keeps: (_bytes, from, to) => from === to }),
  );

  expect(depth).toBeGreaterThan(5);
});

test.each([
  { name: "a limit", range: { limit: 5 } },
  { name: "an upper bound", range: { gte: bytes("05000"), lt: bytes("05040") } },
  { name: "a lower bound", range: { gte: bytes("05000"), lt: bytes("05040"), reverse: true } },
])("a short scan with $name reads few pages", async ({ range }) => {
  const { reads } = await measure(900, (store) => contentOf(store, range));

  expect(reads).toBeGreaterThan(0);
  expect(reads).toBeLessThanOrEqual(8);
});

test("a batch reads the leaves of its rows together", async () => {
  const { depth } = await measure(900, (store) => store.batch(rows(ROWS, 200, 10)));

  expect(depth).toBeGreaterThan(5);
});

test("a batch reads the leaves of the batches that wait behind it", async () => {
  const { depth } = await measure(900, (store) =>
    Promise.all(rows(ROWS, 200, 10).map((row) => store.batch([row]))),
  );

  expect(depth).toBeGreaterThan(5);
});

test("a replicated store reads the leaves of the batches that it expects", async () => {
  const applyAll = async ({ replicated, publishedTs }: Store): Promise<void> => {
    const log = rows(ROWS, 200, 10).map((row, at) => ({
      batch: encodedAsIs([row]),
      timestamp: publishedTs + 1 + at,
    }));
    replicated.expect(log);
    for (const { batch, timestamp } of log) await replicated.apply(batch, timestamp);
  };

  const { depth } = await measure(900, applyAll, { isReplicated: true });

  expect(depth).toBeGreaterThan(5);
});

test("the vacuum reads the tails of deleted values together", async () => {
  const { depth } = await measure(2500, async (store, { clock }) => {
    await store.batch(Array.from({ length: ROWS / 4 }, (_, at) => del(keyOf(3 * at))));
    await sleep(clock, 5000);
  });

  expect(depth).toBeGreaterThan(3);
});

test.each([900, 2500])(
  "freeing a dropped space with values of %i bytes reads ahead",
  async (valueBytes) => {
    const drop = async (store: Store, { clock }: Environment): Promise<void> => {
      await store.propose(encodedAsIs([dropSpace(0x6161_6161)]));
      await sleep(clock, 5000);
    };

    const { depth } = await measure(valueBytes, drop, {}, "aaaa");

    expect(depth).toBeGreaterThan(3);
  },
);

test("a compaction reads ahead", async () => {
  const { depth } = await measure(2500, (store) => store.compact());

  expect(depth).toBeGreaterThan(3);
});
