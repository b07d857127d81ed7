/**
 * Compares each schema library with the JSON Schema that KVS stores for it, on generated values:
 *
 * 1. The database accepts everything that the library outputs.
 * 2. The database refuses the values that the library refuses, unless the manual says that the
 *    stored schema checks less. Such a case lists the values that must still be refused.
 */
import { isKvsError } from "@kvs/env";
import { type Database, migrate } from "@kvs/protocol";
import { open } from "@kvs/query";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { describe, expect, test } from "vitest";
import * as z from "zod";
import { fixtureSize } from "../../toolchain/seeds.ts";

type Values = fc.Arbitrary<unknown>;
/** A name, the type of the field `value`, its generated values, and the invalid values of point 2. */
type Case<Field> = [name: string, field: Field, values: Values, invalid?: unknown[]];

interface Schema {
  readonly "~standard": { validate(value: unknown): unknown };
}

const oneOf = (...values: unknown[]): Values => fc.constantFrom(...values);
const stringsOf = (units: readonly string[], maxLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...units), maxLength, size: "max" });
/** The examples, and strings that differ from one of them in one place. */
const near = (...examples: string[]): Values =>
  fc.oneof(
    oneOf(...examples),
    fc
      .tuple(
        fc.constantFrom(...examples),
        fc.nat(),
        fc.nat(1),
        stringsOf("019:.- aTZ".split(""), 1),
      )
      .map(([text, at, length, part]) =>
        text
          .split("")
          .toSpliced(at % (text.length + 1), length, part)
          .join(""),
      ),
  );

const SCALARS = oneOf(undefined, null, "", "a", 0, 1.5, true, new Date(5), 7n);
const WORDS = stringsOf(["a", "B", "1", " "], 5);
const EMOJI = stringsOf(["a", "😀"], 5);
const NUMBERS = fc.integer({ min: -8, max: 8 }).map((halves) => halves / 2);
const DATES = fc.oneof(
  SCALARS,
  fc.nat(10).map((ms) => new Date(ms)),
);
const URLS = near("https://example.com/a?b", " https://example.com", "mailto:a@b.c");
const NO_URLS = ["example.com", "//a", 1];
const EMAILS = near("Ada@example.com");
const UUIDS = near("0190a6c2-7b1e-7c3a-8f00-0123456789AB");
const TIMES = near(
  "12:30",
  "12:30:15",
  "12:30:15Z",
  "2026-01-31T12:30",
  "2026-01-31 12:30",
  "2026-01-31T12:30:15.5+0100",
);
const IPV6 = fc.oneof(
  fc.ipV6(),
  near(
    "::ffff:127.0.0.1",
    "1:2:3:4:5:6:1.2.3.4",
    "1:2:3:4:5::1.2.3.4",
    "1:2:3:4:5:6:7::",
    "::2:3:4:5:6:7:8",
  ),
  fc
    .array(oneOf("1", "ffff", "a", "", "1.2.3.4"), { maxLength: 10, size: "max" })
    .map((groups) => groups.join(":")),
);
const TITLES = fc.record(
  { en: oneOf("Tea", undefined, 1), de: oneOf("Tee", undefined) },
  { requiredKeys: [] },
);

// oxfmt-ignore
const ZOD: Case<z.ZodType>[] = [
  ["ipv6", z.ipv6(), IPV6],
  ["ipv6 as a check", z.string().check(z.ipv6()).max(20), IPV6],
  ["cidrv6", z.cidrv6(), fc.tuple(IPV6, oneOf("/0", "/64", "/128", "/129", "/01", "")).map((parts) => parts.join(""))],
  ["unknown", z.unknown(), SCALARS],
  ["any, read-only", z.any().readonly(), SCALARS],
  ["a union with undefined", z.union([z.string(), z.undefined()]), SCALARS],
  ["a literal with undefined", z.literal(["a", undefined]).nullable(), SCALARS],
  ["nonoptional", z.string().optional().nonoptional(), SCALARS],
  ["a record with optional values", z.record(z.enum(["en", "de"]), z.string().optional()), TITLES],
  ["a record with required values", z.record(z.enum(["en", "de"]), z.string()), TITLES],
  ["an object with optional fields", z.object({ en: z.string(), de: z.string() }).partial(), TITLES],
  ["an invalid default", z.url().default(""), fc.option(URLS, { nil: undefined }), NO_URLS],
  ["an invalid default date", z.date().min(new Date(5)).default(new Date(1)).nullable(), DATES, [new Date(2), new Date(1).toISOString()]],
  ["an invalid catch value", z.int().positive().catch(-1), NUMBERS, [0, -2, 1.5]],
  ["a valid default", z.int().min(0).default(0), fc.oneof(NUMBERS, oneOf(undefined, null, "a"))],
  ["lengths before trim", z.string().min(2).max(4).trim(), WORDS, ["aaaaa", 1]],
  ["lengths after trim", z.string().trim().min(2).max(4), WORDS, ["a", "aaaaa"]],
  ["a pattern with spaces before trim", z.string().regex(/^\S* /u).startsWith("a").trim(), WORDS, [1]],
  ["a pattern without spaces before trim", z.string().regex(/^[a-z.]+$/u).trim(), WORDS],
  ["a pattern before toLowerCase", z.string().regex(/^B/u).max(4).toLowerCase(), WORDS, ["a", "bbbbb"]],
  ["a pattern before toUpperCase", z.string().regex(/^a\d?/u).toUpperCase(), WORDS, ["1", "B"]],
  ["a lowercase pattern before toLowerCase", z.string().regex(/^[a-z\d]+$/u).toLowerCase(), WORDS],
  ["a negated class before toLowerCase", z.string().uppercase().toLowerCase(), WORDS, [1]],
  ["checks before slugify", z.string().min(3).regex(/B/u).slugify().max(3), WORDS, ["aaaa"]],
  ["email before trim and toLowerCase", z.email().trim().toLowerCase(), EMAILS],
  ["lengths of emoji", z.string().min(2).max(3), EMOJI],
  ["a transform", z.string().transform(Number).pipe(z.number().min(1)), WORDS, ["1", 0]],
  ["refine", z.number().max(2).refine((number) => number !== 1), NUMBERS, [3, "a"]],
  ["multipleOf", z.number().multipleOf(0.1), fc.integer({ min: -99, max: 99 }).map((count) => count * 0.05)],
  ["dates", z.date().min(new Date(3)).max(new Date(7)), DATES],
  ["bigints", z.bigint(), SCALARS],
  ["times", z.union([z.iso.time(), z.iso.datetime({ local: true, offset: true })]), TIMES],
];

// oxfmt-ignore
const VALIBOT: Case<v.GenericSchema>[] = [
  ["an object with optional fields", v.object({ en: v.optional(v.string()), de: v.nullish(v.string()) }), TITLES],
  ["isoTime", v.pipe(v.string(), v.isoTime()), TIMES],
  ["isoTimeSecond", v.pipe(v.string(), v.isoTimeSecond()), TIMES],
  ["isoDateTime", v.pipe(v.string(), v.isoDateTime()), TIMES],
  ["isoTimestamp", v.pipe(v.string(), v.isoTimestamp()), TIMES],
  ["isoDate", v.pipe(v.string(), v.isoDate()), near("2026-01-31")],
  ["ipv4", v.pipe(v.string(), v.ipv4()), near("127.0.0.1", "255.19.200.99")],
  ["ipv6", v.pipe(v.string(), v.ipv6()), IPV6, ["1.2.3.4", "1::2::3", "g::"]],
  ["url", v.pipe(v.string(), v.url()), URLS, NO_URLS],
  ["email", v.pipe(v.string(), v.email()), EMAILS, ["ada", "a@b@c"]],
  ["uuid", v.pipe(v.string(), v.uuid()), UUIDS, ["0190a6c2"]],
  ["hash", v.pipe(v.string(), v.hash(["crc32"])), near("0123ABcd")],
  ["patterns with flags", v.pipe(v.string(), v.regex(/^b/iu), v.regex(/1/u)), WORDS],
  ["lengths", v.pipe(v.string(), v.minLength(2), v.maxLength(4)), WORDS],
  ["lengths of emoji", v.pipe(v.string(), v.minLength(4)), EMOJI, ["aaa", "😀"]],
  ["unknown", v.unknown(), SCALARS],
  ["undefinedable", v.undefinedable(v.string()), SCALARS],
  ["undefinedable with a default", v.undefinedable(v.string(), "a"), SCALARS, [null, 1]],
  ["a union with optional", v.nullable(v.union([v.boolean(), v.optional(v.string())])), SCALARS],
  ["a variant whose options overlap", v.variant("en", [v.object({ en: v.literal("Tea"), de: v.string() }), v.object({ en: v.string() })]), TITLES],
  ["date and bigint", v.union([v.date(), v.bigint()]), SCALARS],
  ["check and brand", v.pipe(v.number(), v.maxValue(2), v.check((number) => number !== 1), v.brand("n")), NUMBERS, [3, "a"]],
  ["trim and toLowerCase", v.pipe(v.string(), v.startsWith("B"), v.trim(), v.toLowerCase(), v.maxLength(3)), WORDS, ["aaaa", 1]],
  ["a transform", v.pipe(v.string(), v.transform(Number), v.number(), v.minValue(1)), WORDS, ["1", 0]],
];

// oxfmt-ignore
const ARKTYPE: Case<unknown>[] = [
  ["an object with optional fields", { "en?": "string | undefined", "de?": "string | undefined" }, TITLES],
  ["unknown", "unknown", SCALARS],
  ["a union with undefined", "string | undefined", SCALARS],
  ["numbers", "0 < number.integer <= 3", NUMBERS],
  ["lengths", "2 <= string <= 4", WORDS],
  ["lengths of emoji", "string >= 4", EMOJI, ["aaa", "😀"]],
  ["patterns with flags", type(/^b/iu).and(/1/u), WORDS],
  ["email", "string.email", EMAILS],
  ["uuid", "string.uuid", UUIDS],
  ["url", "string.url", URLS, NO_URLS],
  ["ip", "string.ip", fc.oneof(IPV6, near("fe80::1%eth0"))],
  ["a date string", "string.date", TIMES, [1]],
  ["an ISO date string", "string.date.iso", fc.oneof(TIMES, near("2026-01-31", "2026-W05"))],
  ["trim", "string.trim", WORDS, [1]],
  ["a parsed number", "string.numeric.parse", WORDS, ["1"]],
  ["a default", ["number > 0", "=", 1], NUMBERS],
  ["dates", type("Date").atOrAfter(new Date(3)).atOrBefore(new Date(7)), DATES],
  ["bigints", "bigint | null", SCALARS],
  ["narrow", type("number <= 2").narrow((number) => number !== 1), NUMBERS, [3, "a"]],
];

describe("the stored schema agrees with", () => {
  test.each(ZOD)("zod: %s", (_name, value, values, invalid?) =>
    compare(z.object({ value }), values, invalid),
  );

  test.each(VALIBOT)("Valibot: %s", (_name, value, values, invalid?) =>
    compare(toStandardJsonSchema(v.object({ value })), values, invalid),
  );

  test.each(ARKTYPE)("ArkType: %s", (_name, value, values, invalid?) =>
    compare(type.raw({ value }), values, invalid),
  );
});

test("a JSON Schema may have empty lists of required fields", async () => {
  await using database = await open(":memory:");
  const value = { required: [], dependentRequired: { a: [], b: ["c"] } };
  const mode = { const: { required: [] } };

  await database.collection("things").setSchema({ properties: { value, mode }, required: [] });

  expect(await isStored(database, { value: { a: 1 }, mode: { required: [] } })).toBe(true);
  expect(await isStored(database, { value: { b: 1 } })).toBe(false);
});

test("a new value of an invalid default needs no migration", async () => {
  await using database = await open(":memory:");
  const [first, second] = ["", "https://example.com"].map((site) => ({
    collections: { things: { schema: z.object({ site: z.url().default(site) }) } },
  }));
  await migrate(database, first!);

  expect(await migrate(database, second!)).toEqual({ revision: 0, applied: [] });
});

async function compare(schema: Schema, values: Values, invalid?: unknown[]): Promise<void> {
  await using database = await open(":memory:");
  await migrate(database, { collections: { things: { schema } } });
  let acceptedCount = 0;

  const agrees = fc.property(values, async (value) => {
    const parsed = schema["~standard"].validate({ value }) as { value: object; issues?: unknown };
    if (parsed.issues === undefined) {
      acceptedCount++;
      expect(await isStored(database, parsed.value), "the library's output").toBe(true);
    } else if (invalid === undefined) {
      expect(await isStored(database, { value }), "a value that the library refuses").toBe(false);
    }
  });
  await fc.assert(agrees, { numRuns: fixtureSize(100, 500) });

  expect(acceptedCount).toBeGreaterThan(0);
  for (const value of invalid ?? [])
    expect([value, await isStored(database, { value })]).toEqual([value, false]);
}

async function isStored(database: Database, document: object): Promise<boolean> {
  try {
    await database.collection<object>("things").insert(document);
    return true;
  } catch (error) {
    if (isKvsError(error, "SCHEMA_VIOLATION")) return false;
    throw error;
  }
}
