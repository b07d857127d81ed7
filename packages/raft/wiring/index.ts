export { type OpenReplicaOptions, type Replica, openReplica } from "./open-replica.ts";
export { type EntryBatch, lastIndexOf, payloadAt } from "../src/core/entry.ts";
export { type StateMachine, gatherSnapshot } from "../src/driver/state-machine.ts";
export { InProcessHub } from "../src/driver/transport.ts";
export { openService, recoverService } from "./open-service.ts";
export {
  type CallOptions,
  type ServiceLogger,
  type ServiceOptions,
  type ServiceTls,
} from "../src/service/options.ts";
export { type ServiceRecovery } from "../src/service/recover-folder.ts";
export { type CommandOf, applyByType } from "../src/service/apply-by-type.ts";
export { type RaftServiceErrorCode, refusal } from "../src/service/service-error.ts";
export { type ServiceMachine } from "../src/service/service-machine.ts";
export {
  type MemberStatus,
  type Service,
  type ServiceEvents,
  type ServiceStatus,
} from "../src/service/service.ts";
