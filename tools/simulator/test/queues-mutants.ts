const CLAIMS = "packages/query/test/engine/queues/queues.test.ts";

/** Deliberate bugs of leases, queues and the checkpoints of migrations. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "queues.lease-without-fence",
    breaks: "a holder that was frozen commits after its lease was taken over",
    file: "packages/protocol/src/api/leases/lease.ts",
    find: "(await this.#read(tx))?.holder !== this.holder",
    replace: "false",
    tests: {
      "packages/query/test/engine/lease-fence.test.ts": "does not commit after a takeover",
    },
  },
  {
    id: "queues.lease-after-slow-commit",
    breaks: "a lease is returned although it has expired during its commit",
    file: "packages/protocol/src/api/leases/lease.ts",
    find: "clock.monotonicMs() - sentMs >= silenceMs(ttlMs)",
    replace: "false",
    tests: { "packages/query/test/engine/lease-slow-commit.test.ts": "outlasts its time to live" },
  },
  {
    id: "queues.finish-without-job",
    breaks: "a worker that was frozen gives a job its second result",
    file: "packages/protocol/src/api/queues/queue-job.ts",
    find: "deletedCount === 0",
    replace: "false",
    tests: { [CLAIMS]: "a late finish writes nothing" },
    seeds: { queues: 11 },
    shows: /has ended 2 times/,
  },
  {
    id: "queues.finish-without-claim",
    breaks: "a late finish removes the next job that has its key",
    file: "packages/protocol/src/api/queues/queue-job.ts",
    find: "_id: this.job.key, claim: this.claim",
    replace: "_id: this.job.key",
    tests: { [CLAIMS]: "a late finish writes nothing" },
  },
  {
    id: "queues.result-without-claim",
    breaks: "a late result ends a job that another worker has claimed",
    file: "packages/query/src/engine/queues/claim-round.ts",
    find: "job?.members.claim !== claim",
    replace: "job === undefined",
    tests: { [CLAIMS]: "a late result does not end a job" },
  },
  {
    id: "queues.head-passes-job",
    breaks: "a scan raises the head past a job that was committed meanwhile",
    file: "packages/query/src/engine/queues/due-jobs.ts",
    find: "bounds.add(found);",
    replace: "",
    tests: { [CLAIMS]: "just after a scan has taken its snapshot" },
  },
  {
    id: "queues.head-never-falls",
    breaks: "a job that is committed below the head never runs",
    file: "packages/query/src/engine/queues/due-jobs.ts",
    find: "bounds: new Set([head])",
    replace: "bounds: new Set()",
    tests: { [CLAIMS]: "just after a scan has taken its snapshot" },
  },
  {
    id: "queues.walk-without-checkpoint",
    breaks: "a walk that is resumed changes its first documents again",
    file: "packages/protocol/src/api/migrations/migration-record.ts",
    find: "update(ID, record, {",
    replace:
      'update(ID, { ...record, migrations: record.migrations.map((it) => ({ ...it, walk: it.walk && { ...it.walk, after: "" } })) }, {',
    tests: { "tools/simulator/test/queues-scenario.slow.test.ts": "keep their promises" },
  },
];
