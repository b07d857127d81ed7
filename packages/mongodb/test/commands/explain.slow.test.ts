import { afterAll, expect, test } from "vitest";
import { RawClient, startWithAccounts } from "../raw-client.ts";
import { startGateway } from "../world.ts";

const world = await startGateway();
afterAll(() => world.close());
const db = (await world.connect()).db("shop");
await db
  .collection("c")
  .insertMany(Array.from({ length: 200 }, (_, n) => ({ a: n, b: n, c: n % 2 })));
await db.collection("c").createIndexes([{ key: { a: 1 } }, { key: { b: 1 } }]);

const SET = { $set: { isSeen: true } };
const DELETE = { delete: 1, filter: { c: 1 } };

function bulk(...ops: object[]): object {
  return { bulkWrite: 1, ops, nsInfo: [{ ns: "other.c" }, { ns: "shop.c" }] };
}

test.each<[object, object]>([
  [{ filter: { $or: [{ a: 1 }, { b: 2 }] } }, { stage: "FETCH", inputStage: { stage: "OR" } }],
  [{ filter: { a: 1 }, projection: { _id: 0, a: 1 } }, { stage: "PROJECTION_COVERED" }],
  [
    { filter: { $or: [{ a: 1 }, { b: 2 }] }, sort: { _id: 1 }, limit: 1 },
    { inputStage: { stage: "SORT_MERGE" } },
  ],
  [{ sort: { c: 1 } }, { stage: "SORT", inputStage: { stage: "COLLSCAN" } }],
  [{ sort: { a: -1 }, limit: 1 }, { inputStage: { indexName: "a_1", direction: "backward" } }],
  [{ sort: { _id: -1 } }, { inputStage: { indexName: "_id_", direction: "backward" } }],
  [{ sort: { $natural: -1 } }, { stage: "COLLSCAN" }],
])("the plan of %j is %j", async (query, winningPlan) => {
  const found = await db.command({ explain: { find: "c", ...query }, verbosity: "queryPlanner" });

  expect(found).toMatchObject({ queryPlanner: { winningPlan } });
  expect(found).not.toHaveProperty("executionStats");
});

test.each<[object, number]>([
  [{ findAndModify: "c", query: { c: 1 }, update: SET }, 1],
  [{ update: "c", updates: [{ q: { c: 1 }, u: SET }] }, 1],
  [{ update: "c", updates: [{ q: { c: 1 }, u: SET, multi: true }] }, 100],
  [{ aggregate: "c", pipeline: [{ $match: { c: 1 } }], cursor: {} }, 100],
  [bulk(DELETE), 1],
  [bulk({ ...DELETE, multi: true }), 100],
  [bulk({ ...DELETE, delete: 0 }), 0],
  [bulk({ update: 1, filter: { c: 1 }, updateMods: SET, multi: true }), 100],
])("%j would take %i documents, and writes none", async (explain, nReturned) => {
  expect(await db.command({ explain })).toMatchObject({ executionStats: { nReturned } });

  expect(await db.collection("c").countDocuments({ isSeen: true })).toBe(0);
});

test.each<[object[], string[], number]>([
  [[{ $project: { c: 1 } }], ["PROJECTION_DEFAULT", "FETCH", "IXSCAN"], 4],
  [
    [{ $sort: { a: 1 } }, { $limit: 2 }, { $unset: "c" }],
    ["PROJECTION_DEFAULT", "FETCH", "IXSCAN"],
    2,
  ],
])(
  "a pipeline that goes on with %j is explained as a find",
  async (stages, expected, nReturned) => {
    const pipeline = [{ $match: { a: { $gte: 196 } } }, ...stages];

    const found = await db.collection("c").aggregate(pipeline).explain("executionStats");

    const names = [];
    for (let stage = found["queryPlanner"].winningPlan; stage; stage = stage.inputStage)
      names.push(stage.stage);
    expect([names, found["executionStats"].nReturned]).toEqual([expected, nReturned]);
  },
);

test("a pipeline that only sorts by _id reads its index", async () => {
  const found = await db
    .collection("c")
    .aggregate([{ $sort: { _id: 1 } }, { $limit: 1 }])
    .explain();

  expect(found).toMatchObject({
    queryPlanner: { winningPlan: { inputStage: { indexName: "_id_", direction: "forward" } } },
  });
});

test("the stages of a pipeline have figures only if they are asked for", async () => {
  const explain = { aggregate: "c", pipeline: [{ $group: { _id: "$c" } }], cursor: {} };

  const plain = await db.command({ explain, verbosity: "queryPlanner" });
  const counted = await db.command({ explain, verbosity: "executionStats" });

  expect(plain["stages"][1]).not.toHaveProperty("nReturned");
  expect(counted["stages"][1]).toMatchObject({ $group: {}, nReturned: 2 });
});

test.each<[object, string]>([
  [{ explain: { find: "c" }, verbosity: "loud" }, '"verbosity" must be one of'],
  [{ explain: { insert: "c", documents: [{}] } }, "cannot be explained"],
  [{ explain: {} }, "cannot be explained"],
  [{ explain: { update: "c" } }, "updates"],
  [{ explain: { delete: "c", deletes: [] } }, "one statement"],
])("%j is refused", (command, message) => expect(db.command(command)).rejects.toThrow(message));

test.each<[object, number]>([
  [bulk(), 16],
  [bulk(DELETE, DELETE), 16],
  [bulk({ insert: 1, document: {} }), 20],
  [bulk({ ...DELETE, delete: 2 }), 2],
])("explaining %j fails with MongoDB's code %i", (explain, code) =>
  expect(db.command({ explain })).rejects.toMatchObject({ code }),
);

test("a bulkWrite is explained with the caller's rights in the database of its statement", async () => {
  await using own = await startWithAccounts();
  await own.addUser("ann", ["admin@shop"]);
  const ann = await RawClient.at(own, "ann");

  const allowed = await ann.ask({ explain: bulk(DELETE) });
  const refused = await ann.ask({ explain: bulk({ ...DELETE, delete: 0 }), $db: "shop" });

  expect(allowed).toMatchObject({ queryPlanner: { namespace: "shop.c" } });
  expect(refused).toMatchObject({ code: 13 });
});
