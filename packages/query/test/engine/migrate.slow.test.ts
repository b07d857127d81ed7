/** `migrate` on an embedded database. The conformance suite has the common cases, and the client's tests have the faults. */
import { Double } from "@kvs/codec";
import { CancelSource } from "@kvs/env";
import {
  type Database,
  type DatabaseDefinition,
  type DatabaseExecutor,
  type Migration,
  migrate,
  migrationStatus,
  undeclare,
} from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

type Run = NonNullable<Migration["run"]>;

const COUNT = { $inc: { runs: 1 } };
const NEEDS_N = { schema: { required: ["n"] } };
const fail = (): Promise<never> => Promise.reject(new Error("broken"));
const idle = (): Promise<void> => Promise.resolve();

function appOf(
  things: DatabaseDefinition["collections"][string],
  ...runs: Run[]
): DatabaseDefinition {
  return {
    collections: { things },
    migrations: runs.map((run, at) => ({ name: `m${at + 1}`, run })),
  };
}

function check(name: string, body: (database: Database) => Promise<void>): void {
  test(name, () => withDatabase(newStorage(), body));
}

check(
  "an equal or older definition writes nothing, and one that contradicts the record is refused",
  async (database) => {
    const indexes = [{ key: "a" }, { key: "b" }];
    const app = appOf({ ...NEEDS_N, indexes }, idle);
    await migrate(database, app);
    const { version } = await database.stats();

    await migrate(database, appOf({ indexes: indexes.toReversed(), ...NEEDS_N }, fail));
    await migrate(database, appOf({}));
    await expect(migrate(database, appOf(NEEDS_N, idle))).rejects.toThrow(
      '"things" has changed: its options or indexes differ',
    );
    await expect(migrate(database, { ...app, migrations: [{ name: "other" }] })).rejects.toThrow(
      'migration 1 is "m1"',
    );

    expect((await database.stats()).version).toBe(version);
    await migrate(database, {
      ...app,
      migrations: [{ name: "m1" }, { name: "m2", breaking: true }],
    });
    await expect(migrate(database, app)).rejects.toThrow('the breaking migration "m2"');
  },
);

check(
  "steps skip the schema, and the end refuses what they leave invalid until a further migration mends it",
  async (database) => {
    await migrate(database, appOf(NEEDS_N));
    const seed: Run = (step) =>
      step.transaction(async (tx) => {
        const things = tx.collection("things");
        expect(await things.update(await things.insert({ n: 1 }), {}, { ifVersion: 1 })).toBe(true);
        expect(await things.update("a", {})).toBe(false);
        expect(await things.update("a", {}, { upsert: true })).toBe(true);
        await expect(things.insert({ _id: "a" })).rejects.toThrow("DUPLICATE_ID");
        await expect(things.update("a", {}, { ifVersion: 7 })).rejects.toThrow("VERSION_MISMATCH");
      });

    await expect(migrate(database, appOf(NEEDS_N, seed))).rejects.toThrow(
      "2 of 2 documents violate the schema",
    );

    expect(await migrationStatus(database)).toMatchObject({
      state: "failed",
      migrations: [{ state: "done" }],
    });
    const mended = appOf(NEEDS_N, seed, (step) =>
      step.walk("things", (thing) => ({ ...thing, n: 1 })),
    );
    expect(await migrate(database, mended)).toEqual({ revision: 2, applied: ["m2"] });
  },
);

check(
  "a collection is checked again only if it has changed, and declared again after a drop",
  async (database) => {
    const things = database.collection("things");
    const app = appOf(NEEDS_N, idle);
    await migrate(database, appOf(NEEDS_N));
    await things.insertOne({}, { bypassValidation: true });
    await migrate(database, app);

    await things.drop();
    await things.insert({ _id: "a" });

    await expect(migrate(database, app)).rejects.toThrow('for example "a"');
    await things.delete("a");
    await migrate(database, app);
    expect((await database.collections("things"))[0]!.declared).toEqual({ revision: 1 });
  },
);

check(
  "after undeclare, the earlier program declares its schema, and the later one keeps its progress",
  async (database) => {
    const count: Run = (step) => step.walk("things", () => COUNT);
    await migrate(database, appOf({}));
    await database.collection("things").insert({ n: 1 });
    await expect(
      migrate(
        database,
        appOf(NEEDS_N, (step) => count(step).then(fail), idle),
      ),
    ).rejects.toThrow("broken");
    await expect(migrate(database, appOf({}, count))).rejects.toThrow(
      "a newer version of the application has started migrating to revision 2",
    );

    expect(await undeclare(database)).toEqual(["things"]);
    await migrate(database, appOf({}));

    expect(await database.collection("things").schema()).toBeUndefined();
    await expect(migrate(database, appOf({}, idle))).rejects.toThrow("is missing in this run");
    await expect(
      migrate(
        database,
        appOf({}, (step) => step.transaction(idle)),
      ),
    ).rejects.toThrow("is a transaction in this run");
    await migrate(database, appOf({}, count));
    expect(await database.collection("things").count({ runs: 1 })).toBe(1);
  },
);

test.each<[string, Run]>([
  [
    "await each step",
    (step) => Promise.all([step.transaction((tx) => tx.put("k", 1)), step.transaction(idle)]),
  ],
  ["await each step", (step) => step.transaction(() => step.transaction((tx) => tx.put("k", 1)))],
  ["await each step", async (step) => void step.transaction((tx) => tx.put("k", 1))],
  [
    "broken",
    (step) =>
      step
        .transaction(fail)
        .catch(() => step.transaction((tx) => tx.put("k", 1)))
        .catch(idle),
  ],
  [
    "must not call commit",
    (step) => step.transaction((tx) => tx.put("k", 1).then(() => tx.commit())),
  ],
  ["requires a function", (step) => step.walk("things", COUNT as never)],
  ["batchSize", (step) => step.walk("things", idle, { batchSize: 0 })],
  ['"exact"', (step) => step.walk("things", idle, { exact: 1 as never })],
  ["QUERY_BAD_NAME", (step) => step.walk("$things", idle)],
  ["must not call prepare", (step) => step.transaction((tx) => tx.prepare("name"))],
  ['"m1": broken', (step) => step.walk("things", idle).then(fail)],
  ['at the document "a"', (step) => step.walk("things", () => null as never)],
  ["with its _id", (step) => step.walk("things", (_, tx) => tx.collection("other").deleteOne({}))],
  [
    "could overwrite",
    (step) =>
      step.walk("things", (thing, tx) =>
        tx
          .collection("things")
          .updateOne({}, COUNT)
          .then(() => thing),
      ),
  ],
  ["UPDATE_CHANGES_ID", (step) => step.walk("things", () => ({ _id: "b" }))],
])("a misused step fails its migration and writes nothing (%#: %s)", (message, run) =>
  withDatabase(newStorage(), async (database) => {
    await database.collection("things").insert({ _id: "a" });

    await expect(migrate(database, appOf({}, run))).rejects.toThrow(message);

    expect(await database.kv.get("k")).toBeUndefined();
    expect((await migrationStatus(database)).migrations[0]!.state).toBe("failed");
  }),
);

check(
  "bad arguments, and a user's collection of the record's name, are refused before any write",
  async (database) => {
    await database.collection("_kvs.migrations").insert({ mine: true });

    for (const migrations of [
      {},
      [null],
      [idle],
      [{ name: "" }],
      [{ name: 1 }],
      [{ name: "a".repeat(201) }],
      [{ name: "a", breaking: "yes" }],
      [{ name: "a", up: idle }],
      [{ name: "a", run: 1 }],
      [{ name: "a" }, { name: "a" }],
    ])
      await expect(migrate(database, { collections: {}, migrations } as never)).rejects.toThrow(
        "BAD_OPTION",
      );
    await expect(migrate(idle() as never, appOf({}))).rejects.toThrow(
      "the first argument of migrate must be a database",
    );
    await expect(migrate(database, appOf({}))).rejects.toThrow("COLLECTION_EXISTS");

    expect(await database.collections()).toHaveLength(1);
  },
);

check("a batch ends at its bytes, and a walk at the greatest id of its start", async (database) => {
  const things = database.collection("things");
  await things.insertMany(["a", "b", "c"].map((_id) => ({ _id, text: "x".repeat(600_000) })));
  const batches: string[] = [];

  await migrate(
    database,
    appOf({}, (step) =>
      step.walk(
        "things",
        async (_, tx) =>
          void (await tx.collection("things").insert({ _id: `z${batches.push(tx.id)}` })),
      ),
    ),
  );

  expect(batches.map((id) => batches.indexOf(id))).toEqual([0, 0, 2]);
});

check("a walk keeps exact ids, and the types of numbers", async (database) => {
  const things = database.collection<object, unknown>("things");
  const _id = new Map([
    ["b", 1],
    ["2", 2],
  ]);
  await things.insert({ _id });

  await migrate(
    database,
    appOf({}, async (step) => {
      await step.walk("things", (thing) => ({ ...thing, n: new Double(1), list: [{ n: 2n }] }));
      await step.walk("things", (thing) => ({ ...thing, runs: 0 }));
      await step.walk("things", (thing) => ({ ...thing, runs: 1 }), { exact: true });
    }),
  );

  expect(await things.findOne({ _id }, { exact: true })).toEqual({
    _id,
    n: new Double(1),
    list: [{ n: 2n }],
    runs: 1,
  });
});

check("a signal stops a walk between two batches, without a failure", async (database) => {
  await database.collection("things").insertMany([{}, {}, {}]);
  const [source, reason] = [new CancelSource(), new Error("enough")];
  const app = appOf({}, (step) =>
    step.walk("things", () => source.cancel(reason as never), { batchSize: 1 }),
  );

  await expect(migrate(database, app, { signal: source.signal })).rejects.toBe(reason);

  expect(await migrationStatus(database)).toMatchObject({
    state: "started",
    migrations: [{ documentCount: 1 }],
  });
});

check(
  "collections of every layout are created, walked and changed, and one is renamed",
  async (database) => {
    const collections = {
      names: {
        collation: { locale: "en", strength: 2 },
        validator: { runs: 1 },
        indexes: [{ key: "runs" }],
      },
      log: { capped: true, size: 4096, max: 5 },
      points: { timeseries: { timeField: "at" }, expireAfterSeconds: 60 },
      things: NEEDS_N,
    };
    await database.collection("old").insert({ n: 1 });
    const run: Run = async (step) => {
      await step.alter((db) => db.renameCollection("old", "things"));
      await step.walk("absent", fail);
      for (const name of ["names", "log"]) {
        await step.transaction((tx) =>
          tx.collection(name).insertMany(["c", "a", "B"].map((_id) => ({ _id }))),
        );
        await step.walk(name, () => COUNT, { batchSize: 1 });
      }
    };
    const changed = {
      ...collections,
      log: { capped: true, size: 8192 },
      points: { timeseries: { timeField: "at" } },
    };
    const migrations = [{ name: "fill", run }, { name: "limits" }, { name: "collation" }];

    await migrate(database.with({ collections }), {
      collections,
      migrations: migrations.slice(0, 1),
    });
    await migrate(database, { collections: changed, migrations: migrations.slice(0, 2) });

    for (const name of ["names", "log"])
      expect(await database.collection(name).count({ runs: 1 })).toBe(3);
    for (const name of ["names", "things"])
      await expect(database.collection(name).insert({})).rejects.toThrow("SCHEMA_VIOLATION");
    expect((await database.collections("log"))[0]!.options.size).toBe(8192);
    await expect(
      migrate(database, { collections: { names: { collation: { locale: "de" } } }, migrations }),
    ).rejects.toThrow("different options");
    await expect(migrate(database, { collections: { log: {} }, migrations })).rejects.toThrow(
      "different options",
    );
  },
);

/** Counts each thing, and fails once at the second. */
function interruptedWalk(): Run {
  let visits = 0;
  return (step) =>
    step.walk(
      "things",
      async (_, tx) => {
        if (++visits === 2) await fail();
        await tx.collection("copies").insert({});
      },
      { batchSize: 1 },
    );
}

check("a resumed migration does not alter the database again", async (database) => {
  await database.collection("things").insertMany([{}, {}]);
  const copy = interruptedWalk();
  const app = appOf({}, (step) =>
    step.alter((db) => db.collection("copies").drop()).then(() => copy(step)),
  );
  await expect(migrate(database, app)).rejects.toThrow("broken");

  await migrate(database, app);

  expect(await database.collection("copies").count()).toBe(2);
});

check(
  "a process that has lost its lease does not fail at its successor's work",
  async (database) => {
    const stale: Run = (step) =>
      step.alter(async () => {
        await database.collection("_kvs.leases").deleteMany({});
        await migrate(database, appOf({}, idle, idle));
        await database.collection("things").setSchema({}); // is refused, as a late declaration is
      });

    expect(await migrate(database, appOf({}, stale))).toEqual({ revision: 2, applied: [] });
  },
);

check(
  "a process that freezes after reading no record does not take the record for lost",
  async (database) => {
    const app = appOf({}, idle);
    const { executor } = database as unknown as { executor: DatabaseExecutor };
    const execute = executor.execute.bind(executor);
    const spy = vi.spyOn(executor, "execute").mockImplementation(async (request, context) => {
      if (request.type === "collections") {
        spy.mockRestore();
        await database.collection("_kvs.leases").deleteMany({});
        await migrate(database, app);
      }
      return execute(request, context);
    });

    expect(await migrate(database, app)).toEqual({ revision: 1, applied: [] });
  },
);

check("a process that has lost its lease alters nothing", async (database) => {
  const things = database.collection("things");
  await things.insert({});
  const stale: Run = (step) =>
    step.alter(async (db) => {
      await database.collection("_kvs.leases").deleteMany({});
      await migrate(database, appOf({}, idle));
      await db.collection("things").drop();
    });

  expect(await migrate(database, appOf({}, stale))).toEqual({ revision: 1, applied: [] });

  expect(await things.count()).toBe(1);
});

check(
  "a process that has lost its lease builds the index that its last call has dropped",
  async (database) => {
    const [things, declared] = [database.collection("things"), { indexes: [{ key: "n" }] }];
    const stale: Run = (step) =>
      step.alter(async () => {
        await database.collection("_kvs.leases").deleteMany({});
        await migrate(database, appOf(declared, idle));
        await things.dropIndex("n_1"); // as a request that was under way
      });

    await migrate(database, appOf(declared, stale));

    expect((await things.indexes()).map(({ name }) => name)).toContain("n_1");
  },
);

check(
  "after undeclare, a walk goes on to the documents that were appended meanwhile",
  async (database) => {
    const [things, app] = [database.collection("things"), appOf({}, interruptedWalk())];
    await things.insertMany([{}, {}]);
    await expect(migrate(database, app)).rejects.toThrow("broken");
    await undeclare(database);
    await things.insert({});

    await migrate(database, app);

    expect(await database.collection("copies").count()).toBe(3);
  },
);

check("a collection is checked if a failed attempt has had another schema", async (database) => {
  await migrate(database, appOf(NEEDS_N));
  await expect(migrate(database, appOf({}, fail))).rejects.toThrow("broken");
  await database.collection("things").insert({});

  await expect(migrate(database, appOf(NEEDS_N, idle))).rejects.toThrow("violate the schema");
});

check("no migration runs again after the record is lost", async (database) => {
  await migrate(database, appOf({}, idle));
  await database.collection("_kvs.migrations").drop();

  await expect(migrate(database, appOf({}, fail))).rejects.toThrow("has no record");
});

check("a breaking migration that has not begun refuses no earlier program", async (database) => {
  const migrations = [
    { name: "first", run: fail },
    { name: "second", breaking: true },
  ];
  await migrate(database, appOf({}));
  await expect(migrate(database, { ...appOf({}), migrations })).rejects.toThrow("broken");

  expect(await migrate(database, appOf({}))).toEqual({ revision: 2, applied: [] });
});

check("a default that differs at each start needs no migration", async (database) => {
  const withFields = (properties: object): DatabaseDefinition => appOf({ schema: { properties } });
  const dated = (now: string): object => ({ at: { anyOf: [{ type: "string", default: now }] } });
  const others = { default: { type: "string" }, mode: { const: { default: 1 } } };
  await migrate(database, withFields({ ...dated("Monday"), ...others }));

  await migrate(database, withFields({ ...dated("Friday"), ...others }));

  for (const change of [{ default: { type: "number" } }, { mode: { const: { default: 2 } } }]) {
    const changed = withFields({ ...dated("Monday"), ...others, ...change });
    await expect(migrate(database, changed)).rejects.toThrow("MIGRATION_MISMATCH");
  }
});
