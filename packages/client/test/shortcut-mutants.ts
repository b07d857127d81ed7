const COMPARED = {
  "packages/client/test/shortcuts.slow.test.ts": "requests have the same answers",
};

/** Deliberate bugs of shortcuts and their switches. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "shortcuts.switch-ignored",
    breaks: "a shortcut that is off is taken all the same",
    file: "packages/txn/src/apply/batch-application.ts",
    find: '    if (!shortcuts["bulk-insert"].isOn) return 0;\n',
    replace: "",
    tests: COMPARED,
  },
  {
    id: "shortcuts.leaf-counted-short",
    breaks: "a count misses one row of each leaf that it does not read",
    file: "packages/query/src/plans/plan-reader.ts",
    find: "this.counted += entries;",
    replace: "this.counted += entries - 1;",
    tests: COMPARED,
  },
];
