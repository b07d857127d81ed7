/**
 * Carries entries from any node into the leader's log.
 *
 * They travel as the entries of an append request for a group that no replica has. The transport therefore treats them like
 * all other entries: it checks their sender, bounds its queue, and sends long ones in pieces between heartbeats.
 *
 * The leader proposes a batch once per term, however often it is sent, so retries do not add load to a slow disk. That is
 * only an optimization: the member table is what drops duplicates.
 */
import { lastIndexOf, packPayloads, payloadAt } from "../core/entry.ts";
import { type GroupId, type NodeId, type Term } from "../core/ids.ts";
import { type AppendRequest, type Message } from "../core/message.ts";
import { type RaftNode } from "../driver/raft-node.ts";
import { type RaftTransport, type TransportHandlers } from "../driver/transport.ts";
import { type CommandsHeader, decodeEntry } from "./entries.ts";

const FORWARDING_GROUP: GroupId = 2;

export class Forwarding implements RaftTransport {
  /** Absent while the replica starts. */
  node: RaftNode | undefined;
  /** Until then the node sends no requests for votes: see founding.ts. */
  mayCampaign = false;
  readonly #self: NodeId;
  readonly #transport: RaftTransport;
  /** The last batch of each node that was proposed in `#term`. */
  readonly #proposed = new Map<NodeId, Pick<CommandsHeader, "session" | "sequence">>();
  #term: Term = 0;

  constructor(self: NodeId, transport: RaftTransport) {
    this.#self = self;
    this.#transport = transport;
  }

  /** Passes an entry to the leader, which may be this node. It is lost if no leader is known, or the leader refuses it. */
  forward(entry: Uint8Array): void {
    const leader = this.node?.leader;
    if (leader === this.#self) this.#propose(entry);
    else if (leader !== undefined) this.#transport.send(leader, [this.#envelope(leader, entry)]);
  }

  start(handlers: TransportHandlers): void {
    this.#transport.start({
      ...handlers,
      received: (messages) => handlers.received(messages.filter((each) => !this.#take(each))),
    });
  }

  send(to: NodeId, messages: readonly Message[]): void {
    const isHeld = !this.mayCampaign && (this.node?.core.term ?? 0) === 0;
    this.#transport.send(
      to,
      isHeld ? messages.filter(({ type }) => type !== "vote-request") : messages,
    );
  }

  problemWith(peer: NodeId): string | undefined {
    return this.#transport.problemWith?.(peer);
  }

  close(): Promise<void> {
    return this.#transport.close();
  }

  /** Proposes the entries of a forwarding message. Returns false for any other message. */
  #take(message: Message): boolean {
    if (message.group !== FORWARDING_GROUP || message.type !== "append-request") return false;
    for (const batch of message.entries) {
      for (let index = batch.firstIndex; index <= lastIndexOf(batch); index++)
        this.#propose(payloadAt(batch, index));
    }
    return true;
  }

  #propose(bytes: Uint8Array): void {
    const { node } = this;
    if (node?.role !== "leader") return;
    if (node.core.term !== this.#term) this.#proposed.clear();
    this.#term = node.core.term;
    const entry = decodeEntry(bytes);
    if (entry.type === "commands" && !this.#isNext(entry)) return;
    const sender = entry.node;
    node.submitFor(bytes, {
      resolve: () => undefined,
      reject: () => this.#proposed.delete(sender),
    });
  }

  /** Whether the batch is new, and follows the one that it names. If so, it counts as proposed. */
  #isNext({ node, session, sequence, after }: CommandsHeader): boolean {
    const known = this.#proposed.get(node);
    const last = known?.session === session ? known.sequence : 0;
    if (sequence <= last || after > last) return false;
    this.#proposed.set(node, { session, sequence });
    return true;
  }

  #envelope(to: NodeId, entry: Uint8Array): AppendRequest {
    const entries = [
      { kind: "command", term: 0, firstIndex: 1, ...packPayloads([entry]) } as const,
    ];
    const unused = { term: 0, prevIndex: 0, prevTerm: 0, commitIndex: 0, stableIndex: 0 };
    return {
      type: "append-request",
      group: FORWARDING_GROUP,
      from: this.#self,
      to,
      entries,
      ...unused,
    };
  }
}
