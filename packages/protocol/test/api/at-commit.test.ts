import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { NotedWrites, NotingWrites } from "../../src/api/transactions/at-commit.ts";
import { PLAIN, type TransactionExecutor } from "../../src/executors/executor.ts";

/** Commits one put on a transaction whose commit is lost, and whose put fails with this code. */
function commitAfterFailure(code: string): unknown {
  const execute = async ({ type }: { type: string }): Promise<void> => {
    if (type === "put") throw new KvsError(code, "the put has failed", { outcome: "none" });
    if (type === "commit")
      throw new KvsError("CONNECTION_LOST", "rolled back", { outcome: "none", retryable: true });
  };
  const inner = { id: "t", isOpen: true, isAwaited: false, takesAtCommit: true, execute };
  const writes = new NotedWrites(inner as TransactionExecutor, new Set());
  new NotingWrites(writes).put("a", 1);
  return writes.execute({ type: "commit" }, PLAIN);
}

test("a write that only the rollback has ended does not hide the commit's retryable error", async () => {
  await expect(commitAfterFailure("TXN_ENDED")).rejects.toMatchObject({
    code: "CONNECTION_LOST",
    retryable: true,
  });
});

test("a write's own failure takes precedence over the commit's", async () => {
  await expect(commitAfterFailure("VERSION_MISMATCH")).rejects.toMatchObject({
    code: "VERSION_MISMATCH",
    details: { atCommit: 0 },
  });
});
