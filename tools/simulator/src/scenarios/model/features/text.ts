/** A text index, and `$text` beside other conditions, with its scores. */
import { pick } from "@kvs/env/internal";
import { drawLimit, drawSort, scoped } from "../draws.ts";
import { type Draw, type Feature, isSeries, readKind } from "../feature.ts";
import { drawSomeFilter } from "../filters.ts";
import { type Hit, judgeRanking, pageStages } from "../judges.ts";
import { type Doc, type Fields, present } from "../values.ts";
import { drawText, drawWords, wordsOf } from "../words.ts";
import { type Query, judgeQuery, matchesOf } from "./documents.ts";

/** The `$search` of a `$text`. */
function drawSearch(draw: Draw): string {
  const [first, second, third] = drawWords(draw, 3);
  return pick(draw.random, [`${first}`, `${first} ${second}`, `${first} ${second} -${third}`]);
}

const findText = readKind<Pick<Query, "filter" | "sort" | "limit"> & { words: string }, Fields[]>({
  name: "$text",
  weight: 4,
  respects: { words: drawSearch, filter: drawSomeFilter, sort: drawSort, limit: drawLimit },
  needs: () => ["text"],
  ask: ({ collection, setup, options }, { words, filter, sort, limit }) =>
    collection
      .find(
        present({
          filter: { ...scoped(setup, filter), $text: { $search: words } },
          sort,
          limit,
        }) as object,
        options,
      )
      .toArray(),
  judge: (found, { words, ...query }, view) =>
    judgeQuery(found, { ...query, filter: { ...query.filter, $text: { $search: words } } }, view),
});

/** MongoDB's score. Each repetition of a word counts half as much as the one before, and a text of that word alone a tenth more. */
function scoreOf(document: Doc, searched: string): number {
  const words = wordsOf(document, "text");
  let score = 0;
  for (const word of new Set(searched.split(" "))) {
    const count = words.filter((each) => each === word).length;
    for (let at = 0; at < count; at++) score += 0.5 ** at * (0.5 + (0.5 * count) / words.length);
  }
  return words.length === 1 ? 1.1 * score : score;
}

const rankText = readKind<Pick<Query, "filter" | "limit"> & { words: string }, Hit[]>({
  name: "$text with scores",
  weight: 4,
  respects: { words: drawSearch, filter: drawSomeFilter, limit: drawLimit },
  needs: () => ["text"],
  ask: ({ collection, setup, options }, { words, filter, limit }) =>
    collection
      .aggregate<Hit>(
        [
          { $match: { ...scoped(setup, filter), $text: { $search: words } } },
          { $sort: { score: { $meta: "textScore" } } },
          ...pageStages({ limit }),
          { $replaceWith: { document: "$$ROOT", score: { $meta: "textScore" } } },
        ],
        options,
      )
      .toArray(),
  judge(found, { words, filter, limit }, view) {
    const weight = view.setup.indexes.find(({ name }) => name === "text")!.options!.weights![
      "text"
    ]!;
    const matching = matchesOf(view, { filter: { ...filter, $text: { $search: words } } });
    const ranking = matching.map((document) => ({
      document,
      score: weight * scoreOf(document, words),
    }));
    return judgeRanking(found, ranking, { limit });
  },
});

export const text: Feature = {
  name: "text",
  fits: (kind) => !isSeries(kind),
  fields: { text: (draw) => drawText(draw, 6) },
  indexes: (random) => [
    {
      name: "text",
      fields: { text: "text" },
      options: { default_language: "none", weights: { text: pick(random, [1, 5]) } },
      isFixed: random.chance(0.6),
    },
  ],
  reads: [findText, rankText],
};
