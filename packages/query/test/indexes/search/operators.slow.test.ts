import { Long, ObjectId, UUID } from "@kvs/codec";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SCORE, defined, ids, inEveryState, meta, ranked, search, withIndex } from "./fixture.ts";

const OWNER = new ObjectId("65f1a2b3c4d5e6f708192a3b");
const CODE = new UUID("1a324de2-e34b-487e-82a1-42ce37ad74ed");

const BOOKS = [
  {
    _id: 1,
    title: "The Quick Brown Fox",
    body: "Foxes were running through the woods.",
    year: 1990,
    genre: "Fable",
    tags: ["red fox", "den"],
    sold: true,
    owner: OWNER,
  },
  {
    _id: 2,
    title: "Brown Bears",
    body: "A bear runs quickly, and a brown bear swims.",
    year: 2005.5,
    genre: "Nature",
    about: { city: "Oslo", size: 3 },
    code: CODE,
  },
  {
    _id: 3,
    title: "Café Society",
    body: "The fox of the city is quick.",
    year: new Long(2020),
    genre: "nature",
    seen: new Date("2024-03-01"),
    sold: false,
  },
  {
    _id: 4,
    title: "Quicksand",
    body: 7,
    year: [1800, 2100],
    genre: null,
    seen: new Date("2024-06-01"),
    about: [{ city: "Bergen" }, { city: "Oslo harbour" }],
  },
  { _id: 5, year: NaN, hidden: "fox" },
];

const STATIC = defined({
  mappings: {
    fields: {
      title: [
        { type: "string", multi: { whole: { type: "string", analyzer: "lucene.keyword" } } },
        { type: "autocomplete" },
      ],
      body: { type: "string", analyzer: "lucene.english" },
      tags: { type: "string" },
      genre: { type: "token", normalizer: "lowercase" },
      year: { type: "number" },
      seen: { type: "date" },
      sold: { type: "boolean" },
      owner: { type: "objectId" },
      code: { type: "uuid" },
      about: { type: "document", dynamic: true },
    },
  },
});

const FOX = { text: { query: "fox", path: ["title", "body"] } };
const BROWN = { text: { query: "brown", path: "title" } };
const QUICK = { text: { query: "quick", path: ["title", "body"] } };
const WHOLE = { value: "title", multi: "whole" };
const ANALYZED = { path: "title", allowAnalyzedField: true };

const CASES: [object, number[]][] = [
  [FOX, [1, 3]],
  [{ text: { query: "RUN", path: "body" } }, [1, 2]],
  [{ text: { query: "the", path: "body" } }, []],
  [{ text: { query: "brown fox", path: "title" } }, [1, 2]],
  [{ text: { query: "brown fox", path: "title", matchCriteria: "all" } }, [1]],
  [{ text: { query: ["bears", "society"], path: "title" } }, [2, 3]],
  [{ text: { query: "borwn", path: "title", fuzzy: { maxEdits: 1 } } }, [1, 2]],
  [{ text: { query: "crown", path: "title", fuzzy: { prefixLength: 1 } } }, []],
  [{ text: { query: "oslo fox", path: { wildcard: "*" } } }, [1, 2, 3, 4]],
  [{ text: { query: "oslo fox", path: { wildcard: "about.*" } } }, [2, 4]],
  [{ text: { query: "Brown Bears", path: WHOLE } }, [2]],
  [{ phrase: { query: "brown fox", path: "title" } }, [1]],
  [{ phrase: { query: "quick fox", path: "title" } }, []],
  [{ phrase: { query: "quick fox", path: "title", slop: 1 } }, [1]],
  [{ phrase: { query: "fox of the city", path: "body" } }, [3]],
  [{ phrase: { query: "fox den", path: "tags" } }, []],
  [{ autocomplete: { query: "qui", path: "title" } }, [1, 4]],
  [{ autocomplete: { query: "cafe", path: "title" } }, [3]],
  [{ autocomplete: { query: "fox bro", path: "title" } }, [1, 2]],
  [{ autocomplete: { query: "brown f", path: "title", tokenOrder: "sequential" } }, [1]],
  [{ autocomplete: { query: "the quick brown fo", path: "title", tokenOrder: "sequential" } }, [1]],
  [{ autocomplete: { query: "fox bro", path: "title", tokenOrder: "sequential" } }, []],
  [{ autocomplete: { query: "socei", path: "title", fuzzy: { maxEdits: 1 } } }, [3]],
  [{ wildcard: { query: "Brown B*", path: WHOLE } }, [2]],
  [{ wildcard: { query: "QU?CK*", ...ANALYZED } }, [1, 4]],
  [{ regex: { query: "(The|Café) .*", path: WHOLE } }, [1, 3]],
  [{ regex: { query: "quick", ...ANALYZED } }, [1]],
  [{ regex: { query: 'bx?"ea"@', ...ANALYZED } }, [2]],
  [{ queryString: { query: "brown AND NOT fox", defaultPath: "title" } }, [2]],
  [{ queryString: { query: 'body:"brown bear" OR socie*', defaultPath: "title" } }, [2, 3]],
  [{ queryString: { query: "quick den", defaultOperator: "and" } }, [1]],
  [{ queryString: { query: "title:/b.*s/ about.city:bergen~" } }, [2, 4]],
  [{ queryString: { query: "year:[2000 TO 2020} -sold:true" } }, [2]],
  [{ queryString: { query: "genre:NATURE AND seen:[2024-01-01 TO *]" } }, [3]],
  [{ queryString: { query: "fox AND year:abc" } }, []],
  [{ searchBox: { query: "fox woods" } }, [1]],
  [{ searchBox: { query: "brown -fox" } }, [2]],
  [{ searchBox: { query: "bears society", matchCriteria: "any" } }, [2, 3]],
  [{ searchBox: { query: "fox runni", prefix: true } }, [1]],
  [{ searchBox: { query: "runnimg socity", fuzzy: true, matchCriteria: "any" } }, [1, 3]],
  [{ searchBox: { query: "fox", path: "tags" } }, [1]],
  [{ compound: { must: QUICK, mustNot: [BROWN] } }, [3]],
  [{ compound: { filter: [FOX], should: [BROWN] } }, [1, 3]],
  [{ compound: { should: [FOX, BROWN, QUICK], minimumShouldMatch: 3 } }, [1]],
  [{ compound: { mustNot: [FOX] } }, [2, 4, 5]],
  [{ equals: { path: "genre", value: "NATURE" } }, [2, 3]],
  [{ equals: { path: "genre", value: null } }, [4]],
  [{ equals: { path: "year", value: 2020 } }, [3]],
  [{ equals: { path: "sold", value: false } }, [3]],
  [{ equals: { path: "owner", value: OWNER } }, [1]],
  [{ equals: { path: "code", value: CODE } }, [2]],
  [{ equals: { path: "about.size", value: 3 } }, [2]],
  [{ in: { path: "year", value: [1990, 2100, 7] } }, [1, 4]],
  [{ range: { path: "year", gt: 1990, lte: 2020 } }, [2, 3]],
  [{ range: { path: "year", lt: 1990 } }, [4]],
  [{ range: { path: "seen", gte: new Date("2024-04-01") } }, [4]],
  [{ range: { path: "genre", lt: "g" } }, [1]],
  [{ range: { path: "code", gte: CODE } }, [2]],
  [{ range: { path: "code", gt: CODE } }, []],
  [{ range: { path: "code", lt: new UUID("f0000000-0000-4000-8000-000000000000") } }, [2]],
  [{ range: { path: "year", gt: null, lt: 1990, doesNotAffect: "years" } }, [4]],
  [{ text: { ...FOX.text, fuzzy: null, synonyms: null, score: null }, sort: null }, [1, 3]],
  [{ exists: { path: "body" } }, [1, 2, 3]],
  [{ exists: { path: "about" } }, [2, 4]],
  [{ moreLikeThis: { like: { title: "Bears of society", hidden: "fox" } } }, [2, 3]],
];

test("each operator finds its documents, whether they are pending or packed", async () => {
  await inEveryState(STATIC, BOOKS, async (things) => {
    for (const [stage, found] of CASES)
      expect(await ids(things, stage), JSON.stringify(stage)).toEqual(found);
  });
});

const DAYS = [1, 2, 3, 4].map((day) => `2024-01-0${day}`);

test.for([
  ["year", ["1", "2", "3", "4"], Number],
  ["seen", DAYS, (text: string) => new Date(text)],
  ["genre", ["a", "b", "c", "d"], String],
] as const)(
  "each end of a range of %s includes its stored value or not, whatever the other end does",
  async ([path, texts, read]) => {
    const documents = texts.map((text, _id) => ({ _id, [path]: read(text) }));
    const lowerEnds = [
      { text: `[${texts[1]}`, range: { gte: read(texts[1]) }, first: 1 },
      { text: `{${texts[1]}`, range: { gt: read(texts[1]) }, first: 2 },
      { text: "[*", range: {}, first: 0 },
    ];
    const upperEnds = [
      { text: `${texts[2]}]`, range: { lte: read(texts[2]) }, end: 3 },
      { text: `${texts[2]}}`, range: { lt: read(texts[2]) }, end: 2 },
      { text: "*}", range: {}, end: 4 },
    ];

    await inEveryState(STATIC, documents, async (things) => {
      for (const lower of lowerEnds) {
        for (const upper of upperEnds) {
          const query = `${path}:${lower.text} TO ${upper.text}`;
          const ends = { ...lower.range, ...upper.range };
          const within = documents.slice(lower.first, upper.end).map(({ _id }) => _id);
          expect(await ids(things, { queryString: { query } }), query).toEqual(within);
          if (within.length === documents.length) continue; // `range` needs an end
          expect(await ids(things, { range: { path, ...ends } }), query).toEqual(within);
        }
      }
    });
  },
);

test("a score is Lucene's, and boost, constant and the index's weights change it", async () => {
  const documents = [
    { _id: 1, title: "fox", body: "a den" },
    { _id: 2, title: "a den", body: "fox" },
  ];
  // One of two documents has the term once, in a field of one word where the average is 1.5.
  const plain = Math.log(2) / (1 + 1.2 * (0.25 + 0.75 / 1.5));

  await inEveryState(
    [{ title: "search", body: "search" }, { weights: { body: 3 } }],
    documents,
    async (things) => {
      const scores = async (score?: object): Promise<unknown[]> => {
        const found = await search(
          things,
          { text: { ...FOX.text, ...(score && { score }) } },
          { $project: SCORE },
        );
        return found.map((each) => each["score"]);
      };

      expect(await ranked(things, FOX)).toEqual([2, 1]);
      expect(await scores()).toEqual([expect.closeTo(3 * plain, 5), expect.closeTo(plain, 5)]);
      expect((await scores({ boost: { value: 2 } }))[1]).toBeCloseTo(2 * plain, 5);
      expect(await scores({ constant: { value: 7 } })).toEqual([7, 7]);
    },
  );
});

test("dismax counts the best clause fully, and the others by its factor", async () => {
  const should = [
    { exists: { path: "body", score: { constant: { value: 4 } } } },
    { exists: { path: "about", score: { constant: { value: 2 } } } },
  ];

  await inEveryState(STATIC, BOOKS, async (things) => {
    const scores = async (dismax: object): Promise<unknown[]> => {
      const stage = { compound: { should, score: { dismax } } };
      const found = await search(things, stage, { $project: SCORE }, { $sort: { _id: 1 } });
      return found.map((each) => each["score"]);
    };

    expect(await scores({ tieBreakerScore: 0.25 })).toEqual([4, 4.5, 4, 2]);
    expect(await scores({})).toEqual([4, 6, 4, 2]);
  });
});

test("a facet counts without the operators that do not affect it", async () => {
  const facets = {
    genres: { type: "string", path: "genre" },
    years: { type: "number", path: "year", boundaries: [1900, 2000, 2050] },
  };
  const fables = { equals: { path: "genre", value: "fable", doesNotAffect: "genres" } };
  const early = { range: { path: "year", lt: 2010 } };

  await inEveryState(STATIC, BOOKS, async (things) => {
    const counts = async (operator: object, more: object = {}): Promise<string> => {
      const { count, facet } = (await meta(things, { facet: { operator, facets }, ...more })) as {
        count: { lowerBound: number };
        facet: Record<string, { buckets: { _id: string; count: number }[] }>;
      };
      const texts = Object.values(facet).map(({ buckets }) =>
        buckets.map((each) => `${each._id}:${each.count}`).join(" "),
      );
      return [count.lowerBound, ...texts].join(" | ");
    };

    expect(await counts(fables)).toBe("1 | nature:2 fable:1 | 1900:1 2000:0");
    expect(await counts(fables, { filter: { _id: { $ne: 3 } } })).toBe(
      "1 | fable:1 nature:1 | 1900:1 2000:0",
    );
    expect(await counts({ compound: { filter: [fables, early] } })).toBe(
      "1 | fable:1 nature:1 | 1900:1 2000:0",
    );
    expect(await counts({ compound: { mustNot: fables } })).toBe(
      "4 | nature:2 fable:1 | 1900:0 2000:2",
    );
    expect(await counts({ compound: { must: [fables, early], doesNotAffect: ["years"] } })).toBe(
      "1 | fable:1 nature:1 | 1900:1 2000:2",
    );
  });
});

test("a serializable search conflicts with a document that only its wider facet counts", async () => {
  await withIndex(STATIC, BOOKS, async ({ database, things }) => {
    const operator = { equals: { path: "genre", value: "fable", doesNotAffect: "genres" } };
    const transaction = await database.begin({ isolation: "serializable" });
    const own = transaction.collection("things");
    await meta(own, { facet: { operator, facets: { genres: { type: "string", path: "genre" } } } });
    await own.insert({ _id: 8 });

    await things.insert({ _id: 9, genre: "poem" });

    await expect(transaction.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  });
});

test("near scores by the distance, alone and within a compound", async () => {
  const near = { path: "year", origin: 2020, pivot: 80 };
  const closest = {
    path: "seen",
    origin: new Date("2024-06-01"),
    pivot: 1,
    score: { boost: { value: 9 } },
  };

  await inEveryState(STATIC, BOOKS, async (things) => {
    const alone = await search(things, { near }, { $project: SCORE });
    const titles = { autocomplete: { query: "quick", path: "title" } };

    expect(alone.map(({ _id }) => _id)).toEqual([3, 2, 1, 4]);
    expect([alone[0]!["score"], alone[3]!["score"]]).toEqual([1, 0.5]);
    expect(await ranked(things, titles)).toEqual([1, 4]);
    expect(await ranked(things, { compound: { must: titles, should: { near: closest } } })).toEqual(
      [4, 1],
    );
  });
});

test("a bad search is refused with its place and its cause", async () => {
  const deep = {
    compound: { should: { compound: { must: { near: { path: "year", origin: 1, pivot: 1 } } } } },
  };
  const refusals: [object, string][] = [
    [{}, "an operator is required"],
    [{ txt: {} }, 'unknown option "txt"; did you mean "text"?'],
    [{ ...FOX, exists: { path: "year" } }, "only one operator is allowed"],
    [{ geoWithin: {} }, "geoWithin: KVS does not support geoWithin"],
    [{ text: { query: "a" } }, '$search.text: "path" is required'],
    [{ text: { query: 5, path: "title" } }, "text.query: expected a string or a list of strings"],
    [{ text: { query: "a", path: "titel" } }, 'the path "titel"; did you mean "title"?'],
    [{ text: { query: "a", path: "year" } }, 'does not index "year" as type string'],
    [{ text: { ...FOX.text, synonyms: "s" } }, "does not support synonyms"],
    [
      { text: { ...FOX.text, fuzzy: { maxEdits: 3 } } },
      "fuzzy.maxEdits: expected a number from 1 to 2",
    ],
    [{ text: { ...FOX.text, score: { function: {} } } }, "does not support function"],
    [{ text: { query: "a b ".repeat(600), path: "title" } }, "clauses"],
    [{ text: { query: "a".repeat(300_000), path: "title" } }, "use less text"],
    [{ compound: { must: [FOX, { rnge: {} }] } }, 'compound.must[1]: unknown option "rnge"'],
    [{ compound: { must: [] } }, "at least one clause is required"],
    [{ compound: { must: FOX, score: { dismax: {} } } }, 'can have only "should" clauses'],
    [{ text: { ...FOX.text, score: { dismax: {} } } }, 'unknown option "dismax"'],
    [{ text: { ...FOX.text, fuzy: null } }, 'did you mean "fuzzy"?'],
    [{ text: null }, "an operator is required"],
    [{ autocomplete: { query: "a", path: "body" } }, "as type autocomplete"],
    [{ equals: { path: "title", value: "a" } }, "as type token"],
    [{ equals: { path: "year", value: [1] } }, "expected a string, number"],
    [{ range: { path: "year", gt: 1, gte: 2 } }, "specify a lower bound (gt or gte)"],
    [{ range: { path: "year", gt: 1, lt: "b" } }, "must have the same type"],
    [{ wildcard: { query: "a*", path: "title" } }, "set allowAnalyzedField: true"],
    [{ regex: { query: "a)|(b", path: WHOLE } }, "QUERY_BAD_REGEX"],
    [{ regex: { query: "<1-9>", path: WHOLE } }, "numeric interval"],
    [{ queryString: { query: "a (b" } }, 'at character 3 of the query: this "(" is never closed'],
    [{ queryString: { query: "titel:a" } }, 'did you mean "title"?'],
    [{ queryString: { query: "genre:nat*" } }, 'does not index "genre" as type string'],
    [deep, 'does not support "near" in a compound that is inside "should"'],
    [{ ...FOX, sort: { title: 1 } }, 'does not index "title" as type token'],
    [{ ...FOX, sort: { year: 2 } }, "sort.year: expected 1 or -1"],
    [{ ...FOX, searchAfter: "bm90IGEgdG9rZW4=" }, "invalid token"],
    [{ ...FOX, returnStoredSource: true }, 'requires "storedSource"'],
    [{ facet: { facets: { a: { type: "string", path: "title" } } } }, "as type token"],
    [
      { facet: { facets: { a: { type: "number", path: "year", boundaries: [2, 1] } } } },
      "ascending",
    ],
  ];

  await withIndex(STATIC, BOOKS, async ({ things }) => {
    for (const [stage, words] of refusals)
      await expect(search(things, stage)).rejects.toThrow(words);
  });
});

test("a search box takes any text, or says that the search is too large", async () => {
  const wide = Object.fromEntries(Array.from({ length: 110 }, (_, at) => [`f${at}`, "running w"]));
  const piece = fc.oneof(
    fc.constantFrom(...'fox running w * " “ - OR ( \\ : 東京 \0 the İ'.split(" "), " ", " ", " "),
    fc.integer({ min: 0, max: 0xd7ff }).map((code) => String.fromCharCode(code)),
  );
  const pasted = ["running w* ".repeat(5000), `"${"東京".repeat(5000)}`, "x".repeat(50_000)];
  const texts = [
    ...pasted,
    ...(await fc.sample(fc.string({ unit: piece, size: "medium" }), { numRuns: 30, seed: 1 })),
  ];

  await withIndex(
    [{ "$**": "search" }, { language: "english" }],
    [...BOOKS, { _id: 6, ...wide }],
    async ({ things }) => {
      expect(await ids(things, { searchBox: { query: "running" } })).toEqual([1, 2, 6]);
      for (const [at, query] of texts.entries()) {
        const searchBox = {
          query,
          fuzzy: at % 2 === 0,
          prefix: true,
          matchCriteria: at % 3 === 0 ? "all" : "any",
        };
        const marked = { $project: { marks: { $meta: "searchHighlights" } } };
        const outcome = await search(things, { searchBox, highlight: {} }, marked).then(
          () => "done",
          String,
        );
        expect(outcome).toMatch(/^done$|QUERY_TOO_LARGE|SEARCH_TOO_MANY_CLAUSES/u);
      }
    },
  );
});
