/**
 * Each call between nodes, made with its proof and without. The paths and bytes are written out here, and do not come from
 * the table, because nodes of other releases depend on them.
 */
import { type DocumentValue, encodeBase64, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import {
  type ClientTls,
  type Environment,
  type HttpRequestOptions,
  hashesOf,
  isKvsError,
} from "@kvs/env/internal";
import { scramVerifier } from "@kvs/protocol/internal";
import { simulatedCertificate } from "@kvs/sim/internal";
import { describe, expect, test } from "vitest";
import { DIRECT_OPTION } from "../../src/base/proxy-headers.ts";
import { NODE_CALLS } from "../../src/calls/node-calls.ts";
import { NodeSource } from "../../src/follow/node-source.ts";
import { forwardedPrincipal } from "../../src/gateway/http-forwarding.ts";
import { roleOf } from "../../src/nodes/node-role.ts";
import { type ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { encodeMessage, readAnswer } from "../../src/replicas/replica-messages.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";
import { tlsOf, withSites } from "../standby/sites-world.ts";

const NOBODY: ClientTls = {};

function certificateOf(node: string): ClientTls {
  const alternativeNames = [`URI:kvs://node/${node}`];
  return { certificate: simulatedCertificate({ commonName: node, alternativeNames }), key: "key" };
}

/** A cluster with TLS that needs a login. n1 and n2 hold data, w is a witness, and n9 is no member. */
async function withCluster(
  body: (world: ClusterWorld, leader: ReplicatedNode) => Promise<void>,
): Promise<void> {
  const options = {
    names: ["n1", "n2"],
    spares: ["w"],
    membership: { replicationFactor: 2 },
  };
  await withNodes({ ...options, tls: (host, given) => tlsOf(given, host) }, async (world) => {
    const { environment } = world;
    const leader = world.node(await world.leader());
    await world.join("w", { ...(await leader.addNode({})), seeds: ["n1", "n2"] });
    await world.until(() => leader.status().members.some(({ role }) => role === "witness"));
    const verifier = await scramVerifier(hashesOf(environment), environment.random, "a password");
    await leader.accounts.createFirstAdministrator("root", verifier);
    await world.until(() => options.names.every((name) => world.node(name).accounts.hasAccounts));
    await body(world, leader);
  });
}

async function statusOf(
  { network }: Environment,
  url: string,
  options: HttpRequestOptions,
): Promise<number> {
  const headers = new Map([...(options.headers ?? []), ["connection", DIRECT_OPTION]]);
  return (await network.request(url, { ...options, headers })).status;
}

function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => "ok",
    (error: unknown) => (isKvsError(error) ? error.code : error),
  );
}

/** Reports to the leader as the read replica r1. @returns The type of the answer, or `closed` if there is none. */
async function reportAsReplica(
  { network }: Environment,
  leader: ReplicatedNode,
  { tls, token }: { readonly tls: ClientTls; readonly token: string },
): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const connection = await network.connect(`wss://${leader.name}:5000/replica`, { tls });
  connection.start({
    frame: (bytes) => resolve(readAnswer(bytes)!.type),
    closed: () => resolve("closed"),
  });
  const replica = { name: "r1", address: "r1:5000", attempt: "a", newestFormat: 1000 };
  connection.send(
    encodeMessage({ replica, token, state: "connecting", source: "", hasData: false, lagMs: 0 }),
  );
  return promise;
}

interface Check {
  readonly path: string;
  readonly proof: string;
  readonly check: () => Promise<unknown>;
}

const CHECKS: Record<keyof typeof NODE_CALLS, Check> = {
  status: {
    path: "/cluster",
    proof: "login",
    check: () =>
      withCluster(async ({ environment }) => {
        const ask = (tls: ClientTls) => statusOf(environment, "https://n1:5000/cluster", { tls });

        expect(await ask(certificateOf("n2"))).toBe(200);
        expect(await ask(NOBODY)).toBe(401);
      }),
  },
  forwardedWrite: {
    path: "/cluster/write",
    proof: "data-node-if-login-needed",
    check: () =>
      withCluster(async ({ environment }) => {
        const ask = (tls: ClientTls, body = encodeDocument({ id: "unknown" })) =>
          statusOf(environment, "https://n1:5000/cluster/write", { method: "POST", body, tls });

        expect(await ask(certificateOf("n2"))).toBe(410); // it is admitted, and no write has this id
        expect(await ask(certificateOf("n2"), encodeDocument({ id: 1 }))).toBe(400);
        expect(await ask(certificateOf("n2"), Uint8Array.of(0xc1))).toBe(400);
        expect(await ask(certificateOf("w"))).toBe(403);
        expect(await ask(certificateOf("n9"))).toBe(403);
        expect(await ask(certificateOf("n9"), Uint8Array.of(0xc1))).toBe(403);
        expect(await ask(NOBODY)).toBe(401);
      }),
  },
  forwardedRequest: {
    path: "/v1",
    proof: "data-node",
    check: () =>
      withCluster(async (_world, leader) => {
        const root = { type: "user", name: "root", method: "password", address: "192.0.2.1" };
        const believed = (
          alternativeNames: readonly string[] | undefined,
          principal: DocumentValue = root,
        ) =>
          forwardedPrincipal(roleOf(leader), {
            method: "GET",
            path: "/v1/health",
            query: "",
            headers: new Map([["kvs-forwarded", encodeBase64(encodeDocument(principal))]]),
            body: new Uint8Array(),
            remote: { host: "n2", port: 1 },
            identity: alternativeNames && { commonName: "n2", alternativeNames, fingerprint: "" },
            isEncrypted: alternativeNames !== undefined,
          });

        expect(believed(["URI:kvs://node/n2"])).toEqual(root);
        expect(believed(["URI:kvs://node/w"])).toBeUndefined();
        expect(believed(["URI:kvs://node/n9"])).toBeUndefined();
        expect(believed([])).toBeUndefined();
        expect(believed(undefined)).toBeUndefined();
        expect(() => believed(["URI:kvs://node/n2"], { name: 1 })).toThrow(
          /does not identify a caller/,
        );
      }),
  },
  site: {
    path: "/cluster/site",
    proof: "site-member",
    check: () =>
      withSites({ a: 1, b: 2, hasTls: true }, async ({ environment }) => {
        const role = { clusterId: 1, nodeId: 2, members: [], site: { epoch: 0, departures: [] } };
        const ask = (name: string, tls: ClientTls, type = "state") => {
          const body = encodeUtf8(JSON.stringify({ from: { name, role }, request: { type } }));
          const options = { method: "POST", body, tls };
          return statusOf(environment, "https://b1:5000/cluster/site", options);
        };

        expect(await ask("b2", certificateOf("b2"))).toBe(200);
        expect(await ask("b2", certificateOf("b2"), "another type")).toBe(400);
        expect(await ask("b2", certificateOf("a1"))).toBe(403);
        expect(await ask("a1", certificateOf("a1"))).toBe(403);
        expect(await ask("b1", certificateOf("b1"))).toBe(403);
        expect(await ask("b2", NOBODY)).toBe(403);
      }),
  },
  usage: {
    path: "/cluster/usage",
    proof: "signature",
    check: () =>
      withCluster(async ({ environment }, leader) => {
        const counts = { name: "t", id: "1", requests: 1, bytesIn: 2 ** 40, bytesOut: 3 };
        const report = encodeDocument({ node: "n2", process: "p", sequence: 1, tenants: [counts] });
        const signed = (key: Uint8Array) => [
          ...hashesOf(environment).hmacSha256(key, encodeUtf8("usage "), report),
          ...report,
        ];
        const ask = (bytes: Iterable<number>, tls: ClientTls) => {
          const options = { method: "POST", body: Uint8Array.from(bytes), tls };
          return statusOf(environment, `https://${leader.name}:5000/cluster/usage`, options);
        };

        expect(await ask(signed(new Uint8Array(32)), certificateOf("n2"))).toBe(403);
        expect(await ask(report, certificateOf("n2"))).toBe(403);
        expect(await ask([], certificateOf("n2"))).toBe(403);
        expect(leader.accounts.usage.reports.size).toBe(0);
        expect(await ask(signed(leader.accounts.tokenKey!), NOBODY)).toBe(204);
        expect(leader.accounts.usage.reports.get("n2")).toEqual({ process: "p", sequence: 1 });
      }),
  },
  replicaReport: {
    path: "/replica",
    proof: "join-token",
    check: () =>
      withCluster(async ({ environment }, leader) => {
        const { token } = await leader.addNode({});
        const report = (tls: ClientTls, shown: string) =>
          reportAsReplica(environment, leader, { tls, token: shown });

        expect(await report(certificateOf("r1"), "another token")).toBe("refused");
        expect(await report(certificateOf("n9"), token)).toBe("closed");
        expect(await outcomeOf(report(NOBODY, token))).toBe("NET_REJECTED");
        expect(await report(certificateOf("r1"), token)).toBe("registered");
      }),
  },
  follow: {
    path: "/v1",
    proof: "listed-follower",
    check: () =>
      withCluster(async ({ environment }, leader) => {
        const { token } = await leader.addNode({});
        await reportAsReplica(environment, leader, { tls: certificateOf("r1"), token });
        const follow = (node: string, tls: ClientTls) => {
          const options = { address: `${leader.name}:5000`, login: { node, secret: "a" } };
          return outcomeOf(new NodeSource(environment, { ...options, tls: () => tls }).head());
        };

        expect(await follow("r1", certificateOf("r1"))).toBe("ok");
        expect(await follow("n9", certificateOf("n9"))).toBe("FORBIDDEN");
        expect(await follow("r1", certificateOf("n9"))).toBe("FORBIDDEN");
        expect(await follow("r1", NOBODY)).toBe("UNAUTHENTICATED");
      }),
  },
  join: {
    path: "/v1",
    proof: "join-token",
    check: () =>
      withNodes({ names: ["n1"], spares: ["n2"] }, async (world) => {
        const leader = world.node(await world.leader());
        const join = (token: string) => outcomeOf(world.join("n2", { token, seeds: ["n1"] }));

        expect(await join("another token")).toBe("BAD_JOIN_TOKEN");
        expect(await join((await leader.addNode({})).token)).toBe("ok");
      }),
  },
};

describe.each(Object.entries(CHECKS))("the call %s", (name, { path, proof, check }) => {
  test(`goes to ${path}, and needs the proof ${proof}`, () => {
    expect(NODE_CALLS).toMatchObject({ [name]: { path, proof } });
  });

  test("is admitted with its proof, and refused without it", async () => {
    await check();
  });
});
