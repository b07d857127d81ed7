/**
 * Appends the commit stream to the newest timeline, and decides whether this database may do so.
 *
 * 1. A writer saves its random id in the source before its first upload, and every object carries that id. The target
 *    belongs to this database if the source knows the writer of the newest segment. A restored store has no such state.
 * 2. A copy of the source's folder knows the same ids until either side starts a writer. The first to upload a segment then
 *    owns the target, and the other finds an id that it does not know.
 * 3. A copy that was taken while a writer ran knows that writer's id for good. It is refused because the newest segment ends
 *    with a commit that the copy never had. It then forgets the ids, since its stream will not reach back to that time for ever.
 * 4. After any failure, and after losing a segment to another writer, the writer reads the end of the log again. A lost answer
 *    and a change of leader are therefore the same case.
 * 5. If the source no longer has the commits behind the newest segment, the timeline ends and the next one begins.
 * 6. An upload also succeeds in a target that was emptied, and that another database may have got since. So a writer reads its
 *    timeline's record again now and then, and segments with another timeline's id prove no ownership.
 * 7. Segments are uploaded one at a time, because a second one that won its name beside a lost first one would break another
 *    writer's chain. While the log is behind, the next segment is read and compressed during the upload.
 * 8. The number of a segment is used once. If the target has lost its last segments, a full backup may begin behind them, and
 *    would miss commits that were uploaded under their numbers. So the timeline ends.
 * 9. A frozen source cannot save an id. Until it takes writes again, a writer continues the log under the id of the newest
 *    segment, which the source knows. A copy from that time is refused by rule 3.
 * 10. The source also remembers its targets. One that has disappeared since may only be unmounted, so it is not created again.
 */
import { crc32, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type KvsError, assert, isKvsError } from "@kvs/env/internal";
import { type Timestamp, dateOfVersion, timestampFromMs } from "@kvs/txn/internal";
import { archiveError } from "./archive-error.ts";
import { type BackupSource } from "./backup-source.ts";
import { type OpenSeries, findDeletions } from "./deletions.ts";
import {
  type Deletion,
  type LogSegment,
  type Manifest,
  type TimelineReason,
  type TimelineRecord,
  decodeRecord,
  drawId,
  encodeSegment,
  lastTsOf,
  nameOf,
  timelineOf,
} from "./layout.ts";
import { type ObjectOrigin } from "./object-format.ts";
import { LeadsUploader } from "./stored-leads.ts";
import { type TargetClient, belongsTo, unlessLost } from "./target-client.ts";

/** Ids of earlier writers that the source keeps. The id in the newest segment is kept in any case. */
const WRITERS_MAX = 32;
/** Targets that the source remembers. The nodes of a cluster may mount one folder at different paths. */
const TARGETS_MAX = 8;
/** Before an upload and at a flush, a writer checks this often that its timeline and its newest segment still exist. */
const TRUST_MS = 30_000;
/** Damaged segments at the end of the log that are passed over to find the last writer. */
const DAMAGED_SEGMENTS_MAX = 16;

/** The end of the newest timeline. */
export interface LogHead extends ObjectOrigin {
  readonly timeline: number;
  readonly notBeforeTs: Timestamp;
  readonly lineageId: string | undefined;
  /** The number of the newest segment, or -1. */
  readonly segment: number;
  readonly lastTs: Timestamp;
}

export interface LogShipperDependencies {
  readonly environment: Environment;
  readonly source: BackupSource;
  readonly target: TargetClient;
  readonly segmentBytes: number;
  readonly takeOver: number | undefined;
  /** Told that the commits after this one, up to the next full backup, cannot be restored; in an emptied target, no earlier ones. */
  readonly onGap: (lastTs: Timestamp, cause: GapCause) => void;
}

export type GapCause =
  /** The source no longer has the commits; the target is empty; this database has replaced the target's owner. */
  | { readonly type: "dropped" | "emptied" | "promoted" }
  /** The target has lost an object, or cannot deliver it. */
  | { readonly type: "lost"; readonly object: string };

/** What one call of `ship` has done. */
export interface Shipment {
  /** `full` if more is waiting, and `moved` if the end of the log has to be read again. */
  readonly outcome: "done" | "full" | "moved";
  /** The length of the batches that were uploaded. */
  readonly bytes: number;
}

/** A segment that is ready for its upload. */
interface PackedSegment {
  /** The end of the log once the segment is in the target. */
  readonly head: LogHead;
  /** The last commit before the segment. */
  readonly previousTs: Timestamp;
  readonly object: Uint8Array;
  readonly batchBytes: number;
  readonly deletions: readonly Deletion[];
  readonly series: OpenSeries;
}

/** The newest timeline as it was found. */
interface FoundLog {
  readonly head: LogHead;
  /** Why it cannot be continued, if so. */
  readonly ending: TimelineReason | undefined;
  /** The object whose loss ends it. */
  readonly lostObject: string | undefined;
  readonly hasEndMarker: boolean;
  /** Whether this database has replaced the one that began it. */
  readonly isPredecessors: boolean;
  /** Those of its newest segment. */
  readonly deletions: readonly Deletion[];
}

interface LogTail {
  /** The writer of the newest object with a right checksum, and the newest segment that could be read. */
  writerId?: string;
  timelineId?: string;
  /** The last object that is missing or unreadable. */
  lostObject?: string;
  content?: LogSegment | undefined;
  /** Whether the log can go on behind its last object. */
  isIntact: boolean;
  hasEndMarker: boolean;
}

/** Shows how far the log has been. */
type Witness = Omit<LogHead, "timeline" | "notBeforeTs">;

/** What a timeline's last manifest says. Without its key, only the members of its envelope are known. */
type ManifestFacts = Witness & Pick<TimelineRecord, "isEncrypted" | "history">;

/** The witness counts only if the timeline has lost an object. */
interface TimelineFacts {
  readonly record: (TimelineRecord & ObjectOrigin) | undefined;
  readonly tail: LogTail;
  readonly witness: Witness | undefined;
}

interface SavedState {
  readonly identity: string;
  readonly writers: readonly string[];
  /** True while none of these writers is known to have begun a timeline. An empty target has then lost nothing. */
  readonly isUnused?: true | undefined;
  /** Rule 10: the CRC-32 of the URL of each target that has had a timeline, the latest last. */
  readonly targets?: readonly number[] | undefined;
}

/** `used` if the target has a timeline. For an empty target, the reason of the timeline that will begin. */
type TargetUse = "used" | "gap" | "first";

export class LogShipper {
  readonly #deps: LogShipperDependencies;
  readonly #leads: LeadsUploader;
  readonly writerId: string;
  /** Writers that came before this one. Their unfinished full backups may be removed. */
  earlierWriters: readonly string[] = [];
  #head: LogHead | undefined;
  /** Rule 9: the id that stands in for `writerId`. */
  #borrowedId: string | undefined;
  #isConnected = false;
  /** Whether the next connection lists the log, although its end seems to be where it was left. */
  #searchesLog = false;
  /** Whether the target was seen to differ from the head, since the last connection that succeeded. */
  #isInDoubt = false;
  #checkedMs = 0;
  #series: OpenSeries = new Map();
  /** The segment that follows the head, if it was packed during the last upload. */
  #next: PackedSegment | undefined;

  constructor(deps: LogShipperDependencies) {
    this.#deps = deps;
    this.#leads = new LeadsUploader(deps.source, deps.target);
    this.writerId = drawId(deps.environment.random);
  }

  /** The end of the log when it was last seen, with the id that this writer uses. All commits up to it are this database's. */
  get head(): LogHead | undefined {
    return this.#head;
  }

  /** The head, unless there is a sign that the target has lost it. A target that does not answer is no such sign. */
  get trustedHead(): LogHead | undefined {
    return this.#isInDoubt ? undefined : this.#head;
  }

  /** Returns when one of the uploaded commits was made, in milliseconds since 1970. */
  dateOf(version: Timestamp): number {
    return dateOfVersion(this.#leads.leads, version);
  }

  /**
   * Uploads at most one segment.
   *
   * @param neededTs Commits up to this one are uploaded even if they are only bookkeeping.
   * @throws {KvsError} `ARCHIVE_TARGET_IN_USE`; errors of the target and of the source.
   */
  async ship(neededTs: Timestamp): Promise<Shipment> {
    const { environment, source } = this.#deps;
    let packed = this.#next;
    this.#next = undefined;
    try {
      if (!this.#isConnected || this.#mustRegister) {
        packed = undefined;
        // It is set first, so that a `reconnect` during any of the waits below holds for the next call.
        this.#isConnected = true;
        await this.#connect();
        this.#isInDoubt &&= !this.#isConnected;
        this.#checkedMs = environment.clock.monotonicMs();
      }
      const newestTs = source.lastTs();
      const segment = packed ?? (await this.#pack(this.#head!, this.#series, neededTs));
      if (segment === "none") return { outcome: "done", bytes: 0 };
      if (segment === "moved" || !(await this.#append(segment, neededTs))) {
        this.#doubt();
        return { outcome: "moved", bytes: 0 };
      }
      const outcome = segment.head.lastTs < newestTs ? "full" : "done";
      return { outcome, bytes: segment.batchBytes };
    } catch (error) {
      this.#isConnected = false;
      throw error;
    }
  }

  /**
   * Makes the next `ship` read the end of the log again.
   *
   * @param searchesLog The caller has found that end elsewhere, so this also looks for segments far behind it.
   */
  reconnect(searchesLog = false): void {
    this.#isConnected = false;
    this.#searchesLog ||= searchesLog;
    this.#isInDoubt ||= searchesLog;
  }

  /**
   * Rule 6: whether the timeline's record and the newest segment still exist. If not, the next `ship` reads the end of the log.
   *
   * @param trustMs An answer of this age is good enough, and costs no request. Otherwise there are two reads.
   */
  async confirmHead(trustMs: number = TRUST_MS): Promise<boolean> {
    const startMs = this.#deps.environment.clock.monotonicMs();
    if (startMs - this.#checkedMs < trustMs) return true;
    const isThere = await this.#isInTarget(this.#head!);
    if (isThere) this.#checkedMs = startMs;
    else this.#doubt();
    return isThere;
  }

  get #targetId(): number {
    return crc32(encodeUtf8(this.#deps.target.url));
  }

  #hasTarget({ targets = [] }: SavedState): boolean {
    return targets.includes(this.#targetId);
  }

  get #mustRegister(): boolean {
    return this.#borrowedId !== undefined && this.#deps.source.isFrozen?.() !== true;
  }

  #doubt(): void {
    this.#isInDoubt = true;
    this.reconnect();
  }

  /** Reads and packs the segment that follows `head`. */
  async #pack(
    head: LogHead,
    seriesBefore: OpenSeries,
    neededTs: Timestamp,
  ): Promise<PackedSegment | "none" | "moved"> {
    const { environment, source, target, segmentBytes } = this.#deps;
    const newestTs = source.lastTs();
    const found = await source.after(head.lastTs, segmentBytes);
    if (found.type !== "commits") return "moved";
    const visibleTs = source.lastTs();
    const commits = found.commits.filter(({ timestamp }) => timestamp <= visibleTs);
    if (commits.length === 0) return "none";
    const isWanted = neededTs > head.lastTs || commits.some((each) => !each.isBookkeeping);
    // The source has stopped at the limit in bytes, or before a gap.
    const isFull = commits.at(-1)!.timestamp < newestTs;
    if (!isWanted && !isFull) return "none";
    const read = { previousTs: head.lastTs, commits };
    const deps = { clock: environment.clock, source };
    const { deletions, series } = await findDeletions(deps, read, seriesBefore);
    const content = encodeSegment({ ...read, format: source.format(), deletions });
    const next = { ...head, segment: head.segment + 1, lastTs: lastTsOf(read) };
    const object = await target.pack(nameOf("log", next.timeline, next.segment), head, content);
    const batchBytes = commits.reduce((sum, { batch }) => sum + batch.length, 0);
    return { head: next, previousTs: head.lastTs, object, batchBytes, deletions, series };
  }

  /** @returns False if the log is not where it was left. */
  async #append(segment: PackedSegment, neededTs: Timestamp): Promise<boolean> {
    if (!(await this.confirmHead())) return false;
    const isBehind = segment.batchBytes >= this.#deps.segmentBytes;
    const [uploaded, next] = await Promise.allSettled([
      this.#upload(segment),
      isBehind ? this.#pack(segment.head, segment.series, neededTs) : "none",
    ]);
    if (uploaded.status === "rejected") throw uploaded.reason;
    if (next.status === "rejected") throw next.reason;
    if (uploaded.value && typeof next.value !== "string") this.#next = next.value;
    return uploaded.value;
  }

  async #upload({ head, previousTs, object, deletions, series }: PackedSegment): Promise<boolean> {
    const end = this.#head!;
    assert(head.timelineId === end.timelineId, "a segment belongs to the newest timeline");
    assert(head.segment === end.segment + 1, "the numbers of segments leave no gap");
    assert(previousTs === end.lastTs, "a segment begins where the log ends");
    const name = nameOf("log", head.timeline, head.segment);
    const isOurs = await this.#deps.target.upload(name, object);
    if (!isOurs) return false;
    this.#advance(head);
    this.#series = series;
    await this.#listDeletions(head, deletions);
    await this.#leads.update(head);
    return true;
  }

  /** Rule 6. Retention by a new owner also frees the names of segments. */
  async #isInTarget({ timeline, timelineId, segment }: LogHead): Promise<boolean> {
    const { target } = this.#deps;
    const [record, hasSegment] = await Promise.all([
      target.readTimeline(timeline).catch(unlessLost),
      segment < 0 || target.has(nameOf("log", timeline, segment)),
    ]);
    return hasSegment && record?.timelineId === timelineId;
  }

  #advance(head: LogHead): void {
    this.#head = { ...head, writerId: this.#borrowedId ?? this.writerId };
    this.#deps.source.release(head.lastTs);
    this.#deps.target.assumeUsed();
  }

  /** A crash may come between a segment and this copy of its list, so whoever continues after a segment repeats it. */
  async #listDeletions(head: LogHead, deletions: readonly Deletion[]): Promise<void> {
    if (deletions.length === 0) return;
    const name = nameOf("deletions", head.timeline, head.segment);
    await this.#deps.target.createRecord(name, { ...head, writerId: this.writerId }, { deletions });
  }

  async #connect(): Promise<void> {
    const { target, takeOver, onGap } = this.#deps;
    this.#borrowedId = undefined;
    await this.#recallTarget();
    const { timeline, manifest } = await target.newestTimeline();
    if (timeline === undefined) return this.#beginInEmptyTarget();
    const found = await this.#findLog(timeline, manifest);
    const { head } = found;
    const stream = await this.#streamAfter(head);
    this.#isInDoubt ||= stream !== "commits" || found.ending !== undefined;
    if (takeOver !== timeline) this.#checkWritable(found, stream === "foreign");
    if (stream === "foreign") {
      if (takeOver !== timeline) onGap(head.lastTs, { type: "promoted" });
      return this.#replaceTimeline(found, "takeover");
    }
    if (found.ending === undefined) await this.#listDeletions(head, found.deletions);
    const ending = found.ending ?? (stream === "gone" ? "gap" : undefined);
    if (ending === "gap") onGap(head.lastTs, causeOf(found));
    if (ending !== undefined) return this.#replaceTimeline(found, ending);
    await this.#resume(head);
  }

  /** Rule 10, until the first connection. `#advance` applies it from then on. */
  async #recallTarget(): Promise<void> {
    if (this.#head === undefined && this.#hasTarget(await this.#savedState()))
      this.#deps.target.assumeUsed();
  }

  /** The series of deletions go on, unless segments were added that this writer has not counted. */
  async #resume(head: LogHead): Promise<void> {
    if (this.#deps.source.isFrozen?.() === true) this.#borrowedId = head.writerId;
    else await this.#register(head.writerId);
    if (head.lastTs !== this.#head?.lastTs) this.#series = new Map();
    this.#advance(head);
    await this.#leads.update(this.#head!);
  }

  /** Refuses what only an administrator's takeover allows. */
  #checkWritable({ head, ending, isPredecessors }: FoundLog, isForeign: boolean): void {
    if (isForeign && !isPredecessors) throw targetInUse(head.timeline);
    if (ending === "encryption" && !this.#deps.target.isEncrypting) throw keyMissing(head.timeline);
  }

  async #beginInEmptyTarget(): Promise<void> {
    const { target, onGap } = this.#deps;
    const lost = this.#head;
    this.#isInDoubt = true;
    const { writers, isUnused } = await this.#savedState();
    const isEmptied = lost !== undefined || (writers.length > 0 && isUnused !== true);
    if (isEmptied) onGap(lost?.lastTs ?? 0, { type: "emptied" });
    const reason = isEmptied ? "gap" : "first";
    await this.#register(undefined, reason);
    // Rule 6: segments that arrived after the target was emptied keep the number of their timeline.
    let last = lost?.timeline ?? 0;
    for await (const name of target.list("log/")) last = Math.max(last, timelineOf(name));
    // Or they belong to a writer that has got the target meanwhile. Without segments, both choose the number 1, and one wins it.
    if (last > 0 && (await target.newestTimeline()).timeline !== undefined) throw overtaken();
    await this.#beginTimeline(last + 1, lost, reason);
    await this.#register(undefined);
  }

  /** Whether the log is this database's own, and if so whether the source still has the commits behind it. */
  async #streamAfter(head: LogHead): Promise<"foreign" | "gone" | "commits"> {
    const { source } = this.#deps;
    const writers = await this.#knownWriters();
    const isKnown = writers.includes(head.writerId);
    if (!isKnown || head.lastTs > source.lastTs()) return "foreign";
    const { type } = await source.after(head.lastTs, 1);
    if (type !== "diverged") return type;
    await this.#saveWriters(() => []);
    return "foreign";
  }

  /**
   * Reads the end of a timeline. What this writer has seen, or else the last manifest, stands in for a record or a log that a
   * lifecycle rule has removed. Without any intact object the writer is unknown, and only a takeover helps.
   */
  async #findLog(timeline: number, manifestName: string | undefined): Promise<FoundLog> {
    const { target } = this.#deps;
    const record = await target.readTimeline(timeline).catch(unlessLost);
    const manifest = this.#headIn(record)
      ? undefined
      : await this.#readManifest(manifestName, record);
    const origin = record ?? manifest;
    const known = this.#headIn(origin);
    const witness = known ?? manifest;
    const found = await this.#lastSegment(timeline, known);
    const tail = await this.#readTail(timeline, found, origin?.timelineId);
    const segment = Math.max(found, witness?.segment ?? -1); // rule 8
    if (segment > found) tail.lostObject = nameOf("log", timeline, segment);
    const lostObject = record === undefined ? nameOf("timelines", timeline) : tail.lostObject;
    const facts = { record, tail, witness: lostObject === undefined ? undefined : witness };
    return {
      head: { ...originOf(facts), ...endOf(facts), timeline, segment },
      ending: this.#endingOf(origin, tail, lostObject),
      lostObject,
      hasEndMarker: tail.hasEndMarker,
      isPredecessors: this.#succeeds(origin),
      deletions: deletionsOf(tail),
    };
  }

  async #lastSegment(timeline: number, known: LogHead | undefined): Promise<number> {
    const searchesLog = this.#searchesLog;
    const last = await this.#deps.target.lastSegment(timeline, searchesLog ? -1 : known?.segment);
    if (searchesLog) this.#searchesLog = false;
    return last;
  }

  /** The end of the log as this writer has seen it, if that was in the same timeline. */
  #headIn(origin: ObjectOrigin | undefined): LogHead | undefined {
    return this.#head?.timelineId === origin?.timelineId ? this.#head : undefined;
  }

  #endingOf(
    origin: Pick<TimelineRecord, "isEncrypted"> | undefined,
    tail: LogTail,
    lostObject: string | undefined,
  ): TimelineReason | undefined {
    if (origin !== undefined && origin.isEncrypted !== this.#deps.target.isEncrypting)
      return "encryption";
    return tail.isIntact && lostObject === undefined ? undefined : "gap";
  }

  async #readManifest(
    name: string | undefined,
    record: ObjectOrigin | undefined,
  ): Promise<ManifestFacts | undefined> {
    if (name === undefined) return undefined;
    const { target } = this.#deps;
    const object = await target.fetchObject(name).catch(unlessLost);
    if (object === undefined || object.timelineId !== (record ?? object).timelineId)
      return undefined;
    const content = await target.open(object).catch((error: unknown) => {
      if (!isKvsError(error, "KEY_REFUSED")) unlessUnreadable(error);
    });
    const manifest = (content ? decodeRecord(name, content) : {}) as Partial<Manifest>;
    const { lastSegment: segment = -1, version: lastTs = 0, lineageId, history } = manifest;
    const { timelineId, writerId, wrappedKey } = object;
    const isEncrypted = wrappedKey !== undefined;
    return { timelineId, writerId, isEncrypted, segment, lastTs, lineageId, history };
  }

  #succeeds(owner: Pick<TimelineRecord, "history" | "lineageId"> | undefined): boolean {
    return owner !== undefined && this.#deps.source.isSuccessorOf?.(owner) === true;
  }

  /** Goes back from the last segment, past an end marker, damaged segments and those of another timeline. */
  async #readTail(
    timeline: number,
    last: number,
    timelineId: string | undefined,
  ): Promise<LogTail> {
    const { target, takeOver } = this.#deps;
    const tail: LogTail = { isIntact: true, hasEndMarker: false };
    for (let at = last; at >= Math.max(0, last - DAMAGED_SEGMENTS_MAX); at--) {
      const name = nameOf("log", timeline, at);
      const object = await target.fetchObject(name).catch(unlessLost);
      if (object === undefined || !belongsTo(object, timelineId ?? object.timelineId)) {
        tail.isIntact = false;
        tail.lostObject ??= name;
        continue;
      }
      tail.writerId ??= object.writerId;
      tail.timelineId ??= object.timelineId;
      // Without the key only the writer can be checked, and the timeline ends anyway.
      const content = await target.openSegment(object).catch(async (error: unknown) => {
        // Two databases may well give their keys the same name. For its own log, a wrong key is a mistake to report.
        const mayRefuse =
          timeline === takeOver || !(await this.#knownWriters()).includes(object.writerId);
        return mayRefuse && isKvsError(error, "KEY_REFUSED") ? undefined : unlessUnreadable(error);
      });
      if (content !== "end")
        return { ...tail, content, isIntact: tail.isIntact && content !== undefined };
      tail.isIntact = false;
      tail.hasEndMarker ||= at === last;
    }
    return tail;
  }

  async #replaceTimeline({ head, hasEndMarker }: FoundLog, reason: TimelineReason): Promise<void> {
    // The old owner's id must not be saved by a takeover, or its segments would pass for ours.
    await this.#register(reason === "takeover" ? undefined : head.writerId);
    const name = nameOf("log", head.timeline, head.segment + 1);
    const origin = { timelineId: head.timelineId, writerId: this.writerId };
    if (!hasEndMarker && !(await this.#deps.target.createEndMarker(name, origin))) {
      throw overtaken();
    }
    await this.#beginTimeline(head.timeline + 1, head, reason);
  }

  async #beginTimeline(
    timeline: number,
    before: LogHead | undefined,
    reason: TimelineReason,
  ): Promise<void> {
    const { environment, source, target, takeOver } = this.#deps;
    const history = source.history && (await source.history());
    const startTs = source.lastTs();
    // After a crash behind its end marker, a takeover looks like a gap. So each new timeline leaves the past to the old ones.
    const nowTs = timestampFromMs(environment.clock.wallMs());
    const notBeforeTs = before === undefined ? 0 : nowTs;
    const origin = { timelineId: drawId(environment.random), writerId: this.writerId };
    const isSameDatabase = before !== undefined && before.timeline !== takeOver;
    const lineageId = (isSameDatabase ? before.lineageId : undefined) ?? origin.timelineId;
    const record: TimelineRecord = {
      reason,
      isEncrypted: target.isEncrypting,
      startTs,
      notBeforeTs,
      lineageId,
      history,
    };
    source.release(startTs);
    if (source.skipToNewest !== undefined) await source.skipToNewest();
    if (!(await target.createTimeline(timeline, origin, record))) throw overtaken();
    environment.trace.event("info", "archive", "started a new backup timeline", {
      timeline,
      reason,
    });
    this.#series = new Map();
    this.#advance({ ...origin, timeline, notBeforeTs, lineageId, segment: -1, lastTs: startTs });
    await this.#leads.update(this.#head!);
  }

  /** Saves this writer's id and its target in the source, unless they are there. */
  async #register(lastWriterId: string | undefined, use: TargetUse = "used"): Promise<void> {
    const saved = await this.#savedState();
    const isKnown = saved.writers.includes(this.writerId);
    const isTargetNew = use === "used" && !this.#hasTarget(saved);
    if (isKnown && !isTargetNew && (saved.isUnused ?? false) === (use === "first")) return;
    if (!isKnown) this.earlierWriters = saved.writers;
    const isKept = (id: string, at: number, writers: readonly string[]): boolean =>
      id !== this.writerId && (id === lastWriterId || at >= writers.length - WRITERS_MAX);
    await this.#saveWriters((writers) => [...writers.filter(isKept), this.writerId], use);
  }

  #saveWriters(change: (writers: readonly string[]) => string[], use?: TargetUse): Promise<void> {
    const { source, target } = this.#deps;
    const saving = source.updateState((text) => {
      const { writers, targets = [] } = this.#stateIn(text);
      const others = targets.filter((each) => each !== this.#targetId);
      const state: SavedState = {
        identity: source.identity,
        writers: change(writers),
        isUnused: use === "first" || undefined,
        targets: use === "used" ? [...others, this.#targetId].slice(-TARGETS_MAX) : targets,
      };
      return JSON.stringify(state);
    });
    return target.unlessCanceled(saving);
  }

  async #knownWriters(): Promise<readonly string[]> {
    return (await this.#savedState()).writers;
  }

  async #savedState(): Promise<SavedState> {
    const { source, target } = this.#deps;
    return this.#stateIn(await target.unlessCanceled(source.readState()));
  }

  #stateIn(text: string | undefined): SavedState {
    const { identity } = this.#deps.source;
    try {
      const state = JSON.parse(text ?? "null") as SavedState | null;
      if (state?.identity === identity) return state;
    } catch {
      // A damaged state proves nothing.
    }
    return { identity, writers: [] };
  }
}

function deletionsOf({ content }: LogTail): readonly Deletion[] {
  return content?.deletions ?? [];
}

function causeOf({ lostObject: object }: FoundLog): GapCause {
  return object === undefined ? { type: "dropped" } : { type: "lost", object };
}

function originOf({
  record,
  tail,
  witness,
}: TimelineFacts): Pick<LogHead, "timelineId" | "lineageId" | "notBeforeTs"> {
  const { timelineId = "" } = record ?? witness ?? tail;
  return {
    timelineId,
    lineageId: (record ?? witness)?.lineageId,
    notBeforeTs: record?.notBeforeTs ?? 0,
  };
}

function endOf({ record, tail, witness }: TimelineFacts): Pick<LogHead, "writerId" | "lastTs"> {
  const { writerId, lastTs } = witness ?? {
    writerId: record?.writerId ?? "",
    lastTs: record?.startTs ?? 0,
  };
  return {
    writerId: tail.writerId ?? writerId,
    lastTs: tail.content ? lastTsOf(tail.content) : lastTs,
  };
}

function unlessUnreadable(error: unknown): undefined {
  if (!isKvsError(error, "ARCHIVE_KEY_MISMATCH", "KEY_UNKNOWN_MASTER")) unlessLost(error);
}

function targetInUse(timeline: number): KvsError {
  const message =
    "the backup target contains backups of another database, " +
    "possibly the one from which this one was copied or restored; " +
    `choose another target, or, if that database no longer exists, take over its timeline ${timeline}`;
  return archiveError("ARCHIVE_TARGET_IN_USE", message, { details: { timeline } });
}

function keyMissing(timeline: number): KvsError {
  const message =
    "the backups in the target are encrypted, and this database has no key for them; " +
    `supply the key, or take over timeline ${timeline} to continue without encryption`;
  return archiveError("ARCHIVE_KEY_MISMATCH", message, { details: { timeline } });
}

function overtaken(): KvsError {
  const message =
    "another writer changed the backup target at the same time; the backup will retry";
  return archiveError("ARCHIVE_TARGET_IN_USE", message, { retryable: true });
}
