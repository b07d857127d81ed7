import { ManyFields } from "@kvs/env";
import { type ClusterStatus, type SiteState, type Welcome } from "@kvs/protocol/internal";
import { type HostAddress, describeHost, parseAddress } from "./connection-url.ts";

/** The most nodes to remember: the size of the largest cluster. */
const NODES_MAX = 100;
/** The most nodes to ask. Any 4 of 7 nodes include a member of every majority. */
export const ASKED_MAX = 4;
/** Redirects ignored, beyond one per host of the URL: a balancer's round over five nodes. */
const IGNORED_REDIRECTS = 4;

/** A node that holds data, and where it is. */
export interface ReadNode {
  readonly address: HostAddress;
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
}

/**
 * The nodes that a client knows: its seeds (the hosts of its URL), the reported members, and the
 * presumed leader.
 *
 * A single server reports its listening address, which clients may be unable to reach, so its
 * report is ignored. A node that reports itself as leader keeps the address that reached it.
 *
 * A URL may name the hosts of two sites, a primary and its standby. Their terms and log indexes
 * cannot be compared, and their cluster ids may be equal. So the client follows the primary whose
 * timeline began last, and ignores what a standby reports, unless the URL names nothing else.
 *
 * A client stays with the store that it first reached, and with that store's standby and restored
 * copies. A server that restarts in an empty folder would otherwise answer as if nothing was stored.
 *
 * A web page often reaches a cluster only through a load balancer, or under public names. An
 * attempt at a private address may hang, or make the browser ask its user. So such a client prefers
 * its seeds: it ignores other addresses, and reconnects until it reaches the leader. After several
 * redirects in a row it tries the leader's own address, and if that works, it uses all reported
 * addresses from then on.
 */
export class Topology extends ManyFields {
  readonly #seeds: readonly HostAddress[];
  /** Whether the client keeps to the hosts of its URL, and learns of no leader or member. */
  readonly isDirect: boolean;
  #prefersSeeds: boolean;
  /** Redirects ignored since the client last reached a leader or followed such a redirect. */
  #ignoredRedirects = 0;
  #members: readonly HostAddress[] = [];
  /** The cluster and applied index of the node that reported the members. A removed node reports an outdated list. */
  #reporter = { clusterId: 0, appliedIndex: 0 };
  #addresses: readonly HostAddress[];
  #leader: HostAddress | undefined;
  #term = 0;
  /** The leader of `#term`, the highest reported term. Unlike `#leader`, no redirect sets it. */
  #termLeader: HostAddress | undefined;
  #turn = 0;
  #readNodes: readonly ReadNode[] = [];
  /** When the current primary's timeline began, and the addresses known to belong to it. */
  #timelineStart: number | undefined;
  readonly #siteHosts = new Set<string>();
  /** Whether all seeds belong to one standby. False for good once a node responds as primary. */
  isOnStandby = false;
  /** The cluster of the last node that the client has met, standalone servers and standbys aside. */
  #clusterId: number | undefined;
  /** The id of the first store that the client has used, and of those to which its tenant has moved. */
  readonly #storeIds = new Set<string>();
  /** Whether the client has reached only a new store, which has no id yet. */
  awaitsStoreId = false;
  /** The cluster of the last usable node, which may be a standalone server. */
  #usedClusterId: number | undefined;

  constructor(seeds: readonly HostAddress[], isDirect = false, prefersSeeds = false) {
    super();
    this.#prefersSeeds = prefersSeeds;
    this.isDirect = isDirect;
    this.#seeds = seeds;
    this.#addresses = seeds;
  }

  /** The reported members, voters first: most of those are up. Empty before the first report. */
  get members(): readonly HostAddress[] {
    return this.#members;
  }

  /** Whether members were reported, and the URL names all of them by their reported addresses. */
  get areMembersInUrl(): boolean {
    return this.#members.length > 0 && this.#addresses.length === this.#seeds.length;
  }

  /** All addresses: the members first, then the remaining hosts of the URL. */
  get addresses(): readonly HostAddress[] {
    return this.#addresses;
  }

  /** The reported members that hold data, and the read replicas. */
  get readNodes(): readonly ReadNode[] {
    return this.#readNodes;
  }

  /** The seeds that may belong to another site. There are none unless the cluster has timelines. */
  get otherSeeds(): readonly HostAddress[] {
    if (this.#timelineStart === undefined) return [];
    return this.#addresses
      .slice(this.#members.length)
      .filter((seed) => !this.#readNodes.some(({ address }) => isSame(address, seed)));
  }

  get timelineStart(): number | undefined {
    return this.#timelineStart;
  }

  /**
   * Whether this node is a foreign server, has another store, or a promotion has replaced its cluster.
   * An earlier timeline at an address of the current primary does not count: that primary was restored.
   */
  isReplaced(node: SiteState, via: HostAddress): boolean {
    const { timelineStart = Infinity } = node;
    if (this.isForeignServer(node) || this.isOtherStore(node)) return true;
    return timelineStart < (this.#timelineStart ?? 0) && !this.#siteHosts.has(describeHost(via));
  }

  /** Whether this node is standalone, although the hosts are known to belong to another cluster. */
  isForeignServer({ isStandalone, clusterId }: SiteState): boolean {
    if (isStandalone !== true || this.#addresses.length === 1) return false;
    return (this.#clusterId ?? clusterId) !== clusterId;
  }

  /**
   * Whether this node lacks the data that the client has used. Without store ids, as with a server of
   * release 0.3.0, only a single server that has begun again in an empty folder is recognized.
   */
  isOtherStore(node: SiteState & Pick<Welcome, "hasMovedIn">): boolean {
    const { storeId, isStandalone, clusterId } = node;
    if (node.hasMovedIn === true) return false;
    if (storeId !== undefined && this.#storeIds.size > 0) return !this.#storeIds.has(storeId);
    return isStandalone === true && (this.#usedClusterId ?? clusterId) !== clusterId;
  }

  /** Whether only the other hosts can tell if this node is a foreign server (outvote.ts). */
  needsVote({ isStandalone }: SiteState): boolean {
    return isStandalone === true && this.#addresses.length > 1 && this.#clusterId === undefined;
  }

  /** Remembers a node's cluster id, unless it is standalone, like a member that lost its disk. */
  noteCluster({ isStandalone, clusterId = 0 }: SiteState): void {
    if (isStandalone !== true && clusterId !== 0) this.#clusterId = clusterId;
  }

  /** Whether requests for the leader may go to this node. */
  isUsable(node: SiteState, via: HostAddress): boolean {
    if (node.isStandby === true) return this.isOnStandby && !this.isOtherStore(node);
    return !this.isReplaced(node, via);
  }

  /** Records a usable node's site. @returns Whether its timeline replaces a known one. */
  noteSite(node: SiteState, via: HostAddress): boolean {
    const { isStandby, timelineStart } = node;
    if (this.#isAvoided(via)) this.#prefersSeeds = false;
    this.#noteStore(node);
    if (isStandby === true) return false;
    this.#usedClusterId = node.clusterId || this.#usedClusterId;
    this.noteCluster(node);
    const before = this.#timelineStart;
    this.#timelineStart = timelineStart ?? before;
    const isOther = this.#timelineStart !== before;
    if (isOther) this.#siteHosts.clear();
    if (isOther || this.isOnStandby) {
      this.#reporter = { clusterId: 0, appliedIndex: 0 };
      this.#term = 0;
    }
    this.isOnStandby = false;
    if (timelineStart !== undefined) this.#siteHosts.add(describeHost(via));
    return isOther && before !== undefined;
  }

  #noteStore({ storeId }: SiteState): void {
    if (storeId) this.#storeIds.add(storeId);
    this.awaitsStoreId = storeId === "";
  }

  get leader(): HostAddress | undefined {
    return this.#leader;
  }

  /** Whether this node is the presumed leader, or no leader is known. */
  mayBeLeader(address: HostAddress): boolean {
    return this.#leader === undefined || isSame(this.#leader, address);
  }

  /**
   * Whether a later leader than this one is known. A redirect may name a former leader: that justifies trying it, but
   * not abandoning the requests that are pending here.
   */
  isDeposed(address: HostAddress): boolean {
    const isOther = this.#termLeader !== undefined && !isSame(this.#termLeader, address);
    return isOther && !this.mayBeLeader(address);
  }

  /** The address to connect to: the leader's or, if none is known, the next in round-robin order. */
  next(): HostAddress {
    if (this.#leader !== undefined) return this.#leader;
    const address = this.#addresses[this.#turn % this.#addresses.length]!;
    this.#turn = (this.#turn + 1) % this.#addresses.length;
    return address;
  }

  /** Records that a node is unreachable or not the leader, so that other nodes are tried first. */
  skip(address: HostAddress): void {
    if (this.#leader !== undefined && isSame(this.#leader, address)) this.#leader = undefined;
    // Skip only this node. Otherwise a node that names a dead leader would be asked again and again.
    const isNext = isSame(this.#addresses[this.#turn]!, address);
    if (isNext) this.#turn = (this.#turn + 1) % this.#addresses.length;
  }

  /** Follows a redirect to this leader. */
  follow(leader: HostAddress): void {
    if (this.isDirect) return;
    if (this.#isAvoided(leader)) {
      if (++this.#ignoredRedirects <= this.#seeds.length + IGNORED_REDIRECTS) return;
      this.#ignoredRedirects = 0;
      this.#leader = leader;
      return;
    }
    this.#leader = leader;
    if (this.#addresses.some((each) => isSame(each, leader))) return;
    this.#members = [...this.#members, leader].slice(-NODES_MAX);
    this.#rebuildAddresses();
  }

  /**
   * Updates members and leader from a node's status.
   *
   * @param via The address at which the node was asked.
   * @returns Whether the presumed leader changed.
   */
  learn(status: ClusterStatus, via: HostAddress): boolean {
    if (!this.isUsable(status, via)) return false;
    this.#noteStore(status);
    if (this.isDirect) return false;
    const isPromoted = this.noteSite(status, via);
    const members = status.members.filter(({ role }) => role !== "joining").slice(0, NODES_MAX);
    const nodeCount = members.length + (status.replicas?.length ?? 0);
    if (nodeCount < 2 && this.#members.length === 0 && !isPromoted) return false;
    this.#learnNodes({ ...status, members });
    if (status.role === "leader") {
      this.#ignoredRedirects = 0;
      return this.#acceptLeader(via, status.term, true);
    }
    const leading = members.find(({ name }) => name === status.leaderName);
    const leader = this.#usableAddress(leading?.address ?? "");
    return leader !== undefined && this.#acceptLeader(leader, status.term);
  }

  #learnNodes({ clusterId, appliedIndex, members, replicas = [] }: ClusterStatus): void {
    if (clusterId === this.#reporter.clusterId && appliedIndex < this.#reporter.appliedIndex)
      return;
    this.#reporter = { clusterId, appliedIndex };
    this.#members = members
      .toSorted((one, other) => Number(one.role === "learner") - Number(other.role === "learner"))
      .flatMap(({ address }) => this.#usableAddress(address) ?? []);
    for (const member of this.#members) this.#siteHosts.add(describeHost(member));
    const withData = [...members.filter(({ role }) => role !== "witness"), ...replicas];
    this.#readNodes = withData.flatMap(({ address: text, region, zone }) => {
      const address = this.#usableAddress(text);
      return address === undefined ? [] : { address, region, zone };
    });
    this.#rebuildAddresses();
  }

  /** A reported address; `undefined` if it is malformed or avoided. */
  #usableAddress(reported: string): HostAddress | undefined {
    const address = parseAddress(reported);
    return address === undefined || this.#isAvoided(address) ? undefined : address;
  }

  #isAvoided(address: HostAddress): boolean {
    return this.#prefersSeeds && !this.#seeds.some((seed) => isSame(seed, address));
  }

  /**
   * Accepts the leader of a later term, or of the same if none is known. True if it changed.
   *
   * @param isOwnReport Whether the leader itself reports. It then also corrects a redirect, which has no term and may have
   *   named a former leader.
   */
  #acceptLeader(leader: HostAddress, term: number, isOwnReport = false): boolean {
    if (term < this.#term) return false;
    const before = this.#leader;
    const isConfirmed = isOwnReport && isSame(this.#termLeader ?? leader, leader);
    const isNews = term > this.#term || before === undefined || isConfirmed;
    this.#term = term;
    if (!isNews) return false;
    this.#termLeader = leader; // also if a redirect has named it already
    if (before !== undefined && isSame(before, leader)) return false;
    this.#leader = leader;
    return true;
  }

  #rebuildAddresses(): void {
    const others = this.#seeds.filter((seed) => !this.#members.some((each) => isSame(each, seed)));
    this.#addresses = [...this.#members, ...others];
    this.#turn %= this.#addresses.length;
  }
}

/** Whether two addresses are written alike. */
export function isSame(one: HostAddress, other: HostAddress): boolean {
  return describeHost(one) === describeHost(other);
}
