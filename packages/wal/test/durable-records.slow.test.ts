import { type Random, isKvsError, pick } from "@kvs/env/internal";
import { type SimStorage, forEachSeedAsync } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../../tools/toolchain/seeds.ts";

import { type DurableRecord, type Wal, type WalOptions } from "../src/index.ts";
import { collect, newStorage, openWal, payloadOf } from "./fixture.ts";
import { TestKeys } from "./test-keys.ts";

const TIMEOUT_MS = 300_000;

function pickOptions(random: Random): Partial<WalOptions> {
  return {
    startPosition: pick(random, [0, 2 ** 32 - 3000]),
    spareSegments: random.below(3),
    ...pick(random, [{ segmentBytes: 1024 }, { segmentBytes: 8192, smallestSegmentBytes: 512 }]),
    ...(random.chance(0.4) && { keys: new TestKeys(), sealBlockBytes: pick(random, [0, 512]) }),
    ...(random.chance(0.3) && { compression: { compressor: "fast", fromBytes: 32 } }),
  };
}

function idOf({ payload }: DurableRecord): number {
  return new DataView(payload.buffer).getUint32(0, true);
}

async function pause(random: Random): Promise<void> {
  for (let turns = random.below(3); turns > 0; turns--) await new Promise(setImmediate);
}

/** What an outbox knows outside its log. */
interface OutboxState {
  /** The ids of the records whose writes have resolved. */
  readonly acknowledged: number[];
  readonly delivered: DurableRecord[];
}

/** Runs three writers and a follower that truncates. Returns a crash image from a random disk call. */
async function runUntilCrash(
  start: { storage: SimStorage; state: OutboxState; firstId: number },
  options: Partial<WalOptions>,
  random: Random,
): Promise<{ storage: SimStorage; state: OutboxState }> {
  const { storage, state } = start;
  let callsLeft = 1 + random.below(150);
  let crash: { storage: SimStorage; state: OutboxState } | undefined;
  const onCall = (): undefined => {
    if (--callsLeft !== 0) return;
    const copy = { acknowledged: [...state.acknowledged], delivered: [...state.delivered] };
    crash = { storage: storage.sampleCrashImage(random), state: copy };
  };
  const wal = await openWal(storage, options, { onCall, random });
  const hasCrashed = (): boolean => crash !== undefined;
  let nextId = start.firstId;
  const write = async (): Promise<void> => {
    while (!hasCrashed()) {
      const id = nextId++;
      await wal.write(payloadOf(id, 4 + random.below(random.chance(0.1) ? 2500 : 200)));
      state.acknowledged.push(id);
      await pause(random);
    }
  };
  const stop = new AbortController();
  const follow = async (): Promise<void> => {
    const from = state.delivered.at(-1)?.next;
    for await (const record of wal.records({ from, follow: true, signal: stop.signal })) {
      state.delivered.push(record);
      if (random.chance(0.3)) await wal.truncateBefore(record.next);
      await pause(random);
    }
  };
  const following = follow().catch((error: unknown) => error);
  await Promise.all([write(), write(), write()]);
  stop.abort("stopped");
  expect(await following).toBe("stopped");
  await wal.close();
  return crash!;
}

test(
  "across power cuts, a follower that resumes from next gets each acknowledged record once, in order",
  async () => {
    let deliveredCount = 0;
    await forEachSeedAsync(
      { seeds: repeats(fixtureSize(20, 60)), size: 6 },
      async ({ random, size }) => {
        const options = pickOptions(random);
        let storage = newStorage(random.nextUint32());
        let state: OutboxState = { acknowledged: [], delivered: [] };

        for (let life = 0; life < size; life++) {
          const start = { storage, state, firstId: life * 100_000 };
          ({ storage, state } = await runUntilCrash(start, options, random));
          const wal = await openWal(storage.clone(), options);
          const all = await collect(wal.records());
          expect([await wal.first(), await wal.last()]).toEqual([all[0], all.at(-1)]);
          const rest = await collect(wal.records({ from: state.delivered.at(-1)?.next }));

          const ids = [...state.delivered, ...rest].map(idOf);
          expect(ids).toEqual([...new Set(ids)].toSorted((a, b) => a - b));
          expect(state.acknowledged.filter((id) => !ids.includes(id))).toEqual([]);
        }
        deliveredCount += state.delivered.length;
      },
    );
    expect(deliveredCount).toBeGreaterThan(fixtureSize(333, 1000));
  },
  TIMEOUT_MS,
);

/** Follows the log. Begins again after `WAL_DISCARDED`, and then forgets what it has seen. */
async function mirror(wal: Wal, seen: DurableRecord[], random: Random): Promise<number> {
  for (let restarts = 0; ; restarts++) {
    try {
      for await (const record of wal.records({ follow: true })) {
        seen.push(record);
        if (random.chance(0.3)) await pause(random);
      }
      return restarts;
    } catch (error) {
      if (!isKvsError(error, "WAL_DISCARDED")) throw error;
      seen.length = 0;
    }
  }
}

test(
  "under random truncateAfter calls, a follower either fails with WAL_DISCARDED or mirrors the log",
  async () => {
    let restartCount = 0;
    await forEachSeedAsync(
      { seeds: repeats(fixtureSize(20, 60)), size: 25 },
      async ({ random, size }) => {
        const wal = await openWal(newStorage(), pickOptions(random), { random });
        const seen: DurableRecord[] = [];
        const mirroring = mirror(wal, seen, random);
        const ends = [wal.endLsn];

        for (let id = 0; id < size; id++) {
          await wal.write(payloadOf(id, 4 + random.below(1500)));
          ends.push(wal.endLsn);
          if (!random.chance(0.3)) continue;
          ends.length = 1 + random.below(ends.length);
          const [last] = await Promise.all([wal.last(), wal.truncateAfter(ends.at(-1)!)]);
          expect(last?.next ?? ends[0]).toBe(ends.at(-1));
        }
        await wal.write(payloadOf(size, 4));
        const expected = await collect(wal.records());
        const hasCaughtUp = (): boolean => seen.length > 0 && idOf(seen.at(-1)!) === size;
        while (!hasCaughtUp()) await Promise.race([mirroring, new Promise(setImmediate)]);
        await wal.close();

        expect(seen).toEqual(expected);
        restartCount += await mirroring;
      },
    );
    expect(restartCount).toBeGreaterThan(fixtureSize(7, 20));
  },
  TIMEOUT_MS,
);

test("a batch of highly compressed records ends at 4 MiB instead of expanding a whole chunk", async () => {
  const options = { segmentBytes: 1 << 20, compression: { compressor: "fast" } } as const;
  const wal = await openWal(newStorage(), options);
  for (let count = 0; count < 12; count++) await wal.write(new Uint8Array(1 << 20));

  const batches = await collect(wal.scan());

  expect(batches.map(({ length }) => length)).toEqual([4, 4, 4]);
});
