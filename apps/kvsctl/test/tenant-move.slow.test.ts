/** Moves and restores of tenants, between two real servers. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { type Clock, isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { type DataRequest } from "@kvs/protocol";
import { open as openFolder } from "@kvs/query";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { executorOf } from "../src/collection-copy.ts";
import { type Moved, moveTenant, newLogin } from "../src/tenants/move-tenant.ts";
import { type Hook, hooked } from "./hooked-database.ts";
import { readPage } from "./page-shells.ts";
import { startApplication } from "./running-application.ts";
import { WRITES, contentsOf, fillDatabase } from "./tenant-data.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

const PATIENT = { timeoutMs: 120_000, connectTimeoutMs: 120_000 };
const ROOT = { user: "root", password: "first" };
const folder = mkdtempSync(join(tmpdir(), "kvsctl-moves-"));

type Side = "old" | "new";

const servers = {} as Record<Side, ServerProcess>;
const roots = {} as Record<Side, ConnectedDatabase>;
/** A key logs in without the slow hash of a password. */
const adminKeys = {} as Record<Side, string>;
let kvsctl: WarmKvsctl;

beforeAll(async () => {
  kvsctl = new WarmKvsctl();
  const start = async (side: Side): Promise<void> => {
    const variables = side === "old" ? { KVS_BACKUP_TO: join(folder, "backups") } : {};
    servers[side] = await ServerProcess.start({ dataDir: join(folder, side), variables });
    await using first = await connect(servers[side].url, PATIENT);
    await first.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
    roots[side] = await connect(servers[side].url, { ...PATIENT, ...ROOT });
    adminKeys[side] = await roots[side].users().createApiKey("admin", { roles: ["admin"] });
  };
  await Promise.all([start("old"), start("new")]);
});

afterAll(async () => {
  await Promise.all([roots.old.close(), roots.new.close()]);
  await Promise.all([servers.old.stop(), servers.new.stop(), kvsctl.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

function hostOf(side: Side): string {
  return new URL(servers[side].url).host;
}

async function open(
  side: Side,
  database: string,
  login: object = { apiKey: adminKeys[side] },
): Promise<ConnectedDatabase> {
  const db = await connect(`kvs://${hostOf(side)}/${database}`, { ...PATIENT, ...login });
  onTestFinished(() => db.close());
  return db;
}

/** What a command prints, or its exit code and message. */
async function run(line: string, more: object = {}): Promise<string> {
  const { exitCode, stdout, stderr } = await endingOf(line, more);
  return exitCode === 0 ? stdout.trim() : `${exitCode} ${stderr}`;
}

function endingOf(line: string, more: object): Promise<Ending> {
  const login = {
    KVS_API_KEY: adminKeys.old,
    KVS_TO_PASSWORD: ROOT.password,
  };
  const variables = { KVS_URL: servers.old.url, ...login, ...more };
  const words = [...line.split(" "), "--timeout", "120000"];
  return kvsctl.run(words, { cwd: folder, variables });
}

async function lineOfPage(command: string): Promise<string> {
  const page = await readPage("docs/operating/tenants.md");
  return new RegExp(`^kvsctl (tenant ${command} shop .*)$`, "m").exec(page)![1]!;
}

async function createTenant(name: string): Promise<{ user: string; password: string }> {
  const { password, verifier } = await newLogin(createNodeEnvironment());
  const change = { action: "create", name, verifier } as const;
  await executorOf(roots.old).execute({ type: "changeTenant", change }, {});
  return { user: name, password };
}

function codeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => "ok",
    (error: unknown) => (isKvsError(error) ? error.code : String(error)),
  );
}

/** A move in this process. Its pause is late when the test calls what `onPause` gets. */
async function move(
  name: string,
  hook: Hook = () => {},
  onPause: (end: () => void) => void = () => {},
): Promise<Moved> {
  const environment = createNodeEnvironment();
  const pauseMsMax = 120_000;
  const { clock: real } = environment;
  const clock: Clock = {
    monotonicMs: () => real.monotonicMs(),
    wallMs: () => real.wallMs(),
    defer: (action) => real.defer(action),
    schedule: (ms, end) =>
      ms === pauseMsMax ? (onPause(end), { cancel: () => {} }) : real.schedule(ms, end),
  };
  return moveTenant({
    environment: { ...environment, clock },
    name,
    source: hooked(environment, await open("old", name), hook),
    target: hooked(environment, roots.new, hook),
    connectAs: async (user, password) =>
      hooked(environment, await open("new", name, { user, password }), hook),
    address: `kvs://${hostOf("new")}`,
    pauseMsMax,
    show: () => {},
  });
}

function stepOf(request: DataRequest): string {
  return request.type === "moveTenant" ? request.step.action : request.type;
}

/** Waits until a later version than this one can be restored. */
async function untilBackedUp(version: number): Promise<void> {
  const newest = async (): Promise<number> => {
    const { ranges } = JSON.parse(await run("backup list --from backups --json")) as {
      ranges: { toVersion: number }[];
    };
    return ranges.at(-1)!.toVersion;
  };
  await vi.waitFor(async () => expect(await newest()).toBeGreaterThan(version), {
    timeout: 120_000,
    interval: 300,
  });
}

// It comes first, while the backup is small.
test("the page's restore brings one tenant back to a moment, and leaves the others alone", async () => {
  await untilBackedUp(0); // no moment before the first full backup can be restored
  const login = await createTenant("careless");
  const [db, other] = [await open("old", "careless"), await open("old", "careful")];
  await db.collection("orders").insert({ n: 1 });
  await db.collection("orders").createIndex({ n: 1 }, { unique: true });
  await db.collection("orders").setRules({ read: { n: 1 } });
  await db.kv.put("expiring", 1, { ttlMs: 3_600_000 });
  const before = await contentsOf(db);
  const { version } = await other.kv.put("k", "before");
  await db.collection("orders").drop();
  await db.collection("later").insert({});
  await db.kv.put("expiring", 2);
  await other.kv.put("k", "after");
  await createTenant("look");
  const line = (await lineOfPage("restore"))
    .replace(/\S+ --at ".*"/, `backups --at ${version}`)
    .replace("shop", "careless");
  await untilBackedUp(version);

  expect(await run(line.replace(" --yes", ""))).toMatch(/^1 .*add --yes/);
  expect(await run(line)).toContain("restored the tenant careless with the data of careless as of");
  expect(await run(line.replace("careless", "look"))).toMatch(/^1 .*has no complete tenant look/s);

  expect(await contentsOf(db)).toEqual(before);
  expect(await other.kv.get("k")).toBe("after");
  await (await open("old", "careless", login)).kv.put("k", 1);
  await roots.old.tenants().drop("careless");
  await createTenant("careless");
  expect(await run(line)).toMatch(
    /^1 .*a different tenant of the same name.*add --source careless/s,
  );
  await roots.old.tenants().setState("look", "readOnly");
  await run(`${line.replace("careless", "look")} --source careless`);
  expect(await contentsOf(await open("old", "look"))).toEqual(before);
  expect((await roots.old.tenants().get("look")).state).toBe("readOnly");
  expect(readdirSync(folder).filter((name) => name.startsWith("kvs-restore"))).toEqual([]);
});

test(
  "jobs, leases and migrations go on after an export, a backup, a tenant's restore and its move",
  { tags: "deep" },
  async () => {
    await untilBackedUp(0);
    const [login, restored] = [await createTenant("working"), await createTenant("restored")];
    const db = await open("old", "working", login);
    const application = await startApplication(db);
    const { version } = await db.kv.put("k", 1);
    const succeed = async (line: string, database = "working"): Promise<void> =>
      expect(await endingOf(line, { KVS_URL: `kvs://${hostOf("old")}/${database}` })).toEqual(
        expect.objectContaining({ exitCode: 0 }),
      );

    for (const { name } of await db.collections()) {
      await succeed(`export ${name} ${name}.jsonl`);
      await succeed(`import ${name} ${name}.jsonl`, "imported");
    }
    await succeed("backup create working.copy");
    await succeed("backup restore working.copy --data-dir unpacked");
    await move("working");
    onTestFinished(async () => void (await roots.new.tenants().drop("working")));
    await untilBackedUp(version);
    await succeed(`tenant restore restored --source working --from backups --at ${version} --yes`);

    await expect(application.idleWorker.closed).rejects.toThrow("TENANT_MOVED");
    await using unpacked = await openFolder(join(folder, "unpacked"), { database: "working" });
    const copies = [
      await open("old", "imported"),
      unpacked,
      await open("old", "restored", restored),
      await open("new", "working", login),
    ];
    await Promise.all(copies.map((copy) => application.expectToGoOnIn(copy)));
  },
);

test("the page's move takes all of a tenant along, and loses no write of sixteen writers", async () => {
  const login = await createTenant("shop");
  const [users, db] = [roots.old.users(), await open("old", "shop", login)];
  await fillDatabase(db);
  await users.setRole("clerk", [{ access: "read", collection: "orders" }]);
  const apiKey = await users.createApiKey("reports", { tenant: "shop", roles: ["clerk", "ruled"] });
  const quotas = { storageBytes: 2 ** 30, connections: 50 };
  await roots.old.tenants().setQuotas("shop", quotas);
  await (await open("old", "neighbour")).kv.put("k", 1);
  const acknowledged: string[] = [];
  let isOver = false;
  const write = async (writer: number): Promise<void> => {
    for (let n = 0; ; n++) {
      if (isOver) return;
      const _id = `${writer}-${n}`;
      const insert = (): Promise<unknown> =>
        n % 2 === 0
          ? db.collection("acknowledged").insert({ _id })
          : db.transaction((transaction) => transaction.collection("acknowledged").insert({ _id }));
      const code = await codeOf(WRITES[writer]?.(db, n) ?? insert());
      if (code === "ok" && writer >= WRITES.length) acknowledged.push(_id);
      await sleep(50);
    }
  };
  const writers = Array.from({ length: 16 }, (_, writer) => write(writer));
  await vi.waitUntil(() => acknowledged.length > 20, 120_000);

  const line = (await lineOfPage("move")).replace(/@.*/, `@${hostOf("new")}`);
  const printed = await run(`${line} --max-pause 120000`);
  isOver = true;
  await Promise.all(writers);

  expect(printed).toContain(`the tenant shop has moved to kvs://${hostOf("new")}/shop; its writes`);
  const arrived = await open("new", "shop", login);
  const contents = await contentsOf(await open("new", "shop"));
  expect(contents).toEqual(await contentsOf(await open("old", "shop")));
  expect(contents["keys"]).toContainEqual(["expiring", 1, 1]);
  const ids = await arrived.collection("acknowledged").distinct("_id");
  expect(ids).toEqual(expect.arrayContaining(acknowledged));
  expect(await arrived.collection("orders").insert({ n: "text" }).catch(String)).toMatch(
    /SCHEMA|VALID/,
  );
  await arrived.kv.put("later", 1);
  await expect(open("old", "shop", login)).rejects.toMatchObject({
    code: "TENANT_MOVED",
    details: { address: `kvs://${hostOf("new")}/shop` },
  });
  const clerk = await open("new", "shop", { apiKey });
  expect(clerk.whoami().roles).toContain("ruled@shop");
  expect(await clerk.collection("orders").countDocuments({ n: 1 })).toBe(1);
  expect(await codeOf(clerk.kv.get("later"))).toBe("FORBIDDEN");
  expect(await roots.new.tenants().get("shop")).toMatchObject({ state: "active", quotas });
  expect((await roots.new.users().list()).map(({ name }) => name)).toEqual(["root", "shop"]);
  expect(await roots.new.databases()).toEqual(["shop"]);
  expect(await run(line)).toMatch(/^the tenant shop has moved to \S+\n/);
  expect(await arrived.kv.get("later")).toBe(1);
  expect(await run("tenant resume shop")).toMatch(/^1 .*has moved to .*--take-back/);
});

test.each(
  [
    "begin",
    "receive",
    "dropDatabase",
    "insert",
    "pause",
    "changeCollection",
    "leave",
    "activate",
  ].map((step) => [step]),
)("a move that hangs before %s can be repeated, and does no harm when it wakes", async (step) => {
  const name = `before-${step}`;
  const login = await createTenant(name);
  const admin = await open("old", name);
  await admin.createCollection("c", { validator: { n: { $exists: true } } });
  await admin.collection("c").insert({ _id: "first", n: 0 });
  const [hangs, wakes] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const hang: Hook = (request) => {
    if (stepOf(request) !== step) return undefined;
    hangs.resolve();
    return wakes.promise;
  };
  const writeTo = (side: Side, _id: string): Promise<string> =>
    codeOf(open(side, name, login).then((db) => db.collection("c").insert({ _id, n: 1 })));

  const first = codeOf(move(name, hang));
  await hangs.promise;
  const meanwhile = [await writeTo("old", "meanwhile"), await writeTo("new", "early")];
  await move(name);
  const after = [await writeTo("old", "late"), await writeTo("new", "then")];
  wakes.resolve();
  await first;

  const refusal = {
    changeCollection: "TENANT_READ_ONLY",
    leave: "TENANT_READ_ONLY",
    activate: "TENANT_MOVED",
  }[step];
  expect(meanwhile).toEqual([refusal ?? "ok", expect.stringMatching(/UNAUTHENTICATED|SUSPENDED/)]);
  expect([...after, await writeTo("old", "last")]).toEqual(["TENANT_MOVED", "ok", "TENANT_MOVED"]);
  expect(await (await open("new", name, login)).collection("c").distinct("_id")).toEqual(
    refusal ? ["first", "then"] : ["first", "meanwhile", "then"],
  );
});

test.each([["insert"], ["leave"]])(
  "a move that wakes before %s while its successor runs is refused",
  async (step) => {
    const name = `woken-${step}`;
    await createTenant(name);
    const orders = (await open("old", name)).collection("c");
    await orders.insert({ _id: "old" });
    const [hangs, wakes] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const first = codeOf(
      move(name, (request) => {
        if (stepOf(request) === step) hangs.resolve();
        return stepOf(request) === step && wakes.promise;
      }),
    );
    await hangs.promise;

    await move(name, async (request) => {
      if (request.type === "dropDatabase") await orders.updateMany({}, { $set: { n: 1 } });
      if (stepOf(request) !== "leave") return;
      wakes.resolve();
      await first;
    });

    expect(await first).toBe(step === "leave" ? "VERSION_MISMATCH" : "UNAUTHENTICATED");
    const copied = await (await open("new", name)).collection("c").find().toArray();
    expect(copied).toEqual([{ _id: "old", n: 1 }]);
  },
);

test("what changes in the catalog and the accounts just before the pause is moved too", async () => {
  await createTenant("busy");
  const db = await open("old", "busy");
  await db.createCollection("ordered", { insertionOrder: true });
  for (const name of ["renamed", "dropped", "loosened", "ordered"]) {
    await db.collection(name).insertMany([
      { _id: "b", n: 1 },
      { _id: "a", n: 2 },
    ]);
    await db.collection(name).createIndex({ n: 1 }, { unique: true });
    await db.collection(name).setRules({ read: {} });
  }
  let isChanged = false;
  const types: string[] = [];

  await move("busy", async (request) => {
    types.push(request.type);
    if (stepOf(request) === "leave") await roots.old.tenants().newPassword("busy", "the latest");
    if (stepOf(request) !== "pause" || isChanged) return;
    isChanged = true;
    await db.renameCollection("renamed", "other");
    await db.collection("dropped").drop();
    await db.collection("dropped").insert({ _id: "new" });
    await db.collection("loosened").dropIndex("n_1");
    await db.collection("loosened").insert({ n: 1 });
    await db.collection("loosened").createIndex({ m: -1 });
    for (const [_id, n] of [
      ["a", 3],
      ["b", 2],
      ["a", 1],
    ] as const)
      await db.collection("ordered").updateOne({ _id }, { $set: { n } });
    await db.collection("loosened").dropRules();
    await db.collection("ordered").setRules({ read: { n: 1 } });
    await db.createCollection("late", { capped: true, size: 1000 });
  });

  expect(await contentsOf(await open("new", "busy"))).toEqual(await contentsOf(db));
  expect(types.slice(types.indexOf("setRules"))).not.toContain("insert");
  expect(types).toContain("setRules");
  await open("new", "busy", { user: "busy", password: "the latest" });
});

test("a move keeps the insertion order, whatever the order of the commits and of their changes", async () => {
  await createTenant("queues");
  const db = await open("old", "queues");
  await db.createCollection("ordered", { insertionOrder: true });
  await db.createCollection("capped", { capped: true, size: 10_000 });
  const names = ["ordered", "capped"];
  const [early, prepared] = [await db.begin(), await db.begin()];
  await early.collection("ordered").insert({ _id: "early" });
  await prepared.collection("ordered").insertMany([{ _id: "z" }, { _id: "y" }]);
  for (const name of names) await db.collection(name).insertMany([{ _id: "b" }, { _id: "a" }]);
  await prepared.collection("capped").insertMany([{ _id: "z" }, { _id: "y" }]);
  await prepared.prepare("queues");
  let isChanged = false;

  await move("queues", async (request) => {
    if (stepOf(request) !== "pause" || isChanged) return;
    isChanged = true;
    await db.commitPrepared("queues");
    await db.transaction(async (transaction) => {
      for (const jobs of names.map((name) => transaction.collection(name))) {
        await jobs.insertMany([{ _id: "d" }, { _id: "c" }]);
        await jobs.delete("b");
        await jobs.insert({ _id: "b" });
        for (const _id of ["b", "d"]) await jobs.updateOne({ _id }, { $set: { n: 1 } });
      }
    });
    await early.commit();
  });
  const arrived = await open("new", "queues");
  for (const name of names) await arrived.collection(name).insert({ _id: "later" });

  const idsOf = async (name: string): Promise<string> =>
    (await arrived.collection(name).find().toArray()).map(({ _id }) => _id).join(" ");
  expect(await idsOf("ordered")).toBe("early z y a d c b later");
  expect(await idsOf("capped")).toBe("a z y d c b later");
});

test("a move waits for a prepared transaction, and a suspended tenant stays suspended", async () => {
  await createTenant("prepared");
  const db = await open("old", "prepared");
  const transaction = await db.begin();
  await transaction.put("k", "prepared");
  await transaction.prepare("undecided");
  await roots.old.tenants().suspend("prepared");
  const refused: string[] = [];

  await move("prepared", async ({ type }) => {
    if (type !== "inDoubt" || refused.length > 2) return;
    refused.push(await codeOf(db.kv.put("old", 1)));
    if (refused.length < 2) return;
    refused.push(await codeOf((await open("new", "prepared")).kv.put("new", 1)));
    await db.commitPrepared("undecided");
  });

  expect(refused).toEqual(["TENANT_READ_ONLY", "TENANT_READ_ONLY", "TENANT_READ_ONLY"]);
  expect(await contentsOf(await open("new", "prepared"))).toEqual({
    keys: [["k", "prepared", undefined]],
  });
  expect((await roots.new.tenants().get("prepared")).state).toBe("suspended");
});

test("a pause that takes too long ends, and the next one takes the writes of the time between", async () => {
  const login = await createTenant("slow");
  const db = await open("old", "slow", login);
  const unpaused = Promise.withResolvers<void>();
  const steps: string[] = [];
  let endPause!: () => void;

  // The round in the first pause hangs until the move has given that pause up.
  const hook: Hook = async (request) => {
    if (request.type === "moveTenant") steps.push(request.step.action);
    if (stepOf(request) === "unpause") unpaused.resolve();
    if (stepOf(request) === "pause" && steps.includes("unpause")) await db.kv.put("between", 1);
    if (request.type !== "inDoubt" || steps.includes("unpause")) return;
    endPause();
    await unpaused.promise;
  };
  await move("slow", hook, (end) => (endPause = end));

  expect(steps.filter((step) => step !== "receive").join(" ")).toBe(
    "begin pause unpause unpause pause leave activate",
  );
  expect(await (await open("new", "slow", login)).kv.get("between")).toBe(1);
});

test("a move ends if the tenant is resumed in its pause", async () => {
  const resumed = await createTenant("resumed");
  const failing = move("resumed", async (request) => {
    if (stepOf(request) === "leave") await roots.old.tenants().resume("resumed");
  });

  expect(await codeOf(failing)).toBe("VERSION_MISMATCH");
  expect(await codeOf((await open("old", "resumed", resumed)).kv.put("k", 1))).toBe("ok");
  expect(await codeOf(roots.new.tenants().resume("resumed"))).toBe("TENANT_SUSPENDED");
  await roots.new.tenants().drop("resumed");
  expect((await roots.new.users().list()).map(({ name }) => name)).not.toContain("resumed.move");
});

test("a move ends if its copy is dropped, and does not hand over an empty tenant", async () => {
  const login = await createTenant("given-up");
  const db = await open("old", "given-up", login);
  await db.kv.put("k", 1);

  const moving = move("given-up", async (request) => {
    if (stepOf(request) === "pause") await roots.new.tenants().drop("given-up");
  });

  expect(await codeOf(moving)).toBe("TENANT_UNKNOWN");
  expect(await codeOf(db.kv.put("k", 2))).toBe("ok");
});

test("a move restores the grants that the drop of an earlier copy revoked, unless another account would gain them", async () => {
  await createTenant("again");
  const users = roots.old.users();
  await users.setRole("auditor", [{ access: "read", database: "again" }]);
  const apiKey = await users.createApiKey("auditor", { tenant: "again", roles: ["auditor"] });
  const cancelled = move("again", async (request) => {
    if (stepOf(request) === "pause") await roots.new.tenants().drop("again");
  });
  expect(await codeOf(cancelled)).toBe("TENANT_UNKNOWN");
  const command = `tenant move again --to kvs://root@${hostOf("new")} --max-pause 120000`;

  await roots.new.users().create("outsider", { password: "outsider", roles: ["auditor"] });
  const whileHeld = await run(command);
  await roots.new.users().remove("outsider");
  const afterwards = await run(command);

  expect(whileHeld).toMatch(/^1 .*define the role auditor differently/);
  expect(afterwards).toContain("has moved to");
  expect(await (await open("new", "again", { apiKey })).kv.get("k")).toBeUndefined();
});

test("a move that cannot work says why, and one that was made can be taken back", async () => {
  const login = await createTenant("twice");
  const to = `--to kvs://root@${hostOf("new")} --max-pause 120000`;
  await roots.old.users().create("ann", { tenant: "twice", password: "ann", roles: ["read"] });
  await roots.new.users().create("ann", { password: "another", roles: ["admin"] });

  expect(await run("tenant move twice")).toMatch(/^1 .*specify the new cluster/);
  expect(await run(`tenant move nobody ${to}`)).toMatch(/^1 .*tenant "nobody" does not exist/);
  expect(await run(`tenant move twice ${to}`, { KVS_TO_PASSWORD: "" })).toMatch(/KVS_TO_PASSWORD/);
  expect(await run(`tenant move twice --to kvs://root@${hostOf("old")}`)).toMatch(
    /^1 .*already has a tenant named "twice"/,
  );
  expect(await run(`tenant move twice ${to}`)).toMatch(/^1 .*already has a user named "ann"/);
  expect(await run("tenant move twice --take-back")).toMatch(
    /^1 .*has not been moved to another cluster/,
  );
  await roots.new.users().remove("ann");
  expect(await run(`tenant move twice ${to} --address kvss://front/twice`)).toContain(
    "has moved to kvss://front/twice",
  );
  await roots.new.tenants().drop("twice");
  expect(await run(`tenant move twice ${to}`)).toMatch(/^1 .*could not be activated/);
  expect(await run("tenant move twice --take-back")).toContain("is active here again");
  await (await open("old", "twice", login)).kv.put("k", 1);
});

test("a version that was read before a move matches no document after it", async () => {
  const login = await createTenant("versions");
  const before = (await open("old", "versions", login)).collection<{ by: string }>("bookings");
  await before.insertMany(["updated", "deleted"].map((_id) => ({ _id, by: "ada" })));
  await before.update("updated", { by: "bob" });
  await before.delete("deleted");

  await move("versions");

  const after = (await open("new", "versions", login)).collection<{ by: string }>("bookings");
  await after.insert({ _id: "deleted", by: "bob" });
  for (const id of ["updated", "deleted"]) {
    const stale = after.update(id, { by: "ada" }, { ifVersion: 1 });
    expect(await codeOf(stale)).toBe("VERSION_MISMATCH");
    const { _version } = (await after.getDocument(id))!;
    expect(_version).toBeGreaterThan(2);
    expect(await after.update(id, { by: "cy" }, { ifVersion: _version })).toBe(true);
  }
});
