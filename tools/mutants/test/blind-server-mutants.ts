/** Bugs of servers and their gateways that were chosen from the sources without a look at any test. */
import { type Mutant } from "../src/catalogue.ts";

export const mutants: readonly Mutant[] = [
  {
    id: "blind.http-fingerprint-without-condition",
    breaks:
      "a write with another If-Match gets the kept answer of an idempotency key, and is not executed",
    file: "packages/http/src/idempotency.ts",
    find: "[...parameters], query, condition]",
    replace: "[...parameters], query]",
    tests: {
      "packages/http/test/cluster.slow.test.ts": "a key answers only the request that it came with",
    },
  },
  {
    id: "blind.sharing-history-on-or-off",
    breaks: "a process joins a shared folder with a shorter history, which its takeover would cut",
    file: "packages/sharing/src/owner.ts",
    find: "{ history: store.historyMs }",
    replace: "{ history: Math.sign(store.historyMs) }",
    tests: {
      "packages/sharing/test/shared-folder.slow.test.ts": "a process joins only with the owner's",
    },
  },
  {
    id: "blind.standby-fence-needs-all-disks",
    breaks:
      "a majority of the standby cannot finish a switch once the fenced primary and a third node are gone",
    file: "packages/server/src/standby/fence-primary.ts",
    find: "fence?.disks.some((disk) => disks.includes(disk))",
    replace: "fence?.disks.every((disk) => disks.includes(disk))",
    tests: {
      "packages/server/test/standby/planned-switch.slow.test.ts":
        "if its fence names any node that is up",
    },
  },
  {
    id: "blind.replicas-permit-outlives-timeline",
    breaks: "a promoted standby feeds a replica of the old primary that has no new token",
    file: "packages/server/src/replicas/replica-register.ts",
    find: "permit?.attempt === attempt && permit.timeline === timeline;",
    replace: "permit?.attempt === attempt;",
    tests: {
      "packages/server/test/replicas/promoted-replicas.slow.test.ts":
        "a replica that returns without a token",
    },
  },
  {
    id: "blind.mongodb-tail-skip-once",
    breaks:
      "a tailable cursor gives documents that it should skip, if they arrive after its first read",
    file: "packages/mongodb/src/commands/tailable.ts",
    find: "this.#toSkip -= found.length - this.#unread.length;",
    replace: "this.#toSkip = 0;",
    tests: {
      "packages/mongodb/test/commands/capped.slow.test.ts":
        "tailable cursors give what skip and limit select",
    },
  },
  {
    id: "blind.mongodb-clone-drops-max",
    breaks:
      "the capped copy of a capped collection keeps more documents than the max of its source",
    file: "packages/mongodb/src/commands/capped.ts",
    find: "size: _size, ...kept }",
    replace: "size: _size, max: _max, ...kept }",
    tests: {
      "packages/mongodb/test/commands/capped.slow.test.ts": "the capped copy of a collection with",
    },
  },
];
