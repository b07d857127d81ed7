import { type Scenario } from "./scenario.ts";
import { availability } from "./scenarios/availability.ts";
import { cluster } from "./scenarios/cluster.ts";
import { decoders } from "./scenarios/decoders.ts";
import { everything } from "./scenarios/everything.ts";
import { failedSync } from "./scenarios/failed-sync.ts";
import { full } from "./scenarios/full.ts";
import { gatewayMemoryScenarios } from "./scenarios/gateway-memory.ts";
import { hostile } from "./scenarios/hostile.ts";
import { imageOf } from "./scenarios/image.ts";
import { kill } from "./scenarios/kill.ts";
import { largeWriteScenarios } from "./scenarios/large-writes.ts";
import { memoryScenarios } from "./scenarios/memory.ts";
import { migrationsScenario } from "./scenarios/migrations.ts";
import { noSync } from "./scenarios/no-sync.ts";
import { powerCut } from "./scenarios/power-cut.ts";
import { queuesScenario } from "./scenarios/queues.ts";
import { regions } from "./scenarios/regions.ts";
import { tenantsScenario } from "./scenarios/tenants.ts";

/** Every scenario, in the order in which a run without a name takes them. */
export const scenarios: readonly Scenario[] = [
  kill,
  full,
  failedSync,
  powerCut,
  noSync,
  hostile,
  decoders,
  cluster,
  regions,
  migrationsScenario("full"),
  queuesScenario("full"),
  availability,
  everything,
  imageOf("sources"),
  ...memoryScenarios("full"),
  ...gatewayMemoryScenarios("full"),
  tenantsScenario("full"),
  ...largeWriteScenarios,
];
