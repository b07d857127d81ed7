/**
 * Replays how drivers that cannot run here open a connection. The messages follow the source of the
 * C# driver 3: `ConnectionInitializer`, `HelloHelper`, `DefaultAuthenticator` and `SaslAuthenticator`.
 */
import { hashesOf } from "@kvs/env/internal";
import { ScramClient, saltPassword } from "@kvs/protocol/internal";
import { type Binary, type Document, Int32, deserialize } from "bson";
import { expect, test } from "vitest";
import { PASSWORD, RawClient, legacyQuery, startWithAccounts } from "./raw-client.ts";

const OP_REPLY = 1;
const HELLO = {
  isMaster: 1,
  helloOk: true,
  backpressure: "2",
  client: { driver: { name: "mongo-csharp-driver", version: "3.11.0" }, os: { type: "Linux" } },
  compression: [],
  saslSupportedMechs: "shop.ada",
};

function textOf(reply: Document): string {
  return (reply["payload"] as Binary).toString("utf8");
}

test.each([
  ["inside isMaster", true],
  ["with saslStart", false],
])("the C# driver's login by OP_QUERY succeeds when it begins %s", async (_how, isSpeculative) => {
  await using world = await startWithAccounts();
  await world.addUser("ada", ["readWrite@shop"]);
  const hashes = hashesOf(world.environment);
  const scram = new ScramClient(hashes, "ada", "a-nonce");
  const client = await RawClient.silent(world);
  const start = {
    saslStart: 1,
    mechanism: "SCRAM-SHA-256",
    payload: Buffer.from(scram.first),
    options: { skipEmptyExchange: true },
  };

  const speculation = isSpeculative && { speculativeAuthenticate: { ...start, db: "shop" } };
  const hello = await client.ask(legacyQuery({ ...HELLO, ...speculation }));
  const challenge = isSpeculative
    ? (hello["speculativeAuthenticate"] as Document)
    : await client.ask(legacyQuery(start, "shop"));
  const typed = deserialize(client.body, { promoteValues: false });
  const proof = await scram.answer(textOf(challenge), (salting) =>
    saltPassword(hashes, PASSWORD, salting),
  );
  const last = await client.ask(
    legacyQuery({ saslContinue: 1, conversationId: 1, payload: Buffer.from(proof) }, "shop"),
  );

  // Without a connectionId the driver sends getLastError. It reads conversationId only as an int.
  expect(hello).toMatchObject({
    connectionId: expect.any(Number),
    saslSupportedMechs: ["SCRAM-SHA-256"],
  });
  expect(typed["speculativeAuthenticate"] ?? typed).toHaveProperty("conversationId", new Int32(1));
  expect([client.operation, last["done"]]).toEqual([OP_REPLY, true]);
  expect(scram.isSignedBy(textOf(last))).toBe(true);
  expect(await client.ask({ insert: "orders", documents: [{}], $db: "shop" })).toMatchObject({
    n: 1,
  });
});

test("before a login, OP_QUERY serves buildinfo and authenticate, as older Java drivers need", async () => {
  await using world = await startWithAccounts();
  const client = await RawClient.at(world);

  const build = await client.ask(legacyQuery({ buildinfo: 1 }));
  const login = await client.ask(
    legacyQuery({ authenticate: 1, mechanism: "MONGODB-X509" }, "$external"),
  );
  const others = [{ ping: 1 }, { getlasterror: 1 }, { find: "orders" }];

  expect(build).toMatchObject({ ok: 1, versionArray: expect.arrayContaining([8]) });
  expect(login["codeName"]).toBe("AuthenticationFailed"); // it has no certificate
  for (const command of others)
    expect(await client.ask(legacyQuery(command))).toMatchObject({ ok: 0 });
});
