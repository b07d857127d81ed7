import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, sleep } from "@kvs/env";
import { type ClusterStatus, clusterStatusDocument } from "@kvs/protocol/internal";
import { InProcessHub, type Message, type RaftTransport } from "@kvs/raft";
import { Simulation } from "@kvs/sim";
import { beforeEach, expect, test } from "vitest";
import { PeerReleaseCheck } from "../../../src/replication/membership/peer-release-check.ts";
import { Roster } from "../../../src/replication/membership/roster.ts";

const CLUSTER = 7;
const MEMBERS = [1, 2].map((id) => ({ id, name: `n${id}`, address: `n${id}:5000` }));
const PROGRESS = { isLeader: false, hasJoined: true, matchIndex: undefined, isActive: undefined };
const OLDER: ClusterStatus = {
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
const OF_0_2_0: ClusterStatus = {
  ...OLDER,
  nodeId: 2,
  timing: { electionTimeoutMs: 300, syncMs: 1, isDiskSlow: false },
};
const ALL_TYPES = ["vote-request", "heartbeat-request", "append-request", "timeout-now"];

let simulation: Simulation;
/** The transport of n1, which is under test, and that of its peer n2. */
let check: PeerReleaseCheck;
let peer: RaftTransport;
/** The types of the messages that each node has received. */
let received: { n1: string[]; n2: string[] };
/** How n2 responds to `GET /cluster`. Without a status it responds with 503. */
let response: { status?: ClusterStatus; delayMs?: number };
let requestCount: number;
let loggedCodes: unknown[];

beforeEach(async () => {
  received = { n1: [], n2: [] };
  response = {};
  requestCount = 0;
  loggedCodes = [];
  simulation = new Simulation({
    seed: 1,
    knobs: { traceLevel: "error" },
    onTrace: ({ fields }) => void loggedCodes.push(fields["code"]),
  });
  const hub = new InProcessHub();
  const recordAs = (name: "n1" | "n2", transport: RaftTransport): Promise<never> => {
    transport.start({
      received: (messages) => void received[name].push(...messages.map(({ type }) => type)),
      peerLost: () => undefined,
    });
    return new Promise(() => undefined);
  };
  simulation.addHost("n1", {
    main: (environment) => {
      const roster = new Roster(1, CLUSTER, MEMBERS);
      check = new PeerReleaseCheck(environment, hub.transport(environment, 1), roster);
      return recordAs("n1", check);
    },
  });
  simulation.addHost("n2", {
    main: async (environment) => {
      await serveStatus(environment);
      peer = hub.transport(environment, 2);
      await recordAs("n2", peer);
    },
  });
  await run(10);
});

async function serveStatus({ network, clock }: Environment): Promise<void> {
  await network.listen({
    host: "n2",
    port: 5000,
    connection: (connection) => connection.close(),
    http: async () => {
      requestCount++;
      const { status, delayMs = 0 } = response;
      await sleep(clock, delayMs);
      const body = encodeUtf8(status ? JSON.stringify(clusterStatusDocument(status)) : "");
      return { status: status ? 200 : 503, headers: new Map(), body };
    },
  });
}

async function run(forMs: number): Promise<void> {
  await simulation.run({ untilMs: simulation.nowMicros / 1000 + forMs });
}

/** One message of each of `ALL_TYPES`. */
function messagesOf(from: number, to: number): Message[] {
  const envelope = { group: 1, from, to, term: 1 };
  const last = { lastIndex: 0, lastTerm: 0 };
  const positions = { commitIndex: 0, stableIndex: 0 };
  return [
    { type: "vote-request", ...envelope, ...last, isPreVote: false, isTransfer: false },
    { type: "heartbeat-request", ...envelope, ...positions, round: 1 },
    { type: "append-request", ...envelope, ...positions, prevIndex: 0, prevTerm: 0, entries: [] },
    { type: "timeout-now", ...envelope, ...last },
  ];
}

/** Lets both nodes send, and returns what each has received half a second later. */
async function exchange(): Promise<typeof received> {
  received = { n1: [], n2: [] };
  peer.send(1, messagesOf(2, 1));
  check.send(2, messagesOf(1, 2));
  await run(500);
  return received;
}

async function connectWithoutNumber(status: ClusterStatus): Promise<void> {
  response = { status };
  check.peerConnected(2, undefined);
  await run(500);
}

test("a peer whose hello has a release number is accepted without a request", async () => {
  check.peerConnected(2, "0.2.0");

  expect(await exchange()).toEqual({ n1: ALL_TYPES, n2: ALL_TYPES });
  expect(requestCount).toBe(0);
});

test("a 0.2.0 peer is accepted after one request, and the vote request of its first frame is delivered", async () => {
  response = { status: OF_0_2_0 };

  check.peerConnected(2, undefined);

  expect(await exchange()).toEqual({
    n1: ["vote-request"],
    n2: ["vote-request", "heartbeat-request"],
  });
  expect(await exchange()).toEqual({ n1: ALL_TYPES, n2: ALL_TYPES });
  expect([requestCount, loggedCodes]).toEqual([1, []]);
});

test("an older peer exchanges no messages, and its refusal is logged once although it reconnects", async () => {
  response = { status: OLDER };
  check.peerConnected(2, undefined);
  expect((await exchange()).n1).toEqual([]);

  await connectWithoutNumber(OLDER);

  expect(await exchange()).toEqual({ n1: [], n2: [] });
  expect([requestCount, loggedCodes]).toEqual([2, ["CLUSTER_VERSION"]]);
});

test("a 0.2.0 peer whose status first fails, and then takes three seconds, is accepted", async () => {
  check.peerConnected(2, undefined);
  expect((await exchange()).n1).toEqual([]);

  response = { status: OF_0_2_0, delayMs: 3000 };
  await exchange();
  await run(3000);

  expect(await exchange()).toEqual({ n1: ALL_TYPES, n2: ALL_TYPES });
  expect(loggedCodes).toEqual([]);
});

test("a peer is checked again each time that it restarts with another release", async () => {
  const acceptedCounts: number[] = [];

  for (const status of [OLDER, OF_0_2_0, OLDER]) {
    await connectWithoutNumber(status);
    acceptedCounts.push((await exchange()).n1.length);
  }

  expect(acceptedCounts).toEqual([0, ALL_TYPES.length, 0]);
});

test("a delayed status of 0.2.0 does not accept the older process that has connected since", async () => {
  response = { status: OF_0_2_0, delayMs: 2000 };
  check.peerConnected(2, undefined);
  await run(500);

  await connectWithoutNumber(OLDER);
  await run(2000);

  expect(await exchange()).toEqual({ n1: [], n2: [] });
});

test("a 0.2.0 peer that was lost is sent no entries until it is checked again", async () => {
  await connectWithoutNumber(OF_0_2_0);

  await peer.close();
  await run(10);
  peer.start({
    received: (sent) => void received.n2.push(...sent.map(({ type }) => type)),
    peerLost: () => undefined,
  });

  expect((await exchange()).n2).toEqual(["vote-request", "heartbeat-request"]);
  expect((await exchange()).n2).toEqual(ALL_TYPES);
});

test.each([
  ["another cluster", { ...OF_0_2_0, clusterId: CLUSTER + 1 }],
  ["another member", { ...OF_0_2_0, nodeId: 3 }],
  ["a standby node", { ...OLDER, isStandby: true }],
  ["a read replica", { ...OLDER, nodeName: "r1" }],
])("the status of %s at a peer's address neither accepts nor refuses it", async (_who, status) => {
  await connectWithoutNumber(status);

  expect(await exchange()).toEqual({ n1: [], n2: ["vote-request", "heartbeat-request"] });
  expect(loggedCodes).toEqual([]);
});
