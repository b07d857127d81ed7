/** Deliberate bugs of verification and quarantine. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "verify.digest-without-values",
    breaks: "a copy with an altered value agrees",
    file: "packages/txn/src/store/row-digest.ts",
    find: "this.#write(row.value, row.valueFrom, row.valueTo - row.valueFrom);",
    replace: "",
    seeds: { verify: 5 },
    shows: /a wrong row is named/,
  },
  {
    id: "verify.late-snapshot",
    breaks: "the copies are compared at different versions",
    file: "packages/server/src/verify/worker.ts",
    find: "const snapshot = store.snapshot();\n      await yieldTurn(environment.clock);",
    replace: "await yieldTurn(environment.clock);\n      const snapshot = store.snapshot();",
    seeds: { verify: 1 },
    shows: /no false alarm/,
  },
  {
    id: "verify.stops-a-majority",
    breaks: "two of three voters are quarantined",
    file: "packages/server/src/verify/run-plan.ts",
    find: "!copy.isAbsent && mayStop(pass, copy, known)",
    replace: "!copy.isAbsent",
    tests: { "packages/server/test/verify/faults.slow.test.ts": "only a minority stops" },
  },
  {
    id: "verify.quarantined-serves",
    breaks: "a quarantined node answers reads from its wrong data",
    file: "packages/server/src/replication/replicated-executor.ts",
    find: "if (this.#replica.condition.isWithdrawn && isRefusedAtOnce(request))",
    replace: "if (false)",
    tests: {
      "packages/server/test/repair/quarantine.slow.test.ts": "a quarantined member serves no data",
    },
  },
];
