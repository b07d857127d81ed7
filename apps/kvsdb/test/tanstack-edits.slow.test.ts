/** Edits through TanStack DB, compared with the same edits of the exact stored values. */
import {
  Binary,
  Decimal128,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
  encodeDocument,
  toHex,
} from "@kvs/codec/internal";
import { createCollection } from "@tanstack/db";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { open } from "../src/index.ts";
import { kvsCollectionOptions } from "../src/tanstack.ts";
import { behind } from "./behind.ts";

// oxlint-disable-next-line typescript/no-explicit-any -- The edits walk through values of any shape.
type Any = any;

/** One for each stored type. Each gets another number, so that no two values of a document look alike. */
const VALUES: readonly ((n: number) => unknown)[] = [
  (n) => n,
  (n) => n + 0.5,
  (n) => new Long(n),
  (n) => new Double(n),
  (n) => 2n ** 60n + BigInt(n),
  (n) => `$text ${n}`,
  (n) => n % 2 === 0,
  () => null,
  (n) => new Date(n),
  (n) => Uint8Array.of(n),
  (n) => new Binary(Uint8Array.of(n), 128),
  (n) => new UUID(new Uint8Array(16).fill(n)),
  (n) => new ObjectId(new Uint8Array(12).fill(n)),
  (n) => Decimal128.fromString(`${n}.10`),
  (n) => new Timestamp(n, 1),
  (n) => new RegularExpression(`a${n}`, "i"),
  (n) => new RegularExpression(`a/${n}`, "m"),
  (n) => new RegularExpression(`a ${n}`, "x"),
  () => new MinKey(),
  () => new MaxKey(),
];
const NAMES = ["a", "b", "a.b", "$c", "constructor", ""];

const { shape } = fc.letrec((tie) => ({
  shape: fc.oneof(
    { maxDepth: 3 },
    fc.nat(VALUES.length - 1),
    fc.array(tie("shape"), { maxLength: 4 }),
    fc.dictionary(fc.constantFrom(...NAMES), tie("shape"), { maxKeys: 3 }),
  ),
}));

/** Each object has a key, as the elements of real lists have. */
function valueOf(of: unknown, counter: { n: number }): unknown {
  if (typeof of === "number") return VALUES[of]!(counter.n++);
  if (Array.isArray(of)) return [`key ${counter.n++}`, ...of.map((each) => valueOf(each, counter))];
  const fields = Object.entries(of as object).map(([name, each]) => [name, valueOf(each, counter)]);
  return { key: `key ${counter.n++}`, ...Object.fromEntries(fields) };
}

const ARRAY_EDITS: readonly ((array: Any[], value: unknown) => unknown)[] = [
  (array, value) => array.push(value),
  (array, value) => array.unshift(value),
  (array) => array.length > 1 && array.splice(1, 1),
  // oxlint-disable-next-line unicorn/no-array-reverse -- An edit changes its draft.
  (array) => array.reverse(),
  (array, value) => (array[array.length - 1] = value),
];
const OBJECT_EDITS: readonly ((object: Any, name: string, value: unknown) => unknown)[] = [
  (object, name, value) => (object[name] = value),
  (object, name) => delete object[name],
];

/** The paths of all arrays and plain objects. */
function containersOf(value: Any, path: string[] = []): string[][] {
  if (
    !Array.isArray(value) &&
    (value === null || Object.getPrototypeOf(value) !== Object.prototype)
  )
    return [];
  return [
    path,
    ...Object.keys(value).flatMap((name) => containersOf(value[name], [...path, name])),
  ];
}

async function rowsOf(db: object) {
  const rows = createCollection(kvsCollectionOptions<Any>(db as never, "rows"));
  onTestFinished(() => rows.cleanup());
  await rows.preload();
  return rows;
}

async function openWithRows() {
  const db = await open(":memory:");
  onTestFinished(() => db.close());
  return { db, stored: db.collection("rows") as Any, rows: await rowsOf(db) };
}

/** Reads a document with the types of its numbers and the text of its patterns, which plain values do not show. */
function exactly(path: unknown, model: Any): unknown {
  const field = (name: string): unknown => ({
    $getField: { field: { $literal: name }, input: path },
  });
  if (Array.isArray(model))
    return model.map((each, at) => exactly({ $arrayElemAt: [path, at] }, each));
  if (containersOf(model).length > 0)
    return Object.keys(model).map((name) => exactly(field(name), model[name]));
  const expected = { $literal: model };
  return { $and: [{ $eq: [path, expected] }, { $eq: [{ $type: path }, { $type: expected }] }] };
}

test("generated edits, also of pending rows, keep every other stored value and its type", async () => {
  const { stored, rows } = await openWithRows();
  const edit = fc.record({
    where: fc.nat(),
    kind: fc.nat(),
    name: fc.constantFrom(...NAMES),
    value: fc.nat(VALUES.length - 1),
    waits: fc.boolean(),
  });
  let count = 0;

  await fc.assert(
    fc.property(
      shape,
      shape,
      fc.array(edit, { minLength: 1, maxLength: 4 }),
      async (first, second, edits) => {
        const counter = { n: 1 };
        const _id = count++;
        const model: Any = { _id, a: valueOf(first, counter), "a.b": valueOf(second, counter) };
        await stored.insert(model);
        await rows.utils.caughtUp();
        const persisted = [];
        for (const { where, kind, name, value, waits } of edits) {
          const paths = containersOf(model);
          const path = paths[where % paths.length]!;
          if (path.length === 0 && name === "$c") continue; // such names belong to TanStack DB
          const added = VALUES[value]!(counter.n++);
          const apply = (root: Any): void => {
            const target = path.reduce((parent, each) => parent[each], root);
            if (Array.isArray(target)) ARRAY_EDITS[kind % ARRAY_EDITS.length]!(target, added);
            else OBJECT_EDITS[kind % OBJECT_EDITS.length]!(target, name, added);
          };
          apply(model);
          persisted.push(rows.update(_id, apply).isPersisted.promise);
          if (waits) await persisted.at(-1);
        }
        await Promise.all(persisted);

        const same = await stored
          .aggregate([
            { $match: { _id } },
            { $project: { _id: 0, same: exactly("$$ROOT", model) } },
          ])
          .toArray();
        expect(JSON.stringify(same)).not.toContain("false");
        await stored.replaceOne({ _id: "model" }, { ...model, _id: "model" }, { upsert: true });
        const [actual, expected] = await Promise.all([stored.get(_id), stored.get("model")]);
        expect(toHex(encodeDocument({ ...actual, _id: "model" }))).toBe(
          toHex(encodeDocument(expected)),
        );
        await stored.deleteMany({});
      },
    ),
    { numRuns: repeats(40) },
  );
});

test("a value that moves to another field, or belongs to a pending insert, keeps its class", async () => {
  const { stored, rows } = await openWithRows();
  const product = new ObjectId("a".repeat(24));

  rows.insert({ _id: 1, lines: [{ product, quantity: 1 }] });
  await rows.update(1, (row: Any) => void (row.last = row.lines.pop())).isPersisted.promise;

  expect(await stored.get(1)).toStrictEqual({ _id: 1, lines: [], last: { product, quantity: 1 } });
  const inside = rows.update(1, (row: Any) => void (row.last.product.hex = "b".repeat(24)));
  await expect(inside.isPersisted.promise).rejects.toThrow(
    "an instance of ObjectId cannot be modified in place",
  );
});

test("an edit keeps another writer's field of an object, and does not mix two versions of an array", async () => {
  const { stored, rows } = await openWithRows();
  await stored.insert({
    _id: 1,
    address: { city: "A", zip: 1 },
    tags: [
      { n: 1, x: 5 },
      { n: 2, x: 6 },
    ],
    gone: { a: 1 },
  });
  await rows.utils.caughtUp();

  const other = stored.updateOne(
    { _id: 1 },
    { $set: { "address.zip": 2, tags: [7], gone: "text" } },
  );
  const edit = rows.update(1, (row: Any) => {
    row.address.city = "B";
    row.tags[0].n = 3;
    row.gone.b = 2;
  });
  await Promise.all([other, edit.isPersisted.promise]);

  expect(await stored.get(1)).toEqual({
    _id: 1,
    address: { city: "B", zip: 2 },
    tags: [
      { n: 3, x: 5 },
      { n: 2, x: 6 },
    ],
    gone: { b: 2 },
  });
});

test("pending mutations share a request in order, and a refused one fails alone", async () => {
  const { db, stored } = await openWithRows();
  await stored.insert({ _id: 1, x: 0 });
  await stored.setSchema({ properties: { x: { minimum: 0 } } });
  let writes = 0;
  const page = behind(db, async ({ queries }) => void (queries === undefined && writes++));
  const begin = page.transaction.bind(page);
  page.transaction = (body: never) => (writes++, begin(body));
  const rows = await rowsOf(page);
  const move = (x: number) => rows.update(1, (row: Any) => void (row.x = x)).isPersisted.promise;

  await Promise.all(Array.from({ length: 60 }, (_, at) => move(at + 1)));
  expect([writes, await stored.get(1)]).toEqual([2, { _id: 1, x: 60 }]);

  const outcomes = await Promise.allSettled([1, 2, -1, 3, 4].map(move));
  expect(outcomes.map(({ status }) => status === "fulfilled")).toEqual([
    true,
    true,
    false,
    true,
    true,
  ]);
  expect(await stored.get(1)).toEqual({ _id: 1, x: 4 });
});

test("a user under rules edits and sorts a long array of longs", async () => {
  const { db, stored } = await openWithRows();
  const counts = Array.from({ length: 20_000 }, (_, at) => new Long(at));
  await stored.insert({ _id: 1, owner: "ada", counts });
  await stored.setRules({ read: {}, write: { owner: "$$user.sub" }, fixed: ["owner"] });
  const rows = await rowsOf(db.as({ sub: "ada" }));

  await rows.update(1, (row: Any) => void (row.counts[5] = -1)).isPersisted.promise;
  const old = (rows.get(1) as Any).counts;
  const reversed = [...old.slice(0, 5000).toReversed(), ...old.slice(5001)];
  await rows.update(1, (row: Any) => void (row.counts = reversed)).isPersisted.promise;

  const longs = { $filter: { input: "$counts", cond: { $eq: [{ $type: "$$this" }, "long"] } } };
  const summary = { _id: 0, first: { $first: "$counts" }, longs: { $size: longs } };
  expect(await stored.aggregate([{ $project: summary }]).toArray()).toEqual([
    { first: 4999, longs: 19_998 },
  ]);
});

test("an edit 30 levels deep keeps a long beside it", async () => {
  const { stored, rows } = await openWithRows();
  const nested = (depth: number): unknown =>
    depth === 0 ? { long: new Long(1) } : [nested(depth - 1)];
  await stored.insert({ _id: 1, tree: nested(30) });
  await rows.utils.caughtUp();

  await rows.update(1, (row: Any) => {
    let node = row.tree;
    while (Array.isArray(node)) node = node[0];
    node.added = true;
  }).isPersisted.promise;

  const leaf = `tree${".0".repeat(30)}`;
  expect(await stored.count({ [`${leaf}.long`]: { $type: "long" }, [`${leaf}.added`]: true })).toBe(
    1,
  );
});
