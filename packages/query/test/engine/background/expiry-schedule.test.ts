import { sleep } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { ExpirySchedule } from "../../../src/engine/background/expiry-schedule.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, withThings } from "../../indexes/fixture.ts";

const MINUTE_MS = 60_000;

/** Each makes `things` a collection whose documents expire so many seconds after their `at`, and changes that time. */
const KINDS = [
  ["an ascending index", indexed(1)],
  ["a descending index", indexed(-1)],
  [
    "a time series",
    {
      create: ({ database }: Opened, expireAfterSeconds: number) =>
        database.createCollection("things", {
          timeseries: { timeField: "at", bucketMaxSpanSeconds: 1, bucketRoundingSeconds: 1 },
          expireAfterSeconds,
        }),
      change: ({ database }: Opened, expireAfterSeconds: number) =>
        database.changeCollection("things", { expireAfterSeconds }),
    },
  ],
] as const;

function indexed(
  order: 1 | -1,
): Record<"create" | "change", (opened: Opened, seconds: number) => Promise<unknown>> {
  return {
    create: ({ things }, expireAfterSeconds) =>
      things.createIndex({ at: order }, { name: "at", expireAfterSeconds }),
    change: ({ database }, expireAfterSeconds) =>
      database.changeCollection("things", { index: { name: "at", expireAfterSeconds } }),
  };
}

function inMs({ environment }: Opened, ms: number): { at: Date } {
  return { at: new Date(environment.clock.wallMs() + ms) };
}

async function countAfter({ things, environment }: Opened, ms: number): Promise<number> {
  await sleep(environment.clock, ms);
  return things.count();
}

test.each(KINDS)("%s reads nothing until its earliest document expires", (_, { create }) =>
  withThings(newStorage(), async (opened) => {
    const { things, store, environment } = opened;
    await create(opened, 60);
    await things.insertMany([inMs(opened, 0), inMs(opened, MINUTE_MS)]);
    await sleep(environment.clock, 15_000);
    const scans = vi.spyOn(store, "scanBatches");

    await sleep(environment.clock, 40_000);

    expect(scans.mock.calls).toEqual([]);
    expect([await countAfter(opened, 0), await countAfter(opened, 9000)]).toEqual([2, 1]);
    expect([await countAfter(opened, 50_000), await countAfter(opened, 10_000)]).toEqual([1, 0]);
  }),
);

test.each(KINDS)(
  "%s is woken by a write, and by the late commit of a transaction",
  (_, { create }) =>
    withThings(newStorage(), async (opened) => {
      const { things, database, environment } = opened;
      await create(opened, 60);
      await things.insert(inMs(opened, 60 * MINUTE_MS));
      const transaction = await database.begin();
      await transaction.collection("things").insert(inMs(opened, -2 * MINUTE_MS));
      await sleep(environment.clock, 10_000);

      await things.insert(inMs(opened, -2 * MINUTE_MS));
      expect(await countAfter(opened, 10_000)).toBe(1);

      await transaction.commit();
      expect(await countAfter(opened, 10_000)).toBe(1);
    }),
);

test.each(KINDS)(
  "%s is woken by a shorter time, and by a clock that jumps ahead",
  (_, { create, change }) =>
    withThings(newStorage(), async (opened) => {
      const { clock } = opened.environment;
      await create(opened, 86_400);
      await opened.things.insertMany([inMs(opened, -2 * MINUTE_MS), inMs(opened, 60 * MINUTE_MS)]);
      await sleep(clock, 15_000);

      await change(opened, 60);
      expect(await countAfter(opened, 5000)).toBe(1);

      const wallMs = clock.wallMs.bind(clock);
      vi.spyOn(clock, "wallMs").mockImplementation(() => wallMs() + 120 * MINUTE_MS);
      expect(await countAfter(opened, 5000)).toBe(0);
    }),
);

test("a document expires whose insert a full disk has left in doubt", () =>
  withThings(newStorage(), async (opened) => {
    const { things, log, environment } = opened;
    await things.createIndex("at", { expireAfterSeconds: 60 });
    await things.insert(inMs(opened, 60 * MINUTE_MS));

    log.isFull = true;
    await expect(things.insert(inMs(opened, 0))).rejects.toMatchObject({
      outcome: "unknown",
    });
    await sleep(environment.clock, 3000);
    log.isFull = false;

    expect([await countAfter(opened, 20_000), await countAfter(opened, MINUTE_MS)]).toEqual([2, 1]);
  }));

test.each(KINDS)("%s that is dropped does not keep the schedule awake", (_, { create }) =>
  withThings(newStorage(), async (opened) => {
    const { things, environment } = opened;
    await create(opened, 6000);
    await things.insert(inMs(opened, 0));
    await sleep(environment.clock, 15_000);
    await things.drop();
    await sleep(environment.clock, 15_000);
    using looks = vi.spyOn(ExpirySchedule.prototype, "nowMs");

    await sleep(environment.clock, 5000);

    expect(looks).not.toHaveBeenCalled();
  }),
);
