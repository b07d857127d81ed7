import { decodeExact } from "@kvs/codec";
import { badRequest, notFound } from "../errors.ts";
import { NO_CONTENT, json } from "../reply.ts";
import { COLLECTION, type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  NUMBER,
  OBJECT,
  TEXT,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";
import { INDEX_ADVICE } from "./query-routes.ts";

const CALLER = {
  connection: COUNT,
  protocol: TEXT,
  accountType: TEXT,
  account: TEXT,
  address: TEXT,
  client: TEXT,
  ageMs: COUNT,
};

const OPERATION = output(
  {
    id: COUNT,
    type: choice("request", "cursor", "transaction", "indexBuild"),
    ...CALLER,
    isActive: FLAG,
    isKilled: FLAG,
  },
  {
    appName: TEXT,
    name: TEXT,
    database: TEXT,
    collection: TEXT,
    transaction: TEXT,
    shape: TEXT,
    query: TEXT,
    waitsFor: output({ holder: TEXT, waitedMs: COUNT }, { operation: COUNT, key: TEXT }),
  },
);

const USAGE = output({ count: COUNT, timeMs: NUMBER });
const USAGES = Object.fromEntries(
  ["total", "queries", "steps", "inserts", "updates", "deletes", "other"].map((kind) => [
    kind,
    USAGE,
  ]),
);

const SLOW_QUERY = output(
  {
    database: TEXT,
    collection: TEXT,
    shape: TEXT,
    count: COUNT,
    timeMs: NUMBER,
    timeMsMax: NUMBER,
    keysExamined: COUNT,
    documentsExamined: COUNT,
    documentsReturned: COUNT,
    lastAtMs: NUMBER,
    plan: TEXT,
  },
  {
    text: described(TEXT, "The latest query of this shape, with ? in place of each value."),
    ...INDEX_ADVICE,
  },
);

export const OPERATION_ROUTES: readonly Route[] = [
  {
    name: "listOperations",
    at: "GET /operations",
    summary:
      "Lists a node's requests, cursors and transactions, limited to those that the caller may see.",
    requests: ["operations"],
    answers: { 200: output({ node: TEXT, operations: listOf(OPERATION), omittedCount: COUNT }) },
    takesNode: true,
    async run(call) {
      const list = await call.execute({ type: "operations", of: "allowed" }, {});
      // `query` says the same as MongoDB's command, in plain text.
      const operations = list.operations.map(({ command: _command, ...operation }) => operation);
      return json({ ...list, operations });
    },
  },
  {
    name: "killOperation",
    at: "DELETE /operations/{operation}",
    summary: "Stops a request, cursor, transaction or index build.",
    requests: ["killOperation"],
    answers: { 204: undefined },
    takesNode: true,
    async run(call) {
      const given = call.parameter("operation");
      if (!/^\d{1,15}$/.test(given)) throw badRequest("the operation id must be an integer");
      if (await call.execute({ type: "killOperation", id: Number(given) }, {})) return NO_CONTENT;
      throw notFound("operation", " on this node");
    },
  },
  {
    name: "listConnections",
    at: "GET /connections",
    summary: "Lists a node's connections, limited to those that the caller may see.",
    requests: ["connections"],
    answers: {
      200: output({
        node: TEXT,
        connections: listOf(
          output({ ...CALLER, operationCount: COUNT }, { appName: TEXT, database: TEXT }),
        ),
        omittedCount: COUNT,
      }),
    },
    takesNode: true,
    run: async (call) => json(await call.execute({ type: "connections", of: "allowed" }, {})),
  },
  {
    name: "getTop",
    at: "GET /top",
    summary: "Returns the number and duration of a node's requests for each collection.",
    requests: ["top"],
    answers: {
      200: output({
        node: TEXT,
        collections: listOf(output({ database: TEXT, collection: TEXT, ...USAGES })),
      }),
    },
    takesNode: true,
    run: async (call) => json(await call.execute({ type: "top" }, {})),
  },
  {
    name: "listSlowQueries",
    at: "GET /slowQueries",
    summary: "Lists a node's slow queries by shape, each with the index that would help.",
    requests: ["slowQueries"],
    answers: { 200: output({ queries: listOf(SLOW_QUERY) }, { thresholdMs: NUMBER }) },
    takesNode: true,
    run: async (call) => json(await call.execute({ type: "slowQueries" }, {})),
  },
  {
    name: "setSlowQueryThreshold",
    at: "PUT /slowQueries/threshold",
    summary: "Sets a node's slow query threshold until the node restarts.",
    requests: ["setSlowQueryThreshold"],
    body: input({}, { thresholdMs: described(COUNT, "If omitted, no query counts as slow.") }),
    answers: { 204: undefined },
    takesNode: true,
    async run(call) {
      const { thresholdMs } = call.body<{ thresholdMs?: number }>();
      await call.execute({ type: "setSlowQueryThreshold", thresholdMs }, {});
      return NO_CONTENT;
    },
  },
  {
    name: "getSlowQueryExample",
    at: `POST ${COLLECTION}/slowQueryExample`,
    summary:
      "Returns the latest slow query of a given shape, including its values, as a request body for explain.",
    requests: ["slowQueryExample"],
    body: input({ shape: TEXT }),
    answers: { 200: OBJECT },
    takesNode: true,
    async run(call) {
      const { shape } = call.body<{ shape: string }>();
      const collection = call.collectionName;
      const found = await call.execute({ type: "slowQueryExample", collection, shape }, {});
      if (found === undefined) throw notFound("slow query of this shape", " on this node");
      return json(call.data(decodeExact(found.data)));
    },
  },
  {
    name: "getIndexUsage",
    at: `GET ${COLLECTION}/indexUsage`,
    summary: "Returns each index's size, build progress and number of reads on a node.",
    requests: ["indexUsage"],
    answers: {
      200: output({
        sinceMs: NUMBER,
        indexes: listOf(output({ name: TEXT, count: COUNT }, { bytes: COUNT, progress: NUMBER })),
      }),
    },
    takesNode: true,
    run: async (call) =>
      json(await call.execute({ type: "indexUsage", collection: call.collectionName }, {})),
  },
];
