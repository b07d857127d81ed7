import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import {
  Zipfian,
  hashOf,
  latest,
  nonUniform,
  scrambledZipfian,
} from "../src/workloads/distributions.ts";
import { Terminal, mixOf } from "../src/workloads/tpcc/terminal.ts";
import { keyOf } from "../src/workloads/ycsb.ts";

const DRAWS = 50_000;

/** The share of each value among the draws. */
function sharesOf<T>(draw: () => T, draws = DRAWS): Map<T, number> {
  const counts = new Map<T, number>();
  for (let drawn = 0; drawn < draws; drawn++) {
    const value = draw();
    counts.set(value, (counts.get(value) ?? 0) + 1);
  }
  return new Map([...counts].map(([value, count]) => [value, count / draws]));
}

function shareWhere<T>(shares: Map<T, number>, isWanted: (value: T) => boolean): number {
  return [...shares].reduce((sum, [value, share]) => sum + (isWanted(value) ? share : 0), 0);
}

function weightOf(ranks: number): number {
  return Array.from({ length: ranks }, (_, at) => (at + 1) ** -0.99).reduce((a, b) => a + b);
}

test("the keys are those of YCSB", () => {
  expect([0, 1].map(keyOf)).toEqual(["user6284781860667377211", "user8517097267634966620"]);
});

test.each([100, 100_000])("of %i ranks, each is drawn as Zipf's law says", (count) => {
  const [random, zipfian] = [createRandom(1), new Zipfian()];

  const shares = sharesOf(() => zipfian.next(random, count));

  expect(shares.get(0)).toBeCloseTo(1 / weightOf(count), 2);
  expect(shares.get(1)).toBeCloseTo(2 ** -0.99 / weightOf(count), 2);
  const firstTenth = shareWhere(shares, (rank) => rank < count / 10);
  expect(Math.abs(firstTenth - weightOf(count / 10) / weightOf(count))).toBeLessThan(0.02);
  expect(shareWhere(shares, (rank) => rank < 0 || rank >= count)).toBe(0);
});

test("the scrambled distribution has YCSB's hottest records, and spreads the others evenly", () => {
  const choose = scrambledZipfian(createRandom(1), 100_000);

  const shares = sharesOf(() => choose(100_000));

  const [hottest, second] = [...shares].toSorted((a, b) => b[1] - a[1]);
  expect([hottest![0], second![0]]).toEqual([0, 1].map((rank) => Number(hashOf(rank) % 100_000n)));
  // 26.469 is the sum of the weights of ten billion ranks.
  expect(hottest![1] * 26.469).toBeCloseTo(1, 1);
  expect(shareWhere(shares, (number) => number < 50_000)).toBeCloseTo(0.5, 1);
});

test("the scrambled distribution draws only records that exist", () => {
  const choose = scrambledZipfian(createRandom(1), 110);

  const drawn = [100, 105].map((count) => Math.max(...sharesOf(() => choose(count), 5000).keys()));

  expect(drawn).toEqual([99, 104]);
});

test("the latest distribution follows the newest record", () => {
  const choose = latest(createRandom(1));

  for (const count of [2000, 3000]) {
    const shares = sharesOf(() => choose(count));

    expect(shares.get(count - 1)).toBeCloseTo(1 / weightOf(count), 2);
    expect(shareWhere(shares, (number) => number < 0 || number >= count)).toBe(0);
  }
});

test("NURand gives each value the share of the pairs of numbers that lead to it", () => {
  const random = createRandom(1);
  const expected = Array.from({ length: 21 }, () => 0);
  for (let a = 0; a <= 7; a++) {
    for (let b = 1; b <= 20; b++) expected[(((a | b) + 3) % 20) + 1]! += 1 / 160;
  }

  const shares = sharesOf(() => nonUniform(random, { mask: 7, shift: 3 }, 1, 20));

  for (const [value, share] of expected.entries()) {
    expect(shares.get(value) ?? 0).toBeCloseTo(share, 2);
  }
});

test("each hundred transactions have TPC-C's mix", () => {
  const mix = mixOf(createRandom(1));

  const passes = [1, 2].map(() => Object.fromEntries(sharesOf(() => mix.next().value, 100)));

  const rare = { "order-status": 0.04, delivery: 0.04, "stock-level": 0.04 };
  expect(passes).toEqual([1, 2].map(() => ({ "new-order": 0.45, payment: 0.43, ...rare })));
});

test("a terminal enters unused items, other warehouses and last names as often as TPC-C says", () => {
  const terminal = new Terminal(createRandom(1), { warehouses: 3, items: 1000, customers: 30 }, 1);
  const inputs = (["new-order", "payment"] as const).flatMap((type) =>
    Array.from({ length: 10_000 }, () => terminal.inputOf(type)),
  );
  const share = <T>(list: T[], has: (one: T) => boolean): number =>
    list.filter(has).length / list.length;

  const orders = inputs.filter((input) => input.type === "new-order").map(({ lines }) => lines);
  const payers = inputs.filter((input) => input.type === "payment").map((paid) => paid.customer);

  expect(share(orders, (lines) => lines.at(-1)!.item === "001001")).toBeCloseTo(0.01, 2);
  expect(orders.flat().length / orders.length).toBeCloseTo(10, 0);
  expect(share(orders.flat(), ({ supplier }) => supplier !== "002")).toBeCloseTo(0.01, 2);
  expect(share(payers, (payer) => "family" in payer)).toBeCloseTo(0.6, 1);
  expect(share(payers, (payer) => !JSON.stringify(payer).includes('"002.'))).toBeCloseTo(0.15, 1);
});
