import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type ConnectedDatabase, connectWith } from "@kvs/client";
import { type DocumentValue } from "@kvs/codec";
import { type Environment, isKvsError } from "@kvs/env";
import { changedEnvironment, changesOf } from "@kvs/mutants-tool";
import { type ClusterStatus, parseClusterStatus } from "@kvs/protocol";
import { bundleProgram } from "@kvs/released-tool/bundle-program";
import { type HealthReport } from "@kvs/server";
import { ServerProcess, bundled } from "@kvs/server-app/testing";
import { type Sandbox } from "../sandbox.ts";
import { openWorld } from "./host-world.ts";
import { LOOPBACK } from "./delaying-proxy.ts";
import { verifyCopies } from "./verify-copies.ts";
import { Wires } from "./wires.ts";

export const NODES = ["n1", "n2", "n3"] as const;
/** Read replicas, in a fleet that has regions. */
const REPLICAS = ["r1", "r2"] as const;
/** Machines of clients. */
export const CLIENTS = ["c1", "c2", "c3"] as const;
/** A machine that no fault ever cuts off: what is asked there says how the cluster is. */
export const WITNESS = "witness";

const PROGRAM = fileURLToPath(new URL("../cluster-node-main.ts", import.meta.url));
const BUNDLE_FOLDER = fileURLToPath(new URL("../../node_modules/.cache/node", import.meta.url));
/** A server has the thread from four cores on. Leadership moves, so the faults meet leaders and followers of both kinds. */
const NETWORK_THREADS = { n1: "on", n2: "off", n3: "on", r1: "off", r2: "on" } as const;
const POLL_MS = 50;
/** A node that is asked how it is, and may stand still, is given so long. */
const STATUS_TIMEOUT_MS = 1000;
const CONNECT_TIMEOUT_MS = 2000;
/** All that a healthy cluster does is done by then, however busy the machine is. */
export const PATIENCE_MS = 90_000;

/** So few that a node that was away for a while gets an image. */
const LOG_ENTRIES = "100";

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
}

/** Three servers in processes of their own that are one cluster, and the network between them and to clients. */
export class Fleet {
  readonly wires: Wires;
  /** Processes that ended although nobody ended them. */
  readonly violations: string[] = [];
  readonly #sandbox: Sandbox;
  readonly #options: FleetOptions;
  readonly #nodes = new Map<NodeName | ReplicaName, ServerProcess>();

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
    const detours = this.wires.detoursOf(name);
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
    const settings = { detours: this.wires.detoursOf(name) };
    const changes = changesOf(mutants);
    const node = await ServerProcess.start({
      dataDir: this.folderOf(name),
      spawned: (server) =>
        void server.ended.then(this.#sandbox.later(() => server.signal("SIGKILL"))),
      program: [
        await findProgram(mutants),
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
        "--log-entries",
        LOG_ENTRIES,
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

  /** The world of a machine on which clients run. */
  worldOf(host: string): Environment {
    return openWorld({ detours: this.wires.detoursOf(host) });
  }

  /**
   * Connects a client, however many tries it takes.
   *
   * @throws {KvsError} The last refusal, if nobody answers for very long.
   */
  async connect(
    environment: Environment,
    database: string,
    timeoutMs: number,
  ): Promise<ConnectedDatabase> {
    const url = `kvs://${NODES.map((name) => Wires.addressOf(name)).join()}/${database}`;
    const endMs = performance.now() + PATIENCE_MS;
    for (;;) {
      try {
        return await connectWith(environment, url, {
          timeoutMs,
          connectTimeoutMs: CONNECT_TIMEOUT_MS,
        });
      } catch (error) {
        if (!isKvsError(error) || performance.now() > endMs) throw error;
        await wait(POLL_MS);
      }
    }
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

let bundledProgram: Promise<string> | undefined;

/** A run that takes built programs takes a built node too, unless mutants are to change its sources. */
async function findProgram(mutants: readonly string[]): Promise<string> {
  if (bundled("main.js") === undefined || mutants.length > 0) return PROGRAM;
  return (bundledProgram ??= bundleProgram(PROGRAM, BUNDLE_FOLDER));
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
