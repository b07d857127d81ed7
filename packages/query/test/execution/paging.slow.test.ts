import { inspect } from "node:util";
import {
  type DocumentObject,
  compareValues,
  decodeBase64,
  encodeBase64,
} from "@kvs/codec/internal";
import { createRandom, isKvsError, pick } from "@kvs/env/internal";
import type { Collection, FindQuery, HostedDatabase, IndexOptions } from "@kvs/protocol";
import { expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../../tools/toolchain/seeds.ts";
import { encodeToken } from "../../src/execution/page-token.ts";
import { parseCollation } from "../../src/language/collation/collation.ts";
import { compareDocuments } from "../../src/language/sort/sort-key.ts";
import { parseSort } from "../../src/language/sort/sort-spec.ts";
import { newStorage, withDatabase } from "../fixture.ts";
import { Generated } from "../plans/generated.ts";

type Things = Collection<DocumentObject>;

const collation = { locale: "en", strength: 2 };
const EXACT = { exact: true } as const;

function withThings(
  body: (things: Things, database: HostedDatabase) => Promise<void>,
): Promise<void> {
  return withDatabase(newStorage(), (database) => body(database.collection("things"), database));
}

/** The documents of all pages. @param between Runs before each page but the first. */
async function walk(
  things: Things,
  query: FindQuery,
  between?: (after: string) => Promise<unknown>,
): Promise<DocumentObject[]> {
  const all: DocumentObject[] = [];
  for (let after: string | undefined; all.length < 2000; await between?.(after)) {
    const { documents, next } = await things.find({ ...query, after }, EXACT).page();
    all.push(...documents);
    if (next === undefined) break;
    expect(documents).toHaveLength(query.limit!);
    after = next;
  }
  return all;
}

function idsOf(documents: readonly DocumentObject[]): unknown[] {
  return documents.map(({ _id }) => _id);
}

/** The matches in a plain sort, with their ties by ascending and by descending `_id`. */
async function plainOrders(things: Things, query: FindQuery): Promise<unknown[][]> {
  const scan = { ...query, limit: 0, projection: {}, hint: { $natural: 1 } } as const;
  const all = await things.find(scan, EXACT).toArray();
  const sort = parseSort(query.sort ?? {}, parseCollation(query.collation));
  return [1, -1].map((ties) =>
    idsOf(
      all.toSorted((a, b) => compareDocuments(a, b, sort) || ties * compareValues(a._id, b._id)),
    ),
  );
}

function unless(code: RegExp): (error: unknown) => undefined {
  return (error) => {
    if (!isKvsError(error) || !code.test(error.code)) throw error;
  };
}

test.each(seeds(fixtureSize(2, 6)))(
  "pages equal a plain sort while indexes come and go, seed %i",
  (seed) =>
    withThings(async (things) => {
      const random = createRandom(seed);
      const generated = new Generated(random);
      await things.insertMany(Array.from({ length: 30 }, (_, at) => generated.document(at)));
      for (let round = 0; round < 6; round++) {
        const { fields, options } = round === 5 ? generated.wildcardIndex() : generated.index();
        let name: string | undefined;
        const toggle = async (): Promise<void> => {
          if (name !== undefined)
            name = void (await things.dropIndex(name).catch(unless(/^INDEX_|^BAD/u)));
          else name = await things.createIndex(fields, options).catch(unless(/^INDEX_/u));
        };
        await toggle();
        const paths = [...new Set(fields.map(([path]) => (path.endsWith("$**") ? "a" : path)))];
        for (let left = 6; left > 0; left--) {
          const drawn = generated.query(paths);
          const [first, from] = [paths[0]!, random.below(paths.length)];
          const sorted = paths.slice(from, from + 1 + random.below(3));
          const filters = [
            {},
            { [first]: { $in: [null, 1, "a"] } },
            { $or: [{ [first]: null }, { [first]: { $gte: 0 }, c: { $ne: 1 } }] },
          ];
          const query: FindQuery = {
            ...drawn,
            ...(random.chance(0.7) && { filter: pick(random, filters) }),
            ...(random.chance(0.7) && {
              sort: sorted.map((path) => [path, pick(random, [1, -1] as const)] as const),
            }),
            ...(options.collation && { collation }),
            projection: random.chance(0.5) ? { _id: 1 } : {},
            skip: 0,
            limit: 1 + random.below(6),
          };
          const wanted = await plainOrders(things, query).catch(unless(/PARALLEL_ARRAYS/u));
          if (wanted === undefined) continue;

          const found = await walk(things, query, async () => random.chance(0.03) && toggle());

          expect(wanted, inspect({ query, fields, options }, { depth: 9 })).toContainEqual(
            idsOf(found),
          );
        }
      }
    }),
);

const ROWS = Array.from({ length: 400 }, (_, at) => {
  const n = (at * 7) % 400;
  return { _id: n, n, a: n % 2, b: n % 3, c: n % 5, few: n >> 2, s: "aAbB"[n % 4]! };
});
const EITHER = { $or: [{ b: 1 }, { c: 2 }] };

type Fields = Record<string, 1 | -1>;
const SEEKS: [string, Fields[], FindQuery, IndexOptions?][] = [
  ["no sort", [], {}],
  ["no sort, under a collation", [], { collation }],
  ["the reverse of the stored order", [], { hint: { $natural: -1 } }],
  ["a list of ids", [], { filter: { _id: { $in: idsOf(ROWS) } }, sort: { _id: -1 } }],
  ["an equality", [{ a: 1 }], { filter: { a: 1 } }],
  ["ties", [{ a: 1 }], { sort: { a: 1 } }],
  ["ties, backwards", [{ a: 1 }], { sort: { a: -1 } }],
  ["a descending index", [{ a: -1 }], { sort: { a: -1 } }],
  ["a descending index, backwards", [{ a: -1 }], { sort: { a: 1 } }],
  ["mixed directions", [{ a: 1, b: -1 }], { sort: { a: -1, b: 1 } }],
  ["an index with _id", [{ a: 1, _id: -1 }], { sort: { a: 1 } }],
  ["an index with a further field", [{ few: 1, c: -1 }], { sort: { few: -1 } }],
  ["the better of two indexes", [{ a: 1, c: 1 }, { a: -1 }], { sort: { a: 1 } }],
  ["a unique index", [{ n: 1 }], { sort: { n: -1 } }, { unique: true }],
  ["a collation", [{ s: 1 }], { sort: { s: -1 }, collation }, { collation }],
  ["merged ranges", [{ b: 1, a: -1 }], { filter: { b: { $in: [0, 2] } }, sort: { a: -1 } }],
  [
    "merged unique ranges",
    [{ b: 1, few: 1, n: 1 }],
    { filter: { b: { $in: [0, 2] } }, sort: { few: 1 } },
    { unique: true },
  ],
  [
    "$or",
    [
      { b: 1, a: -1 },
      { c: 1, a: -1 },
    ],
    { filter: EITHER, sort: { a: -1 } },
  ],
  [
    "$or with constant sort fields",
    [
      { a: 1, b: 1 },
      { a: 1, c: 1 },
    ],
    {
      filter: {
        $or: [
          { a: 0, b: 1 },
          { a: 1, c: 2 },
        ],
      },
      sort: { a: 1 },
    },
  ],
];

/** Walks in pages of 10, and gives the most keys or documents that one page has examined. */
async function measure(
  things: Things,
  given: FindQuery,
): Promise<{ ids: unknown[]; most: number }> {
  const query = { ...given, limit: 10 };
  let most = 0;
  const note = async (after: string): Promise<void> => {
    const { keysExamined, documentsExamined } = await things.find({ ...query, after }).explain();
    most = Math.max(most, keysExamined, documentsExamined);
  };
  await note("");
  return { ids: idsOf(await walk(things, query, note)), most };
}

test.each(SEEKS)(
  "a page examines few keys at any depth: %s",
  (name, indexes, query, options = {}) =>
    withThings(async (things) => {
      for (const fields of indexes) await things.createIndex(fields, options);
      await things.insertMany(ROWS);

      const { ids, most } = await measure(things, query);

      const plain = name.includes("stored order") ? { sort: { _id: -1 } as const } : query;
      expect(await plainOrders(things, plain)).toContainEqual(ids);
      expect(most).toBeLessThanOrEqual(/further|merged|\$or/u.test(name) ? 30 : 11);
    }),
);

test.each([{ insertionOrder: true }, { capped: true, size: 1e6 }])(
  "pages keep the order of insertion at the same cost, with %o",
  (options) =>
    withThings(async (things, database) => {
      await database.createCollection("things", options);
      await things.insertMany(ROWS);

      expect(await measure(things, {})).toEqual({ ids: idsOf(ROWS), most: 10 });
      expect(await measure(things, { sort: { $natural: -1 } })).toEqual({
        ids: idsOf(ROWS).toReversed(),
        most: 10,
      });
    }),
);

test("long documents, whose keys and ids differ behind the cut of an index, come once each", () =>
  withThings(async (things) => {
    await things.createIndex({ a: 1 });
    const pad = "p".repeat(70_000);
    const texts = [
      "x",
      ...[764, 765, 766, 900].flatMap((length) =>
        ["1", "2"].map((end) => "x".repeat(length) + end),
      ),
    ];
    await things.insertMany(
      Array.from({ length: 27 }, (_, at) => ({
        _id: "i".repeat(300) + at,
        a: texts[at % 9]!,
        ...(at % 4 === 0 && { pad }),
      })),
    );

    for (const a of [1, -1] as const) {
      const query = { sort: { a }, limit: 1, projection: { _id: 1 } };
      expect(await plainOrders(things, query)).toContainEqual(idsOf(await walk(things, query)));
    }
  }));

test("the matches of $text are paged by their scores", () =>
  withThings(async (things) => {
    await things.createIndex({ t: "text" });
    await things.insertMany(
      ["fox dog cat", "fox", "dog", "fox", "fox dog"].map((t, _id) => ({ _id, t })),
    );
    const [filter, sort] = [{ $text: { $search: "fox" } }, { s: { $meta: "textScore" } } as const];

    expect(idsOf(await walk(things, { filter, sort, limit: 1 }))).toEqual([3, 1, 4, 0]);
    expect(idsOf(await walk(things, { filter, limit: 1 }))).toEqual([0, 1, 3, 4]);
  }));

test("a token that is cut, altered or made up is refused", () =>
  withThings(async (things, database) => {
    await database.createCollection("things", { insertionOrder: true });
    await things.insertMany(ROWS.slice(0, 3));
    const token = (await things.find({ limit: 1 }).page()).next!;
    const bytes = decodeBase64(token, "base64url")!;
    const scope = {
      database: database.name,
      collection: "things",
      sort: [],
      collation: undefined,
      natural: 1,
    };
    const wrong = [
      ...Array.from(token.slice(1), (_, at) => token.slice(0, at + 1)),
      ...Array.from(bytes, (byte, at) => encodeBase64(bytes.with(at, byte ^ 1), "base64url")),
    ];
    const forged = encodeToken(scope, { ties: "inserted", key: [1, 1] }, undefined);

    for (const after of wrong)
      await expect(things.find({ after }).page()).rejects.toThrow(
        /"after" is not a valid page token/u,
      );
    await expect(things.find({ after: forged }).page()).rejects.toThrow(
      "must come from this database",
    );
  }));

test("a token of insertion order is refused once the collection has lost that order", () =>
  withThings(async (things, database) => {
    await database.createCollection("things", { insertionOrder: true });
    await things.insertMany(ROWS.slice(0, 3));
    const { next } = await things.find({ limit: 1 }).page();
    await things.drop();
    await things.insertMany(ROWS.slice(0, 3));

    await expect(things.find({ after: next }).page()).rejects.toThrow(/a different collection/u);
  }));

test("a sort value that no token can hold is refused with its document", () =>
  withThings(async (things) => {
    await things.insertMany([{ _id: "long", a: "a".repeat(300_000) }, { a: "b" }]);

    await expect(things.find({ sort: { a: 1 }, limit: 1 }).page()).rejects.toThrow(
      /"long".*sort by shorter/u,
    );
  }));

test("the greatest limit gives one page, with or without an index", () =>
  withThings(async (things) => {
    await things.createIndex({ a: 1, c: 1 });
    await things.insertMany(ROWS.slice(0, 5));

    for (const sort of ["a", "b", "_id"])
      expect(await walk(things, { sort, limit: Number.MAX_SAFE_INTEGER })).toHaveLength(5);
  }));
