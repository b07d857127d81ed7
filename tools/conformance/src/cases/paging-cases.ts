import assert from "node:assert/strict";
import type { Collection, Database, FindQuery } from "@kvs/protocol";
import type { ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

interface Item {
  readonly _id: number;
  readonly n: number;
  readonly a?: unknown;
}

/** In ascending order. `undefined` leaves the field out. */
const VALUES = [[], null, undefined, null, 1, 1, [2], "a", "a", { x: 1 }, true, new Date(0)];
const ALL = [...VALUES.keys()];
const BY_A = { sort: { a: 1 }, limit: 2 } as const;

async function itemsIn(database: Database): Promise<Collection<Item>> {
  const items = database.collection<Item>("items");
  await items.insertMany(VALUES.map((a, n) => ({ _id: n, n, a })));
  return items;
}

/** The `n` of the documents of all pages. */
async function walk(
  items: Pick<Collection<Item>, "find">,
  query: FindQuery,
  between?: (last: number) => Promise<unknown>,
): Promise<number[]> {
  const found: number[] = [];
  for (let { after } = query; found.length < 2000; await between?.(found.at(-1)!)) {
    const { documents, next } = await items.find({ ...query, after }).page();
    found.push(...documents.map(({ n }) => n));
    if (next === undefined) break;
    after = next;
  }
  return found;
}

export const PAGING_CASES: readonly ConformanceCase[] = [
  {
    name: "pages lead through values of all types, also where a projection hides them",
    async run(database) {
      const items = await itemsIn(database);
      const query = { ...BY_A, projection: { _id: 0, n: 1 } };

      assert.deepEqual(await walk(items, query), ALL);
      assert.deepEqual(await walk(items, { ...query, sort: { a: -1 } }), ALL.toReversed());
      assert.deepEqual(await walk(items, { filter: { _id: 3 } }), [3]);
      const texts = { filter: { a: /^a/ }, collation: { locale: "en" }, limit: 1 };
      assert.deepEqual(await walk(items, texts), [7, 8]);
      assert.deepEqual((await items.find(query).page()).documents, [{ n: 0 }, { n: 1 }]);
    },
  },
  {
    name: "a page has its limit or 100 documents, and a token only if more follow",
    async run(database) {
      const items = database.collection<Item>("items");
      assert.deepEqual(await items.find().page(), { documents: [], next: undefined });
      await items.insertMany(Array.from({ length: 600 }, (_, n) => ({ _id: n, n })));

      const { documents, next: after } = await items.find().page();
      const rest = await items.find({ after, limit: 500 }).page();

      assert.deepEqual([documents.length, rest.documents.length, rest.next], [100, 500, undefined]);
      assert.deepEqual(await items.find({ after }).toArray(), rest.documents);
      assert.equal(await items.find({ after }).count(), 500);
    },
  },
  {
    name: "a token outlasts its document, inserts before it, and changes of indexes",
    async run(database) {
      const items = await itemsIn(database);

      const found = await walk(items, { sort: { absent: 1 }, limit: 3 }, async (last) => {
        await items.deleteOne({ _id: last });
        await items.insert({ _id: -last, n: -last });
        if (last === 2) await items.createIndex({ absent: -1 }, { name: "ties" });
        if (last === 8) await items.dropIndex("ties");
      });

      assert.deepEqual(found, ALL);
    },
  },
  {
    name: "the pages of a transaction have its own writes, also in insertion order",
    async run(database) {
      await database.createCollection("items", { insertionOrder: true });
      await itemsIn(database);

      await database.transaction(async (tx) => {
        const items = tx.collection<Item>("items");
        await items.deleteOne({ _id: 0 });
        await items.insertMany([-1, -2].map((n) => ({ _id: n, n })));

        assert.deepEqual(await walk(items, { limit: 4 }), [...ALL.slice(1), -1, -2]);
        assert.deepEqual(await walk(items, BY_A), [-2, -1, ...ALL.slice(1)]);
      });
    },
  },
  {
    name: "a token does not show a sort value that the projection hides",
    async run(database) {
      const people = database.collection("people");
      await people.insertMany(["ada", "bob"].map((name) => ({ name, email: `${name}@private` })));
      const query = { sort: { email: 1 }, projection: { name: 1, _id: 0 }, limit: 1 } as const;

      const after = (await people.find(query).page()).next!;

      assert.ok(!atob(after.replaceAll("-", "+").replaceAll("_", "/")).includes("@private"));
      assert.deepEqual((await people.find({ ...query, after }).page()).documents, [
        { name: "bob" },
      ]);
    },
  },
  {
    name: "after: null, which searchParams.get returns for a missing token, is the first page",
    async run(database) {
      const items = await itemsIn(database);
      const first = await items.find(BY_A).page();

      assert.deepEqual(await items.find({ ...BY_A, after: null }).page(), first);
      assert.deepEqual(await items.find({ ...BY_A, after: null }).toArray(), first.documents);
    },
  },
  {
    name: "a wrong or foreign token, and what cannot be paged, are refused with the reason",
    async run(database) {
      const items = await itemsIn(database);
      await database.createCollection("points", { timeseries: { timeField: "at" } });
      const after = (await items.find(BY_A).page()).next!;
      const paged =
        (query: FindQuery, name = "items") =>
        (): Promise<unknown> =>
          database
            .collection(name)
            .find({ ...BY_A, after, ...query })
            .page();

      for (const [reason, call] of [
        [/not a valid page token/, paged({ after: after.slice(0, -1) })],
        [/not a valid page token/, paged({ after: 7 as never })],
        [/a different collection, sort/, paged({ sort: { a: -1 } })],
        [/a different collection, sort/, paged({ collation: { locale: "en" } })],
        [/a different collection, sort/, paged({}, "others")],
        [/"skip" cannot be paged/, paged({ skip: 1 })],
        [/\$near cannot be paged/, paged({ filter: { at: { $near: [0, 0] } } })],
        [/time series cannot be paged/, paged({ after: "" }, "points")],
        [
          /cannot be paged/,
          () =>
            items
              .find({ ...BY_A, after })
              .live()
              .next(),
        ],
        [/cannot be paged/, () => items.find({ after }).tail().next()],
        [/cannot be paged/, () => items.distinct("a", {}, { after } as object)],
        [/after/, () => items.deleteMany({}, { after } as object)],
      ] as const) {
        assert.match((await expectError("BAD_OPTION", call)).message, reason);
      }
    },
  },
];
