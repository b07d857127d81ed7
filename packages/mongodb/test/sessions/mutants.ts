const FAILOVERS = {
  "packages/mongodb/test/sessions/failover.slow.test.ts":
    "failovers and lost answers lose and double nothing",
};

/** Deliberate bugs of retryable writes, transactions and causal reads, and the tests that notice them. */
export const mutants = [
  {
    id: "gateway-sessions.repeat-write",
    breaks: "a second copy of a write is executed",
    file: "packages/query/src/rows/session-rows.ts",
    find: "if (number >= this.#number) throw superseded(this.#number, number);",
    replace: "if (number > this.#number) throw superseded(this.#number, number);",
    tests: FAILOVERS,
  },
  {
    id: "gateway-sessions.commit-without-row",
    breaks: "a new leader denies a commit of the old one",
    file: "packages/query/src/rows/session-rows.ts",
    find: "await transaction.write([], () => this.mutations(this.#commitAnswer, State.COMMITTED));",
    replace: "",
    tests: FAILOVERS,
  },
  {
    id: "gateway-sessions.unknown-is-aborted",
    breaks: "a commit whose outcome is unknown counts as rolled back",
    file: "packages/mongodb/src/sessions/transactions.ts",
    find: 'this.#state = hasFailed ? "aborted" : "in doubt";',
    replace: 'this.#state = "aborted";',
    tests: {
      "packages/mongodb/test/sessions/sessions.slow.test.ts": "a commit that outlasts its leader",
    },
  },
];
