/** The request `declare`, and each way by which another schema could take the place of a declared one. */
import { DECLARATIONS, DOCUMENT_RULES, FIRST_FORMAT, encodeDocument } from "@kvs/codec";
import { EXTENDED_RULES } from "@kvs/codec/internal";
import { createRandom } from "@kvs/env";
import {
  type Database,
  type Declaration,
  Encoded,
  type HostedDatabase,
  encodeCatalogOptions,
  hostedExecutor,
  migrate,
} from "@kvs/protocol";
import { InstantWorld, type SimStorage } from "@kvs/sim";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { SMALL, newStorage, withDatabase } from "../../fixture.ts";

const [OLD, NEW] = [{ required: ["old"] }, { required: ["new"] }];
const DECLARED = { code: "COLLECTION_DECLARED" };
const VIOLATION = { code: "SCHEMA_VIOLATION" };

async function declare(
  database: Database,
  declared: Declaration | undefined,
  schema: object = NEW,
  options: object = {},
): Promise<boolean> {
  const rules = new Encoded(
    encodeDocument({ schema, validationLevel: "strict", validationAction: "error" } as never),
  );
  const request = {
    type: "declare",
    collection: "things",
    declared,
    rules,
    validator: encodeCatalogOptions(options),
  } as const;
  return hostedExecutor(database as HostedDatabase).execute(request, {});
}

function formatOf(storage: SimStorage): Promise<number> {
  const world = new InstantWorld(storage.worstCase(), {
    random: createRandom(1),
    answers: "in-turn",
  });
  return world.run(
    async (environment) => (await Store.open(environment, { ...SMALL, path: "data" })).format,
  );
}

test("a declaration raises the format unless it is refused, and outlives a crash", async () => {
  const storage = newStorage();
  await withDatabase(storage, async (database) => {
    await expect(declare(database, { revision: 1 }, { type: "thing" })).rejects.toThrow(
      "QUERY_BAD_OPERAND",
    );
    await expect(declare(database, { revision: 1 }, NEW, { capped: true })).rejects.toThrow(
      "BAD_OPTION",
    );
    expect(await declare(database, undefined)).toBe(false);
  });
  expect(await formatOf(storage)).toBe(FIRST_FORMAT);

  await withDatabase(storage, (database) => declare(database, { revision: 0 }));

  expect(await formatOf(storage)).toBe(DECLARATIONS.format);
  const crashed = storage.worstCase();
  await withDatabase(crashed, async (database) => {
    expect(await database.collections()).toMatchObject([{ declared: { revision: 0 } }]);
    await migrate(database, { collections: { tasks: { rules: {} } } });
  });
  expect(await formatOf(crashed)).toBe(DOCUMENT_RULES.format);
});

const TEAMS = { from: "members", match: {}, field: "team" };

test.each([
  [{ read: {}, write: {} }, DOCUMENT_RULES],
  [{ let: { NOW: TEAMS }, read: { team: { $in: "$$NOW" } } }, DOCUMENT_RULES],
  [{ read: false }, EXTENDED_RULES],
  [{ write: false }, EXTENDED_RULES],
  [{ insert: {} }, EXTENDED_RULES],
  [{ write: { end: { $gt: "$$NOW" } } }, EXTENDED_RULES],
  [{ let: { unused: { ...TEAMS, match: { end: "$$NOW" } } } }, EXTENDED_RULES],
  [{ read: { owner: { $toObjectId: "$$user.sub" } } }, EXTENDED_RULES],
] as const)(
  "setRules and migrate raise the format for %j to that of %j",
  async (rules, feature) => {
    const set = newStorage();
    const migrated = newStorage();

    await withDatabase(set, (database) => database.collection("tasks").setRules(rules));
    await withDatabase(migrated, (database) =>
      migrate(database, { collections: { tasks: { rules } } }),
    );

    expect([await formatOf(set), await formatOf(migrated)]).toEqual([
      feature.format,
      feature.format,
    ]);
  },
);

test("a handle with an older schema works on, and every explicit change is refused", () =>
  withDatabase(newStorage(), async (database) => {
    await declare(database, { revision: 2 }, NEW, { validator: { new: 1 } });
    const things = database.collection("things", {
      schema: OLD,
      onSchemaChange: () => expect.unreachable(),
    });

    await things.insert({ new: 1 });

    await expect(things.setSchema(OLD)).rejects.toMatchObject(DECLARED);
    await expect(things.dropSchema()).rejects.toMatchObject(DECLARED);
    await expect(declare(database, { revision: 1 }, OLD)).rejects.toMatchObject(DECLARED);
    for (const changes of [
      { validator: {} },
      { validationLevel: "off" },
      { validationAction: "warn" },
    ] as const)
      await expect(database.changeCollection("things", changes)).rejects.toMatchObject(DECLARED);
    await things.setSchema(NEW);
    await database.changeCollection("things", { validator: { new: 1 }, validationLevel: "strict" });
    await expect(things.insert({ new: 2 })).rejects.toMatchObject(VIOLATION);
  }));

test("invalid documents can be updated during a migration, which a late request does not begin again", () =>
  withDatabase(newStorage(), async (database) => {
    const things = database.collection("things");
    await things.insert({ _id: "a" });
    const [migrating, options] = [
      { revision: 1, isMigrating: true },
      { validator: { new: 1 } },
    ] as const;

    await declare(database, migrating, NEW, options);
    await things.update("a", { $inc: { n: 1 } });
    await expect(things.insert({})).rejects.toMatchObject(VIOLATION);
    await declare(database, { revision: 1 }, NEW, options);

    expect(await declare(database, { revision: 1 }, NEW, options)).toBe(false);
    expect(await declare(database, migrating, OLD)).toBe(false);
    await expect(things.update("a", { $inc: { n: 1 } })).rejects.toMatchObject(VIOLATION);
  }));

test("a declaration outlasts indexes, $out and a rename, and ends with its collection", () =>
  withDatabase(newStorage(), async (database) => {
    const [things, moved] = [database.collection("things"), database.collection("moved")];
    await declare(database, { revision: 1 });
    await things.insert({ new: 1 });

    const name = await things.createIndex({ new: 1 });
    await database.changeCollection("things", { index: { name, hidden: true } });
    await things.dropIndex(name);
    await things.aggregate([{ $out: "things" }]).toArray();
    await database.renameCollection("things", "moved");

    await expect(moved.setSchema(OLD)).rejects.toMatchObject(DECLARED);
    await moved.drop();
    await moved.setSchema(OLD);
  }));

test("a collection keeps its schema when its declaration is lifted", () =>
  withDatabase(newStorage(), async (database) => {
    await declare(database, { revision: 5 });

    expect(await declare(database, undefined, OLD)).toBe(true);

    expect((await database.collection("things").schema())?.schema).toEqual(NEW);
    expect(await database.collection("things").dropSchema()).toBe(true);
  }));
