import { type CancelSignal, KvsError, type Outcome, assert, isKvsError } from "@kvs/env/internal";

/**
 * The storage of a backup target: a folder, a prefix in a bucket of S3, or one in a container of Azure.
 *
 * One conformance suite checks this contract on every store:
 * 1. An object appears whole or not at all, and is durable when `create` resolves.
 * 2. An object is never overwritten. Of several callers that create one name, at most one succeeds.
 * 3. Reads and listings show every `create` and `delete` that resolved before they began.
 * 4. Every request has a time limit. A store does not repeat a failed request; its caller decides that.
 * 5. A failure is a `KvsError` with a `TargetErrorCode`, or the reason of the caller's signal. If its outcome is `unknown`,
 *    or the call was canceled, the change may have happened or may still happen. A repeated `create` can therefore fail
 *    with `TARGET_OBJECT_EXISTS` because of the caller's own first attempt: read the object to find out whose it is.
 *
 * A name consists of parts that are joined by "/". Each part has lower-case letters, digits, "-", "_" and ".", and does not
 * begin with ".". No object may be named like the folder of another (`a` beside `a/b`): file systems cannot hold both.
 */
export interface ObjectStore {
  /** The target's URL for messages. It holds no secret. */
  readonly url: string;
  /** True if reading an object again costs no more than reading a copy of it from the disk. */
  readonly isLocal?: boolean;
  /**
   * Stores a new object. The caller must not change `bytes` until the call has ended.
   *
   * @throws {KvsError} `TARGET_OBJECT_EXISTS` if the name is taken.
   */
  create(name: string, bytes: Uint8Array, options?: TargetCallOptions): Promise<void>;
  /**
   * The bytes of an object, in chunks that belong to the caller. Leaving the loop ends the request.
   *
   * @throws {KvsError} `TARGET_OBJECT_MISSING`, at the first step of the loop.
   */
  read(name: string, options?: TargetCallOptions): AsyncIterable<Uint8Array>;
  /**
   * The objects whose names begin with `prefix`, in ascending order of their names. The prefix may be empty, and may end in
   * the middle of a part. Files whose names break the rule above are left out.
   */
  list(prefix: string, options?: ListOptions): AsyncIterable<ListedObject>;
  /** Removes an object. It is no error if the object does not exist. */
  delete(name: string, options?: TargetCallOptions): Promise<void>;
  /**
   * Declares that the target has held backups. From then on, requests fail with `TARGET_NOT_FOUND`
   * while it is missing. Only a store that would otherwise create its target needs this method.
   */
  assumeUsed?(): void;
  /** Closes the connections. The store must not be used afterwards. */
  close(): void;
}

export interface TargetCallOptions {
  readonly signal?: CancelSignal | undefined;
}

export interface ListOptions extends TargetCallOptions {
  /** Only names greater than this one are listed. Azure starts there only if an object has this name, and the SDK is recent. */
  readonly after?: string | undefined;
}

export interface ListedObject {
  readonly name: string;
  readonly bytes: number;
  /** Present if the service lists the object in a tier from which it has to be brought back before a read. */
  readonly isArchived?: true;
}

/**
 * Codes of backup targets.
 *
 * - `TARGET_UNREACHABLE` (retryable): the backup target timed out or reported an internal error; check the network and the service.
 * - `TARGET_DENIED` (retryable): the credentials for the backup target are missing or were rejected; give the process
 *   permission to read, write, list and delete there.
 * - `TARGET_FULL` (retryable): the backup target has no space left; free some, or raise its quota.
 * - `TARGET_NOT_FOUND` (retryable): the bucket or container of the backup target does not exist, or a folder that held
 *   backups has disappeared; mount or create it, or correct the URL.
 * - `TARGET_INVALID`: the URL of the backup target is wrong, or the SDK for it is not installed; the message says which.
 * - `TARGET_UNSUPPORTED`: the storage service ignores conditional writes, so backups could be overwritten; upgrade it, or
 *   use another service.
 * - `TARGET_OBJECT_MISSING`: the backup target has no object of this name.
 * - `TARGET_OBJECT_EXISTS`: the backup target already has an object of this name.
 */
export type TargetErrorCode =
  | "TARGET_UNREACHABLE"
  | "TARGET_DENIED"
  | "TARGET_FULL"
  | "TARGET_NOT_FOUND"
  | "TARGET_INVALID"
  | "TARGET_UNSUPPORTED"
  | "TARGET_OBJECT_MISSING"
  | "TARGET_OBJECT_EXISTS";

/** These failures can end while the process runs, because the service recovers or an administrator mends it. */
const RETRYABLE: ReadonlySet<TargetErrorCode> = new Set([
  "TARGET_UNREACHABLE",
  "TARGET_DENIED",
  "TARGET_FULL",
  "TARGET_NOT_FOUND",
]);

/**
 * The error of a store. It has no `cause`, because the errors of SDKs carry the signed request.
 *
 * @param what Continues the sentence "the backup target URL …".
 */
export function targetError(
  code: TargetErrorCode,
  url: string,
  what: string,
  outcome: Outcome,
): KvsError<TargetErrorCode> {
  const options = { outcome, retryable: RETRYABLE.has(code), details: { target: url } };
  return new KvsError(code, `the backup target ${url} ${what}`, options);
}

export function objectMissing(url: string, name: string): KvsError<TargetErrorCode> {
  return targetError("TARGET_OBJECT_MISSING", url, `has no object ${name}`, "none");
}

export function objectExists(url: string, name: string): KvsError<TargetErrorCode> {
  return targetError("TARGET_OBJECT_EXISTS", url, `already has an object ${name}`, "none");
}

/**
 * The refusal to read an object that a lifecycle rule has moved to an archive tier. A writer does without such an object.
 *
 * @param reason The service's code.
 */
export function archivedObject(url: string, name: string, reason: string): KvsError {
  const what =
    `has moved the object ${name} to an archive storage tier (${reason}); ` +
    "exclude the target from that lifecycle rule, and retrieve the archived objects if you need to restore from them";
  return objectRefusal(url, what, { object: name, isArchived: true });
}

/** The refusal to delete an object of an immutable container. Retention leaves such an object to a later run. */
export function lockedObject(url: string, name: string, reason: string): KvsError {
  const what = `protects the object ${name} from deletion (${reason}); delete it after that protection ends`;
  return objectRefusal(url, what, { object: name, isLocked: true });
}

export function isArchived(error: unknown): boolean {
  return isKvsError(error, "TARGET_DENIED") && error.details["isArchived"] === true;
}

export function isLocked(error: unknown): boolean {
  return isKvsError(error, "TARGET_DENIED") && error.details["isLocked"] === true;
}

function objectRefusal(url: string, what: string, facts: KvsError["details"]): KvsError {
  const options = { outcome: "none", retryable: true, details: { target: url, ...facts } } as const;
  return new KvsError("TARGET_DENIED", `the backup target ${url} ${what}`, options);
}

export function isObjectName(name: string): boolean {
  return /^[a-z\d_-][a-z\d_.-]*(?:\/[a-z\d_-][a-z\d_.-]*)*$/.test(name);
}

export function assertObjectName(name: string): void {
  assert(isObjectName(name), "the name of an object follows the rule of ObjectStore");
}
