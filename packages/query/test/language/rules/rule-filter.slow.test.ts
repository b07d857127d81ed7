import { ObjectId, toDate } from "@kvs/codec/internal";
import { sleep } from "@kvs/env";
import type { Database, DocumentRules } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

const ADA = "a".repeat(24);
const BOB = "b".repeat(24);
const AS_ID = { $toObjectId: "$$user.sub" };
const LOOKUPS = {
  teams: { from: "members", match: { user: "$$user.sub" }, field: "team" },
  others: { from: "members", match: { user: { $ne: "$$user.sub" } }, field: "team" },
  byId: { from: "members", match: { user: AS_ID }, field: "team" },
};

/** Stores the documents and the rules, and returns the ids that a caller sees. */
async function visibleIds(
  db: Database,
  documents: object[],
  rules: DocumentRules,
  claims: object,
): Promise<unknown[]> {
  await db
    .collection("members")
    .insertMany([
      { user: new ObjectId(ADA), team: "red" },
      { user: null, team: "blue" },
      { team: "green" },
    ]);
  await db.collection("notes").insertMany(documents);
  await db.collection("notes").setRules(rules);
  return db.as(claims).collection("notes").distinct("_id");
}

const ANY_VALUES = [null, "red", "blue", [], [null], ["red"], [{}], [{ user: "bob" }], {}];
const ANY_DOCUMENTS = [{}, ...ANY_VALUES.map((a) => ({ a }))];

test.each<object>([
  { a: "$$user.sub" },
  { a: { $ne: "$$user.sub" } },
  { a: { $nin: "$$user.sub" } },
  { a: { $nin: ["x", "$$user.sub"] } },
  { a: { $not: { $gt: "$$user.sub" } } },
  { a: { $not: { $in: "$$user.sub" } } },
  { a: { $all: ["$$user.sub"] } },
  { a: { $ne: AS_ID } },
  { a: { $ne: "$$user.constructor" } },
  { a: { $elemMatch: { $ne: "$$user.sub" } } },
  { a: { $not: { $elemMatch: { $eq: "$$user.sub" } } } },
  { a: { $not: { $elemMatch: { user: "$$user.sub" } } } },
  { a: { $not: { $elemMatch: { $in: "$$teams" } } } },
  { a: { $not: { $elemMatch: { user: "$$user.sub", role: "owner" } } } },
  { a: { $not: { $elemMatch: { user: { $ne: "$$user.sub" } } } } },
  { a: { $not: { $elemMatch: { users: { $elemMatch: { $eq: "$$user.sub" } } } } } },
  { $nor: [{ a: "$$user.sub" }] },
  { $nor: [{ a: { $ne: "$$user.sub" } }] },
  { $nor: [{ "$$user.banned": true }] },
  { a: { $in: "$$teams" } },
  { a: { $in: "$$others" } },
  { a: { $nin: "$$teams" } },
  { a: { $nin: "$$byId" } },
  { $$teams: { $size: 0 } },
  { "$$user.sub": { $exists: true } },
  { "$$user.sub": { $exists: false } },
  { "$$user.sub": null },
])("the rule %j shows nothing to a visitor, nor to a caller whose claim is null", (read) =>
  withDatabase(newStorage(), async (db) => {
    expect(await visibleIds(db, ANY_DOCUMENTS, { let: LOOKUPS, read }, {})).toEqual([]);
    expect(await db.as({ sub: null }).collection("notes").count()).toBe(0);
  }),
);

test.each<[object, object, string[]]>([
  [{}, {}, ["draft", "public"]],
  [{ $or: [{ isPublic: true }, { owner: "$$user.sub" }] }, {}, ["public"]],
  [{ "$$user.sub": { $exists: true } }, { sub: "bob" }, ["draft", "public"]],
  [{ tags: { $not: { $elemMatch: { $eq: "$$user.sub" } } } }, { sub: "bob" }, ["public"]],
  [{ tags: { $not: { $elemMatch: { $eq: "bob" } } } }, {}, ["public"]],
  [{ tags: { $not: { $elemMatch: { $in: ["$$user.a", "$$user.b"] } } } }, { a: "x" }, []],
  [{ $nor: [{ "$$user.banned": true }] }, { banned: false }, ["draft", "public"]],
  [{ $nor: [{ owner: { $ne: "$$user.id" } }] }, { id: 7 }, ["draft"]],
  [{ owner: { $in: ["$$user.ids", /x/u] } }, { ids: [8, 7] }, ["draft"]],
  [{ tags: { $in: ["$$user.ids", /b/u] } }, {}, ["draft"]],
  [{ tags: { $in: "$$user.lists" } }, { lists: [["bob"], []] }, []],
  [{ owner: "$$user.a.b" }, { a: "text" }, []],
  [{ owner: "$$user..id" }, { "": { id: 7 } }, ["draft"]],
  [{ owner: "$$user.https://a.example/org.id" }, { "https://a.example/org": { id: 7 } }, ["draft"]],
  [{ owner: "$$user.a.b.c" }, { a: { b: { c: 7 } }, "a.b": { c: 8 } }, ["draft"]],
  [{ owner: "$$user.a.b.c" }, { a: { x: 1 }, "a.b": { c: 7 } }, ["draft"]],
])("the rule %j shows a caller with %j the documents %j", (read, claims, ids) =>
  withDatabase(newStorage(), async (db) => {
    const documents = [
      { _id: "draft", owner: 7, tags: ["bob"] },
      { _id: "public", isPublic: true, tags: [] },
    ];

    expect(await visibleIds(db, documents, { read }, claims)).toEqual(ids);
  }),
);

test.each<[object, unknown, string[]]>([
  [{ owner: "$$user.sub" }, ADA, ["text"]],
  [{ owner: AS_ID }, ADA, ["ada"]],
  [{ owner: AS_ID }, new ObjectId(ADA), ["ada"]],
  [{ owner: AS_ID }, ADA.toUpperCase(), []],
  [{ owner: { $ne: AS_ID } }, 7, []],
  [{ owner: { $in: [AS_ID, "$$user.sub"] } }, ADA, ["ada", "text"]],
  [{ owner: { $in: AS_ID } }, [ADA, BOB], ["ada", "bob"]],
  [{ owner: { $ne: AS_ID } }, ADA, ["bob", "text"]],
  [{ owner: { $ne: AS_ID } }, "ada", []],
  [{ owner: { $nin: AS_ID } }, [ADA, "bob"], []],
  [{ team: { $in: "$$byId" } }, ADA, ["bob"]],
  [{ team: { $nin: "$$byId" } }, "ada", []],
])("the rule %j shows the subject %j the documents %j", (read, sub, ids) =>
  withDatabase(newStorage(), async (db) => {
    const documents = [
      { _id: "ada", owner: new ObjectId(ADA) },
      { _id: "bob", owner: new ObjectId(BOB), team: "red" },
      { _id: "text", owner: ADA },
    ];

    expect(await visibleIds(db, documents, { let: LOOKUPS, read }, { sub })).toEqual(ids);
  }),
);

test.each<[object, string]>([
  [{ a: { $in: { $toObjectId: "$$teams" } } }, "requires a claim"],
  [{ a: { $regex: AS_ID } }, "$regex with a variable"],
  [{ a: { b: AS_ID } }, "by its dotted path"],
  [{ a: { ...AS_ID, b: 1 } }, "QUERY_"],
  [{ a: { $toObjectId: "text" } }, "$toObjectId"],
  [{ a: ["x", "$$user.sub"] }, "by its dotted path"],
  [{ a: { $in: ["x", { b: 1, c: ["$$user.sub"] }] } }, "by its dotted path"],
  [{ a: { $eq: { "$$user.sub": 1 } } }, "by its dotted path"],
  [{ a: { $not: { $elemMatch: { b: "$$teams" } } } }, "is a list"],
  [{ "\u00010": 1 }, "control character"],
  [{ a: "$$user." }, "unknown variable"],
  [{ a: "$$somethingElse" }, "use a name such as $$user.sub or $$teams or"],
  [{ "$$user.level": { $gtt: 1 } }, "at read.#0"],
  [{ a: "$$toObjectId:$$user.sub" }, "unknown variable"],
  [{ a: { $gt: "$$NOWW" } }, "did you mean $$NOW"],
])("setRules refuses %j", (read, message) =>
  withDatabase(newStorage(), async (db) => {
    await expect(db.collection("notes").setRules({ let: LOOKUPS, read })).rejects.toThrow(message);
  }),
);

test.each<[object, unknown, boolean]>([
  [{ a: { $size: 2 } }, [1, 2], true],
  [{ a: { $type: "array" } }, [1, 2], true],
  [{ a: [1, 2] }, [1, 2], true],
  [{ a: { $ne: 3 } }, [1, 2], true],
  [{ $nor: [{ a: 1, b: 1 }] }, [1, 2], true],
  [{ $nor: [{ a: 1 }], a: { $gt: 0 } }, [2, 3], true],
  [{ a: { $elemMatch: { n: 1 } } }, [{ n: 1 }, { n: 2 }], true],
  [{ $or: [{ a: 1 }, { a: { $size: 2 } }] }, [1, 2], true],
  [{ $or: [{ a: 1 }, { b: 1 }] }, [1, 2], false],
  [{ a: { $gte: "$$user.level" } }, [1, 2], false],
])("the insert rule %j allows the array %j: %s", (insert, a, isAllowed) =>
  withDatabase(newStorage(), async (db) => {
    await db.collection("notes").setRules({ insert });

    const inserting = db.as({ level: 2 }).collection("notes").insert({ a });

    expect(await inserting.then(() => "allowed", String)).toContain(
      isAllowed ? "allowed" : "every new array element",
    );
  }),
);

test("$$NOW is the time of each request, in reads, writes and lookups", () =>
  withDatabase(newStorage(), async (db, { environment: { clock } }) => {
    const end = toDate(clock.wallMs() + 1000);
    const current = { end: { $gt: "$$NOW" } };
    await db.collection("members").insert({ team: "red", end });
    await db.collection("notes").insertMany([{ _id: "timed", end }, { team: "red" }]);
    await db.collection("notes").setRules({
      let: { teams: { from: "members", match: current, field: "team" } },
      read: { $or: [current, { team: { $in: "$$teams" } }] },
      insert: { $$NOW: { $lt: end } },
    });
    const notes = db.as({}).collection("notes");
    await notes.insert({});
    expect(await notes.count()).toBe(2);

    await sleep(clock, 1000);

    expect([await notes.count(), await notes.get("timed")]).toEqual([0, undefined]);
    await expect(notes.insert({})).rejects.toThrow("FORBIDDEN");
  }));

test("a lookup that is named NOW keeps its meaning, also while it is unknown", () =>
  withDatabase(newStorage(), async (db) => {
    const rules = { let: { NOW: LOOKUPS.teams }, read: { team: { $nin: "$$NOW" } } };
    const documents = ["blue", "red"].map((team) => ({ _id: team, team }));

    expect(await visibleIds(db, documents, rules, { sub: new ObjectId(ADA) })).toEqual(["blue"]);
    expect(await db.as({}).collection("notes").count()).toBe(0);
  }));
