/**
 * Write concerns. Every write is durable on a majority before it is answered, which meets `w: 0`,
 * `w: 1`, `w: "majority"` and `j`. A higher `w` waits until as many members with data have the write
 * on disk.
 *
 * As in MongoDB, an unmet concern does not undo the command: its reply gets a `writeConcernError`.
 * The wait covers all that was committed when the command ended, so a retry or a write that changed
 * nothing waits for the earlier write that it depends on.
 */
import { type DocumentValue, isDocument } from "@kvs/codec/internal";
import { type Clock, type KvsError, isKvsError, sleep } from "@kvs/env";
import { backoffDelayMs } from "@kvs/env/internal";
import type { GatewayCluster, GatewayPort } from "@kvs/protocol";
import type { Command, Reply } from "../command.ts";
import { errorReply, mongoError } from "../commands/errors.ts";
import { type Members, membersOf, numberIn } from "../commands/members.ts";
import { checkProvenance, hasData, within } from "./concerns.ts";
import { labelsOf } from "./numbering.ts";

const OF_WRITE_CONCERN: ReadonlySet<string> = new Set([
  "w",
  "j",
  "fsync",
  "wtimeout",
  "provenance",
]);
/** As in MongoDB. */
const W_MAX = 50;
/** The pause between two checks of the members' progress. */
const POLL = { firstMs: 1, maxMs: 50 };

/** A concern that a commit alone does not meet. */
export interface WriteConcern {
  /** A number of members, the name of a custom mode, or tags. */
  readonly w: DocumentValue;
  /** In milliseconds; 0 means no limit. */
  readonly wtimeout: number;
  /** When the command began, for its `maxTimeMS`. */
  readonly startMs: number;
}

export interface WriteConcernDependencies {
  readonly clock: Clock;
  readonly cluster: () => GatewayCluster;
  readonly progress: NonNullable<GatewayPort["progress"]>;
}

/**
 * Returns the command's concern, or `undefined` if there is nothing to wait for.
 *
 * @throws {KvsError} if the concern is malformed.
 */
export function writeConcernOf(command: Command, clock: Clock): WriteConcern | undefined {
  const concern = within(command, "writeConcern")?.only(OF_WRITE_CONCERN);
  if (concern === undefined) return undefined;
  checkProvenance(concern);
  concern.flag("j");
  concern.flag("fsync");
  const wtimeout = Math.trunc(numberIn(concern.value("wtimeout") ?? 0) ?? 0);
  if (wtimeout >= 2 ** 31) throw mongoError("FailedToParse", "wtimeout must be less than 2^31");
  const w = wOf(concern);
  if (w === undefined || w === "majority" || w === 0 || w === 1) return undefined;
  return { w, wtimeout, startMs: clock.monotonicMs() };
}

function wOf(concern: Members): DocumentValue | undefined {
  const w = concern.value("w");
  if (w === undefined || typeof w === "string" || isDocument(w)) return w;
  const count = Math.trunc(numberIn(w) ?? -1);
  if (count >= 0 && count <= W_MAX) return count + 0;
  throw mongoError(
    "FailedToParse",
    `writeConcern.w must be "majority" or a number from 0 to ${W_MAX}`,
  );
}

/** Waits for the concern of an executed command. Returns what its reply must add if it is unmet. */
export async function awaitWriteConcern(
  deps: WriteConcernDependencies,
  command: Command,
  concern: WriteConcern,
): Promise<Reply | undefined> {
  const failure = await waitForMembers(deps, command, concern);
  if (failure === undefined) return undefined;
  const { ok: _ok, ...error } = errorReply(failure);
  const { w, wtimeout } = concern;
  const errInfo = {
    ...(error["codeName"] === "WriteConcernTimeout" && { wtimeout: true }),
    writeConcern: { w, wtimeout, provenance: "clientSupplied" },
  };
  const errorLabels = labelsOf(command, error["code"], true);
  return {
    writeConcernError: { ...error, errInfo },
    ...(errorLabels.length > 0 && { errorLabels }),
  };
}

/** Returns why the concern is unmet, or `undefined` once it is met. */
async function waitForMembers(
  { clock, cluster, progress }: WriteConcernDependencies,
  command: Command,
  concern: WriteConcern,
): Promise<KvsError | undefined> {
  const { w } = concern;
  if (typeof w !== "number")
    return mongoError(
      "UnknownReplWriteConcern",
      'write concern tags are not supported; use w: "majority"',
    );
  const waitStartMs = clock.monotonicMs();
  const index = progress()?.commitIndex;
  for (let polls = 1; ; polls++) {
    const { members, isClosing } = cluster();
    if (w > members.filter(hasData).length)
      return mongoError("UnsatisfiableWriteConcern", "Not enough data-bearing nodes");
    if (command.name === "abortTransaction") return undefined; // it has written nothing
    const stored = progress()?.storedIndexes;
    if (index === undefined || stored === undefined)
      return mongoError("PrimarySteppedDown", "Primary stepped down while waiting for replication");
    if (stored.filter((each) => each >= index).length >= w) return undefined;
    if (isClosing) return mongoError("ShutdownInProgress", "the server is shutting down");
    const interruption = interruptionOf(command, concern, waitStartMs, clock.monotonicMs());
    if (interruption !== undefined) return interruption;
    await sleep(clock, backoffDelayMs(POLL, polls));
  }
}

/** Returns why the caller no longer waits. `wtimeout` limits the wait, and `maxTimeMS` the whole command. */
function interruptionOf(
  command: Command,
  { wtimeout, startMs }: WriteConcern,
  waitStartMs: number,
  nowMs: number,
): KvsError | undefined {
  if (wtimeout > 0 && nowMs - waitStartMs >= wtimeout)
    return mongoError("WriteConcernTimeout", "waiting for replication timed out");
  const limitMs = membersOf(command).integer("maxTimeMS") ?? 0;
  const isKilledByLimit = isKvsError(command.kill?.reason, "DEADLINE_EXCEEDED");
  if (isKilledByLimit || (limitMs > 0 && nowMs - startMs >= limitMs))
    return mongoError("MaxTimeMSExpired", `operation exceeded time limit of ${limitMs} ms`);
  return command.signal.aborted
    ? mongoError("Interrupted", "operation was interrupted")
    : undefined;
}
