export { type OpenReplicaOptions, type Replica, openReplica } from "./open-replica.ts";
export { type EntryBatch, lastIndexOf, payloadAt } from "../src/core/entry.ts";
export { type StateMachine, gatherSnapshot } from "../src/driver/state-machine.ts";
export { InProcessHub } from "../src/driver/transport.ts";
