/** Pages that follow each other by their tokens give what one query gives. */
import { pick } from "@kvs/env/internal";
import { type Feature, isSeries, readKind } from "../feature.ts";
import type { Fields } from "../values.ts";
import { QUERY_RESPECTS, type Query, findQueryOf, judgeQuery } from "./documents.ts";

const PAGES_MAX = 5;

interface Walk {
  readonly hits: Fields[];
  /** How many documents the pages must have together. `undefined` if the last had no token. */
  readonly limit: number | undefined;
}

const { skip: _skip, ...RESPECTS } = QUERY_RESPECTS;

const pages = readKind<Omit<Query, "skip"> & { limit: number }, Walk>({
  name: "pages",
  weight: 3,
  respects: { ...RESPECTS, limit: ({ random }) => pick(random, [1, 2, 5, 13]) },
  needs: ({ hint }) => [hint as string],
  async ask({ collection, setup, options }, query) {
    // Each of several stale reads may see another state.
    const count = Object.keys(options).length > 0 ? 1 : PAGES_MAX;
    const hits: Fields[] = [];
    let after: string | undefined;
    for (let left = count; left > 0; left--) {
      const page = await collection.find({ ...findQueryOf(setup, query), after }, options).page();
      hits.push(...page.documents);
      after = page.next;
      if (after === undefined) return { hits, limit: undefined };
    }
    return { hits, limit: count * query.limit };
  },
  judge: ({ hits, limit }, query, view) => judgeQuery(hits, { ...query, limit }, view),
});

export const paging: Feature = {
  name: "paging",
  fits: (kind) => !isSeries(kind),
  isImplied: true,
  reads: [pages],
};
