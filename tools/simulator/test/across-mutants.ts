/** Deliberate bugs of transactions across stores. How to add one: tools/mutants/README.md. */
const TESTS = "tools/simulator/test/transaction-across.slow.test.ts";
const FAILURES = "tools/simulator/test/across-failures.slow.test.ts";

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
    file: "packages/protocol/src/api/transactions/transaction-across.ts",
    find: 'if (error.outcome !== "none") await this.#requireCommitted(error);',
    replace: "if (false) await this.#requireCommitted(error);",
    tests: { [TESTS]: "after a lost" },
    seeds: { across: 1 },
  },
  {
    id: "protocol.across-commits-after-one-prepare",
    breaks: "the home commits although only one of two participants is prepared",
    file: "packages/protocol/src/api/transactions/transaction-across.ts",
    find: "await allOrFirstError(this.#others.map(prepare));",
    replace:
      "const all = this.#others.map(prepare); await Promise.any(all).catch(() => allOrFirstError(all));",
    tests: { [FAILURES]: "whichever participants refuse to prepare" },
  },
  {
    id: "protocol.across-one-confirmation",
    breaks: "a client has the decision removed although only one of two participants has committed",
    file: "packages/protocol/src/api/transactions/transaction-across.ts",
    find: "if (late !== -1) throw",
    replace: 'if (late !== -1 && !outcomes.includes("committed")) throw',
    tests: { [FAILURES]: "three stores agree with each other" },
  },
  {
    id: "protocol.across-one-delivery",
    breaks: "a home removes its decision although only one of two participants has got it",
    file: "packages/protocol/src/api/transactions/resolve-across.ts",
    find: 'outcomes.some((outcome) => typeof outcome === "object")',
    replace: 'outcomes.length > 0 && outcomes.every((outcome) => typeof outcome === "object")',
    tests: { [FAILURES]: "resolveAcross can be repeated" },
  },
];
