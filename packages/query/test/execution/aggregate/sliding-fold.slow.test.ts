/** Wide windows are put together from parts. Each result is compared with that of the same rows as a partition of their own. */
import { Decimal128, type DocumentObject, Double } from "@kvs/codec";
import { createRandom, pick } from "@kvs/env/internal";
import { type Collection } from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { Sum } from "../../../src/language/expression/sum.ts";
import { newStorage, withDatabase } from "../../fixture.ts";

const ROWS = 180;
const sortBy = { at: 1 };

/** These give the same bits however their rows are grouped. */
const EXACT = {
  sum: { $sum: "$any" },
  longs: { $sum: "$long" },
  decimals: { $avg: "$decimal" },
  count: { $count: {} },
  min: { $min: "$any" },
  max: { $maxN: { input: "$any", n: 3 } },
  first: { $first: "$any" },
  last: { $lastN: { input: "$any", n: 2 } },
  top: { $topN: { output: "$_id", sortBy: { any: 1 }, n: 2 } },
  bottom: { $bottomN: { output: "$_id", sortBy: { any: 1 }, n: 2 } },
  all: { $push: "$any" },
  set: { $addToSet: "$any" },
  merged: { $mergeObjects: "$object" },
  area: { $integral: { input: "$n" } },
  scaled: { $minMaxScaler: { input: "$n" } },
};
const ROUNDED = {
  mean: { $avg: "$x" },
  spread: { $stdDevSamp: "$x" },
  covariance: { $covariancePop: ["$x", "$n"] },
};
const PERCENTILES = { $percentile: { input: "$any", p: [0, 0.3, 0.5, 1], method: "approximate" } };

function withRows(
  count: number,
  body: (rows: Collection<DocumentObject>) => Promise<void>,
): Promise<void> {
  const random = createRandom(1);
  const documents = Array.from({ length: count }, (_, _id) => ({
    _id,
    at: 2 * _id + random.below(2),
    n: random.below(1000),
    // One value is so large that a sum would lose the others for good, if it took that value out again.
    x: _id === 20 ? 1e30 : random.nextFloat(),
    long: 2n ** 54n + BigInt(random.below(9)),
    decimal: Decimal128.fromString(`${random.below(100)}.${random.below(100)}`),
    any:
      _id === 60
        ? Infinity
        : pick(random, [random.below(20), new Double(3), 3n, -0, null, undefined, "text"]),
    object: { [`k${random.below(9)}`]: _id },
  }));
  return withDatabase(newStorage(), async (database) => {
    await database.collection("rows").insertMany(documents);
    await body(database.collection("rows"));
  });
}

function windowed(functions: object, window?: object): object {
  const fields = Object.entries(functions).map(([name, given]) => [
    name,
    { ...given, ...(window && { window }) },
  ]);
  return { $setWindowFields: { sortBy, output: Object.fromEntries(fields) } };
}

test.each([
  [{ documents: [-70, 5] }, ({ _id }: Row) => ({ _id: { $gte: _id - 70, $lte: _id + 5 } })],
  [{ documents: ["current", "unbounded"] }, ({ _id }: Row) => ({ _id: { $gte: _id } })],
  [{ range: [-40, 110] }, ({ at }: Row) => ({ at: { $gte: at - 40, $lte: at + 110 } })],
])("the window %j gives what its rows give by themselves", (window, filterFor) =>
  withRows(ROWS, async (rows) => {
    const run = (...stages: object[]): Promise<DocumentObject[]> =>
      rows.aggregate(stages, { exact: true }).toArray();
    const all = await run(windowed({ ...EXACT, ...ROUNDED, percentiles: PERCENTILES }, window));

    for (const row of all.filter((_, at) => at % 11 === 0)) {
      const $match = filterFor(row as never);
      const [alone] = await run({ $match }, windowed({ ...EXACT, ...ROUNDED }), {
        $match: { _id: row["_id"] },
      });
      const [group] = await run({ $match }, { $group: { _id: null, percentiles: PERCENTILES } });
      const rounded = Object.keys(ROUNDED).map((name) => [
        name,
        expect.toSatisfy((value) => isClose(value, alone![name])),
      ]);
      expect(row).toStrictEqual({
        ...alone,
        ...Object.fromEntries(rounded),
        percentiles: group!["percentiles"],
      });
    }
  }),
);

interface Row {
  readonly _id: number;
  readonly at: number;
}

function isClose(...values: unknown[]): boolean {
  const [left, right] = values.map((value) =>
    value instanceof Double ? value.value : (value as number),
  );
  return Math.abs(left! - right!) <= 1e-12 * Math.abs(right!);
}

test("a window whose start moves takes a few steps for each row, however wide it is", () =>
  withRows(1000, async (rows) => {
    const added = vi.spyOn(Sum.prototype, "add");
    const sorted = vi.spyOn(Float64Array.prototype, "toSorted");

    for (const documents of [
      ["current", "unbounded"],
      [-300, 0],
    ])
      await rows
        .aggregate([windowed({ sum: { $sum: "$n" }, percentiles: PERCENTILES }, { documents })])
        .toArray();

    expect(added.mock.calls.length).toBeLessThan(2 * 1000 * 22);
    expect(sorted).toHaveBeenCalledTimes(2);
    vi.restoreAllMocks();
  }));
