/**
 * An agent looks after support tickets through MongoDB's MCP server, over stdio. No model takes part.
 * With `indexCheck`, the server explains each query first, and refuses it unless it recognizes an index in the plan.
 * The collection starts with 99 closed tickets for each open one.
 */
import assert from "node:assert/strict";
import { Client } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";
import { MongoClient } from "mongodb";
import { USERS, database, everyUser, finish, step, uri } from "../steps.mjs";

const OPEN_OF_EACH = 10;
const CLOSED = 99 * USERS * OPEN_OF_EACH;
const tickets = (await new MongoClient(uri).connect()).db().collection("tickets");
await tickets.insertMany(
  Array.from({ length: CLOSED }, (_, at) => ({
    _id: at,
    state: "closed",
    owner: at % USERS,
    rank: at,
  })),
);

const env = {
  MDB_MCP_CONNECTION_STRING: uri,
  MDB_MCP_INDEX_CHECK: "true",
  MDB_MCP_TELEMETRY: "disabled",
  // These tools would call MongoDB's services, or Docker.
  MDB_MCP_DISABLED_TOOLS: "atlas,atlas-local,assistant",
  MDB_MCP_LOGGERS: "stderr",
  MDB_MCP_EXPORTS_PATH: `${import.meta.dirname}/exports`,
};
const args = ["node_modules/mongodb-mcp-server/dist/esm/index.js"];
const agent = new Client({ name: "agent", version: "1.0.0" });
await agent.connect(new StdioClientTransport({ command: process.execPath, args, env }));

async function call(name, given) {
  const result = await agent.callTool({
    name,
    arguments: { connectionId: "preconfigured", ...given },
  });
  if (result.isError)
    throw new Error(`${name}: ${result.content.map(({ text }) => text).join(" ")}`);
  return result.structuredContent;
}
const onTickets = (name, given) => call(name, { database, collection: "tickets", ...given });
const openOf = (owner) => ({ state: "open", owner });

await step("the agent finds the collection, its fields and its size", async () => {
  const { databases } = await call("list-databases");
  assert.ok(databases.find(({ name }) => name === database).size > 0);
  assert.deepEqual((await call("list-collections", { database })).collections, [
    { name: "tickets" },
  ]);
  const { schema } = await onTickets("collection-schema");
  assert.deepEqual(Object.keys(schema).toSorted(), ["_id", "owner", "rank", "state"]);
  assert.ok((await call("db-stats", { database })).stats.dataSize > CLOSED);
  assert.ok((await onTickets("collection-storage-size")).size > 0);
  await call("mongodb-logs");
});

// The server lets a query pass if `explain` fails, so only these refusals show that it gets plans at all.
await step("without an index, each kind of query is refused", async () => {
  const filter = { state: "closed" };
  const calls = {
    find: { filter },
    count: { query: filter },
    aggregate: { pipeline: [{ $match: filter }] },
    "update-many": { filter, update: { $set: { state: "lost" } } },
    "delete-many": { filter },
  };
  for (const [name, given] of Object.entries(calls))
    await assert.rejects(onTickets(name, given), /Index check failed/);
  assert.equal(await tickets.countDocuments(filter), CLOSED);
});

await step("an index is created and listed", async () => {
  const keys = { state: 1, owner: 1, rank: 1 };
  await onTickets("create-index", { name: "queue", definition: [{ type: "classic", keys }] });
  const { classicIndexes } = await onTickets("collection-indexes");
  assert.deepEqual(classicIndexes.at(-1), { name: "queue", key: keys });
});

await step("each user's new tickets are found and counted", async () => {
  await everyUser(async (user) => {
    const filter = openOf(user);
    const documents = Array.from({ length: OPEN_OF_EACH }, (_, rank) => ({ ...filter, rank }));
    await onTickets("insert-many", { documents });
    const found = await onTickets("find", {
      filter,
      projection: { _id: 0, rank: 1 },
      sort: { rank: -1 },
      limit: 2,
    });
    assert.deepEqual(found.documents, [{ rank: 9 }, { rank: 8 }]);
    assert.equal((await onTickets("count", { query: filter })).count, OPEN_OF_EACH);
  });
});

await step("ids, ranges and lists of values count as uses of an index", async () => {
  for (const [given, count] of [
    [{ filter: { _id: 5 } }, 1],
    [{ filter: { _id: { $in: [5, 6] } } }, 2],
    [{ filter: { _id: { $lt: 3 } } }, 3],
    [{ sort: { _id: -1 }, limit: 4 }, 4],
    [{ sort: { _id: 1 }, limit: 4 }, 4],
    [{ filter: openOf({ $in: [1, 2] }), limit: 5 }, 5],
    [{ filter: { state: "open", $or: [{ owner: 1 }, { owner: 2 }] }, limit: 6 }, 6],
  ]) {
    const found = await onTickets("find", given).catch(({ message }) =>
      assert.fail(`${JSON.stringify(given)}: ${message}`),
    );
    assert.equal(found.documents.length, count);
  }
});

await step("pipelines that begin at the index are allowed", async () => {
  const first = [{ $sort: { rank: 1 } }, { $limit: 1 }];
  for (const [stages, expected] of [
    [[...first, { $project: { _id: 0, rank: 1 } }], { rank: 0 }],
    [[{ $sort: { rank: 1 } }, { $skip: 9 }, { $unset: ["_id", "state"] }], { owner: 0, rank: 9 }],
  ]) {
    const { documents } = await onTickets("aggregate", {
      pipeline: [{ $match: openOf(0) }, ...stages],
    });
    assert.deepEqual(documents, [expected]);
  }
});

await step("the plan for open tickets examines no closed one", async () => {
  const method = [{ name: "find", arguments: { filter: openOf(0), limit: 100 } }];
  const { explainResult } = await onTickets("explain", { method, verbosity: "executionStats" });
  assert.equal(explainResult.executionStats.totalDocsExamined, OPEN_OF_EACH);
});

await step("each user's tickets are updated and deleted", async () => {
  await everyUser(async (user) => {
    const update = { $set: { state: "spam" } };
    const updated = await onTickets("update-many", { filter: openOf(user), update });
    const deleted = await onTickets("delete-many", { filter: { state: "spam", owner: user } });
    assert.deepEqual([updated.modifiedCount, deleted.deletedCount], [OPEN_OF_EACH, OPEN_OF_EACH]);
  });
  assert.equal(await tickets.countDocuments(), CLOSED);
});

await step("the index is dropped, and the collection renamed and dropped", async () => {
  await onTickets("drop-index", { indexName: "queue", type: "classic" });
  assert.equal(await tickets.indexExists("queue"), false);
  await onTickets("rename-collection", { newName: "archive" });
  await call("drop-collection", { database, collection: "archive" });
  assert.deepEqual((await call("list-collections", { database })).collections, []);
});
await agent.close();
finish();
