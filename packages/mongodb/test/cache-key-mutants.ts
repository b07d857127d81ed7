const LOGIN = "packages/mongodb/test/login.slow.test.ts";

/** Each mutant removes one part of a cache's key or invalidation. docs/caches.md lists the caches. */
export const mutants = [
  {
    id: "cache.mongodb-session-owner",
    breaks: "two accounts with the same lsid share transactions and retryable writes",
    file: "packages/mongodb/src/sessions/numbering.ts",
    find: "[id.bytes, encodeUtf8(owner)]",
    replace: "[id.bytes]",
    tests: { [LOGIN]: "even with the same lsid" },
  },
  {
    id: "cache.mongodb-snapshot-owner",
    breaks: "an account reads in the snapshot of another, with that account's rights",
    file: "packages/mongodb/src/sessions/snapshots.ts",
    find: "`${owner} ${t} ${i}`",
    replace: "`${t} ${i}`",
    tests: { [LOGIN]: "even with the same lsid" },
  },
];
