/** What the paths of followers and sites give to a caller who has neither a login nor a token. */
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, hashesOf } from "@kvs/env/internal";
import { scramVerifier } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { REPLICA_PATH } from "../src/calls/node-calls.ts";
import { NodeSource } from "../src/follow/node-source.ts";
import { type ReplicatedNode } from "../src/nodes/replicated-node.ts";
import { type ReplicaReport, encodeMessage, readAnswer } from "../src/replicas/replica-messages.ts";
import { type ClusterWorld, withNodes } from "./replication/cluster-world.ts";
import { withSites } from "./standby/sites-world.ts";

const REPORT: ReplicaReport = {
  replica: { name: "r1", address: "r1:5000", attempt: "a", newestFormat: 1000 },
  token: "a guess",
  state: "connecting",
  source: "",
  hasData: false,
  lagMs: 0,
};

/** A single server that needs a login, and has never had a follower. */
function withServer(body: (world: ClusterWorld, node: ReplicatedNode) => Promise<void>) {
  return withNodes({ names: ["n1"] }, async (world) => {
    const { environment } = world;
    const node = world.node(await world.leader());
    const verifier = await scramVerifier(hashesOf(environment), environment.random, "a password");
    await node.accounts.createFirstAdministrator("root", verifier);
    await body(world, node);
  });
}

/** Sends one report, and collects what happens on its connection. */
async function report({ network }: Environment, sent: ReplicaReport): Promise<string[]> {
  const events: string[] = [];
  const connection = await network.connect(`ws://n1:5000${REPLICA_PATH}`, { timeoutMs: 1000 });
  connection.start({
    frame: (bytes) => events.push(readAnswer(bytes)!.type),
    closed: () => events.push("closed"),
  });
  connection.send(encodeMessage(sent));
  return events;
}

test("a caller who claims to be the server itself cannot make it prepare for followers", () =>
  withServer(async ({ environment }, node) => {
    const login = { node: "n1", secret: String(node.status().clusterId) };
    const source = new NodeSource(environment, { address: "n1:5000", login });

    await expect(source.head()).rejects.toMatchObject({ code: "FORBIDDEN" });

    expect(node.history).toEqual([]);
  }));

test("the report of a replica with a wrong token begins no history", () =>
  withServer(async ({ environment, until }, node) => {
    const events = await report(environment, REPORT);

    await until(() => events.includes("closed"));

    expect([events, node.history]).toEqual([["refused", "closed"], []]);
  }));

test("a replica that leaves needs no token, so its connection ends with the answer", () =>
  withServer(async ({ environment, until }) => {
    const events = await report(environment, { ...REPORT, state: "leaving" });

    await until(() => events.includes("closed"));

    expect(events).toEqual(["registered", "closed"]);
  }));

test("a web page cannot speak as a node of a site, even if its origin may use the server", () =>
  withSites({ a: 1, b: 2 }, async (sites) => {
    const role = { clusterId: 1, nodeId: 2, members: [], site: { epoch: 0, departures: [] } };
    const message = { from: { name: "b2", role }, request: { type: "state" } };
    const statusWith = async (headers: Record<string, string>): Promise<number> => {
      const { status } = await sites.site("b1").answerPeer({
        method: "POST",
        path: "/cluster/site",
        query: "",
        headers: new Map(Object.entries(headers)),
        body: encodeUtf8(JSON.stringify(message)),
        remote: { host: "b2", port: 1 },
        identity: undefined,
        isEncrypted: false,
      })!;
      return status;
    };

    expect([await statusWith({}), await statusWith({ origin: "null" })]).toEqual([200, 403]);
  }));
