import { type Environment } from "@kvs/env";
import { type Folder, numberOf, timelineOf } from "./layout.ts";
import { isLocked } from "./object-store.ts";
import { findLeads } from "./stored-leads.ts";
import { type FoundBackup, Survey } from "./survey.ts";
import { type TargetClient, lastOf } from "./target-client.ts";

/** Deletions under way at a time. */
const DELETES_MAX = 16;

export interface RetentionRule {
  /** Every moment of this time before now stays restorable. */
  readonly retainMs: number;
  /** When the full backup after the one completed at `lastMs` is due. Without it, rule 5 does not apply. */
  readonly nextDueMs?: (lastMs: number) => number;
  /** Writers that upload no full backup at present. The parts that they left without a manifest are removed. */
  readonly idleWriters: readonly string[];
  /**
   * The ids of unfinished full backups whose parts an earlier run has removed; this run adds to them. A deposed leader's
   * manifest may still arrive afterwards, and would look like damage until its time of retention is over.
   */
  readonly abandoned: Set<string>;
}

/**
 * Removes what no moment within the retention time needs.
 *
 * 1. The newest complete full backup from before that time stays, with everything after it. Nothing older is removed until
 *    there is such a backup, so the last one stays however old it is.
 * 2. Manifests go first. After a crash, what they named is garbage, and the next run removes it.
 * 3. Segments go in ascending order, and the one before the oldest needed segment stays. A writer therefore always finds the
 *    end of the log, and a stale writer finds its own newest segment gone before the next name is free.
 * 4. An immutable container keeps objects for a time of its own. A full backup whose manifest it keeps stays whole, with the log
 *    behind it. That is no failure, and a later run removes them.
 * 5. A full backup that is overdue by more than the retention time may mean that the clock has jumped ahead. The window before
 *    that pause then stays until a backup from after the pause is older than the retention time.
 */
export async function applyRetention(
  environment: Environment,
  target: TargetClient,
  rule: RetentionRule,
): Promise<void> {
  const { idleWriters, abandoned } = rule;
  const survey = await Survey.of(target);
  const usable = await survey.usable();
  const cutMs = cutOf(usable, rule, environment.clock.wallMs());
  const oldest = usable.findLast(({ completedMs }) => completedMs <= cutMs);
  const retained = oldest === undefined ? survey.backups : backupsFrom(survey.backups, oldest);
  const manifests = new Set<string>();
  const locked = await remove(target, "manifests", (name) => {
    const id = name.split("/")[2]!;
    if (abandoned.has(id) && usable.every((backup) => backup.id !== id)) return true;
    const isReadable = survey.backups.some((backup) => backup.id === id);
    const isOld = isReadable
      ? !retained.some((backup) => backup.id === id)
      : isBefore(name, oldest);
    if (!isOld) manifests.add(id);
    return isOld;
  });
  for (const name of locked) manifests.add(name.split("/")[2]!);
  // It is `oldest`, unless the container keeps an earlier one.
  const first = oldest && survey.backups.find(({ id }) => manifests.has(id));
  await remove(target, "parts", (name) => {
    const id = name.split("/")[2]!;
    if (manifests.has(id)) return false;
    if (isBefore(name, first)) return true;
    const isAbandoned = idleWriters.some((writerId) => id.endsWith(writerId));
    if (isAbandoned) abandoned.add(id);
    return isAbandoned;
  });
  const inForce = (await lastOf(target.list("retention/"))) ?? "";
  await remove(target, "retention", (name) => name < inForce);
  const leads = await findLeads(target);
  await remove(target, "leads", (name) => {
    const timeline = timelineOf(name);
    return timeline < (first?.timeline ?? 0) || name < (leads.get(timeline) ?? "");
  });
  if (first === undefined) return;
  const { timeline, version } = first;
  const inTimeline = backupsFrom(survey.backups, first).filter(
    (backup) => backup.timeline === timeline,
  );
  const firstSegment = Math.min(...inTimeline.map((backup) => backup.firstSegment));
  const below = (limit: number) => (name: string) =>
    timelineOf(name) < timeline || (timelineOf(name) === timeline && numberOf(name) < limit);
  await remove(target, "hashes", below(version));
  await remove(target, "deletions", below(firstSegment));
  await remove(target, "log", below(firstSegment - 1));
  await remove(
    target,
    "proofs",
    (name) => numberOf(name) < Math.min(cutMs, survey.lastProofMs ?? 0),
  );
  await remove(target, "timelines", (name) => timelineOf(name) < timeline);
}

/** The earliest moment that must stay restorable. */
function cutOf(usable: readonly FoundBackup[], rule: RetentionRule, nowMs: number): number {
  const { retainMs, nextDueMs } = rule;
  const cutMs = nowMs - retainMs;
  const at = usable.findLastIndex(({ completedMs }) => completedMs <= cutMs);
  if (at < 0 || nextDueMs === undefined) return cutMs;
  const lastMs = usable[at]!.completedMs;
  const overdueMs = (usable[at + 1]?.completedMs ?? nowMs) - nextDueMs(lastMs);
  return overdueMs > retainMs ? lastMs - retainMs : cutMs;
}

function backupsFrom(backups: readonly FoundBackup[], oldest: FoundBackup): readonly FoundBackup[] {
  return backups.slice(backups.findIndex(({ id }) => id === oldest.id));
}

/** Whether a manifest or a part belongs to a full backup that began before this one. */
function isBefore(name: string, backup: FoundBackup | undefined): boolean {
  if (backup === undefined) return false;
  if (timelineOf(name) !== backup.timeline) return timelineOf(name) < backup.timeline;
  return name.split("/")[2]! < backup.id;
}

/** @returns The names that the target keeps locked. Later names are younger, so only manifests are tried beyond those. */
async function remove(
  target: TargetClient,
  folder: Folder,
  isGarbage: (name: string) => boolean,
): Promise<string[]> {
  const locked: string[] = [];
  const names: string[] = [];
  const removeOne = (name: string): Promise<void> =>
    target.delete(name).catch((error: unknown) => {
      if (!isLocked(error)) throw error;
      locked.push(name);
    });
  for await (const name of target.list(`${folder}/`)) {
    if (isGarbage(name) && names.push(name) >= DELETES_MAX)
      await Promise.all(names.splice(0).map(removeOne));
    if (locked.length > 0 && folder !== "manifests") return locked;
  }
  await Promise.all(names.map(removeOne));
  return locked;
}
