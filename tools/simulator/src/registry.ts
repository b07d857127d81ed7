import { type Scenario } from "./scenario.ts";
import { acrossScenario } from "./scenarios/across.ts";
import { backupScenario } from "./scenarios/backup.ts";
import { clusterScenario } from "./scenarios/cluster.ts";
import { failoverScenario } from "./scenarios/failover.ts";
import { modelScenarios } from "./scenarios/model.ts";
import { nodesScenario } from "./scenarios/nodes.ts";
import { queuesScenario } from "./scenarios/queues.ts";
import { raftScenario } from "./scenarios/raft.ts";
import { regionsScenario } from "./scenarios/regions.ts";
import { serviceScenario } from "./scenarios/service.ts";
import { sharedScenario } from "./scenarios/shared-folder.ts";
import { shortcutsScenario } from "./scenarios/shortcuts.ts";
import { standbyScenario } from "./scenarios/standby.ts";
import { storageScenario } from "./scenarios/storage.ts";
import { trafficScenario } from "./scenarios/traffic.ts";
import { transactionsScenario } from "./scenarios/transactions.ts";
import { verifyScenario } from "./scenarios/verify.ts";

/** Every scenario there is. A new one is a file in `scenarios` and a line here. */
export const scenarios: readonly Scenario[] = [
  storageScenario,
  transactionsScenario,
  ...modelScenarios,
  shortcutsScenario,
  raftScenario,
  serviceScenario,
  clusterScenario,
  sharedScenario,
  backupScenario,
  regionsScenario,
  standbyScenario,
  acrossScenario,
  verifyScenario,
  queuesScenario,
  nodesScenario,
  failoverScenario,
  trafficScenario,
];
