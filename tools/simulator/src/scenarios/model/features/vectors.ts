/** A vector index of any similarity: exact and approximate searches with filters. */
import { pick } from "@kvs/env/internal";
import { type SearchResult } from "@kvs/protocol";
import { scoped } from "../draws.ts";
import {
  type Draw,
  type Feature,
  type Index,
  type Setup,
  type View,
  isSeries,
  readKind,
} from "../feature.ts";
import { drawFilter, drawFilterAcross } from "../filters.ts";
import { type Hit, judgeRanking } from "../judges.ts";
import { type Doc, type Fields, compare, present, show } from "../values.ts";
import { matchesOf } from "./documents.ts";

export const VECTOR_INDEX = "near";
const DIMENSIONS = 4;
/** Many vectors are this one, so that lists cannot be split by their distances. */
const EQUAL = [1, 2, 3, 4];

export type Vector = readonly number[];

function dot(one: Vector, other: Vector): number {
  return one.reduce((sum, value, at) => sum + value * other[at]!, 0);
}

const SCORES: Readonly<Record<string, (one: Vector, other: Vector) => number>> = {
  cosine: (one, other) => (1 + dot(one, other) / Math.sqrt(dot(one, one) * dot(other, other))) / 2,
  dotProduct: (one, other) => (1 + dot(one, other)) / 2,
  euclidean: (one, other) => 1 / (1 + Math.hypot(...one.map((value, at) => value - other[at]!))),
};

/** Those of `$vectorSearch`. */
const ATLAS_SCORES: typeof SCORES = {
  ...SCORES,
  dotProduct: (one, other) => Math.max(0, (1 + dot(one, other)) / 2),
  euclidean: (one, other) =>
    1 / (1 + one.reduce((sum, value, at) => sum + (value - other[at]!) ** 2, 0)),
};

/** In clusters that drift as the collection is written. Each number is exact in 32 bits, and the last is never 0. */
function drawVector({ random, state }: Draw): Vector {
  if (random.chance(0.2)) return EQUAL;
  const drift = Math.floor(state.inserted / 30) % 5;
  const center = pick(random, [
    [drift, 0, 1],
    [-6, 4, -drift],
    [3, -9, 7],
  ]);
  return [...center.map((value) => value + (random.below(17) - 8) / 4), (1 + random.below(12)) / 4];
}

/** Mostly a stored vector, or one beside it. */
export function drawQueryVector(draw: Draw): Vector {
  const { random, documents } = draw;
  const stored =
    documents.length > 0 && random.chance(0.7)
      ? (pick(random, documents)["v"] as Vector | undefined)
      : undefined;
  return stored?.map((value) => value + pick(random, [0, 0, 0.125])) ?? drawVector(draw);
}

function indexOf({ indexes }: Setup): Index {
  return indexes.find(({ name }) => name === VECTOR_INDEX)!;
}

export function rankingOf(view: View, vector: Vector, filter: Fields, isNative: boolean): Hit[] {
  const scoreOf = (isNative ? SCORES : ATLAS_SCORES)[indexOf(view.setup).options!.similarity!]!;
  const placed = matchesOf(view, { filter }).filter(({ v }) => Array.isArray(v));
  return placed.map((document) => ({ document, score: scoreOf(vector, document["v"] as Vector) }));
}

interface Request {
  readonly vector: Vector;
  readonly filter: Fields;
  readonly limit: number;
  readonly exact: boolean;
  /** Whether it calls `search`, and not `$vectorSearch`. */
  readonly isNative: boolean;
}

/** Documents with the very same vector have the same score, so those with the lower ids come first. */
function judgeTies(
  found: readonly Hit[],
  matching: readonly Hit[],
  isExact: boolean,
): string | undefined {
  const misplaced = found.find(
    ({ document, score }, at) =>
      at > 0 &&
      score !== 0 && // the stage gives it to all products below -1, and orders these by their size
      score === found[at - 1]!.score &&
      compare(found[at - 1]!.document._id, document._id) > 0,
  );
  if (misplaced !== undefined)
    return `has ${show(misplaced)} behind a greater id of the same score`;
  const last = found.at(-1)?.document;
  const isPassed = ({ document }: Hit): boolean =>
    compare(document["v"], last!["v"]) === 0 &&
    compare(document._id, last!._id) < 0 &&
    !found.some((hit) => hit.document._id === document._id);
  const passed = isExact && last !== undefined ? matching.find(isPassed) : undefined;
  return passed && `passes over ${show(passed)} for a greater id`;
}

const nearest = readKind<Request, Hit[]>({
  name: "vector search",
  weight: 14,
  respects: {
    vector: drawQueryVector,
    filter: (draw) =>
      pick<() => Fields>(draw.random, [
        () => ({}),
        () => drawFilter(draw),
        () => drawFilterAcross(draw, indexOf(draw.setup)),
      ])(),
    limit: ({ random }) => pick(random, [1, 2, 5, 12, 400]),
    exact: ({ random }) => random.chance(0.5),
    isNative: ({ random }) => random.chance(0.25),
  },
  needs: () => [VECTOR_INDEX],
  async ask({ collection, setup, options }, { vector, limit, exact, isNative, ...request }) {
    const whole = scoped(setup, request.filter);
    const filter = Object.keys(whole).length === 0 ? undefined : whole;
    if (isNative)
      return (
        (await collection.search(
          present({ vector, filter, limit, exhaustive: exact, ...options }) as never,
        )) as SearchResult<Doc>
      ).hits;
    const stage = present({
      index: VECTOR_INDEX,
      path: "v",
      queryVector: vector,
      limit,
      exact,
      filter,
    });
    const shape = { document: "$$ROOT", score: { $meta: "vectorSearchScore" } };
    return collection
      .aggregate<Hit>([{ $vectorSearch: stage }, { $replaceWith: shape }], options)
      .toArray();
  },
  judge(found, { vector, filter, limit, exact, isNative }, view) {
    const matching = rankingOf(view, vector, filter, isNative);
    const isExact = exact || indexOf(view.setup).options!.recall === 1;
    return (
      judgeRanking(found, matching, { limit, isApproximate: !isExact }) ??
      judgeTies(found, matching, isExact)
    );
  },
});

export const vectors: Feature = {
  name: "vectors",
  fits: (kind) => !isSeries(kind),
  fields: {
    v(draw) {
      const isRefused =
        draw.setup.indexes.some(({ name, isFixed }) => name === VECTOR_INDEX && isFixed) &&
        draw.random.chance(0.02);
      if (isRefused) return [1, 2];
      return draw.random.chance(0.03) ? null : drawVector(draw);
    },
  },
  indexes(random) {
    const fields = pick(random, [
      { v: "vector" },
      { v: "vector", n: 1 },
      { v: "vector", s: 1 },
      { v: "vector", tags: 1, a: 1 },
    ] as const);
    const options = {
      dimensions: DIMENSIONS,
      similarity: pick(random, ["cosine", "dotProduct", "euclidean"] as const),
    };
    const isFixed = random.chance(0.6);
    const variant = isFixed
      ? { options: { ...options, recall: pick(random, [0.95, 1]) } }
      : { options, otherOptions: { ...options, recall: 0.9 } };
    return [
      {
        name: VECTOR_INDEX,
        fields,
        isFixed,
        ...variant,
        refuses: ({ v }) => Array.isArray(v) && v.length !== DIMENSIONS,
      },
    ];
  },
  reads: [nearest],
};
