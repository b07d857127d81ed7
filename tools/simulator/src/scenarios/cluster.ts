import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { BUSY_LEADER_FAULT } from "./cluster/chain-breaker.ts";
import { CLIENT_FAULT, SILENT_CLIENT_FAULT } from "./cluster/client-trouble.ts";
import { ClusterRun } from "./cluster/cluster-run.ts";
import { FULL_FOLLOWERS_FAULT } from "./cluster/full-followers.ts";
import { MISSING_DISK_FAULT } from "./cluster/missing-disk.ts";
import { ADDRESS_FAULT } from "./cluster/new-addresses.ts";
import { NODE_RESET_FAULT } from "./cluster/node-resets.ts";
import { ROLLING_FAULT } from "./cluster/rolling-restart.ts";
import { FLOOD_FAULT } from "./disk-space.ts";
import { SLOW_READS_FAULT, hasSlowReads } from "./slow-reads.ts";
import { SEEDS_PER_STRESS, STRESS_FAULTS } from "./stress.ts";

/** One in so many seeds verifies its copies during the faults. */
const SEEDS_PER_SCHEDULE = 5;
/** One in so many seeds has the workload `FieldLists`. */
const SEEDS_PER_FIELD_LISTS = 8;
/** One in so many seeds has the workload `HotTransactions`. */
const SEEDS_PER_HOT_TRANSACTIONS = 4;
/** One in so many seeds has the workload `HttpWrites`. */
const SEEDS_PER_HTTP_WRITES = 4;
/** One in so many seeds has the workload `TrueDates`. */
const SEEDS_PER_TRUE_DATES = 3;
/** One in so many seeds has the workload `Feeds`. The change log turns blind writes off. */
const SEEDS_PER_FEEDS = 3;

/** Whole clusters of the real server, with the real client, under every fault that connections endure. */
export const clusterScenario: Scenario = {
  name: "cluster",
  description: "clusters of one, three and five servers, and their clients, under every fault",
  unpinnedMutants: [
    "server.apply-stale-terms",
    "server.cut-log-early",
    "server.skip-when-full",
    "server.trust-own-clock",
    "server.refuse-without-proof",
    "server.begin-without-proof",
    "server.remove-before-switch",
    "server.keep-old-reader",
    "server.found-alone",
    "server.trust-addresses",
    "server.ack-before-commit",
    "server.transactions-survive",
    "client.retry-unknown-writes",
    "txn.skip-point-validation",
    "txn.skip-write-check",
    "txn.drop-in-flight",
  ],
  faultKinds: [
    ...allowedKinds({}),
    CLIENT_FAULT,
    SILENT_CLIENT_FAULT,
    BUSY_LEADER_FAULT,
    NODE_RESET_FAULT,
    ROLLING_FAULT,
    MISSING_DISK_FAULT,
    ADDRESS_FAULT,
    FLOOD_FAULT,
    FULL_FOLLOWERS_FAULT,
    SLOW_READS_FAULT,
    ...STRESS_FAULTS,
  ],
  run: (seed, options) =>
    new ClusterRun(seed, options, {
      verifies: seed % SEEDS_PER_SCHEDULE === SEEDS_PER_SCHEDULE - 1,
      hasFieldLists: seed % SEEDS_PER_FIELD_LISTS === 0,
      hasHotTransactions: seed % SEEDS_PER_HOT_TRANSACTIONS === SEEDS_PER_HOT_TRANSACTIONS - 1,
      hasHttpWrites: seed % SEEDS_PER_HTTP_WRITES === 1,
      hasTrueDates: seed % SEEDS_PER_TRUE_DATES === 2,
      hasFeeds: seed % SEEDS_PER_FEEDS === 1,
      hasSlowReads: hasSlowReads(seed),
      // Transfers end transactions, so they would hide whether a leader can stay.
      ...(seed % SEEDS_PER_STRESS === 0 && { hasStress: true, canTransfer: false }),
    }).run(),
};
