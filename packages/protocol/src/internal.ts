/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export {
  locationAdvice,
  locationText,
  memberAdvice,
  returnNotice,
  survivalText,
} from "./api/admin/cluster-advice.ts";
export { ExecutorOperations } from "./api/admin/operations.ts";
export { runVerification } from "./api/admin/run-verification.ts";
export { ExecutorTenants, unknownTenant } from "./api/admin/tenants.ts";
export { ExecutorUsers, maskClientKey } from "./api/admin/users.ts";
export { CallerStackExecutor, rejectWithCallerStack } from "./api/caller-stack.ts";
export { encodeWatch } from "./api/change-feed.ts";
export {
  FIRST_VERSION_MS,
  VERSIONS_PER_MS,
  clusterTimeOf,
  clusterTimeOfVersion,
} from "./api/cluster-time.ts";
export { ExecutorCollection } from "./api/collections/collection.ts";
export {
  givenId,
  checkReplacement,
  isDocumentId,
  idArgument,
} from "./api/collections/document-input.ts";
export { afterParts, cutsAfter } from "./api/collections/in-parts.ts";
export {
  SEARCH_INDEX_TYPES,
  listedCollection,
  listedIndex,
} from "./api/collections/mongodb-listings.ts";
export { checkFlag } from "./api/collections/write-options.ts";
export { keyBounds } from "./api/key-bounds.ts";
export type { JoiningCursor } from "./api/live/live-group.ts";
export { executorAt, versionOfMoment } from "./api/past-database.ts";
export { existingQueue } from "./api/queues/existing-queue.ts";
export { executorAs } from "./api/ruled-database.ts";
export {
  deliverDecisions,
  preparedParts,
  resolveParts,
} from "./api/transactions/resolve-across.ts";
export {
  badArgument,
  batchTooLarge,
  checkInteger,
  checkListener,
  describeGiven,
} from "./base/arguments.ts";
export { KnownOptions } from "./base/known-options.ts";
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
export { checkCollectionName, checkDatabaseName, foreignCollection } from "./base/names.ts";
export { plainError, withoutData } from "./base/plain-errors.ts";
export { handleClosed, protocolError, unlessForbidden } from "./base/protocol-error.ts";
export { checkedClaims, decodeClaims } from "./data/document-rules.ts";
export { EncodedKey, FOUND_LIMITS, keyBytes, objectOf } from "./data/encoded.ts";
export { describeBounds, describeSearch } from "./data/explanation.ts";
export { checkGlobalId, checkPrepareOptions } from "./data/prepared-transaction.ts";
export {
  type GivenMember,
  givenMembers,
  plainLimit,
  sortPairs,
  FIND_QUERY,
} from "./data/query-spelling.ts";
export { checkReadOptions, freshnessOf, stalenessOf } from "./data/read-options.ts";
export {
  checkTransactionOptions,
  readTransactionOptions,
  transactionOptionsDocument,
} from "./data/transaction-options.ts";
export { findingsOfCopy } from "./data/verification.ts";
export { authorized } from "./executors/authorized.ts";
export { exactReads } from "./executors/exact-reads.ts";
export { OpenBatches, type RequestMethods, ownedAnswer } from "./executors/executor.ts";
export { type MemoryLimits, type ResultSink } from "./executors/request-scope.ts";
export { PassedTransaction } from "./executors/passed-transaction.ts";
export { TracedExecutor } from "./executors/traced-executor.ts";
export { notUnderRules, requireUnderRules } from "./executors/under-rules.ts";
export { type GatewayCursorContext } from "./hosting/gateway-host.ts";
export { hostedExecutor } from "./hosting/hosted-executor.ts";
export { tooLateForHttp } from "./hosting/http-gateway.ts";
export { PARTICIPANTS_MAX, acrossGlobalId, acrossPartOf } from "./requests/across-requests.ts";
export { FIND_STAGE, PROJECT_RELATED_STAGE, aggregateRequest } from "./requests/aggregate.ts";
export { type ItemWriter, NOTHING, NUMBER } from "./requests/answer-formats.ts";
export {
  CATALOG_OPTIONS,
  encodeCatalogOptions,
  decodeOptions,
  encodeCreateOptions,
} from "./requests/catalog-requests.ts";
export {
  CHANGES_WAIT_MS,
  type StreamOptions,
  type WatchQuery,
  checkedRetention,
  isWatch,
  readChanges,
} from "./requests/change-requests.ts";
export { type ConditionalOperation, integerIn } from "./requests/key-requests.ts";
export { takeFullBackup } from "./requests/cluster-requests.ts";
export { changesJobs } from "./requests/job-changes.ts";
export { INDEX_SYNTAX, vectorPartNames } from "./requests/index-options.ts";
export {
  LIVE_WAIT_MS,
  isLive,
  isOutage,
  liveInTransaction,
  polledQueries,
} from "./requests/live-requests.ts";
export {
  CHANGE_LIMITS,
  decodeModifyAnswer,
  encodeModifyAnswer,
  hasModified,
} from "./requests/modify.ts";
export { DUMP_KEYS_MAX, type DumpedCollection } from "./requests/move-requests.ts";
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
export { TAIL_WAIT_MS } from "./requests/query-requests.ts";
export {
  type AddedJob,
  JOBS_MAX,
  QUEUE_PREFIX,
  SCHEDULE_BYTES_MAX,
  type WorkerDocument,
  claimsOf,
  isJobKey,
} from "./requests/queue-requests.ts";
export { type RequestKind } from "./requests/request-kind.ts";
export { requestRanges } from "./requests/request-ranges.ts";
export {
  REQUEST_FORMATS,
  REQUEST_KINDS,
  type RequestFormat,
  isPoll,
  requestFormat,
  requestKind,
} from "./requests/requests.ts";
export { type NextSchema, REPORTED_VIOLATIONS_MAX, decodeRules } from "./requests/schema-rules.ts";
export { searchRequest } from "./requests/search.ts";
export { compactStore } from "./requests/store-requests.ts";
export type { Target } from "./requests/targets.ts";
export {
  HELD_ROLES_MAX,
  checkAccountChange,
  normalAccountName,
  splitHeldRole,
} from "./security/account-change.ts";
export { makeApiKey, parseApiKey } from "./security/api-key.ts";
export {
  CALLER_LIMIT_NAMES,
  QUERY_MEMORY_BYTES_MIN,
  checkCallerLimits,
  retryAfterMsOf,
} from "./security/caller-limits.ts";
export {
  SCRAM_ITERATIONS,
  SCRAM_ITERATIONS_MIN,
  SCRAM_SALT_BYTES,
  SCRAM_SHORT_SALT_BYTES,
  ScramClient,
  ScramServer,
  saltPassword,
  scramKeys,
  scramNonce,
  scramVerifier,
} from "./security/scram.ts";
export { checkTenantChange } from "./security/tenants.ts";
export {
  clusterStatusDocument,
  parseClusterStatus,
  readClusterStatus,
} from "./wire/cluster-status.ts";
export { readError, toKvsError, writeError, writeGoodbye } from "./wire/error-message.ts";
export {
  type Credentials,
  type Hello,
  type Login,
  type Setup,
  type Welcome,
  chooseVersion,
  helloDocument,
  readHello,
  checkServerRelease,
  readWelcome,
  welcomeDocument,
} from "./wire/handshake.ts";
export {
  checkNodeName,
  invitationDocument,
  joinRequestDocument,
  readInvitation,
  readJoinRequest,
} from "./wire/join-messages.ts";
export { leaderAddressOf, notLeader } from "./wire/not-leader.ts";
export {
  TRACE_NOTES_MAX,
  type TraceNotes,
  readTraceNote,
  withTraceNote,
} from "./wire/trace-note.ts";
export { NO_REQUEST, OperationCode, ResponseStatus } from "./wire/wire-code.ts";
