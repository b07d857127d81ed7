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
      "packages/query/test/indexes/search/search-cursor.slow.test.ts":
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
      "packages/query/test/indexes/search/search-cursor.slow.test.ts":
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
      "tools/simulator/test/model.slow.test.ts": "places",
    },
  },
  {
    id: "blind.series-collated-meta",
    breaks: "a query of a time series by its metaField ignores the collation, and misses points",
    file: "packages/query/src/indexes/series/series-filter.ts",
    find: "this.series = values && collation === undefined ? new Set(values.map(seriesOf)) : undefined;",
    replace: "this.series = values && new Set(values.map(seriesOf));",
    tests: {
      "packages/query/test/indexes/series/series-reader.slow.test.ts":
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
      "packages/query/test/indexes/natural/capped.slow.test.ts":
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
      "packages/client/test/access/tenants.slow.test.ts": "a new password ends the old one",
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
      "packages/mongodb/test/commands/search-indexes.slow.test.ts":
        "search indexes need the rights of other indexes",
    },
  },
  {
    id: "blind.across-forget-too-early",
    breaks:
      "a committed transaction over three stores is rolled back in one that was absent from an earlier resolveAcross",
    file: "packages/protocol/src/api/transactions/resolve-across.ts",
    find: 'if (outcomes.some((outcome) => typeof outcome === "object")) leftCount++;',
    replace:
      'if (outcomes.length > 0 && outcomes.every((outcome) => typeof outcome === "object")) leftCount++;',
    tests: {
      "tools/simulator/test/across-failures.slow.test.ts": "resolveAcross can be repeated",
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
      "packages/archive/test/backup-writer.slow.test.ts":
        "keeps an old full backup while the newer one lacks a part",
    },
  },
  {
    id: "blind.search-range-lower-bracket",
    breaks:
      "a queryString range of values with mixed brackets treats its lower end as the upper bracket says",
    file: "packages/query/src/indexes/search/value-queries.ts",
    find: 'clause.includesFrom ? "gte"',
    replace: 'clause.includesTo ? "gte"',
    tests: { "packages/query/test/indexes/search/operators.slow.test.ts": "each end of a range" },
  },
  {
    id: "blind.vector-only-deletes-not-packed",
    breaks:
      "vectors deleted in a batch without inserts stay in the index, so a search returns too few documents",
    file: "packages/query/src/indexes/vector/field-index.ts",
    find: "if (entries.length === 0 && !hasRemoved) return [];",
    replace: "if (entries.length === 0) return [];",
    tests: {
      "packages/query/test/indexes/vector/list-changes.slow.test.ts":
        "when all vectors are deleted",
    },
  },
  {
    id: "blind.geo-box-top-border",
    breaks: "$geoWithin with $box misses points on the upper border of the box",
    file: "packages/geo/src/region.ts",
    find: "point.y <= max.y",
    replace: "point.y < max.y",
    tests: { "tools/oracle/test/golden.slow.test.ts": "KVS gives MongoDB's recorded answers" },
  },
  {
    id: "blind.series-groups-not-reset",
    breaks:
      "a $group of a time series by one field adds the points of other series to the first series' group",
    file: "packages/query/src/execution/aggregate/column-groups.ts",
    find: "if (constants.size > 0) this.#known.clear();",
    replace: "if (constants.size > 1) this.#known.clear();",
    tests: { "packages/query/test/indexes/series/series-reader.slow.test.ts": "to groups" },
  },
  {
    id: "blind.live-leaves-past-boundary",
    breaks:
      "a live query with a limit gives no new result when an update moves a shown document far down the order",
    file: "packages/query/src/engine/live/live-result.ts",
    find: 'return old === undefined ? "unchanged" : "changed";',
    replace: 'return "unchanged";',
    tests: { "tools/simulator/test/model.slow.test.ts": "live queries" },
  },
  {
    id: "blind.across-databases-of-one-store",
    breaks:
      "transactionAcross over two databases of one store writes everything into the first database",
    file: "packages/protocol/src/api/transactions/transaction-across.ts",
    find: "ofStore.find(({ database }) => database === one.database)!",
    replace: "ofStore[0]!",
    tests: {
      "tools/simulator/test/transaction-across.slow.test.ts": "a database that is given twice",
    },
  },
  {
    id: "blind.backup-restore-last-millisecond",
    breaks: "a restore to a time leaves out the commits of that very millisecond",
    file: "packages/archive/src/restore.ts",
    find: "timestampFromMs(at.timeMs + 1) - 1",
    replace: "timestampFromMs(at.timeMs) - 1",
    tests: { "packages/archive/test/backup-writer.slow.test.ts": "every moment can be restored" },
  },
  {
    id: "blind.tenant-read-only-cannot-read",
    breaks: "a tenant in the state readOnly is treated as suspended, and cannot read",
    file: "packages/server/src/accounts/tenancy.ts",
    find: 'state === "active" || state === "readOnly"',
    replace: 'state === "active"',
    tests: {
      "packages/client/test/access/tenants.slow.test.ts":
        "nobody writes a tenant that is read-only",
    },
  },
  {
    id: "blind.mongodb-search-index-member-order",
    breaks:
      "repeating createSearchIndex fails if the members of an object within an array of the definition come in another order",
    file: "packages/mongodb/src/commands/search-indexes.ts",
    find: "return value.map(withSortedMembers);",
    replace: "return value;",
    tests: {
      "packages/mongodb/test/commands/search-indexes.slow.test.ts":
        "with its members in another order",
    },
  },
  {
    id: "blind.fast-flat-update-last-field-decides",
    breaks:
      "an update of several top-level fields is dropped if the last of them in the document already has its value",
    file: "packages/query/src/language/update/flat-update.ts",
    find: "rewrite.isModified ||= isSum",
    replace: "rewrite.isModified = isSum",
    tests: {
      "packages/query/test/language/update/flat-update.slow.test.ts":
        "a flat update gives the bytes",
    },
  },
];
