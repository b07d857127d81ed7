import { connect } from "@kvs/client";
import { type Database, type Migration, migrate } from "@kvs/protocol";
import { checkIndexes, openEngine } from "@kvs/query/engine/internal";
import { type Store } from "@kvs/txn";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import {
  APPLICATION_FORMS,
  LISTED_COLLECTION_OPTIONS,
  ORDER,
  SECOND_REVISION,
} from "../src/application.ts";
import { readForms, writeWithForms } from "../src/later-forms.ts";
import {
  type ApplicationManifest,
  RULED_LOGIN,
  readJobs,
  readOrders,
} from "../src/make-application-data.ts";
import { ALONE, startNode } from "../src/make-data.ts";
import { PATIENCE, only } from "../src/make-later-data.ts";
import { RELEASES } from "../src/released-program.ts";
import { environmentAt } from "./environment-at.ts";
import { temporaryFixture } from "./temporary-fixture.ts";

const NEW_ORDER = { _id: "c", owner: "ada", number: 3, prices: [1], total: 1, state: "open" };
const releases = RELEASES.filter(({ format }) => format >= 22);

describe.each(releases)("the collections of an application of $name", ({ name }) => {
  test("formats 17 to 20 give the same results, and accept writes", async () => {
    const { database, store, manifest } = await openApplication(name);

    expect(await readForms(only(database), APPLICATION_FORMS)).toEqual(manifest.answers);
    await writeWithForms(only(database), APPLICATION_FORMS);

    const [listed] = await database.collections("listed options");
    expect(listed?.options).toEqual(LISTED_COLLECTION_OPTIONS);
    expect([await checkIndexes(store), await store.check()]).toEqual([[], []]);
  });

  test("the declaration, its schema, its index and its rules are enforced", async () => {
    const { database } = await openApplication(name);
    const orders = database.collection("orders");
    const own = database.as({ sub: "ada" }).collection("orders");

    await expect(orders.dropSchema()).rejects.toThrow("COLLECTION_DECLARED");
    await expect(orders.insert({ ...NEW_ORDER, state: "lost" })).rejects.toThrow(
      "SCHEMA_VIOLATION",
    );
    await expect(orders.insert({ ...NEW_ORDER, number: 1 })).rejects.toThrow("DUPLICATE_KEY");
    await expect(own.insert({ ...NEW_ORDER, owner: "bob" })).rejects.toThrow("FORBIDDEN");
    await expect(own.update("a", { $set: { number: 9 } })).rejects.toThrow("FORBIDDEN");
    // The stored rules fix the number without testing it, so only the server may set it.
    await expect(own.insert(NEW_ORDER)).rejects.toThrow('the field "number" is fixed');
    await expect(own.delete("a")).rejects.toThrow('the field "number" is fixed');
    await orders.insert(NEW_ORDER);

    expect(await own.find({ sort: "_id" }).toArray()).toMatchObject([{ _id: "a" }, NEW_ORDER]);
  });

  test("an account with ruled access reads and writes only what the rules allow", async () => {
    const { path } = temporaryFixture(`${name}/ruled`);
    const running = await startNode({ name: "node-1", path, nodes: ALONE });
    onTestFinished(() => running.close());
    const url = `kvs://127.0.0.1:${running.server.port}/default`;
    await using database = await connect(url, { ...PATIENCE, ...RULED_LOGIN });
    const tasks = database.collection("tasks");

    await tasks.insert({ _id: "sand", team: "red" });

    await expect(tasks.insert({ team: "blue" })).rejects.toThrow("FORBIDDEN");
    expect(await tasks.find({ sort: "_id" }).toArray()).toEqual([
      { _id: "paint", team: "red" },
      { _id: "sand", team: "red" },
    ]);
  });
});

describe.each(releases)("migrate in a database of $name", ({ name }) => {
  test("runs no migration for the unchanged zod definition", async () => {
    const { database, manifest } = await openApplication(name);

    const result = await migrate(database, SECOND_REVISION);

    expect(result).toEqual({ revision: 2, applied: [] });
    expect(await readOrders(database)).toEqual(manifest.orders);
  });

  test("runs only the new migration of a later definition", async () => {
    const { database } = await openApplication(name);
    const orders = database.collection("orders");
    const addCurrency: Migration = {
      name: "add currency",
      run: (step) => step.walk("orders", () => ({ $set: { currency: "EUR" } })),
    };

    const result = await migrate(database, {
      collections: { orders: { schema: ORDER.extend({ currency: z.string() }) } },
      migrations: [...SECOND_REVISION.migrations!, addCurrency],
    });

    expect(result).toEqual({ revision: 3, applied: ["add currency"] });
    expect(await orders.find({ sort: "_id" }).toArray()).toMatchObject([
      { total: 7, currency: "EUR" },
      { total: 5, currency: "EUR" },
    ]);
    await expect(orders.insert(NEW_ORDER)).rejects.toThrow("SCHEMA_VIOLATION");
  });
});

describe.each(releases)("the jobs and leases of $name", ({ name }) => {
  test("each job keeps its state, and its key prevents a duplicate", async () => {
    const { database, manifest } = await openApplication(name);
    const mail = database.queue("mail");

    expect(await readJobs(database)).toEqual(manifest.jobs);
    expect(await mail.stats()).toMatchObject({ ready: 1, delayed: 2, running: 1, failed: 1 });
    expect(await mail.add({}, { key: "failed" })).toBe(false);
  });

  test("a new worker finishes every job once, including the crashed worker's job", async () => {
    const { database } = await openApplication(name);
    const mail = database.queue<{ to: string }>("mail");
    const sent = database.collection("sent");

    await mail.retry({ state: "failed" });
    await mail.retry({ state: "delayed" });
    await mail.add({ to: "new" });
    await using _worker = mail.work(
      { backoffMs: 1, ttlMs: PATIENCE.timeoutMs },
      ({ data, attempt, finish }) =>
        finish((tx) => tx.collection("sent").insert({ ...data, attempt })),
    );

    await expect.poll(() => sent.count()).toBe(6);
    expect(await sent.find({ sort: "to" }).toArray()).toMatchObject([
      ...["delayed", "failed", "new", "ready", "retrying"].map((to) => ({ to, attempt: 1 })),
      { to: "running", attempt: 2 },
    ]);
    expect(await readJobs(database)).toEqual({ ready: [], delayed: [], running: [], failed: [] });
  });

  test.each(["released", "held"] as const)(
    "the next holder of a %s lease gets the next token",
    async (leaseName) => {
      // Tokens also rise with the wall clock. With the clock set back, only the stored counter counts.
      const { database, manifest } = await openApplication(name, -3_600_000);

      await using lease = await database.lease(leaseName, { ttlMs: PATIENCE.timeoutMs });
      await lease.transaction((tx) => tx.put("billed", true));

      expect(lease.token).toBe(manifest.tokens[leaseName] + 1);
      expect(await database.kv.get("billed")).toBe(true);
    },
  );
});

interface Application {
  readonly database: Database;
  readonly store: Store;
  readonly manifest: ApplicationManifest;
}

/** Opens a release's fixture with the wall clock at the time of its crash, plus `clockOffsetMs`. */
async function openApplication(release: string, clockOffsetMs: number = 0): Promise<Application> {
  const { path, readManifest } = temporaryFixture(`${release}/application`);
  const manifest = readManifest() as ApplicationManifest;
  const environment = environmentAt({ createdMs: manifest.createdMs + clockOffsetMs });
  const opened = await openEngine(environment, { path });
  onTestFinished(() => opened.close());
  return { database: opened.engine.database("default"), store: opened.store, manifest };
}
