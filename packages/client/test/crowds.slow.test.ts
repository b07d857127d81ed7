import { type KvsError } from "@kvs/env";
import { type Database, type Transaction } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type World, type WorldOptions, withServer } from "./world.ts";

/** A transaction holds the key for this long, so about 20 commit in a second. */
const WORK_MS = 50;

type Read = "get" | "getForUpdate";

async function withCrowd(
  body: (world: World, lines: string[]) => Promise<void>,
  options: WorldOptions = {},
) {
  const lines: string[] = [];
  const onTrace = ({ message }: { message: string }) => void lines.push(message);
  const knobs = { buggify: false, traceLevel: "warn", link: { delayMinMs: 0.1, delayMeanMs: 0 } };
  await withServer({ ...options, knobs, onTrace } as WorldOptions, (world) => body(world, lines));
}

/** @returns The number that the call has drawn, and its attempts. */
async function draw(world: World, db: Database, read: Read, deadlineMs = 30_000) {
  let attempts = 0;
  const add = async (tx: Transaction) => {
    attempts++;
    const number = ((await tx[read]<number>("hot")) ?? 0) + 1;
    await world.sleep(WORK_MS);
    await tx.put("hot", number);
    return number;
  };
  return { number: await db.transaction(add, { deadlineMs }), attempts };
}

test("a burst on one key is served in order, also if it waits longer than a request may", () =>
  withCrowd(async (world) => {
    await using db = await world.connect({ timeoutMs: 4000 });
    const calls = [];
    for (let count = 0; count < 200; count++) {
      calls.push(draw(world, db, "get"));
      await world.sleep(2);
    }

    const results = await Promise.all(calls);

    const overtakers = results.filter(({ number }, at) => number < at - 30);
    expect(overtakers.length).toBeLessThan(5);
    expect(await db.kv.get("hot")).toBe(200);
    expect(Math.max(...results.map(({ attempts }) => attempts))).toBeLessThanOrEqual(8);
  }));

test("a transaction whose key has a queue joins it after its first conflict", () =>
  withCrowd(async (world) => {
    await using db = await world.connect();
    const crowd = Promise.all(Array.from({ length: 40 }, () => draw(world, db, "get")));
    await world.sleep(10 * WORK_MS);

    const late = await draw(world, db, "get");
    await crowd;

    expect(late).toEqual({ number: 41, attempts: 2 });
  }));

test.each([
  ["get", "the server", 1000],
  ["getForUpdate", "the server", 1000],
  ["getForUpdate", "the client", 4],
] as const)(
  "transactions with %s keep their rate under overload, while %s refuses the excess early",
  (read, refuser, transactionsMax) =>
    withCrowd(
      async (world, lines) => {
        const { clock } = world.environment;
        await using db = await world.connect();
        const refusals: { error: KvsError; tookMs: number }[] = [];
        const calls = [];
        for (const endMs = clock.monotonicMs() + 12_000; clock.monotonicMs() < endMs;) {
          const startMs = clock.monotonicMs();
          const note = (error: KvsError) =>
            void refusals.push({ error, tookMs: clock.monotonicMs() - startMs });
          calls.push(draw(world, db, read, 5000).catch(note));
          await world.sleep(WORK_MS / 3);
        }
        const servedCount = (await db.kv.get<number>("hot"))!;

        const results = await Promise.all(calls);

        expect(servedCount).toBeGreaterThan((0.85 * 12_000) / WORK_MS);
        expect(await db.kv.get("hot")).toBe(results.filter(Boolean).length);
        expect(results.filter(Boolean).length - servedCount).toBeLessThan(25);
        expect(new Set(refusals.map(({ error }) => `${error.code} ${error.outcome}`))).toEqual(
          new Set(["DEADLINE_EXCEEDED none"]),
        );
        expect(refusals.filter(({ tookMs }) => tookMs > 1000)).toEqual([]);
        expect(lines.some((line) => line.startsWith("overload:"))).toBe(refuser === "the server");
      },
      { server: { limits: { transactionsMax } } },
    ),
);

test("a crowd of sorted claims needs about one try for each commit", () =>
  withCrowd(async (world) => {
    await using db = await world.connect();
    const tickets = db.collection<{ isFree: boolean; at: number }>("tickets");
    await tickets.insertMany(Array.from({ length: 320 }, (_, at) => ({ isFree: true, at })));
    const claimTen = async () => {
      for (let count = 0; count < 10; count++)
        await tickets.findOneAndUpdate(
          { isFree: true },
          { $set: { isFree: false } },
          { sort: { at: 1 } },
        );
    };

    await Promise.all(Array.from({ length: 32 }, claimTen));

    expect(await tickets.count({ isFree: true })).toBe(0);
    expect((await db.stats()).transactions.conflicts).toBeLessThan(64);
  }));
