import { expect, test } from "vitest";
import type { Things } from "../fixture.ts";
import { untilPacked } from "../packed/fixture.ts";
import { type Found, inEveryState, ranked, search, withIndex } from "./fixture.ts";

const INDEX: [Record<string, "search" | 1>] = [{ name: "search", note: "search", price: 1 }];
const RED = { text: { query: "red", path: "name" } };
const TOKEN = { $project: { token: { $meta: "searchSequenceToken" } } };

/** Their scores tie in large groups, whose order depends on the statistics. */
function products(count: number): Found[] {
  return Array.from({ length: count }, (_, at) => ({
    _id: at,
    name: `${["red", "red red", "blue", "red blue"][at % 4]} ${"shirt ".repeat(at % 5)}`,
    note: at % 3 === 0 ? "red" : "plain",
    price: at % 2,
  }));
}

function idsOf(found: readonly Found[]): unknown[] {
  return found.map(({ _id }) => _id);
}

/** Follows tokens to the end, and calls `between` with the last hit of each page. */
async function pagesOf(
  things: Things,
  stage: object,
  between: (last: Found, page: number) => Promise<unknown>,
  from: { searchBefore?: unknown } = {},
): Promise<Found[]> {
  const name = "searchBefore" in from ? "searchBefore" : "searchAfter";
  const found: Found[] = [];
  for (let [page, position] = [0, from]; page < 30; page++) {
    const hits = await search(things, { ...stage, ...position }, { $limit: 20 }, TOKEN);
    if (hits.length === 0) break;
    found.push(...hits);
    position = { [name]: hits.at(-1)!["token"] };
    await between(hits.at(-1)!, page);
  }
  return found;
}

test("equal scores come in the order of ids, whatever the order of the writes", async () => {
  const all = Array.from({ length: 90 }, (_, at) => ({ _id: (at * 37) % 90, name: "red" }));
  const inOrder = Array.from({ length: 90 }, (_, at) => at);

  await inEveryState(INDEX, all, async (things) => {
    const { hits } = await things.search("red", { skip: 20, limit: 5 });

    expect(hits.map(({ document }) => document._id)).toEqual(inOrder.slice(20, 25));
    expect(await ranked(things, RED)).toEqual(inOrder);
  });
});

test.each<[string, object]>([
  ["one word", RED],
  ["words in two fields", { text: { query: "red blue", path: ["name", "note"] } }],
  ["a phrase", { phrase: { query: "red shirt", path: "name", slop: 1 } }],
  ["a typing error", { text: { query: "rad", path: "name", fuzzy: { maxEdits: 1 } } }],
  ["a sort and then the score", { ...RED, sort: { price: 1, score: { $meta: "searchScore" } } }],
])("tokens give each unchanged hit once in both directions while others write: %s", (_, stage) =>
  withIndex(INDEX, products(160), async (opened) => {
    const { things } = opened;
    const changed = new Set<unknown>();
    const write = async ({ _id }: Found, page: number): Promise<void> => {
      const name = `cap ${"hat ".repeat(40 * page)}`;
      const added = Array.from({ length: 10 }, (__, at) => ({
        _id: 1000 + changed.size + at,
        name,
      }));
      for (const each of [...added, { _id }]) changed.add(each._id);
      await things.insertMany(added);
      if (page % 2 === 0) await things.deleteOne({ _id });
      else await things.updateOne({ _id }, { $set: { name: "green", note: "green" } });
      if (page % 3 === 0) await untilPacked(opened);
    };
    const unchanged = (found: readonly Found[]): unknown[] =>
      idsOf(found).filter((id) => !changed.has(id));
    const before = await search(things, stage, TOKEN);

    const forwards = await pagesOf(things, stage, write);
    const backwards = await pagesOf(things, stage, write, {
      searchBefore: before.at(-1)!["token"],
    });

    expect(unchanged(forwards)).toEqual(unchanged(before));
    expect(unchanged(backwards)).toEqual(unchanged(before.slice(0, -1)).toReversed());
  }),
);

test.each([{}, { sort: { price: 1 } }])(
  "later pages of a fuzzy search keep its words, although nearer ones are written: %j",
  (sort) =>
    withIndex(INDEX, products(80), async ({ things }) => {
      const fuzzy = { maxEdits: 1, maxExpansions: 1 };
      const stage = { text: { query: "rad", path: "name", fuzzy }, ...sort };
      const before = await ranked(things, stage);

      const found = await pagesOf(things, stage, (_, page) =>
        things.insert({ _id: 1000 + page, name: "rad" }),
      );

      expect(idsOf(found).filter((id) => Number(id) < 1000)).toEqual(before);
    }),
);

test("later pages keep the scores of typing errors beyond the nearest words, while those words change", () => {
  const names = Array.from("abcdefghijkmnopqrstu", (letter) => `sa${letter}e`);
  const all = [...names, "sall", ...Array.from({ length: 40 }, () => "tale")];

  return withIndex(
    INDEX,
    all.map((name, _id) => ({ _id, name })),
    async ({ things }) => {
      const stage = { searchBox: { query: "sale", fuzzy: true } };
      const before = await ranked(things, stage);

      const found = await pagesOf(things, stage, (_, page) =>
        things.deleteMany({ _id: { $lt: page === 0 ? 10 : 16 } }),
      );

      expect(before).toHaveLength(all.length);
      expect(idsOf(found)).toEqual(before);
    },
  );
});

test("a token goes on behind its hit after the statistics have changed", () =>
  withIndex(INDEX, products(80), async ({ things }) => {
    const first = await search(things, RED, TOKEN);
    await things.insert({ _id: 99, name: "hat" });

    const rest = await ranked(things, { ...RED, searchAfter: first[9]!["token"] });

    expect(rest).toEqual(idsOf(first.slice(10)));
  }));

test("a token with a flipped bit is refused", () =>
  withIndex(INDEX, products(12), async ({ things }) => {
    const stage = { text: { query: "rad", path: "name", fuzzy: { maxExpansions: 1 } } };
    const bytes = Buffer.from(
      (await search(things, stage, TOKEN))[0]!["token"] as string,
      "base64",
    );
    const outcomes = new Set<unknown>();

    for (let at = 0; at < 2 * bytes.length; at++) {
      const flipped = Buffer.from(bytes);
      flipped[at >> 1]! ^= at % 2 === 0 ? 0x40 : 0x80;
      const searchAfter = flipped.toString("base64");
      const outcome = await search(things, { ...stage, searchAfter }).then(
        () => "accepted",
        ({ code }: { code: string }) => code,
      );
      outcomes.add(outcome);
    }

    expect(outcomes).toEqual(new Set(["QUERY_BAD_OPERAND"]));
  }));
