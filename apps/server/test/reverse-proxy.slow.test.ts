/** WebSockets and idle sockets behind a proxy. packages/http/test/proxy.slow.test.ts has the requests of the HTTP API. */
import { connectWith } from "@kvs/client/internal";
import { type KvsError, MemoryDisk, type Network } from "@kvs/env";
import { createNodeEnvironment, createThreadedNetwork } from "@kvs/node";
import { amongNodes } from "@kvs/server/internal";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { loadConfig } from "../src/settings/load-config.ts";
import { runServer } from "../src/run-server.ts";

const environment = createNodeEnvironment();
const OPEN_PROXY = { trustedProxies: "127.0.0.1", login: "optional" };

async function startServer(more: object, network = environment.network): Promise<number> {
  const flags = { port: 0, memory: "4MB", walSegmentSize: "1MB", ...more };
  const config = loadConfig({ variables: {}, flags });
  const server = await runServer({ ...environment, network, disk: new MemoryDisk() }, config);
  onTestFinished(() => server.close());
  return server.port;
}

/** Cuts `/db/kvs` from the first request of each socket, and says that it comes from `client`. */
async function startProxy(port: number, client: string): Promise<string> {
  const proxy = createServer((outer) => {
    outer.on("error", () => undefined);
    outer.once("data", (head) => {
      const [, path, rest] = /^GET \/db\/kvs(\S+) HTTP\/1\.1\r\n(.*)$/s.exec(String(head)) ?? [];
      if (path === undefined) {
        outer.destroy();
        return;
      }
      const inner = connect(port, "127.0.0.1").on("error", () => outer.destroy());
      inner.write(`GET ${path} HTTP/1.1\r\nX-Forwarded-For: ${client}\r\n${rest}`);
      outer.pipe(inner).pipe(outer);
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

test.each(["main", "network"])(
  "on the %s thread, the lists and limits of connections go by the client of a proxy",
  async (thread) => {
    const port = await startServer(
      { ...OPEN_PROXY, networkAllow: "192.0.2.0/24", limitAddressConnections: 1 },
      thread === "main" ? undefined : createThreadedNetwork(environment.trace),
    );
    const connectFrom = async (client: string) => {
      const url = `kvs://${await startProxy(port, client)}/shop?prefix=/db/kvs`;
      return connectWith(environment, url, { timeoutMs: 1500, connections: 1 });
    };

    await using first = await connectFrom("192.0.2.1");
    await using second = await connectFrom("192.0.2.2");
    await first.kv.put("a", 1);

    expect(await second.kv.get("a")).toBe(1);
    await Promise.all([
      expect(connectFrom("192.0.2.1")).rejects.toThrow("RATE_LIMITED"),
      expect(connectFrom("198.51.100.9")).rejects.toThrow("403"),
    ]);
  },
);

test("the clients of a proxy cannot open the paths of nodes", async () => {
  const port = await startServer(OPEN_PROXY);
  const proxy = await startProxy(port, "192.0.2.1");
  const { network } = environment;

  const direct = await network.connect(`ws://127.0.0.1:${port}/peer`);
  direct.start({ frame: () => undefined, closed: () => undefined });
  direct.close();

  await expect(network.connect(`ws://${proxy}/db/kvs/peer`)).rejects.toMatchObject({
    details: { status: 403 },
  });
});

/** Starts a server with an account, so that it requires a login. */
async function startWithLogin(): Promise<number> {
  const port = await startServer({});
  await using db = await connectWith(environment, `kvs://127.0.0.1:${port}`);
  await db.users().create("root", { password: "a long password", roles: ["admin"] });
  return port;
}

function handshake(network: Network, url: string): Promise<unknown> {
  return network.connect(url).then(
    (connection) => {
      connection.start({ frame: () => undefined, closed: () => undefined });
      connection.close();
      return "accepted";
    },
    (error: KvsError) => error.details["status"],
  );
}

async function statusOf(
  url: string,
  headers: Record<string, string>,
  method = "GET",
): Promise<number> {
  const options = { method, headers: new Map(Object.entries(headers)) };
  return (await environment.network.request(url, options)).status;
}

test("with login, the clients of an unlisted proxy cannot use the routes between nodes", async () => {
  const port = await startWithLogin();
  const proxy = await startProxy(port, "192.0.2.1");
  const { network } = amongNodes(environment, undefined);
  const url = `http://127.0.0.1:${port}/cluster`;

  for (const path of ["peer", "replica"])
    expect(await handshake(network, `ws://${proxy}/db/kvs/${path}`)).toBe(403);
  expect(await handshake(network, `ws://${proxy}/db/kvs/v1`)).toBe("accepted");
  for (const header of ["x-forwarded-for", "forwarded", "via", "x-real-ip"]) {
    const headers = { [header]: "192.0.2.1" };
    expect(await statusOf(url, headers), header).toBe(401);
    expect(await statusOf(`${url}/site`, headers, "POST"), header).toBe(404);
  }
});

test("with login, an unmarked handshake at /peer is refused, and a node's is accepted", async () => {
  const host = `127.0.0.1:${await startWithLogin()}`;
  const site = `http://${host}/cluster/site`;
  const ofNode = amongNodes(environment, undefined).network;

  expect(await handshake(environment.network, `ws://${host}/peer`)).toBe(403);
  expect(await statusOf(site, {}, "POST")).toBe(404);
  expect(await handshake(ofNode, `ws://${host}/peer`)).toBe("accepted");
  expect(await statusOf(site, { connection: "close, kvs-direct" }, "POST")).toBe(400);
});

test.each([
  [{}, 403, 403],
  [{ trustedProxies: "127.0.0.1" }, 403, 403],
  [{ login: "optional" }, "accepted", 200],
  [{ insecure: true }, "accepted", 200],
])("with %j and no account, a handshake through a proxy is %s", async (flags, outcome, status) => {
  const port = await startServer(flags);
  const proxy = await startProxy(port, "192.0.2.1");
  const url = `http://127.0.0.1:${port}/v1/databases`;
  const proxied = { "x-forwarded-for": "192.0.2.1" };

  expect(await handshake(environment.network, `ws://${proxy}/db/kvs/v1`)).toBe(outcome);
  expect(await statusOf(url, proxied)).toBe(status);
  expect(await statusOf(url, { ...proxied, "kvs-forwarded": "e30=" })).toBe(status);
  expect(await statusOf(url, {})).toBe(200);
});

test.each([
  [{}, "timeout=75"],
  [{ idleTimeout: "10m" }, "timeout=615"],
])("with %j, an idle socket of HTTP outlasts the idle timeout", async (flags, keepAlive) => {
  const port = await startServer(flags);

  const { headers } = await fetch(`http://127.0.0.1:${port}/ready`);

  expect(headers.get("keep-alive")).toBe(keepAlive);
});
