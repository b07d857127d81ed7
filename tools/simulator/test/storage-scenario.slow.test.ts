import { test } from "vitest";
import { SHORT_STORAGE, expectStorageStates } from "./storage-runs.ts";

test("a store lives through short random workloads, crashes, faults and damage", () =>
  expectStorageStates(SHORT_STORAGE));
