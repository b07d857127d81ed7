import { type DocumentRules, defineDatabase, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

const ADA = { sub: "ada", teams: ["red", "blue"] };
const OWNED = { owner: "$$user.sub" };
const FREE = { ...OWNED, plan: "free" };
const AS_ADMIN = { "$$user.role": "admin" };

function outcomeOf(write: Promise<unknown>): Promise<string> {
  return write.then(() => "done", String);
}

test.each<[object, object, boolean]>([
  [OWNED, { owner: ["ada", "bob"] }, false],
  [OWNED, { owner: ["ada"] }, true],
  [{ owner: { $all: ["$$user.sub"] } }, { owner: ["ada", "bob"] }, false],
  [{ "owner.id": "$$user.sub" }, { owner: [{ id: "ada" }, { id: "bob" }] }, false],
  [{ owner: { $elemMatch: { $eq: "$$user.sub" } } }, { owner: ["ada", "bob"] }, true],
  [{ teams: "$$user.teams" }, { teams: ["red", "blue"] }, true],
  [{ teams: "$$user.teams" }, { teams: [["red", "blue"], "green"] }, false],
  [{ "owners.0": "$$user.sub" }, { owners: ["ada", "bob"] }, true],
  [{ "owners.0": "$$user.sub" }, { owners: ["bob", { 0: "ada" }] }, false],
  [{ "owners.0": "$$user.sub" }, { owners: ["ada", { 0: "bob" }] }, false],
  [{ "owners.0.id": "$$user.sub" }, { owners: [{ id: "ada" }, { id: "bob" }] }, true],
  [{ "job.role": { $in: [null, "viewer"] } }, { job: [{ role: "viewer" }, {}] }, true],
  [{ "job.role": { $in: [null, "viewer"] } }, { job: [{ role: "admin" }, {}] }, false],
  [{ "job.roles": [] }, { job: [{ roles: ["admin"] }, { roles: [] }] }, false],
  [{ roles: ["a", "b"] }, { roles: ["a", "b"] }, true],
  [{ roles: ["a", "b"] }, { roles: [["a", "b"], "admin"] }, false],
])("under the write rule %j, whether Ada may insert %j is %j", (write, document, isAllowed) =>
  withDatabase(newStorage(), async (db) => {
    await db.collection("notes").setRules({ write });

    const outcome = await outcomeOf(db.as(ADA).collection<object>("notes").insert(document));

    expect(outcome).toMatch(isAllowed ? /^done$/u : /FORBIDDEN.* new array element.*\$elemMatch/u);
  }),
);

test("under equality with a claim, an update may keep other owners, but may not add one", () =>
  withDatabase(newStorage(), async (db) => {
    await db.collection("notes").insert({ _id: "a", owner: ["ada", "bob"] });
    await db.collection("notes").setRules({ read: OWNED, write: OWNED });
    const notes = db.as(ADA).collection("notes");

    await notes.update("a", { $set: { text: "new" } });

    await expect(notes.update("a", { $push: { owner: "eve" } })).rejects.toThrow("FORBIDDEN");
  }));

test.each<[object, object, boolean]>([
  [OWNED, { plan: "paid" }, false],
  [OWNED, { plan: null }, false],
  [OWNED, { plan: [] }, false],
  [OWNED, { limits: [{ seats: 9 }] }, false],
  [OWNED, { limits: { other: 9 } }, true],
  [{}, { plan: "paid" }, false],
  [FREE, { plan: "free" }, true],
  [{ plan: { $exists: true } }, { plan: "paid" }, true],
  [{ plan: { $ne: "paid" } }, { plan: "trial" }, true],
  [{ $nor: [{ plan: "paid" }] }, { plan: "trial" }, true],
  [{ $or: [FREE, OWNED] }, { plan: "free" }, true],
  [{ $or: [FREE, OWNED] }, { plan: "paid" }, false],
  [{ $or: [FREE, OWNED] }, { plan: ["free", "paid"] }, false],
  [{ $or: [{ ...AS_ADMIN, plan: { $exists: true } }, OWNED] }, { plan: "paid" }, false],
  [{ "plan.name": "free" }, { plan: { name: "free", seats: 9 } }, false],
  [{ limits: { $exists: true } }, { limits: { seats: 9 } }, false],
  [{ limits: { seats: 1 } }, { limits: { seats: 1 } }, true],
])("with fixed fields and the rule %j, whether Ada may insert %j is %j", (insert, set, isAllowed) =>
  withDatabase(newStorage(), async (db) => {
    await db.collection("profiles").setRules({ insert, fixed: ["_id", "plan", "limits.seats"] });
    const profiles = db.as(ADA).collection("profiles");

    const outcome = await outcomeOf(profiles.insert({ owner: "ada", ...set }));

    expect(outcome).toMatch(isAllowed ? /^done$/u : /FORBIDDEN.* is fixed.*"\$exists":true/u);
  }),
);

const WITH_DEFAULTS = defineDatabase({
  collections: {
    profiles: {
      schema: {
        type: "object",
        required: ["plan", "limits"],
        properties: {
          plan: { type: "string", default: "free" },
          limits: {
            type: "object",
            default: { seats: 1 },
            required: ["seats"],
            properties: { seats: { type: "number", default: 2 } },
          },
        },
      },
      rules: { read: OWNED, write: OWNED, delete: OWNED, fixed: ["plan", "limits.seats"] },
    },
  },
});

test.each<[object, boolean]>([
  [{}, true],
  [{ plan: "free" }, true],
  [{ limits: { other: 9 } }, true],
  [{ plan: "paid" }, false],
  [{ limits: { seats: 9 } }, false],
])("if fixed fields have defaults, whether Ada may insert and delete %j is %j", (set, isAllowed) =>
  withDatabase(newStorage(), async (db) => {
    await migrate(db, WITH_DEFAULTS);
    await db.collection("profiles").insert({ _id: "stored", owner: "ada", ...set });
    const profiles = db.as(ADA).collection("profiles");

    const inserted = await outcomeOf(profiles.insert({ owner: "ada", ...set }));
    const deleted = await outcomeOf(profiles.delete("stored"));

    for (const outcome of [inserted, deleted])
      expect(outcome).toMatch(isAllowed ? /^done$/u : /FORBIDDEN.* is fixed/u);
  }),
);

test("an upsert cannot set a fixed field that the insert rule does not test", () =>
  withDatabase(newStorage(), async (db) => {
    await db.collection("profiles").setRules({ read: OWNED, write: OWNED, fixed: ["plan"] });
    const profiles = db.as(ADA).collection("profiles");

    const upsert = profiles.updateOne({ owner: "ada" }, { $set: { plan: 1 } }, { upsert: true });

    await expect(upsert).rejects.toThrow('the field "plan" is fixed');
  }));

test.each<[DocumentRules, boolean]>([
  [{}, false],
  [{ insert: {} }, false],
  [{ insert: { $or: [FREE, OWNED] } }, false],
  [{ insert: false }, true],
  [{ insert: FREE }, true],
  [{ insert: AS_ADMIN }, true],
  [{ insert: { $or: [FREE, AS_ADMIN] } }, true],
])("under %j, whether Ada may delete a document with a fixed field is %j", (rules, isAllowed) =>
  withDatabase(newStorage(), async (db) => {
    const all = db.collection("profiles");
    await all.insertMany([
      { _id: "with", owner: "ada", plan: "free" },
      { _id: "without", owner: "ada" },
    ]);
    await all.setRules({ read: OWNED, write: OWNED, delete: OWNED, fixed: ["plan"], ...rules });
    const profiles = db.as(ADA).collection("profiles");

    const explained = await all.explainRules("with", ADA);
    const outcome = await outcomeOf(profiles.delete("with"));

    expect(outcome).toMatch(isAllowed ? /^done$/u : /FORBIDDEN.*"plan" is fixed/u);
    expect(explained.delete!.isAllowed).toBe(isAllowed);
    expect(await profiles.delete("without")).toBe(true);
  }),
);

test("a long lookup does not hide that the caller may insert a document again", () =>
  withDatabase(newStorage(), async (db) => {
    const team = Array.from({ length: 1001 }, (_, at) => at);
    await db.collection("members").insert({ team });
    await db.collection("profiles").insert({ _id: "a", team: "other", plan: "free" });
    await db.collection("profiles").setRules({
      let: { teams: { from: "members", match: {}, field: "team" } },
      read: {},
      insert: { team: { $in: "$$teams" } },
      delete: {},
      fixed: ["plan"],
    });

    const deletion = db.as(ADA).collection("profiles").delete("a");

    await expect(deletion).rejects.toThrow('"plan" is fixed');
  }));
