import {
  Binary,
  Decimal128,
  type DocumentValue,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  SHORT_DOCUMENT_BYTES,
  decodeDocument,
  encodeDocument,
} from "@kvs/codec/internal";
import {
  type Collection,
  type FindQuery,
  decodeQuery,
  queryDocument,
} from "@kvs/protocol/internal";
import { describe, expect, test } from "vitest";
import { PositionFinder } from "../../src/language/filter/matching-index.ts";
import { parseFilter } from "../../src/index.ts";
import { newStorage, withDatabase } from "../fixture.ts";

const decimal = (text: string): Decimal128 => Decimal128.fromString(text);
const unordered = (first: number, second: number): Map<string, number> =>
  new Map([
    ["7", first],
    ["3", second],
  ]);

/** The query as a server receives it. */
function sent(query: FindQuery): FindQuery {
  return decodeQuery(encodeDocument(queryDocument(query)));
}

describe.each([
  ["short", ""],
  ["long", "x".repeat(SHORT_DOCUMENT_BYTES)],
])("on %s documents", (_, pad) => {
  type Ask = (query: FindQuery) => Promise<string>;

  /** Stores each value as `a`, with its position as `_id`. `ids` gives those that a query finds. */
  function withValues(
    values: readonly (DocumentValue | undefined)[],
    body: (ids: Ask, collection: Collection<object>) => Promise<void>,
  ): Promise<void> {
    return withDatabase(newStorage(), async (database) => {
      const collection = database.collection("c");
      await collection.insertMany(values.map((a, _id) => ({ _id, a, pad })));
      await body(
        async (query) =>
          (await collection.find(sent(query)).toArray()).map(({ _id }) => _id).join(),
        collection,
      );
    });
  }

  test("filters and sorts see what is stored: widths of numbers, and the order of names", () =>
    withValues(
      [1, 1n, new Double(1), decimal("1.0"), unordered(1, 9), unordered(2, 0)],
      async (ids) => {
        for (const [type, found] of Object.entries({
          int: "0",
          long: "1",
          double: "2",
          number: "0,1,2,3",
        })) {
          expect(await ids({ filter: { a: { $type: type } } })).toBe(found);
        }
        expect(await ids({ filter: { a: decimal("1") } })).toBe("0,1,2,3");
        expect(await ids({ filter: { a: { $in: [1n] } } })).toBe("0,1,2,3");
        expect(await ids({ filter: { a: { $in: [decimal("1.00")] } } })).toBe("0,1,2,3");
        expect(await ids({ filter: { a: unordered(1, 9) } })).toBe("4");
        expect(await ids({ filter: { a: { 3: 9, 7: 1 } } })).toBe("");
        expect(await ids({ filter: { "a.7": { $gt: 0 } }, sort: ["a", "desc"] })).toBe("5,4");
        expect(await ids({ filter: { $expr: { $eq: [{ $type: "$a" }, "long"] } } })).toBe("1");
        expect(
          await ids({
            filter: {
              $jsonSchema: { required: ["_id"], properties: { a: { bsonType: "double" } } },
            },
          }),
        ).toBe("2");
      },
    ));

  test("the other types compare as in MongoDB", () => {
    const id = new ObjectId("0".repeat(24));
    const values = [
      undefined,
      new MinKey(),
      new MaxKey(),
      [],
      /a\/b/i,
      "A/B",
      decimal("NaN"),
      id,
      { $ref: "c", $id: 1 },
    ];
    return withValues(values, async (ids) => {
      expect(await ids({ filter: { a: { $gt: new MinKey(), $lt: new MaxKey() } } })).toBe(
        "0,3,4,5,6,7,8",
      );
      expect(await ids({ filter: { a: /a\/b/i } })).toBe("4,5");
      expect(await ids({ filter: { a: { $eq: new RegularExpression("a\\/b", "i") } } })).toBe("4");
      expect(await ids({ filter: { a: Number.NaN, $comment: "why" } })).toBe("6");
      expect(await ids({ filter: { a: { $lt: 0 } } })).toBe("");
      expect(await ids({ filter: new Map([["a", { $in: [id, { $ref: "c", $id: 1 }] }]]) })).toBe(
        "7,8",
      );
      expect(await ids({ sort: "a", limit: 0 })).toBe("1,3,0,6,5,8,7,4,2");
    });
  });

  test("$mod cuts fractions off, and the operators on bits pass over them", () =>
    withValues(
      [5, -5, 5.7, decimal("5.0"), new Binary(Uint8Array.of(5), 128), 2 ** 63, 0],
      async (ids) => {
        const where = (a: object): Promise<string> => ids({ filter: { a } });
        expect(await where({ $mod: [4.9, 1] })).toBe("0,2,3");
        expect(await where({ $mod: [4, -1] })).toBe("1");
        expect(await where({ $bitsAllSet: 5 })).toBe("0,3,4");
        expect(await where({ $bitsAnySet: [200] })).toBe("1");
        expect(await where({ $bitsAllClear: Uint8Array.of(5) })).toBe("6");
        expect(await where({ $bitsAnyClear: [0, 200] })).toBe("0,3,4,6");
      },
    ));

  test("a projection slices, picks elements and computes, and keeps what is stored", () =>
    withValues(
      [[{ b: 1n, c: [1, 2, 3] }, unordered(1, 2), { b: 2 }, 4]],
      async (_ids, collection) => {
        const projected = async (
          projection: NonNullable<FindQuery["projection"]>,
          filter = {},
        ): Promise<unknown> => {
          const found = await collection
            .find(sent({ filter, projection }), { exact: true })
            .first();
          return Object.entries(found!).map(([name, value]) =>
            name === "pad" ? name : [name, value],
          );
        };
        expect(await projected([])).toEqual([["_id", 0]]);
        expect(await projected({ "a.b": 1, _id: 0 })).toEqual([["a", [{ b: 1n }, {}, { b: 2 }]]]);
        expect(await projected({ a: { $slice: [-3, 1] }, _id: 0 })).toEqual([
          ["a", [unordered(1, 2)]],
          "pad",
        ]);
        expect(await projected({ a: { $elemMatch: { b: 2 } }, pad: 1, _id: 0 })).toEqual([
          "pad",
          ["a", [{ b: 2 }]],
        ]);
        expect(await projected({ a: { $elemMatch: { b: 3 } } })).toEqual([["_id", 0]]);
        expect(await projected({ "a.$": 1, _id: 0 }, { "a.b": { $gt: 1 } })).toEqual([
          ["a", [{ b: 2 }]],
        ]);
        expect(await projected({ "a.c": { $slice: -1 }, _id: { $size: "$a" }, n: "x" })).toEqual([
          ["a", [{ c: [3] }, {}, {}]],
          ["_id", 4],
          ["n", "x"],
        ]);
        await expect(projected({ "a.$": 1 })).rejects.toThrow(
          "requires the filter to match an element of this array",
        );
      },
    ));
});

test("a collation holds for filters, sorts and distinct, on _id too", () =>
  withDatabase(newStorage(), async (database) => {
    const collection = database.collection("c");
    await collection.insertMany(
      ["B", "a", "b", "c10", "c9"].map((_id) => ({ _id, n: { name: [_id] } })),
    );
    const collation = { locale: "en", strength: 2, numericOrdering: true };
    const ids = async (query: FindQuery): Promise<string> =>
      (await collection.find(sent({ ...query, collation })).toArray()).map(({ _id }) => _id).join();

    expect(await ids({ filter: { _id: "b" } })).toBe("B,b");
    expect(await ids({ filter: { n: { name: ["A"] } } })).toBe("a");
    expect(await ids({ filter: { "n.name": { $in: ["C09", /^b/] } } })).toBe("b,c9");
    expect(await ids({ filter: { $expr: { $gt: ["$_id", "C9"] } } })).toBe("c10");
    expect(await ids({ sort: { _id: 1 } })).toBe("a,B,b,c9,c10");
    expect(await collection.distinct("n.name", {}, { collation })).toEqual(["a", "B", "c9", "c10"]);
  }));

test("a server that ignores the collation finds an unknown operator in the filter", () => {
  const bytes = encodeDocument(queryDocument({ sort: "a", collation: { locale: "en" } }));
  const { filter } = decodeDocument(bytes) as { readonly filter: object };

  expect(() => parseFilter(filter)).toThrow('"$collation" is not a valid operator');
});

test("sort and limit are sent as the first release reads them", () => {
  expect(sent({ sort: { a: -1 }, limit: 0 })).toEqual({ sort: { a: -1 } });
  expect(sent({ sort: new Map([["7", "desc"]]), limit: -2 })).toEqual({
    sort: [["7", -1]],
    limit: 2,
  });
});

test("$$NOW is the time of the query", () =>
  withDatabase(newStorage(), async (database) => {
    const collection = database.collection("c");
    await collection.insertMany([
      { _id: "past", at: new Date(-1) },
      { _id: "future", at: new Date(8e15) },
    ]);

    const found = collection.find({
      filter: { $expr: { $lt: ["$at", "$$NOW"] } },
      projection: ["_id"],
    });

    expect(await found.toArray()).toEqual([{ _id: "past" }]);
  }));

test("a text of any length is searched", () =>
  withDatabase(newStorage(), async (database) => {
    const collection = database.collection("c");
    await collection.insertMany([{ a: `${"x".repeat(100_000)}c\n` }, { a: "x" }]);

    expect(await collection.find({ filter: { a: /[ab]{0,60}c$/ } }).count()).toBe(1);
  }));

test("the positional $ stands for the first element that a condition holds for", () => {
  const document = { a: [{ b: 1 }, { b: [2] }], n: [1, 2, 3, 4] };
  const position = (filter: object, path = "n"): unknown =>
    new PositionFinder(parseFilter(filter), undefined).find(document, path);

  expect(position({ n: { $gt: 1, $lt: 4 } })).toBe(1);
  expect(position({ $or: [{ n: 7 }, { n: 3 }] })).toBe(2);
  expect(position({ "a.b": 2, n: 4 }, "a")).toBe(1);
  expect(position({ a: { $elemMatch: { b: 2 } } }, "a")).toBe(1);
  for (const filter of [
    { n: { $ne: 9 } },
    { n: { $size: 4 } },
    { "n.2": 3 },
    { n: [1, 2, 3, 4] },
  ]) {
    expect(position(filter)).toBeUndefined();
  }
});
