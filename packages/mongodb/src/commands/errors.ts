/**
 * Errors in MongoDB's form. Drivers decide by the number whether to repeat a command, and on which node, and
 * applications read the number and a few words of the message.
 *
 * 1. A number that promises "nothing happened", such as `NotWritablePrimary`, is given only for the outcome `none`.
 * 2. The message of any other outcome says that the command may have taken effect.
 */
import { type AnyDocument, decodeBase64, decodeExact, entriesOf } from "@kvs/codec/internal";
import {
  type ErrorDetails,
  KvsError,
  type Outcome,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import { Encoded, QUERY_LIMITS } from "@kvs/protocol/internal";
import type { Reply } from "../command.ts";
import { BSON_UNDEFINED } from "../wire/bson-writer.ts";

/**
 * - `MONGODB_REFUSED`: KVS rejected a MongoDB command, and the message says why. `details.mongoCode` is the error code that
 *   the driver receives.
 */
type GatewayErrorCode = "MONGODB_REFUSED";

/** An error that a driver gets with this name and message. Nothing has happened. @param more Further members of the answer. */
export function mongoError(codeName: CodeName, message: string, more: Reply = {}): KvsError {
  return new MongoError(CODES[codeName], message, more);
}

/** As `mongoError`, for any number. */
export function numberedError(mongoCode: number, message: string): KvsError {
  return new MongoError(mongoCode, message, {});
}

/** The error of an option or a command that changes results in MongoDB, and that KVS lacks. */
export function unsupported(what: string, advice?: string): KvsError {
  const message = `KVS does not support ${what}${advice === undefined ? "" : `; ${advice}`}`;
  return mongoError("CommandNotSupported", message);
}

/** The advice to a tool that reads or replays MongoDB's oplog. */
export const NO_OPLOG: string =
  "there is no oplog. For a consistent backup of a running server, use kvsctl backup (docs/operating/backup.md). " +
  "To follow changes, use a change stream";

class MongoError extends KvsError<GatewayErrorCode> {
  readonly more: Reply;

  constructor(mongoCode: number, message: string, more: Reply, outcome: Outcome = "none") {
    super("MONGODB_REFUSED", message, { outcome, details: { mongoCode } });
    this.more = more;
  }
}

/** The answer to a command that failed. */
export function errorReply(error: KvsError): Reply {
  const { code, ...members } = errorMembers(error);
  const codeName = NAMES.get(code) ?? `Location${code}`;
  return { ok: 0, code, codeName, ...members, ...(error instanceof MongoError && error.more) };
}

/** A `KvsError`, or the failure of one operation of a list, which had no effect. */
export interface Failure {
  readonly code: string;
  readonly message: string;
  readonly details: ErrorDetails;
  readonly outcome?: Outcome;
  readonly retryable?: boolean;
}

/** What an answer and an entry of `writeErrors` have in common. @param namespace `database.collection`, if it is known. */
export function errorMembers(failure: Failure, namespace = ""): Reply & { readonly code: number } {
  const code = numberOf(failure);
  const { outcome = "none" } = failure;
  const text = withoutCode(failure);
  const errmsg = text + EFFECTS[outcome];
  if (failure instanceof MongoError) return { code, errmsg };
  if (code === CODES.DuplicateKey) {
    const { message: told, ...key } = duplicate(failure.details, namespace, text);
    return { code, errmsg: told + EFFECTS[outcome], ...key };
  }
  if (code === CODES.DocumentValidationFailure)
    return {
      code,
      errmsg: `Document failed validation: ${errmsg}`,
      errInfo: documentIn(failure.details["errInfo"]),
    };
  if (code === CODES.Location40324)
    return { code, errmsg: `Unrecognized pipeline stage name: ${errmsg}` };
  // These labels make a driver wait, and send any command again.
  return OVERLOAD.has(code) ? { code, errmsg, errorLabels: OVERLOAD_LABELS } : { code, errmsg };
}

/** Gives the error of a duplicate key the name of its collection, which applications look for. Others stay as they are. */
export function inNamespace(error: unknown, namespace: string): unknown {
  if (!isKvsError(error, "DUPLICATE_ID", "DUPLICATE_KEY")) return error;
  const text = withoutCode(error);
  const { message, ...key } = duplicate(error.details, namespace, text);
  return new MongoError(CODES.DuplicateKey, message, key, error.outcome);
}

const EFFECTS: Readonly<Record<Outcome, string>> = {
  none: "",
  applied: " (the command has taken effect, fully or partially)",
  unknown: " (the command may have taken effect; check the data before you retry)",
};

function duplicate(
  details: ErrorDetails,
  namespace: string,
  text: string,
): Reply & { readonly message: string } {
  const { index = "_id_", locale, key, keyPattern, keyValue } = details;
  const collation = locale === undefined ? "" : ` collation: { locale: "${locale}" }`;
  const shown = typeof key === "string" ? `{ ${key.slice(1, -1)} }` : text;
  return {
    message: `E11000 duplicate key error collection: ${namespace} index: ${index}${collation} dup key: ${shown}`,
    keyPattern: keyIn(keyPattern),
    keyValue: keyIn(keyValue),
  };
}

function documentIn(detail: ErrorDetails[string] | undefined): Encoded | undefined {
  const bytes = typeof detail === "string" ? decodeBase64(detail) : undefined;
  return bytes && new Encoded(bytes);
}

/** MongoDB's key of an empty array is `undefined`. */
function keyIn(detail: ErrorDetails[string] | undefined): Map<string, unknown> | undefined {
  const bytes = documentIn(detail)?.bytes;
  if (bytes === undefined) return undefined;
  const key = new Map<string, unknown>(entriesOf(decodeExact(bytes, QUERY_LIMITS) as AnyDocument));
  for (const [path, value] of key) {
    if (Array.isArray(value) && value.length === 0) key.set(path, BSON_UNDEFINED);
  }
  return key;
}

function numberOf({ code, details, outcome = "none", retryable = false }: Failure): number {
  const { mongoCode } = details;
  if (typeof mongoCode === "number" && outcome !== "unknown")
    return outcome === "applied" && OVERLOAD.has(mongoCode) ? CODES.Interrupted : mongoCode;
  const name = BY_CODE.get(code) ?? fallback(code, retryable);
  if (outcome === "none") return CODES[name];
  return CODES[INTERRUPTED[name] ?? (outcome === "unknown" ? "UnknownError" : name)];
}

function fallback(code: string, isRetryable: boolean): CodeName {
  if (/^(?:QUERY|UPDATE|INDEX|BAD)_/u.test(code)) return "BadValue";
  if (code.startsWith("CODEC_")) return "InvalidBSON";
  return isRetryable ? "TemporarilyUnavailable" : "InternalError";
}

/** What takes the place of a name once the command may have taken effect. */
const INTERRUPTED: Partial<Record<CodeName, CodeName>> = {
  NotWritablePrimary: "InterruptedDueToReplStateChange",
  InterruptedDueToReplStateChange: "InterruptedDueToReplStateChange",
  ShutdownInProgress: "InterruptedAtShutdown",
  MaxTimeMSExpired: "MaxTimeMSExpired",
  Interrupted: "Interrupted",
  WriteConflict: "Interrupted",
  NoSuchTransaction: "Interrupted",
  TemporarilyUnavailable: "Interrupted",
  IngressRequestRateLimitExceeded: "Interrupted",
};

/** MongoDB's numbers by their names. Those without a name are called `Location` and the number. */
const CODES = {
  InternalError: 1,
  BadValue: 2,
  NoSuchKey: 4,
  GraphContainsCycle: 5,
  HostUnreachable: 6,
  HostNotFound: 7,
  UnknownError: 8,
  FailedToParse: 9,
  Unauthorized: 13,
  TypeMismatch: 14,
  Overflow: 15,
  InvalidLength: 16,
  ProtocolError: 17,
  AuthenticationFailed: 18,
  IllegalOperation: 20,
  IncompatibleServerVersion: 188,
  InvalidBSON: 22,
  LockTimeout: 24,
  NamespaceNotFound: 26,
  IndexNotFound: 27,
  PathNotViable: 28,
  ConflictingUpdateOperators: 40,
  CursorNotFound: 43,
  NamespaceExists: 48,
  MaxTimeMSExpired: 50,
  DollarPrefixedFieldName: 52,
  InvalidIdField: 53,
  NotSingleValueField: 54,
  EmptyFieldName: 56,
  CommandNotFound: 59,
  WriteConcernTimeout: 64,
  ImmutableField: 66,
  CannotCreateIndex: 67,
  IndexAlreadyExists: 68,
  InvalidOptions: 72,
  InvalidNamespace: 73,
  UnknownReplWriteConcern: 79,
  IndexOptionsConflict: 85,
  IndexKeySpecsConflict: 86,
  NetworkTimeout: 89,
  ShutdownInProgress: 91,
  OperationFailed: 96,
  UnsatisfiableWriteConcern: 100,
  WriteConflict: 112,
  CommandNotSupported: 115,
  ConflictingOperationInProgress: 117,
  DocumentValidationFailure: 121,
  ReadConcernMajorityNotAvailableYet: 134,
  CappedPositionLost: 136,
  CursorInUse: 143,
  ExceededMemoryLimit: 146,
  ViewDepthLimitExceeded: 165,
  CommandNotSupportedOnView: 166,
  OptionNotSupportedOnView: 167,
  InvalidPipelineOperator: 168,
  CannotIndexParallelArrays: 171,
  AmbiguousIndexKeyPattern: 181,
  ViewPipelineMaxSizeExceeded: 195,
  PrimarySteppedDown: 189,
  FailPointSetFailed: 192,
  InvalidIndexSpecificationOption: 197,
  NoSuchSession: 206,
  IncompleteTransactionHistory: 217,
  TransactionTooOld: 225,
  QueryPlanKilled: 175,
  CursorKilled: 237,
  NotImplemented: 238,
  SnapshotTooOld: 239,
  ConversionFailure: 241,
  NoSuchTransaction: 251,
  TransactionCommitted: 256,
  TransactionTooLarge: 257,
  InvalidResumeToken: 260,
  TooManyLogicalSessions: 261,
  ExceededTimeLimit: 262,
  OperationNotSupportedInTransaction: 263,
  IndexBuildAborted: 276,
  ChangeStreamFatalError: 280,
  ChangeStreamHistoryLost: 286,
  APIVersionError: 322,
  MechanismUnavailable: 334,
  UnsupportedOpQueryCommand: 352,
  TemporarilyUnavailable: 365,
  UserWritesBlocked: 371,
  IngressRequestRateLimitExceeded: 462,
  SocketException: 9001,
  NotWritablePrimary: 10_107,
  BSONObjectTooLarge: 10_334,
  DuplicateKey: 11_000,
  InterruptedAtShutdown: 11_600,
  Interrupted: 11_601,
  InterruptedDueToReplStateChange: 11_602,
  NotPrimaryNoSecondaryOk: 13_435,
  NotPrimaryOrSecondary: 13_436,
  OutOfDiskSpace: 14_031,
  Location28803: 28_803,
  Location40324: 40_324,
  IDLFailedToParse: 40_414,
  IDLUnknownField: 40_415,
  Location40674: 40_674,
  NotARetryableWriteCommand: 50_768,
  Location51173: 51_173,
  Location51174: 51_174,
  Location5447000: 5_447_000,
} as const;

type CodeName = keyof typeof CODES;

const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(CODES).map(([name, code]) => [code, name]),
);

const OVERLOAD: ReadonlySet<number> = new Set([
  CODES.TemporarilyUnavailable,
  CODES.IngressRequestRateLimitExceeded,
]);
const OVERLOAD_LABELS = ["SystemOverloadedError", "RetryableError"];

/** The codes of KVS that carry no `details.mongoCode`, by what a driver is told. */
const TOLD_AS: Partial<Record<CodeName, readonly string[]>> = {
  NotWritablePrimary: ["NOT_LEADER", "RAFT_NOT_LEADER", "RAFT_TRANSFERRING", "RAFT_DROPPED"],
  InterruptedDueToReplStateChange: ["RAFT_UNDECIDED", "RAFT_READ_ABORTED"],
  ShutdownInProgress: ["SHUTTING_DOWN", "TXN_CLOSED", "TXN_SNAPSHOT_CLOSED", "RAFT_STOPPED"],
  MaxTimeMSExpired: ["DEADLINE_EXCEEDED"],
  Interrupted: ["CANCELED", "OPERATION_KILLED"],
  Unauthorized: [
    "FORBIDDEN",
    "UNAUTHENTICATED",
    "CERTIFICATE_REFUSED",
    "TENANT_SUSPENDED",
    "TENANT_MOVED",
  ],
  IngressRequestRateLimitExceeded: ["RATE_LIMITED"],
  WriteConflict: ["TXN_CONFLICT", "TXN_DEADLOCK", "TXN_LOCK_TIMEOUT"],
  NoSuchTransaction: ["TXN_ENDED", "TXN_TIMEOUT"],
  SnapshotTooOld: ["TXN_SNAPSHOT_TOO_OLD", "MOMENT_TOO_OLD"],
  InvalidOptions: ["MOMENT_IN_FUTURE", "MOMENT_AMBIGUOUS"],
  TransactionTooLarge: ["TXN_TOO_LARGE", "TXN_BATCH_TOO_LARGE"],
  DuplicateKey: ["DUPLICATE_ID", "DUPLICATE_KEY"],
  DocumentValidationFailure: ["SCHEMA_VIOLATION"],
  InvalidNamespace: ["BAD_DATABASE_NAME", "QUERY_BAD_NAME"],
  BSONObjectTooLarge: ["CODEC_TOO_LARGE", "TXN_VALUE_TOO_LARGE"],
  Overflow: ["CODEC_TOO_DEEP"],
  InvalidLength: ["BATCH_TOO_LARGE"],
  ExceededMemoryLimit: ["MEMORY_LIMIT", "QUERY_SORT_TOO_LARGE"],
  CursorNotFound: ["CURSOR_EXPIRED"],
  NamespaceNotFound: ["COLLECTION_NOT_FOUND"],
  NamespaceExists: ["COLLECTION_EXISTS"],
  OutOfDiskSpace: ["DISK_FULL", "WAL_DISK_FULL", "QUOTA_EXCEEDED"],
  UserWritesBlocked: ["TENANT_READ_ONLY"],
  IllegalOperation: ["TXN_READ_ONLY", "CHANGES_OFF"],
  // Drivers replace the message of an IllegalOperation that ends a retryable write.
  IncompatibleServerVersion: ["CLUSTER_VERSION"],
  BadValue: ["PROTOCOL_BAD_REQUEST", "CODEC_UNSUPPORTED", "CODEC_DUPLICATE_NAME"],
  InternalError: ["QUERY_DAMAGED_ROW"],
};

const BY_CODE: ReadonlyMap<string, CodeName> = new Map(
  Object.entries(TOLD_AS).flatMap(([name, codes]) => codes.map((code) => [code, name as CodeName])),
);
