/** Bugs that were chosen from the sources without a look at any test. */
import { type Mutant } from "../src/catalogue.ts";

export const mutants: readonly Mutant[] = [
  {
    id: "blind.tenants-password-keeps-stamp",
    breaks:
      "connections that logged in with a tenant's old password go on working after a new one is set",
    file: "packages/server/src/tenants/evaluate-tenant.ts",
    find: "scram: verifier, stamp: newStamp(environment) };",
    replace: "scram: verifier };",
    tests: {
      "packages/client/test/access/tenants.slow.test.ts": "a new password ends the old one",
    },
  },
  {
    id: "blind.rights-replace-without-drop",
    breaks:
      "an account that may create but not drop indexes can replace a search index with updateSearchIndex",
    file: "packages/protocol/src/requests/index-requests.ts",
    find: '{ scope: "collection", operation: "dropIndex" },',
    replace: "",
    tests: {
      "packages/mongodb/test/commands/search-indexes.slow.test.ts":
        "search indexes need the rights of other indexes",
    },
  },
  {
    id: "blind.across-forget-too-early",
    breaks:
      "a committed transaction over three stores is rolled back in one that was absent from an earlier resolveAcross",
    file: "packages/protocol/src/api/transactions/resolve-across.ts",
    find: 'if (outcomes.some((outcome) => typeof outcome === "object")) leftCount++;',
    replace:
      'if (outcomes.length > 0 && outcomes.every((outcome) => typeof outcome === "object")) leftCount++;',
    tests: {
      "tools/simulator/test/across-failures.slow.test.ts": "resolveAcross can be repeated",
    },
  },
  {
    id: "blind.backup-retention-trusts-damaged",
    breaks:
      "retention deletes the older intact full backup in favour of a damaged one, so moments within keep_for are lost",
    file: "packages/archive/src/retention.ts",
    find: "const oldest = usable.findLast(",
    replace: "const oldest = survey.backups.findLast(",
    tests: {
      "packages/archive/test/backup-writer.slow.test.ts":
        "keeps an old full backup while the newer one lacks a part",
    },
  },
  {
    id: "blind.across-databases-of-one-store",
    breaks:
      "transactionAcross over two databases of one store writes everything into the first database",
    file: "packages/protocol/src/api/transactions/transaction-across.ts",
    find: "ofStore.find(({ database }) => database === one.database)!",
    replace: "ofStore[0]!",
    tests: {
      "tools/simulator/test/transaction-across.slow.test.ts": "a database that is given twice",
    },
  },
  {
    id: "blind.backup-restore-last-millisecond",
    breaks: "a restore to a time leaves out the commits of that very millisecond",
    file: "packages/archive/src/restore.ts",
    find: "versionOf(backup.timeline, at.timeMs)",
    replace: "versionOf(backup.timeline, at.timeMs - 1)",
    tests: { "packages/archive/test/backup-writer.slow.test.ts": "every moment can be restored" },
  },
  {
    id: "blind.live-key-without-database",
    breaks: "a live query gives the documents of another database in which the same query is open",
    file: "packages/query/src/engine/live/live-queries.ts",
    find: "const key = `${name}${limitsKey",
    replace: "const key = `${JSON.stringify(request.collection)}${limitsKey",
    tests: { "tools/simulator/test/model.slow.test.ts": "live queries" },
  },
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
];
