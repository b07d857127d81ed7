const FOLLOW = "packages/server/src/follow";
const PULLER = "packages/server/test/follow/puller.slow.test.ts";

/** Deliberate bugs of followers, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.follow-no-hold",
    breaks: "the log is truncated under a follower that has a short break",
    file: `${FOLLOW}/stream-hold.ts`,
    find: "return sorted.find((index) => this.#fits(index)) ?? Infinity;",
    replace: "return Infinity;",
    tests: { [PULLER]: "needs no copy after" },
  },
  {
    id: "server.follow-unbounded-hold",
    breaks: "a slow follower fills its source's disk",
    file: `${FOLLOW}/stream-hold.ts`,
    find: "sorted.find((index) => this.#fits(index))",
    replace: "sorted[0]",
    tests: { [PULLER]: "keeps no more log than the limit" },
  },
  {
    id: "server.follow-discards-diverged",
    breaks: "a follower replaces data that its source lacks",
    file: `${FOLLOW}/puller.ts`,
    find: "  mayDiscard = false;\n  readonly",
    replace: "  mayDiscard = true;\n  readonly",
    tests: { [PULLER]: "names the fork of a recovered cluster" },
  },
  {
    id: "server.follow-no-checksum",
    breaks: "a follower applies a damaged batch",
    file: `${FOLLOW}/stream-messages.ts`,
    find: 'throw damaged("a checksum does not match");',
    replace: "void 0;",
    tests: { [PULLER]: "over a link that damages and loses frames" },
  },
  {
    id: "server.follow-admitted-once",
    breaks: "a node that is no longer admitted keeps its stream",
    file: `${FOLLOW}/commit-stream-server.ts`,
    find: "await messages.next();\n        this.#admit(request, principal);",
    replace: "await messages.next();",
    tests: {
      "packages/server/test/follow/commit-stream-server.slow.test.ts":
        "for as long as the node is admitted",
    },
  },
];
