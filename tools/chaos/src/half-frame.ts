import { once } from "node:events";
import { type Socket, connect } from "node:net";
import {
  PROTOCOL_VERSION,
  FrameWriter,
  RequestCode,
  WIRE_PATH,
  helloDocument,
} from "@kvs/protocol/internal";

const CHUNK_BYTES: number = 64 << 10;
/** A binary message in one frame, of a client, which masks what it sends: here with zeros, which change nothing. */
const FINAL_BINARY = 0x82;
const MASKED = 0x80;
const LENGTH_IN_8_BYTES = 127;

/**
 * Opens a connection to a server, says hello, and sends the first bytes of a long frame, but not its end.
 *
 * Source: RFC 6455, sections 4.1 and 5.2.
 *
 * @returns The connection, and when all of these bytes were taken, or it closed.
 */
export async function sendHalfFrame(
  port: number,
  frameBytes: number,
  sentBytes: number,
): Promise<{ readonly socket: Socket; readonly sent: Promise<void> }> {
  const socket = connect(port, "127.0.0.1");
  socket.on("error", () => undefined); // it closes as well
  await once(socket, "connect");
  const key = Buffer.alloc(16).toString("base64");
  socket.write(
    `GET ${WIRE_PATH} HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n` +
      `Sec-WebSocket-Key: ${key}\r\nSec-WebSocket-Version: 13\r\n\r\n`,
  );
  await once(socket, "data");
  const hello = new FrameWriter();
  hello.beginRequest(1, 1, RequestCode.HELLO, 10_000);
  hello.document(
    helloDocument({ versions: [PROTOCOL_VERSION], database: "default", client: "half" }),
  );
  hello.end();
  const frame = hello.take();
  socket.write(Buffer.concat([frameHead(frame.length), frame]));
  await once(socket, "data");
  return { socket, sent: sendPart(socket, frameBytes, sentBytes) };
}

async function sendPart(socket: Socket, frameBytes: number, sentBytes: number): Promise<void> {
  const closed = once(socket, "close");
  socket.write(frameHead(frameBytes));
  const chunk = Buffer.alloc(CHUNK_BYTES);
  for (let sent = 0; sent < sentBytes && !socket.destroyed; sent += CHUNK_BYTES) {
    if (!socket.write(chunk)) await Promise.race([once(socket, "drain"), closed]);
  }
}

function frameHead(bytes: number): Buffer {
  const head = Buffer.alloc(14);
  head[0] = FINAL_BINARY;
  head[1] = MASKED | LENGTH_IN_8_BYTES;
  head.writeBigUInt64BE(BigInt(bytes), 2);
  return head;
}
