import { MemoryBudget } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { PASSWORD, RawClient, startWithAccounts, until } from "./raw-client.ts";
import { memoryEnvironment } from "./world.ts";

const SHOP = { $db: "shop" };

test("a cursor that is killed, or whose account is removed, gives its memory back at once", async () => {
  const memory = new MemoryBudget(64 << 20);
  await using world = await startWithAccounts({ environment: { ...memoryEnvironment(), memory } });
  await world.addUser("ann", ["read"]);
  const [root, ann] = [await RawClient.at(world, "root"), await RawClient.at(world, "ann")];
  const documents = Array.from({ length: 50 }, (_, n) => ({ n, text: "x".repeat(10_000) }));
  await root.ask({ insert: "files", documents, ...SHOP });
  const find = { find: "files", batchSize: 2, sort: { n: -1 }, ...SHOP };
  const { id } = (await ann.ask(find))["cursor"];
  expect(memory.usedBytes).toBeGreaterThan(400_000);

  const pipeline = [
    { $currentOp: { allUsers: true, idleCursors: true } },
    { $match: { type: "idleCursor" } },
  ];
  const listed = await root.ask({ aggregate: 1, pipeline, cursor: {}, $db: "admin" });
  const [{ opid }] = listed["cursor"].firstBatch;
  await root.ask({ killOp: 1, op: opid, $db: "admin" });

  await until(() => memory.usedBytes < 20_000);
  const more = await ann.ask({ getMore: id, collection: "files", batchSize: 1, ...SHOP });
  expect(more["errmsg"]).toContain("was killed");
  await ann.ask(find);
  await world.change({ action: "removeUser", name: "ann" });
  await until(() => memory.usedBytes < 20_000);
});

test("the answers that an account does not read hold up only that account", async () => {
  const memory = new MemoryBudget(64 << 20);
  await using world = await startWithAccounts({ environment: { ...memoryEnvironment(), memory } });
  await world.addUser("loud", ["read"]);
  const [root, loud] = [await RawClient.at(world, "root"), await RawClient.at(world, "loud")];
  const requests = memory.charge(40 << 20, 'the user "loud"'); // as a long write that waits for a lock does
  expect(await loud.ask({ find: "files", ...SHOP })).toMatchObject({ ok: 1 });
  requests.release();
  const answers = memory.charge(40 << 20, 'the unread answers of the user "loud"');

  const waiting = loud.ask({ find: "files", ...SHOP });
  await until(() => memory.waitingCount === 1);
  const documents = [{ text: "x".repeat(1 << 20) }];

  expect(await root.ask({ insert: "files", documents, ...SHOP })).toMatchObject({ n: 1 });
  expect(memory.waitingCount).toBe(1);
  answers.release();
  expect((await waiting)["cursor"].firstBatch).toHaveLength(1);
});

test("a cursor whose query has ended gives back what it has read ahead when its account is removed", async () => {
  const memory = new MemoryBudget(256 << 20);
  await using world = await startWithAccounts({ environment: { ...memoryEnvironment(), memory } });
  await world.addUser("ann", ["read"]);
  const [root, ann] = [await RawClient.at(world, "root"), await RawClient.at(world, "ann")];
  for (const length of [16_500_000, 500_000])
    await root.ask({
      insert: "files",
      documents: [{ _id: -length, text: "x".repeat(length) }],
      ...SHOP,
    });
  const { firstBatch } = (await ann.ask({ find: "files", ...SHOP }))["cursor"];
  expect([firstBatch.length, memory.usedBytes > 500_000]).toEqual([1, true]);

  await world.change({ action: "removeUser", name: "ann" });

  await until(() => memory.usedBytes < 20_000);
});

test("the idle cursors of an account hold only its share of the memory", async () => {
  const memory = new MemoryBudget(24 << 20);
  await using world = await startWithAccounts({ environment: { ...memoryEnvironment(), memory } });
  await world.addUser("loud", ["read"]);
  const [root, loud] = [await RawClient.at(world, "root"), await RawClient.at(world, "loud")];
  await root.ask({ insert: "files", documents: [{ text: "x".repeat(4_300_000) }], ...SHOP });
  const find = { find: "files", batchSize: 0, ...SHOP };

  const [first, second, third] = [await loud.ask(find), await loud.ask(find), await loud.ask(find)];

  expect([first["ok"], second["ok"], third["codeName"]]).toEqual([1, 1, "ExceededMemoryLimit"]);
  expect(third["errmsg"]).toContain('the open cursors of the user "loud" need more than its share');
  expect(await root.ask(find)).toMatchObject({ ok: 1 });
});

test("a driver whose connection is ended while it sends a long message gets an error", async () => {
  const memory = new MemoryBudget(256 << 20);
  await using world = await startWithAccounts({ environment: { ...memoryEnvironment(), memory } });
  await world.addUser("ann", ["readWrite"]);
  const driver = await world.connect({ auth: { username: "ann", password: PASSWORD } });
  const files = driver.db("shop").collection("files");
  await files.findOne();
  memory.charge(250 << 20); // so the message waits, and most of it stays with the driver
  vi.spyOn(memory, "admitFirst").mockReturnValue(); // however long a busy machine takes
  const inserting = files
    .insertOne({ text: "x".repeat(15 << 20) })
    .catch((error: unknown) => error);
  await until(() => memory.waitingCount === 1);

  await world.change({ action: "removeUser", name: "ann" });

  expect(await inserting).toBeInstanceOf(Error);
});

test("an evicted account learns why it is locked out, and for how long", async () => {
  const memory = new MemoryBudget(64 << 20);
  await using world = await startWithAccounts({ environment: { ...memoryEnvironment(), memory } });
  await world.addUser("loud", ["read"]);
  memory.charge(10 << 20, 'the user "loud"');

  // On a busy machine, a lockout may be over before the next login.
  let reply = await (await RawClient.at(world)).logIn("loud", PASSWORD);
  for (let tries = 0; tries < 4 && reply["ok"] === 1; tries++) {
    memory.onExhausted!();
    reply = await (await RawClient.at(world)).logIn("loud", PASSWORD);
  }

  expect(reply).toMatchObject({
    codeName: "IngressRequestRateLimitExceeded",
    errmsg: expect.stringMatching(/out of memory.*can reconnect in \d+ ms/),
  });
});
