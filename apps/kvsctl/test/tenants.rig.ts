/** Tenants in a cluster of three processes with TLS: their URLs, their usage on every kind of node, and their part of a node. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { createNodeEnvironment } from "@kvs/node";
import { ServerProcess } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { ROOT, TlsService, WAIT_MS } from "./tls-service.ts";

const folder = mkdtempSync(join(tmpdir(), "kvsctl-tenants-rig-"));
const service = new TlsService(join(folder, "service"), ["--mongodb-port", "0"]);

vi.setConfig({ testTimeout: 2 * WAIT_MS, hookTimeout: WAIT_MS });
beforeAll(() => service.start());
afterAll(async () => {
  await service.stop();
  rmSync(folder, { recursive: true, force: true });
});

function driverOf(url: string): MongoClient {
  return new MongoClient(url, { ca: service.authority.certificate });
}

async function requestsOf(name: string): Promise<number> {
  return (await service.root.tenants().get(name)).usage.requests;
}

/** Makes ten requests of the tenant `metered` to one node. */
async function readOn({ port }: ServerProcess): Promise<void> {
  const options = {
    ...service.options,
    user: "metered",
    password: "metered",
    directConnection: true,
  };
  await using db = await connect(`kvss://127.0.0.1:${port}/metered`, options);
  for (let left = 10; left > 0; left--) await db.kv.get("k");
}

test("both URLs of a new tenant encrypt, and lead to the same data", async () => {
  const { url, mongodbUrl } = await service.root.tenants().create("secure");
  await using db = await connect(url, service.options);
  await using driver = driverOf(mongodbUrl!);

  await driver.db().collection("c").insertOne({ n: 1 });

  expect([url, mongodbUrl]).toEqual([
    expect.stringMatching(/^kvss:/),
    expect.stringMatching(/tls=true/),
  ]);
  expect(await db.collection("c").findOne({ n: 1 })).toMatchObject({ n: 1 });
});

test("usage counts the reads of a read replica, and the last ones of each node that is stopped", async () => {
  await service.root.tenants().create("metered", { password: "metered" });
  const replica = await service.startReplica("r1");
  await readOn(replica);
  await expect.poll(() => requestsOf("metered"), { timeout: WAIT_MS }).toBe(10);
  const counted: number[] = [];

  for (const role of ["replica", "follower", "leader"] as const) {
    const leader = await service.leader();
    const name = { replica: "r1", follower: leader === "n1" ? "n2" : "n1", leader }[role];
    await readOn(service.nodes.get(name)!);
    await service.nodes.get(name)!.stop();
    counted.push(await requestsOf("metered"));
    if (role !== "replica") await service.startMember(name);
  }

  expect(counted).toEqual([20, 30, 40]);
});

test("a tenant that fills its part of a node is refused over HTTP and on MongoDB's port, and another is served", async () => {
  const [tenants, users] = [service.root.tenants(), service.root.users()];
  const leader = service.nodes.get(await service.leader())!;
  const { network } = createNodeEnvironment();
  await using drivers = new AsyncDisposableStack();
  const askerOf = async (name: string): Promise<() => Promise<string[]>> => {
    const driver = drivers.use(
      driverOf((await tenants.create(name, { password: name })).mongodbUrl!),
    );
    const key = await users.createApiKey(name, { tenant: name, roles: ["read"] });
    const url = `https://127.0.0.1:${leader.port}/v1/databases/${name}/keys/absent`;
    const headers = new Map([["authorization", `Bearer ${key}`]]);
    const tls = { authority: service.authority.certificate };
    await driver.connect();
    return () =>
      Promise.all([
        network
          .request(url, { headers, tls, timeoutMs: WAIT_MS })
          .then(({ status }) => `${status}`),
        driver.db().collection("c").findOne().then(String, String),
      ]);
  };
  const [loud, quiet] = [await askerOf("loud"), await askerOf("quiet")];
  const locking = await (await service.open("loud")).begin({ timeoutMs: WAIT_MS });
  await locking.getForUpdate("k");
  let isLoud = true;
  // Calls of a closed client fail at once, so after a failure the loops would never let the test end.
  drivers.defer(() => void (isLoud = false));
  // A connection has at most 4096 requests under way, and a tenant 8192.
  const flooding = [0, 1, 2].map(async () => {
    const db = await service.open("loud", { user: "loud", password: "loud" });
    // oxlint-disable-next-line no-unmodified-loop-condition -- the test changes it
    while (isLoud) await Promise.allSettled(Array.from({ length: 3000 }, () => db.kv.delete("k")));
  });

  const refusal = ["503", expect.stringMatching(/the tenant .+ has \d+ requests/)];
  await expect.poll(loud, { timeout: WAIT_MS }).toEqual(refusal);
  expect(await quiet()).toEqual(["404", "null"]);
  isLoud = false;
  await locking.rollback();
  await Promise.all(flooding);
  expect(await loud()).toEqual(["404", "null"]);
});

test("a single server keeps the last counts when it is stopped", async () => {
  const dataDir = join(folder, "single");
  const start = async (): Promise<ServerProcess> => {
    const server = await ServerProcess.start({ dataDir });
    onTestFinished(async () => void (await server.stop()));
    return server;
  };
  const patient = { timeoutMs: WAIT_MS, connectTimeoutMs: WAIT_MS };
  const first = await start();
  await using anonymous = await connect(first.url, patient);
  await anonymous.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
  await using before = await connect(first.url, { ...patient, ...ROOT });
  await using db = await connect((await before.tenants().create("acme")).url, patient);
  for (let left = 10; left > 0; left--) await db.kv.get("k");

  await first.stop();

  await using after = await connect((await start()).url, { ...patient, ...ROOT });
  expect((await after.tenants().get("acme")).usage.requests).toBe(10);
});
