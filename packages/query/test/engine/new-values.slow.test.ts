import { Double, FIRST_FORMAT, MinKey, NEW_VALUES, encodeDocument } from "@kvs/codec";
import { type Database, Encoded, type KeyOperation, hostedExecutor } from "@kvs/protocol";
import { InstantWorld, type SimStorage } from "@kvs/sim";
import { createRandom } from "@kvs/env";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { SMALL, newStorage, withDatabase } from "../fixture.ts";

/** The format that a program finds in the store after a crash. */
function formatOf(storage: SimStorage): Promise<number> {
  const world = new InstantWorld(storage.worstCase(), {
    random: createRandom(1),
    answers: "in-turn",
  });
  return world.run(
    async (environment) => (await Store.open(environment, { ...SMALL, path: "data" })).format,
  );
}

const value = new MinKey();
const put: KeyOperation = { type: "put", key: "key", value };
const long = "x".repeat(1 << 20);

test.each<[string, (database: Database) => Promise<unknown>]>([
  ["put", ({ kv }) => kv.put("key", value)],
  ["put with a condition", ({ kv }) => kv.put("key", value, { ifVersion: 0 })],
  ["a long put", ({ kv }) => kv.put("key", [long, value])],
  ["a batch", ({ kv }) => kv.batch([{ type: "delete", key: "other" }, put])],
  ["a long batch", ({ kv }) => kv.batch([{ type: "put", key: "long", value: long }, put])],
  ["put in a transaction", (database) => database.transaction((tx) => tx.put("key", value))],
  ["a batch in a transaction", (database) => database.transaction((tx) => tx.batch([put]))],
])("%s of a new type raises the format of the store", async (_what, write) => {
  const storage = newStorage();

  await withDatabase(storage, async (database) => {
    await write(database);
    expect([await database.kv.get("key")].flat().at(-1)).toStrictEqual(value);
  });

  expect(await formatOf(storage)).toBe(NEW_VALUES.format);
});

test("old types, widths and a write that fails its condition leave the format as it is", async () => {
  const storage = newStorage();

  await withDatabase(storage, async ({ kv }) => {
    await kv.put("key", [5n, new Double(5), new Date(-1), Uint8Array.of(0xc7, 0, 6)]);
    await kv.batch([{ type: "put", key: "long", value: [long, new Map([["a", 1]])] }]);
    await expect(kv.put("key", value, { ifVersion: 0 })).rejects.toThrow("VERSION_MISMATCH");
  });

  expect(await formatOf(storage)).toBe(FIRST_FORMAT);
});

test("later writes do not overtake the one that raises the format", async () => {
  await withDatabase(newStorage(), async ({ kv }) => {
    await kv.put("space", 1);

    const writes = await Promise.all([kv.put("a", value), kv.put("b", 1), kv.put("a", 2)]);

    const versions = writes.map(({ version }) => version);
    expect(versions).toEqual(versions.toSorted((a, b) => a - b));
    expect(await kv.get("a")).toBe(2);
  });
});

test.each([
  ["none", { n: 1 }, FIRST_FORMAT],
  ["a value", { value }, NEW_VALUES.format],
  ["an empty _id", { _id: "" }, NEW_VALUES.format],
])("many encoded documents raise the format if one needs it: %s", async (_what, last, format) => {
  const storage = newStorage();
  const flat = Array.from({ length: 600 }, (_, n) => ({ n }));
  const documents = [...flat, last].map((each) => new Encoded(encodeDocument(each)));

  await withDatabase(storage, async (database) =>
    hostedExecutor(database).execute({ type: "insert", collection: "c", documents }, {}),
  );

  expect(await formatOf(storage)).toBe(format);
});
