import { expect, test } from "vitest";
import { ids, withIndex } from "./fixture.ts";

const EVERY_FIELD = { "$**": "search" } as const;
const TEXT = { text: "search" } as const;

function wordsOf(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `w${at}`);
}

function inOwnFields(count: number, text: string): Record<string, unknown>[] {
  return Array.from({ length: count }, (_, at) => ({ [`a${at}`]: text }));
}

test("search looks into each of 400 fields, and refuses more clauses than it can take", () =>
  withIndex([EVERY_FIELD], inOwnFields(400, "soft red cotton shirt"), async ({ things }) => {
    expect((await things.search("cotton", { total: true })).total).toBe(400);
    expect((await things.search("cotton trousers", { total: true })).total).toBe(0);
    await expect(things.search("soft red trousers")).rejects.toThrow("SEARCH_TOO_MANY_CLAUSES");
    await expect(things.search("soft coton", { fuzzy: true })).rejects.toThrow("TOO_MANY_CLAUSES");
  }));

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
