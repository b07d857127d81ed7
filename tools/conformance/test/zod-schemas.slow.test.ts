import { Decimal128, ObjectId, UUID } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { afterAll, beforeAll, expect, test } from "vitest";
import * as z from "zod";
import * as mini from "zod/mini";

let database: Database;
let collections = 0;

beforeAll(async () => {
  database = await open(":memory:");
});

afterAll(() => database.close());

const ID = "0190a6c2-7b1e-7c3a-8f00-0123456789ab";
const Tree = z.object({
  at: z.date(),
  get children() {
    return z.array(Tree);
  },
});
const circle = z.strictObject({ kind: z.literal("circle"), radius: z.number() });
const square = z.strictObject({ kind: z.literal("square"), side: z.bigint() });

// oxfmt-ignore
test.each<[string, z.ZodType, unknown[]]>([
  ["email", z.email(), ["ada@example.com", "a..b@example.com", ".a@example.com", "ada", 1]],
  ["uuid", z.uuid(), [ID, ID.replace("-7c", "-0c")]],
  ["url", z.url(), ["https://example.com/a?b", "example.com"]],
  ["datetime", z.iso.datetime({ offset: true, local: true }), ["2020-02-29T12:00:00+01:00", "2021-02-29T12:00:00Z"]],
  ["time", z.iso.time(), ["12:00", "24:00"]],
  ["duration", z.iso.duration(), ["P1Y2DT3.5S", "P2W", "PT1M", "P", "PT", "P1DT", "P1W1D"]],
  ["duration with a length", z.iso.duration().max(3), ["P1D", "P10D", "P"]],
  ["hostname", z.hostname(), ["a-b.example.com", "-a.com", `${"a.".repeat(130)}a`]],
  ["iban", z.iban(), ["DE89370400440532013000", "DE00370400440532013000"]],
  ["emoji", z.emoji(), ["😀", "🇫🇷", "a", "1"]],
  ["ipv6", z.ipv6(), ["::1", "1.2.3.4"]],
  ["cidrv6", z.cidrv6(), ["::1/64", "::1"]],
  ["base64", z.base64(), ["YQ==", "YQ"]],
  ["jwt", z.jwt(), ["eyJhbGciOiJIUzI1NiJ9.e30.YQ", 1]],
  ["patterns with flags", z.string().regex(/^a/iu).endsWith("z").max(3), ["Abz", "bz", "aZ", "abcz"]],
  ["a password", z.string().regex(/^(?=.*\d)(?=.*[a-z]).{4,}$/u), ["abc1", "abcd", "a1"]],
  ["a template", z.templateLiteral(["n", z.int()]), ["n12", "n"]],
  ["numbers", z.int().positive().multipleOf(2), [2, 2 ** 40, 0, 3, 2.5, 2 ** 60]],
  ["dates", z.date().min(new Date(5)).max(new Date(7)).nullable(), [new Date(5), null, new Date(4), new Date(8), 6]],
  ["bigints", z.bigint().positive(), [1n, 0n, 1]],
  ["literals", z.literal([5n, "a", undefined]), [5n, "a", null, 6n]],
  ["classes", z.union([z.instanceof(ObjectId), z.instanceof(Decimal128), z.instanceof(UUID), z.instanceof(RegExp)]),
    [new ObjectId("0".repeat(24)), Decimal128.fromString("1"), new UUID(ID), /a/u, 1, {}]],
  ["bytes", z.instanceof(Uint8Array), [Uint8Array.of(1), [1]]],
  ["an optional member with notes", z.enum(["a", "b"]).meta({ id: "letter", label: "x" }).readonly().optional(), ["a", undefined, "c", null]],
  ["a default", z.bigint().default(1n), [2n, ""]],
  ["a tuple", z.tuple([z.string(), z.date()]), [["a", new Date(1)], ["a"], ["a", new Date(1), 1]]],
  ["a record", z.record(z.string().length(1), z.boolean()), [{ a: true }, { ab: true }, { a: 1 }]],
  ["a union", z.discriminatedUnion("kind", [circle, square]), [{ kind: "square", side: 1n }, { kind: "circle", side: 1n }]],
  ["an intersection", z.object({ a: z.date() }).and(z.object({ b: z.null() })), [{ a: new Date(1), b: null }, { b: null }]],
  ["recursion", Tree, [{ at: new Date(1), children: [{ at: new Date(2), children: [] }] }, { at: new Date(1), children: [{ at: 1, children: [] }] }]],
  ["JSON", z.json(), [{ a: [1, null] }, { a: [new Date(1)] }]],
])("the database takes what zod takes: %s", async (_what, type, values) => {
  const schema = z.object({ v: type });
  const things = database.collection(`things-${collections++}`, { schema });
  const taken: boolean[] = [];

  for (const v of values) {
    const [result] = await Promise.allSettled([things.insert({ v })]);
    if (result.status === "rejected" && !isKvsError(result.reason, "SCHEMA_VIOLATION")) throw result.reason;
    taken.push(result.status === "fulfilled");
  }

  expect(taken).toEqual(values.map((v) => schema.safeParse({ v }).success));
  expect(new Set(taken).size).toBe(2);
});

test("each alternative of a document may have its _id, and no member that the schema does not name", async () => {
  const shapes = database.collection("shapes", { schema: z.union([circle, square]) });

  await shapes.insert({ kind: "circle", radius: 1 });

  await expect(shapes.insert({ kind: "circle", radius: 1, side: 1n } as never)).rejects.toThrow(
    "side is 1, and must be absent",
  );
});

test.each<[string, object, string]>([
  [
    "a transform",
    z.object({ a: z.string().transform(Number) }),
    "the type transform at /properties/a cannot be validated",
  ],
  ["an unknown class", z.object({ a: z.instanceof(URL) }), "the type custom at /properties/a"],
  ["zod/mini", mini.object({}), 'not "zod/mini"'],
])("%s is refused", (_what, schema, words) => {
  expect(() => database.collection("things", { schema } as never)).toThrow(words);
});
