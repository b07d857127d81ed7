import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { type ConnectedDatabase } from "@kvs/client";
import { type DocumentValue } from "@kvs/codec";
import { type Environment } from "@kvs/env";
import { changedEnvironment, changesOf } from "@kvs/mutants-tool";
import { type ClusterStatus, parseClusterStatus } from "@kvs/protocol/internal";
import { type HealthReport } from "@kvs/server";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { findProgram } from "../find-program.ts";
import { type Sandbox } from "../sandbox.ts";
import { PATIENCE_MS, connectPatiently } from "./connect-patiently.ts";
import { openWorld } from "./host-world.ts";
import { LOOPBACK } from "./delaying-proxy.ts";
import { verifyCopies } from "./verify-copies.ts";
import { type Detours, Wires } from "./wires.ts";

export { PATIENCE_MS };
export const NODES = ["n1", "n2", "n3"] as const;
/** Read replicas, in a fleet that has regions. */
const REPLICAS = ["r1", "r2"] as const;
/** Machines of clients. */
export const CLIENTS = ["c1", "c2", "c3"] as const;
/** A machine that no fault ever cuts off: what is asked there says how the cluster is. */
export const WITNESS = "witness";

/** A server has the thread from four cores on. Leadership moves, so the faults meet leaders and followers of both kinds. */
const NETWORK_THREADS = { n1: "on", n2: "off", n3: "on", r1: "off", r2: "on" } as const;
const POLL_MS = 50;
/** A node that is asked how it is, and may stand still, is given so long. */
const STATUS_TIMEOUT_MS = 1000;

/** So few that a node that was away for a while gets an image. */
const LOG_ENTRIES = "100";
/** Nodes that wait for a core would otherwise spend their time on snapshots. */
const LOADED_FLAGS = ["--log-entries", "10000"];

/** One voter, the majority, and a region without a member, where one replica is the relay of the other. */
export const REGIONS = {
  eu: ["n1", "c1"],
  us: ["n2", "n3", "c2"],
  ap: ["r1", "r2", "c3"],
} as const;
export const PREFERRED_REGION = "eu";
/** Each way between two regions. */
const REGION_DELAY_MS = 80;

export type NodeName = (typeof NODES)[number];
export type ReplicaName = (typeof REPLICAS)[number];
export type Region = keyof typeof REGIONS;

export interface FleetOptions {
  readonly mutants: readonly string[];
  /** Whether leaders read by a lease. */
  readonly hasLeases: boolean;
  /** Whether the hosts are spread over `REGIONS`, with read replicas. Default: false. */
  readonly hasRegions?: boolean;
  /**
   * Whether the load takes all that the machine has. The nodes then get `LOADED_FLAGS`, and are reached without proxies, so the
   * faults of `wires` have no effect. Default: false.
   */
  readonly isLoaded?: boolean;
}

/** Three servers in processes of their own that are one cluster, and the network between them and to clients. */
export class Fleet {
  readonly wires: Wires;
  /** Processes that ended although nobody ended them. */
  readonly violations: string[] = [];
  readonly #sandbox: Sandbox;
  readonly #options: FleetOptions;
  readonly #nodes = new Map<NodeName | ReplicaName, ServerProcess>();
  /** The nodes' own ports, in a fleet that is loaded. */
  #ports: Detours | undefined;

  private constructor(sandbox: Sandbox, options: FleetOptions, wires: Wires) {
    this.#sandbox = sandbox;
    this.#options = options;
    this.wires = wires;
  }

  /** Founds a cluster. */
  static async found(sandbox: Sandbox, options: FleetOptions): Promise<Fleet> {
    const servers = [...NODES, ...(options.hasRegions === true ? REPLICAS : [])];
    const wires = await Wires.open([...servers, ...CLIENTS, WITNESS], servers);
    const fleet = new Fleet(sandbox, options, wires);
    for (const [one, other] of options.hasRegions === true ? remotePairs() : [])
      wires.separate(one, other, REGION_DELAY_MS);
    if (options.isLoaded === true) {
      const ports = await freePorts(servers.length);
      fleet.#ports = Object.fromEntries(
        servers.map((name, at) => [Wires.addressOf(name), ports[at]!]),
      );
    }
    await Promise.all(NODES.map((name) => fleet.start(name)));
    await Promise.all(fleet.replicas.map((name) => fleet.#addReplica(name)));
    return fleet;
  }

  get replicas(): readonly ReplicaName[] {
    return this.#options.hasRegions === true ? REPLICAS : [];
  }

  /** Where the data of a node are. */
  folderOf(name: NodeName | ReplicaName): string {
    return join(this.#sandbox.folder, name);
  }

  /** Starts the process of a node, and waits until it takes requests. */
  start(name: NodeName): Promise<void> {
    const list = NODES.map((each) => `${each}=${Wires.addressOf(each)}`).join();
    return this.#start(name, ["--cluster-nodes", list]);
  }

  /** An empty node joins in the place of one that does not run, under its name. */
  async exchange(name: NodeName, token: string): Promise<void> {
    await rm(this.folderOf(name), { recursive: true });
    const place = ["--node-address", Wires.addressOf(name)];
    await this.#start(name, [...place, "--join", this.#seedsOf(name), "--join-token", token]);
  }

  /** A server resolves the names in `--join` by itself, so it gets the proxies that lead to the other members. */
  #seedsOf(name: NodeName | ReplicaName): string {
    const detours = this.detoursOf(name);
    const others = NODES.filter((each) => each !== name);
    return others.map((each) => `${LOOPBACK}:${detours[Wires.addressOf(each)]}`).join();
  }

  async #addReplica(name: ReplicaName): Promise<void> {
    await using operator = await this.connect(this.worldOf(WITNESS), "witness", PATIENCE_MS);
    const { token } = await operator.cluster().addNode({ name });
    await this.#startReplica(name, ["--join-token", token]);
  }

  #startReplica(name: ReplicaName, token: readonly string[] = []): Promise<void> {
    const place = ["--node-address", Wires.addressOf(name)];
    return this.#start(name, [...place, "--read-replica", "--join", this.#seedsOf(name), ...token]);
  }

  async #start(name: NodeName | ReplicaName, membership: readonly string[]): Promise<void> {
    const { mutants, hasLeases, hasRegions = false } = this.#options;
    const settings = { detours: this.detoursOf(name) };
    const port = this.#ports?.[Wires.addressOf(name)];
    const changes = changesOf(mutants);
    const node = await ServerProcess.start({
      dataDir: this.folderOf(name),
      spawned: (server) =>
        void server.ended.then(this.#sandbox.later(() => server.signal("SIGKILL"))),
      program: [
        await findProgram(this.#sandbox, "cluster-node-main", mutants),
        JSON.stringify(settings),
        "--network-thread",
        NETWORK_THREADS[name],
      ],
      ...(changes.length > 0 && {
        variables: changedEnvironment(changes, {
          NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
        }),
      }),
      flags: [
        "--host",
        LOOPBACK,
        "--node-name",
        name,
        ...membership,
        ...(port === undefined
          ? ["--log-entries", LOG_ENTRIES]
          : ["--port", String(port), ...LOADED_FLAGS]),
        ...(hasLeases ? ["--lease-reads"] : []),
        ...(hasRegions ? ["--region", regionOf(name), "--preferred-region", PREFERRED_REGION] : []),
      ],
    });
    this.#nodes.set(name, node);
    this.wires.lead(name, node.port);
    void node.ended.then(({ exitCode, stderr }) => {
      if (this.#nodes.get(name) !== node) return;
      this.#forget(name);
      const last = JSON.stringify(node.log.at(-1));
      this.violations.push(`${name} ended by itself with exit code ${exitCode}: ${stderr}${last}`);
    });
  }

  /** Ends the process of a node as SIGKILL does. */
  async kill(name: NodeName): Promise<void> {
    await this.#forget(name)?.stop("SIGKILL");
  }

  /** Ends the process of a node in good order. */
  async stop(name: NodeName | ReplicaName): Promise<void> {
    const ending = await this.#forget(name)?.stop("SIGTERM");
    if (ending === undefined || ending.exitCode === 0) return;
    this.violations.push(`${name} did not stop cleanly: exit code ${ending.exitCode}`);
  }

  /** The process of a node stands still. */
  pause(name: NodeName): void {
    this.#nodes.get(name)?.signal("SIGSTOP");
  }

  /** Every fault ends: all nodes run, and reach each other. */
  async mend(): Promise<void> {
    for (const node of this.#nodes.values()) node.signal("SIGCONT");
    this.wires.mend();
    const dead = NODES.filter((name) => !this.#nodes.has(name));
    await Promise.all(dead.map((name) => this.start(name)));
    const deadReplicas = this.replicas.filter((name) => !this.#nodes.has(name));
    await Promise.all(deadReplicas.map((name) => this.#startReplica(name)));
  }

  /** Nothing crosses the border of a region any more. */
  cut(region: Region): void {
    for (const [from, to] of remotePairs())
      if (regionOf(from) === region || regionOf(to) === region) this.wires.silence(from, to);
  }

  /** Who leads, as the newest of those say that do. */
  async findLeader(): Promise<NodeName> {
    const endMs = performance.now() + PATIENCE_MS;
    while (performance.now() < endMs) {
      const leaders = (await this.statuses()).filter(({ role }) => role === "leader");
      const [newest] = leaders.toSorted((a, b) => b.term - a.term);
      if (newest !== undefined) return newest.nodeName as NodeName;
      await wait(POLL_MS);
    }
    throw new Error(`no node leads for ${PATIENCE_MS} ms`);
  }

  /** Waits until each node has applied all that there is. @returns Whether it came to that. */
  async settle(): Promise<boolean> {
    const endMs = performance.now() + PATIENCE_MS;
    while (performance.now() < endMs) {
      const statuses = await this.statuses();
      const places = new Set(
        statuses.flatMap(({ appliedIndex, commitIndex }) => [appliedIndex, commitIndex]),
      );
      const isEven = statuses.length === NODES.length && places.size === 1;
      if (isEven && (await this.areReplicasCurrent())) return true;
      await wait(POLL_MS);
    }
    return false;
  }

  /** Lets the running cluster compare the copies of all its nodes. @returns What is wrong. */
  async verify(): Promise<string[]> {
    await using operator = await this.connect(this.worldOf(WITNESS), "witness", PATIENCE_MS);
    return await verifyCopies(operator, [...NODES, ...this.replicas]);
  }

  /** Whether each read replica has just had a leader confirm that it lacks nothing. */
  async areReplicasCurrent(): Promise<boolean> {
    const current = (await this.statuses(this.replicas)).filter(({ nodeName, replicas }) =>
      replicas?.some(({ name, lagMs }) => name === nodeName && lagMs === 0),
    );
    return current.length === this.replicas.length;
  }

  /** The newest commit that a read replica has applied; 0 if it does not answer. */
  async versionOf(name: ReplicaName): Promise<number> {
    const signal = AbortSignal.timeout(STATUS_TIMEOUT_MS);
    const asked = fetch(`http://${LOOPBACK}:${this.#nodes.get(name)!.port}/health`, { signal });
    const health = await asked.then((response) => response.json()).catch(() => undefined);
    return (health as HealthReport | undefined)?.follower?.version ?? 0;
  }

  /** What each node knows of the cluster, of those that answer. */
  async statuses(
    names: readonly (NodeName | ReplicaName)[] = NODES,
  ): Promise<readonly ClusterStatus[]> {
    const asked = names
      .flatMap((name) => this.#nodes.get(name) ?? [])
      .map(async ({ port }) => {
        const signal = AbortSignal.timeout(STATUS_TIMEOUT_MS);
        const response = await fetch(`http://${LOOPBACK}:${port}/cluster`, { signal });
        return parseClusterStatus((await response.json()) as DocumentValue);
      });
    const answers = await Promise.allSettled(asked);
    return answers.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
  }

  /** How a host reaches the nodes. */
  detoursOf(host: string): Detours {
    return this.#ports ?? this.wires.detoursOf(host);
  }

  /** The world of a machine on which clients run. */
  worldOf(host: string): Environment {
    return openWorld({ detours: this.detoursOf(host) });
  }

  /** Connects a client, however many tries it takes. */
  connect(
    environment: Environment,
    database: string,
    timeoutMs: number,
  ): Promise<ConnectedDatabase> {
    return connectPatiently(environment, urlOf(database), { timeoutMs });
  }

  close(): void {
    this.wires.close();
  }

  #forget(name: NodeName | ReplicaName): ServerProcess | undefined {
    const node = this.#nodes.get(name);
    this.#nodes.delete(name);
    this.wires.lead(name, undefined);
    return node;
  }
}

/** The address of a database, in a world that has the detours of a host. */
export function urlOf(database: string): string {
  return `kvs://${NODES.map((name) => Wires.addressOf(name)).join()}/${database}`;
}

export function regionOf(host: string): Region {
  const regions = Object.keys(REGIONS) as Region[];
  return regions.find((region) => REGIONS[region].some((each) => each === host))!;
}

/** Each two hosts in different regions, in both orders. */
function remotePairs(): (readonly [string, string])[] {
  const hosts = Object.values(REGIONS).flat();
  return hosts.flatMap((from) =>
    hosts.filter((to) => regionOf(to) !== regionOf(from)).map((to) => [from, to] as const),
  );
}
