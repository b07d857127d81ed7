/**
 * Compares values, types and failures with recorded answers of MongoDB. To record them again, or many more into a file
 * that `TEST_EXPRESSION_ANSWERS` names: `node tools/oracle/src/record-expressions.ts FILE --count N --seed S`.
 */
import { readFileSync } from "node:fs";
import {
  Binary,
  Decimal128,
  type DocumentValue,
  bsonTypeOf,
  compareValues,
  encodeDocument,
  toExact,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { EJSON } from "bson";
import { expect, test } from "vitest";
import {
  isNumber,
  multiplyNumbers,
  subtractNumbers,
} from "../../../src/language/expression/arithmetic.ts";
import { compileExpression } from "../../../src/language/expression/compile-expression.ts";
import { OPERATORS } from "../../../src/language/expression/operator-table.ts";
import { compileReshape } from "../../../src/language/expression/reshape.ts";

interface Case {
  readonly e?: object;
  readonly s?: object;
  readonly v?: unknown;
  readonly code?: number;
}

const file =
  process.env["TEST_EXPRESSION_ANSWERS"] ?? new URL("mongodb-answers.jsonl", import.meta.url);
const [head, ...lines] = readFileSync(file, "utf8").trimEnd().split("\n");
const cases = lines.map((line) => JSON.parse(line) as Case);
const documents = JSON.parse(head!) as { values: unknown; shapes: unknown };
const [values, shapes] = [exact(documents.values), exact(documents.shapes)];
const scope = { nowMs: 0, timeZones: createNodeEnvironment().timeZones };

/** The differences that docs/expressions.md lists and that these cases can meet, by the error of KVS. */
const REFUSALS = [
  /within 100,000,000 days|the (long|double|decimal) -?(\d{16}|9\.22)\S* cannot be converted to date/,
  /requires an angle below/,
  /at s\.\$(set|addFields): .* overlap/,
];

test("expressions and stages give MongoDB's values and types, and fail where it fails", () => {
  const outcomes = cases.map((each) => ({ each, outcome: outcomeOf(each) }));

  const different = outcomes.filter(({ outcome }) => outcome !== "same" && outcome !== "refused");
  const refused = outcomes.filter(({ outcome }) => outcome === "refused");
  expect(different.map((each) => JSON.stringify(each))).toEqual([]);
  expect(refused.length).toBeLessThan(cases.length / 200);
});

test("the answers hold a value of every operator that has the same one each time", () => {
  const answered = JSON.stringify(
    cases.filter(({ v }) => v !== undefined && v !== null).map(({ e }) => e),
  );

  const absent = [...OPERATORS.keys()].filter((name) => !answered.includes(`"${name}":`));

  expect(absent.toSorted()).toEqual([
    "$createObjectId",
    "$createUUID",
    "$currentDate",
    "$expr",
    "$meta",
    "$rand",
  ]);
});

function outcomeOf({ e, s, v, code }: Case): string {
  let value: DocumentValue | undefined;
  try {
    value =
      e === undefined
        ? compileReshape(s, "s")(shapes, scope)
        : compileExpression(e, "e").evaluate(values, scope);
  } catch (error) {
    if (!isKvsError(error) || !error.code.startsWith("QUERY_")) throw error;
    if (code !== undefined) return "same";
    return REFUSALS.some((refusal) => refusal.test(error.message)) ? "refused" : error.message;
  }
  const isSame = code === undefined && isAnswer(value, v, Object.keys(e ?? {})[0] ?? "");
  return isSame
    ? "same"
    : `KVS gives ${Buffer.from(encodeDocument([value ?? null])).toString("hex")}`;
}

function isAnswer(value: DocumentValue | undefined, recorded: unknown, operator: string): boolean {
  if (value === undefined || recorded === undefined) return value === recorded;
  const expected = exact(recorded);
  // Either of two equal numbers of different types may be kept.
  if (/^\$(minN|maxN|(top|bottom)N?)$/.test(operator)) return compareValues(value, expected) === 0;
  const isInexact = /^\$(pow|sigmoid|similarity\w+|log|log10|ln|exp|atan2|a?(sin|cos|tan)h?)$/.test(
    operator,
  );
  if (isInexact && isNear(value, expected)) return true;
  return Buffer.from(encodeDocument(value)).equals(encodeDocument(expected));
}

/** Libraries of mathematics differ in the last digits, and in the exponent that they give an exact decimal. */
function isNear(value: DocumentValue, expected: DocumentValue): boolean {
  const type = bsonTypeOf(value);
  if (!isNumber(value) || !isNumber(expected) || type !== bsonTypeOf(expected)) return false;
  if (type !== "double" && type !== "decimal") return false;
  const error = subtractNumbers(value, expected)!;
  const scaled = multiplyNumbers(error, type === "double" ? 2e15 : Decimal128.fromString("1E+31"))!;
  const isBelow = compareValues(multiplyNumbers(scaled, scaled), multiplyNumbers(value, value)) < 0;
  return compareValues(value, expected) === 0 || (isBelow && compareValues(error, NaN) !== 0);
}

function exact(json: unknown): DocumentValue {
  // The library refuses bytes of subtype 4 that are no UUID, which MongoDB makes of numbers.
  const { $binary: binary } = Object(json) as { $binary?: { base64: string; subType: string } };
  if (binary?.subType === "04") return toExact(new Binary(Buffer.from(binary.base64, "base64"), 4));
  return toExact(EJSON.deserialize([json], { relaxed: false })[0]);
}
