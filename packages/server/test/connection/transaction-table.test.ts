import { type DatabaseExecutor } from "@kvs/protocol";
import { Simulation } from "@kvs/sim";
import { expect, test, vi } from "vitest";
import { TransactionTable } from "../../src/connection/transaction-table.ts";

test("a full table is scanned for ended transactions once in a turn, however many begins it refuses", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.addHost("host").environment;
  const table = new TransactionTable({ clock, transactionsMax: 10, timeoutMsMax: 1000 });
  const isOpen = vi.fn(() => true);
  const transaction = Object.defineProperty({}, "isOpen", { get: isOpen });
  const database = { begin: async () => transaction } as unknown as DatabaseExecutor;
  for (let count = 0; count < 10; count++) await table.begin(database, {});

  for (let count = 0; count < 20; count++)
    await expect(table.begin(database, {})).rejects.toThrow("TOO_MANY_TRANSACTIONS");

  expect(isOpen).toHaveBeenCalledTimes(10);
  isOpen.mockReturnValueOnce(false);
  await simulation.run({ untilMs: 100 });
  expect(await table.begin(database, {})).toMatchObject({ number: 11 });
});
