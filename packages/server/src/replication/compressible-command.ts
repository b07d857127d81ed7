import { isKvsError } from "@kvs/env";
import { type DatabaseEngine } from "@kvs/query/engine";
import { BatchReader, MAIN_TREE } from "@kvs/txn";
import { decodeCommand } from "./command.ts";
import { CLUSTER_DATABASE } from "./membership-store.ts";

/** Rows of indexes and of expiry name no database. After this many of them, a command stays plain. */
const ROWS_MAX = 4096;

/**
 * Whether a command is one write of one client into a database of users, and so may be compressed. A command without a
 * number may mix the keys of many callers, as the removal of expired values does. The cluster's own database has the
 * secrets of accounts beside their names.
 *
 * @param engine The leader's. It knows the collections that it has used; a command about another one stays plain.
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
