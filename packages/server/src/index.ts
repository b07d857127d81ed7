export { type AuditErrorCode } from "./audit/audit-error.ts";
export {
  type AuditPosition,
  type AuditRecord,
  formatAuditPosition,
  parseAuditPosition,
} from "./audit/audit-format.ts";
export { parseAuditKeys } from "./audit/audit-keys.ts";
export { type AuditOptions } from "./audit/audit-log.ts";
export { type AuditRule, parseAuditRules } from "./audit/audit-rules.ts";
export { type AuditItem, type ReadAuditOptions, readAudit } from "./audit/read-audit.ts";
export {
  type AuditProblem,
  type AuditVerdict,
  type VerifyAuditOptions,
  verifyAudit,
} from "./audit/verify-audit.ts";
export { type NodeBackupStatus, type StartBackup } from "./backup/node-backup.ts";
export { type CheckStatus } from "./base/check-status.ts";
export { isLoopback } from "./base/is-loopback.ts";
export { type JoinGuard, type PeerListener } from "./base/peer-listener.ts";
export { DEFAULT_LIMITS, type ServerLimits } from "./base/server-limits.ts";
export { type ClusterControl } from "./nodes/cluster-control.ts";
export {
  type CommitPage,
  type CommitSource,
  type SourceAnswer,
  type SourceCopy,
  type SourceHead,
} from "./follow/commit-source.ts";
export { FollowerNode, type FollowerNodeOptions } from "./nodes/follower-node.ts";
export { type History, type Position, type Timeline } from "./timelines/history.ts";
export { NodeSource, type NodeSourceOptions, type SourceLogin } from "./follow/node-source.ts";
export { type FollowerStatus, StreamFollower } from "./follow/stream-follower.ts";
export { parseJwtKeys } from "./login/jwt-keys.ts";
export {
  JWT_ALGORITHMS,
  type JwtOptions,
  type LoginMode,
  type LoginOptions,
} from "./login/login-options.ts";
export { type HealthProbe, type HealthProbes, type HealthReport } from "./observe/health.ts";
export { type HistogramSeries, type MetricFamily, type ValueSeries } from "./base/metrics.ts";
export { matchesAuditFilter } from "./audit/search-audit.ts";
export { type ResourceUsage } from "./observe/node-sample.ts";
export {
  type ClusterNode,
  type ClusterOptions,
  addressOf,
  parseAddress,
  parseClusterNodes,
} from "./replication/cluster-options.ts";
export { type JoinOptions } from "./replication/membership/identify.ts";
export { type MembershipSettings } from "./replication/membership/membership-settings.ts";

export { isLocationName } from "./replication/membership/location.ts";
export { type AddNodeOptions } from "./replication/membership/membership.ts";
export { WIDE_AREA_ELECTION_TIMEOUT_MS } from "./replication/membership/wide-area.ts";
export { type ClusterRecovery, recoverCluster } from "./replication/membership/recover-cluster.ts";
export { ReplicatedNode, type ReplicatedNodeOptions } from "./nodes/replicated-node.ts";
export { type StoppedNode, findStoppedNode } from "./replication/membership/node-file.ts";
export { Server } from "./server/server.ts";
export { type ServerErrorCode } from "./base/server-error.ts";
export { type ServerOptions } from "./server/server-options.ts";
export { NetworkTls, type NetworkTlsOptions } from "./tls/network-tls.ts";
export { amongNodes } from "./tls/node-network.ts";
export { warmUp } from "./connection/warm-up.ts";
export { parseOrigin } from "./base/web-origins.ts";
export { type NetworkRules } from "./limits/address-gate.ts";
export { type AddressLimits } from "./limits/limiter.ts";
export { DEFAULT_RULED_LIMITS, type RuledLimits } from "./limits/ruled-limits.ts";
export { networkFault } from "./base/networks.ts";
export { ReadReplica, type ReadReplicaOptions } from "./nodes/read-replica.ts";
export { type OtherSite, type SiteSource } from "./standby/other-site.ts";
export { type SiteControl } from "./standby/site-control.ts";
export { type RoleNode, SiteNode, type SiteNodeOptions } from "./nodes/site-node.ts";
export { EmbeddedSessions } from "./embedded/embedded-sessions.ts";
export { VERIFY_DEFAULTS, type VerifySchedule } from "./verify/schedule.ts";
