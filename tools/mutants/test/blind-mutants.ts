/** Bugs that were chosen from the sources without a look at any test. */
import { type Mutant } from "../src/catalogue.ts";

export const mutants: readonly Mutant[] = [
  {
    id: "blind.search-before-ties",
    breaks:
      "searchBefore gives the hits behind the token, not those before it, among hits that sort alike",
    file: "packages/query/src/indexes/search/order.ts",
    find: "return sign * compareBytes(left.id, right.id);",
    replace: "return compareBytes(left.id, right.id);",
    tests: {
      "packages/query/test/indexes/search/search-cursor.test.ts":
        "tokens page through equal ranks in both directions",
    },
  },
  {
    id: "blind.search-facet-counts-twice",
    breaks: "a range facet counts a document once for each of its array's values in a bucket",
    file: "packages/query/src/indexes/search/facets.ts",
    find: "if (countedFor[bucket] !== match) counts[bucket]!++;",
    replace: "if (countedFor[bucket]! <= match) counts[bucket]!++;",
    tests: {
      "packages/query/test/indexes/search/search-cursor.test.ts":
        "facets count each match once in each bucket",
    },
  },
  {
    id: "blind.geo-min-distance-per-location",
    breaks:
      "$near with $minDistance returns a document whose nearest location is too near, if it has a further one",
    file: "packages/query/src/indexes/geo/nearness.ts",
    find: "if (distance < (nearest?.geoNearDistance ?? Infinity))",
    replace: "if (this.isWanted(distance) && distance < (nearest?.geoNearDistance ?? Infinity))",
    tests: {
      "tools/simulator/test/model.test.ts": "places",
    },
  },
  {
    id: "blind.series-collated-meta",
    breaks: "a query of a time series by its metaField ignores the collation, and misses points",
    file: "packages/query/src/indexes/series/series-filter.ts",
    find: "this.series = values && collation === undefined ? new Set(values.map(seriesOf)) : undefined;",
    replace: "this.series = values && new Set(values.map(seriesOf));",
    tests: {
      "packages/query/test/indexes/series/series-reader.test.ts":
        "joins, samples, collations and reads by _id",
    },
  },
  {
    id: "blind.capped-overtaken-by-one",
    breaks:
      "a tailable cursor that is overtaken by exactly one document skips it without HISTORY_LOST",
    file: "packages/query/src/execution/tail.ts",
    find: "if (!isFirst && evicted > from.after) throw",
    replace: "if (!isFirst && evicted > from.after + 1) throw",
    tests: {
      "packages/query/test/indexes/natural/capped.test.ts":
        "a tailable cursor fails if it is overtaken",
    },
  },
  {
    id: "blind.tenants-password-keeps-stamp",
    breaks:
      "connections that logged in with a tenant's old password go on working after a new one is set",
    file: "packages/server/src/tenants/evaluate-tenant.ts",
    find: "scram: verifier, stamp: newStamp(environment) };",
    replace: "scram: verifier };",
    tests: {
      "packages/client/test/access/tenants.test.ts": "a new password ends the old one",
    },
  },
  {
    id: "blind.rights-replace-without-drop",
    breaks:
      "an account that may create but not drop indexes can replace a search index with updateSearchIndex",
    file: "packages/protocol/src/requests/index-requests.ts",
    find: '{ scope: "collection", operation: "dropIndex" },',
    replace: "",
    tests: {
      "packages/mongodb/test/commands/search-indexes.test.ts":
        "search indexes need the rights of other indexes",
    },
  },
  {
    id: "blind.across-forget-too-early",
    breaks:
      "a committed transaction over three stores is rolled back in one that was absent from an earlier resolveAcross",
    file: "packages/protocol/src/api/resolve-across.ts",
    find: 'if (outcomes.some((outcome) => typeof outcome === "object")) leftCount++;',
    replace:
      'if (outcomes.length > 0 && outcomes.every((outcome) => typeof outcome === "object")) leftCount++;',
    tests: {
      "tools/simulator/test/across-failures.test.ts": "resolveAcross can be repeated",
    },
  },
  {
    id: "blind.backup-retention-trusts-damaged",
    breaks:
      "retention deletes the older intact full backup in favour of a damaged one, so moments within keep_for are lost",
    file: "packages/archive/src/retention.ts",
    find: "const oldest = usable.findLast(",
    replace: "const oldest = survey.backups.findLast(",
    tests: {
      "packages/archive/test/backup-writer.test.ts":
        "keeps an old full backup while the newer one lacks a part",
    },
  },
];
