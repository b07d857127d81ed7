import { basename, join } from "node:path";
import type { ViteUserConfig } from "vitest/config";

/** How many times as many seeds as usual are tried. */
const SEEDS_FACTOR = process.env["TEST_SEEDS"] ?? "1";
// Any other word would leave every seed out.
if (!/^[1-9]\d*$/.test(SEEDS_FACTOR)) {
  throw new Error(`TEST_SEEDS is "${SEEDS_FACTOR}": give a whole number from 1`);
}

/** What `npm run test:quick` leaves out of the packages' tests: sweeps, clusters, processes, and long rows of cases. */
const SLOW_TESTS = [
  "**/*{cluster,conformance,crash,damage,failover,fault,full-disk,fuzz,memory,model}*",
  "**/{access,fuzz,replication}/**",
  "review-*",
  // By package: codec, wal, pager, btree, node, level, sim, raft, txn, query, server, mongodb, client.
  "{document-encode,document-scan}.*",
  "{log-cursor,torn-record,wal}.*",
  "{concurrency,frame-cache,free-space,replacement,tail-trimmer}.*",
  "{bulk-load,cursor,insert-order,page-miss,range-estimate,tree-fill,tree-merge}.*",
  "{file-lock,http-service,threaded-network,ws-connection}.*",
  "abstract-level.*",
  "{check/linearizability,nemesis,shrink-scenario}.*",
  "{frame-codec,raft-node,replica-life}.*",
  "{bounded-log,hundred-nodes,images,multi-raft,overload,random,readme}.*",
  "{equal-answers,four-frames,hot-copy,live-undo,reliability,replicated-writes,space-return}.*",
  "{archive,batch-application,batch-queue,checkpoint-schedule,recovery,space-reclaimer,value-move}.*",
  "transactions/{levels,many-keys,prepared,two-phase-commit,write-order}.*",
  "execution/aggregate/{aggregate,rewrite-stages,sliding-fold}.*",
  "engine/{aggregate-into,changes/change-log,default-times,index-builder}.*",
  "{language/sort/external-sorter,plans/law,plans/sequences,rows/expiry,rows/session-rows,shared-store}.*",
  "{loopback,slow-frames,warm-up}.*",
  "commands/{parallel-writes,situations}.*",
  "sessions/{cursor-lifetimes,forwarded-writes,sessions}.*",
  "{client-login,compression,connect,exactly-once,hot-key,login-handshake,read-consistency,remote-database,write-order}.*",
];

/** The projects whose tests turbo starts late and that run longest. With one worker they would end alone, beside an idle core. */
const LONG_PROJECTS = ["simulator", "kvsctl"];
const sharesCores =
  process.env["TURBO_HASH"] !== undefined && !LONG_PROJECTS.includes(basename(process.cwd()));

/**
 * The tests of one package: `vitest run --config ../../vitest.config.ts`, started in its folder.
 *
 * `test-report.json` is what `npm test` sums; turbo caches it with the task.
 */
export default {
  test: {
    include: ["test/**/*.test.ts"],
    exclude: process.env["TEST_QUICK"] === "1" ? SLOW_TESTS.map((each) => `test/${each}`) : [],
    setupFiles: [join(import.meta.dirname, "vitest.setup.ts")],
    reporters: ["default", "json"],
    outputFile: { json: "test-report.json" },
    // Tests assert no times; this only ends what hangs, on a machine that may be busy.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 300_000 } },
    pool: "forks",
    // All cores are taken, so the collector's threads would only wait for each other.
    // Simulated disks make many short-lived buffers, which would start one full collection after another.
    execArgv: [
      "--single-threaded-gc",
      "--min-semi-space-size=32",
      "--initial-old-space-size=512",
      "--external-memory-accounted-in-global-limit",
      // Most code of a test runs too briefly to repay the slowest of V8's compilers.
      "--invocation-count-for-turbofan=30000",
    ],
    // Node loads the sources itself, as it does for users. Vite's runner would turn each use of an import into a call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Tests and the programs that they start strip and compile each source once. Node checks an entry against the text.
    env: {
      NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/compile"),
    },
    // No package has module-level mutable state, so files may share a process: half the start-up.
    isolate: false,
    // Turbo runs several packages at a time. A second worker would load and optimize the same code again.
    maxWorkers: sharesCores ? 1 : 2,
    allowOnly: false,
    // A missing snapshot is a failure; `-u` writes it.
    update: "none",
    coverage: {
      provider: "v8",
      include: ["src/**"],
      exclude: ["src/index.ts"],
      reporter: ["text"],
    },
  },
} satisfies ViteUserConfig;

/**
 * The seeds of a test that repeats one experiment: 1 to `count`, the same on every commit. For a soak,
 * `TEST_SEEDS=10` makes them ten times as many.
 */
export function seeds(count: number): number[] {
  if (!Number.isInteger(count) || count < 1) throw new Error(`${count} seeds would try nothing`);
  return Array.from({ length: count * Number(SEEDS_FACTOR) }, (_, at) => at + 1);
}
