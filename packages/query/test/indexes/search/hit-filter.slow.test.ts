import { expect, test } from "vitest";
import type { Things } from "../fixture.ts";
import { type Found, withIndex } from "./fixture.ts";

const INDEX: [Record<string, "search" | 1>] = [{ text: "search", color: 1 }];
const WINE = { text: { query: "wine", path: "text" } };

/** Each customer has ten, and the same value in `buyer`, which has no index. */
const ORDERS = Array.from({ length: 1500 }, (_, at) => ({
  _id: at,
  text: `${at % 11 === 0 ? "beer" : "wine"} ${"old ".repeat(at % 7)} ${at === 157 ? "rare" : ""}`,
  color: ["red", "white", "rosé", "red"][at % 4],
  customer: at % 150,
  buyer: at % 150,
}));

async function workOf(things: Things, ...pipeline: Found[]): Promise<number> {
  const { query } = await things.aggregate(pipeline).explain();
  return query!.keysExamined + query!.documentsExamined;
}

test("a narrow filter goes first, unless the words or a wide filter find their hits sooner", () =>
  withIndex(INDEX, ORDERS, async ({ things }) => {
    await things.createIndex({ customer: 1 });
    const [filter, limit] = [{ customer: 7 }, { $limit: 10 }];
    const facet = { operator: WINE, facets: { color: { path: "color" } } };
    const rare = { text: { query: "rare", path: "text" }, filter };
    const wide = { ...WINE, filter: { customer: { $gte: 20 } } };

    const { stages } = await things.aggregate([{ $search: { ...WINE, filter } }, limit]).explain();

    expect(stages[0]!.search).toMatchObject({ method: "filterFirst", documentsScored: 10 });
    expect(await workOf(things, { $search: { ...WINE, filter } }, limit)).toBeLessThanOrEqual(40);
    expect(await workOf(things, { $searchMeta: { facet, filter } })).toBeLessThanOrEqual(40);
    expect(await workOf(things, { $search: rare }, limit)).toBe(2);
    expect(await workOf(things, { $search: wide }, limit)).toBeLessThan(300);
  }));

test("hits, scores, totals and facets are the same whether or not the filter goes first", () =>
  withIndex(INDEX, ORDERS, async ({ database, things }) => {
    await things.createIndex({ customer: 1 });
    const transaction = await database.begin();
    const own: Things = transaction.collection("things");
    await own.insert({ _id: -1, text: "wine", color: "red", customer: 7, buyer: 7 });
    await own.updateOne({ _id: 7 }, { $set: { customer: 9, buyer: 9 } });
    await own.updateOne({ _id: 307 }, { $set: { text: "wine wine" } });
    await own.deleteOne({ _id: 457 });

    for (const place of [things, own]) {
      for (const [text, options] of [
        ["wine", { skip: 2, limit: 3, facets: ["color"] }],
        ["old -beer", { sort: { color: -1 }, highlight: true }],
        ['"wine old" OR bear', { fuzzy: true }],
        ["wi", { prefix: true }],
      ] as const) {
        const by = (path: string): Promise<{ total: number }> =>
          place.search(text, { ...options, filter: { [path]: { $in: [7, 8] } }, total: true });

        const found = await by("customer");

        expect(found.total).toBeGreaterThan(10);
        expect(found).toEqual(await by("buyer"));
      }
    }
    await transaction.rollback();
  }));
