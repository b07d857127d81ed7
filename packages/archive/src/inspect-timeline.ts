import { type KvsError, isKvsError } from "@kvs/env";
import { type Timestamp } from "@kvs/txn";
import { damagedObject } from "./archive-error.ts";
import { type Manifest, type TimelineReason, nameOf, numberOf } from "./layout.ts";
import { type LogHead } from "./log-shipper.ts";
import { type TargetClient, lastOf, unlessLost } from "./target-client.ts";

/** Services send this many names in one answer. */
const PAGE_NAMES = 1000;

export interface NamedManifest extends Manifest {
  readonly name: string;
}

export type TimelineFindings =
  /** The timeline's record or the end of its log is not as the writer has left it. The shipper decides what that means. */
  | { readonly type: "moved" }
  | {
      readonly type: "found";
      /** Why the timeline has begun. */
      readonly reason: TimelineReason;
      /** The full backup from which the newest commit can be restored, if there is one. */
      readonly full: NamedManifest | undefined;
      /** Why there is none. It is absent if none was taken yet, or if its master key is retired. */
      readonly damage: KvsError | undefined;
      /** The version of the newest hash, or -1. */
      readonly hashedTs: Timestamp;
      /** The length of the log that was listed, in answers of a service. */
      readonly pages: number;
    };

/**
 * Finds out whether the target has every object that a restore of the newest commit needs: a full backup with its parts,
 * and the log behind it. It lists them, so it finds objects that are missing or in an archive tier, and not damaged ones.
 *
 * Cost: six requests, and one more for every 1,000 segments since the full backup.
 *
 * @param head Gives the end of the log, which moves on during the inspection.
 * @param preferred The manifest that the writer relies on. Default, and if it is gone: the last one.
 */
export async function inspectTimeline(
  target: TargetClient,
  head: () => LogHead,
  preferred?: string,
): Promise<TimelineFindings> {
  const start = head();
  const { timeline, timelineId } = start;
  const record = await target.readTimeline(timeline).catch(unlessLost);
  if (record?.timelineId !== timelineId) return { type: "moved" };
  const findManifest = (): Promise<string | undefined> =>
    lastOf(target.list(nameOf("manifests", timeline, "")), preferred);
  // A hash is written after its manifest, so it is listed before.
  const hash = await lastOf(target.list(nameOf("hashes", timeline, "")));
  const hashedTs = hash === undefined ? -1 : numberOf(hash);
  const { reason } = record;
  const none = {
    type: "found",
    reason,
    full: undefined,
    damage: undefined,
    hashedTs,
    pages: 1,
  } as const;
  for (let name = await findManifest(); name !== undefined;) {
    try {
      const full = await requireFullBackup(target, name, timeline);
      const listed = await requireLog(target, full, start, head);
      if (listed === "moved") return { type: "moved" };
      return { ...none, full, pages: 1 + Math.floor(listed / PAGE_NAMES) };
    } catch (error) {
      if (isKvsError(error, "KEY_UNKNOWN_MASTER")) return none;
      unlessLost(error);
      // Retention may have removed these objects meanwhile, after a newer full backup.
      const inspected: string = name;
      name = await findManifest();
      if (name === inspected) return { ...none, damage: error as KvsError };
    }
  }
  if (hash === undefined && preferred === undefined) return none;
  return { ...none, damage: damagedObject(nameOf("manifests", timeline, "*"), "is missing") };
}

async function requireFullBackup(
  target: TargetClient,
  name: string,
  timeline: number,
): Promise<NamedManifest> {
  const manifest = await target.readRecord<Manifest>(name);
  if (manifest === undefined) throw damagedObject(name, "is missing");
  const id = name.split("/")[2]!;
  let present = 0;
  for await (const part of target.listObjects(nameOf("parts", timeline, id, ""))) {
    if (numberOf(part.name) !== present) break;
    if (part.isArchived) throw inArchiveTier(part.name);
    present++;
  }
  if (present < manifest.parts)
    throw damagedObject(nameOf("parts", timeline, id, present), "is missing");
  return { ...manifest, name };
}

/** @returns The number of segments that were listed. @throws {KvsError} `ARCHIVE_DAMAGED` for a hole. */
async function requireLog(
  target: TargetClient,
  { firstSegment, lastSegment }: Manifest,
  { timeline, segment: newest }: LogHead,
  head: () => LogHead,
): Promise<number | "moved"> {
  const from = Math.max(0, Math.min(firstSegment, newest));
  const after = from === 0 ? undefined : nameOf("log", timeline, from - 1);
  let [next, last, hasNewest] = [from, -1, newest < 0];
  for await (const { name, isArchived } of target.listObjects(nameOf("log", timeline, ""), after)) {
    last = numberOf(name);
    if (isArchived && last >= firstSegment) throw inArchiveTier(name);
    if (last === next) next++;
    hasNewest ||= last === newest;
  }
  // A listing may miss a segment that is uploaded meanwhile. A hole beyond those ends at another writer's segment.
  const hasStray = last >= next && last > head().segment + 1;
  if (!hasNewest || hasStray) return "moved";
  if (next <= Math.max(newest, lastSegment))
    throw damagedObject(nameOf("log", timeline, next), "is missing");
  return next - from;
}

/** Readers do not judge by the listing, because S3 still lists such an object as archived while a restored copy can be read. */
function inArchiveTier(name: string): KvsError {
  return damagedObject(
    name,
    "was moved to an archive storage tier (exclude the backup target from that lifecycle rule)",
  );
}
