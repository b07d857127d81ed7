/** Deliberate bugs of zones and read replicas, which the scenario `regions` has to notice. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.replica-ignores-staleness",
    breaks: "a replica that is cut off answers bounded reads",
    file: "packages/server/src/follow/stream-reader-replica.ts",
    find: "this.#follower.stalenessMs <= maxStalenessMs",
    replace: "true",
    seeds: { regions: 5 },
    shows: /a read is as fresh as it asks/,
  },
  {
    id: "server.replicas-without-relay",
    breaks: "each replica of a remote region pulls over the remote link",
    file: "packages/server/src/replicas/choose-sources.ts",
    find: "sources.set(name, relay.name);",
    replace: "sources.set(name, members[0]!.name);",
    seeds: { regions: 4 },
    shows: /a remote link carries each write once/,
  },
  {
    id: "server.leader-stays-away",
    breaks: "a leader outside the preferred region keeps leading",
    file: "packages/server/src/replication/membership/leader-placement.ts",
    find: "await transfer(id);",
    replace: "",
    seeds: { regions: 1 },
    shows: /voters and leader find their regions/,
  },
];
