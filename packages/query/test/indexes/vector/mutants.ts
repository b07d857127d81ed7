const SOURCES = "packages/query/src/indexes/vector";
const TESTS = "packages/query/test/indexes/vector";
const MODEL = {
  "tools/simulator/test/model.slow.test.ts": "searches by words and vectors",
};

/** Deliberate bugs of vector indexes, and the tests that notice them. */
export const mutants = [
  {
    id: "vector-index.stale-list",
    breaks: "the cache gives a list as it was before a commit changed it",
    file: `${SOURCES}/inverted-lists.ts`,
    find: "`${this.#cachePrefix}${generation} ${number}`",
    replace: "`${this.#cachePrefix}list ${number}`",
    tests: MODEL,
  },
  {
    id: "vector-index.join-twice",
    breaks: "short blocks stay beside the block into which they were joined",
    file: `${SOURCES}/list-changes.ts`,
    find: "for (const key of keys.slice(at + 1, (at += part.length))) this.write(key, undefined);",
    replace: "at += part.length;",
    tests: MODEL,
  },
  {
    id: "vector-index.open-block",
    breaks: "a short block stays open although the same step appends another",
    file: `${SOURCES}/list-changes.ts`,
    find: " && part === parts.at(-1)",
    replace: "",
    tests: { [`${TESTS}/list-changes.slow.test.ts`]: "a short block is kept" },
  },
  {
    id: "vector-index.unhidden",
    breaks: "a pending document is also found by its packed vector",
    file: `${SOURCES}/nearest-search.ts`,
    find: "pending.has(labels.idKeyAt(at))",
    replace: "false",
    tests: {
      [`${TESTS}/vector-search.slow.test.ts`]: "a database finds its own transaction's vectors",
    },
  },
  {
    id: "vector-index.short-reach",
    breaks: "a serializable search does not depend on its last result",
    file: `${SOURCES}/vector-search.ts`,
    find: "<= distanceMax",
    replace: "< distanceMax",
    tests: {
      [`${TESTS}/vector-search.slow.test.ts`]: "whether a serializable search conflicts with",
    },
  },
];
