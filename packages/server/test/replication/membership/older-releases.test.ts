import { BASELINE_FORMAT, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, isKvsError } from "@kvs/env";
import { type ClusterStatus, clusterStatusDocument } from "@kvs/protocol/internal";
import { type Message, type RaftTransport, type TransportHandlers } from "@kvs/raft";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { PeerGate } from "../../../src/replication/membership/founding.ts";
import { type NodeFile } from "../../../src/replication/membership/node-file.ts";
import { refuseOlderMembers } from "../../../src/replication/membership/older-releases.ts";

const CLUSTER = 7;
const MEMBERS = [1, 2].map((id) => ({ id, name: `n${id}`, address: `n${id}:5000` }));
const PROGRESS = { isLeader: false, hasJoined: true, matchIndex: undefined, isActive: undefined };
const OF_0_2_0: ClusterStatus = {
  clusterId: CLUSTER,
  nodeName: "n2",
  role: "follower",
  term: 1,
  leaderName: undefined,
  commitIndex: 0,
  appliedIndex: 0,
  nextId: 3,
  members: MEMBERS.map((member) => ({ ...member, ...PROGRESS, role: "voter" })),
};
const OF_0_3_0: ClusterStatus = { ...OF_0_2_0, release: "0.3.0" };
const CURRENT: ClusterStatus = { ...OF_0_3_0, dataFormat: BASELINE_FORMAT };

const IDENTITY = { clusterId: CLUSTER, nodeId: 1, isWitness: false };
const BELOW_BASELINE = { identity: IDENTITY, members: MEMBERS, format: BASELINE_FORMAT - 1 };
const ON_BASELINE = { ...BELOW_BASELINE, format: BASELINE_FORMAT };
const NEW = { identity: undefined, members: [], format: BASELINE_FORMAT - 1 };

const OLDER = /^CLUSTER_VERSION: the version of KVS on n2 is older than 0\.3\.0/;
const WAITING = /^CLUSTER_VERSION: the cluster must have data format 25 .* but has format 24/;
const STARTED = /^started$/;

/** Starts n1 with the content of its `node.json`, beside an n2 that reports `status` or is down. */
async function outcomeOf(file: Partial<NodeFile>, status: ClusterStatus | undefined) {
  const simulation = new Simulation({ seed: 1 });
  const serve = async ({ network }: Environment): Promise<void> => {
    const body = encodeUtf8(JSON.stringify(clusterStatusDocument(status!)));
    await network.listen({
      host: "n2",
      port: 5000,
      connection: (connection) => connection.close(),
      http: async () => ({ status: 200, headers: new Map(), body }),
    });
    await new Promise(() => undefined);
  };
  if (status !== undefined) simulation.addHost("n2", { main: serve });
  await simulation.run({ untilMs: 10 });
  const nodes = ["n1", "n2"].map((name) => ({ name, host: name, port: 5000 }));
  const node = { file: file as NodeFile, cluster: { nodeName: "n1", nodes }, seeds: undefined };
  let outcome = "";
  simulation.addHost("n1", {
    async main(environment) {
      outcome = await refuseOlderMembers(environment, node).then(
        () => "started",
        (error: unknown) => (isKvsError(error) ? error.message : String(error)),
      );
    },
  });
  await simulation.run({ untilMs: 60_000, until: () => outcome !== "" });
  return outcome;
}

test.for([
  ["a member below the baseline", "0.2.0", OLDER, BELOW_BASELINE, OF_0_2_0],
  ["a member below the baseline", "0.3.0", WAITING, BELOW_BASELINE, OF_0_3_0],
  ["a member below the baseline", "this release", STARTED, BELOW_BASELINE, CURRENT],
  ["a member below the baseline", "no running node", STARTED, BELOW_BASELINE, undefined],
  [
    "a member below the baseline",
    "another cluster",
    STARTED,
    BELOW_BASELINE,
    { ...OF_0_2_0, clusterId: 8 },
  ],
  ["a member on the baseline", "0.2.0", STARTED, ON_BASELINE, OF_0_2_0],
  ["a member on the baseline", "0.3.0", STARTED, ON_BASELINE, OF_0_3_0],
  ["a new founder", "0.2.0", OLDER, NEW, OF_0_2_0],
  ["a new founder", "0.3.0", STARTED, NEW, OF_0_3_0],
  ["a new founder", "a standby", STARTED, NEW, { ...OF_0_2_0, isStandby: true }],
  ["a new founder", "a read replica", STARTED, NEW, { ...OF_0_2_0, nodeName: "r1" }],
] as const)("the start of %s beside %s ends with %s", async ([, , expected, file, status]) => {
  expect(await outcomeOf(file, status)).toMatch(expected);
});

test("PeerGate sends entries and snapshots only to a peer that it has heard", () => {
  const types = ["vote-request", "append-request", "snapshot-request", "heartbeat-request"];
  const sent: string[][] = [];
  let handlers: TransportHandlers | undefined;
  const transport: RaftTransport = {
    start: (given) => void (handlers = given),
    send: (_to, messages) => void sent.push(messages.map(({ type }) => type)),
    close: () => Promise.resolve(),
  };
  const gate = new PeerGate(transport, true);
  gate.start({ received: () => undefined, peerLost: () => undefined });
  const messages = types.map((type) => ({ type }) as Message);

  handlers!.received([{ type: "heartbeat-response", from: 2 } as Message]);
  for (const peer of [2, 3]) gate.send(peer, messages);

  expect(sent).toEqual([types, ["vote-request", "heartbeat-request"]]);
});
