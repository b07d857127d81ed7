/** Deliberate bugs of migrations, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "protocol.walk-not-resumed",
    breaks: "a walk that was cut off counts as finished",
    file: "packages/protocol/src/api/migrations/migration-steps.ts",
    find: "count === steps.length && walk !== undefined",
    replace: "false",
    tests: { "packages/sharing/test/migrations.test.ts": "one of the other processes finishes it" },
  },
];
