/**
 * How long the others wait on a 1 GB server while one signed-up user does something heavy that the
 * default limits allow. The heavy user's calls may fail. Every call of the others must succeed.
 */
import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import type { Collection } from "@kvs/protocol";
import type { Sample } from "../sample.ts";
import { percentileOf } from "../statistics.ts";
import type { Measure, RunContext } from "../suite.ts";
import { KvsServer } from "./kvs-server.ts";

/** Longer than `limits.ruled.query_time`, so that a load also meets that limit. */
const LOAD_MS = 8000;
/** Each of the others makes its next call after this pause, which keeps them within their own rates. */
const PAUSE_MS = 100;
/** The heavy user's small notes, which its slow queries scan. */
const NOTES = 20_000;
const OWN = { owner: "$$user.sub" };
/** It takes some milliseconds for each document. */
const SLOW_SUM = {
  $reduce: { input: { $range: [0, 50_000] }, initialValue: 0, in: { $add: ["$$value", "$n"] } },
};

type Notes = Collection<Record<string, unknown>>;

interface HeavyUser {
  readonly database: ConnectedDatabase;
  readonly notes: Notes;
  /** Has `count` callers repeat a call until the load ends, also after errors of KVS. */
  readonly repeat: (count: number, call: (caller: number) => Promise<unknown>) => Promise<unknown>;
}

const LOADS: Readonly<Record<string, (user: HeavyUser) => Promise<unknown>>> = {
  queries: ({ notes, repeat }) => repeat(200, (at) => notes.find(slowQuery(at)).toArray()),
  expressions: ({ notes, repeat }) => {
    const filter = { $or: Array.from({ length: 100 }, (_, at) => slowFilter(at)) };
    const calls = [
      () => notes.count(filter),
      () => notes.find({ projection: { sum: SLOW_SUM } }).toArray(),
      () => notes.aggregate([{ $group: { _id: null, sum: { $sum: SLOW_SUM } } }]).toArray(),
      () => notes.updateMany({}, [{ $set: { sum: SLOW_SUM } }]),
    ];
    return repeat(calls.length, (at) => calls[at]!());
  },
  conflicts: ({ database, notes, repeat }) =>
    repeat(4, () =>
      database.transaction(async (tx) => {
        const kind = randomUUID();
        await tx.collection("notes").count({ kind, ...slowFilter(0) });
        await notes.insertMany(notesOf("bob", 1000, { kind }));
        await tx.collection("notes").insert({ owner: "bob" });
      }),
    ),
  "live-queries": ({ notes, repeat }) => repeat(256, (at) => follow(notes, slowQuery(at))),
  "live-results": async ({ notes, repeat }) => {
    await notes.insertMany(notesOf("bob", 100, { kind: "long", data: "x".repeat(10_000) }));
    const query = (at: number): object => ({ filter: { kind: "long", n: { $gte: -at } } });
    return repeat(256, (at) => follow(notes, query(at)));
  },
  "live-filters": ({ notes, repeat }) =>
    repeat(101, async (at) => {
      if (at > 0) return follow(notes, slowQuery(at, { kind: "new" }));
      await sleep(LOAD_MS / 8);
      return notes.insertMany(notesOf("bob", 100, { kind: "new" }));
    }),
  texts: ({ notes, repeat }) => {
    const text = Array.from({ length: 200_000 }, (_, at) => (at * 7919).toString(36)).join(" ");
    return repeat(4, () => notes.insert({ owner: "bob", text }));
  },
  growth: ({ notes, repeat }) => {
    const grow = [{ $set: { owner: "bob", list: { $range: [0, 300_000] } } }];
    return repeat(16, () => notes.updateOne({ _id: randomUUID() }, grow, { upsert: true }));
  },
  sorts: ({ notes, repeat }) => {
    const pipeline = [{ $set: { list: { $range: [0, 2000] } } }, { $sort: { n: -1 } }];
    return repeat(200, () => notes.aggregate(pipeline).toArray());
  },
  transactions: ({ database, repeat }) =>
    repeat(16, () =>
      database.transaction((tx) => tx.collection("notes").insertMany(notesOf("bob", 2000))),
    ),
};

export function heavyUserMeasures(): Measure[] {
  return Object.entries(LOADS).map(([name, load]) => ({
    id: `rules.wait-beside-${name}-ms`,
    unit: "ms",
    better: "less",
    samples: 1,
    warmUps: 0,
    run: async (context) => {
      await using site = await openSite(context);
      return await measure(site, load, context.operations(LOAD_MS));
    },
  }));
}

interface OpenSite extends AsyncDisposable {
  readonly app: ConnectedDatabase;
  readonly ada: ConnectedDatabase;
  readonly bob: ConnectedDatabase;
}

async function measure(
  { app, ada, bob }: OpenSite,
  load: (user: HeavyUser) => Promise<unknown>,
  loadMs: number,
): Promise<Sample> {
  const calls = await callsOfOthers(app.collection("notes"), ada.collection("notes"));
  const endMs = performance.now() + loadMs;
  const repeat: HeavyUser["repeat"] = (count, call) =>
    Promise.all(
      Array.from({ length: count }, async (_, caller) => {
        while (performance.now() < endMs) await call(caller).catch(pauseAfterRefusal);
      }),
    );
  const loading = load({ database: bob, notes: bob.collection("notes"), repeat });
  const waitsMs: number[] = [];
  const probe = async (call: () => Promise<unknown>): Promise<void> => {
    do {
      const startMs = performance.now();
      await call();
      waitsMs.push(performance.now() - startMs);
      await sleep(PAUSE_MS);
    } while (performance.now() < endMs);
  };
  const probing = Promise.all(calls.map(probe)).finally(() => bob.close());
  await Promise.all([probing, loading.catch(pauseAfterRefusal)]);
  return { value: Math.max(...waitsMs), p50: percentileOf(waitsMs, 50) };
}

/** What a page and the application's own server do. Each call is made once, so that none is cold. */
async function callsOfOthers(all: Notes, hers: Notes): Promise<(() => Promise<unknown>)[]> {
  const page = { filter: { kind: "listed" }, sort: { n: 1 }, limit: 100 } as const;
  const followed = hers.find({ filter: { _id: "followed" } }).live();
  await followed.next();
  let count = 0;
  const calls = [
    () => all.insert({ owner: "app", text: "a note of the application" }),
    () => all.find({ ...page, filter: { owner: "ada", kind: "listed" } }).toArray(),
    () => hers.insert({ owner: "ada", text: "a short note" }),
    () => hers.find(page).toArray(),
    () => hers.search("short", { limit: 10 }),
    async () => {
      const fresh = hers
        .find({ ...page, filter: { ...page.filter, n: { $gte: -count++ } } })
        .live();
      await fresh.next();
      await fresh.return?.();
    },
    async () => {
      await hers.updateOne({ _id: "followed" }, { $set: { n: count++ } });
      await followed.next();
    },
  ];
  for (const call of calls) await call();
  return calls;
}

async function openSite(context: RunContext): Promise<OpenSite> {
  const folder = mkdtempSync(join(context.folder, "heavy-user-"));
  const keys = generateKeyPairSync("ed25519");
  const password = randomUUID();
  writeFileSync(join(folder, "key"), keys.publicKey.export({ type: "spki", format: "pem" }));
  writeFileSync(join(folder, "password"), password);
  const settings = Object.entries({
    "--total-memory": "1GB",
    "--jwt-issuer": "site",
    "--jwt-keys-file": join(folder, "key"),
    "--jwt-ruled-database": "app",
    "--first-admin": "root",
    "--first-admin-password-file": join(folder, "password"),
  }).flat();
  await using stack = new AsyncDisposableStack();
  const server = await KvsServer.start(join(folder, "data"), ...settings);
  stack.defer(() => server.stop());
  const signIn = async (sub: string): Promise<ConnectedDatabase> => {
    const signed = [{ alg: "EdDSA" }, { iss: "site", sub, exp: Math.ceil(Date.now() / 1000) + 900 }]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    const signature = sign(null, Buffer.from(signed), keys.privateKey).toString("base64url");
    return stack.use(await connect(server.url("app"), { jwt: `${signed}.${signature}` }));
  };
  const app = stack.use(await connect(server.url("app"), { user: "root", password }));
  await fillNotes(app.collection("notes"), context.operations(NOTES));
  const users = { app, ada: await signIn("ada"), bob: await signIn("bob") };
  const opened = stack.move();
  return { ...users, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

async function fillNotes(notes: Notes, count: number): Promise<void> {
  await notes.setRules({ read: OWN, write: OWN });
  await notes.createIndex({ owner: 1, kind: 1 });
  await notes.insertMany(notesOf("bob", count));
  await notes.insertMany(notesOf("ada", 100, { kind: "listed", data: "x".repeat(200) }));
  await notes.insert({ _id: "followed", owner: "ada" });
  await notes.createIndex({ text: "search" });
}

function notesOf(owner: string, count: number, fields: object = {}): Record<string, unknown>[] {
  return Array.from({ length: count }, (_, n) => ({ owner, n, ...fields }));
}

function slowQuery(variant: number, filter: object = {}): object {
  return { filter: { ...filter, ...slowFilter(variant) } };
}

/** It matches no document. */
function slowFilter(variant: number): object {
  return { $expr: { $lt: [SLOW_SUM, -variant] } };
}

/** Follows a live query until it fails or its connection closes. */
async function follow(notes: Notes, query: object): Promise<void> {
  const results = notes.find(query).live();
  while ((await results.next()).done !== true);
}

async function pauseAfterRefusal(error: unknown): Promise<void> {
  if (!isKvsError(error)) throw error;
  // A load that the server does not understand would measure nothing.
  if (error.code === "BAD_OPTION" || error.code === "FORBIDDEN") throw error;
  await sleep(PAUSE_MS);
}
