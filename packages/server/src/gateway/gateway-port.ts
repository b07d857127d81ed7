import { type DocumentObject } from "@kvs/codec";
import { type ByteStream, type Listener, isKvsError, sleep } from "@kvs/env";
import {
  type GatewayCluster,
  type GatewayConnections,
  type GatewayPort,
  type GatewayPortOptions,
  WIRE_PATH,
  protocolError,
} from "@kvs/protocol/internal";
import { compileFilter, parseFilter } from "@kvs/query/engine";
import { serverError } from "../base/server-error.ts";
import { CURSOR_PAUSE_MS, DRAIN_POLL_MS } from "../connection/shutdown.ts";
import { locationOf } from "../replication/membership/location.ts";
import { GatewayConnection, type PortDependencies } from "./gateway-connection.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";
import { GatewayFinder } from "./gateway-finder.ts";
import { type GatewayMetrics } from "./gateway-metrics.ts";

/** The port of one gateway, with the lists of networks, the TLS and the limits of the server's own. */
export class OpenPort implements GatewayPort {
  readonly name: string;
  readonly #host: GatewayDependencies;
  readonly #options: GatewayPortOptions;
  readonly #deps: PortDependencies;
  readonly #finder: GatewayFinder;
  /** The oldest first. */
  readonly #connections = new Set<GatewayConnection>();
  readonly #unsubscribes: ((() => void) | undefined)[] = [];
  #listener: Listener | undefined;
  #acceptedCount = 0;
  #isDraining = false;
  #closing: Promise<void> | undefined;

  constructor(host: GatewayDependencies, options: GatewayPortOptions, metrics: GatewayMetrics) {
    const { name, commonDatabase } = options;
    this.name = name;
    this.#host = host;
    this.#options = options;
    this.#finder = new GatewayFinder(host.amongNodes, name, (isWatched) => {
      if (isWatched && this.#closing === undefined) this.#keepChanges();
      this.#tell();
    });
    this.#deps = {
      host,
      name,
      commonDatabase,
      metrics,
      isClosing: () => this.#closing !== undefined,
      releaseDatabases: () => {
        for (const connection of this.#connections) connection.releaseDatabases();
      },
    };
  }

  /** @throws {KvsError} `BAD_OPTION`; as `Network.listen`. */
  async listen(): Promise<void> {
    const { environment, listensOn, limits, gate, tlsListener, cluster, accounts } = this.#host;
    const { network, trace } = environment;
    if (network.listenStreams === undefined) {
      throw protocolError(
        "BAD_OPTION",
        "a gateway requires a network that implements listenStreams",
      );
    }
    this.#listener = await network.listenStreams({
      host: listensOn,
      port: this.#options.port,
      ...(tlsListener && { tls: tlsListener.serverTls }),
      connectionsMax: limits.connectionsMax + 1, // the last one makes room, or is refused
      handshakeTimeoutMs: limits.handshakeTimeoutMs,
      admitSocket: (from) => gate.admit(from),
      stream: (stream) => this.#accept(stream),
    });
    this.#unsubscribes.push(
      tlsListener?.keepCurrent(this.#listener),
      cluster.onLeadership(() => this.#look()),
      accounts?.onChange(() => this.#checkAccounts()),
    );
    this.#finder.sweep(cluster.status());
    if (cluster.type === "read-replica") cluster.gatewayListens(this.name, this.address!);
    const fields = { gateway: this.name, host: listensOn, port: this.port };
    trace.event("info", "server.gateway", "a gateway is listening", fields);
  }

  get port(): number {
    return this.#listener!.port;
  }

  /** Where clients reach it. */
  get address(): string | undefined {
    if (this.#listener === undefined) return undefined;
    const { cluster } = this.#host;
    const { members, nodeName } = cluster.status();
    const ofReplica = cluster.type === "read-replica" ? cluster.address() : undefined;
    const own = ofReplica ?? members.find(({ name }) => name === nodeName)?.address;
    return this.#options.address ?? own?.replace(/\d+$/u, String(this.port));
  }

  get hasLongMessage(): boolean {
    return [...this.#connections].some(({ stream }) => stream.hasLongMessage);
  }

  get replica(): GatewayPort["replica"] {
    return this.#host.provider.replica;
  }

  get isWatched(): boolean {
    return this.#finder.isWatched;
  }

  noteStream(isLogOff: boolean): void {
    this.#finder.noteStream(isLogOff, () => this.#host.cluster.status());
  }

  compileFilter(filter: unknown): (document: DocumentObject) => boolean {
    const { clock, random, timeZones } = this.#host.environment;
    return compileFilter(parseFilter(filter), undefined, {
      get nowMs() {
        return Math.floor(clock.wallMs());
      },
      random,
      timeZones,
    });
  }

  askMembersSoon(): void {
    this.#finder.askSoon();
  }

  /** If it fails, the follower's stream says that the log is off. */
  #keepChanges(): void {
    this.replica?.noteWatch().catch((error: unknown) => {
      if (!isKvsError(error)) this.#host.crash(error);
    });
  }

  cluster(): GatewayCluster {
    const { cluster } = this.#host;
    const { term, nodeName, members, replicas, timelineStart } = cluster.status();
    return {
      term,
      timelineStart,
      isLeading: cluster.isLeading,
      isClosing: this.#closing !== undefined,
      ...((this.#isDraining || cluster.whyWithdrawn !== undefined) && { isDraining: true }),
      members: members.map((member) => {
        const isSelf = member.name === nodeName;
        const address = isSelf ? this.address : this.#finder.addressOf(member.id);
        const { isLeader } = member;
        return { address, role: member.role, isLeader, isSelf, ...locationOf(member) };
      }),
      ...(replicas && {
        replicas: replicas.map((replica) => ({
          address: replica.gateways?.[this.name],
          role: "learner",
          isLeader: false,
          isSelf: replica.name === nodeName,
          ...locationOf(replica),
        })),
      }),
    };
  }

  progress(): ReturnType<NonNullable<GatewayPort["progress"]>> {
    const { role, commitIndex, members } = this.#host.cluster.status();
    if (role !== "leader") return undefined;
    const withData = members.filter((each) => each.role === "voter" || each.role === "learner");
    return { commitIndex, storedIndexes: withData.map(({ matchIndex = 0 }) => matchIndex) };
  }

  connections(): GatewayConnections {
    return {
      openCount: this.#connections.size,
      openMax: this.#host.limits.connectionsMax,
      busyCount: [...this.#connections].filter(({ isBusy }) => isBusy).length,
      acceptedCount: this.#acceptedCount,
    };
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    for (const connection of this.#connections) connection.sweep(nowMs);
    this.#look();
  }

  /** Tells drivers to choose other nodes. @returns Whether any is connected. */
  drain(): boolean {
    this.#isDraining = true;
    this.#tell();
    return this.#connections.size > 0;
  }

  close(): Promise<void> {
    this.#closing ??= Promise.resolve().then(() => this.#close()); // so that `#closing` is set by then
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { clock } = this.#host.environment;
    const deadlineMs = clock.monotonicMs() + this.#host.limits.closeGraceMs;
    const isAwaited = ({ isBusy, steppedMs, signal }: GatewayConnection): boolean =>
      isBusy || (!signal.aborted && clock.monotonicMs() - steppedMs < CURSOR_PAUSE_MS);
    for (const unsubscribe of this.#unsubscribes) unsubscribe?.();
    this.#options.changed();
    do await sleep(clock, DRAIN_POLL_MS);
    while ([...this.#connections].some(isAwaited) && clock.monotonicMs() < deadlineMs);
    for (const { stream } of this.#connections) stream.end();
    await this.#listener!.close();
    await this.#options.closed();
  }

  #look(): void {
    if (this.#listener === undefined || this.#closing !== undefined) return;
    this.#finder.sweep(this.#host.cluster.status());
    this.#tell();
  }

  #tell(): void {
    if (this.#closing === undefined) this.#options.changed();
  }

  #checkAccounts(): void {
    const { budget, crash } = this.#host;
    const check = async (): Promise<void> => {
      for (const connection of this.#connections) {
        await budget.wait();
        connection.checkAccount();
      }
    };
    check().catch(crash);
  }

  #accept(stream: ByteStream): void {
    const { tlsListener, limits, crash } = this.#host;
    const { metrics } = this.#deps;
    const { remote, isEncrypted, identity, certificateProblem } = stream;
    const arrival = { remote, isEncrypted, identity, certificateProblem };
    const reason = tlsListener?.refusalOf({ type: "connection", path: WIRE_PATH, ...arrival });
    const refusal = reason === undefined ? undefined : serverError("CERTIFICATE_REFUSED", reason);
    const connection = new GatewayConnection(this.#deps, stream, refusal);
    const key = `gateway ${stream.id}`;
    if (refusal === undefined) {
      tlsListener?.watch(key, { connection: stream, end: (error) => connection.end(error) });
    }
    metrics.connections.add();
    metrics.openCount++;
    this.#acceptedCount++;
    this.#connections.add(connection);
    const forget = (): void => {
      connection.close();
      this.#connections.delete(connection);
      tlsListener?.forget(key);
      metrics.openCount--;
    };
    this.#options.serve(connection).then(forget).catch(crash);
    if (this.#connections.size > limits.connectionsMax) this.#makeRoom(connection);
  }

  /** Refusing the newest would let strangers keep everybody out, with connections that only greet. */
  #makeRoom(newest: GatewayConnection): void {
    let evicted = newest;
    for (const connection of this.#connections) {
      if (!connection.isStranger && !connection.signal.aborted) continue;
      evicted = connection;
      break;
    }
    evicted.cut(protocolError("OVERLOADED", "this port has reached its connection limit"));
  }
}
