/** Snapshots, greetings and errors of users with the access `ruled`. */
import { type Document, Long, UUID } from "bson";
import { expect, onTestFinished, test } from "vitest";
import { RawClient, startWithAccounts } from "./raw-client.ts";

/** Ada may have two transactions. Two of the three orders are hers. */
async function startShop(historyMs = 0) {
  const ruledLimits = { queryMs: 0, lifetimeMs: 0, transactions: 2 };
  const world = await startWithAccounts({ historyMs, server: { ruledLimits } });
  onTestFinished(() => world.close());
  const shop = await world.node!.open("shop");
  const orders = shop.collection<object>("orders");
  await orders.insertMany(["ada", "ada", "bob"].map((owner, n) => ({ owner, n })));
  await orders.setRules({ read: { owner: "$$user.sub" }, write: { owner: "$$user.sub" } });
  await world.addUser("ada", ["ruled@shop"]);
  const ada = await RawClient.at(world, "ada");
  const ask = (command: Document) => ada.ask({ ...command, $db: "shop" });
  return { world, shop, orders, ask };
}

/** A find in a new snapshot, or in that of an earlier answer. */
function snapshotFind(earlier?: Document): Document {
  const at = earlier && { atClusterTime: earlier["cursor"].atClusterTime };
  return { find: "orders", readConcern: { level: "snapshot", ...at } };
}

test("the oldest unused snapshot makes room for another one, and for a transaction", async () => {
  const { ask } = await startShop();
  const start = { txnNumber: Long.ONE, startTransaction: true, autocommit: false };
  const [first, second] = [await ask(snapshotFind()), await ask(snapshotFind())];

  expect(await ask({ ...snapshotFind(), batchSize: 1 })).toMatchObject({ ok: 1 });
  expect(await ask(snapshotFind(first))).toMatchObject({ codeName: "SnapshotTooOld" });
  expect(await ask(snapshotFind(second))).toMatchObject({ ok: 1 });
  expect(await ask({ find: "orders", lsid: { id: new UUID() }, ...start })).toMatchObject({
    ok: 1,
  });
  // The open cursor and the transaction keep their places.
  expect((await ask(snapshotFind()))["errmsg"]).toContain("limits.ruled.transactions");
});

test("with history a snapshot needs no rule past, but the time of a write does", async () => {
  const { ask } = await startShop(3_600_000);
  const first = await ask(snapshotFind());
  const insert = { insert: "orders", documents: [{ owner: "ada" }], lsid: { id: new UUID() } };
  const readConcern = { level: "snapshot", atClusterTime: (await ask(insert))["operationTime"] };

  expect(first).toMatchObject({ ok: 1 });
  expect((await ask(snapshotFind(first)))["cursor"].firstBatch).toHaveLength(2);
  expect((await ask({ find: "orders", readConcern }))["errmsg"]).toContain("past: true");
});

test("hello turns the change log on only if the user may also watch without rules", async () => {
  const { world, shop, ask } = await startShop();
  const hello = { hello: 1, lsid: { id: new UUID() } };
  await world.addUser("bob", ["ruled@shop", "read@other"]);

  await ask(hello);
  expect(await shop.changeRetention()).toMatchObject({ isOn: false });

  await (await RawClient.at(world, "bob")).ask(hello);
  await expect
    .poll(() => shop.changeRetention(), { timeout: 120_000 })
    .toMatchObject({ isOn: true });
});

test("a duplicate key names the fields of its index, and no values", async () => {
  const { orders, ask } = await startShop();
  await orders.createIndex({ n: -1 }, { unique: true });

  const { writeErrors } = await ask({ insert: "orders", documents: [{ owner: "ada", n: 2 }] });

  expect(writeErrors).toMatchObject([{ code: 11_000, keyPattern: { n: -1 } }]);
  expect(writeErrors[0]).not.toHaveProperty("keyValue");
});
