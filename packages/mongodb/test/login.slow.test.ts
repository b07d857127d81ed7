import { type AuditRecord, readAudit } from "@kvs/server/internal";
import { type Binary, type Document, Long, UUID } from "bson";
import { expect, test } from "vitest";
import { Handlers } from "../src/commands/handlers.ts";
import { OWN } from "../src/connection.ts";
import { SESSION_COMMANDS } from "../src/sessions/sessions.ts";
import { PASSWORD, RawClient, metric, startWithAccounts, until } from "./raw-client.ts";
import { startGateway } from "./world.ts";

test.each([
  ["by default", {}],
  ["with any authSource", { authSource: "other", authMechanism: "SCRAM-SHA-256" }],
] as const)("a driver logs in %s, whatever keyboard wrote the password", async (_how, options) => {
  await using world = await startWithAccounts();
  await world.addUser("zoë", ["write@shop"], { password: "caf\u00E9\u00A0noir" });
  const auth = { username: "zoë", password: "cafe\u0301 noir" };
  const client = await world.connect({ auth, ...options });

  await client.db("shop").collection("orders").insertOne({});

  expect((await client.db("admin").command({ connectionStatus: 1 }))["authInfo"]).toEqual({
    authenticatedUsers: [{ user: "zoë", db: "admin" }],
    authenticatedUserRoles: [{ role: "write", db: "shop" }],
  });
  expect(await client.db("other").command({ ping: 1 })).toMatchObject({ ok: 1 });
});

test("a wrong password and an unknown user get the same answers", async () => {
  await using world = await startWithAccounts();
  const client = await RawClient.at(world);
  const attempt = async (username: string): Promise<unknown> => {
    const hello = await client.ask({ hello: 1, saslSupportedMechs: `admin.${username}` });
    const auth = { username, password: "wrong" };
    const error = (await world.connect({ auth }).catch((thrown: unknown) => thrown)) as Document;
    return [hello["saslSupportedMechs"], error["code"], error["message"]];
  };

  const known = await attempt("root");

  expect(known).toEqual([["SCRAM-SHA-256"], 18, expect.stringMatching(/^Authentication failed/u)]);
  expect(await attempt("nobody")).toEqual(known);
});

test("failed logins are throttled, and logins and refused requests are audited", async () => {
  const world = await startWithAccounts({ server: { audit: { directory: "audit" } } });
  await world.addUser("ada", ["read@shop"]);
  const auth = { username: "ada", password: PASSWORD };
  const client = await world.connect({ auth, appName: "till" });
  const guesser = await RawClient.at(world);

  await expect(client.db("shop").collection("orders").insertOne({})).rejects.toThrow("needs write");
  await expect(client.db("bank").collection("loans").findOne()).rejects.toThrow(
    "has no permissions",
  );
  let guess: Document;
  do guess = await guesser.logIn("root", "wrong");
  while (guess["code"] === 18);
  await world.close();

  const records: AuditRecord[] = [];
  for await (const item of readAudit(world.environment, { directory: "audit" })) {
    if (item.type === "record") records.push(item.record);
  }
  const ada = { user: "ada", address: "127.0.0.1" };
  const wanted = [
    { ...ada, action: "login", outcome: "ok" },
    { ...ada, action: "modify", outcome: "FORBIDDEN", client: "mongodb till nodejs" },
    { ...ada, action: "login", outcome: "FORBIDDEN" },
    { user: "root", action: "login", outcome: "UNAUTHENTICATED" },
    { user: "root", action: "login", outcome: "RATE_LIMITED" },
  ];
  expect(guess["code"]).toBe(462);
  for (const record of wanted) expect(records).toContainEqual(expect.objectContaining(record));
});

test("a login takes its steps in order and once, and logout ends it", async () => {
  await using world = await startWithAccounts();
  const client = await RawClient.at(world);
  const empty = { saslContinue: 1, conversationId: 1, payload: Buffer.alloc(0) };
  const start = { saslStart: 1, mechanism: "SCRAM-SHA-256", payload: Buffer.from("n,,n=root,r=a") };
  const codesOf = async (...commands: Document[]): Promise<unknown[]> => {
    const codes: unknown[] = [];
    for (const command of commands) codes.push((await client.ask(command))["code"] ?? "ok");
    return codes;
  };
  const count = { count: "orders", $db: "shop" };

  expect(await codesOf(empty, start, empty, empty, count)).toEqual([17, "ok", 18, 17, 13]);
  expect(await codesOf({ ...start, mechanism: "SCRAM-SHA-1" })).toEqual([334]);
  expect(await codesOf({ ...start, payload: 7 })).toEqual([18]);
  expect(await codesOf({ authenticate: 1, mechanism: "MONGODB-X509" })).toEqual([18]);
  const proven = await client.logIn("root");
  expect([proven["done"], (proven["payload"] as Binary).toString("utf8")]).toEqual([
    false,
    expect.stringMatching(/^v=/u),
  ]);
  expect(await client.ask(empty)).toMatchObject({ done: true });
  expect(await codesOf(count, { logout: 1 }, count)).toEqual(["ok", "ok", 13]);
});

test("a cursor outlives its connection, serves only its account, and ends with the right", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ada", ["read@shop", "read@other", "monitor"]);
  const root = await RawClient.at(world, "root"); // a driver opens connections when it likes
  await root.ask({ insert: "orders", documents: [1, 2, 3, 4].map((n) => ({ n })), $db: "shop" });
  const opener = await RawClient.at(world, "ada");
  const { cursor } = await opener.ask({ find: "orders", batchSize: 1, $db: "shop" });
  const id = Long.fromValue((cursor as Document)["id"] as Long);
  const more = { getMore: id, collection: "orders", batchSize: 1, $db: "shop" };
  opener.socket.end();
  await until(() => metric(world, "kvs_mongodb_connections") === 1);
  const ada = await RawClient.at(world, "ada");

  expect(await root.ask(more)).toMatchObject({ ok: 0 });
  expect(await ada.ask(more)).toMatchObject({ cursor: { nextBatch: [{ n: 2 }] } });
  await world.change({ action: "changeUser", name: "ada", revoke: ["read@shop"] });
  expect(await ada.ask(more)).toMatchObject({ codeName: "Unauthorized" });
});

test("a snapshot, a transaction and a retryable write serve only their account, even with the same lsid", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ada", ["readWrite@shop"]);
  const root = await RawClient.at(world, "root");
  const ada = await RawClient.at(world, "ada");
  const find = { find: "orders", $db: "shop" };
  const insert = { insert: "orders", documents: [{}], $db: "shop" };
  const retryable = { lsid: { id: new UUID() }, txnNumber: 1n };
  const transaction = { lsid: { id: new UUID() }, txnNumber: 1n, autocommit: false };
  await root.ask({ ...insert, ...retryable });
  await root.ask({ ...insert, ...transaction, startTransaction: true });
  const { cursor } = await root.ask({ ...find, readConcern: { level: "snapshot" } });
  const readConcern = { level: "snapshot", atClusterTime: (cursor as Document)["atClusterTime"] };

  await ada.ask({ ...insert, ...retryable });

  expect(await ada.ask({ count: "orders", $db: "shop" })).toMatchObject({ n: 2 });
  expect(await ada.ask({ ...find, ...transaction })).toMatchObject({
    codeName: "NoSuchTransaction",
  });
  expect(await ada.ask({ ...find, readConcern })).toMatchObject({ codeName: "SnapshotTooOld" });
  expect(await root.ask({ ...find, ...transaction })).toMatchObject({ ok: 1 });
  expect(await root.ask({ ...find, readConcern })).toMatchObject({ ok: 1 });
});

test("a transaction whose connection has closed is rolled back when its user is removed", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ada", ["write@shop"]);
  const ada = await RawClient.at(world, "ada");
  const session = { lsid: { id: new UUID() }, txnNumber: 1n, autocommit: false };
  const insert = { insert: "orders", documents: [{ _id: 1 }], $db: "shop" };
  expect(await ada.ask({ ...insert, ...session, startTransaction: true })).toMatchObject({ n: 1 });
  ada.socket.end();
  await until(() => metric(world, "kvs_mongodb_connections") === 0);
  const root = await RawClient.at(world, "root");
  const blocked = root.ask({ ...insert, maxTimeMS: 40_000 }); // less than a transaction may last
  await until(() => metric(world, "kvs_lock_waits") === 1);

  await world.change({ action: "removeUser", name: "ada" });

  expect(await blocked).toMatchObject({ n: 1 });
});

test("an account that only reads finds its own operations, by a filter and by a pipeline", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ada", ["read@shop"]);
  const ada = await RawClient.at(world, "ada");
  const session = { lsid: { id: new UUID() }, txnNumber: 1n, autocommit: false };
  await ada.ask({ find: "orders", ...session, startTransaction: true, $db: "shop" });
  const own = [{ type: "idleSession", effectiveUsers: [{ user: "ada" }] }];
  const idle = [{ $currentOp: {} }, { $match: { active: false } }];

  const filtered = await ada.ask({ currentOp: 1, $ownOps: true, active: false });
  const piped = await ada.ask({ aggregate: 1, pipeline: idle, cursor: {} });

  expect(filtered).toMatchObject({ inprog: own });
  expect(piped).toMatchObject({ cursor: { firstBatch: own } });
  for (const pipeline of [
    [{ $currentOp: { allUsers: true } }],
    [{ $currentOp: {} }, { $unionWith: "c" }],
  ])
    expect(await ada.ask({ aggregate: 1, pipeline, cursor: {} })).toMatchObject({ code: 13 });
});

test("a monitor reads system.profile, and an account that only reads does not", async () => {
  await using world = await startWithAccounts();
  const codes: unknown[] = [];
  for (const role of ["monitor", "read"]) {
    await world.addUser(role, [role]);
    const client = await RawClient.at(world, role);
    codes.push((await client.ask({ find: "system.profile", $db: "shop" }))["code"]);
  }

  expect(codes).toEqual([undefined, 13]);
});

test("the first account ends the connections that needed none", async () => {
  await using world = await startGateway({ isReplicated: true });
  const client = await RawClient.at(world);
  expect(await client.ask({ ping: 1 })).toMatchObject({ ok: 1 });
  const [salt, key] = [new Uint8Array(16), new Uint8Array(32)];
  const verifier = { salt, iterations: 4096, storedKey: key, serverKey: key };

  await world.node!.accounts.createFirstAdministrator("root", verifier);

  expect(await client.next()).toEqual({ closed: true });
});

/** `nothing` needs no login, `login` no role. `root` administers the server. The others are the least role in the database `shop`. */
type Need = "nothing" | "login" | "read" | "write" | "admin" | "root";

const SHOP = { $db: "shop" };
const SEARCHED = { mappings: { dynamic: true } };
const ROWS: Readonly<Record<string, readonly [Need, Document]>> = {
  hello: ["nothing", {}],
  isMaster: ["nothing", {}],
  ismaster: ["nothing", {}],
  saslStart: ["nothing", {}],
  saslContinue: ["nothing", {}],
  authenticate: ["nothing", {}],
  connectionStatus: ["nothing", {}],
  whatsmyuri: ["nothing", {}],
  ping: ["nothing", {}],
  buildInfo: ["nothing", {}],
  buildinfo: ["nothing", {}],
  getParameter: ["login", { featureCompatibilityVersion: 1 }],
  getLog: ["login", { getLog: "startupWarnings" }],
  serverStatus: ["login", {}],
  listCommands: ["login", {}],
  currentOp: ["login", { $ownOps: true }],
  killOp: ["login", { op: 1 }],
  replSetGetStatus: ["login", {}],
  replSetGetConfig: ["login", {}],
  listDatabases: ["login", {}],
  startSession: ["login", {}],
  refreshSessions: ["login", { refreshSessions: [] }],
  endSessions: ["login", { endSessions: [] }],
  killSessions: ["login", { killSessions: [] }],
  killAllSessions: ["login", { killAllSessions: [] }],
  commitTransaction: ["login", {}],
  abortTransaction: ["login", {}],
  getMore: ["login", { getMore: 1n, collection: "orders" }],
  killCursors: ["login", { killCursors: "orders", cursors: [1n] }],
  find: ["read", { find: "orders", ...SHOP }],
  count: ["read", { count: "orders", ...SHOP }],
  distinct: ["read", { distinct: "orders", key: "n", ...SHOP }],
  aggregate: ["read", { aggregate: "orders", pipeline: [], cursor: {}, ...SHOP }],
  explain: ["read", { explain: { find: "orders" }, ...SHOP }],
  listCollections: ["read", SHOP],
  listIndexes: ["read", { listIndexes: "orders", ...SHOP }],
  dbStats: ["read", SHOP],
  dbstats: ["read", SHOP],
  collStats: ["read", { collStats: "orders", ...SHOP }],
  collstats: ["read", { collstats: "orders", ...SHOP }],
  filemd5: ["read", SHOP],
  insert: ["write", { insert: "orders", documents: [{}], ...SHOP }],
  update: ["write", { update: "orders", updates: [{ q: {}, u: { n: 2 } }], ...SHOP }],
  findAndModify: ["write", { findAndModify: "orders", update: { n: 3 }, ...SHOP }],
  findandmodify: ["write", { findandmodify: "orders", update: { n: 4 }, ...SHOP }],
  delete: ["write", { delete: "orders", deletes: [{ q: {}, limit: 1 }], ...SHOP }],
  bulkWrite: ["write", { ops: [{ insert: 0, document: {} }], nsInfo: [{ ns: "shop.orders" }] }],
  create: ["write", { create: "made", ...SHOP }],
  applyOps: ["write", { applyOps: [{ op: "c", ns: "shop.$cmd", o: { create: "restored" } }] }],
  compact: ["root", { compact: "orders", ...SHOP }],
  top: ["root", {}],
  profile: ["root", { profile: -1 }],
  validate: ["admin", { validate: "orders", ...SHOP }],
  collMod: ["admin", { collMod: "orders", validator: { n: 1 }, ...SHOP }],
  createIndexes: [
    "admin",
    { createIndexes: "orders", indexes: [{ key: { n: 1 }, name: "n" }], ...SHOP },
  ],
  dropIndexes: ["admin", { dropIndexes: "orders", index: "n", ...SHOP }],
  createSearchIndexes: [
    "admin",
    { createSearchIndexes: "orders", indexes: [{ name: "s", definition: SEARCHED }], ...SHOP },
  ],
  updateSearchIndex: [
    "admin",
    { updateSearchIndex: "orders", name: "s", definition: SEARCHED, ...SHOP },
  ],
  listSearchIndexes: ["read", { listSearchIndexes: "orders", ...SHOP }],
  dropSearchIndex: ["admin", { dropSearchIndex: "orders", name: "s", ...SHOP }],
  cloneCollectionAsCapped: [
    "admin",
    { cloneCollectionAsCapped: "orders", toCollection: "capped", size: 4096, ...SHOP },
  ],
  renameCollection: ["admin", { renameCollection: "shop.made", to: "shop.renamed" }],
  drop: ["admin", { drop: "orders", ...SHOP }],
  dropDatabase: ["admin", SHOP],
  usersInfo: ["root", {}],
  logout: ["nothing", {}],
};

test("every command is refused without a login, with an ended one and with too few rights", async () => {
  await using world = await startWithAccounts();
  const names = [...new Handlers(world.environment).names, ...OWN, ...SESSION_COMMANDS];
  expect(Object.keys(ROWS).toSorted()).toEqual(names.toSorted());
  const roles = {
    login: "admin@other",
    read: "read@shop",
    write: "write@shop",
    admin: "admin@shop",
  };
  const clients = new Map([["nothing", await RawClient.at(world)]]);
  for (const [user, role] of Object.entries(roles)) {
    await world.addUser(user, [role]);
    clients.set(user, await RawClient.at(world, user));
  }
  clients.set("root", await RawClient.at(world, "root"));
  await world.addUser("gone", ["admin"]);
  const ended = await Promise.all(Object.keys(ROWS).map(() => RawClient.at(world, "gone")));
  await world.change({ action: "changeUser", name: "gone", isDisabled: true });
  await clients.get("write")!.ask({ insert: "orders", documents: [{ n: 1 }], ...SHOP });

  const least: Record<string, string> = {};
  for (const [name, [need, members]] of Object.entries(ROWS)) {
    const command = { [name]: 1, ...members };
    if (need !== "nothing") {
      expect([name, await ended.pop()!.ask(command)]).toEqual([name, { closed: true }]);
    }
    for (const [user, client] of clients) {
      const answer = await client.ask(command);
      if (answer["code"] === 13) continue;
      least[name] = user;
      if (user !== "nothing" && user !== "login") {
        expect([name, answer["errmsg"], answer["writeErrors"]]).toEqual([
          name,
          undefined,
          undefined,
        ]);
      }
      break;
    }
  }

  expect(least).toEqual(
    Object.fromEntries(Object.entries(ROWS).map(([name, [need]]) => [name, need])),
  );
});
