import {
  Decimal128,
  type DocumentObject,
  type DocumentValue,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  compareBytes,
  encodeDocument,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { parseCollation } from "../../../src/language/collation/collation.ts";
import { type SortKey, compareSortKeys, sortKeyOf } from "../../../src/language/sort/sort-key.ts";
import { SortKeyWriter } from "../../../src/language/sort/sort-key-writer.ts";
import { type SortSpec, parseSort } from "../../../src/language/sort/sort-spec.ts";
import { value } from "../../arbitrary.ts";

/** Longer than the key of an index may be. */
const LONG = "x".repeat(5000);
const field = fc.oneof(
  value,
  fc.constantFrom<DocumentValue>("", "x\0", "x\u0001", "X", "é", "\uffff", "\u{10000}"),
  fc.constantFrom<DocumentValue>(`${LONG}a`, `${LONG}b`, [], new MinKey(), new MaxKey()),
  fc.constantFrom<DocumentValue>(-1, -1.5, 1n, new Double(1), new Decimal128("1.0"), -Infinity),
  fc.constantFrom<DocumentValue>(new Date(-1), new ObjectId("0".repeat(24))),
);
const subject = fc.record({ a: field, b: field }, { requiredKeys: [], noNullPrototype: true });
const anySort = fc
  .tuple(
    fc.shuffledSubarray(["a", "b", "a.b", "a.0", "_id", "_id.a"], { minLength: 1, maxLength: 3 }),
    fc.array(fc.constantFrom(1, -1), { minLength: 3, maxLength: 3 }),
    fc.constantFrom(undefined, { locale: "en", strength: 2 }),
  )
  .map(([paths, directions, collation]) =>
    parseSort(
      paths.map((path, at) => [path, directions[at]]),
      parseCollation(collation),
    ),
  );

function keyOf(document: DocumentObject, sort: SortSpec): SortKey {
  try {
    return sortKeyOf(document, sort);
  } catch (error) {
    fc.pre(!isKvsError(error, "QUERY_SORT_PARALLEL_ARRAYS"));
    throw error;
  }
}

function bytesOf(key: SortKey, sort: SortSpec): Uint8Array {
  const writer = new SortKeyWriter(sort);
  writer.write(key);
  return writer.bytes.toBytes();
}

test("the bytes of sort keys have the order that the comparator gives the keys", async () => {
  await fc.assert(
    fc.property(fc.array(subject, { minLength: 8 }), anySort, (documents, sort) => {
      const keys = documents.map((document) => keyOf(document, sort));
      const bytes = keys.map((key) => bytesOf(key, sort));

      const byBytes = bytes.flatMap((left) => bytes.map((right) => compareBytes(left, right)));

      const byKeys = keys.flatMap((left) =>
        keys.map((right) => compareSortKeys(left, right, sort)),
      );
      expect(byBytes.map((order) => Math.sign(order) + 1)).toEqual(
        byKeys.map((order) => Math.sign(order) + 1),
      );
    }),
    { numRuns: repeats(200) },
  );
});

test("a key that is read from a stored document has the bytes of the decoded document's key", async () => {
  let readCount = 0;

  await fc.assert(
    fc.property(subject, fc.constantFrom("Id", 7), anySort, (fields, _id, sort) => {
      const stored =
        typeof _id === "string"
          ? { id: _id, data: encodeDocument(fields) }
          : { id: undefined, data: encodeDocument({ _id, ...fields }) };
      const writer = new SortKeyWriter(sort);
      if (!writer.tryWriteStored(stored)) return;
      readCount++;
      const expected = bytesOf(sortKeyOf({ _id, ...fields }, sort), sort);
      expect(compareBytes(writer.bytes.view(), expected)).toBe(0);
    }),
    { numRuns: repeats(1000) },
  );

  expect(readCount).toBeGreaterThan(500);
});
