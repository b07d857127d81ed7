/**
 * The implementation of `Service`. A command takes this path:
 *
 *   submit ─▶ Submissions ─▶ Forwarding ─▶ the leader's log ─▶ on every node: MachineAdapter ─▶ MemberTable ─▶ apply
 *                  ▲                                                                                            │
 *                  └──────────────────────── the result, on the node that submitted ────────────────────────────┘
 *
 * After a start, the node catches up and opens its session. Commands wait for that.
 */
import {
  CancelSource,
  type Environment,
  type KvsError,
  isKvsError,
  randomId,
  requireFunction,
  requireInteger,
  requireOneOf,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";

import { isVoter, membersOf } from "../core/configuration.ts";
import { NOBODY, type NodeId } from "../core/ids.ts";
import { notLeader } from "../core/raft-error.ts";
import { broken } from "../driver/driver-error.ts";
import { type RaftNode } from "../driver/raft-node.ts";
import { type ReplicaFolder } from "../driver/replica-folder.ts";
import { type AdminClient, type AdminRequest } from "./admin-client.ts";
import { checkCommand } from "./apply-by-type.ts";
import { encodeEntry } from "./entries.ts";
import { type Forwarding } from "./forwarding.ts";
import { waitForFounders } from "./founding.ts";
import { askPeer } from "./identify.ts";
import { type MachineAdapter } from "./machine-adapter.ts";
import { type NodeFile } from "./node-file.ts";
import {
  type CallLimits,
  type CallOptions,
  checkCallOptions,
  type ServiceSettings,
} from "./options.ts";
import { type Peers } from "./peers.ts";
import { retry } from "./retry.ts";
import { idInUse, nodeStopped, timedOut } from "./service-error.ts";
import { type Service, type ServiceEvents, type ServiceStatus } from "./service.ts";
import { Submissions, copyOfResult } from "./submissions.ts";
import { decodeValue } from "./values.ts";

/** Between two rounds of greetings, and two checks of a node without a leader. */
const UPKEEP_MS = 1000;
/** How long the entry that opens the session may take before it is sent again. */
const SESSION_RETRY_MS = 250;

export interface ServiceParts {
  readonly environment: Environment;
  readonly settings: ServiceSettings;
  readonly folder: ReplicaFolder;
  readonly file: NodeFile;
  readonly node: RaftNode;
  readonly adapter: MachineAdapter;
  readonly peers: Peers;
  readonly forwarding: Forwarding;
  readonly admin: AdminClient;
}

type Listener = (...values: never[]) => void;

export class RunningService implements Service {
  readonly #parts: ServiceParts;
  readonly #session: number;
  readonly #submissions: Submissions;
  readonly #stopping = new CancelSource();
  readonly #listeners = {
    leader: new Set<Listener>(),
    error: new Set<Listener>(),
    applied: new Set<Listener>(),
    restored: new Set<Listener>(),
  };
  #isSessionOpen = false;
  #isLeaving = false;
  #failure: KvsError | undefined;
  /** What listeners and the logger were told last. */
  #reportedLeader: NodeId | undefined;
  #reportedMembers = "";

  constructor(parts: ServiceParts) {
    const { environment, settings, node, adapter, forwarding } = parts;
    this.#parts = parts;
    this.#session = randomId(environment.random);
    this.#submissions = new Submissions(environment.clock, {
      self: settings.self,
      session: this.#session,
      canSend: () => this.#isSessionOpen && node.leader !== undefined,
      send: (entry) => forwarding.forward(entry),
      explainDelay: () => this.#explainDelay(),
    });
    adapter.listener = {
      resultsOf: (batch) => this.#submissions.resultsOf(batch),
      applied: (command, result) => this.#applied(command, result),
      tableChanged: () => this.#tableChanged(),
      restored: () => {
        const record = adapter.table.recordOf(settings.self);
        if (record?.session === this.#session) this.#submissions.skipped(record.sequence);
        this.#tableChanged();
        this.#emit("restored");
      },
    };
    this.#tableChanged();
    this.#inBackground(this.#found());
    this.#inBackground(this.#openSession());
    this.#inBackground(this.#keepUp());
  }

  get leader(): NodeId | undefined {
    return this.#parts.node.leader;
  }

  submit(command: unknown, options?: CallOptions): Promise<never> {
    try {
      checkCommand(this.#parts.settings.machine, command);
      return this.#submissions.submit(command, this.#limitsOf(options)) as Promise<never>;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async read<T>(read: () => T, options?: CallOptions): Promise<Awaited<T>> {
    requireFunction("read", read);
    const { node, adapter } = this.#parts;
    await this.#retry("the read", this.#limitsOf(options), () => node.readIndex());
    return await adapter.read(read);
  }

  async waitForLeader(options?: CallOptions): Promise<NodeId> {
    return await this.#retry("waiting for a leader", this.#limitsOf(options), () => {
      const { leader } = this;
      return leader === undefined ? Promise.reject(notLeader(NOBODY)) : Promise.resolve(leader);
    });
  }

  status(): ServiceStatus {
    const { node, peers, settings } = this.#parts;
    const { configuration } = node;
    const { role, leader, term, commitIndex, appliedIndex, lastIndex } = node.stats();
    const { lastTerm } = node.core.state.log;
    // A node that has just joined has no configuration in its log yet.
    const ids =
      configuration.incoming.length > 0 ? membersOf(configuration) : [...peers.addresses.keys()];
    const members = ids.map((id) => ({
      id,
      address: peers.addressOf(id),
      isVoter: isVoter(configuration, id),
      problem: node.isStopped ? undefined : peers.problemWith(id),
    }));
    return {
      self: settings.self,
      role,
      leader,
      term,
      commitIndex,
      appliedIndex,
      lastTerm,
      lastIndex,
      members,
      failure: this.#failure,
    };
  }

  snapshot(): Promise<void> {
    return this.#parts.node.snapshot();
  }

  async transferLeadership(to?: NodeId, options?: CallOptions): Promise<void> {
    if (to !== undefined) requireInteger("to", to, 1);
    const limits = this.#limitsOf(options);
    const node = await this.waitForLeader(limits);
    const { cluster } = this.#parts.peers;
    await this.#callLeader(
      "the transfer of leadership",
      { type: "transfer", cluster, node, to },
      limits,
    );
  }

  async removeMember(node: NodeId, options?: CallOptions): Promise<void> {
    requireInteger("node", node, 1);
    if (node === this.#parts.settings.self) return await this.leave(options);
    await this.#remove(node, this.#limitsOf(options));
  }

  async leave(options?: CallOptions): Promise<void> {
    const limits = this.#limitsOf(options);
    this.#isLeaving = true;
    try {
      await this.#remove(this.#parts.settings.self, limits);
    } finally {
      this.#isLeaving = false;
    }
    await this.close();
  }

  on<Name extends keyof ServiceEvents>(event: Name, listener: ServiceEvents[Name]): this {
    this.#listenersOf(event, listener).add(listener);
    return this;
  }

  off<Name extends keyof ServiceEvents>(event: Name, listener: ServiceEvents[Name]): this {
    this.#listenersOf(event, listener).delete(listener);
    return this;
  }

  close(): Promise<void> {
    this.#stop(nodeStopped());
    return this.#parts.folder.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The replica's role, term or leader has changed. */
  leaderChanged(): void {
    const { leader } = this;
    this.#submissions.resume();
    if (leader === this.#reportedLeader) return;
    this.#reportedLeader = leader;
    const { term } = this.#parts.node.core;
    this.#log(
      "info",
      leader === undefined ? "no leader is known" : `node ${leader} is the leader in term ${term}`,
    );
    this.#emit("leader", leader);
  }

  /** The replica has stopped by itself. */
  failed(error: unknown): void {
    if (this.#stopping.signal.aborted) return;
    const failure = isKvsError(error) ? error : broken(error);
    this.#failure = failure;
    this.#stop(nodeStopped(failure));
    this.leaderChanged();
    this.#log(
      "error",
      `node ${this.#parts.settings.self} has stopped: ${failure.message}${stackOf(failure.cause)}`,
    );
    this.#emit("error", failure);
  }

  #applied(command: Uint8Array, result: unknown): void {
    if (this.#listeners.applied.size === 0) return;
    let copy: unknown;
    try {
      copy = copyOfResult(result);
    } catch {
      // The listeners get no result, and `submit` rejects with the reason.
    }
    this.#emit("applied", decodeValue(command), copy);
  }

  #stop(error: KvsError): void {
    this.#stopping.cancel(error);
    this.#submissions.stop(error);
  }

  #limitsOf(options: CallOptions | undefined): CallLimits {
    const limits = checkCallOptions(options, this.#parts.settings.limits);
    throwIfCanceled(this.#stopping.signal);
    return limits;
  }

  #retry<T>(what: string, limits: CallLimits, attempt: () => Promise<T>): Promise<T> {
    const expired = (): KvsError => timedOut(what, limits.timeoutMs, this.#explainDelay());
    return retry(
      this.#parts.environment.clock,
      { ...limits, stopped: this.#stopping.signal, expired },
      attempt,
    );
  }

  #remove(node: NodeId, limits: CallLimits): Promise<void> {
    const { cluster } = this.#parts.peers;
    return this.#callLeader(
      `the removal of node ${node}`,
      { type: "remove", cluster, node },
      limits,
    );
  }

  async #callLeader(what: string, request: AdminRequest, limits: CallLimits): Promise<void> {
    const { admin, peers } = this.#parts;
    const addresses = (): string[] => {
      const leaderAddress = peers.addressOf(this.leader ?? NOBODY);
      return [...(leaderAddress === undefined ? [] : [leaderAddress]), ...peers.addresses.values()];
    };
    await admin.callLeader(request, { ...limits, what, addresses, stopped: this.#stopping.signal });
  }

  #explainDelay(): string {
    const { leader, members, term } = this.status();
    const reasons = members
      .filter(({ problem }) => problem !== undefined)
      .map(
        ({ id, address, problem }) =>
          `node ${id} at ${address ?? "an unknown address"} is unreachable: ${problem}`,
      );
    if (leader === undefined && term === 0)
      reasons.unshift("no leader is known, and a new group waits for all nodes in `members`");
    else if (leader === undefined) reasons.unshift("no leader is known");
    else if (!this.#isSessionOpen) reasons.unshift("this node is still catching up");
    else reasons.unshift(`node ${leader} is the leader, but the group is slow`);
    return reasons.join("; ");
  }

  async #found(): Promise<void> {
    await waitForFounders(this.#parts, this.#stopping.signal);
    this.#parts.forwarding.mayCampaign = true;
  }

  /** Catches up, so that it knows the session to replace. That also keeps results from arriving in a snapshot. */
  async #openSession(): Promise<void> {
    const { environment, settings, file, node, adapter, forwarding } = this.#parts;
    const { self, address } = settings;
    const { folder } = file.content;
    while (!this.#isSessionOpen) {
      await this.#retry("catching up", { timeoutMs: Infinity }, () => node.readIndex());
      const refusal = adapter.table.refusalOf(self, folder);
      if (refusal !== undefined) throw refusal;
      if (this.#isSessionOpen) return;
      const previous = adapter.table.recordOf(self)?.session ?? 0;
      const session = this.#session;
      forwarding.forward(
        encodeEntry({ type: "open-session", node: self, folder, address, session, previous }),
      );
      await sleep(environment.clock, SESSION_RETRY_MS, this.#stopping.signal);
    }
  }

  #tableChanged(): void {
    if (this.#stopping.signal.aborted) return;
    const { settings, node, adapter, peers } = this.#parts;
    const session = adapter.table.recordOf(settings.self)?.session;
    if (this.#isSessionOpen && session !== undefined && session !== this.#session)
      return node.fail(idInUse(settings.self));
    if (!this.#isSessionOpen && session === this.#session) {
      this.#isSessionOpen = true;
      this.#submissions.resume();
    }
    peers.learn(adapter.table.content, this.#isSessionOpen);
    const members = adapter.table.content.members.join(", ");
    if (!this.#isSessionOpen || members === this.#reportedMembers) return;
    this.#reportedMembers = members;
    this.#log("info", `the members are ${members}`);
  }

  /**
   * A node without a leader asks the others why, because a leader stops talking to a node as soon as it removes it. Each new
   * leader is asked too, because it may have connected before it had an origin.
   */
  async #keepUp(): Promise<void> {
    const { environment, node, peers } = this.#parts;
    let checkedTerm = 0;
    let savedIndex = 0;
    for (let round = 0; ; round++) {
      for (const [level, message] of peers.greetAll()) this.#log(level, message);
      await sleep(environment.clock, UPKEEP_MS, this.#stopping.signal);
      if (node.appliedIndex > savedIndex) node.saveCommitIndex(); // see commit-hint.ts
      savedIndex = node.appliedIndex;
      if (this.#isLeaving || (node.leader !== undefined && node.core.term === checkedTerm))
        continue;
      checkedTerm = node.leader === undefined ? 0 : node.core.term;
      const addresses = [...peers.addresses.values()];
      await this.#requireAccepted(
        peers.addressOf(node.leader ?? NOBODY) ?? addresses[round % addresses.length]!,
      );
    }
  }

  /** @throws {KvsError} if the peer knows a reason why this node may not take part. */
  async #requireAccepted(address: string): Promise<void> {
    const answer = await askPeer(this.#parts.admin, address, this.#parts.file.content);
    throwIfCanceled(this.#stopping.signal);
    // After a recovery, the old members are of another group, and must not stop this node.
    if (answer.type === "refused" && answer.error.code !== "RAFT_OTHER_GROUP" && !this.#isLeaving)
      throw answer.error;
  }

  #inBackground(task: Promise<void>): void {
    task.catch((error: unknown) => this.#parts.node.fail(error));
  }

  #listenersOf(event: keyof ServiceEvents, listener: unknown): Set<Listener> {
    requireOneOf("event", event, Object.keys(this.#listeners));
    requireFunction("listener", listener);
    return this.#listeners[event];
  }

  /** Listeners and the logger run outside of the replica's turn, so their exceptions are the program's own. */
  #emit(event: keyof ServiceEvents, ...values: unknown[]): void {
    this.#parts.environment.clock.defer(() => {
      for (const listener of Array.from(this.#listeners[event])) listener(...(values as never[]));
    });
  }

  #log(level: "info" | "warn" | "error", message: string): void {
    const { environment, settings } = this.#parts;
    if (settings.logger !== undefined)
      environment.clock.defer(() => settings.logger![level](message));
  }
}

/** The stack of a user's exception, which shows the line of the state machine that has failed. */
function stackOf(cause: unknown): string {
  return cause instanceof Error && !isKvsError(cause) ? `\n${cause.stack ?? ""}` : "";
}
