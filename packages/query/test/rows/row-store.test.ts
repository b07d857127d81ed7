import { TurnBudget } from "@kvs/env";
import { expect, test } from "vitest";
import { newStorage, withRows } from "../fixture.ts";

test.each([
  { isShared: false, expected: 128 },
  { isShared: true, expected: 0 },
])(
  "each spent turn still evaluates $expected small writes if isShared is $isShared",
  ({ isShared, expected }) =>
    withRows(newStorage(), async (rows, _store, { clock }) => {
      const budget = TurnBudget.of(clock);
      budget.isShared = isShared;
      const counts: number[] = [];

      for (let round = 0; round < 2; round++) {
        const resume = budget.pause();
        let count = 0;
        const writes = Array.from({ length: 150 }, () =>
          rows.write([Uint8Array.of(1)], () => (count++, [])),
        );
        counts.push(count);
        resume();
        await Promise.all(writes);
      }

      expect(counts).toEqual([expected, expected]);
    }),
);
