const ACCESS = "packages/server/src/access";
const REVOCATION = "packages/client/test/access/revocation.slow.test.ts";
const TABLE = "apps/kvsctl/test/rights/rights.slow.test.ts";

/** Deliberate bugs in the check of rights, and the tests that notice them. */
export const mutants = [
  {
    id: "access.server-right-in-database",
    breaks: "the administrator of one database may copy all, and change the accounts",
    file: "packages/server/src/accounts/rights.ts",
    find: "grant.database === undefined && isCovered(grant)",
    replace: "isCovered(grant)",
    tests: {
      "packages/client/test/access/every-request.slow.test.ts":
        "refused with all rights but its own",
    },
  },
  {
    id: "access.no-second-check",
    breaks: "a read that has waited shows newer data under older rights",
    file: `${ACCESS}/rights-guard.ts`,
    find: "if (answer instanceof Promise) return this.#checkedLater(request, answer);",
    replace: "if (answer instanceof Promise) return answer;",
    tests: { [REVOCATION]: "a read that waits for its node to catch up is checked again" },
  },
  {
    id: "access.transaction-outlives-right",
    breaks: "a transaction commits writes whose right was revoked",
    file: `${ACCESS}/rights-guard.ts`,
    find: "for (const watched of this.#transactions) this.#check(watched);",
    replace: "",
    tests: { [REVOCATION]: "a transaction is rolled back when a right is lost" },
  },
  {
    id: "access.snapshot-keeps-accounts",
    breaks: "a node serves a snapshot under the accounts of its old store",
    file: "packages/server/src/replication/replica-state.ts",
    find: "useCopy?.();\n    this.#store = store;",
    replace: "this.#store = store;",
    tests: { [REVOCATION]: "shows nothing newer than the rights of its caller" },
  },
  {
    id: "access.empty-disk-is-open",
    breaks: "a new node lets strangers read while it replays the time before the accounts",
    file: "packages/server/src/replication/replicated-accounts.ts",
    find: "isInvited ? isListed : store.publishedTs > 0",
    replace: "store.publishedTs > 0",
    tests: { [REVOCATION]: "a stranger on a node with an empty disk" },
  },
  {
    id: "access.foreign-session",
    breaks: "anybody may use a session whose id it guesses",
    file: "packages/server/src/replication/sessions/write-claims.ts",
    find: "if (session.owner !== write.owner) throw sessionExpiredError(write);",
    replace: "",
    tests: {
      "packages/client/test/access/what-shows.test.ts": "another principal can neither read",
    },
  },
  {
    id: "access.write-shows-after-revocation",
    breaks:
      "a write that has waited for a lock returns its document to a caller that may no longer read",
    file: `${ACCESS}/rights-guard.ts`,
    find: 'if (refusal !== undefined) throw withOutcome(refusal, "unknown");',
    replace:
      'if (refusal !== undefined && !this.#rights?.hasAny) throw withOutcome(refusal, "unknown");',
    tests: { [TABLE]: "data show as granted" },
  },
  {
    id: "access.any-collection-will-do",
    breaks: "a caller that may read one collection reads the others",
    file: "packages/server/src/accounts/rights.ts",
    find: 'if (scope === "anyPart") return',
    replace: 'if (scope !== "database") return',
    tests: { [TABLE]: "data show as granted" },
  },
  {
    id: "access.write-outlives-logout",
    breaks:
      "a write that has waited for a lock returns its document after its token was logged out",
    file: "packages/http/src/gateway.ts",
    find: "if (requests.some((type) => SHOWING_REQUESTS.has(type)))",
    replace: "if (false)",
    tests: { [TABLE]: "data show as granted" },
  },
  {
    id: "access.error-outlives-logout",
    breaks: "an insert that has waited for a lock names a document after its token was logged out",
    file: "packages/http/src/gateway.ts",
    find: "if (isKvsError(error)) requireLogin(error.outcome);",
    replace: "",
    tests: { "packages/http/test/login.slow.test.ts": "does not name the document" },
  },
  {
    id: "access.reserve-for-everybody",
    breaks: "any account that calls itself kvsctl can use up the connections of administrators",
    file: "packages/server/src/limits/connection-slots.ts",
    find: "if (!this.#isAdministrator(caller)) return false;",
    replace: "",
    tests: {
      "packages/client/test/access/reserved-connections.slow.test.ts": "with accounts, only",
    },
  },
];
