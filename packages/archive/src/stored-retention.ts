/**
 * The retention time of a target is stored in the target, so that a writer without the setting
 * deletes nothing that another writer has protected.
 *
 * 1. The last object in `retention/` is in force. A change adds an object, since none is overwritten.
 * 2. The objects are never encrypted, so they stay readable when the key setting changes.
 * 3. Release 0.2.0 stored no retention time. If it has deleted the beginning of the log, the oldest
 *    full backup was past that time, so its age is an upper bound. Otherwise any time is possible,
 *    and every backup is kept until a writer has the setting.
 */
import { archiveError } from "./archive-error.ts";
import { type RetentionRecord, nameOf, numberOf, startedMsOf, timelineOf } from "./layout.ts";
import { type ObjectOrigin } from "./object-format.ts";
import { type TargetClient, lastOf, unlessLost } from "./target-client.ts";

const RETAIN_MS_DEFAULT: number = 7 * 86_400_000;

export interface Retention {
  /** `Infinity` if rule 3 finds no bound. */
  readonly retainMs: number;
  /** The name under which `retainMs` has yet to be stored, or `undefined` if there is nothing to store. */
  readonly newName: string | undefined;
}

export interface RetentionRequest {
  /** The newest timeline. */
  readonly timeline: number;
  /** The writer's setting. */
  readonly retainMs: number | undefined;
  /** The time for a target without backups. It is the writer's previous one if the target was emptied. */
  readonly initialMs: number | undefined;
  readonly nowMs: number;
}

/** Returns the retention time that applies. It changes nothing in the target. */
export async function findRetention(
  target: TargetClient,
  request: RetentionRequest,
): Promise<Retention> {
  const name = await lastOf(target.list("retention/"));
  const storedMs = await readRetainMs(target, name);
  const retainMs = request.retainMs ?? storedMs ?? (await inferRetainMs(target, request));
  const isUnknown = request.retainMs === undefined && retainMs === Infinity;
  if (retainMs === storedMs || isUnknown) return { retainMs, newName: undefined };
  const last = name ?? nameOf("retention", 0, 0);
  const timeline = Math.max(request.timeline, timelineOf(last));
  return { retainMs, newName: nameOf("retention", timeline, numberOf(last) + 1) };
}

/** Stores what `findRetention` has returned. @throws {KvsError} errors of the target. */
export async function storeRetention(
  target: TargetClient,
  origin: ObjectOrigin,
  { retainMs, newName }: Retention,
): Promise<void> {
  if (newName === undefined) return;
  const record: RetentionRecord = { retainMs: retainMs === Infinity ? null : retainMs };
  if (await target.withoutKey().createRecord(newName, origin, record)) return;
  // The object is from an earlier attempt of this writer, or from a deposed leader.
  if ((await readRetainMs(target, newName)) === retainMs) return;
  const message = "another writer changed the backup's retention time; the backup will retry";
  throw archiveError("ARCHIVE_TARGET_IN_USE", message, { retryable: true });
}

/** A damaged object counts as missing, which rule 3 makes safe. */
async function readRetainMs(
  target: TargetClient,
  name: string | undefined,
): Promise<number | undefined> {
  if (name === undefined) return undefined;
  const record = await target.withoutKey().readRecord<RetentionRecord>(name).catch(unlessLost);
  return record && (record.retainMs ?? Infinity);
}

async function inferRetainMs(
  target: TargetClient,
  { initialMs = RETAIN_MS_DEFAULT, nowMs }: RetentionRequest,
): Promise<number> {
  const manifest = await firstOf(target.list("manifests/"));
  if (manifest === undefined) return initialMs;
  const segment = await firstOf(target.list("log/"));
  if (segment === undefined || numberOf(segment) === 0) return Infinity;
  return Math.max(RETAIN_MS_DEFAULT, nowMs - startedMsOf(manifest));
}

async function firstOf(names: AsyncIterable<string>): Promise<string | undefined> {
  for await (const name of names) return name;
  return undefined;
}
