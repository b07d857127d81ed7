import { definedOptions, optionsOf } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { type WalOptions, resolveWalOptions } from "../src/wal-options.ts";
import { Wal } from "../src/wal.ts";

/** The options of `openWal`. */
export type OpenWalOptions = Omit<WalOptions, "path">;

/** A segment is filled with zeros when it is made, so a new log begins with a short one. */
const GROWING_SEGMENTS = { smallestSegmentBytes: 64 << 10 };

/**
 * Opens the log in a folder, or creates an empty one. The folder stays locked until the log is
 * closed.
 *
 * @param path A folder for the log alone, which is created if necessary.
 * @param options Without `segmentBytes`, segments grow with the log's use, from 64 KiB to 64 MiB.
 * @throws {KvsError} `DISK_LOCKED` if the log is already open, in this process or another; the
 *   errors of `Wal.open`.
 *
 * @example
 * ```ts
 * const wal = await openWal("./log");
 * await wal.write(new TextEncoder().encode("deposit 100"));
 * await wal.close();
 * ```
 */
export async function openWal(path: string, options: OpenWalOptions = {}): Promise<Wal> {
  optionsOf({})("options", options);
  const defaults = options.segmentBytes === undefined ? GROWING_SEGMENTS : {};
  const walOptions = { ...defaults, ...definedOptions(options), path };
  resolveWalOptions(walOptions); // rejects wrong options before the folder is created
  const environment = createNodeEnvironment();
  await environment.disk.makeDirectory(path);
  const lock = await environment.disk.lock(`${path}/lock`);
  try {
    const wal = await Wal.open(environment, walOptions);
    const closeFiles = wal.close.bind(wal);
    wal.close = () => closeFiles().finally(() => lock.release());
    return wal;
  } catch (error) {
    await lock.release();
    throw error;
  }
}
