/** Queries that an index of words, places or vectors answers. Their answers include scores, highlights and errors. */
import type { DocumentValue } from "@kvs/codec";
import { type Random, pick } from "@kvs/env/internal";
import type { RuledCall } from "./draw-case.ts";

const WORDS = "apple apricot apply berry cherry hide hidden plum".split(" ");
/** In a hidden document, its fields would take a search of a few words past the limit of clauses. */
export const WIDE_DOCUMENT: DocumentValue = {
  about: Object.fromEntries(
    Array.from({ length: 600 }, (_, at) => [`k${at}`, WORDS[at % WORDS.length]!]),
  ),
};
const BY_ID = { _id: 1 };
const WITH_TEXT_SCORE = { score: { $meta: "textScore" } };
const WITH_MARKS = { $set: { marks: { $meta: "searchHighlights" } } };
/** Each store seals tokens with its own secret, so only their lengths are compared. */
const WITH_SCORE = {
  $set: {
    ...WITH_MARKS.$set,
    score: { $meta: "searchScore" },
    tokenBytes: { $strLenBytes: { $meta: "searchSequenceToken" } },
  },
};
/** Fails on the documents whose `n` is 0. */
const MAY_FAIL = { $expr: { $gt: [{ $divide: [1, "$n"] }, 0] } };
const INDEXES: readonly RuledCall[] = [
  {
    method: "createIndex",
    operand: { text: "search", secret: "search" },
    options: { name: "default" },
  },
  { method: "createIndex", operand: { "$**": "search" }, options: { name: "dynamic" } },
  { method: "createIndex", operand: { text: "text" } },
  { method: "createIndex", operand: { place: "2dsphere" } },
  {
    method: "createIndex",
    operand: { vector: "vector" },
    options: { name: "vectors", dimensions: 2, similarity: "euclidean" },
  },
];

export function drawSearches(
  random: Random,
  callCount: number,
): { readonly documents: readonly DocumentValue[]; readonly calls: readonly RuledCall[] } {
  const words = (): string =>
    Array.from({ length: 1 + random.below(3) }, () => pick(random, WORDS)).join(" ");
  // Some places and vectors are equal, so that the order of ties shows.
  const pair = (): number[] =>
    random.chance(0.2) ? [0.5, 0.5] : [random.nextFloat(), random.nextFloat()];
  const point = (): DocumentValue => ({ type: "Point", coordinates: pair() });
  const drawCall = (): RuledCall => {
    const [filter, limit] = [
      random.chance(0.5) ? {} : { n: { $gte: random.below(4) } },
      1 + random.below(8),
    ];
    const text = { query: words(), path: ["text", "secret"] };
    const byVector = {
      index: "vectors",
      path: "vector",
      queryVector: pair(),
      exact: random.chance(0.5),
      limit,
      filter,
    };
    const counted = {
      text: words(),
      filter,
      total: true,
      facets: ["team", "n"],
      fuzzy: random.chance(0.3),
    };
    const scored = drawScored(random, words(), { filter, limit, vector: pair() });
    return pick<RuledCall>(random, [
      ...scored,
      {
        method: "find",
        filter: { ...filter, $text: { $search: words() } },
        options: { sort: BY_ID, limit },
      },
      { method: "countDocuments", filter: { $text: { $search: words() } } },
      {
        method: "find",
        filter: { ...filter, place: { $near: { $geometry: point() } } },
        options: { limit },
      },
      { method: "find", filter: { place: { $geoWithin: { $centerSphere: [pair(), 0.008] } } } },
      {
        method: "aggregate",
        operand: [
          { $geoNear: { near: point(), distanceField: "far", query: filter } },
          { $limit: limit },
        ],
      },
      { method: "aggregate", operand: [{ $search: { text } }, { $sort: BY_ID }] },
      { method: "aggregate", operand: [{ $search: { text } }, { $limit: limit }, { $count: "n" }] },
      { method: "aggregate", operand: [{ $searchMeta: { text, count: { type: "total" } } }] },
      {
        method: "aggregate",
        operand: [{ $vectorSearch: byVector }, { $set: { score: { $meta: "vectorSearchScore" } } }],
      },
      { method: "search", operand: { ...counted, limit: 0 } },
      { method: "search", operand: { ...counted, limit, sort: BY_ID }, usesSearchScores: true },
      {
        method: "search",
        operand: {
          text: words(),
          vector: pair(),
          exhaustive: true,
          nearest: 3,
          limit: 0,
          total: true,
        },
      },
      { method: "complete", operand: words().slice(0, -2) },
    ]);
  };
  const byTeam = random.chance(0.5)
    ? [{ method: "createIndex", operand: { team: 1 } } as const]
    : [];
  return {
    // A ruled search takes the average length of a field from 32 matches.
    documents: Array.from({ length: pick(random, [15, 80]) }, (_, _id) => ({
      _id,
      n: random.below(4),
      text: random.chance(0.3) ? [words(), words()] : words(),
      ...(random.chance(0.3) && { about: { [`k${random.below(4)}`]: words() } }),
      place: random.chance(0.2) ? { type: "MultiPoint", coordinates: [pair(), pair()] } : point(),
      vector: pair(),
    })),
    calls: [...INDEXES, ...byTeam, ...Array.from({ length: callCount }, drawCall)],
  };
}

/** Searches whose results have scores and are in their order, or which may fail; and the same without the scores. */
function drawScored(
  random: Random,
  text: string,
  { filter, limit, vector }: { filter: DocumentValue; limit: number; vector: number[] },
): RuledCall[] {
  const flags = { fuzzy: random.chance(0.5), prefix: random.chance(0.5) };
  const index = pick(random, ["default", "dynamic"]);
  // Only hidden documents have a path that begins with "se".
  const path = pick<DocumentValue>(random, [
    "text",
    ...["*", "se*", "about.*"].map((wildcard) => ({ wildcard })),
  ]);
  const operator = pick<object>(random, [
    { text: { query: text, path } },
    { text: { query: text, path, fuzzy: { maxExpansions: 1 + random.below(2) } } },
    { phrase: { query: text, path, slop: random.below(3) } },
    { wildcard: { query: `${text[0]!}*`, path, allowAnalyzedField: random.chance(0.5) } },
    { queryString: { query: `${text}~1`, defaultPath: path } },
    { regex: { query: `${text[0]!}.+`, path, allowAnalyzedField: true } },
    { searchBox: { query: text.slice(0, -1), path, ...flags } },
    { searchBox: { query: text.replace(" ", " -"), path } },
    { exists: { path: "about" } },
    { moreLikeThis: { like: { text } } },
  ]);
  const stage = { ...operator, index, highlight: {} } as DocumentValue;
  const byWords = { $text: { $search: text } };
  const byScore: RuledCall[] = [
    { method: "aggregate", operand: [{ $search: stage }, { $limit: limit }, WITH_SCORE] },
    { method: "aggregate", operand: [{ $search: stage }, WITH_SCORE] },
    { method: "search", operand: { text, index, filter, limit, highlight: true, ...flags } },
    { method: "search", operand: { text, vector, filter, limit, total: true } },
    { method: "search", operand: { text, limit, filter: MAY_FAIL } },
  ];
  return [
    ...byScore.map((call) => ({ ...call, usesSearchScores: true as const })),
    { method: "aggregate", operand: [{ $search: stage }, WITH_MARKS, { $sort: BY_ID }] },
    { method: "search", operand: { text, index, filter, limit: 0, total: true, ...flags } },
    { method: "search", operand: { text, limit: 0, total: true, filter: MAY_FAIL } },
    { method: "search", operand: { vector, filter, limit, facets: ["n"] } },
    { method: "find", filter: byWords, options: { projection: WITH_TEXT_SCORE, limit } },
    {
      method: "find",
      filter: byWords,
      options: { projection: WITH_TEXT_SCORE, sort: WITH_TEXT_SCORE, limit },
    },
  ];
}
