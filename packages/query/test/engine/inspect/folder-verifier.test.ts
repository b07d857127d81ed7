import { CancelSource } from "@kvs/env";
import { hostedExecutor } from "@kvs/protocol/internal";
import { PAGE_BYTES } from "@kvs/txn";
import { expect, test, vi } from "vitest";
import { checkSomeIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { openDatabase } from "../../../src/index.ts";
import { rowRange } from "../../../src/rows/rows.ts";
import { open } from "../../../wiring/index.ts";
import { collect, newStorage, withDatabase } from "../../fixture.ts";
import { catalogOf, withThings } from "../../indexes/fixture.ts";

test("a database in memory is verified, callers share a run, and the report is plain JSON", async () => {
  await using database = await open(":memory:");
  await database.kv.put("key", 1);

  const [report, joined] = await Promise.all([database.verify(), database.verify()]);

  expect(report).toMatchObject({
    verdict: "ok",
    advice: [],
    copies: [{ state: "agrees", rowsRead: 3 }],
  });
  expect(JSON.parse(JSON.stringify(report))).toStrictEqual(joined);
  expect((await database.verify()).id).not.toBe(report.id);
});

test.each([false, true])("a rotten page that nobody reads is reported: readOnly %s", (readOnly) => {
  const storage = newStorage();
  return withDatabase(storage, async (first, { environment }) => {
    await first.kv.put("long", "x".repeat(50_000));
    await first.close();
    const page =
      storage
        .readFile("data/pages.kvs")
        .findLastIndex((byte, at) => byte === 120 && at % PAGE_BYTES === 2000) >> 12;
    storage.flipBit("data/pages.kvs", (page * PAGE_BYTES + 2000) * 8);
    const database = await openDatabase(environment, "data", { readOnly });

    expect(await database.verify()).toMatchObject({
      verdict: "failed",
      copies: [
        {
          state: "damaged",
          reason: expect.stringContaining("PAGER_CORRUPT_PAGE"),
          damagedPages: [page],
          damagedPageCount: 1,
        },
      ],
      advice: [expect.stringContaining("restore a backup")],
    });
  });
});

test("a lost index entry and a document that cannot be decoded are findings, step by step", () =>
  withThings(newStorage(), async ({ things, database, engine, store, environment }) => {
    for (const collection of [things, engine.database("other").collection("more")]) {
      await collection.createIndex("n");
      await collection.insert({ _id: "a", n: 1 });
    }
    const { space } = (await catalogOf(store)).indexes[0]!;
    const [entry, document] = await collect(
      store.scan({ gte: rowRange(space, undefined, undefined).gte }),
    );
    await store.batch([
      { type: "delete", key: entry!.key },
      { type: "put", key: document!.key, value: Uint8Array.of(99) },
    ]);
    const step = (from: number) =>
      checkSomeIndexes(environment, store, { from, bytesMax: 1, pause: () => undefined });

    const { verdict, indexFindings, advice, copies } = await database.verify();
    const first = await step(0);
    const second = await step(first.next!);

    expect([verdict, copies[0]!.state, advice.length]).toEqual(["failed", "agrees", 2]);
    expect(indexFindings).toMatchObject([
      { database: "default", collection: "things", index: "n_1" },
      { database: "other", collection: "more" },
    ]);
    expect([first.findings, second.findings]).toEqual(indexFindings.map((each) => [each]));
    expect((await step(second.next!)).next).toBeUndefined();
  }));

test("writes, index builds, renames and drops raise no false alarm", () =>
  withThings(
    newStorage(),
    async ({ things, database }) => {
      const work = { isDone: false };
      const working = (async () => {
        await things.insertMany(Array.from({ length: 60 }, (_, n) => ({ n, s: `word${n}` })));
        await things.createIndex("n");
        await things.createIndex({ s: "text" });
        await things.updateMany({}, { $inc: { n: 1 } });
        await database.renameCollection("things", "moved");
        await database.collection("moved").drop();
        await database.compact();
      })().finally(() => (work.isDone = true));
      const verdicts = new Set<unknown>();

      while (!work.isDone) {
        verdicts.add((await database.verify()).verdict);
        await database.kv.put("tick", 1);
      }

      await working;
      expect([...verdicts]).toEqual(["ok"]);
    },
    1,
    true,
  ));

test("a signal ends the wait, closing ends the run, and bad options are refused", () =>
  withDatabase(newStorage(), async (database) => {
    const source = new CancelSource();
    const onProgress = (): void => source.cancel(new Error("enough"));

    await expect(database.verify({ signal: source.signal, onProgress })).rejects.toThrow("enough");
    for (const options of [{ signal: null }, { onProgress: 1 }, { deep: true }])
      await expect(database.verify(options as never)).rejects.toMatchObject({ code: "BAD_OPTION" });
    const verifying = database.verify().catch((error: unknown) => error);
    await database.close();

    expect(await verifying).toMatchObject({ code: "TXN_CLOSED" });
  }));

test("the progress of a run counts the bytes of the pages that it has passed", () =>
  withThings(newStorage(), async ({ database, store }) => {
    const step = { ...(await store.scrub(0, 1)), readCount: 7, pendingCount: 2 };
    const [reached, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    vi.spyOn(store, "scrub")
      .mockResolvedValueOnce(step)
      .mockImplementationOnce(() => (reached.resolve(), resumed.promise.then(() => step)));
    const verifying = database.verify();
    await reached.promise;

    const request = { type: "verify", runId: undefined, waitMs: 0 } as const;
    const { report } = await hostedExecutor(database).execute(request, {});
    resumed.resolve();
    await verifying;

    expect(report.progress).toMatchObject({ phase: "pages", doneBytes: 9 * PAGE_BYTES });
  }));
