import { ObjectId } from "@kvs/codec";
import { type Collection, type DocumentRules, type RuledDatabase, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

const OPERATIONS = ["insert", "update", "delete"] as const;
const NEW = { _id: "new", n: 2 };
const CHANGE = { $set: { n: 2 } };
const UPSERT = { upsert: true };

type Write = (notes: Collection<object>, ada: RuledDatabase) => Promise<unknown>;

/** The ways to make each kind of write, in a collection that has `{ _id: "old", n: 1 }`. */
const WRITES: Record<(typeof OPERATIONS)[number], Write[]> = {
  insert: [
    (notes) => notes.insert(NEW),
    (notes) => notes.insertOne(NEW),
    (notes) => notes.update("new", NEW, UPSERT),
    (notes) => notes.updateOne({ _id: "new" }, CHANGE, UPSERT),
    (notes) => notes.updateMany({ n: 7 }, CHANGE, UPSERT),
    (notes) => notes.findOneAndReplace({ n: 7 }, NEW, UPSERT),
    (notes) => notes.bulkWrite([{ insertOne: { document: NEW } }]),
    (_, ada) => ada.transaction(async (tx) => tx.atCommit.collection("notes").insert(NEW)),
  ],
  update: [
    (notes) => notes.update("old", { n: 2 }),
    (notes) => notes.update("old", { n: 2 }, UPSERT),
    (notes) => notes.updateOne({ _id: "old" }, CHANGE, UPSERT),
    (notes) => notes.updateMany({}, [CHANGE]),
    (notes) => notes.replaceOne({ n: 1 }, { n: 2 }),
    (notes) => notes.findOneAndUpdate({ n: 1 }, CHANGE),
    (notes) => notes.bulkWrite([{ updateOne: { filter: {}, update: CHANGE } }]),
    (_, ada) =>
      ada.transaction(async (tx) => tx.atCommit.collection("notes").update("old", CHANGE)),
  ],
  delete: [
    (notes) => notes.delete("old"),
    (notes) => notes.deleteMany({}),
    (notes) => notes.findOneAndDelete({ n: 1 }),
    (notes) => notes.bulkWrite([{ deleteOne: { filter: {} } }]),
    (_, ada) => ada.transaction(async (tx) => tx.atCommit.collection("notes").delete("old")),
  ],
};

test.each(
  OPERATIONS.flatMap((operation): [DocumentRules, string[]][] => [
    [{ write: {}, [operation]: false }, OPERATIONS.filter((each) => each !== operation)],
    [{ write: false, [operation]: {} }, [operation]],
  ]),
)("under the rules %j, every way to write allows only %j", (rules, allowed) =>
  withDatabase(newStorage(), async (db) => {
    const all = db.collection("notes");
    const ada = db.as({ sub: "ada" });
    await all.setRules({ read: {}, ...rules });

    for (const operation of OPERATIONS) {
      for (const write of WRITES[operation]) {
        await all.deleteMany({});
        await all.insert({ _id: "old", n: 1 });

        const error = await write(ada.collection("notes"), ada).then(() => "none", String);

        const isAllowed = allowed.includes(operation);
        expect(error, String(write)).toMatch(isAllowed ? /^none$/u : /FORBIDDEN.* is false/u);
        const isUnchanged = (await all.count()) === 1 && (await all.count({ n: 1 })) === 1;
        expect(isUnchanged, String(write)).toBe(!isAllowed);
      }
    }
  }),
);

test("the rule update holds before and after, and insert and update bound each new element", () =>
  withDatabase(newStorage(), async (db) => {
    const all = db.collection("notes");
    await all.setRules({ read: {}, insert: { n: 1 }, update: { n: { $lt: 3 } }, delete: { n: 2 } });
    await all.insert({ _id: "high", n: 9 });
    const notes = db.as({ sub: "ada" }).collection("notes");

    await notes.insert({ _id: "a", n: 1 });

    await expect(notes.insert({ n: 2 })).rejects.toThrow('{"n":1} of the "insert" rule');
    await expect(notes.insert({ n: [1, 2] })).rejects.toThrow('"insert" rule is not met by every');
    await expect(notes.update("high", { n: 1 })).rejects.toThrow('of the "update" rule');
    await expect(notes.update("a", { n: 3 })).rejects.toThrow("after the update");
    await expect(notes.update("a", { n: [1, 3] })).rejects.toThrow('"update" rule is not met by');
    await expect(notes.delete("a")).rejects.toThrow('{"n":2} of the "delete" rule');
    await notes.update("a", { n: 2 });
    expect(await notes.delete("a")).toBe(true);
  }));

test("with only an update rule, a transaction cannot replace a fixed field by delete and insert", () =>
  withDatabase(newStorage(), async (db) => {
    const all = db.collection("profiles");
    const own = { _id: "$$user.sub" };
    await all.insert({ _id: "ada", name: "Ada", plan: "free" });
    await all.setRules({ read: own, update: own, fixed: ["plan"] });
    const ada = db.as({ sub: "ada" });

    await ada.collection("profiles").update("ada", { $set: { name: "A." } });
    const replacing = ada.transaction(async (tx) => {
      await tx.collection("profiles").delete("ada");
      await tx.collection("profiles").insert({ _id: "ada", plan: "paid" });
    });

    await expect(replacing).rejects.toThrow("FORBIDDEN");
    expect(await all.get("ada")).toEqual({ _id: "ada", name: "A.", plan: "free" });
  }));

test("explainRules gives a verdict on each operation if the rules tell them apart", () =>
  withDatabase(newStorage(), async (db) => {
    const notes = db.collection("notes");
    await notes.insert({ _id: "a", n: 1 });
    await notes.setRules({ read: { "$$user.sub": "ada" }, write: {}, delete: false });
    const allowed = { isAllowed: true };
    const hidden = { isAllowed: false, reason: expect.stringContaining('"read" rule') };

    expect(await notes.explainRules("a", { sub: "ada" })).toMatchObject({
      write: allowed,
      insert: allowed,
      update: allowed,
      delete: { isAllowed: false, reason: 'the "delete" rule is false' },
    });
    expect(await notes.explainRules("a", { sub: "bob" })).toMatchObject({
      write: hidden,
      insert: allowed,
      update: hidden,
      delete: hidden,
    });
  }));

test.each<[string, object]>([
  ["one owner", { owner: "ann" }],
  ["a second owner", { owner: ["ann", "bob"] }],
  ["another owner", { owner: "bob" }],
  ["more owners than the rules can test", { owner: Array.from({ length: 50_000 }, () => "ann") }],
])("for a document with %s, explainRules agrees with the writes", (_name, fields) =>
  withDatabase(newStorage(), async (db) => {
    const own = { owner: { $in: "$$user.sub" } };
    const claims = { sub: "ann" };
    const notes = db.collection("notes");
    await notes.insert({ _id: "a", ...fields });
    await notes.setRules({ read: {}, insert: own, update: own });
    const ruled = db.as(claims).collection("notes");

    const { insert, update } = await notes.explainRules("a", claims);
    const outcomes = await Promise.allSettled([
      ruled.insert({ _id: "b", ...fields }),
      ruled.update("a", { $set: { text: "new" } }),
    ]);

    expect([insert!.isAllowed, update!.isAllowed]).toEqual(
      outcomes.map(({ status }) => status === "fulfilled"),
    );
  }),
);

const TITLED = { type: "object", properties: { title: { type: "string" } } };
const KEYED = { type: "object", properties: { _id: { type: "object" } } };

test.each<[object, boolean]>([
  [TITLED, false],
  [{ type: "object", properties: { parent: KEYED } }, false],
  [KEYED, true],
  [{ anyOf: [KEYED] }, true],
  [{ $ref: "#/$defs/keyed", $defs: { keyed: KEYED } }, true],
])("under the declared schema %j, a ruled caller may use an object as _id: %j", (schema, may) =>
  withDatabase(newStorage(), async (db) => {
    await migrate(db, { collections: { issues: { schema, rules: { read: {}, write: {} } } } });
    const issues = db.as({ sub: "bob" }).collection<object>("issues");

    const outcomes = [
      await issues.insert({ _id: { toString: 1 } }).then(() => "stored", String),
      await issues.updateOne({ _id: { a: 1 } }, CHANGE, UPSERT).then(() => "stored", String),
    ];

    for (const outcome of outcomes)
      expect(outcome).toMatch(may ? /^stored$/u : /FORBIDDEN.*must not be an object/u);
  }),
);

test("a schema without _id still allows numbers, ObjectIds, and the objects of ordinary callers", () =>
  withDatabase(newStorage(), async (db) => {
    const rules = { read: {}, write: {} };
    await migrate(db, { collections: { issues: { schema: TITLED, rules } } });
    await db.collection("issues").insert({ _id: { a: 1 } });
    const issues = db.as({ sub: "bob" }).collection<object>("issues");

    await issues.insertMany([{ _id: 1 }, { _id: new ObjectId("0".repeat(24)) }, {}]);

    expect(await issues.updateMany({}, CHANGE)).toMatchObject({ modifiedCount: 4 });
  }));
