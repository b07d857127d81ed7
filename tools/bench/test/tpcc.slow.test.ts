import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRandom } from "@kvs/env";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { createContext } from "../src/suite.ts";
import { openKvsEmbedded } from "../src/workloads/kvs-system.ts";
import { openSqlite } from "../src/workloads/sqlite-system.ts";
import { type OpenSystem, type Operations, type System } from "../src/workloads/system.ts";
import { violationsOf } from "../src/workloads/tpcc/consistency.ts";
import { populate } from "../src/workloads/tpcc/population.ts";
import {
  CUSTOMERS,
  DISTRICTS,
  HISTORY,
  NEW_ORDERS,
  ORDERS,
  STOCKS,
  WAREHOUSES,
  lastNameOf,
} from "../src/workloads/tpcc/schema.ts";
import { Terminal } from "../src/workloads/tpcc/terminal.ts";
import { Tpcc } from "../src/workloads/tpcc/tpcc.ts";

/** Orders 1 to 14 of each district are delivered, and 15 to 20 are new. */
const SIZE = { warehouses: 1, items: 50, customers: 20 };
const NOTHING = { newOrders: 0, payments: 0, deliveries: 0 };
const CUSTOMER = "001.02.0003";

const folder = mkdtempSync(join(tmpdir(), "kvs-bench-tpcc-"));
const context = createContext({ isQuick: true, isWarmUp: false, folder });
const initial = (await openKvsEmbedded(context)) as System;
await populate(initial, SIZE);

afterAll(() => initial.close().then(() => rmSync(folder, { recursive: true })));

async function loaded(open: OpenSystem): Promise<{ system: System; tpcc: Tpcc }> {
  const system = (await open(context)) as System;
  onTestFinished(() => system.close());
  return { system, tpcc: await Tpcc.load(system, SIZE) };
}

test("a last name has a syllable for each of three digits", () => {
  expect([371, 40].map(lastNameOf)).toEqual(["PRICALLYOUGHT", "BARPRESBAR"]);
});

/** Ways to spoil the initial database, with the conditions that each violates. */
const SPOILS: readonly (readonly [string, string, (tx: Operations) => Promise<unknown>])[] = [
  ["nothing", "", async () => undefined],
  ["a warehouse's sum", "1 8", (tx) => tx.update(WAREHOUSES, { id: "001", add: { ytd: 1 } })],
  ["a district's sum", "1 9", (tx) => tx.update(DISTRICTS, { id: "001.02", add: { ytd: 1 } })],
  ["a next order", "2", (tx) => tx.update(DISTRICTS, { id: "001.02", add: { nextOrder: 1 } })],
  ["the last new order", "2 5 11", (tx) => tx.delete(NEW_ORDERS, ["001.02.00000020"])],
  ["a middle new order", "3 5 11", (tx) => tx.delete(NEW_ORDERS, ["001.02.00000017"])],
  ["a waiting order", "5 11 committed", (tx) => tx.delete(ORDERS, ["001.02.00000017"])],
  [
    "a count of lines",
    "4 6",
    (tx) => tx.update(ORDERS, { id: "001.02.00000001", add: { lineCount: 1 } }),
  ],
  ["a carrier", "5 7", (tx) => tx.update(ORDERS, { id: "001.02.00000015", set: { carrier: 1 } })],
  ["the history", "8 9 10 committed", (tx) => tx.delete(HISTORY, ["0000000007"])],
  ["a balance", "10 12", (tx) => tx.update(CUSTOMERS, { id: CUSTOMER, add: { balance: 1 } })],
  [
    "a customer's sum",
    "12",
    (tx) => tx.update(CUSTOMERS, { id: CUSTOMER, add: { ytdPayment: 1 } }),
  ],
  [
    "a count of deliveries",
    "11 committed",
    (tx) => tx.update(CUSTOMERS, { id: CUSTOMER, add: { deliveryCount: 1 } }),
  ],
];

test.each(SPOILS)("spoiling %s violates the conditions [%s]", async (_, expected, spoil) => {
  let violations: string[] = [];

  const rolledBack = initial.transaction("write", async (tx) => {
    await spoil(tx);
    violations = await violationsOf(tx, SIZE, NOTHING);
    throw new Error("undo it");
  });

  await expect(rolledBack).rejects.toThrow("undo it");
  const conditions = violations.map((violation) => violation.split(" ")[1]);
  expect(new Set(conditions)).toEqual(new Set(expected.match(/\S+/g)));
});

test("concurrent terminals leave a consistent database, and the check throws once it is spoiled", async () => {
  const { system, tpcc } = await loaded(openKvsEmbedded);

  await tpcc.run(30);

  await tpcc.check();
  await system.update(CUSTOMERS, { id: CUSTOMER, add: { balance: 1 } });
  await expect(tpcc.check()).rejects.toThrow(`condition 10 fails for ${CUSTOMER}`);
});

test("an order takes from the stock, unless an unused item rolls it back", async () => {
  const { system, tpcc } = await loaded(openKvsEmbedded);
  await system.update(STOCKS, { id: "001.000007", set: { quantity: 16 } });
  const line = { item: "000007", supplier: "001", quantity: 4 };
  const order = { type: "new-order", customer: CUSTOMER } as const;

  await tpcc.execute({ ...order, lines: [line, { ...line, item: "000051" }] });
  await tpcc.execute({ ...order, lines: [line, line] });

  expect(await system.get(STOCKS, "001.000007")).toMatchObject({
    quantity: 16 - 8 + 91,
    ytd: 8,
    orderCount: 2,
  });
  expect(await tpcc.execute({ type: "order-status", customer: { id: CUSTOMER } })).toMatchObject({
    _id: "001.02.00000021",
    lines: [line, line],
  });
  await tpcc.check();
});

test("KVS and SQLite show the same for all five transactions, and stay consistent", async () => {
  const types = ["new-order", "payment", "delivery", "order-status", "stock-level"] as const;
  const shownBy = async (open: OpenSystem): Promise<string> => {
    const { tpcc } = await loaded(open);
    const terminal = new Terminal(createRandom(1), SIZE, 0);
    const shown: unknown[] = [];
    // Eight deliveries also come to districts that have no new order left.
    for (let pass = 0; pass < 8; pass++) {
      for (const type of types) shown.push(await tpcc.execute(terminal.inputOf(type)));
    }
    await tpcc.check();
    return JSON.stringify(shown, (name, value: unknown) => (name.endsWith("At") ? 0 : value));
  };

  expect(await shownBy(openKvsEmbedded)).toBe(await shownBy(openSqlite));
});
