const SOURCES = "packages/query/src/indexes/vector";
const MODEL = {
  "tools/simulator/test/model.slow.test.ts": "searches by words and vectors",
};

/** Deliberate bugs of vector indexes, and the tests that notice them. */
export const mutants = [
  {
    id: "vector-index.join-twice",
    breaks: "short blocks stay beside the block into which they were joined",
    file: `${SOURCES}/list-changes.ts`,
    find: "for (const key of keys.slice(at + 1, (at += part.length))) this.write(key, undefined);",
    replace: "at += part.length;",
    tests: MODEL,
  },
];
