import { type Document, Long, UUID } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { RawClient, startWithAccounts } from "./raw-client.ts";
import { startGateway } from "./world.ts";

const gateway = { setName: "kvs", testCommands: true };
const world = await startGateway({ gateway });
const admin = await RawClient.at(world);
afterAll(() => world.close());

const CLOSED = { closed: true };
const set = (name: string, mode: unknown, data?: Document): Promise<Document> =>
  admin.ask({ configureFailPoint: name, mode, data });
const failOnce = (name: string, data: Document): Promise<Document> =>
  set("failCommand", { times: 1 }, { failCommands: [name], ...data });
const askAnew = async (command: Document): Promise<Document> =>
  (await RawClient.at(world)).ask(command);
const numbered = (): Document => ({ lsid: { id: new UUID() }, txnNumber: Long.ONE });
const insert = (into: string): Document => ({ insert: into, documents: [{}], $db: "shop" });
const count = async (of: string): Promise<unknown> =>
  (await admin.ask({ count: of, $db: "shop" }))["n"];

test("fail points need the gateway's option, and an administrator of the whole server", async () => {
  await using plain = await startGateway();
  await using guarded = await startWithAccounts({ gateway });
  await guarded.addUser("ada", ["write", "admin@shop"]);
  const command = { configureFailPoint: "failCommand", mode: "off" };

  const clients = [
    RawClient.at(plain),
    ...[undefined, "ada", "root"].map((user) => RawClient.at(guarded, user)),
  ];
  const replies = await Promise.all(clients.map(async (client) => (await client).ask(command)));

  expect(replies.map(({ codeName }) => codeName)).toEqual([
    "CommandNotFound",
    "Unauthorized",
    "Unauthorized",
    undefined,
  ]);
});

test.each([
  [{ times: 2 }, [0, 0, 1]],
  [{ skip: 1 }, [1, 0, 0]],
  ["alwaysOn", [0, 0, 0]],
  [{ activationProbability: 0 }, [1, 1, 1]],
  ["off", [1, 1, 1]],
])("the mode %j gives ok %j", async (mode, expected) => {
  await set("failCommand", mode, { failCommands: ["ping"], errorCode: 8 });

  const replies = [];
  for (const name of ["ping", "buildInfo", "ping", "ping"])
    replies.push(await admin.ask({ [name]: 1 }));

  expect(replies.map(({ ok }) => ok)).toEqual(expected.toSpliced(1, 0, 1));
});

test.each([
  ["nothing", "off", {}],
  ["failCommand", "sometimes", {}],
  ["failCommand", "alwaysOn", { threadName: "a" }],
  ["failCommand", "alwaysOn", { failCommands: [1] }],
  ["failCommand", "alwaysOn", { blockConnection: true, blockTimeMS: 1e9 }],
])("%s with %s and %j is refused", async (name, mode, data) => {
  expect(await set(name, mode, data)).toMatchObject({ ok: 0 });
});

test("a command that is made to fail has no effect, and the labels of its code or those given", async () => {
  const inTransaction = { ...numbered(), autocommit: false, startTransaction: true };
  const cases: [Document, Document][] = [
    [{ errorCode: 189 }, numbered()],
    [{ errorCode: 189 }, inTransaction],
    [{ errorCode: 189 }, {}],
    [{ errorCode: 189, errorLabels: ["Own"] }, numbered()],
    [{ closeConnection: true }, {}],
  ];

  const replies = [];
  for (const [data, members] of cases) {
    await failOnce("insert", data);
    replies.push(await askAnew({ ...insert("a"), ...members }));
  }

  expect(replies.map((reply) => reply["errorLabels"])).toEqual([
    ["RetryableWriteError"],
    ["TransientTransactionError"],
    undefined,
    ["Own"],
    undefined,
  ]);
  expect([replies[0]!["codeName"], replies[4], await count("a")]).toEqual([
    "PrimarySteppedDown",
    CLOSED,
    0,
  ]);
});

test("a write with a writeConcernError takes effect", async () => {
  await failOnce("insert", { writeConcernError: { code: 91 } });

  const reply = await admin.ask({ ...insert("b"), ...numbered() });

  expect(reply).toMatchObject({
    writeConcernError: { code: 91 },
    errorLabels: ["RetryableWriteError"],
  });
  expect(await count("b")).toBe(1);
});

test("a fail point meets only its application and its namespace", async () => {
  const named = await RawClient.silent(world);
  await named.ask({ hello: 1, client: { application: { name: "shop" } } });
  await failOnce("insert", { appName: "shop", namespace: "shop.c", errorCode: 8 });

  const replies = [
    await admin.ask(insert("c")),
    await named.ask(insert("d")),
    await named.ask(insert("c")),
  ];

  expect(replies.map(({ ok }) => ok)).toEqual([1, 1, 0]);
});

test("a blocked command waits while others are answered", async () => {
  const blocked = await RawClient.at(world);
  const before = (await set("failCommand", "off"))["count"] as number;
  const data = { failCommands: ["insert"], blockConnection: true, blockTimeMS: 600_000 };
  await set("failCommand", "alwaysOn", data);

  void blocked.ask(insert("e"));
  while ((await set("failCommand", "alwaysOn", data))["count"] === before);
  await set("failCommand", "off");

  expect(await count("e")).toBe(0);
  blocked.socket.destroy();
});

test("a block ends with the maxTimeMS of its command", async () => {
  await failOnce("insert", { blockConnection: true, blockTimeMS: 600_000 });

  const reply = await admin.ask({ ...insert("h"), maxTimeMS: 1 });

  expect([reply["codeName"], await count("h")]).toEqual(["MaxTimeMSExpired", 0]);
});

test("a retryable write loses its answer after its commit, or fails before it; a copy passes", async () => {
  const write = { ...insert("f"), ...numbered() };

  await set("onPrimaryTransactionalWrite", "alwaysOn");
  const replies = [await askAnew(write), await askAnew(write), await askAnew(insert("f"))];
  await set("onPrimaryTransactionalWrite", { times: 1 }, { failBeforeCommitExceptionCode: 1 });
  replies.push(await askAnew({ ...write, ...numbered() }));

  expect(replies).toMatchObject([CLOSED, { n: 1 }, { n: 1 }, CLOSED]);
  expect(await count("f")).toBe(2);
});

test("a getMore that fails after the checkout loses its cursor, and lets a change stream resume", async () => {
  await admin.ask(insert("g"));
  const { cursor } = await admin.ask({ find: "g", batchSize: 0, $db: "shop" });
  const getMore = { getMore: cursor.id, collection: "g", $db: "shop" };
  await set("failGetMoreAfterCursorCheckout", "alwaysOn", { errorCode: 6 });

  const replies = [await admin.ask(getMore), await admin.ask(getMore)];

  expect(replies).toMatchObject([
    { code: 6, errorLabels: ["ResumableChangeStreamError"] },
    { code: 43 },
  ]);
});
