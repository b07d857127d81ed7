import { once } from "node:events";
import { type Socket, connect } from "node:net";
import { deflateSync } from "node:zlib";
import { type Document, deserialize, serialize } from "bson";

const HEADER_BYTES = 16;
const OP_COMPRESSED = 2012;
const OP_MSG = 2013;
const ZLIB = 2;
/** A longer answer is counted as a success, and dropped as it comes. */
const KEPT_BYTES: number = 4 << 20;

/**
 * A connection to a gateway that sends messages as they are given. The official driver for Node.js cuts lists at 16 MB, and
 * would encode each message anew.
 */
export class WireClient {
  readonly socket: Socket;

  private constructor(socket: Socket) {
    this.socket = socket;
  }

  static async connect(port: number): Promise<WireClient> {
    const socket = connect(port, "127.0.0.1").on("error", () => undefined);
    await once(socket, "connect");
    const client = new WireClient(socket);
    await client.send(messageOf({ hello: 1 })); // the first message has to be short
    return client;
  }

  /** The answer, whether it has `ok: 1` or not. One at a time. @throws {Error} if the connection ends. */
  send(message: Uint8Array): Promise<Document> {
    const { socket } = this;
    const { promise, resolve, reject } = Promise.withResolvers<Document>();
    const chunks: Buffer[] = [];
    let [stated, received] = [Infinity, 0];
    const closed = (): void => reject(new Error("the gateway has closed the connection"));
    const receive = (chunk: Buffer): void => {
      if ((received += chunk.length) <= KEPT_BYTES) chunks.push(chunk);
      if (stated === Infinity && received >= 4) stated = Buffer.concat(chunks).readInt32LE(0);
      if (received < stated) return;
      const body = Buffer.concat(chunks).subarray(HEADER_BYTES + 5);
      resolve(stated > KEPT_BYTES ? { ok: 1 } : deserialize(body, { useBigInt64: true }));
    };
    if (socket.closed) closed();
    socket.on("data", receive).on("close", closed).write(message);
    return promise.finally(() => socket.off("data", receive).off("close", closed));
  }
}

/** An OP_MSG for the database `app`, with the `documents` of an insert as a sequence. */
export function messageOf(command: Document, documents?: readonly Document[]): Buffer {
  const parts = [Buffer.alloc(5), serialize({ ...command, $db: "app" })];
  if (documents !== undefined) {
    const named = Buffer.concat([
      Buffer.from("documents\0"),
      ...documents.map((each) => serialize(each)),
    ]);
    parts.push(Buffer.of(1), int32(4 + named.length), named);
  }
  return withHeader(OP_MSG, Buffer.concat(parts));
}

/** The same message as OP_COMPRESSED. Answers below 1 KiB come plain. */
export function compressed(message: Buffer): Buffer {
  const plain = message.subarray(HEADER_BYTES);
  const parts = [
    int32(OP_MSG),
    int32(plain.length),
    Buffer.of(ZLIB),
    deflateSync(plain, { level: 1 }),
  ];
  return withHeader(OP_COMPRESSED, Buffer.concat(parts));
}

function withHeader(operation: number, rest: Buffer): Buffer {
  return Buffer.concat([...[HEADER_BYTES + rest.length, 1, 0, operation].map(int32), rest]);
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32LE(value);
  return bytes;
}
