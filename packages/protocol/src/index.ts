export {
  type ClusterMember,
  type ClusterStatus,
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
  clusterStatusDocument,
  parseClusterStatus,
  readClusterStatus,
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
  INDEX_SYNTAX,
  type IndexDefinition,
  type IndexDescription,
  type IndexFields,
  type IndexOptions,
  type IndexOrder,
  type IndexState,
  type IndexSyntax,
  vectorPartNames,
} from "./requests/index-options.ts";
export {
  type FieldOperators,
  type Filter,
  type Path,
  type Projected,
  type SortOf,
  type TypedCollection,
  type Update,
} from "./api/typed/typed-collection.ts";
export { type DatabaseDefinition, defineDatabase } from "./api/typed/definition.ts";
export type {
  ChangeOf,
  DefinedCollection,
  DefinedQueue,
  DocumentOf,
  TypedDatabase,
  TypedPast,
  TypedRuledDatabase,
  TypedTransaction,
} from "./api/typed/typed-database.ts";
export {
  type Declaration,
  type JsonSchema,
  REPORTED_VIOLATIONS_MAX,
  type ReportedViolation,
  type SchemaReport,
  type SchemaRules,
  type ValidationOptions,
  decodeRules,
} from "./requests/schema-rules.ts";
export {
  CALLER_LIMIT_NAMES,
  type CallerLimits,
  QUERY_MEMORY_BYTES_MIN,
  checkCallerLimits,
  retryAfterMsOf,
} from "./security/caller-limits.ts";
export { ExecutorCollection } from "./api/collections/collection.ts";
export {
  CHANGE_LIMITS,
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  type OperationError,
  type PlacedId,
  decodeModifyAnswer,
  encodeModifyAnswer,
  hasModified,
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
  checkFlag,
} from "./api/collections/write-options.ts";
export { CallerStackExecutor, rejectWithCallerStack } from "./api/caller-stack.ts";
export type { Cursor, Page } from "./api/collections/cursor.ts";
export {
  type MigrateOptions,
  type MigrateResult,
  migrate,
  migrationStatus,
  undeclare,
} from "./api/migrations/migrate.ts";
export type { MigrationProgress, MigrationStatus } from "./api/migrations/migration-record.ts";
export type { Migration, MigrationStep, WalkOptions } from "./api/migrations/migration.ts";
export { type Backups, type AnyDatabase, type Database, ExecutorDatabase } from "./api/database.ts";
export type { DatabaseStats, TransactionFigures, HistoryStatus } from "./data/database-stats.ts";
export { type ItemWriter, NOTHING, NUMBER } from "./requests/answer-formats.ts";
export {
  type Batch,
  type Batches,
  type CursorCharge,
  type DatabaseExecutor,
  type Executor,
  OpenBatches,
  type ReadConsistency,
  type ObservedQuery,
  type MemoryLimits,
  type MemoryQuota,
  type OwnedQuota,
  type StorageQuota,
  type QueryObserver,
  type RequestContext,
  type RequestMethods,
  type RowWitness,
  type TransactionExecutor,
  type WitnessedRow,
  ownedAnswer,
} from "./executors/executor.ts";
export { type RequestKind } from "./requests/request-kind.ts";
export {
  type AnswerTo,
  type Answers,
  type DataRequest,
  REQUEST_FORMATS,
  REQUEST_KINDS,
  RequestCode,
  type RequestFormat,
  type RequestOf,
  type RequestType,
  isPoll,
  requestFormat,
  requestKind,
} from "./requests/requests.ts";
export { type AuditPage } from "./requests/audit-requests.ts";
export { type AuditMembers } from "./requests/request-row.ts";
export {
  locationAdvice,
  locationText,
  memberAdvice,
  returnNotice,
  survivalText,
} from "./api/admin/cluster-advice.ts";
export type { Operation, Target } from "./requests/targets.ts";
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
export { NO_REQUEST, OperationCode, ResponseStatus, ScanFlag } from "./wire/wire-code.ts";
export {
  type AggregateIntoRequest,
  type AggregateRequest,
  type Aggregation,
  aggregateRequest,
} from "./requests/aggregate.ts";
export { type SearchRequest, searchRequest } from "./requests/search.ts";
export {
  type CompleteOptions,
  type Completion,
  type FacetBucket,
  type FacetOptions,
  type SearchHighlight,
  type SearchHit,
  type SearchOptions,
  type SearchQuery,
  type SearchResult,
} from "./data/search.ts";
export { type AggregateCursor } from "./api/collections/aggregate-cursor.ts";
export { type AccessRequest, type Authorize, authorized } from "./executors/authorized.ts";
export {
  Encoded,
  EncodedKey,
  FOUND_LIMITS,
  type FoundDocument,
  keyBytes,
  objectOf,
  type RawEntry,
  type RawRange,
  type RawScanEntry,
} from "./data/encoded.ts";
export {
  badArgument,
  batchTooLarge,
  checkInteger,
  checkListener,
  describeGiven,
  refuseCallback,
} from "./base/arguments.ts";
export {
  checkCountFilter,
  givenId,
  checkReplacement,
  isDocumentId,
  isQueryForFilter,
  listOf,
} from "./api/collections/document-input.ts";
export { readError, toKvsError, writeError, writeGoodbye } from "./wire/error-message.ts";
export {
  type Explanation,
  type IndexAdvice,
  type IndexRead,
  type PipelineExplanation,
  type PlanDescription,
  type StageExplanation,
  describeBounds,
  describeSearch,
} from "./data/explanation.ts";
export { FrameReader } from "./wire/frame-reader.ts";
export { checkFrame } from "./wire/frame-scan.ts";
export { FrameWriter } from "./wire/frame-writer.ts";
export {
  type Credentials,
  type Hello,
  type Identity,
  type Login,
  type Setup,
  type Welcome,
  chooseVersion,
  helloDocument,
  readHello,
  readWelcome,
  welcomeDocument,
} from "./wire/handshake.ts";
export { afterParts, cutsAfter, modifyInParts } from "./api/collections/in-parts.ts";
export {
  type HttpCaller,
  type HttpExchange,
  type HttpGateway,
  tooLateForHttp,
} from "./hosting/http-gateway.ts";
export { hostedExecutor } from "./hosting/hosted-executor.ts";
export { PassedTransaction } from "./executors/passed-transaction.ts";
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
  type GatewayCursorContext,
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
  checkNodeName,
  invitationDocument,
  joinRequestDocument,
  readInvitation,
  readJoinRequest,
} from "./wire/join-messages.ts";
export { type Freshness, type NumberedWrite, type RetryableWrite } from "./data/numbered-write.ts";
export { type KeyBounds, keyBounds } from "./api/key-bounds.ts";
export {
  ExecutorKeyValue,
  type KeyEntry,
  type KeyOperation,
  type KeyRangeOptions,
  type KeyScan,
  type KeyValue,
  keyScanOf,
  type PutOptions,
  type ValueEntry,
  type VersionCondition,
} from "./api/key-value.ts";
export { KnownOptions, type OptionNames } from "./base/known-options.ts";
export {
  COLLECTION_OPTIONS,
  DELETE_OPTIONS,
  PUT_OPTIONS,
  SCAN_OPTIONS,
  UPDATE_OPTIONS,
  checkOperation,
} from "./api/call-options.ts";
export {
  BATCH_OPERATIONS_MAX,
  CURSORS_MAX,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  CURSOR_BATCH_MAX,
  CURSOR_IDLE_MS,
  DEFAULT_DATABASE,
  DEFAULT_PORT,
  FRAME_BYTES_MAX,
  FRAME_MESSAGES_MAX,
  FRAME_TARGET_BYTES,
  HANDSHAKE_TIMEOUT_MS,
  HEARTBEAT_MS,
  HEARTBEAT_TIMEOUT_MS,
  HELLO_BYTES_MAX,
  IDLE_TIMEOUT_MS,
  PROTOCOL_VERSION,
  REQUEST_TIMEOUT_MS,
  REQUEST_TIMEOUT_MS_MAX,
  TRANSACTIONS_MAX,
  AHEAD_NUMBERS_FROM,
  TRANSACTION_TIMEOUT_MS,
  QUERY_BYTES_MAX,
  QUERY_VALUES_MAX,
  TRANSACTION_TIMEOUT_MS_MAX,
  TTL_MS_MAX,
  WIRE_PATH,
} from "./base/limits.ts";
export { RawView } from "./api/raw-view.ts";
export { type LeaderHint, leaderAddressOf, notLeader } from "./wire/not-leader.ts";
export {
  CATALOG_OPTIONS,
  type GatewayCollectionOptions,
  type ListedOptions,
  type ViewOptions,
  encodeCatalogOptions,
  type CollectionChanges,
  type CollectionDescription,
  type CollectionSizes,
  type CreateCollectionOptions,
  type RenameOptions,
  type TimeSeriesOptions,
  type ValidatorOptions,
  decodeOptions,
  encodeChanges,
  encodeCreateOptions,
} from "./requests/catalog-requests.ts";
export {
  type ChangeFeed,
  type Commit,
  type DatabaseChange,
  type DocumentChange,
  type DocumentCommit,
  type WatchOptions,
  encodeWatch,
} from "./api/change-feed.ts";
export { type PastDatabase, executorAt, versionOfMoment } from "./api/past-database.ts";
export {
  type ListedCollection,
  SEARCH_INDEX_TYPES,
  listedCollection,
  listedIndex,
} from "./api/collections/mongodb-listings.ts";
export {
  FIRST_VERSION_MS,
  VERSIONS_PER_MS,
  clusterTimeOf,
  clusterTimeOfVersion,
} from "./api/cluster-time.ts";
export {
  CHANGES_WAIT_MS,
  type ChangeLogStatus,
  type ChangeRetention,
  type RawChange,
  type RawChanges,
  type StreamOptions,
  type WatchQuery,
  type WatchRequest,
  checkedRetention,
  readChanges,
} from "./requests/change-requests.ts";
export {
  type FeedMessage,
  type FollowRequest,
  type NodeClaim,
} from "./requests/follow-requests.ts";
export { ExecutorOperations, type Operations } from "./api/admin/operations.ts";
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
export { checkCollectionName, checkDatabaseName, foreignCollection } from "./base/names.ts";
export {
  type PrepareOptions,
  type PreparedTransaction,
  checkGlobalId,
  checkPrepareOptions,
} from "./data/prepared-transaction.ts";
export {
  type AcrossOptions,
  type TransactionsOf,
  transactionAcross,
} from "./api/transactions/transaction-across.ts";
export {
  type AcrossParty,
  type AcrossResolution,
  deliverDecisions,
  preparedParts,
  resolveAcross,
  resolveParts,
} from "./api/transactions/resolve-across.ts";
export {
  type AcrossDecision,
  type AcrossKey,
  type AcrossOutcome,
  type Enlistment,
  PARTICIPANTS_MAX,
  acrossGlobalId,
  acrossPartOf,
} from "./requests/across-requests.ts";
export {
  type ProtocolErrorCode,
  handleClosed,
  protocolError,
  unlessForbidden,
} from "./base/protocol-error.ts";
export {
  QUERY_LIMITS,
  decodeQuery,
  decodeQueryInTurns,
  decodeQuerySoon,
  givenScalar,
  noDocumentValue,
  noFilter,
  queryDocument,
  readQueryDocument,
} from "./requests/query-document.ts";
export {
  type CollationOptions,
  type GivenMember,
  type ProjectionSpec,
  type Sort,
  type SortDirection,
  givenMembers,
  plainLimit,
  sortPairs,
  type FindQuery,
  type Hint,
  FIND_QUERY,
} from "./data/query-spelling.ts";
export {
  type Consistency,
  type ReadOptions,
  checkReadOptions,
  freshnessOf,
  stalenessOf,
} from "./data/read-options.ts";
export { type TransactionRunner, runTransaction } from "./api/transactions/run-transaction.ts";
export type { AtCommit, WritesAtCommit } from "./api/transactions/at-commit.ts";
export {
  type Savepoint,
  type Transaction,
  checkSavepoint,
} from "./api/transactions/transaction.ts";
export {
  checkTransactionOptions,
  readTransactionOptions,
  transactionOptionsDocument,
  type Isolation,
  type RetryOptions,
  type TransactionOptions,
  type BeginOptions,
  type ShareOwned,
} from "./data/transaction-options.ts";
export { UuidSource } from "./api/collections/uuid.ts";
export type { Principal } from "./base/principal.ts";
export {
  SCRAM_ITERATIONS,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_SALT_BYTES,
  ScramClient,
  type ScramSalting,
  ScramServer,
  type ScramVerifier,
  saltPassword,
  scramKeys,
  scramNonce,
  scramVerifier,
} from "./security/scram.ts";
export type {
  AccountAction,
  AccountChange,
  ApiKeyDescription,
  Grant,
  RoleDescription,
  UserDescription,
  Access,
} from "./security/accounts.ts";
export { type ApiKeyParts, makeApiKey, parseApiKey } from "./security/api-key.ts";
export {
  HELD_ROLES_MAX,
  checkAccountChange,
  normalAccountName,
  splitHeldRole,
} from "./security/account-change.ts";
export { type AccountLists } from "./requests/account-requests.ts";
export {
  type ApiKeyChange,
  ExecutorUsers,
  type NewApiKey,
  type NewUser,
  type UserChange,
  type Users,
  maskClientKey,
} from "./api/admin/users.ts";
export {
  type TenantChange,
  type TenantDescription,
  type TenantQuotas,
  type TenantState,
  type TenantUsage,
  checkTenantChange,
} from "./security/tenants.ts";
export { type TenantUse } from "./requests/request-row.ts";
export {
  DUMP_KEYS_MAX,
  type DumpItem,
  type DumpRequest,
  type DumpedCollection,
  type MoveProgress,
  type MoveStep,
} from "./requests/move-requests.ts";
export { type TenantChanged } from "./requests/tenant-requests.ts";
export {
  ExecutorTenants,
  type NewTenant,
  type TenantCredentials,
  type Tenants,
  unknownTenant,
} from "./api/admin/tenants.ts";
export { requestRanges } from "./requests/request-ranges.ts";
export { type TakenBackup, takeFullBackup } from "./requests/cluster-requests.ts";
export {
  type CompactOptions,
  type CompactionResult,
  compactStore,
} from "./requests/store-requests.ts";
export {
  type CatchUpProgress,
  type FenceRequest,
  type PromotionResult,
  type StandbyRequest,
  type StandbyStatus,
} from "./requests/standby-requests.ts";
export { TracedExecutor } from "./executors/traced-executor.ts";
export {
  TRACE_NOTES_MAX,
  type TraceNotes,
  readTraceNote,
  withTraceNote,
} from "./wire/trace-note.ts";
export { exactReads } from "./executors/exact-reads.ts";
export type {
  JobDescription,
  JobListOptions,
  JobOptions,
  JobSelection,
  JobState,
  Queue,
  QueueStats,
  QueueWriter,
} from "./api/queues/queue.ts";
export { existingQueue } from "./api/queues/existing-queue.ts";
export type { Job, JobHandler } from "./api/queues/queue-job.ts";
export type { QueueWorker, WorkOptions, WorkerCloseOptions } from "./api/queues/queue-worker.ts";
export {
  type ClaimAnswer,
  JOBS_MAX,
  type JobResult,
  QUEUE_PREFIX,
  type WorkerDocument,
  claimsOf,
} from "./requests/queue-requests.ts";
export type { Lease, LeaseOptions } from "./api/leases/lease.ts";
export type { JoiningCursor } from "./api/live/live-group.ts";
export type { LiveCursors, LiveLoop, LiveResults } from "./api/live/live-loop.ts";
export { type LiveChange, type LiveOptions, type LiveResult } from "./api/live/live-query.ts";
export {
  LIVE_WAIT_MS,
  type LiveAllRequest,
  type LiveAnswer,
  type LiveDocument,
  type LiveEdit,
  type LivePosition,
  type LiveRequest,
  type LiveStep,
  type PolledQuery,
  isLive,
  liveInTransaction,
  polledQueries,
} from "./requests/live-requests.ts";
export { TAIL_WAIT_MS } from "./requests/query-requests.ts";
export type { IndexUsage } from "./requests/operation-requests.ts";
export {
  type IndexFinding,
  type RowDifference,
  type RowPlace,
  type VerifiedCopy,
  type VerifyProgress,
  type VerifyReport,
  type VerifyStatus,
  findingsOfCopy,
} from "./data/verification.ts";
export { type VerifyOptions, runVerification } from "./api/admin/run-verification.ts";
export { type RuledDatabase, executorAs } from "./api/ruled-database.ts";
export { plainError } from "./base/plain-errors.ts";
export {
  type Claims,
  type DocumentRules,
  type RuleLookup,
  type RuleVerdict,
  type RulesAdvice,
  type RulesExplanation,
  checkedClaims,
  decodeClaims,
} from "./data/document-rules.ts";
export { notUnderRules, requireUnderRules } from "./executors/under-rules.ts";
