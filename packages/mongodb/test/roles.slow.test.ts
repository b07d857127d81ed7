/** What the built-in roles allow at MongoDB's port. */
import { type Document, Long, UUID } from "bson";
import { expect, test } from "vitest";
import { type AccountWorld, RawClient, startWithAccounts } from "./raw-client.ts";

const SHOP = { $db: "shop" };
const INDEX = { createIndexes: "orders", indexes: [{ key: { n: 1 }, name: "n" }], ...SHOP };

/** The commands that MongoDB's `readWrite` allows beyond reads and writes, in an order in which each succeeds. */
const OF_READ_WRITE: readonly Document[] = [
  INDEX,
  { dropIndexes: "orders", index: "old", ...SHOP },
  { create: "checked", validator: { n: 1 }, collation: { locale: "en" }, ...SHOP },
  { create: "shown", viewOn: "orders", pipeline: [], ...SHOP },
  { renameCollection: "shop.checked", to: "shop.orders", dropTarget: true },
  { drop: "orders", ...SHOP },
];

async function startShop(): Promise<AccountWorld> {
  const world = await startWithAccounts();
  const root = await RawClient.at(world, "root");
  await root.ask({ insert: "orders", documents: [{ n: 1 }, { n: 2 }], ...SHOP });
  await root.ask({ ...INDEX, indexes: [{ key: { old: 1 }, name: "old" }] });
  return world;
}

async function logInWith(world: AccountWorld, user: string, roles: string[]): Promise<RawClient> {
  await world.addUser(user, roles);
  return RawClient.at(world, user);
}

/** `ok`, or the name of the error, of each command. */
async function outcomesOf(client: RawClient, commands: readonly Document[]): Promise<unknown[]> {
  const outcomes: unknown[] = [];
  for (const command of commands) outcomes.push((await client.ask(command))["codeName"] ?? "ok");
  return outcomes;
}

test("readWrite allows what it allows in MongoDB, and write allows none of that", async () => {
  await using world = await startShop();
  const writer = await logInWith(world, "writer", ["write@shop"]);
  const application = await logInWith(world, "application", ["readWrite@shop"]);
  const beyond = [
    { collMod: "orders", validator: {}, ...SHOP },
    { insert: "orders", documents: [{}], bypassDocumentValidation: true, ...SHOP },
    { dropDatabase: 1, ...SHOP },
    { ...INDEX, $db: "other" },
  ];

  expect(await outcomesOf(writer, OF_READ_WRITE)).toEqual(OF_READ_WRITE.map(() => "Unauthorized"));
  expect(await outcomesOf(application, beyond)).toEqual(beyond.map(() => "Unauthorized"));
  expect(await outcomesOf(application, OF_READ_WRITE)).toEqual(OF_READ_WRITE.map(() => "ok"));
});

test("a defined role named readWrite has only its own grants, until it is removed", async () => {
  await using world = await startShop();
  await world.change({ action: "setRole", name: "readWrite", grants: [{ access: "read" }] });
  const commands = [{ find: "orders", ...SHOP }, INDEX];
  const remove = (): Promise<void> => world.change({ action: "removeRole", name: "readWrite" });

  const defined = await outcomesOf(await logInWith(world, "ann", ["readWrite@shop"]), commands);
  await expect(remove()).rejects.toMatchObject({ code: "ACCOUNT_NEEDED" });
  await world.change({ action: "removeUser", name: "ann" });
  await remove();
  const builtIn = await outcomesOf(await logInWith(world, "bob", ["readWrite@shop"]), commands);

  expect(defined).toEqual(["ok", "Unauthorized"]);
  expect(builtIn).toEqual(["ok", "ok"]);
  await expect(remove()).rejects.toThrow("the built-in role");
});

test("a grant of changeCollection allows creating a collection with options", async () => {
  await using world = await startShop();
  const grants = [{ access: "admin", operations: ["insert", "changeCollection"] }] as const;
  await world.change({ action: "setRole", name: "designer", grants });
  const designer = await logInWith(world, "ann", ["designer"]);

  const answer = await designer.ask({ create: "checked", validator: { n: 1 }, ...SHOP });

  expect(answer).toEqual({ ok: 1 });
});

test.for(["insert", "modify"])("a grant of %s allows a driver's inserts", async (operation) => {
  await using world = await startShop();
  const grants = [{ access: "write", collection: "orders", operations: [operation] }] as const;
  await world.change({ action: "setRole", name: "ingest", grants });
  const importer = await logInWith(world, "ann", ["ingest"]);
  const bulk = (...ops: Document[]): Document => ({
    bulkWrite: 1,
    ops,
    nsInfo: [{ ns: "shop.orders" }],
    $db: "admin",
  });
  const insert = { insert: 0, document: {} };
  const inserts = [{ insert: "orders", documents: [{}, {}], ...SHOP }, bulk(insert)];
  const others = [
    { insert: "other", documents: [{}], ...SHOP },
    { update: "orders", updates: [{ q: { _id: 1 }, u: {}, upsert: true }], ...SHOP },
    bulk(insert, { delete: 0, filter: {} }),
  ];

  expect(await outcomesOf(importer, inserts)).toEqual(["ok", "ok"]);
  expect(await outcomesOf(importer, others)).toEqual(others.map(() => "Unauthorized"));
});

test("a grant of write alone lists indexes, and shows neither sizes nor other collections", async () => {
  await using world = await startShop();
  await world.change({ action: "setRole", name: "clerk", grants: [{ access: "write" }] });
  const clerk = await logInWith(world, "ann", ["clerk@shop"]);
  const others = [{ collStats: "orders" }, { dbStats: 1 }, { listCollections: 1 }];

  const { cursor } = await clerk.ask({ listIndexes: "orders", ...SHOP });
  const outcomes = await outcomesOf(
    clerk,
    others.map((command) => ({ ...command, ...SHOP })),
  );

  expect(cursor.firstBatch).toMatchObject([{ name: "_id_" }, { name: "old" }]);
  expect(outcomes).toEqual(others.map(() => "Unauthorized"));
});

test("monitor reads figures and no document; an account without roles reads neither", async () => {
  await using world = await startShop();
  const monitor = await logInWith(world, "monitor", ["monitor"]);
  const nobody = await logInWith(world, "nobody", []);
  const commands = [{ serverStatus: 1 }, { find: "orders", ...SHOP }];

  const { databases } = await monitor.ask({ listDatabases: 1 });
  const ofDatabase = await monitor.ask({ dbStats: 1, ...SHOP });
  const ofCollection = await monitor.ask({ collStats: "orders", ...SHOP });

  expect(ofDatabase).toMatchObject({ objects: 2, totalSize: databases[0].sizeOnDisk });
  expect(ofCollection).toMatchObject({ count: 2, size: ofDatabase["storageSize"] });
  expect(await outcomesOf(monitor, commands)).toEqual(["ok", "Unauthorized"]);
  expect(await outcomesOf(nobody, commands)).toEqual(["Unauthorized", "Unauthorized"]);
});

/** Ada has the orders 1 and 2, and Bob has 3. */
async function startRuled(queryMs = 0): Promise<{ world: AccountWorld; ada: RawClient }> {
  const world = await startWithAccounts({ server: { ruledLimits: { queryMs, lifetimeMs: 0 } } });
  const orders = (await world.node!.open("shop")).collection<object, number>("orders");
  await orders.insertMany(["ada", "ada", "bob"].map((owner, at) => ({ _id: at + 1, owner })));
  await orders.setRules({
    read: { owner: "$$user.sub" },
    write: { owner: "$$user.sub" },
    past: true,
  });
  return { world, ada: await logInWith(world, "ada", ["ruled@shop"]) };
}

test("no command shows a ruled user a hidden document, or counts it", async () => {
  const started = await startRuled();
  await using world = started.world;
  await (await world.node!.open("shop")).setChangeRetention({ mode: "on" });
  const ask = (command: Document) => started.ada.ask({ ...command, ...SHOP });
  const found = async (command: Document): Promise<unknown> =>
    (await ask(command))["cursor"].firstBatch;
  const aggregate = (...pipeline: Document[]) => ({ aggregate: "orders", pipeline, cursor: {} });
  const refused = [
    { collStats: "orders" },
    { dbStats: 1 },
    { listIndexes: "orders" },
    { validate: "orders" },
    { explain: { find: "orders" } },
    { find: "orders", hint: { _id: 1 } },
    { find: "orders", tailable: true },
    { find: "system.profile" },
    aggregate({ $collStats: { count: {} } }),
    aggregate({ $indexStats: {} }),
    aggregate({ $changeStream: {} }),
    aggregate({ $out: "orders" }),
  ];

  expect(await found({ find: "orders" })).toHaveLength(2);
  expect(await found({ find: "orders", filter: { _id: 3 }, limit: 1, singleBatch: true })).toEqual(
    [],
  );
  expect(await found({ find: "orders", readConcern: { level: "snapshot" } })).toHaveLength(2);
  expect(await found(aggregate({ $sample: { size: 9 } }, { $unionWith: "orders" }))).toHaveLength(
    4,
  );
  expect(await ask({ count: "orders" })).toMatchObject({ n: 2 });
  expect(await ask({ distinct: "orders", key: "owner" })).toMatchObject({ values: ["ada"] });
  expect(await ask({ findAndModify: "orders", query: { _id: 3 }, remove: true })).toMatchObject({
    value: null,
  });
  for (const command of refused)
    expect([command, (await ask(command))["codeName"]]).toEqual([command, "Unauthorized"]);
  expect(await ask({ delete: "orders", deletes: [{ q: {}, limit: 0 }] })).toMatchObject({ n: 2 });
});

test("a ruled user's retryable writes and transactions obey the rules, and take effect once", async () => {
  const started = await startRuled();
  await using world = started.world;
  const lsid = { id: new UUID() };
  const ask = (number: number, command: Document) =>
    started.ada.ask({
      ...command,
      lsid,
      txnNumber: Long.fromNumber(number),
      $db: command["$db"] ?? "shop",
    });
  const add = (multi: boolean) => ({
    update: "orders",
    updates: [{ q: {}, u: { $inc: { n: 1 } }, multi }],
  });
  const insert = (owner: string) => ({ insert: "orders", documents: [{ _id: owner, owner }] });
  const commit = { commitTransaction: 1, autocommit: false, $db: "admin" };

  for (const [number, command] of [add(false), insert("ada")].entries())
    expect([await ask(number, command), await ask(number, command)]).toMatchObject([
      { n: 1 },
      { n: 1 },
    ]);
  expect(await ask(2, insert("bob"))).toMatchObject({ codeName: "Unauthorized" });
  expect(await ask(3, { ...add(true), startTransaction: true, autocommit: false })).toMatchObject({
    n: 3,
  });
  expect([await ask(3, commit), await ask(3, commit)]).toMatchObject([{ ok: 1 }, { ok: 1 }]);

  const orders = await (
    await world.node!.open("shop")
  )
    .collection("orders")
    .find({ sort: { _id: 1 } })
    .toArray();
  expect(orders.map((order) => Reflect.get(order, "n"))).toEqual([2, 1, undefined, 1]);
});

test("a ruled user's commands that compute without end are stopped", async () => {
  const started = await startRuled(1);
  await using world = started.world;
  const orders = (await world.node!.open("shop")).collection("orders");
  await orders.insertMany(Array.from({ length: 3000 }, () => ({ owner: "ada", n: 50_000 })));
  const sum = { input: { $range: [0, "$n"] }, initialValue: 0, in: { $add: ["$$value", 1] } };
  const filter = { n: { $gt: 0 }, $expr: { $lt: [{ $reduce: sum }, 0] } };

  for (const command of [
    { find: "orders", filter },
    { count: "orders", query: filter },
    { aggregate: "orders", pipeline: [{ $match: filter }], cursor: {} },
    { delete: "orders", deletes: [{ q: filter, limit: 0 }] },
  ])
    expect(await started.ada.ask({ ...command, ...SHOP }), Object.keys(command)[0]).toMatchObject({
      codeName: "Interrupted",
      errmsg: expect.stringContaining("limits.ruled.query_time"),
    });
});
