import { Decimal128, Double, ObjectId } from "@kvs/codec";
import { createRandom, pick } from "@kvs/env";
import { ExecutorCollection, hostedExecutor } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim";
import { expect, test, vi } from "vitest";
import { PipelineRun } from "../../../src/execution/aggregate/pipeline-run.ts";
import { openDatabase } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";

const COUNT = 6000;
/** Some are equal with other bytes, and some differ only in their last byte or beyond the length of a cached key. */
const VALUES: readonly unknown[] = [
  [undefined, null, 0, -0, 1, 1n, new Double(1), Decimal128.fromString("1.0"), 0.1, Number.NaN],
  ["", "\0", "a", "a\0", "abc", "abd", "abcd", "abce", `${"x".repeat(40)}1`, `${"x".repeat(40)}2`],
  [true, new Date(5), new ObjectId(new Uint8Array(12)), [], [1], { x: 1 }, { x: 1n }, { y: 1 }],
].flat();

const FIELDS = {
  count: { $sum: 1 },
  halves: { $sum: 0.5 },
  sum: { $sum: "$c" },
  mean: { $avg: "$many" },
  least: { $min: "$c" },
  greatest: { $max: "$in.x" },
  first: { $first: "$b" },
  last: { $last: "$c" },
  all: { $push: "$many" },
};

test.each([
  "$a",
  "$in.x",
  "$many",
  "$nowhere",
  null,
  { only: "$a" },
  { a: "$a", b: "$b" },
  { 2: "$in.x", 1: "$many", a: "$a" },
])("a group by %j gives in the pages what it gives of decoded documents", (_id) =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const database = await openDatabase(environment, "data", { memoryBytes: 8 << 20 });
    const things = new ExecutorCollection<object, number>(hostedExecutor(database), "things");
    const random = createRandom(3);
    const value = (): unknown => pick(random, VALUES);
    const documents = Array.from({ length: COUNT }, (_, n) => {
      const many = random.below(3000);
      return { _id: n, a: value(), b: value(), c: value(), in: { x: value() }, many };
    });
    await things.insertMany(documents);
    const group = (...before: object[]): Promise<unknown[]> =>
      things.aggregate([...before, { $group: { _id, ...FIELDS } }], { exact: true }).toArray();
    const expected = await group({ $unset: "other" });
    const read = vi.spyOn(PipelineRun.prototype, "read").mockClear();

    const found = await group();

    expect(read.mock.calls.length).toBe(0);
    expect(found).toStrictEqual(expected);
    read.mockRestore();
  }),
);
