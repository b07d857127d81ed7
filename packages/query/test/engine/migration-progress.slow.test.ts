/** What `migrate` repeats, where it stops, and what it records, in virtual time. */
import { Double } from "@kvs/codec";
import { AssertionFailure, CancelSource, KvsError } from "@kvs/env/internal";
import {
  type Database,
  type DatabaseDefinition,
  type Migration,
  migrate,
  migrationStatus,
  undeclare,
} from "@kvs/protocol";
import { expect, test } from "vitest";
import { errorOf, track, withLink } from "./link.ts";

type Run = NonNullable<Migration["run"]>;

const RECORDS = "_kvs.migrations";
const NEEDS_N = { schema: { required: ["n"] } };
const OUTAGE = errorOf("CONNECTION_LOST");
const REASON = errorOf("CANCELED");
const idle = (): Promise<void> => Promise.resolve();
const fail = (): Promise<never> => Promise.reject(new Error("broken"));

function appOf(run: Run, collections: DatabaseDefinition["collections"] = {}): DatabaseDefinition {
  return { collections, migrations: [{ name: "m1", run }] };
}

function insertThings(database: Database, count: number): Promise<unknown> {
  const things = Array.from({ length: count }, (_, _id) => ({ _id }));
  return database.collection<object, number>("things").insertMany(things);
}

async function declarationsOf(database: Database): Promise<object> {
  const all = await database.collections();
  return Object.fromEntries(all.map(({ name, declared }) => [name, declared]));
}

test.for<[string, unknown, number, string]>([
  ["an error", new Error("broken"), 1, 'migrate failed in the migration "m1": broken. Committed'],
  ["a number", 7, 1, 'in the migration "m1": 7.'],
  ["a long error", new Error("x".repeat(5000)), 1, `: ${"x".repeat(4073)}. Committed`],
  ["an outage", OUTAGE, 5, "MIGRATION_FAILED"],
  ["LEASE_LOST", errorOf("LEASE_LOST"), 5, "MIGRATION_FAILED"],
])("a migration that always throws %s runs a limited number of times", ([, thrown, count, text]) =>
  withLink(async ({ database }) => {
    let runs = 0;
    const app = appOf(() => Promise.reject(++runs && thrown));

    const error = await migrate(database, app).catch((caught: unknown) => caught);

    expect(runs).toBe(count);
    expect(error).toMatchObject({ message: expect.stringContaining(text), cause: thrown });
  }),
);

test("a failed assertion is not recorded as a failure of the migration", () =>
  withLink(async ({ database }) => {
    const bug = new AssertionFailure("broken");
    const app = appOf(() => Promise.reject(bug));

    await expect(migrate(database, app)).rejects.toBe(bug);

    expect(await migrationStatus(database)).toMatchObject({ state: "started" });
  }));

test("a walk outlasts any number of outages as long as it makes progress", () =>
  withLink(async ({ database }) => {
    await insertThings(database, 8);
    let calls = 0;
    const change = (): Promise<void> => (++calls % 2 === 0 ? Promise.reject(OUTAGE) : idle());
    const app = appOf((step) => step.walk("things", change, { batchSize: 1 }));

    expect(await migrate(database, app)).toEqual({ revision: 1, applied: ["m1"] });
    expect(calls).toBe(15);
  }));

test("migrate reports the migration's error if that error cannot be recorded", () =>
  withLink(async ({ link }) => {
    const app = appOf(async () => {
      link.refuse("commit", errorOf("DISK_FULL"));
      await fail();
    });

    await expect(migrate(link.database, app)).rejects.toThrow(/^MIGRATION_FAILED.*broken/);
  }));

test("the status shows each migration's progress, and undeclare goes back to the completed revision", () =>
  withLink(async ({ database, pause, nowMs }) => {
    const none = await migrationStatus(database);
    await insertThings(database, 2);
    const first: Migration = { name: "first", run: (step) => step.walk("things", idle) };
    const second: Migration = {
      name: "second",
      breaking: true,
      run: (step) => step.transaction(() => pause(1000)).then(fail),
    };
    const collections = { things: {} };
    await migrate(database, { collections, migrations: [first] });
    const after = (ms: number): unknown => expect.closeTo(nowMs() + ms, -2);
    const migrations = [
      { name: "first", state: "done", breaking: false, documentCount: 2, updatedAtMs: after(0) },
      {
        name: "second",
        state: "failed",
        breaking: true,
        documentCount: 0,
        updatedAtMs: after(1000),
      },
      { name: "third", state: "pending", breaking: false, documentCount: 0, updatedAtMs: after(0) },
    ];

    const app = { collections, migrations: [first, second, { name: "third" }] };
    await expect(migrate(database, app)).rejects.toThrow("broken");
    const failed = await migrationStatus(database);
    await undeclare(database);

    const error = 'in the migration "second": broken';
    expect([none, failed, await migrationStatus(database)]).toStrictEqual([
      { state: "none", revision: 0, migrations: [] },
      { state: "failed", revision: 3, error, migrations },
      { state: "none", revision: 1, migrations },
    ]);
    expect(await database.collection("_kvs.leases").count({ _kvs: "holder" })).toBe(0);
  }));

test("after undeclare, a changed definition needs no new migration", () =>
  withLink(async ({ database }) => {
    await migrate(database, appOf(idle, { things: {} }));
    await undeclare(database);

    const result = await migrate(database, appOf(fail, { things: NEEDS_N }));

    expect(result).toEqual({ revision: 1, applied: [] });
    await expect(database.collection("things").insert({})).rejects.toThrow("SCHEMA_VIOLATION");
  }));

test("a migration that has committed nothing may be replaced, and is forgotten by an earlier program", () =>
  withLink(async ({ database }) => {
    await expect(migrate(database, appOf(fail))).rejects.toThrow("broken");
    const replaced = { collections: {}, migrations: [{ name: "other", run: fail }] };
    await expect(migrate(database, replaced)).rejects.toThrow('"other": broken');
    await undeclare(database);

    await migrate(database, { collections: {} });

    expect(await migrationStatus(database)).toEqual({ state: "done", revision: 0, migrations: [] });
  }));

test("a breaking migration that has only started refuses earlier programs until undeclare", () =>
  withLink(async ({ database }) => {
    const app = { collections: {}, migrations: [{ name: "m1", breaking: true, run: fail }] };
    await expect(migrate(database, app)).rejects.toThrow("broken");

    await expect(migrate(database, { collections: {} })).rejects.toThrow("breaking migration");
    await undeclare(database);

    expect(await migrate(database, { collections: {} })).toEqual({ revision: 0, applied: [] });
  }));

test("existing collections and those with a layout are declared before the migrations run", () =>
  withLink(async ({ database }) => {
    await insertThings(database, 1);
    const collections = {
      things: {},
      log: { capped: true, size: 4096 },
      checked: { validator: { n: 1 } },
    };
    let during: object | undefined;

    await migrate(
      database,
      appOf(async () => (during = await declarationsOf(database)), collections),
    );

    const [migrating, done] = [{ revision: 1, isMigrating: true }, { revision: 1 }];
    expect(during).toEqual({ things: migrating, log: migrating });
    expect(await declarationsOf(database)).toEqual({ things: done, log: done, checked: done });
  }));

test("one dropped collection among several is declared again, and its migrations do not run again", () =>
  withLink(async ({ database }) => {
    const collections = { kept: {}, dropped: {} };
    await migrate(database, appOf(idle, collections));
    await database.collection("dropped").drop();

    await migrate(database, appOf(fail, collections));

    expect(await declarationsOf(database)).toMatchObject({ dropped: { revision: 1 } });
  }));

test("a collection that is dropped just before its check fails the migration at that collection", () =>
  withLink(async ({ database, link }) => {
    link.fault = (request, send) =>
      request.type === "collections" && request.name === "things"
        ? database.collection("things").drop().then(send)
        : send();

    await expect(migrate(link.database, appOf(idle, { things: {} }))).rejects.toThrow(
      'at the collection "things": COLLECTION_MOVED',
    );
  }));

test.for([{ validationLevel: "moderate" }, { validationAction: "warn" }] as const)(
  "stored documents may violate a schema that has %j",
  (options) =>
    withLink(async ({ database }) => {
      await insertThings(database, 1);

      await migrate(database, appOf(idle, { things: { ...NEEDS_N, ...options } }));

      expect(await migrationStatus(database)).toMatchObject({ state: "done" });
    }),
);

test("limits that a definition no longer has are lifted", () =>
  withLink(async ({ database }) => {
    const [log, points] = [{ capped: true, size: 4096 }, { timeseries: { timeField: "at" } }];
    const limited = { log: { ...log, max: 1 }, points: { ...points, expireAfterSeconds: 60 } };
    await migrate(database, { collections: limited });

    await migrate(database, appOf(idle, { log, points }));
    await database.collection("log").insertMany([{}, {}]);

    expect(await database.collection("log").count()).toBe(2);
    expect((await database.collections("points"))[0]!.options.expireAfterSeconds).toBeUndefined();
  }));

test("migrate takes its lease with its ttlMs, and a signal ends the wait for that lease", () =>
  withLink(async ({ database, pause }) => {
    const source = new CancelSource();
    const app = appOf(() => pause(1000));
    const first = migrate(database, app, { ttlMs: 1234 });
    await pause(100);
    const second = track(migrate(database, app, { signal: source.signal }));
    await pause(100);

    source.cancel(REASON);
    await pause(100);

    expect(second.error).toBe(REASON);
    expect(await database.collection("_kvs.leases").count({ ttlMs: 1234 })).toBe(1);
    await first;
    await expect(migrate(database, app, { ttlMs: 1 })).rejects.toThrow('"ttlMs"');
  }));

test.for<[string, (database: Database) => Promise<unknown>]>([
  ["write", (db) => db.kv.put("k", 1)],
  ["transaction", (db) => db.transaction((tx) => tx.put("k", 1))],
  ["two writes", (db) => db.kv.put("k", 1).catch(() => db.kv.put("k", 2))],
])("a signal stops the next %s of step.alter, without a failure", ([, write]) =>
  withLink(async ({ database }) => {
    const [source, reason] = [new CancelSource(), errorOf("CANCELED")];
    const app = appOf((step) =>
      step.alter((db) => {
        source.cancel(reason);
        return write(db);
      }),
    );

    await expect(migrate(database, app, { signal: source.signal })).rejects.toBe(reason);

    expect(await database.kv.get("k")).toBeUndefined();
    expect(await migrationStatus(database)).toMatchObject({ state: "started" });
  }),
);

test.for([errorOf("DISK_FULL"), new Error(REASON.message)])(
  "an error other than the reason of the aborted signal is still a failure (%#)",
  (error) =>
    withLink(async ({ database }) => {
      const source = new CancelSource();
      const app = appOf(() => {
        source.cancel(REASON);
        return Promise.reject(error);
      });

      await expect(migrate(database, app, { signal: source.signal })).rejects.toThrow(
        "MIGRATION_FAILED",
      );
    }),
);

test("step.alter writes nothing on a server that cannot fence the write", () =>
  withLink(async ({ database, link }) => {
    const message = 'the server is too old for the request "fenced"';
    const refusal = new KvsError("PROTOCOL_UNKNOWN_CODE", message, { outcome: "none" });
    link.fault = (_request, send, { lease }) => (lease ? Promise.reject(refusal) : send());
    const app = appOf((step) => step.alter((db) => db.kv.put("k", "unfenced")));

    await expect(migrate(link.database, app)).rejects.toThrow(message);

    expect(await database.kv.get("k")).toBeUndefined();
  }));

test("a write of step.alter that fails for another reason is not sent again without its fence", () =>
  withLink(async ({ link }) => {
    link.refuse("put", errorOf("DISK_FULL"), 1);
    const app = appOf((step) => step.alter((db) => db.kv.put("k", 1)));

    await expect(migrate(link.database, app)).rejects.toThrow("DISK_FULL");
  }));

test("after a takeover, step.alter can still read, but begins no transaction that writes", () =>
  withLink(async ({ database }) => {
    const outcomes: unknown[] = [];
    const app = appOf((step) =>
      step.alter(async (db) => {
        await database.collection("_kvs.leases").deleteMany({});
        await migrate(database, appOf(idle));
        for (const call of [
          () => db.transaction(idle),
          () => db.as({ sub: "ada" }).transaction(idle),
          () => db.transaction(idle, { readOnly: true }),
          () => db.kv.get("k"),
        ])
          outcomes.push(await call().catch((error: KvsError) => error.code));
      }),
    );

    await migrate(database, app);

    expect(outcomes).toEqual(["LEASE_LOST", "LEASE_LOST", undefined, undefined]);
    expect((await database.stats()).transactions).toMatchObject({ open: 0 });
  }));

test.for<[string, unknown]>([
  ["is too large", errorOf("TXN_TOO_LARGE")],
  ["conflicts", errorOf("TXN_CONFLICT", { retryable: true })],
])("a batch that %s is halved, and the next ones grow back to batchSize", ([, error]) =>
  withLink(async ({ database }) => {
    await insertThings(database, 40);
    const sizes = new Map<string, number>();
    const run: Run = (step) =>
      step.walk(
        "things",
        (_, { id }) => {
          sizes.set(id, (sizes.get(id) ?? 0) + 1);
          if (sizes.size === 1 && sizes.get(id) === 8) throw error;
        },
        { batchSize: 8 },
      );

    await migrate(database, appOf(run));

    expect([...sizes.values()]).toEqual([8, 4, 5, 7, 8, 8, 8]);
  }),
);

test.for<[string, unknown, number]>([
  ["is too large even with one document", errorOf("BATCH_TOO_LARGE"), 3],
  ["is too large, but has had an effect", errorOf("TXN_TOO_LARGE", { outcome: "applied" }), 1],
  ["fails in another way", errorOf("DISK_FULL"), 1],
])("a walk fails if a batch %s", ([, error, expectedCalls]) =>
  withLink(async ({ database }) => {
    await insertThings(database, 4);
    let calls = 0;
    const change = (): Promise<never> => Promise.reject(++calls && error);
    const app = appOf((step) => step.walk("things", change, { batchSize: 4 }));

    await expect(migrate(database, app)).rejects.toMatchObject({ cause: error });

    expect(calls).toBe(expectedCalls);
  }),
);

test("a walk shows stored types only with exact, and keeps them only for unchanged numbers", () =>
  withLink(async ({ database }) => {
    const things = database.collection<object>("things");
    const one = new Double(1);
    const stored = { same: one, changed: one, list: [one, one], scalar: one, a: {}, b: {} };
    const changes = { changed: 2, list: [1, 2, 1], scalar: [1], a: null, b: new Date(1) };
    await things.insert({ _id: "a", ...stored });
    const shown: unknown[] = [];

    await migrate(
      database,
      appOf(async (step) => {
        for (const exact of [true, false]) {
          await step.walk<{ same: unknown }>("things", ({ same }) => void shown.push(same), {
            exact,
          });
        }
        await step.walk("things", (thing) => ({ ...thing, ...changes }));
      }),
    );
    const kept = await things.findOne({}, { exact: true });
    const plain: Run = (step) =>
      step.walk("things", ({ _id }) => ({ _id, same: 1 }), { exact: true });
    await migrate(database, {
      collections: {},
      migrations: [{ name: "m1" }, { name: "m2", run: plain }],
    });

    expect(shown).toEqual([one, 1]);
    expect(kept).toEqual({ _id: "a", same: one, ...changes, list: [one, 2, 1] });
    expect(await things.findOne({}, { exact: true })).toEqual({ _id: "a", same: 1 });
  }));

test("a walk may return whole documents while it inserts, or updates another collection", () =>
  withLink(async ({ database }) => {
    await insertThings(database, 1);
    const run: Run = (step) =>
      step.walk("things", async (thing, tx) => {
        await tx.collection("things").insert({ _id: "copy" });
        await tx.collection("other").update("a", { $inc: { n: 1 } }, { upsert: true });
        return { ...thing, n: 1 };
      });

    await migrate(database, appOf(run));

    expect(await database.collection("things").count({ n: 1 })).toBe(1);
  }));

test("a migration can have 1,000 steps, and no more", () =>
  withLink(async ({ database }) => {
    await expect(migrate(database, appOf(fail))).rejects.toThrow("broken");
    const steps = Array<string>(999).fill("an alteration");
    await database.collection(RECORDS).update("record", { $set: { "migrations.0.steps": steps } });
    let taken = 0;
    const app = appOf(async (step) => {
      for (let count = 0; count <= 1000; count++) await step.alter(async () => taken++);
    });

    await expect(migrate(database, app)).rejects.toThrow("at most 1000 steps");

    expect(taken).toBe(1);
  }));

test("a user's document with the id of the record is left alone", () =>
  withLink(async ({ database }) => {
    await database.collection(RECORDS).insert({ _id: "record" });

    await expect(migrationStatus(database)).rejects.toThrow("COLLECTION_EXISTS");
  }));

test("a program that has a breaking migration can start again, and can withdraw the flag", () =>
  withLink(async ({ database }) => {
    const app = (breaking: boolean, run: Run): DatabaseDefinition => ({
      collections: {},
      migrations: [{ name: "m1", breaking, run }],
    });
    const begin: Run = (step) => step.transaction(idle);
    await expect(
      migrate(
        database,
        app(true, (step) => begin(step).then(fail)),
      ),
    ).rejects.toThrow("broken");

    await migrate(database, app(false, begin));

    expect(await migrate(database, { collections: {} })).toEqual({ revision: 1, applied: [] });
  }));

test("step.alter can run transactions under rules, and decide prepared ones", () =>
  withLink(async ({ database }) => {
    await database.collection("notes").setRules({ write: {} });
    const alter = async (db: Database): Promise<void> => {
      await db.as({ sub: "ada" }).transaction((tx) => tx.collection("notes").insert({}));
      const tx = await db.begin();
      await tx.collection("notes").insert({});
      await tx.prepare("name");
      await db.commitPrepared("name");
    };

    await migrate(
      database,
      appOf((step) => step.alter(alter)),
    );

    expect(await database.collection("notes").count()).toBe(2);
  }));

test("a walk may update its collection through tx if it returns update operators", () =>
  withLink(async ({ database }) => {
    await insertThings(database, 1);
    const count = { $inc: { n: 1 } };
    const run: Run = (step) =>
      step.walk("things", (_, tx) =>
        tx
          .collection("things")
          .updateOne({}, count)
          .then(() => count),
      );

    await migrate(database, appOf(run));

    expect(await database.collection("things").count({ n: 2 })).toBe(1);
  }));

test("a walk that conflicts locks a document that does not fit the new schema yet", () =>
  withLink(async ({ database }) => {
    await insertThings(database, 1);
    const conflicts = [errorOf("TXN_CONFLICT", { retryable: true })];
    const change = async (): Promise<object> =>
      conflicts.length > 0 ? Promise.reject(conflicts.pop()) : { $set: { n: 1 } };
    const run: Run = (step) => step.walk("things", change, { batchSize: 1 });

    await migrate(database, appOf(run, { things: NEEDS_N }));

    expect(await database.collection("things").find().toArray()).toEqual([{ _id: 0, n: 1 }]);
  }));
