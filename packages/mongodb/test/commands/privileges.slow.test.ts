import type { Document } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { RawClient, startWithAccounts } from "../raw-client.ts";

const world = await startWithAccounts();
afterAll(() => world.close());
const root = await RawClient.at(world, "root");

async function logInWith(user: string, roles: string[]): Promise<RawClient> {
  await world.addUser(user, roles);
  return RawClient.at(world, user);
}

async function privilegesOf(
  client: RawClient,
  showPrivileges: unknown = true,
): Promise<Document[]> {
  const { authInfo } = await client.ask({ connectionStatus: 1, showPrivileges });
  return authInfo.authenticatedUserPrivileges;
}

const SHOP = { $db: "shop" };
/** A command for each action. */
const COMMANDS: Readonly<Record<string, Document>> = {
  find: { find: "c", ...SHOP },
  insert: { insert: "c", documents: [{}], ...SHOP },
  update: { update: "c", updates: [{ q: {}, u: {} }], ...SHOP },
  remove: { delete: "c", deletes: [{ q: {}, limit: 1 }], ...SHOP },
  changeStream: { aggregate: "c", pipeline: [{ $changeStream: {} }], cursor: {}, ...SHOP },
  collMod: { collMod: "c", ...SHOP },
  collStats: { collStats: "c", ...SHOP },
  createCollection: { create: "c", ...SHOP },
  createIndex: { createIndexes: "c", indexes: [{ key: { a: 1 }, name: "a" }], ...SHOP },
  dropIndex: { dropIndexes: "c", index: "a", ...SHOP },
  listIndexes: { listIndexes: "c", ...SHOP },
  validate: { validate: "c", ...SHOP },
  compact: { compact: "c", ...SHOP },
  dbStats: { dbStats: 1, ...SHOP },
  listCollections: { listCollections: 1, ...SHOP },
  enableProfiler: { profile: 0, ...SHOP },
  renameCollectionSameDB: { renameCollection: "shop.c", to: "shop.d" },
  dropCollection: { drop: "d", ...SHOP },
  dropDatabase: { dropDatabase: 1, ...SHOP },
  viewUser: { usersInfo: 1 },
  inprog: { currentOp: 1 },
  top: { top: 1 },
};

test.for(["read", "write@shop", "readWrite@shop", "admin@shop", "admin", "monitor", "backup"])(
  "%s has the actions whose commands it may run",
  async (role) => {
    const client = await logInWith(role.replace("@", "-"), [role]);
    await root.ask(COMMANDS["createIndex"]!);

    const listed = new Set((await privilegesOf(client)).flatMap(({ actions }) => actions));

    const allowed = [];
    for (const [action, command] of Object.entries(COMMANDS))
      if ((await client.ask(command))["code"] !== 13) allowed.push(action);
    expect(Object.keys(COMMANDS).filter((action) => listed.has(action))).toEqual(allowed);
  },
);

test("the administrator of one database, as a tenant has one, is shown nothing beyond it", async () => {
  const owner = await logInWith("owner", ["admin@acme"]);

  expect(await privilegesOf(owner)).toMatchObject([{ resource: { db: "acme", collection: "" } }]);
  expect(await owner.ask({ usersInfo: "root", showPrivileges: true })).toMatchObject({ code: 13 });
  expect(await privilegesOf(root)).toMatchObject([
    { resource: { db: "", collection: "" } },
    { resource: { cluster: true } },
  ]);
});

test("grants on a collection combine with wider ones, and usersInfo shows the same", async () => {
  const grants = [
    { access: "write", database: "shop", operations: ["modify"] },
    { access: "read", collection: "orders", operations: ["find"] },
  ] as const;
  await world.change({ action: "setRole", name: "clerk", grants });
  const clerk = await logInWith("clerk", ["clerk@shop"]);

  const inheritedPrivileges = await privilegesOf(clerk);

  expect(inheritedPrivileges).toEqual([
    { resource: { db: "shop", collection: "" }, actions: ["insert"] },
    {
      resource: { db: "shop", collection: "orders" },
      actions: ["find", "insert", "remove", "update"],
    },
  ]);
  expect(await root.ask({ usersInfo: "clerk", showPrivileges: true })).toMatchObject({
    users: [{ inheritedRoles: [{ role: "clerk", db: "shop" }], inheritedPrivileges }],
  });
});

test("privileges are listed only on request, only for named users, and a stranger has none", async () => {
  expect(await privilegesOf(await RawClient.at(world), 1)).toEqual([]);
  for (const flag of [false, 0, null, "yes"])
    expect(await privilegesOf(root, flag)).toBeUndefined();
  for (const command of [{ usersInfo: 1 }, { usersInfo: "root", filter: {} }])
    expect(await root.ask({ ...command, showPrivileges: true })).toMatchObject({ code: 20 });
});
