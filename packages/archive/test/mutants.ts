const WRITER = "packages/archive/test/backup-writer.test.ts";
const RESTORE = "packages/archive/test/restore.test.ts";

/** Deliberate bugs of continuous backups, and the tests that notice them. */
export const mutants = [
  {
    id: "archive.ignores-lost-race",
    breaks: "a writer takes another writer's segment for its own",
    file: "packages/archive/src/log-shipper.ts",
    find: "if (!isOurs) return false;",
    replace: "",
    tests: { [WRITER]: "a copy that loses the next segment" },
  },
  {
    id: "archive.trusts-any-writer",
    breaks: "a copy continues the log of its original",
    file: "packages/archive/src/log-shipper.ts",
    find: "writers.includes(head.writerId);",
    replace: "true;",
    tests: { [WRITER]: "a copy of a stopped database is refused" },
  },
  {
    id: "archive.forgets-divergence",
    breaks: "a copy of a running database gets the target once its stream has a gap",
    file: "packages/archive/src/log-shipper.ts",
    find: "await this.#saveWriters(() => []);",
    replace: "",
    tests: { [WRITER]: "a copy of a running database is refused" },
  },
  {
    id: "archive.retention-trusts-manifests",
    breaks: "retention removes a full backup although the newer one lacks a part",
    file: "packages/archive/src/retention.ts",
    find: "oldest = usable.findLast",
    replace: "oldest = survey.backups.findLast",
    tests: { [WRITER]: "retention keeps an old full backup" },
  },
  {
    id: "archive.resumes-too-late",
    breaks: "a resumed restore keeps commits from after its moment",
    file: "packages/archive/src/replay.ts",
    find: "if (store.publishedTs <= version)",
    replace: "if (true)",
    tests: { [RESTORE]: "begins anew for an earlier moment" },
  },
  {
    id: "archive.skips-chain-check",
    breaks: "a restore applies a segment that does not follow the one before",
    file: "packages/archive/src/replay.ts",
    find: "if (!follows)",
    replace: "if (false)",
    tests: { [RESTORE]: "does not continue its predecessor" },
  },
  {
    id: "archive.stream-keeps-failed-batches",
    breaks: "the commit stream gives out a batch that never committed",
    file: "packages/txn/src/commit-stream.ts",
    find: "if (this.#candidate?.timestamp === previousTs)",
    replace: "if (this.#candidate !== undefined)",
    tests: { "packages/txn/test/commit-stream.test.ts": "a batch that fails half way" },
  },
  {
    id: "archive.stream-hides-gaps",
    breaks: "the commit stream goes on behind commits that it has not recorded",
    file: "packages/txn/src/commit-stream.ts",
    find: "const isNext = !this.isOver && previousTs === this.#lastTs;",
    replace: "this.isOver = false;\n    const isNext = previousTs >= this.#lastTs;",
    tests: { "packages/txn/test/commit-stream.test.ts": "are gaps" },
  },
];
