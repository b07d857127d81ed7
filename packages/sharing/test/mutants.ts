/** Deliberate bugs of shared folders, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "sharing.no-receipts",
    breaks: "an owner stores no receipts, so its successor executes a repeated write again",
    file: "packages/sharing/src/owner.ts",
    find: "sessions.wrapLog(log),",
    replace: "log,",
    tests: { "packages/sharing/test/takeover-crashes.slow.test.ts": "each write happens once" },
  },
];
