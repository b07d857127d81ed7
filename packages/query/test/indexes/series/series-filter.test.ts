import { Double, encodeDocument, encodeValueKey } from "@kvs/codec";
import { Bucket, encodeBucket } from "@kvs/series";
import { expect, test } from "vitest";
import { SeriesFilter } from "../../../src/indexes/series/series-filter.ts";
import { ARRAY_SERIES_END, seriesOf } from "../../../src/indexes/series/series-rows.ts";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";

const SERIES = { space: 16, timeField: "at", metaField: "m", windowMs: 1000, hasDirectory: true };
const range = (count: number) => Array.from({ length: count }, (_, n) => n);
const date = (ms: number) => new Date(ms);
/** A string whose encoding has this length. */
const textOf = (bytes: number) => "x".repeat(bytes - 3);

async function filterOf(filter: object, series = SERIES): Promise<SeriesFilter> {
  const prepared = new SeriesFilter(parseFilter(filter), undefined, series);
  await prepared.prepare({ wait: () => undefined });
  return prepared;
}

function bucketOf(make: (n: number) => object): Bucket {
  const points = range(4).map((n) => encodeDocument({ at: date(10 + n), ...make(n) }));
  return new Bucket(encodeBucket(points, "at"));
}

const BUCKET = bucketOf((n) => ({
  m: { id: 7 },
  v: 10 + n,
  inner: { long: BigInt(n) },
  gaps: n === 1 ? null : n,
  word: `w${n}`,
  longest: textOf(1024),
  tooLong: textOf(1025),
}));

/** The points that are known to match, or those that are left to test, or nothing if the bucket is skipped. */
type Outcome = { matches: number[] } | { candidates: number[] } | undefined;
const SKIPPED = undefined;
const ALL = { matches: [0, 1, 2, 3] };
const UNKNOWN = { candidates: [0, 1, 2, 3] };

test.each<[object, Outcome]>([
  [{}, ALL],
  [{ v: { $gte: 10, $lte: 13 } }, ALL],
  [{ v: { $gt: 10 } }, { matches: [1, 2, 3] }],
  [{ v: { $gt: 10, $lt: 13 } }, { matches: [1, 2] }],
  [{ v: { $gte: 13 } }, { matches: [3] }],
  [{ v: { $lte: 10 } }, { matches: [0] }],
  [{ v: { $gt: 13 } }, SKIPPED],
  [{ v: { $lt: 10 } }, SKIPPED],
  [{ v: 9 }, SKIPPED],
  [{ v: 14 }, SKIPPED],
  [{ v: 11.5 }, { matches: [] }],
  [{ v: 11n }, { matches: [1] }],
  [{ v: new Double(12) }, { matches: [2] }],
  [{ v: date(11) }, SKIPPED],
  [{ at: { $lt: date(12) } }, { matches: [0, 1] }],
  [{ at: 11 }, SKIPPED],
  [{ "inner.long": { $gte: 2 } }, { matches: [2, 3] }],
  [{ v: { $lt: 2n ** 53n + 1n } }, UNKNOWN],
  [{ v: { $lt: Infinity } }, UNKNOWN],
  [{ v: { $in: [9, 14] } }, SKIPPED],
  [{ v: { $in: [10, 13] } }, UNKNOWN],
  [{ v: { $in: [9, "a"] } }, UNKNOWN],
  [{ v: { $in: [9, /a/] } }, UNKNOWN],
  [{ v: { $in: range(64).map((n) => -n) } }, SKIPPED],
  [{ v: { $in: range(65).map((n) => -n) } }, UNKNOWN],
  [{ gaps: { $gte: 0 } }, UNKNOWN],
  [{ gaps: { $gt: 3 } }, SKIPPED],
  [{ word: "w1", v: { $lt: 12 } }, { candidates: [0, 1] }],
  [{ "m.id": 7 }, ALL],
  [{ "m.id": 8 }, SKIPPED],
  [{ "inner.absent": null }, ALL],
  [{ absent: 1 }, SKIPPED],
  [{ longest: "y" }, SKIPPED],
  [{ tooLong: "y" }, UNKNOWN],
  [{ v: { $not: { $gt: 13 } } }, ALL],
  [{ v: { $not: { $gte: 10 } } }, SKIPPED],
  [{ v: { $not: { $gt: 10 } } }, UNKNOWN],
  [{ $or: [{ v: 9 }, { "m.id": 7 }] }, ALL],
  [{ $or: [{ v: 9 }, { "m.id": 7, v: 14 }] }, SKIPPED],
  [{ $or: [{ v: 9 }, { v: 11 }] }, UNKNOWN],
  [{ $nor: [{ v: 9 }, { "m.id": 8 }] }, ALL],
  [{ $nor: [{ v: 9 }, { "m.id": 7 }] }, SKIPPED],
  [{ $or: range(63).map((n) => ({ [`absent${n}`]: 1 })) }, SKIPPED],
  [{ $or: range(64).map((n) => ({ [`absent${n}`]: 1 })) }, UNKNOWN],
])("the filter %o selects %j by the bounds, constants and columns", async (filter, outcome) => {
  const selection = (await filterOf(filter)).select(BUCKET);

  const name = selection?.isDecided === true ? "matches" : "candidates";
  expect(selection && { [name]: [...selection.indexes] }).toEqual(outcome);
});

test("the answer for one bucket's constant is not reused for another constant or another depth", async () => {
  const filter = await filterOf({ "m.id": 7 });
  const buckets = [
    bucketOf(() => ({ m: 7 })),
    bucketOf((n) => ({ m: { id: 7, n } })),
    bucketOf((n) => ({ m: { id: 8, n } })),
  ];

  expect(buckets.map((bucket) => filter.select(bucket)?.isDecided)).toEqual([
    SKIPPED,
    true,
    SKIPPED,
  ]);
});

test.each<[object, number, number]>([
  [{ at: { $gte: date(5), $lte: date(9) } }, 5, 9],
  [{ at: { $gt: date(5), $lt: date(9) } }, 6, 8],
  [{ at: { $in: [date(9), date(5), date(7)] } }, 5, 9],
  [{ $or: [{ at: date(5) }, { at: { $gt: date(7) } }] }, 5, Infinity],
  [{ $or: [{ at: date(5) }, { v: 1 }] }, -Infinity, Infinity],
  [{ $nor: [{ at: date(5) }] }, -Infinity, Infinity],
  [{ at: { $gt: 5 }, other: date(5) }, -Infinity, Infinity],
])("the matches of %j lie between the times %d and %d", async (filter, fromMs, toMs) => {
  expect(await filterOf(filter)).toMatchObject({ fromMs, toMs });
});

test("an appended point may match if it has a time in the range, and a named series or an array", async () => {
  const filter = await filterOf({ at: { $gte: date(5), $lte: date(6) }, m: { $in: ["a", "b"] } });
  const series = [seriesOf("b"), seriesOf(["c"]), seriesOf("c"), ARRAY_SERIES_END];

  const byTime = [4, 5, 6, 7].map((timeMs) => filter.admits({ timeMs, series: seriesOf("a") }));
  const bySeries = series.map((each) => filter.admits({ timeMs: 5, series: each }));

  expect(byTime).toEqual([false, true, true, false]);
  expect(bySeries).toEqual([true, true, false, false]);
});

test.each<[object, boolean[]]>([
  [{ "m.id": 7, v: 1 }, [true, false, false]],
  [{ "m.id": { $ne: 7 } }, [false, true, true]],
  [{ m: { $exists: false } }, [false, false, true]],
])("the filter %j admits the meta values that may match", async (given, admitted) => {
  const filter = await filterOf(given);
  const metas = [encodeDocument({ id: 7 }), encodeDocument({ id: 8 }), new Uint8Array(0)];

  expect(metas.map((meta) => filter.admitsMeta(meta))).toEqual(admitted);
});

const pathOf = (names: number) => `m${".a".repeat(names - 1)}`;
const listed = (count: number) => range(count).map((n) => [n, n]);

test.each<[object, Record<string, number[][]>]>([
  [{ "m.id": 7, v: 1 }, { "m.id": [[7, 7]] }],
  [{ "m.id": { $gte: 2, $lte: 5 } }, { "m.id": [[2, 5]] }],
  [{ "m.id": { $gte: 5, $lte: 2 } }, { "m.id": [] }],
  [{ "m.id": { $in: [0, 1, 2], $lte: 1 } }, { "m.id": listed(2) }],
  [{ $and: [{ "m.id": { $lte: 1 } }, { "m.id": { $in: [0, 1, 2] } }] }, { "m.id": listed(2) }],
  [{ $and: [{ "m.id": { $in: [0, 1] } }, { "m.id": { $in: [1, 2] } }] }, { "m.id": listed(2) }],
  [{ "m.id": { $in: range(256) } }, { "m.id": listed(256) }],
  [{ [pathOf(16)]: 0, [pathOf(17)]: 0 }, { [pathOf(16)]: listed(1) }],
  [
    Object.fromEntries(range(9).map((n) => [`m.f${n}`, 0])),
    Object.fromEntries(range(8).map((n) => [`m.f${n}`, listed(1)])),
  ],
  [{ "m.id": { $in: range(257) } }, {}],
  [{ "m.id": null, "m.inner": { a: 1 } }, {}],
  [{ m: "named", "m.id": 7 }, {}],
])(
  "the directory looks up the ranges of labels that a filter allows: case %#",
  async (filter, all) => {
    const labels = Object.entries(all).map(([path, ranges]) => ({
      path,
      ranges: ranges.map((ends) => ends.map((end) => encodeValueKey(end))),
    }));

    expect((await filterOf(filter)).labels).toEqual(labels);
    expect((await filterOf(filter, { ...SERIES, hasDirectory: false })).labels).toEqual([]);
  },
);

test("a filter names up to 256 series", async () => {
  const countOf = async (m: object) => (await filterOf({ m })).series?.size;

  expect(await countOf({ $in: range(256) })).toBe(256);
  expect(await countOf({ $in: range(257) })).toBeUndefined();
  expect(await countOf({ $gte: 1 })).toBeUndefined();
});
