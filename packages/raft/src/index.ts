export { type RaftFrameErrorCode } from "./codec/message-error.ts";
export {
  type Configuration,
  type ConfigurationInput,
  type MembershipOperation,
} from "./core/configuration.ts";
export { type DropReason } from "./core/validate.ts";
export {
  type EntryBatch,
  type EntryKind,
  lastIndexOf,
  packPayloads,
  payloadAt,
  type Payloads,
} from "./core/entry.ts";
export { type GroupId, type LogIndex, type NodeId, type Term } from "./core/ids.ts";
export { type LeaseRead } from "./core/reads.ts";
export {
  type ConfigurationAt,
  type DamagedRange,
  type EntryReader,
  type HardState,
  type LoadedLog,
  type LogPoint,
  type TermSpan,
} from "./core/log.ts";
export { type MembershipChangeOptions } from "./core/membership.ts";
export type * from "./core/message.ts";
export { type Proposed, RaftCore } from "./core/raft-core.ts";
export { type RaftErrorCode } from "./core/raft-error.ts";
export { type LeaseSettings, type RaftOptions, type RaftSettings } from "./core/raft-options.ts";
export { type ElectionCause, type Role } from "./core/raft-state.ts";
export {
  type RaftEvent,
  type RaftEventMessage,
  type RaftEventName,
  type RaftObserver,
} from "./core/raft-trace.ts";
export {
  type ConfirmedRead,
  type NewBase,
  type Ready,
  type ReceivedChunk,
  type WantedChunk,
} from "./core/ready.ts";
export { MemoryLogStore } from "./memory-log-store.ts";
export { type GroupLog, type LogWrite } from "./store/group-log.ts";
export { type RaftDriverErrorCode } from "./driver/driver-error.ts";
export { type GroupOptions } from "./driver/group-options.ts";
export { MultiRaft, type MultiRaftOptions, type RoleChange } from "./driver/multi-raft.ts";
export {
  type ListeningTransportOptions,
  NetworkTransport,
  type NetworkTransportOptions,
  type TransportStats,
} from "./driver/network-transport.ts";
export { type RaftNodeStats, RaftNode } from "./driver/raft-node.ts";
export { type ProposalLink, type Submitter } from "./driver/waiters.ts";
export { readByLease } from "./driver/read-by-lease.ts";
export { DiskSnapshotStore } from "./driver/disk-snapshot-store.ts";
export { gatherSnapshot, type SnapshotStream, type StateMachine } from "./driver/state-machine.ts";
export {
  type DraftName,
  type SnapshotDraft,
  type SnapshotStore,
  type StoredSnapshot,
} from "./driver/snapshot-store.ts";
export { InProcessHub, type RaftTransport, type TransportHandlers } from "./driver/transport.ts";
export { type PeerCompression } from "./driver/peer-compression.ts";
