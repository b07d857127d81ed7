/**
 * The pools, caches, queues and tables that grow with callers. A new row in pools.ts, or a new bound on a number of things that
 * callers hold, fails here until it is listed. docs/decisions/0120-a-share-of-what-others-leave.md has the rules.
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { POOLS_FILE, listPools } from "../src/pool-tables.ts";
import { treeOf } from "./tree.ts";

const PACKAGES = join(import.meta.dirname, "..", "..", "..", "packages");

/** What marks a pool outside the table: a budget without a row, a cache, or a constant that bounds one of these things. */
const THINGS =
  "CURSORS|STREAMS|SESSIONS|TRANSACTIONS|CONNECTIONS|SOCKETS|REQUESTS|EXCHANGES|DATABASES|OPEN|WAITING|WAITS|REMEMBERED|PREPARED|UNPROVEN|CHECKS";
const MARK = new RegExp(
  `new (MemoryBudget|FairCache)\\((?!\\s*")|const (\\w*(?:(?:${THINGS})_MAX|CACHE_BYTES))\\b`,
  "g",
);
/** The packages that serve callers. */
const SOURCES = "{http,mongodb,node,protocol,query,search,server,sharing,txn,vector}/src/**/*.ts";

/** A file below `packages`, and marks or other words that it has. */
type Place = `${string}.ts ${string}`;

interface SharedPool {
  readonly what: string;
  /** Its name in pools.ts. */
  readonly row?: string;
  /** The parts of it that are outside that table. */
  readonly at?: readonly Place[];
  /** In each, a loud owner meets its share and a quiet one is served: the file, and a part of the test's name. */
  readonly tests: readonly Place[];
}

const OF_CLIENT = "client/test/access/shares.slow.test.ts";
const OF_ENGINE = "client/test/access/engine-shares.slow.test.ts";

const SHARED: readonly SharedPool[] = [
  {
    what: "every `MemoryBudget` and all turns, among the subjects of one owner",
    at: ["env/src/subjects.ts SUBJECT_SHARE"],
    tests: [
      "env/test/subjects.test.ts a subject may take half",
      "env/test/turn-budget.test.ts subjects share the turns",
      "server/test/operations/scan-queue.test.ts the scans of one subject",
    ],
  },
  {
    what: "the backlog of a search or vector index, and the delivery of commits to live queries",
    at: [
      "query/src/indexes/packed/subject-backlogs.ts SubjectBacklogs",
      "query/src/engine/live/delivery-time.ts DeliveryTime",
    ],
    tests: [
      "query/test/indexes/packed/subject-backlogs.test.ts only the subject that has filled",
      "client/test/access/subject-shares.slow.test.ts slow filters on new documents",
    ],
  },
  {
    what: "the memory of long requests and unread answers",
    row: "requests",
    at: ["server/src/connection/frame-reservation.ts isBeyondShare"],
    tests: [
      `${OF_CLIENT} the answers that a tenant does not read`,
      "http/test/shares.slow.test.ts the answers that an account does not read",
      "mongodb/test/shares.slow.test.ts the answers that an account does not read",
    ],
  },
  {
    what: "requests under way, and their bytes",
    at: ["server/src/limits/admission.ts Admission"],
    tests: [
      `${OF_CLIENT} an account that floods`,
      "client/test/access/tenants.slow.test.ts a tenant that floods",
    ],
  },
  {
    what: "requests of the HTTP API under way",
    row: "httpRequests",
    at: [
      "server/src/gateway/http-api.ts ALL_EXCHANGES_MAX",
      "node/src/network/http-service.ts REQUESTS_MAX PIPELINED_REQUESTS_MAX",
    ],
    tests: [
      "http/test/shares.slow.test.ts only its share of the places",
      "node/test/network/http-service.slow.test.ts the requests of one socket leave places",
    ],
  },
  {
    what: "the bodies of HTTP requests",
    row: "httpBodies",
    at: ["node/src/network/request-bodies.ts UNOWNED_MAX_BYTES"],
    tests: [
      "http/test/shares.slow.test.ts only its share of the bodies",
      "node/test/network/request-bodies.slow.test.ts short bodies that never end",
    ],
  },
  {
    what: "short answers over HTTP that are not read, of which the oldest reader loses its socket",
    at: ["node/src/network/unread-answers.ts UNREAD_MAX_BYTES"],
    tests: ["node/test/network/unread-answers.slow.test.ts more answers than it may leave unread"],
  },
  {
    what: "streams of events",
    row: "httpStreams",
    tests: ["http/test/shares.slow.test.ts only its share of the streams"],
  },
  {
    what: "connections",
    row: "connections",
    at: ["node/src/network/open-port.ts CONNECTIONS_MAX"],
    tests: [`${OF_CLIENT} only its share of the connections`],
  },
  {
    what: "other sockets, of which the address with the most loses one",
    at: ["node/src/network/open-port.ts PLAIN_SOCKETS_MAX"],
    tests: ["node/test/network/port-sockets.slow.test.ts more sockets than a port has"],
  },
  {
    what: "the memory of idle cursors",
    row: "idleCursors",
    tests: [
      `${OF_CLIENT} the idle cursors of a tenant`,
      "http/test/shares.slow.test.ts the idle cursors of an account",
      "mongodb/test/shares.slow.test.ts the idle cursors of an account",
    ],
  },
  {
    what: "the cursors of the HTTP API",
    row: "httpCursors",
    tests: ["http/test/shares.slow.test.ts only its share of the number of cursors"],
  },
  {
    what: "the writes of open transactions",
    row: "transactionWrites",
    tests: [`${OF_CLIENT} the open transactions of a tenant`],
  },
  {
    what: "open transactions",
    row: "transactions",
    at: ["server/src/tenants/tenant-guard.ts TRANSACTIONS_MAX"],
    tests: ["txn/test/transactions/transaction.test.ts only its share of the open transactions"],
  },
  {
    what: "the transactions of MongoDB's drivers",
    row: "mongoTransactions",
    at: ["mongodb/src/sessions/transactions.ts OWNER_OPEN_MAX"],
    tests: ["mongodb/test/sessions/sessions.slow.test.ts leave some to another"],
  },
  {
    what: "the cursors of MongoDB's drivers, of which the owner with the most loses one",
    at: ["mongodb/src/commands/cursor-limits.ts CURSORS_MAX"],
    tests: ["mongodb/test/commands/cursors.slow.test.ts loses a cursor to another at once"],
  },
  {
    what: "the snapshots of MongoDB's drivers, of which the account with the most loses one",
    at: ["mongodb/src/sessions/snapshots.ts OPEN_MAX OWNER_OPEN_MAX"],
    tests: ["mongodb/test/sessions/sessions.slow.test.ts make room for an owner who has fewer"],
  },
  {
    what: "the memory of sorts, groups, updates and decoded documents",
    row: "queries",
    tests: [`${OF_CLIENT} the open sorts of a tenant without a quota`],
  },
  {
    what: "the transaction of a single request",
    at: ["query/src/rows/implicit-transactions.ts shareOwner"],
    tests: [`${OF_ENGINE} the transaction of a single request`],
  },
  {
    what: "waits for locks",
    row: "lockWaits",
    tests: ["txn/test/commit/autocommit-waits.test.ts only its share of the waits"],
  },
  {
    what: "prepared transactions",
    row: "preparedTransactions",
    tests: ["txn/test/transactions/prepared.slow.test.ts only its share of the prepared"],
  },
  {
    what: "the conflict window, of which the database with the most keys loses its oldest",
    at: [
      "txn/src/isolation/conflict-window.ts WINDOW_KEYS_MAX",
      "txn/src/isolation/forgotten-writes.ts GROUPS_MAX",
    ],
    tests: ["txn/test/isolation/conflict-window.test.ts the database with most"],
  },
  {
    what: "the sessions of writes, of which the account with the most loses one",
    at: ["server/src/replication/sessions/session-table.ts SESSIONS_MAX"],
    tests: ["server/test/replication/sessions/session-table.test.ts opens too many sessions"],
  },
  {
    what: "databases in use",
    row: "databases",
    tests: ["server/test/connection/open-databases.test.ts only its share of the databases"],
  },
  {
    what: "what searches derive from the writes of their transactions",
    row: "searchedWrites",
    tests: [`${OF_ENGINE} the searches in the transactions`],
  },
  {
    what: "the pending documents that open searches keep",
    row: "pendingSets",
    tests: [`${OF_ENGINE} the open searches of a tenant`],
  },
  {
    what: "the time of long work, in turns",
    at: ["server/src/tenants/turn-sharing.ts TurnSharing", "server/src/limits/owners.ts takeTurn"],
    tests: [
      "env/test/turn-budget.test.ts owners take turns",
      `${OF_ENGINE} the reads of two accounts`,
    ],
  },
  {
    what: "the slots of scans, which each owner has for itself",
    at: ["server/src/operations/scan-queue.ts ScanQueues"],
    tests: ["server/test/operations/scan-queue.test.ts the scans of another owner"],
  },
  {
    what: "the memory of long values, in turns",
    row: "longReads",
    tests: ["txn/test/trees/value-memory.test.ts different owners take turns"],
  },
  {
    what: "the memory of the process, which all pools together can exhaust",
    at: ["server/src/limits/eviction.ts Eviction"],
    tests: ["client/test/access/eviction.slow.test.ts the tenant that holds most"],
  },
  {
    what: "the memory of updates of long documents, in turns",
    row: "rewrites",
    tests: ["txn/test/commit/rewrite-memory.slow.test.ts different owners take turns"],
  },
  {
    what: "the decoding of long documents, in turns",
    row: "decodings",
    tests: ["query/test/language/decoding-memory.slow.test.ts wait to decode take turns"],
  },
  {
    what: "the steps of packers, and of searches that index many pending documents, in turns",
    row: "indexSteps",
    tests: ["query/test/indexes/packed/step-memory.test.ts different databases take turns"],
  },
  {
    what: "the caches of small and of large sets of pending documents",
    at: ["query/src/indexes/packed/pending-documents.ts FairCache FairCache"],
    tests: ["query/test/indexes/packed/pending-documents.slow.test.ts do not push out"],
  },
  {
    what: "the cache of the pages of search indexes",
    at: [
      "query/src/indexes/search/search-index.ts FairCache",
      "search/src/postings/page-cache.ts FairCache",
    ],
    tests: ["search/test/postings/page-cache.test.ts do not push out"],
  },
  {
    what: "the cache of large stored shapes",
    at: ["query/src/indexes/shape-cache.ts FairCache"],
    tests: ["query/test/indexes/shape-cache.test.ts do not push out"],
  },
  {
    what: "the cache of vectors",
    at: ["vector/src/block-cache.ts FairCache"],
    tests: ["vector/test/block-cache.test.ts the blocks of one owner stay"],
  },
  {
    what: "the cache of plans",
    at: ["query/src/plans/choice-cache.ts SHAPES_MAX FairCache"],
    tests: ["query/test/plans/choice-cache.test.ts bounded together"],
  },
  {
    what: "the points that were packed while transactions were open",
    at: ["query/src/indexes/series/recently-packed.ts FairCache"],
    tests: ["query/test/indexes/series/recently-packed.test.ts do not push out"],
  },
  {
    what: "compiled filters",
    row: "filters",
    tests: [`${OF_CLIENT} the filters of a tenant's open`],
  },
  {
    what: "the results of live queries",
    row: "liveResults",
    tests: [`${OF_CLIENT} the live queries of a tenant hold only`],
  },
  {
    what: "commits that wait for live queries",
    row: "liveCommits",
    tests: ["query/test/engine/live/commit-feed.test.ts the commits of one owner"],
  },
  {
    what: "live queries that run at once",
    row: "liveRuns",
    tests: [`${OF_CLIENT} the live queries of a tenant that run`],
  },
];

/** Rows that have only one owner: a subject, or an embedded database. */
const UNSHARED_ROWS = ["subjectQueries", "embeddedSorts", "replyBuffers"];

/** Bounds that need no share, each with the reason. */
const NO_POOL: Readonly<Record<Place, string>> = {
  "protocol/src/base/limits.ts CURSORS_MAX TRANSACTIONS_MAX": "of one connection",
  "http/src/transactions.ts TRANSACTIONS_MAX": "of one account",
  "http/src/event-streams.ts OWN_STREAMS_MAX": "of one account",
  "mongodb/src/sessions/transaction-parts.ts DATABASES_MAX": "of one transaction",
  "mongodb/src/sessions/transactions.ts SESSIONS_MAX":
    "it forgets only what the store can tell again",
  "mongodb/src/commands/profiler.ts DATABASES_MAX":
    "only an administrator of the whole server has a database profiled",
  "mongodb/src/commit-delay.ts WAITING_MAX": "beyond it, writes go on at once",
  "node/src/network/accept-batches.ts BATCH_SOCKETS_MAX": "beyond it, sockets are served at once",
  "node/src/network/http-service.ts BATCH_REQUESTS_MAX": "beyond it, requests begin at once",
  "query/src/indexes/search/search-index.ts CHECK_CACHE_BYTES": "of one check of an index",
  "query/src/indexes/series/bucket-writer.ts OPEN_MAX": "of one step of a packer",
  "search/src/analysis/word-cache.ts WORDS_MAX":
    "a word belongs to no owner, and one that is forgotten is only analyzed again",
  "server/src/access/access.ts REMEMBERED_MAX": "rights that are forgotten are worked out again",
  "server/src/limits/connection-slots.ts WAITING_MAX": "before the login there is no owner",
  "server/src/login/connection-login.ts UNPROVEN_MAX": "before the login there is no owner",
  "server/src/login/jwt-verifier.ts CHECKS_MAX": "before the login there is no owner",
  "server/src/login/password-check.ts WAITING_MAX REMEMBERED_MAX":
    "before the login there is no owner",
  "server/src/operations/operation-requests.ts CONNECTIONS_MAX": "of one answer",
  "txn/src/isolation/pool-waits.ts WAITS_MAX": "of one account's connections from one host",
  "txn/src/trees/scan.ts TURN_WAITS_MAX": "of one step of a scan",
};

const PLACES = [...SHARED.flatMap(({ at = [] }) => at), ...Object.keys(NO_POOL)];
/** Each as `file word`. */
const LISTED = PLACES.flatMap((place) => {
  const [file, ...words] = place.split(" ");
  return words.map((word) => `${file!} ${word}`);
});

function read(file: string): string {
  return readFileSync(join(PACKAGES, file), "utf8");
}

/** Whether the file has the text that follows its name. */
function exists(place: string): boolean {
  const at = place.indexOf(" ");
  return read(place.slice(0, at)).includes(place.slice(at + 1));
}

test("every row of the table of pools is listed, and one with a share has a test", () => {
  const rows = listPools(treeOf({ [POOLS_FILE]: read(join("..", POOLS_FILE)) }));

  const listed = [...SHARED.flatMap(({ row }) => row ?? []), ...UNSHARED_ROWS];
  expect(rows.map(({ name }) => name).toSorted()).toEqual(listed.toSorted());
  const shared = rows.filter(({ members }) => members.has("share"));
  expect(shared.filter(({ name }) => UNSHARED_ROWS.includes(name))).toEqual([]);
});

test("every cache, and every bound on what callers hold, is listed", () => {
  const found = globSync(SOURCES, { cwd: PACKAGES }).flatMap((file) =>
    Array.from(
      read(file).matchAll(MARK),
      ([, budget, bound]) => `${file.replaceAll("\\", "/")} ${budget ?? bound!}`,
    ),
  );

  const marked = LISTED.filter((each) => found.includes(each));
  expect(found.toSorted()).toEqual(marked.toSorted());
  expect(found).toContain("vector/src/block-cache.ts FairCache");
});

test("everything that is listed exists", () => {
  expect(LISTED.filter((place) => !exists(place))).toEqual([]);
});

test.for(SHARED)("a test shows the shares of $what", ({ tests }) => {
  expect(tests.filter(exists)).toEqual(tests);
  expect(tests).not.toEqual([]);
});
