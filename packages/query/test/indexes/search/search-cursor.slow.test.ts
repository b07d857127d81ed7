import { expect, test } from "vitest";
import type { Things } from "../fixture.ts";
import { untilPacked } from "../packed/fixture.ts";
import {
  type Found,
  SCORE,
  defined,
  ids,
  inEveryState,
  meta,
  ranked,
  search,
  withIndex,
} from "./fixture.ts";

const SHORT: [Record<string, "search" | 1>, object] = [
  { text: "search", color: 1, size: 1, made: 1 },
  { language: "english" },
];
const WINE = { text: { query: "wine", path: "text" } };
const TOKEN = { $project: { token: { $meta: "searchSequenceToken" } } };

/** They have seven different scores. */
function wines(count: number): Found[] {
  return Array.from({ length: count }, (_, at) => ({
    _id: at,
    text: `wine ${"old ".repeat(at % 7)}`,
    color: ["red", "white", "red", "rosé"][at % 4],
    size: at % 10,
    shop: at % 100,
  }));
}

test("the top ten read ten documents, and counts, facets and sorts read no others", async () => {
  await withIndex(SHORT, wines(500), async ({ things }) => {
    const facet = { operator: WINE, facets: { color: { path: "color" } } };
    const pipelines = [
      [{ $search: WINE }, { $limit: 10 }],
      [
        { $search: { facet, sort: { size: -1 } } },
        { $limit: 10 },
        { $set: { all: "$$SEARCH_META" } },
      ],
    ];

    for (const pipeline of pipelines) {
      const explained = JSON.stringify(await things.aggregate(pipeline).explain());
      expect(explained).toContain('"documentsExamined":10,');
      expect(explained).toContain('"query":"term(string:text)"');
      expect(explained).toMatch(/"pendingDocuments":0,.*"blocksDecoded":[1-9]/u);
    }
  });
});

test("a search gives every match once, and a later $match or a filter costs no results", async () => {
  const all = wines(1500);
  const ofShop = all.filter(({ shop }) => shop === 7).map(({ _id }) => _id);

  await withIndex(SHORT, all, async ({ things }) => {
    const filtered = { ...WINE, filter: { shop: 7 } };
    const facets = { color: { path: "color" } };

    expect(await ids(things, WINE)).toEqual(all.map(({ _id }) => _id));
    expect(await search(things, WINE, { $match: { shop: 7 } }, { $limit: 12 })).toHaveLength(12);
    expect(await ids(things, filtered)).toEqual(ofShop);
    expect(await meta(things, WINE)).toEqual({ count: { lowerBound: 1001 } });
    expect(await meta(things, { ...WINE, count: { type: "total" } })).toEqual({
      count: { total: 1500 },
    });
    expect(await meta(things, { facet: { operator: WINE, facets }, filter: { shop: 7 } })).toEqual({
      count: { lowerBound: 15 },
      facet: { color: { buckets: [{ _id: "rosé", count: 15 }] } },
    });
  });
});

const MIXED = [
  { _id: 1, text: "wine", color: ["red", "dark", "red"], size: [1, 2, 30], made: new Date(5) },
  { _id: 2, text: "wine wine", color: "red", size: 10, made: new Date(50) },
  { _id: 3, text: "old wine", color: "white", size: -4 },
  { _id: 4, text: "wine of an old cask", color: null, size: "large" },
  { _id: 5, text: "beer", color: "dark", size: 5 },
];

test("facets count each match once in each bucket", async () => {
  const facets = {
    color: { type: "string", path: "color", numBuckets: 2 },
    size: { type: "number", path: "size", boundaries: [0, 10, 20, 25], default: "other" },
    made: { type: "date", path: "made", boundaries: [new Date(0), new Date(50)] },
  };

  await inEveryState(SHORT, MIXED, async (things) => {
    expect(await meta(things, { facet: { operator: WINE, facets } })).toEqual({
      count: { lowerBound: 4 },
      facet: {
        color: {
          buckets: [
            { _id: "red", count: 2 },
            { _id: "dark", count: 1 },
          ],
        },
        size: {
          buckets: [
            { _id: 0, count: 1 },
            { _id: 10, count: 1 },
            { _id: 20, count: 0 },
            { _id: "other", count: 2 },
          ],
        },
        made: { buckets: [{ _id: new Date(0), count: 1 }] },
      },
    });
  });
});

test("a sort takes the least or greatest value of an array, and missing values first", async () => {
  await inEveryState(SHORT, MIXED, async (things) => {
    const sorted = (sort: object): Promise<unknown[]> => ranked(things, { ...WINE, sort });
    const score = { $meta: "searchScore" };

    expect(await sorted({ size: 1 })).toEqual([3, 1, 2, 4]);
    expect(await sorted({ size: -1 })).toEqual([4, 1, 2, 3]);
    expect(await sorted({ color: 1 })).toEqual([4, 1, 2, 3]);
    expect(await sorted({ color: { order: 1, noData: "highest" } })).toEqual([1, 2, 3, 4]);
    expect(await sorted({ made: -1, score: { ...score, order: 1 } })).toEqual([2, 1, 4, 3]);
    expect(await sorted({ score })).toEqual([2, 1, 3, 4]);
  });
});

test.each([{}, { sort: { color: -1 } }])(
  "tokens page through equal ranks in both directions while documents are packed: %j",
  async (sort) => {
    await withIndex(SHORT, [], async (opened) => {
      const { things } = opened;
      const page = (from: object): Promise<Found[]> =>
        search(things, { ...WINE, ...sort, ...from }, { $limit: 45 }, TOKEN);
      // Backwards and in two commits, so that the numbers of the documents differ from the order of their ids.
      const all = wines(400);
      await things.insertMany(all.slice(200));
      await untilPacked(opened);
      await things.insertMany(all.slice(0, 200));
      const found = await page({});
      await untilPacked(opened);

      for (let next = found; next.length > 0; found.push(...next))
        next = await page({ searchAfter: found.at(-1)!["token"] });

      expect(found).toHaveLength(400);
      expect(found).toEqual(await search(things, { ...WINE, ...sort }, TOKEN));
      expect(await page({ searchBefore: found[100]!["token"] })).toEqual(
        found.slice(55, 100).toReversed(),
      );
    });
  },
);

test("highlights show the words that were found, also by their stem or their beginning", async () => {
  const documents = [
    { _id: 1, title: "Dogs", text: "Cats sleep. The dog was running home." },
    { _id: 2, title: "Birds" },
  ];

  await inEveryState(
    [{ title: "search", text: "search" }, { language: "english" }],
    documents,
    async (things) => {
      const marked = async (stage: object): Promise<string[]> => {
        const [found] = await search(things, stage, {
          $project: { marks: { $meta: "searchHighlights" } },
        });
        const marks = found!["marks"] as {
          path: string;
          texts: { value: string; type: string }[];
        }[];
        return marks.map(({ path, texts }) =>
          [
            `${path}: `,
            ...texts.map(({ value, type }) => (type === "hit" ? `[${value}]` : value)),
          ].join(""),
        );
      };
      const searchBox = { query: "dog -bird runni", prefix: true };

      expect(await marked({ searchBox, highlight: {} })).toEqual([
        "title: [Dogs]",
        "text: The [dog] was [running] home.",
      ]);
      expect(await marked({ searchBox, highlight: { path: "title" } })).toEqual(["title: [Dogs]"]);
    },
  );
});

test("completion gives the words and texts of the documents, not their stems", async () => {
  const documents = [
    "Running shoes",
    "running socks",
    "The Runner",
    "Happy runes",
    "Shoes that run",
  ].map((text, at) => ({ _id: at, text }));

  await inEveryState(SHORT, documents, async (things) => {
    const completed = async (query: string, options: object = {}): Promise<string[]> => {
      const found = (await meta(things, { complete: { query, ...options } })) as {
        completions: { text: string }[];
      };
      return found.completions.map(({ text }) => text);
    };

    expect(await completed("Ru")).toEqual(["running", "run", "runes", "runner"]);
    expect(await completed("runni")).toEqual(["running"]);
    expect(await completed("hap", { limit: 1 })).toEqual(["happy"]);
    expect(await completed("shoes ru")).toEqual(["shoes run", "shoes running"]);
    expect(await completed("runn", { whole: true })).toEqual([
      "The Runner",
      "Running shoes",
      "running socks",
    ]);
    expect(await completed("")).toEqual([]);
  });
});

test("returnStoredSource gives the stored fields and the id", async () => {
  const index = defined({ mappings: { dynamic: true }, storedSource: { include: ["a.b"] } });

  await withIndex(index, [{ _id: "x", text: "wine", a: { b: 1, c: 2 } }], async ({ things }) => {
    const found = await search(things, { ...WINE, returnStoredSource: true }, { $set: SCORE });

    expect(found).toEqual([{ _id: "x", a: { b: 1 }, score: expect.any(Number) as number }]);
  });
});

test("a dynamic mapping refuses a document with too many paths, and leaves embeddings out", async () => {
  await withIndex([{ "$**": "search" }], [], async ({ things }) => {
    const wide = Object.fromEntries(Array.from({ length: 1001 }, (_, at) => [`f${at}`, at]));
    await things.insert({ _id: 1, few: [5], many: Array.from({ length: 384 }, () => 5) });

    await expect(things.insert({ _id: 2, wide })).rejects.toThrow(
      /cannot add the document 2 to the index "[^"]+": it has more than 1000 distinct field paths/u,
    );
    await expect(things.insert({ _id: 3, text: "a ".repeat(2_100_000) })).rejects.toMatchObject({
      code: "INDEX_BAD_DOCUMENT",
    });
    expect(await ids(things, { equals: { path: "few", value: 5 } })).toEqual([1]);
    expect(await ids(things, { exists: { path: "many" } })).toEqual([]);
  });
});

test.each<[string, Found, boolean]>([
  ["does not match", { text: "beer" }, false],
  ["matches", { text: "wines" }, true],
  ["matches in a path that no document had", { other: { text: "wine" } }, true],
  ["the filter leaves out", { text: "wine", shop: 2 }, false],
])("a serializable search and the insert of a document that %s", async (_, document, conflicts) => {
  await withIndex([{ "$**": "search" }, { language: "english" }], MIXED, async (opened) => {
    const transaction = await opened.database.begin({ isolation: "serializable" });
    const own: Things = transaction.collection("things");
    await search(own, { searchBox: { query: "wine" }, filter: { shop: { $ne: 2 } } });
    await own.insert({ _id: 8 });
    await opened.things.insert({ _id: 9, ...document });
    await untilPacked(opened);

    const outcome = await transaction.commit().then(
      () => undefined,
      (error: { code: string }) => error.code,
    );

    expect(outcome).toBe(conflicts ? "TXN_CONFLICT" : undefined);
  });
});

test("a serializable search conflicts with a document that an excluded fuzzy term does not reach", async () => {
  await withIndex(SHORT, MIXED, async ({ database, things }) => {
    const mustNot = { text: { query: "beer", path: "text", fuzzy: { maxExpansions: 1 } } };
    const stage = { compound: { must: WINE, mustNot } };
    const transaction = await database.begin({ isolation: "serializable" });
    const own: Things = transaction.collection("things");
    await search(own, stage);
    await own.insert({ _id: 8 });

    await things.insert({ _id: 9, text: "wine bear" });

    expect(await ids(things, stage)).toContain(9);
    await expect(transaction.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  });
});

test("the index answers the equalities of a filter, and leaves the other conditions to the documents", async () => {
  const filters: [object, number[]][] = [
    [{ color: "red" }, [1, 2]],
    [{ color: "RED" }, []],
    [{ color: null }, [4]],
    [{ made: null }, [3, 4]],
    [{ color: ["red", "dark", "red"] }, [1]],
    [{ color: { $in: ["white", /^d/u] } }, [1, 3]],
    [{ color: { $ne: "red" } }, [3, 4]],
    [{ size: { $in: [30, "large"] } }, [1, 4]],
    [{ $or: [{ size: 10 }, { color: "white" }] }, [2, 3]],
  ];

  await withIndex(SHORT, MIXED, async ({ things }) => {
    const white = [{ $search: { ...WINE, filter: { color: "white", size: { $lt: 0 } } } }];
    const upper = [{ $search: { ...WINE, filter: { color: "RED" } } }];
    const collation = { locale: "en", strength: 2 };

    for (const [filter, found] of filters)
      expect(await ids(things, { ...WINE, filter }), JSON.stringify(filter)).toEqual(found);
    expect((await things.aggregate(white).explain()).query).toMatchObject({ documentsExamined: 1 });
    expect(await things.aggregate(upper, { collation }).toArray()).toHaveLength(2);
  });
});
