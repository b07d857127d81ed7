/** Queries that an index of words, places or vectors answers. Their answers hold no score of words, which is a documented leak. */
import type { DocumentValue } from "@kvs/codec";
import { type Random, pick } from "@kvs/env";
import type { RuledCall } from "./draw-case.ts";

const WORDS = "apple apricot apply berry cherry hide hidden plum".split(" ");
const BY_ID = { _id: 1 };
const INDEXES: readonly RuledCall[] = [
  {
    method: "createIndex",
    operand: { text: "search", secret: "search" },
    options: { name: "default" },
  },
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
  const pair = (): number[] => [random.nextFloat(), random.nextFloat()];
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
      exact: true,
      limit,
      filter,
    };
    return pick<RuledCall>(random, [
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
      { method: "aggregate", operand: [{ $vectorSearch: byVector }] },
      {
        method: "search",
        operand: {
          text: words(),
          filter,
          limit,
          sort: BY_ID,
          total: true,
          facets: ["team", "n"],
          fuzzy: random.chance(0.3),
        },
      },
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
    documents: Array.from({ length: 15 }, (_, _id) => ({
      _id,
      n: random.below(4),
      text: words(),
      place: point(),
      vector: pair(),
    })),
    calls: [...INDEXES, ...byTeam, ...Array.from({ length: callCount }, drawCall)],
  };
}
