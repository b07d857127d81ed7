import {
  Decimal128,
  type DocumentObject,
  Double,
  MinKey,
  ObjectId,
  encodeDocument,
  encodeValueKey,
} from "@kvs/codec";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { compileIndex } from "../../src/indexes/index-definition.ts";
import { IndexKeys } from "../../src/indexes/index-keys.ts";
import { indexedMembers } from "../../src/indexes/indexed-members.ts";
import { documentRow } from "../../src/rows/document-input.ts";
import { keyOfRow, rowKey, storedDocument } from "../../src/rows/rows.ts";
import { PLAIN_ROWS } from "../rows/fixture.ts";

const scalar = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.double(),
  fc.integer({ min: -(2 ** 33), max: 2 ** 33 }),
  fc.constantFrom<unknown>(0, -0, -1, 200, -200, 40_000, -40_000, 2 ** 31, Infinity, NaN, 5n),
  fc.constantFrom<unknown>("", "a\0b\u0001c\u0002", "x".repeat(40), "x".repeat(800), 2n ** 63n),
  fc.constantFrom<unknown>(null, true, new Double(3), new Decimal128("1.0"), new MinKey(), /a/i),
  fc.constantFrom<unknown>(new Date(5), new ObjectId("0123456789abcdef01234567"), Uint8Array.of(1)),
);
const member = fc.oneof(
  { weight: 4, arbitrary: scalar },
  fc.array(scalar, { maxLength: 2 }),
  fc.record({ b: scalar, 0: scalar }, { requiredKeys: [] }),
);
const field = fc.tuple(
  fc.constantFrom("a", "a", "b", "b", "a.b", "a.0", "é", "_id"),
  fc.constantFrom<1 | -1>(1, -1),
);
const definition = fc.record({
  key: fc.uniqueArray(field, { minLength: 1, maxLength: 2, selector: ([path]) => path }),
  unique: fc.boolean(),
  sparse: fc.boolean(),
});
const document = fc.record({ b: member, a: member, é: member }, { requiredKeys: [] });

test("an entry that is written from the bytes of a document is the entry of its decoded members", async () => {
  let taken = 0;
  const ids = fc.constantFrom<string | number>("id", 7, "i".repeat(300));

  await fc.assert(
    fc.property(definition, document, ids, (options, members, id) => {
      const index = compileIndex({ ...options, name: "i" }, 17, "ready");
      const key = rowKey(16, encodeValueKey(id));
      const row = documentRow(300, id, encodeDocument(members as DocumentObject), PLAIN_ROWS);
      const [flags, plainFlags] = [0, 1].map(() => ({ arrays: 0, isCut: false }));
      const keys = new IndexKeys();

      const entry = keys.encodedEntry(index, key, row, flags!);

      if (entry === undefined) return;
      taken++;
      const decoded = indexedMembers(storedDocument(key, row), "all");
      const plain = [...keys.entries(index, decoded, keyOfRow(key), plainFlags!)];
      expect(plain.map((each) => [each.key, each.value])).toEqual([[entry.key, entry.value]]);
      expect(flags).toEqual(plainFlags);
    }),
    { numRuns: repeats(4000), seed: 1 },
  );

  expect(taken).toBeGreaterThan(1000);
});
