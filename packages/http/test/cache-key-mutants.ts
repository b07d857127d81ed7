const ACCESS = "packages/http/test/access.slow.test.ts";
const CLUSTER = "packages/http/test/cluster.slow.test.ts";
const RULED_CALLERS = "packages/http/test/ruled-callers.slow.test.ts";

/** Each mutant removes one part of a cache's key or invalidation. docs/caches.md lists the caches. */
export const mutants = [
  {
    id: "cache.idempotency-owner",
    breaks: "two accounts share an idempotency key",
    file: "packages/http/src/idempotency.ts",
    find: "`http ${asked.caller.owner} ${key}`",
    replace: "`http ${key}`",
    tests: { [ACCESS]: "an idempotency key of one account" },
  },
  {
    id: "cache.idempotency-route",
    breaks: "a key replays the response of another route",
    file: "packages/http/src/idempotency.ts",
    find: "[routeName, [...parameters]",
    replace: "[[...parameters]",
    tests: { [CLUSTER]: "a key answers only the request" },
  },
  {
    id: "cache.idempotency-path",
    breaks: "a key replays the response for another database, collection or id",
    file: "packages/http/src/idempotency.ts",
    find: "[...parameters], query",
    replace: "query",
    tests: { [CLUSTER]: "a key answers only the request" },
  },
  {
    id: "cache.idempotency-query",
    breaks: "a key replays the response for other query parameters",
    file: "packages/http/src/idempotency.ts",
    find: "], query, condition]",
    replace: "], condition]",
    tests: { [CLUSTER]: "a key answers only the request" },
  },
  {
    id: "cache.idempotency-body",
    breaks: "a key replays the response to another body",
    file: "packages/http/src/idempotency.ts",
    find: "sha256(head, exchange.request.body)",
    replace: "sha256(head)",
    tests: { [CLUSTER]: "a key answers only the request" },
  },
  {
    id: "cache.idempotency-claims",
    breaks: "a key replays a response that rules showed to other claims",
    file: "packages/http/src/idempotency.ts",
    find: "(!kept.isOfReader && hasClaims)",
    replace: "!kept.isOfReader",
    tests: { [RULED_CALLERS]: "two JWTs that differ" },
  },
  {
    id: "cache.holding-roles",
    breaks: "a JWT continues the cursor or transaction of a JWT with other roles",
    file: "packages/http/src/holdings.ts",
    find: "${JSON.stringify(principal.roles)} ",
    replace: "",
    tests: { [ACCESS]: "cursors and transactions exist only" },
  },
  {
    id: "cache.holding-claims",
    breaks: "a JWT continues the cursor or transaction of a JWT with other claims",
    file: "packages/http/src/holdings.ts",
    find: " ${lastingClaims(principal)}",
    replace: "",
    tests: { [RULED_CALLERS]: "two JWTs that differ" },
  },
  {
    id: "cache.holding-account",
    breaks: "a user or API key continues the cursor or transaction of another",
    file: "packages/http/src/holdings.ts",
    find: '!== "jwt") return owner;',
    replace: '!== "jwt") return "";',
    tests: { [ACCESS]: "does not pass to another or a recreated account" },
  },
  {
    id: "cache.holding-database",
    breaks: "a request for one database runs in the transaction of another",
    file: "packages/http/src/transactions.ts",
    find: ' || found.database !== parameters.get("database")',
    replace: "",
    tests: {
      "packages/http/test/routes.slow.test.ts": "steps are seen by others after the commit",
    },
  },
];
