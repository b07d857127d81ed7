/** What the built-in roles allow at MongoDB's port. */
import type { Document } from "bson";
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
  await expect(remove()).rejects.toThrow("is built in");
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
