import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { type Things, withThings } from "../../indexes/fixture.ts";
import { untilPacked } from "../../indexes/packed/fixture.ts";

interface Pages {
  readonly ids: unknown[];
  readonly scores: number[];
  readonly totals: Set<number | undefined>;
}

async function pagesOf(
  things: Things,
  query: object,
  limit: number,
  count: number,
): Promise<Pages> {
  const pages: Pages = { ids: [], scores: [], totals: new Set() };
  for (let page = 0; page < count; page++) {
    const { hits, total } = await things.search({ ...query, skip: page * limit, limit });
    pages.ids.push(...hits.map(({ document }) => document._id));
    pages.scores.push(...hits.map(({ score }) => score));
    pages.totals.add(total);
  }
  return pages;
}

/** Half of them have the word "garden". */
function withNotes(body: (things: Things) => Promise<void>): Promise<void> {
  return withThings(newStorage(), async ({ things }) => {
    await things.insertMany(
      Array.from({ length: 120 }, (_, at) => ({
        _id: at,
        year: at % 5,
        text: `${at % 2 === 0 ? "garden" : "kitchen"} ${"word ".repeat((at * 7) % 23)}`,
        embedding: [at, 0],
      })),
    );
    await things.createIndex({ text: "search" });
    await things.createIndex({ embedding: "vector" }, { dimensions: 2, similarity: "euclidean" });
    await body(things);
  });
}

test.each<[string, object, number]>([
  ["words and a vector", { text: "garden" }, 70],
  ["words and a vector, with weights", { text: "garden", weights: { text: 50 } }, 70],
  ["words and a vector, sorted", { text: "garden", sort: { year: 1 } }, 70],
  ["a vector", {}, 20],
  ["a vector, sorted", { sort: { year: 1 } }, 20],
])("the pages of a search by %s have one total, and each of its matches once", (_, query, total) =>
  withNotes(async (things) => {
    const whole = { ...query, vector: [0, 0], nearest: 20, total: true };

    const { ids, scores, totals } = await pagesOf(things, whole, 8, 11);

    expect([...totals]).toEqual([total]);
    expect([ids.length, new Set(ids).size]).toEqual([total, total]);
    expect((await pagesOf(things, whole, 15, 6)).ids).toEqual(ids);
    if (!("sort" in query)) expect(scores).toEqual(scores.toSorted((one, other) => other - one));
  }),
);

test("a search by a vector that neither sorts nor counts goes on to the farthest document", () =>
  withNotes(async (things) => {
    const { ids } = await pagesOf(things, { vector: [0, 0], nearest: 20 }, 15, 9);

    expect(ids).toEqual(Array.from({ length: 120 }, (_, at) => at));
  }));

test("the pages of an approximate search by a vector repeat no document", () =>
  withThings(newStorage(), async (opened) => {
    const { things } = opened;
    const random = createRandom(1);
    const draw = (): number[] => Array.from({ length: 24 }, () => random.nextFloat() - 0.5);
    await things.insertMany(Array.from({ length: 2400 }, (_, _id) => ({ _id, embedding: draw() })));
    await things.createIndex({ embedding: "vector" }, { dimensions: 24, recall: 0.5 });
    await untilPacked(opened);

    for (const vector of [draw(), draw(), draw()]) {
      const pipeline = [{ $vectorSearch: { queryVector: vector, limit: 4 } }];
      const { ids } = await pagesOf(things, { vector, nearest: 4 }, 4, 15);

      expect((await things.aggregate(pipeline).explain()).stages[0]!.search).toMatchObject({
        method: "approximate",
      });
      expect(new Set(ids).size).toBe(60);
    }
  }));
