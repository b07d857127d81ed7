import { Decimal128, Double, ObjectId, encodeDocument, toHex } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { BUCKET_POINTS_MAX } from "../src/bucket.ts";
import { Bucket, encodeBucket } from "../src/index.ts";
import { PointFields } from "../src/point-fields.ts";

const range = (count: number) => Array.from({ length: count }, (_, n) => n);
/** A fixed sequence of integers below `end` that has no pattern which a column could use. */
const noise = (n: number, end: number) => (Math.imul(n * n + 1, 0x9e37_79b1) >>> 8) % end;
const around = (edge: number) => [edge - 1, edge, edge + 1];
const wide = (width: number, value: unknown, prefix = "f") =>
  Object.fromEntries(range(width).map((at) => [`${prefix}${at}`, value]));
const deep = (levels: number, value: unknown): unknown =>
  levels === 0 ? value : { d: deep(levels - 1, value) };
const uuid = (n: number) => `0198c0de-7a11-7c3f-9b2e-${n.toString(16).padStart(12, "0")}`;

function pointsOf(values: readonly unknown[]): Uint8Array[] {
  return values.map((v) => encodeDocument({ t: new Date(0), v } as never));
}

/** Compresses the values as the field `v`, and expects them to come back with the same bytes. */
function compressed(values: readonly unknown[]): { bucket: Bucket; bytes: number } {
  const points = pointsOf(values);
  const encoded = encodeBucket(points, "t");
  const bucket = new Bucket(encoded);
  expect(bucket.points().map((point) => toHex(point))).toEqual(points.map((point) => toHex(point)));
  return { bucket, bytes: encoded.length };
}

test.each<[string, unknown[]]>([
  [
    "integers",
    [-(2 ** 31), -0x8000, -0x80, -0x20, 0, 0x80, 0x100, 2 ** 16, 2 ** 32].flatMap(around),
  ],
  ["doubles", [0, -0, new Double(0), 0.1, Number.NaN, Infinity, ...around(2 ** 49), 1e-12, 1e-13]],
  ["longs", [-(2 ** 49), -(2 ** 32), 0, 2 ** 32, 2 ** 49].flatMap(around).map(BigInt)],
  [
    "dates",
    [0, 1000 * 2 ** 32, 1000 * 2 ** 34, 2 ** 49, -(2 ** 49)]
      .flatMap(around)
      .map((ms) => new Date(ms)),
  ],
  ["arrays", [15, 16, 17].map((length) => range(length))],
  ["objects", [15, 16, 17].map((width) => wide(width, 1))],
  ["strings", [uuid(1), uuid(2).replace("-", "0"), uuid(3).replace("0", "g"), `${uuid(4)}0`]],
])("%s at the edges of their encodings come back with the same bytes", (_type, values) => {
  expect(compressed(values).bucket.count).toBe(values.length);
  for (const value of values) compressed([value, value, value]);
});

test.each<[what: string, path: string, valueOf: (n: number) => unknown, type: string]>([
  ["a long of 2^49", "v", (n) => BigInt(n * 2 ** 49), "number"],
  ["a greater long", "v", (n) => BigInt(n * 2 ** 49 + 1), "unknown"],
  ["a date of 2^49", "v", (n) => new Date(n * 2 ** 49), "date"],
  ["a later date", "v", (n) => new Date(n * 2 ** 49 + 1), "unknown"],
  ["a repeated date", "v", () => new Date(5), "date"],
  ["a repeated number", "v", () => 5, "constant"],
  ["a repeated object", "v", () => ({ a: 1, b: [2] }), "constant"],
  ["a string that one point lacks", "v", (n) => (n === 0 ? undefined : "a"), "unknown"],
  ["a value at level 8", `v${".d".repeat(7)}`, (n) => deep(7, n), "number"],
  ["a value at level 9", `v${".d".repeat(8)}`, (n) => deep(8, n), "unknown"],
  ["one of 1,000 names", "v.f0", (n) => wide(1000, n), "number"],
  ["one of 1,001 names", "v.f0", (n) => wide(1001, n), "unknown"],
  ["one of twice 501 names", "v.00", (n) => wide(501, n, String(n)), "unknown"],
  ...[31, 32, 255, 256].map((length): [string, string, (n: number) => unknown, string] => {
    const name = "x".repeat(length);
    return [`a name of ${length} bytes`, `v.${name}`, (n) => ({ [name]: n }), "number"];
  }),
])("the summary of %s has its type", (_what, path, valueOf, type) => {
  const { bucket } = compressed([valueOf(0), valueOf(1)]);

  expect(bucket.summaryOf(path.split(".")).type).toBe(type);
});

test.each<[unknown[], object]>([
  [[null, 1, 2], { type: "number", min: 1, max: 2, isComplete: false }],
  [[1, 2, null], { type: "number", min: 1, max: 2, isComplete: false }],
  [[1, 2, null, true], { type: "unknown" }],
  [[1, 2, null, new Date(3)], { type: "unknown" }],
])("the bounds of %j are known only if all other values are null", (values, summary) => {
  expect(compressed(values).bucket.summaryOf(["v"])).toEqual(summary);
});

test("the values of a field have its type, and tell doubles from integers", () => {
  const valuesOf = (...values: unknown[]) => compressed(values).bucket.valuesOf(["v"]);

  const numbers = valuesOf(1, 1.5, new Double(2), 3);

  expect(numbers?.type === "number" && [...numbers.doubles()]).toEqual([0, 1, 1, 0]);
  expect(valuesOf(1n, 2n)).toEqual({ type: "long", values: Float64Array.of(1, 2) });
  expect(valuesOf(new Date(1), new Date(2))).toEqual({
    type: "date",
    values: Float64Array.of(1, 2),
  });
  expect(valuesOf(1, 2, undefined)).toBeUndefined();
});

// Each limit is the size that the column has today, so a change that wastes a byte must say so here.
test.each<[string, number, (n: number) => unknown]>([
  ["noise", 388, (n) => noise(n, 256)],
  ["noise with a common divisor", 239, (n) => 5 + 1000 * noise(n, 16)],
  ["noise with one outlier", 387, (n) => (n === 70 ? 1e9 : noise(n, 4))],
  ["noise of 40 bits", 1588, (n) => BigInt(noise(n, 256) * 2 ** 32 + n)],
  ["a noisy counter", 203, (n) => 1000 * n + noise(n, 4)],
  ["a falling counter", 203, (n) => -1000 * n - noise(n, 4)],
  ["a noisy parabola", 240, (n) => 50 * n * n + noise(n, 4)],
  ["steps", 87, (n) => n >> 6],
  ["two digits", 463, (n) => noise(n, 1000) / 100],
  ["twelve digits", 460, (n) => noise(n, 1000) / 1e12],
  ["one digit and a few with five", 259, (n) => (n % 50 === 0 ? 0.12345 : (5000 + n) / 10)],
  ["one digit and many with three", 613, (n) => (n % 3 === 0 ? 0.123 : noise(n, 100) / 10)],
  ["fractions with a NaN", 805, (n) => (n === 9 ? Number.NaN : Math.fround(1 / (n + 3)))],
  ["strings in turn", 152, (n) => ["a", "b", "ab"][n % 3]],
  ["one string beside numbers", 145, (n) => (n % 2 === 0 ? n : "none")],
  ["distinct UUIDs", 75, (n) => uuid(n)],
  ["16 UUIDs in turn", 842, (n) => uuid(noise(n % 16, 2 ** 24))],
  [
    "ids of two processes",
    179,
    (n) =>
      new ObjectId(
        uuid(n)
          .slice(-12)
          .padStart(24, `${n % 2}`),
      ),
  ],
  ["objects of two layouts", 175, (n) => (n % 4 === 0 ? { b: n, a: n } : { a: n })],
  ["arrays of 32 counters", 1019, (n) => range(32).map(() => n)],
  ["two long arrays in turn", 179, (n) => range(33).map(() => n % 2)],
])("a bucket of 300 points with %s takes at most %i bytes", (_what, bytesMax, valueOf) => {
  expect(compressed(range(300).map(valueOf)).bytes).toBeLessThanOrEqual(bytesMax);
});

test("points that cannot form a bucket are a bug of the caller", () => {
  const [point] = pointsOf([1]);
  const tooMany = Array.from({ length: BUCKET_POINTS_MAX + 1 }, () => point!);
  const refusals: [readonly Uint8Array[], string][] = [
    [[], "the points fit one bucket"],
    [tooMany, "the points fit one bucket"],
    [[encodeDocument(1)], "a point is an object"],
    ...[{}, { t: 1 }].map((other): [Uint8Array[], string] => [
      [point!, encodeDocument(other)],
      "each point has a date in its time field",
    ]),
    [[1, 2].map((t) => encodeDocument({ t })), "each point has a date in its time field"],
  ];

  for (const [points, message] of refusals)
    expect(() => encodeBucket(points, "t")).toThrow(message);
});

test.each<[string, unknown]>([
  ["an ObjectId", new ObjectId("0123456789abcdef01234567")],
  ["a decimal", new Decimal128("1.5")],
  ["bytes that resemble a date", new Uint8Array(12).fill(0xff)],
])("%s in the time field is not a time", (_what, t) => {
  const fields = new PointFields("t");

  fields.read(encodeDocument({ t } as never));

  expect(fields.timeMs).toBeNaN();
});
