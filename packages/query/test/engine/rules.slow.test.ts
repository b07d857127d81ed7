/** Rules on an embedded database. Ada is in the team `red`, and Bob in `red` and `blue`. */
import { sleep } from "@kvs/env";
import {
  type Collection,
  type Database,
  type DocumentRules,
  type HostedDatabase,
  type RuledDatabase,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { openDatabase } from "../../src/index.ts";
import { type Run, SMALL, newStorage, withDatabase } from "../fixture.ts";

const RULES = {
  let: { teams: { from: "members", match: { user: "$$user.sub" }, field: "team" } },
  read: { team: { $in: "$$teams" } },
  write: { team: { $in: "$$teams" }, owner: "$$user.sub" },
  fixed: ["team"],
};
const TASKS = [
  { _id: "own", team: "red", owner: "ada", n: 1, text: "apple" },
  { _id: "seen", team: "red", owner: "bob", n: 2, text: "apple pie" },
  { _id: "secret", team: "blue", owner: "bob", n: 0, text: "apple apricot" },
];

interface Site extends Run {
  readonly db: Database;
  readonly all: Collection<object>;
  readonly ada: RuledDatabase;
  readonly tasks: Collection<object>;
}

function withSite(body: (site: Site) => Promise<void>): Promise<void> {
  return withDatabase(newStorage(), async (_, { environment }) => {
    const db = await openDatabase(environment, "ruled", { ...SMALL, history: "1h" });
    const [all, ada] = [db.collection("tasks"), db.as({ sub: "ada" })];
    await db.collection("members").insertMany([
      { _id: "ada", user: "ada", team: "red" },
      { _id: "bob", user: "bob", team: ["red", "blue"] },
    ]);
    await all.insertMany(TASKS);
    await all.setRules(RULES);
    await body({ db, all, ada, tasks: ada.collection("tasks"), environment });
    expect((await db.stats()).openCursors).toBe(0);
  });
}

function check(name: string, body: (site: Site) => Promise<void>): void {
  test(name, () => withSite(body));
}

async function idsOf(found: { toArray(): Promise<object[]> }): Promise<string[]> {
  return (await found.toArray()).map((each) => (each as { _id: string })._id).toSorted();
}

check("a cursor that is closed stops its lookups", async ({ db }) => {
  // A lookup that ran to its end would fail with QUERY_TOO_LARGE.
  await db
    .collection("members")
    .insertMany(Array.from({ length: 1001 }, (_, team) => ({ user: "ada", team })));
  const request = { type: "find", collection: "tasks", query: {} } as const;
  await db.collection("tasks").setRules({ ...RULES, past: true });

  for (const at of [undefined, (await db.stats()).version]) {
    const cursor = await hostedExecutor(db as HostedDatabase).execute(request, {
      claims: { sub: "ada" },
      at,
    });
    await expect(Promise.all([cursor.next(1, 1000), cursor.close()])).rejects.toThrow("CANCELED");
  }
});

check("a read follows the rules that were set after the previous read", async ({ all, tasks }) => {
  expect(await idsOf(tasks.find())).toEqual(["own", "seen"]);

  await all.setRules({ read: { owner: "$$user.sub" } });

  expect(await idsOf(tasks.find())).toEqual(["own"]);
});

check("every kind of read leaves the hidden documents out", async ({ all, tasks }) => {
  await all.createIndex("owner");
  await all.createIndex({ text: "search" });
  const join = { from: "tasks", localField: "owner", foreignField: "owner", as: "same" };

  expect(await idsOf(tasks.find({ sort: { n: 1 }, limit: 1 }))).toEqual(["own"]);
  expect(await idsOf(tasks.find({ filter: { owner: "bob" } }))).toEqual(["seen"]);
  expect(await tasks.count({ $expr: { $divide: [1, "$n"] } })).toBe(2);
  expect(await tasks.distinct("team")).toEqual(["red"]);
  expect([await tasks.get("secret"), await tasks.findOne({ _id: "secret" })]).toEqual([
    undefined,
    undefined,
  ]);
  expect(await tasks.get("seen")).toEqual(TASKS[1]);
  expect(await idsOf(tasks.aggregate([{ $sample: { size: 3 } }]))).toEqual(["own", "seen"]);
  expect(
    await idsOf(
      tasks.aggregate([{ $lookup: join }, { $unwind: "$same" }, { $replaceWith: "$same" }]),
    ),
  ).toEqual(["own", "seen"]);
  expect(await tasks.search({ text: "apple", total: true })).toMatchObject({ total: 2 });
  expect(JSON.stringify(await tasks.complete("ap"))).not.toContain("apricot");
});

check(
  "a hidden document is absent for writes, but its id and unique keys stay taken",
  async ({ all, tasks }) => {
    const mine = { team: "red", owner: "ada" };
    await all.createIndex("n", { unique: true });

    expect([await tasks.delete("secret"), await tasks.update("secret", mine)]).toEqual([
      false,
      false,
    ]);
    expect(await tasks.updateOne({ _id: "secret" }, { $set: mine })).toMatchObject({
      matchedCount: 0,
    });
    expect(await tasks.deleteMany({ n: 0 })).toMatchObject({ deletedCount: 0 });
    await expect(tasks.update("secret", mine, { upsert: true })).rejects.toThrow("DUPLICATE_ID");
    await expect(
      tasks.updateOne({ _id: "secret" }, { $set: mine }, { upsert: true }),
    ).rejects.toThrow("DUPLICATE_ID");
    await expect(tasks.insert({ ...mine, n: 0 })).rejects.toThrow(
      "another document already has this key",
    );
    await expect(
      tasks.bulkWrite([{ insertOne: { document: { ...mine, n: 0 } } }], { ordered: false }),
    ).rejects.not.toThrow("secret");

    expect(await all.get("secret")).toEqual(TASKS[2]);
  },
);

test.each<[string, (site: Site) => Promise<unknown>]>([
  [
    'the insert: the condition {"owner":"$$user.sub"}',
    ({ tasks }) => tasks.insert({ team: "red", owner: "bob" }),
  ],
  ["every new array element", ({ tasks }) => tasks.insert({ team: ["red", "blue"], owner: "ada" })],
  ['the deletion of "seen"', ({ tasks }) => tasks.deleteMany({})],
  ['the update of "seen"', ({ tasks }) => tasks.update("seen", { $set: { owner: "ada" } })],
  ["after the update", ({ tasks }) => tasks.update("own", { team: "red", owner: "bob" })],
  ['"team" is fixed', ({ tasks }) => tasks.update("own", { $set: { team: ["red"] } })],
  [
    "the insert",
    ({ tasks }) => tasks.updateOne({ n: 7 }, { $set: { owner: "ada" } }, { upsert: true }),
  ],
  [
    "bypassValidation",
    ({ tasks }) => tasks.insertOne({ team: "red", owner: "ada" }, { bypassValidation: true }),
  ],
  [
    'collection "members" does not exist or has no rules',
    ({ ada }) => ada.collection("members").count(),
  ],
  [
    'collection "new" does not exist or has no rules',
    ({ ada }) => ada.collection("new").insert({}),
  ],
  [
    'collection "members" does not exist or has no rules',
    ({ tasks }) => tasks.aggregate([{ $unionWith: "members" }]).toArray(),
  ],
  ["aggregateInto", ({ tasks }) => tasks.aggregate([{ $out: "tasks" }]).toArray()],
  ["explain", ({ tasks }) => tasks.find().explain()],
  ["explain", ({ tasks }) => tasks.aggregate([]).explain()],
  ["a hint", ({ tasks }) => tasks.find({ hint: "_id_" }).toArray()],
  [
    "a collation",
    ({ tasks }) => tasks.find({ collation: { locale: "en", strength: 1 } }).toArray(),
  ],
  ["setRules", ({ tasks }) => tasks.setRules({ read: {} })],
  ["drop", ({ tasks }) => tasks.drop()],
  ['the request "get"', ({ ada }) => ada.transaction((tx) => tx.get("key"))],
  ["prepare", ({ ada }) => ada.transaction((tx) => tx.prepare("id"))],
  [
    "as is not allowed",
    ({ ada }) => (ada as Database).as({ sub: "bob" }).collection("tasks").count(),
  ],
  [
    "past: true",
    ({ ada, db }) => db.stats().then(({ version }) => ada.at(version).collection("tasks").count()),
  ],
  ["past: true", ({ tasks }) => tasks.watch()[Symbol.asyncIterator]().next()],
])("a refused call names its cause, and changes nothing (%#: %s)", (message, call) =>
  withSite(async (site) => {
    const { version } = await site.db.stats();

    await expect(call(site)).rejects.toMatchObject({
      code: "FORBIDDEN",
      message: expect.stringContaining(message),
    });

    expect((await site.db.stats()).version).toBe(version);
  }),
);

test.each<[object, object, string[]]>([
  [{ absent: "$$user.sub" }, {}, []],
  [{ absent: "$$user.sub" }, { sub: null }, []],
  [{ absent: { $in: "$$user.all" } }, { all: [null] }, []],
  [{ owner: "$$user.sub" }, { sub: { $ne: "" } }, []],
  [{ owner: { $in: "$$user.all" } }, { all: [/./u] }, []],
  [{ owner: "$$user.sub" }, { sub: "$$user.other", other: "bob" }, []],
  [{ owner: { $ne: "$$user.sub" } }, {}, []],
  [{ $nor: [{ owner: "$$user.sub" }] }, {}, []],
  [{ team: { $nin: "$$teams" } }, {}, []],
  [{ team: { $nin: "$$gone" } }, { sub: "ada" }, []],
  [{ team: { $nin: "$$teams" } }, { sub: "ada" }, ["secret"]],
  [{ team: { $in: ["blue", "$$teams"] } }, {}, ["secret"]],
  [{ $or: [{ owner: "$$user.sub" }, { n: 2 }] }, {}, ["seen"]],
  [{ n: { $gte: "$$user.plan.level" } }, { plan: { level: 2 } }, ["seen"]],
  [{ _id: "$$user.https://example.com/task" }, { "https://example.com/task": "own" }, ["own"]],
  [{ "$$user.roles": "admin", n: 0 }, { roles: ["admin"] }, ["secret"]],
  [{ "$$user.roles": { $ne: "banned" } }, {}, []],
  [{ $$teams: "blue" }, { sub: "ada" }, []],
])("the rule %j shows a caller with %j the documents %j", (read, claims, ids) =>
  withSite(async ({ db, all }) => {
    await all.setRules({
      let: { ...RULES.let, gone: { from: "gone", match: {}, field: "team" } },
      read,
    });
    const tasks = db.as(claims).collection("tasks");

    expect(await idsOf(tasks.find())).toEqual(ids);
    for (const { _id } of TASKS) {
      expect((await tasks.get(_id)) !== undefined).toBe(ids.includes(_id));
      expect(await tasks.count({ _id })).toBe(Number(ids.includes(_id)));
    }
  }),
);

check(
  "malformed rules are refused with their place, and the stored ones stay",
  async ({ db, all }) => {
    const cases: [unknown, string][] = [
      [undefined, "rules must be an object"],
      [{ raed: {} }, "did you mean read"],
      [{ read: true }, "{} for all documents"],
      [{ read: { owner: undefined } }, "read.owner"],
      [{ ...RULES, read: { team: { $in: "$$team" } } }, "did you mean $$teams"],
      [{ ...RULES, read: { team: "$$teams" } }, "is a list"],
      [{ write: { n: { $gtt: 1 } } }, "at write.n"],
      [{ read: { $expr: true } }, "cannot use $expr"],
      [{ read: { owner: { $regex: "$$user.sub" } } }, "$regex with a variable"],
      [{ read: { owner: { id: "$$user.sub" } } }, "by its dotted path"],
      [
        { let: { teams: { from: "members", field: "team" } } },
        'must have "from", "match" and "field"',
      ],
      [{ fixed: "team" }, "an array of paths"],
    ];
    await db.createCollection("log", { capped: true, size: 4096 });

    for (const [rules, message] of cases)
      await expect(all.setRules(rules as DocumentRules)).rejects.toThrow(message);

    await expect(db.collection("log").setRules(RULES)).rejects.toThrow("a capped collection");
    expect(await all.rules()).toEqual(RULES);
  },
);

check(
  "setRules advises the missing indexes, and explainRules names the clause",
  async ({ db, all }) => {
    expect(await all.setRules(RULES)).toEqual({
      suggestedIndexes: [
        { collection: "tasks", key: { team: 1 } },
        { collection: "members", key: { user: 1 } },
      ],
      warnings: [expect.stringContaining('fixed field "team"')],
    });
    await all.createIndex({ team: 1, n: 1 });
    await db.collection("members").createIndex("user");

    expect((await all.setRules(RULES)).suggestedIndexes).toEqual([]);
    expect(await all.explainRules("seen", { sub: "ada" })).toEqual({
      exists: true,
      read: { isAllowed: true },
      write: {
        isAllowed: false,
        reason: 'the condition {"owner":"$$user.sub"} of the "write" rule is not met',
      },
      variables: [
        { name: "$$user.sub", value: "ada" },
        { name: "$$teams", value: ["red"] },
      ],
    });
  },
);

check(
  "a query that names no team needs a lookup of at most a thousand values",
  async ({ db, tasks }) => {
    await db
      .collection("members")
      .insert({ user: "ada", team: Array.from({ length: 999 }, (_, at) => at) });
    expect(await tasks.count()).toBe(2);

    await db.collection("members").insert({ user: "ada", team: "more" });

    await expect(tasks.count()).rejects.toThrow("more than 1000 values");
  },
);

check(
  "writes take effect in the order of their calls, and sixteen callers lose none",
  async ({ db, tasks }) => {
    const task = { _id: "new", team: "red", owner: "ada", n: 1 };
    const writes = [
      tasks.insert(task),
      tasks.update("new", { $mul: { n: 5 } }),
      tasks.update("new", { $inc: { n: 1 } }),
    ];
    task.n = 100;
    await Promise.all(writes);

    await Promise.all(
      Array.from({ length: 16 }, (_, device) =>
        db
          .as({ sub: "ada", device })
          .collection("tasks")
          .update("new", { $inc: { n: 1 } }),
      ),
    );

    expect(await tasks.findOneAndDelete({ _id: "new" }, { projection: { n: 1 } })).toEqual({
      _id: "new",
      n: 22,
    });
  },
);

test.each<[string, (site: Site) => Promise<unknown>]>([
  ["her removal", ({ db }) => db.collection("members").delete("ada")],
  ["the drop of the members", ({ db }) => db.collection("members").drop()],
  ["new rules", ({ all }) => all.setRules({ read: {} })],
])("her transaction does not commit after %s, whatever isolation it asks for", (_, change) =>
  withSite(async (site) => {
    const tx = await site.ada.begin("read-committed");
    await tx.collection("tasks").update("own", { $set: { n: 9 } });

    await change(site);

    await expect(tx.commit()).rejects.toThrow("TXN_CONFLICT: a concurrent write changed");
  }),
);

check(
  "a write that waits for a lock fails if its caller is removed meanwhile",
  async ({ db, all, tasks, environment }) => {
    const tx = await db.begin();
    await tx.collection("tasks").insert({ _id: "new" });
    const inserting = tasks.insert({ _id: "new", team: "red", owner: "ada" }).catch(String);
    await sleep(environment.clock, 100);

    await db.collection("members").delete("ada");
    await tx.rollback();

    expect(await inserting).toContain("FORBIDDEN");
    expect(await all.get("new")).toBeUndefined();
  },
);

check(
  "her transaction locks nothing, and its lookups see its own writes",
  async ({ db, all, ada }) => {
    await db.collection("members").setRules({ write: { user: "$$user.sub", team: "green" } });
    await ada.transaction(async (tx) => {
      void tx.collection("members").insert({ user: "ada", team: "green" });
      void tx.collection("tasks").insert({ _id: "new", team: "green", owner: "ada" });
      expect(await idsOf(tx.collection("tasks").find())).toEqual(["new", "own", "seen"]);
    });
    const tx = await ada.begin({ mode: "pessimistic" });
    await tx.collection("tasks").delete("secret");

    expect(await all.delete("secret")).toBe(true);
    await tx.rollback();
  },
);

check("the past obeys the present rules and members", async ({ db, all, ada }) => {
  const then = ada.at((await db.stats()).version).collection("tasks");
  await all.setRules({ ...RULES, past: true });
  await all.deleteMany({});
  expect(await idsOf(then.find())).toEqual(["own", "seen"]);

  await db.collection("members").delete("ada");

  expect([await then.count(), await then.get("own")]).toEqual([0, undefined]);
});

check(
  "a feed shows no hidden version, and not the edit that comes with her removal",
  async ({ db, all, tasks, environment }) => {
    await all.setRules({ ...RULES, read: { team: { $in: ["$$teams", "open"] } }, past: true });
    await expect(tasks.watch()[Symbol.asyncIterator]().next()).rejects.toThrow(
      "turning on the change log",
    );
    await db.setChangeRetention({ mode: "on" });
    const feed = tasks.watch()[Symbol.asyncIterator]();
    const first = feed.next();
    await sleep(environment.clock, 100);

    await all.update("secret", { $set: { n: 5 } });
    await all.update("seen", { $set: { team: "blue" } });
    expect((await first).value.changes).toMatchObject([{ type: "delete", id: "seen" }]);
    await db.transaction(async (tx) => {
      await tx.collection("members").delete("ada");
      await tx.collection("tasks").update("own", { $set: { n: 5 } });
      await tx.collection("tasks").update("secret", { $set: { team: "open" } });
    });

    const { changes } = (await feed.next()).value;
    expect(changes).toMatchObject([{ type: "insert", id: "secret" }]);
    expect(JSON.stringify(changes)).not.toContain("blue");
    await feed.return?.();
  },
);

check("rules follow a rename, and end with a drop", async ({ db, ada, tasks }) => {
  await db.renameCollection("tasks", "errands");
  expect(await ada.collection("errands").count()).toBe(2);
  await expect(tasks.count()).rejects.toThrow("FORBIDDEN");

  await db.collection("errands").drop();
  await db.collection("errands").insertMany(TASKS);

  await expect(ada.collection("errands").count()).rejects.toThrow("FORBIDDEN");
});

check(
  "no array brings a further value past a condition of the rule write",
  async ({ all, tasks }) => {
    await all.setRules({
      read: {},
      write: { role: "viewer", level: { $lt: 3 }, editors: { $elemMatch: { $eq: "$$user.sub" } } },
    });
    const allowed = { role: "viewer", level: [1, 2], editors: ["ada", "bob"] };
    await all.insert({ ...allowed, _id: "high", level: [1, 9] });

    await tasks.insert(allowed);
    await tasks.update("high", { $push: { level: 2 } });
    for (const more of [{ role: ["viewer", "admin"] }, { level: [1, 9] }])
      await expect(tasks.insert({ ...allowed, ...more })).rejects.toThrow(
        "every new array element",
      );
    await expect(
      tasks.insert({ ...allowed, level: Array.from({ length: 200_000 }, () => 1) }),
    ).rejects.toThrow("131072 bytes");
  },
);

check(
  "a text index that begins with the rule's field serves a user without a team too",
  async ({ db, all, tasks }) => {
    await all.createIndex({ team: 1, text: "text" });
    const filter = { $text: { $search: "apple" } };

    expect([
      await tasks.count(filter),
      await db.as({ sub: "eve" }).collection("tasks").count(filter),
    ]).toEqual([2, 0]);
  },
);

check(
  "her insert does not create a collection that was renamed under her transaction",
  async ({ db, ada }) => {
    const tx = await ada.begin();
    await tx.collection("tasks").count();
    await db.renameCollection("tasks", "old");

    await expect(
      tx.collection("tasks").insert({ team: "red", owner: "ada" }),
    ).rejects.toMatchObject({ retryable: true });

    expect(await db.collections("tasks")).toEqual([]);
    await tx.rollback();
  },
);

check("with an index, she examines no more than with the filter by hand", async (site) => {
  const { db, all, tasks } = site;
  await db.collection("members").insert({ user: "ada", team: "t1" });
  await db.collection("members").createIndex("user");
  await all.insertMany(Array.from({ length: 600 }, (_, n) => ({ team: `t${n % 20}`, n })));
  await all.createIndex({ team: 1, n: 1 });
  await hostedExecutor(db as HostedDatabase).execute(
    { type: "setSlowQueryThreshold", thresholdMs: 0 },
    {},
  );
  let [documentsBefore, keysBefore] = [0, 0];
  const examinedBy = async (request: Promise<unknown>) => {
    await request;
    const { queries } = await hostedExecutor(db as HostedDatabase).execute(
      { type: "slowQueries" },
      {},
    );
    const documents = queries.reduce((sum, each) => sum + each.documentsExamined, -documentsBefore);
    const keys = queries.reduce((sum, each) => sum + each.keysExamined, -keysBefore);
    [documentsBefore, keysBefore] = [documentsBefore + documents, keysBefore + keys];
    return { documents, keys };
  };
  const requests: ((from: Collection<object>, filter: {}) => Promise<unknown>)[] = [
    (from, filter) => from.find({ filter }).toArray(),
    (from, filter) => from.find({ filter, sort: { n: -1 }, limit: 5 }).toArray(),
    (from, filter) => from.find({ filter: { ...filter, n: { $gt: 500 } } }).toArray(),
    (from, filter) => from.find({ filter, projection: { _id: 0, n: 1 } }).toArray(),
    (from, filter) => from.find({ filter: { $and: [filter, { team: "t1" }] } }).toArray(),
    (from, filter) => from.count(filter),
    (from, filter) => from.distinct("n", filter),
    (from, $match) => from.aggregate([{ $match }, { $sort: { n: 1 } }, { $limit: 3 }]).toArray(),
    (from, $match) => from.aggregate([{ $match }, { $group: { _id: "$team" } }]).toArray(),
    (from, filter) => from.updateOne({ ...filter, n: 1, owner: "ada" }, { $inc: { edits: 1 } }),
  ];

  for (const request of requests) {
    const teams = db.collection("members").distinct("team", { user: "ada" });
    const byHand = await examinedBy(teams.then(($in) => request(all, { team: { $in } })));
    const ruled = await examinedBy(request(tasks, {}));

    expect(ruled.documents, String(request)).toBeLessThanOrEqual(byHand.documents);
    expect(ruled.keys, String(request)).toBeLessThanOrEqual(byHand.keys);
    expect(ruled.keys, "the lookup's two keys, and some of tasks").toBeGreaterThan(2);
  }
});

check("setRules and dropRules write only if they change something", async ({ db, all }) => {
  const { version } = await db.stats();

  await all.setRules(RULES);
  const dropped = [
    await db.collection("members").dropRules(),
    await db.collection("new").dropRules(),
  ];

  expect(dropped).toEqual([false, false]);
  expect((await db.stats()).version).toBe(version);
  expect(await all.dropRules()).toBe(true);
});

check("explainRules reports a missing document, claim or rule", async ({ db, all }) => {
  const absent = { isAllowed: false, reason: "the document does not exist" };

  expect(await all.explainRules("absent", {})).toEqual({
    exists: false,
    read: absent,
    write: absent,
    variables: [
      { name: "$$user.sub", value: null },
      { name: "$$teams", value: null },
    ],
  });
  await expect(db.collection("members").explainRules("ada", {})).rejects.toThrow(
    /BAD_OPTION.*has no rules/u,
  );
  await expect(all.explainRules([] as never, {})).rejects.not.toThrow("has no rules");

  await all.setRules({ read: {}, delete: {} });

  expect(await all.explainRules("own", {})).toMatchObject({ write: { isAllowed: true } });
  expect(await all.explainRules("absent", {})).toMatchObject({ update: absent, delete: absent });
  expect(await all.explainRules("absent", {})).not.toHaveProperty("insert");
});

check("a version mismatch tells her as much as any other caller", async ({ all, tasks }) => {
  const failureIn = (collection: Collection<object>): Promise<unknown> =>
    collection.delete("own", { ifVersion: 7 }).catch(String);

  const failure = await failureIn(tasks);

  expect(failure).toContain("VERSION_MISMATCH");
  expect(failure).toBe(await failureIn(all));
});

check("she cannot write at a moment of the past", async ({ db, all }) => {
  await all.setRules({ ...RULES, past: true });
  const context = { claims: { sub: "ada" }, at: (await db.stats()).version };
  const request = { type: "remove", collection: "tasks", id: "own" } as const;

  const removing = async () => hostedExecutor(db as HostedDatabase).execute(request, context);

  await expect(removing()).rejects.toThrow("BAD_OPTION");
});

check("her transaction cannot join one in another database", async ({ db }) => {
  const executor = hostedExecutor(db as HostedDatabase);
  const { id } = await executor.begin({});

  await expect(executor.begin({ claims: { sub: "ada" }, joins: id })).rejects.toThrow(
    "several databases is not allowed",
  );
});

check(
  "a write that waits for a lock holds up only its own subject",
  async ({ db, all, environment }) => {
    await all.setRules({ read: {}, write: {} });
    const holder = await db.begin();
    await holder.collection("tasks").insert({ _id: "locked" });
    const ended: string[] = [];
    const insert = async (claims: object, _id: string): Promise<void> => {
      await db.as(claims).collection("tasks").insert({ _id });
      ended.push(_id);
    };

    const writes = [
      insert({ sub: "ada", token: 1 }, "locked"),
      insert({ sub: "ada", token: 2 }, "renewed"),
      insert({ sub: "bob" }, "other"),
    ];
    await sleep(environment.clock, 100);
    await holder.rollback();
    await Promise.all(writes);

    expect(ended).toEqual(["other", "locked", "renewed"]);
  },
);

test.each<[string, (ada: RuledDatabase, db: Database) => Promise<unknown>]>([
  ["explainRules", (_, db) => db.collection("tasks").explainRules("a", {})],
  ["a refused read", (ada) => ada.collection("other").count()],
  ["a refused write", (ada) => ada.collection("tasks").insert({})],
  [
    "a read of the past",
    async (ada, db) =>
      ada
        .at((await db.stats()).version)
        .collection("tasks")
        .count(),
  ],
  [
    "a refused read of the past",
    async (ada, db) =>
      ada
        .at((await db.stats()).version)
        .collection("other")
        .count(),
  ],
])("%s leaves no snapshot open", (_, call) =>
  withDatabase(newStorage(), async (__, { environment }) => {
    const { engine, store } = await openEngine(environment, {
      path: "ruled",
      historyMs: 3_600_000,
    });
    const db = engine.database("app");
    await db.collection("tasks").setRules({ read: {}, past: true });
    const before = store.stats().openSnapshots;

    await call(db.as({}), db).catch((error: unknown) =>
      expect(error).toMatchObject({ code: "FORBIDDEN" }),
    );

    expect(store.stats().openSnapshots).toBe(before);
  }),
);
