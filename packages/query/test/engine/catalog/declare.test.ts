/** The request `declare`, and each way by which another schema could take the place of a declared one. */
import { encodeDocument } from "@kvs/codec";
import {
  type Database,
  type Declaration,
  Encoded,
  type HostedDatabase,
  encodeCatalogOptions,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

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

test("a malformed declaration is refused, and a valid one outlives a crash", async () => {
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

  await withDatabase(storage, (database) => declare(database, { revision: 0 }));

  await withDatabase(storage.worstCase(), async (database) => {
    expect(await database.collections()).toMatchObject([{ declared: { revision: 0 } }]);
  });
});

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
