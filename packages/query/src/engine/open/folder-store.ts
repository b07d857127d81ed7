/** What `open` needs of the store in a folder. This process may have it alone, or share it with others. */
import { type Environment } from "@kvs/env";
import { type DatabaseExecutor } from "@kvs/protocol";
import { type StoreOptions } from "@kvs/txn";
import { type ContinuousBackup } from "./backup-options.ts";
import { type BackupPlan, openEngine } from "./open-database.ts";

export interface FolderStore {
  executor(database: string): Promise<DatabaseExecutor>;
  readonly backup: ContinuousBackup | undefined;
  close(): Promise<void>;
}

export interface FolderRequest {
  readonly store: StoreOptions;
  readonly backup?: { readonly url: string; readonly plan: () => BackupPlan } | undefined;
  /** Tells the folder, once it exists, from every copy of it. */
  readonly identify: () => string;
}

export type FolderOpener = (
  environment: Environment,
  request: FolderRequest,
) => Promise<FolderStore>;

/** Opens the store for this thread alone. @throws {KvsError} as `openEngine`. */
export async function openAlone(
  environment: Environment,
  request: FolderRequest,
): Promise<FolderStore> {
  const opened = await openEngine(environment, request.store, request.backup?.plan());
  return {
    executor: async (database) => opened.engine.database(database).executor,
    backup: opened.backup,
    close: () => opened.close(),
  };
}
