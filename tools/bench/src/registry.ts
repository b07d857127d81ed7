import { type Suite } from "./suite.ts";
import { cloudSuite } from "./suites/cloud.ts";
import { clusterSuite } from "./suites/cluster.ts";
import { disasterSuite } from "./suites/disaster.ts";
import { documentsSuite } from "./suites/documents.ts";
import { embeddedSuite } from "./suites/embedded.ts";
import { failoverSuite } from "./suites/failover.ts";
import { liveSuite } from "./suites/live.ts";
import { loginSuite } from "./suites/login.ts";
import { mongodbSuite } from "./suites/mongodb.ts";
import { nodeSuite } from "./suites/node.ts";
import { observeSuite } from "./suites/observe.ts";
import { placesSuite } from "./suites/places.ts";
import { queriesSuite } from "./suites/queries.ts";
import { queueSuite } from "./suites/queue.ts";
import { raftSuite } from "./suites/raft.ts";
import { recallSuite } from "./suites/recall.ts";
import { recoverySuite } from "./suites/recovery.ts";
import { rulesSuite } from "./suites/rules.ts";
import { searchSuite } from "./suites/search.ts";
import { serverSuite } from "./suites/server.ts";
import { shortcutsSuite } from "./suites/shortcuts.ts";
import { simSuite } from "./suites/sim.ts";
import { stressSuite } from "./suites/stress.ts";
import { volumeSuite } from "./suites/volume.ts";
import { walSuite } from "./suites/wal.ts";
import { workloadsSuite } from "./suites/workloads.ts";

/** Every suite there is. A new one is a file in `suites` and a line here. */
export const suites: readonly Suite[] = [
  simSuite,
  nodeSuite,
  walSuite,
  embeddedSuite,
  recoverySuite,
  raftSuite,
  serverSuite,
  loginSuite,
  observeSuite,
  liveSuite,
  queueSuite,
  rulesSuite,
  documentsSuite,
  mongodbSuite,
  queriesSuite,
  workloadsSuite,
  searchSuite,
  recallSuite,
  placesSuite,
  clusterSuite,
  failoverSuite,
  stressSuite,
  volumeSuite,
  disasterSuite,
  cloudSuite,
  shortcutsSuite,
];
