import { Decimal128, Double, decodeExact, encodeDocument } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { type CompiledUpdate } from "../../../src/language/update/compile-update.ts";
import { FlatUpdate } from "../../../src/language/update/flat-update.ts";
import { traced } from "../../../src/language/update/update-trace.ts";
import { value } from "../../arbitrary.ts";
import { compile, contextOf, stored } from "./fixture.ts";

const PLAIN = [0, -0, 1, -1, 0.5, -0.5, 127, 2 ** 31 - 1, -(2 ** 31), 1e300, Infinity, Number.NaN];
const TYPED = [1n, 2n ** 63n - 1n, new Double(1), new Double(0), Decimal128.fromString("1.0")];
const number = fc.constantFrom<unknown>(...PLAIN, ...TYPED);
const operand = fc.oneof(number, number, fc.constantFrom("a", "é", "", null, true), value);
const usualName = fc.constantFrom("a", "b", "c", "é", "2", "10", "__proto__", "x".repeat(40));
const name = fc.oneof(
  { weight: 12, arbitrary: usualName },
  { weight: 1, arbitrary: fc.constantFrom("_id", "a.b", "$x", "$", "", "a\0") },
);
const fieldsOf = (values: fc.Arbitrary<unknown>, names = name, maxLength = 3) =>
  fc.array(fc.tuple(names, values), { maxLength }).map((entries) => new Map(entries));
const change = fc
  .array(
    fc.oneof(
      { weight: 6, arbitrary: fc.tuple(fc.constant("$set"), fieldsOf(operand)) },
      { weight: 6, arbitrary: fc.tuple(fc.constant("$inc"), fieldsOf(number, name, 2)) },
      { weight: 1, arbitrary: fc.tuple(fc.constantFrom("$inc", "$mul", "a"), operand) },
      { weight: 1, arbitrary: fc.tuple(fc.constantFrom("$inc", "$max"), fieldsOf(operand)) },
    ),
    { maxLength: 2 },
  )
  .map((operators) => new Map(operators));

function flat(given: unknown, general = (): CompiledUpdate => compile(given)) {
  return FlatUpdate.of(encodeDocument({ change: given } as never), general);
}

function outcome(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return error.message;
  }
}

test("a flat update gives the bytes and errors of the general one", async () => {
  let flatCount = 0;
  const filler = fc
    .constantFrom(0, 0, 10, 14)
    .map((length) => Array.from({ length }, (_, at) => [`f${at}`, at] as const));
  await fc.assert(
    fc.property(change, fieldsOf(operand, usualName, 8), filler, (given, fields, more) => {
      const exact = decodeExact(encodeDocument(given as never));
      const document = stored(new Map([...fields, ...more]));
      let isGeneral = false;
      const update = flat(exact, () => ((isGeneral = true), compile(exact)));
      if (update === undefined) return;

      const found = outcome(() => update.apply(document, contextOf()));

      flatCount += Number(!isGeneral);
      expect(found).toEqual(outcome(() => compile(exact).apply(document, contextOf())));
      expect(update.upsert(contextOf())).toEqual(compile(exact).upsert(contextOf()));
    }),
    { numRuns: repeats(2500) },
  );
  expect(flatCount).toBeGreaterThan(300);
});

test("an update that changes no byte is no modification", () => {
  const document = stored({ a: "x", n: 1 });

  expect(flat({ $set: { a: "x" } })!.apply(document, contextOf())).toBeUndefined();
  expect(flat({ $inc: { n: 0 } })!.apply(document, contextOf())).toBeUndefined();
  expect(flat({ $set: { a: "y" } })!.apply(document, contextOf())).toEqual(
    stored({ a: "y", n: 1 }),
  );
});

test("adding 0 to one of several fields needs no general update", () => {
  const update = flat({ $inc: { a: 0, b: 0, c: 1 } }, () => expect.unreachable())!;

  expect(update.apply(stored({ a: 0, b: 5, c: 1 }), contextOf())).toEqual(
    stored({ a: 0, b: 5, c: 2 }),
  );
});

test("a traced flat update tells its paths, and still upserts", async () => {
  const update = traced(flat({ $set: { a: 2 }, $inc: { n: 1 } })!);

  await update.apply(stored({ a: 1 }), contextOf());

  expect(update.note).toBe('[["a",1],["n",2]]');
  expect(await update.upsert(contextOf())).toEqual(encodeDocument({ a: 2, n: 1 }));
});
