/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "../index.ts";
export {
  type AuditPosition,
  type AuditRecord,
  formatAuditPosition,
  parseAuditPosition,
} from "../audit/audit-format.ts";
export { parseAuditKeys } from "../audit/audit-keys.ts";
export { parseAuditRules } from "../audit/audit-rules.ts";
export { readAudit } from "../audit/read-audit.ts";
export { matchesAuditFilter } from "../audit/search-audit.ts";
export { type AuditVerdict, verifyAudit } from "../audit/verify-audit.ts";
export { type MetricName, metricHelp } from "../base/metric-table.ts";
export { networkFault } from "../base/networks.ts";
export { DEFAULT_LIMITS } from "../base/server-limits.ts";
export { parseOrigin } from "../base/web-origins.ts";
export { warmUp } from "../connection/warm-up.ts";
export { EmbeddedSessions } from "../embedded/embedded-sessions.ts";
export { DEFAULT_RULED_LIMITS } from "../limits/ruled-limits.ts";
export { parseJwtKeys } from "../login/jwt-keys.ts";
export { ReadReplica } from "../nodes/read-replica.ts";
export { type RoleNode, SiteNode } from "../nodes/site-node.ts";
export { addressOf, parseAddress, parseClusterNodes } from "../replication/cluster-options.ts";
export { rotateLogKeys } from "../replication/data-log.ts";
export { isLocationName } from "../replication/membership/location.ts";
export { findStoppedNode } from "../replication/membership/node-file.ts";
export { type ClusterRecovery, recoverCluster } from "../replication/membership/recover-cluster.ts";
export { WIDE_AREA_ELECTION_TIMEOUT_MS } from "../replication/membership/wide-area.ts";
export { type OtherSite } from "../standby/other-site.ts";
export { amongNodes } from "../tls/node-network.ts";
export { VERIFY_DEFAULTS } from "../verify/schedule.ts";
