/** Deliberate bugs of databases, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "query.expire-by-batches",
    breaks: "what has expired is there until another batch is written",
    file: "packages/query/src/rows/row-store.ts",
    find: "    return this.nowMs();\n",
    replace: "    return Math.floor(this.publishedTs / 4096) + 1_735_689_600_000;\n",
    tests: {
      "tools/simulator/test/database-lives.test.ts": "through crashes and jumps of its clock",
    },
    seeds: { storage: 2 },
    shows: /after its time/u,
  },
  {
    id: "query.type-of-plain-numbers",
    breaks: "$type tells a long from an int by what is stored",
    file: "packages/query/src/plans/query-plan.ts",
    find: "needsExactValues(parsed);",
    replace: "false;",
    tests: { "packages/query/test/plans/query-plan.test.ts": "see what is stored" },
  },
  {
    id: "query.collated-id-by-key",
    breaks: "a filter on _id under a collation finds every id that equals it",
    file: "packages/query/src/plans/query-plan.ts",
    find: "return isAmbiguous ? undefined : test.value;",
    replace: "return test.value;",
    tests: { "packages/query/test/plans/query-plan.test.ts": "a collation holds for" },
  },
  {
    id: "query.collation-ignored-by-release",
    breaks: "a server that knows no collations refuses a query with one",
    file: "packages/protocol/src/requests/query-document.ts",
    find: "{ $collation: sent ?? {} }",
    replace: "{ $collation: sent }",
    tests: { "packages/query/test/plans/query-plan.test.ts": "that ignores the collation" },
  },
  {
    id: "query.numbers-by-first-digit",
    breaks: "numericOrdering puts 9 before 10",
    file: "packages/query/src/language/collation/weight-table.ts",
    find: "2 + digits.length)",
    replace: "2)",
    tests: { "packages/query/test/language/collation/collation.slow.test.ts": "orders as" },
  },
  {
    id: "query.live-steps-of-another",
    breaks: "the steps of a live query reach only readers that have its result",
    file: "packages/query/src/engine/live/live-query.ts",
    find: "since?.token === position.token &&",
    replace: "since !== undefined &&",
    tests: {
      "packages/query/test/engine/live/live-queries.slow.test.ts": "the token of another query",
    },
  },
  {
    id: "query.live-never-refilled",
    breaks: "a live query whose spare documents have left runs again",
    file: "packages/query/src/engine/live/live-query.ts",
    find: "if (!result.isSufficient) return this.#runAgain(commit);",
    replace: "",
    tests: {
      "packages/query/test/engine/live/live-queries.slow.test.ts":
        "whose spare documents have left",
    },
  },
  {
    id: "query.live-misses-rename",
    breaks: "a live query follows its name to another collection",
    file: "packages/query/src/engine/live/commit-feed.ts",
    find: "if (named !== undefined) this.#noteGap(named, timestamp);",
    replace: "",
    tests: { "packages/query/test/engine/live/live-queries.slow.test.ts": "follows its name" },
  },
  {
    id: "query.join-keeps-unasked-keys",
    breaks: "a probe of a join learns only the keys that it has asked for",
    file: "packages/query/src/execution/aggregate/join-rows.ts",
    find: "if (keys?.has(key) === false) continue;",
    replace: "",
    tests: {
      "packages/query/test/execution/aggregate/equality-join.slow.test.ts": "the same results",
    },
  },
  {
    id: "query.join-scans-in-transaction",
    breaks: "a join through an index conflicts only with writes of its keys",
    file: "packages/query/src/execution/aggregate/join-matches.ts",
    find: " || isInTransaction(query.source)",
    replace: "",
    tests: {
      "packages/query/test/execution/aggregate/equality-join.slow.test.ts": "a serializable join",
    },
  },
  {
    id: "query.update-keeps-stale-lengths",
    breaks: "a row's lengths are measured again after $set has replaced a container",
    file: "packages/query/src/language/update/flat-update.ts",
    find: "isContainerToken(document[walk.from]!)",
    replace: "false",
    tests: { "packages/query/test/rows/container-lengths.test.ts": "every kind of write" },
  },
  {
    id: "query.merge-reverses-ties",
    breaks: "a merge gives equal keys in the order of their runs",
    file: "packages/query/src/language/sort/sorted-runs.ts",
    find: "|| left - right",
    replace: "|| right - left",
    tests: {
      "packages/query/test/language/sort/external-sorter.slow.test.ts": "keeps the earliest",
    },
  },
  {
    id: "query.stored-sort-key-ignores-collation",
    breaks: "a sort key that is read from stored bytes follows the collation",
    file: "packages/query/src/language/sort/sort-key-writer.ts",
    find: "collate(decodeExactAt(data, at), collation)",
    replace: "decodeExactAt(data, at)",
    tests: {
      "packages/query/test/language/sort/sort-key-writer.slow.test.ts":
        "read from a stored document",
    },
  },
];
