import {
  Decimal128,
  type DocumentObject,
  type DocumentValue,
  Double,
  ObjectId,
  decodeExact,
  encodeDocument,
} from "@kvs/codec";
import { expect, test } from "vitest";
import { compileFilter } from "../../src/language/filter/compile-filter.ts";
import { parseFilter } from "../../src/language/filter/parse-filter.ts";
import { MAYBE, YES, compileByteFilter } from "../../src/plans/byte-filter.ts";

/** Each width of number, text and date. */
const SIMPLE: readonly DocumentValue[] = [
  [
    0,
    -0,
    1,
    -1,
    -33,
    128,
    -129,
    256,
    65_536,
    -40_000,
    2 ** 31,
    -(2 ** 31),
    2 ** 40,
    0.5,
    0.1,
    Infinity,
    -Infinity,
  ],
  ["", "a", "é", "\uffff", "😀", "a".repeat(32), "a".repeat(256), null, true, false, new Double(1)],
  [new Date(1000), new Date(1001), new Date(2 ** 33 * 1000)],
].flat();
const OTHERS: readonly DocumentValue[] = [
  [
    Number.NaN,
    1n,
    -1n,
    -(2n ** 53n) - 1n,
    2n ** 53n + 1n,
    2 ** 53,
    Decimal128.fromString("1"),
    new Date(-1),
  ],
  [new ObjectId("0".repeat(24)), new ObjectId("1".repeat(24)), Uint8Array.of(1), {}, { b: 1 }],
  [[], [1, "a"], [null], [[1]], [{ b: 1 }], Array.from({ length: 16 }, () => 1)],
].flat();
const PADDING = Object.fromEntries(
  Array.from({ length: 16 }, (_, at) => [`${"n".repeat(30)}${at}`, [{ a: at }]]),
);

test("what the bytes tell is what the compiled filter says, and they tell it for simple values", () => {
  const values = [...SIMPLE, ...OTHERS];
  const documents = [{}, ...values.flatMap((a) => [{ ...PADDING, a }, { a: { b: a } }])].map(
    (each) => encodeDocument(each),
  );
  const decoded = documents.map((bytes) => decodeExact(bytes) as DocumentObject);
  const wrong: unknown[] = [];
  for (const operand of values) {
    const conditions = ["$eq", "$ne", "$gt", "$gte", "$lt", "$lte"].map((operator) => ({
      [operator]: operand,
    }));
    for (const filter of [...conditions, { $in: [2, operand] }].flatMap((condition) => [
      { a: condition },
      { "a.b": condition },
    ])) {
      const node = parseFilter(filter);
      const [matches, byteTest] = [compileFilter(node), compileByteFilter(node, false)];
      for (const [at, document] of decoded.entries()) {
        const answer = byteTest?.(documents[at]!, 0) ?? MAYBE;
        const mustKnow = at <= 2 * SIMPLE.length && SIMPLE.includes(operand);
        if (answer === MAYBE ? mustKnow : (answer === YES) !== matches(document))
          wrong.push([filter, document["a"], answer]);
      }
    }
  }

  expect(wrong.slice(0, 5)).toEqual([]);
});
