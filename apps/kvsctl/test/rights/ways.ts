/** Each way by which stored data reach a caller, over each protocol that has it. */
import {
  type Batches,
  type DataRequest,
  type Database,
  ExecutorDatabase,
  OpenBatches,
  type RequestType,
} from "@kvs/protocol/internal";
import { type Document, type MongoClient } from "mongodb";
import { type HttpCaller, MARK } from "./rights-world.ts";

export interface Callers {
  readonly native: Database;
  readonly http: HttpCaller;
  readonly mongodb: MongoClient;
}

/** What a case has prepared: a version, and a token of the change log, after which a commit has marked values. */
export interface Past {
  readonly version: number;
  readonly token: string;
}

/** A call gives one answer. Work that stays open gives one before the revocation, and is asked for another after it. */
export type Use<Caller> = (caller: Caller, past: Past) => Promise<unknown> | AsyncIterable<unknown>;

export type Way = { readonly [P in keyof Callers]?: Use<Callers[P]> } & {
  readonly request: RequestType;
  /** The least that a grant must cover. Default: `collection`. */
  readonly place?: "database" | "server";
  /** The second answer is asked for before the revocation, and waits for a commit, or for the lock of the document `locked`. */
  readonly waitsFor?: "commit" | "lock";
  /** Without the right to read, the call is executed, and its answer leaves the data out. */
  readonly isMasked?: true;
};

const SECRET = "~/collections/secret";
const FIRST = `${MARK}1`;
const TOUCH = { $inc: { touches: 1 } };
const LOCKED = { _id: "locked" };
const OWN = { _id: "own" };
const NO_SCHEMA_FITS = { required: ["absent"] };
const WORDS = [{ $search: { searchBox: { query: MARK } } }];
const SOME = { n: { $gte: 1 } };

const KEYS: Readonly<Record<string, Way>> = {
  "a get": {
    request: "get",
    place: "database",
    native: (db) => db.kv.get("key1"),
    http: (http) => http.ask("GET ~/keys/key1"),
  },
  "a get of many keys": {
    request: "getMany",
    place: "database",
    native: (db) => cursor(db, { type: "getMany", keys: ["key1", "key2", "key3"] }),
  },
  "an increment": {
    request: "increment",
    place: "database",
    native: (db) => db.kv.increment("count").then(marked),
    http: (http) => http.ask("POST ~/keys/count", { increment: 1 }).then(marked),
  },
  "a watch of keys": {
    request: "watchKeys",
    place: "database",
    native: (db) => db.kv.watch({ prefix: "key" }).token().then(marked),
  },
  "a scan": {
    request: "scan",
    place: "database",
    native: (db) =>
      cursor(db, {
        type: "scan",
        range: {
          from: undefined,
          to: undefined,
          isReverse: false,
          isKeysOnly: false,
          limit: undefined,
        },
      }),
    http: (http) => pages(http, "GET ~/keys?pageSize=1"),
  },
  "a get for update": {
    request: "getForUpdate",
    place: "database",
    async *native(db) {
      const tx = await db.begin("snapshot");
      yield await tx.getForUpdate("key2");
      yield await tx.getForUpdate("key3").finally(() => tx.rollback());
    },
  },
};

const QUERIES: Readonly<Record<string, Way>> = {
  "a document by its id": { request: "fetch", native: (db) => db.collection("secret").get(FIRST) },
  "a document with its version": {
    request: "fetchEnvelope",
    native: (db) => db.collection("secret").getDocument(FIRST),
    http: (http) => http.ask(`GET ${SECRET}/documents/${FIRST}`),
  },
  "a find by id": {
    request: "find",
    native: (db) => db.collection("secret").findOne({ _id: FIRST }),
    http: (http) => http.ask(`POST ${SECRET}/find`, { filter: { _id: FIRST } }),
    mongodb: (client) =>
      command(client, { find: "secret", filter: { _id: FIRST }, limit: 1, singleBatch: true }),
  },
  "a cursor": finding("secret", {}),
  "a cursor on an index": finding("secret", SOME),
  "a cursor on a time series": finding("points", {}),
  "a cursor on places": finding("secret", {
    place: { $near: { $geometry: { type: "Point", coordinates: [0, 0] } } },
  }),
  "a cursor on a view": {
    request: "aggregate",
    mongodb: (client) => getMores(client, { find: "shown", batchSize: 1 }),
  },
  "a page by token": {
    request: "page",
    native: (db) => cursor(db, { type: "page", collection: "secret", query: {}, bytesMax: 0 }),
    http: (http) => http.ask(`POST ${SECRET}/find`, { after: "" }),
  },
  "a count": {
    request: "count",
    native: (db) => db.collection("secret").count().then(marked),
    http: (http) => http.ask(`POST ${SECRET}/count`).then(marked),
    mongodb: (client) => command(client, { count: "secret" }).then(marked),
  },
  "distinct values": {
    request: "distinct",
    native: (db) =>
      cursor(db, { type: "distinct", collection: "secret", query: {}, field: "text" }),
    http: (http) => http.ask(`POST ${SECRET}/distinct`, { field: "text" }),
    mongodb: (client) => command(client, { distinct: "secret", key: "text" }),
  },
  "a search": {
    request: "search",
    native: (db) => db.collection("secret").search(MARK),
    http: (http) => http.ask(`GET ${SECRET}/search?q=${MARK}`),
  },
  "a search by a vector": {
    request: "search",
    native: (db) => db.collection("secret").search([1, 1]),
    http: (http) => http.ask(`POST ${SECRET}/search`, { vector: [1, 1] }),
  },
  completions: {
    request: "search",
    native: (db) => db.collection("secret").complete("class"),
    http: (http) => http.ask(`GET ${SECRET}/search/completions?q=class`),
  },
  "the past": {
    request: "find",
    native: (db, { version }) => db.at(version).collection("secret").findOne({}),
    http: (http, { version }) => pages(http, `GET ${SECRET}/documents?pageSize=1&at=${version}`),
    mongodb: (client) =>
      getMores(client, { find: "secret", batchSize: 1, readConcern: { level: "snapshot" } }),
  },
  "a stale read": {
    request: "find",
    native: (db) => db.collection("secret").findOne({}, { consistency: "local" }),
    http: (http) => http.ask(`GET ${SECRET}/documents?consistency=local`),
  },
  "the explanation of rules": {
    request: "explainRules",
    place: "database",
    native: (db) => db.collection("secret").explainRules(FIRST, {}),
    http: (http) => http.ask(`POST ${SECRET}/rules/explain`, { id: FIRST, claims: {} }),
  },
  "the report of a schema": {
    request: "checkSchema",
    native: (db) => db.collection("secret").checkSchema(NO_SCHEMA_FITS),
    http: (http) => http.ask(`POST ${SECRET}/schema/check`, { schema: NO_SCHEMA_FITS }),
  },
};

const PIPELINES: Readonly<Record<string, Way>> = {
  "a pipeline": piping("secret", [{ $match: SOME }]),
  $search: piping("secret", WORDS),
  $vectorSearch: piping("secret", [{ $vectorSearch: { queryVector: [1, 1], limit: 4 } }]),
  $lookup: piping("lobby", [
    { $lookup: { from: "secret", localField: "group", foreignField: "group", as: "all" } },
  ]),
  "$lookup with a search": piping("lobby", [
    { $lookup: { from: "secret", pipeline: WORDS, as: "all" } },
  ]),
  $unionWith: piping("lobby", [{ $match: { group: 2 } }, { $unionWith: "secret" }]),
  $graphLookup: piping("lobby", [
    {
      $graphLookup: {
        from: "secret",
        startWith: 1,
        connectFromField: "n",
        connectToField: "n",
        as: "all",
      },
    },
  ]),
  "$unionWith in a $facet in a $lookup": piping("lobby", [
    {
      $lookup: {
        from: "lobby",
        pipeline: [{ $facet: { all: [{ $unionWith: "secret" }] } }],
        as: "all",
      },
    },
  ]),
  "$lookup in a view": {
    request: "aggregate",
    mongodb: piping("lobby", [{ $lookup: { from: "shown", pipeline: [], as: "all" } }]).mongodb!,
  },
  "$merge into a collection that the caller reads": {
    request: "aggregateInto",
    native: (db) =>
      db
        .collection("secret")
        .aggregate([{ $merge: { into: "spare" } }])
        .toArray()
        .then(marked),
    http: (http) =>
      http
        .ask(`POST ${SECRET}/aggregate`, { pipeline: [{ $merge: { into: "spare" } }] })
        .then(marked),
    mongodb: (client) =>
      command(client, {
        aggregate: "secret",
        pipeline: [{ $merge: { into: "spare" } }],
        cursor: {},
      }).then(marked),
  },
};

const STREAMS: Readonly<Record<string, Way>> = {
  "a tailable cursor": {
    request: "tail",
    waitsFor: "commit",
    native: (db) => db.collection("log").find().tail(),
    http: (http) => http.events("~/collections/log/tail"),
    mongodb: (client) => getMores(client, { find: "log", tailable: true, awaitData: true }),
  },
  "a live query": {
    request: "live",
    waitsFor: "commit",
    native: (db) => db.collection("secret").find().live(),
    http: (http) => http.events(`${SECRET}/live`),
  },
  "a group of live queries": {
    request: "liveAll",
    waitsFor: "commit",
    native: (db) => db.live({ secret: db.collection("secret").find() }),
  },
  "the feed of a collection": {
    request: "watch",
    waitsFor: "commit",
    native: (db, { token }) => db.collection("secret").watch({}, { from: token }),
    http: (http, { token }) => http.events(`${SECRET}/changes`, { "last-event-id": token }),
    mongodb: (client) => changeStream(client, "secret", "app"),
  },
  "the feed of a database": {
    request: "watch",
    place: "database",
    waitsFor: "commit",
    native: (db, { token }) => db.watch({ from: token }),
    http: (http, { token }) => http.events("~/changes", { "last-event-id": token }),
    mongodb: (client) => changeStream(client, 1, "app"),
  },
  "the feed of all databases": {
    request: "watchAll",
    place: "server",
    waitsFor: "commit",
    mongodb: (client) => changeStream(client, 1, "admin"),
  },
};

const WRITES: Readonly<Record<string, Way>> = {
  "reads in a transaction": {
    request: "find",
    async *native(db) {
      const tx = await db.begin("snapshot");
      for (;;) yield await tx.collection("secret").findOne({});
    },
    async *http(http) {
      const { transaction } = await http.ask("POST ~/transactions", { isolation: "snapshot" });
      for (;;) yield await http.ask(`GET ${SECRET}/documents?transaction=${transaction}`);
    },
    async *mongodb(client) {
      const session = client.startSession();
      session.startTransaction();
      for (;;) yield await client.db().collection("secret").findOne({}, { session });
    },
  },
  "the commit of a write by a filter": {
    request: "modify",
    async *native(db) {
      const tx = await db.begin("snapshot");
      yield await tx.collection("secret").findOneAndUpdate(OWN, TOUCH);
      yield await tx.commit().then(marked);
    },
    async *http(http) {
      const { transaction } = await http.ask("POST ~/transactions", { isolation: "snapshot" });
      yield await http.ask(`POST ${SECRET}/findOneAndUpdate?transaction=${transaction}`, {
        filter: OWN,
        update: TOUCH,
      });
      yield await http.ask(`POST ~/transactions/${transaction}/commit`).then(marked);
    },
    async *mongodb(client) {
      const session = client.startSession();
      session.startTransaction();
      yield await client
        .db()
        .collection<typeof OWN>("secret")
        .findOneAndUpdate(OWN, TOUCH, { session });
      yield await session.commitTransaction().then(marked);
    },
  },
  "the result of a write": {
    request: "modify",
    waitsFor: "lock",
    async *native(db) {
      for (;;) yield await db.collection("secret").findOneAndUpdate(LOCKED, TOUCH);
    },
    async *http(http) {
      for (;;)
        yield await http.ask(`POST ${SECRET}/findOneAndUpdate`, { filter: LOCKED, update: TOUCH });
    },
    async *mongodb(client) {
      for (;;)
        yield await command(client, { findAndModify: "secret", query: LOCKED, update: TOUCH });
    },
  },
  "a claimed job": {
    request: "claimJobs",
    async native(db, { version: worker }) {
      await db.queue("jobs").add(MARK);
      const collection = "_kvs.queue.jobs";
      return execute(db, {
        type: "claimJobs",
        collection,
        worker,
        ttlMs: 100,
        results: [],
        count: 1,
      });
    },
  },
  "the kept result of a write": {
    request: "modify",
    async *http(http, { version }) {
      const [body, key] = [
        { filter: { _id: FIRST }, update: TOUCH },
        { "idempotency-key": String(version) },
      ];
      for (;;) yield await http.ask(`POST ${SECRET}/findOneAndUpdate`, body, key);
    },
  },
  "the error of an insert": {
    request: "insert",
    isMasked: true,
    native: (db) => db.collection("secret").insert({ n: 1 }).catch(duplicate),
    http: (http) => http.ask(`POST ${SECRET}/documents`, { n: 1 }).catch(duplicate),
  },
  "the error of a replacement": {
    request: "update",
    isMasked: true,
    native: (db) => db.collection("secret").update(`${MARK}2`, { n: 1 }).catch(duplicate),
    http: (http) => http.ask(`PUT ${SECRET}/documents/${MARK}2`, { n: 1 }).catch(duplicate),
  },
};

const COPIES: Readonly<Record<string, Way>> = {
  "a copy": {
    request: "copy",
    place: "server",
    native: (db) => cursor(db, { type: "copy" }, marked),
  },
  "an export": {
    request: "dump",
    place: "server",
    native: (db) => cursor(db, { type: "dump", part: "documents", collection: "secret" }),
  },
  "the stream of a follower": {
    request: "follow",
    place: "server",
    native: (db) =>
      cursor(db, { type: "follow", node: undefined, position: undefined, pauseMs: 0 }, marked),
  },
};

/** A report names the key in which copies differ. The one node of this world has none, and refuses a permitted repair. */
const REPORTS: Readonly<Record<string, Way>> = {
  "a verification": {
    request: "verify",
    place: "server",
    native: (db) => execute(db, { type: "verify", runId: undefined, waitMs: 0 }).then(marked),
    http: (http) => http.ask("POST /cluster/verify").then(marked),
  },
  "the last verdict": {
    request: "verifyStatus",
    place: "server",
    native: (db) => execute(db, { type: "verifyStatus" }).then(marked),
    http: (http) => http.ask("GET /cluster/verify").then(marked),
  },
  "a repair": {
    request: "repairNode",
    place: "server",
    native: (db) => execute(db, { type: "repairNode", name: "n1" }).catch(permitted),
    http: (http) => http.ask("POST /cluster/members/n1/repair").catch(permitted),
  },
};

export const WAYS: Readonly<Record<string, Way>> = {
  ...KEYS,
  ...QUERIES,
  ...PIPELINES,
  ...STREAMS,
  ...WRITES,
  ...COPIES,
  ...REPORTS,
};

/** The requests whose answers have no stored key or document. The client's every-request.slow.test.ts checks their rights. */
export const WITHOUT_DATA: readonly string[] = [
  "put expire delete batch batchIf",
  "remove addJobs scheduleJobs awaitJobs explain startChanges changeRetention setChangeRetention",
  "createIndex replaceIndex awaitIndex dropIndex indexes indexUsage setSchema schema validate setRules adviseRules",
  "declare createCollection collections renameCollection changeCollection drop dropDatabase databases",
  "savepoint rollbackTo prepare commit rollback inDoubt decidePrepared",
  "enlist recordDecision askDecision applyDecision forgetDecision listDecisions",
  "stats checkpoint compact raiseFormat operations killOperation connections top health history backups diagnostics",
  "slowQueries setSlowQueryThreshold slowQueryExample auditRecords",
  "takeBackup clusterStatus transferLeadership addNode joinCluster leaveCluster followHead",
  "standbyStatus promote fence cancelPromotion discardDiverged verifyReport",
  "accounts changeAccounts tenants changeTenant moveTenant",
].flatMap((line) => line.split(" "));

/** For an answer that tells of the data without containing the mark, such as a count. */
function marked(): string {
  return MARK;
}

function duplicate(error: { readonly code: string }): unknown {
  if (!error.code.endsWith("DUPLICATE_KEY")) throw error;
  return JSON.stringify([error, (error as Partial<Error>).message]).replaceAll(`${MARK}2`, "");
}

function permitted(error: { readonly code: string }): string {
  if (error.code !== "BAD_OPTION") throw error;
  return MARK;
}

async function execute(db: Database, request: DataRequest): Promise<unknown> {
  return (db as ExecutorDatabase).executor.execute(request, {});
}

function finding(collection: string, filter: object): Way {
  return {
    request: "find",
    native: (db) => cursor(db, { type: "find", collection, query: { filter } }),
    http: (http) => pages(http, `POST ~/collections/${collection}/find`, { filter, pageSize: 1 }),
    mongodb: (client) => getMores(client, { find: collection, filter, batchSize: 1 }),
  };
}

function piping(collection: string, pipeline: readonly object[]): Way {
  return {
    request: "aggregate",
    async *native(db) {
      const request = await requestOf(db, (spied) =>
        spied.collection(collection).aggregate(pipeline).toArray(),
      );
      yield* cursor(db, request);
    },
    http: (http) =>
      pages(http, `POST ~/collections/${collection}/aggregate`, { pipeline, pageSize: 1 }),
    mongodb: (client) =>
      getMores(client, { aggregate: collection, pipeline, cursor: { batchSize: 1 } }),
  };
}

/** The request that a call would send. */
async function requestOf(
  db: Database,
  call: (spied: Database) => Promise<unknown>,
): Promise<DataRequest> {
  const { promise, resolve } = Promise.withResolvers<DataRequest>();
  const executor = {
    execute: (request: DataRequest) => resolve(request),
  } as unknown as ExecutorDatabase["executor"];
  const { environment } = db as ExecutorDatabase;
  call(new ExecutorDatabase("app", { ...environment, executor, close: async () => {} })).catch(
    () => undefined,
  );
  return promise;
}

/** Fetches one item at a time. The cursors of the API would have all of them before the revocation. */
async function* cursor(
  db: Database,
  request: DataRequest,
  show = (items: unknown): unknown => items,
): AsyncGenerator {
  const batches = new OpenBatches(
    (db as ExecutorDatabase).executor.execute(request, {}) as Batches<unknown>,
  );
  for (;;) {
    const { items, isEnd } = await batches.next(1, 1);
    yield show(items);
    if (isEnd) return;
  }
}

async function* pages(http: HttpCaller, line: string, body?: object): AsyncGenerator {
  for (
    let page = await http.ask(line, body);
    ;
    page = await http.ask(`POST /cursors/${page["cursor"]}`)
  )
    yield page;
}

function command(client: MongoClient, body: Document): Promise<Document> {
  return client.db().command(body);
}

async function* getMores(client: MongoClient, body: Document, database = "app"): AsyncGenerator {
  const options = { session: client.startSession(), useBigInt64: true };
  const { cursor: opened } = await client.db(database).command(body, options);
  yield opened.firstBatch;
  const more = {
    getMore: opened.id,
    collection: opened.ns.slice(database.length + 1),
    batchSize: 1,
  };
  for (;;) yield (await client.db(database).command(more, options))["cursor"].nextBatch;
}

/** A stream begins empty. It gives only the inserts of the commit that follows the revocation. */
async function* changeStream(
  client: MongoClient,
  aggregate: string | 1,
  database: string,
): AsyncGenerator {
  const stream = { $changeStream: database === "admin" ? { allChangesForCluster: true } : {} };
  const pipeline = [stream, { $match: { operationType: "insert", "ns.coll": "secret" } }];
  const batches = getMores(client, { aggregate, pipeline, cursor: {} }, database);
  yield await batches.next().then(marked);
  yield* batches;
}
