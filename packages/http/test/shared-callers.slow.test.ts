/** Requests share a caller only if their logins are equal. Time is simulated, so no sweep ends a caller between two requests by chance. */
import { decodeUtf8, encodeBase64, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import { type HttpResponse, sleep } from "@kvs/env";
import { NetworkTls, ReplicatedNode, Server } from "@kvs/server";
import { Simulation, simulatedCertificate, simulatedCredentials } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { createHttpGateway } from "../src/index.ts";
import { type Headers, ROOT, SMALL_STORE, WITH_ROOT, basic } from "./world.ts";

interface Asked {
  readonly headers?: Headers;
  readonly certificate?: string;
  readonly body?: object;
}

interface Site {
  readonly ask: (line: string, asked: Asked) => Promise<HttpResponse>;
  readonly revoke: (certificate: string) => void;
  readonly wait: (ms: number) => Promise<void>;
  /** The login method of each request that has reached a database. */
  readonly methods: readonly string[];
}

const KEY = "/databases/shop/keys/a";

async function withSite(run: (site: Site) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const own = simulatedCertificate({ commonName: "n1" });
  const methods: string[] = [];
  let tls: NetworkTls;
  let isDone = false;
  simulation.addHost("n1", {
    async main(environment) {
      const cluster = { nodeName: "n1", nodes: [{ name: "n1", host: "n1", port: 5000 }] };
      const node = await ReplicatedNode.open(environment, { cluster, store: SMALL_STORE });
      const credentials = simulatedCredentials(own);
      tls = new NetworkTls(environment, { encryption: "required", credentials });
      await Server.start(environment, {
        ...WITH_ROOT,
        databases: node,
        clusterControl: node,
        host: "n1",
        tls,
        httpGateway: () => createHttpGateway(environment),
        authorize: ({ context }) => methods.push(context.principal!.method) > 0,
      });
    },
  });
  simulation.addHost("client", {
    async main({ clock, network }) {
      const ask: Site["ask"] = (line, { headers = {}, certificate, body }) => {
        const [method, path] = line.split(" ") as [string, string];
        return network.request(`https://n1:5000/v1${path}`, {
          method,
          headers: new Map(Object.entries(headers)),
          ...(body && { body: encodeUtf8(JSON.stringify(body)) }),
          ...(certificate && { tls: { certificate, key: "key" } }),
          timeoutMs: 60_000,
        });
      };
      // Requests arrive between two sweeps, which are 250 ms apart.
      await sleep(clock, 4100);
      await run({
        ask,
        revoke: (revoked) => tls.renew(simulatedCredentials(own, { revoked: [revoked] })),
        wait: (ms) => sleep(clock, ms),
        methods,
      });
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 120_000 });
  expect(isDone).toBe(true);
}

test("a new password is accepted while the caller of the old one is idle", () =>
  withSite(async ({ ask, wait }) => {
    await ask("PUT /users/ann", { headers: ROOT, body: { password: "old", roles: ["write"] } });
    expect((await ask("GET /me", { headers: basic("ann", "old") })).status).toBe(200);
    // An open database would end the caller at the change. It is closed after one idle second.
    await wait(2000);
    await ask("PATCH /users/ann", { headers: ROOT, body: { password: "new" } });

    const { status } = await ask(`PUT ${KEY}`, { headers: basic("ann", "new"), body: {} });

    expect(status).toBe(200);
  }));

test("requests with one certificate each have their own login method", () =>
  withSite(async ({ ask, methods }) => {
    const certificate = simulatedCertificate({ commonName: "root" });

    await ask(`GET ${KEY}`, { certificate });
    await ask(`GET ${KEY}`, { certificate, headers: ROOT });

    expect(methods).toEqual(["certificate", "password"]);
  }));

test("a revocation ends the stream of its certificate, although the user came with another one first", () =>
  withSite(async (site) => {
    const [first, second] = ["first", "second"].map((commonName) =>
      simulatedCertificate({ commonName }),
    );
    await site.ask("GET /me", { certificate: first!, headers: ROOT });
    const headers = { ...ROOT, accept: "text/event-stream" };
    const stream = site.ask("GET /databases/shop/changes", { certificate: second!, headers });
    await site.wait(2000);

    site.revoke(second!);

    expect(decodeUtf8((await stream).body!)).toContain("CERTIFICATE_REFUSED");
  }));

test.for([
  ["visitedDatabase", { type: "visitor", method: "none" }],
  ["ruledDatabase", { type: "jwt", method: "jwt" }],
] as const)(
  "forwarded principals that differ only in %s each get their own rights",
  ([field, login]) =>
    withSite(async ({ ask }) => {
      const alternativeNames = ["URI:kvs://node/n1"];
      const certificate = simulatedCertificate({ commonName: "n1", alternativeNames });
      const posts = "/databases/shop/collections/posts";
      await ask(`PUT ${posts}/rules`, { headers: ROOT, body: { read: {} } });
      const statusFor = async (database: string): Promise<number> => {
        const principal = {
          ...login,
          name: "a",
          address: "192.0.2.1",
          claims: {},
          [field]: database,
        };
        const headers = { "kvs-forwarded": encodeBase64(encodeDocument(principal)) };
        return (await ask(`POST ${posts}/count`, { certificate, headers, body: {} })).status;
      };

      expect([await statusFor("shop"), await statusFor("blog")]).toEqual([200, 403]);
    }),
);
