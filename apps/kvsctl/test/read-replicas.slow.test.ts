import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { freePorts } from "@kvs/server-app/testing";
import { MongoClient, ReadPreference } from "mongodb";
import { expect, test, vi } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";
import { TestAuthority, TestServer } from "./tls-world.ts";

const PASSWORD = "a long password";
const PATIENT = { timeout: 120_000, interval: 200 };

test("read replicas with TLS and logins serve both kinds of clients, until kvsctl removes one", async () => {
  const made = await TestAuthority.make();
  const authority = made.certificate;
  const ports = await freePorts(3);
  await using stack = new AsyncDisposableStack();
  const create = async (name: string): Promise<TestServer> =>
    stack.use(
      new TestServer({ ...(await made.node(name)), authority, revoked: await made.revoke() }),
    );
  const leader = await create("n1");
  const firstAdminPasswordFile = join(leader.folder, "password");
  writeFileSync(firstAdminPasswordFile, PASSWORD);
  const shared = {
    mongodbPort: 0,
    mongodbReplicaSet: "kvs",
    firstAdmin: "root",
    firstAdminPasswordFile,
  };
  await leader.start({ ...shared, nodeId: "n1", port: ports[0]!, region: "eu" });
  const login = { tls: { authority }, user: "root", password: PASSWORD, timeoutMs: 120_000 };
  const url = `kvss://127.0.0.1:${leader.port}/shop`;
  await using root = await vi.waitFor(() => connect(url, login), PATIENT);
  await root.collection("orders").insert({ _id: "first" });
  const replicas: TestServer[] = [];
  for (const [at, zone] of ["a", "b"].entries()) {
    const joining = {
      join: `127.0.0.1:${leader.port}`,
      joinToken: (await root.cluster().addNode()).token,
    };
    const own = { nodeId: `us-${zone}`, port: ports[at + 1]!, region: "us", zone };
    const replica = await create(own.nodeId);
    replicas.push(await replica.start({ ...shared, ...joining, ...own, readReplica: true }));
  }
  await vi.waitFor(async () => {
    const { replicas: listed = [] } = await root.cluster().getClusterStatus();
    expect(listed.filter(({ gateways }) => gateways !== undefined)).toHaveLength(2);
  }, PATIENT);
  const kvsctl = async (...words: string[]): Promise<string> => {
    const variables = {
      KVS_URL: url.replace("//", `//root:${encodeURIComponent(PASSWORD)}@`),
      KVS_TLS_AUTHORITY: join(leader.folder, "tls", "authority"),
    };
    const { stdout, stderr } = await runKvsctl(words, { cwd: leader.folder, variables });
    return stdout + stderr;
  };

  const status = await kvsctl("cluster", "status");
  expect(status).toMatch(/us-a +│ 127\.0\.0\.1:\d+ +│ us\/a +│ (?:n1|us-b) +│ \d+ ms +│ 1\.2\.3 /);

  const atReplica = `kvss://127.0.0.1:${replicas[1]!.port}/shop?region=us`;
  await expect(connect(atReplica, { tls: { authority } })).rejects.toThrow("UNAUTHENTICATED");
  await using near = await connect(atReplica, { ...login, consistency: "local" });
  await near.collection("orders").insert({ _id: "second" });
  expect(await near.collection("orders").count()).toBe(2);

  const auth = { username: "root", password: PASSWORD };
  const uri = `mongodb://127.0.0.1:${leader.mongodbPort}/?replicaSet=kvs`;
  await using driver = new MongoClient(uri, {
    tls: true,
    ca: authority,
    auth,
    monitorCommands: true,
  });
  const asked: string[] = [];
  driver.on("commandStarted", ({ address }) => asked.push(address));
  const readPreference = new ReadPreference("nearest", [{ region: "us", zone: "b" }]);
  const orders = driver.db("shop").collection("orders", { readPreference });
  expect(await orders.findOne()).toEqual({ _id: "first" });
  await orders.aggregate([{ $out: "copies" }]).toArray();
  expect(new Set(asked)).toEqual(new Set([`127.0.0.1:${replicas[1]!.mongodbPort}`]));
  expect(await root.collection("copies").count()).toBe(2);

  expect(await kvsctl("cluster", "remove", "us-a")).toContain("us-a is no longer a read replica");
  await vi.waitFor(async () => {
    const { replicas: listed } = await root.cluster().getClusterStatus();
    expect(listed).toMatchObject([{ name: "us-b", source: "n1" }]);
    expect(replicas[0]!.log.join()).toContain("this read replica no longer receives data");
  }, PATIENT);
});
