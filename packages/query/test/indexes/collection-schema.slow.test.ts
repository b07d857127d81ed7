import { type Environment, type Trace, createRandom } from "@kvs/env";
import { REPORTED_VIOLATIONS_MAX } from "@kvs/protocol/internal";
import { InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../src/index.ts";
import { PART_DOCUMENTS } from "../../src/engine/catalog/schema-requests.ts";
import { SMALL, newStorage, withDatabase } from "../fixture.ts";

const NATURAL = { properties: { n: { minimum: 0 } } };

function run<T>(storage: SimStorage, body: (environment: Environment) => Promise<T>): Promise<T> {
  return new InstantWorld(storage, { random: createRandom(1), answers: "in-turn" }).run(body);
}

test("a malformed schema is refused, and a valid one outlives a crash", async () => {
  const storage = newStorage();
  await withDatabase(storage, async (database) => {
    const things = database.collection("things");
    await things.insert({});
    await expect(things.setSchema({ type: "thing" })).rejects.toMatchObject({
      code: "QUERY_BAD_OPERAND",
    });
    expect(await things.dropSchema()).toBe(false);
  });

  await withDatabase(storage, (database) => database.collection("things").setSchema(NATURAL));

  await withDatabase(storage.worstCase(), async (database) => {
    await expect(database.collection("things").insert({ n: -1 })).rejects.toMatchObject({
      code: "SCHEMA_VIOLATION",
    });
  });
});

test("the action warn writes, and tells the trace the rule but nothing of the documents", async () => {
  const events: unknown[] = [];
  const trace: Trace = {
    isEnabled: () => true,
    event: (...event) => void (event[1] === "query.schema" && events.push(event)),
  };

  await run(newStorage(), async (environment) => {
    const database = await openDatabase(
      Object.create(environment, { trace: { value: trace } }) as Environment,
      "data",
      SMALL,
    );
    const things = database.collection("things", {
      schema: { additionalProperties: { type: "number" } },
      validationAction: "warn",
    });
    await things.insert({ n: 1 });
    await things.insertMany([{ _id: "secret", secret: "secret" }, { n: 2 }, { n: null }]);
    expect(await things.count()).toBe(4);
  });

  const fields = { space: 16, documents: 2, rule: "type", at: "schema.additionalProperties.type" };
  expect(events).toEqual([
    ["warn", "query.schema", "a write violates the schema of its collection", fields],
  ]);
});

test("a report goes over several requests, counts each document once, and lists the first", async () => {
  await withDatabase(newStorage(), async (database) => {
    const things = database.collection<{ _id: number; n: number }, number>("things");
    const length = PART_DOCUMENTS + 200;
    const first = PART_DOCUMENTS - 30;
    await things.insertMany(Array.from({ length }, (_, at) => ({ _id: at, n: first - 1 - at })));

    const { violations, ...counts } = await things.setSchema(NATURAL);

    expect(counts).toEqual({ checkedCount: length, invalidCount: 230 });
    expect(violations.map(({ id }) => id)).toEqual(
      Array.from({ length: REPORTED_VIOLATIONS_MAX }, (_, at) => first + at),
    );
  });
});

test("a write that races a new schema is refused or reported", async () => {
  await withDatabase(newStorage(), async (database) => {
    const things = database.collection("things");
    const insertUntilRefused = async (): Promise<number> => {
      for (let count = 0; count < 50; count++) {
        if (!(await things.insert({ n: -1 }).then(Boolean, () => false))) return count;
      }
      return NaN;
    };
    await things.insert({ n: 1 });

    const writers = Array.from({ length: 4 }, insertUntilRefused);
    const { invalidCount } = await things.setSchema(NATURAL);

    expect(invalidCount).toBeGreaterThan(0);
    expect((await Promise.all(writers)).reduce((sum, count) => sum + count)).toBe(invalidCount);
  });
});

test("a long document is checked with its _id, and one beyond the bounds breaks the rule limit", async () => {
  await withDatabase(newStorage(), async (database) => {
    const properties = {
      _id: { maxLength: 2 },
      list: { items: { type: "number" } },
      text: { pattern: "a{500}" },
    };
    const things = database.collection("things", { schema: { properties } });
    const list = Array.from({ length: 30_000 }, (_, at) => at + 0.5);

    await things.insert({ _id: "a", list });

    await expect(things.insert({ _id: "long", list })).rejects.toThrow('_id is "long"');
    await expect(things.insert({ _id: "b", list: [...list, ""] })).rejects.toThrow(
      'list.30000 is ""',
    );
    await expect(things.insert({ _id: "c", text: "a".repeat(2_200_000) })).rejects.toMatchObject({
      details: { rule: "limit" },
    });
  });
});

test("the level moderate excuses only documents that broke the schema before", async () => {
  await withDatabase(newStorage(), async (database) => {
    const things = database.collection("things");
    await things.insertMany([
      { _id: "good", n: 1 },
      { _id: "bad", n: -1 },
    ]);
    await things.setSchema(NATURAL, { validationLevel: "moderate" });

    expect(await things.update("bad", { n: -2 })).toBe(true);
    await expect(things.update("good", { n: -2 })).rejects.toMatchObject({
      code: "SCHEMA_VIOLATION",
    });
  });
});
