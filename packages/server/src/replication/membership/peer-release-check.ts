/**
 * A Raft transport that keeps members of releases before 0.2.0 out; older-releases.ts says why.
 *
 * The hello of a later release has a release number. The hello of 0.2.0 has none, like those of
 * the releases before it, so such a peer is asked for its status, which tells them apart.
 *
 *   unchecked ──a hello with a number──▶ numbered
 *       ├──a status of 0.2.0──▶ accepted ──┬──the peer is lost──▶ unchecked
 *       └──an older status────▶ refused ───┘
 *
 * A hello without a number leads from every state to `unchecked`, because the peer may have
 * restarted with another release.
 *
 * 1. Raft receives messages only from numbered and accepted peers. So an older node gets no vote,
 *    its own vote does not count, and it is never followed.
 * 2. An unchecked peer is sent no data. It still gets heartbeats and vote requests, because it
 *    says hello only when it has something to respond to. A refused peer is sent no messages.
 * 3. A status counts only if it was requested after the peer's latest hello.
 * 4. A peer that does not respond stays unchecked, and is asked again while it sends messages.
 */
import { type Environment } from "@kvs/env";
import { type Message, type NodeId, type RaftTransport, type TransportHandlers } from "@kvs/raft";
import { askNode } from "../../calls/ask-node.ts";
import { RELEASE_TIMEOUT_MS, isOfOlderMember, olderReleaseError } from "./older-releases.ts";
import { type Roster } from "./roster.ts";

/** The pause after a request that has not revealed a peer's release. */
const RETRY_MS = 100;
/** The messages that would give a peer data, or make it the leader. */
const WITHHELD: ReadonlySet<Message["type"]> = new Set([
  "append-request",
  "snapshot-request",
  "fetch-response",
  "timeout-now",
]);

interface Peer {
  state: "unchecked" | "numbered" | "accepted" | "refused";
  /** Grows whenever the peer becomes unchecked, which invalidates the request in flight. */
  generation: number;
  /** The earliest time of the next request. It is infinite while a request is in flight. */
  nextRequestMs: number;
  /**
   * The latest vote request or vote that arrived while the peer was unchecked. Peers connect when
   * an election begins, so dropping it would delay each failover by an election timeout.
   */
  heldVote: Message | undefined;
  isRefusalLogged: boolean;
}

type PeerAddresses = Pick<Roster, "clusterId" | "peerAddress">;

export class PeerReleaseCheck implements RaftTransport {
  readonly #environment: Environment;
  readonly #transport: RaftTransport;
  readonly #roster: PeerAddresses;
  /** The peers that have said hello. All others are unchecked. */
  readonly #peers = new Map<NodeId, Peer>();
  #handlers: TransportHandlers | undefined;

  constructor(environment: Environment, transport: RaftTransport, roster: PeerAddresses) {
    this.#environment = environment;
    this.#transport = transport;
    this.#roster = roster;
  }

  /** Call it for each hello that the transport accepts, before the messages that follow it. */
  peerConnected(id: NodeId, release: string | undefined): void {
    const peer = this.#peers.get(id) ?? newPeer();
    this.#peers.set(id, peer);
    peer.generation++;
    peer.heldVote = undefined;
    peer.state = release === undefined ? "unchecked" : "numbered";
    this.#checkIfDue(id, peer);
  }

  start(handlers: TransportHandlers): void {
    this.#handlers = handlers;
    this.#transport.start({
      received: (messages) => this.#receive(messages),
      peerLost: (id) => {
        const peer = this.#peers.get(id);
        if (peer !== undefined && peer.state !== "numbered") {
          peer.generation++;
          peer.state = "unchecked";
        }
        handlers.peerLost(id);
      },
      extraSilenceMs: () => handlers.extraSilenceMs?.() ?? 0,
    });
  }

  send(to: NodeId, messages: readonly Message[]): void {
    const state = this.#peers.get(to)?.state;
    if (state === "numbered" || state === "accepted") return this.#transport.send(to, messages);
    // An empty list keeps the connection open. Without it, the peer would reconnect twice a second.
    const allowed = state === "refused" ? [] : messages.filter(({ type }) => !WITHHELD.has(type));
    this.#transport.send(to, allowed);
  }

  close(): Promise<void> {
    this.#handlers = undefined;
    return this.#transport.close();
  }

  /** @param messages All from one peer, which has said hello. */
  #receive(messages: readonly Message[]): void {
    const { from } = messages[0]!;
    const peer = this.#peers.get(from)!;
    if (peer.state === "numbered" || peer.state === "accepted") this.#handlers?.received(messages);
    else if (peer.state === "unchecked") {
      peer.heldVote = messages.findLast(isVoteMessage) ?? peer.heldVote;
      this.#checkIfDue(from, peer);
    }
  }

  #checkIfDue(id: NodeId, peer: Peer): void {
    if (peer.state !== "unchecked" || this.#handlers === undefined) return;
    if (this.#environment.clock.monotonicMs() < peer.nextRequestMs) return;
    // `PeerFinder` supplies the address of a peer that has moved or is new.
    const address = this.#roster.peerAddress(id);
    if (address !== undefined) void this.#check(id, peer, address);
  }

  async #check(id: NodeId, peer: Peer, address: string): Promise<void> {
    const { generation } = peer;
    peer.nextRequestMs = Infinity;
    const status = await askNode(this.#environment, address, "", RELEASE_TIMEOUT_MS);
    peer.nextRequestMs = 0;
    if (status !== undefined && peer.generation !== generation) return this.#checkIfDue(id, peer);
    const { heldVote } = peer;
    peer.heldVote = undefined;
    // Another node may have taken the address. The first releases do not report their ids.
    const isOfPeer = status?.clusterId === this.#roster.clusterId && (status.nodeId ?? id) === id;
    if (isOfPeer && status.timing !== undefined) {
      peer.state = "accepted";
      if (heldVote !== undefined) this.#handlers?.received([heldVote]);
    } else if (isOfPeer && isOfOlderMember(status)) {
      peer.state = "refused";
      this.#logRefusal(peer, status.nodeName);
    } else {
      peer.nextRequestMs = this.#environment.clock.monotonicMs() + RETRY_MS;
    }
  }

  #logRefusal(peer: Peer, name: string): void {
    if (peer.isRefusalLogged) return;
    peer.isRefusalLogged = true;
    const { code, message } = olderReleaseError([name]);
    this.#environment.trace.event("error", "server.members", message, { code, name });
  }
}

function newPeer(): Peer {
  return {
    state: "unchecked",
    generation: 0,
    nextRequestMs: 0,
    heldVote: undefined,
    isRefusalLogged: false,
  };
}

function isVoteMessage({ type }: Message): boolean {
  return type === "vote-request" || type === "vote-response";
}
