import { formatSize } from "@kvs/env/internal";
import type { HistoryStatus } from "@kvs/protocol";
import type { Invocation } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { momentOf } from "../version-time.ts";
import { inSeconds } from "../units.ts";

/** Prints what the database holds. */
export function stats(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const figures = await database.stats();
    if (output.isJson) {
      await output.value(figures);
      return;
    }
    const { transactions } = figures;
    await output.table(
      ["", "value"],
      [
        ["database", figures.name],
        ["collections", figures.collections.join(", ") || "none"],
        ["newest version", figures.version],
        ...(figures.history ? historyRows(figures.history) : []),
        ["on disk", formatSize(figures.diskBytes)],
        ["page cache in use", formatSize(figures.memoryBytes)],
        ["log since checkpoint", formatSize(figures.logBytes)],
        ["open cursors", figures.openCursors],
        ["open transactions", transactions.open],
        ["oldest transaction", inSeconds(transactions.oldestMs)],
        ["locked keys, waits", `${transactions.locks}, ${transactions.waits}`],
        ["in doubt", transactions.inDoubt],
        ["committed, rolled back", `${transactions.committed}, ${transactions.rolledBack}`],
        ["conflicts, deadlocks", `${transactions.conflicts}, ${transactions.deadlocks}`],
      ],
    );
  });
}

function historyRows(status: HistoryStatus): string[][] {
  const { oldestVersion, oldestMs, isShortened, bytes, maxBytes } = status;
  const cause = isShortened === true ? ", because the history has reached its size limit" : "";
  const limit = maxBytes === undefined ? "" : ` of ${formatSize(maxBytes)}`;
  return [
    ["history starts at", momentOf(oldestVersion, oldestMs) + cause],
    ...(bytes === undefined ? [] : [["history on disk", formatSize(bytes) + limit]]),
  ];
}
