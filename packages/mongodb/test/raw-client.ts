import { type Environment, hashesOf } from "@kvs/env/internal";
import {
  type AccountChange,
  ScramClient,
  saltPassword,
  scramVerifier,
} from "@kvs/protocol/internal";
import { type Binary, type Document, deserialize, serialize } from "bson";
import { once } from "node:events";
import { type Socket, connect } from "node:net";
import { vi } from "vitest";
import { type GatewayWorld, type WorldOptions, startGateway } from "./world.ts";

export const MORE_TO_COME = 2;
export const EXHAUST_ALLOWED = 0x1_0000;
export const PASSWORD = "correct horse";

/** An OP_MSG, to `admin` unless the command has a `$db`. */
export function message(command: Document, flags = 0): Buffer {
  const body = serialize({ ...command, $db: (command["$db"] as unknown) ?? "admin" });
  const head = Buffer.alloc(21);
  head.writeInt32LE(head.length + body.length, 0);
  head.writeInt32LE(2013, 12);
  head.writeInt32LE(flags, 16);
  return Buffer.concat([head, body]);
}

/** An OP_QUERY that allows a secondary and asks for one document, as drivers send their commands. */
export function legacyQuery(command: Document, database = "admin"): Buffer {
  const counts = Buffer.of(0, 0, 0, 0, 255, 255, 255, 255);
  const namespace = Buffer.from(`${database}.$cmd\0`);
  const bytes = Buffer.concat([Buffer.alloc(20), namespace, counts, serialize(command)]);
  bytes.writeInt32LE(bytes.length, 0);
  bytes.writeInt32LE(2004, 12);
  bytes.writeInt32LE(4, 16);
  return bytes;
}

/** A connection that sends what a driver would not. */
export class RawClient {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  /** Of the last answer. */
  operation = 0;
  flags = 0;
  body: Buffer = Buffer.alloc(0);
  readonly #environment: Environment;
  #received = Buffer.alloc(0);
  #wake: (() => void) | undefined;

  private constructor({ gateway, environment }: GatewayWorld) {
    this.#environment = environment;
    this.socket = connect(gateway.port, "127.0.0.1");
    this.socket.on("error", () => undefined);
    this.socket.on("data", (chunk: Buffer) => {
      this.#received = Buffer.concat([this.#received, chunk]);
      this.#wake?.();
    });
    this.closed = new Promise((resolve) => this.socket.on("close", resolve));
    void this.closed.then(() => this.#wake?.());
  }

  /** Connects, and says nothing. */
  static async silent(world: GatewayWorld): Promise<RawClient> {
    const client = new RawClient(world);
    await once(client.socket, "connect");
    return client;
  }

  /** Connects and greets; logs in if a user is named. */
  static async at(world: GatewayWorld, user?: string): Promise<RawClient> {
    const client = await RawClient.silent(world);
    await client.ask({ hello: 1 });
    if (user !== undefined) await client.logIn(user);
    return client;
  }

  /** The answer; `{ closed: true }` if the connection ends first. */
  ask(command: Document | Buffer, flags = 0): Promise<Document> {
    this.socket.write(Buffer.isBuffer(command) ? command : message(command, flags));
    return this.next();
  }

  async next(): Promise<Document> {
    while (this.#received.length < 4 || this.#received.length < this.#received.readInt32LE(0)) {
      if (this.socket.closed) return { closed: true };
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    const bytes = this.#received.subarray(0, this.#received.readInt32LE(0));
    this.#received = this.#received.subarray(bytes.length);
    this.operation = bytes.readInt32LE(12);
    this.flags = bytes.readInt32LE(16);
    this.body = bytes.subarray(this.operation === 1 ? 36 : 21);
    return deserialize(this.body);
  }

  /** The answer to the proof, or the refusal of the first step. */
  async logIn(user: string, password: string = PASSWORD): Promise<Document> {
    const hashes = hashesOf(this.#environment);
    const scram = new ScramClient(hashes, user, "a-nonce");
    const payload = Buffer.from(scram.first);
    const first = await this.ask({ saslStart: 1, mechanism: "SCRAM-SHA-256", payload });
    if (first["ok"] !== 1) return first;
    const challenge = (first["payload"] as Binary).toString("utf8");
    const proof = await scram.answer(challenge, (salting) =>
      saltPassword(hashes, password, salting),
    );
    return this.ask({ saslContinue: 1, conversationId: 1, payload: Buffer.from(proof) });
  }
}

/** A server that needs a login, and has the administrator `root`. */
export interface AccountWorld extends GatewayWorld {
  change(change: AccountChange): Promise<void>;
  addUser(name: string, roles: string[], more?: UserOptions): Promise<void>;
}

type UserOptions = Pick<AccountChange, "limits"> & { readonly password?: string };

export async function startWithAccounts(options: WorldOptions = {}): Promise<AccountWorld> {
  const world = await startGateway({ ...options, isReplicated: true });
  const { environment } = world;
  const change: AccountWorld["change"] = (wanted) => world.node!.accounts.change(wanted, {});
  const addUser: AccountWorld["addUser"] = async (name, grant, more = {}) => {
    const { password = PASSWORD, ...rest } = more;
    const verifier = await scramVerifier(hashesOf(environment), environment.random, password, 4096);
    await change({ action: "createUser", name, grant, verifier, ...rest });
  };
  await addUser("root", ["admin"]);
  return { ...world, change, addUser };
}

/** The value of a series of the server's metrics. */
export function metric({ server }: Pick<GatewayWorld, "server">, series: string): number {
  const line = server
    .metrics()
    .split("\n")
    .find((each) => each.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

export function until(isSo: () => boolean): Promise<unknown> {
  return vi.waitUntil(isSo, { timeout: 120_000, interval: 40 });
}
