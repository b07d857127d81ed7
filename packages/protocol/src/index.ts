export {
  type ClusterMember,
  type ClusterStatus,
  type DataCopy,
  type LossUnit,
  type NodeLocation,
  type ReadReplicaStatus,
  type SiteState,
  type Survival,
  type Founder,
  type FoundingRecord,
  type MemberRole,
  type NodeRole,
  type NodeTiming,
} from "./wire/cluster-status.ts";
export {
  type Collection,
  type AggregateOptions,
  type CollectionOptions,
  type DocumentCondition,
  type DocumentEnvelope,
  type DocumentReadOptions,
  type FindOneOptions,
  type Stored,
  type UpdateOptions,
} from "./api/collections/collection.ts";
export {
  type IndexDefinition,
  type IndexDescription,
  type IndexFields,
  type IndexOptions,
  type IndexOrder,
  type IndexState,
  type IndexSyntax,
} from "./requests/index-options.ts";
export {
  type FieldOperators,
  type Filter,
  type IndexOf,
  type Path,
  type Projected,
  type SortOf,
  type TypedCollection,
  type TypedCursor,
  type Update,
} from "./api/typed/typed-collection.ts";
export {
  type CollectionDefinition,
  type DatabaseDefinition,
  type QueueDefinition,
  type RelationDefinition,
  defineDatabase,
} from "./api/typed/definition.ts";
export type { StandardSchema } from "./data/standard-schema.ts";
export type {
  ChangeOf,
  DefinedCollection,
  DefinedQueue,
  DocumentOf,
  TypedCalls,
  TypedDatabase,
  TypedPast,
  TypedRuledDatabase,
  TypedTransaction,
} from "./api/typed/typed-database.ts";
export {
  type Declaration,
  type JsonSchema,
  type ReportedViolation,
  type SchemaReport,
  type SchemaRules,
  type ValidationOptions,
} from "./requests/schema-rules.ts";
export { type CallerLimits } from "./security/caller-limits.ts";
export {
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  type OperationError,
  type PlacedId,
} from "./requests/modify.ts";
export {
  type BulkOperation,
  type BulkOptions,
  type BulkResult,
  BulkWriteError,
  type DeleteManyOptions,
  type DeleteOneOptions,
  type DeleteResult,
  type ReplaceOneOptions,
  type ReturnOptions,
  type UpdateManyOptions,
  type UpdateOneOptions,
  type UpdateResult,
} from "./api/collections/write-options.ts";
export type { Cursor, Page } from "./api/collections/cursor.ts";
export {
  type MigrateOptions,
  type MigrateResult,
  migrate,
  migrationStatus,
  undeclare,
} from "./api/migrations/migrate.ts";
export type { CollectionPlan, MigrationPlan } from "./api/migrations/migration-plan.ts";
export type { MigrationProgress, MigrationStatus } from "./api/migrations/migration-record.ts";
export type {
  DocumentRewrite,
  Migration,
  MigrationStep,
  WalkOptions,
} from "./api/migrations/migration.ts";
export { type Backups, type AnyDatabase, type Database, ExecutorDatabase } from "./api/database.ts";
export type { DatabaseStats, TransactionFigures, HistoryStatus } from "./data/database-stats.ts";
export {
  type Batch,
  type Batches,
  type CallerContext,
  type DatabaseExecutor,
  type Executor,
  type ReadConsistency,
  type RequestContext,
  type TransactionExecutor,
} from "./executors/executor.ts";
export {
  type CursorCharge,
  type MemoryQuota,
  type ObservedQuery,
  type OwnedQuota,
  type QueryObserver,
  type RequestScope,
  type RowWitness,
  type StorageQuota,
  type WitnessedRow,
} from "./executors/request-scope.ts";
export {
  type AnswerTo,
  type Answers,
  type DataRequest,
  RequestCode,
  type RequestOf,
  type RequestType,
} from "./requests/requests.ts";
export { type AuditPage } from "./requests/audit-requests.ts";
export { type AuditMembers } from "./requests/request-row.ts";
export type { Operation } from "./requests/targets.ts";
export {
  type BackupOverview,
  type NodeEvent,
  type NodeHistory,
  type NodeSample,
  type ProgramDiagnostics,
} from "./requests/monitoring-requests.ts";
export { type BatchOperation, type PutRequest } from "./requests/key-requests.ts";
export {
  type InsertRequest,
  type RemoveRequest,
  type UpdateRequest,
} from "./requests/document-requests.ts";
export { type QueryFields } from "./requests/query-requests.ts";
export {
  type AggregateIntoRequest,
  type AggregateRequest,
  type Aggregation,
} from "./requests/aggregate.ts";
export { type SearchRequest } from "./requests/search.ts";
export {
  type CompleteOptions,
  type Completion,
  type FacetBucket,
  type FacetOptions,
  type FacetValues,
  type SearchHighlight,
  type SearchHit,
  type SearchOptions,
  type SearchQuery,
  type SearchResult,
} from "./data/search.ts";
export { type AggregateCursor } from "./api/collections/aggregate-cursor.ts";
export { type AccessRequest, type Authorize } from "./executors/authorized.ts";
export {
  Encoded,
  type FoundDocument,
  type RawEntry,
  type RawRange,
  type RawScanEntry,
} from "./data/encoded.ts";
export {
  type Explanation,
  type IndexAdvice,
  type IndexRead,
  type PipelineExplanation,
  type PlanDescription,
  type StageExplanation,
} from "./data/explanation.ts";
export { FrameReader } from "./wire/frame-reader.ts";
export { FrameWriter } from "./wire/frame-writer.ts";
export { type Identity } from "./wire/handshake.ts";
export { type HttpCaller, type HttpExchange, type HttpGateway } from "./hosting/http-gateway.ts";
export type {
  DatabaseProvider,
  HostedDatabase,
  HostedLockWait,
  LocalReplica,
  HostedReplica,
  HostedTransaction,
  LiveFigures,
  RawAccess,
  RawBatch,
  RawCondition,
  RawCursor,
  RawOperation,
  RawPutOptions,
  RawReads,
} from "./api/hosted-database.ts";
export {
  type GatewayClient,
  type GatewayCommand,
  type GatewayOperation,
  type GatewayCluster,
  type GatewayCommandKind,
  type GatewayConnections,
  type GatewayHost,
  type GatewayMember,
  type GatewayPort,
  type GatewayPortOptions,
  type GatewayRights,
  type GatewayScram,
  type GatewayUse,
} from "./hosting/gateway-host.ts";
export {
  CLUSTER_VERSION,
  type Invitation,
  type JoinRequest,
  type JoinToken,
  type NodeRecord,
} from "./wire/join-messages.ts";
export { type Freshness, type NumberedWrite, type RetryableWrite } from "./data/numbered-write.ts";
export {
  type IncrementOptions,
  type KeyEntry,
  type KeyOperation,
  type KeyRangeOptions,
  type KeyScan,
  type KeyValue,
  type PutOptions,
  type ValueEntry,
  type VersionCondition,
} from "./api/key-value.ts";
export type { KeyChange, KeyWatchOptions } from "./api/key-feed.ts";
export { PROTOCOL_VERSION } from "./base/limits.ts";
export { RawView } from "./api/raw-view.ts";
export { type LeaderHint } from "./wire/not-leader.ts";
export {
  type GatewayCollectionOptions,
  type ListedOptions,
  type ViewOptions,
  type CollectionChanges,
  type CollectionDescription,
  type CollectionSizes,
  type CreateCollectionOptions,
  type RenameOptions,
  type TimeSeriesOptions,
  type ValidatorOptions,
} from "./requests/catalog-requests.ts";
export {
  type ChangeFeed,
  type Commit,
  type DatabaseChange,
  type DocumentChange,
  type DocumentCommit,
  type WatchOptions,
} from "./api/change-feed.ts";
export { type PastDatabase } from "./api/past-database.ts";
export {
  type ChangeLogStatus,
  type ChangeRetention,
  type RawChange,
  type RawChanges,
  type WatchRequest,
} from "./requests/change-requests.ts";
export {
  type FeedMessage,
  type FollowRequest,
  type NodeClaim,
} from "./requests/follow-requests.ts";
export { type Operations } from "./api/admin/operations.ts";
export type {
  CallerDescription,
  CollectionUsage,
  ConnectionDescription,
  ConnectionList,
  LockWaitDescription,
  OperationDescription,
  OperationList,
  SlowQuery,
  SlowQueryList,
  TopList,
  Usage,
  UsageKind,
} from "./data/operation-lists.ts";
export { type PrepareOptions, type PreparedTransaction } from "./data/prepared-transaction.ts";
export {
  type AcrossOptions,
  type TransactionsOf,
  transactionAcross,
} from "./api/transactions/transaction-across.ts";
export {
  type AcrossParty,
  type AcrossResolution,
  resolveAcross,
} from "./api/transactions/resolve-across.ts";
export {
  type AcrossDecision,
  type AcrossKey,
  type AcrossOutcome,
  type Enlistment,
} from "./requests/across-requests.ts";
export { type ProtocolErrorCode } from "./base/protocol-error.ts";
export {
  type CollationOptions,
  type ProjectionSpec,
  type Sort,
  type SortDirection,
  type FindQuery,
  type Hint,
} from "./data/query-spelling.ts";
export { type Consistency, type ReadOptions } from "./data/read-options.ts";
export type { AtCommit, WritesAtCommit } from "./api/transactions/at-commit.ts";
export { type Savepoint, type Transaction } from "./api/transactions/transaction.ts";
export {
  type Isolation,
  type RetryOptions,
  type TransactionOptions,
  type BeginOptions,
  type ShareOwned,
} from "./data/transaction-options.ts";
export { UuidSource } from "./api/collections/uuid.ts";
export type { Principal } from "./base/principal.ts";
export { type ScramSalting, type ScramVerifier } from "./security/scram.ts";
export type {
  AccountAction,
  AccountChange,
  ApiKeyDescription,
  Grant,
  RoleDescription,
  UserDescription,
  Access,
} from "./security/accounts.ts";
export { type AccountLists } from "./requests/account-requests.ts";
export {
  type ApiKeyChange,
  type NewApiKey,
  type NewUser,
  type UserChange,
  type Users,
} from "./api/admin/users.ts";
export {
  type TenantChange,
  type TenantDescription,
  type TenantQuotas,
  type TenantState,
  type TenantUsage,
} from "./security/tenants.ts";
export { type TenantUse } from "./requests/request-row.ts";
export {
  type DumpItem,
  type DumpRequest,
  type MoveProgress,
  type MoveStep,
} from "./requests/move-requests.ts";
export { type TenantChanged } from "./requests/tenant-requests.ts";
export { type NewTenant, type TenantCredentials, type Tenants } from "./api/admin/tenants.ts";
export { type TakenBackup } from "./requests/cluster-requests.ts";
export { type CompactOptions, type CompactionResult } from "./requests/store-requests.ts";
export {
  type CatchUpProgress,
  type FenceRequest,
  type PromotionResult,
  type StandbyRequest,
  type StandbyStatus,
} from "./requests/standby-requests.ts";
export type {
  JobDescription,
  JobLimits,
  JobListOptions,
  JobOptions,
  JobSelection,
  JobState,
  Queue,
  QueueStats,
  QueueWriter,
  ScheduleDescription,
  ScheduleOptions,
} from "./api/queues/queue.ts";
export type { Job, JobHandler } from "./api/queues/queue-job.ts";
export type { QueueWorker, WorkOptions, WorkerCloseOptions } from "./api/queues/queue-worker.ts";
export { type ClaimAnswer, type JobResult } from "./requests/queue-requests.ts";
export type { Lease, LeaseHolder, LeaseOptions } from "./api/leases/lease.ts";
export type { LiveCursors, LiveLoop, LiveResults } from "./api/live/live-loop.ts";
export { type LiveChange, type LiveOptions, type LiveResult } from "./api/live/live-query.ts";
export {
  type LiveAllRequest,
  type LiveAnswer,
  type LiveDocument,
  type LiveEdit,
  type LivePosition,
  type LiveRequest,
  type LiveStep,
  type PolledQuery,
} from "./requests/live-requests.ts";
export type { IndexUsage } from "./requests/operation-requests.ts";
export {
  type IndexFinding,
  type RowDifference,
  type RowPlace,
  type VerifiedCopy,
  type VerifyProgress,
  type VerifyReport,
  type VerifyStatus,
} from "./data/verification.ts";
export { type VerifyOptions } from "./api/admin/run-verification.ts";
export { type RuledDatabase } from "./api/ruled-database.ts";
export {
  type Claims,
  type DocumentRules,
  type RuleLookup,
  type RuleVerdict,
  type RulesAdvice,
  type RulesExplanation,
} from "./data/document-rules.ts";
