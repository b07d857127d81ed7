import { type Environment, definedOptions, requirePath, syncParents } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { noLog } from "../src/log-gate.ts";
import { createPageFile } from "../src/page-file.ts";
import { NO_PAGE, toPageLsn } from "../src/page-id.ts";
import { closed } from "../src/pager-error.ts";
import { type PagerOptions } from "../src/pager-options.ts";
import { Pager } from "../src/pager.ts";
import { checkOpenOptions, checkPager, checkedGate } from "../src/pager-checks.ts";

/**
 * The options of `openPager`. By default, page writes do not wait for a log, and `fileId` and
 * `epoch` are 1.
 */
export type OpenPagerOptions = Partial<Omit<PagerOptions, "path" | "readOnly">>;

/**
 * Opens the page file in a folder, or creates one that holds only its header. The folder stays
 * locked until the pager is closed. Without a `gate`, `close` first writes and syncs all changed
 * pages, because no log holds those changes.
 *
 * @param path A folder for the pager alone, which is created if necessary. The file in it is called
 *   `pages`.
 * @throws {KvsError} `DISK_LOCKED` if the file is already open, in this process or another;
 *   `BAD_ARGUMENT`; the errors of `Pager.open`.
 *
 * @example
 * ```ts
 * const pager = await openPager("./pages", { memoryBytes: 1 << 20 });
 * await pager.grow(100);
 * await pager.close();
 * ```
 */
export async function openPager(path: string, options: OpenPagerOptions = {}): Promise<Pager> {
  requirePath(path);
  checkOpenOptions("options", options);
  const environment = createNodeEnvironment();
  const { disk } = environment;
  const gate = options.gate === undefined ? noLog : checkedGate(options.gate);
  const settings = { fileId: 1, epoch: 1, ...definedOptions(options), gate, path: `${path}/pages` };
  await disk.makeDirectory(path);
  const lock = await disk.lock(`${path}/lock`);
  try {
    if ((await disk.stat(settings.path)) === undefined) {
      await syncParents(environment.disk, path);
      await createEmptyFile(environment, settings);
    }
    const pager = await Pager.open(environment, settings);
    const closeFile = gate === noLog ? flushingClose(pager) : pager.close.bind(pager);
    let closing: Promise<void> | undefined;
    // A second `Pager.close` returns at once, and must not release the lock while the first still waits for writes.
    pager.close = () => (closing ??= closeFile().finally(() => lock.release()));
    checkPager(pager, environment.hooks, () => {
      if (closing !== undefined) throw closed(settings.path);
    });
    return pager;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Returns a `close` that saves all changes first, unless the pager has already failed. */
function flushingClose(pager: Pager): () => Promise<void> {
  const flushBefore = pager.flushBefore.bind(pager);
  const datasync = pager.datasync.bind(pager);
  const close = pager.close.bind(pager);
  return () =>
    pager.error === undefined
      ? flushBefore(toPageLsn(Number.MAX_SAFE_INTEGER)).then(datasync).finally(close)
      : close();
}

function createEmptyFile(environment: Environment, options: PagerOptions): Promise<void> {
  const { random } = environment;
  return createPageFile(environment, options.path, {
    storeId: [random.nextUint32(), random.nextUint32()],
    fileId: options.fileId,
    epoch: options.epoch,
    checkpointLsn: toPageLsn(0),
    redoLsn: toPageLsn(0),
    catalogRoot: NO_PAGE,
    regionCount: 0,
    publishedTimestamp: 0,
    nextTreeId: 1,
    isClean: true,
  });
}
