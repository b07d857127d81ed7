import { type IndexOptions } from "@kvs/protocol";
import { expect, test } from "vitest";
import { checkDefinition } from "../../../src/indexes/index-definition.ts";
import { newStorage } from "../../fixture.ts";
import { withThings } from "../fixture.ts";

const ALL = { "$**": 1 } as const;
const BESIDE_T = { t: 1, "$**": 1 };

function only(wildcardProjection: unknown): object {
  return { wildcardProjection };
}

/** The numbers are those with which MongoDB 8.3 refuses the same definitions. */
test.each<[object, object, number]>([
  [ALL, { unique: true }, 67],
  [ALL, { sparse: true }, 67],
  [ALL, { expireAfterSeconds: 0 }, 67],
  [ALL, { weights: { a: 1 } }, 67],
  [{ "$**": "hashed" }, {}, 67],
  [{ t: "hashed", "a.$**": 1 }, {}, 67],
  [{ "$**": 1, a: "text" }, {}, 67],
  [{ "a.$**": "text" }, {}, 67],
  [{ "a.$**.b": 1 }, {}, 67],
  [{ "$**.$**": 1 }, {}, 67],
  [{ ".$**": 1 }, {}, 67],
  [BESIDE_T, {}, 67],
  [{ "a.$**": 1, "b.$**": 1 }, {}, 7_246_201],
  [{ a: 1, "a.$**": 1 }, {}, 7_246_204],
  [{ "a.b": 1, "a.$**": 1 }, {}, 7_246_204],
  [BESIDE_T, only({ t: 1 }), 7_246_208],
  [{ "t.x": 1, "$**": 1 }, only({ t: 1 }), 7_246_208],
  [BESIDE_T, only({ "t.x": 0 }), 7_246_209],
  [BESIDE_T, only({ a: 0 }), 7_246_210],
  [{ "a.$**": 1 }, only({ b: 1 }), 9],
  [{ a: 1 }, only({ b: 1 }), 2],
  [{ "$**": "text" }, only({ b: 1 }), 2],
  [ALL, only({}), 9],
  [ALL, only(null), 14],
  [ALL, only({ a: 1, b: 0 }), 31_254],
  [ALL, only({ a: 1, "a.b": 1 }), 31_249],
  [ALL, only({ a: "$b" }), 51_271],
  [ALL, only({ "a.$**": 1 }), 16_410],
])("the index %j with %j is refused", (fields, options, mongoCode) => {
  expect(() => checkDefinition({ key: Object.entries(fields), ...options })).toThrow(
    expect.objectContaining({ details: { mongoCode } }),
  );
});

test.each<[object, object]>([
  [{ "a.0.$**": -1 }, { unique: false, sparse: false }],
  [{ a: 1, "a.b.$**": 1, _id: -1 }, {}],
  [ALL, only({ _id: 0 })],
  [ALL, only({ _id: { x: 1 }, 7: true })],
  [BESIDE_T, only({ "t.x": 1 })],
  [BESIDE_T, only({ t: 0, _id: 1 })],
])("the index %j with %j keeps its stored form when that is checked again", (fields, options) => {
  const stored = checkDefinition({ key: Object.entries(fields), ...options });

  expect(checkDefinition(stored as never)).toEqual(stored);
});

test("indexes that differ only in their projection need different names, and one projection has one form", () =>
  withThings(newStorage(), async ({ things }) => {
    const create = (options: IndexOptions): Promise<string> => things.createIndex(ALL, options);

    expect(await create(only({ b: { c: true }, a: 1 }))).toBe("$**_1");
    expect(await create(only({ a: 1, "b.c": 1 }))).toBe("$**_1");
    await expect(create(only({ a: 0 }))).rejects.toMatchObject({ details: { mongoCode: 86 } });
    await create({ name: "rest", ...only({ a: 0 }) });

    expect((await things.indexes()).slice(1)).toEqual([
      { name: "$**_1", key: ALL, wildcardProjection: { a: 1, "b.c": 1 }, state: "ready" },
      { name: "rest", key: ALL, wildcardProjection: { a: 0 }, state: "ready" },
    ]);
  }));
