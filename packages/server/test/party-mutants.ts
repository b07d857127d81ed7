/** Bugs that show only with several parties: in switches, relays and moves of tenants. */
export const mutants = [
  {
    id: "server.fence-again-needs-all-disks",
    breaks:
      "a fenced primary refuses the repeated command of its standby if other nodes of it are up now",
    file: "packages/server/src/standby/primary-site.ts",
    find: "fence.row?.disks.some((disk)",
    replace: "fence.row?.disks.every((disk)",
    tests: {
      "packages/server/test/standby/planned-switch.slow.test.ts":
        "if its fence names any node that is up",
    },
  },
  {
    id: "server.cancel-needs-all-disks",
    breaks: "a switch cannot be called off once a node is up that the fence does not name",
    file: "packages/server/src/standby/standby-site.ts",
    find: "!up.some(({ diskId }) => disks",
    replace: "!up.every(({ diskId }) => disks",
    tests: {
      "packages/server/test/standby/planned-switch.slow.test.ts":
        "if its fence names any node that is up",
    },
  },
  {
    id: "server.relay-only-first-node",
    breaks:
      "the nodes of a standby take commits only from its first node, or else each over the remote link",
    file: "packages/server/src/standby/standby-site.ts",
    find: "role.nodeId < own!.role.nodeId",
    replace: "role.nodeId < Math.min(2, own!.role.nodeId)",
    tests: {
      "packages/server/test/standby/planned-switch.slow.test.ts":
        "one node of a standby pulls over the remote link",
    },
  },
  {
    id: "server.relay-one-follower",
    breaks: "a relay feeds one replica, and the third of its region pulls over the remote link",
    file: "packages/server/src/replicas/choose-sources.ts",
    find: "for (const { name } of inRegion) sources.set(name, relay.name);",
    replace:
      "for (const [at, { name }] of inRegion.entries()) sources.set(name, at < 2 ? relay.name : members[0]!.name);",
    tests: {
      "packages/server/test/replicas/relays.slow.test.ts": "a region ends with all data",
    },
  },
  {
    id: "server.move-activates-earlier-attempt",
    breaks:
      "the partial copy of a move that was given up is activated beside the tenant in a third cluster",
    file: "packages/server/src/tenants/tenant-moves.ts",
    find: "move?.origin !== origin || move.attempt !== attempt",
    replace: "move?.origin !== origin",
    tests: {
      "apps/kvsctl/test/tenant-move-crashes.slow.test.ts": "is repeated to two clusters",
    },
  },
  {
    id: "server.move-refuses-successor",
    breaks: "a move whose command has died during the copy cannot be repeated",
    file: "packages/server/src/tenants/tenant-moves.ts",
    find: "before.move!.attempt > attempt",
    replace: "before.move!.attempt !== attempt",
    tests: {
      "apps/kvsctl/test/tenant-move-crashes.slow.test.ts": "whichever parties lose power",
    },
  },
];
