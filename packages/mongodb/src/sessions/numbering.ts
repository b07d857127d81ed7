/**
 * The members by which a command names its session and its number, and the labels that tell a driver what to repeat.
 *
 * Source: retryable-writes.md and transactions.md of mongodb/specifications.
 */
import { Binary, concatBytes, encodeUtf8 } from "@kvs/codec/internal";
import type { KvsError } from "@kvs/env";
import type { RetryableWrite } from "@kvs/protocol";
import type { Command, Reply } from "../command.ts";
import { errorReply, mongoError } from "../commands/errors.ts";
import { Members, membersOf } from "../commands/members.ts";

export interface Numbering extends RetryableWrite {
  /** What the number stands for: one write, or a transaction that this command begins or goes on with. */
  readonly type: "write" | "start" | "continue";
}

/** `undefined` for a command without a `txnNumber`. @throws {KvsError} if the members do not fit together. */
export function numberingOf(command: Command): Numbering | undefined {
  const members = membersOf(command);
  const number = members.integer("txnNumber");
  const autocommit = members.flag("autocommit");
  const start = members.flag("startTransaction");
  if (autocommit === true || start === false)
    throw mongoError(
      "InvalidOptions",
      "if specified, autocommit must be false and startTransaction must be true",
    );
  if (start !== undefined && autocommit === undefined)
    throw mongoError("InvalidOptions", "startTransaction requires autocommit: false");
  if (number === undefined) {
    if (autocommit === undefined) return undefined;
    throw mongoError("InvalidOptions", "autocommit requires a txnNumber");
  }
  // `integer` gives this for all greater numbers, too.
  if (number === Number.MAX_SAFE_INTEGER)
    throw mongoError("BadValue", "txnNumber must be less than 2^53 - 1");
  const lsid = members.document("lsid");
  if (lsid === undefined)
    throw mongoError("InvalidOptions", "txnNumber requires a session id (lsid)");
  const type = autocommit === undefined ? "write" : start === true ? "start" : "continue";
  return { type, session: sessionOf(lsid, command.owner), number };
}

/** The same `lsid` is another session for each owner. @param lsid In the stored encoding. */
export function sessionOf(lsid: Uint8Array, owner: string): Uint8Array {
  const id = Members.within(lsid, "lsid").value("id");
  if (!(id instanceof Binary) || id.bytes.length !== 16)
    throw mongoError("TypeMismatch", "lsid.id must be a UUID");
  return concatBytes([id.bytes, encodeUtf8(owner)]);
}

/** The codes by which a driver learns that a node does not lead, or shuts down. */
export const STATE_CHANGES: ReadonlySet<unknown> = new Set([
  91, 10_107, 11_600, 11_602, 13_435, 13_436,
]);
/** MongoDB's `RetriableError`. Beyond the changes of state, most of these come only from fail points. */
const RETRYABLE: ReadonlySet<unknown> = new Set([...STATE_CHANGES, 6, 7, 89, 134, 189, 262, 9001]);
/** After these, too, a change stream resumes. They come only from fail points. */
const RESUMABLE: ReadonlySet<unknown> = new Set([63, 133, 150, 234, 13_388]);
/** `WriteConflict`, `NoSuchTransaction` and their like: the transaction has had no effect, and will have none. */
const ROLLED_BACK: ReadonlySet<unknown> = new Set([24, 112, 239, 246, 251, 267]);
/** `ChangeStreamFatalError`, `ChangeStreamHistoryLost`. */
const HISTORY_ERRORS: ReadonlySet<unknown> = new Set([280, 286]);

/** The answer to a command that failed, with its labels. */
export function failure(command: Pick<Command, "name" | "body">, error: KvsError): Reply {
  const reply = errorReply(asLoggedOut(command.name, error));
  const ofOverload = (reply["errorLabels"] as readonly string[] | undefined) ?? [];
  let labels = [...ofOverload, ...labelsOf(command, reply["code"])];
  const isNumbered = command.body.names.includes("txnNumber");
  if (!isNumbered && command.name === "getMore" && ofOverload.length > 0)
    labels.push("ResumableChangeStreamError");
  if (isNumbered && command.name === "commitTransaction" && error.outcome !== "none") {
    labels = labels.filter((label) => label !== "TransientTransactionError");
    labels.push("UnknownTransactionCommitResult");
  }
  return labels.length === 0 ? reply : { ...reply, errorLabels: labels };
}

/** The labels of an error's number. @param isOfConcern Whether it is that of a `writeConcernError`. */
export function labelsOf(
  { name, body }: Pick<Command, "name" | "body">,
  code: unknown,
  isOfConcern = false,
): string[] {
  if (!body.names.includes("txnNumber")) return isOfConcern ? [] : streamLabels(name, code);
  const isInTransaction = body.names.includes("autocommit");
  const isStatement =
    isInTransaction && name !== "commitTransaction" && name !== "abortTransaction";
  if (RETRYABLE.has(code) && !isStatement) return ["RetryableWriteError"];
  const isTransient = RETRYABLE.has(code) || ROLLED_BACK.has(code);
  return isInTransaction && isTransient && !isOfConcern ? ["TransientTransactionError"] : [];
}

/** Only a change stream reads these labels, so the cursor need not be known. */
function streamLabels(name: string, code: unknown): string[] {
  if (HISTORY_ERRORS.has(code)) return ["NonResumableChangeStreamError"];
  const isResumable = name === "getMore" && (RETRYABLE.has(code) || RESUMABLE.has(code));
  return isResumable ? ["ResumableChangeStreamError"] : [];
}

/** Applications look for MongoDB's words, whether the login was missing before the command or has ended during it. */
function asLoggedOut(name: string, error: KvsError): KvsError {
  if (error.code !== "UNAUTHENTICATED" || error.outcome !== "none") return error;
  return mongoError("Unauthorized", `Command ${name.slice(0, 100)} requires authentication`);
}
