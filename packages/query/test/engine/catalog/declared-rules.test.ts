/** What definitions and other changes of a catalog do to the rules of a collection. */
import {
  type Database,
  type DatabaseExecutor,
  type DatabaseDefinition,
  type Migration,
  migrate,
  undeclare,
} from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

const OPEN = { read: {}, write: {} };
const OWN = { read: { owner: "$$user.sub" } };

function check(name: string, body: (db: Database) => Promise<void>): void {
  test(name, () => withDatabase(newStorage(), body));
}

/** @param run That of the last migration. */
function appOf(
  revision: number,
  tasks: DatabaseDefinition["collections"][string],
  run?: Migration["run"],
): DatabaseDefinition {
  const migrations = Array.from({ length: revision }, (_, at) => ({
    name: `m${at}`,
    ...(at === revision - 1 && run && { run }),
  }));
  return { collections: { tasks, other: {} }, migrations };
}

const rulesIn = (db: Database): Promise<unknown> => db.collection("tasks").rules();

check("new rules need a migration, and take effect after it", async (db) => {
  await migrate(db, appOf(0, { rules: OWN }));
  await expect(migrate(db, appOf(0, { rules: OPEN }))).rejects.toThrow("MIGRATION_MISMATCH");
  const seen: unknown[] = [];
  const look = async (): Promise<unknown> => seen.push(await rulesIn(db));

  await expect(migrate(db, appOf(1, { rules: { read: { a: "$$usr" } } }, look))).rejects.toThrow(
    "$$usr",
  );
  await migrate(db, appOf(1, { rules: OPEN }, look));
  await migrate(db, appOf(0, { rules: OWN }));

  expect([...seen, await rulesIn(db)]).toEqual([OWN, OPEN]);
});

check("a definition without rules removes only those of an earlier definition", async (db) => {
  await db.collection("tasks").setRules(OPEN);
  await migrate(db, appOf(0, {}));
  expect(await rulesIn(db)).toEqual(OPEN);
  await db.collection("tasks").setRules(OWN);

  await migrate(db, appOf(1, { rules: OWN }));
  await migrate(db, appOf(2, {}));

  expect(await rulesIn(db)).toBeUndefined();
});

check("declared rules can only be dropped, which lasts until the next revision", async (db) => {
  const tasks = db.collection("tasks");
  await migrate(db, appOf(0, { rules: OWN }));
  await expect(tasks.setRules(OPEN)).rejects.toThrow(/COLLECTION_DECLARED.*the rules/u);

  await tasks.dropRules();
  await db.collection("other").drop(); // so that all collections are declared again
  await migrate(db, appOf(0, { rules: OWN }));
  expect(await rulesIn(db)).toBeUndefined();

  await migrate(db, appOf(1, { rules: OWN }));
  await undeclare(db);
  expect(await rulesIn(db)).toEqual(OWN);
  await tasks.setRules(OPEN);
});

test.for([
  [1, {}],
  [1, { rules: OWN }],
  [2, {}],
  [2, { rules: OWN }],
] as const)("late requests of revision 1 leave the rules of revision %i: %j", ([revision, tasks]) =>
  withDatabase(newStorage(), async (db) => {
    const { executor } = db as unknown as { executor: DatabaseExecutor };
    const execute = vi.spyOn(executor, "execute");
    await migrate(db, appOf(1, { rules: OPEN }));
    const late = execute.mock.calls.filter(([{ type }]) => type === "declare");
    await db.dropDatabase();
    await migrate(db, appOf(revision, tasks));

    const results = await Promise.allSettled(late.map(async (call) => executor.execute(...call)));

    expect(results.at(-1)).toMatchObject({ reason: { code: "COLLECTION_DECLARED" } });
    expect(await rulesIn(db)).toEqual("rules" in tasks ? OWN : undefined);
  }),
);

test.for([{ schema: { required: ["n"] } }, { validator: { n: 1 } }])(
  "a breaking migration excuses no write of a ruled caller from %j",
  (demand) =>
    withDatabase(newStorage(), async (db) => {
      const [all, own] = [db.collection("tasks"), db.as({}).collection("tasks")];
      await all.insert({ _id: "a" });
      await all.setRules(OPEN);
      const write = async (): Promise<void> => {
        await all.update("a", { $set: { junk: 1 } });
        await expect(own.update("a", { $set: { junk: 2 } })).rejects.toThrow("SCHEMA_VIOLATION");
        await own.update("a", { $set: { n: 1 } });
      };

      const migrations = [{ name: "m0", run: write, breaking: true }];

      await migrate(db, { collections: { tasks: demand }, migrations });

      expect(await all.get("a")).toEqual({ _id: "a", junk: 1, n: 1 });
    }),
);

check("a definition gives no rules to a capped collection", async (db) => {
  await expect(migrate(db, appOf(0, { capped: true, size: 1000, rules: OPEN }))).rejects.toThrow(
    "cannot have rules",
  );
});

check("rules outlast $out and changes of options, and no copy gets them", async (db) => {
  const tasks = db.collection("tasks");
  await tasks.setRules(OWN);
  await expect(db.createCollection("tasks", { capped: true, size: 1000 })).rejects.toThrow(
    "COLLECTION_EXISTS",
  );
  await db.collection("source").insertMany([{ owner: "ada" }, { owner: "bob" }]);

  await db
    .collection("source")
    .aggregate([{ $out: "tasks" }])
    .toArray();
  await db.changeCollection("tasks", { validator: { owner: { $type: "string" } } });
  await tasks.setSchema({ required: ["owner"] });
  await tasks.dropIndex(await tasks.createIndex({ owner: 1 }));
  await tasks.aggregate([{ $out: "copy" }]).toArray();

  expect(await db.as({ sub: "ada" }).collection("tasks").count()).toBe(1);
  await db.renameCollection("copy", "tasks", { dropTarget: true });
  expect(await rulesIn(db)).toBeUndefined();
});

test.for([0, 1])("a drop of %i documents removes the rules", (count) =>
  withDatabase(newStorage(), async (db) => {
    const tasks = db.collection("tasks");
    await tasks.setRules(OPEN);
    if (count > 0) await tasks.insert({});

    await tasks.drop();
    await tasks.insert({});

    await expect(db.as({}).collection("tasks").count()).rejects.toThrow("FORBIDDEN");
  }),
);
