import { encodeDocument } from "@kvs/codec";
import { MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { FrameWriter, RequestCode } from "@kvs/protocol";
import { expect, onTestFinished, test } from "vitest";
import { ReplicatedNode } from "../src/nodes/replicated-node.ts";
import { Server } from "../src/server/server.ts";
import { type Message, Peer } from "./peer.ts";
import { keyOf } from "./world.ts";

const { DELETE, GET, ONCE, OPEN_SESSION, PUT, RELAXED } = RequestCode;
const KEY = keyOf("a");

/** A client of a node that is alone, and its session. */
async function numbered(): Promise<{ client: Peer; session: number }> {
  const environment = { ...createNodeEnvironment(), disk: new MemoryDisk() };
  const node = await ReplicatedNode.open(environment, {
    cluster: { nodeName: "n1", nodes: [{ name: "n1", host: "127.0.0.1", port: 1 }] },
    store: { path: "data", segmentBytes: 1 << 20 },
  });
  const server = await Server.start(environment, {
    databases: node,
    clusterControl: node,
    peers: node,
    port: 0,
  });
  onTestFinished(async () => {
    await server.close();
    await node.close();
  });
  const client = await Peer.at(environment, `ws://127.0.0.1:${server.port}/v1`);
  const [session] = await client.fields(OPEN_SESSION);
  return { client, session: session as number };
}

/** The fields of a ONCE before its code: whether it is asked for again, session, sequence, floor. */
type Numbers = readonly [number, number, number, number];

/** Sends a numbered request with a key, and a value if there is one. */
function once(client: Peer, numbers: Numbers, code: RequestCode, value?: number): Promise<Message> {
  const id = 1000 + 2 * client.answers.length + numbers[0]; // two copies may be sent at once
  const frame = new FrameWriter();
  frame.beginRequest(value === undefined ? 6 : 7, id, ONCE, 60_000);
  for (const number of [...numbers, code]) frame.uint(number);
  frame.key("a");
  if (value !== undefined) frame.document(value);
  frame.end();
  client.connection.send(frame.take());
  return client.answerTo(id);
}

test("a write that is asked for again gets the answer of the one execution", async () => {
  const { client, session } = await numbered();

  const [, , first] = await once(client, [0, session, 1, 1], PUT, 10);
  const [, , second] = await once(client, [0, session, 2, 1], PUT, 20);
  expect(second).toBeGreaterThan(first as number);
  expect((await once(client, [1, session, 1, 1], PUT, 30)).slice(1)).toEqual([0, first]);
  expect((await once(client, [1, session, 2, 1], PUT, 40)).slice(1)).toEqual([0, second]);
  expect(await client.fields(GET, KEY)).toEqual([encodeDocument(20), second, 0]);

  expect((await once(client, [0, session, 3, 3], DELETE)).slice(1)).toEqual([0, true]);
  expect((await once(client, [1, session, 3, 3], DELETE)).slice(1)).toEqual([0, true]);
  expect(await client.fields(DELETE, KEY)).toEqual([false]);
});

test("of two copies that come at once one is executed, and both are answered alike", async () => {
  const { client, session } = await numbered();
  await client.fields(PUT, KEY, encodeDocument(1));

  const copies = [0, 1].map((isRepeated) => once(client, [isRepeated, session, 1, 1], DELETE));
  const answers = await Promise.all(copies);

  expect(answers.map((answer) => answer.slice(1))).toEqual([
    [0, true],
    [0, true],
  ]);
});

test("numbers that are none, and numbers of what is no write, are refused, and nothing happens", async () => {
  const { client, session } = await numbered();
  const refused: [Numbers, RequestCode][] = [
    [[0, 0, 1, 1], PUT], // of no session
    [[0, session, 0, 0], PUT],
    [[0, session, 1, 2], PUT], // answered before it is asked for
    [[0, session, 1, 1], GET],
    [[0, session, 1, 1], ONCE],
  ];

  for (const [numbers, code] of refused) {
    expect((await once(client, numbers, code, 1))[2]).toBe("PROTOCOL_BAD_REQUEST");
  }
  expect(await client.fields(GET, KEY)).toEqual([null, 0, null]);
  expect((await once(client, [0, session, 1, 1], PUT, 1))[1]).toBe(0);
});

test("a request that may see older data only reads", async () => {
  const { client } = await numbered();
  const value = encodeDocument(1);

  const refused = await client.ask(RELAXED, null, 0, PUT, KEY, value);
  expect(refused[2]).toBe("PROTOCOL_BAD_REQUEST");
  expect(await client.fields(RELAXED, null, 0, GET, KEY)).toEqual([null, 0, null]);
});

test("a long write that is repeated holds back the writes behind it", async () => {
  const { client, session } = await numbered();
  const { INSERT, REMOVE } = RequestCode;
  await client.fields(INSERT, "c", [encodeDocument({})]);
  const documents = Array.from({ length: 600 }, (_, at) => encodeDocument({ _id: `d${at}` }));
  const frame = new FrameWriter();
  frame.beginRequest(7, 1, ONCE, 60_000);
  for (const number of [1, session, 1, 1, INSERT]) frame.uint(number);
  frame.text("c");
  frame.array(documents.length);
  for (const document of documents) frame.bytes(document);
  frame.end();
  frame.beginRequest(7, 2, ONCE, 60_000);
  for (const number of [1, session, 2, 1, REMOVE]) frame.uint(number);
  frame.text("c");
  frame.text("d0");
  frame.end();

  client.connection.send(frame.take());

  expect(await client.answerTo(2)).toEqual([2, 0, true]);
});
