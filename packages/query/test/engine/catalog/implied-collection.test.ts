/** A collection that a write creates appears with the commit of that write, and not before. */
import { encodeDocument } from "@kvs/codec";
import {
  type Database,
  Encoded,
  type HostedDatabase,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

const DIVIDE = { $set: { each: { $divide: [10, "$units"] } } };

async function namesIn(database: Database): Promise<string[]> {
  return (await database.collections()).map(({ name }) => name);
}

/** Runs a body with the collection `sales`, in which `DIVIDE` fails at the second document. */
function withSales(body: (database: HostedDatabase) => Promise<void>): Promise<void> {
  return withDatabase(newStorage(), async (database) => {
    await database.collection("sales").insertMany([{ units: 1 }, { units: 0 }]);
    await body(database);
  });
}

function aggregate(database: Database, pipeline: object[]): Promise<unknown> {
  return database.collection("sales").aggregate(pipeline).toArray();
}

const FAILURES: Record<string, (database: HostedDatabase) => Promise<unknown>> = {
  "a failed $out": (database) => aggregate(database, [DIVIDE, { $out: "report" }]),
  "a failed $merge": (database) => aggregate(database, [DIVIDE, { $merge: "report" }]),
  "a $merge without the index that it needs": (database) =>
    aggregate(database, [{ $merge: { into: "report", on: "units" } }]),
  "a rolled-back insert": (database) =>
    database.transaction(async (tx) => {
      await tx.collection("report").insert({});
      throw new Error("changed my mind");
    }),
  "an upsert with a wrong version": (database) =>
    database.collection("report").update("a", {}, { upsert: true, ifVersion: 3 }),
  "an upsert that cannot be applied": (database) =>
    database.collection("report").updateOne({ n: "a" }, { $inc: { n: 1 } }, { upsert: true }),
};

test.for(Object.keys(FAILURES))("%s leaves no collection", (name) =>
  withSales(async (database) => {
    await expect(FAILURES[name]!(database)).rejects.toThrow(Error);

    expect(await namesIn(database)).toEqual(["sales"]);
    expect(await database.createCollection("report", { capped: true, size: 4096 })).toBe(true);
  }),
);

test.for(["$out", "$merge"])("a gateway's %s creates its target only if it succeeds", (stage) =>
  withSales(async (database) => {
    const run = async (first: object): Promise<unknown> => {
      const pipeline = new Encoded(
        encodeDocument({ pipeline: [first, { [stage]: "report" }] } as never),
      );
      const names = { collection: "sales", into: "report", reads: [] };
      return hostedExecutor(database).execute(
        { type: "aggregateInto", ...names, pipeline, atomicity: "document" },
        { insertionOrder: true },
      );
    };

    await expect(run(DIVIDE)).rejects.toThrow("divi");
    expect(await namesIn(database)).toEqual(["sales"]);
    await run({ $match: {} });

    const [report] = await database.collections();
    expect(report).toMatchObject({ name: "report", options: { insertionOrder: true } });
    expect(await database.collection("report").countDocuments()).toBe(2);
  }),
);

test.for(["$out", "$merge"])("%s without results creates its target", (stage) =>
  withSales(async (database) => {
    await aggregate(database, [{ $match: { units: 7 } }, { [stage]: "report" }]);

    expect(await namesIn(database)).toEqual(["report", "sales"]);
  }),
);

test("a transaction creates only the collections whose inserts it commits", async () => {
  const storage = newStorage();
  await withDatabase(storage, async (database) => {
    const tx = await database.begin();
    await tx.collection("kept").insert({ _id: "a" });
    const savepoint = await tx.savepoint();
    await tx.collection("undone").insert({});
    await tx.rollbackTo(savepoint);
    expect(await namesIn(database)).toEqual([]);

    await tx.commit();
    await database.collection("kept").delete("a");
  });

  expect(await withDatabase(storage, namesIn)).toEqual(["kept"]);
});

test.for(["optimistic", "pessimistic"] as const)(
  "%s transactions that insert into one new collection all commit, also if they are prepared",
  (mode) =>
    withDatabase(newStorage(), async (database) => {
      const all = await Promise.all([0, 1, 2, 3].map(() => database.begin({ mode })));
      for (const tx of all) await tx.collection("events").insert({});

      await Promise.all([all[0]!.prepare("a"), all[1]!.prepare("b")]);
      await Promise.all([all[2]!.commit(), all[3]!.commit()]);
      await Promise.all([database.commitPrepared("a"), database.commitPrepared("b")]);

      expect(await database.collection("events").deleteMany({})).toMatchObject({ deletedCount: 4 });
      expect(await namesIn(database)).toEqual(["events"]);
    }),
);

test("a rename onto a new collection either precedes its first insert or is refused", () =>
  withDatabase(newStorage(), async (database) => {
    const outcomes = new Set<boolean>();
    for (let delay = 0; delay < 100; delay += 5) {
      const target = `report${delay}`;
      await database.collection("sales").insert({});
      const tx = await database.begin();
      await tx.collection(target).insert({ _id: "first" });

      const renaming = database.renameCollection("sales", target);
      for (let tick = 0; tick < delay; tick++) await Promise.resolve();
      const [renamed, committed] = await Promise.allSettled([renaming, tx.commit()]);

      const isCommitted = committed.status === "fulfilled";
      outcomes.add(isCommitted);
      expect(renamed.status).toBe(isCommitted ? "rejected" : "fulfilled");
      expect((await database.collection(target).get("first")) !== undefined).toBe(isCommitted);
    }
    expect(outcomes.size).toBe(2);
  }));

test("createCollection without options does not disturb a transaction that inserts into the new collection", () =>
  withDatabase(newStorage(), async (database) => {
    const tx = await database.begin();
    await tx.collection("events").insert({ _id: "a" });

    const answers = await Promise.all([0, 1].map(() => database.createCollection("events")));
    expect(await namesIn(database)).toEqual(["events"]);
    await tx.collection("events").insert({ _id: "b" });
    await tx.commit();

    expect(answers.filter(Boolean)).toHaveLength(1);
    expect(await database.collection("events").count()).toBe(2);
  }));
