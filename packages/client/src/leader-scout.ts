/**
 * Finds out why a response is late. Silence alone proves nothing, since a request may be slow:
 *
 *   response due ──300 ms──▶ late: ping the node, and ask other nodes for the leader
 *                             ├─ another node leads ──────▶ deposed: dispatcher.ts resends there
 *                             └─ no sign of life for long ─▶ ask the node over a new connection
 *                                   ├─ it responds ───────▶ the old connection is dead
 *                                   └─ it does not ───────▶ the node is stalled or down: wait
 *
 * 1. Only a report of a later term proves that leadership has moved.
 * 2. A connection on which bytes move is not dead.
 * 3. While the node is silent, the others are asked repeatedly: an election may still be running.
 * 4. They are also asked while an attempt to connect hangs, as it does at a silent former leader.
 * 5. The hosts of the URL that may belong to another site are asked too, even when nothing is late:
 *    a primary that a forced promotion has replaced may keep responding.
 * 6. A web page asks a node at most once a second, and never twice at once, because a browser
 *    delays each new connection longer the more are being opened.
 * 7. A node that is cut off from its peers still serves some requests promptly, such as its status.
 *    So `findLeader` asks the others although nothing is late.
 *
 * Closing a connection after a short silence would resend its whole load to a server that may only
 * be overloaded. TCP's keepalive is no help either: Node.js sends ten probes a second apart, and
 * none while sent data is unacknowledged.
 */
import { type Environment, type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import {
  type ClusterStatus,
  FrameWriter,
  type FrameReader,
  RequestCode,
  ResponseStatus,
  readClusterStatus,
} from "@kvs/protocol/internal";
import { type Channel, type ChannelHandlers, NO_HANDLERS } from "./channel.ts";
import { deadConnectionError, leaderChangedError } from "./client-error.ts";
import { type HostAddress, describeHost } from "./connection-url.ts";
import { type Dialer } from "./dialer.ts";
import { ASKED_MAX, type Topology, isSame } from "./topology.ts";

/** A response is late after this long plus `distanceMs`. Its node may be cut off or stalled. */
const LATE_MS = 300;
/** A connection that is silent for this long may be dead; TCP retransmits a lost packet sooner. */
const MUTE_MS = 1000;
/** Caps `MUTE_MS` at this share of the request timeout, which leaves time to retry elsewhere. */
const MUTE_SHARE = 0.2;
/** The interval between checks. */
const CHECK_MS = 150;
/** The timeout of a status request, and the shortest interval between two of them to one node. */
const STATUS_MS = 1000;
/** That interval grows to this share of the time waited, since the request may just be slow. */
const ASK_SHARE = 0.25;
/** While a node is silent, the interval is only this share of the time waited. */
const SILENT_ASK_SHARE = 0.1;
/** An attempt to connect that takes longer may hang. */
const DIAL_LATE_MS = 100;
/** The interval between status requests to another site while nothing is late. */
const OTHER_SITE_MS = 5000;
const STATUS_ID = 1;

export interface ScoutOptions {
  readonly topology: Topology;
  readonly dialer: Dialer;
  readonly isWeb: boolean;
  /** The timeout of requests. */
  readonly timeoutMs: number;
  /** Since when a response is due on a channel; `undefined` if none is. */
  readonly dueSinceMs: (channel: Channel) => number | undefined;
  /** Updates the topology from the status of the node at this address. */
  readonly learn: (status: ClusterStatus, address: HostAddress) => void;
  /** The channel's node has lost its leadership while requests for the leader are pending. */
  readonly onDeposed: (channel: Channel) => void;
}

/** Watches the channels on which responses are due. */
export class LeaderScout {
  readonly #environment: Environment;
  readonly #options: ScoutOptions;
  readonly #muteMs: number;
  readonly #watched = new Set<Channel>();
  readonly #dials = new Set<{ readonly address: HostAddress; readonly sinceMs: number }>();
  /** When each recently asked node was last sent a status request, by address. */
  readonly #askedMs = new Map<string, number>();
  /** The nodes to which a web page is connecting for a status request (rule 6). */
  readonly #asking = new Set<string>();
  /** The timeline of each host that responded as a primary. A host may be an alias of a member. */
  readonly #timelines = new Map<string, number | undefined>();
  #seedTurn = 0;
  #otherSiteMs = -Infinity;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(environment: Environment, options: ScoutOptions) {
    this.#environment = environment;
    this.#options = options;
    this.#muteMs = Math.min(MUTE_MS, options.timeoutMs * MUTE_SHARE);
  }

  /** Watches a channel on which a frame was just sent. */
  watch(channel: Channel): void {
    if (this.#isClosed) return;
    this.#watched.add(channel);
    this.#checkSoon();
  }

  /** Watches an attempt to connect (rule 4), until the returned function is called. */
  watchDial(address: HostAddress, distanceMs: number): () => void {
    // The handshakes of TCP, TLS, WebSocket and the login take four round trips.
    const dial = { address, sinceMs: this.#environment.clock.monotonicMs() + 2 * distanceMs };
    // The reported addresses may be unreachable, so do not leave a URL's host for one of them.
    const { members, areMembersInUrl } = this.#options.topology;
    if (!this.#isClosed && (areMembersInUrl || members.some((each) => isSame(each, address)))) {
      this.#dials.add(dial);
      this.#checkSoon();
    }
    return () => void this.#dials.delete(dial);
  }

  /** Called about once a second. */
  sweep(nowMs: number): void {
    if (nowMs - this.#otherSiteMs < OTHER_SITE_MS) return;
    this.#otherSiteMs = nowMs;
    this.#askOtherSite(STATUS_MS);
  }

  /** Rule 7. Resolves with the leader's status, or with `undefined` within `STATUS_MS`. */
  findLeader(except: HostAddress | undefined): Promise<ClusterStatus | undefined> {
    const { topology } = this.#options;
    const others = topology.addresses.filter((each) => !except || !isSame(each, except));
    const { promise, resolve, reject } = Promise.withResolvers<ClusterStatus | undefined>();
    // The timer also keeps the process alive, because no request is pending meanwhile.
    const timer = this.#environment.clock.schedule(STATUS_MS, () => resolve(undefined));
    const asked = others.slice(0, ASKED_MAX).map(async (address) => {
      const status = await this.#ask(address, STATUS_MS);
      if (status?.role === "leader" && topology.isUsable(status, address)) resolve(status);
    });
    Promise.all(asked).then(() => resolve(undefined), reject);
    return promise.finally(() => timer.cancel());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#watched.clear();
    this.#dials.clear();
  }

  #check(): void {
    this.#timer = undefined;
    const nowMs = this.#environment.clock.monotonicMs();
    const late = this.#findLate(nowMs);
    if (this.#watched.size > 0 || this.#dials.size > 0) this.#checkSoon();
    const { topology } = this.#options;
    for (const { address, sinceMs } of this.#dials) {
      const waitedMs = nowMs - sinceMs;
      if (waitedMs < DIAL_LATE_MS) continue;
      this.#askOthers(topology.members, [address], waitedMs * SILENT_ASK_SHARE);
    }
    if (late.size === 0) {
      for (const [name, atMs] of this.#askedMs) {
        if (nowMs - atMs >= STATUS_MS) this.#askedMs.delete(name);
      }
      return;
    }
    const channels = [...late.keys()];
    // Sending a ping restarts `silentMs`, so an unanswered ping of an earlier check counts too.
    const isSilent = channels.some(
      (each) =>
        each.silentMs(nowMs) >= LATE_MS + each.distanceMs ||
        each.pingLateMs(nowMs) > each.distanceMs,
    );
    for (const channel of channels) channel.ping(nowMs);
    this.#leaveDeposed(nowMs);
    const waitedMs = Math.max(...late.values());
    this.#askOthers(
      topology.addresses,
      channels.map(({ address }) => address),
      isSilent ? waitedMs * SILENT_ASK_SHARE : Math.max(STATUS_MS, waitedMs * ASK_SHARE),
    );
    for (const channel of channels) {
      if (this.#isMute(channel, nowMs)) void this.#ask(channel.address, STATUS_MS);
    }
  }

  #checkSoon(): void {
    this.#timer ??= scheduleUpkeep(this.#environment.clock, CHECK_MS, () => this.#check());
  }

  #askOthers(all: readonly HostAddress[], late: readonly HostAddress[], intervalMs: number): void {
    const others = all.filter((each) => !late.some((address) => isSame(each, address)));
    for (const address of others.slice(0, ASKED_MAX)) void this.#ask(address, intervalMs);
    this.#askOtherSite(Math.max(intervalMs, STATUS_MS));
  }

  /** Rule 5. Asks one host, and the next one at the next call. */
  #askOtherSite(intervalMs: number): void {
    const { otherSeeds, timelineStart } = this.#options.topology;
    const seeds = otherSeeds.filter(
      (seed) => this.#timelines.get(describeHost(seed)) !== timelineStart,
    );
    if (seeds.length > 0) void this.#ask(seeds[this.#seedTurn++ % seeds.length]!, intervalMs);
  }

  /** The late channels and their delays. Stops watching channels without pending requests. */
  #findLate(nowMs: number): Map<Channel, number> {
    const late = new Map<Channel, number>();
    for (const channel of this.#watched) {
      const sinceMs = channel.isAlive ? this.#options.dueSinceMs(channel) : undefined;
      if (sinceMs === undefined) this.#watched.delete(channel);
      else if (nowMs - sinceMs >= LATE_MS + channel.distanceMs) late.set(channel, nowMs - sinceMs);
    }
    return late;
  }

  /** Whether a ping has been unanswered for so long that the channel may be dead. */
  #isMute(channel: Channel, nowMs: number): boolean {
    return channel.pingLateMs(nowMs) >= this.#muteMs;
  }

  #leaveDeposed(nowMs: number): void {
    const { topology, onDeposed } = this.#options;
    for (const channel of this.#findLate(nowMs).keys()) {
      if (!topology.isDeposed(channel.address)) continue;
      if (this.#isMute(channel, nowMs)) channel.abandon(leaderChangedError());
      else onDeposed(channel);
    }
  }

  /** Requests a node's status over a new connection, at most once in `intervalMs`. */
  async #ask(address: HostAddress, intervalMs: number): Promise<ClusterStatus | undefined> {
    const name = describeHost(address);
    const nowMs = this.#environment.clock.monotonicMs();
    const elapsedMs = nowMs - (this.#askedMs.get(name) ?? -Infinity);
    if (elapsedMs < intervalMs) return undefined;
    if (this.#options.isWeb) {
      if (elapsedMs < STATUS_MS || this.#asking.has(name)) return undefined;
      this.#asking.add(name);
    }
    this.#askedMs.set(name, nowMs);
    try {
      return await this.#askOnce(address);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return undefined; // the node is unreachable, or refuses
    } finally {
      this.#asking.delete(name);
    }
  }

  async #askOnce(address: HostAddress): Promise<ClusterStatus | undefined> {
    const { clock } = this.#environment;
    const nowMs = clock.monotonicMs();
    const suspects = [...this.#watched].filter(
      (channel) => isSame(channel.address, address) && this.#isMute(channel, nowMs),
    );
    const ids = suspects.flatMap(({ connectionId }) => connectionId ?? []);
    const { promise, resolve } = Promise.withResolvers<ClusterStatus | undefined>();
    const handlers: ChannelHandlers = {
      ...NO_HANDLERS,
      onResponses: (reader, from) => {
        if (reader.next() && reader.id === STATUS_ID)
          resolve(this.#handleStatus(reader, from, suspects));
      },
    };
    const channel = await this.#options.dialer.dial(address, STATUS_MS, handlers, {
      suspects: ids,
    });
    if (channel.isAlive) channel.send(statusRequest());
    scheduleUpkeep(clock, STATUS_MS, () => {
      channel.close();
      resolve(undefined);
    });
    return promise;
  }

  /** @param suspects Other channels to the node that just responded, which may be dead. */
  #handleStatus(
    reader: FrameReader,
    from: Channel,
    suspects: readonly Channel[],
  ): ClusterStatus | undefined {
    from.close();
    const nowMs = this.#environment.clock.monotonicMs();
    for (const channel of suspects) {
      if (from.aliveSuspects.includes(channel.connectionId ?? "")) channel.markAlive(nowMs);
      else if (this.#isMute(channel, nowMs)) channel.abandon(deadConnectionError());
    }
    if (this.#isClosed || reader.code !== ResponseStatus.OK) return undefined;
    const status = readClusterStatus(reader.bytes());
    this.#options.learn(status, from.address);
    if (from.isStandby !== true)
      this.#timelines.set(describeHost(from.address), from.timelineStart);
    this.#leaveDeposed(nowMs);
    return status;
  }
}

function statusRequest(): Uint8Array {
  const frame = new FrameWriter();
  frame.beginRequest(0, STATUS_ID, RequestCode.CLUSTER_STATUS, STATUS_MS);
  frame.end();
  return frame.take();
}
