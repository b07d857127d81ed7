import { type Workload } from "../../cluster/workload.ts";
import { ChangingIndexes } from "./changing-indexes.ts";
import { ExpiringDocuments } from "./expiring-documents.ts";
import { OwnedThings } from "./owned-things.ts";
import { RacedSeats } from "./raced-seats.ts";
import { SharedTallies } from "./shared-tallies.ts";

/** All that clients do with indexed collections, in the order of the audit: prepared transactions hold up builds. */
export function createIndexedWorkloads(): readonly Workload[] {
  return [
    new OwnedThings(),
    new SharedTallies(),
    new RacedSeats(),
    new ExpiringDocuments(),
    new ChangingIndexes(),
  ];
}
