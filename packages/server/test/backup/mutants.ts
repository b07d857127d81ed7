/** Deliberate bugs of a cluster's backup, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.backup-refused-command",
    breaks: "a command that no node has applied is in the backup",
    file: "packages/server/src/follow/raft-commit-stream.ts",
    find: "term !== entries.term || batch.length === 0",
    replace: "batch.length === 0",
    tests: {
      "packages/server/test/backup/cluster-backup.slow.test.ts":
        "a command that is refused for its term is not in the backup",
    },
  },
  {
    id: "server.backup-no-hold",
    breaks: "the log is truncated before the target has it",
    file: "packages/server/src/backup/log-hold.ts",
    find: "if (fits && !this.#deps.diskSpace.isTruncatingLogs) return this.#index;",
    replace: "",
    tests: {
      "packages/server/test/backup/cluster-backup.slow.test.ts":
        "every node keeps its log while the target is down",
    },
  },
  {
    id: "server.backup-silent-gap",
    breaks: "a truncated log passes for a complete stream",
    file: "packages/server/src/follow/raft-commit-stream.ts",
    find: "this.from = start;",
    replace: "this.from = start ?? { timestamp: afterTs, index: 0 };",
    tests: {
      "packages/server/test/backup/cluster-backup.slow.test.ts":
        "a leader whose snapshot has commits that the target lacks reports the gap",
    },
  },
  {
    id: "server.backup-restless",
    breaks: "each saved position causes the next",
    file: "packages/server/src/backup/cluster-backup.ts",
    find: "if (freedBytes < this.#limits.saveBytes) return;",
    replace: "",
    tests: {
      "packages/server/test/backup/cluster-backup.slow.test.ts":
        "an idle cluster makes no requests and no commits",
    },
  },
];
