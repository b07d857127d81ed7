/** Ada is in the teams `red` and `green`, and a stranger has added her to 1,000 further teams. */
import { sleep } from "@kvs/env";
import type { Collection, DocumentRules, HostedDatabase, RuledDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { Reader } from "../engine/live/reader.ts";
import { type Run, SMALL, newStorage, withDatabase } from "../fixture.ts";

const ADA = { sub: "ada", org: "red" };
const LET = { teams: { from: "members", match: { user: "$$user.sub" }, field: "team" } };
const IN_TEAMS = { team: { $in: "$$teams" } };
const BY_ID = { _id: 1 } as const;
const TOO_LARGE = /QUERY_TOO_LARGE.*must specify "team" or "_id"/u;

interface Site extends Run {
  readonly db: HostedDatabase;
  readonly ada: RuledDatabase;
  readonly tasks: Collection<object>;
}

function withSite<T>(
  rules: DocumentRules,
  body: (site: Site) => Promise<T>,
  furtherTeams = 1000,
): Promise<T> {
  return withDatabase(newStorage(), async (_, { environment }) => {
    const db = await openDatabase(environment, "ruled", { ...SMALL, history: "1h" });
    await db.collection("members").createIndex({ user: 1, team: 1 });
    const further = Array.from({ length: furtherTeams }, (__, n) => `further ${n}`);
    const teams = ["red", "green", ...further];
    await db
      .collection("members")
      .insertMany(teams.map((team) => ({ _id: team, user: "ada", team })));
    await db.collection("tasks").createIndex({ text: "search" });
    await db
      .collection("tasks")
      .insertMany(["red", "green", "blue"].map((team) => ({ _id: team, team, text: "apple" })));
    await db.collection("tasks").setRules({ let: LET, past: true, ...rules });
    const ada = db.as(ADA);
    const result = await body({ db, ada, tasks: ada.collection("tasks"), environment });
    expect((await db.stats()).openCursors).toBe(0);
    return result;
  });
}

/** Each names its team or its document. The id of a task is its first team. */
const CALLS: ((site: Site, team: string) => Promise<unknown>)[] = [
  ({ tasks }, team) => tasks.find({ filter: { team } }).toArray(),
  ({ tasks }, team) => tasks.find({ filter: { team }, sort: BY_ID, limit: 5 }).page(),
  ({ tasks }, team) => tasks.count({ team: { $in: [team, "blue"] }, text: "apple" }),
  ({ tasks }, team) => tasks.distinct("team", { $or: [{ team }, { team: "green" }] }),
  ({ tasks }, team) => tasks.aggregate([{ $match: { team } }, { $count: "n" }]).toArray(),
  async ({ tasks }, team) =>
    (await tasks.search({ text: "apple", filter: { team }, total: true })).total,
  ({ tasks }, _id) => tasks.get(_id),
  ({ tasks }, _id) => tasks.findOne({ _id }),
  ({ tasks }, _id) => tasks.count({ _id: { $in: [_id, "absent"] } }),
  async ({ db, ada }, _id) => {
    const past = ada.at((await db.stats()).version).collection("tasks");
    return [await past.get(_id), await past.count({ _id }), await past.count({ team: _id })];
  },
  ({ tasks }, team) => tasks.insert({ _id: `new ${team}`, team }),
  ({ tasks }, team) => tasks.insert({ _id: `both ${team}`, team: [team, "blue"] }),
  ({ tasks }, _id) => tasks.update(_id, { $set: { n: 1 } }),
  ({ tasks }, _id) => tasks.updateOne({ _id, n: 1 }, { $inc: { n: 1 } }),
  ({ tasks }, team) => tasks.updateOne({ team, _id: team }, { $set: { text: "pear" } }),
  ({ tasks }, team) => tasks.update(`new ${team}`, { team: "green" }),
  ({ ada }, team) => ada.transaction((tx) => tx.collection("tasks").deleteMany({ team, n: 2 })),
  ({ tasks }, team) => tasks.delete(`new ${team}`),
  ({ db }) => db.collection("tasks").find({ sort: BY_ID }).toArray(),
];

test("a query with relations names its team to a long lookup, as a plain query does", () =>
  withSite({ read: IN_TEAMS }, async ({ db, ada }) => {
    await db.collection("members").setRules({ read: { user: "$$user.sub" } });
    const relations = { member: { one: "members", localField: "team" } } as const;
    const tasks = ada
      .with({ collections: { members: {}, tasks: { relations } } })
      .collection("tasks");

    const found = await tasks
      .find({ filter: { team: "red" }, after: "", with: { member: true } })
      .page();

    expect(found.documents).toMatchObject([{ _id: "red", member: { user: "ada" } }]);
    await expect(tasks.findOne({}, { with: { member: true } })).rejects.toThrow(TOO_LARGE);
  }));

test.each<object>([
  IN_TEAMS,
  { team: { $nin: "$$teams" } },
  { $nor: [IN_TEAMS] },
  { $or: [IN_TEAMS, { $$teams: "staff" }] },
  { $$teams: "green" },
  { "$$user.org": { $in: "$$teams" } },
  { "$$user.org": { $nin: "$$teams" } },
])("under the rule %j, a long lookup gives the same outcomes as a short one", async (filter) => {
  const outcomesOf = async (site: Site): Promise<unknown[]> => {
    const outcomes = [];
    for (const team of ["red", "blue"])
      for (const call of CALLS)
        outcomes.push([team, String(call), await call(site, team).catch(String)]);
    return outcomes;
  };
  const rules = { read: filter, write: filter };

  const short = await withSite(rules, outcomesOf, 998);
  const long = await withSite(rules, outcomesOf, 999);

  expect(long).toEqual(short);
  expect(JSON.stringify(long)).not.toContain("QUERY_");
});

test("each document of one insert is tested against a long lookup with its own team", () =>
  withSite({ read: IN_TEAMS, write: IN_TEAMS }, async ({ tasks }) => {
    await tasks.insertMany([{ team: "red" }, { team: "green" }]);

    await expect(tasks.insertMany([{ team: "red" }, { team: "blue" }])).rejects.toThrow(
      "FORBIDDEN",
    );
  }));

test("a query that names no team fails, and does not return a part of its result", () =>
  withSite({ read: IN_TEAMS, write: IN_TEAMS }, async ({ tasks }) => {
    const $match = { team: "red" };

    for (const call of [
      () => tasks.count(),
      () => tasks.count({ $or: [$match, { text: "apple" }] }),
      () => tasks.count({ team: { $ne: "red" } }),
      () => tasks.count({ team: { $in: [/r/u] } }),
      () => tasks.search({ text: "apple" }),
      () => tasks.aggregate([{ $match }, { $unionWith: "tasks" }]).toArray(),
      () => tasks.aggregate([{ $set: $match }, { $match }]).toArray(),
      () => tasks.bulkWrite([{ deleteOne: { filter: $match } }, { deleteMany: { filter: {} } }]),
      () => tasks.find().live().next(),
    ])
      await expect(call(), String(call)).rejects.toThrow(TOO_LARGE);
  }));

test("a rule that needs the whole of a long lookup fails", () =>
  withSite({ read: { $$teams: { $size: 1 } } }, async ({ tasks }) => {
    await expect(tasks.get("red")).rejects.toThrow("only to test whether it contains a value");
  }));

test("a lookup that only a write rule needs whole does not keep her from reading", () =>
  withSite({ read: IN_TEAMS, write: { $$teams: { $size: 1 } } }, async ({ tasks }) => {
    expect(await tasks.get("red")).toBeDefined();
    await expect(tasks.delete("red")).rejects.toThrow("QUERY_TOO_LARGE");
  }));

test("a pipeline can name its team in $geoNear or $vectorSearch", () =>
  withSite({ read: IN_TEAMS }, async ({ db, tasks }) => {
    const all = db.collection("tasks");
    await all.updateMany({}, { $set: { place: [0, 0], vector: [1, 0] } });
    await all.createIndex({ place: "2d" });
    await all.createIndex({ vector: "vector" }, { dimensions: 2 });
    const filter = { team: "red" };

    for (const stage of [
      { $vectorSearch: { queryVector: [1, 0], limit: 5, filter } },
      { $geoNear: { near: [0, 0], distanceField: "distance", query: filter } },
    ])
      expect(await tasks.aggregate([stage]).toArray()).toMatchObject([{ _id: "red" }]);
  }));

test("a join with a ruled collection is not restricted by the filter of the pipeline", () =>
  withSite({ read: IN_TEAMS }, async ({ db, ada }) => {
    await db.collection("notes").setRules({ read: {} });
    const pipeline = [{ $match: { team: "red" } }, { $unionWith: "tasks" }];

    await expect(ada.collection("notes").aggregate(pipeline).toArray()).rejects.toThrow(TOO_LARGE);
  }));

test("a query for another team finds the documents that are also shared with her own", () =>
  withSite({ read: IN_TEAMS }, async ({ db, tasks }) => {
    await db.collection("tasks").insertMany([
      { _id: "shared", team: ["blue", "green"] },
      { _id: "hidden", team: ["blue", "black"] },
    ]);

    expect(await tasks.distinct("_id", { team: "blue" })).toEqual(["shared"]);
  }));

test("a query finds a document through another element of $elemMatch", () =>
  withSite({ read: { a: { $elemMatch: { ...IN_TEAMS, role: "owner" } } } }, async (site) => {
    const a = [{ team: "red" }, { team: "green", role: "owner" }];
    await site.db.collection("tasks").insert({ _id: "shared", a });

    expect(await site.tasks.distinct("_id", { "a.team": "red" })).toEqual(["shared"]);
  }));

test("under $nin, a query finds the arrays that have none of her teams", () =>
  withSite({ read: { team: { $nin: "$$teams" } } }, async ({ db, tasks }) => {
    await db.collection("tasks").insertMany([
      { _id: "hidden", team: ["blue", "green"] },
      { _id: "visible", team: ["blue", "black", null] },
    ]);

    expect(await tasks.distinct("_id", { team: "blue" })).toEqual(["blue", "visible"]);
    expect(await tasks.findOne({ _id: "visible" })).toBeDefined();
  }));

test("under $nin, a query fails if it would miss a document with an array of objects", () =>
  withSite({ read: { "a.team": { $nin: "$$teams" } } }, async ({ db, tasks }) => {
    await db.collection("tasks").insert({ _id: "visible", a: [{ team: "blue" }] });

    await expect(tasks.count({ "a.team": "blue" })).rejects.toThrow(/QUERY_TOO_LARGE.*an array/u);
    expect(await tasks.get("visible")).toBeDefined();
  }));

test("a write that follows another in one request must name its team or a single id", () =>
  withSite({ read: IN_TEAMS, write: IN_TEAMS }, async ({ db, tasks }) => {
    const insertThenDelete = (filter: object): Promise<{ deletedCount: number }> =>
      tasks.bulkWrite([
        { insertOne: { document: { _id: "new", team: "green" } } },
        { deleteMany: { filter } },
      ]);
    const _id = { $in: ["new", "absent"] };

    await expect(insertThenDelete({ _id })).rejects.toThrow(/QUERY_TOO_LARGE.*a single "_id"/u);

    expect(await db.collection("tasks").count({ _id })).toBe(0);
    expect((await insertThenDelete({ _id, team: "green" })).deletedCount).toBe(1);
    expect((await insertThenDelete({ _id: "new" })).deletedCount).toBe(1);
    const deletes = ["red", "green"].map((id) => ({
      deleteMany: { filter: { _id: { $in: [id, "absent"] } } },
    }));
    expect((await tasks.bulkWrite(deletes)).deletedCount).toBe(2);
  }));

test("a query for her own documents need not repeat the clauses without a lookup", () => {
  const read = { $or: [IN_TEAMS, { owner: "$$user.sub" }], deleted: { $ne: true } };
  return withSite({ read }, async ({ db, tasks }) => {
    await db.collection("tasks").insertMany([
      { _id: "own", team: "blue", owner: "ada" },
      { _id: "deleted", team: "blue", owner: "ada", deleted: true },
    ]);

    expect(await tasks.distinct("_id", { owner: "ada" })).toEqual(["own"]);
  });
});

test.each<[object, object, object]>([
  [{ team: { $nin: "$$teams" } }, { team: ["blue", "red"] }, { team: "blue" }],
  [
    { "a.team": { $nin: "$$teams" } },
    { a: [{ team: "blue" }, { team: "red" }] },
    { "a.team": "blue" },
  ],
  [{ "a.0": { $nin: "$$teams" } }, { a: [{ 0: "red" }] }, { _id: "hidden" }],
  [
    { a: { $not: { $elemMatch: IN_TEAMS } } },
    { a: [{ team: "blue" }, { team: "red" }] },
    { "a.team": "blue" },
  ],
  [{ a: { $not: { $elemMatch: { $in: "$$teams" } } } }, { a: ["blue", "red"] }, { a: "blue" }],
])("the rule %j hides %j although the query names another team", (read, document, filter) =>
  withSite({ read }, async ({ db, tasks }) => {
    await db.collection("tasks").insert({ _id: "hidden", ...document });

    expect(await tasks.distinct("_id", filter)).not.toContain("hidden");
    expect(await tasks.get("hidden")).toBeUndefined();
  }),
);

test("she can list her own memberships and leave, and then needs to name no team", () =>
  withSite({ read: IN_TEAMS }, async ({ db, ada, tasks }) => {
    const own = { user: "$$user.sub" };
    await db
      .collection("members")
      .setRules({ let: LET, read: { $or: [IN_TEAMS, own] }, delete: own });
    const members = ada.collection("members");

    expect(await members.count({ user: "ada" })).toBe(1002);
    expect(await members.delete("further 0")).toBe(true);
    await members.deleteMany({ user: "ada", team: { $ne: "red" } });

    expect(await tasks.distinct("_id")).toEqual(["red"]);
  }));

test("her write does not commit after she has left the team that it names", () =>
  withSite({ read: IN_TEAMS, write: IN_TEAMS }, async ({ db, ada }) => {
    // This membership sorts behind the part of the list that is read first.
    await db.collection("members").insert({ _id: "last", user: "ada", team: "zinc" });
    const tx = await ada.begin();
    await tx.collection("tasks").insert({ team: "zinc" });

    await db.collection("members").delete("last");

    await expect(tx.commit()).rejects.toThrow("TXN_CONFLICT");
  }));

test.each([{ team: "zinc" }, { _id: "late" }])(
  "a live query for %j follows documents and memberships",
  (filter) =>
    withSite({ read: IN_TEAMS }, async ({ db, environment: { clock } }) => {
      const reader = new Reader(db, { filter }, "tasks");
      const idsAfter = async (change: () => Promise<unknown>): Promise<unknown[]> => {
        const polling = reader.poll(10_000, { claims: ADA });
        await sleep(clock, 100);
        await change();
        await polling;
        return reader.ids;
      };
      const join = (): Promise<unknown> =>
        db.collection("members").insert({ _id: "last", user: "ada", team: "zinc" });
      await join();
      await reader.poll(0, { claims: ADA });

      const insert = () => db.collection("tasks").insert({ _id: "late", team: "zinc" });
      expect(await idsAfter(insert)).toEqual(["late"]);
      expect(await idsAfter(() => db.collection("members").delete("last"))).toEqual([]);
      expect(await idsAfter(join)).toEqual(["late"]);
    }),
);

test("a feed and explainRules test each document against a long lookup", () =>
  withSite({ read: IN_TEAMS }, async ({ db, tasks, environment: { clock } }) => {
    await db.setChangeRetention({ mode: "on" });
    const feed = tasks.watch()[Symbol.asyncIterator]();
    const first = feed.next();
    await sleep(clock, 100);

    await db.collection("tasks").updateMany({ _id: { $ne: "green" } }, { $set: { n: 1 } });

    expect((await first).value.changes).toMatchObject([{ id: "red" }]);
    await feed.return?.();
    expect(await db.collection("tasks").explainRules("red", ADA)).toMatchObject({
      read: { isAllowed: true },
      variables: [{ name: "$$user.sub" }, { name: "$$teams", value: ["red"] }],
    });
  }));
