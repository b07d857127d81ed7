import { isKvsError } from "@kvs/env";
import { type DatabaseEngine } from "@kvs/query/engine";
import { BatchReader, MAIN_TREE } from "@kvs/txn/internal";
import { decodeCommand } from "./command.ts";
import { CLUSTER_DATABASE } from "./membership/membership-store.ts";

/** The most rows that are examined to find the database. Rows of indexes and of expiry do not name one. */
const ROWS_MAX = 4096;

/**
 * Whether a command may be compressed on its way to other nodes. The compressed length could reveal one party's data to
 * another whose data are compressed with them. So only one client's write to a user's database qualifies. A command
 * without a number may mix the keys of many callers, as the removal of expired values does. The cluster's own database
 * holds the secrets of accounts beside their names.
 *
 * @param engine The leader's engine. It knows only the collections that it has used, so a command about any other
 *   collection is not compressed.
 */
export function isCompressibleCommand(
  command: Uint8Array,
  engine: Pick<DatabaseEngine, "databaseOf"> | undefined,
): boolean {
  try {
    const { sequence, batch } = decodeCommand(command);
    if (engine === undefined || sequence === 0) return false;
    const rows = new BatchReader().reset(batch);
    for (let left = ROWS_MAX; left > 0 && rows.next(); left--) {
      if (rows.tree !== MAIN_TREE) return false;
      const database = engine.databaseOf(batch.subarray(rows.keyFrom, rows.keyTo));
      if (database !== undefined) return database !== CLUSTER_DATABASE;
    }
    return false;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return false; // a newer release wrote it
  }
}
