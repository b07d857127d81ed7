/**
 * Finds the commits that somebody may want to undo, for the list in each log segment.
 *
 * Drops, replacements, large deletions and large updates are listed as they come. Small deletions are everyday work, and are
 * listed only as a series: many from one collection, without a pause. A series is listed again whenever its count has doubled,
 * because each list costs an upload, and a program may delete a few documents in every second for years.
 *
 * An accident of several commits may begin with small ones, as the drop of a database begins with its few keys. So a series that
 * runs into a listed commit is listed too, however short it is. It keeps an entry of its own, since it may be unrelated.
 */
import { type Clock, TurnBudget } from "@kvs/env";
import { type Timestamp, timestampToMs } from "@kvs/txn/internal";
import { type BackupSource } from "./backup-source.ts";
import { type Deletion, type DeletionNote, type LogSegment, lastTsOf } from "./layout.ts";

/** Deletions from one collection with shorter pauses than this are listed as one: a large one takes many commits. */
const DELETION_PAUSE_MS = 2000;
/** A series is first listed when it has deleted this many documents or keys. */
const SERIES_MIN = 50;

/** The series that may go on, by name. They are lost with their writer, and its successor counts anew. */
export type OpenSeries = ReadonlyMap<string, Series>;

interface Series {
  readonly deletion: Deletion;
  /** Its count when it was last listed, or 0. */
  readonly listedCount: number;
}

/** @param before The series after the segment before. They are not changed, since this segment's upload may fail. */
export async function findDeletions(
  { clock, source }: { readonly clock: Clock; readonly source: BackupSource },
  segment: Pick<LogSegment, "previousTs" | "commits">,
  before: OpenSeries,
): Promise<{ readonly deletions: Deletion[]; readonly series: OpenSeries }> {
  const { commits, previousTs } = segment;
  const turns = TurnBudget.of(clock);
  const found = new Map<string, Deletion>();
  const series = new Map(before);
  const addToSeries = (note: DeletionNote, version: Timestamp, versionBefore: Timestamp): void => {
    const last = series.get(note.name);
    const open = last !== undefined && isOpenAt(last.deletion, version) ? last : undefined;
    const deletion = extended(open?.deletion, note, version, versionBefore);
    const listedCount = open?.listedCount ?? 0;
    const key = `series ${deletion.version} ${note.name}`;
    const isListed = found.has(key) || deletion.count >= Math.max(SERIES_MIN, 2 * listedCount);
    if (isListed) found.set(key, deletion);
    series.set(note.name, { deletion, listedCount: isListed ? deletion.count : listedCount });
  };
  const listBeginning = (name: string, version: Timestamp): void => {
    const { deletion, listedCount } = series.get(name) ?? {};
    if (deletion === undefined || listedCount !== 0 || deletion.version === version) return;
    if (!isOpenAt(deletion, version)) return;
    found.set(`series ${deletion.version} ${name}`, deletion);
    series.set(name, { deletion, listedCount: deletion.count });
  };
  /** The key in `found` of the latest entry of each kind and name. */
  const latest = new Map<string, string>();
  const add = (note: DeletionNote, version: Timestamp, versionBefore: Timestamp): void => {
    const { kind, name } = note;
    if (kind !== "update") listBeginning(note.beginsIn ?? name, version);
    const last = found.get(latest.get(`${kind} ${name}`) ?? "");
    const open = last !== undefined && isContinuedAt(last, version) ? last : undefined;
    const key = `${kind} ${open?.version ?? version} ${name}`;
    latest.set(`${kind} ${name}`, key);
    found.set(key, extended(open, note, version, versionBefore));
  };
  for (let at = 0; at < commits.length && source.describe !== undefined; at++) {
    if (at % 1024 === 1023) await turns.begin();
    const { batch, timestamp: version } = commits[at]!;
    const describing = source.describe(batch);
    if (describing === undefined) continue;
    const versionBefore = commits[at - 1]?.timestamp ?? previousTs;
    for (const note of await describing) {
      if (note.kind === "series") addToSeries(note, version, versionBefore);
      else add(note, version, versionBefore);
    }
  }
  const open = [...series].filter(([, { deletion }]) => isOpenAt(deletion, lastTsOf(segment)));
  const deletions = [...found.values()].toSorted((one, other) => one.version - other.version);
  return { deletions, series: new Map(open) };
}

/** Whether a large deletion or update at this timestamp belongs to an earlier entry of its kind and name. */
export function isContinuedAt(earlier: Deletion, version: Timestamp): boolean {
  return (earlier.kind === "delete" || earlier.kind === "update") && isOpenAt(earlier, version);
}

/** Whether a commit with this timestamp would continue the deletion. */
function isOpenAt({ lastVersion }: Deletion, version: Timestamp): boolean {
  return timestampToMs(version) - timestampToMs(lastVersion) < DELETION_PAUSE_MS;
}

function extended(
  earlier: Deletion | undefined,
  { kind, name, count }: DeletionNote,
  version: Timestamp,
  versionBefore: Timestamp,
): Deletion {
  const first = earlier ?? { kind, name, count: 0, version, versionBefore };
  return { ...first, count: first.count + count, lastVersion: version };
}
