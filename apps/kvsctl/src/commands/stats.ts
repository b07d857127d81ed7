import { type Invocation, withSource } from "../invocation.ts";
import { momentOf } from "../version-time.ts";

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
        ...(figures.history
          ? [["oldest kept moment", momentOf(figures.history.oldestVersion)]]
          : []),
        ["on disk", megabytes(figures.diskBytes)],
        ["page cache in use", megabytes(figures.memoryBytes)],
        ["log since checkpoint", megabytes(figures.logBytes)],
        ["open cursors", figures.openCursors],
        ["open transactions", transactions.open],
        ["oldest of them", `${(transactions.oldestMs / 1000).toFixed(1)} s`],
        ["locked keys, waits", `${transactions.locks}, ${transactions.waits}`],
        ["in doubt", transactions.inDoubt],
        ["committed, rolled back", `${transactions.committed}, ${transactions.rolledBack}`],
        ["conflicts, deadlocks", `${transactions.conflicts}, ${transactions.deadlocks}`],
      ],
    );
  });
}

export function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
