export { type AuditErrorCode } from "./audit/audit-error.ts";
export { type AuditOptions } from "./audit/audit-log.ts";
export { type NodeBackupStatus, type StartBackup } from "./backup/node-backup.ts";
export { type CheckStatus } from "./base/check-status.ts";
export { type JoinGuard, type PeerListener } from "./base/peer-listener.ts";
export { type ServerLimits } from "./base/server-limits.ts";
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
export { type JwtOptions, type LoginMode, type LoginOptions } from "./login/login-options.ts";
export { type HealthProbe, type HealthProbes, type HealthReport } from "./observe/health.ts";
export { type HistogramSeries, type MetricFamily, type ValueSeries } from "./base/metrics.ts";
export { type ResourceUsage } from "./observe/node-sample.ts";
export { type ClusterNode, type ClusterOptions } from "./replication/cluster-options.ts";
export { type JoinOptions } from "./replication/membership/identify.ts";
export { type MembershipSettings } from "./replication/membership/membership-settings.ts";

export { type AddNodeOptions } from "./replication/membership/membership.ts";
export { ReplicatedNode, type ReplicatedNodeOptions } from "./nodes/replicated-node.ts";
export { type StoppedNode } from "./replication/membership/node-file.ts";
export { Server } from "./server/server.ts";
export { type ServerErrorCode } from "./base/server-error.ts";
export { type ServerOptions } from "./server/server-options.ts";
export { NetworkTls, type NetworkTlsOptions } from "./tls/network-tls.ts";
export { type NetworkRules } from "./limits/address-gate.ts";
export { type AddressLimits } from "./limits/limiter.ts";
export { type RuledLimits } from "./limits/ruled-limits.ts";
export { type SiteSource } from "./standby/other-site.ts";
export { type SiteControl } from "./standby/site-control.ts";
export { type VerifySchedule } from "./verify/schedule.ts";
