import { ByteWriter, compareBytes, concatBytes, encodeUtf8 } from "@kvs/codec/internal";
import { type Connection, type Environment, RELEASE } from "@kvs/env/internal";
import { simulatedCertificate, Simulation } from "@kvs/sim/internal";
import { beforeEach, expect, test, vi } from "vitest";

import { encodeFrame } from "../src/codec/frame-codec.ts";
import { encodePieces } from "../src/codec/piece-codec.ts";
import { packPayloads } from "../src/core/entry.ts";
import { type Message } from "../src/core/message.ts";
import { largeMessage, numberedMessage } from "../src/conformance/sample-messages.ts";
import { NetworkTransport, type NetworkTransportOptions } from "../src/index.ts";

const CLUSTER = 7;
const URL = "ws://n1:7000/";

let simulation: Simulation;
let environments: Environment[];
let heard: Message[];
let lost: number[];

beforeEach(async () => {
  simulation = new Simulation({ seed: 1, knobs: { traceLevel: "error" } });
  environments = [];
  [heard, lost] = [[], []];
  for (const [at, name] of ["n1", "n2"].entries()) {
    simulation.addHost(name, {
      main: (environment) => {
        environments[at] = environment;
        return new Promise<never>(() => undefined);
      },
    });
  }
  await run(1);
});

async function run(forMs: number): Promise<void> {
  await simulation.run({ untilMs: simulation.nowMicros / 1000 + forMs });
}

/** What a promise of the simulation comes to. */
async function settled<T>(promise: Promise<T>): Promise<T> {
  await run(50);
  return await promise;
}

/** Node 2, which takes what it is told, and counts the connections. */
async function listenAsPeer(): Promise<{ opened: number }> {
  const peer = { opened: 0 };
  const listening = environments[1]!.network.listen({
    host: "n2",
    port: 7000,
    maxFirstFrameBytes: 64,
    connection: (connection) => {
      peer.opened++;
      connection.start({ frame: () => undefined, closed: () => undefined });
    },
  });
  await settled(listening);
  return peer;
}

/** Says something to node 2. */
async function speak(transport: NetworkTransport): Promise<void> {
  transport.send(2, [numberedMessage(1, 2, 1)]);
  await run(100);
}

/** Node 1, which listens. */
async function listen(options: Partial<NetworkTransportOptions> = {}): Promise<NetworkTransport> {
  const opening = NetworkTransport.open(environments[0]!, {
    self: 1,
    cluster: CLUSTER,
    host: "n1",
    port: 7000,
    addressOf: () => "ws://n2:7000/",
    ...options,
  });
  const transport = await settled(opening);
  transport.start({
    received: (messages) => void heard.push(...messages),
    peerLost: (node) => void lost.push(node),
  });
  return transport;
}

/** A bare connection to node 1, of whoever it is. */
class Stranger {
  readonly connection: Connection;
  isClosed = false;

  private constructor(connection: Connection) {
    this.connection = connection;
    connection.start({
      frame: () => undefined,
      closed: () => {
        this.isClosed = true;
      },
    });
  }

  static async connect(hello: Uint8Array): Promise<Stranger> {
    const connection = await settled(environments[1]!.network.connect(URL));
    const stranger = new Stranger(connection);
    await stranger.say(hello);
    return stranger;
  }

  async say(frame: Uint8Array): Promise<void> {
    this.connection.send(frame);
    await run(50);
  }
}

/** The hello of the first release, which ends after the node's id. */
function olderGreeting(cluster: number, node: number, name = "KVSRAFT1"): Uint8Array {
  const writer = new ByteWriter({ initialBytes: 64 });
  writer.string(name);
  writer.varint(cluster);
  writer.varint(node);
  return writer.toBytes();
}

/** A hello with a release, and without an address, an origin, a receiver or features. */
function greeting(cluster: number, node: number, name?: string): Uint8Array {
  const rest = Uint8Array.of(0, 0, 0, 0, RELEASE.length, ...encodeUtf8(RELEASE));
  return concatBytes([olderGreeting(cluster, node, name), rest]);
}

test("who is of another cluster, or does not say hello as a node does, is not heard", async () => {
  const transport = await listen();
  const greetings = [
    greeting(CLUSTER + 1, 2),
    greeting(CLUSTER, 2, "KVSRAFT0"),
    greeting(CLUSTER, 0),
    greeting(CLUSTER, 2).slice(0, 5),
    new Uint8Array(1),
  ];
  for (const each of greetings) {
    const stranger = await Stranger.connect(each);
    await stranger.say(encodeFrame(CLUSTER, [numberedMessage(2, 1, 1)]));
    expect(stranger.isClosed).toBe(true);
  }

  expect(transport.stats.framesRefused).toBe(greetings.length);
  expect(heard).toEqual([]);
  expect(lost).toEqual([]);
});

test("who is of another cluster with the same number is not heard, if both know how theirs began", async () => {
  const transport = await listen({ origin: () => 5 });
  for (const origin of [6, 0, 5]) {
    const peer = new NetworkTransport(environments[1]!, {
      self: 2,
      cluster: CLUSTER,
      addressOf: () => URL,
      origin: () => origin,
    });
    peer.send(1, [numberedMessage(2, 1, origin)]);
    await run(100);
    await settled(peer.close());
  }
  expect(heard).toEqual([numberedMessage(2, 1, 0), numberedMessage(2, 1, 5)]);
  expect(transport.stats.framesRefused).toBe(1);
});

test("a frame that is damaged, or of another cluster, ends the connection it came on", async () => {
  const transport = await listen();
  const sound = encodeFrame(CLUSTER, [numberedMessage(2, 1, 1)]);
  const damaged = sound.slice();
  damaged[damaged.length - 1]! ^= 1;
  for (const frame of [damaged, encodeFrame(CLUSTER + 1, [numberedMessage(2, 1, 1)])]) {
    const peer = await Stranger.connect(greeting(CLUSTER, 2));
    await peer.say(frame);
    await peer.say(sound);
    expect(peer.isClosed).toBe(true);
  }

  expect(transport.stats.framesRefused).toBe(2);
  expect(heard).toEqual([]);
});

test("messages of somebody else than the connection's node, or for another, are dropped", async () => {
  const transport = await listen();
  const peer = await Stranger.connect(greeting(CLUSTER, 2));
  const forged = [numberedMessage(3, 1, 1), numberedMessage(2, 9, 2)];
  await peer.say(encodeFrame(CLUSTER, forged));
  await peer.say(encodeFrame(CLUSTER, [...forged, numberedMessage(2, 1, 3)]));

  expect(heard).toEqual([numberedMessage(2, 1, 3)]);
  expect(transport.stats.messagesForged).toBe(4);
  expect(peer.isClosed).toBe(false);
});

test("a peer that opens another connection is heard on that one; the former is closed", async () => {
  await listen();
  const former = await Stranger.connect(greeting(CLUSTER, 2));
  const later = await Stranger.connect(greeting(CLUSTER, 2));
  await later.say(encodeFrame(CLUSTER, [numberedMessage(2, 1, 5)]));

  expect(former.isClosed).toBe(true);
  expect(later.isClosed).toBe(false);
  expect(heard).toEqual([numberedMessage(2, 1, 5)]);
  expect(lost).toEqual([]); // it is there
});

test("who leaves before it said hello was nobody; who falls silent is lost, and cut off", async () => {
  await listen();
  const mute = await settled(environments[1]!.network.connect(URL));
  mute.start({ frame: () => undefined, closed: () => undefined });
  mute.close();
  await run(100);
  expect(lost).toEqual([]);

  const peer = await Stranger.connect(greeting(CLUSTER, 2));
  await run(400);
  expect(lost).toEqual([]);
  await run(400);
  expect(lost).toContain(2);
  expect(peer.isClosed).toBe(true);
});

test("a node that stood still listens until its next ping before it gives a peer up", async () => {
  await listen();
  const peer = await Stranger.connect(greeting(CLUSTER, 2));

  simulation.host("n1").pause(800);
  await run(850);

  expect(lost).toEqual([]);
  await run(150);
  expect([lost, peer.isClosed]).toEqual([[2], true]);
});

test("a peer that says hello once more is spoken to over a new connection, for the old one may hang", async () => {
  const transport = await listen();
  const peer = await listenAsPeer();
  const first = await Stranger.connect(greeting(CLUSTER, 2));
  for (let round = 0; round < 10; round++) {
    await speak(transport);
    await first.say(encodeFrame(CLUSTER, [])); // or it is lost
  }
  expect(peer.opened).toBe(1);

  await Stranger.connect(greeting(CLUSTER, 2));
  await speak(transport);
  expect(peer.opened).toBe(2);
  await Stranger.connect(greeting(CLUSTER, 2));
  await speak(transport);
  expect(peer.opened).toBe(2); // that one is new: two nodes that do this to each other come to an end
});

test("a hello starts another attempt to connect while the first waits for a long timeout", async () => {
  const transport = await listen({ silenceMs: 5000 });
  const peer = await listenAsPeer();
  simulation.network.partition([["n1"], ["n2"]]);
  await speak(transport);
  await run(1000);
  simulation.heal();

  await Stranger.connect(greeting(CLUSTER, 2));
  await speak(transport);

  expect([peer.opened, transport.reaches(2)]).toEqual([1, true]);
  await run(10_000); // the first attempt times out meanwhile
  expect(transport.problemWith(2) ?? "").not.toContain("NET_TIMEOUT");
});

test("a peer that is spoken to and never heard is greeted again, for what it says may hang", async () => {
  const transport = await listen();
  const peer = await listenAsPeer();
  for (let round = 0; round < 4; round++) await speak(transport);
  expect(peer.opened).toBe(1);
  for (let round = 0; round < 4; round++) await speak(transport);
  expect(peer.opened).toBe(2);
});

test("what waits for a peer is bounded, and told when it is dropped", async () => {
  const transport = await listen();
  simulation.network.partition([["n1"], ["n2"]]);
  const messages = Array.from({ length: 60 }, () => largeMessage(1, 2, 1 << 20));
  transport.send(2, messages);

  expect(transport.stats.messagesDropped).toBeGreaterThan(20);
  expect(transport.stats.messagesDropped).toBeLessThan(40); // 32 MiB are kept
  transport.send(2, [largeMessage(1, 2, 1 << 20)]);
  expect(transport.stats.messagesDropped).toBeGreaterThan(21);
});

test("a peer of which nobody knows the address is looked up again", async () => {
  let isKnown = false;
  const transport = await listen({ addressOf: () => (isKnown ? "ws://n2:7000/" : undefined) });
  const received: Message[] = [];
  const peer = await settled(
    NetworkTransport.open(environments[1]!, {
      self: 2,
      cluster: CLUSTER,
      host: "n2",
      port: 7000,
      addressOf: () => URL,
    }),
  );
  peer.start({
    received: (messages) => void received.push(...messages),
    peerLost: () => undefined,
  });
  transport.send(2, [numberedMessage(1, 2, 1)]);
  await run(300);
  expect(received).toEqual([]);

  isKnown = true;
  transport.send(2, [numberedMessage(1, 2, 2)]);
  await run(300);
  expect(received).toEqual([numberedMessage(1, 2, 2)]);
});

test("a transport that is closed takes nothing in, and opens nothing, whatever was under way", async () => {
  const transport = await listen();
  const peer = await Stranger.connect(greeting(CLUSTER, 2));
  transport.send(2, [numberedMessage(1, 2, 1)]); // connects
  const closing = transport.close();
  const again = transport.close();
  peer.connection.send(encodeFrame(CLUSTER, [numberedMessage(2, 1, 1)]));
  await run(2000);
  await Promise.all([closing, again]);
  transport.send(2, [numberedMessage(1, 2, 2)]);
  await run(500);

  expect(heard).toEqual([]);
  expect(lost).toEqual([]);
  expect(peer.isClosed).toBe(true);
  expect(simulation.network.openSides).toBe(0);
});

test("with certificates, who has none of the cluster's authority is not reached and not heard", async () => {
  const received: string[] = [];
  const transports: NetworkTransport[] = [];
  for (const [at, issuer] of ["ours", "theirs"].entries()) {
    const name = `n${at + 1}`;
    const own = { certificate: simulatedCertificate({ commonName: name, issuer }), key: "a key" };
    const tls = { ...own, authority: "ours" };
    const opening = NetworkTransport.open(environments[at]!, {
      self: at + 1,
      cluster: CLUSTER,
      host: name,
      port: 7000,
      addressOf: (node) => `wss://n${node}:7000/`,
      clientTls: tls,
      serverTls: { ...tls, requireClientCertificate: true },
    });
    const transport = await settled(opening);
    transport.start({
      received: () => void received.push(name),
      peerLost: () => undefined,
    });
    transports.push(transport);
  }
  for (let round = 0; round < 10; round++) {
    transports[0]!.send(2, [numberedMessage(1, 2, round)]);
    transports[1]!.send(1, [numberedMessage(2, 1, round)]);
    await run(200);
  }
  expect(received).toEqual([]);

  const sound = simulatedCertificate({ commonName: "n1", issuer: "ours" });
  const tls = { certificate: sound, key: "a key", authority: "ours" };
  const connection = await settled(
    environments[0]!.network.connect("wss://n1:7000/", { tls, timeoutMs: 40 }),
  );
  connection.start({ frame: () => undefined, closed: () => undefined });
  connection.send(greeting(CLUSTER, 2));
  connection.send(encodeFrame(CLUSTER, [numberedMessage(2, 1, 1)]));
  await run(50);
  expect(received).toEqual(["n1"]);
});

test("a connection that is meant for an earlier node at this address leaves the peer's own alone", async () => {
  await listen();
  const options = { self: 2, cluster: CLUSTER, addressOf: () => URL };
  const peer = new NetworkTransport(environments[1]!, options);

  for (const to of [1, 9]) {
    peer.send(to, [numberedMessage(2, to, 1)]);
    await run(100);
  }

  expect([peer.reaches(1), peer.reaches(9)]).toEqual([true, false]);
  expect(heard).toEqual([numberedMessage(2, 1, 1)]);
  expect(lost).toEqual([]);
});

test("a peer whose hello has no release is refused with one log line, and is heard after its upgrade", async () => {
  const transport = await listen();
  using logged = vi.spyOn(environments[0]!.trace, "event");
  const refusal = expect.stringMatching(/on node 2 is older than 0\.3\.0.*upgrade every node/);

  for (const round of [1, 2]) {
    const older = await Stranger.connect(olderGreeting(CLUSTER, 2));
    expect(older.isClosed, `connection ${round}`).toBe(true);
  }
  expect(transport.problemWith(2)).toEqual(refusal);
  const upgraded = await Stranger.connect(greeting(CLUSTER, 2));
  await upgraded.say(encodeFrame(CLUSTER, [numberedMessage(2, 1, 1)]));

  expect(logged.mock.calls).toEqual([["error", "raft", refusal, { peer: 2 }]]);
  expect(transport.problemWith(2)).toBeUndefined();
  expect(heard).toEqual([numberedMessage(2, 1, 1)]);
});

const LONG = largeMessage(1, 2, 2_200_000);
const HEARTBEAT: Message = {
  type: "heartbeat-request",
  group: 1,
  from: 1,
  to: 2,
  term: 2,
  round: 1,
  commitIndex: 0,
  stableIndex: 0,
};

/** Node 1, which has met node 2. What either receives is in `heard`. */
async function listenAsPair(): Promise<NetworkTransport> {
  const one = await listen();
  const options = { self: 2, cluster: CLUSTER, host: "n2", port: 7000, addressOf: () => URL };
  const two = await settled(NetworkTransport.open(environments[1]!, options));
  two.start({
    received: (messages) => void heard.push(...messages),
    peerLost: (node) => void lost.push(node),
  });
  two.send(1, [numberedMessage(2, 1, 1)]);
  await speak(one);
  heard = [];
  return one;
}

test("on a slow link a long message arrives after later heartbeats and before later appends", async () => {
  const transport = await listenAsPair();
  simulation.network.override("n1", "n2", { bandwidthBytesPerSecond: 2_000_000 });
  const [heartbeat, next] = [numberedMessage(1, 2, 2), { ...largeMessage(1, 2, 1), term: 3 }];

  transport.send(2, [LONG]);
  await run(20);
  transport.send(2, [next, heartbeat]);
  await run(3000);

  expect(lost).toEqual([]);
  const expected = encodeFrame(CLUSTER, [heartbeat, LONG, next]);
  expect(compareBytes(encodeFrame(CLUSTER, heard), expected)).toBe(0);
});

test.each<[string, (pieces: Uint8Array[]) => Uint8Array[]]>([
  ["missing", (pieces) => pieces.toSpliced(1, 1)],
  ["repeated", (pieces) => [pieces[0]!, ...pieces]],
  ["damaged", (pieces) => pieces.with(1, pieces[1]!.with(99, pieces[1]![99]! ^ 1))],
])("a %s piece ends the connection", async (_, change) => {
  const transport = await listen();
  const stranger = await Stranger.connect(greeting(CLUSTER, 2));

  for (const piece of change([...encodePieces(largeMessage(2, 1, 300_000))]))
    await stranger.say(piece);

  expect([heard.length, transport.stats.framesRefused, stranger.isClosed]).toEqual([0, 1, true]);
});

test.each([
  ["is repeated between pieces", 20_000_000, true],
  ["is not repeated once it is old", 1_000_000, false],
])("a leader's heartbeat %s", async (_, bandwidthBytesPerSecond, isRepeated) => {
  const transport = await listenAsPair();
  simulation.network.override("n1", "n2", { bandwidthBytesPerSecond });
  transport.send(2, [LONG]);
  await run(5);

  transport.send(2, [HEARTBEAT]);
  await run(3000);

  expect(heard.filter(({ type }) => type === "heartbeat-request").length > 1).toBe(isRepeated);
});

test.each<[string, Message[][]]>([
  ["before it", [[HEARTBEAT, { ...HEARTBEAT, group: 2 }], [LONG]]],
  ["with it", [[LONG, HEARTBEAT]]],
  ["while it waited for the socket", [[largeMessage(1, 2, 2_000_000)], [LONG, HEARTBEAT]]],
])("the pieces of a long message carry a heartbeat that was sent %s", async (_, turns) => {
  const transport = await listenAsPair();

  for (const messages of turns) transport.send(2, messages);
  await run(500);

  const beats = heard.filter(({ type, group }) => type === HEARTBEAT.type && group === 1);
  expect(beats.length).toBeGreaterThan(8);
  expect(heard.at(-1)?.type).toBe(LONG.type);
});

test("a message that is longer than the queue is kept, and so are its neighbours", async () => {
  const transport = await listenAsPair();
  const payloads = packPayloads([new Uint8Array(40 << 20)]);
  const entries = [{ kind: "command", term: 2, firstIndex: 9, ...payloads }];

  transport.send(2, [HEARTBEAT, { ...LONG, entries } as Message, largeMessage(1, 2, 1)]);

  expect(transport.stats.messagesDropped).toBe(0);
});

const COMPRESSION = { method: "fast", mayCompress: () => true } as const;

test("a bad compressed piece closes the connection, before a hello or after it", async () => {
  const transport = await listen({ compression: COMPRESSION });
  const piece = (): Uint8Array =>
    Uint8Array.of(0xc1, 1, 0, 0, 0xc1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 4, 1, 0, 7);
  const [stranger, peer] = [
    await Stranger.connect(piece()),
    await Stranger.connect(greeting(CLUSTER, 2)),
  ];

  await peer.say(piece());

  expect([stranger.isClosed, peer.isClosed]).toEqual([true, true]);
  expect([transport.stats.framesRefused, heard]).toEqual([2, []]);
});

test.each<[string, Partial<NetworkTransportOptions>]>([
  ["addressOf() returned no address", { addressOf: () => undefined }],
  ["NET_REFUSED", { addressOf: () => "ws://n2:1/" }],
  ["isPeer() rejected", { isPeer: () => false }],
  ["self: 2 and cluster: 7", {}],
])("the problem with an unreachable peer says: %s", async (problem, options) => {
  await listenAsPeer();
  const transport = await listen({ addressOf: () => "ws://n2:7000/", ...options });
  expect(transport.problemWith(2)).toBeUndefined();

  await speak(transport);

  expect(transport.problemWith(2)).toContain(problem);
});
