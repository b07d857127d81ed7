import { type Environment, KvsError } from "@kvs/env";
import { ReplicatedNode, Server } from "@kvs/server";
import { type Document, Long } from "bson";
import { MongoClient } from "mongodb";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, test } from "vitest";
import { Gateway } from "../src/gateway.ts";
import {
  EXHAUST_ALLOWED,
  MORE_TO_COME,
  RawClient,
  legacyQuery,
  metric,
  until,
} from "./raw-client.ts";
import { SMALL_STORE, memoryEnvironment, startGateway } from "./world.ts";

test("a driver takes a server with the name of a set for its primary", async () => {
  await using world = await startGateway();
  const client = await world.connect({ replicaSet: "kvs" });

  const hello = await client.db("admin").command({ hello: 1 }, { useBigInt64: true });

  const me = `127.0.0.1:${world.gateway.port}`;
  expect(hello).toMatchObject({ isWritablePrimary: true, hosts: [me], me, primary: me });
  expect(String(hello["electionId"])).toBe("7fffffff0000000000000001");
  expect(hello["topologyVersion"]).toMatchObject({ counter: 1n });
});

test("a single server works behind a mapped port, with repeated writes and transactions", async () => {
  await using world = await startGateway({ gateway: {} });
  const mapping = createServer((outer) => {
    const inner = connect(world.gateway.port, "127.0.0.1");
    for (const socket of [outer, inner]) socket.on("error", () => outer.destroy());
    outer.pipe(inner).pipe(outer);
  }).listen(0, "127.0.0.1");
  await once(mapping, "listening");
  const address = `127.0.0.1:${(mapping.address() as AddressInfo).port}`;
  const client = new MongoClient(`mongodb://${address}`, { monitorCommands: true });
  const sent: [string, boolean][] = [];
  client.on("commandStarted", (event) => sent.push([event.address, "txnNumber" in event.command]));
  const orders = client.db("shop").collection("orders");

  await orders.insertOne({ n: 1 });
  await client.withSession((session) =>
    session.withTransaction(() => orders.insertOne({ n: 2 }, { session })),
  );

  expect(sent).toEqual(Array.from({ length: 3 }, () => [address, true]));
  expect(await orders.distinct("n")).toEqual([1, 2]);
  await client.close();
  mapping.close();
});

test("the advertised address is the one that drivers are told", async () => {
  await using world = await startGateway({ gateway: { address: "db.example:1234" } });
  const client = await RawClient.at(world);

  const hello = await client.ask({ hello: 1 });

  expect(hello).toMatchObject({ setName: "kvs", hosts: ["db.example:1234"] });
});

test("OP_QUERY serves isMaster, and no ordinary command", async () => {
  await using world = await startGateway();
  const client = await RawClient.silent(world);

  const greeting = await client.ask(legacyQuery({ isMaster: 1, helloOk: true }));
  const refusal = await client.ask(legacyQuery({ listDatabases: 1 }));

  expect(greeting).toMatchObject({ ismaster: true, helloOk: true, ok: 1 });
  expect([client.operation, refusal["codeName"]]).toEqual([1, "UnsupportedOpQueryCommand"]);
});

test("a hello that knows the version is answered again and again, and at once when the server closes", async () => {
  await using world = await startGateway();
  const [streaming, waiting] = [await RawClient.at(world), await RawClient.at(world)];
  const { processId, counter } = (await waiting.ask({ hello: 1 }))["topologyVersion"] as Document;
  const hello = { hello: 1, topologyVersion: { processId, counter: Long.fromNumber(counter) } };
  const last = waiting.ask({ ...hello, maxAwaitTimeMS: 3_600_000 });

  await streaming.ask({ ...hello, maxAwaitTimeMS: 0 }, EXHAUST_ALLOWED);
  const second = await streaming.next();
  await world.gateway.close();

  expect([second["ok"], streaming.flags]).toEqual([1, MORE_TO_COME]);
  expect(await last).toMatchObject({ code: 91, topologyVersion: { counter: counter + 1 } });
});

test("a command makes no database by naming it, and a connection uses more than the server holds open", async () => {
  await using world = await startGateway({ server: { limits: { databasesMax: 2 } } });
  const client = await world.connect();

  for (const name of ["admin", "local", "config", "test"]) {
    expect(await client.db(name).collection("any").findOne()).toBeNull();
  }
  await client.db("shop").collection("orders").insertOne({});

  const { databases } = await client.db().admin().listDatabases();
  expect(databases.map(({ name }) => name)).toEqual(["shop"]);
});

test("connections and commands are counted, and unknown names get no series", async () => {
  await using world = await startGateway();
  const client = await RawClient.at(world);

  await client.ask({ "no such": 1 });
  await client.ask({ ping: 1 });
  const open = metric(world, "kvs_mongodb_connections");
  client.socket.end();
  await until(() => metric(world, "kvs_mongodb_connections") === 0);

  expect([open, metric(world, "kvs_mongodb_connections_total")]).toEqual([1, 1]);
  expect(metric(world, 'kvs_mongodb_command_duration_seconds_count{command="ping"}')).toBe(1);
  expect(metric(world, 'kvs_mongodb_commands_failed_total{command="other"}')).toBe(1);
});

test("a driver finds the leader from a follower's address, and follows it to the next", async () => {
  const members = await startCluster();
  const leader = (): Member | undefined => members.find(({ node }) => node.isLeading);
  await until(() => leader() !== undefined);
  const follower = members.find((each) => each !== leader())!;
  // Only an answer that the server sends by itself can tell of the change within the test's time.
  const options = { heartbeatFrequencyMS: 3_600_000 };
  const client = new MongoClient(`mongodb://${addressOf(follower)}`, options);
  let primary: string | undefined;
  let servers = 0;
  client.on("topologyDescriptionChanged", ({ newDescription }) => {
    const known = [...newDescription.servers.values()].filter(({ type }) => type !== "Unknown");
    servers = known.length;
    primary = known.find(({ type }) => type === "RSPrimary")?.address;
  });
  const orders = client.db("shop").collection("orders");
  await orders.insertOne({ n: 1 });
  await until(() => servers === 3);

  const first = leader()!;
  const handedOver = first.node.handOver();
  let count = 0;
  for (; primary === addressOf(first); count++) await orders.insertOne({ n: 2 });
  await handedOver;
  await until(() => leader() !== undefined && primary === addressOf(leader()!));
  const second = leader()!;
  await stop(second);
  await orders.insertOne({ n: 3 });

  expect(await orders.countDocuments()).toBe(count + 2);
  expect(primary).not.toBe(addressOf(second));
  await client.close();
  await Promise.all(members.map(stop));
});

interface Member {
  readonly node: ReplicatedNode;
  readonly server: Server;
  readonly gateway: Gateway;
}

function addressOf({ gateway }: Member): string {
  return `127.0.0.1:${gateway.port}`;
}

async function stop({ server, node }: Member): Promise<void> {
  await server.close();
  await node.close();
}

/** The list of nodes has the ports 1 to 3, which stand for those that the system gives them. */
function startCluster(): Promise<Member[]> {
  const nodes = [1, 2, 3].map((port) => ({ name: `n${port}`, host: "127.0.0.1", port }));
  const ports = new Map<number, number>();
  const start = async ({ name, port }: (typeof nodes)[number]): Promise<Member> => {
    const environment = withPorts(memoryEnvironment(), ports);
    const cluster = { nodeName: name, nodes };
    const node = await ReplicatedNode.open(environment, { cluster, store: SMALL_STORE });
    const parts = { databases: node, clusterControl: node, peers: node };
    const server = await Server.start(environment, { ...parts, nodeId: name, port: 0 });
    const gateway = await Gateway.start(environment, { host: server.gatewayHost, port: 0 });
    ports.set(port, server.port);
    return { node, server, gateway };
  };
  return Promise.all(nodes.map(start));
}

function withPorts(environment: Environment, ports: ReadonlyMap<number, number>): Environment {
  const inner = environment.network;
  const mapped = (text: string): string => {
    const url = new URL(text);
    const port = ports.get(Number(url.port));
    if (port === undefined) throw new KvsError("NET_REFUSED", "not up yet", { outcome: "none" });
    url.port = String(port);
    return url.href;
  };
  const network: Environment["network"] = {
    listen: (options) => inner.listen(options),
    listenStreams: (options) => inner.listenStreams!(options),
    connect: async (url, options) => inner.connect(mapped(url), options),
    request: async (url, options) => inner.request(mapped(url), options),
  };
  return { ...environment, network };
}
