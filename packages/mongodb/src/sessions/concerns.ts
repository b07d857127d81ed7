/**
 * Read preferences, read concerns and write concerns. KVS gives more than most of them ask for, but a `w` above the majority waits
 * for no further node:
 *
 * 1. Every write is durable on a majority before it is answered, and no read sees one that is not.
 * 2. Reads on the leader are linearizable.
 * 3. Reads elsewhere see that node's data. Those with an `afterClusterTime` first wait for it: see `ClusterTimes`.
 */
import { type DocumentValue, Timestamp, isDocument } from "@kvs/codec";
import { quote } from "@kvs/env";
import type { GatewayCluster, ReadConsistency } from "@kvs/protocol";
import type { Command, Reply } from "../command.ts";
import { errorReply, mongoError, unsupported } from "../commands/errors.ts";
import { Members, membersOf, numberIn } from "../commands/members.ts";
import type { Numbering } from "./numbering.ts";

const MODES = "primary primaryPreferred secondary secondaryPreferred nearest".split(" ");
const LEVELS = "local available majority linearizable snapshot".split(" ");
const OF_READ_CONCERN: ReadonlySet<string> = new Set([
  "level",
  "afterClusterTime",
  "atClusterTime",
  "provenance",
]);
const OF_WRITE_CONCERN: ReadonlySet<string> = new Set([
  "w",
  "j",
  "fsync",
  "wtimeout",
  "provenance",
]);
/** Where a concern is from, as MongoDB's own nodes tell each other. It has no effect. */
const PROVENANCES =
  "clientSupplied implicitDefault customDefault getLastErrorDefaults internalWriteDefault".split(
    " ",
  );
/** As in MongoDB. */
const W_MAX = 50;
export const LOCAL: ReadConsistency = { consistency: "local" };

export interface ReadConcern {
  readonly level: string;
  /** Its `afterClusterTime`. */
  readonly after: Timestamp | undefined;
  /** Its `atClusterTime`. */
  readonly at: Timestamp | undefined;
}

/** @throws {KvsError} if it is malformed, or has no place in this command. */
export function readConcernOf(
  command: Command,
  numbering: Numbering | undefined,
): ReadConcern | undefined {
  const concern = within(command, "readConcern")?.only(OF_READ_CONCERN);
  if (concern === undefined) return undefined;
  const level = oneOf(concern.text("level") ?? "local", LEVELS, "readConcern.level");
  checkProvenance(concern);
  const [after, at] = [timeIn(concern, "afterClusterTime"), timeIn(concern, "atClusterTime")];
  if (numbering?.type === "continue")
    throw mongoError(
      "InvalidOptions",
      "only the first command of a transaction can specify a readConcern",
    );
  const [isCausal, isInTransaction] = [after !== undefined, numbering?.type === "start"];
  if (at !== undefined && (isCausal || level !== "snapshot"))
    throw mongoError(
      "InvalidOptions",
      'atClusterTime requires the read concern level "snapshot", and cannot be combined with afterClusterTime',
    );
  if (at !== undefined && isInTransaction) throw unsupported("atClusterTime in a transaction");
  checkLevel(level, isInTransaction, isCausal);
  return { level, after, at };
}

function timeIn(concern: Members, name: string): Timestamp | undefined {
  const time = concern.value(name);
  if (time === undefined || time instanceof Timestamp) return time;
  throw mongoError("TypeMismatch", `readConcern.${name} must be a timestamp`);
}

function checkProvenance(concern: Members): void {
  const provenance = concern.text("provenance");
  if (provenance !== undefined) oneOf(provenance, PROVENANCES, "provenance");
}

function checkLevel(level: string, isInTransaction: boolean, isCausal: boolean): void {
  if ((isInTransaction || isCausal) && (level === "available" || level === "linearizable")) {
    const message = `the read concern level "${level}" cannot be used in a transaction or with afterClusterTime`;
    throw mongoError("InvalidOptions", message);
  }
}

/**
 * How fresh the data of a read outside a transaction must be; `undefined`: linearizable.
 *
 * @throws {KvsError} if this node must not serve it.
 */
export function consistencyOf(
  command: Command,
  concern: ReadConcern | undefined,
  { isLeading, members, replicas }: GatewayCluster,
): ReadConsistency | undefined {
  const preference = within(command, "$readPreference")?.text("mode") ?? "primary";
  const mode = oneOf(preference, MODES, "$readPreference.mode");
  if (isLeading) return undefined;
  if (mode === "primary")
    throw mongoError("NotPrimaryNoSecondaryOk", "not primary, and the read preference is primary");
  if (!members.some(isSelfWithData) && replicas?.some(isSelfWithData) !== true)
    throw mongoError("NotPrimaryOrSecondary", "this node holds no data; read from another node");
  if (concern?.level === "linearizable")
    throw mongoError("NotWritablePrimary", "not primary; send linearizable reads to the primary");
  return LOCAL;
}

/**
 * The `writeConcernError` of a concern that this cluster can never meet. As in MongoDB, the command is executed anyway.
 *
 * @throws {KvsError} if the concern is malformed.
 */
export function writeConcernError(
  command: Command,
  { members }: GatewayCluster,
): Reply | undefined {
  const concern = within(command, "writeConcern")?.only(OF_WRITE_CONCERN);
  const w = concern && wOf(concern);
  if (w === undefined || w === "majority") return undefined;
  const count = numberIn(w);
  if (count !== undefined && count <= members.filter(hasData).length) return undefined;
  const { ok: _ok, ...error } = errorReply(
    count === undefined
      ? mongoError(
          "UnknownReplWriteConcern",
          'write concern tags are not supported; use w: "majority"',
        )
      : mongoError("UnsatisfiableWriteConcern", "Not enough data-bearing nodes"),
  );
  return { ...error, errInfo: { writeConcern: { w } } };
}

/** Checks the other members, too. */
function wOf(concern: Members): DocumentValue | undefined {
  checkProvenance(concern);
  concern.flag("j");
  concern.flag("fsync");
  if (numberIn(concern.value("wtimeout") ?? 0)! >= 2 ** 31)
    throw mongoError("FailedToParse", "wtimeout must be less than 2^31");
  const w = concern.value("w");
  if (w === undefined || typeof w === "string" || isDocument(w)) return w;
  const count = Math.trunc(numberIn(w) ?? -1);
  if (count >= 0 && count <= W_MAX) return count + 0;
  throw mongoError(
    "FailedToParse",
    `writeConcern.w must be "majority" or a number from 0 to ${W_MAX}`,
  );
}

function isSelfWithData(node: GatewayCluster["members"][number]): boolean {
  return node.isSelf && hasData(node);
}

function hasData({ role }: GatewayCluster["members"][number]): boolean {
  return role === "voter" || role === "learner";
}

function within(command: Command, name: string): Members | undefined {
  const bytes = membersOf(command).filled(name);
  return bytes && Members.within(bytes, name);
}

function oneOf(text: string, allowed: readonly string[], place: string): string {
  if (allowed.includes(text)) return text;
  throw mongoError(
    "BadValue",
    `${place} must be one of ${allowed.join(", ")}, but got ${quote(text)}`,
  );
}
