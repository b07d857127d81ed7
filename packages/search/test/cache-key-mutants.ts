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
];
