/** The fixture holds buckets of MongoDB 8.3: `node tools/oracle/src/record-buckets.ts FILE` writes it. */
import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";
import { type AnyDocument, decodeExact, entriesOf, toJson } from "@kvs/codec/internal";
import { createRandom, isKvsError } from "@kvs/env";
import type { TimeSeriesOptions } from "@kvs/protocol";
import { Binary, type Document, deserialize, serialize } from "bson";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { BucketWriter, pointsOf } from "../../src/commands/buckets.ts";
import { storedFromBson } from "../wire/stored-from-bson.ts";

const FILE = new URL("../fixtures/buckets.bson.br", import.meta.url);
const RECORDED = deserialize(brotliDecompressSync(readFileSync(FILE)), {
  promoteValues: false,
  bsonRegExp: true,
}) as { timeseries: TimeSeriesOptions; buckets: Document[]; points: Document[] };
const OPTIONS = { ...RECORDED.timeseries, bucketMaxSpanSeconds: 86_400 };
const TURNS = { wait: () => undefined };
/** A literal date, as a column begins with one. */
const DATE = [9, 0, 0, 0, 0, 0, 0, 0, 0, 0];
/** Sixteen words that each repeat the last slot 1,920 times. */
const REPEATS = [0x8f, ...Array.from({ length: 16 }, () => [0xff, 0, 0, 0, 0, 0, 0, 0]).flat()];

const stored = (document: Document): Uint8Array => storedFromBson(serialize(document));
const column = (...bytes: readonly number[]): Binary => new Binary(Uint8Array.from(bytes), 7);
const read = (bucket: Document): Promise<Uint8Array[]> => pointsOf(stored(bucket), OPTIONS, TURNS);

/** With their types. Neither the points nor their fields have an order. */
function textsOf(points: readonly Uint8Array[]): string[] {
  const fieldsOf = (point: Uint8Array): string[] =>
    entriesOf(decodeExact(point) as AnyDocument).map((field) => toJson(field, "canonical"));
  return points.map((point) => fieldsOf(point).toSorted().join()).toSorted();
}

async function bucketsOf(points: readonly Document[], isCollated = false): Promise<Uint8Array[]> {
  const writer = new BucketWriter(createRandom(1), OPTIONS, isCollated);
  for (const point of points) await writer.add(stored(point), TURNS);
  await writer.closeAll(TURNS);
  return writer.buckets;
}

test("MongoDB's compressed buckets give the points that MongoDB reads from them", async () => {
  const points = await Promise.all(RECORDED.buckets.map(read));

  expect(textsOf(points.flat())).toEqual(textsOf(RECORDED.points.map(stored)));
});

test("the buckets that are written give their points again", async () => {
  const points = RECORDED.points.filter((_, at) => at % 4 === 0);

  const buckets = await bucketsOf(points);

  const again = await Promise.all(buckets.map((bucket) => pointsOf(bucket, OPTIONS, TURNS)));
  expect(textsOf(again.flat())).toEqual(textsOf(points.map(stored)));
});

test("a bucket has one series, one day and one shape, and bounds each member", async () => {
  const at = (time: string): Date => new Date(`2024-01-0${time}Z`);
  const point = { at: at("1T10:30:00"), sensor: 1, v: { x: 1, y: ["b"] } };

  const buckets = await bucketsOf([
    point,
    { at: at("1T23:59:59"), sensor: 1, v: { x: 2.5, y: ["a"] } },
    { ...point, sensor: 2 },
    { ...point, at: at("2T00:00:00") },
    { ...point, v: { x: "1", y: ["b"] } },
  ]);

  expect(buckets).toHaveLength(4);
  const first = JSON.parse(toJson(decodeExact(buckets[0]!))) as Document;
  expect(first).toMatchObject({
    control: { min: { v: { x: 1, y: ["a"] } }, max: { v: { x: 2.5, y: ["b"] } } },
    meta: 1,
  });
  expect(JSON.stringify(first["control"].min.at)).toContain("2024-01-01T10:00:00");
  expect(JSON.stringify(first["_id"])).toContain((+at("1T10:00:00") / 1000).toString(16));
  expect(
    await bucketsOf(
      ["a", "B", "a"].map((v) => ({ ...point, v })),
      true,
    ),
  ).toHaveLength(2);
});

test("a few bytes that would expand without bound are refused", async () => {
  const long = [2, 0, 0, 0x10, 0, 0, ...Array.from({ length: 4095 }, () => 120), 0];

  const many = read({ data: { at: column(...DATE, ...REPEATS, ...REPEATS, ...REPEATS, 0) } });
  const large = read({
    data: { at: column(...DATE, ...REPEATS, 0), v: column(...long, ...REPEATS, 0) },
  });

  await Promise.all([
    expect(many).rejects.toThrow("more than 65536 points"),
    expect(large).rejects.toThrow("more than 64 MiB"),
  ]);
});

test("a column that is cut short is refused, and one with flipped bits is read or refused", async () => {
  const random = createRandom(2);
  const { data } = RECORDED.buckets.find(({ data: { nested } }) => nested?.length() > 150)!;
  const times = Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [at, new Date(at)]));
  const whole = (data["nested"] as Binary).value();

  const cut = whole.subarray(0, -1);
  await expect(read({ data: { at: times, v: new Binary(cut, 7) } })).rejects.toThrow(
    "invalid compressed column",
  );
  for (let round = 0; round < repeats(100); round++) {
    const bytes = Uint8Array.from(whole);
    bytes[random.below(150)]! ^= 1 << random.below(8);
    const outcome = await read({ data: { at: data["at"], v: new Binary(bytes, 7) } }).then(
      () => true,
      isKvsError,
    );
    expect(outcome).toBe(true);
  }
});
