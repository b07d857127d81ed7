/**
 * The replicas of many groups in one process, over one transport: all that groups have to say to a peer
 * in one turn, heartbeats above all, leaves together; with a shared log, one sync serves them all.
 *
 * Time: one timer for all groups. When it fires, the sockets are read first, then the cores tick, as many
 * times as the clock says, and never ahead of it. If the timer is very late, the process stood still: what
 * was sent meanwhile was not read, and the silence says nothing about leaders.
 */
import {
  type Environment,
  ManyFields,
  type Random,
  type Timer,
  TurnBudget,
  badArgument,
  createRandom,
} from "@kvs/env/internal";

import { type EntryBatch, weightOf } from "../core/entry.ts";
import { type GroupId, type NodeId, type Term } from "../core/ids.ts";
import { type AppendRequest, type Message } from "../core/message.ts";
import { type Role } from "../core/raft-state.ts";
import { checkGroupOptions, checkHostOptions } from "./check-options.ts";
import { stopped } from "./driver-error.ts";
import { EntryMemory } from "./entry-memory.ts";
import { findStartPoint, type GroupOptions } from "./group-options.ts";
import { type NodeHost } from "./node-host.ts";
import { RaftNode } from "./raft-node.ts";
import { LeaseClock } from "./read-by-lease.ts";
import { type RaftTransport } from "./transport.ts";

/** Options for `MultiRaft`. */
export interface MultiRaftOptions {
  /** The id of this node. It must be unique, and a node that has lost its disk needs a new one. */
  readonly self: NodeId;
  /** The transport for all groups. `MultiRaft` takes ownership of it. */
  readonly transport: RaftTransport;
  /** The length of a tick, in milliseconds. Default: 10. */
  readonly tickMs?: number;
  /**
   * Limits the memory for the entries of all groups, excluding those that wait in the transport. As
   * usage approaches the limit, caches shrink, and then proposals are refused with
   * `RAFT_OVERLOADED`. A single proposal may exceed the limit. Default: 512 MiB.
   */
  readonly memoryMaxBytes?: number;
  /**
   * Returns whether the disk has room for this many bytes of entries from a remote leader. If not,
   * the entries are dropped as if lost in transit, and are sent again. This leaves room in the log
   * for votes. Default: always true.
   */
  readonly hasRoom?: (bytes: number, entries: readonly EntryBatch[]) => boolean;
  /**
   * Returns how many bytes of entries `hasRoom` would still accept, or `Infinity` while the disk is
   * not nearly full. Each heartbeat response reports it to the leader. Default: `Infinity`.
   */
  readonly roomBytes?: () => number;
  /**
   * Receives changes of a replica's role, term or leader. It is called after the replica has
   * finished its current round of work, so several changes may be reported as one. The callback may
   * call the replica's methods.
   */
  readonly onRole?: (change: RoleChange) => void;
}

const TICK_MS_DEFAULT = 10;
const MEMORY_MAX_BYTES: number = 512 << 20;
/** A timer that is later than this many ticks means that the process stood still. */
const STALL_TICKS = 8;

/** Runs the replicas of many Raft groups in one process, over one transport. */
export class MultiRaft extends ManyFields implements AsyncDisposable {
  /** The id of this node. */
  readonly self: NodeId;
  readonly #environment: Environment;
  readonly #transport: RaftTransport;
  readonly #tickMs: number;
  readonly #memory: EntryMemory;
  readonly #host: NodeHost;
  readonly #nodes: Map<GroupId, RaftNode> = new Map();
  readonly #opening: Set<GroupId> = new Set();
  readonly #awake: Set<RaftNode> = new Set();
  /** Replicas whose clocks run: hibernating ones cost nothing. Whatever wakes one gives it a turn. */
  readonly #ticking: Set<RaftNode> = new Set();
  readonly #outgoing: Map<NodeId, Message[]> = new Map();
  readonly #roles: RoleWatch | undefined;
  readonly #hasRoom: MultiRaftOptions["hasRoom"];
  readonly #roomBytes: MultiRaftOptions["roomBytes"];
  #isTurnDue = false;
  #timer: Timer | undefined;
  #tickedMs: number;
  #unknownGroups = 0;
  #deferredAppends = 0;
  #isClosed = false;

  constructor(environment: Environment, options: MultiRaftOptions) {
    super();
    checkHostOptions(options);
    this.self = options.self;
    this.#environment = environment;
    this.#transport = options.transport;
    this.#hasRoom = options.hasRoom;
    this.#roomBytes = options.roomBytes;
    this.#tickMs = options.tickMs ?? TICK_MS_DEFAULT;
    this.#memory = new EntryMemory(options.memoryMaxBytes ?? MEMORY_MAX_BYTES);
    this.#tickedMs = environment.clock.monotonicMs();
    if (options.onRole !== undefined) this.#roles = new RoleWatch(options.onRole);
    this.#host = this.#makeHost();
    this.#transport.start({
      received: (messages) => this.#received(messages),
      peerLost: (peer) => {
        for (const each of this.#nodes.values()) this.#guard(each, () => each.peerLost(peer));
      },
      extraSilenceMs: () => this.#raisedTicks() * this.#tickMs,
    });
    this.#startTimer();
  }

  /**
   * Opens a replica of a group.
   *
   * @throws {KvsError} `BAD_ARGUMENT`, `RAFT_INVALID_OPTIONS`, `RAFT_STOPPED`, errors of the snapshot store.
   */
  async open<Result = unknown>(options: GroupOptions<Result>): Promise<RaftNode<Result>> {
    if (this.#isClosed) throw stopped();
    checkGroupOptions(options);
    const { group } = options;
    if (this.#nodes.has(group) || this.#opening.has(group))
      throw badArgument("group", "a group that is not open yet", group);
    this.#opening.add(group);
    try {
      const start = await findStartPoint(options);
      if (this.#isClosed) throw stopped();
      const node = new RaftNode(this.#host, options, start);
      this.#nodes.set(group, node);
      return node as RaftNode<Result>;
    } finally {
      this.#opening.delete(group);
    }
  }

  /** Returns this node's replica of a group, or `undefined` if it is not open. */
  node(group: GroupId): RaftNode | undefined {
    return this.#nodes.get(group);
  }

  /** The number of messages received for groups that have no replica here. */
  get unknownGroups(): number {
    return this.#unknownGroups;
  }

  /** The memory used by the entries of all groups, excluding those that wait in the transport. */
  get heldBytes(): number {
    return this.#memory.bytes;
  }

  /**
   * The number of append messages that were dropped because this node's disk was full or could not
   * keep up.
   */
  get deferredAppends(): number {
    return this.#deferredAppends;
  }

  /** Returns a readable description of all replicas. */
  describe(): string {
    return [...this.#nodes.values()].map((node) => node.describe()).join("\n");
  }

  /** Stops all replicas and the transport. It does not close the logs. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    const nodes = [...this.#nodes.values()];
    await Promise.all(nodes.map((node) => node.close()));
    await this.#transport.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #makeHost(): NodeHost {
    const { clock, random, trace } = this.#environment;
    return {
      self: this.self,
      clock,
      trace,
      leaseClock: new LeaseClock(clock),
      random: streamOf(random, `raft/${this.self}`),
      budget: TurnBudget.of(clock),
      memory: this.#memory,
      settings: new Map(),
      send: (message) => this.#send(message),
      problemWith: (peer) => this.#transport.problemWith?.(peer),
      wake: (node) => {
        this.#awake.add(node);
        this.#scheduleTurn();
      },
      closed: (node) => {
        this.#memory.held(node.heldBytes, 0);
        node.heldBytes = 0;
        this.#roles?.forget(node.group);
        this.#nodes.delete(node.group);
        this.#awake.delete(node);
        this.#ticking.delete(node);
      },
    };
  }

  #raisedTicks(): number {
    let ticks = 0;
    for (const { core } of this.#ticking) ticks = Math.max(ticks, core.state.detector.raisedTicks);
    return ticks;
  }

  /** A broken invariant is one group's: its replica stops, and all others go on. */
  #guard(node: RaftNode, body: () => void): void {
    try {
      body();
    } catch (error) {
      node.broke(error);
    }
  }

  #received(messages: readonly Message[]): void {
    for (const message of messages) {
      const node = this.#nodes.get(message.group);
      if (node === undefined) this.#unknownGroups++;
      else this.#guard(node, () => this.#deliver(node, message));
    }
  }

  #deliver(node: RaftNode, message: Message): void {
    if (message.type === "heartbeat-request" && this.#roomBytes !== undefined)
      node.core.tellRoom(this.#roomBytes());
    if (isBulky(message) && !this.#canStore(message)) this.#deferredAppends++;
    else node.received(message);
  }

  #canStore({ entries }: AppendRequest): boolean {
    return !this.#memory.isDiskBehind && this.#hasRoom?.(weightOf(entries), entries) !== false;
  }

  #send(message: Message): void {
    const queue = this.#outgoing.get(message.to);
    if (queue === undefined) this.#outgoing.set(message.to, [message]);
    else queue.push(message);
    this.#scheduleTurn();
  }

  /** Lets everything of this turn happen first. */
  #scheduleTurn(): void {
    if (this.#isTurnDue || this.#isClosed) return;
    this.#isTurnDue = true;
    this.#host.budget.defer(() => {
      this.#isTurnDue = false;
      if (!this.#isClosed) this.#turn();
    });
  }

  #turn(): void {
    const { budget } = this.#host;
    for (const node of this.#awake) {
      this.#awake.delete(node);
      this.#guard(node, () => node.turn());
      this.#look(node);
      if (budget.isSpent()) break; // the rest in the next turn
    }
    if (this.#awake.size > 0) this.#scheduleTurn();
    for (const [to, messages] of this.#outgoing) {
      this.#outgoing.delete(to);
      this.#transport.send(to, messages);
    }
  }

  /** What became of a replica in its turn. */
  #look(node: RaftNode): void {
    if (this.#nodes.get(node.group) !== node) return;
    this.#roles?.look(node);
    this.#measure(node);
    if (this.#memory.isTrimDue) this.#trim();
    if (!node.core.isHibernating) {
      this.#ticking.add(node);
      return;
    }
    this.#ticking.delete(node);
    this.#guard(node, () => node.hibernate());
  }

  #measure(node: RaftNode): void {
    const { cacheBytes } = node.core.state.log;
    this.#memory.held(node.heldBytes, cacheBytes);
    node.heldBytes = cacheBytes;
  }

  /** Drops what can be read back. */
  #trim(): void {
    for (const node of this.#nodes.values()) {
      node.core.trim();
      this.#measure(node);
    }
    this.#memory.trimmed();
  }

  #startTimer(): void {
    const { clock } = this.#environment;
    this.#timer = clock.schedule(this.#tickMs, () => {
      // What arrived meanwhile is read before this: handlers of input run first.
      clock.defer(() => this.#tick());
    });
  }

  #tick(): void {
    if (this.#isClosed) return;
    if (this.#memory.isTight) this.#trim();
    const nowMs = this.#environment.clock.monotonicMs();
    const count = Math.floor((nowMs - this.#tickedMs) / this.#tickMs);
    if (count > STALL_TICKS) {
      this.#tickedMs = nowMs;
      for (const node of this.#nodes.values()) this.#guard(node, () => node.stalled(count));
    } else if (count > 0) {
      this.#tickedMs += count * this.#tickMs;
      const leaseMs = this.#host.leaseClock.nowMs();
      for (const node of this.#ticking) this.#guard(node, () => node.tick(leaseMs, count));
    }
    this.#startTimer();
  }
}

/** A stream of this process: nodes that share a source must not time out together. */
function streamOf(random: Random, label: string): Random {
  const own = random.split(label);
  return createRandom(own.below(2 ** 21) * 2 ** 32 + own.nextUint32());
}

/** Whether a message has entries, which take memory until they are durable. */
function isBulky(message: Message): message is AppendRequest {
  return message.type === "append-request" && message.entries.length > 0;
}

/** A replica's role, term and leader after a change. */
export interface RoleChange {
  readonly group: GroupId;
  readonly role: Role;
  readonly term: Term;
  /** The id of this term's leader, if the replica knows it. */
  readonly leader: NodeId | undefined;
}

/** Tells when what a replica is has changed. */
class RoleWatch {
  readonly #changed: (change: RoleChange) => void;
  readonly #known: Map<GroupId, RoleChange> = new Map();

  constructor(changed: (change: RoleChange) => void) {
    this.#changed = changed;
  }

  /** Looks at a replica, at the end of its turn. */
  look({ group, core }: RaftNode): void {
    const { role, leader, term } = core;
    const known = this.#known.get(group);
    if (known?.role === role && known.term === term && known.leader === leader) return;
    const change = { group, role, term, leader };
    this.#known.set(group, change);
    this.#changed(change);
  }

  forget(group: GroupId): void {
    this.#known.delete(group);
  }
}
