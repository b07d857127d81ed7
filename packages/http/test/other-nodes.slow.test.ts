/** A witness, a read replica and the deadline, in a simulation. */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, sleep } from "@kvs/env";
import { CLUSTER_VERSION } from "@kvs/protocol";
import { ReadReplica, ReplicatedNode, Server, type ServerOptions } from "@kvs/server/internal";
import { Simulation } from "@kvs/sim";
import { expect, test, vi } from "vitest";
import { createHttpGateway } from "../src/index.ts";
import { type Answer, type Headers, ROOT, SMALL_STORE, WITH_ROOT, outcomeOf } from "./world.ts";

const SHOP = "/databases/shop";

type Node = ReplicatedNode | ReadReplica;

interface Nodes {
  /** Opens a node on a new host, and serves it. */
  start<N extends Node>(
    this: void,
    host: string,
    open: (environment: Environment) => Promise<N>,
  ): Promise<N>;
  ask(
    this: void,
    host: string,
    line: string,
    body?: unknown,
    headers?: Headers,
  ): Promise<Pick<Answer, "status" | "body">>;
  until(this: void, isReached: () => boolean): Promise<void>;
}

async function withNodes(
  options: Partial<ServerOptions>,
  body: (nodes: Nodes) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const nodesOf = ({ clock, network }: Environment): Nodes => {
    const until: Nodes["until"] = async (isReached) => {
      while (!isReached()) await sleep(clock, 100);
    };
    return {
      until,
      async start<N extends Node>(host: string, open: (environment: Environment) => Promise<N>) {
        const started: N[] = [];
        const main = async (environment: Environment): Promise<void> => {
          const node = await open(environment);
          await serve(environment, node, options);
          started.push(node);
        };
        simulation.addHost(host, { main });
        await until(() => started.length > 0);
        return started[0]!;
      },
      async ask(host, line, json, given = {}) {
        const [method, path] = line.split(" ") as [string, string];
        const answer = await network.request(`http://${host}:5000/v1${path}`, {
          method,
          headers: new Map(Object.entries(given)),
          body: encodeUtf8(JSON.stringify(json) ?? ""),
          timeoutMs: 29_000, // a real server hangs up after 30 seconds
        });
        return { status: answer.status, body: JSON.parse(decodeUtf8(answer.body!) || "null") };
      },
    };
  };
  let isDone = false;
  simulation.addHost("test", {
    main: (environment) => body(nodesOf(environment)).then(() => void (isDone = true)),
  });
  await simulation.run({ until: () => isDone, untilMs: 120_000 });
  expect(isDone).toBe(true);
}

function serve(
  environment: Environment,
  node: Node,
  options: Partial<ServerOptions>,
): Promise<Server> {
  return Server.start(environment, {
    databases: node,
    clusterControl: node,
    ...(node instanceof ReplicatedNode && { peers: node }),
    host: node.name,
    nodeId: node.name,
    insecure: true,
    httpGateway: () => createHttpGateway(environment),
    ...options,
  });
}

/** The options of a node that lists these nodes, of which two hold the data. */
function member(nodeName: string, names: readonly string[] = [nodeName]) {
  const nodes = names.map((name) => ({ name, host: name, port: 5000 }));
  return { cluster: { nodeName, nodes }, store: SMALL_STORE, membership: { replicationFactor: 2 } };
}

test("a read replica forwards writes and transactions under the caller's own rights", () =>
  withNodes(WITH_ROOT, async ({ start, ask, until }) => {
    const leader = await start("n1", (own) => ReplicatedNode.open(own, member("n1")));
    await until(() => leader.accounts.hasAccounts);
    const { token } = await leader.addNode({});
    const options = { name: "r1", address: "r1:5000", seeds: ["n1:5000"], store: SMALL_STORE };
    const replica = await start("r1", (own) => ReadReplica.open(own, { ...options, token }));
    await until(() => replica.whyNotReady() === undefined);
    const { key } = (await ask("r1", "PUT /apiKeys/reader", { roles: ["read"] }, ROOT)).body;
    const reader = { authorization: `Bearer ${key}` };
    const { transaction } = (await ask("r1", `POST ${SHOP}/transactions`, {}, ROOT)).body;
    const commit = `POST ${SHOP}/transactions/${transaction}/commit`;

    const answers = [
      await ask("r1", `PUT ${SHOP}/keys/k`, 1),
      await ask("r1", `PUT ${SHOP}/keys/k`, 2, reader),
      await ask("r1", `PUT ${SHOP}/keys/k?transaction=${transaction}`, 3, ROOT),
      await ask("r1", commit, {}, reader),
      await ask("r1", commit, {}, ROOT),
      await ask("r1", "GET /databases/_cluster/keys", undefined, ROOT),
    ];

    expect(answers.map(outcomeOf)).toEqual([
      "401 UNAUTHENTICATED",
      "403 FORBIDDEN",
      "200",
      "410 TXN_ENDED",
      "200",
      "400 BAD_DATABASE_NAME",
    ]);
    expect((await ask("r1", `GET ${SHOP}/keys/k`, undefined, reader)).body).toBe(3);
  }));

test("a follower has the leader answer the routes of queues", () =>
  withNodes({}, async ({ start, ask, until }) => {
    const names = ["n1", "n2"];
    const nodes = await Promise.all(
      names.map((name) => start(name, (own) => ReplicatedNode.open(own, member(name, names)))),
    );
    await until(() => nodes.some((node) => node.isLeading));
    const { name } = nodes.find((node) => !node.isLeading)!;

    const answers = [
      await ask(name, `POST ${SHOP}/queues/mail/jobs`, { data: 1 }),
      await ask(name, `GET ${SHOP}/queues`),
      await ask(name, `GET ${SHOP}/queues/mail`),
      await ask(name, `GET ${SHOP}/queues/mail/jobs?state=ready`),
      await ask(name, `POST ${SHOP}/queues/mail/purge`, { state: "all" }),
    ];

    expect(answers.map(({ body }) => body)).toMatchObject([
      { added: true },
      [{ ready: 1 }],
      { ready: 1 },
      { items: [{ data: 1 }] },
      { purged: 1 },
    ]);
  }));

test("a node that knows no leader, as on a standby, counts jobs itself", () =>
  withNodes({}, async ({ start, ask, until }) => {
    const leader = await start("n1", (own) => ReplicatedNode.open(own, member("n1")));
    await until(() => leader.isLeading);
    await ask("n1", `POST ${SHOP}/queues/mail/jobs`, { data: 1 });
    const { token } = await leader.addNode({});
    const options = { name: "r1", address: "r1:5000", seeds: ["n1:5000"], store: SMALL_STORE };
    const replica = await start("r1", (own) => ReadReplica.open(own, { ...options, token }));
    await until(() => replica.whyNotReady() === undefined);
    const status = { ...replica.status(), leaderName: undefined };
    vi.spyOn(replica, "status").mockReturnValue(status);

    for (const path of ["queues", "queues/mail"])
      expect(outcomeOf(await ask("r1", `GET ${SHOP}/${path}`))).toBe("200");
  }));

test("a witness, which knows no accounts, forwards nothing and answers 503", () =>
  withNodes({}, async ({ start, ask, until }) => {
    const names = ["n1", "n2"];
    const nodes = await Promise.all(
      names.map((name) => start(name, (own) => ReplicatedNode.open(own, member(name, names)))),
    );
    await until(() => nodes.some((node) => node.isLeading));
    const leader = nodes.find((node) => node.isLeading)!;
    const { token } = await leader.addNode({});
    const who = { token, name: "w", address: "w:5000", version: CLUSTER_VERSION };
    const join = {
      seeds: ["n1:5000"],
      ask: (attempt: string, newestFormat: number) =>
        leader.joinCluster({ ...who, attempt, newestFormat }),
    };
    const witness = await start("w", (own) => ReplicatedNode.open(own, { ...member("w"), join }));
    await until(() => witness.status().role === "witness");

    const answers = [await ask("w", `PUT ${SHOP}/keys/k`, 1), await ask("w", "GET /cluster")];

    expect(answers.map(outcomeOf)).toEqual(["503 NOT_LEADER", "503 NOT_LEADER"]);
    expect((await ask("n1", `GET ${SHOP}/keys`)).body.items).toEqual([]);
  }));

test("a request that waits beyond its deadline gets 504, and does not write later", () =>
  withNodes({ limits: { handshakeTimeoutMs: 400 } }, async ({ start, ask, until }) => {
    const node = await start("n1", (own) => ReplicatedNode.open(own, member("n1")));
    await until(() => node.isLeading);
    const documents = `${SHOP}/collections/c/documents`;
    await ask("n1", `PUT ${documents}/a`, { n: 0 });
    const { transaction } = (await ask("n1", `POST ${SHOP}/transactions`)).body;
    await ask("n1", `PUT ${documents}/a?transaction=${transaction}`, { n: 1 });

    const update = { filter: {}, update: { $inc: { n: 10 } } };
    const send = () =>
      ask("n1", `POST ${SHOP}/collections/c/updateMany`, update, { "idempotency-key": "k" });
    // One copy waits for the lock, and the other for that copy.
    const copies = await Promise.all([send(), send()]);
    await ask("n1", `POST ${SHOP}/transactions/${transaction}/commit`);

    expect(copies.map(outcomeOf)).toEqual(["504 DEADLINE_EXCEEDED", "504 DEADLINE_EXCEEDED"]);
    expect((await ask("n1", `GET ${documents}/a`)).body).toEqual({ _id: "a", n: 1 });
  }));

test("a wait for a lock ends with the deadline, which comes before its own timeout", () =>
  withNodes({ limits: { handshakeTimeoutMs: 400 } }, async ({ start, ask, until }) => {
    const node = await start("n1", (own) => ReplicatedNode.open(own, member("n1")));
    await until(() => node.isLeading);
    const places = [`${SHOP}/keys/a`, `${SHOP}/collections/c/documents/a`];
    const { transaction } = (await ask("n1", `POST ${SHOP}/transactions`)).body;
    for (const place of places) await ask("n1", `PUT ${place}`, { n: 0 });
    for (const place of places)
      await ask("n1", `PUT ${place}?transaction=${transaction}`, { n: 1 });

    const answers = await Promise.all(places.map((place) => ask("n1", `PUT ${place}`, { n: 2 })));

    const late = { status: 504, body: { error: { code: "DEADLINE_EXCEEDED", outcome: "none" } } };
    expect(answers).toMatchObject([late, late]);
  }));
