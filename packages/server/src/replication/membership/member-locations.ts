import { type Environment } from "@kvs/env";
import { Backoff } from "@kvs/env/internal";
import { type ClusterStatus, type NodeLocation } from "@kvs/protocol";
import { type NodeId, type RaftNode } from "@kvs/raft";
import { askNode } from "../../calls/ask-node.ts";
import { isSameLocation, locationOf } from "./location.ts";
import { type MemberEntry, type MemberList } from "./membership-store.ts";
import { type Roster } from "./roster.ts";

/**
 * The query of a `GET /cluster` that makes the leader ask the member with this id for its location.
 */
const LOCATE = /^locate=(\d{1,15})$/;
/** The pause between two calls to the same leader doubles, because the leader may be unable to reach the member. */
const CALL_PAUSE = { firstMs: 1000, maxMs: 30_000 };

/**
 * Brings each node's location from its settings into the member list, which only the leader writes:
 *
 *   member whose location is not the list's               leader
 *   GET /cluster?locate=ID ─────────────────────────────▶ notes the id
 *   answers with its own location ◀────────────────────── GET /cluster, at the member's address
 *                                                         writes the list
 *
 * 1. Anybody may call, so the leader believes only the answer from the member's address.
 * 2. A member calls until it has applied a list with its location. That repairs a lost message or a change of leader.
 * 3. A cluster without locations sends nothing.
 */
export class MemberLocations {
  readonly #environment: Environment;
  readonly #node: RaftNode;
  readonly #roster: Roster;
  /** Members that have called since the last check. */
  readonly #callers = new Set<NodeId>();
  readonly #asked = new Set<NodeId>();
  /** Answers that the list does not have yet. */
  readonly #answers = new Map<NodeId, NodeLocation>();
  readonly #backoff = new Backoff(CALL_PAUSE);
  #call = { term: 0, dueMs: 0 };

  constructor(environment: Environment, node: RaftNode, roster: Roster) {
    this.#environment = environment;
    this.#node = node;
    this.#roster = roster;
  }

  /** Takes the query of a `GET /cluster`. */
  noteQuery(query: string): void {
    const id = Number(LOCATE.exec(query)?.[1]);
    if (this.#node.role === "leader" && this.#roster.node(id) !== undefined) this.#callers.add(id);
  }

  /** Calls the leader if the list has another location for this node. Every node calls it at each check of the members. */
  announce({ members }: MemberList): void {
    const roster = this.#roster;
    const { leader, core } = this.#node;
    if (leader === roster.self) return;
    this.#answers.clear(); // they would be out of date when this node leads again
    const own = members.find(({ id }) => id === roster.self);
    const address = roster.hint(leader)?.address;
    if (own === undefined || address === undefined || isSameLocation(own, roster.location)) return;
    const nowMs = this.#environment.clock.monotonicMs();
    const isSameLeader = this.#call.term === core.term;
    if (isSameLeader && nowMs < this.#call.dueMs) return;
    if (!isSameLeader) this.#backoff.reset();
    this.#call = { term: core.term, dueMs: nowMs + this.#backoff.next() };
    void askNode(this.#environment, address, `locate=${roster.self}`);
  }

  /** Takes a member's location from its own status. */
  noteStatus(id: NodeId, status: ClusterStatus): void {
    const own = status.members.find((member) => member.id === id);
    if (own !== undefined) this.#answers.set(id, locationOf(own));
  }

  /** The locations that the list has wrong. The leader calls it at each check of the members. */
  corrections({ members }: MemberList): ReadonlyMap<NodeId, NodeLocation> {
    const roster = this.#roster;
    const wrong = new Map<NodeId, NodeLocation>();
    for (const member of members) {
      const { id } = member;
      if (!this.#asked.has(id) && this.#callers.delete(id)) void this.#ask(member);
      const location = id === roster.self ? roster.location : this.#answers.get(id);
      if (location === undefined || isSameLocation(location, member)) this.#answers.delete(id);
      else wrong.set(id, location);
    }
    return wrong;
  }

  async #ask({ id, address }: MemberEntry): Promise<void> {
    this.#asked.add(id);
    const status = await askNode(this.#environment, address);
    this.#asked.delete(id);
    const isMember = status?.clusterId === this.#roster.clusterId && status.nodeId === id;
    if (isMember) this.noteStatus(id, status);
  }
}
