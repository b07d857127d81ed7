import type { Database } from "@kvs/protocol";
import { type FolderFlags, type Invocation, withDatabase, CommandFailure } from "./invocation.ts";

/**
 * Runs `body` with the database of a command: that of `--data-dir`, or else that of the server.
 *
 * @param isOfStore Whether the command is about all databases, so that it does not matter which one is open.
 * @param isWritable Whether the command may change the folder.
 */
export async function withSource<T>(
  invocation: Invocation,
  read: (database: Database) => Promise<T>,
  {
    isOfStore = false,
    isWritable = false,
  }: { readonly isOfStore?: boolean; readonly isWritable?: boolean } = {},
): Promise<T> {
  const flags = folderOf(invocation);
  const at = invocation.options.at?.at;
  // The past has all methods of a database, and refuses those that make no sense.
  const body = (database: Database): Promise<T> =>
    read(
      at ? (database.at("version" in at ? at.version : new Date(at.timeMs)) as Database) : database,
    );
  if (flags === undefined) return withDatabase(invocation, body);
  const { openFolder } = await import("./data-folder.ts"); // it loads the whole server
  const mayBeStale = invocation.options.consistency === "local";
  const folder = await openFolder(flags, { mayBeStale, isWritable });
  try {
    const database = await folder.open(flags.database ?? "default");
    const names = isOfStore ? [] : await database.databases();
    if (names.length > 0 && !names.includes(database.name)) {
      const advice = `use --database to select one that does: ${names.join(", ")}`;
      process.stderr.write(`kvsctl: the database ${database.name} has no data; ${advice}\n`);
    }
    return await body(database);
  } finally {
    await folder.close();
  }
}

/** The folder that a command reads; `undefined` if it asks a server. */
export function folderOf({ options }: Invocation): FolderFlags | undefined {
  const { dataDir, ...flags } = options.folder ?? {};
  if (dataDir !== undefined) return { dataDir, ...flags };
  if (flags.database === undefined) return undefined;
  throw new CommandFailure(
    "--database requires --data-dir; for a server, put the database name in --url",
  );
}
