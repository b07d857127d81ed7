import { type Environment, type KvsError, isKvsError } from "@kvs/env";
import { type ClusterStatus } from "@kvs/protocol";
import { type Channel } from "./channel.ts";
import { type FailureExplainer, leaderChangedError, nodeRemovedError } from "./client-error.ts";
import { type ClientLogin } from "./client-login.ts";
import { type ClientSettings } from "./client-options.ts";
import { type ClientEvent, createNotifier } from "./client-event.ts";
import { ConnectionPool, type PoolHandlers } from "./connection-pool.ts";
import { type TlsSource } from "./client-tls.ts";
import { type ConnectionTarget, type HostAddress } from "./connection-url.ts";
import { Dialer } from "./dialer.ts";
import { LeaderScout } from "./leader-scout.ts";
import { MemberChannels, type MemberChannelsOptions } from "./member-channels.ts";
import { Topology } from "./topology.ts";

/** How often the client refreshes the members from the node that receives its requests. */
const LEARN_MS = 60_000;
/** The same interval after a local request, and while the store is new and has no id yet. */
const LEARN_SOON_MS = 1000;

export interface NodeHandlers extends PoolHandlers {
  /** Requests the cluster status over this channel. */
  readonly requestStatus: (channel: Channel) => Promise<ClusterStatus>;
  /** Since when a response is due on a channel; `undefined` if none is. */
  readonly dueSinceMs: (channel: Channel) => number | undefined;
  /** Moves a channel's pending requests to another node, except for those of cursors. */
  readonly retryElsewhere: (channel: Channel, cause: KvsError) => void;
}

export interface NodeOptions {
  readonly target: ConnectionTarget;
  readonly settings: ClientSettings;
  readonly tls: TlsSource;
  readonly login: ClientLogin;
  readonly onEvent: ((event: ClientEvent) => void) | undefined;
  /** True over a platform's WebSocket. Such a client prefers the hosts of its URL (topology.ts). */
  readonly isWeb?: boolean;
  readonly explainFailure?: FailureExplainer;
}

/**
 * The connections to a server or a cluster: `pool` leads to the leader, and `members` to the nodes
 * for reads that any node may serve. The client learns the members from status responses, and the
 * leader from those and from `NOT_LEADER` errors.
 */
export class NodeConnections {
  readonly pool: ConnectionPool;
  readonly members: MemberChannels;
  /**
   * Whether a request that needs no leader was sent since the last periodic status request. Such a
   * request never fails with `NOT_LEADER`, so only the status reveals a node that is cut off.
   */
  hasLocalRequest = false;
  readonly #topology: Topology;
  readonly #hasSeveralHosts: boolean;
  readonly #scout: LeaderScout;
  readonly #handlers: NodeHandlers;
  /** The channel and the time of the last periodic status request. */
  #learntFrom: Channel | undefined;
  #learntMs = 0;
  /** The newest version of the member list that a node has reported. */
  #membersVersion = 0;

  constructor(environment: Environment, options: NodeOptions, handlers: NodeHandlers) {
    const { target, settings, onEvent } = options;
    const { hosts } = target;
    const { clock } = environment;
    // The addresses of the nodes behind a proxy are mostly private, as they are to a web page.
    const prefersSeeds = options.isWeb === true || hosts[0]!.prefix !== undefined;
    const topology = new Topology(hosts, settings.directConnection, prefersSeeds);
    const notify = createNotifier((call) => clock.defer(call), onEvent);
    const dialer = new Dialer(environment, options);
    this.#topology = topology;
    this.#hasSeveralHosts = hosts.length > 1;
    this.#handlers = handlers;
    const shared = { topology, dialer, settings };
    const watchDial = (address: HostAddress, distanceMs: number): (() => void) =>
      this.#scout.watchDial(address, distanceMs);
    this.pool = new ConnectionPool(environment, { ...shared, notify, watchDial }, handlers);
    const reading: Pick<MemberChannelsOptions, "onFirstRead" | "retire"> = {
      onFirstRead: () => clock.defer(() => this.#learnIfDue(clock.monotonicMs())),
      retire: (channel) => this.pool.retire(channel),
    };
    this.members = new MemberChannels(environment, { ...shared, ...reading }, handlers);
    this.#scout = new LeaderScout(environment, {
      topology,
      dialer,
      isWeb: options.isWeb === true,
      timeoutMs: settings.timeoutMs,
      dueSinceMs: handlers.dueSinceMs,
      learn: (status, address) => this.#learn(status, address),
      onDeposed: (channel) => {
        if (!this.members.has(channel)) handlers.retryElsewhere(channel, leaderChangedError());
      },
    });
  }

  /** Whether the URL names only the nodes of a standby. */
  get isOnStandby(): boolean {
    return this.#topology.isOnStandby;
  }

  /** Sends a frame (channel.ts), and has leader-scout.ts watch for late responses. */
  send(channel: Channel, frame: Uint8Array): void {
    channel.send(frame);
    this.#scout.watch(channel);
  }

  /** Maintains the connections, and refreshes the member list when that is due. */
  sweep(nowMs: number, newestVersion: number): void {
    this.pool.sweep(nowMs);
    this.members.sweep(nowMs, newestVersion);
    this.#scout.sweep(nowMs);
    this.#learnIfDue(nowMs);
  }

  #learnIfDue(nowMs: number): void {
    const channel = this.pool.pick();
    if (channel === undefined) return;
    const { hasLocalRequest } = this;
    const intervalMs = hasLocalRequest || this.#topology.awaitsStoreId ? LEARN_SOON_MS : LEARN_MS;
    if (channel === this.#learntFrom && nowMs - this.#learntMs < intervalMs) return;
    this.#learntFrom = channel;
    this.#learntMs = nowMs;
    this.hasLocalRequest = false;
    this.#refreshFrom(channel, hasLocalRequest);
  }

  /**
   * Replaces the status of a node that knows no leader with the leader's, if another node leads. A
   * URL with one host may be meant to show that node's view, so its status is never replaced.
   */
  async preferLeader(status: ClusterStatus): Promise<ClusterStatus> {
    const address = this.pool.pick()?.address;
    return (this.#hasSeveralHosts && (await this.#findLeader(status, address))) || status;
  }

  #findLeader(
    status: ClusterStatus,
    via: HostAddress | undefined,
  ): Promise<ClusterStatus | undefined> | undefined {
    const isLost = status.leaderName === undefined && !status.isStandby && !this.#topology.isDirect;
    return isLost ? this.#scout.findLeader(via) : undefined;
  }

  /** Refreshes the member list if a node reports a newer version of it. */
  noteMembersVersion(channel: Channel, version: number): void {
    if (version <= this.#membersVersion) return;
    this.#membersVersion = version;
    this.#refreshFrom(channel);
  }

  /** Updates the topology from a node's status, and switches to the leader. */
  learn(status: ClusterStatus, { address }: Channel): void {
    this.#learn(status, address);
    if (!this.#topology.mayBeLeader(address)) this.pool.followLeader();
  }

  #learn(status: ClusterStatus, address: HostAddress): void {
    if (this.#topology.learn(status, address)) this.pool.followLeader();
    for (const gone of this.members.dropRemoved()) {
      this.pool.retire(gone); // its open cursors can still finish
      this.#handlers.retryElsewhere(gone, nodeRemovedError());
    }
  }

  #refreshFrom(channel: Channel, seeksLeader = false): void {
    this.#handlers.requestStatus(channel).then(
      (status) => {
        this.#learn(status, channel.address);
        return seeksLeader ? this.#findLeader(status, channel.address) : undefined;
      },
      (error: unknown) => {
        if (!isKvsError(error)) throw error; // otherwise the node is unreachable, or refuses
        if (!channel.isAlive) this.#learntFrom = undefined; // the next sweep asks another
      },
    );
  }

  close(): void {
    this.#scout.close();
    this.pool.close();
    this.members.close();
  }
}
