import { type DocumentObject } from "@kvs/codec";
import { type Collection, type HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

type Things = Collection<DocumentObject>;

/** The first half of the documents are long, so their pages hold a fifth as many. Other collections lie on both sides. */
function withThings(
  body: (things: Things, database: HostedDatabase) => Promise<void>,
): Promise<void> {
  return withDatabase(newStorage(), async (database) => {
    const things: Things = database.collection("things");
    await database.collection("before").insert({ _id: -1 });
    await things.insertMany(
      Array.from({ length: 600 }, (_, _id) => ({ _id, text: "x".repeat(_id < 300 ? 300 : 20) })),
    );
    await database.collection("after").insert({ _id: -2 });
    await body(things, database);
  });
}

async function drawn(things: Things, size: number): Promise<number[]> {
  const found = await things.aggregate([{ $sample: { size } }]).toArray();
  return found.map(({ _id }) => _id as number);
}

test("a small sample examines only its documents, also behind a projection; a large or filtered one scans", () =>
  withThings(async (things) => {
    const examined = async (size: number, ...before: object[]): Promise<string> => {
      const { query, documentsReturned } = await things
        .aggregate([...before, { $sample: { size } }])
        .explain();
      return `${documentsReturned} of ${query!.documentsExamined}`;
    };

    expect([
      await examined(3),
      await examined(3, { $unset: "text" }),
      await examined(100),
      await examined(3, { $match: { text: "none" } }),
    ]).toEqual(["3 of 3", "3 of 3", "100 of 600", "0 of 600"]);
  }));

test("documents are drawn alike, whatever their length and however many versions they have", () =>
  withThings(async (things, database) => {
    const keeper = await database.begin({ isolation: "snapshot" }); // it keeps the old versions
    await keeper.collection("things").count();
    for (let n = 0; n < 3; n++) await things.updateMany({ _id: { $gte: 500 } }, { $set: { n } });

    const samples = [];
    for (let round = 0; round < 30; round++) samples.push(await drawn(things, 20));

    const hundreds = Map.groupBy(samples.flat(), (id) => Math.floor(id / 100));
    expect(samples.map((ids) => new Set(ids).size)).toEqual(samples.map(() => 20));
    expect([...hundreds.keys()].toSorted((left, right) => left - right)).toEqual([
      0, 1, 2, 3, 4, 5,
    ]);
    expect(
      [...hundreds.values()]
        .map(({ length }) => length)
        .filter((count) => count < 65 || count > 135),
    ).toEqual([]);
    await keeper.rollback();
  }));

test("a sample is complete where nearly all rows are deleted, and in a transaction that has written", () =>
  withThings(async (things, database) => {
    const transaction = await database.begin({ isolation: "snapshot" }); // it keeps the deleted rows
    const own: Things = transaction.collection("things");
    await own.count();
    await things.deleteMany({ _id: { $gte: 4 } });
    const outside = await drawn(things, 5);
    await transaction.rollback();
    const within = await database.transaction(async (writing) => {
      await writing.collection("things").insert({ _id: 7 });
      return drawn(writing.collection("things"), 5);
    });

    expect([new Set(outside), outside.length]).toEqual([new Set([0, 1, 2, 3]), 4]);
    expect(new Set(within)).toEqual(new Set([0, 1, 2, 3, 7]));
  }));
