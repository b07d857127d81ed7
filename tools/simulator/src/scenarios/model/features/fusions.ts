/**
 * Searches by words and a vector together: `$rankFusion`, `$scoreFusion` and `search`.
 *
 * The database rounds scores to 32 bits, so the model cannot tell the order of two that are about equal. It works out the
 * least and the most that each input can give to a document, and the fused score must lie between their sums.
 */
import { pick } from "@kvs/env/internal";
import { type SearchResult } from "@kvs/protocol";
import { filterOption } from "../draws.ts";
import { type Feature, type Place, readKind } from "../feature.ts";
import { drawSomeFilter } from "../filters.ts";
import { type Hit, isClose, judgeValue } from "../judges.ts";
import { type Doc, type Fields, compare, show } from "../values.ts";
import { SEARCH_INDEX, drawTypedWords, rankingsOf, search, typedScorer } from "./search.ts";
import { VECTOR_INDEX, type Vector, drawQueryVector, rankingOf, vectors } from "./vectors.ts";

/** What is added to each rank before it divides the weight. */
const RANK_OFFSET = 60;

interface Request {
  /** A call of `search`, `$rankFusion`, or `$scoreFusion` with this normalization. */
  readonly form: "search" | "ranks" | "none" | "sigmoid";
  readonly words: readonly string[];
  readonly vector: Vector;
  readonly filter: Fields;
  readonly weights: { readonly text: number; readonly vector: number };
  /** The documents that each input gives. */
  readonly nearest: number;
  readonly limit: number;
}

/** A document with the least and the most that its score can be. */
interface Bounds {
  readonly document: Doc;
  readonly least: number;
  readonly most: number;
  /** False if it may lie just behind the end of each input. */
  readonly isGiven: boolean;
}

/** `search` takes at least as many documents of each input as it gives. */
function cutOf({ form, nearest, limit }: Request): number {
  return form === "search" ? Math.max(nearest, limit) : nearest;
}

async function ask({ collection, setup, options }: Place, request: Request): Promise<Hit[]> {
  const { form, vector, weights, nearest, limit } = request;
  const [text, filter] = [request.words.join(" "), filterOption(setup, request.filter)];
  if (form === "search") {
    const indexes = { index: SEARCH_INDEX, vectorIndex: VECTOR_INDEX, exhaustive: true };
    const query = { text, vector, weights, nearest, limit, ...indexes, ...filter, ...options };
    return ((await collection.search(query as never)) as SearchResult<Doc>).hits;
  }
  const searchBox = { query: text, matchCriteria: "any" };
  const pipelines = {
    text: [{ $search: { index: SEARCH_INDEX, searchBox, ...filter } }, { $limit: nearest }],
    vector: [
      {
        $vectorSearch: {
          index: VECTOR_INDEX,
          queryVector: vector,
          limit: nearest,
          exact: true,
          ...filter,
        },
      },
    ],
  };
  const fusion =
    form === "ranks"
      ? { $rankFusion: { input: { pipelines }, combination: { weights } } }
      : { $scoreFusion: { input: { pipelines, normalization: form }, combination: { weights } } };
  const shape = { document: "$$ROOT", score: { $meta: "score" } };
  return collection
    .aggregate<Hit>([fusion, { $limit: limit }, { $replaceWith: shape }], options)
    .toArray();
}

/** What one input gives to each document that it may have, before the weight. A score of `NaN` may have any rank. */
function sharesOf(ranking: readonly Hit[], request: Request): Bounds[] {
  const cut = cutOf(request);
  return ranking.flatMap(({ document, score }) => {
    const best = 1 + ranking.filter((other) => isAbove(other.score, score)).length;
    if (best > cut) return [];
    const worst = ranking.filter((other) => !isAbove(score, other.score)).length;
    const shareAt = (rank: number, ifUnknown: number): number => {
      if (rank > cut) return 0;
      if (request.form === "search" || request.form === "ranks") return 1 / (RANK_OFFSET + rank);
      if (Number.isNaN(score)) return ifUnknown;
      // It is the average of two inputs.
      return (request.form === "sigmoid" ? 1 / (1 + Math.exp(-score)) : score) / 2;
    };
    return {
      document,
      least: shareAt(worst, 0),
      most: shareAt(best, Infinity),
      isGiven: worst <= cut,
    };
  });
}

/** The documents that some input may give, by their ids. */
function fusedOf(
  inputs: Record<keyof Request["weights"], Hit[]>,
  request: Request,
): Map<unknown, Bounds> {
  const fused = new Map<unknown, Bounds>();
  for (const name of ["text", "vector"] as const) {
    for (const { document, least, most, isGiven } of sharesOf(inputs[name], request)) {
      const sum = fused.get(document._id) ?? { document, least: 0, most: 0, isGiven: false };
      fused.set(document._id, {
        document,
        least: sum.least + request.weights[name] * least,
        most: sum.most + request.weights[name] * most,
        isGiven: sum.isGiven || isGiven,
      });
    }
  }
  return fused;
}

function isAbove(one: number, other: number): boolean {
  return one > other && !isClose(one, other);
}

function judgeFused(
  found: readonly Hit[],
  fused: Map<unknown, Bounds>,
  limit: number,
): string | undefined {
  if (found.length > limit) return `gives ${found.length} for a limit of ${limit}`;
  for (const [at, { document, score }] of found.entries()) {
    const [bounds, before] = [fused.get(document._id), found[at - 1]];
    fused.delete(document._id);
    if (bounds === undefined) return `has too much: ${show(document)}`;
    if (isAbove(bounds.least, score) || isAbove(score, bounds.most))
      return `scores ${score}, and not ${show({ ...bounds, document: document._id })}`;
    if (
      before !== undefined &&
      (score - before.score || compare(before.document._id, document._id)) > 0
    )
      return `has ${show(document._id)} behind ${show(before.document._id)}`;
    const problem = judgeValue(document, bounds.document);
    if (problem !== undefined) return problem;
  }
  const missed = [...fused.values()].find(
    ({ isGiven, least }) =>
      isGiven && (found.length < limit || isAbove(least, found.at(-1)!.score)),
  );
  return missed && `misses ${show(missed)}`;
}

const fusion = readKind<Request, Hit[]>({
  name: "fusion",
  weight: 6,
  respects: {
    form: ({ random }) =>
      pick(random, ["search", "search", "ranks", "ranks", "none", "sigmoid"] as const),
    words: drawTypedWords,
    vector: drawQueryVector,
    filter: drawSomeFilter,
    weights: ({ random }) => ({ text: pick(random, [1, 3]), vector: pick(random, [0.5, 1, 2]) }),
    nearest: ({ random }) => pick(random, [1, 4, 12, 400]),
    limit: ({ random }) => pick(random, [1, 3, 10, 400]),
  },
  needs: () => [SEARCH_INDEX, VECTOR_INDEX],
  ask,
  judge(found, request, view) {
    const { words, filter, limit } = request;
    const vector = rankingOf(view, request.vector, filter, request.form === "search");
    const problems = rankingsOf(view, filter, (corpus) =>
      typedScorer({ words, form: "any", fields: undefined }, corpus),
    ).map((text) => judgeFused(found, fusedOf({ text, vector }, request), limit));
    return problems.includes(undefined) ? undefined : problems[0];
  },
});

export const fusions: Feature = {
  name: "fusions",
  requires: [search, vectors],
  isImplied: true,
  reads: [fusion],
};
