import { type AddressInfo, type Socket, connect, createServer } from "node:net";
import { once } from "node:events";
import { type CommandStartedEvent, MongoClient, UUID } from "mongodb";
import { expect, test } from "vitest";
import { RawClient, startWithAccounts } from "../raw-client.ts";
import { startGateway } from "../world.ts";

interface Account {
  _id: number;
  balance: number;
}

/** A proxy on loopback. It hangs up in place of the next answer to each command that it is told of. */
async function startProxy(port: number) {
  const losing = new Set<string>();
  const sockets = new Set<Socket>();
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    let isLost = false;
    for (const socket of [near, far]) {
      sockets.add(socket.on("error", () => undefined));
      socket.on("close", () => [near.destroy(), far.destroy()]);
    }
    near.on("data", (bytes: Buffer) => {
      isLost = losing.delete(bytes.toString("latin1", 26, bytes.indexOf(0, 26))); // the first name of an OP_MSG
      far.write(bytes);
    });
    far.on("data", (bytes: Buffer) => (isLost ? near.destroy() : near.write(bytes)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port: own } = server.address() as AddressInfo;
  const client = new MongoClient(`mongodb://127.0.0.1:${own}/?directConnection=true`, {
    minHeartbeatFrequencyMS: 10,
  });
  const close = async (): Promise<void> => {
    await client.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  };
  return { client, losing, [Symbol.asyncDispose]: close };
}

test("a driver repeats writes and commits whose answers are lost, and each takes effect once", async () => {
  await using world = await startGateway();
  await using proxy = await startProxy(world.gateway.port);
  const accounts = proxy.client.db("bank").collection<Account>("accounts");
  for (const name of ["insert", "update", "findAndModify", "delete", "commitTransaction"])
    proxy.losing.add(name);
  const add = { $inc: { balance: 1 } };
  let runs = 0;

  const inserted = await accounts.insertMany([1, 2, 3].map((_id) => ({ _id, balance: 0 })));
  const updated = await accounts.updateOne({ _id: 1 }, add);
  const before = await accounts.findOneAndUpdate({ _id: 1 }, add);
  const deleted = await accounts.deleteOne({ balance: 0 });
  await proxy.client.withSession((session) =>
    session.withTransaction(() => (runs++, accounts.updateOne({ _id: 1 }, add, { session }))),
  );

  expect([inserted.insertedCount, updated.modifiedCount, deleted.deletedCount]).toEqual([3, 1, 1]);
  expect([before?.balance, runs, proxy.losing.size]).toEqual([1, 1, 0]);
  expect((await accounts.find().toArray()).map(({ balance }) => balance)).toEqual([3, 0]);
});

test("concurrent transfers keep the sum, and no account is overdrawn", async () => {
  await using world = await startGateway({ gateway: {} });
  const client = await world.connect();
  const accounts = client.db("bank").collection<Account>("accounts");
  await accounts.insertMany([0, 1, 2].map((_id) => ({ _id, balance: 10 })));
  const expected = [10, 10, 10];
  const transfer = async (from: number, to: number): Promise<void> => {
    const isMoved = await client.withSession((session) =>
      session.withTransaction(async () => {
        // One document a batch: a cursor stays in its transaction, too.
        const all = await accounts.find({}, { session, batchSize: 1 }).toArray();
        expect(all.reduce((sum, { balance }) => sum + balance, 0)).toBe(30);
        if (all[from]!.balance < 7) return false;
        const set = (_id: number, balance: number) =>
          accounts.updateOne({ _id }, { $set: { balance } }, { session });
        // One after the other: a write that waits for a connection while the other one fails is sent without the transaction.
        await set(from, all[from]!.balance - 7);
        await set(to, all[to]!.balance + 7);
        return true;
      }),
    );
    if (!isMoved) return;
    expected[from]! -= 7;
    expected[to]! += 7;
  };

  await Promise.all(Array.from({ length: 12 }, (_, at) => transfer(at % 3, (at + 1) % 3)));

  expect((await accounts.find().toArray()).map(({ balance }) => balance)).toEqual(expected);
  expect(Math.min(...expected)).toBeGreaterThanOrEqual(0);
});

test("a transaction shows nothing before its commit, and ends with the gateway", async () => {
  await using world = await startGateway();
  const client = await RawClient.at(world);
  const start = {
    lsid: { id: new UUID() },
    txnNumber: 1,
    autocommit: false,
    startTransaction: true,
  };
  await client.ask({ insert: "accounts", documents: [{}], $db: "bank", ...start });
  const bank = await world.databases.open("bank");
  const open = async (): Promise<number | undefined> => (await bank.stats()).transactions?.open;

  expect([await bank.collection("accounts").count(), await open()]).toEqual([0, 1]);
  await world.gateway.close();

  expect(await open()).toBe(0);
});

test("the same lsid is another session for each user, who needs no right beyond its database", async () => {
  await using world = await startWithAccounts();
  const lsid = { id: new UUID() };
  const logIn = async (name: string): Promise<RawClient> => {
    await world.addUser(name, ["write@bank"]);
    return RawClient.at(world, name);
  };
  const [ann, bob] = [await logIn("ann"), await logIn("bob")];
  const insert = (_id: number) => ({ insert: "accounts", documents: [{ _id }], $db: "bank", lsid });
  const commit = { commitTransaction: 1, lsid, txnNumber: 2, autocommit: false };
  await ann.ask({ ...insert(1), txnNumber: 1 });
  await bob.ask({ ...insert(2), txnNumber: 1 });
  await ann.ask({ ...insert(3), txnNumber: 2, autocommit: false, startTransaction: true });
  ann.socket.destroy();

  await bob.ask({ killAllSessions: [] });
  expect(await bob.ask(commit)).toMatchObject({ codeName: "NoSuchTransaction" });
  expect(await (await RawClient.at(world, "ann")).ask(commit)).toMatchObject({ ok: 1 });

  expect(await bob.ask({ count: "accounts", $db: "bank" })).toMatchObject({ n: 3 });
});

test("a causally consistent session names the time of its last answer", async () => {
  await using world = await startGateway();
  const client = await world.connect({ monitorCommands: true });
  const accounts = client.db("bank").collection<Account>("accounts");
  const started: CommandStartedEvent[] = [];
  client.on("commandStarted", (event) => started.push(event));
  const session = client.startSession();

  await accounts.insertOne({ _id: 1, balance: 0 }, { session });
  const { operationTime } = session;
  await accounts.findOne({}, { session });

  expect(operationTime?.t).toBeGreaterThan(0);
  expect(started.at(-1)?.command).toMatchObject({
    readConcern: { afterClusterTime: operationTime },
    $clusterTime: { clusterTime: operationTime },
  });
  expect(await client.db("admin").command({ startSession: 1 })).toMatchObject({
    timeoutMinutes: 30,
  });
});

test("a transaction needs the right to each of its databases until its commit, and a snapshot serves its own account", async () => {
  await using world = await startWithAccounts();
  await world.addUser("ada", ["write@shop", "write@bank"]);
  const [ada, root] = [await RawClient.at(world, "ada"), await RawClient.at(world, "root")];
  const numbers = { lsid: { id: new UUID() }, txnNumber: 1n, autocommit: false };
  const insert = { insert: "c", documents: [{}], ...numbers };
  await ada.ask({ ...insert, startTransaction: true, $db: "shop" });
  const joined = await ada.ask({ ...insert, $db: "bank" });

  await world.change({ action: "changeUser", name: "ada", revoke: ["write@bank"] });
  const commit = await ada.ask({ commitTransaction: 1, ...numbers });
  const find = { find: "c", $db: "shop", readConcern: { level: "snapshot" } };
  const { atClusterTime, firstBatch } = (await root.ask(find))["cursor"];
  const borrowed = await ada.ask({ ...find, readConcern: { level: "snapshot", atClusterTime } });

  expect([joined["n"], commit["ok"], firstBatch]).toEqual([1, 0, []]);
  expect(borrowed["codeName"]).toBe("SnapshotTooOld");
});
