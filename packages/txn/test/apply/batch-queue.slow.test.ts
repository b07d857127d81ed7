import { PAGE_BYTES } from "@kvs/pager";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { expect, test } from "vitest";

import { bytes, newStorage, put, withStore } from "../fixture.ts";

/** More than a leaf holds. */
const ROWS_APART = 5;

const keyOf = (row: number): string => `row ${String(row).padStart(5, "0")}`;

/** Each caller puts into a leaf of its own, all at once, with a cold cache of 1,024 pages. */
async function putIntoColdLeaves(
  callers: number,
  readMs: number,
): Promise<{ simulatedMs: number; reads: number }> {
  const storage = newStorage();
  const rows = Array.from({ length: callers * ROWS_APART }, (_, row) => ({
    key: bytes(keyOf(row)),
    value: new Uint8Array(900),
  }));
  await withStore(storage, (store) => store.load(rows).then(() => store.close()));
  let reads = 0;
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined => {
    if (operation.startsWith("write")) return { type: "delay", micros: 1000 };
    if (operation !== "readAt") return undefined;
    reads++;
    return { type: "delay", micros: readMs * 1000 };
  };
  return withStore(
    storage,
    async (store, { clock }) => {
      const [startMs, readsBefore] = [clock.monotonicMs(), reads];
      const putOne = (caller: number): Promise<unknown> =>
        store.batch([put(keyOf(((caller * 1237) % callers) * ROWS_APART), "short")]);
      await Promise.all(Array.from({ length: callers }, (_, caller) => putOne(caller)));
      return { simulatedMs: clock.monotonicMs() - startMs, reads: reads - readsBefore };
    },
    { store: { memoryBytes: 1024 * PAGE_BYTES }, world: { disk: { onCall } } },
  );
}

test("the leaves of a hundred batches that wait are read side by side", async () => {
  const { simulatedMs } = await putIntoColdLeaves(100, 10);

  expect(simulatedMs).toBeGreaterThan(10);
  expect(simulatedMs).toBeLessThan(100);
});

test("no leaves are read so far ahead that the cache drops them before their turn", async () => {
  const { reads } = await putIntoColdLeaves(2000, 0.2);

  expect(reads).toBeLessThan(2200);
});

test("batches of one turn are answered in their order, whichever of them miss a page", async () => {
  const storage = newStorage();
  const rows = Array.from({ length: 50 }, (_, row) => ({
    key: bytes(keyOf(row)),
    value: new Uint8Array(900),
  }));
  await withStore(storage, (store) => store.load(rows).then(() => store.close()));
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined => ({
    type: "delay",
    micros: operation.startsWith("write") ? 100_000 : 100,
  });
  const targets = [0, 0, 10, 10, 0, 20, 20, 30, 0, 40, 40];

  const answered = await withStore(
    storage,
    async (store) => {
      const order: number[] = [];
      const putOne = (row: number, at: number): Promise<unknown> =>
        store.batch([put(keyOf(row), "short")]).then(() => order.push(at));
      await Promise.all(targets.map(putOne));
      return order;
    },
    { store: { memoryBytes: 64 * PAGE_BYTES }, world: { disk: { onCall } } },
  );

  expect(answered).toEqual([...targets.keys()]);
});
