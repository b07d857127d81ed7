import { decodeUtf8, encodeUtf8, isUtf8 } from "@kvs/codec/internal";
import { type Environment, Mutex, assert, readFile } from "@kvs/env/internal";
import { type Store, replaceFile } from "@kvs/txn/internal";
import { type BackupSource, storeContents } from "./backup-source.ts";

export interface StoreSourceOptions extends Pick<
  BackupSource,
  "identity" | "describe" | "skipToNewest" | "leads"
> {
  /** The store's directory. The writers' state is its file `backup`, which no copy or restore of the store contains. */
  readonly path: string;
}

/**
 * Makes a store that is not replicated the source of a backup, and starts its commit stream. Call it before the first write.
 *
 * @param store Opened with the option `commitStream`.
 * @throws {KvsError} as `Store.raiseFormat`.
 *
 * @example
 * ```ts
 * const store = await Store.open(environment, { path, commitStream: { holdBytes: 1 << 30 } });
 * const source = await openStoreSource(environment, store, { path, identity: realpathSync(path) });
 * const writer = BackupWriter.start(environment, { source, target });
 * ```
 */
export async function openStoreSource(
  environment: Environment,
  store: Store,
  { path, ...given }: StoreSourceOptions,
): Promise<BackupSource> {
  const stream = store.commitStream;
  assert(stream !== undefined, "a store that is backed up was opened with commitStream");
  await stream.start();
  const statePath = `${path}/backup`;
  const updates = new Mutex();
  const readState = async (): Promise<string | undefined> => {
    const bytes = await readFile(environment.disk, statePath);
    return bytes !== undefined && isUtf8(bytes) ? decodeUtf8(bytes) : undefined;
  };
  return {
    ...storeContents(environment, () => store, { path, holdBytes: stream.holdBytes }),
    ...given,
    after: (timestamp, bytes) => stream.after(timestamp, bytes),
    release: (timestamp) => stream.release(timestamp),
    readState,
    updateState: (change) =>
      updates.run(async () =>
        replaceFile(environment, path, statePath, encodeUtf8(change(await readState()))),
      ),
  };
}
