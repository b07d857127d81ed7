export { ClusterClient, type ClientKnobs } from "./scenarios/cluster/cluster-client.ts";
export { ClusterHistory } from "./scenarios/cluster/cluster-history.ts";
export { ClusterNotes } from "./scenarios/cluster/cluster-notes.ts";
export { findDifference, rowsOf } from "./scenarios/cluster/replica-rows.ts";
export { takeStep } from "./scenarios/cluster/worker.ts";
export { type Workload } from "./scenarios/cluster/workload.ts";
export { createWorkloads } from "./scenarios/cluster/workloads/workloads.ts";
export { Model, keepsFewChanges } from "./scenarios/model/model.ts";
