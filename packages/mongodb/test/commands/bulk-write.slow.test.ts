import { type AnyClientBulkWriteModel, type Document, Long, UUID } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { RawClient, startWithAccounts } from "../raw-client.ts";
import { startGateway } from "../world.ts";

interface Row {
  _id: number;
  n?: number;
}

const world = await startGateway();
const client = await world.connect();
const raw = await RawClient.at(world);
afterAll(() => world.close());

const all = (database: string, name: string): Promise<Document[]> =>
  client.db(database).collection(name).find().toArray();
const insertOne = (namespace: string, _id: number): AnyClientBulkWriteModel<Row> => ({
  name: "insertOne",
  namespace,
  document: { _id },
});
const ONE = { bulkWrite: 1, nsInfo: [{ ns: "shop.never" }], ops: [{ insert: 0, document: {} }] };

test.each([true, false])("a list writes several databases; verbose: %s", async (verboseResults) => {
  const [namespace, update] = [`a.${verboseResults}`, { $set: { n: 1 } }];

  const result = await client.bulkWrite<Record<string, Row>>(
    [
      ...[1, 2, 3].map((id) => insertOne(namespace, id)),
      { name: "updateOne", namespace, filter: { _id: 1 }, update },
      { name: "deleteOne", namespace, filter: { _id: 3 } },
      { name: "updateMany", namespace, filter: {}, update },
      {
        name: "replaceOne",
        namespace: `b.${verboseResults}`,
        filter: { _id: 7 },
        replacement: {},
        upsert: true,
      },
    ],
    { verboseResults },
  );

  expect(result).toMatchObject({
    insertedCount: 3,
    matchedCount: 3,
    modifiedCount: 2,
    deletedCount: 1,
    upsertedCount: 1,
  });
  expect(await all("a", `${verboseResults}`)).toEqual([1, 2].map((_id) => ({ _id, n: 1 })));
  expect(await all("b", `${verboseResults}`)).toEqual([{ _id: 7 }]);
  expect([...(result.updateResults ?? [])]).toMatchObject(
    [
      [3, { matchedCount: 1 }],
      [5, { matchedCount: 2, modifiedCount: 1 }],
      [6, { upsertedId: 7 }],
    ].filter(() => verboseResults),
  );
});

test.each([
  [true, [0, 1], [2]],
  [false, [0, 1, 3, 4], [2]],
])("with ordered: %s an error leaves the inserts %j", async (ordered, done, failed) => {
  const models = [
    insertOne(`d.${ordered}`, 1),
    ...[1, 1, 2].map((id) => insertOne(`c.${ordered}`, id)),
    insertOne(`d.${ordered}`, 2),
  ];

  const error = await client
    .bulkWrite<Record<string, Row>>(models, { ordered, verboseResults: true })
    .catch((thrown: Document) => thrown);

  const { partialResult, writeErrors } = error as Document;
  expect([[...partialResult.insertResults.keys()], [...writeErrors.keys()]]).toEqual([
    done,
    failed,
  ]);
  expect(writeErrors.get(2).message).toContain(
    `E11000 duplicate key error collection: c.${ordered}`,
  );
  expect(await all("d", `${ordered}`)).toHaveLength(ordered ? 1 : 2);
});

test("a copy of a retryable list changes nothing, and its results come in batches", async () => {
  const add = { filter: { _id: 1 }, updateMods: { $inc: { n: 1 } }, upsert: true };
  const ops = [0, 1, 0].map((update) => Object.assign({ update }, add));
  const nsInfo = [{ ns: "e.x" }, { ns: "f.x" }];
  const command = { bulkWrite: 1, ops, nsInfo, lsid: { id: new UUID() }, txnNumber: Long.ONE };

  const first = await raw.ask(command);
  const { cursor } = await raw.ask({ ...command, cursor: { batchSize: 1 } });
  const rest = await raw.ask({ getMore: cursor.id, collection: "$cmd.bulkWrite" });

  expect([...cursor.firstBatch, ...rest["cursor"].nextBatch]).toEqual(first["cursor"].firstBatch);
  expect([await all("e", "x"), await all("f", "x")]).toEqual([
    [{ _id: 1, n: 2 }],
    [{ _id: 1, n: 1 }],
  ]);
});

test("in a transaction a list is undone by an abort, and by its own error", async () => {
  const session = client.startSession();
  const write = (...ids: number[]): Promise<unknown> =>
    client.bulkWrite<Record<string, Row>>(
      ids.map((id) => insertOne("g.x", id)),
      { session },
    );

  await session.withTransaction(() => write(1));
  await session.withTransaction(() => write(2).then(() => session.abortTransaction()));
  session.startTransaction();
  await write(3, 1).catch(() => undefined);

  await expect(session.commitTransaction()).rejects.toMatchObject({
    codeName: "NoSuchTransaction",
  });
  expect(await all("g", "x")).toEqual([{ _id: 1 }]);
});

test.each<[string, Document]>([
  ["Unauthorized", { $db: "shop" }],
  ["BadValue", { ops: [...ONE.ops, { insert: 1, document: {} }] }],
  ["FailedToParse", { ops: [...ONE.ops, { find: 0 }] }],
  ["InvalidNamespace", { nsInfo: [...ONE.nsInfo, { ns: "shop" }] }],
  ["ExceededMemoryLimit", { ops: Array(300).fill(ONE.ops[0]), let: { a: "a".repeat(250_000) } }],
])("a list that is %s writes nothing", async (codeName, members) => {
  expect(await raw.ask({ ...ONE, ...members })).toMatchObject({ codeName });
  expect(await all("shop", "never")).toEqual([]);
});

test("each statement needs the right to its database, and a refusal tells of earlier commits", async () => {
  await using guarded = await startWithAccounts();
  await guarded.addUser("ada", ["write@shop"]);
  const ada = await RawClient.at(guarded, "ada");
  const ops = [0, 1].map((insert) => ({ insert, document: {} }));

  const reply = await ada.ask({ ...ONE, ops, nsInfo: [{ ns: "shop.x" }, { ns: "bank.x" }] });

  expect(reply).toMatchObject({ code: 13, errmsg: expect.stringContaining("has taken effect") });
});
