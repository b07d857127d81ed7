/**
 * Encrypts what a store wrote before it had keys. It runs while the store opens, before any caller.
 *
 * 1. Every unencrypted page in use is rewritten through the log, as in a key rotation.
 * 2. The free pages are overwritten with zeros.
 * 3. The log continues in a new file, and all earlier files are removed, not recycled.
 * 4. The key ring records that the store is fully encrypted.
 *
 * Each step can be repeated, so after a crash the next open starts again at step 1. It skips the
 * pages that are done.
 *
 * A key rotation of release 0.2.0 set the ring's flag after step 1 alone. So the flag proves step 4
 * only while the first key is current. A store with later keys also needs the empty file
 * `log/encrypted`. That file moves and is removed with the log, and 0.2.0 ignores it.
 */
import { CopyOnWriteDisk, assert } from "@kvs/env/internal";
import type { StoreDependencies } from "./store-lifecycle.ts";
import { removeTemporaryFiles } from "../base/temporary-file.ts";
import { txnError } from "../base/txn-error.ts";
import type { KeyRotation } from "../keys/key-ring-rotation.ts";
import {
  FIRST_KEY_ID,
  type KeyRing,
  isFullyEncrypted,
  noteFullyEncrypted,
} from "../keys/key-ring.ts";

/**
 * Removes all plain text from the files of a store that has keys. Usually there is nothing to do.
 *
 * @throws {KvsError} `TXN_DAMAGED_STORE` if a damaged page cannot be encrypted; the errors of
 *   `Store.checkpoint` and of the log's archive.
 */
export async function encryptExisting(deps: StoreDependencies): Promise<void> {
  const { environment, path, engine, rotation, queue, checkpointer } = deps;
  const { keys: ring, pager, isNew } = engine;
  if (ring === undefined || rotation === undefined || isNew) return;
  // A reader's changes stay in memory, which a rewrite of the whole store would fill.
  if (environment.disk instanceof CopyOnWriteDisk) return;
  if (await isFullyEncrypted(environment, path)) return;
  const { trace } = environment;
  trace.event("info", "txn.keys", "encrypting the existing data", { path, pages: pager.pageCount });
  await checkpointer.run(); // a header that says "clean" must not stand while pages change
  if (!ring.isAllSealed && !(await rotation.rewritePages()).isComplete) throw damagedPages(path);
  await queue.exclusive(async () => {
    await checkpointer.run();
    await pager.eraseFreePages();
  });
  await replaceLogFiles(deps, ring, rotation);
  await removeTemporaryFiles(environment.disk, path); // those that a crash has left
  await environment.disk.syncDirectory(path);
  if (ring.currentId !== FIRST_KEY_ID) await noteFullyEncrypted(environment, path);
  if (!ring.isAllSealed) await ring.markRewritten([]);
  trace.event("info", "txn.keys", "the existing data is encrypted", { path });
}

/** Step 3. */
async function replaceLogFiles(
  { engine: { wal }, stream, publisher, checkpointer }: StoreDependencies,
  ring: KeyRing,
  rotation: KeyRotation,
): Promise<void> {
  // Unencrypted records precede those of the first key, which is destroyed only after its records.
  const hasPlainRecords = ring.cipherOf(FIRST_KEY_ID) !== undefined;
  // The stream's reader then finds these commits gone. A backup continues with a full backup.
  if (hasPlainRecords) stream?.release(publisher.publishedTs);
  const freshFrom = await rotation.startFreshSegment();
  await wal.archiveFull();
  await checkpointer.run();
  assert(!hasPlainRecords || wal.headPosition >= freshFrom, "no unencrypted segment is left");
}

function damagedPages(path: string): Error {
  const message =
    `the store in ${path} has damaged pages, so its existing data cannot be encrypted; ` +
    "restore it from a backup, or open it with `readOnly` and export the data that is intact";
  return txnError("TXN_DAMAGED_STORE", message, { details: { path } });
}
