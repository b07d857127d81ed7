import { calculateObjectSize } from "bson";
import type { Db, Document } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { RawClient, message } from "../raw-client.ts";
import { startGateway } from "../world.ts";
import { AFTER_ALL, CASES, DOCUMENTS, pairs } from "./instruction-cases.ts";

const world = await startGateway();
const client = await world.connect();
afterAll(() => world.close());

let databaseCount = 0;

function newDatabase(): Db {
  return client.db(`d${++databaseCount}`);
}

function nested(depth: number): Document {
  return depth === 1 ? { leaf: 1 } : { inner: nested(depth - 1) };
}

/** Sends a command in which each "~~" has become invalid UTF-8. */
async function askWithCutText(command: Document): Promise<Document> {
  const raw = await RawClient.at(world);
  const reply = await raw.ask(
    Buffer.from(message(command).toString("latin1").replaceAll("~~", "a\u00C3"), "latin1"),
  );
  raw.socket.destroy();
  return reply;
}

function positionsOf(errors: unknown): unknown[] {
  return (errors as Document[]).map(({ index, idx, code }) => [index ?? idx, code]);
}

test.each(CASES)("a command gives MongoDB's result for %s", async (_name, run, expected) => {
  const db = newDatabase();
  await db.collection("c").insertMany(DOCUMENTS);

  expect(await run(db)).toEqual(expected);
});

test("data and sorts keep refusing a repeated name or a distant date", async () => {
  const db = newDatabase();
  const c = db.collection("c");
  const twice = pairs(["a", 1], ["a", 2]);
  const lookalike = { filter: twice };

  await expect(c.insertOne(lookalike)).rejects.toThrow("occurs twice");
  await expect(c.replaceOne({}, lookalike, { upsert: true })).rejects.toThrow("occurs twice");
  await expect(c.updateOne({}, { $set: lookalike })).rejects.toThrow("occurs twice");
  await expect(c.findOne({ b: twice })).rejects.toThrow("occurs twice");
  await expect(db.command({ find: "c", sort: twice })).rejects.toThrow("occurs twice");
  await expect(
    c.updateOne({ at: AFTER_ALL }, { $set: { a: 1 } }, { upsert: true }),
  ).rejects.toThrow("100,000,000 days");
  await expect(c.insertOne({ filter: { at: { $lt: AFTER_ALL } } })).rejects.toThrow(
    "100,000,000 days",
  );
  expect(await c.countDocuments()).toBe(0);
});

test("a filter that is too deep or too long to rewrite gets an error", async () => {
  const c = newDatabase().collection("c");
  const deep = Array.from({ length: 500 }).reduce<Document>((inner) => ({ $and: [inner] }), {});
  const repeated = Array.from({ length: 60_000 }, (_, at) => ["$ne", at] as const);

  await expect(c.findOne({ at: { $lt: AFTER_ALL }, ...deep })).rejects.toThrow("days");
  await expect(c.findOne({ a: pairs(...repeated) })).rejects.toThrow("occurs twice");
  await expect(c.findOne({ a: { $not: pairs(...repeated.slice(55_000)) } })).rejects.toThrow(
    "occurs twice",
  );
});

test.each([
  {
    ordered: false,
    length: 0,
    stored: [0, 3],
    errors: [
      [1, 22],
      [2, 11_000],
      [4, 22],
    ],
  },
  {
    ordered: false,
    length: 100_000,
    stored: [0, 3],
    errors: [
      [1, 22],
      [2, 11_000],
      [4, 22],
    ],
  },
  { ordered: true, length: 0, stored: [0], errors: [[1, 22]] },
])(
  "invalid UTF-8 fails only its document (ordered: $ordered, $length more bytes)",
  async ({ ordered, length, stored, errors }) => {
    const [one, other] = [newDatabase(), newDatabase()];
    const text = `~~${"x".repeat(length)}`;
    const documents = [{ _id: 0 }, { _id: 1, text }, { _id: 0 }, { _id: 3 }, { _id: 4, text }];
    const ops = documents.map((document) => ({ insert: 0, document }));
    const nsInfo = [{ ns: `${other.databaseName}.c` }];

    const reply = await askWithCutText({ insert: "c", documents, ordered, $db: one.databaseName });
    const bulk = await askWithCutText({ bulkWrite: 1, ops, nsInfo, ordered, errorsOnly: true });

    expect([reply["n"], bulk["nInserted"]]).toEqual([stored.length, stored.length]);
    expect(positionsOf(reply["writeErrors"])).toEqual(errors);
    expect(positionsOf(bulk["cursor"].firstBatch)).toEqual(errors);
    expect(reply["writeErrors"][0].errmsg).toContain('"documents.1.text" is not valid UTF-8');
    for (const db of [one, other]) expect(await db.collection("c").distinct("_id")).toEqual(stored);
  },
);

test("a batch with hundreds of rewritten and refused statements reports each at its position", async () => {
  const db = newDatabase();
  const q = pairs(["a", { $gt: 1 }], ["a", { $lt: 3 }]);
  const updates = Array.from({ length: 400 }, (_, at) => ({
    q,
    u: { $inc: { n: 1 }, $set: { text: at % 2 === 0 ? "ok" : "~~" } },
  }));
  await db.collection("c").insertMany(DOCUMENTS);

  const reply = await askWithCutText({
    update: "c",
    updates,
    ordered: false,
    $db: db.databaseName,
  });

  const odd = Array.from({ length: 200 }, (_, at) => [2 * at + 1, 22]);
  expect([reply["nModified"], positionsOf(reply["writeErrors"])]).toEqual([200, odd]);
});

test("upserts keep their positions after a refused statement", async () => {
  const updates = ["~~", "b"].map((text, _id) => ({ q: { _id }, u: { text }, upsert: true }));
  const $db = newDatabase().databaseName;

  const reply = await askWithCutText({ update: "c", updates, ordered: false, $db });

  expect(reply).toMatchObject({ upserted: [{ index: 1, _id: 1 }], writeErrors: [{ index: 0 }] });
});

test("a refused document aborts its transaction", async () => {
  const c = newDatabase().collection("c");
  await using session = client.startSession();
  session.startTransaction();

  const inserting = c.insertMany([{}, { at: AFTER_ALL }], { session, ordered: false });

  await expect(inserting).rejects.toThrow("100,000,000 days");
  await expect(session.commitTransaction()).rejects.toMatchObject({
    codeName: "NoSuchTransaction",
  });
  expect(await c.countDocuments()).toBe(0);
});

test("an update accepts the largest and the deepest document that an insert does, and no more", async () => {
  const c = newDatabase().collection<{ _id: number; text?: string }>("c");
  const room = (16 << 20) - calculateObjectSize({ _id: 1, text: "" });
  await c.insertMany([{ _id: 1 }, { _id: 2, ...nested(100) }]);

  await c.replaceOne({ _id: 1 }, { text: "x".repeat(room) });
  await c.replaceOne({ _id: 2 }, nested(100));
  await c.updateOne({ _id: 2 }, { $set: nested(100) });

  await expect(c.replaceOne({ _id: 1 }, { text: "x".repeat(room + 100) })).rejects.toMatchObject({
    code: 10_334,
  });
  await expect(c.replaceOne({ _id: 2 }, nested(101))).rejects.toThrow(/deep|nest/u);
  const tooDeep = { name: "insertOne", namespace: c.namespace, document: nested(101) } as const;
  await expect(client.bulkWrite([tooDeep])).rejects.toThrow();
  expect(await c.countDocuments()).toBe(2);
  expect((await c.findOne({ _id: 1 }))!.text).toHaveLength(room);
});

test("validate ignores options that it does not know, such as PyMongo's scandata", async () => {
  const db = newDatabase();
  await db.collection("c").insertOne({});

  expect(await db.command({ validate: "c", scandata: false })).toMatchObject({ valid: true });
});
