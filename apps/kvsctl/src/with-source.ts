import type { Database } from "@kvs/protocol";
import type { DataFolder, FolderAccess } from "./data-folder.ts";
import {
  CommandFailure,
  type ConnectOptions,
  type FolderFlags,
  type Invocation,
  withDatabase,
} from "./invocation.ts";

interface SourceOptions extends Partial<FolderAccess> {
  /** Whether the command is about all databases, so that it does not matter which one is open. */
  readonly isOfStore?: boolean;
  readonly connection?: ConnectOptions;
}

/**
 * Runs `use` with the database of a data command: that of `--data-dir`, or else that of the server.
 * `use` also gets the open folder, if there is one. The folder is read-only unless the command is
 * declared as `writing`, or passes `isWritable`.
 */
export async function withSource<T>(
  invocation: Invocation,
  use: (database: Database, folder?: DataFolder) => Promise<T>,
  { isOfStore = false, connection, ...access }: SourceOptions = {},
): Promise<T> {
  const at = invocation.options.at?.at;
  // The past has all methods of a database, and refuses those that make no sense.
  const asOf = (database: Database): Database =>
    at ? (database.at("version" in at ? at.version : new Date(at.timeMs)) as Database) : database;
  const folder = await openSourceFolder(invocation, access);
  if (folder === undefined)
    return withDatabase(invocation, (database) => use(asOf(database)), connection);
  try {
    const database = await folder.open(invocation.options.folder?.database ?? "default");
    const names = isOfStore ? [] : await database.databases();
    if (names.length > 0 && !names.includes(database.name)) {
      const advice = `use --database to select one that does: ${names.join(", ")}`;
      process.stderr.write(`kvsctl: the database ${database.name} has no data; ${advice}\n`);
    }
    return await use(asOf(database), folder);
  } finally {
    await folder.close();
  }
}

/** Opens the folder of `--data-dir`. Returns `undefined` if the command asks a server. */
export async function openSourceFolder(
  invocation: Invocation,
  access: Partial<FolderAccess>,
): Promise<DataFolder | undefined> {
  const flags = folderOf(invocation);
  if (flags === undefined) return undefined;
  const { openFolder } = await import("./data-folder.ts"); // it loads the whole server
  const mayBeStale = invocation.options.consistency === "local";
  return openFolder(flags, { mayBeStale, isWritable: flags.isWritable, ...access });
}

/** Refuses an option that waits for new commits if no other process can write to the folder. */
export function requireWriters(option: string, folder: DataFolder | undefined): void {
  if (folder === undefined || folder.isShared) return;
  throw new CommandFailure(
    `${option} waits for changes, so it requires a server, or a folder that a running application has opened with {shared: true}`,
  );
}

function folderOf({ options }: Invocation): FolderFlags | undefined {
  const { dataDir, ...flags } = options.folder ?? {};
  if (dataDir !== undefined) return { dataDir, ...flags };
  if (flags.database === undefined) return undefined;
  throw new CommandFailure(
    "--database requires --data-dir; for a server, put the database name in --url",
  );
}
