import { expect, test } from "vitest";
import { type CursorSource, CursorTable } from "../src/connection/cursor-table.ts";

test("the idle time of a cursor begins when its step ends, however long that took", async () => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs };
  const table = new CursorTable({ cursorsMax: 1, idleMs: 60_000, clock });
  const next = async () => ((nowMs += 90_000), { items: [], isEnd: false });
  const source = { batches: { next, close: async () => undefined } } as unknown as CursorSource;

  await table.step(table.open(source, nowMs), { itemsMax: 1, bytesMax: 1 });

  expect([table.expire(nowMs + 59_999), table.expire(nowMs + 60_000)]).toEqual([0, 1]);
});
