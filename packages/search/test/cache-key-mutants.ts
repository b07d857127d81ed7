const BUILT_IN = "packages/search/test/analysis/built-in.slow.test.ts";

/** Each mutant removes one part of a cache's key or invalidation. docs/caches.md lists the caches. */
export const mutants = [
  {
    id: "cache.segment-deletions",
    breaks: "a search finds documents that were deleted after its segment was cached",
    file: "packages/search/src/postings/index-state.ts",
    find: "isSame && view.info.deletedCount === info.deletedCount",
    replace: "isSame",
    tests: {
      "packages/search/test/postings/inverted-index.slow.test.ts":
        "of blocks, skip tables and a merge",
    },
  },
  {
    id: "cache.word-analyzer",
    breaks: "a word gets the term that another analyzer made of it",
    file: "packages/search/src/analysis/built-in.ts",
    find: "const words = new WordCache(",
    replace: "const words = wordAnalyzer.words ??= new WordCache(",
    tests: { [BUILT_IN]: "makes the terms of version 1" },
  },
  {
    id: "cache.word-native-analyzer",
    breaks: "a word gets the term that another native analyzer made of it",
    file: "packages/search/src/analysis/native-analyzers.ts",
    find: "const words = new WordCache(",
    replace: "const words = nativeAnalyzer.words ??= new WordCache(",
    tests: { "packages/search/test/analysis/native-analyzers.test.ts": "kvs." },
  },
  {
    id: "cache.word-stemmer",
    breaks: "a word gets the stem of another language",
    file: "packages/search/src/analysis/stemmers.ts",
    find: "return new WordCache(",
    replace: "return loadStemmer.words ??= new WordCache(",
    tests: { "packages/search/test/analysis/custom-analyzer.test.ts": "Stemming" },
  },
  {
    id: "cache.word-text",
    breaks: "a word gets the term of another that differs in its last character",
    file: "packages/search/src/analysis/word-cache.ts",
    find: "entryOf(0, text, start, end)",
    replace: "entryOf(0, text, start, end - 1)",
    tests: { [BUILT_IN]: "words that share a place" },
  },
  {
    id: "cache.segment-checksum",
    breaks: "a search reads the cached pages of another segment with the same id",
    file: "packages/search/src/postings/index-state.ts",
    find: "view?.info.checksum === info.checksum",
    replace: "view !== undefined",
    tests: {
      "packages/search/test/postings/inverted-index.slow.test.ts":
        "two segments that have the same id",
    },
  },
];
