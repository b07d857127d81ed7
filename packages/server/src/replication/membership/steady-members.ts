import { type Clock } from "@kvs/env";
import { type NodeId, type RaftNode } from "@kvs/raft";
import { type Quorum } from "./quorum.ts";

/** How long a member must answer and keep up before it is given a vote or leadership that another member could keep. */
const STEADY_MS = 10_000;
/** Each setback doubles that time, up to about ten minutes. */
const DOUBLINGS_MAX = 6;
/** Setbacks are forgotten after this long without one. */
const FORGET_MS: number = 30 * 60_000;
/** A member keeps up if it has the entries that were committed between one and two such intervals ago. */
const LAG_MS = 1000;

/**
 * The leader's view of which members it can rely on. A zone whose link comes and goes must not get its vote back each
 * time, and lose it again ten seconds later. So a member has to be steady for longer after each setback.
 */
export class SteadyMembers {
  readonly #clock: Clock;
  readonly #node: RaftNode;
  readonly #quorum: Quorum;
  /** Since when each member has answered and kept up, in this term. */
  #sinceMs = new Map<NodeId, number>();
  /**
   * Each member's recent setbacks. They outlast the term, because one kind of setback is that leadership was handed to
   * the member and came back to this node.
   */
  readonly #setbacks = new Map<NodeId, { readonly count: number; readonly atMs: number }>();
  #mark = { term: 0, atMs: 0, commitIndex: 0, dueIndex: 0 };

  constructor(clock: Clock, node: RaftNode, quorum: Quorum) {
    this.#clock = clock;
    this.#node = node;
    this.#quorum = quorum;
  }

  /** The leader calls it at each check of the members. */
  look(): void {
    const nowMs = this.#clock.monotonicMs();
    const { term, commitIndex, state } = this.#node.core;
    const isNewTerm = term !== this.#mark.term;
    if (isNewTerm || nowMs - this.#mark.atMs >= LAG_MS) {
      const dueIndex = isNewTerm ? 0 : this.#mark.commitIndex;
      this.#mark = { term, atMs: nowMs, commitIndex, dueIndex };
    }
    const before = isNewTerm ? undefined : this.#sinceMs;
    this.#sinceMs = new Map();
    for (const { id, matchIndex } of state.leading?.others ?? []) {
      const keepsUp = this.#quorum.isActive(id) && matchIndex >= this.#mark.dueIndex;
      if (keepsUp) this.#sinceMs.set(id, before?.get(id) ?? nowMs);
    }
    this.#forgetSetbacks(nowMs);
  }

  #forgetSetbacks(nowMs: number): void {
    for (const [id, { atMs }] of this.#setbacks) {
      if (nowMs - atMs > FORGET_MS) this.#setbacks.delete(id);
    }
  }

  isSteady(id: NodeId): boolean {
    if (id === this.#node.core.self) return true;
    const sinceMs = this.#sinceMs.get(id) ?? Infinity;
    const doublings = Math.min(this.#setbacks.get(id)?.count ?? 0, DOUBLINGS_MAX);
    return this.#clock.monotonicMs() - sinceMs >= STEADY_MS * 2 ** doublings;
  }

  /** Restarts the member's time towards being steady, and doubles the time that it needs. */
  noteSetback(id: NodeId): void {
    const count = (this.#setbacks.get(id)?.count ?? 0) + 1;
    this.#setbacks.set(id, { count, atMs: this.#clock.monotonicMs() });
    this.#sinceMs.delete(id);
  }

  /** Restarts the member's time towards being steady. */
  restart(id: NodeId): void {
    this.#sinceMs.delete(id);
  }
}
