/** Collections in the order of insertion, capped collections and time series. */
import assert from "node:assert/strict";
import { type Collection } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

interface Line {
  readonly _id: string;
  readonly level?: string;
}

interface Reading {
  readonly at: Date;
  readonly room: string;
  readonly celsius: number;
}

const SERIES = { timeseries: { timeField: "at", metaField: "room" } } as const;

async function idsOf(lines: Collection<Line>): Promise<string> {
  return (await lines.find().toArray()).map(({ _id }) => _id).join("");
}

function reading(minute: number, room: string, celsius: number): Reading {
  return { at: new Date(Date.UTC(2026, 2, 1, 10, minute)), room, celsius };
}

export const KIND_CASES: readonly ConformanceCase[] = [
  {
    name: "with insertionOrder, an update keeps a document's place, and a new insert comes last",
    async run(database) {
      await database.createCollection("inbox", { insertionOrder: true });
      const inbox = database.collection<Line>("inbox");
      await inbox.insertMany([{ _id: "m" }, { _id: "z" }, { _id: "a" }]);

      await inbox.updateOne({ _id: "z" }, { $set: { level: "read" } });
      await inbox.delete("m");
      await database.transaction((own) => own.collection<Line>("inbox").insert({ _id: "m" }));

      assert.equal(await idsOf(inbox), "zam");
      assert.deepEqual(await inbox.find({ sort: { $natural: -1 } }).first(), { _id: "m" });
    },
  },
  {
    name: "a capped collection evicts its oldest documents, by the limits that it has at an insert",
    async run(database) {
      await database.createCollection("log", { capped: true, size: 100_000, max: 3 });
      const log = database.collection<Line>("log");
      for (const _id of "edcba") await log.insert({ _id });
      assert.equal(await idsOf(log), "cba");

      await database.changeCollection("log", { size: 1 });
      await log.insert({ _id: "z" });

      assert.equal(await idsOf(log), "z");
      await expectError("BAD_OPTION", () => database.createCollection("other", { capped: true }));
    },
  },
  {
    name: "a tailable cursor gives what matches, then what is inserted, and fails when it is overtaken",
    async run(database) {
      await database.createCollection("log", { capped: true, size: 100_000, max: 2 });
      const log = database.collection<Line>("log");
      await log.insertMany([{ _id: "z", level: "error" }, { _id: "y" }]);
      const errors = log.find({ filter: { level: "error" } }).tail();

      const first = await errors.next();
      const [second] = await Promise.all([errors.next(), log.insert({ _id: "a", level: "error" })]);
      for (const _id of "bcd") await log.insert({ _id });

      assert.deepEqual([first.value?._id, second.value?._id], ["z", "a"]);
      await expectError("HISTORY_LOST", () => errors.next());
      await expectError("COLLECTION_NOT_FOUND", () =>
        database.collection("none").find().tail().next(),
      );
    },
  },
  {
    name: "return() ends a tailable cursor that waits for a document",
    async run(database) {
      await database.createCollection("log", { capped: true, size: 100_000 });
      const log = database.collection<Line>("log");
      const errors = log.find({ filter: { level: "error" } }).tail();
      const waiting = errors.next();
      await log.insert({ _id: "a" });

      await errors.return();

      assert.equal((await waiting).done, true);
    },
  },
  {
    name: "a time series takes late points, and finds and groups them by series and time",
    async run(database) {
      await database.createCollection("heat", SERIES);
      const heat = database.collection<Reading>("heat");
      await heat.insertMany([
        reading(70, "hall", 30),
        reading(5, "roof", 4),
        reading(9, "hall", 21),
      ]);
      await heat.insert(reading(1, "hall", 19));
      const hour = { $dateTrunc: { date: "$at", unit: "hour" } };

      const means = await heat
        .aggregate([
          { $match: { room: "hall" } },
          { $group: { _id: hour, mean: { $avg: "$celsius" } } },
          { $sort: { _id: 1 } },
        ])
        .toArray();

      assert.deepEqual(means, [
        { _id: new Date("2026-03-01T10:00:00Z"), mean: 20 },
        { _id: new Date("2026-03-01T11:00:00Z"), mean: 30 },
      ]);
      assert.equal(await heat.count({ at: { $lt: new Date("2026-03-01T10:09:00Z") } }), 2);
      await expectError("BAD_OPTION", () => database.collection("heat").insert({ room: "hall" }));
      await expectError("BAD_OPTION", () => heat.get("an id"));
    },
  },
  {
    name: "a transaction changes the points of a time series together, or not at all",
    async run(database) {
      await database.createCollection("heat", SERIES);
      const heat = database.collection<Reading>("heat");
      await heat.insertMany([reading(1, "hall", 19), reading(2, "roof", 4)]);
      const change = (isFailing: boolean): Promise<void> =>
        database.transaction(async (transaction) => {
          const own = transaction.collection<Reading>("heat");
          await own.insert(reading(3, "roof", 7));
          await own.updateMany({ room: "roof" }, { $inc: { celsius: 1 } });
          await own.deleteMany({ room: "hall" });
          if (isFailing) throw new Error("given up");
        });

      await assert.rejects(change(true), /given up/);
      assert.deepEqual(await heat.distinct("celsius"), [4, 19]);
      await change(false);
      assert.deepEqual(await heat.distinct("celsius"), [5, 8]);
    },
  },
  {
    name: "the retention of a time series is listed, changed and turned off",
    async run(database) {
      const retention = async (): Promise<unknown> =>
        (await database.collections("heat"))[0]!.options.expireAfterSeconds;
      await database.createCollection("heat", { ...SERIES, expireAfterSeconds: 60 });
      assert.equal(await retention(), 60);

      await database.changeCollection("heat", { expireAfterSeconds: 3600 });
      assert.equal(await retention(), 3600);
      await database.changeCollection("heat", { expireAfterSeconds: "off" });
      assert.equal(await retention(), undefined);
    },
  },
  {
    name: "the types refuse the options of a collection that the database refuses",
    async run(database) {
      await database.createCollection("heat", SERIES);
      const wrongCalls = [
        // @ts-expect-error -- a time series needs its timeField
        () => database.createCollection("a", { timeseries: { metaField: "room" } }),
        // @ts-expect-error -- there is no such granularity
        () => database.changeCollection("heat", { timeseries: { granularity: "days" } }),
        // @ts-expect-error -- a size is a number of bytes
        () => database.createCollection("c", { capped: true, size: "1 MB" }),
        // @ts-expect-error -- the order never changes
        () => database.changeCollection("heat", { insertionOrder: true }),
        // @ts-expect-error -- the fields of a time series never change
        () => database.changeCollection("heat", { timeseries: { timeField: "when" } }),
      ];

      for (const call of wrongCalls) await expectError("BAD_OPTION", call);
    },
  },
];
