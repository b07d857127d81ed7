import {
  CancelSource,
  type Environment,
  type KvsError,
  ManyFields,
  type Timer,
  assert,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { CURSOR_IDLE_MS, leaderAddressOf, retryAfterMsOf } from "@kvs/protocol/internal";
import { type Channel, type ChannelHandlers, type HostRace } from "./channel.ts";
import {
  allHostsFailedError,
  isConnectTimeout,
  lostWhileOpeningError,
  notPrimaryError,
  otherClusterError,
  otherStoreError,
  primaryMissingError,
} from "./client-error.ts";
import { type ClientSettings } from "./client-options.ts";
import { type ClientNotifier } from "./client-event.ts";
import { type HostAddress, describeHost, parseAddress } from "./connection-url.ts";
import { type Dialer } from "./dialer.ts";
import { isOutvoted } from "./outvote.ts";
import { backoffMs, nextNodeDelayMs } from "./retry-policy.ts";
import { type Topology, isSame } from "./topology.ts";

/** How long a retired channel without cursors stays open for its transactions. */
const RETIRED_MS = 60_000;

export interface PoolHandlers extends Omit<ChannelHandlers, "onGoodbye"> {
  /** Called when a channel has opened. */
  readonly onOpened: () => void;
  /** Called when an attempt to connect has failed, and no channel is ready. */
  readonly onFailed: (error: KvsError) => void;
}

export interface PoolOptions {
  readonly topology: Topology;
  readonly dialer: Dialer;
  readonly settings: ClientSettings;
  readonly notify: ClientNotifier;
  /** Called when an attempt to reconnect begins. The pool calls the result when it ends. */
  readonly watchDial: (address: HostAddress, distanceMs: number) => () => void;
}

/** One of the connections that the pool keeps: open, being opened, or waiting to be. */
interface Slot {
  channel: Channel | undefined;
  /** The address of the attempt to connect that is under way. */
  opening: HostAddress | undefined;
  timer: Timer | undefined;
  /** The attempts to connect since this slot last had a channel on which a request succeeded. */
  attempts: number;
}

/** After this many short timeouts per connection, a node may be slow, and gets the long one. */
const SHORT_ATTEMPTS = 2;
/** Redirects to a leader that `open` follows, beyond one attempt for each host. */
const REDIRECTS_MAX = 3;
/** Caps a lockout's delay, which may be minutes: the node may restart, or another may lead. */
const RETRY_AFTER_MS_MAX = 5000;

/**
 * Keeps a number of channels open, all to one node: the leader, if topology.ts knows one. It
 * reopens a lost channel through dialer.ts, to the leader or to the next node, with backoff.
 *
 *   empty ──▶ opening ──▶ open ──(NOT_LEADER, another leads)──▶ retired ──▶ closed
 *     ▲                    │ └──(goodbye)──▶ draining ──▶ closed
 *     └──────(lost)────────┘
 *
 * `pick` never returns a retired channel, but its responses, cursors and transactions continue.
 */
export class ConnectionPool extends ManyFields {
  readonly #environment: Environment;
  readonly #options: PoolOptions;
  readonly #topology: Topology;
  readonly #handlers: PoolHandlers;
  readonly #slots: Slot[];
  /** The retired channels, and when each was retired. */
  readonly #retired = new Map<Channel, number>();
  /** Whether the most recently connected node supports numbered writes. */
  hasSessions = false;
  #announcedLeader: HostAddress | undefined;
  /** The closed channels to the standbys that `open` has met. */
  readonly #standbys: Channel[] = [];
  /**
   * The short timeouts in this outage, by address. A long timeout clears them all, so that several
   * dead hosts cannot get the long timeout one after another.
   */
  readonly #timeoutCounts = new Map<string, number>();
  #hasOpened = false;
  /** The last host that was outvoted. It explains why `open` has found only a standby. */
  #outvoted: string | undefined;
  /** The `distanceMs` of the latest channel. The next node is probably as far away. */
  #distanceMs = 0;
  #nextSlot = 0;
  #isClosed = false;

  constructor(environment: Environment, options: PoolOptions, handlers: PoolHandlers) {
    super();
    this.#environment = environment;
    this.#options = options;
    this.#topology = options.topology;
    this.#handlers = handlers;
    this.#slots = Array.from({ length: options.settings.connections }, () => ({
      channel: undefined,
      opening: undefined,
      timer: undefined,
      attempts: 0,
    }));
  }

  /**
   * Opens the first connection, trying each host and following redirects. The others open in the
   * background. A standby is used only if no host of the URL may belong to a primary.
   *
   * @throws {KvsError} the first error that is not retryable, or one that names all hosts.
   */
  async open(): Promise<void> {
    try {
      await this.#openFirst();
    } catch (error) {
      const isStandbyLeft = isKvsError(error) && error.retryable && this.#standbys.length > 0;
      if (!isStandbyLeft) throw error;
      if (this.#outvoted !== undefined) throw otherClusterError(this.#outvoted);
      await this.#openStandby();
    }
    this.keepOpen();
  }

  /** Opens the missing connections in the background, and retries until the pool is closed. */
  keepOpen(): void {
    for (const slot of this.#slots) this.#openSoon(slot, 0);
  }

  /**
   * Tries the next host when an attempt has failed or is slow. Slow attempts continue, and the first usable channel wins.
   * All hosts are tried in the first half of `connectTimeoutMs`, and silent ones time out together at its end.
   */
  async #openFirst(): Promise<void> {
    const { clock } = this.#environment;
    const { connectTimeoutMs } = this.#options.settings;
    const slot = this.#slots[0]!;
    const hostCount = this.#topology.addresses.length;
    const endMs = clock.monotonicMs() + connectTimeoutMs;
    const failures = new Map<string, KvsError>();
    const pending = new Set<string>();
    const source = new CancelSource();
    const { signal } = source;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    let triesLeft = hostCount;
    let redirects = 0;
    let timer: Timer | undefined;
    const onWait = (patienceMs: number): void => {
      timer?.cancel();
      timer = scheduleUpkeep(
        clock,
        Math.min(patienceMs, connectTimeoutMs / 2 / hostCount),
        tryNext,
      );
    };
    const attempt = async (address: HostAddress, name: string): Promise<void> => {
      const timeoutMs = Math.ceil(Math.max(endMs - clock.monotonicMs(), connectTimeoutMs / 2));
      pending.add(name);
      try {
        await this.#openOnce(slot, address, Math.min(timeoutMs, connectTimeoutMs), {
          signal,
          onWait,
        });
        resolve();
      } catch (error) {
        if (!isKvsError(error) || !error.retryable || signal.aborted) throw error;
        pending.delete(name);
        failures.set(name, error);
        if (this.#moveOnFrom(address, leaderAddressOf(error)) && redirects++ < REDIRECTS_MAX)
          triesLeft++;
        tryNext();
      }
    };
    const tryNext = (): void => {
      if (signal.aborted) return;
      while (triesLeft > 0) {
        const address = this.#topology.next();
        const name = describeHost(address);
        // A redirect may have named a silent leader, which `next` would return again and again.
        if (pending.has(name) && this.#topology.leader) this.#topology.skip(address);
        else triesLeft--;
        if (!pending.has(name)) return void attempt(address, name).catch(reject);
      }
      // The silent nodes of a standby are not worth the wait.
      const standbyNodes = this.#standbys.flatMap((standby) => standby.standbyNodes);
      if ([...pending].every((name) => standbyNodes.includes(name)))
        reject(allHostsFailedError(failures));
    };
    tryNext();
    await promise.finally(() => {
      timer?.cancel();
      source.cancel();
    });
  }

  /** Connects to a standby if all hosts belong to it. In a switchover, both sites are standbys. */
  async #openStandby(): Promise<void> {
    const [{ address, standbyNodes }] = this.#standbys as [Channel];
    const isOfSameStandby = (seed: HostAddress): boolean => {
      const reported = this.#standbys.find((each) => isSame(each.address, seed))?.standbyNodes;
      if (reported !== undefined) return reported.join() === standbyNodes.join();
      return standbyNodes.includes(describeHost(seed));
    };
    const other = this.#topology.addresses.find((seed) => !isOfSameStandby(seed));
    if (other !== undefined) throw primaryMissingError(describeHost(address), describeHost(other));
    this.#topology.isOnStandby = true;
    await this.#openOnce(this.#slots[0]!, address, this.#options.settings.connectTimeoutMs);
  }

  /** The next channel in round-robin order; `undefined` if all are closed or blocked. */
  pick(): Channel | undefined {
    for (let tries = 0; tries < this.#slots.length; tries++) {
      const { channel } = this.#slots[this.#nextSlot]!;
      this.#nextSlot = (this.#nextSlot + 1) % this.#slots.length;
      if (channel !== undefined && channel.isOpen && !channel.isBlocked) return channel;
    }
    return undefined;
  }

  /** Whether new requests may be sent on this channel: it is neither retired nor lost. */
  has(channel: Channel): boolean {
    return this.#slots.some((slot) => slot.channel === channel);
  }

  /** Leaves a node that does not lead. Further calls for the same channel do nothing. */
  handleNotLeader(channel: Channel, leaderAddress: string | undefined): void {
    const slot = this.#slots.find((each) => each.channel === channel);
    if (slot === undefined) return; // already handled
    this.#retire(slot);
    const isRedirect = this.#moveOnFrom(channel.address, leaderAddress);
    this.#openAgain(slot, channel, isRedirect);
    this.#retireNonLeaders();
  }

  /** Retires the connections to other nodes after the topology has learned of a new leader. */
  followLeader(): void {
    this.#announceLeader();
    for (const slot of this.#slots) {
      slot.timer?.cancel();
      slot.timer = undefined;
    }
    this.#retireNonLeaders();
  }

  /** Keeps an unused channel open until its cursors are finished or idle. */
  retire(channel: Channel): void {
    this.#retired.set(channel, this.#environment.clock.monotonicMs());
  }

  sweep(nowMs: number): void {
    for (const { channel } of this.#slots) channel?.sweep(nowMs);
    for (const [channel, sinceMs] of this.#retired) {
      if (!channel.isAlive) this.#retired.delete(channel);
      channel.sweep(nowMs);
      // A channel on which no request succeeded has no cursors or transactions.
      const keptMs = channel.hasCursors ? CURSOR_IDLE_MS : RETIRED_MS;
      const isOver = !channel.hasSucceeded || nowMs - sinceMs > keptMs;
      if (isOver && !this.#handlers.isBusy(channel)) channel.close();
    }
  }

  /** Closes all connections, and stops reconnecting. */
  close(): void {
    this.#isClosed = true;
    for (const slot of this.#slots) {
      slot.timer?.cancel();
      slot.channel?.close();
    }
    for (const channel of this.#retired.keys()) channel.close();
  }

  #timeoutFor(address: HostAddress): number {
    const { dialer, settings } = this.#options;
    const { addresses } = this.#topology;
    const isAlone = addresses.length === 1 && isSame(addresses[0]!, address);
    const isSlow =
      (this.#timeoutCounts.get(describeHost(address)) ?? 0) >= SHORT_ATTEMPTS * this.#slots.length;
    return isAlone || isSlow ? settings.connectTimeoutMs : dialer.shortTimeoutMs;
  }

  async #openOnce(
    slot: Slot,
    address: HostAddress,
    timeoutMs: number,
    race?: HostRace,
  ): Promise<void> {
    if (!race) slot.opening = address;
    try {
      const handlers: ChannelHandlers = {
        ...this.#handlers,
        onGoodbye: (channel) => this.#handleGoodbye(slot, channel),
        onLost: (lost, cause) => this.#handleLost(slot, lost, cause),
      };
      const channel = await this.#options.dialer.dial(address, timeoutMs, handlers, { race });
      if (!channel.isAlive) return; // lost in the same turn; `#handleLost` has handled it
      if (this.#topology.needsVote(channel)) await this.#requireVote(channel);
      const isWanted = race ? !race.signal.aborted && !this.#hasOpened : slot.opening === address;
      if (!isWanted || this.#isClosed) channel.close();
      else if (this.#topology.isUsable(channel, address)) this.#adopt(slot, channel);
      else throw this.#rejectNode(channel);
    } finally {
      if (!race && slot.opening === address) slot.opening = undefined;
    }
  }

  /** @throws {KvsError} `CONNECTION_FAILED` if the channel is outvoted, or has closed meanwhile. */
  async #requireVote(channel: Channel): Promise<void> {
    const isRejected = await isOutvoted(this.#topology, this.#options.dialer, channel);
    if (!isRejected && channel.isOpen) return;
    if (isRejected) this.#outvoted = describeHost(channel.address);
    channel.close();
    throw (isRejected ? otherClusterError : lostWhileOpeningError)(describeHost(channel.address));
  }

  /** Closes a channel to a node outside the current primary, and returns the error for it. */
  #rejectNode(channel: Channel): KvsError {
    channel.close();
    if (this.#topology.isForeignServer(channel))
      return otherClusterError(describeHost(channel.address));
    if (this.#topology.isOtherStore(channel)) return otherStoreError(describeHost(channel.address));
    if (channel.isStandby === true && !this.#hasOpened) this.#standbys.push(channel);
    return notPrimaryError(describeHost(channel.address), channel.isStandby === true);
  }

  #adopt(slot: Slot, channel: Channel): void {
    assert(slot.channel === undefined, "a slot holds one channel");
    this.#hasOpened = true;
    this.#distanceMs = channel.distanceMs;
    this.#topology.noteSite(channel, channel.address);
    slot.channel = channel;
    this.hasSessions = channel.hasSessions;
    this.#options.notify("connected", channel.address);
    this.#handlers.onOpened();
  }

  #openSoon(slot: Slot, delayMs: number): void {
    if (this.#isClosed || slot.channel !== undefined || slot.opening !== undefined) return;
    if (slot.timer !== undefined) return;
    slot.timer = scheduleUpkeep(this.#environment.clock, delayMs, () => {
      slot.timer = undefined;
      const address = this.#topology.next();
      const timeoutMs = this.#timeoutFor(address);
      this.#openOnce(slot, address, timeoutMs)
        .catch((error: unknown) => {
          if (isConnectTimeout(error)) this.#countTimeout(describeHost(address), timeoutMs);
          this.#handleDialError(slot, address, error);
        })
        .finally(this.#options.watchDial(address, this.#distanceMs));
    });
  }

  #countTimeout(name: string, timeoutMs: number): void {
    if (timeoutMs === this.#options.settings.connectTimeoutMs) this.#timeoutCounts.clear();
    else this.#timeoutCounts.set(name, (this.#timeoutCounts.get(name) ?? 0) + 1);
  }

  #handleDialError(slot: Slot, address: HostAddress, error: unknown): void {
    if (!isKvsError(error)) throw error;
    this.#options.notify("disconnected", address, error.message);
    slot.attempts++;
    if (this.#topology.mayBeLeader(address)) this.#moveOnFrom(address, leaderAddressOf(error));
    const retryAfterMs = Math.min(retryAfterMsOf(error) ?? 0, RETRY_AFTER_MS_MAX);
    this.#openSoon(slot, this.#pauseMs(slot, false) + retryAfterMs);
    if (this.pick() === undefined && !this.#isClosed) this.#handlers.onFailed(error);
  }

  /** Moves on from a node that failed. @returns Whether it has named another node as leader. */
  #moveOnFrom(address: HostAddress, leaderAddress: string | undefined): boolean {
    const leader = parseAddress(leaderAddress ?? "");
    this.#topology.skip(address);
    if (leader === undefined || isSame(leader, address)) return false;
    this.#topology.follow(leader);
    this.#announceLeader();
    return true;
  }

  #announceLeader(): void {
    const { leader } = this.#topology;
    if (leader === undefined || leader === this.#announcedLeader) return;
    if (this.#announcedLeader === undefined || !isSame(leader, this.#announcedLeader)) {
      this.#options.notify("leader-changed", leader);
    }
    this.#announcedLeader = leader;
  }

  /** Retires the slot's channel and opens a replacement. */
  #handleGoodbye(slot: Slot, channel: Channel): void {
    if (slot.channel === channel) {
      this.#retire(slot);
      this.#topology.skip(channel.address);
      this.#openAgain(slot, channel, false);
    }
  }

  #handleLost(slot: Slot, channel: Channel, cause: KvsError): void {
    this.#retired.delete(channel);
    this.#options.notify("disconnected", channel.address, cause.message);
    if (slot.channel === channel) {
      slot.channel = undefined;
      this.#topology.skip(channel.address);
      this.#openAgain(slot, channel, false);
    }
    this.#handlers.onLost(channel, cause);
  }

  #retire(slot: Slot): void {
    this.retire(slot.channel!);
    slot.channel = undefined;
  }

  /** Retires every channel to a node that does not lead, and cancels attempts to reach one. */
  #retireNonLeaders(): void {
    for (const slot of this.#slots) {
      const { channel, opening } = slot;
      if (opening !== undefined && !this.#topology.mayBeLeader(opening)) slot.opening = undefined;
      if (channel !== undefined && !this.#topology.mayBeLeader(channel.address)) this.#retire(slot);
      this.#openSoon(slot, 0); // unless it is connected, or backing off
    }
  }

  #openAgain(slot: Slot, before: Channel, isRedirect: boolean): void {
    if (before.hasSucceeded) this.#timeoutCounts.clear();
    slot.attempts = before.hasSucceeded ? 1 : slot.attempts + 1;
    this.#openSoon(slot, this.#pauseMs(slot, isRedirect));
  }

  #pauseMs({ attempts }: Slot, isRedirect: boolean): number {
    const { random } = this.#environment;
    const isAlone = this.#topology.addresses.length === 1;
    return isAlone ? backoffMs(attempts, random) : nextNodeDelayMs(attempts, isRedirect, random);
  }
}
