/**
 * The inferred types of pipelines are true. Each expected result must fit the inferred type, which
 * the linter checks, and equal the real result.
 */
import { Decimal128 } from "@kvs/codec";
import { type AggregateCursor, defineDatabase } from "@kvs/protocol";
import { open } from "@kvs/query";
import { afterAll, expect, test } from "vitest";
import * as z from "zod";

const Thing = z.object({
  n: z.int().nullish(),
  long: z.bigint(),
  price: z.instanceof(Decimal128),
  at: z.date().optional(),
  list: z.array(z.object({ n: z.int().optional() })),
  part: z.object({ text: z.string() }).optional(),
});
const handle = await open(":memory:");
const things = handle
  .with(defineDatabase({ collections: { things: { schema: Thing } } }))
  .collection("things");
const price = Decimal128.fromString("1.5");
await things.insert({ _id: "a", long: 2n, price, list: [] });
afterAll(() => handle.close());

async function expectRow<Row>(cursor: AggregateCursor<Row>, row: NoInfer<Row>): Promise<void> {
  expect(await cursor.toArray()).toEqual([row]);
}

test("the types of accumulators allow what they return for missing fields", async () => {
  const groups = things.aggregate([
    {
      $group: {
        _id: "$n",
        sum: { $sum: "$n" },
        mean: { $avg: "$n" },
        least: { $min: "$at" },
        last: { $last: "$part.text" },
        all: { $push: "$n" },
        some: { $firstN: { input: "$at", n: 2 } },
        top: { $top: { sortBy: { n: 1 }, output: "$at" } },
        spread: { $stdDevSamp: "$long" },
      },
    },
  ]);

  const nulls = { mean: null, least: null, last: null, top: null, spread: null };
  await expectRow(groups, { _id: null, sum: 0, all: [], some: [null], ...nulls });
  await expectRow(things.aggregate([{ $group: { _id: { at: "$at" } } }]), { _id: { at: null } });
  await expectRow(things.aggregate([{ $group: { _id: { at: "$at", id: "$_id" } } }]), {
    _id: { at: undefined, id: "a" },
  });
});

test("the types of operators allow what they return for missing fields and empty arrays", async () => {
  const computed = things.aggregate([
    {
      $project: {
        _id: 0,
        path: "$part.text",
        paths: "$list.n",
        array: ["$at"],
        sum: { $add: ["$n", 1] },
        later: { $add: ["$at", 1] },
        age: { $subtract: ["$$NOW", "$at"] },
        rounded: { $round: [1.5, "$n"] },
        year: { $year: "$at" },
        day: { $dateToString: { date: "$at", onNull: 0 } },
        text: { $concat: ["$part.text", "!"] },
        upper: { $toUpper: "$part.text" },
        total: { $sum: "$list.n" },
        mean: { $avg: "$list.n" },
        most: { $max: "$list.n" },
        first: { $first: "$list" },
        picked: { $arrayElemAt: ["$list", "$n"] },
        mapped: { $map: { input: [1], in: "$at" } },
      },
    },
  ]);

  await expectRow(computed, {
    path: undefined,
    paths: [],
    array: [null],
    sum: null,
    later: null,
    age: null,
    rounded: null,
    year: null,
    day: 0,
    text: null,
    upper: "",
    total: 0,
    mean: null,
    most: null,
    first: undefined,
    picked: null,
    mapped: [null],
  });
});

test("the types of stages allow what they make of empty arrays and missing objects", async () => {
  const reshaped = things.aggregate([
    { $project: { list: 1, part: 1 } },
    { $set: { "list.x": 1, part: { x: 1 } } },
    { $unwind: { path: "$list", preserveNullAndEmptyArrays: true, includeArrayIndex: "i" } },
    { $lookup: { from: "things", pipeline: [{ $project: { long: 1 } }], as: "a.b" } },
  ]);

  await expectRow(reshaped, {
    _id: "a",
    list: undefined,
    part: { x: 1 },
    i: null,
    a: { b: [{ _id: "a", long: 2 }] },
  });
});

test("a declared long is a bigint only in a pipeline that computes nothing, and a decimal stays one", async () => {
  const sums = things.aggregate([
    { $group: { _id: "$long", long: { $sum: "$long" }, price: { $sum: "$price" } } },
    { $match: { price: { $gt: 1 } } },
  ]);

  await expectRow(things.aggregate([{ $project: { long: 1 } }]), { _id: "a", long: 2n });
  await expectRow(things.aggregate([{ $project: { long: { $size: "$list" } } }]), {
    _id: "a",
    long: 0,
  });
  await expectRow(sums, { _id: 2, long: 2, price });
});
