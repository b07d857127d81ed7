/**
 * Read preferences and read concerns. KVS gives more than most of them ask for:
 *
 * 1. Every write is durable on a majority before it is answered, and no read sees one that is not.
 * 2. Reads on the leader are linearizable.
 * 3. Reads elsewhere see that node's data. Those with an `afterClusterTime` first wait for it: see `ClusterTimes`.
 */
import { Timestamp } from "@kvs/codec";
import { quote } from "@kvs/env/internal";
import type { GatewayCluster, ReadConsistency } from "@kvs/protocol";
import type { Command } from "../command.ts";
import { mongoError, unsupported } from "../commands/errors.ts";
import { Members, membersOf } from "../commands/members.ts";
import type { Numbering } from "./numbering.ts";

const MODES = "primary primaryPreferred secondary secondaryPreferred nearest".split(" ");
const LEVELS = "local available majority linearizable snapshot".split(" ");
const OF_READ_CONCERN: ReadonlySet<string> = new Set([
  "level",
  "afterClusterTime",
  "atClusterTime",
  "provenance",
]);
/** Where a concern is from, as MongoDB's own nodes tell each other. It has no effect. */
const PROVENANCES =
  "clientSupplied implicitDefault customDefault getLastErrorDefaults internalWriteDefault".split(
    " ",
  );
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

export function checkProvenance(concern: Members): void {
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

function isSelfWithData(node: GatewayCluster["members"][number]): boolean {
  return node.isSelf && hasData(node);
}

export function hasData({ role }: GatewayCluster["members"][number]): boolean {
  return role === "voter" || role === "learner";
}

export function within(command: Command, name: string): Members | undefined {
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
