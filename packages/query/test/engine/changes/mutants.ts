const TESTS = "packages/query/test/engine/changes/change-log.slow.test.ts";
const TAIL_TESTS = "packages/query/test/engine/changes/log-tail.test.ts";

/** Deliberate bugs of the change log. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "changes.forget-after-restart",
    breaks: "a store that is opened again goes on with its change log",
    file: "packages/query/src/engine/changes/change-log.ts",
    find: "this.isOn = (await readState(rows)) !== undefined;",
    replace: "",
    tests: { [TESTS]: "a token outlives a crash" },
    seeds: { documents: 21 },
  },
  {
    id: "changes.old-names",
    breaks: "changes are told under the name that their collection has then",
    file: "packages/query/src/engine/changes/change-log.ts",
    find: "changes.follow(batch.names);",
    replace: "",
    tests: { [TESTS]: "renames and drops are told" },
    seeds: { documents: 21 },
  },
  {
    id: "changes.leave-asleep",
    breaks: "a commit wakes the feeds that it concerns",
    file: "packages/query/src/engine/changes/log-tail.ts",
    find: "for (const subscription of found) due.getOrInsert(subscription, this.#end);",
    replace: "",
    tests: { [TAIL_TESTS]: "only the feeds that a change concerns look at it" },
    seeds: { cluster: 1 },
  },
  {
    id: "changes.skip-removed",
    breaks: "a feed that is behind the kept changes reads the log",
    file: "packages/query/src/engine/changes/log-tail.ts",
    find: "if (isBefore(subscription.since, place)) subscription.since = place;",
    replace: "",
    tests: { [TAIL_TESTS]: "a feed that is behind the kept changes" },
    seeds: { cluster: 4 },
  },
];
