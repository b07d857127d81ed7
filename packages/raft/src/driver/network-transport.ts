/**
 * The transport over framed connections. Each node opens one connection to each peer, for what it has to
 * say; what it hears comes over the connections that peers opened to it.
 *
 *   connection = hello frame*        hello: cluster and node id of who opened it, where it listens, the
 *                                    origin of its cluster, the node that it wants to reach, its features, and its
 *                                    release
 *
 * 1. What is heard is from the node of the hello: messages of anybody else are dropped. `isPeer` decides
 *    whether the other end of a connection is that node, in both directions, and is asked again at each ping.
 * 2. What waits for a peer is bounded; what does not fit is dropped, and Raft sends it again.
 * 3. A peer to which nothing else is said gets an empty frame now and then; one of which nothing is heard
 *    for some of these is lost. Both its connections are then cut: one that hangs in the network may go on
 *    hanging for minutes after the network is well again.
 * 4. A peer that says hello once more may have given up more than the connection that it replaces: what this
 *    node says to it may hang, and only the peer knows. So that is said over a new connection, too.
 * 5. A peer that is spoken to and not heard at all is greeted again from time to time: it may speak over a
 *    connection that hangs since before this node heard it, and rule 4 lets it know.
 * 6. A connection that is meant for another node is refused. A node may have the address of a member that lost its
 *    disk; a peer then connects once for each of them, and each connection would replace the other for ever.
 * 7. A long message is sent in pieces, with heartbeats between them. As one frame it would delay them for longer than
 *    an election timeout, under each new leader again.
 * 8. Entries are compressed only for a peer whose own hello has said that it restores them.
 * 9. A hello without a release is refused. It comes from a release before 0.3.0.
 */
import { ByteReader, ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import {
  type ClientTls,
  type Connection,
  type Environment,
  type KvsError,
  type Listener,
  RELEASE,
  type ServerTls,
  type Timer,
  describeOlderNodes,
  isKvsError,
} from "@kvs/env/internal";

import { decodeFrame } from "../codec/frame-codec.ts";
import { isPiece, PieceJoiner } from "../codec/piece-codec.ts";
import { isId, type NodeId } from "../core/ids.ts";
import { type Message } from "../core/message.ts";
import { invalidOptions } from "../core/raft-error.ts";
import { checkTransportOptions } from "./check-options.ts";
import { type PeerCompression, compressing, restoring } from "./peer-compression.ts";
import { PeerLink } from "./peer-link.ts";
import { type RaftTransport, type TransportHandlers } from "./transport.ts";

/** Options for a `NetworkTransport`. */
export interface NetworkTransportOptions {
  /** The id of this node. */
  readonly self: NodeId;
  /**
   * Identifies the cluster, so that nodes of different clusters refuse each other. It is an integer
   * in [0, 2^53), the same for all members.
   */
  readonly cluster: number;
  /**
   * Returns a peer's address as `ws://host:port/` or `wss://…`, or `undefined` if it is unknown.
   */
  readonly addressOf: (node: NodeId) => string | undefined;
  /**
   * Returns the host and port that this node listens on, for peers that have an outdated address.
   */
  readonly ownAddress?: () => string | undefined;
  /** Returns a number that distinguishes clusters with the same `cluster` id, or 0 if unknown. */
  readonly origin?: () => number;
  /**
   * Called when a node connects and announces its address. The node may be a peer, or a node of
   * another cluster, which is refused.
   */
  readonly greeted?: (cluster: number, address: string, peer: NodeId) => void;
  /**
   * Returns whether the other end of a connection really is `node`, judging by its certificate.
   * Default: always true.
   */
  readonly isPeer?: (node: NodeId, connection: Connection) => boolean;
  /** The TLS settings for connections to peers with `wss://` addresses. */
  readonly clientTls?: ClientTls;
  /** How to compress traffic between peers. Default: no compression in either direction. */
  readonly compression?: PeerCompression | undefined;
  /**
   * How long a peer may be silent before it counts as lost. It must exceed the time that the peer
   * needs to open its own connection to this node, or the two nodes keep dropping each other's
   * connections. The timeout for connecting is twice this value. The limit grows with the election
   * timeout. Default: 500.
   */
  readonly silenceMs?: number;
}

/** Options for `NetworkTransport.open`. */
export interface ListeningTransportOptions extends NetworkTransportOptions {
  /** The host to listen on. */
  readonly host: string;
  /** The port to listen on. */
  readonly port: number;
  /** The TLS settings for connections that this node accepts. */
  readonly serverTls?: ServerTls;
}

/** Counts the frames and messages that a transport has discarded, by cause. */
export interface TransportStats {
  readonly framesRefused: number;
  readonly messagesForged: number;
  readonly messagesUnknown: number;
  readonly messagesDropped: number;
}

/** Begins the problem of a peer that accepts connections, but opens none. */
export const NO_RESPONSE = "it does not respond";
const PING_MS = 100;
const SILENCE_MS: number = 5 * PING_MS;
export const HELLO_MAX_BYTES = 512;
/** Of a name with its port. Longer ones are left out. */
const ADDRESS_MAX_BYTES = 300;
/** Bits in the field `features` of a hello. Release 0.3.0 sends pieces only to a peer that sets the first. */
const TAKES_PIECES = 1;
const TAKES_COMPRESSED = 2;
const HELLO = "KVSRAFT1";

/**
 * Carries Raft messages between processes over the network. Each node opens one connection to each
 * peer for the messages that it sends.
 */
export class NetworkTransport implements RaftTransport {
  readonly #environment: Environment;
  readonly #options: NetworkTransportOptions;
  /** As of the last ping. */
  #silenceMs: number;
  #listener: Listener | undefined;
  readonly #links: Map<NodeId, PeerLink> = new Map();
  /** The connection that each peer opened last, and when it was heard. */
  readonly #heard: Map<NodeId, { readonly connection: Connection; lastMs: number }> = new Map();
  /** Peers that said hello before, and what they said last. */
  readonly #known = new Map<NodeId, Hello>();
  /** The reason for each peer whose latest hello was refused by rule 9. */
  readonly #refusals = new Map<NodeId, string>();
  #handlers: TransportHandlers | undefined;
  #timer: Timer | undefined;
  #isClosed = false;
  readonly #counts = {
    framesRefused: 0,
    messagesForged: 0,
    messagesUnknown: 0,
    messagesDropped: 0,
  };

  /**
   * Creates a transport that does not listen. Use it if your process has its own listener, and pass
   * the connections from peers to `accept`.
   */
  constructor(environment: Environment, options: NetworkTransportOptions) {
    checkTransportOptions(options);
    this.#environment = environment;
    this.#options = options;
    this.#silenceMs = options.silenceMs ?? SILENCE_MS;
  }

  /**
   * Creates a transport that listens for peers.
   *
   * @throws {KvsError} The errors of `Network.listen`.
   */
  static async open(
    environment: Environment,
    options: ListeningTransportOptions,
  ): Promise<NetworkTransport> {
    const { host, port, serverTls } = options;
    const transport = new NetworkTransport(environment, options);
    transport.#listener = await environment.network.listen({
      host,
      port,
      maxFirstFrameBytes: HELLO_MAX_BYTES,
      ...(serverTls !== undefined && { tls: serverTls }),
      connection: (connection) => transport.accept(connection),
    });
    return transport;
  }

  /** The port that the transport listens on. */
  get port(): number {
    if (this.#listener === undefined)
      throw invalidOptions(
        "this transport has no port, because it was not created by NetworkTransport.open",
      );
    return this.#listener.port;
  }

  /** The numbers of discarded frames and messages. */
  get stats(): TransportStats {
    return { ...this.#counts };
  }

  start(handlers: TransportHandlers): void {
    if (this.#handlers !== undefined)
      throw invalidOptions("each MultiRaft must have a transport of its own");
    this.#handlers = handlers;
    this.#schedulePing();
  }

  send(to: NodeId, messages: readonly Message[]): void {
    if (this.#isClosed) return;
    const dropped = this.#linkTo(to).send(messages);
    this.#counts.messagesDropped += dropped;
  }

  /** Returns whether this node's messages reach a peer. It is also true if none was sent yet. */
  reaches(peer: NodeId): boolean {
    return this.#links.get(peer)?.isOpen ?? true;
  }

  problemWith(peer: NodeId): string | undefined {
    if (this.#refusals.has(peer)) return this.#refusals.get(peer);
    const link = this.#links.get(peer);
    if (link === undefined || link.problem !== undefined) return link?.problem;
    if (this.#heard.has(peer)) return undefined;
    return (
      `${NO_RESPONSE}; check that it is running with the options self: ${peer} and ` +
      `cluster: ${this.#options.cluster}, and can reach this node`
    );
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const link of this.#links.values()) link.close();
    for (const { connection } of this.#heard.values()) connection.close();
    await this.#listener?.close();
  }

  #linkTo(node: NodeId): PeerLink {
    let link = this.#links.get(node);
    if (link === undefined) {
      const { cluster, self, addressOf, clientTls, ownAddress, origin, compression } =
        this.#options;
      const isTaken = (): boolean => this.#known.get(node)?.takesCompressed === true;
      link = new PeerLink(this.#environment, {
        cluster,
        hello: () =>
          encodeHello({
            cluster,
            peer: self,
            address: ownAddress?.() ?? "",
            origin: origin?.() ?? 0,
            to: node,
            takesCompressed: compression !== undefined,
            release: RELEASE,
          }),
        wrap: (connection, long) =>
          compression === undefined
            ? connection
            : compressing(this.#environment, connection, { cluster, compression, isTaken, long }),
        address: () => addressOf(node),
        tls: clientTls,
        connectTimeoutMs: () => 2 * this.#silenceMs,
        isPeer: (connection) => this.#isPeer(node, connection),
        broken: () => this.#tellLost(node), // what it says may still be heard
      });
      this.#links.set(node, link);
    }
    return link;
  }

  /**
   * Takes over a connection that a peer opened. Call it in the same turn of the event loop in which
   * you received the connection.
   */
  accept(connection: Connection): void {
    let peer: NodeId | undefined;
    const joiner = new PieceJoiner();
    const { compression } = this.#options;
    const restored =
      compression &&
      restoring(this.#environment, connection, (error) => this.#refuse(connection, error));
    (restored ?? connection).start({
      frame: (bytes) => {
        if (this.#isClosed) return;
        if (peer === undefined) {
          peer = this.#greet(bytes, connection);
          if (peer !== undefined) restored?.begin(compression!.method);
        } else {
          const heard = this.#heard.get(peer);
          if (heard?.connection === connection) heard.lastMs = this.#nowMs();
          this.#take(peer, bytes, connection, joiner);
        }
      },
      closed: () => {
        if (peer !== undefined && this.#heard.get(peer)?.connection === connection)
          this.#lost(peer);
      },
    });
  }

  /** The first frame: who is it? */
  #greet(bytes: Uint8Array, connection: Connection): NodeId | undefined {
    const hello = this.#admit(bytes);
    if (
      hello === undefined ||
      !this.#isPeer(hello.peer, connection) ||
      !this.#checkRelease(hello)
    ) {
      this.#counts.framesRefused++;
      connection.close("discard");
      return undefined;
    }
    const { peer } = hello;
    const before = this.#heard.get(peer);
    this.#heard.set(peer, { connection, lastMs: this.#nowMs() });
    before?.connection.close("discard"); // it opened another one: the old one is dead
    // A younger connection was opened since the peer gave up the one before.
    if (this.#known.has(peer)) this.#links.get(peer)?.renew(this.#silenceMs);
    this.#links.get(peer)?.greeted();
    this.#known.set(peer, hello);
    return peer;
  }

  /** Applies rule 9, and returns whether the peer is accepted. It logs a refusal once, although the peer keeps connecting. */
  #checkRelease({ peer, address, release }: Hello): boolean {
    if (release !== "") {
      this.#refusals.delete(peer);
      return true;
    }
    if (!this.#refusals.has(peer)) {
      const message = describeOlderNodes(address === "" ? `node ${peer}` : address);
      this.#refusals.set(peer, message);
      this.#environment.trace.event("error", "raft", message, { peer });
    }
    return false;
  }

  /** What a node of this cluster says in its first frame; `undefined` if it is of another one, or by rule 6. */
  #admit(bytes: Uint8Array): Hello | undefined {
    const { cluster, self, origin, greeted } = this.#options;
    const hello = decodeHello(bytes);
    if (hello === undefined) return undefined;
    const isSameNumber = hello.cluster === cluster;
    if (isSameNumber && areOther(hello.origin, origin?.() ?? 0)) return undefined;
    if (hello.address !== "") greeted?.(hello.cluster, hello.address, hello.peer);
    return isSameNumber && !areOther(hello.to, self) ? hello : undefined;
  }

  #isPeer(node: NodeId, connection: Connection): boolean {
    return this.#options.isPeer?.(node, connection) ?? true;
  }

  #take(peer: NodeId, bytes: Uint8Array, connection: Connection, joiner: PieceJoiner): void {
    const { cluster, self } = this.#options;
    try {
      const decoded = isPiece(bytes) ? joiner.add(bytes) : decodeFrame(bytes, { cluster });
      this.#counts.messagesUnknown += decoded.unknownCount;
      const sound = decoded.messages.filter(({ from, to }) => from === peer && to === self);
      this.#counts.messagesForged += decoded.messages.length - sound.length;
      if (sound.length > 0) this.#handlers?.received(sound);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.#refuse(connection, error);
    }
  }

  #refuse(connection: Connection, { code }: KvsError): void {
    this.#counts.framesRefused++;
    const fields = { code, address: connection.remote.host };
    this.#environment.trace.event("warn", "raft", "rejected a frame from a peer", fields);
    connection.close("discard"); // what follows may be damaged, too
  }

  #nowMs(): number {
    return this.#environment.clock.monotonicMs();
  }

  #lost(node: NodeId): void {
    this.#heard.delete(node);
    this.#tellLost(node);
  }

  #tellLost(node: NodeId): void {
    if (!this.#isClosed) this.#handlers?.peerLost(node);
  }

  #schedulePing(): void {
    const { clock } = this.#environment;
    const latestMs = this.#nowMs() + 2 * PING_MS;
    this.#timer = clock.schedule(PING_MS, () => {
      // What arrived while this process stood still counts as heard.
      clock.defer(() => this.#ping(latestMs));
    });
  }

  /**
   * @param latestMs Silence counts up to this time. A later ping means that this process stood still, and what came
   *   meanwhile may be unread: the stall began after the sockets were read, or another thread reads them.
   */
  #ping(latestMs: number): void {
    if (this.#isClosed) return;
    const { silenceMs = SILENCE_MS } = this.#options;
    this.#silenceMs = silenceMs + (this.#handlers?.extraSilenceMs?.() ?? 0);
    const silentBefore = Math.min(this.#nowMs(), latestMs) - this.#silenceMs;
    for (const [node, { connection, lastMs }] of this.#heard) {
      if (lastMs >= silentBefore && this.#isPeer(node, connection)) continue;
      this.#lost(node);
      connection.close("discard");
      this.#links.get(node)?.cut();
    }
    for (const [node, link] of this.#links) {
      if (!this.#heard.has(node)) link.renew(this.#silenceMs);
      link.ping();
    }
    this.#schedulePing();
  }
}

interface Hello {
  readonly cluster: number;
  readonly peer: NodeId;
  /** "" if the sender does not know its address. */
  readonly address: string;
  /** 0 if the sender does not know its origin. */
  readonly origin: number;
  readonly to: NodeId;
  readonly takesCompressed: boolean;
  /** "" from releases before 0.3.0, whose hellos may end after any field from `peer` on. */
  readonly release: string;
}

function encodeHello(hello: Hello): Uint8Array {
  const { cluster, peer, address, origin, to, takesCompressed, release } = hello;
  const writer = new ByteWriter({ initialBytes: HELLO_MAX_BYTES });
  writer.string(HELLO);
  writer.varint(cluster);
  writer.varint(peer);
  const text = encodeUtf8(address);
  const isShort = text.length <= ADDRESS_MAX_BYTES;
  writer.varint(isShort ? text.length : 0);
  if (isShort) writer.bytes(text);
  writer.varint(origin);
  writer.varint(to);
  writer.varint(TAKES_PIECES | (takesCompressed ? TAKES_COMPRESSED : 0));
  writer.varBytes(encodeUtf8(release));
  return writer.toBytes();
}

/** Whether two origins, or two node ids, are known, and differ. */
function areOther(one: number, other: number): boolean {
  return one !== 0 && other !== 0 && one !== other;
}

/** Who says hello; `undefined` if it is none. */
function decodeHello(bytes: Uint8Array): Hello | undefined {
  try {
    const reader = new ByteReader(bytes);
    if (reader.string(HELLO.length) !== HELLO) return undefined;
    const cluster = reader.varint();
    const peer = reader.varint();
    const address = reader.remaining === 0 ? "" : decodeUtf8(reader.bytes(reader.varint()));
    const origin = reader.remaining === 0 ? 0 : reader.varint();
    const to = reader.remaining === 0 ? 0 : reader.varint();
    const flags = reader.remaining === 0 ? 0 : reader.varint();
    const takesCompressed = (flags & TAKES_COMPRESSED) !== 0;
    const release = reader.remaining === 0 ? "" : decodeUtf8(reader.varBytes());
    const hello = { cluster, peer, address, origin, to, takesCompressed, release };
    return isId(peer) ? hello : undefined;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}
