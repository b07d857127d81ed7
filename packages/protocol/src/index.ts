export {
  type ClusterMember,
  type ClusterStatus,
  type Founder,
  type FoundingRecord,
  type MemberRole,
  type NodeRole,
  clusterStatusDocument,
  parseClusterStatus,
  readClusterStatus,
} from "./cluster-status.ts";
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
} from "./collection.ts";
export {
  type IndexDefinition,
  type IndexDescription,
  type IndexFields,
  type IndexOptions,
  type IndexOrder,
  type IndexState,
} from "./index-options.ts";
export {
  type FieldOperators,
  type Filter,
  type Path,
  type Projected,
  type SortOf,
  type TypedCollection,
  type Update,
} from "./typed-collection.ts";
export {
  type JsonSchema,
  REPORTED_VIOLATIONS_MAX,
  type ReportedViolation,
  type SchemaReport,
  type SchemaRules,
  type ValidationOptions,
  decodeRules,
} from "./schema-rules.ts";
export {
  CALLER_LIMIT_NAMES,
  type CallerLimits,
  QUERY_MEMORY_BYTES_MIN,
  checkCallerLimits,
  retryAfterMsOf,
} from "./caller-limits.ts";
export { ExecutorCollection } from "./executor-collection.ts";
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
} from "./modify.ts";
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
} from "./write-options.ts";
export { CallerStackExecutor, rejectWithCallerStack } from "./caller-stack.ts";
export { type Cursor, type FindQuery, type Hint } from "./cursor.ts";
export {
  type Backups,
  type Database,
  type DatabaseStats,
  ExecutorDatabase,
  type TransactionFigures,
} from "./database.ts";
export { type ItemWriter, NOTHING, NUMBER } from "./answer-formats.ts";
export {
  type Batch,
  type Batches,
  type BeginOptions,
  type DatabaseExecutor,
  type Executor,
  OpenBatches,
  type ReadConsistency,
  type RequestContext,
  type RequestMethods,
  type TransactionExecutor,
} from "./executor.ts";
export { RequestCode, type RequestKind } from "./request-kind.ts";
export {
  type Access,
  type AnswerTo,
  type Answers,
  type BatchOperation,
  type DataRequest,
  type InsertRequest,
  type PutRequest,
  type QueryFields,
  REQUEST_FORMATS,
  REQUEST_KINDS,
  type RemoveRequest,
  type RequestFormat,
  type RequestOf,
  type RequestType,
  type UpdateRequest,
  requestFormat,
  requestKind,
} from "./requests.ts";
export { NO_REQUEST, OperationCode, ResponseStatus, ScanFlag } from "./wire-code.ts";
export {
  type AggregateIntoRequest,
  type AggregateRequest,
  type Aggregation,
  aggregateRequest,
  pipelineTargets,
} from "./aggregate.ts";
export { type AggregateCursor } from "./aggregate-cursor.ts";
export { type AccessRequest, type Authorize, authorized } from "./authorized.ts";
export { Encoded, type FoundDocument, keyBytes, objectOf } from "./encoded.ts";
export {
  badArgument,
  batchTooLarge,
  checkInteger,
  checkListener,
  checkSavepoint,
  describeGiven,
  refuseCallback,
} from "./arguments.ts";
export {
  checkCountFilter,
  givenId,
  checkReplacement,
  isDocumentId,
  isQueryForFilter,
  listOf,
} from "./document-input.ts";
export { readError, toKvsError, writeError, writeGoodbye } from "./error-message.ts";
export type {
  Explanation,
  IndexRead,
  PipelineExplanation,
  PlanDescription,
  StageExplanation,
} from "./explanation.ts";
export { FrameReader } from "./frame-reader.ts";
export { checkFrame } from "./frame-scan.ts";
export { FrameWriter } from "./frame-writer.ts";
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
} from "./handshake.ts";
export { afterParts, cutsAfter, modifyInParts } from "./in-parts.ts";
export { hostedExecutor } from "./hosted-executor.ts";
export { PassedTransaction } from "./passed-transaction.ts";
export {
  type DatabaseProvider,
  type HostedDatabase,
  type LocalReplica,
  type HostedReplica,
  type HostedTransaction,
  type RawAccess,
  type RawBatch,
  type RawCondition,
  type RawCursor,
  type RawEntry,
  type RawOperation,
  type RawPutOptions,
  type RawRange,
  type RawReads,
  type RawScanEntry,
} from "./hosted-database.ts";
export {
  type GatewayClient,
  type GatewayCluster,
  type GatewayCommandKind,
  type GatewayConnections,
  type GatewayDoor,
  type GatewayMember,
  type GatewayPort,
  type GatewayPortOptions,
  type GatewayScram,
  type GatewayUse,
} from "./gateway-door.ts";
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
} from "./join-messages.ts";
export { type Freshness, type NumberedWrite, type RetryableWrite } from "./numbered-write.ts";
export { type KeyBounds, keyBounds } from "./key-bounds.ts";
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
} from "./key-value.ts";
export {
  COLLECTION_OPTIONS,
  DELETE_OPTIONS,
  FIND_QUERY,
  KnownOptions,
  type OptionNames,
  PUT_OPTIONS,
  SCAN_OPTIONS,
  UPDATE_OPTIONS,
  checkOperation,
} from "./known-options.ts";
export {
  BATCH_BYTES_MAX,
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
  TRANSACTION_TIMEOUT_MS,
  QUERY_BYTES_MAX,
  QUERY_VALUES_MAX,
  TRANSACTION_TIMEOUT_MS_MAX,
  TTL_MS_MAX,
  WIRE_PATH,
} from "./limits.ts";
export { RawView } from "./deprecated.ts";
export { type LeaderHint, leaderAddressOf, notLeader } from "./not-leader.ts";
export {
  CATALOG_OPTIONS,
  type GatewayCollectionOptions,
  type ViewOptions,
  encodeCatalogOptions,
  type CollectionChanges,
  type CollectionDescription,
  type CollectionSizes,
  type CreateCollectionOptions,
  type RenameOptions,
  type ValidatorOptions,
  decodeOptions,
  encodeChanges,
  encodeCreateOptions,
} from "./catalog-requests.ts";
export {
  type ChangeFeed,
  type Commit,
  type DatabaseChange,
  type DocumentChange,
  type DocumentCommit,
  type WatchOptions,
  encodeWatch,
} from "./change-feed.ts";
export { VERSIONS_PER_MS, clusterTimeOf } from "./cluster-time.ts";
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
} from "./change-requests.ts";
export { checkCollectionName, checkDatabaseName } from "./names.ts";
export {
  type PrepareOptions,
  type PreparedTransaction,
  checkGlobalId,
  checkPrepareOptions,
} from "./prepared-transaction.ts";
export { type ProtocolErrorCode, protocolError } from "./protocol-error.ts";
export {
  QUERY_LIMITS,
  decodeQuery,
  decodeQueryInTurns,
  givenScalar,
  noDocumentValue,
  noFilter,
  queryDocument,
  readQueryDocument,
} from "./query-document.ts";
export {
  type CollationOptions,
  type GivenMember,
  type ProjectionSpec,
  type Sort,
  type SortDirection,
  givenMembers,
  plainLimit,
  sortPairs,
} from "./query-spelling.ts";
export {
  type Consistency,
  type ReadOptions,
  checkReadOptions,
  freshnessOf,
  stalenessOf,
} from "./read-options.ts";
export { type TransactionRunner, runTransaction } from "./run-transaction.ts";
export {
  type Isolation,
  type RetryOptions,
  type Savepoint,
  type Transaction,
  type TransactionOptions,
} from "./transaction.ts";
export {
  checkTransactionOptions,
  readTransactionOptions,
  transactionOptionsDocument,
} from "./transaction-options.ts";
export { UuidSource } from "./uuid.ts";
export type { Principal } from "./principal.ts";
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
} from "./scram.ts";
export {
  type AccountAction,
  type AccountChange,
  type ApiKeyDescription,
  type Grant,
  type RoleDescription,
  type UserDescription,
} from "./accounts.ts";
export { type ApiKeyParts, makeApiKey, parseApiKey } from "./api-key.ts";
export {
  HELD_ROLES_MAX,
  checkAccountChange,
  normalAccountName,
  splitHeldRole,
} from "./account-change.ts";
export { type AccountLists } from "./account-requests.ts";
export {
  type ApiKeyChange,
  ExecutorUsers,
  type NewApiKey,
  type NewUser,
  type UserChange,
  type Users,
  maskClientKey,
} from "./users.ts";
export { requestRanges } from "./request-ranges.ts";
export { type CompactionResult, compactStore } from "./store-requests.ts";
