/** Every request, wire code, route of HTTP and the peers' path, with no, expired, wrong and sufficient rights. */
import { type DocumentValue, decodeDocument, encodeDocument } from "@kvs/codec";
import { type ClientTls } from "@kvs/env";
import {
  CLUSTER_VERSION,
  type DataRequest,
  Encoded,
  FrameWriter,
  type Grant,
  REQUEST_FORMATS,
  REQUEST_KINDS,
  RequestCode,
  type RequestFormat,
  type RequestOf,
  type RequestType,
  requestFormat,
} from "@kvs/protocol/internal";
import { simulatedCertificate } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import {
  type AccessWorld,
  type Asked,
  ROOT,
  type Wire,
  codeOf,
  helloOf,
  nodeCertificate,
  withAccess,
} from "./access-world.ts";

/** A request without its type, where it needs a grant, and for which operations. */
type Sample<T extends RequestType> = readonly [
  fields: Omit<RequestOf<T>, "type">,
  place: "keys" | "collection" | "part" | "server" | "nowhere",
  ...needs: `${Grant["access"]} ${string}`[],
];

const key = "k";
const collection = "c";
const query = {};
const across = { id: "1".repeat(32), secret: "2".repeat(32) };
const timeline = "3".repeat(32);
const rules = new Encoded(encodeDocument({}));
const range = { from: undefined, to: undefined, isReverse: false, isKeysOnly: false, limit: 1 };
const WATCH = { from: undefined, waitMs: 0, itemsMax: 1, selection: undefined };
const node = { token: "t", name: "n9", address: "n9:1", attempt: "a", version: CLUSTER_VERSION };

/** Written down apart from the server's table, so that each checks the other. */
const REQUESTS: { readonly [T in RequestType]: Sample<T> } = {
  get: [{ key }, "keys", "read get"],
  put: [{ key, value: 1 }, "keys", "write put"],
  delete: [{ key }, "keys", "write delete"],
  batch: [{ operations: [{ type: "delete", key }] }, "keys", "write batch"],
  scan: [{ range }, "keys", "read scan"],
  getMany: [{ keys: [key] }, "keys", "read get"],
  increment: [{ key: "count", amount: 1 }, "keys", "write put", "read get"],
  expire: [{ key, ttlMs: undefined }, "keys", "write put"],
  batchIf: [{ operations: [{ type: "check", key: "none", ifVersion: 0 }] }, "keys", "write batch"],
  watchKeys: [{ range, afterVersion: undefined, ...WATCH }, "keys", "read watch", "read scan"],
  getForUpdate: [{ key }, "keys", "write getForUpdate", "read get"],
  insert: [{ collection, documents: [{}] }, "collection", "write insert"],
  fetch: [{ collection, id: "a" }, "collection", "read fetch"],
  fetchEnvelope: [{ collection, id: "a" }, "collection", "read fetch"],
  update: [{ collection, id: "a", replacement: {} }, "collection", "write update"],
  remove: [{ collection, id: "a" }, "collection", "write remove"],
  drop: [{ collection }, "collection", "admin drop"],
  find: [{ collection, query }, "collection", "read find"],
  count: [{ collection, query }, "collection", "read count"],
  explain: [{ collection, query }, "collection", "read explain"],
  liveAll: [
    { queries: [{ collection, query, since: undefined }], waitMs: 0 },
    "collection",
    "read find",
  ],
  live: [{ collection, query, since: undefined, waitMs: 0 }, "collection", "read find"],
  addJobs: [{ collection, jobs: [] }, "collection", "write insert"],
  scheduleJobs: [{ collection, jobs: [] }, "collection", "write insert"],
  claimJobs: [
    { collection, worker: 1, ttlMs: 100, results: [], count: 1 },
    "collection",
    "write modify",
    "read find",
  ],
  awaitJobs: [{ collection, worker: 1, waitMs: 0 }, "collection", "read find", "write modify"],
  page: [{ collection, query, bytesMax: 0 }, "collection", "read find"],
  tail: [{ collection, query, id: 0, after: 0, waitMs: 0 }, "collection", "read find"],
  distinct: [{ collection, query, field: "a" }, "collection", "read distinct"],
  modify: [
    { collection, operations: [{ type: "delete", query }], onError: "undo" },
    "collection",
    "write modify",
    "read find",
  ],
  aggregate: [{ collection, pipeline: rules, reads: [] }, "collection", "read find"],
  search: [{ collection, search: rules }, "collection", "read find"],
  aggregateInto: [
    { collection, pipeline: rules, reads: [], into: collection },
    "collection",
    "write modify",
    "read find",
  ],
  createIndex: [{ collection, definition: rules }, "collection", "admin createIndex", "read find"],
  replaceIndex: [
    { collection, definition: rules },
    "collection",
    "admin createIndex",
    "admin dropIndex",
    "read find",
  ],
  awaitIndex: [{ collection, id: 99 }, "collection", "admin createIndex", "read find"],
  dropIndex: [{ collection, name: "a_1" }, "collection", "admin dropIndex"],
  indexes: [{ collection }, "collection", "read indexes"],
  setSchema: [{ collection, rules: undefined }, "collection", "admin setSchema"],
  declare: [
    { collection, declared: undefined, rules: undefined, validator: undefined },
    "collection",
    "admin setSchema",
    "admin changeCollection",
  ],
  setRules: [{ collection, rules }, "keys", "admin setRules", "read find"],
  adviseRules: [{ collection }, "keys", "read find"],
  explainRules: [{ collection, id: "a", claims: {} }, "keys", "read find"],
  schema: [{ collection }, "collection", "write schema"],
  checkSchema: [{ collection, rules, from: undefined }, "collection", "read checkSchema"],
  createCollection: [{ collection, options: undefined }, "collection", "write insert"],
  changeCollection: [{ collection, changes: rules }, "collection", "admin changeCollection"],
  renameCollection: [
    { collection, to: collection, dropTarget: false },
    "collection",
    "admin renameCollection",
    "read find",
  ],
  dropDatabase: [{}, "keys", "admin dropDatabase"],
  watch: [{ collection, withKeys: false, ...WATCH }, "collection", "read watch", "read find"],
  startChanges: [{ collection }, "collection", "read watch", "read find"],
  watchAll: [WATCH, "server", "read watchAll"],
  changeRetention: [{}, "part", "read stats"],
  setChangeRetention: [{ retention: {} }, "server", "admin setChangeRetention"],
  collections: [{}, "part", "read stats"],
  databases: [{}, "nowhere"],
  stats: [{}, "part", "read stats"],
  prepare: [{ globalId: "g", coordinator: "c" }, "part", "write prepare"],
  enlist: [{}, "part", "write prepare"],
  recordDecision: [{ ...across, participants: [timeline] }, "part", "write prepare"],
  askDecision: [{ ...across, timeline }, "part", "write prepare"],
  applyDecision: [{ ...across, participant: 0, isCommit: true, timeline }, "part", "write prepare"],
  forgetDecision: [across, "part", "write prepare"],
  listDecisions: [{ after: undefined }, "server", "admin inDoubt"],
  inDoubt: [{}, "server", "admin inDoubt"],
  decidePrepared: [{ globalId: "g", isCommit: false }, "server", "admin decidePrepared"],
  checkpoint: [{}, "server", "admin checkpoint"],
  copy: [{}, "server", "admin copy"],
  follow: [{ node: undefined, position: undefined, pauseMs: 1 }, "server", "admin follow"],
  followHead: [{ node: undefined, isConfirmed: true, isWatched: false }, "server", "admin follow"],
  compact: [{}, "server", "admin compact"],
  raiseFormat: [{}, "server", "admin raiseFormat"],
  transferLeadership: [{ to: "n1" }, "server", "admin transferLeadership"],
  addNode: [{ name: undefined, ttlMs: 1000 }, "server", "admin addNode"],
  joinCluster: [{ node }, "server", "admin joinCluster"],
  leaveCluster: [{ name: "n9" }, "server", "admin leaveCluster"],
  standbyStatus: [{}, "server", "admin standbyStatus"],
  promote: [{ isForced: false, isBack: false }, "server", "admin promote"],
  fence: [{ standby: { timeline: "t", disks: [] } }, "server", "admin fence"],
  cancelPromotion: [{ fenceVersion: 1, disks: [] }, "server", "admin fence"],
  discardDiverged: [{}, "server", "admin discardDiverged"],
  operations: [{ of: "all" }, "server", "admin operations"],
  killOperation: [{ id: 0 }, "nowhere"], // operations.slow.test.ts has that of another account
  connections: [{ of: "all" }, "server", "admin operations"],
  health: [{}, "server", "admin health"],
  history: [{ after: undefined }, "server", "admin metrics"],
  auditRecords: [
    {
      before: undefined,
      user: "ann",
      database: undefined,
      category: undefined,
      action: undefined,
      failed: true,
    },
    "server",
    "admin auditRecords",
  ],
  tenants: [{ isOwn: false }, "server", "admin tenants"],
  changeTenant: [{ change: { action: "drop", name: "acme" } }, "server", "admin changeTenant"],
  dump: [{ part: "keys" }, "server", "admin dump"],
  moveTenant: [{ step: { action: "begin", name: "acme" } }, "server", "admin moveTenant"],
  backups: [{}, "server", "admin backups"],
  verify: [{ runId: undefined, waitMs: 0 }, "server", "admin verify"],
  verifyStatus: [{}, "server", "admin diagnostics"],
  repairNode: [{ name: "n9" }, "server", "admin repairNode"],
  verifyReport: [{ node: undefined, message: Uint8Array.of(1) }, "server", "admin follow"],
  takeBackup: [{}, "server", "admin takeBackup"],
  diagnostics: [{}, "server", "admin diagnostics"],
  top: [{}, "server", "admin top"],
  slowQueries: [{}, "server", "admin slowQueries"],
  setSlowQueryThreshold: [{ thresholdMs: undefined }, "server", "admin setSlowQueryThreshold"],
  slowQueryExample: [{ collection, shape: "" }, "server", "admin slowQueries", "read find"],
  indexUsage: [{ collection }, "collection", "read indexes"],
  validate: [{ collection }, "collection", "admin validate", "read find"],
  accounts: [{ of: "users" }, "server", "admin accounts"],
  changeAccounts: [
    { change: { action: "removeKey", name: "x" } },
    "server",
    "admin changeAccounts",
  ],
  savepoint: [{}, "nowhere"],
  rollbackTo: [{ mark: 0 }, "nowhere"],
  commit: [{}, "nowhere"],
  rollback: [{}, "nowhere"],
  clusterStatus: [{}, "nowhere"],
};

const TYPES = Object.keys(REQUESTS) as RequestType[];
const OPERATIONS = [
  ...new Set(TYPES.flatMap((type) => needsOf(type).map(({ operations }) => operations![0]!))),
];

/** The messages of the connection, but for HELLO. The tests below say what each may do. */
const OF_CONNECTION: readonly Asked[] = [
  [RequestCode.PING],
  [RequestCode.CURSOR_NEXT, 1, 10],
  [RequestCode.CURSOR_CLOSE, 1],
  [RequestCode.FOLLOW_NEXT, 1],
  [RequestCode.BEGIN, encodeDocument({})],
  [RequestCode.BEGIN_AHEAD, 1, null, encodeDocument({})],
  [RequestCode.WITHIN, 1, ...onWire("get")],
  [RequestCode.AT_COMMIT, 1, 0, ...onWire("put")],
  [RequestCode.OPEN_SESSION],
  [RequestCode.ONCE, 0, 1, 1, 0, ...onWire("put")],
  [RequestCode.OUTCOME, 1, 1],
  [RequestCode.RELAXED, null, 0, ...onWire("get")],
  [RequestCode.AT, 1, ...onWire("get")],
  [RequestCode.AS, encodeDocument({}), ...onWire("count")],
  [RequestCode.FENCED, ["lease", "holder", ...onWire("put")]],
];

function onWire(type: RequestType, transaction = 1): Asked {
  const { kind, fields, scope, write, answer } = REQUEST_FORMATS[type] as RequestFormat;
  const frame = new FrameWriter();
  frame.beginRequest(fields, 1, kind.code, 0);
  write(frame, { type, ...REQUESTS[type][0] } as DataRequest);
  frame.end();
  const written = (decodeDocument(frame.take().slice()) as DocumentValue[][])[0]!.slice(3);
  const before = scope === "transaction" ? [transaction] : [];
  return [kind.code, ...before, ...written, ...(answer.type === "batches" ? [10] : [])];
}

/** The least grants that allow a request. */
function needsOf(type: RequestType): Grant[] {
  const [, place, ...needs] = REQUESTS[type];
  return needs.map((need) => ({
    access: need.split(" ")[0] as Grant["access"],
    operations: [need.split(" ")[1]!],
    ...(place !== "server" && { database: "app" }),
    ...((place === "collection" || place === "part") && { collection }),
  }));
}

/** Grants that come close to allowing a request. */
function wrongFor(type: RequestType): Grant[][] {
  const needs = needsOf(type);
  const place = REQUESTS[type][1];
  const elsewhere: Grant[] = [{ access: "admin", database: "other" }];
  if (place === "server") elsewhere.push({ access: "admin", database: "app" });
  if (place === "server" || place === "keys") elsewhere.push({ access: "admin", collection });
  if (place === "collection") elsewhere.push({ access: "admin", collection: "other" });
  return needs.map(({ access, operations }) => {
    const others = OPERATIONS.filter((each) => each !== operations![0]);
    const isOfBoth = type === "indexes" || type === "indexUsage" || type === "schema";
    const lower = (["read", "write"] as const).filter((each) => each !== access && !isOfBoth);
    // Beside its right on the server, the example of a slow query needs one in its database.
    const isInApp = type === "slowQueryExample" && access === "read";
    const near = elsewhere.filter(({ database }) => !isInApp || database !== "app");
    return [{ access: "admin", operations: others }, ...near, ...lower.map(accessAlone)];
  });
}

function accessAlone(access: Grant["access"]): Grant {
  return { access };
}

/** Sends a request in every wrapping that the wire has for it. Returns the codes of the answers. */
async function askAllWays(wire: Wire, type: RequestType): Promise<string[]> {
  const { kind, scope } = REQUEST_FORMATS[type];
  const codes: string[] = [];
  const ask = async (asked: Asked): Promise<void> => void codes.push((await wire.ask(asked)).code);
  const number = async (asked: Asked): Promise<number> =>
    (await wire.ask(asked)).fields[0] as number;
  const once = async (): Promise<Asked> => {
    const session = await number([RequestCode.OPEN_SESSION]);
    return [RequestCode.ONCE, 0, session, 1, 0];
  };
  const within = async (wrap: (transaction: number) => Asked): Promise<void> => {
    const transaction = await number([RequestCode.BEGIN, encodeDocument({})]);
    await ask(wrap(transaction));
    await wire.ask([RequestCode.ROLLBACK, transaction]);
  };
  const numbered = kind.isWrite ? await once() : undefined;
  if (scope === "transaction") {
    await within((transaction) => onWire(type, transaction));
    if (numbered) await within((transaction) => [...numbered, ...onWire(type, transaction)]);
    return codes;
  }
  await ask(onWire(type));
  if (numbered) await ask([...numbered, ...onWire(type)]);
  if (scope !== "data") return codes;
  if (!kind.isWrite) await ask([RequestCode.RELAXED, null, 0, ...onWire(type)]);
  await within((transaction) => [RequestCode.WITHIN, transaction, ...onWire(type)]);
  if (kind.isWrite)
    await within((transaction) => [RequestCode.AT_COMMIT, transaction, 0, ...onWire(type)]);
  return codes;
}

async function expiringKey(world: AccessWorld): Promise<string> {
  const expiresAtMs = Math.floor(world.environment.clock.wallMs()) + 3000;
  return world.users.createApiKey("expiring", { roles: ["admin"], expiresAtMs });
}

test("the lists of this file have every code of the wire", () => {
  const asked = [...TYPES.map((type) => onWire(type)), ...OF_CONNECTION, helloOf(undefined)];

  const codes = asked.map(([code]) => code).toSorted((a, b) => a - b);

  expect(codes).toEqual(REQUEST_KINDS.map(({ code }) => code));
  expect(codes).toEqual(Object.values(RequestCode).toSorted((a, b) => a - b));
  expect(OF_CONNECTION.filter(([code]) => requestFormat(code) !== undefined)).toEqual([]);
});

test("without credentials, and with expired ones, nothing is answered", () =>
  withAccess({}, async (world) => {
    const expired = await expiringKey(world);
    const all = [...TYPES.map((type) => onWire(type)), ...OF_CONNECTION];
    const open = await world.loggedIn("n1", expired);
    await world.until(() => open.isClosed);

    const codes = new Set([(await open.ask(all[0]!)).code]);
    for (const asked of all) {
      expect((await (await world.wire()).ask(asked)).code).toBe("PROTOCOL_HANDSHAKE");
      for (const apiKey of [undefined, expired]) {
        codes.add((await (await world.wire()).ask(helloOf(apiKey), asked)).code);
      }
    }

    expect([...codes]).toEqual(["UNAUTHENTICATED"]);
  }));

test("every request is refused with all rights but its own, and allowed with those alone", () =>
  withAccess({}, async (world) => {
    const { users } = world;
    // Something in the database, so that the key may open it and begin transactions.
    const lobby: Grant = { access: "read", collection: "lobby", operations: ["count"] };
    await users.setRole("probe", [lobby]);
    const wire = await world.loggedIn("n1", await users.createApiKey("k", { roles: ["probe"] }));

    for (const type of TYPES) {
      await world.sleep(200); // an account may open only so many sessions in a second
      for (const grants of wrongFor(type)) {
        await users.setRole("probe", [lobby, ...grants]);
        expect([type, ...new Set(await askAllWays(wire, type))]).toEqual([type, "FORBIDDEN"]);
      }
      await users.setRole("probe", [lobby, ...needsOf(type)]);
      const refusals = (await askAllWays(wire, type)).filter((code) =>
        /FORBIDDEN|UNAUTHENTICATED|^PROTOCOL|INTERNAL|closed/.test(code),
      );
      expect([type, ...refusals]).toEqual([type]);
    }
  }));

test("with claims, not even an administrator gets an answer from a database without rules", () =>
  withAccess({}, async (world) => {
    const apiKey = await world.users.createApiKey("k", { roles: ["admin"] });
    const wire = await world.loggedIn("n1", apiKey);
    const as = [RequestCode.AS, encodeDocument({ sub: "ada" })] as const;

    for (const type of TYPES) {
      const refusal = REQUEST_FORMATS[type].scope === "data" ? "FORBIDDEN" : "PROTOCOL_BAD_REQUEST";
      expect([type, (await wire.ask([...as, ...onWire(type)])).code]).toEqual([type, refusal]);
    }
    expect((await wire.ask([...as, ...as, ...onWire("count")])).code).toBe("PROTOCOL_BAD_REQUEST");
  }));

test("FENCED refuses every request of a sender that does not hold the lease", () =>
  withAccess({}, async (world) => {
    const apiKey = await world.users.createApiKey("k", { roles: ["admin"] });
    const wire = await world.loggedIn("n1", apiKey);
    await using lease = await world.root.lease("billing");

    for (const type of TYPES) {
      const { kind, scope } = REQUEST_FORMATS[type];
      const isFenced = kind.isWrite && (scope === "data" || scope === "database");
      const { code } = await wire.ask([
        RequestCode.FENCED,
        [lease.name, "another", ...onWire(type)],
      ]);
      expect([type, code]).toEqual([type, isFenced ? "LEASE_LOST" : "PROTOCOL_BAD_REQUEST"]);
    }
  }));

test("the access ruled allows nothing in a database without rules", () =>
  withAccess({}, async (world) => {
    const apiKey = await world.users.createApiKey("k", { roles: ["ruled"] });
    const wire = await world.loggedIn("n1", apiKey);

    for (const type of TYPES.filter((each) => needsOf(each).length > 0)) {
      await world.sleep(200); // an account may open only so many sessions in a second
      expect([type, ...new Set(await askAllWays(wire, type))]).toEqual([type, "FORBIDDEN"]);
    }
  }));

test("a tenant is answered only about its own database, and no answer names another tenant", () =>
  withAccess({}, async (world) => {
    const tenants = world.root.tenants();
    await world.root.setChangeRetention({ mode: "on" });
    await tenants.create("app");
    const { password } = await tenants.create("secret");
    const other = await world.connect({ user: "secret", password, name: "secret" }, "secret");
    await other.collection("c").insertOne({ _id: "a", secret: 1 });
    await other.kv.put("k", "secret");
    await (await other.begin()).put("locked", "secret");
    const prepared = await (await world.connect(ROOT, "secret")).begin();
    await prepared.put("prepared", 1);
    await prepared.prepare("secret");
    const [open] = (await other.operations().list()).operations;
    const apiKey = await world.users.createApiKey("k", { tenant: "app", roles: ["admin"] });
    const wire = await world.loggedIn("n1", apiKey);
    const ask = wire.ask.bind(wire);
    const seen: DocumentValue[] = [];
    wire.ask = async (...asked) => {
      const answer = await ask(...asked);
      seen.push([...answer.fields]);
      return answer;
    };

    const refused = [];
    for (const type of TYPES) {
      await world.sleep(200); // an account may open only so many sessions in a second
      const codes = await askAllWays(wire, type);
      if (codes.every((code) => code === "FORBIDDEN")) refused.push(type);
      else expect([type, ...codes.filter((code) => /FORBIDDEN|closed/.test(code))]).toEqual([type]);
    }
    for (const code of [RequestCode.OPERATIONS, RequestCode.CONNECTIONS])
      expect((await wire.ask([code, 2])).code).toBe("ok");
    const killed = await wire.ask([RequestCode.KILL_OPERATION, open!.id]);
    const stats = await (await world.connect({ apiKey })).stats();

    const ofServer = TYPES.filter((type) => REQUESTS[type][1] === "server");
    const ofPrepare = TYPES.filter((type) => REQUESTS[type][2] === "write prepare");
    expect(refused.toSorted()).toEqual([...ofServer, ...ofPrepare].toSorted());
    expect(new TextDecoder().decode(encodeDocument(seen))).not.toMatch(/secret|root/);
    expect(killed).toEqual({ code: "ok", fields: [false] });
    expect(Object.values(stats.transactions).filter((count) => count !== 0)).toEqual([]);
    expect([await other.kv.get("k"), await other.collection("c").count()]).toEqual(["secret", 1]);
  }));

test("an account without rights opens the default database alone, and begins nothing there", () =>
  withAccess({}, async (world) => {
    const apiKey = await world.users.createApiKey("k", { roles: ["admin@app"] });
    const wire = await world.wire();

    const opened = await wire.ask(helloOf(apiKey, "default"));
    const codes = [];
    for (const asked of OF_CONNECTION) codes.push((await wire.ask(asked)).code);

    expect(await codeOf(world.connect({ apiKey }, "other"))).toBe("FORBIDDEN");
    expect(await codeOf(world.connect({ apiKey }, "_cluster"))).toBe("FORBIDDEN");
    expect(opened.code).toBe("ok");
    expect(codes.join(" ")).toBe(
      "ok CURSOR_EXPIRED ok CURSOR_EXPIRED FORBIDDEN FORBIDDEN TXN_ENDED TXN_ENDED ok FORBIDDEN SESSION_EXPIRED FORBIDDEN FORBIDDEN FORBIDDEN FORBIDDEN",
    );
  }));

test("a node may ask about the cluster and join it, and nothing else", () =>
  withAccess({ isEncrypted: true }, async (world) => {
    const tls = { certificate: nodeCertificate("n2"), key: "key" };
    const wire = await world.wire("n1", "/v1", tls);
    await wire.ask(helloOf(undefined, "default"));

    const answered = [];
    for (const asked of [...TYPES.map((type) => onWire(type)), ...OF_CONNECTION]) {
      const { code } = await wire.ask(asked);
      if (!/FORBIDDEN|TXN_ENDED|CURSOR_EXPIRED|PROTOCOL_BAD_REQUEST/.test(code)) {
        answered.push(REQUEST_KINDS.find((kind) => kind.code === asked[0])!.name);
      }
    }

    expect(answered).toEqual([
      "cluster-join",
      "rollback",
      "cluster-status",
      "ping",
      "cursor-close",
    ]);
    expect((await (await world.wire("n1", "/v1", tls)).ask(helloOf(undefined))).code).toBe(
      "FORBIDDEN",
    );
  }));

test("every route of HTTP shows its content to a monitor alone", () =>
  withAccess({ isEncrypted: true }, async (world) => {
    const { users, environment } = world;
    const get = async (path: string, apiKey?: string): Promise<[status: number, body: string]> => {
      const headers = new Map(apiKey === undefined ? [] : [["authorization", `Bearer ${apiKey}`]]);
      const { status, body } = await environment.network.request(`https://n1:5000${path}`, {
        headers,
      });
      return [status, new TextDecoder().decode(body)];
    };
    const routes = (await get("/"))[1].match(/\/\w+/g)!; // the answer names all that there are
    const keys = [
      undefined,
      await expiringKey(world),
      await users.createApiKey("wrong", { roles: ["write", "backup", "admin@app", "monitor@app"] }),
      await users.createApiKey("right", { roles: ["monitor"] }),
    ];
    await world.sleep(3000);

    const seen: Record<string, string> = {};
    for (const route of routes) {
      const answers = [];
      for (const apiKey of keys) answers.push(await get(route, apiKey));
      seen[route] = answers
        .map(([status, body]) => `${status}${/n1|kvs_/.test(body) ? "!" : ""}`)
        .join(" ");
    }

    // "!": the body tells of the node.
    expect(seen).toEqual({
      "/ready": "200 200 200 200",
      "/health": "200 401 200 200!",
      "/cluster": "401 401 403 200!",
      "/metrics": "401 401 403 200!",
    });
  }));

test("the peers' path takes a node's certificate, and no other", () =>
  withAccess({ isEncrypted: true }, async (world) => {
    const reach = (certificate?: string): Promise<string> => {
      const tls: ClientTls = certificate === undefined ? {} : { certificate, key: "key" };
      return codeOf(world.wire("n1", "/peer", tls));
    };
    const past = Math.floor(world.environment.clock.wallMs()) - 1000;

    const codes = [
      await reach(),
      await reach(nodeCertificate("n2", past)),
      await reach(simulatedCertificate({ commonName: "root" })),
      await reach(nodeCertificate("n2")),
    ];

    expect(codes.map((code) => code === "ok")).toEqual([false, false, false, true]);
  }));
