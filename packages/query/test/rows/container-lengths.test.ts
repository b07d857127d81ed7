import {
  ByteSlabs,
  ByteWriter,
  type DocumentObject,
  ObjectId,
  encodeDocument,
  encodeUtf8,
} from "@kvs/codec/internal";
import { TurnBudget } from "@kvs/env/internal";
import { hostedExecutor } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { checkLengths } from "../../src/engine/inspect/check-lengths.ts";
import { memberAt } from "../../src/language/stored/encoded-values.ts";
import { PathReader } from "../../src/language/stored/path-reader.ts";
import { Insertion, documentRow, nextRow } from "../../src/rows/document-input.ts";
import {
  decodeDocumentRow,
  documentStart,
  hasLengths,
  hasTrueLengths,
  lengthsStart,
  rowRange,
  sequenceOf,
  withSequence,
} from "../../src/rows/rows.ts";
import { open } from "../../wiring/index.ts";
import { collect, newStorage } from "../fixture.ts";
import { type Opened, withThings } from "../indexes/fixture.ts";
import { PLAIN_ROWS } from "./fixture.ts";

const TARGET = { memory: new ByteSlabs(), rows: { mayRecordLengths: true } };
const WIDE = Object.fromEntries(
  Array.from({ length: 40 }, (_, n) => [`m${n}`, [n, ["x".repeat(2 * n)], { n }][n % 3]!]),
);
const ROW = documentRow(300, "a", encodeDocument(WIDE), TARGET);
const LIST = ["x".repeat(30)];
const ORDER = { tags: [], lines: LIST, address: { city: "y".repeat(30) }, paid: 1 };

function recordedCount(row: Uint8Array): number {
  return (documentStart(row) - lengthsStart(row, 0)) / 2;
}

/** The rows of one document, from each writer of rows. */
function rowsOf(_id: DocumentObject[string], rest: DocumentObject): Uint8Array[] {
  const insertion = new Insertion(new ByteWriter(), { ...TARGET.rows } as never, undefined);
  insertion.add({ _id, ...rest });
  insertion.addEncoded(encodeDocument({ _id, ...rest }));
  const [first, ...others] = Object.entries(rest);
  insertion.addEncoded(encodeDocument(Object.fromEntries([first!, ["_id", _id], ...others])));
  const replaced = documentRow(1, _id!, encodeDocument(rest), TARGET);
  const old = { ...decodeDocumentRow(replaced), version: 0 };
  const updated = nextRow(old, encodeDocument({ _id, ...rest }), TARGET);
  return [...insertion.rows(TARGET.memory), replaced, updated];
}

test.each([
  ["a string _id", "a", ORDER, 3],
  ["an ObjectId", new ObjectId(new Uint8Array(12)), ORDER, 3],
  ["an object as _id", { part: 1 }, ORDER, 4],
  ["more containers than a row records", 1, WIDE, 15],
  ["a container of 24 bytes", "a", { a: ["x".repeat(22)], b: [], c: 1 }, 1],
  ["a container of 23 bytes", "a", { a: ["x".repeat(21)], c: 1 }, 0],
  ["only a last container", "a", { a: 1, b: LIST }, 0],
  ["almost 4 KiB", "a", { a: ["x".repeat(4000)], b: 1 }, 1],
  ["more than 4 KiB", "a", { a: ["x".repeat(4100)], b: 1 }, 0],
])(
  "inserts, replacements and updates write one row for a document with %s",
  (_, id, rest, count) => {
    const plain = documentRow(1, id, encodeDocument(rest), PLAIN_ROWS);

    const rows = rowsOf(id, rest);

    expect(rows).toEqual(rows.map(() => rows[0]));
    expect(recordedCount(rows[0]!)).toBe(count);
    expect(hasTrueLengths(rows[0]!)).toBe(true);
    expect(decodeDocumentRow(rows[0]!)).toEqual(decodeDocumentRow(plain));
  },
);

test.each(["a", 1])(
  "the length of a container that was followed only by the _id %s is true",
  (_id) => {
    const insertion = new Insertion(new ByteWriter(), { ...TARGET.rows } as never, undefined);

    insertion.addEncoded(encodeDocument({ lines: LIST, _id }));

    expect(insertion.rows(TARGET.memory).map((row) => hasTrueLengths(row))).toEqual([true]);
  },
);

test("a walk with a row's lengths finds each member at the same offset as one without", () => {
  const row = withSequence(ROW, 999);
  const start = documentStart(row);

  expect([sequenceOf(row), decodeDocumentRow(row).version]).toEqual([999, 300]);
  for (const name of [...Object.keys(WIDE), "absent"].map((each) => encodeUtf8(each)))
    expect(memberAt(row, start, name, lengthsStart(row, 0))).toBe(memberAt(row, start, name));
});

test("a PathReader jumps over the containers that it does not read, also behind one that it reads", () => {
  const fields = { a: LIST, b: { list: LIST, last: 1 }, c: LIST, d: 2 };
  const row = documentRow(1, "a", encodeDocument(fields), TARGET);
  const start = documentStart(row);
  // A walk through `c` would now fail.
  row.fill(0xc1, memberAt(row, start, encodeUtf8("c")) + 1, row.length - 3);
  const reader = new PathReader([["b", "last"], ["d"]]);

  const found = reader.readInPlace(row, start, row.length, lengthsStart(row, 0));

  expect(found).toEqual({ b: { last: 1 }, d: 2 });
});

test("a flipped bit in a row's lengths, or a row that is cut short, gives QUERY_DAMAGED_ROW", () => {
  for (let bit = 8 * (lengthsStart(ROW, 0) - 2); bit < 8 * documentStart(ROW); bit++) {
    const damaged = ROW.with(bit >>> 3, ROW[bit >>> 3]! ^ (1 << (bit & 7)));
    expect(() => decodeDocumentRow(damaged)).toThrow(/QUERY_DAMAGED_ROW/);
  }
  const row = documentRow(1, "a", encodeDocument(ORDER), TARGET);
  for (let length = 0; length < row.length; length++)
    expect(() => decodeDocumentRow(row.subarray(0, length))).toThrow(/QUERY_DAMAGED_ROW/);
});

async function problemsOf({ store, environment }: Opened): Promise<string[]> {
  const snapshot = store.snapshot();
  try {
    return await checkLengths({ store, snapshot, turns: TurnBudget.of(environment.clock) });
  } finally {
    snapshot.close();
  }
}

async function storedRows({ store, database }: Opened) {
  const [things] = await database.collections();
  return collect(store.scan(rowRange(things!.id, undefined, undefined)));
}

test("queries fail with QUERY_DAMAGED_ROW on a damaged length, and the checks report its row", () =>
  withThings(newStorage(), async (opened) => {
    const { things, store } = opened;
    await things.insertMany(["a", "b", "c"].map((_id) => ({ _id, ...ORDER })));
    const { key, value } = (await storedRows(opened))[1]!;
    const damaged = value.with(lengthsStart(value, 0) + 3, 0x40);
    await store.batch([{ type: "put", key, value: damaged }]);

    for (const call of [
      () => things.count({ paid: 2 }),
      () => things.find({ filter: { paid: 1 } }).toArray(),
      () => things.aggregate([{ $group: { _id: "$paid" } }]).toArray(),
      () => things.get("b"),
      () => things.updateOne({ _id: "b" }, { $inc: { paid: 1 } }),
    ])
      await expect(call()).rejects.toMatchObject({ code: "QUERY_DAMAGED_ROW" });
    expect(await problemsOf(opened)).toEqual([expect.stringContaining('document "b"')]);
  }));

test("validate and checkLengths find the lengths of another document, whose checksum is right", () =>
  withThings(newStorage(), async (opened) => {
    const { things, store, database } = opened;
    await things.insert({ _id: "a", ...ORDER });
    const { key, value } = (await storedRows(opened))[0]!;
    const swapped = encodeDocument({ lines: LIST, tags: [], address: ORDER.address, paid: 1 });
    const stale = Uint8Array.of(...value.subarray(0, documentStart(value)), ...swapped);
    expect(await problemsOf(opened)).toEqual([]);

    await store.batch([{ type: "put", key, value: stale }]);

    expect(decodeDocumentRow(stale).version).toBe(1);
    expect(await problemsOf(opened)).toHaveLength(1);
    expect(
      await hostedExecutor(database).execute({ type: "validate", collection: "things" }, {}),
    ).toMatchObject({ damagedCount: 1 });
  }));

test.each([false, true])(
  "every kind of write leaves true lengths and versions, with insertionOrder %s",
  (insertionOrder) =>
    withThings(newStorage(), async (opened) => {
      const { things, database } = opened;
      await database.createCollection("things", { insertionOrder });
      await things.createIndex("paid");
      await things.insertMany(["a", "b", "c", "d", 5].map((_id) => ({ _id, ...ORDER })));

      await things.updateOne({ _id: "a" }, { $set: { lines: 0 }, $inc: { paid: 1 } });
      await things.updateMany({ paid: 1 }, { $push: { tags: "new" } });
      await things.updateOne({ _id: 5 }, { $set: { note: "longer" }, $inc: { visits: 1 } });
      await things.update("b", { first: LIST, ...ORDER, paid: 3 });
      await things.delete("c");
      await things.insert({ _id: "c", ...ORDER, paid: 4 });
      await database.transaction((tx) =>
        tx.collection("things").updateOne({ _id: "d" }, [{ $set: { tags: LIST, paid: 5 } }]),
      );
      await things.updateOne({ _id: "e" }, { $set: { ...ORDER, paid: 6 } }, { upsert: true });

      expect((await storedRows(opened)).filter(({ value }) => !hasLengths(value))).toEqual([]);
      expect(await problemsOf(opened)).toEqual([]);
      expect(await things.getDocument("c")).toMatchObject({ _version: 3, data: { paid: 4 } });
      for (const [at, _id] of [5, "a", "b", "c", "d", "e"].entries())
        for (const hint of ["_id_", "paid_1"])
          expect(await things.find({ filter: { paid: at + 1 }, hint }).toArray()).toMatchObject([
            { _id },
          ]);
    }),
);

test("change feeds, the past, rules and joins read rows with lengths", async () => {
  await using db = await open(":memory:", { history: "1h" });
  const orders = db.collection<Record<string, unknown>>("orders");
  const [first, second] = [1, 2].map((paid) => ({ _id: "a", ...ORDER, paid }));
  await orders.insertMany([first!, { _id: "hidden", ...ORDER, paid: 9 }]);
  await orders.setRules({ read: { paid: { $lt: 9 } } });
  const { version } = await db.kv.put("now", 1);
  const feed = orders.watch({ paid: { $gte: 1 } });
  await feed.token();

  await orders.updateOne({ _id: "a" }, { $inc: { paid: 1 } });

  for await (const { changes } of feed) {
    expect(changes).toMatchObject([{ type: "update", previous: first, value: second }]);
    break;
  }
  const past = db.at(version).collection("orders");
  expect(await past.find({ filter: { paid: 1 } }).toArray()).toEqual([first]);
  const $lookup = { from: "orders", localField: "lines", foreignField: "lines", as: "same" };
  const ruled = db.as({ sub: "ada" }).collection("orders");
  expect(await ruled.aggregate([{ $lookup }]).toArray()).toEqual([{ ...second, same: [second] }]);
});
