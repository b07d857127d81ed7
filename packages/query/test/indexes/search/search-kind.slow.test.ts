import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { open } from "../../../wiring/index.ts";
import type { Things } from "../fixture.ts";
import { ids, meta } from "./fixture.ts";

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-search-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

function words(query: string): object {
  return { searchBox: { query } };
}

test("a transaction finds its own writes, and others find them from its commit on", async () => {
  await using db = await open(await newFolder());
  const things: Things = db.collection("things");
  await things.insertMany([1, 2].map((_id) => ({ _id, text: "old wine" })));
  await things.createIndex({ text: "search" });
  const transaction = await db.begin();
  const own: Things = transaction.collection("things");

  await own.insert({ _id: 3, text: "young wine" });
  await own.updateOne({ _id: 1 }, { $set: { text: "vinegar" } });
  await own.deleteOne({ _id: 2 });

  expect(await ids(own, words("wine"))).toEqual([3]);
  expect(await ids(things, words("wine"))).toEqual([1, 2]);
  await transaction.commit();
  expect(await ids(things, words("wine OR vinegar"))).toEqual([1, 3]);
});

test("a text that ends in half an emoji is searched and completed", async () => {
  await using db = await open(":memory:");
  const things: Things = db.collection("things");
  await things.insert({ _id: 1, text: "old wine" });
  await things.createIndex({ text: "search" });

  expect((await things.search("wine \ud83d")).hits).toHaveLength(1);
  expect(await things.complete("\ude00 wi")).toHaveLength(1);
});

test("each of sixteen callers finds what it has just written, and all is found after a restart", async () => {
  const folder = await newFolder();
  const callers = Array.from({ length: 16 }, (_, at) => at);
  {
    await using db = await open(folder);
    const things: Things = db.collection("things");
    await things.createIndex({ "$**": "search" });

    await Promise.all(
      callers.map(async (caller) => {
        await things.insert({ _id: caller, text: `caller${caller} round0` });
        for (let round = 1; round <= 6; round++) {
          await things.updateOne(
            { _id: caller },
            { $set: { text: `caller${caller} round${round}` } },
          );
          expect(await ids(things, words(`caller${caller} round${round}`))).toEqual([caller]);
          expect(await ids(things, words(`caller${caller} round${round - 1}`))).toEqual([]);
        }
      }),
    );
  }

  await using db = await open(folder);
  expect(await meta(db.collection("things"), words("round6"))).toEqual({
    count: { lowerBound: 16 },
  });
});
