import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type DocumentObject, decodeDocument } from "@kvs/codec";
import { createNodeEnvironment } from "@kvs/node";
import { RequestCode, ResponseStatus } from "@kvs/protocol/internal";
import { decodeFrame } from "@kvs/raft/internal";
import { Unpackr } from "msgpackr";
import { afterEach, beforeEach, expect, test } from "vitest";
import { toPlain } from "../src/content.ts";
import { unpackFixture } from "../src/fixture.ts";
import { type PeerFrames, type RecordedFrame, startStoreServer } from "../src/make-data.ts";
import { PREVIOUS_RELEASE } from "../src/released-program.ts";

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvs-frames-"));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

test("what nodes of the previous release said to each other still means the same", () => {
  unpackFixture(`${PREVIOUS_RELEASE.name}/cluster`, folder);
  const text = readFileSync(join(folder, "peers.json"), "utf8");
  const { cluster, frames } = JSON.parse(text) as PeerFrames;

  for (const { base64, messages } of frames) {
    const decoded = decodeFrame(Uint8Array.from(Buffer.from(base64, "base64")), { cluster });
    expect(decoded.unknownCount).toBe(0);
    expect(toPlain(decoded.messages)).toMatchObject(messages as object);
  }
});

test("a server answers what a client of the previous release sent as that release did", async () => {
  unpackFixture(`${PREVIOUS_RELEASE.name}/wire`, folder);
  const text = readFileSync(join(folder, "frames.json"), "utf8");
  const recorded = JSON.parse(text) as readonly RecordedFrame[];
  const requests = recorded
    .filter(({ isAnswer }) => !isAnswer)
    .flatMap(({ base64 }) => UNPACKR.unpack(Buffer.from(base64, "base64")) as Message[]);
  // The client asked by itself what the cluster is like: the answer may have more members today.
  const statusIds = requests.flatMap(([id, code]) =>
    code === RequestCode.CLUSTER_STATUS ? [id] : [],
  );
  await using server = await startStoreServer(join(folder, "store"));
  const { port } = server.server;
  const url = `ws://127.0.0.1:${port}${recorded[0]!.path}`;
  const received: Message[] = [];
  const expected: Message[] = [];
  const connection = await createNodeEnvironment().network.connect(url);
  let isOpen = true;
  const isWaiting = (): boolean => isOpen && received.length < expected.length;
  let arrived = Promise.withResolvers<void>();
  connection.start({
    frame(bytes) {
      received.push(...messagesOf(bytes, statusIds));
      arrived.resolve();
      arrived = Promise.withResolvers();
    },
    closed() {
      isOpen = false;
      arrived.resolve();
    },
  });

  for (const { isAnswer, base64 } of recorded) {
    const bytes = Uint8Array.from(Buffer.from(base64, "base64"));
    if (!isAnswer) connection.send(bytes);
    else {
      expected.push(...messagesOf(bytes, statusIds));
      while (isWaiting()) await arrived.promise;
    }
  }

  expect(received.toSorted(byId)).toMatchObject(expected.toSorted(byId));
});

type Message = readonly unknown[];

const UNPACKR = new Unpackr({ int64AsType: "number", useRecords: false });
/** Versions and session times: whole numbers beyond 32 bits. */
const LONG_MIN = 2 ** 32;
const HELLO_ID = 2 ** 32 - 1;

/** The answers in a frame, without what differs from run to run: versions, and the details of errors and clusters. */
function messagesOf(frame: Uint8Array, statusIds: readonly unknown[]): Message[] {
  const messages = UNPACKR.unpack(frame) as Message[];
  const compared = messages.map((message) => {
    const [id, status, document] = message;
    if (id === HELLO_ID && document === undefined) return message; // of a heartbeat
    if (id === HELLO_ID) {
      const { connectionId: _drawn, ...welcome } = decodeDocument(
        document as Uint8Array,
      ) as DocumentObject;
      return [id, status, welcome]; // may have more members
    }
    if (statusIds.includes(id)) return [id, status];
    return status === ResponseStatus.ERROR ? message.slice(0, -1) : message;
  });
  const text = JSON.stringify(toPlain(compared), (_name, value: unknown) => {
    if (typeof value === "number" && value > LONG_MIN) return "a version";
    if (typeof value !== "string") return value;
    return value
      .replace(/\b\d{13,}\b/, "a version")
      .replace(/^t-\w+-\d+$/, "a transaction")
      .replace(/^t-\w+-$/, "a transaction prefix");
  });
  return JSON.parse(text) as Message[];
}

function byId([left]: Message, [right]: Message): number {
  return Number(left) - Number(right);
}
