import {
  type CloseReason,
  type ConnectOptions,
  type Connection,
  type ListenOptions,
  type Listener,
  type Trace,
  noTrace,
} from "@kvs/env/internal";
import { once } from "node:events";
import { type Socket, connect } from "node:net";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { WsNetwork } from "../src/network/ws-network.ts";

/** A thread takes long to start, so the tests that want one share it. Its events go to the latest test. */
const shared: { network?: WsNetwork | undefined; trace: Trace } = { trace: noTrace };

/** The trace for a network that is given to `useNetwork`. */
export const sharedTrace: Trace = {
  isEnabled: () => true,
  event: (...event) => shared.trace.event(...event),
};

/** The tests of the current suite run on this network. */
export function useNetwork(network: WsNetwork): void {
  beforeAll(() => void (shared.network = network));
  afterAll(() => void (shared.network = undefined));
}

/** The network under test: a new `WsNetwork`, or that of `useNetwork`. */
export function testedNetwork(trace: Trace = noTrace): WsNetwork {
  shared.trace = trace;
  return shared.network ?? new WsNetwork(trace);
}

/** What a connection's handlers were told. */
export class Recorder {
  readonly frames: Uint8Array[] = [];
  readonly reasons: CloseReason[] = [];
  drainedCount = 0;
  readonly connection: Connection;
  readonly #waiting = new Set<() => void>();

  /** @param onFrame Called after a frame was recorded. */
  constructor(connection: Connection, onFrame?: (bytes: Uint8Array) => void) {
    this.connection = connection;
    connection.start({
      frame: (bytes) => {
        if (this.reasons.length > 0) throw new Error("a frame came after closed");
        this.frames.push(bytes);
        onFrame?.(bytes);
        this.#notify();
      },
      closed: (reason) => {
        this.reasons.push(reason);
        this.#notify();
      },
      drained: () => {
        this.drainedCount++;
        this.#notify();
      },
    });
  }

  /** Waits until `condition` holds; it is asked after each call of a handler. */
  async until(condition: (recorder: this) => boolean): Promise<void> {
    while (!condition(this)) {
      await new Promise<void>((resolve) => {
        this.#waiting.add(resolve);
      });
    }
  }

  async closed(): Promise<CloseReason> {
    await this.until(() => this.reasons.length > 0);
    return this.reasons[0]!;
  }

  #notify(): void {
    for (const resolve of this.#waiting) resolve();
    this.#waiting.clear();
  }
}

export interface Loopback {
  readonly network: WsNetwork;
  readonly listener: Listener;
  /** The server's ends, in the order in which they were opened. */
  readonly served: Recorder[];
  /** False if the test takes the connections itself. */
  readonly isRecorded: boolean;
  readonly url: string;
  /** One of `served`, once it is there: a client may learn of its connection before the server does. */
  readonly accepted: (at: number) => Promise<Recorder>;
}

/** A network that listens on a free port of the loopback interface until the test ends. */
export async function loopback(
  options: Partial<ListenOptions> & {
    onFrame?: (bytes: Uint8Array, from: Connection) => void;
  } = {},
): Promise<Loopback> {
  const network = testedNetwork();
  const served: Recorder[] = [];
  let opened = Promise.withResolvers<void>();
  const accepted = async (at: number): Promise<Recorder> => {
    while (served.length <= at) await opened.promise;
    return served[at]!;
  };
  const listener = await network.listen({
    host: "127.0.0.1",
    port: 0,
    connection: (connection) => {
      served.push(new Recorder(connection, (bytes) => options.onFrame?.(bytes, connection)));
      opened.resolve();
      opened = Promise.withResolvers();
    },
    ...options,
  });
  onTestFinished(() => listener.close());
  const scheme = options.tls === undefined ? "ws" : "wss";
  const isRecorded = options.connection === undefined;
  return {
    network,
    listener,
    served,
    accepted,
    isRecorded,
    url: `${scheme}://127.0.0.1:${listener.port}/v1`,
  };
}

/** Opens a connection and records what its handlers are told. */
export async function connectTo(
  { network, url, served, accepted, isRecorded }: Loopback,
  options?: ConnectOptions,
): Promise<Recorder> {
  const at = served.length;
  const recorder = new Recorder(await network.connect(url, options));
  onTestFinished(() => recorder.connection.close("discard"));
  if (isRecorded) await accepted(at);
  return recorder;
}

/** A socket that is open until the test ends. */
export async function socketTo(port: number): Promise<Socket> {
  const socket = connect(port, "127.0.0.1").on("error", () => undefined);
  onTestFinished(() => void socket.destroy());
  await once(socket, "connect");
  return socket;
}

/** Opens sockets one after another, and sends a text on each. */
export async function socketsTo(port: number, count: number, text: string): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const socket = await socketTo(port);
    await new Promise((sent) => socket.write(text, sent));
    sockets.push(socket);
  }
  return sockets;
}

/** Bytes that name themselves: `0 1 2 …` from a number. */
export function frameOf(number: number, length = 8): Uint8Array {
  const frame = new Uint8Array(length);
  new DataView(frame.buffer).setUint32(0, number);
  return frame;
}

export function numberOf(frame: Uint8Array): number {
  return new DataView(frame.buffer, frame.byteOffset).getUint32(0);
}
