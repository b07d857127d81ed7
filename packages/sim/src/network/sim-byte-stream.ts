/**
 * Streams of bytes over simulated connections, whose delays, windows and faults they share. A write is cut into frames at
 * random, and frames that wait together are joined at random. Only a run that uses streams draws these numbers.
 */
import { concatBytes } from "@kvs/codec/internal";
import {
  type ByteStream,
  type Connection,
  type Listener,
  type Network,
  type PeerIdentity,
  type Random,
  type StreamConnectOptions,
  type StreamHandlers,
  type LocalListenOptions,
  type LocalListener,
  type StreamListenOptions,
  assert,
  isKvsError,
} from "@kvs/env/internal";
import { networkError } from "./network-error.ts";

/** Keeps other connections away from a port for streams. */
const PATH = "/byte-stream";
/** What Node.js reads from a socket at once. */
const CHUNK_MAX_BYTES: number = 64 << 10;

/** The random numbers of the link to a host. */
type RandomTo = (host: string) => Random;

export async function listenStreams(
  network: Network,
  randomTo: RandomTo,
  options: StreamListenOptions,
): Promise<Listener> {
  const streams = new Set<SimByteStream>();
  let certificateProblem: string | undefined; // of the connection that comes next, in the same call
  const listener = await network.listen({
    ...options,
    acceptsPath: (path) => path === PATH,
    refusalOf: (arrival) => void (certificateProblem = arrival.certificateProblem),
    connection: (connection) => {
      const stream = new SimByteStream(connection, randomTo, certificateProblem);
      streams.add(stream);
      stream.forget = () => void streams.delete(stream);
      options.stream(stream);
    },
  });
  return {
    port: listener.port,
    renewTls: (tls) => listener.renewTls!(tls),
    close: () => {
      for (const stream of streams) stream.close();
      return listener.close();
    },
  };
}

export async function connectStream(
  network: Network,
  randomTo: RandomTo,
  { host, port, ...options }: StreamConnectOptions,
): Promise<ByteStream> {
  const scheme = options.tls === undefined ? "ws" : "wss";
  try {
    const connection = await network.connect(`${scheme}://${host}:${port}${PATH}`, options);
    return new SimByteStream(connection, randomTo, undefined);
  } catch (error) {
    if (!isKvsError(error, "NET_REJECTED")) throw error;
    throw networkError("NET_REFUSED", "the connection was closed by the peer", { host, port });
  }
}

/** A simulated host has one process. So the processes of one machine are several hosts, and a local socket is a port. */
export async function listenLocal(
  network: Required<Pick<Network, "listenStreams">>,
  host: string,
  { stream }: LocalListenOptions,
): Promise<LocalListener> {
  const listener = await network.listenStreams({ host, port: 0, stream });
  return { address: `${host}:${listener.port}`, close: () => listener.close() };
}

export async function connectLocal(
  network: Required<Pick<Network, "connectStream">>,
  address: string,
): Promise<ByteStream> {
  const [, host, port] = /^(.+):(\d+)$/.exec(address) ?? [];
  if (host === undefined)
    throw networkError("NET_REFUSED", "the connection was refused", { address });
  return network.connectStream({ host, port: Number(port) });
}

class SimByteStream implements ByteStream {
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  readonly identity: PeerIdentity | undefined;
  readonly isEncrypted: boolean;
  readonly certificateProblem: string | undefined;
  /** Called when it has closed. */
  forget: (() => void) | undefined;
  readonly #connection: Connection;
  readonly #random: Random;
  #isClosing = false;

  constructor(connection: Connection, randomTo: RandomTo, certificateProblem: string | undefined) {
    this.id = connection.id;
    this.remote = connection.remote;
    this.identity = connection.identity;
    this.isEncrypted = connection.isEncrypted;
    this.certificateProblem = certificateProblem;
    this.#connection = connection;
    this.#random = randomTo(connection.remote.host);
  }

  get bufferedBytes(): number {
    return this.#connection.bufferedBytes;
  }

  start(handlers: StreamHandlers): void {
    let held: Uint8Array[] = [];
    let takenBytes = 0;
    this.#connection.start({
      frame: (frame) => {
        if (this.#isClosing) return;
        held.push(frame);
        takenBytes += frame.length;
        const isMoreWaiting = this.#connection.receivedBytes! > takenBytes;
        if (isMoreWaiting && this.#random.chance(0.5)) return;
        const chunk = concatBytes(held);
        held = [];
        handlers.data(chunk);
      },
      closed: (reason) => {
        assert(reason !== "frame-too-large" && reason !== "protocol", "chunks are short frames");
        this.forget?.();
        handlers.closed(reason);
      },
      drained: () => handlers.drained?.(),
    });
  }

  /** It copies the bytes, so that their buffer is reused as early as the contract allows. */
  write(bytes: Uint8Array, onSent?: () => void): boolean {
    assert(bytes.length > 0, "a write has at least one byte");
    let hasRoom = true;
    for (let from = 0; from < bytes.length;) {
      const most = Math.min(bytes.length - from, CHUNK_MAX_BYTES);
      // Headers are short, so cuts near the start matter most.
      const bound = this.#random.chance(0.5) ? Math.min(most, 8) : most;
      const length = this.#random.chance(0.5) ? most : 1 + this.#random.below(bound);
      hasRoom = this.#connection.send(bytes.slice(from, (from += length)));
    }
    onSent?.();
    return hasRoom;
  }

  pause(): void {
    if (!this.#isClosing) this.#connection.pause();
  }

  resume(): void {
    this.#connection.resume();
  }

  close(mode?: "discard"): void {
    this.#isClosing = true;
    this.#connection.close(mode);
    this.#connection.resume(); // a connection that its peer has ended closes when it is read
  }
}
