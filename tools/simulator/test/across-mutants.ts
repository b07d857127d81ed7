/** Deliberate bugs of transactions across stores. How to add one: tools/mutants/README.md. */
const TESTS = "tools/simulator/test/transaction-across.test.ts";

export const mutants = [
  {
    id: "query.across-answers-unlocked",
    breaks: "a home says that a transaction is aborted while it can still commit",
    file: "packages/query/src/engine/across-decisions.ts",
    find: "await this.#rows.write([key], async ()",
    replace: "await this.#rows.write([], async ()",
    tests: { [TESTS]: "the client is only slow" },
    seeds: { across: 3 },
  },
  {
    id: "protocol.across-unknown-is-abort",
    breaks: "a client rolls the participants back when the answer to the home's commit is lost",
    file: "packages/protocol/src/api/transaction-across.ts",
    find: 'if (error.outcome !== "none") await this.#requireCommitted(error);',
    replace: "if (false) await this.#requireCommitted(error);",
    tests: { [TESTS]: "after a lost" },
    seeds: { across: 1 },
  },
];
