import { encodeDocument, encodeKey } from "@kvs/codec";
import {
  CLUSTER_VERSION,
  Encoded,
  type Modification,
  type RequestOf,
  type RequestType,
} from "@kvs/protocol";

/** A request without its type, and what the database answers. */
type Sample<T extends RequestType> = readonly [
  fields: Omit<RequestOf<T>, "type">,
  answer?: unknown,
];

/** The first sample of a request is the plain one. The others are named after what they add. */
type Samples<T extends RequestType> = { readonly "": Sample<T> } & Record<string, Sample<T>>;

const collection = "c";
const key = new Encoded(encodeKey("k"));
const content = encodeDocument({ a: 1 });
const encoded = new Encoded(content);
const query = { filter: { a: 1 } };
const range = { from: key.bytes, to: undefined, isReverse: false, isKeysOnly: false, limit: 1 };
const pipeline = { collection, pipeline: encoded, reads: [] };
const watch = { from: undefined, waitMs: 0, itemsMax: 1, selection: undefined };
const across = { id: "i", secret: "secret" };
const changes = { changes: [{}] };
const node = { token: "secret", name: "n9", address: "n9:1", attempt: "a" };
const secret = new Uint8Array(32);
const verifier = { salt: secret, iterations: 4096, storedKey: secret, serverKey: secret };
const update: Modification = { type: "update", query, content };
const insert: Modification = { type: "insert", content };

function modify(...operations: Modification[]): Sample<"modify">[0] {
  return { collection, operations, onError: "undo" };
}

/** Every request, with each variant that a check of rights or the audit log could treat differently. */
export const SAMPLES: { readonly [T in RequestType]: Samples<T> } = {
  get: { "": [{ key }] },
  put: { "": [{ key, value: encoded }, 5] },
  delete: { "": [{ key }, true], "of an absent key": [{ key }, false] },
  batch: {
    "": [
      {
        operations: [
          { type: "put", key, value: encoded },
          { type: "delete", key },
        ],
      },
      5,
    ],
  },
  scan: { "": [{ range }] },
  getMany: { "": [{ keys: [key] }] },
  increment: { "": [{ key, amount: -2 }, 5] },
  expire: { "": [{ key, ttlMs: 1000 }, true] },
  batchIf: { "": [{ operations: [{ type: "put", key, value: encoded, ifVersion: 4 }] }, 5] },
  watchKeys: { "": [{ range, afterVersion: undefined, ...watch }, changes] },
  insert: {
    "": [{ collection, documents: [encoded] }, ["x"]],
    "at a place of the insertion order": [
      { collection, documents: [encoded], sequences: [1] },
      ["x"],
    ],
  },
  fetch: { "": [{ collection, id: "x" }] },
  fetchEnvelope: { "": [{ collection, id: "x" }] },
  update: {
    "": [{ collection, id: "x", replacement: encoded }, false],
    "with upsert": [{ collection, id: "x", replacement: encoded, upsert: true }, true],
  },
  remove: { "": [{ collection, id: "x" }, false] },
  find: { "": [{ collection, query }] },
  count: { "": [{ collection, query }, 1] },
  explain: { "": [{ collection, query }] },
  live: {
    "": [
      { collection, query, since: undefined, waitMs: 0 },
      { steps: [{ version: 1, edits: [] }] },
    ],
    "that finds no difference": [{ collection, query, since: undefined, waitMs: 0 }, { steps: [] }],
  },
  liveAll: {
    "": [
      {
        queries: [collection, "other"].map((name) => ({
          collection: name,
          query,
          since: undefined,
        })),
        waitMs: 0,
      },
      [{ steps: [] }, { steps: [{ version: 1, edits: [] }] }],
    ],
    "that finds no difference": [
      { queries: [{ collection, query, since: undefined }], waitMs: 0 },
      [{ steps: [] }],
    ],
  },
  addJobs: { "": [{ collection, jobs: [{ key: "k", delayMs: 0, data: encoded }] }, true] },
  scheduleJobs: {
    "": [{ collection, jobs: [{ key: "k", delayMs: 0, data: encoded, attempts: 1 }] }, true],
    "with a schedule": [
      { collection, jobs: [{ key: "k", delayMs: 0, data: encoded, cron: "@daily" }] },
      true,
    ],
  },
  claimJobs: {
    "": [
      { collection, worker: 1, ttlMs: 100, results: [], count: 1 },
      { hasWritten: true, held: [], jobs: [] },
    ],
  },
  awaitJobs: { "": [{ collection, worker: 1, waitMs: 0 }, "idle"] },
  page: { "": [{ collection, query, bytesMax: 0 }] },
  tail: { "": [{ collection, query, id: 0, after: 0, waitMs: 0 }] },
  distinct: { "": [{ collection, query, field: "a" }] },
  modify: {
    "": [modify(update), { matched: 1, modified: 1 }],
    "with upsert": [modify({ ...update, upsert: true }), { upserted: [[0, "x"]] }],
    "that deletes": [modify({ type: "delete", query, isMany: true }), { deleted: 2 }],
    "that only inserts": [modify(insert, insert), { inserted: [[0, "x"]], errors: [{}] }],
    "that returns its document": [{ ...modify(update), returns: "after" }, {}],
    "with bypassValidation": [{ ...modify(update), bypassValidation: true }, {}],
    "that only inserts, with bypassValidation": [{ ...modify(insert), bypassValidation: true }, {}],
    "that returns its document, with bypassValidation": [
      { ...modify(update), returns: "after", bypassValidation: true },
      {},
    ],
  },
  aggregate: {
    "": [pipeline],
    "that reads d": [{ ...pipeline, reads: ["d"] }],
    "without a collection": [{ ...pipeline, collection: "" }],
  },
  aggregateInto: {
    "": [{ ...pipeline, into: "d" }, false],
    "that reads e": [{ ...pipeline, reads: ["e"], into: "d" }, true],
    "with bypassValidation": [{ ...pipeline, into: "d", bypassValidation: true }, true],
  },
  search: { "": [{ collection, search: encoded }] },
  createIndex: { "": [{ collection, definition: encoded }, { name: "a_1" }] },
  replaceIndex: { "": [{ collection, definition: encoded }, { name: "a_1" }] },
  awaitIndex: { "": [{ collection, id: 1 }, true] },
  dropIndex: { "": [{ collection, name: "a_1" }, false] },
  indexes: { "": [{ collection }] },
  setSchema: {
    "": [{ collection, rules: encoded }, true],
    "that removes it": [{ collection, rules: undefined }, false],
  },
  declare: {
    "": [{ collection, declared: { revision: 2 }, rules: encoded, validator: encoded }, true],
    "that lifts it": [
      { collection, declared: undefined, rules: undefined, validator: undefined },
      false,
    ],
  },
  setRules: {
    "": [{ collection, rules: encoded }, true],
    "that removes them": [{ collection, rules: undefined }, false],
  },
  adviseRules: { "": [{ collection }] },
  explainRules: { "": [{ collection, id: "a", claims: { sub: "ada" } }] },
  schema: { "": [{ collection }] },
  checkSchema: { "": [{ collection, rules: encoded, from: undefined }] },
  createCollection: {
    "": [{ collection, options: undefined }, "same"],
    "with options": [{ collection, options: encoded }, "created"],
  },
  collections: {
    "": [{}, [{ name: "d" }]],
    "with sizes": [{ hasSizes: true }, []],
    "by name": [{ name: collection }, []],
    "by name, with sizes": [{ name: collection, hasSizes: true }, []],
  },
  renameCollection: {
    "": [{ collection, to: "d", dropTarget: false }, true],
    "with dropTarget": [{ collection, to: "d", dropTarget: true }, true],
  },
  changeCollection: { "": [{ collection, changes: encoded }, false] },
  drop: { "": [{ collection }, false] },
  dropDatabase: { "": [{}, false] },
  databases: { "": [{}, ["other"]] },
  watch: {
    "": [{ collection, withKeys: false, ...watch }, changes],
    "that finds nothing": [{ collection, withKeys: false, ...watch }, { changes: [] }],
    "of a database": [{ collection: undefined, withKeys: false, ...watch }, changes],
    "of a database and its keys": [{ collection: undefined, withKeys: true, ...watch }, changes],
    "of an empty name": [{ collection: "", withKeys: false, ...watch }, changes],
  },
  watchAll: { "": [watch, changes] },
  startChanges: { "": [{ collection }], "for a database": [{ collection: undefined }] },
  changeRetention: { "": [{}] },
  setChangeRetention: { "": [{ retention: { mode: "on", maxAgeMs: 1000, maxBytes: 9 } }, true] },
  getForUpdate: { "": [{ key }] },
  savepoint: { "": [{}, 3] },
  rollbackTo: { "": [{ mark: 3 }] },
  prepare: { "": [{ globalId: "g", coordinator: "x" }] },
  commit: { "": [{}, 5] },
  rollback: { "": [{}] },
  inDoubt: { "": [{}] },
  enlist: { "": [{}] },
  recordDecision: { "": [{ ...across, participants: ["t"] }] },
  askDecision: { "": [{ ...across, timeline: "t" }, "aborted"] },
  applyDecision: {
    "": [{ ...across, participant: 0, isCommit: true, timeline: undefined }, "committed"],
  },
  forgetDecision: { "": [across] },
  listDecisions: { "": [{ after: undefined }, []] },
  decidePrepared: { "": [{ globalId: "g", isCommit: true }, 5] },
  stats: { "": [{}] },
  checkpoint: { "": [{}] },
  copy: { "": [{}] },
  follow: { "": [{ node: { name: "r1", secret: "secret" }, position: undefined, pauseMs: 1 }] },
  followHead: { "": [{ node: undefined, isConfirmed: false, isWatched: false }] },
  compact: { "": [{}] },
  raiseFormat: { "": [{}] },
  clusterStatus: { "": [{}] },
  transferLeadership: { "": [{ to: "n1" }, "n1"] },
  addNode: { "": [{ name: "n9", ttlMs: 1000 }, { token: "secret" }] },
  joinCluster: { "": [{ node: { ...node, version: CLUSTER_VERSION } }] },
  leaveCluster: { "": [{ name: "n9" }] },
  standbyStatus: { "": [{}] },
  promote: {
    "": [
      { isForced: true, isBack: false },
      { timeline: "t", forkVersion: 5, isPlanned: false },
    ],
  },
  fence: { "": [{ standby: { timeline: "t", disks: ["d"] } }, 5] },
  cancelPromotion: { "": [{ fenceVersion: 5, disks: ["d"] }] },
  discardDiverged: { "": [{}, true] },
  operations: {
    "": [{ of: "all" }, { operations: [{ query: "{filter: {a: 1}}" }] }],
    "of one's own": [{ of: "own" }, { operations: [{ waitsFor: { key: "a" } }] }],
    "without values": [{ of: "allowed" }, { operations: [{ shape: "{filter: {a: ?}}" }] }],
  },
  killOperation: { "": [{ id: 7 }, true] },
  connections: { "": [{ of: "all" }], "that one may see": [{ of: "allowed" }] },
  top: { "": [{}] },
  health: { "": [{}] },
  history: { "": [{ after: undefined }] },
  backups: { "": [{}] },
  verify: {
    "": [
      { runId: undefined, waitMs: 0 },
      { isPoll: false, report: { id: "r" } },
    ],
    poll: [
      { runId: "r", waitMs: 0 },
      { isPoll: true, report: { id: "r" } },
    ],
    verdict: [
      { runId: "r", waitMs: 0 },
      { isPoll: true, report: { id: "r", verdict: "ok" } },
    ],
  },
  verifyStatus: { "": [{}] },
  repairNode: { "": [{ name: "n2" }] },
  verifyReport: { "": [{ node: undefined, message: Uint8Array.of(1) }] },
  takeBackup: { "": [{}] },
  auditRecords: {
    "": [
      {
        before: undefined,
        user: "ann",
        database: undefined,
        category: undefined,
        action: undefined,
        failed: true,
      },
    ],
  },
  diagnostics: { "": [{}] },
  slowQueries: { "": [{}] },
  setSlowQueryThreshold: { "": [{ thresholdMs: 20 }] },
  slowQueryExample: { "": [{ collection: "c", shape: "n $eq" }] },
  indexUsage: { "": [{ collection: "c" }] },
  validate: { "": [{ collection: "c" }] },
  tenants: { "": [{ isOwn: false, name: "acme" }], "for one's own": [{ isOwn: true }] },
  changeTenant: {
    "": [
      { change: { action: "create", name: "acme", quotas: { connections: 5 }, verifier } },
      { isChanged: true },
    ],
  },
  dump: { "": [{ part: "documents", collection: "c" }] },
  moveTenant: {
    "": [{ step: { action: "receive", name: "acme", verifier } }, { attempt: 1 }],
  },
  accounts: { "": [{ of: "users" }], "for one's own password": [{ of: "password" }] },
  changeAccounts: {
    "": [{ change: { action: "createUser", name: "bob", grant: ["read"], verifier } }],
    "for a key": [{ change: { action: "createKey", name: "k", key: { id: "1", hash: secret } } }],
    "for one's own password": [
      { change: { action: "changePassword", name: "ann", verifier, proof: secret } },
    ],
  },
};
