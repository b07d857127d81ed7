import assert from "node:assert/strict";
import { type Collection, type Database } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

interface Book {
  readonly _id: number;
  readonly title: string;
  readonly genre?: string;
  readonly year?: number;
  readonly tags?: readonly string[];
}

const BOOKS: readonly Book[] = [
  { _id: 1, title: "The white whale", genre: "novel", year: 1851, tags: ["sea", "sea", "hunt"] },
  { _id: 2, title: "Whales and more whales", genre: "science", year: 1990, tags: ["sea"] },
  { _id: 3, title: "A whale of a time in the white city", genre: "novel", year: 2004 },
  { _id: 4, title: "White wine", genre: "food", year: 2011 },
];

/** The index has the values of `genre`. For `year` and `tags`, a search reads the documents. */
async function library(database: Database): Promise<Collection<Book, number>> {
  const books = database.collection<Book, number>("books");
  await books.insertMany(BOOKS);
  await books.createIndex({ title: "search", genre: 1 }, { language: "english" });
  return books;
}

export async function idsOf(
  result: Promise<{ readonly hits: readonly { readonly document: { readonly _id: unknown } }[] }>,
): Promise<unknown[]> {
  return (await result).hits.map(({ document }) => document._id);
}

/** Reads at this level go to each node of a cluster in turn, and see the client's own writes. */
export const ANY_NODE = { consistency: "bounded" } as const;

export const SEARCH_CASES: readonly ConformanceCase[] = [
  {
    name: "a search ranks by words, and takes phrases, typos, prefixes and Lucene's syntax",
    async run(database) {
      const books = await library(database);

      const { hits } = await books.search("white whales", { highlight: true, limit: 1 });

      assert.deepEqual(hits[0]!.document, BOOKS[0]);
      assert.ok(hits[0]!.score > 0);
      assert.deepEqual(
        hits[0]!.highlights[0]!.texts.map(({ value, type }) => `${type}:${value}`),
        ["text:The ", "hit:white", "text: ", "hit:whale"],
      );
      assert.deepEqual(await idsOf(books.search("whale")), [2, 1, 3]);
      assert.deepEqual(await idsOf(books.search("whale", { skip: 1, limit: 1 })), [1]);
      assert.deepEqual(await idsOf(books.search('"white whale"')), [1]);
      assert.deepEqual(await idsOf(books.search('(white -whale "')), [4]);
      assert.deepEqual(await idsOf(books.search("wine city", { match: "any" })), [4, 3]);
      assert.deepEqual(await idsOf(books.search("cityy", { fuzzy: true })), [3]);
      assert.deepEqual(await idsOf(books.search({ text: "white wi", prefix: true })), [4]);
      const lucene = books.search("title:white AND genre:food", { syntax: "lucene" });
      assert.deepEqual(await idsOf(lucene), [4]);
      assert.deepEqual(await books.complete("white wha"), [{ text: "white whale", count: 2 }]);
    },
  },
  {
    name: "a search filters, counts, sorts and projects by fields that its index has or lacks",
    async run(database) {
      const books = await library(database);
      const filter = { year: { $gt: 1900 } };
      const ranges = { year: { boundaries: [1800, 2000, 2100] }, tags: { limit: 1 } };

      const indexed = await books.search("whale", {
        filter,
        total: true,
        facets: ["genre"],
        limit: 1,
      });
      const read = await books.search("whale", { total: true, facets: ranges, limit: 0 });
      const blank = await books.search(" ", { filter, total: true, sort: { year: -1 }, limit: 1 });

      assert.deepEqual([indexed.hits.length, indexed.total], [1, 2]);
      assert.deepEqual(indexed.facets.genre, [
        { value: "novel", count: 1 },
        { value: "science", count: 1 },
      ]);
      assert.deepEqual(read, {
        hits: [],
        total: 3,
        facets: {
          year: [
            { value: 1800, count: 2 },
            { value: 2000, count: 1 },
          ],
          tags: [{ value: "sea", count: 2 }],
        },
      });
      assert.deepEqual([blank.total, blank.hits[0]!.document._id], [3, 4]);
      const last = books.search("whale", { filter: { title: /city/ }, limit: 1 });
      assert.deepEqual(await idsOf(last), [3]);
      assert.deepEqual(await idsOf(books.search("whale", { sort: { genre: 1 } })), [1, 3, 2]);
      assert.deepEqual(await idsOf(books.search("whale", { sort: { year: -1 } })), [3, 2, 1]);
      const { hits } = await books.search("wine", { projection: { year: 1 } });
      assert.deepEqual(hits[0]!.document, { _id: 4, year: 2011 });
    },
  },
  {
    name: "a document is found by its words on every node as soon as its commit is answered",
    async run(database) {
      const books = await library(database);
      const everywhere = async (): Promise<unknown[][]> => [
        await idsOf(books.search("kraken")),
        ...(await Promise.all([1, 2, 3].map(() => idsOf(books.search("kraken", ANY_NODE))))),
      ];

      for (const _id of [5, 6, 7]) {
        await books.insert({ _id, title: "The kraken" });
        assert.deepEqual(await everywhere(), [[_id], [_id], [_id], [_id]]);
        if (_id === 6) await books.delete(_id);
        else await books.update(_id, { $set: { title: "The squid" } });
        assert.deepEqual(await everywhere(), [[], [], [], []]);
      }
    },
  },
  {
    name: "a transaction finds its own words, nobody else does, and a rollback takes them back",
    async run(database) {
      const books = await library(database);
      const tx = await database.begin();
      const own = tx.collection<Book, number>("books");

      await own.insert({ _id: 5, title: "Wine", genre: "food" });
      await own.delete(4);
      const savepoint = await tx.savepoint();
      await own.insert({ _id: 6, title: "More wine" });
      const both = await own.search("wine", { total: true });
      await tx.rollbackTo(savepoint);

      assert.equal(both.total, 2);
      assert.deepEqual(await idsOf(own.search("wine")), [5]);
      assert.deepEqual(await idsOf(books.search("wine")), [4]);
      await tx.rollback();
      assert.deepEqual(await idsOf(books.search("wine")), [4]);
    },
  },
  {
    name: "a pipeline begins with a search, also within a join, and reads its scores and counts",
    async run(database) {
      const books = await library(database);
      const $search = { text: { query: "whale", path: "title" }, count: { type: "total" } };
      const page = { ids: [{ $limit: 2 }, { $project: { _id: 1 } }] };
      const meta = [{ $replaceWith: "$$SEARCH_META" }, { $limit: 1 }];
      const lowest = [{ $sort: { score: { $meta: "searchScore" } } }, { $skip: 2 }];
      const joined = { from: "books", localField: "genre", foreignField: "genre", as: "whales" };

      const faceted = await books.aggregate([{ $search }, { $facet: { ...page, meta } }]).first();
      const related = await books
        .aggregate([
          { $lookup: { ...joined, pipeline: [{ $search }] } },
          { $project: { ids: "$whales._id" } },
          {
            $unionWith: { coll: "books", pipeline: [{ $search }, ...lowest, { $unset: "title" }] },
          },
        ])
        .toArray();

      assert.deepEqual(faceted, { ids: [{ _id: 2 }, { _id: 1 }], meta: [{ count: { total: 3 } }] });
      assert.deepEqual(related, [
        { _id: 1, ids: [1, 3] },
        { _id: 2, ids: [2] },
        { _id: 3, ids: [1, 3] },
        { _id: 4, ids: [] },
        { _id: 3, genre: "novel", year: 2004 },
      ]);
    },
  },
  {
    name: "a search without its index, with a wrong option or with too many terms is refused",
    async run(database) {
      const books = database.collection("books");
      const refused = async (code: string, message: RegExp, text?: string, options?: object) =>
        assert.match(
          (await expectError(code, () => books.search(text!, options))).message,
          message,
        );
      const [lucene, words] = [
        { syntax: "lucene" },
        Array.from({ length: 1100 }, (_, at) => `w${at}`),
      ];
      await refused("INDEX_NOT_FOUND", /createIndex/, "whale");
      await library(database);

      await refused("BAD_OPTION", /text, a vector or both/);
      await refused("BAD_OPTION", /did you mean limit/, "a", { limt: 1 });
      await refused("BAD_OPTION", /cannot contain \$text/, "a", {
        filter: { $text: { $search: "a" } },
      });
      await refused("BAD_OPTION", /skip plus limit/, "a", { vector: [1], skip: 100_000 });
      await refused("QUERY_BAD_OPERAND", /^\w+: boundaries: expected/, "a", {
        facets: { year: { boundaries: [2, 1] } },
      });
      await refused("INDEX_NOT_FOUND", /available indexes: "title_search/, "a", { index: "x" });
      await refused("QUERY_BAD_OPERAND", /^\w+: the search index .* mean "title"/, "a", {
        fields: "titel",
      });
      await refused("QUERY_BAD_OPERAND", /^\w+: at character/, "(a", lucene);
      await refused("SEARCH_TOO_MANY_CLAUSES", /1,?024/, words.join(" "), lucene);
      await books.createIndex({ genre: "search" });
      await refused("INDEX_AMBIGUOUS", /genre_search/, "whale");
      assert.deepEqual(await idsOf(books.search("food", { index: "genre_search" })), [4]);
    },
  },
];
