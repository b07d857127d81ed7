import { encodeDocument } from "@kvs/codec";
import { sleep } from "@kvs/env";
import { CURSOR_BATCH_DEFAULT, hostedExecutor } from "@kvs/protocol/internal";
import { encodeBucket } from "@kvs/series";
import { expect, test } from "vitest";
import { bucketKey, seriesOf } from "../../../src/indexes/series/series-rows.ts";
import { newStorage } from "../../fixture.ts";
import { type Opened, catalogOf, withThings } from "../fixture.ts";

const HOUR_MS = 3_600_000;

function withSeries(body: (opened: Opened) => Promise<void>): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await opened.database.createCollection("things", { timeseries: { timeField: "at" } });
    await body(opened);
  });
}

test("a reverse read gives no point of a merged bucket that the vacuum removes meanwhile", () =>
  withSeries(async ({ things, store, environment: { clock } }) => {
    // The reader's first batch takes eight buckets, and so it ends at the one that was merged.
    // The latest window fills a batch of the cursor, so the scan waits there.
    const hours = [...Array.from({ length: 2 * CURSOR_BATCH_DEFAULT }, () => 7), 6, 5, 4, 3, 2, 1];
    await things.insertMany([...hours, 0].map((n) => ({ at: new Date(n * HOUR_MS), n })));
    await sleep(clock, 3000);
    const delaysVacuum = store.snapshot();
    await things.insert({ at: new Date(1), n: 0.5 });
    await sleep(clock, 3000);

    const found: unknown[] = [];
    for await (const { n } of things.find({ sort: { at: -1 } })) {
      if (found.push(n) > 1) continue;
      delaysVacuum.close();
      await sleep(clock, 3000);
    }

    expect(found).toEqual([...hours, 0.5, 0]);
  }));

test("a write of one commit stops gathering points when they exceed what a commit holds", () =>
  withSeries(async ({ things, store }) => {
    const series = (await catalogOf(store)).series!;
    const point = encodeDocument({ _id: 1, at: new Date(0), n: 1, text: "a".repeat(1 << 16) });
    const points = Array.from({ length: 100 }, () => point);
    const place = { window: 0, series: seriesOf(null), earliestMs: 0, latestMs: 0 };
    const value = encodeBucket(points, "at");
    for (let stamp = 0; stamp < 11; stamp++) {
      const bucket = { ...place, isFull: true, count: points.length };
      const key = bucketKey(series, bucket, new Uint8Array(16).fill(stamp));
      await store.batch([{ type: "put", key, value }]);
    }

    // It would change nothing, so only the gathering can refuse it.
    await expect(things.updateMany({}, { $set: { n: 1 } })).rejects.toMatchObject({
      code: "TXN_TOO_LARGE",
      message: expect.stringContaining("atomic: false"),
    });
  }));

test("the buckets that a write rewrites count as its memory", () =>
  withSeries(async ({ things, database, environment }) => {
    const points = Array.from({ length: 16 }, (_, n) => ({
      at: new Date((n >> 1) * HOUR_MS),
      text: n % 2 === 0 ? "short" : "a".repeat(20_000),
    }));
    await things.insertMany(points);
    await sleep(environment.clock, 3000);
    const executor = hostedExecutor(database);
    const operations = [
      { type: "delete", query: { filter: { text: "short" } }, isMany: true },
    ] as const;
    const remove = async (atomicity: "request" | "document"): Promise<unknown> =>
      executor.execute(
        { type: "modify", collection: "things", operations, onError: "undo", atomicity },
        { memoryBytes: 100_000 },
      );

    await expect(remove("request")).rejects.toMatchObject({ details: { memoryBytes: 100_000 } });
    expect(await remove("document")).toMatchObject({ deleted: 8 });
  }));

// The terms are the stored rows, the appended points that wait for their window, and the points of the latest step.
test.each([
  { isPacked: true, query: {}, kilobytes: 400 + 200 },
  { isPacked: false, query: {}, kilobytes: 400 + 400 },
  { isPacked: false, query: { sort: { at: 1 } as const }, kilobytes: 400 + 400 + 200 },
])(
  "an open cursor counts the rows and points that it holds: %j",
  ({ isPacked, query, kilobytes }) =>
    withSeries(async ({ things, database, environment }) => {
      const text = (n: number) => String(n).repeat(50_000);
      await things.insertMany(
        Array.from({ length: 8 }, (_, n) => ({ at: new Date((n >> 2) * HOUR_MS), text: text(n) })),
      );
      if (isPacked) await sleep(environment.clock, 3000);
      const request = { type: "find", collection: "things", query } as const;
      const batches = await hostedExecutor(database).execute(request, {});

      const { heldBytes } = await batches.next(1, 1 << 20);

      expect(Math.round(heldBytes! / 10_000) * 10).toBe(kilobytes);
    }),
);
