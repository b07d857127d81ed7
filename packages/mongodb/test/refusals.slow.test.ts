import { type Document, UUID } from "bson";
import { expect, test } from "vitest";
import { type AccountWorld, RawClient, metric, startWithAccounts } from "./raw-client.ts";
import { memoryEnvironment, startGateway } from "./world.ts";

const SHOP = { $db: "shop" };

/** `pay` has one document and a unique index; `ann` may only insert there, and do all with `staff`. */
async function shop(world: AccountWorld): Promise<RawClient> {
  const root = await RawClient.at(world, "root");
  const indexes = [{ key: { n: 1 }, name: "n", unique: true }];
  await root.ask({ createIndexes: "pay", indexes, ...SHOP });
  await root.ask({ insert: "pay", documents: [{ _id: "secret", n: 1 }], ...SHOP });
  await root.ask({ insert: "staff", documents: [{}], ...SHOP });
  const grants = [
    { access: "write", collection: "pay" },
    { access: "admin", collection: "staff" },
  ] as const;
  await world.change({ action: "setRole", name: "clerk", grants });
  await world.addUser("ann", ["clerk@shop"]);
  return RawClient.at(world, "ann");
}

function pipeline(...stages: Document[]): Document {
  return { aggregate: "staff", pipeline: stages, cursor: {}, ...SHOP };
}

async function namesOf(client: RawClient, commands: Document[]): Promise<unknown[]> {
  const names: unknown[] = [];
  for (const command of commands) names.push((await client.ask(command))["codeName"]);
  return names;
}

/** Of the rows of sessions, in space 4. The version of the whole store also grows when the node updates its members. */
async function sessionVersions({ node }: AccountWorld): Promise<number[]> {
  const space = { gte: Uint8Array.of(0, 0, 0, 4), lt: Uint8Array.of(0, 0, 0, 5) };
  const versions: number[] = [];
  for await (const { version } of node!.store.scan(space)) versions.push(version);
  return versions;
}

test("no command reaches a collection that the roles leave out", async () => {
  await using world = await startWithAccounts();
  const ann = await shop(world);
  const lookup = { $lookup: { from: "pay", pipeline: [], as: "all" } };
  const graph = { startWith: 1, connectFromField: "n", connectToField: "n", as: "all" };
  const commands = [
    pipeline(lookup),
    pipeline({ $facet: { all: [lookup] } }),
    pipeline({ $graphLookup: { from: "pay", ...graph } }),
    pipeline({ $unionWith: { coll: "staff", pipeline: [{ $unionWith: "pay" }] } }),
    pipeline({ $collStats: {} }, lookup),
    pipeline({ $merge: "pay" }),
    { ...pipeline({ $collStats: { count: {} } }), aggregate: "pay" },
    { collStats: "pay", ...SHOP },
    { explain: pipeline(lookup), ...SHOP },
    { explain: { delete: "pay", deletes: [{ q: {}, limit: 0 }] }, ...SHOP },
    { renameCollection: "shop.pay", to: "shop.staff", dropTarget: true },
    { renameCollection: "shop.staff", to: "shop.pay", dropTarget: true },
    { insert: "pay", documents: [{}], bypassDocumentValidation: true, ...SHOP },
    { dropDatabase: 1, ...SHOP },
  ];

  const names = await namesOf(ann, commands);

  expect(names).toEqual(commands.map(() => "Unauthorized"));
});

test("a writer that may not read is not told of the other document, also by a repeated write", async () => {
  await using world = await startWithAccounts();
  const ann = await shop(world);

  for (const documents of [[{ n: 1 }], [{ n: 2 }, { n: 1 }]]) {
    const write = { documents, lsid: { id: new UUID() }, txnNumber: 1n, ...SHOP };
    const first = await ann.ask({ insert: "pay", ...write });
    const again = await ann.ask({ insert: "pay", ...write });
    const elsewhere = await ann.ask({ insert: "staff", ...write });

    expect(first["writeErrors"]).toMatchObject([{ code: 11_000 }]);
    expect(again["writeErrors"]).toEqual(first["writeErrors"]);
    expect(JSON.stringify([first, elsewhere])).not.toMatch(/secret|keyValue/u);
    expect(elsewhere["codeName"]).toBe("IncompleteTransactionHistory");
  }
});

test("not even an administrator reaches the database of the accounts", async () => {
  await using world = await startWithAccounts();
  const root = await RawClient.at(world, "root");
  const [$db, place] = ["_cluster", { db: "_cluster", coll: "any" }];
  const transaction = { lsid: { id: new UUID() }, txnNumber: 1n, autocommit: false };

  const names = await namesOf(root, [
    { dropDatabase: 1, $db },
    { insert: "any", documents: [{}], ...transaction, startTransaction: true, $db },
    { renameCollection: "_cluster.any", to: "_cluster.other" },
    pipeline({ $unionWith: place }),
    pipeline({ $out: place }),
  ]);

  expect(names).toEqual([
    ...Array.from({ length: 3 }, () => "InvalidNamespace"),
    "NotImplemented",
    "NotImplemented",
  ]);
  expect(await root.ask({ listDatabases: 1 })).toMatchObject({ databases: [] });
});

test("what is no name of a database is refused before rights or a session keep it", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ann", []);
  const ann = await RawClient.at(world, "ann");
  const [$db, lsid] = ["x".repeat(1000), { id: new UUID() }];
  const transaction = { lsid, txnNumber: 1n, autocommit: false };

  const names = await namesOf(ann, [
    { renameCollection: `${$db}.a`, to: `${$db}.b` },
    { find: "any", ...transaction, startTransaction: true, $db },
  ]);

  expect(names).toEqual(["InvalidNamespace", "InvalidNamespace"]);
  expect((await ann.ask({ abortTransaction: 1, ...transaction }))["errmsg"]).toMatch("not started");
});

test("an account that may not write stores nothing by a commit, and still learns of its earlier one", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ann", ["write@shop"]);
  const ann = await RawClient.at(world, "ann");
  const transaction = { lsid: { id: new UUID() }, txnNumber: 1n, autocommit: false };
  const commit = { commitTransaction: 1, ...transaction };
  await ann.ask({
    insert: "pay",
    documents: [{}],
    ...transaction,
    startTransaction: true,
    ...SHOP,
  });
  await ann.ask(commit);
  await ann.ask({ endSessions: [transaction.lsid] });
  await world.change({
    action: "changeUser",
    name: "ann",
    revoke: ["write@shop"],
    grant: ["read"],
  });
  const before = await sessionVersions(world);

  const names = await namesOf(ann, [commit, { ...commit, lsid: { id: new UUID() } }]);

  expect(names).toEqual([undefined, "NoSuchTransaction"]);
  expect(before).toHaveLength(1);
  expect(await sessionVersions(world)).toEqual(before);
});

test("a long greeting, which could wait for ever with its memory, ends the connection", async () => {
  await using world = await startGateway();
  const client = await RawClient.at(world);

  const answer = await client.ask({ hello: 1, comment: "x".repeat(100_000) });

  expect(answer).toEqual({ closed: true });
  expect(metric(world, "kvs_mongodb_connections_failed_total")).toBe(1);
});

test("the gateway listens beyond loopback only where its server may", async () => {
  const real = memoryEnvironment();
  const [asked, host] = [[] as string[], "127.0.0.1"];
  const network = Object.assign(Object.create(null) as typeof real.network, {
    listen: (given) => (asked.push(given.host), real.network.listen({ ...given, host })),
    listenStreams: (given) => (
      asked.push(given.host),
      real.network.listenStreams!({ ...given, host })
    ),
  } satisfies Partial<typeof real.network>);
  const start = (insecure: boolean): ReturnType<typeof startGateway> =>
    startGateway({ environment: { ...real, network }, server: { host: "0.0.0.0", insecure } });

  await expect(start(false)).rejects.toThrow("insecure");
  await (await start(true)).close();

  expect(asked).toEqual(["0.0.0.0", "0.0.0.0"]);
});
