import { test } from "vitest";
import { storageScenario } from "../src/scenarios/storage.ts";
import { expectStorageStates } from "./storage-runs.ts";

test(
  "a store lives through random workloads, crashes, faults and damage",
  { timeout: 600_000 },
  () => expectStorageStates(storageScenario),
);
