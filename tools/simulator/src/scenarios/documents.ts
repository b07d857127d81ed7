import { allowedKinds } from "@kvs/sim";
import { type Scenario } from "../scenario.ts";
import { DocumentsRun, FULL_LOG_FAULT } from "./documents/documents-run.ts";

/** Collections whose indexes come and go, in one process. The scenario `cluster` runs the same workloads on servers. */
export const documentsScenario: Scenario = {
  name: "documents",
  description: "writes of documents, and indexes that are built and dropped, under crashes",
  unpinnedMutants: ["indexes.pass-prepared", "indexes.free-key-of-twin", "indexes.build-in-doubt"],
  faultKinds: [
    ...allowedKinds({ canCrashAll: false }).filter((kind) => !kind.startsWith("network.")),
    FULL_LOG_FAULT,
  ],
  run: (seed, options) => new DocumentsRun(seed, options).run(),
};
