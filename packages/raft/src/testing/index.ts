export {
  logStoreConformance,
  type LogStoreCase,
  type LogStoreSubject,
} from "../conformance/log-store-conformance.ts";
export {
  type StateMachineSubject,
  type StateMachineSubjects,
} from "../conformance/machine-subject.ts";
export {
  stateMachineConformance,
  type StateMachineCase,
} from "../conformance/state-machine-conformance.ts";
export {
  transportConformance,
  type TransportCase,
  type TransportSubject,
} from "../conformance/transport-conformance.ts";
export { type MachineContext, type SimulateServiceOptions } from "./options.ts";
export { simulateService } from "./simulate-service.ts";
