import { expect, test } from "vitest";
import { SCORE, defined, ids, search, withIndex } from "./fixture.ts";

const EVERY_FIELD = { "$**": "search" } as const;
const TEXT = { text: "search" } as const;

function wordsOf(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `w${at}`);
}

function inOwnFields(count: number, text: string): Record<string, unknown>[] {
  return Array.from({ length: count }, (_, at) => ({ [`a${at}`]: text }));
}

function wideDocument(name: string, text: string): Record<string, unknown> {
  return { [name]: Object.fromEntries(wordsOf(990).map((word) => [word, text])) };
}

test("search looks into each of 400 fields", () =>
  withIndex([EVERY_FIELD], inOwnFields(400, "soft red cotton shirt"), async ({ things }) => {
    expect((await things.search("cotton", { total: true })).total).toBe(400);
    expect((await things.search("soft red trousers", { total: true })).total).toBe(0);
  }));

test("a wide document does not make a search of a dynamic mapping fail", () => {
  const documents = [
    { _id: 1, name: "red shirt" },
    { _id: 2, ...wideDocument("parts", "steel bolt") },
    { _id: 3, size: "large" },
  ];
  return withIndex([EVERY_FIELD], documents, async ({ things }) => {
    const typed = { fuzzy: true, prefix: true };
    const path = { wildcard: "*" };

    expect(await ids(things, { searchBox: { query: "red shirt" } })).toEqual([1]);
    expect(await ids(things, { searchBox: { query: "stell bolt", ...typed } })).toEqual([2]);
    expect(await ids(things, { searchBox: { query: `red -${"x".repeat(250)}` } })).toEqual([1]);
    expect(await ids(things, { text: { query: "shirt large", path } })).toEqual([1, 3]);
    expect(await ids(things, { phrase: { query: "steel bolt", path } })).toEqual([2]);
    expect(await ids(things, { queryString: { query: "re* AND NOT steel" } })).toEqual([1]);
    expect(await ids(things, { exists: { path: "parts" } })).toEqual([2]);
    expect(await things.complete("red sh")).toEqual([{ text: "red shirt", count: 1 }]);
  });
});

test("search refuses words that occur in more than 16,384 fields in total", () =>
  withIndex([EVERY_FIELD], [wideDocument("parts", "steel")], async ({ things }) => {
    const phraseOf = (count: number): string => `"${"steel ".repeat(count)}"`;

    expect((await things.search(phraseOf(16), { total: true, limit: 0 })).total).toBe(0);
    await expect(things.search(phraseOf(17))).rejects.toThrow(/TOO_MANY_CLAUSES.* 16384/u);
  }));

test("a wildcard path searches each path once, with the analyzer of its own mapping", () => {
  const typeSets = [{ name: "whole", types: [{ type: "string", analyzer: "lucene.keyword" }] }];
  const fields = { sku: { type: "document", dynamic: { typeSet: "whole" } } };
  const documents = [
    { _id: 1, sku: { main: "Red 1" } },
    { _id: 2, name: "Red 1" },
  ];
  const index = defined({ typeSets, mappings: { dynamic: true, fields } });
  return withIndex(index, documents, async ({ things }) => {
    const scored = (...path: unknown[]) =>
      search(things, { text: { query: "red", path } }, { $set: SCORE });
    const regex = { query: "Red .", path: { wildcard: "sku.*" } };

    expect(await ids(things, { regex })).toEqual([1]);
    expect(await scored({ wildcard: "*" }, { wildcard: "n*" })).toEqual(await scored("name"));
    expect(await scored({ wildcard: "*" }, "name")).toEqual(await scored("name"));
    await expect(ids(things, { regex: { ...regex, path: { wildcard: "n*" } } })).rejects.toThrow(
      "allowAnalyzedField",
    );
  });
});

test("search requires the last word of a long text, and refuses a text that is too long", () => {
  const text = wordsOf(600).join(" ");
  return withIndex([TEXT], [{ text }], async ({ things }) => {
    expect((await things.search(text)).hits).toHaveLength(1);
    expect((await things.search(`${text} absent`)).hits).toEqual([]);
    expect((await things.search(`"${text} absent"`)).hits).toEqual([]);
    await expect(things.search(`w1${" ".repeat(20_000)}absent`)).rejects.toThrow("16384");
  });
});

test("a fuzzy term matches every similar word unless maxExpansions is given", () => {
  const documents = wordsOf(80).map((text, _id) => ({ _id, text: `word${text}` }));
  return withIndex([TEXT], documents, async ({ things }) => {
    const text = { query: "wordw", path: "text" };
    const queryString = { query: "wordw~2", defaultPath: "text" };

    expect(await ids(things, { text: { ...text, fuzzy: {} } })).toHaveLength(80);
    expect(await ids(things, { queryString })).toHaveLength(80);
    expect(await ids(things, { text: { ...text, fuzzy: { maxExpansions: 5 } } })).toHaveLength(5);
  });
});

test("moreLikeThis finds a document that has only the last of 150 words", () =>
  withIndex([TEXT], [{ _id: 1, text: "w149" }], async ({ things }) => {
    const like = { text: wordsOf(150).join(" ") };

    expect(await ids(things, { moreLikeThis: { like } })).toEqual([1]);
  }));

test("completions and highlights find a word at the end of a long text", () =>
  withIndex(
    [TEXT],
    [{ text: `${"Lengthy filler. ".repeat(32_000)}Whale.` }],
    async ({ things }) => {
      const { hits } = await things.search("whale", { highlight: true, projection: { _id: 1 } });

      expect(hits[0]!.highlights).toHaveLength(1);
      expect(await things.complete("wha")).toEqual([{ text: "whale", count: 1 }]);
    },
  ));
