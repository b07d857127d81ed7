/** A text index, and `$text` beside other conditions. */
import { pick } from "@kvs/env";
import { drawLimit, drawSort, scoped } from "../draws.ts";
import { type Feature, isSeries, readKind } from "../feature.ts";
import { drawFilter } from "../filters.ts";
import { type Fields, present } from "../values.ts";
import { drawText, drawWords } from "../words.ts";
import { type Query, judgeQuery } from "./documents.ts";

const findText = readKind<Pick<Query, "filter" | "sort" | "limit"> & { words: string }, Fields[]>({
  name: "$text",
  weight: 4,
  respects: {
    words(draw) {
      const [first, second, third] = drawWords(draw, 3);
      return pick(draw.random, [`${first}`, `${first} ${second}`, `${first} ${second} -${third}`]);
    },
    filter: (draw) => (draw.random.chance(0.5) ? {} : drawFilter(draw)),
    sort: drawSort,
    limit: drawLimit,
  },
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

export const text: Feature = {
  name: "text",
  fits: (kind) => !isSeries(kind),
  fields: { text: (draw) => drawText(draw, 6) },
  indexes: (random) => [
    {
      name: "text",
      fields: { text: "text" },
      options: { default_language: "none" },
      isFixed: random.chance(0.6),
    },
  ],
  reads: [findText],
};
