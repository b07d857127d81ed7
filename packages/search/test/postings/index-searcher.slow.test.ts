import { beforeAll, describe, expect, test, vi } from "vitest";
import { InvertedIndex, type Query, type SearchWork, type Visibility } from "../../src/index.ts";
import { Dictionary } from "../../src/scoring/dictionary.ts";
import { matches } from "../../src/scoring/matches.ts";
import { PhraseCounter } from "../../src/scoring/phrase.ts";
import {
  MapIndex,
  NEVER_WAITS,
  idOf,
  numberOf,
  randomOf,
  rowsOf,
  term,
  text,
  texts,
} from "./index-fixture.ts";

function phrase(words: string, slop = 0): Query {
  return { type: "phrase", field: "body", terms: words.split(" "), slop };
}

async function scoresOf(all: readonly string[], query: Query): Promise<Map<string, number>> {
  const stored = new MapIndex();
  await stored.replace(texts(all));
  const hits = await (await stored.open()).top(query, { limit: 100 });
  return new Map(hits.map(({ id, score }) => [all[numberOf(id)]!, score]));
}

function textAt(at: number): string {
  return `all ${at % 2 === 0 ? "even" : "odd"} ${at % 1000 === 0 ? "rare" : "plain"} w${at} x${at} y${at} z${at}`;
}

describe("a search in 20,000 texts", () => {
  const COUNT = 20_000;
  /** Of the term that every text has. */
  const BLOCKS = Math.ceil(COUNT / 128);
  const stored = new MapIndex();
  beforeAll(async () => {
    await stored.replace(
      texts(Array.from({ length: COUNT }, (_, at) => textAt(at)).with(15_000, "all all")),
    );
  });

  async function workOf(query: Query): Promise<SearchWork & { first: number }> {
    const searcher = await stored.open();
    const [best] = await searcher.top(query, { limit: 10 });
    return { ...searcher.work, first: numberOf(best!.id) };
  }

  test.each<[string, Query, number, number]>([
    ["one term", term("all"), 15_000, 2],
    [
      "a rare or a common term",
      { type: "boolean", should: [term("all"), term("rare")] },
      0,
      BLOCKS / 2,
    ],
    ["a rare and a common term", { type: "boolean", must: [term("all"), term("rare")] }, 0, 20],
    ["a term with a filter", { type: "boolean", must: [term("all")], filter: [term("odd")] }, 1, 4],
    ["a constant score", { type: "exists", field: "body" }, 0, 1],
    ["a phrase", phrase("even rare"), 0, 20],
  ])(
    "skips the blocks that cannot hold the best ten for %s",
    async (_, query, first, blocksMax) => {
      const work = await workOf(query);

      expect(work.first).toBe(first);
      expect(work.blocksDecoded).toBeLessThanOrEqual(blocksMax);
      expect(work.documentsScored).toBeLessThan(50);
    },
  );

  test("finds the least ids among thousands of equal scores without scoring them all", async () => {
    const searcher = await stored.open();

    const hits = await searcher.topById(term("odd"), { limit: 3 });
    const next = await searcher.topById(term("odd"), { limit: 2, after: hits.at(-1) });

    expect([...hits, ...next].map(({ id }) => numberOf(id))).toEqual([1, 3, 5, 7, 9]);
    expect(searcher.work.documentsScored).toBeLessThan(100);
  });

  test("reads only the blocks of the ids to which it is restricted", async () => {
    const searcher = await stored.open();
    await searcher.restrictTo([19_001, 40, 7001, 30_000].map(idOf));

    const hits = await searcher.topById(term("odd"), { limit: 10 });

    expect(hits.map(({ id }) => numberOf(id))).toEqual([7001, 19_001]);
    expect(searcher.work.blocksDecoded).toBeLessThan(10);
  });

  test("reads positions only for a phrase", async () => {
    const parts = new Set<number | undefined>();
    const rows = rowsOf(stored.map);
    const searcher = await new InvertedIndex().open(
      { read: (key) => (parts.add(key[7]), rows.read(key)) },
      NEVER_WAITS,
    );

    await searcher.top({ type: "boolean", must: [term("all"), term("even")] }, { limit: 10 });
    const before = parts.has(5);
    await searcher.top(phrase("all even"), { limit: 10 });

    expect([before, parts.has(5)]).toEqual([false, true]);
  });

  test("seeks through the terms for a fuzzy one", async () => {
    const searcher = await new InvertedIndex().open(stored.rows, NEVER_WAITS);

    const count = await searcher.count({ type: "fuzzy", field: "body", term: "rrae", maxEdits: 1 });

    expect(count).toBe(19);
    expect(searcher.work.rowsRead).toBeLessThan(stored.map.size / 5);
  });

  test("gives way to other work, and ends when that throws", async () => {
    let waits = 0;
    const wait = (): Promise<void> =>
      ++waits < 5 ? Promise.resolve() : Promise.reject(new Error("killed"));
    const searcher = await stored.index.open(stored.rows, { wait });

    await expect(searcher.count(term("all"))).rejects.toThrow("killed");
  });

  test("stops counting at a limit", async () => {
    const searcher = await stored.open();

    expect(await searcher.count(term("all"), 200)).toBe(200);
    expect(searcher.work.blocksDecoded).toBe(2);
  });

  test("refuses a wildcard for too many terms, but not a range", async () => {
    const searcher = await stored.open();

    await expect(
      searcher.count({ type: "wildcard", field: "body", pattern: "?*" }),
    ).rejects.toThrow(
      "SEARCH_TOO_MANY_TERMS: a wildcard matches more than 65536 terms of the index; make it more specific",
    );
    expect(await searcher.count({ type: "range", field: "body", gt: "b" })).toBe(COUNT - 1);
  });

  test("refuses too many clauses, and too deep ones", async () => {
    const searcher = await stored.open();
    const wide = (count: number): Query => ({
      type: "boolean",
      should: Array.from({ length: count }, (_, at) => term(`w${at}`)),
    });
    const deep = Array.from({ length: 100_000 }).reduce<Query>(
      (query) => ({ type: "boost", query, boost: 1 }),
      term("all"),
    );

    expect(await searcher.count(wide(1024))).toBe(1024);
    await expect(searcher.count(wide(1025))).rejects.toThrow(
      /SEARCH_TOO_MANY_CLAUSES: .* more than 1024 clauses/,
    );
    await expect(searcher.top(deep, { limit: 1 })).rejects.toThrow(
      /SEARCH_TOO_MANY_CLAUSES: .* more than 256 levels deep/,
    );
  });

  test("estimates how many of a common term's documents are deleted once they are many", async () => {
    const changed = new MapIndex();
    for (const [key, value] of stored.map) changed.map.set(key, value);
    await changed.replace(
      Array.from({ length: 2000 }, (_, at) => ({ id: idOf(2 * at + 1), document: undefined })),
    );
    const searcher = await changed.open();

    expect(await searcher.complete("body", "al", 1)).toEqual([{ term: "all", count: 18_000 }]);
    expect(searcher.work.blocksDecoded).toBe(0);
  });

  test.each([100, 9000])(
    "a searcher that sees %i texts scores as if the index had no others, whether it tests or lists them",
    async (count) => {
      const alone = new MapIndex();
      await alone.replace(texts(Array.from({ length: count }, (_, at) => textAt(at))).toReversed());

      for (const query of [
        term("all"),
        phrase("even rare"),
        { type: "fuzzy", field: "body", term: "w9999", maxEdits: 2, maxExpansions: 3 },
        { type: "wildcard", field: "body", pattern: "w?1" },
      ] satisfies Query[]) {
        const answerOf = async (index: MapIndex, rowEstimate: number): Promise<unknown[]> => {
          const searcher = (await index.open()).visibleTo(firstIds(count, rowEstimate));
          const hits = await searcher.topById(query, { limit: 20 });
          expect(hits).not.toEqual([]);
          return [hits.map(({ id, score }) => [id, score]), await searcher.count(query, 600)];
        };
        const expected = await answerOf(alone, Infinity);
        expect(await answerOf(stored, Infinity)).toEqual(expected);
        expect(await answerOf(stored, 0)).toEqual(expected);
      }
    },
  );
});

function firstIds(count: number, rowEstimate = count): Visibility {
  return {
    isVisible: (id) => Promise.resolve(numberOf(id) < count),
    estimateRows: () => Promise.resolve(rowEstimate),
    async *visibleIds() {
      yield Array.from({ length: count }, (_, at) => idOf(at)).toReversed();
    },
  };
}

test("hidden terms do not count toward the limit of a fuzzy term or a prefix", async () => {
  const similar = Array.from({ length: 66_000 }, (_, at) =>
    String.fromCharCode(0x61, 0x4e00 + (at >> 8), 0x4e00 + (at & 0xff)),
  );
  const stored = new MapIndex();
  await stored.replace(texts(["abd", similar.join(" ")]));
  const whole = await stored.open();
  const query: Query = { type: "fuzzy", field: "body", term: "abc", maxEdits: 2 };
  const prefix: Query = { type: "prefix", field: "body", prefix: "a" };

  await expect(whole.count(query)).rejects.toThrow("SEARCH_TOO_MANY_TERMS");
  await expect(whole.count(prefix)).rejects.toThrow("SEARCH_TOO_MANY_TERMS");
  expect(await whole.visibleTo(firstIds(1)).count(query)).toBe(1);
  expect(await whole.visibleTo(firstIds(1)).count(prefix)).toBe(1);
});

test("a phrase is not counted in a long document that is deleted or hidden", async () => {
  const stored = new MapIndex();
  await stored.replace(texts(["b", "a ".repeat(5000)]));
  const query: Query = { type: "boolean", should: [term("b"), phrase("a ".repeat(100).trim(), 1)] };
  using begin = vi.spyOn(PhraseCounter.prototype, "begin");

  expect(await (await stored.open()).visibleTo(firstIds(1)).count(query)).toBe(1);
  await stored.replace([{ id: idOf(1), document: undefined }]);
  expect(await (await stored.open()).count(query)).toBe(1);

  expect(begin).not.toHaveBeenCalled();
});

test.for([0, 1])("a phrase with a slop of %i pauses within one long document", async (slop) => {
  const stored = new MapIndex();
  await stored.replace(texts(["a ".repeat(4000), `${"a ".repeat(4000)}b`]));
  const wait = vi.fn<() => Promise<void>>(() => Promise.resolve());
  const pausing = await stored.index.open(stored.rows, { wait });
  const query = phrase("a ".repeat(100).trim(), slop);

  const hits = await pausing.topById(query, { limit: 1 });

  expect(wait.mock.calls.length).toBeGreaterThan(50);
  expect(hits).toHaveLength(1);
  expect(hits).toEqual(await (await stored.open()).topById(query, { limit: 1 }));
});

test("matches accepts a document in which a phrase takes too long to count, also under mustNot", () => {
  const long = text(`${"a ".repeat(50_000)}x x x b`);
  const query = phrase(`${"a ".repeat(500)}b`, 1);

  expect(matches(query, long)).toBe(true);
  expect(matches({ type: "boolean", must: [term("x")], mustNot: [query] }, long)).toBe(true);
});

test.for<Query>([
  { type: "term", field: "", term: "wool" },
  { type: "phrase", field: "", terms: ["red", "wool"] },
  { type: "prefix", field: "", prefix: "woo" },
  { type: "prefix", field: "", prefix: "wol", maxEdits: 1 },
  { type: "fuzzy", field: "", term: "vool", maxEdits: 1 },
  { type: "wildcard", field: "", pattern: "*oo*" },
])("eachField looks up %j only in the fields that have such a term", async (query) => {
  const fields = Array.from({ length: 900 }, (_, at) => ({
    name: `${at % 2 === 0 ? "a" : "é"}${at}`,
    terms: ["a", "rat", "was", "z"],
  }));
  const stored = new MapIndex();
  await stored.replace([...texts(["red wool"]), { id: idOf(1), document: { fields } }]);
  const searcher = (await stored.open()).visibleTo(firstIds(1));
  using find = vi.spyOn(Dictionary.prototype, "find");
  using expand = vi.spyOn(Dictionary.prototype, "expand");
  using similar = vi.spyOn(Dictionary.prototype, "similar");

  const count = await searcher.count({ type: "eachField", prefix: "", query, weightOf: () => 1 });

  expect(count).toBe(1);
  expect([find, expand, similar].flatMap((spy): unknown[] => spy.mock.calls).length).toBeLessThan(
    5,
  );
});

test.for([1, 2, 3])(
  "eachField finds what a scan finds in tiny, slow pages, with seed %i",
  async (seed) => {
    const random = randomOf(seed);
    const word = (): string =>
      Array.from({ length: 1 + random(4) }, () => "abcé語"[random(5)]).join("");
    const documents = Array.from({ length: 60 }, () => ({
      fields: [{ name: word(), terms: [word(), word(), word()], positions: [0, 1, 2] }],
    }));
    const stored = new MapIndex({ hasTinyLimits: true });
    for (let at = 0; at < documents.length; at += 20)
      await stored.replace(
        documents.slice(at, at + 20).map((document, index) => ({ id: idOf(at + index), document })),
      );
    const rows = rowsOf(stored.map, () => random(2) === 0);

    for (let round = 0; round < 40; round++) {
      const field = word().slice(0, random(2));
      const leaves: Query[] = [
        { type: "term", field, term: word() },
        { type: "phrase", field, terms: [word(), word()], slop: 2 },
        { type: "prefix", field, prefix: word() },
        { type: "prefix", field, prefix: `${word()}a`, maxEdits: 1 },
        { type: "fuzzy", field, term: word(), maxEdits: 1, prefixLength: random(2) },
        { type: "wildcard", field, pattern: `*${word()}` },
        { type: "range", field, gt: word(), lte: word() },
      ];
      const should = leaves
        .filter(() => random(3) === 0)
        .map((query): Query => ({ type: "eachField", prefix: field, query, weightOf: () => 1 }));
      const query: Query = { type: "boolean", should };
      const searcher = await new InvertedIndex().open(rows, NEVER_WAITS);

      expect(await searcher.count(query)).toBe(
        documents.filter((each) => matches(query, each)).length,
      );
    }
  },
);

test("equal scores that were written in no order give their least ids after a small share of them", async () => {
  const stored = new MapIndex();
  const ids = Array.from({ length: 5000 }, (_, at) => ((at + 1) * 1237) % 5000);
  await stored.replace(ids.map((id) => ({ id: idOf(id), document: text("same") })));
  const searcher = await stored.open();

  const hits = await searcher.topById(term("same"), { limit: 4 });

  expect(hits.map(({ id }) => numberOf(id))).toEqual([0, 1, 2, 3]);
  expect(searcher.work.documentsScored).toBeLessThan(600);
});

describe("a sloppy phrase", () => {
  test.each([
    ["a b", "a b", 0],
    ["a b", "a x b", 1],
    ["a b", "b a", 2],
    ["a b c", "c b a", 4],
    ["a b c", "a x b x c", 2],
    ["a a", "a x x a", 2],
    ["a b a", "a a b", 2],
    ["a b a", "b a x a", 2],
  ])("%j is found in %j from a slop of %i on", (words, written, slop) => {
    const isFound = [0, 1, 2, 3, 4, 5].map((most) => matches(phrase(words, most), text(written)));

    expect(isFound).toEqual([0, 1, 2, 3, 4, 5].map((most) => most >= slop));
  });

  test("does not use one word for two of its terms", () => {
    expect(matches(phrase("a b a", 9), text("a b"))).toBe(false);
  });

  test("of 1,000 equal words is found only in a text that has as many", async () => {
    const all = [100, 1000].map((count) => "a ".repeat(count).trim());

    const scores = await scoresOf(all, phrase(all[1]!, 1));

    expect([...scores.keys()]).toEqual([all[1]]);
  });

  test("counts 1 / (1 + distance) for each occurrence", async () => {
    const all = ["a b x x x x x x", "a x b x x x x x", "a x b x x a x b"];

    const scores = await scoresOf(all, phrase("a b", 1));

    const idf = 2 * Math.log(1 + 0.5 / 3.5);
    expect(all.map((words) => scores.get(words))).toEqual(
      [1, 0.5, 1].map((count) => expect.closeTo((idf * count) / (count + 1.2), 6)),
    );
  });
});

test("a fuzzy term ranks the word above its rarer misspellings", async () => {
  const all = ["hause", "house 1", "house 2", "house 3", "horses 1", "garden 1"].map((words) =>
    words.padEnd(7, " 0"),
  );

  const scores = await scoresOf(all, { type: "fuzzy", field: "body", term: "house", maxEdits: 2 });

  expect([...scores.keys()]).toEqual(["house 1", "house 2", "house 3", "hause 0", "horses 1"]);
});

test("seeking finds the same fuzzy terms as testing each, among all short words of four letters", async () => {
  const words = [1, 2, 3, 4, 5].flatMap((length) =>
    Array.from({ length: 4 ** length }, (_, number) => number.toString(4).padStart(length, "0")),
  );
  const stored = new MapIndex({ hasTinyLimits: true });
  await stored.replace(texts(words));
  const searcher = await stored.open();

  for (const [at, word] of ["0", "31", "120", "3012", "2203", "13021", "320103"].entries()) {
    for (const maxEdits of [1, 2]) {
      const query: Query = {
        type: "fuzzy",
        field: "body",
        term: word,
        maxEdits,
        maxExpansions: 2000,
        transpositions: at !== 4,
      };
      expect(await searcher.count(query)).toBe(
        words.filter((other) => matches(query, text(other))).length,
      );
      const near: Query = { type: "prefix", field: "body", prefix: word, maxEdits };
      expect(await searcher.count(near)).toBe(
        words.filter((other) => matches(near, text(other))).length,
      );
    }
  }
});

test("a wildcard takes an escaped star as a character, and needs no long search for many stars", () => {
  const fits = (pattern: string, word: string): boolean =>
    matches({ type: "wildcard", field: "body", pattern }, text(word));

  expect([fits("a\\*", "a*"), fits("a\\*", "ab"), fits("a\\", "a\\")]).toEqual([true, false, true]);
  expect(fits(`${"*a".repeat(50)}b`, "a".repeat(250))).toBe(false);
});

test("the terms of a query for highlights are those outside mustNot, with what a fuzzy term stands for", async () => {
  const stored = new MapIndex();
  await stored.replace(texts(["cat cot cut dog"]));
  const query: Query = {
    type: "boolean",
    must: [{ type: "fuzzy", field: "body", term: "cat", maxEdits: 1, maxExpansions: 2 }],
    should: [
      phrase("big fish"),
      { type: "boost", boost: 2, query: { type: "prefix", field: "body", prefix: "bir" } },
      term("ant"),
    ],
    filter: [{ type: "exists", field: "body" }],
    mustNot: [term("dog")],
  };

  const isHit = await (await stored.open()).termsOf(query);

  const words = ["cat", "cot", "cut", "fish", "bird", "ant", "dog"];
  expect(words.filter((word) => isHit("body", word))).toEqual([
    "cat",
    "cot",
    "fish",
    "bird",
    "ant",
  ]);
  expect(isHit("title", "cat")).toBe(false);
});
