import { PAGE_BYTES } from "@kvs/pager";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { expect, test } from "vitest";

import { bytes, newStorage, put, withStore } from "./fixture.ts";

const CALLERS = 100;
/** More than a leaf holds. */
const ROWS_APART = 5;
const READ_MS = 10;

const keyOf = (row: number): string => `row ${String(row).padStart(4, "0")}`;

test("the leaves of all batches that wait are read side by side, however many wait", async () => {
  const storage = newStorage();
  const rows = Array.from({ length: CALLERS * ROWS_APART }, (_, row) => ({
    key: bytes(keyOf(row)),
    value: new Uint8Array(900),
  }));
  await withStore(storage, (store) => store.load(rows).then(() => store.close()));
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined =>
    operation === "readAt" ? { type: "delay", micros: READ_MS * 1000 } : undefined;

  const simulatedMs = await withStore(
    storage,
    async (store, { clock }) => {
      const startMs = clock.monotonicMs();
      const putOne = (caller: number): Promise<unknown> =>
        store.batch([put(keyOf(caller * ROWS_APART), "short")]);
      await Promise.all(Array.from({ length: CALLERS }, (_, caller) => putOne(caller)));
      return clock.monotonicMs() - startMs;
    },
    { store: { memoryBytes: 1024 * PAGE_BYTES }, world: { disk: { onCall } } },
  );

  expect(simulatedMs).toBeGreaterThan(READ_MS);
  expect(simulatedMs).toBeLessThan((CALLERS / 10) * READ_MS);
});
