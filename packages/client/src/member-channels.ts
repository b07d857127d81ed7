import { type Environment, isKvsError, scheduleUpkeep } from "@kvs/env";
import { type Channel, type ChannelHandlers } from "./channel.ts";
import { type ClientSettings } from "./client-options.ts";
import { type HostAddress, describeHost } from "./connection-url.ts";
import { type Dialer } from "./dialer.ts";
import { type Topology } from "./topology.ts";

/** The timeout of an attempt to connect. It is short because there are other nodes. */
const CONNECT_MS = 1000;
/** How long the client avoids a node that failed or could not answer. */
const REST_MS = 250;
/**
 * The client pings a node whose answers are this late, and abandons it after the same time again. Other nodes can
 * answer these reads.
 */
const SILENT_MS = 1000;

export interface MemberChannelsOptions {
  readonly topology: Topology;
  readonly dialer: Dialer;
  readonly settings: ClientSettings;
}

export interface MemberHandlers extends Omit<ChannelHandlers, "draining"> {
  /** There may be a channel to send on. */
  readonly opened: () => void;
}

interface Member {
  readonly address: HostAddress;
  channel: Channel | undefined;
  isOpening: boolean;
  /** Whether the last attempt to connect failed. */
  isDown: boolean;
  /** The client avoids the node until then. */
  restsUntilMs: number;
}

/**
 * A connection to each node that a client knows of, for reads that any node may answer. Connections open on demand and
 * are used in round-robin order.
 */
export class MemberChannels {
  readonly #environment: Environment;
  readonly #options: MemberChannelsOptions;
  readonly #handlers: MemberHandlers;
  readonly #members = new Map<string, Member>();
  #turn = 0;
  #isWaited = false;
  #isClosed = false;

  constructor(environment: Environment, options: MemberChannelsOptions, handlers: MemberHandlers) {
    this.#environment = environment;
    this.#options = options;
    this.#handlers = handlers;
  }

  /** A channel that is ready. After `undefined`, the handler `opened` signals when to try again. */
  pick(): Channel | undefined {
    const nowMs = this.#environment.clock.monotonicMs();
    const ready: Channel[] = [];
    for (const member of this.#used()) {
      const { channel } = member;
      if (member.restsUntilMs > nowMs) continue;
      if (channel === undefined) this.#open(member);
      else if (channel.isOpen && !channel.isBlocked) ready.push(channel);
    }
    this.#turn++;
    if (ready.length === 0) this.#askAgainSoon();
    return ready[this.#turn % ready.length];
  }

  /** Avoids a node for a while after it could not answer a read. */
  avoid(channel: Channel): void {
    const member = this.#members.get(describeHost(channel.address));
    if (member !== undefined) member.restsUntilMs = this.#restEndMs();
  }

  /** Whether the channel belongs to this set. */
  has(channel: Channel): boolean {
    return this.#members.get(describeHost(channel.address))?.channel === channel;
  }

  sweep(nowMs: number): void {
    for (const { channel } of this.#members.values()) {
      const isOwing = channel !== undefined && channel.silentMs(nowMs) > 0;
      if (isOwing) channel.sweep(nowMs, SILENT_MS, SILENT_MS);
      else channel?.sweep(nowMs);
    }
  }

  /** Forgets nodes that have left the cluster. @returns Their open channels. */
  leaveOthers(): Channel[] {
    const used = new Set(this.#used());
    const others = [...this.#members].filter(([, member]) => !used.has(member));
    for (const [name] of others) this.#members.delete(name);
    return others.flatMap(([, { channel }]) => (channel?.isAlive === true ? channel : []));
  }

  close(): void {
    this.#isClosed = true;
    for (const { channel } of this.#members.values()) channel?.close();
  }

  /**
   * The members that the cluster reported. The hosts of the URL may have been removed, so they are used only before the
   * first report, or if no member is reachable at its announced address.
   */
  #used(): Member[] {
    const { members, addresses } = this.#options.topology;
    const told = members.map((address) => this.#memberAt(address));
    return told.some(({ isDown }) => !isDown)
      ? told
      : addresses.map((address) => this.#memberAt(address));
  }

  #memberAt(address: HostAddress): Member {
    const name = describeHost(address);
    let member = this.#members.get(name);
    if (member === undefined) {
      member = { address, channel: undefined, isOpening: false, isDown: false, restsUntilMs: 0 };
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
        member.isDown = true;
        member.restsUntilMs = this.#restEndMs();
      })
      .finally(() => {
        member.isOpening = false;
      });
  }

  async #connect(member: Member): Promise<void> {
    const { dialer, settings } = this.#options;
    const timeoutMs = Math.min(settings.connectTimeoutMs, CONNECT_MS);
    const leave = (): void => {
      member.channel = undefined;
      member.restsUntilMs = this.#restEndMs();
    };
    const channel = await dialer.dial(member.address, timeoutMs, {
      answered: this.#handlers.answered,
      drained: this.#handlers.drained,
      draining: leave,
      isBusy: this.#handlers.isBusy,
      lost: (lost, cause) => {
        if (member.channel === lost) leave();
        this.#handlers.lost(lost, cause);
      },
    });
    if (!channel.isAlive) return;
    member.isDown = false;
    if (this.#isClosed || this.#members.get(describeHost(member.address)) !== member)
      channel.close();
    else member.channel = channel;
    this.#handlers.opened();
  }

  /** Schedules a call of `opened`, since no other event may trigger one. */
  #askAgainSoon(): void {
    if (this.#isWaited || this.#isClosed) return;
    this.#isWaited = true;
    scheduleUpkeep(this.#environment.clock, REST_MS, () => {
      this.#isWaited = false;
      if (!this.#isClosed) this.#handlers.opened();
    });
  }

  #restEndMs(): number {
    return this.#environment.clock.monotonicMs() + REST_MS;
  }
}
