import { ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type ClientTls, type Environment, type TraceFields, type TlsCredentials } from "@kvs/env";
import { simulatedCertificate, simulatedCredentials } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { askNode } from "../src/calls/ask-node.ts";
import { NetworkTls } from "../src/tls/network-tls.ts";
import { nodeNameOf } from "../src/tls/node-identity.ts";
import { amongNodes } from "../src/tls/node-network.ts";
import {
  type ClusterWorld,
  type ClusterWorldOptions,
  withNodes,
} from "./replication/cluster-world.ts";

type Encryption = "none" | "optional" | "required";

const NAMES = ["n1", "n2", "n3"];
const HOUR_MS = 3_600_000;

function nodeCertificate(
  name: string,
  more: { issuer?: string; expiresAtMs?: number } = {},
): string {
  return simulatedCertificate({
    commonName: name,
    alternativeNames: [`URI:kvs://node/${name}`],
    ...more,
  });
}

/** The TLS of each host: as of its next start, and as it runs. */
class Settings {
  readonly encryption = new Map<string, Encryption>();
  readonly running = new Map<string, NetworkTls>();
  /** Warnings as `host: message: reason`. */
  readonly warnings: string[] = [];

  readonly tls: NonNullable<ClusterWorldOptions["tls"]> = (host, environment) => {
    const encryption = this.encryption.get(host) ?? "required";
    if (encryption === "none") return undefined;
    const event = (level: string, _from: string, message: string, fields?: TraceFields): void => {
      if (level === "warn") this.warnings.push(`${host}: ${message}: ${fields?.["reason"] ?? ""}`);
    };
    const told: Environment = { ...environment, trace: { isEnabled: () => true, event } };
    const credentials = simulatedCredentials(nodeCertificate(host));
    this.running.set(host, new NetworkTls(told, { encryption, credentials }));
    return this.running.get(host);
  };

  renew(names: readonly string[], make: (name: string) => TlsCredentials): void {
    for (const name of names) this.running.get(name)!.renew(make(name));
  }
}

/** Writes on the leader, and waits until these nodes have applied it. */
async function replicate(world: ClusterWorld, names: readonly string[]): Promise<void> {
  const leader = await world.leader();
  await (await world.app(leader)).kv.put("k", world.environment.clock.monotonicMs());
  const { commitIndex } = world.node(leader).status();
  await world.until(() =>
    names.every((name) => world.node(name).status().appliedIndex >= commitIndex),
  );
}

/** Says hello to n1 as a member, with a certificate. @returns Whether n1 listens for 300 ms. */
async function isHeard(world: ClusterWorld, certificate: string, id: number): Promise<boolean> {
  const connection = await world.environment.network.connect("wss://n1:5000/peer", {
    tls: { certificate, key: "key" },
  });
  let isOpen = true;
  connection.start({ frame: () => undefined, closed: () => (isOpen = false) });
  const hello = new ByteWriter({ initialBytes: 64 });
  hello.string("KVSRAFT1");
  hello.varint(world.node("n1").status().clusterId);
  hello.varint(id);
  hello.bytes(new Uint8Array(4)); // no address, origin, receiver or features
  hello.varBytes(Buffer.from("0.3.0"));
  connection.send(hello.toBytes());
  await world.sleep(300);
  const wasOpen = isOpen;
  connection.close();
  return wasOpen;
}

async function get(world: ClusterWorld, path: string, tls: ClientTls = {}): Promise<string> {
  const { body } = await world.environment.network.request(`https://n1:5000${path}`, { tls });
  return decodeUtf8(body!);
}

test.each([
  [["DNS:n1", "URI:kvs://node/n1"], "n1"],
  [["URI:kvs://node/10.0.0.1%3A5000"], "10.0.0.1:5000"],
  [["DNS:n1"], undefined],
  [["DNS:kvs://node/n1"], undefined],
  [["URI:kvs://node/"], undefined],
  [["URI:kvs://node/%"], undefined],
  [["URI:kvs://node/n1", "URI:kvs://node/n2"], undefined],
])("the names %j are those of node %s", (alternativeNames, name) => {
  expect(nodeNameOf({ commonName: "n1", alternativeNames, fingerprint: "" })).toBe(name);
});

test("a cluster is founded over TLS, and a node and a witness join it", async () => {
  await withNodes(
    {
      tls: new Settings().tls,
      names: ["n1", "n2"],
      spares: ["n4", "w"],
      membership: { replicationFactor: 2 },
    },
    async (world) => {
      const leader = world.node(await world.leader());

      await world.join("w", { ...(await leader.addNode({})), seeds: ["n1", "n2"] });
      await world.join("n4", { ...(await leader.addNode({})), seeds: ["n1", "n2"] });

      await world.until(() => world.node("w").status().role === "witness");
      await replicate(world, ["n1", "n2", "n4"]);
      await world.until(() =>
        world
          .node("w")
          .status()
          .members.some(({ name }) => name === "n4"),
      );
      expect(world.node("w").status().leaderName).toBe(await world.leader());
    },
  );
});

test("a node is heard only as the member that its certificate names", async () => {
  const settings = new Settings();
  await withNodes(settings, async (world) => {
    await world.leader();
    world.kill("n2");

    expect(await isHeard(world, nodeCertificate("n2"), 2)).toBe(true);
    expect(await isHeard(world, nodeCertificate("n3"), 2)).toBe(false);
    expect(await isHeard(world, nodeCertificate("n9"), 9)).toBe(false);
    expect(settings.warnings).toContain(
      'n1: a peer was refused: the certificate was issued for node "n3", not for member "n2"',
    );
  });
});

test.each([
  [
    "a user's",
    simulatedCertificate({ commonName: "n2" }),
    "the certificate is not a node certificate",
  ],
  [
    "another authority's",
    nodeCertificate("n2", { issuer: "other" }),
    "not signed by a known authority",
  ],
  ["an expired", nodeCertificate("n2", { expiresAtMs: 1 }), "the certificate has expired"],
  ["no", undefined, "a node certificate is required"],
])("the path of peers refuses %s certificate", async (_, certificate, reason) => {
  await withNodes({ tls: new Settings().tls, names: ["n1"] }, async (world) => {
    await world.leader();

    const tls = certificate === undefined ? {} : { certificate, key: "key" };
    const connecting = world.environment.network.connect("wss://n1:5000/peer", { tls });

    await expect(connecting).rejects.toMatchObject({
      details: { status: 403, reason: expect.stringContaining(reason) },
    });
  });
});

test.each([
  ["its own", nodeCertificate("n3"), true],
  ["another node's", nodeCertificate("n2"), false],
  ["a user's", simulatedCertificate({ commonName: "n3" }), false],
])(
  "whether a node speaks to, and believes, a member's address with %s certificate",
  async (_, certificate, isTrusted) => {
    const settings = new Settings();
    await withNodes(settings, async (world) => {
      await world.leader();
      const { body } = await world.environment.network.request("https://n3:5000/cluster");
      let frames = 0;
      world.kill("n3");

      world.simulation.host("n3").restart(async ({ network }) => {
        await network.listen({
          host: "n3",
          port: 5000,
          tls: { certificate, key: "key" },
          connection: (connection) =>
            connection.start({ frame: () => frames++, closed: () => undefined }),
          http: () => ({ status: 200, body: encodeUtf8(decodeUtf8(body!)) }),
        });
      });
      await world.sleep(1500);

      expect(frames > 0).toBe(isTrusted);
      const answer = await askNode(
        amongNodes(world.environment, settings.running.get("n1")),
        "n3:5000",
      );
      expect(answer?.nodeName).toBe(isTrusted ? "n3" : undefined);
    });
  },
);

test("a cluster changes to TLS and back node by node, and all nodes follow at each step", async () => {
  const settings = new Settings();
  for (const name of NAMES) settings.encryption.set(name, "none");
  await withNodes(settings, async (world) => {
    await world.leader();

    for (const encryption of ["optional", "required", "optional", "none"] as const) {
      for (const name of NAMES) {
        settings.encryption.set(name, encryption);
        world.kill(name);
        await replicate(
          world,
          NAMES.filter((other) => other !== name),
        );
        await world.restart(name);
        await replicate(world, NAMES);
      }
    }

    expect(settings.warnings).toContain(
      "n1: a node does not use TLS; connecting to it without encryption: ",
    );
  });
});

test.each([
  ["required", undefined],
  [
    "optional",
    { certificate: nodeCertificate("n2", { issuer: "other" }), key: "key", acceptsPlain: true },
  ],
] as const)(
  "a node whose encryption is %s does not fall back to plain at %j",
  async (encryption, tls) => {
    await withNodes({ names: ["n1"] }, async ({ environment }) => {
      let requests = 0;
      const http = () => ({ status: 200 + requests++ });
      await environment.network.listen({
        host: "body",
        port: 5000,
        ...(tls && { tls }),
        http,
        connection: () => undefined,
      });
      const credentials = simulatedCredentials(nodeCertificate("n1"));
      const { network } = amongNodes(
        environment,
        new NetworkTls(environment, { encryption, credentials }),
      );

      await expect(network.request("http://body:5000/cluster")).rejects.toMatchObject({
        code: "NET_TLS",
      });

      expect(requests).toBe(0);
    });
  },
);

test.each(["revoked", "expired", "untrusted"])(
  "a node that is %s is cut off until it has a new certificate",
  async (how) => {
    const settings = new Settings();
    await withNodes(settings, async (world) => {
      const others = ["n1", "n2"];
      const authorities = ["ca", "old"];
      const expiresAtMs = world.environment.clock.wallMs() + (how === "expired" ? 4000 : HOUR_MS);
      const doomed = nodeCertificate("n3", { issuer: "old", expiresAtMs });
      await world.leader();
      settings.renew(NAMES, (name) => simulatedCredentials(nodeCertificate(name), { authorities }));
      settings.renew(["n3"], () => simulatedCredentials(doomed, { authorities }));
      for (const other of others) world.simulation.network.resetConnections("n3", other);
      await world.sleep(1000);
      await replicate(world, NAMES);

      const trust = {
        authorities: how === "untrusted" ? ["ca"] : authorities,
        revoked: how === "revoked" ? [doomed] : [],
      };
      settings.renew(others, (name) => simulatedCredentials(nodeCertificate(name), trust));
      await world.until(() => world.node("n3").status().leaderName === undefined);
      const { appliedIndex } = world.node("n3").status();
      await replicate(world, others);
      await world.sleep(500);

      expect(world.node("n3").status().appliedIndex).toBe(appliedIndex);
      settings.renew(["n3"], (name) => simulatedCredentials(nodeCertificate(name)));
      await replicate(world, NAMES);
    });
  },
);

test("a node that was down follows a leader that joined meanwhile", async () => {
  await withNodes(
    { tls: new Settings().tls, spares: ["n4"], membership: { replicationFactor: 5 } },
    async (world) => {
      await world.leader();
      world.kill("n3");
      const leader = world.node(await world.leader());
      await world.join("n4", { ...(await leader.addNode({})), seeds: ["n1", "n2"] });
      await world.until(() =>
        leader.status().members.some(({ name, role }) => name === "n4" && role === "voter"),
      );
      await replicate(world, ["n4"]);
      await leader.transferLeadership("n4");

      await world.restart("n3");

      await replicate(world, ["n3"]);
      await world.until(() => world.node("n3").status().leaderName === "n4");
      expect(world.node("n3").status().members).toHaveLength(4);
    },
  );
});

test("a node with another's certificate does not start", async () => {
  const credentials = simulatedCredentials(nodeCertificate("n1"));
  const tls: ClusterWorldOptions["tls"] = (_, environment) =>
    new NetworkTls(environment, { encryption: "required", credentials });

  await expect(withNodes({ tls }, async (world) => void (await world.leader()))).rejects.toThrow(
    'it was issued for node "n1"',
  );
});

test("health and metrics tell of a certificate that expires, and of what is open", async () => {
  const settings = new Settings();
  settings.encryption.set("n1", "optional");
  await withNodes({ tls: settings.tls, names: ["n1"] }, async (world) => {
    await world.leader();
    const before: unknown = JSON.parse(await get(world, "/health"));
    const expiresAtMs = world.environment.clock.wallMs() + 24 * HOUR_MS;

    settings.renew(["n1"], (name) => simulatedCredentials(nodeCertificate(name, { expiresAtMs })));

    expect(before).toMatchObject({
      status: "healthy",
      checks: { certificate: "ok" },
      insecure: [
        "encryption and node certificates are not required",
        "clients do not have to log in",
      ],
    });
    expect(JSON.parse(await get(world, "/health"))).toMatchObject({
      status: "degraded",
      checks: { certificate: "warn" },
    });
    expect(await get(world, "/metrics")).toContain(
      `kvs_tls_certificate_expiry_timestamp_seconds ${Math.floor(expiresAtMs / 1000)}\n`,
    );
  });
});
