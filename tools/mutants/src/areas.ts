/** Sources in which small changes are drawn, and what has to notice them. */
export interface Area {
  readonly name: string;
  /** From the root, as patterns. */
  readonly files: readonly string[];
  /** Files of tests of one package, from the root: seconds in all, the likeliest to fail first. */
  readonly quickTests: readonly string[];
  /** Those that run if the quick ones notice nothing. */
  readonly slowTests: readonly string[];
  /** The scenario of the simulator that is asked if the tests notice nothing. */
  readonly scenario: string;
}

export const AREAS: readonly Area[] = [
  {
    name: "locks",
    files: ["packages/txn/src/transactions/lock-table.ts"],
    quickTests: testsIn("txn/test/transactions", [
      "lock-table",
      "deadlocks",
      "transaction",
      "write-order",
    ]),
    slowTests: testsIn("txn/test/transactions", ["prepared", "two-phase-commit", "levels"]),
    scenario: "transactions",
  },
  {
    name: "conflict-window",
    files: ["packages/txn/src/transactions/{conflict-window,read-set}.ts"],
    quickTests: testsIn("txn/test/transactions", [
      "conflict-window",
      "read-set",
      "transaction",
      "transaction-scan",
    ]),
    slowTests: testsIn("txn/test/transactions", ["prepared", "levels"]),
    scenario: "transactions",
  },
  {
    name: "tree",
    files: ["packages/btree/src/{descent,search,tree-*,vacuum}.ts"],
    quickTests: testsIn("btree/test", [
      "tree-writer",
      "tree-split",
      "vacuum",
      "btree",
      "tree-fill",
      "row-finder",
      "tree-merge",
    ]),
    slowTests: testsIn("btree/test", [
      "cursor",
      "check",
      "overflow",
      "page-move",
      "range-estimate",
      "page-miss",
      "insert-order",
      "tree-model",
      "bulk-load",
    ]),
    scenario: "storage",
  },
  {
    name: "raft",
    files: [
      "packages/raft/src/core/{append,election,heartbeat,leadership,log,quorum,ready,step}.ts",
    ],
    quickTests: testsIn("raft/test", [
      "datadriven",
      "rules",
      "raft-core",
      "lease",
      "sole-voter",
      "damage",
      "loaded-entries",
      "misuse",
      "hibernate",
      "bad-input",
      "quorum",
      "raft-log",
    ]),
    slowTests: testsIn("raft/test", ["bounded-log", "random"]),
    scenario: "raft",
  },
  {
    name: "replication",
    files: [
      "packages/server/src/replication/{command,raft-commit-log,replica-access,store-machine}.ts",
    ],
    quickTests: testsIn("server/test/replication", [
      "command",
      "store-machine",
      "stale-command",
      "replica-access",
      "differing-data",
      "failing-disk",
      "expiry",
    ]).concat(testsIn("server/test/nodes", ["replicated-node"])),
    slowTests: testsIn("server/test/replication", [
      "sessions",
      "copies",
      "membership",
      "format-gate",
      "node-data",
      "full-disk",
    ]),
    scenario: "cluster",
  },
  {
    name: "sessions",
    files: [
      "packages/server/src/replication/sessions/{repeat-write,session-table,write-claims}.ts",
    ],
    quickTests: testsIn("server/test/replication", [
      "session-table",
      "write-claims",
      "store-machine",
      "sessions",
    ]),
    slowTests: testsIn("server/test", ["sessions", "nodes/replicated-node"]),
    scenario: "cluster",
  },
  {
    name: "expiry",
    files: ["packages/query/src/rows/expiry.ts"],
    quickTests: testsIn("query/test/rows", ["expiry"]),
    slowTests: testsIn("query/test", ["execution/key-rows", "engine/open-database"]),
    scenario: "storage",
  },
];

function testsIn(folder: string, names: readonly string[]): string[] {
  return names.map((name) => `packages/${folder}/${name}.test.ts`);
}
