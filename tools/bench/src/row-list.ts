/** What each row measures, for `pnpm bench SUITE --list`. */
import { BEST_CASES } from "./best-cases.ts";
import { SIZED_LENGTHS } from "./measures/space.ts";
import { CONTENDED_KINDS, OVERLOAD_KINDS } from "./overload/kinds.ts";
import { type Kind } from "./overload/workload.ts";
import { rowIdsOf } from "./runner.ts";
import { type Suite } from "./suite.ts";
import { QUERIES } from "./suites/queries.ts";

const LEGEND = `A number at the end of a name counts the callers. "@peer" compares KVS with that peer, and
"@plain" with a KVS server without the feature. "@off" is KVS without the shortcut. A ratio above 1 means that KVS is better.`;

/** Returns the wanted rows of a suite, each with its unit and description. Nothing is measured. */
export function listRows(suite: Suite, wantsRow: (id: string) => boolean): string {
  const entries = suite.measures.flatMap((measure) => {
    const ids = rowIdsOf([measure]).filter(wantsRow);
    if (ids.length === 0) return [];
    return [`${ids.join(", ")} (${measure.unit})\n    ${describeRow(ids[0]!) ?? ""}`];
  });
  return `${suite.name}: ${suite.description}\n${LEGEND}\n\n${entries.join("\n")}\n`;
}

/** Looks up the whole id first, and then the id without its callers and peer. */
export function describeRow(id: string): string | undefined {
  return DESCRIPTIONS[id] ?? DESCRIPTIONS[id.replace(/(\.\d+)?(@.*)?$/, "")];
}

function prefixed(prefix: string, rows: Record<string, string>, lead = ""): Record<string, string> {
  return Object.fromEntries(
    Object.entries(rows).map(([name, description]) => [prefix + name, lead + description]),
  );
}

function stressRows(name: string, situation: string): Record<string, string> {
  const rows = {
    succeeded: "writes that succeed",
    terms: "terms, of which 1 means no election",
    "p50-ms": "median latency",
  };
  return prefixed(`stress.${name}.`, rows, `20 writes a second while ${situation}: `);
}

function overloadRows(
  prefix: string,
  kinds: Readonly<Record<string, Kind>>,
  servers: string,
): Record<string, string> {
  const rows = Object.entries(kinds).map(([name, { description, recovery }]) =>
    prefixed(
      `stress.${prefix}-${name}.`,
      {
        peak: "the peak rate, measured before in a closed loop",
        "of-peak": "the rate that succeeds, as a share of the peak",
        applied: "the rate of writes that are applied",
        "bystander-p99-ms": "the 99th percentile of another process's puts of an unrelated key",
        "unknown-outcomes": "calls with an unknown outcome",
        terms: "terms, of which 1 means no election",
        "recovery-ms": `time until latency is normal again, once the load has fallen to ${100 * recovery.loadShare} % of the peak`,
      },
      `a minute of ${description} at three times the peak rate, on ${servers}: `,
    ),
  );
  return Object.fromEntries(rows.flatMap((each) => Object.entries(each)));
}

function growthRows(name: string, work: string): Record<string, string> {
  const rows = {
    large: "in the large store",
    small: "in the small store, which has a tenth of the orders",
    ratio: "in the large store, divided by that in the small store",
  };
  return prefixed(`volume.${name}.`, rows, `CPU time for ${work} `);
}

function verifyRows(store: string): Record<string, string> {
  const rows = {
    verify: "a verification",
    backup: "a backup",
    ratio: "a verification, divided by that for a backup",
  };
  return prefixed(`volume.verify-${store}.`, rows, `CPU time of the ${store} store for `);
}

/** The three rows that say what an operation costs without a read replica and with one. */
function coresRows(name: string, operation: string): Record<string, string> {
  const rows = {
    alone: "on a single server without replicas",
    server: "on a single server whose one replica gets all reads",
    replica: "on that replica",
  };
  return prefixed(`cores.${name}-`, rows, `processor time for ${operation}, `);
}

const DOCUMENT_ROWS = {
  get: "reads by _id",
  equality: "queries by an index, with one result each",
  insert: "durable inserts",
  "insert-warmed": "durable inserts, after 100,000 that let Node.js compile their code",
  update: "durable updates by an operator",
  "update-warmed": "durable updates, after 100,000 that let Node.js compile their code",
  scan: "documents filtered without an index",
  "read-all": "documents returned by a query for all of them",
  import: "documents inserted, 1,000 in a request",
  "range-sort": "queries for 100 sorted documents out of 10,000, by a compound index",
  count: "counts by an index",
  "index-build": "documents added to a new index",
  "unique-index-build": "documents added to a new unique index",
};

const WORKLOADS = {
  "ycsb-a": "YCSB A, 50 % reads and 50 % updates of one field",
  "ycsb-b": "YCSB B, 95 % reads and 5 % updates of one field",
  "ycsb-c": "YCSB C, only reads",
  "ycsb-d": "YCSB D, 95 % reads that prefer the latest records and 5 % inserts",
  "ycsb-e": "YCSB E, 95 % scans of up to 100 records and 5 % inserts",
  "ycsb-f": "YCSB F, 50 % reads and 50 % reads that are followed by an update",
  tpcc: "TPC-C's five transactions in the standard mix, without keying and think times",
};

const WORKLOAD_ROWS = Object.fromEntries(
  Object.entries(WORKLOADS).flatMap(([name, description]) => [
    [name, description],
    [`${name}-10x`, `${description}, on ten times the data`],
  ]),
);

const SERIES_ROWS = {
  insert: "points inserted in durable batches of 1,000, until all are packed",
  window: "queries that group one hour of 100 sensors by minute",
  "window-one": "queries that group one hour of one sensor by minute",
  latest: "queries for the ten latest points of a sensor",
  bytes: "bytes of the data files for each point",
};

const RECALL_ROWS = {
  writes: "inserts and deletes, including the upkeep of the index",
  all: "share of the ten nearest that a search finds",
  half: "the same with a filter that matches 50 % at random",
  fiftieth: "the same with a filter that matches 2 % at random",
  thousandth: "the same with a filter that matches 0.1 % at random",
  topic: "the same with a filter that matches 2 %, all in a few clusters",
};

const LONG_REQUESTS = {
  "gets-ms": "60 simultaneous gets of a 10 MB document",
  "batches-ms": "four batches of 30 MB, one after another",
  "import-ms": "eight simultaneous inserts of 15 MB",
  "transactions-ms": "four transactions that write 10 MB each",
  "frames-ms": "eight requests of 64 MB, of which only 60 MB arrive",
  "members-ms": "an update with 1.2 million fields",
  "texts-ms": "a filter with 100,000 strings",
  "expressions-ms": "a filter with 9,000 regular expressions",
  "keys-ms": "a batch of 100,000 keys",
  "locks-ms": "a transaction that writes 100,000 keys",
  "documents-ms": "an insert of 100,000 documents",
  "deletes-ms": "deleting 2,000 documents of 100 KB, with the change log on",
  "driver-deletes-ms": "deleting 2,000 documents of 100 KB through MongoDB's driver",
  "driver-entries-ms": "ten documents with 50,000 indexed numbers each, through MongoDB's driver",
  "driver-out-ms": "an $out of 2,000 documents of 100 KB, through MongoDB's driver",
};

const DESCRIPTIONS: Readonly<Record<string, string>> = {
  ...prefixed(
    "shortcuts.",
    Object.fromEntries(Object.entries(BEST_CASES).map(([name, { does }]) => [name, does])),
    "processor time of ",
  ),
  "sim.events-per-s": "events of a simulation of three hosts",
  ...prefixed("node.", {
    "echo-per-s": "round trips of 64-byte frames on one connection",
    "durable-write-per-s": "records appended to a file and synced, with group commit",
    "aes-gcm-4k-per-s": "pages of 4 KB encrypted with AES-GCM",
    "zstd-4k-per-s": "pages of 4 KB compressed with zstd",
    "fast-4k-per-s": "pages of 4 KB compressed with the fast compressor",
  }),
  "wal.write":
    "durable writes of 100 bytes; each peer makes one write and one fdatasync for each batch, @file at its end, and @zeroed-file over zeros",
  ...prefixed("embedded.", {
    "get-per-s": "reads of random keys out of a million, all in memory",
    "get-copy": "reads of random keys that copy the value",
    "get-view": "reads of random keys that do not copy the value",
    "get-cold": "reads of a store that was just opened and is ten times its cache",
    "put-per-s": "durable puts of 100 bytes",
    put: "durable puts of 100 bytes; with 64 callers, each sample includes a checkpoint",
    "put-batched": "puts of 64 callers, against one caller with 64 puts in each transaction",
    "put-large": "durable puts into 2 GB of data, with 200 MB of memory (needs root, for cgroups)",
    "bulk-load": "sorted pairs loaded into an empty store",
    "batch-insert": "random pairs, 1,000 in a batch",
    scan: "entries read in ranges of 10,000",
    "put-medium": "durable puts of 1.4 KB into 113 MB of data with a 48 MiB cache, 64 at a time",
    "value-16k": "durable puts of 16 KiB",
    space: "disk space after random inserts and a compaction",
    ...Object.fromEntries(
      SIZED_LENGTHS.map((length) => [
        `size-${length}`,
        `page file divided by the data, with values of ${length} bytes, before or after compaction`,
      ]),
    ),
    "encrypted-put": "rate of puts with encryption, divided by that without",
    "txn-read10": "time of ten reads in a transaction, divided by that of ten outside",
    "txn-rmw": "rate of transactions that read and write a key, divided by that of puts",
    "txn-rmw.64@sqlite": "transactions that read a key and write it",
    "txn-hot-key": "transactions that all increment one key",
    "txn-hot-key-slowest": "commits of the median caller on one key, divided by the slowest's",
    "version-bytes": "memory of a write in an open transaction, beyond its key and value",
    "loop-delay-p999-ms": "99.9th percentile of event loop delay: 64 writers, three checkpoints",
    "loop-delay-max-ms": "longest event loop delay: 64 writers, three checkpoints",
    "write-amplification": "bytes written to files for each byte put, including checkpoints",
    "hot-copy-mb-per-s": "speed of a backup of a 2 GB store with 64 writers",
    "hot-copy-put-share": "rate of the writers during that backup, divided by their usual rate",
    "rss-mb": "peak memory of a process with 2 GB of data, a 128 MiB cache and a mixed load",
  }),
  ...prefixed("recovery.", {
    "replay-mb-per-s": "log replayed after kill -9, with 1 GB of small records",
    "cache-48-mb-per-s":
      "270 MB of log replayed after random puts over a million keys, 48 MiB cache",
    "cache-512-mb-per-s": "the same with a cache of 512 MiB",
    "start-cpu-ms": "CPU time of a program that opens a new folder and stores ten documents",
    "open-ms": "time to open after kill -9 during a checkpoint, with 256 MiB of log",
  }),
  ...prefixed("raft.", {
    "idle-group-bytes": "memory of an idle replica",
    "memory-entries-per-s": "16-byte entries replicated to three nodes, with logs in memory",
    "wal-entries-per-s": "16-byte entries replicated to three nodes, with logs on one disk",
    "cpu-micros-per-entry": "processor time for each entry",
    "allocated-bytes-per-entry": "heap allocated for each entry",
    "idle-cpu-percent": "share of a core that 1,000 idle groups take",
    "leader-change-ms": "time until another node leads, after a connection broke",
    "service-on-leader": "100-byte commands of 64 callers in the leader, with three processes",
    "service-on-follower": "100-byte commands of 64 callers in a follower, with three processes",
    "join-rss-mb": "peak memory of any node while one joins by a 1 GB snapshot under writes",
    "join-elections": "elections during that join",
    "join-ms": "time until the new node has caught up",
  }),
  ...prefixed("server.", {
    "import-docs-per-s": "documents of 120 bytes imported into a new server, 256 in a request",
    "import-rss-mb": "peak memory of the server during that import",
    "loop-delay-max-ms": "longest event loop delay during that import",
    "start-ms": "time from starting kvs-server to its first answer, with 171,000 documents",
    "find-all-ms": "time of a find that returns 171,075 documents",
    "uncached-get": "reads of random keys out of a million, with a cache of 16 MB",
    "uncached-put": "durable writes of random keys out of a million, with a cache of 16 MB",
    "uncached-latency-get": "median latency of such a read",
    "uncached-txn-p99-ms": "99th percentile of transactions on those keys",
    get: "reads of random keys out of 100,000",
    put: "durable writes of random keys out of 100,000",
    increment: "durable increments of one key",
    "roles-get": "reads by a user with a role",
    "roles-put": "writes by a user with a role",
    "audited-put": "writes by a user with a role, each recorded in the audit log",
    "tls-get": "reads over TLS",
    "tls-put": "writes over TLS",
    "latency-get": "median latency of a read",
    "latency-put": "median latency of a durable write",
    "cpu-micros-get": "processor time of the server for a read, with 512 callers",
    "cpu-micros-put": "processor time of the server for a write, with 512 callers",
    "main-thread-micros-put": "time of the server's main thread for a write, with 512 callers",
    "thread-micros-get": "time of the main thread for a read, with a network thread",
    "thread-micros-put": "time of the main thread for a write, with a network thread",
    "txn-p99-ms": "99th percentile of transactions with two reads and two writes",
  }),
  ...prefixed("server.wait-beside-", LONG_REQUESTS, "another client's longest wait during "),
  ...prefixed(
    "observe.",
    { get: "reads", put: "durable puts" },
    "with a scrape each second, the console open and 1 % of the requests traced: ",
  ),
  "live.put": "durable inserts into a collection with 1,000 live queries that they do not match",
  "live.lag-p99-ms":
    "time from the answer of a write until each of 1,000 subscribers of one query has it",
  "live.put-beside-feeds":
    "the server's CPU time at 1,000 puts a second beside 10,000 idle feeds of other keys, divided by that beside one feed",
  "live.feed-changes":
    "changes delivered to 10,000 feeds, each of its own key, while 64 callers put those keys",
  "live.feed-fan-out-ms":
    "median time from sending a put until the last of 1,000 feeds of its key has the change",
  "live.takeover-ms":
    "time from kill -9 of a shared folder's owner until a joined process has written",
  ...prefixed("rules.", {
    find: "queries for 20 sorted documents under a rule with a lookup; @plain knows the team, and @two-queries looks it up",
    "put-beside-users": "durable inserts that none of 1,000 ruled live queries can see",
    "lag-p99-ms":
      "time from the answer of a write until the ten of 1,000 users who can see it have it",
    "wait-beside-queries-ms": "longest wait of the others beside one user's 200 slow queries",
    "wait-beside-expressions-ms": "the same beside slow expressions in four kinds of request",
    "wait-beside-conflicts-ms":
      "the same beside commits that test new documents with a slow filter",
    "wait-beside-live-queries-ms": "the same beside 256 slow live queries",
    "wait-beside-live-results-ms": "the same beside 256 live queries of 1 MB each",
    "wait-beside-live-filters-ms": "the same beside 100 live queries that are slow for each insert",
    "wait-beside-texts-ms": "the same beside inserts of 1.4 MB of text under a search index",
    "wait-beside-growth-ms": "the same beside short upserts that each store over 1 MB",
    "wait-beside-sorts-ms": "the same beside 200 pipelines that sort more than the memory holds",
    "wait-beside-transactions-ms": "the same beside 16 transactions of 2,000 inserts each",
  }),
  ...prefixed("queue.", {
    jobs: "jobs that 64 callers add one by one, and that 8 workers finish, each 8 at a time",
    "wake-p99-ms": "time from sending a commit until one of 8 idle workers runs its job",
    "claim-aged":
      "the server's processor time for a claim after a million jobs, with history and an open snapshot, by that in a new queue",
  }),
  "observe.console-first-rows-ms":
    "time until Chromium, with an empty cache, shows the first rows of a million documents",
  "observe.http-get": "reads of a key through the HTTP API, each caller on a kept connection",
  "observe.http-get-password": "the same with a user and a password in every request",
  "login.event-loop-ms": "time of the server's main thread to connect, log in and close",
  ...prefixed(
    "login.p99-ratio-beside-",
    {
      logins: "100 logins a second",
      "logins-elsewhere": "100 logins a second to another server on this machine (the control)",
      wrong: "1,000 wrong logins a second from another address",
      "wrong-elsewhere": "1,000 wrong logins a second to another server (the control)",
    },
    "growth of the 99th percentile of gets during ",
  ),
  ...prefixed("documents.", {
    ...DOCUMENT_ROWS,
    "import-indexed": "rate of an import with three indexes, divided by that without",
    "find-10x": "growth of the time of an indexed query with ten times the documents",
    "page-with-relation":
      "time of a page of 50 orders with their customers, divided by that of the page alone",
    "embedded-page-with-relation":
      "in an embedded database: time of a page of 50 orders with their customers, divided by that of the page alone",
  }),
  ...prefixed("documents.embedded-", DOCUMENT_ROWS, "in an embedded database: "),
  ...prefixed("mongodb.", {
    "memory-server-start-ms":
      "start of the test server in a new process; MONGOMS_PACKAGE names the peer's folder, and MONGOMS_SYSTEM_BINARY its mongod",
    "memory-server-first-start-ms": "the same without cached bytecode, as after an installation",
    "fork-ms": "fork of 100,000 documents; the peer starts another server and inserts them",
    "reset-ms": "reset of such a fork; the peer drops the collection and inserts them again",
    insert: "durable insertOne",
    update: "durable updateOne with $inc",
    "find-one": "findOne by _id",
    "retryable-insert": "insertOne as a retryable write; MongoDB is a replica set of one",
    group: "documents counted by country with $group",
    "server-cpu-insert": "processor time of the server for an insertOne, with 64 callers",
    "server-cpu-update": "processor time of the server for an updateOne, with 64 callers",
    "server-cpu-find-one": "processor time of the server for a findOne, with 64 callers",
    "driver-insert": "rate of inserts at which the driver's thread would be fully busy",
    "driver-update": "rate of updates at which the driver's thread would be fully busy",
    "driver-find-one": "rate of reads at which the driver's thread would be fully busy",
  }),
  ...Object.fromEntries(
    QUERIES.map(({ name, description, calls = 1 }) => [
      `queries.${name}`,
      `the server's CPU time for ${calls === 1 ? "one call" : `${calls} calls`}: ${description}`,
    ]),
  ),
  ...prefixed("workloads.", WORKLOAD_ROWS),
  ...prefixed("workloads.embedded-", WORKLOAD_ROWS, "in an embedded database: "),
  ...prefixed("search.", {
    index: "texts stored and indexed in durable batches of 1,000, until all are packed and merged",
    query: "searches for the ten best of a million texts that have both of two words",
    "query-any": "the same for texts that have either word",
  }),
  ...prefixed("vector.", {
    build: "vectors added to a new index: Fashion-MNIST's 60,000 of 784 dimensions",
    query: "searches for the ids of the ten nearest, at a recall of 0.95",
  }),
  ...prefixed(
    "",
    {
      "search.small-server.index": "search.index",
      "search.small-server.query": "search.query",
      "search.small-server.rss-mb": "peak memory while it indexes and searches the texts",
      "vector.small-server.build": "vector.build",
      "vector.small-server.query": "vector.query",
      "vector.small-server.rss-mb": "peak memory while it stores, indexes and searches the vectors",
    },
    "in a server of 512 MB: ",
  ),
  ...prefixed("recall.fashion.", RECALL_ROWS, "Fashion-MNIST: "),
  ...prefixed("recall.clustered.", RECALL_ROWS, "drifting clusters of 384 dimensions: "),
  "geo.near": "queries for the ten nearest of 171,075 places",
  "geo.driver-near": "through MongoDB's driver: queries for the ten nearest of 171,075 places",
  ...prefixed("series.", SERIES_ROWS),
  ...prefixed("series.driver-", SERIES_ROWS, "through MongoDB's driver: "),
  "series.hour-of-year": "queries that group one hour of a stored year, beside one of a stored day",
  ...prefixed(
    "series.small-server.",
    {
      insert: SERIES_ROWS.insert,
      window: SERIES_ROWS.window,
      "rss-mb": "peak memory while it stores the points and then reads them all",
    },
    "100 million points in a server of 512 MB: ",
  ),
  "cluster.get": "linearizable reads",
  "cluster.put": "writes that are durable on two of three nodes",
  "cluster.put-verifying": "durable writes during a scheduled verification at its default rate",
  ...prefixed(
    "failover.",
    {
      "kill.p50-ms": "is killed (median)",
      "kill.p99-ms": "is killed (99th percentile)",
      "pause.p50-ms": "is paused by SIGSTOP (median)",
      "pause.p99-ms": "is paused by SIGSTOP (99th percentile)",
      "black-hole.p50-ms": "loses its network (median)",
      "black-hole.p99-ms": "loses its network (99th percentile)",
      "uncached-kill.p50-ms": "is killed, with data of ten times the cache (median)",
      "uncached-kill.p99-ms": "is killed, with such data (99th percentile)",
      "uncached-pause.p50-ms": "is paused, with such data (median)",
      "uncached-pause.p99-ms": "is paused, with such data (99th percentile)",
    },
    "time until a new write is acknowledged after the leader ",
  ),
  ...prefixed("cloud.", {
    across: "transfers between two servers, beside the same transfers within one",
    "quiet-tenant-p99-ratio": "a tenant's p99 beside one that floods and scans, by its p99 alone",
    "quiet-tenant-longest-ms": "a tenant's longest call beside one that does each heavy thing",
    "idle-tenant-kb":
      "the server's resident memory for each of 10,000 tenants that have been used once",
    "leader-cpu-100-by-5": "the leader's processor time for a put with 100 nodes, by that with 5",
    "leader-put-micros": "the leader's processor time for a put; the number counts the nodes",
    "replica-put-micros": "the processor time of each of 95 replicas for a put",
    "voter-put-bytes": "bytes that a voter receives for a put of 108 bytes",
    "replica-put-bytes": "bytes that a replica receives for a put of 108 bytes",
    "leader-idle-percent": "the share of a core that the leader of 100 idle nodes takes",
    "replica-idle-percent": "the share of a core that an idle replica takes",
    "leader-idle-bytes": "bytes that the leader of 100 idle nodes receives",
    "replica-idle-bytes": "bytes that an idle replica receives",
    "replica-read-micros":
      "a replica's processor time for a linearizable get; the number counts the replicas",
    "voter-read-micros": "the time of the four other voters together for such a get",
    "leader-read-micros": "the leader's time for such a get",
    ...coresRows("get", "a linearizable get with 64 callers"),
    ...coresRows("lone-get", "a linearizable get with one caller"),
    ...coresRows("stale-get", "a bounded get with 64 callers"),
    ...coresRows("find-one", "a findOne of MongoDB's driver with 64 callers"),
    ...coresRows("put", "a put with 64 callers"),
    "cores.memory-server": "the server's resident memory after that work, with 100,000 documents",
    "cores.memory-replica": "the replica's resident memory at the same time",
    "cores.disk-server": "the size of the server's data directory at that time, with its logs",
    "cores.disk-replica": "the size of the replica's data directory at that time, with its log",
  }),
  ...stressRows("sync-200", "each sync of all three nodes takes 200 ms"),
  ...stressRows("sync-400", "each sync of all three nodes takes 400 ms"),
  ...stressRows("sync-1000", "each sync of all three nodes takes 1 s"),
  ...stressRows("pauses", "the leader pauses for 350 ms every second"),
  "stress.slow-failover.outage-ms":
    "time until a new write succeeds after the leader is killed, with syncs of 400 ms",
  ...prefixed(
    "stress.quarter-core.",
    {
      succeeded: "calls that succeed",
      terms: "terms, of which 1 means no election",
      "unknown-outcomes": "calls with an unknown outcome",
    },
    "an import and 9,000 increments on nodes with a quarter of a core (needs root, for cgroups): ",
  ),
  ...overloadRows("overload", OVERLOAD_KINDS, "one node"),
  ...overloadRows("cluster-overload", CONTENDED_KINDS, "three nodes"),
  ...prefixed(
    "stress.hot-document.",
    {
      "at-commit": "an insert and an $inc with atCommit",
      "get-for-update": "getForUpdate and put",
      get: "get and put",
    },
    "transactions of 64 callers on one row, with nodes 2 ms apart and syncs of 3 ms: ",
  ),
  "stress.hot-queue.claims":
    "sorted findOneAndUpdate by 64 callers of MongoDB's driver, with nodes 30 ms apart",
  ...prefixed(
    "volume.",
    {
      scan: "a scan of the first 50,000 orders",
      "by-index": "10,000 scattered orders, found through an index",
      insert: "inserts of single orders",
      "insert-batches": "inserts of 500 orders at a time, by one caller",
    },
    "3 GB of orders on a server with 1 GB, while each read from the disk takes 2 ms longer: ",
  ),
  ...prefixed("volume.", {
    "written-per-insert":
      "bytes passed to write calls for each order, in the last fifth of the load",
    "count-after-restart": "the first estimatedDocumentCount of the large store after a restart",
    drop: "CPU time from dropping the large store until nine tenths of its page file are gone",
    "far-snapshot": "a snapshot of 25,000 orders for a new node, with a round trip of 100 ms",
  }),
  ...growthRows("sort", "sorting and returning all orders"),
  ...growthRows("index-build", "building an index on a number"),
  ...verifyRows("small"),
  ...verifyRows("large"),
  "failover.false-elections": "elections under load while no node fails",
  "disaster.put": "durable writes with a continuous backup into a folder on the same disk",
  "disaster.lag-p99-ms":
    "99th percentile of the time until a write is in that folder, with 64 callers",
  "disaster.standby-lag-p99-ms":
    "99th percentile of the time until a standby serves a write, beyond the link's 80 ms, with 64 callers",
  "disaster.restore":
    "time until a server answers with 1 GB of documents and three indexes; KVS replays a tenth of them from the log",
};
