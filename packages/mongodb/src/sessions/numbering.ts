/**
 * The members by which a command names its session and its number, and the labels that tell a driver what to repeat.
 *
 * Source: retryable-writes.md and transactions.md of mongodb/specifications.
 */
import { Binary, concatBytes, encodeUtf8 } from "@kvs/codec";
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
  const [autocommit, start] = [members.flag("autocommit"), members.flag("startTransaction")];
  if (autocommit === true || start === false)
    throw mongoError("InvalidOptions", "autocommit can only be false, startTransaction only true");
  if (start !== undefined && autocommit === undefined)
    throw mongoError("InvalidOptions", "startTransaction needs autocommit: false");
  if (number === undefined) {
    if (autocommit === undefined) return undefined;
    throw mongoError("InvalidOptions", "autocommit needs a txnNumber");
  }
  // `integer` gives this for all greater numbers, too.
  if (number === Number.MAX_SAFE_INTEGER)
    throw mongoError("BadValue", "txnNumber must be less than 2^53 - 1");
  const lsid = members.document("lsid");
  if (lsid === undefined) throw mongoError("InvalidOptions", "txnNumber needs an lsid");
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
/** `WriteConflict`, `SnapshotTooOld`, `NoSuchTransaction`: the transaction has had no effect, and will have none. */
const ROLLED_BACK: ReadonlySet<unknown> = new Set([112, 239, 251]);
/** `ChangeStreamFatalError`, `ChangeStreamHistoryLost`. */
const HISTORY_ERRORS: ReadonlySet<unknown> = new Set([280, 286]);

/** The answer to a command that failed, with its labels. */
export function failure({ name, body }: Pick<Command, "name" | "body">, error: KvsError): Reply {
  const reply = errorReply(error);
  if (!body.names.includes("txnNumber")) return withStreamLabel(name, reply);
  const labels = [...((reply["errorLabels"] as readonly string[] | undefined) ?? [])];
  const isCommit = name === "commitTransaction";
  const isInTransaction = body.names.includes("autocommit");
  if (STATE_CHANGES.has(reply["code"])) {
    const isStatement = isInTransaction && !isCommit && name !== "abortTransaction";
    labels.push(isStatement ? "TransientTransactionError" : "RetryableWriteError");
  }
  if (isCommit && error.outcome !== "none") labels.push("UnknownTransactionCommitResult");
  else if (isInTransaction && ROLLED_BACK.has(reply["code"]))
    labels.push("TransientTransactionError");
  return labels.length === 0 ? reply : { ...reply, errorLabels: labels };
}

/** Only a change stream reads these labels, so the cursor need not be known. Errors with a label already are of overload. */
function withStreamLabel(name: string, reply: Reply): Reply {
  const { code, errorLabels = [] } = reply as { code: number; errorLabels?: readonly string[] };
  if (HISTORY_ERRORS.has(code)) return { ...reply, errorLabels: ["NonResumableChangeStreamError"] };
  if (name !== "getMore" || (!STATE_CHANGES.has(code) && errorLabels.length === 0)) return reply;
  return { ...reply, errorLabels: [...errorLabels, "ResumableChangeStreamError"] };
}
