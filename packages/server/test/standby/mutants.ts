/** Deliberate bugs of the switch between primary and standby, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.standby-no-fence",
    breaks: "a fenced primary goes on taking writes",
    file: "packages/server/src/replication/raft-commit-log.ts",
    find: "if (fence.isRaised && !fence.admits(batch)) throw fencedError();",
    replace: "",
    tests: {
      "packages/server/test/standby/planned-switch.slow.test.ts": "a fence outlasts its leader",
    },
  },
  {
    id: "server.standby-lifted-fence",
    breaks: "a deposed leader names a commit of the next timeline as its fence",
    file: "packages/server/src/standby/primary-site.ts",
    find: "fence.row?.timeline !== timeline",
    replace: "false",
    tests: {
      "packages/server/test/standby/planned-switch.slow.test.ts":
        "a deposed leader does not confirm a fence",
    },
  },
  {
    id: "server.standby-second-promotion",
    breaks: "a standby founds two clusters",
    file: "packages/server/src/standby/promotion.ts",
    find: "isMajority(holders.length + silent, count)",
    replace: "isMajority(holders.length, count)",
    tests: {
      "packages/server/test/standby/promotion.slow.test.ts":
        "a promotion that a silent node may share",
    },
  },
  {
    id: "server.standby-silent-discard",
    breaks: "an old primary drops its diverged commits unasked",
    file: "packages/server/src/standby/primary-site.ts",
    find: "if (sharedTs === undefined || this.#lastWriteTs > sharedTs) return;",
    replace: "if (sharedTs === undefined) return;",
    tests: {
      "packages/server/test/standby/forced-promotion.slow.test.ts":
        "a primary that was cut off fences itself",
    },
  },
  {
    id: "server.standby-lagging-founder",
    breaks: "a node that is behind the fork founds the cluster as if it had all commits",
    file: "packages/server/src/replication/data-log.ts",
    find: "store.publishedTs === forkTs",
    replace: "store.publishedTs <= forkTs",
    tests: {
      "packages/server/test/standby/planned-switch.slow.test.ts":
        "nodes of both sites that were down during the switch",
    },
  },
  {
    id: "server.standby-one-acceptance",
    breaks: "a promotion counts as decided although only one of three nodes has accepted it",
    file: "packages/server/src/standby/promotion.ts",
    find: 'isMajority(grants.length, count) ? { type: "promoted"',
    replace: 'grants.length > 0 ? { type: "promoted"',
    tests: {
      "packages/server/test/standby/promotion.slow.test.ts": "three nodes decide a switch once",
    },
  },
  {
    id: "server.standby-waits-for-laggard",
    breaks: "two nodes that lag wait for each other's commits",
    file: "packages/server/src/follow/puller.ts",
    find: 'if (!leadsTo(goal, { history: head.history, timestamp: head.newestTs })) return "useless";',
    replace: "",
    tests: {
      "packages/server/test/standby/crashes.slow.test.ts": "a forced promotion after a power cut",
    },
  },
  {
    id: "server.standby-no-trial",
    breaks:
      "an acceptance from before a long copy makes a promotion drop the primary's later writes",
    file: "packages/server/src/standby/promotion.ts",
    find: "const needsTrial = earlier === undefined && !isMajority(ready.length, count);",
    replace: "const needsTrial = false;",
    tests: {
      "packages/server/test/standby/catch-up.slow.test.ts": "a primary that returns during",
    },
  },
  {
    id: "server.standby-replaces-nobody",
    breaks: "a primary on another branch than the promoted standby goes on taking writes",
    file: "packages/server/src/timelines/history.ts",
    find: "...(replaces.length > 0 && { replaces })",
    replace: "",
    tests: { "packages/server/test/standby/forced-promotion.slow.test.ts": "has not yet replaced" },
  },
  {
    id: "server.standby-deaf-to-promotion",
    breaks: "a node that was down during a promotion never joins the new cluster",
    file: "packages/server/src/standby/standby-site.ts",
    find: "if (role.site.promotion !== undefined) return this.#join(role);",
    replace: "",
    tests: {
      "packages/server/test/standby/crashes.slow.test.ts": "a forced promotion happens once",
    },
  },
];
