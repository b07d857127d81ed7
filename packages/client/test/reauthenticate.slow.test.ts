/** On real sockets: signatures are checked on other threads, for which a simulation does not wait. */
import { createHmac } from "node:crypto";
import { type Environment, KvsError, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { type Collection, type LiveResult } from "@kvs/protocol";
import { Server } from "@kvs/server";
import { EngineDatabases } from "@kvs/server/testing";
import { expect, onTestFinished, test } from "vitest";
import { type ClientOptions } from "../src/client-options.ts";
import { connect } from "../wiring/connect.ts";
import { jwtOf, startSite } from "./access/site-world.ts";

const SECRET = Buffer.alloc(32, 7);
const PATIENT = { timeout: 120_000 };
const HOUR_S = 3600;
const CHANGED = { code: "LOGIN_CHANGED", retryable: false };

interface Note {
  readonly _id: string;
  readonly owner: string;
}

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
const idsOf = (result: LiveResult<Note> | void): string | undefined =>
  result?.documents.map(({ _id }) => _id).join();

/** A server with notes of Ada and Bob, and a page that Ada has signed in to. The test sets the server's wall clock. */
async function newPage(role = "ruled@app") {
  const time = { nowS: Math.floor(Date.now() / 1000) };
  const real = createNodeEnvironment();
  const clock = {
    monotonicMs: () => real.clock.monotonicMs(),
    wallMs: () => time.nowS * 1000,
    schedule: real.clock.schedule.bind(real.clock),
    defer: real.clock.defer.bind(real.clock),
  };
  const environment: Environment = { ...real, clock, disk: new MemoryDisk() };
  const keys = async () => JSON.stringify({ kty: "oct", k: SECRET.toString("base64url") });
  const server = await Server.start(environment, {
    databases: new EngineDatabases(environment),
    port: 0,
    login: {
      jwt: { issuer: "site", audience: "kvs", algorithms: ["HS256"], keys, clockToleranceMs: 0 },
    },
    ruledLimits: { queryMs: 0, lifetimeMs: 0 },
  });
  onTestFinished(() => server.close());
  const issue = (sub: string, roles = [role], lifeS = HOUR_S): string => {
    const claims = { iss: "site", aud: "kvs", sub, exp: time.nowS + lifeS, roles };
    const signed = `${encode({ alg: "HS256" })}.${encode(claims)}`;
    return `${signed}.${createHmac("sha256", SECRET).update(signed).digest("base64url")}`;
  };
  const open = async (options: ClientOptions) => {
    const url = `kvs://127.0.0.1:${server.port}/app`;
    const opened = await connect(url, { timeoutMs: PATIENT.timeout, ...options });
    onTestFinished(() => opened.close());
    return opened;
  };
  const admin = await open({ jwt: issue("root", ["admin"], 100 * HOUR_S) });
  const stored = admin.collection<Note>("notes");
  await stored.insertMany([
    { _id: "a1", owner: "ada" },
    { _id: "a2", owner: "ada" },
    { _id: "b1", owner: "bob" },
  ]);
  await stored.setRules({ read: { owner: "$$user.sub" }, write: {}, past: true });
  const page = { token: issue("ada") as string | undefined, askCount: 0 };
  const db = await open({ jwt: () => (page.askCount++, page.token) });
  const signIn = (sub: string | undefined): Promise<void> => {
    page.token = sub && issue(sub);
    return db.reauthenticate();
  };
  return {
    time,
    issue,
    open,
    admin,
    stored,
    page,
    db,
    notes: db.collection<Note>("notes"),
    signIn,
  };
}

test("a call made right after reauthenticate runs as the new user", async () => {
  const { db, notes, signIn } = await newPage();

  const switching = signIn("bob");

  expect(await notes.distinct("owner")).toEqual(["bob"]);
  await switching;
  expect(db.whoami().name).toBe("bob");
});

test("after a sign-out calls fail with UNAUTHENTICATED, until somebody signs in", async () => {
  const { db, notes, signIn } = await newPage();
  const live = notes.find().live();
  await live.next();

  await signIn(undefined);

  expect(db.whoami().type).toBe("anonymous");
  await expect(notes.count()).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  await expect(live.next()).rejects.toThrow("is the user signed in?");
  await signIn("bob");
  expect(await notes.distinct("owner")).toEqual(["bob"]);
});

test("a live query follows a visitor who signs in and out again", async () => {
  const site = await startSite({
    ruledLimits: { queryMs: 0, lifetimeMs: 0 },
    login: { visitorDatabase: "app" },
  });
  await site.root.collection("notes").insertMany([
    { _id: "private", owner: "ada" },
    { _id: "public", owner: "ada", isPublic: true },
  ]);
  let token: string | undefined;
  const db = await site.connect({ jwt: () => token });
  const live = db.collection<Note>("notes").find({ sort: "_id" }).live();
  const shown = [idsOf((await live.next()).value)];

  for (token of [jwtOf({ sub: "ada" }), undefined]) {
    await db.reauthenticate();
    shown.push(idsOf((await live.next()).value));
  }

  expect(shown).toEqual(["public", "private,public", "public"]);
});

test("a refused JWT fails reauthenticate, and does not bring the earlier user back", async () => {
  const { db, notes, page, signIn } = await newPage();
  page.token = `${page.token}x`;

  await expect(db.reauthenticate()).rejects.toMatchObject({ code: "UNAUTHENTICATED" });

  await expect(notes.count()).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  await Promise.all([signIn("ada"), signIn("bob")]);
  expect(await notes.distinct("owner")).toEqual(["bob"]);
});

test.each<(notes: Collection<object>) => Promise<unknown>>([
  (notes) => notes.updateMany({}, { $set: { text: "by Ada" } }, { atomic: false }),
  (notes) => notes.deleteMany({}, { atomic: false }),
  (notes) => notes.deleteMany({ filter: { tag: "x" } }),
  (notes) => notes.bulkWrite([{ deleteMany: { filter: { filter: { tag: "x" } } } }]),
])("a write of several requests does not go on as the next user: %s", async (write) => {
  const { db, admin, signIn } = await newPage();
  const stored = admin.collection<object>("notes");
  await stored.updateMany({}, { $set: { filter: { tag: "x" } } });
  const before = await stored.find().toArray();

  const outcome = write(db.collection<object>("notes")).catch((error: unknown) => error);
  await signIn("bob");

  expect(await outcome).toMatchObject(CHANGED);
  expect(await stored.find().toArray()).toEqual(before);
});

test("live queries and groups that wait go on with the new user's documents", async () => {
  const { db, notes, stored, signIn } = await newPage();
  const live = notes.find().live();
  const group = db.live({ all: notes.find() });
  await Promise.all([live.next(), group.next()]);
  const waiting = [live.next(), group.next()] as const;

  await signIn("bob");

  const { value } = await waiting[0];
  expect([idsOf(value), idsOf((await waiting[1]).value?.all)]).toEqual(["b1", "b1"]);
  expect(value!.changes.map(({ type }) => type)).toEqual(["left", "left", "entered"]);
  await stored.insert({ _id: "b2", owner: "bob" });
  expect(idsOf((await live.next()).value)).toBe("b1,b2");
  expect(idsOf((await group.next()).value?.all)).toBe("b1,b2");
});

test("live results of the earlier user that a loop has not received are dropped", async () => {
  const { db, notes, stored, signIn } = await newPage();
  const live = notes.find().live();
  const group = db.live({ all: notes.find() });
  await Promise.all([live.next(), group.next()]);
  for (const _id of ["a3", "a4", "a5"]) await stored.insert({ _id, owner: "ada" });
  await Promise.all([live.next(), group.caughtUp()]);

  const switching = signIn("bob");

  const [single, grouped] = await Promise.all([live.next(), group.next(), switching]);
  expect([idsOf(single.value), idsOf(grouped.value?.all)]).toEqual(["b1", "b1"]);
});

test("cursors, scans and change feeds of the earlier user give nothing more", async () => {
  const { db, admin, notes, stored, signIn } = await newPage("write");
  await admin.setChangeRetention({});
  await Promise.all([db.kv.put("k1", 1), db.kv.put("k2", 2)]);
  await admin.createCollection("log", { capped: true, size: 100_000 });
  await admin.collection("log").insertMany([{}, {}]);
  const feed = notes.watch();
  await feed.token();
  for (const _id of ["a3", "a4"]) await stored.insert({ _id, owner: "ada" });
  const loops = [
    notes.find(),
    notes.find({}, { exact: true }),
    notes.aggregate([]),
    db.collection("log").find().tail(),
    db.kv.scan(),
    feed,
  ].map((each: AsyncIterable<unknown>) => each[Symbol.asyncIterator]());
  await Promise.all(loops.map((loop) => loop.next()));

  await signIn("bob");

  for (const loop of loops) await expect(loop.next()).rejects.toMatchObject(CHANGED);
});

test("unanswered writes fail with their outcome, and are not sent as the new user", async () => {
  const { admin, notes, stored, signIn } = await newPage();
  const locking = await admin.begin({ mode: "pessimistic" });
  await locking.collection("notes").update("a1", { $set: { text: "locked" } });
  const sent = notes.delete("a1").catch((error: unknown) => error);
  await notes.count();
  const unsent = notes.insert({ _id: "unsent", owner: "ada" }).catch((error: unknown) => error);

  await signIn("bob");

  expect(await sent).toMatchObject({ ...CHANGED, outcome: "unknown" });
  expect(await unsent).toMatchObject({ ...CHANGED, outcome: "none" });
  await locking.rollback();
  await notes.insert({ _id: "b2", owner: "bob" });
  expect(await stored.get("unsent")).toBeUndefined();
});

test("an open transaction cannot commit, and db.transaction does not retry as the new user", async () => {
  const { db, stored, signIn } = await newPage();
  const open = await db.begin();
  await open.collection("notes").insert({ _id: "open", owner: "ada" });
  let attemptCount = 0;

  const retried = db.transaction(async () => {
    if (++attemptCount > 1) return;
    await signIn("bob");
    throw new KvsError("TXN_CONFLICT", "conflict", { outcome: "none", retryable: true });
  });

  await expect(retried).rejects.toMatchObject(CHANGED);
  await expect(open.commit()).rejects.toMatchObject(CHANGED);
  expect([attemptCount, await stored.get("open")]).toEqual([1, undefined]);
});

test("a worker and a lease go on under the new login", async () => {
  const { db, signIn } = await newPage("write");
  const lease = await db.lease("billing", { ttlMs: 600_000 });
  const ran = Promise.withResolvers<unknown>();
  const worker = db.queue("mail").work(({ data }) => ran.resolve(data));
  await db.kv.get("any");

  await signIn("bob");

  await db.queue("mail").add("hello");
  expect(await Promise.race([ran.promise, worker.closed])).toBe("hello");
  await lease.transaction((tx) => tx.put("billed", true));
});

test("reauthenticate needs a JWT function and an open database", async () => {
  const { db, admin } = await newPage();
  await db.close();

  await expect(admin.reauthenticate()).rejects.toMatchObject({ code: "BAD_OPTION" });
  await expect(db.reauthenticate()).rejects.toMatchObject({ code: "CLIENT_CLOSED" });
});

test.for(["the expired JWT", "nothing"])(
  "live queries and workers survive while the function gives %s",
  async (given) => {
    const { time, issue, admin, stored, page, db, notes } = await newPage("write");
    const live = notes.find({ filter: { owner: "bob" } }).live();
    await live.next();
    const next = live.next();
    const ran = Promise.withResolvers<unknown>();
    const worker = db.queue("mail").work(({ data }) => ran.resolve(data));
    await notes.count();

    time.nowS += HOUR_S;
    if (given === "nothing") page.token = undefined;
    // These writes wake the polls that began before the JWT expired.
    await Promise.all([stored.insert({ _id: "b2", owner: "bob" }), admin.queue("mail").add("hi")]);
    const { askCount } = page;
    await expect.poll(() => page.askCount, PATIENT).toBeGreaterThan(askCount + 5);
    page.token = issue("ada");

    expect(idsOf((await next).value)).toBe("b1,b2");
    expect(await Promise.race([ran.promise, worker.closed])).toBe("hi");
  },
);

test("a JWT that is too long is refused with its length and the limit", async () => {
  const { open } = await newPage();

  await expect(open({ jwt: () => "x".repeat(15_000) })).rejects.toThrow(
    "returned 15000 characters, but a JWT must have at most 14336",
  );
});
