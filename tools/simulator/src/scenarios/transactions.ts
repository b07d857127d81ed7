import { allowedKinds } from "@kvs/sim/internal";
import { type Scenario } from "../scenario.ts";
import { TransactionsRun } from "./transactions/transactions-run.ts";

/**
 * Transactions under test: clients at every level use one or two stores through crashes and faults of
 * the disk, and what they were told is judged from outside and from inside.
 */
export const transactionsScenario: Scenario = {
  name: "transactions",
  description: "transactions at each level, prepared ones too, under crashes and disk faults",
  faultKinds: allowedKinds({ canCrashAll: false }).filter((kind) => !kind.startsWith("network.")),
  run: (seed, options) => new TransactionsRun(seed, options).run(),
};
