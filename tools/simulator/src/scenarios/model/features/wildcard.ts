/** A wildcard index on fields of mixed types, and queries that insist on it. The planner would mostly prefer another. */
import { isKvsError, pick } from "@kvs/env/internal";
import { type FindQuery } from "@kvs/protocol";
import { drawLimit } from "../draws.ts";
import { type Draw, type Feature, isSeries, readKind } from "../feature.ts";
import { drawConditionAt, drawLookup, matches } from "../filters.ts";
import type { Turn } from "../turn.ts";
import { type Fields, elementsAt } from "../values.ts";
import { type Query, findQueryOf, judgeQuery } from "./documents.ts";
import { mixedValues } from "./mixed-values.ts";

const WILDCARD_INDEX = "wildcard";
/** Of the common start of some strings: less than a bound of the index holds, more than that, and more than an entry holds. */
const LENGTHS = [1, 505, 520, 520, 800];

/** Mostly a condition that no document without its path satisfies. The index has no entry for such a document. */
function drawAnswerable(draw: Draw): Fields {
  const { random } = draw;
  const path = pick(random, ["a", "a", "a", "long", "long", "long", "n", "o.x", "tags"]);
  for (;;) {
    const filter = random.chance(0.3) ? drawLookup(draw, path) : drawConditionAt(draw, path);
    if (!matches(filter, {}) || random.chance(0.15)) return filter;
  }
}

/** Its answer is `undefined` if the hint is refused, as it is for a filter that documents without the path may match. */
const findByWildcard = readKind<Pick<Query, "filter" | "limit">, Fields[] | undefined>({
  name: "find by wildcard",
  weight: 8,
  respects: {
    filter: drawAnswerable,
    limit: (draw) => (draw.random.chance(0.7) ? undefined : drawLimit(draw)),
  },
  ask({ collection, setup, options }, request) {
    const query: FindQuery = { ...findQueryOf(setup, request), hint: WILDCARD_INDEX };
    return collection
      .find(query, options)
      .toArray()
      .catch((error: unknown) => {
        if (!isKvsError(error, "QUERY_BAD_HINT")) throw error;
        return undefined;
      });
  },
  judge: (found, query, view) => found && judgeQuery(found, query, view),
});

/** Looks up each of the long strings that are stored. They differ only behind the part that a bound or an entry holds. */
async function findEachLong(turn: Turn): Promise<void> {
  const values = turn.drawFrom().documents.flatMap((document) => elementsAt(document, "long"));
  for (const long of new Set(values)) {
    const result = await turn.read(turn.present, {
      kind: findByWildcard,
      request: { filter: { long } },
    });
    if (result?.answer === undefined)
      turn.broke("a wildcard index answers an equality", "its hint is refused");
  }
}

export const wildcard: Feature = {
  name: "wildcard",
  requires: [mixedValues],
  fits: (kind) => !isSeries(kind),
  fields: {
    long: ({ random }) =>
      random.chance(0.5) ? undefined : `${"x".repeat(pick(random, LENGTHS))}${random.below(3)}`,
  },
  paths: ["long"],
  indexes: (random) => [
    {
      name: WILDCARD_INDEX,
      fields: { "$**": 1 },
      options: { wildcardProjection: { a: 1, long: 1, n: 1, o: 1, tags: 1 } },
      isFixed: random.chance(0.8),
    },
  ],
  reads: [findByWildcard],
  audit: findEachLong,
};
