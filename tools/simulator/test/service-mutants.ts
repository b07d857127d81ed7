/** Deliberate bugs of `openService`, most of which the scenario `service` has to notice. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "service.no-duplicate-check",
    breaks: "a batch that is sent again after a failover is applied again",
    file: "packages/raft/src/service/member-table.ts",
    find: "sequence <= record.sequence || ",
    replace: "",
    seeds: { service: 5 },
    shows: /was applied twice/,
  },
  {
    id: "service.read-without-read-index",
    breaks: "a read sees the local state without asking the leader",
    file: "packages/raft/src/service/running-service.ts",
    find: '"the read", this.#limitsOf(options), () => node.readIndex()',
    replace: '"the read", this.#limitsOf(options), async () => node',
    seeds: { service: 1 },
    shows: /is stale/,
  },
  {
    id: "service.sent-command-has-no-effect",
    breaks: "a command that times out after it was sent is said to have had no effect",
    file: "packages/raft/src/service/submissions.ts",
    find: "if (call.batch === undefined) call.reject(timedOut(",
    replace: "if (true) call.reject(timedOut(",
    seeds: { service: 5 },
    shows: /failed with the outcome "none", but was applied/,
  },
  {
    id: "service.apply-during-snapshot",
    breaks: "commands are applied while a snapshot reads the live state",
    file: "packages/raft/src/service/machine-adapter.ts",
    find: "if (this.#capturing !== undefined) await this.#capturing;",
    replace: "",
    seeds: { service: 5 },
    shows: /another state than its peers|was applied twice/,
  },
  {
    id: "service.join-after-unapplied-removal",
    breaks:
      "a repeated request to join adds a node again whose removal is committed but not applied",
    file: "packages/raft/src/service/admin-server.ts",
    find: "core.state.membership.currentIndex > core.appliedIndex",
    replace: "false",
    tests: { "packages/raft/test/service/admin-server.test.ts": "a join is refused while" },
  },
];
