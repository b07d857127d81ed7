/** The test is the proxy here: it sends a proxy's headers from 127.0.0.1. */
import { decodeUtf8 } from "@kvs/codec/internal";
import { sleep } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { NetworkTls, ReplicatedNode, Server, type ServerOptions } from "@kvs/server";
import { Simulation, simulatedCertificate, simulatedCredentials } from "@kvs/sim/internal";
import { createHmac } from "node:crypto";
import { expect, test, vi } from "vitest";
import { createHttpGateway } from "../src/index.ts";
import {
  type Headers,
  ROOT,
  SMALL_STORE,
  WITH_ROOT,
  basic,
  outcomeOf,
  startWorld,
} from "./world.ts";

const OPEN = { login: { mode: "optional" } } as const;
const TRUSTED = { ...OPEN, networks: { proxies: ["127.0.0.1", "10.0.0.0/8"] } };
const SECRET = "a secret of more than thirty-two bytes";

const from = (client: string): Headers => ({ "x-forwarded-for": client });

/** A server that notes the address of each request that reaches a database. */
async function startNoting(options: Partial<ServerOptions>) {
  const addresses: string[] = [];
  const world = await startWorld({
    ...options,
    authorize: ({ context }) => addresses.push(context.principal!.address) > 0,
  });
  const addressOf = async (headers: Headers): Promise<string | undefined> => {
    await world.ask("PUT /databases/shop/keys/a", 1, headers);
    return addresses.at(-1);
  };
  return { ...world, addressOf };
}

test("the client is the last address of X-Forwarded-For that is no trusted proxy", async () => {
  await using world = await startNoting(TRUSTED);
  const clients = {
    "192.0.2.1": "192.0.2.1",
    "198.51.100.9, 192.0.2.2": "192.0.2.2",
    "198.51.100.9,192.0.2.3, 10.1.1.1": "192.0.2.3",
    "192.0.2.4:4711": "192.0.2.4",
    "[2001:DB8::1]:4711": "2001:db8::1",
    "::ffff:192.0.2.5": "192.0.2.5",
    "198.51.100.9, unknown, 10.1.1.1": "10.1.1.1",
    "10.2.2.2, 10.1.1.1": "10.2.2.2",
    "": "127.0.0.1",
  };

  for (const [header, client] of Object.entries(clients)) {
    expect([header, await world.addressOf(from(header))]).toEqual([header, client]);
  }
});

test.each([[[]], [["10.0.0.0/8"]]])(
  "with the proxies %j, the headers of 127.0.0.1 count for nothing",
  async (proxies) => {
    await using world = await startNoting({ ...OPEN, networks: { proxies } });
    const forged = { ...from("192.0.2.1"), "x-forwarded-prefix": "/kvs", "kvs-forwarded": "e30=" };

    const { body } = await world.ask("GET /openapi.json", undefined, forged);

    expect(await world.addressOf(forged)).toBe("127.0.0.1");
    expect(body.servers).toEqual([{ url: "/" }]);
  },
);

test("the lists of networks and the limits of an address go by the client", async () => {
  await using world = await startWorld({
    ...OPEN,
    networks: { ...TRUSTED.networks, allow: ["192.0.2.0/24"], deny: ["192.0.2.66"] },
    addressLimits: { bytesPerSecond: 1000 },
  });
  const put = async (headers: Headers, value = "short"): Promise<number> =>
    (await world.ask("PUT /databases/shop/keys/a", JSON.stringify(value), headers)).status;

  expect(await put(from("192.0.2.1"), "long".repeat(250_000))).toBe(200);

  expect(await put(from("192.0.2.1"))).toBe(429);
  expect(await put(from("192.0.2.2"))).toBe(200);
  expect(await put(from("192.0.2.66"))).toBe(403);
  expect(await put(from("192.0.2.2, 198.51.100.9"))).toBe(403);
  expect(await put({})).toBe(403);
});

test("failed logins slow down only their client, and no client passes for a node", async () => {
  await using world = await startWorld({ ...TRUSTED, ...WITH_ROOT });
  const me = (headers: Headers): Promise<string> =>
    world.ask("GET /me", undefined, headers).then(outcomeOf);
  const statusAt = async (path: string, init: RequestInit): Promise<number> =>
    (await fetch(new URL(path, world.url), init)).status;
  await vi.waitFor(async () => expect(await me(ROOT)).toBe("200"), 60_000);
  const guess = basic("root", "x".repeat(2000)); // too long to cost a hash

  while ((await me({ ...guess, ...from("192.0.2.1") })) !== "429 RATE_LIMITED");

  expect(await me({ ...ROOT, ...from("192.0.2.2") })).toBe("200");
  const headers = from("192.0.2.2");
  expect(await statusAt("/cluster", {})).toBe(200);
  expect(await statusAt("/cluster", { headers })).toBe(401);
  expect(await statusAt("/cluster/write", { method: "POST", headers })).toBe(404);
});

test.each([
  ["/db/kvs/", "/db/kvs"],
  ["//evil.example", ""],
  ["https://evil.example", ""],
])("with the prefix %j, Location and OpenAPI's servers begin with %j", async (given, prefix) => {
  await using world = await startWorld(TRUSTED);
  const headers = { ...from("192.0.2.1"), "x-forwarded-prefix": given };
  const path = "/databases/shop/collections/c/documents";

  const created = await world.ask(`POST ${path}`, { _id: "a" }, headers);
  const { body } = await world.ask("GET /openapi.json", undefined, headers);

  expect(created.headers["location"]).toBe(`${prefix}/v1${path}/a`);
  expect(body.servers).toEqual([{ url: prefix || "/" }]);
});

test("an open server ignores a proxy's own credentials, but not a key of KVS", async () => {
  await using world = await startWorld();
  const ask = (authorization: string): Promise<string> =>
    world.ask("GET /databases", undefined, { authorization }).then(outcomeOf);

  expect(await ask(basic("team")["authorization"]!)).toBe("200");
  expect(await ask("Bearer of.the.proxy")).toBe("200");
  expect(await ask("Bearer kvs_wrong")).toBe("401 UNAUTHENTICATED");
});

function jwtOf(sub: string, secondsLeft: number, secret = SECRET): Headers {
  const claims = { iss: "i", aud: "a", sub, exp: Math.floor(Date.now() / 1000) + secondsLeft };
  const parts = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)));
  const signed = parts.map((part) => part.toString("base64url")).join(".");
  const signature = createHmac("sha256", secret).update(signed).digest("base64url");
  return { authorization: `Bearer ${signed}.${signature}` };
}

test("pages with old JWTs do not lock out the others at their address", async () => {
  const key = JSON.stringify({ kty: "oct", k: Buffer.from(SECRET).toString("base64url") });
  const jwt = { issuer: "i", audience: "a", algorithms: ["HS256"], keys: async () => key };
  const real = createNodeEnvironment().clock;
  // The debts of failed logins are paid by time, so the time stands still once the server leads.
  let stoppedMs: number | undefined;
  const clock = new Proxy(real, {
    get: (_, name) =>
      name === "monotonicMs"
        ? () => stoppedMs ?? real.monotonicMs()
        : Reflect.get(real, name)?.bind(real),
  });
  await using world = await startWorld({ login: { jwt } }, { clock });
  const me = async (headers: Headers): Promise<number> =>
    (await world.ask("GET /me", undefined, headers)).status;
  const statusesOf = async (count: number, headers: Headers): Promise<number[]> => {
    const statuses = new Set<number>();
    for (let sent = 0; sent < count; sent++) statuses.add(await me(headers));
    return [...statuses];
  };
  await vi.waitFor(async () => expect(await me(jwtOf("first", 600))).toBe(200), 60_000);
  stoppedMs = real.monotonicMs();

  try {
    expect(await statusesOf(110, jwtOf("ada", -600))).toEqual([401]);
    expect(await me(jwtOf("ada", 600))).toBe(200);
    expect(await statusesOf(110, jwtOf("bob", 600, "a retired key"))).toEqual([401, 429]);
    expect(await me(jwtOf("ada", 700))).toBe(200);
    expect(await me(jwtOf("never seen", 600))).toBe(429);
    expect(await statusesOf(12, jwtOf("ada", 600, "a guess"))).toEqual([401, 429]);
  } finally {
    stoppedMs = undefined;
  }
});

test("the revocation of a proxy's certificate ends the event streams of its clients", async () => {
  const simulation = new Simulation({ seed: 1 });
  const [own, ofProxy] = ["n1", "proxy"].map((commonName) => simulatedCertificate({ commonName }));
  let tls: NetworkTls | undefined;
  let events: string | undefined;
  simulation.addHost("n1", {
    async main(environment) {
      const cluster = { nodeName: "n1", nodes: [{ name: "n1", host: "n1", port: 5000 }] };
      const node = await ReplicatedNode.open(environment, { cluster, store: SMALL_STORE });
      const credentials = simulatedCredentials(own!);
      const started = new NetworkTls(environment, { encryption: "required", credentials });
      const httpGateway = () => createHttpGateway(environment);
      const options = { host: "n1", insecure: true, tls: started, httpGateway };
      await Server.start(environment, { databases: node, ...options, ...TRUSTED });
      tls = started;
    },
  });
  simulation.addHost("10.0.0.1", {
    async main({ clock, network }) {
      await sleep(clock, 2000);
      const stream = network.request("https://n1:5000/v1/databases/shop/changes", {
        headers: new Map(Object.entries({ ...from("192.0.2.1"), accept: "text/event-stream" })),
        tls: { certificate: ofProxy!, key: "key" },
        timeoutMs: 60_000,
      });
      await sleep(clock, 2000);
      tls!.renew(simulatedCredentials(own!, { revoked: [ofProxy!] }));
      events = decodeUtf8((await stream).body!);
    },
  });

  await simulation.run({ until: () => events !== undefined, untilMs: 30_000 });

  expect(events).toContain("CERTIFICATE_REFUSED");
});
