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
    id: "query.update-keeps-stale-lengths",
    breaks: "a row's lengths are measured again after $set has replaced a container",
    file: "packages/query/src/language/update/flat-update.ts",
    find: "isContainerToken(document[walk.from]!)",
    replace: "false",
    tests: { "packages/query/test/rows/container-lengths.test.ts": "every kind of write" },
  },
];
