/** What users of a search box rely on, across analyzers, operators and filters. */
import type { IndexFields, IndexOptions } from "@kvs/protocol";
import { expect, test } from "vitest";
import type { Things } from "../fixture.ts";
import { type Found, defined, ids, inEveryState, withIndex } from "./fixture.ts";

function documentsOf(titles: readonly string[]): Found[] {
  return titles.map((title, _id) => ({ _id, title }));
}

function analyzedBy(analyzer: string, more: object = {}): [IndexFields, IndexOptions] {
  return defined({ analyzer, ...more, mappings: { dynamic: true } });
}

/** The beginnings of each title, from `first` characters on, for which `finds` does not give that title. */
async function lostKeystrokes(
  titles: readonly string[],
  finds: (typed: string) => Promise<unknown[]>,
  first = 1,
): Promise<string[]> {
  const lost: string[] = [];
  for (const title of titles) {
    for (let length = first; length <= title.length; length++) {
      const typed = title.slice(0, length);
      if (!(await finds(typed)).includes(title)) lost.push(typed);
    }
  }
  return lost;
}

async function titlesFor(things: Things, text: string, options: object = {}): Promise<unknown[]> {
  const { hits } = await things.search(text, options);
  return hits.map(({ document }) => document["title"]);
}

async function completedTitles(things: Things, text: string): Promise<string[]> {
  return (await things.complete(text, { whole: true })).map((each) => each.text);
}

const ENGLISH = [
  "Cannot log in to the console",
  "O'Brien's out-of-the-way node.js 3.14, if any",
  'Running with "the best of them" (again)',
];
const STOP_WORDS_FIRST = ["The Lord of the Rings", "To be, or not to be", "It", "No, it's not"];
const UNSPACED = ["วันนี้อากาศดีมาก น้ำที่นี่", "東京都の天気 with iPhone"];
const FRENCH = ["Voyage de l'éléphant qu'il a vu"];
const GERMAN = ["Grüße für die Müllers über Köln"];

test.each<[string, readonly string[]]>([
  ["lucene.standard", ENGLISH],
  ["lucene.english", ENGLISH],
  ["lucene.french", FRENCH],
  ["lucene.german", GERMAN],
  ["lucene.cjk", UNSPACED],
  ["kvs.standard", [...ENGLISH, ...GERMAN, ...UNSPACED, "हिन्दी किताब", "ΟΔΟΣ Ερμού"]],
  ["kvs.english", [...ENGLISH, ...STOP_WORDS_FIRST]],
  ["kvs.french", [...FRENCH, "C'est l'été"]],
  ["kvs.german", [...GERMAN, "Über den Wolken"]],
  ["kvs.cjk", [...UNSPACED, "서울의 날씨"]],
])("with %s, a title is found and completed at every keystroke", (analyzer, titles) =>
  withIndex(analyzedBy(analyzer), documentsOf(titles), async ({ things }) => {
    const search = (typed: string) => titlesFor(things, typed, { prefix: true });

    expect(await lostKeystrokes(titles, search)).toEqual([]);
    expect(await lostKeystrokes(titles, (typed) => completedTitles(things, typed))).toEqual([]);
  }),
);

test("only a word that is being typed, and may become a stop word, is optional", () => {
  const tokenFilters = [{ type: "lowercase" }, { type: "stopword", tokens: ["into"] }];
  const analyzers = [{ name: "own", tokenizer: { type: "standard" }, tokenFilters }];
  const titles = ["log out", "log index"];

  return withIndex(analyzedBy("own", { analyzers }), documentsOf(titles), async ({ things }) => {
    const found = (typed: string) => titlesFor(things, typed, { prefix: true });

    expect(await found("log in")).toEqual(["log index", "log out"]);
    for (const typed of ["log ind", "log in*"]) expect(await found(typed)).toEqual(["log index"]);
    for (const typed of ["log zq", "log in "]) expect(await found(typed)).toEqual([]);
  });
});

test.each([{}, { minGrams: 3, maxGrams: 8 }, { minGrams: 5 }, { tokenization: "nGram" }])(
  "autocomplete with %j keeps a title at every keystroke of a sequence",
  (grams) => {
    const titles = ["The Lord of the Rings", "Internationalization of a Spider-Man"];
    const index = defined({ mappings: { fields: { title: { type: "autocomplete", ...grams } } } });

    return withIndex(index, documentsOf(titles), async ({ things }) => {
      const finds = async (query: string): Promise<unknown[]> => {
        const autocomplete = { query, path: "title", tokenOrder: "sequential" };
        return (await ids(things, { autocomplete })).map((id) => titles[Number(id)]);
      };

      expect(await lostKeystrokes(titles, finds, grams.minGrams ?? 2)).toEqual([]);
      expect(await finds("The Lord of the X")).toEqual([]);
    });
  },
);

test("a filter costs no result of a word with a typo, however many similar words others have", () => {
  const letters = Array.from("abcdefghijklmnopqrstuvwxyz");
  const similar = letters.flatMap((letter) => [`ba${letter}e`, `bal${letter}`, `b${letter}le`]);
  const others = similar.map((title, at) => ({ _id: at + 1, title, shop: "other" }));
  const documents = [{ _id: 0, title: "summer sale", shop: "grocer" }, ...others];

  return inEveryState([{ title: "search", shop: 1 }], documents, async (things) => {
    const filter = { shop: "grocer" };
    const text = { query: "bale", path: "title", fuzzy: { maxEdits: 1 } };

    const { hits } = await things.search("bale", { fuzzy: true, filter, highlight: true });
    const all = await things.search("bale", { fuzzy: true, total: true, limit: 1 });

    expect(hits[0]?.highlights[0]?.texts.at(-1)).toEqual({ value: "sale", type: "hit" });
    expect([all.total, all.hits[0]!.document["title"]]).toEqual([documents.length, "bale"]);
    expect(await titlesFor(things, "bale~1", { syntax: "lucene", filter })).toHaveLength(1);
    expect(await ids(things, { compound: { must: { text } }, filter })).toEqual([0]);
    expect(await ids(things, { text })).toContain(0);
  });
});

test("a word with a typo is found while it is typed, behind the words that begin as typed", () => {
  const titles = ["Dashboards are slow", "A dashborder", "Washboard", "Error 123456"];

  return inEveryState([{ title: "search" }], documentsOf(titles), async (things) => {
    const options = { prefix: true, fuzzy: true };

    const { hits } = await things.search("slow dashbor", { ...options, highlight: true });

    expect(hits[0]?.highlights[0]?.texts[0]).toEqual({ value: "Dashboards", type: "hit" });
    for (const typed of ["dahsb", "dahsbo", "dahsboa", "dahsboar", "dahsboard", "dahsbaord"])
      expect(await titlesFor(things, typed, options), typed).toContain(titles[0]);
    expect(await titlesFor(things, "dashbor", options)).toEqual([titles[1], titles[0]]);
    expect(await titlesFor(things, "dashbor", { prefix: true })).toEqual([titles[1]]);
    for (const typed of ["dahsb ", "dahsb*", "12355"])
      expect(await titlesFor(things, typed, options), typed).toEqual([]);
  });
});

test("in an index of many fields, a search with typos finds its words", () => {
  const fields = Object.fromEntries(Array.from({ length: 120 }, (_, at) => [`f${at}`, "x"]));

  return inEveryState(
    analyzedBy("kvs.english"),
    [{ _id: 0, title: "big dashboard", ...fields }],
    async (things) => {
      const options = { prefix: true, fuzzy: true };

      expect(await titlesFor(things, "big dahsboard ", options)).toHaveLength(1);
      expect(await titlesFor(things, "wine OR dahsbo", options)).toHaveLength(1);
    },
  );
});

/** For each language: titles, and what each text finds of them, in the order of the titles. */
test.each<[string, string[], Record<string, number[]>]>([
  [
    "none",
    ["Café in São Paulo", "O’Brien", "ΟΔΟΣ", "ＡＢＣ ｶﾞｲﾄﾞ", "我喜欢猫", "काम", "कम"],
    {
      "cafe sao": [0],
      '"CAFÉ IN SAO"': [0],
      "o'brien": [1],
      obrien: [1],
      οδός: [2],
      "abc ガイド": [3],
      カイト: [],
      猫: [4],
      कम: [6],
    },
  ],
  [
    "none",
    ["ฉันชอบกินข้าวผัด", "เสื้อสีขาว", "ข้าง าว ปู"],
    { ข้าว: [0], ขาว: [1], ปู: [2], ป: [], "กิน ผัด": [0], '"กิน ข้าว"': [0], "าว -ข้าว": [1, 2] },
  ],
  [
    "chinese",
    ["我喜欢猫", "东京的猫咪", "京东"],
    { 猫: [0, 1], 东京: [1], "猫 -猫咪": [0], '"喜欢猫"': [0] },
  ],
  [
    "portuguese",
    ["A revolução francesa", "revoluções", "revolucao francesa"],
    { revolução: [0, 1, 2], revolucao: [0, 2], '"revolução francesa"': [0, 2] },
  ],
  [
    "english",
    ["It", "The wish", "Tea with milk", "Résumés"],
    { it: [0], "the tea": [2], '"the"': [1], "it -the": [0], resume: [3] },
  ],
])("the language %s finds words as people type them in %j", (language, titles, cases) =>
  inEveryState([{ title: "search" }, { language }], documentsOf(titles), async (things) => {
    const found: Record<string, unknown> = {};
    for (const query of Object.keys(cases))
      found[query] = await ids(things, { searchBox: { query } });

    expect(found).toEqual(cases);
  }),
);

test("highlights and completions show the words as the documents have them", () => {
  const titles = ["The Café of O’Brien", "ฉันชอบกินข้าวผัด", "Tea with milk", "It", "A wish"];
  const index: [IndexFields, IndexOptions] = [{ title: "search" }, { language: "english" }];

  return withIndex(index, documentsOf(titles), async ({ things }) => {
    const marked = async (text: string, options: object = {}): Promise<string[]> => {
      const { hits } = await things.search(text, { ...options, highlight: true });
      return hits.map(({ highlights }) =>
        highlights[0]!.texts
          .map(({ value, type }) => (type === "hit" ? `[${value}]` : value))
          .join(""),
      );
    };
    const completed = async (text: string): Promise<string[]> =>
      (await things.complete(text)).map((each) => each.text);

    expect(await marked("cafe o'bri", { prefix: true })).toEqual(["The [Café] of [O’Brien]"]);
    expect(await marked("ข้าว")).toEqual(["ฉันชอบกิน[ข้าว]ผัด"]);
    expect(await marked("it")).toEqual(["[It]"]);
    expect(await marked("wi", { prefix: true })).toEqual(["A [wish]", "Tea [with] milk"]);
    expect(await marked("wish", { fuzzy: true })).toEqual(["A [wish]"]);
    expect(await completed("CAFE")).toEqual(["café"]);
    expect(await completed("t")).toEqual(["tea"]);
    expect(await completed("กินข")).toEqual(["กินข้าวผัด"]);
  });
});
