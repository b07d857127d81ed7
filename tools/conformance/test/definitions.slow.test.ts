/** Definitions with real schema libraries. What must hold on every kind of database is in definition-cases.ts. */
import { type DatabaseDefinition, defineDatabase, migrate, transactionAcross } from "@kvs/protocol";
import { open } from "@kvs/query";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { expect, onTestFinished, test, vi } from "vitest";
import * as z from "zod";

const Counted = z.object({ n: z.int().default(1) });

async function opened<App extends DatabaseDefinition>(app: App) {
  const handle = await open(":memory:");
  onTestFinished(() => handle.close());
  return handle.with(app);
}

async function thingsOf(schema: object) {
  return (await opened(defineDatabase({ collections: { things: { schema } } }))).collection(
    "things",
  );
}

test("a schema of Valibot gives types, defaults and transforms, and the database enforces it", async () => {
  const schema = toStandardJsonSchema(
    v.strictObject({
      name: v.pipe(
        v.string(),
        v.minLength(4),
        v.trim(),
        v.check((name) => name !== "root"),
      ),
      age: v.pipe(v.string(), v.transform(Number), v.number(), v.minValue(0)),
      joined: v.optional(v.date(), () => new Date(5)),
      visits: v.optional(v.bigint(), 2n ** 60n),
    }),
  );
  const users = (await opened(defineDatabase({ collections: { users: { schema } } }))).collection(
    "users",
  );
  await users.setSchema(schema);

  await users.insert({ _id: "a", name: " Ada ", age: "36" });

  expect(await users.findOne({ age: 36 })).toEqual({
    _id: "a",
    name: "Ada",
    age: 36,
    joined: new Date(5),
    visits: 2n ** 60n,
  });
  await expect(users.insert({ name: "root", age: "1" })).rejects.toThrow(
    /SCHEMA_VIOLATION.* name: /u,
  );
  await expect(users.update("a", { $inc: { age: -40 } })).rejects.toThrow("must be at least 0");
  // @ts-expect-error -- a date
  await expect(users.update("a", { $set: { joined: 5 } })).rejects.toThrow("SCHEMA_VIOLATION");
});

test("a handle for a user parses inserts and obeys the rules, whether with or as comes first", async () => {
  const schema = Counted.extend({ owner: z.string() });
  const rules = { read: {}, write: { owner: "$$user.sub", n: 1 }, fixed: ["n"] };
  const app = defineDatabase({ collections: { tasks: { schema, rules } } });
  await using handle = await open(":memory:");
  await migrate(handle, app);

  for (const ada of [handle.with(app).as({ sub: "ada" }), handle.as({ sub: "ada" }).with(app)]) {
    await ada.collection("tasks").insert({ owner: "ada" });
    await ada.transaction((tx) => tx.collection("tasks").insert({ owner: "ada" }));
    await expect(ada.collection("tasks").insert({ owner: "bob" })).rejects.toThrow("FORBIDDEN");
  }

  expect(await handle.collection("tasks").count({ n: 1 })).toBe(4);
});

test("atCommit has the types and the parsing of a definition, also across databases", async () => {
  const app = defineDatabase({ collections: { things: { schema: Counted } } });
  const [a, b] = [await opened(app), await opened(app)];

  await transactionAcross([a, b], async (both) => {
    for (const tx of both) tx.atCommit.collection("things").insert({});
  });
  const refused = transactionAcross([a, b], async ([first, second]) => {
    first.atCommit.collection("things").updateMany({ n: 1 }, { $inc: { n: 1 } });
    // @ts-expect-error -- a number
    second.atCommit.collection("things").insert({ n: "one" });
  });

  await expect(refused).rejects.toThrow("SCHEMA_VIOLATION: write 0 of atCommit");
  for (const db of [a, b])
    expect(await db.collection("things").find().toArray()).toMatchObject([{ n: 1 }]);
});

test("atCommit writes in the step of a migration and at the finish of a job", async () => {
  await using db = await open(":memory:");
  const app = defineDatabase({
    collections: { things: { schema: Counted } },
    migrations: [
      {
        name: "fill",
        run: (step) =>
          step.transaction(async (tx) => tx.atCommit.collection("things").insert({ n: 5 })),
      },
    ],
  });
  const queue = db.with(app).queue("jobs");

  await migrate(db, app);
  await queue.add({});
  await using _worker = queue.work((job) =>
    job.finish(async (tx) => tx.atCommit.collection("things").insert({})),
  );

  await expect
    .poll(() => db.collection("things").distinct("n"), { timeout: 30_000 })
    .toEqual([1, 5]);
});

const Named = z.object({ _id: z.string().toLowerCase().default("first") });

test.each([
  ["an object", Named],
  ["a union", z.union([z.strictObject({ n: z.int() }), Named])],
  [
    "a reference",
    toStandardJsonSchema(
      v.lazy(() => v.object({ _id: v.optional(v.pipe(v.string(), v.toLowerCase()), "first") })),
    ),
  ],
])("a schema parses the _id that it names in %s", async (_, schema) => {
  const things = await thingsOf(schema);

  expect(await things.insertMany([{}, { _id: "A" }, new Map([["_id", "B"]])])).toEqual([
    "first",
    "a",
    "b",
  ]);
  await expect(things.insert({ _id: 5 })).rejects.toThrow("SCHEMA_VIOLATION");
});

test.each([
  ["is asynchronous", Counted.refine(async () => true)],
  ["threw an error", Counted.refine(() => JSON.parse("{"))],
  [".pipe(", z.object({ n: z.string().transform(Number) })],
  ["toStandardJsonSchema", v.object({})],
])("an insert refuses a schema that it cannot use, with the words %s", async (words, schema) => {
  const things = await thingsOf(schema);

  await expect(things.insert({})).rejects.toThrow(words);
  expect(await things.count()).toBe(0);
});

test("bypassValidation and the action warn store a refused document as it is, and parse the others", async () => {
  const collections = {
    strict: { schema: Counted },
    lax: { schema: Counted, validationAction: "warn" },
  } as const;
  const db = await opened(defineDatabase({ collections }));

  await db.collection("strict").insertMany([{}, { n: 1.5 }], { bypassValidation: true });
  await db.collection("lax").insertMany([{}, { n: 1.5 }]);

  expect(await db.collection("strict").distinct("n")).toEqual([1, 1.5]);
  expect(await db.collection("lax").distinct("n")).toEqual([1, 1.5]);
});

test("a time series with a schema can be migrated, and its points are parsed", async () => {
  const schema = Counted.extend({ at: z.date() });
  const app = defineDatabase({
    collections: { points: { schema, timeseries: { timeField: "at" } } },
  });
  const db = await opened(app);

  await migrate(db, app);
  await db.collection("points").insert({ at: new Date(5) });

  expect(await db.collections("points")).toMatchObject([{ options: { timeseries: {} } }]);
  expect(await db.collection("points").count({ n: 1 })).toBe(1);
});

test("transactionAcross parses for the typed handles among its databases", async () => {
  await using plain = await open(":memory:");
  const app = defineDatabase({ collections: { things: { schema: Counted } } });

  await transactionAcross(
    [plain.with(app), plain, await opened(app)],
    async ([one, same, other]) => {
      await one.collection("things").insert({ _id: "a" });
      const unparsed = same.collection("things").insert({ _id: "b" });
      await expect(unparsed).rejects.toThrow("n is missing");
      await same.collection("things").insert({ _id: "b", n: 2 });
      await other.collection("things").insert({});
      expect(await other.collection("things").count({ n: 1 })).toBe(1);
    },
  );

  expect(await plain.collection("things").find().toArray()).toEqual([
    { _id: "a", n: 1 },
    { _id: "b", n: 2 },
  ]);
});

test("a read that waits for declared indexes succeeds before migrate has reached the handle's definition", async () => {
  const database = await open(":memory:");
  onTestFinished(() => database.close());
  const current = { collections: { things: {} } };
  await migrate(database, current);
  database.with({ ...current, migrations: [{ name: "next" }] });
  const things = database.collection("things", { indexes: [] });

  const count = await things.count();

  expect(count).toBe(0);
  await expect(things.insert({})).rejects.toThrow("MIGRATION_MISMATCH");
});

test("a program's tests can spy on the methods of a typed collection", async () => {
  const things = await thingsOf(Counted);
  const spies = [vi.spyOn(things, "insert"), vi.spyOn(things, "count")];

  await things.insert({});

  expect(await things.count({ n: 1 })).toBe(1);
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});

test("wrong arguments of a typed handle get the errors of a plain one", async () => {
  const db = await opened(defineDatabase({ collections: { things: { schema: Counted } } }));
  const things = db.collection("things");

  await expect(things.insert(Promise.resolve({}) as never)).rejects.toThrow("await it first");
  await expect(things.insertMany({} as never)).rejects.toThrow("expects an array");
  await expect(things.bulkWrite([null as never])).rejects.toThrow("a bulkWrite operation must be");
  await expect(db.transaction({} as never)).rejects.toThrow(
    "the first argument of transaction must be a function",
  );
});

test.each([
  [undefined, '"collections" must be an object such as'],
  [{ colections: {} }, "did you mean collections?"],
  [
    { collections: { a: Counted } },
    'collection "a" of the definition: the options must be an object such as',
  ],
  [{ collections: { a: { shema: Counted } } }, "did you mean schema?"],
  [{ collections: { a: { schema: Counted.shape } } }, "z.object"],
  [{ collections: { a: { indexes: [{ n: 1 }] } } }, '"indexes" must be an array such as'],
  [{ collections: { a$: {} } }, "QUERY_BAD_NAME"],
  [{ collections: {}, queues: { mail: {} } }, 'queue "mail" of the definition: the schema'],
])("a wrong definition is refused with its cause: %#", async (definition, words) => {
  await expect(opened(definition as never)).rejects.toThrow(words);
});
