import { type Environment } from "@kvs/env";
import { Backoff } from "@kvs/env/internal";
import { type ClusterMember, type ClusterStatus } from "@kvs/protocol";
import { askNode } from "../calls/ask-node.ts";

/**
 * The pause before a member is asked again. It doubles while the member names no gateway, which it
 * may never do. The limit is long, because each request is a connection, and over TLS an audited login.
 */
const PAUSE = { firstMs: 200, maxMs: 60_000 };
/** A node counts as watched for so long after a step of a stream: long enough for the leader to have asked it. */
const WATCHED_MS: number = 3 * PAUSE.maxMs;
/** The shortest pause between two calls on the leader. */
const CALL_PAUSE_MS = 1000;
/** The query of a `GET /cluster` that has the node ask the members soon. */
export const ASK_BACK = "ask-back";

interface Entry {
  address: string | undefined;
  /** What was known of the member when it was last asked. After a change it may have restarted with other settings. */
  circumstances: string;
  readonly backoff: Backoff;
  dueMs: number;
  isAsked: boolean;
}

/**
 * Learns where the other members have their gateways for one protocol. Each names its own in `GET /cluster`, so
 * nothing is stored.
 *
 * A silent member keeps its address: drivers would otherwise forget it, and not find it when it leads.
 *
 * The same answers tell the leader that change streams read from a follower, so that it keeps the change log on. A
 * follower that cannot wait for the next question calls on the leader to ask. The call itself is not believed.
 */
export class GatewayFinder {
  readonly #environment: Environment;
  readonly #name: string;
  readonly #changed: (isWatched: boolean) => void;
  #watchedMs = -Infinity;
  #calledMs = -Infinity;
  /** By the id of the member. */
  readonly #entries = new Map<number, Entry>();

  /**
   * @param environment In which this node dials others.
   * @param changed Is called after each question, with whether streams read from that member.
   */
  constructor(environment: Environment, name: string, changed: (isWatched: boolean) => void) {
    this.#environment = environment;
    this.#name = name;
    this.#changed = changed;
  }

  addressOf(id: number): string | undefined {
    return this.#entries.get(id)?.address;
  }

  /** Whether streams have lately read from this node while it did not lead. */
  get isWatched(): boolean {
    return this.#environment.clock.monotonicMs() - this.#watchedMs < WATCHED_MS;
  }

  /** As `GatewayPort.noteStream`. */
  noteStream(isLogOff: boolean, status: () => ClusterStatus): void {
    const nowMs = this.#environment.clock.monotonicMs();
    const isNews = isLogOff || !this.isWatched;
    this.#watchedMs = nowMs;
    if (!isNews || nowMs - this.#calledMs < CALL_PAUSE_MS) return;
    const leader = status().members.find(({ isLeader }) => isLeader);
    if (leader === undefined) return; // a new one asks every member
    this.#calledMs = nowMs;
    void askNode(this.#environment, leader.address, ASK_BACK);
  }

  /** Makes all members due. */
  askSoon(): void {
    for (const entry of this.#entries.values()) entry.dueMs = 0;
  }

  /** Asks the members that are due. Called a few times a second. */
  sweep({ members, nodeName, clusterId, term }: ClusterStatus): void {
    const nowMs = this.#environment.clock.monotonicMs();
    for (const id of this.#entries.keys()) {
      if (!members.some((member) => member.id === id)) this.#entries.delete(id);
    }
    for (const member of members) {
      if (member.name === nodeName || member.address === "") continue;
      const entry = this.#entries.get(member.id) ?? this.#add(member.id);
      const circumstances = [term, member.address, member.isLeader, member.isActive].join();
      const hasChanged = circumstances !== entry.circumstances;
      if (entry.isAsked || (!hasChanged && nowMs < entry.dueMs)) continue;
      if (hasChanged) entry.backoff.reset();
      entry.circumstances = circumstances;
      void this.#ask(entry, member, clusterId);
    }
  }

  #add(id: number): Entry {
    const backoff = new Backoff(PAUSE);
    const entry = { address: undefined, circumstances: "", backoff, dueMs: 0, isAsked: false };
    this.#entries.set(id, entry);
    return entry;
  }

  async #ask(entry: Entry, member: ClusterMember, clusterId: number): Promise<void> {
    entry.isAsked = true;
    const status = await askNode(this.#environment, member.address);
    entry.isAsked = false;
    const isMember = status?.clusterId === clusterId && status.nodeName === member.name;
    const address = isMember ? status.gateways?.[this.#name] : undefined;
    if (isMember) entry.address = address;
    if (address !== undefined) entry.backoff.delayMs = PAUSE.maxMs;
    entry.dueMs = this.#environment.clock.monotonicMs() + entry.backoff.next();
    this.#changed(isMember && status.isWatched === true);
  }
}
