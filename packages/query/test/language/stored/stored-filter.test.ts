import {
  Decimal128,
  type DocumentObject,
  type DocumentValue,
  Double,
  ObjectId,
  decodeExact,
  encodeDocument,
} from "@kvs/codec";
import { TurnBudget } from "@kvs/env";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { compileUnindexed } from "../../../src/language/filter/compile-filter.ts";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";
import { MAYBE, NO, YES } from "../../../src/language/stored/stored-comparison.ts";
import { compileStoredFilter } from "../../../src/language/stored/stored-filter.ts";
import { document as anyDocument, filter as anyFilter } from "../../arbitrary.ts";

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

function compiled(given: unknown, budget?: TurnBudget) {
  const filter = parseFilter(given);
  const scope = { nowMs: 0 };
  const { matches, lists, memberships } = compileUnindexed(filter, undefined, scope);
  for (const list of lists) list.index();
  const stored = compileStoredFilter({ filter, collation: undefined, memberships, scope }, budget);
  const answerFor = (bytes: Uint8Array) => stored?.(bytes, 0, bytes.length) ?? MAYBE;
  return {
    matches,
    answerFor,
    ask: (document: object) => answerFor(encodeDocument(document as never)),
  };
}

test("a comparison on stored bytes gives the answer of the compiled filter for every type of value", () => {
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
      const { matches, answerFor } = compiled(filter);
      for (const [at, document] of decoded.entries()) {
        const answer = answerFor(documents[at]!);
        if (answer !== (matches(document) ? YES : NO)) wrong.push([filter, document["a"], answer]);
      }
    }
  }

  expect(wrong.slice(0, 5)).toEqual([]);
});

test("a filter on _id is left open if the _id is not among the bytes", () => {
  const { ask } = compiled({ _id: { $exists: false } });

  expect([ask({ a: 1 }), ask({ _id: 1 })]).toEqual([MAYBE, NO]);
});

test("an expression is not evaluated beside a condition that is left open", () => {
  const { ask } = compiled({ $expr: { $eq: ["$a", 1] }, _id: { $ne: "x" } });

  expect([ask({ a: 2 }), ask({ _id: 1, a: 2 }), ask({ _id: 1, a: 1 })]).toEqual([MAYBE, NO, YES]);
});

test.each([
  ["fails", { $divide: [1, "$a"] }],
  ["draws at random", { $lt: [{ $rand: {} }, 2] }],
  ["takes many steps", { $size: { $range: [0, 100_000] } }],
])("an expression that %s is left to the compiled filter", (_, $expr) => {
  expect(compiled({ $expr }).ask({ a: 0 })).toBe(MAYBE);
});

test("a long document is tested if the value that has to be decoded is short", () => {
  const { ask } = compiled({ a: { $mod: [2, 0] }, b: { $type: "string" } });
  const padding = "x".repeat(100_000);

  expect(ask({ padding, a: 4, b: "x".repeat(32_000) })).toBe(YES);
  expect(ask({ padding, a: 4, b: "x".repeat(33_000) })).toBe(MAYBE);
});

test("after a slice of work, documents are left open until the turn has time again", () => {
  let isSpent = true;
  const budget = Object.assign(Object.create(TurnBudget.prototype), { isSpent: () => isSpent });
  const { answerFor } = compiled({ a: 1 }, budget);
  const document = encodeDocument({ a: 1, padding: "x".repeat(100_000) });

  const answers = Array.from({ length: 40 }, () => answerFor(document));
  isSpent = false;

  expect([answers[0], answers.at(-1), answerFor(document)]).toEqual([YES, MAYBE, YES]);
});

test("generated filters get the answers of the compiled filter, and nearly all are decided", async () => {
  const answers = [0, 0, 0];
  await fc.assert(
    fc.property(
      anyFilter,
      fc.array(anyDocument, { minLength: 10, maxLength: 10 }),
      (given, some) => {
        const { matches, ask } = compiled(given);
        for (const each of some) {
          const answer = ask(each);
          answers[answer]!++;
          if (answer !== MAYBE) expect(answer === YES).toBe(matches(each));
        }
      },
    ),
    { numRuns: repeats(300) },
  );

  expect(answers[MAYBE]).toBeLessThan(answers[YES]! / 10);
});
