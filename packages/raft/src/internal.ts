/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { decodeFrame } from "./codec/frame-codec.ts";
export { membersOf, encodeConfiguration } from "./core/configuration.ts";
export { countOf } from "./core/entry.ts";
export { findViolation } from "./core/inspect.ts";
export { snapshotProgress } from "./core/snapshot.ts";
export { CopyLog } from "./driver/copy-log.ts";
export { quorumCommitted, voteResult } from "./core/quorum.ts";
export { MemorySnapshotStore, chunksOf } from "./driver/snapshot-store.ts";
export { startService } from "./service/start-service.ts";
export { writeSoleVoter } from "./store/sole-voter.ts";
