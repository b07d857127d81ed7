/**
 * What a target holds. T is the number of a timeline and N that of a log segment; numbers in names are padded with zeros.
 *
 *   timelines/T            the writer that began the timeline; the newest timeline's writers own the target
 *   log/T/N                a log segment, or the marker that ends the timeline
 *   deletions/T/N          a copy of that segment's list of large deletions, if it has any
 *   parts/T/BACKUP/P       part P of a full backup
 *   manifests/T/BACKUP     written last: the full backup is complete, and the log has caught up with it
 *   hashes/T/VERSION       a hash of the source's contents at that version
 *   proofs/T/TIME          a restore has matched a hash
 *   retention/T/N          the Nth value of the retention time; the last one is in force
 *   leads/T/N              the source's table of leads before segment N; the last one of a timeline is in force
 *
 * 1. A timeline is one unbroken sequence of commits. Its log segments are numbered from 0, and each names the last timestamp of its
 *    predecessor. A listing therefore shows a missing segment, and reading shows a wrong one.
 * 2. Objects are created and never overwritten. Whoever creates the next segment, or the next timeline, has won that place.
 * 3. A timeline ends with a marker in the place of its next segment, which stops every writer that is still at work on it.
 *
 * Format: docs/formats/archive.md.
 */
import { ByteReader, ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Random } from "@kvs/env";
import { type Leads, type StampedBatch, type Timestamp } from "@kvs/txn/internal";
import { damagedObject } from "./archive-error.ts";
import { asDamage } from "./object-format.ts";

export type Folder =
  | "timelines"
  | "log"
  | "deletions"
  | "parts"
  | "manifests"
  | "hashes"
  | "proofs"
  | "retention"
  | "leads";

/** Digits of a timeline's number, and of every other number in a name. */
const TIMELINE_DIGITS = 6;
const NUMBER_DIGITS = 16;

/** The name of an object: `nameOf("log", 1, 7)`. With an empty text at the end it is the prefix of a listing. */
export function nameOf(folder: Folder, timeline: number, ...rest: (number | string)[]): string {
  const padded = rest.map((part) => (typeof part === "string" ? part : pad(part, NUMBER_DIGITS)));
  return [folder, pad(timeline, TIMELINE_DIGITS), ...padded].join("/");
}

/** The timeline's number in a name that `nameOf` made. */
export function timelineOf(name: string): number {
  return Number(name.split("/")[1]);
}

/** The number with which a name ends. */
export function numberOf(name: string): number {
  return Number(name.slice(name.lastIndexOf("/") + 1));
}

/** Whether `nameOf` could have made this name. Other objects in a target are neither read nor removed. */
export function isOwnName(name: string): boolean {
  return OWN_NAME.test(name);
}

const OWN_NAME =
  /^(?:timelines\/\d{6}|(?:log|deletions|hashes|proofs|retention|leads)\/\d{6}\/\d{16}|manifests\/\d{6}\/\d{16}-[\da-f]{16}|parts\/\d{6}\/\d{16}-[\da-f]{16}\/\d{16})$/;

/** BACKUP in a name: when the full backup began, and which writer makes it. */
export function backupIdOf(startedMs: number, writerId: string): string {
  return `${pad(startedMs, NUMBER_DIGITS)}-${writerId}`;
}

/** When the full backup with this manifest's name began. */
export function startedMsOf(manifestName: string): number {
  return Number.parseInt(manifestName.split("/")[2]!, 10);
}

/** The id of a timeline or of a writer: 16 hexadecimal digits. */
export function drawId(random: Random): string {
  return [random.nextUint32(), random.nextUint32()]
    .map((word) => word.toString(16).padStart(8, "0"))
    .join("");
}

function pad(value: number, digits: number): string {
  return String(value).padStart(digits, "0");
}

/** Why a timeline began: in an empty target, after commits were lost or the key setting changed, or for another database. */
export type TimelineReason = "first" | "gap" | "encryption" | "takeover";

/** `timelines/T`. It is never encrypted, so that ownership can be decided without an old master key. */
export interface TimelineRecord {
  readonly reason: TimelineReason;
  readonly isEncrypted: boolean;
  /** The timestamp after which its log begins. */
  readonly startTs: Timestamp;
  /**
   * Moments before this one belong to earlier timelines. A restored database has an old newest commit, and without this
   * bound it would claim the time from that commit to the restore, in which its original went on.
   */
  readonly notBeforeTs: Timestamp;
  /** The id of the timeline with which this database began here. A gap keeps it, and a takeover does not. */
  readonly lineageId?: string | undefined;
  /** As `BackupSource.history`, when the timeline began. */
  readonly history?: unknown;
}

/** `manifests/T/BACKUP`. */
export interface Manifest extends Pick<TimelineRecord, "notBeforeTs" | "lineageId"> {
  /** The copy holds no later commit. A hot copy does not say where it ends, so earlier moments need an earlier backup. */
  readonly version: Timestamp;
  /** Replay begins with the segment `firstSegment`, and has reached `version` by the end of `lastSegment`. */
  readonly firstSegment: number;
  readonly lastSegment: number;
  readonly parts: number;
  /** The length of the hot copy, and of its parts in the target. */
  readonly bytes: number;
  readonly storedBytes: number;
  readonly completedMs: number;
  /** What `BackupSource.history` gave. */
  readonly history?: unknown;
}

/** `hashes/T/VERSION`. */
export interface HashRecord {
  readonly hash: string;
}

/** `retention/T/N`. */
export interface RetentionRecord {
  /** `null` keeps every backup. */
  readonly retainMs: number | null;
}

/** `leads/T/N`. */
export interface LeadsRecord {
  readonly leads: Leads;
}

export function encodeRecord(record: object): Uint8Array {
  return encodeUtf8(JSON.stringify(record));
}

/** The envelope has vouched for the content and its version, so the members are not checked again. */
export function decodeRecord(name: string, content: Uint8Array): unknown {
  try {
    return JSON.parse(decodeUtf8(content));
  } catch {
    throw damagedObject(name, "is malformed");
  }
}

/** What one commit has removed or overwritten, in the words of the layer that knows names. */
export interface DeletionNote {
  /**
   * `delete` is a large deletion. `series` is a small one, which is listed only if many follow each other. `replace` has put
   * other documents in the place of a collection. `update` has changed many documents.
   */
  readonly kind: "delete" | "series" | "update" | "drop" | "replace";
  /** For example `shop.orders`. */
  readonly name: string;
  /** How many documents or keys were deleted or updated; 0 if a drop or a replacement does not say. */
  readonly count: number;
  /** The name of small deletions that may be this accident's first commits. Default: `name`. */
  readonly beginsIn?: string;
}

/** A drop, a replacement, or deletions or updates that follow each other. A `series` may have gone on to twice its count. */
export interface Deletion extends Omit<DeletionNote, "beginsIn"> {
  /** Its first and its last commit. */
  readonly version: Timestamp;
  readonly lastVersion: Timestamp;
  /** The commit before it: restore to this version to undo it. */
  readonly versionBefore: Timestamp;
}

/**
 * The content of a log segment.
 *
 *   segment = previousTs (8) format (varint) deletions (varint length, JSON) count (varint) commit*
 *   commit  = its timestamp minus the one before (varint) batch (varint length, bytes)
 */
export interface LogSegment {
  readonly previousTs: Timestamp;
  /** The data format that the batches may need. */
  readonly format: number;
  readonly deletions: readonly Deletion[];
  readonly commits: readonly StampedBatch[];
}

/** The content of the marker that ends a timeline. It is never encrypted, and is shorter than any segment. */
export const END_MARKER: Uint8Array = encodeUtf8("end");

export function encodeSegment({ previousTs, format, deletions, commits }: LogSegment): Uint8Array {
  const initialBytes = commits.reduce((sum, { batch }) => sum + batch.length + 12, 256);
  const writer = new ByteWriter({ initialBytes });
  writer.u64(previousTs);
  writer.varint(format);
  writer.varBytes(encodeRecord(deletions));
  writer.varint(commits.length);
  let lastTs = previousTs;
  for (const { timestamp, batch } of commits) {
    writer.varint(timestamp - lastTs);
    writer.varBytes(batch);
    lastTs = timestamp;
  }
  return writer.view();
}

/** The batches are views of `content`. @throws {KvsError} `ARCHIVE_DAMAGED`. */
export function decodeSegment(name: string, content: Uint8Array): LogSegment {
  try {
    const reader = new ByteReader(content);
    const previousTs = reader.u64();
    const format = reader.varint();
    const deletions = decodeRecord(name, reader.varBytes()) as Deletion[];
    const commits: StampedBatch[] = [];
    let timestamp = previousTs;
    for (let left = reader.varint(); left > 0; left--) {
      timestamp += reader.varint();
      commits.push({ timestamp, batch: reader.varBytes() });
    }
    reader.expectEnd();
    return { previousTs, format, deletions, commits };
  } catch (error) {
    throw asDamage(name, error);
  }
}

export function lastTsOf({
  commits,
  previousTs,
}: Pick<LogSegment, "commits" | "previousTs">): Timestamp {
  return commits.at(-1)?.timestamp ?? previousTs;
}
