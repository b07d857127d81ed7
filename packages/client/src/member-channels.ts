/**
 * Chooses the nodes for reads that any node may serve.
 *
 * 1. Nodes are ranked: the client's zone, then its region, then the rest. The next rank is used
 *    only while no node of a better one is up and current.
 * 2. Within a rank, reads rotate among the nodes. In the last rank, only those take part whose
 *    round trip is within `NEAR_MS` of the shortest. One connection measures a whole region.
 * 3. The client prefers `USED_MAX` nodes in a random order, so many clients spread over many nodes.
 * 4. A node lags if it lacks a version that another node reported `PROBE_MS` before the ping. Such
 *    a node gets reads only if no other is ready.
 *
 * None of this is needed for correctness: each read carries the newest version that the client has
 * seen, and a node does not respond with older data.
 */
import { type Environment, backoffDelayMs, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import { type Channel, type ChannelHandlers } from "./channel.ts";
import { type ClientSettings } from "./client-options.ts";
import { describeHost } from "./connection-url.ts";
import { type Dialer } from "./dialer.ts";
import { type ReadNode, type Topology } from "./topology.ts";

/** How long the client sends nothing to a node that failed or could not serve a read. */
const PAUSE_MS = 250;
/** A node whose responses are this late is pinged, and abandoned after the same time again. */
const SILENT_MS = 1000;
/** This many nodes can serve more reads than one client can send. */
const USED_MAX = 8;
/** Round trips that differ by less count as equal. Zones of one region are closer, and regions further apart. */
const NEAR_MS = 15;
/** The interval of the pings that measure round trip and lag, while the client reads. */
const PROBE_MS = 1000;
/** How long other nodes are preferred after a failed read. It doubles if that recurs soon. */
const DISTRUST = { firstMs: 1000, maxMs: 30_000 };
/** The rank of a node that is not known to be in the client's region. */
const ELSEWHERE = 2;

export interface MemberChannelsOptions {
  readonly topology: Topology;
  readonly dialer: Dialer;
  readonly settings: ClientSettings;
  /** Called before the first read is sent, when the nodes' locations become necessary. */
  readonly onFirstRead: () => void;
  /** Takes a channel that gets no more reads. Those that are pending there may finish. */
  readonly retire: (channel: Channel) => void;
}

export interface MemberHandlers extends Omit<ChannelHandlers, "onGoodbye"> {
  /** Called when `pick` may have a channel again. */
  readonly onOpened: () => void;
}

interface Member {
  node: ReadNode;
  /** A random number that orders equally good nodes. */
  readonly tieBreaker: number;
  channel: Channel | undefined;
  isOpening: boolean;
  /** Whether its connection broke, or the last attempt to connect failed. */
  isDown: boolean;
  isLagging: boolean;
  /** The node lags if its response to the latest ping reports an older version than this. */
  dueVersion: number;
  /** The client sends nothing to the node until then. */
  pausedUntilMs: number;
  /** The client prefers other nodes until then. */
  distrustedUntilMs: number;
  /** The failed reads in a row that have lengthened the distrust. */
  failures: number;
}

/** The connections for reads that any node may serve. They open on demand. */
export class MemberChannels {
  readonly #environment: Environment;
  readonly #options: MemberChannelsOptions;
  readonly #handlers: MemberHandlers;
  readonly #members = new Map<string, Member>();
  /** The cached result of `#choose`; `undefined` after any of its inputs has changed. */
  #chosen: readonly Member[] | undefined;
  /** The time of the latest probe, and the newest version that any node had reported by then. */
  #probed = { atMs: -Infinity, version: 0 };
  #pickedMs: number | undefined;
  #turn = 0;
  #isWakeScheduled = false;
  #isClosed = false;

  constructor(environment: Environment, options: MemberChannelsOptions, handlers: MemberHandlers) {
    this.#environment = environment;
    this.#options = options;
    this.#handlers = handlers;
  }

  /**
   * Returns a ready channel. After `undefined`, `onOpened` signals when to try again.
   *
   * @param hasPoll Whether the frame polls a live query. Polls always go to the first node, because
   *   a node that did not serve the previous poll sends the whole result without waiting.
   */
  pick(hasPoll: boolean): Channel | undefined {
    const nowMs = this.#environment.clock.monotonicMs();
    const isFirst = this.#pickedMs === undefined;
    this.#pickedMs = nowMs;
    if (isFirst) this.#options.onFirstRead();
    const chosen = (this.#chosen ??= this.#choose(nowMs));
    const awake = chosen.filter(({ pausedUntilMs }) => pausedUntilMs <= nowMs);
    for (const member of awake) if (member.channel === undefined) this.#open(member);
    const open = awake.filter(({ channel }) => channel?.isOpen === true);
    const fit = open.filter((member) => isFit(member, nowMs));
    const ready = this.#nearest(fit.length > 0 ? fit : open).filter(
      ({ channel }) => !channel!.isBlocked,
    );
    this.#turn++;
    if (ready.length === 0) this.#wakeSoon();
    return ready[hasPoll ? 0 : this.#turn % ready.length]?.channel;
  }

  /** Avoids a node for a while after it could not serve a read. */
  avoid(channel: Channel): void {
    const member = this.#members.get(describeHost(channel.address));
    if (member === undefined) return;
    const nowMs = this.#environment.clock.monotonicMs();
    member.pausedUntilMs = nowMs + PAUSE_MS;
    if (nowMs < member.distrustedUntilMs) return; // the reads of one frame fail together
    if (nowMs >= member.distrustedUntilMs + DISTRUST.maxMs) member.failures = 0;
    member.distrustedUntilMs = nowMs + backoffDelayMs(DISTRUST, ++member.failures);
    this.#chosen = undefined;
  }

  /** Whether the channel belongs to this set. */
  has(channel: Channel): boolean {
    return this.#members.get(describeHost(channel.address))?.channel === channel;
  }

  /** Handles a ping's response, which has updated the channel's round trip and version. */
  handlePingResponse(channel: Channel): void {
    if (!this.has(channel)) return;
    const member = this.#members.get(describeHost(channel.address))!;
    member.isLagging = channel.version < member.dueVersion;
    this.#chosen = undefined;
  }

  /** Pings silent nodes, and probes for lag. @param newestVersion The newest that any reported. */
  sweep(nowMs: number, newestVersion: number): void {
    for (const { channel } of this.#members.values()) {
      const isResponseDue = channel !== undefined && channel.silentMs(nowMs) > 0;
      if (isResponseDue) channel.sweep(nowMs, SILENT_MS, SILENT_MS);
      else channel?.sweep(nowMs);
    }
    const { atMs, version } = this.#probed;
    if (nowMs - atMs < PROBE_MS || (this.#pickedMs ?? -Infinity) <= atMs) return;
    this.#probed = { atMs: nowMs, version: newestVersion };
    this.#chosen = undefined;
    for (const member of this.#members.values()) {
      member.dueVersion = version;
      member.channel?.ping(nowMs);
    }
  }

  /** Forgets nodes that have left the cluster, or whose cluster was replaced. @returns Their open channels. */
  dropRemoved(): Channel[] {
    const { topology } = this.#options;
    const known = new Set(this.#knownMembers());
    const isReplaced = ({ channel }: Member): boolean =>
      channel !== undefined && topology.isReplaced(channel, channel.address);
    const others = [...this.#members].filter(
      ([, member]) => !known.has(member) || isReplaced(member),
    );
    for (const [name] of others) this.#members.delete(name);
    this.#chosen = undefined;
    return others.flatMap(([, { channel }]) => (channel?.isAlive === true ? channel : []));
  }

  close(): void {
    this.#isClosed = true;
    for (const { channel } of this.#members.values()) channel?.close();
  }

  /** Rules 1 to 3. Nodes that are down or lag are chosen too, so that the client notices their return. */
  #choose(nowMs: number): Member[] {
    const known = this.#knownMembers().toSorted((one, other) => one.tieBreaker - other.tieBreaker);
    const chosen: Member[] = [];
    for (let rank = 0; rank <= ELSEWHERE; rank++) {
      const ranked = known.filter((member) => this.#rankOf(member) === rank);
      const fit = ranked.filter((member) => isFit(member, nowMs));
      const unfit = ranked.filter((member) => !isFit(member, nowMs));
      chosen.push(...new Set([...this.#nearest(fit).slice(0, USED_MAX), ...oneOfEachRegion(fit)]));
      chosen.push(...unfit.slice(0, USED_MAX));
      if (fit.length > 0) break;
    }
    for (const member of this.#members.values()) {
      if (member.channel === undefined || chosen.includes(member)) continue;
      this.#options.retire(member.channel);
      member.channel = undefined;
      member.isLagging = false;
    }
    return chosen;
  }

  /** The members of the best rank. In the rank `ELSEWHERE`, only those with short round trips. */
  #nearest(members: readonly Member[]): readonly Member[] {
    const best = Math.min(...members.map((member) => this.#rankOf(member)));
    const ranked = members.filter((member) => this.#rankOf(member) === best);
    if (best !== ELSEWHERE) return ranked;
    const tripsMs = new Map<Member | string, number>();
    for (const member of ranked) {
      const regionKey = member.node.region ?? member;
      const tripMs = member.channel?.roundTripMs ?? Infinity;
      tripsMs.set(regionKey, Math.min(tripMs, tripsMs.get(regionKey) ?? Infinity));
    }
    const limitMs = Math.min(...tripsMs.values()) + NEAR_MS;
    return ranked.filter((member) => {
      const tripMs = tripsMs.get(member.node.region ?? member)!;
      return tripMs < Infinity && tripMs <= limitMs;
    });
  }

  #rankOf({ node }: Member): number {
    const { region, zone } = this.#options.settings;
    if (region !== undefined && node.region !== region) return ELSEWHERE;
    if (zone !== undefined && node.zone === zone) return 0;
    return region === undefined ? ELSEWHERE : 1;
  }

  /**
   * The nodes that the cluster reported. The hosts of the URL may have been removed, so they are used only before the
   * first report, or if no node is reachable at its announced address.
   */
  #knownMembers(): Member[] {
    const { readNodes, addresses } = this.#options.topology;
    const reported = readNodes.map((node) => Object.assign(this.#memberOf(node), { node }));
    if (reported.some(({ isDown }) => !isDown)) return reported;
    return [...new Set([...reported, ...addresses.map((address) => this.#memberOf({ address }))])];
  }

  #memberOf(node: ReadNode): Member {
    const name = describeHost(node.address);
    let member = this.#members.get(name);
    if (member === undefined) {
      member = { ...UNTRIED, node, tieBreaker: this.#environment.random.nextFloat() };
      this.#members.set(name, member);
    }
    return member;
  }

  #open(member: Member): void {
    if (member.isOpening || this.#isClosed) return;
    member.isOpening = true;
    this.#connect(member)
      .catch((error: unknown) => {
        if (!isKvsError(error)) throw error;
        this.#noteDown(member);
        this.#handlers.onOpened(); // another node may be chosen now
      })
      .finally(() => {
        member.isOpening = false;
      });
  }

  async #connect(member: Member): Promise<void> {
    const { dialer, settings, topology } = this.#options;
    const { address } = member.node;
    // A node that is down may only be slow. Other nodes are chosen beside it, so a long attempt delays no read.
    const timeoutMs = member.isDown ? settings.connectTimeoutMs : dialer.shortTimeoutMs;
    const leave = (left: Channel): void => {
      if (member.channel === left) this.#noteDown(member);
    };
    const channel = await dialer.dial(address, timeoutMs, {
      ...this.#handlers,
      onGoodbye: leave,
      onLost: (lost, cause) => {
        leave(lost);
        this.#handlers.onLost(lost, cause);
      },
    });
    if (!channel.isAlive) return;
    // A host of the URL may belong to a standby. A spread linearizable read carries no consistency
    // level, so a standby would serve it from stale data.
    const isWrongSite = settings.spreadReads
      ? !topology.isUsable(channel, address)
      : topology.isReplaced(channel, address);
    if (isWrongSite) {
      channel.close();
      this.#noteDown(member);
    } else if (this.#isClosed || this.#members.get(describeHost(address)) !== member) {
      channel.close();
    } else {
      Object.assign(member, { channel, isDown: false, isLagging: false });
      this.#chosen = undefined;
    }
    this.#handlers.onOpened();
  }

  #noteDown(member: Member): void {
    member.channel = undefined;
    member.isDown = true;
    member.pausedUntilMs = this.#environment.clock.monotonicMs() + PAUSE_MS;
    this.#chosen = undefined;
  }

  /** Schedules a call of `onOpened`, since no other event may trigger one. */
  #wakeSoon(): void {
    if (this.#isWakeScheduled || this.#isClosed) return;
    this.#isWakeScheduled = true;
    scheduleUpkeep(this.#environment.clock, PAUSE_MS, () => {
      this.#isWakeScheduled = false;
      if (!this.#isClosed) this.#handlers.onOpened();
    });
  }
}

const UNTRIED: Omit<Member, "node" | "tieBreaker"> = {
  channel: undefined,
  isOpening: false,
  isDown: false,
  isLagging: false,
  dueVersion: 0,
  pausedUntilMs: 0,
  distrustedUntilMs: 0,
  failures: 0,
};

function isFit({ isDown, isLagging, distrustedUntilMs }: Member, nowMs: number): boolean {
  return !isDown && !isLagging && distrustedUntilMs <= nowMs;
}

/**
 * The nodes whose connections measure round trips: the first of each region, and nodes without a
 * region. They stay connected even if they seem far, so that one slow response is not final.
 */
function oneOfEachRegion(members: readonly Member[]): Member[] {
  const firsts = new Map<Member | string, Member>();
  for (const member of members) {
    const regionKey = member.node.region ?? member;
    if (!firsts.has(regionKey)) firsts.set(regionKey, member);
  }
  return [...firsts.values()].slice(0, USED_MAX);
}
