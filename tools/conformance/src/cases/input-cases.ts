import assert from "node:assert/strict";
import {
  type Collection,
  type Database,
  type FindQuery,
  type KeyOperation,
  type KeyValue,
} from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";
import { collect, keysOf } from "../walks.ts";

interface Note {
  readonly owner: string;
}

/** What programs pass that no compiler has checked. */
type Loose = Record<string, unknown>;

/** Queries with something that is `undefined`, and the place that the error names. */
const UNDEFINED: readonly (readonly [Loose, string])[] = [
  [{ filter: { owner: undefined } }, "filter.owner"],
  [{ filter: { $or: [{ owner: "bob" }, { owner: undefined }] } }, "filter.$or[1].owner"],
  [{ filter: { owner: { $ne: undefined } } }, "filter.owner.$ne"],
  [{ filter: { owner: { $in: ["ada", undefined] } } }, "filter.owner.$in[1]"],
  [{ filter: { tags: { $elemMatch: { name: undefined } } } }, "filter.tags.$elemMatch.name"],
  [{ filter: { at: { city: "Bern", zip: undefined } } }, "filter.at.zip"],
  [{ filter: Object.assign(Object.create(null), { owner: undefined }) as Loose }, "filter.owner"],
  [{ sort: { owner: undefined } }, "sort.owner"],
  [{ projection: { owner: undefined } }, "projection.owner"],
  [{ projection: { at: { city: undefined } } }, "projection.at.city"],
];

/** Runs the same checks on a collection of the database, and on it within a transaction. */
async function inBoth(
  database: Database,
  check: (notes: Collection<Note>, kv: Pick<KeyValue, "put" | "delete" | "scan">) => Promise<void>,
): Promise<void> {
  await database.collection<Note>("notes").insertMany([{ owner: "ada" }, { owner: "bob" }]);
  await check(database.collection("notes"), database.kv);
  await using tx = await database.begin();
  await check(tx.collection("notes"), tx.kv);
}

/** Expects `BAD_OPTION`, with this in its message. */
async function expectBadOption(hint: string, begin: () => unknown): Promise<void> {
  const { message } = await expectError("BAD_OPTION", begin);
  assert.ok(message.includes(hint), `${JSON.stringify(message)} has ${JSON.stringify(hint)}`);
}

/** A call with an argument that is wrong, and what is said of it: the same words for every kind of database. */
type Mistake = readonly [message: string, call: (on: MistakenCalls) => unknown];

interface MistakenCalls {
  // oxlint-disable-next-line typescript/no-explicit-any -- as programs without types call it
  readonly kv: any;
  // oxlint-disable-next-line typescript/no-explicit-any -- as programs without types call it
  readonly notes: any;
}

const KEY_KINDS = "a key must be null, a boolean, a number, a string, bytes, or an array of these";
const NO_CALLBACK = "returns a promise and takes no callback; await it";
const BATCH_KINDS = 'a batch operation must be {type: "put", key, value} or {type: "delete", key}';

const callback = (): void => undefined;

const MISTAKES: readonly Mistake[] = [
  [`CODEC_UNSUPPORTED: ${KEY_KINDS}, but got undefined`, ({ kv }) => kv.get()],
  [`CODEC_UNSUPPORTED: ${KEY_KINDS}, but got an object`, ({ kv }) => kv.get({ key: "a" })],
  [
    `CODEC_UNSUPPORTED: ${KEY_KINDS}, but got a promise; await it first`,
    ({ kv }) => kv.get(Promise.resolve("a")),
  ],
  [
    `BAD_OPTION: the options of a read must be an object, but got a function; the call ${NO_CALLBACK}`,
    ({ kv }) => kv.get("key", callback),
  ],
  [
    "BAD_OPTION: the options of put must be an object, but got null; valid options: ttlMs, keepTtl, ifVersion",
    ({ kv }) => kv.put("key", 1, null),
  ],
  [
    'BAD_OPTION: "ttlMs" must be an integer from 1 to 1099511627776, but got "5"',
    ({ kv }) => kv.put("key", 1, { ttlMs: "5" }),
  ],
  [
    'BAD_OPTION: "ifVersion" must be an integer of at least 0, but got null',
    ({ kv }) => kv.delete("key", { ifVersion: null }),
  ],
  [
    "CODEC_UNSUPPORTED: a document cannot hold a promise, at document; await it first",
    ({ kv }) => kv.put("key", Promise.resolve(1)),
  ],
  [
    "CODEC_UNSUPPORTED: a document cannot hold undefined, at document; use null instead",
    ({ kv }) => kv.put("key"),
  ],
  [
    'BAD_OPTION: "limit" must be an integer of at least 0, but got "5"',
    ({ kv }) => keysOf(kv.scan({ limit: "5" })),
  ],
  ["BAD_OPTION: batch expects an array, but got undefined", ({ kv }) => kv.batch()],
  [`BAD_OPTION: batch ${NO_CALLBACK}`, ({ kv }) => kv.batch([], callback)],
  [`BAD_OPTION: ${BATCH_KINDS}, but got null`, ({ kv }) => kv.batch([null])],
  [`BAD_OPTION: ${BATCH_KINDS}, but got an array`, ({ kv }) => kv.batch([["key", 1]])],
  ["BAD_OPTION: insert expects an object, but got undefined", ({ notes }) => notes.insert()],
  ["BAD_OPTION: insert expects an object, but got an array", ({ notes }) => notes.insert([{}])],
  [
    "BAD_OPTION: insert expects an object, but got a promise; await it first",
    ({ notes }) => notes.insert(Promise.resolve({})),
  ],
  [`BAD_OPTION: insert ${NO_CALLBACK}`, ({ notes }) => notes.insert({}, callback)],
  [`BAD_OPTION: insertMany ${NO_CALLBACK}`, ({ notes }) => notes.insertMany([], callback)],
  [
    "BAD_OPTION: insertMany expects an array, but got an object; wrap it in [ … ]",
    ({ notes }) => notes.insertMany({}),
  ],
  ["QUERY_BAD_ID: an _id cannot be an array", ({ notes }) => notes.insert({ _id: [5] })],
  [
    "QUERY_BAD_ID: _id must be a string, a number, an ObjectId or another scalar value, but got an object; " +
      "to search by other fields, use find({filter: …})",
    ({ notes }) => notes.delete({ owner: "ada" }),
  ],
  ["BAD_OPTION: update expects an object, but got undefined", ({ notes }) => notes.update("a")],
  [
    "BAD_OPTION: the options of update must be an object, but got true; valid options: upsert, ifVersion",
    ({ notes }) => notes.update("a", {}, true),
  ],
  [
    'BAD_OPTION: find has no option "$or"; ' +
      "conditions belong in the filter: find({filter: {$or: …}})",
    ({ notes }) => notes.find({ $or: [] }).toArray(),
  ],
  [
    'BAD_OPTION: a read has no option "limit"; ' +
      "put it in the query: find({filter: …, limit: …})",
    ({ notes }) => notes.find({}, { limit: 1 }).toArray(),
  ],
  [
    "QUERY_BAD_OPERAND: at filter: a function is not a valid filter; use an object of fields and conditions",
    ({ notes }) => notes.find({ filter: callback }).toArray(),
  ],
  [
    "QUERY_BAD_OPERAND: at filter.owner: a promise is not a valid document value; await it first",
    ({ notes }) => notes.count({ owner: Promise.resolve("ada") }),
  ],
  [
    "QUERY_BAD_OPERAND: at filter.owner.$in: an instance of Set is not a valid document value; convert it to an array with [...set]",
    ({ notes }) => notes.count({ owner: { $in: new Set(["ada"]) } }),
  ],
  [
    'BAD_OPTION: "consistency" must be "linearizable", "bounded" or "local", but got "eventual"',
    ({ kv }) => keysOf(kv.scan({ consistency: "eventual" })),
  ],
  [`BAD_OPTION: toArray ${NO_CALLBACK}`, ({ notes }) => notes.find().toArray(callback)],
  [`BAD_OPTION: first ${NO_CALLBACK}`, ({ notes }) => notes.find().first(callback)],
  [`BAD_OPTION: count ${NO_CALLBACK}`, ({ notes }) => notes.find().count(callback)],
];

export const INPUT_CASES: readonly ConformanceCase[] = [
  {
    name: "what is undefined in a query is refused, with its place",
    async run(database) {
      await inBoth(database, async (notes) => {
        for (const [query, place] of UNDEFINED) {
          const errors = [
            await expectError("QUERY_BAD_OPERAND", () => notes.find(query).toArray()),
            await expectError("QUERY_BAD_OPERAND", () => notes.find(query).first()),
            await expectError("QUERY_BAD_OPERAND", () => collect(notes.find(query))),
          ];
          if (query["filter"] !== undefined) {
            errors.push(
              await expectError("QUERY_BAD_OPERAND", () => notes.find(query).count()),
              await expectError("QUERY_BAD_OPERAND", () => notes.count(query["filter"] as object)),
            );
          }
          for (const { message } of errors) assert.ok(message.includes(`at ${place}: `), message);
        }
      });
    },
  },
  {
    name: "a member of a query or of options that is undefined is not given",
    async run(database) {
      await inBoth(database, async (notes, kv) => {
        const none = { filter: undefined, sort: undefined, limit: undefined, other: undefined };
        assert.equal((await notes.find(none as unknown as FindQuery).toArray()).length, 2);
        await kv.put("key", 1, { ttlMs: undefined } as object);
      });
    },
  },
  {
    name: "a restricting rule that is undefined is refused",
    async run(database) {
      for (const name of ["insert", "update", "delete", "fixed"]) {
        const rules = { write: {}, [name]: undefined };
        await expectError("BAD_OPTION", () => database.collection("notes").setRules(rules));
      }
    },
  },
  {
    name: "a condition or a prefix that is undefined is refused, and nothing changes",
    async run(database) {
      await inBoth(database, async (notes, kv) => {
        const condition = { ifVersion: undefined } as object;
        const [id] = (await notes.find().toArray()).map(({ _id }) => _id);
        await kv.put("key", 1);
        const calls = [
          () => kv.put("key", 2, condition),
          () => kv.delete("key", condition),
          () => kv.scan({ prefix: undefined } as object).toArray(),
          () => notes.update(id!, { $set: { a: 1 } }, condition),
          () => notes.delete(id!, condition),
          () => notes.deleteOne({}, condition),
          () => notes.findOneAndDelete({}, condition),
          () => notes.bulkWrite([{ deleteOne: { filter: {}, ...condition } }]),
        ];

        for (const call of calls) await expectError("BAD_OPTION", call);

        assert.equal((await kv.scan({ prefix: "key" }).first())?.value, 1);
        assert.equal(await notes.count({ a: { $exists: false } }), 2);
      });
    },
  },
  {
    name: "an unknown member of options is refused, with the name that was meant",
    async run(database) {
      await inBoth(database, async (notes, kv) => {
        await kv.put("key", 1);
        const loose = (options: Loose): never => options as never;
        const walk = (range: Loose): Promise<unknown> => keysOf(kv.scan(range));
        await expectBadOption("ttlMs", () => kv.put("key", 2, loose({ ttl: 5 })));
        await expectBadOption("ifVersion", () => kv.delete("key", loose({ version: 1 })));
        await expectBadOption("limit", () => walk({ limitt: 1 }));
        await expectBadOption("prefix", () => walk({ prefx: "a" }));
        await expectBadOption("an object", () => kv.put("key", 2, 5000 as never));
        await expectBadOption("an object", () => keysOf(kv.scan("user:" as never)));
        await expectBadOption("filter: {owner", () => notes.find(loose({ owner: "x" })).toArray());
        await expectBadOption("filter: {owner", () => notes.find(loose({ owner: "x" })).first());
        await expectBadOption("filter: {owner", () => notes.find(loose({ owner: "x" })).count());
        await expectBadOption("limit", () => notes.find(loose({ limt: 1 })).toArray());
        await expectBadOption("consistency", () => notes.get("x", loose({ consistensy: "local" })));
        await expectBadOption("find({", () => notes.find({}, loose({ limit: 1 })).toArray());
        await expectBadOption("ifVersion", () => notes.delete("x", loose({ ifversion: 1 })));
        await expectBadOption("upsert", () =>
          notes.update("x", { owner: "x" }, loose({ upsrt: 1 })),
        );
        assert.deepEqual(await keysOf(kv.scan()), ["key"]);
        assert.equal(await notes.count(), 2);
      });
      const { kv } = database;
      const loose = (options: Loose): never => options as never;
      const body = async (): Promise<void> => {};
      await expectBadOption("maxStalenessMs", () => kv.get("key", loose({ maxStaleness: 5 })));
      await expectBadOption("consistency", () => kv.getEntry("key", loose({ consistncy: 5 })));
      await expectBadOption("readOnly", () => database.begin(loose({ readonly: true })));
      await expectBadOption("isolation", () => database.transaction(body, loose({ isolated: 1 })));
      await expectBadOption("attempts", () => database.transaction(body, loose({ attempt: 1 })));
      await expectBadOption("schema", () => database.collection("notes", loose({ shema: {} })));
      assert.equal(await database.transaction(async () => 7, { attempts: 3, deadlineMs: 9000 }), 7);
    },
  },
  {
    name: "a batch with an operation that is none, or has an unknown member, is refused whole",
    async run({ kv }) {
      await kv.put("key", 1);
      const operations: readonly (readonly [Loose, string])[] = [
        [{ type: "put", key: "key", value: 2, ttl: 5 }, "ttlMs"],
        [{ type: "delete", key: "key", ifVerson: 5 }, "ifVersion"],
        [{ type: "del", key: "key", value: 2 }, "delete"],
        [{ key: "key", value: 2 }, "delete"],
      ];
      for (const [operation, hint] of operations) {
        const batch = [{ type: "delete", key: "key" }, operation] as unknown as KeyOperation[];
        await expectBadOption(hint, () => kv.batch(batch));
      }
      assert.equal(await kv.get("key"), 1);
    },
  },
  {
    name: "a count that is given a query in place of a filter is refused",
    async run(database) {
      await inBoth(database, async (notes) => {
        await expectBadOption("count({owner", () => notes.count({ filter: { owner: "ada" } }));
        await expectBadOption("count({", () => notes.count({ filter: {}, limit: 5 }));
        assert.equal(await notes.find({ filter: { filter: { owner: "ada" } } }).count(), 0);
        assert.equal(await notes.count({ filter: { $exists: false } }), 2);
        assert.equal(await notes.count({ filter: "paper", limit: 5 }), 0);
      });
    },
  },
  {
    name: "lists may be of any kind that can be walked; what cannot is refused",
    async run(database) {
      const { kv } = database;
      const notes = database.collection<object>("notes");
      const operations = new Set<KeyOperation>([{ type: "put", key: "a", value: 1 }]);
      await kv.batch(operations as unknown as KeyOperation[]);
      assert.equal(await kv.get("a"), 1);
      assert.deepEqual(await notes.insertMany(new Set([{ _id: "n" }]) as never), ["n"]);
      await expectBadOption("an array", () => kv.batch({ type: "delete", key: "a" } as never));
      await expectBadOption("an array", () => notes.insertMany({ _id: "m" } as never));
    },
  },
  {
    name: "update refuses misspelt operators, and operators beside fields: they would replace the document",
    async run(database) {
      await database.collection<object>("notes").insert({ _id: "n", owner: "ada", size: 1 });
      await inBoth(database, async (notes) => {
        const changes: readonly object[] = [
          { _id: "n", $inc: { size: 1 } },
          { $sett: { owner: "bob" } },
          { owner: "bob", $unset: { size: "" } },
        ];
        for (const change of changes) {
          const codes = ["QUERY_UNSUPPORTED", "QUERY_UNKNOWN_OPERATOR", "QUERY_BAD_OPERAND"];
          await expectError(codes, () => notes.update("n", change as Note, { upsert: true }));
        }
        assert.deepEqual(await notes.get("n"), { _id: "n", owner: "ada", size: 1 });
      });
    },
  },
  {
    name: "a replacement whose fields are all undefined is refused, and an empty one is not",
    async run(database) {
      const notes = database.collection<object>("notes");
      await notes.insert({ _id: "n", owner: "ada", size: 1 });

      for (const empty of [{ owner: undefined }, { _id: "n", owner: undefined, size: undefined }]) {
        await expectError("QUERY_BAD_OPERAND", () => notes.update("n", empty));
        await expectError("QUERY_BAD_OPERAND", () => notes.replaceOne({}, empty));
        await expectError("QUERY_BAD_OPERAND", () => notes.findOneAndReplace({}, empty));
      }

      assert.deepEqual(await notes.get("n"), { _id: "n", owner: "ada", size: 1 });
      await notes.update("n", { owner: undefined, size: null });
      assert.deepEqual(await notes.get("n"), { _id: "n", size: null });
      await notes.update("n", {});
      assert.deepEqual(await notes.get("n"), { _id: "n" });
    },
  },
  {
    name: "a Date or a Map in place of options is refused",
    async run(database) {
      const filter = new Map([["owner", "ada"]]) as never;

      await expectError("BAD_OPTION", () => database.queue("mail").add({}, new Date(0) as never));
      await expectError("BAD_OPTION", async () =>
        database.collection("notes").find(filter).toArray(),
      );
    },
  },
  {
    name: "names that begin with $ are data in what is stored",
    async run(database) {
      const schemas = database.collection<object>("schemas");
      const schema = { $schema: "https://json-schema.org/draft/2020-12/schema", type: "object" };
      await schemas.insert({ _id: "a", ...schema });
      await schemas.insert({ _id: "b", $ref: "#/a" });
      assert.equal(await schemas.update("a", { ...schema, $id: "a" }), true);
      assert.deepEqual(await schemas.find().toArray(), [
        { _id: "a", ...schema, $id: "a" },
        { _id: "b", $ref: "#/a" },
      ]);
      await database.kv.put("key", { $set: { a: 1 } });
      assert.deepEqual(await database.kv.get("key"), { $set: { a: 1 } });
    },
  },
  {
    name: "an _id that is none is refused, whatever is asked for",
    async run(database) {
      await inBoth(database, async (notes) => {
        for (const id of [
          undefined,
          null,
          Number.NaN,
          { owner: "ada" },
          ["x"],
          "",
        ] as unknown as string[]) {
          await expectError("QUERY_BAD_ID", () => notes.get(id));
          await expectError("QUERY_BAD_ID", () => notes.getDocument(id));
          await expectError("QUERY_BAD_ID", () => notes.update(id, { owner: "x" }));
          await expectError("QUERY_BAD_ID", () => notes.delete(id));
        }
        assert.equal(await notes.count(), 2);
      });
    },
  },
  {
    name: "a wrong argument is told in the same words, with what to write",
    async run(database) {
      await database.collection<object>("notes").insert({ _id: "a", owner: "ada" });
      const tx = await database.begin();
      const objects: readonly MistakenCalls[] = [
        { kv: database.kv, notes: database.collection("notes") },
        { kv: tx, notes: tx.collection("notes") },
      ];
      for (const [expected, call] of MISTAKES) {
        for (const on of objects) {
          const code = expected.slice(0, expected.indexOf(":"));
          const { message } = await expectError(code, () => call(on));
          assert.equal(message, expected);
        }
      }
      const savepoint = tx.savepoint() as never;
      const awaited =
        "the argument of rollbackTo must be a value returned by savepoint(), but got a promise; await it first";
      await expectBadOption(awaited, () => tx.rollbackTo(savepoint));
      await expectBadOption("savepoint(), but got undefined", () =>
        tx.rollbackTo(undefined as never),
      );
      await tx.rollback();
      assert.equal(await database.collection("notes").count(), 1);
    },
  },
  {
    name: "calls of a database tell of wrong arguments, too",
    async run(database) {
      const none = undefined as never;
      const noName = await expectError("QUERY_BAD_NAME", () => database.collection(none));
      assert.match(noName.message, /: invalid collection name undefined: /);
      const body =
        "the first argument of transaction must be a function, as in transaction(async (tx) => { … })";
      await expectBadOption(`${body}, but got undefined`, () => database.transaction(none));
      await expectBadOption(`${body}, but got an object`, () => database.transaction({} as never));
      await expectBadOption("1 to 200 bytes, but got undefined", () =>
        database.commitPrepared(none),
      );
      await expectBadOption('"isolation" must be one of ', () =>
        database.begin("repeatable" as never),
      );
      const stale = { consistency: "eventual" } as never;
      await expectBadOption('"local", but got "eventual"', () => keysOf(database.kv.scan(stale)));
      assert.equal(await database.kv.get("key", null as never), undefined);
      assert.deepEqual(
        await database
          .collection("notes")
          .find({}, null as never)
          .toArray(),
        [],
      );
    },
  },
];
