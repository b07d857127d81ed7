import type { ConnectedDatabase } from "@kvs/client";
import type { Database, OperationDescription } from "@kvs/protocol";
import { expect, vi } from "vitest";

/** Matches nothing, and takes a billion steps over the documents of `fillRunaway`. */
export const RUNAWAY_FILTER = {
  $expr: {
    $lt: [{ $reduce: { input: { $range: [0, "$n"] }, initialValue: 0, in: "$$this" } }, 0],
  },
};

export async function fillRunaway(db: Database, collection: string): Promise<void> {
  await db.collection(collection).insertMany(Array.from({ length: 5000 }, () => ({ n: 200_000 })));
}

/** Waits until the server has this many operations on a collection. */
export async function untilOperations(
  db: ConnectedDatabase,
  collection: string,
  count: number,
): Promise<void> {
  const list = async (): Promise<OperationDescription[]> =>
    (await db.operations().list()).operations.filter((each) => each.collection === collection);
  await vi.waitFor(async () => expect(await list()).toHaveLength(count), 120_000);
}
