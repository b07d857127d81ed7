const TESTS = "packages/query/test/engine/changes/change-log.slow.test.ts";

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
];
