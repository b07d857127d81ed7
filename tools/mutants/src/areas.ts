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
      "write-order.slow",
    ]),
    slowTests: testsIn("txn/test/transactions", [
      "prepared.slow",
      "two-phase-commit.slow",
      "levels.slow",
    ]),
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
    slowTests: testsIn("txn/test/transactions", ["prepared.slow", "levels.slow"]),
    scenario: "transactions",
  },
  {
    name: "tree",
    files: ["packages/btree/src/{descent,search,tree-*,vacuum}.ts"],
    quickTests: testsIn("btree/test", [
      "tree-writer",
      "tree-split",
      "vacuum.slow",
      "btree",
      "btree.slow",
      "tree-fill.slow",
      "row-finder.slow",
      "tree-merge.slow",
    ]),
    slowTests: testsIn("btree/test", [
      "cursor.slow",
      "check.slow",
      "overflow",
      "page-move.slow",
      "range-estimate.slow",
      "page-miss.slow",
      "insert-order.slow",
      "tree-model.slow",
      "bulk-load.slow",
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
      "quorum.slow",
      "raft-log.slow",
    ]),
    slowTests: testsIn("raft/test", ["bounded-log.slow", "random.slow"]),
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
      "replica-access.slow",
      "differing-data",
      "failing-disk",
      "expiry.slow",
    ]).concat(testsIn("server/test/nodes", ["replicated-node.slow"])),
    slowTests: testsIn("server/test/replication", [
      "sessions/sessions.slow",
      "copies",
      "membership/membership.slow",
      "format-gate.slow",
      "node-data.slow",
      "full-disk.slow",
    ]),
    scenario: "cluster",
  },
  {
    name: "sessions",
    files: [
      "packages/server/src/replication/sessions/{repeat-write,session-table,write-claims}.ts",
    ],
    quickTests: testsIn("server/test/replication", [
      "sessions/session-table",
      "sessions/write-claims",
      "store-machine",
      "sessions/sessions.slow",
    ]),
    slowTests: testsIn("server/test", ["sessions", "nodes/replicated-node.slow"]),
    scenario: "cluster",
  },
  {
    name: "expiry",
    files: ["packages/query/src/rows/expiry.ts"],
    quickTests: testsIn("query/test/rows", ["expiry.slow"]),
    slowTests: testsIn("query/test", ["execution/key-rows", "engine/open/open-database"]),
    scenario: "storage",
  },
];

function testsIn(folder: string, names: readonly string[]): string[] {
  return names.map((name) => `packages/${folder}/${name}.test.ts`);
}
