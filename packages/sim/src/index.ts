export { type HostMain, type PauseOptions, type SimHost } from "./host.ts";
export { type LinkSettings } from "./network/link.ts";
export { type NetworkFault, type SimNetwork } from "./network/sim-network.ts";
export { type Cut, PARTITION_SHAPES, type PartitionShape } from "./network/partitions.ts";
export {
  type Fault,
  type FaultEvent,
  type LinkFaultKind,
  type SwizzleStep,
} from "./fault-event.ts";
export {
  type FaultIntervals,
  type FaultKind,
  type FaultPlan,
  type FaultPlanOptions,
  drawFaultPlan,
} from "./fault-plan.ts";
export { Nemesis, type NemesisOptions, startNemesis } from "./nemesis.ts";
export { type FaultScenario, replayScenario } from "./scenario.ts";
export { type ShrinkOptions, type ShrunkScenario, shrinkScenario } from "./shrink-scenario.ts";
export { type RunEnd, type RunOptions } from "./scheduler.ts";
export { type SimErrorCode } from "./sim-error.ts";
export { type BuggifySiteReport } from "./sim-hooks.ts";
export { type TraceLine } from "./sim-trace.ts";
export {
  type HostOptions,
  Simulation,
  type SimulationKnobs,
  type SimulationOptions,
  type SimulationResult,
} from "./simulation.ts";
export { type ClockCase, clockConformance } from "./conformance/clock.ts";
export {
  type NetworkCase,
  type NetworkSubject,
  type NetworkTlsSubject,
} from "./conformance/network-case.ts";
export { networkConformance } from "./conformance/network.ts";
export { diskConformance } from "./conformance/disk.ts";
export { type DiskCase } from "./conformance/disk-case.ts";
export { type CrashMode } from "./disk/crash-image.ts";
export {
  type DiskCall,
  type DiskContext,
  type DiskFaultKind,
  type DiskFaultPlan,
  type DiskOperation,
  type DiskVerdict,
} from "./disk/disk-faults.ts";
export { type DiskStats } from "./disk/disk-process.ts";
export { BlockHashes } from "./disk/block-hashes.ts";
export { SimStorage, type SimStorageOptions } from "./disk/sim-storage.ts";
export { type FileSystemTraits } from "./disk/storage-state.ts";
export {
  type HistoryAnswer,
  type HistoryCall,
  type HistoryEvent,
  type HistoryEventType,
  type HistoryFunction,
  type HistoryKey,
  type HistoryValue,
  type KeyRange,
  type MicroOperation,
  type RangeAnswer,
} from "./check/history.ts";
export { HistoryRecorder, type OpenCall } from "./check/history-recorder.ts";
export {
  type LinearizabilityOptions,
  type LinearizabilityResult,
  type LinearizabilityViolation,
  checkLinearizability,
} from "./check/linearizability.ts";
export {
  ANY_CONTENT,
  type Content,
  IMPOSSIBLE,
  type Model,
  type Primitive,
  type TimedOperation,
} from "./check/model.ts";
export {
  type RegisterOperation,
  registerModel,
  registerOperations,
} from "./check/register-model.ts";
export {
  type Anomaly,
  type AnomalyOrder,
  type AnomalyType,
  type HistoryLevel,
} from "./check/serializability/anomaly.ts";
export {
  type SerializabilityResult,
  checkSerializability,
} from "./check/serializability/serializability.ts";
export { type Transaction, type TransactionOutcome } from "./check/serializability/transaction.ts";
