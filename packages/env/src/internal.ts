/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { BufferPool } from "./buffer-pool.ts";
export {
  argumentError,
  badArgument,
  isBytes,
  requireArray,
  requireBytes,
  requireFunction,
  requireInteger,
  requireObject,
  requireOneOf,
  requirePath,
} from "./arguments.ts";
export { AssertionFailure, assert, unreachable } from "./assert.ts";
export { Backoff, backoffDelayMs } from "./backoff.ts";
export {
  type CallChecks,
  type Check,
  type Checks,
  aBoolean,
  aPositiveNumber,
  aString,
  aSynchronousFunction,
  anIterable,
  definedOptions,
  integerFrom,
  numberFrom,
  objectWith,
  oneOf,
  optional,
  optionsOf,
  satisfying,
  secretObjectWith,
  withChecks,
} from "./call-checks.ts";
export { eitherSignal, orCanceled, throwIfCanceled } from "./cancel-signal.ts";
export { KEY_BYTES, NONCE_BYTES, TAG_BYTES } from "./ciphers.ts";
export { scheduleUpkeep, within, yieldTurn } from "./clock.ts";
export { closestName } from "./closest-name.ts";
export { CompressedConnection } from "./compressed-connection.ts";
export { ContentionQueue, type Ticket } from "./contention-queue.ts";
export { CopyOnWriteDisk } from "./copy-on-write-disk.ts";
export { describeValue, quote } from "./describe-value.ts";
export { DISK_ADVICE, RETRYABLE_DISK_CODES } from "./disk-advice.ts";
export { parentOf, syncParents, readFullyAt, readFullyAtSync, writeFullyAt } from "./disk.ts";
export { durationMsOf } from "./duration.ts";
export { endable } from "./endable.ts";
export { fairLevel, type CacheGroup } from "./fair-cache.ts";
export { FlushingDisk } from "./flushing-disk.ts";
export { COMPRESSED_BYTES_MIN } from "./frame-pieces.ts";
export { FreshMap } from "./fresh-map.ts";
export { FreshSet } from "./fresh-set.ts";
export { hashesOf } from "./hashes.ts";
export { ignoreFailure } from "./ignore-failure.ts";
export { INDEX_CACHES_BYTES } from "./index-caches.ts";
export { isLoopback } from "./is-loopback.ts";
export { withoutCode } from "./kvs-error.ts";
export { sharedLastId } from "./last-id.ts";
export {
  FRAME_MAX_BYTES,
  LONG_FRAME_BYTES,
  HTTP_BODY_MAX_BYTES,
  SEND_BUFFER_BYTES,
  SEND_BUFFER_MAX_BYTES,
} from "./network.ts";
export { NonceSequence } from "./nonce-sequence.ts";
export { SpanRecorder, applicationTracer } from "./opentelemetry.ts";
export { poolSize } from "./pools.ts";
export { QueuePace, crowdError } from "./queue-pace.ts";
export { WordRandom, pick, randomId, shuffle } from "./random.ts";
export { RELEASE, describeOlderNodes } from "./release.ts";
export { Semaphore, type Slot } from "./semaphore.ts";
export { parseShortcuts, shortcutNames, shortcutsOf } from "./shortcuts.ts";
export { formatSize, sizeBytesOf } from "./size.ts";
export { readFile, replaceFile } from "./small-files.ts";
export { SortedQueue } from "./sorted-queue.ts";
export { NOT_SAMPLED, endWith } from "./span.ts";
export { DONE, type Steps, andThen, awaited, finish, inTurns } from "./steps.ts";
export {
  SUBJECT_SHARE,
  SubjectTurns,
  belongsToOwner,
  groupOfOwner,
  subjectOwner,
} from "./subjects.ts";
export { noTestHooks } from "./test-hooks.ts";
export { noTrace } from "./trace.ts";
export { TURN_BUDGET_MS } from "./turn-budget.ts";
export { untilTrue } from "./until-true.ts";
