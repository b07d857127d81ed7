import { type Environment, throwIfCanceled } from "@kvs/env/internal";
import { type Timestamp } from "@kvs/txn";
import { damagedObject } from "./archive-error.ts";
import { type BackupSource } from "./backup-source.ts";
import { type NamedManifest } from "./inspect-timeline.ts";
import { type HashRecord, type Manifest, nameOf } from "./layout.ts";
import { type LogHead } from "./log-shipper.ts";
import { type TargetClient } from "./target-client.ts";

export interface FullBackupDependencies {
  readonly environment: Environment;
  readonly source: BackupSource;
  readonly target: TargetClient;
  readonly partBytes: number;
  /** The end of the log as it is now. */
  readonly head: () => LogHead | undefined;
  /** Waits until the log has reached a commit, however long the target fails. */
  readonly untilArchived: (timestamp: Timestamp) => Promise<LogHead>;
}

/**
 * Uploads a hot copy in parts, and then its manifest. The manifest waits until the log has every commit that the copy may
 * hold. Those segments could only be created by the target's owner, so no other database's copy ever gets a manifest.
 *
 * Memory: three parts. One is filled while the one before is uploaded.
 *
 * @param start The end of the log before the copy begins.
 * @returns `undefined` if the timeline has ended meanwhile.
 */
export async function uploadFullBackup(
  deps: FullBackupDependencies,
  start: LogHead,
  id: string,
): Promise<NamedManifest | undefined> {
  const { environment, source, target, untilArchived } = deps;
  const { timeline, timelineId, notBeforeTs, lineageId } = start;
  let [parts, bytes, storedBytes] = [0, 0, 0];
  let uploading: Promise<unknown> = Promise.resolve();
  try {
    for await (const content of inParts(source.copy(), deps.partBytes)) {
      if (deps.head()?.timelineId !== timelineId) return undefined;
      const name = nameOf("parts", timeline, id, parts++);
      const packed = await target.pack(name, start, content);
      bytes += content.length;
      storedBytes += packed.length;
      await uploading;
      // Nobody else uses this name. If it is taken, the answer to an earlier try was lost.
      uploading = target.upload(name, packed);
      uploading.catch(() => undefined); // it is reported when it is awaited
    }
  } finally {
    await uploading;
  }
  const version = source.lastTs();
  const end = await untilArchived(version);
  if (end.timelineId !== timelineId) return undefined;
  const present = await target.countParts(timeline, id);
  if (present < parts) {
    // A successor removes the parts of a leader that stood still. That is no damage, and a deposed leader fails here.
    await target.unlessCanceled(source.readState());
    throw damagedObject(nameOf("parts", timeline, id, present), "is missing");
  }
  const manifest: Manifest = {
    version,
    notBeforeTs,
    lineageId,
    history: await source.history?.(),
    firstSegment: start.segment + 1,
    lastSegment: end.segment,
    parts,
    bytes,
    storedBytes,
    completedMs: environment.clock.wallMs(),
  };
  const name = nameOf("manifests", timeline, id);
  await target.createRecord(name, start, manifest);
  return { ...manifest, name };
}

/** Records a hash of the source's contents, once the log has reached its version. `verifyBackup` compares with it. */
export async function recordHash(deps: FullBackupDependencies, start: LogHead): Promise<void> {
  const { source, target, untilArchived } = deps;
  const { version, hash } = await source.hash(target.signal);
  throwIfCanceled(target.signal);
  const end = await untilArchived(version);
  if (end.timelineId !== start.timelineId) return;
  await target.createRecord(nameOf("hashes", end.timeline, version), end, {
    hash,
  } satisfies HashRecord);
}

/** Each part is valid until the next is asked for. */
async function* inParts(
  chunks: AsyncIterable<Uint8Array>,
  partBytes: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const part = new Uint8Array(partBytes);
  let length = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + partBytes - length);
      part.set(piece, length);
      at += piece.length;
      length += piece.length;
      if (length < partBytes) continue;
      yield part;
      length = 0;
    }
  }
  if (length > 0) yield part.subarray(0, length);
}
