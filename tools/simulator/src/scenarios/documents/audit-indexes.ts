import { isKvsError } from "@kvs/env";
import { checkIndexes } from "@kvs/query/engine/internal";
import { type Store } from "@kvs/txn";
import { type ClusterNotes } from "../cluster/cluster-notes.ts";

/**
 * Compares the rows of each index with the documents.
 *
 * @param mayFail Whether the store may be unreadable, closed or replaced meanwhile.
 */
export async function auditIndexes(
  store: Store,
  notes: ClusterNotes,
  mayFail = false,
): Promise<void> {
  try {
    for (const problem of await checkIndexes(store)) notes.broke("indexes are whole", problem);
    notes.probe("indexes-checked");
  } catch (error) {
    if (!mayFail || !isKvsError(error)) throw error;
  }
}
