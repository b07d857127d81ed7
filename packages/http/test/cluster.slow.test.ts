/** Three nodes in a simulation, with virtual time. */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, isKvsError, sleep } from "@kvs/env";
import { ReplicatedNode, Server, type ServerOptions } from "@kvs/server";
import { Simulation } from "@kvs/sim";
import { describe, expect, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { createHttpGateway } from "../src/index.ts";
import { type Answer, type Headers, ROOT, SMALL_STORE, WITH_ROOT, outcomeOf } from "./world.ts";

const NAMES = ["n1", "n2", "n3"];
const SHOP = "/databases/shop";
const COUNTER = `${SHOP}/collections/c/findOneAndUpdate`;
const INCREMENT = {
  filter: { _id: 1 },
  update: { $inc: { n: 1 } },
  upsert: true,
  returnDocument: "after",
};

interface Cluster {
  /** A request that the network loses has the status 0. */
  ask(
    this: void,
    node: string,
    line: string,
    body?: unknown,
    headers?: Headers,
  ): Promise<Pick<Answer, "status" | "text" | "body"> & { readonly tag?: string | undefined }>;
  /** Waits for a leader. @returns It, and the other nodes that run. */
  roles(this: void): Promise<[leader: string, ...followers: string[]]>;
  crash(this: void, node: string): void;
  /** Unlike after a crash, which cuts the power, its peers get a reset. */
  kill(this: void, node: string): void;
  /** Starts a node again that has crashed. */
  restart(this: void, node: string): void;
  wait(this: void, ms: number): Promise<void>;
  readonly servers: Map<string, Server>;
  readonly simulation: Simulation;
}

interface ClusterOptions extends Partial<ServerOptions> {
  readonly seed?: number;
  readonly names?: readonly string[];
  /** The host that asks. */
  readonly client?: string;
  /** After it, a client gives a request up. */
  readonly timeoutMs?: number;
}

async function withCluster(
  { seed = 1, names = NAMES, client = "test", timeoutMs = 120_000, ...options }: ClusterOptions,
  body: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed });
  const running = new Map<string, ReplicatedNode>();
  const servers = new Map<string, Server>();
  const nodes = names.map((name) => ({ name, host: name, port: 5000 }));
  const start = async (environment: Environment, host: string): Promise<void> => {
    const node = await ReplicatedNode.open(environment, {
      cluster: { nodeName: host, nodes },
      store: SMALL_STORE,
    });
    const own = {
      databases: node,
      clusterControl: node,
      peers: node,
      host,
      nodeId: host,
      insecure: true,
    };
    servers.set(
      host,
      await Server.start(environment, {
        ...own,
        httpGateway: () => createHttpGateway(environment),
        ...options,
      }),
    );
    running.set(host, node);
  };
  const hosts = new Map(
    names.map((name) => [
      name,
      simulation.addHost(name, { main: (environment) => start(environment, name) }),
    ]),
  );
  const clusterOf = ({ network, clock }: Environment): Cluster => ({
    servers,
    simulation,
    wait: (ms) => sleep(clock, ms),
    crash(name) {
      running.delete(name);
      hosts.get(name)!.crash();
    },
    kill(name) {
      running.delete(name);
      hosts.get(name)!.kill();
    },
    restart: (name) => hosts.get(name)!.restart(),
    async roles() {
      for (;;) {
        await sleep(clock, 500);
        const [leader] = [...running].find(([, node]) => node.isLeading) ?? [];
        const isKnown = [...running.values()].every((node) => node.status().leaderName === leader);
        if (leader !== undefined && isKnown)
          return [leader, ...[...running.keys()].filter((name) => name !== leader)];
      }
    },
    async ask(node, line, json, headers = {}) {
      const [method, path] = line.split(" ") as [string, string];
      const request = {
        method,
        headers: new Map(Object.entries(headers)),
        body: encodeUtf8(JSON.stringify(json) ?? ""),
        timeoutMs,
      };
      try {
        const {
          status,
          headers: given,
          body: bytes,
        } = await network.request(`http://${node}:5000/v1${path}`, request);
        const text = decodeUtf8(bytes!);
        return {
          status,
          tag: given?.get("etag"),
          text,
          body: text.startsWith("retry") || text === "" ? undefined : JSON.parse(text),
        };
      } catch (error) {
        if (!isKvsError(error)) throw error;
        return { status: 0, text: "", body: undefined };
      }
    },
  });
  let isDone = false;
  simulation.addHost(client, {
    main: (environment) => body(clusterOf(environment)).then(() => void (isDone = true)),
  });
  await simulation.run({ until: () => isDone, untilMs: 3_600_000 });
  expect(isDone).toBe(true);
}

test("any node takes a caller's writes, the steps of its transaction, and its cursor", () =>
  withCluster(WITH_ROOT, async ({ ask, roles, wait }) => {
    const [leader, first, second] = (await roles()) as [string, string, string];
    await wait(2000);

    expect(outcomeOf(await ask(first, `PUT ${SHOP}/keys/a%5Cb%23`, 1, ROOT))).toBe("200");
    const { transaction } = (await ask(first, `POST ${SHOP}/transactions`, {}, ROOT)).body;
    await ask(second, `PUT ${SHOP}/keys/b?transaction=${transaction}`, 2, ROOT);
    await ask(leader, `PUT ${SHOP}/keys/c?transaction=${transaction}`, 3, ROOT);
    await ask(first, `POST ${SHOP}/transactions/${transaction}/commit`, {}, ROOT);
    const page = (await ask(first, `GET ${SHOP}/keys?pageSize=1`, undefined, ROOT)).body;
    const next = (await ask(second, `POST /cursors/${page.cursor}?pageSize=5`, {}, ROOT)).body;

    expect([...page.items, ...next.items].map(({ key }) => key)).toEqual(["a\\b#", "b", "c"]);
    const pipeline = [{ $out: "copy" }];
    expect(
      outcomeOf(await ask(first, `POST ${SHOP}/collections/c/aggregate`, { pipeline }, ROOT)),
    ).toBe("200");
    expect(outcomeOf(await ask(leader, `PUT ${SHOP}/keys/d`, 1, { "kvs-forwarded": "gA==" }))).toBe(
      "401 UNAUTHENTICATED",
    );
    expect(
      outcomeOf(await ask(first, `PUT ${SHOP}/keys/d`, 1, { ...ROOT, "kvs-forwarded": "x" })),
    ).toBe("503 NOT_LEADER");
    expect(
      (await ask(first, "POST /cluster/transferLeadership", { to: second }, ROOT)).body,
    ).toEqual({ leaderName: second });
    await roles();
    expect(outcomeOf(await ask(first, `DELETE /cluster/members/${leader}`, undefined, ROOT))).toBe(
      "204",
    );
  }));

test.for([1, 3, 6, 2, 4, 5].slice(0, fixtureSize(3, 6)))(
  "sixteen copies of a write with a key count once across a failover (seed %i)",
  (seed) =>
    withCluster({ seed, timeoutMs: 3000 }, async ({ ask, roles, wait, crash }) => {
      const [leader] = await roles();
      await ask(leader, `POST ${COUNTER}`, INCREMENT, { "idempotency-key": "before" });
      const copy = async (at: number): Promise<string> => {
        for (let tries = at; ; tries++) {
          const { status, text } = await ask(NAMES[tries % 3]!, `POST ${COUNTER}`, INCREMENT, {
            "idempotency-key": "k",
          });
          if (status !== 0 && status !== 503) return text;
          await wait(200);
        }
      };

      const copies = Promise.all(Array.from({ length: 16 }, (_, at) => copy(at)));
      await wait(2 * seed); // before, during or after the commit
      crash(leader);

      expect(new Set(await copies)).toEqual(new Set(['{"document":{"_id":1,"n":2}}\n']));
      const [next] = await roles();
      expect(
        (await ask(next, `POST ${COUNTER}`, INCREMENT, { "idempotency-key": "before" })).body
          .document.n,
      ).toBe(1);
      expect((await ask(next, `GET ${SHOP}/collections/c/documents`)).body.items).toEqual([
        { _id: 1, n: 2 },
      ]);
    }),
);

test("writes with different keys do not lose each other, and a key keeps its first answer, be it a failure", () =>
  withCluster({}, async ({ ask, roles }) => {
    const [leader, follower] = (await roles()) as [string, string];
    const keyed = (key: string, line: string, body?: unknown) =>
      ask(follower, line, body, { "idempotency-key": key });

    const answers = await Promise.all(
      Array.from({ length: 16 }, (_, at) => keyed(`${at}`, `POST ${COUNTER}`, INCREMENT)),
    );
    const missed = await keyed("delete", `DELETE ${SHOP}/keys/k`);
    const put = await keyed("put", `PUT ${SHOP}/keys/k`, 1);

    expect(new Set(answers.map(({ body }) => body.document.n)).size).toBe(16);
    expect(await keyed("delete", `DELETE ${SHOP}/keys/k`)).toEqual(missed);
    expect(await keyed("put", `PUT ${SHOP}/keys/k`, 1)).toEqual(put);
    expect((await ask(leader, `GET ${SHOP}/keys`)).body.items).toEqual([
      { key: "k", value: 1, ...put.body },
    ]);
    expect(outcomeOf(await keyed("drop", `DELETE ${SHOP}`))).toBe("400 HTTP_BAD_REQUEST");
  }));

test("a follower forwards the tag of a document, and the leader checks it", () =>
  withCluster({}, async ({ ask, roles }) => {
    const [, follower] = (await roles()) as [string, string];
    const at = `${SHOP}/collections/c/documents/1`;
    await ask(follower, `PUT ${at}`, {});
    const { tag } = await ask(follower, `GET ${at}`);

    const put = async (): Promise<string> =>
      outcomeOf(await ask(follower, `PUT ${at}`, {}, { "if-match": tag! }));

    expect(tag).toMatch(/^"1-/);
    expect([await put(), await put()]).toEqual(["204", "412 VERSION_MISMATCH"]);
  }));

type Write = readonly [line: string, body?: unknown, headers?: Headers];

const CONDITIONS: readonly Headers[] = [
  { "if-none-match": "*" },
  { "if-match": "*" },
  { "if-match": '"1"' },
  { "if-match": '"2"' },
];

/** In each group, the first write differs from each of the others in a single part. */
const NEIGHBOURS: Readonly<Record<string, readonly Write[]>> = {
  keys: [
    [`PUT ${SHOP}/keys/1`, 1],
    [`PUT ${SHOP}/keys/2`, 1],
    [`PUT ${SHOP}/keys/1`, 2],
    [`PUT ${SHOP}/keys/1`, "1"],
    [`PUT ${SHOP}/keys/1?type=json`, 1],
    [`PUT ${SHOP}/keys/1?ttlMs=3600000`, 1],
    [`PUT ${SHOP}/keys/1?ttlMs=3600001`, 1],
    ...CONDITIONS.map((headers): Write => [`PUT ${SHOP}/keys/1`, 1, headers]),
  ],
  documents: [
    [`DELETE ${SHOP}/collections/c/documents/1`],
    [`DELETE ${SHOP}/collections/d/documents/1`],
    [`DELETE ${SHOP}/collections/c/documents/2`],
    [`DELETE ${SHOP}/collections/c/documents/1?type=json`],
    ...CONDITIONS.map((headers): Write => [
      `DELETE ${SHOP}/collections/c/documents/1`,
      undefined,
      headers,
    ]),
  ],
  updates: [
    [`POST ${COUNTER}`, INCREMENT],
    [`POST ${COUNTER}?format=canonical`, INCREMENT],
    [`POST ${COUNTER}`, { ...INCREMENT, returnDocument: "before" }],
  ],
  routes: ["deleteOne", "deleteMany", "findOneAndDelete"].map((route) => [
    `POST ${SHOP}/collections/c/${route}`,
    { filter: {} },
  ]),
};

test.each(Object.entries(NEIGHBOURS))(
  "a key answers only the request that it came with, among writes of %s that differ in one part",
  (_, writes) =>
    withCluster({ names: ["n1"] }, async ({ ask, roles }) => {
      const [node] = await roles();
      const stored = async (): Promise<string[]> => [
        (await ask(node, `GET ${SHOP}/keys`)).text,
        (await ask(node, `POST ${SHOP}/collections/c/find`, {})).text,
      ];

      for (const [at, first] of writes.entries()) {
        const send = ([line, body, headers]: Write) =>
          ask(node, line, body, { ...headers, "idempotency-key": `${at}` });
        await ask(node, `PUT ${SHOP}/collections/c/documents/1`, {});
        const answer = await send(first);
        const before = await stored();

        for (const other of writes.filter((each) => each !== first))
          expect(outcomeOf(await send(other)), JSON.stringify([first, other])).toBe(
            "422 HTTP_KEY_REUSED",
          );

        expect(await send(first)).toEqual(answer);
        expect(await stored()).toEqual(before);
      }
    }),
);

test("a follower never reports the outcome none for a write that its dead leader had replicated", () =>
  withCluster({}, async ({ ask, roles, kill, restart, wait, simulation }) => {
    const results = new Set<string>();

    for (let delayMs = 0; delayMs < 2; delayMs += 0.2) {
      const [leader, follower] = (await roles()) as [string, string];
      const key = `${SHOP}/keys/after${delayMs}`;
      const response = ask(follower, `POST ${key}`, { increment: 1 });
      simulation.after(delayMs, () => kill(leader));
      const outcome = (await response).body.error?.outcome ?? "applied";
      await wait(10);
      restart(leader);
      await roles();
      results.add(`${outcome} ${(await ask(follower, `GET ${key}`)).status}`);
    }

    expect(results).toContain("unknown 200");
    expect(results).not.toContain("none 200");
  }));

test("a commit with a key tells its outcome after its leader is gone", () =>
  withCluster({}, async ({ ask, roles, crash }) => {
    const [leader, follower] = (await roles()) as [string, string];
    const write = async (key: string) => {
      const { transaction } = (await ask(follower, `POST ${SHOP}/transactions`)).body;
      await ask(follower, `PUT ${SHOP}/keys/${key}?transaction=${transaction}`, 1);
      return () =>
        ask(
          follower,
          `POST ${SHOP}/transactions/${transaction}/commit`,
          {},
          { "idempotency-key": key },
        );
    };
    const [commitFirst, commitSecond] = [await write("first"), await write("second")];
    const answer = await commitFirst();

    crash(leader);
    await roles();

    expect(await commitFirst()).toEqual(answer);
    expect((await commitSecond()).body.error).toMatchObject({ code: "TXN_ENDED", outcome: "none" });
    expect((await ask(follower, `GET ${SHOP}/keys`)).body.items).toEqual([
      { key: "first", value: 1, ...answer.body },
    ]);
  }));

test("a follower's stream turns the log on, beats while nothing changes, and ends when its key expires", () =>
  withCluster(WITH_ROOT, async ({ ask, roles, wait }) => {
    const [leader, follower] = (await roles()) as [string, string];
    await wait(2000);
    const [{ createdAtMs }] = (await ask(leader, "GET /users", undefined, ROOT)).body;
    const { key } = (
      await ask(
        leader,
        "PUT /apiKeys/k",
        { roles: ["read"], expiresAtMs: createdAtMs + 45_000 },
        ROOT,
      )
    ).body;

    const stream = ask(follower, `GET ${SHOP}/changes`, undefined, {
      authorization: `Bearer ${key}`,
    });
    await wait(1000);
    await ask(leader, `PUT ${SHOP}/keys/k`, 1, ROOT);

    expect((await stream).text).toMatch(
      /"key":"k".*\n\n(?:: heartbeat\nid: \w+\n\n){5,}event: failure\ndata: .*UNAUTHENTICATED.*\n\n$/,
    );
  }));

test("a stream waits out an election, and EventSource is told to come back while there is no leader", () =>
  withCluster({}, async ({ ask, roles, wait, crash, restart }) => {
    const [leader, follower, third] = (await roles()) as [string, string, string];
    const { token } = (await ask(leader, `POST ${SHOP}/changes`)).body;
    const stream = ask(follower, `GET ${SHOP}/changes`);
    await wait(1000);

    for (const node of [leader, third]) crash(node);
    await wait(6000);
    restart(third);
    await ask((await roles())[0], `PUT ${SHOP}/keys/afterwards`, 1);
    await wait(1000);
    crash(third);

    expect((await stream).text).toMatch(/"key":"afterwards".*event: failure\n.*NOT_LEADER/s);
    const eventSource = { accept: "text/event-stream", "last-event-id": token };
    for (const route of ["changes", "collections/c/live"]) {
      const { status, text } = await ask(follower, `GET ${SHOP}/${route}`, undefined, eventSource);
      expect(status).toBe(200);
      expect(text).toMatch(new RegExp(`^retry: 1000\nid: ${token}\nevent: failure\n.*NOT_LEADER`));
    }
    expect(outcomeOf(await ask(follower, `GET ${SHOP}/changes`))).toBe("503 NOT_LEADER");
    expect((await ask(follower, "GET /none", undefined, eventSource)).status).toBe(404);
  }));

test("the leader knows the client of a proxy whose write a follower forwards", () => {
  const addresses: string[] = [];
  const options: ClusterOptions = {
    names: ["10.0.0.1", "10.0.0.2", "10.0.0.3"],
    client: "10.9.9.9",
    networks: { proxies: ["10.9.9.9"] },
    authorize: ({ context }) => addresses.push(context.principal!.address) > 0,
  };
  return withCluster(options, async ({ ask, roles }) => {
    const [, follower] = (await roles()) as [string, string];

    const answer = await ask(follower, `PUT ${SHOP}/keys/a`, 1, { "x-forwarded-for": "192.0.2.1" });

    expect(outcomeOf(answer)).toBe("200");
    expect(addresses).toEqual(["192.0.2.1"]);
  });
});

test("cursors, transactions and streams are bounded, and what is idle expires", () =>
  withCluster({ names: ["n1"] }, async ({ ask, roles, wait, servers }) => {
    const [leader] = await roles();
    const many = async (line: string) => {
      const answers = [];
      for (let count = 0; count < 101; count++) answers.push(await ask(leader, line));
      return answers;
    };
    await ask(leader, `POST ${SHOP}/collections/c/documents`, [{}, {}, {}]);

    const pages = await many(`GET ${SHOP}/collections/c/documents?pageSize=1`);
    const begun = await many(`POST ${SHOP}/transactions`);

    expect(outcomeOf(await ask(leader, `POST /cursors/${pages[0]!.body.cursor}`))).toBe(
      "410 CURSOR_EXPIRED",
    );
    expect(outcomeOf(await ask(leader, `POST /cursors/${pages[1]!.body.cursor}`))).toBe("200");
    expect(begun.slice(-2).map(outcomeOf)).toEqual(["201", "429 TOO_MANY_TRANSACTIONS"]);
    await wait(310_000);
    expect(outcomeOf(await ask(leader, `POST /cursors/${pages[2]!.body.cursor}`))).toBe(
      "410 CURSOR_EXPIRED",
    );
    expect((await ask(leader, `GET ${SHOP}`)).body).toMatchObject({
      openCursors: 0,
      transactions: { open: 0 },
    });
    await wait(6000);
    expect(servers.get(leader)!.metrics()).toContain("kvs_http_connections 0");
    const streams = Array.from({ length: 101 }, () => ask(leader, `GET ${SHOP}/changes`));
    expect(outcomeOf(await Promise.race(streams))).toBe("429 HTTP_TOO_MANY_STREAMS");
  }));

test("a write that finds its key locked fails for now, and its idempotency key can be used again", () =>
  withCluster({}, async ({ ask, roles }) => {
    const [leader, follower] = (await roles()) as [string, string];
    const { transaction } = (await ask(leader, `POST ${SHOP}/transactions`)).body;
    await ask(leader, `PUT ${SHOP}/keys/k?transaction=${transaction}`, 1);
    const put = () => ask(follower, `PUT ${SHOP}/keys/k`, 2, { "idempotency-key": "k" });

    const refused = await put();
    await ask(leader, `POST ${SHOP}/transactions/${transaction}/rollback`);

    expect(refused).toMatchObject({
      status: 409,
      body: { error: { retryable: true, outcome: "none" } },
    });
    expect(outcomeOf(await put())).toBe("200");
  }));

test("any node answers for the operations of the member that is named", () =>
  withCluster({}, async ({ ask, roles }) => {
    const [leader, follower] = await roles();
    await ask(leader, `POST ${SHOP}/transactions`);

    const own = await ask(follower!, "GET /operations");
    const named = await ask(follower!, `GET /operations?node=${leader}`);
    const line = `DELETE /operations/${named.body.operations[0].id}`;

    expect(own.body).toMatchObject({ node: follower, operations: [] });
    expect(named.body).toMatchObject({ node: leader, operations: [{ type: "transaction" }] });
    expect((await ask(follower!, line)).status).toBe(404);
    expect((await ask(follower!, `${line}?node=${leader}`)).status).toBe(204);
  }));

test("the history of any node counts its reads, writes and errors, and continues after an answer", () =>
  withCluster({}, async ({ ask, roles, wait }) => {
    const [leader, follower] = await roles();
    await wait(10_000);
    const first = (await ask(follower!, `GET /history?node=${leader}`)).body;
    for (const key of ["a", "b", "c"]) await ask(leader, `PUT ${SHOP}/keys/${key}`, "1");
    await ask(leader, `POST ${COUNTER}`, INCREMENT);
    await ask(leader, `GET ${SHOP}/keys/a`);
    await ask(leader, `POST ${SHOP}/collections/c/find`, { filter: { $wrong: 1 } });
    await ask(leader, "GET /history?node=n9");
    await wait(10_000);

    const { body } = await ask(follower!, `GET /history?node=${leader}&after=${first.next}`);
    const total = (name: string): number =>
      Math.round(body.samples.reduce((sum: number, each: never) => sum + 5 * each[name], 0));

    expect(body).toMatchObject({ node: leader, events: [] });
    expect(body.samples[0].atMs).toBe(first.samples.at(-1).atMs + 5000);
    expect(["readsPerSecond", "writesPerSecond", "errorsPerSecond"].map(total)).toEqual([2, 4, 1]);
  }));

test("a node tells of a failover, and goes on answering with a login when no leader is left", () =>
  withCluster(WITH_ROOT, async ({ ask, roles, crash, wait }) => {
    const [first] = await roles();
    await wait(3000);
    crash(first);
    await wait(5000);
    const [second, last] = await roles();
    const events = async (node: string): Promise<string[]> => {
      const { body } = await ask(node, "GET /history", undefined, ROOT);
      return body.events.map((each: Answer["body"]) => `${each.type} ${each.member}`);
    };
    const ofLeader = await events(second);
    crash(second);
    await wait(30_000);

    expect(ofLeader.slice(-2)).toEqual([`leaderElected ${second}`, `memberSilent ${first}`]);
    expect((await events(last!)).slice(-3)).toEqual([
      `leaderElected ${second}`,
      `leaderLost ${second}`,
      `electionStarted ${last}`,
    ]);
    expect((await ask(last!, "GET /health", undefined, ROOT)).body).toMatchObject({
      replication_status: "broken",
    });
    expect(outcomeOf(await ask(last!, "GET /history"))).toBe("401 UNAUTHENTICATED");
  }));

test("a token counts on every node and across a failover, until its logout", () =>
  withCluster(WITH_ROOT, async ({ ask, roles, crash }) => {
    const [leader, follower] = await roles();
    const logIn = async (): Promise<Headers> => ({
      authorization: `Bearer ${(await ask(follower!, "POST /login", undefined, ROOT)).body.token}`,
    });
    const statusesOf = (token: Headers, nodes = NAMES): Promise<number[]> =>
      Promise.all(
        nodes.map(async (node) => (await ask(node, "PUT /databases/a/keys/k", 1, token)).status),
      );
    const [ended, kept] = [await logIn(), await logIn()];
    expect(await statusesOf(ended)).toEqual([200, 200, 200]);

    expect((await ask(follower!, "POST /logout", undefined, ended)).status).toBe(204);

    expect(await statusesOf(ended)).toEqual([401, 401, 401]);
    crash(leader);
    const others = await roles();
    expect(await statusesOf(kept, others)).toEqual([200, 200]);
    expect((await ask(follower!, "POST /logout", undefined, kept)).status).toBe(204);
    expect(await statusesOf(kept, others)).toEqual([401, 401]);
  }));

async function tokenFrom({ ask }: Cluster, node: string): Promise<Headers> {
  const { token } = (await ask(node, "POST /login", undefined, ROOT)).body;
  return { authorization: `Bearer ${token}` };
}

/** Crashes and restarts every node, and waits until each has caught up. */
async function restartAll(cluster: Cluster, names = NAMES): Promise<void> {
  for (const name of names) cluster.crash(name);
  for (const name of names) cluster.restart(name);
  await cluster.roles();
  await cluster.wait(2000);
}

function statusesWith({ ask }: Cluster, token: Headers, names = NAMES): Promise<number[]> {
  return Promise.all(
    names.map(async (node) => (await ask(node, "GET /me", undefined, token)).status),
  );
}

test.each([
  ["a single server", ["n1"], 0],
  ["the leader", NAMES, 0],
  ["a follower", NAMES, 1],
])("a logout at %s holds on every node after a crash of all nodes", (_, names, role) =>
  withCluster({ ...WITH_ROOT, names }, async (cluster) => {
    const node = (await cluster.roles())[role]!;
    const ended = await tokenFrom(cluster, node);
    const kept = await tokenFrom(cluster, node);

    expect((await cluster.ask(node, "POST /logout", undefined, ended)).status).toBe(204);
    await restartAll(cluster, names);

    expect(await statusesWith(cluster, ended, names)).toEqual(names.map(() => 401));
    expect(await statusesWith(cluster, kept, names)).toEqual(names.map(() => 200));
  }),
);

test("a node that was down during a logout serves no read to that token when it returns", () =>
  withCluster(WITH_ROOT, async (cluster) => {
    const [leader, follower] = await cluster.roles();
    const token = await tokenFrom(cluster, follower!);
    await cluster.wait(60_000);
    cluster.crash(follower!);
    expect((await cluster.ask(leader, "POST /logout", undefined, token)).status).toBe(204);
    await cluster.ask(leader, `PUT ${SHOP}/keys/k`, 1, ROOT);

    cluster.restart(follower!);
    let status = 0;
    while (status === 0 || status === 503)
      ({ status } = await cluster.ask(follower!, `GET ${SHOP}/keys/k`, undefined, token));

    expect(status).toBe(401);
  }));

test("a logout without a majority is not confirmed, applies at once, and can be repeated", () =>
  withCluster(WITH_ROOT, async (cluster) => {
    const [leader, follower, other] = await cluster.roles();
    const token = await tokenFrom(cluster, follower!);
    const logOut = async (): Promise<string> =>
      outcomeOf(await cluster.ask(follower!, "POST /logout", undefined, token));
    for (const name of [leader, other!]) cluster.crash(name);

    const withoutMajority = await logOut();
    for (const name of [leader, other!]) cluster.restart(name);
    await cluster.roles();
    const beforeRepeat = await statusesWith(cluster, token, [follower!]);
    const repeated = await logOut();
    await restartAll(cluster);

    expect([withoutMajority, beforeRepeat, repeated]).toEqual(["503 NOT_LEADER", [401], "204"]);
    expect(await statusesWith(cluster, token)).toEqual([401, 401, 401]);
  }));

test("a follower passes a verification and a repair to the leader, and reports their verdicts", () =>
  withCluster({}, async ({ ask, roles, wait }) => {
    const [, follower, other] = await roles();
    await ask(follower!, "PUT /databases/a/keys/k", 1);

    for (const path of ["verify", `members/${other}/repair`]) {
      const started = await ask(follower!, `POST /cluster/${path}`);
      await wait(15_000);

      expect(outcomeOf(started)).toBe("202");
      expect((await ask(follower!, "GET /cluster/verify")).body.last).toMatchObject({
        id: started.body.id,
        verdict: "ok",
        copies: NAMES.map((name) => ({ name, state: "agrees" })),
      });
    }
  }));

describe("a caller that closes its connection", () => {
  /** Shorter than the time for which a write waits for a lock. */
  const IMPATIENT = { timeoutMs: 1000 };
  const KEY = `${SHOP}/keys/k`;
  const DOCUMENTS = `${SHOP}/collections/c/documents`;
  const KEYED = { "idempotency-key": "once" };
  const WRITES: [string, string, unknown, Headers][] = [
    ["put", `PUT ${KEY}`, 2, {}],
    ["delete", `DELETE ${KEY}`, undefined, {}],
    ["update", `POST ${COUNTER}`, INCREMENT, {}],
    ["put with an Idempotency-Key", `PUT ${KEY}`, 2, KEYED],
    ["update with an Idempotency-Key", `POST ${COUNTER}`, INCREMENT, KEYED],
  ];

  async function begin({ ask }: Cluster, leader: string): Promise<string> {
    const begun = await ask(leader, `POST ${SHOP}/transactions`, { mode: "pessimistic" });
    return begun.body.transaction;
  }

  /** Locks the key and the counter, which are both 1. @returns A function that unlocks them. */
  async function lock(cluster: Cluster, leader: string): Promise<() => Promise<unknown>> {
    const { ask } = cluster;
    await ask(leader, `PUT ${KEY}`, 1);
    await ask(leader, `POST ${COUNTER}`, INCREMENT);
    const id = await begin(cluster, leader);
    await ask(leader, `PUT ${KEY}?transaction=${id}`, 9);
    await ask(leader, `POST ${COUNTER}?transaction=${id}`, INCREMENT);
    return () => ask(leader, `POST ${SHOP}/transactions/${id}/rollback`);
  }

  async function stored({ ask, wait }: Cluster, leader: string): Promise<unknown[]> {
    await wait(500);
    const counter = await ask(leader, `GET ${DOCUMENTS}/1?type=json`);
    return [(await ask(leader, `GET ${KEY}`)).body, counter.body.n];
  }

  async function countersOf({ servers }: Cluster, node: string): Promise<Record<string, number>> {
    const families = await servers.get(node)!.collectMetrics();
    const sumOf = (name: string): number =>
      families
        .flatMap((each) =>
          each.name === `kvs_http_${name}_total` && each.type === "counter" ? each.series : [],
        )
        .reduce((sum, { value }) => sum + value, 0);
    return { canceled: sumOf("commands_canceled"), failed: sumOf("commands_failed") };
  }

  describe.each(["leader", "follower"])("to the %s", (role) => {
    test.each(WRITES)("cancels a waiting %s", (_name, line, body, headers) =>
      withCluster(IMPATIENT, async (cluster) => {
        const [leader, follower] = await cluster.roles();
        const node = role === "leader" ? leader : follower!;
        const unlock = await lock(cluster, leader);

        expect((await cluster.ask(node, line, body, headers)).status).toBe(0);
        await cluster.wait(100);
        await unlock();

        expect(await stored(cluster, leader)).toEqual([1, 1]);
        expect(await countersOf(cluster, node)).toEqual({ canceled: 1, failed: 0 });
      }),
    );
  });

  test("does not harm a retry that waits with the same Idempotency-Key", () =>
    withCluster(IMPATIENT, async (cluster) => {
      const [leader] = await cluster.roles();
      const unlock = await lock(cluster, leader);
      const increment = () => cluster.ask(leader, `POST ${COUNTER}`, INCREMENT, KEYED);

      const first = increment();
      await cluster.wait(700);
      const retry = increment();
      expect((await first).status).toBe(0);
      await cluster.wait(100);
      await unlock();

      expect((await retry).status).toBe(200);
      expect((await increment()).text).toBe((await retry).text);
      expect(await stored(cluster, leader)).toEqual([1, 2]);
      expect(await countersOf(cluster, leader)).toEqual({ canceled: 1, failed: 0 });
    }));

  test("rolls back the transaction in which its write waits", () =>
    withCluster(IMPATIENT, async (cluster) => {
      const [leader] = await cluster.roles();
      const unlock = await lock(cluster, leader);
      const id = await begin(cluster, leader);

      await cluster.ask(leader, `PUT ${KEY}?transaction=${id}`, 2);
      await cluster.wait(100);
      await unlock();

      const commit = await cluster.ask(leader, `POST ${SHOP}/transactions/${id}/commit`);
      expect(outcomeOf(commit)).toBe("410 TXN_ENDED");
      expect(await stored(cluster, leader)).toEqual([1, 1]);
    }));
});
