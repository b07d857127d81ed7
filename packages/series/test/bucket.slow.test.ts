import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import {
  Decimal128,
  type DocumentObject,
  Double,
  ObjectId,
  crc32,
  decodeDocument,
  encodeDocument,
  fromHex,
  toHex,
} from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Bucket, encodeBucket } from "../src/index.ts";

const START_MS = Date.UTC(2026, 0, 1);
const DAMAGED = expect.objectContaining({ code: "SERIES_BUCKET_DAMAGED" });

const date = fc.oneof(
  fc.date({ noInvalidDate: true }),
  fc.nat(100_000).map((ms) => new Date(START_MS + ms)),
  fc.integer({ min: -9, max: 9 }).map((seconds) => new Date(seconds * 1000)),
);
const objectId = fc
  .tuple(fc.nat(2 ** 32 - 1), fc.nat(2), fc.oneof(fc.nat(2 ** 24 - 1), fc.nat(3)))
  .map(([seconds, process, counter]) => idOf(seconds, process, counter));
const SCALARS: fc.Arbitrary<unknown>[] = [
  date,
  objectId,
  fc.double(),
  fc.float(),
  fc.integer(),
  fc.maxSafeInteger(),
  fc.integer({ min: -300, max: 70_000 }).map((cents) => cents / 100),
  fc.nat(2 ** 32 - 1).map((value) => (value % 2 === 0 ? new Double(value) : value)),
  fc.bigInt(-(2n ** 63n), 2n ** 64n - 1n),
  fc.bigInt(-(2n ** 49n), 2n ** 49n),
  fc.string({ maxLength: 90 }),
  fc.uuid().map((id) => (id.endsWith("0") ? id.toUpperCase() : id)),
  fc.uint8Array(),
  fc.constantFrom<unknown>(null, true, false, -0, Number.NaN, 2 ** 49, new Decimal128("1.50")),
];
const name = fc.constantFrom("a", "b", "", "é", "__proto__", "1", "long".repeat(9));
const { anything } = fc.letrec<{ anything: unknown }>((tie) => ({
  anything: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(...SCALARS),
    fc.array(tie("anything"), { maxLength: 3 }),
    fc.array(fc.tuple(name, tie("anything")), { maxLength: 3 }).map((entries) => new Map(entries)),
  ),
}));

test("points with any fields in any order come back with the same bytes", async () => {
  const point = fc
    .tuple(fc.array(fc.tuple(name, anything), { maxLength: 4 }), date, fc.nat(4))
    .map(([entries, time, place]) => new Map(entries.toSpliced(place, 0, ["t", time])));

  await fc.assert(
    fc.property(fc.array(point, { minLength: 1, maxLength: 12, size: "max" }), (points) => {
      const bucket = expectRoundTrip(points);

      const times = points.map((each) => (each.get("t") as Date).getTime());
      expect([...bucket.times()]).toEqual(times);
      expect([bucket.minTimeMs, bucket.maxTimeMs]).toEqual([
        Math.min(...times),
        Math.max(...times),
      ]);
    }),
  );
});

test("a long column of one type comes back with the same bytes, and lies within its bounds", async () => {
  const column = fc
    .constantFrom(...SCALARS)
    .chain((value) => fc.array(value, { minLength: 1, maxLength: 200, size: "max" }));

  await fc.assert(
    fc.property(column, (values) => {
      const bucket = expectRoundTrip(values.map((v) => ({ t: new Date(0), v })));

      const summary = bucket.summaryOf(["v"]);
      if (summary.type !== "number" && summary.type !== "date") return;
      const numbers = decoded(bucket.points()).flatMap(({ v }) => (v === null ? [] : [Number(v)]));
      expect([summary.min, summary.max]).toEqual([Math.min(...numbers), Math.max(...numbers)]);
    }),
  );
});

test("wide objects, long arrays and deep values come back with the same bytes", () => {
  const wide = (width: number, n: number) =>
    Object.fromEntries(Array.from({ length: width }, (_, at) => [`f${at}`, at + n]));
  const deep = (levels: number, n: number): unknown =>
    levels === 0 ? n : n === levels ? null : { d: deep(levels - 1, n) };

  for (const make of [
    (n: number) => wide(20, n),
    (n: number) => wide(1200, n),
    (n: number) => ({ list: Object.values(wide(20, n)), longer: Object.values(wide(40, n)) }),
    (n: number) => ({ deep: deep(14, n), text: "x".repeat(100_000 + n) }),
  ]) {
    const bucket = expectRoundTrip(series(16, make));

    expect(bucket.times()[2]).toBe(START_MS + 2000);
  }
});

test("a name with a longer header than it needs is the same field", () => {
  const points = ["82 a174 d6ff00000000 a176 01", "82 a174 d6ff00000001 d90176 09"];

  const bucket = new Bucket(
    encodeBucket(
      points.map((point) => fromHex(point.replaceAll(" ", ""))!),
      "t",
    ),
  );

  expect(decoded(bucket.points({ fields: new Set(["v"]) }))).toMatchObject([{ v: 1 }, { v: 9 }]);
  expect(bucket.summaryOf(["v"])).toEqual({ type: "unknown" });
});

test("a selection has the chosen fields of the chosen points", () => {
  const bucket = bucketOf(series(5, (n) => (n === 3 ? { b: n } : { a: n, b: n, c: n })));

  const points = bucket.points({ indexes: [4, 3], fields: new Set(["c", "a", "z"]) });

  expect(decoded(points)).toEqual([{ a: 4, c: 4 }, {}]);
});

test("a bucket knows the bounds of numbers and dates, and which fields are constant or absent", () => {
  const bucket = bucketOf(
    series(4, (n) => ({
      meta: { id: 7 },
      inner: { v: n - 0.5 },
      gaps: n === 1 ? null : n,
      rare: n > 1 ? BigInt(n) : undefined,
      id: idOf(1, 2, 3),
      mixed: n === 1 ? "one" : n,
      nan: n === 1 ? Number.NaN : n,
      list: [{ v: n }],
    })),
  );
  const summary = (path: string) => bucket.summaryOf(path.split("."));

  expect(summary("t")).toMatchObject({ type: "date", min: START_MS, max: START_MS + 3000 });
  expect(summary("meta")).toEqual({ type: "constant", value: encodeDocument({ id: 7 }) });
  expect(summary("inner.v")).toEqual({ type: "number", min: -0.5, max: 2.5, isComplete: true });
  expect(summary("gaps")).toEqual({ type: "number", min: 0, max: 3, isComplete: false });
  expect(summary("rare")).toEqual({ type: "number", min: 2, max: 3, isComplete: false });
  expect(summary("id")).toEqual({ type: "constant", value: encodeDocument(idOf(1, 2, 3)) });
  expect(summary("inner.w")).toEqual({ type: "absent" });
  for (const path of ["mixed", "nan", "list", "list.v", "meta.id"])
    expect(summary(path)).toEqual({ type: "unknown" });
  expect(bucket.valuesOf(["inner", "v"])?.values).toEqual(Float64Array.of(-0.5, 0.5, 1.5, 2.5));
  expect(bucket.valuesOf(["gaps"])).toBeUndefined();
});

test.each<[string, number, (n: number) => unknown]>([
  ["a constant object", 0.05, () => ({ site: "north", sensor: 17 })],
  ["a counter", 0.05, (n) => 1_000_000 + 7 * n],
  ["a clock that slows down", 0.05, (n) => new Date(START_MS + n * n)],
  [
    "an ObjectId",
    0.1,
    (n) => idOf(1.7e9 + Math.floor(n / 400), 1, (16_770_000 + 50 * n) % 2 ** 24),
  ],
  ["a UUID of version 7", 10, (n) => uuidOf(START_MS + 3 * n)],
  ["one of three UUIDs", 0.45, (n) => uuidOf((n * n + (n >> 2)) % 3)],
  ["one of four strings", 0.35, (n) => ["idle", "busy", "down", "up"][(n * n + (n >> 2)) % 4]],
  ["a slow wave with two digits", 0.6, (n) => Math.round(2000 + 300 * Math.sin(n / 50)) / 100],
  [
    "such a wave with a few NaNs",
    0.7,
    (n) => (n % 300 === 7 ? Number.NaN : (2000 + (n % 9)) / 100),
  ],
  ["a float of 32 bits", 3.2, (n) => Math.fround(20 + Math.sin(n))],
  ["a double", 6.6, (n) => 20 + Math.sin(n)],
])("%s takes at most %d bytes for a point", (_, bytesMax, valueOf) => {
  const sizeOf = (make: (n: number) => object) => encode(series(1000, make)).length;

  const bytes = sizeOf((n) => ({ v: valueOf(n) })) - sizeOf(() => ({}));

  expect(bytes / 1000).toBeLessThanOrEqual(bytesMax);
});

test("a bucket that is cut short or has a flipped bit is refused", () => {
  const bytes = encode(varied());

  for (let at = 0; at < bytes.length; at++) {
    const flipped = bytes.with(at, bytes[at]! ^ (1 << (at % 8)));

    expect(() => new Bucket(bytes.subarray(0, at))).toThrow(DAMAGED);
    expect(() => new Bucket(flipped)).toThrow(DAMAGED);
  }
});

test("damage under a right checksum gives no other error", () => {
  const bytes = encode(varied());
  const errors: unknown[] = [];

  for (let bit = 0; bit < 8 * (bytes.length - 4); bit++) {
    const flipped = bytes.with(bit >> 3, bytes[bit >> 3]! ^ (1 << (bit % 8)));
    new DataView(flipped.buffer).setUint32(bytes.length - 4, crc32(flipped.subarray(0, -4)), true);
    try {
      const bucket = new Bucket(flipped);
      bucket.times();
      bucket.summaryOf(["v"]);
      bucket.points();
    } catch (error) {
      errors.push(error);
    }
  }

  expect(errors.length).toBeGreaterThan(100);
  expect(errors).toEqual(errors.map(() => DAMAGED));
});

test("the example of the format's page is what the package writes", () => {
  const page = readFileSync(new URL("../../../docs/formats/series-bucket.md", import.meta.url));
  const example = /```hex\n([^`]+)```/.exec(page.toString())![1]!.replaceAll(/ {2}.*|\s/g, "");

  const bytes = encode([21.5, 21.7, 22].map((v, n) => ({ t: new Date(n * 1000), v })));

  expect(toHex(bytes)).toBe(example);
});

function idOf(seconds: number, process: number, counter: number): ObjectId {
  const hex = (value: number, digits: number) => value.toString(16).padStart(digits, "0");
  return new ObjectId(hex(seconds, 8) + hex(process, 10) + hex(counter, 6));
}

function uuidOf(ms: number): string {
  const time = ms.toString(16).padStart(12, "0");
  const random = createHash("sha256").update(time).digest("hex");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(0, 3)}-9${random.slice(3, 6)}-${random.slice(6, 18)}`;
}

function series(count: number, make: (n: number) => object): object[] {
  return Array.from({ length: count }, (_, n) => ({
    t: new Date(START_MS + n * 1000),
    ...make(n),
  }));
}

/** Points with a column of each kind. */
function varied(): object[] {
  return series(6, (n) => ({
    _id: idOf(n, n % 2, n * n),
    u: n < 2 ? uuidOf(n) : undefined,
    v: [1.5, null, Math.PI, 2, 3, 4.25][n],
    inner: n % 3 === 0 ? undefined : { list: [BigInt(n), `s${n % 2}`] },
  }));
}

function encode(points: readonly object[]): Uint8Array {
  return encodeBucket(
    points.map((point) => encodeDocument(point as DocumentObject)),
    "t",
  );
}

function bucketOf(points: readonly object[]): Bucket {
  return new Bucket(encode(points));
}

function decoded(points: readonly Uint8Array[]): DocumentObject[] {
  return points.map((point) => decodeDocument(point) as DocumentObject);
}

function expectRoundTrip(points: readonly object[]): Bucket {
  const bucket = bucketOf(points);
  const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
  expect(bucket.points().map(hex)).toEqual(
    points.map((point) => hex(encodeDocument(point as DocumentObject))),
  );
  return bucket;
}

test("the points of a small bucket take a small buffer", () => {
  const bucket = new Bucket(encodeBucket([encodeDocument({ t: new Date(1) })], "t"));

  expect(bucket.points()[0]!.buffer.byteLength).toBeLessThan(1000);
});
