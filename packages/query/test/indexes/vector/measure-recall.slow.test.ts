import { type Random, createRandom, pick } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../../tools/toolchain/seeds.ts";
import { newStorage } from "../../fixture.ts";
import type { Things } from "../fixture.ts";
import {
  type Thing,
  around,
  explained,
  nearestIds,
  scanNearest,
  untilSettled,
  withVectors,
} from "./fixture.ts";

interface Grouped extends Thing {
  readonly group: number;
  readonly lot: number;
}

const COUNT = 4000;
const OPTIONS = { dimensions: 12, similarity: "euclidean" } as const;

/** Twenty clusters that overlap. The things are in the order of their clusters, which is the worst for an index that grows. */
function clustered(random: Random, firstId: number): Grouped[] {
  const zero = Array.from({ length: OPTIONS.dimensions }, () => 0);
  const centers = Array.from({ length: 20 }, () => around(random, zero, 1));
  return Array.from({ length: COUNT }, (_, at) => {
    const group = Math.floor((at * centers.length) / COUNT);
    return { _id: firstId + at, v: around(random, centers[group]!, 0.7), group, lot: at % 50 };
  });
}

async function recallOf(
  things: Things,
  all: readonly Grouped[],
  stage: object,
  matching = all,
): Promise<number> {
  const random = createRandom(7);
  let found = 0;
  for (let query = 0; query < 40; query++) {
    const queryVector = around(random, pick(random, all).v, 0.4);
    const ids = await nearestIds(things, { queryVector, limit: 10, ...stage });
    expect(ids).toHaveLength(10);
    found += scanNearest(matching, queryVector, 10).filter((id) => ids.includes(id)).length;
  }
  return found / 400;
}

function copies(things: readonly Grouped[]): Record<string, unknown>[] {
  return things.map((thing) => ({ ...thing }));
}

test("a built index reaches its recall with a part of its lists, with and without filters", () =>
  withVectors(newStorage(), {}, async ({ things }) => {
    const all = clustered(createRandom(1), 0);
    await things.insertMany(copies(all));
    await things.createIndex({ v: "vector", lot: 1 }, OPTIONS);
    const stage = { queryVector: all[0]!.v, limit: 10 };
    const plain = await explained(things, stage);

    expect(plain["method"]).toBe("approximate");
    expect(plain["measuredRecall"]).toBeGreaterThan(0.95);
    expect(plain["vectorsRead"]).toBeLessThan(COUNT / 4);
    expect(plain["documentsExamined"]).toBeLessThan(20);
    expect(await recallOf(things, all, {})).toBeGreaterThanOrEqual(0.95);
    expect(await explained(things, { ...stage, numCandidates: 10 })).toEqual(plain);
    const more = await explained(things, { ...stage, numCandidates: 2000 });
    expect(more["vectorsRead"]).toBeGreaterThanOrEqual(2000);

    const inLot = all.filter(({ lot }) => lot === 3);
    expect(await recallOf(things, all, { filter: { lot: 3 } }, inLot)).toBeGreaterThanOrEqual(0.95);
    const byStoredValues = await explained(things, { ...stage, filter: { lot: 3 } });
    expect(byStoredValues["documentsExamined"]).toBeLessThan(40);

    const filter = { group: 19 };
    const inGroup = all.filter(({ group }) => group === 19);
    await things.createIndex({ group: 1 });
    expect(await explained(things, { ...stage, filter })).toMatchObject({
      method: "filterFirst",
      documentsExamined: inGroup.length,
    });
  }));

// The promise is an average. Single builds range from about 0.94 to 1 with this filter.
test("on average over its builds, an index reaches its recall with a filter on an unindexed field", async () => {
  const all = clustered(createRandom(1), 0);
  const inGroup = all.filter(({ group }) => group === 19);
  const seeds = [1, 2, 3, 4, 5].slice(0, fixtureSize(2, 5));
  let sum = 0;

  for (const seed of seeds) {
    sum += await withVectors(newStorage(), { seed }, async ({ things }) => {
      await things.insertMany(copies(all));
      await things.createIndex({ v: "vector", lot: 1 }, OPTIONS);
      return recallOf(things, all, { filter: { group: 19 } }, inGroup);
    });
  }

  expect(sum / seeds.length).toBeGreaterThanOrEqual(0.95);
});

test("an index that grows from nothing keeps its recall and its cost when all vectors are replaced by others", () =>
  withVectors(newStorage(), {}, async (run) => {
    const { things } = run;
    const random = createRandom(2);
    await things.createIndex({ v: "vector" }, OPTIONS);

    for (const firstId of [0, COUNT]) {
      const all = clustered(random, firstId);
      for (let from = 0; from < COUNT; from += 500) {
        await things.insertMany(copies(all.slice(from, from + 500)));
        await things.deleteMany({ _id: { $lt: firstId + from + 500 - COUNT } });
        await untilSettled(run);
      }

      const { lists, vectorsRead } = await explained(things, { queryVector: all[0]!.v, limit: 10 });
      expect(lists).toBeLessThan(COUNT / 20);
      expect(vectorsRead).toBeLessThan(COUNT / 4);
      expect(await recallOf(things, all, {})).toBeGreaterThanOrEqual(0.95);
    }
  }));

test("with a recall of 1 every search is exact", () =>
  withVectors(newStorage(), {}, async ({ things }) => {
    const all = clustered(createRandom(3), 0).slice(0, 2500);
    await things.insertMany(copies(all));
    await things.createIndex({ v: "vector" }, { ...OPTIONS, recall: 1 });

    expect(await explained(things, { queryVector: all[0]!.v, limit: 10 })).toMatchObject({
      method: "exact",
      vectorsRead: all.length,
    });
  }));
