/**
 * Writes one fixture with formats 17 to 22, jobs and leases: `node make-application-data.ts NAME FOLDER`.
 * Releases before 4e992dc7 lack what this file imports.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { connect } from "@kvs/client";
import { createNodeEnvironment } from "@kvs/node";
import { type Database, migrate, migrationStatus } from "@kvs/protocol";
import { openEngine } from "@kvs/query/engine/internal";
import { type Store } from "@kvs/txn";
import { APPLICATION_FORMS, FIRST_REVISION, SECOND_REVISION } from "./application.ts";
import { toPlain } from "./content.ts";
import { readForms, writeForm } from "./later-forms.ts";
import { ALONE, SMALL_FILES, crash, startNode } from "./make-data.ts";
import { type LaterManifest, PATIENCE, only } from "./make-later-data.ts";
import { SITE_LOGIN } from "./site.ts";

/** The content of `manifest.json` in the fixture `application`. */
export interface ApplicationManifest extends LaterManifest {
  readonly orders: unknown;
  readonly jobs: unknown;
  /** The last fencing token of each lease, by the lease's name. */
  readonly tokens: { readonly released: number; readonly held: number };
}

export const RULED_LOGIN = { user: "ada", password: "battery staple" } as const;
const HOUR_MS = 3_600_000;
/** Tests wait 1.5 times this long to take over from the crashed worker and lease holder. */
const TTL_MS = 1000;

export const APPLICATION_DATA_MAKERS: Readonly<Record<string, (folder: string) => Promise<void>>> =
  {
    /** A migrated application crashed while it ran a job and held a lease. */
    async application(folder) {
      const options = { ...SMALL_FILES, path: join(folder, "data") };
      const { engine, store } = await openEngine(createNodeEnvironment(), options);
      const database = engine.database("default");
      const formats: number[] = [];
      for (const form of APPLICATION_FORMS) {
        await writeForm(only(database), form);
        formats.push(store.format);
      }
      await database.collection("orders").insertMany([
        { _id: "a", owner: "ada", number: 1, prices: [3, 4], state: "open" },
        { _id: "b", owner: "bob", number: 2, prices: [5], state: "paid", paidAt: new Date(0) },
      ]);
      for (const definition of [FIRST_REVISION, SECOND_REVISION]) {
        await migrate(database, definition);
        formats.push(store.format);
      }
      while (!(await hasSeriesDirectory(store))) await wait(100);
      await database.checkpoint();
      const answers = await readForms(only(database), APPLICATION_FORMS);
      const orders = await readOrders(database);

      await addJobs(database);
      const released = await database.lease("released");
      await released.release();
      const held = await database.lease("held", { ttlMs: TTL_MS });
      const tokens = { released: released.token, held: held.token };
      const jobs = await readJobs(database);
      const manifest: ApplicationManifest = {
        createdMs: Date.now(),
        formats,
        answers,
        orders,
        jobs,
        tokens,
      };
      writeFileSync(join(folder, "manifest.json"), JSON.stringify(manifest));
      crash();
    },

    /** A server has an account with `ruled` access, and rules with a lookup from `setRules`. */
    async ruled(folder) {
      const running = await startNode({ name: "node-1", path: join(folder, "data"), nodes: ALONE });
      const database = await running.node.open("default");
      await database.collection("members").insert({ user: "ada", team: "red" });
      await database.collection("tasks").insertMany([
        { _id: "paint", team: "red" },
        { _id: "plan", team: "blue" },
      ]);
      await database.collection("tasks").setRules({
        let: { teams: { from: "members", match: { user: "$$user.sub" }, field: "team" } },
        read: { team: { $in: "$$teams" } },
        write: { team: { $in: "$$teams" } },
      });
      const url = `kvs://127.0.0.1:${running.server.port}/default`;
      const root = await connect(url, { ...PATIENCE, ...SITE_LOGIN, setupCode: "" });
      const { user, password } = RULED_LOGIN;
      await root.users().create(user, { password, roles: ["ruled@default"] });
      await root.close();
      await running.close();
    },
  };

if (import.meta.main) await APPLICATION_DATA_MAKERS[process.argv[2]!]!(process.argv[3]!);

/** Returns the orders with their versions, their schema and the migration status, as plain JSON. */
export async function readOrders(database: Database): Promise<unknown> {
  const orders = database.collection("orders");
  const documents: unknown[] = [];
  for await (const { _id } of orders.find()) documents.push(await orders.getDocument(_id));
  return toPlain({
    documents,
    schema: await orders.schema(),
    status: await migrationStatus(database),
  });
}

/** Returns the jobs of the queue `mail` by state, as plain JSON. */
export async function readJobs(database: Database): Promise<unknown> {
  const jobs: Record<string, unknown> = {};
  for (const state of ["ready", "delayed", "running", "failed"] as const)
    jobs[state] = await database.queue("mail").jobs(state);
  return toPlain(jobs);
}

/**
 * Whether the background packer has written the directory of the time series. A series row's key ends
 * in `00 08` and four more bytes, and its value lists meta values. See docs/formats/time-series.md.
 */
async function hasSeriesDirectory(store: Store): Promise<boolean> {
  for await (const { key, value } of store.scan()) {
    if (key.at(-6) === 0 && key.at(-5) === 8 && Buffer.from(value).includes("site")) return true;
  }
  return false;
}

/** Leaves one job in each state, and one that waits for its second attempt. */
async function addJobs(database: Database): Promise<void> {
  const mail = database.queue("mail");
  for (const [key, attempts] of Object.entries({ failed: 1, retrying: 2 })) {
    await mail.add({ to: key }, { key });
    const failed = Promise.withResolvers<void>();
    const options = { attempts, backoffMs: HOUR_MS, onError: () => failed.resolve() };
    const worker = mail.work(options, () => {
      // A real stack trace would put this machine's paths into the fixture.
      throw Object.assign(new Error("no such mailbox"), { stack: "Error: no such mailbox" });
    });
    await failed.promise;
    await worker.close();
  }
  await mail.add({ to: "running" }, { key: "running" });
  const started = Promise.withResolvers<void>();
  mail.work({ ttlMs: TTL_MS }, () => new Promise<void>(() => started.resolve()));
  await started.promise;
  await mail.add({ to: "ready" }, { key: "ready" });
  await mail.add({ to: "delayed" }, { key: "delayed", delayMs: 24 * HOUR_MS });
}
