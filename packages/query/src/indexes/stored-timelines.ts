/**
 * Reads the timelines of a cluster's data, which the server keeps under a key of its own database. A promotion, a restore
 * and a recovery each begin a timeline, and commit that key before they take writes. Format: docs/formats/history.md.
 */
import { decodeDocument, encodeKey } from "@kvs/codec";
import type { Timestamp } from "@kvs/txn";
import type { RowView } from "../rows/row-access.ts";
import { decodeValueRow, rowKey } from "../rows/rows.ts";
import { listKey, readListed } from "./space-list.ts";

export const HISTORY_ROW = { database: "_cluster", key: "history" } as const;

export interface StoredTimelines {
  /** The oldest comes first. Data that were never followed or backed up have none. */
  readonly timelines: readonly Timeline[];
  /** The commit that has written the list; 0 if there is none. */
  readonly version: Timestamp;
}

export interface Timeline {
  readonly id: string;
  /** The last commit that it shares with the timeline before it. */
  readonly forkTs: Timestamp;
}

export async function readTimelines(rows: Pick<RowView, "read">): Promise<StoredTimelines> {
  const { space } = readListed(await rows.read(listKey(HISTORY_ROW.database, "kv", "")));
  const row =
    space === undefined ? undefined : await rows.read(rowKey(space, encodeKey(HISTORY_ROW.key)));
  if (row === undefined) return { timelines: [], version: 0 };
  const timelines = decodeDocument(decodeValueRow(row.value).value) as unknown as Timeline[];
  return { timelines, version: row.version };
}
