import { type DocumentObject, encodeKey } from "@kvs/codec";
import { type IndexDefinition } from "@kvs/protocol";
import { expect, test } from "vitest";
import { compileIndex } from "../../src/indexes/index-definition.ts";
import { IndexKeys } from "../../src/indexes/index-keys.ts";
import { EMPTY_ARRAY, idKeyOfEntry, isCovering } from "../../src/indexes/index-rows.ts";

function entriesOf(
  paths: string,
  document: DocumentObject,
  options: Partial<IndexDefinition> = {},
  id = "a",
) {
  const key = paths.split(" ").map((path) => [path, 1] as const);
  const index = compileIndex({ key, ...options, name: "i" }, 17, "ready");
  const flags = { arrays: 0, isCut: false };
  const entries = [...new IndexKeys().entries(index, document, encodeKey(id), flags)];
  return { entries, values: entries.map(({ values }) => values), flags };
}

const MISSING = undefined;

test.each<[string, DocumentObject, unknown[][], number]>([
  ["a b.c", { a: 1, b: { c: 2 } }, [[1, 2]], 0],
  ["a.b", { a: 5 }, [[MISSING]], 0],
  ["a", { a: [1, [2]] }, [[1], [[2]]], 1],
  ["a", { a: [] }, [[EMPTY_ARRAY]], 1],
  ["a.b", { a: [] }, [[MISSING]], 1],
  ["a.b", { a: [{ b: [1, 2] }, 3, [{ b: 4 }]] }, [[1], [2], [MISSING], [MISSING]], 1],
  [
    "c a.x a.y",
    { c: 0, a: [{ x: 1, y: 2 }, { x: 3 }] },
    [
      [0, 1, 2],
      [0, 3, MISSING],
    ],
    6,
  ],
  ["a a.x", { a: [{ x: 1 }] }, [[{ x: 1 }, 1]], 3],
  [
    "a.0 b",
    { a: [5, 6], b: [1, 2] },
    [
      [5, 1],
      [5, 2],
    ],
    3,
  ],
  ["a.0", { a: { 0: 5 } }, [[5]], 0],
])(
  "the index of %s has for %j the entries of MongoDB's rules",
  (paths, document, wanted, arrays) => {
    const { values, flags } = entriesOf(paths, document);

    expect(values).toEqual(wanted);
    expect(flags.arrays).toBe(arrays);
  },
);

test("a sparse index leaves out entries in which all fields are missing, and keeps null", () => {
  expect(entriesOf("a b", {}, { sparse: true }).values).toEqual([]);
  expect(entriesOf("a b", { b: null }, { sparse: true }).values).toEqual([[MISSING, null]]);
  expect(entriesOf("a.b", { a: [{}, { b: 1 }] }, { sparse: true }).values).toEqual([[1]]);
});

test("different arrays in one entry, and too many keys, are refused with the document's id", () => {
  expect(() => entriesOf("a b", { _id: 7, a: [1], b: [] })).toThrow(
    /document 7 to the index "[^"]*": "b" and an earlier index field/,
  );
  expect(() => entriesOf("a", { a: Array.from({ length: 100_001 }, () => 0) })).toThrow(
    "more than 100000 index keys",
  );
});

test("an entry is stored as the page of its format says", () => {
  const [plain] = entriesOf("a", { a: "x" }).entries;
  const [unique] = entriesOf("a", { a: "x" }, { key: [["a", -1]], unique: true }).entries;

  expect([[...plain!.key], [...plain!.value]]).toEqual([
    [0, 0, 0, 17, 0x40, 0x78, 0, 0x40, 0x61, 0],
    [1, 3],
  ]);
  expect([[...unique!.key], [...unique!.value]]).toEqual([
    [0, 0, 0, 17, 0xbf, 0x87, 0xff],
    [3, 0x40, 0x61, 0],
  ]);
});

test("long fields and ids are cut to keys that the store takes, and stay different", () => {
  const [long, id] = ["x".repeat(5000), "i".repeat(1000)];
  const one = entriesOf("a", { a: `${long}1` }, {}, id);
  const other = entriesOf("a", { a: `${long}2` }, {}, id);

  expect(one.entries[0]!.key.length).toBe(4 + 768 + 16 + 240 + 16);
  expect(one.entries[0]!.key).not.toEqual(other.entries[0]!.key);
  expect(idKeyOfEntry(one.entries[0]!)).toEqual(encodeKey(id));
  expect([one.flags.isCut, isCovering(one.entries[0]!.value)]).toEqual([true, false]);
});
