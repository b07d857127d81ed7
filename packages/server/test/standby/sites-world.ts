import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, createRandom, hashesOf, isKvsError, sleep } from "@kvs/env/internal";
import { type HostedDatabase, type StandbyStatus, scramVerifier } from "@kvs/protocol/internal";
import {
  type DiskCall,
  type DiskVerdict,
  SimStorage,
  Simulation,
  type TraceLine,
  simulatedCertificate,
  simulatedCredentials,
} from "@kvs/sim/internal";
import { expect } from "vitest";
import {
  type PeerAnswer,
  type PeerRequest,
  type PeerState,
} from "../../src/calls/site-messages.ts";
import { NodeSource } from "../../src/follow/node-source.ts";
import { ReplicatedNode, type ReplicatedNodeOptions } from "../../src/nodes/replicated-node.ts";
import { type RoleNode, SiteNode } from "../../src/nodes/site-node.ts";
import { Server } from "../../src/server/server.ts";
import { type OtherSite } from "../../src/standby/other-site.ts";
import { type SiteControl } from "../../src/standby/site-control.ts";
import { FIRST_EPOCH } from "../../src/timelines/site-record.ts";
import { NetworkTls } from "../../src/tls/network-tls.ts";
import { amongNodes } from "../../src/tls/node-network.ts";
import { programOf } from "../replication/cluster-world.ts";

const PORT = 5000;
const LOGIN = { user: "root", password: "correct horse battery" };

export interface SitesOptions {
  readonly seed?: number;
  /** The number of nodes of each site. They are called a1, a2 … and b1, b2 …; site a begins as the primary. */
  readonly a: number;
  readonly b: number;
  /** Default: each site names the other one, except that site a begins without. */
  readonly standbyOf?: (host: string, environment: Environment) => OtherSite | undefined;
  /** Whether there are accounts, and whether nodes have certificates. Default: neither. */
  readonly hasAccounts?: boolean;
  readonly hasTls?: boolean;
  /** Hosts whose program knows a data format that the others do not; as of their next start. */
  readonly newer?: ReadonlySet<string>;
  readonly backup?: (host: string, environment: Environment) => ReplicatedNodeOptions["backup"];
}

/** Runs a primary and a standby that follows it, 80 ms apart, and a body that looks at them from inside. */
export async function withSites(
  options: SitesOptions,
  body: (sites: Sites) => Promise<void>,
): Promise<void> {
  const log: TraceLine[] = [];
  const onTrace = (line: TraceLine): void => {
    if (line.component === "server.standby" && line.level !== "debug") log.push(line);
  };
  const simulation = new Simulation({ seed: options.seed ?? 1, onTrace });
  let isDone = false;
  const sites = new Sites(simulation, options, log);
  simulation.addHost("body", {
    main: async (environment) => {
      await sites.begin(environment);
      await body(sites);
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 1_200_000 });
  if (!isDone) throw new Error("the body did not end within twenty virtual minutes");
}

export function tlsOf(environment: Environment, name: string): NetworkTls {
  const certificate = simulatedCertificate({
    commonName: name,
    alternativeNames: [`URI:kvs://node/${name}`],
  });
  return new NetworkTls(environment, {
    encryption: "required",
    credentials: simulatedCredentials(certificate),
  });
}

export class Sites {
  readonly simulation: Simulation;
  /** Called before each call of a node's disk. */
  onDiskCall: ((host: string, call: DiskCall) => DiskVerdict | undefined) | undefined;
  readonly #options: SitesOptions;
  readonly #log: readonly TraceLine[];
  readonly #running = new Map<string, SiteNode>();
  readonly #servers = new Map<string, Server>();
  /** Hosts that start with the flag. */
  readonly #flagged = new Set<string>();
  #environment: Environment | undefined;
  /** The keys whose writes were acknowledged. */
  readonly written: string[] = [];

  constructor(simulation: Simulation, options: SitesOptions, log: readonly TraceLine[]) {
    this.simulation = simulation;
    this.#log = log;
    this.#options = options;
    for (const site of ["a", "b"]) simulation.network.place(site, this.hosts(site));
    for (const host of this.hosts("b")) this.#flagged.add(host);
    for (const host of [...this.hosts("a"), ...this.hosts("b")]) {
      simulation.addHost(host, {
        main: async (environment) =>
          host.startsWith("a") ? this.#main(host, environment) : undefined,
        onDiskCall: (call) => this.onDiskCall?.(host, call),
      });
    }
  }

  /** Gives site a the flag, too, and waits until site b has some writes. */
  async begin(environment: Environment): Promise<void> {
    this.#environment = environment;
    await this.write("a", 3);
    if (this.#options.hasAccounts === true) {
      const verifier = await scramVerifier(
        hashesOf(environment),
        environment.random,
        LOGIN.password,
      );
      await this.node(await this.leader("a"))!.accounts.createFirstAdministrator(
        LOGIN.user,
        verifier,
      );
    }
    for (const host of this.hosts("b")) {
      this.kill(host);
      await this.restart(host);
    }
    for (const host of this.hosts("a")) {
      this.#flagged.add(host);
      this.kill(host);
      await this.restart(host);
    }
    await this.untilFollowing("b", "a");
  }

  /** Of the host on which the body runs. */
  get environment(): Environment {
    return this.#environment!;
  }

  hosts(site: string): string[] {
    return Array.from({ length: this.#options[site as "a" | "b"] }, (_, at) => `${site}${at + 1}`);
  }

  /** `undefined` while the host is down, or between two roles. */
  node(host: string): RoleNode | undefined {
    return this.#running.get(host)?.node;
  }

  site(host: string): SiteControl {
    return this.node(host)!.site!;
  }

  server(host: string): Server {
    return this.#servers.get(host)!;
  }

  status(host: string): StandbyStatus | undefined {
    return this.node(host)?.site?.status();
  }

  /** What a host has logged about the role of its site. */
  logOf(host: string): TraceLine[] {
    return this.#log.filter((line) => line.host === host);
  }

  /** Sends a node the request of a peer. A peer that is only named has no news for it. */
  async tell(
    host: string,
    peer: PeerState | string,
    request: PeerRequest = { type: "state" },
  ): Promise<PeerAnswer> {
    const role = { clusterId: 0, nodeId: 0, members: [], site: FIRST_EPOCH };
    const from = typeof peer === "string" ? { name: peer, role } : peer;
    const post = { method: "POST", body: encodeUtf8(JSON.stringify({ from, request })) };
    const { body } = await this.environment.network.request(
      `http://${host}:${PORT}/cluster/site`,
      post,
    );
    return JSON.parse(decodeUtf8(body!)) as PeerAnswer;
  }

  app(host: string): Promise<HostedDatabase> {
    return this.node(host)!.open("app");
  }

  promote(host: string, isForced = false): ReturnType<SiteControl["promote"]> {
    const isBack = this.status(host)?.role === "fenced";
    return this.site(host).promote({ isForced, isBack });
  }

  /** Waits for a node of the site that takes writes. */
  async leader(site: string): Promise<string> {
    const find = (): string | undefined =>
      this.hosts(site).find((host) => this.node(host)?.isLeading);
    await this.until(() => find() !== undefined);
    return find()!;
  }

  /** Waits for the node that leads a site's Raft group, fenced or not. */
  async raftLeader(site: string): Promise<string> {
    const leads = (host: string): boolean => {
      const node = this.node(host);
      return (
        node instanceof ReplicatedNode && node.raft.role === "leader" && node.accounts.isLeading
      );
    };
    await this.until(() => this.hosts(site).some(leads));
    return this.hosts(site).find(leads)!;
  }

  async write(site: string, count = 1, given?: HostedDatabase): Promise<void> {
    const app = given ?? (await this.app(await this.leader(site)));
    for (let left = count; left > 0; left--) {
      const key = `key ${String(this.written.length).padStart(5, "0")} of ${site}`;
      await app.kv.put(key, 1);
      this.written.push(key);
    }
  }

  /** Writes on a site until a write fails. Resolves with that failure. */
  async writeUntilRefused(site: string, app: HostedDatabase): Promise<unknown> {
    try {
      for (;;) await this.write(site, 1, app).then(() => this.sleep(5));
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return error;
    }
  }

  /** What a node has, however old. */
  async keys(host: string): Promise<string[]> {
    const keys: string[] = [];
    const app = await this.app(host);
    for await (const { key } of app.kv.scan({ consistency: "local" })) keys.push(key as string);
    return keys;
  }

  /** Waits until the running nodes of a site follow the other site, and have all its commits. */
  async untilFollowing(site: string, primary: string): Promise<void> {
    const leader = await this.leader(primary);
    await this.until(() =>
      this.#up(site).every((host) => {
        const status = this.status(host);
        return status?.state === "following" && status.version === this.status(leader)!.version;
      }),
    );
  }

  /** Waits until the running nodes of a site are a primary with equal data. */
  async untilPrimary(site: string): Promise<void> {
    await this.leader(site);
    await this.until(() => {
      const all = this.#up(site).map((host) => this.status(host));
      return all.every((each) => each?.role === "primary" && each.version === all[0]!.version);
    });
  }

  /** Checks that one site takes writes, that the other follows it, and that their running nodes have exactly what was written. */
  async expectPrimary(primary: string, standby: string): Promise<void> {
    await this.untilPrimary(primary);
    await this.write(primary);
    await this.untilPrimary(primary);
    await this.untilFollowing(standby, primary);
    for (const host of [...this.#up(primary), ...this.#up(standby)]) {
      expect(await this.keys(host), host).toEqual(this.written);
    }
  }

  async until(isReached: () => boolean | Promise<boolean>): Promise<void> {
    for (let left = 3000; left > 0; left--) {
      if (await isReached()) return;
      await this.sleep(20);
    }
    const all = [...this.#running.keys()].map((host) => JSON.stringify(this.status(host)));
    throw new Error(`it did not come to hold within a virtual minute:\n${all.join("\n")}`);
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#environment!.clock, ms);
  }

  /** The host names no other site from its next start on. */
  dropFlag(host: string): void {
    this.#flagged.delete(host);
  }

  /** Cuts the link between the sites. */
  cut(): { heal(): void } {
    return this.simulation.network.cutRegion("a");
  }

  kill(host: string): void {
    this.#running.delete(host);
    this.simulation.host(host).kill();
  }

  /** Cuts the power: what was not synced is lost. */
  crash(host: string): void {
    this.#running.delete(host);
    this.simulation.host(host).crash();
  }

  loseDisk(host: string): void {
    this.crash(host);
    this.simulation
      .host(host)
      .replaceStorage(new SimStorage({ random: createRandom(1).split(host) }));
  }

  async restart(host: string): Promise<void> {
    this.simulation.host(host).restart((environment) => this.#main(host, environment));
    await this.until(() => this.node(host) !== undefined);
  }

  /** Runs a program on a host that is down. */
  async runOn<T>(host: string, program: (environment: Environment) => Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    this.simulation.host(host).restart((environment) => program(environment).then(resolve, reject));
    return promise.finally(() => this.sleep(1).then(() => this.kill(host)));
  }

  async stop(host: string): Promise<void> {
    await this.#running.get(host)!.close();
    this.kill(host);
  }

  #up(site: string): string[] {
    return this.hosts(site).filter((host) => this.#running.has(host));
  }

  async #main(host: string, world: Environment): Promise<void> {
    const environment = programOf(world, this.#options.newer?.has(host) === true ? 1 : 0);
    const [own, other] = host.startsWith("a") ? ["a", "b"] : ["b", "a"];
    const nodes = this.hosts(own).map((name) => ({ name, host: name, port: PORT }));
    const addresses = this.hosts(other).map((name) => `${name}:${PORT}`);
    const tls = this.#options.hasTls === true ? tlsOf(environment, host) : undefined;
    const login = this.#options.hasAccounts === true ? LOGIN : undefined;
    const otherSite = this.#options.standbyOf?.(host, environment) ?? {
      name: `kvs://${addresses.join()}`,
      sources: () =>
        addresses.map(
          (address) => new NodeSource(amongNodes(environment, tls), { address, login }),
        ),
    };
    const site = await SiteNode.start(environment, {
      node: {
        cluster: { nodeName: host, nodes },
        store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
        tls,
        backup: this.#options.backup?.(host, environment),
        onFailure: (error) =>
          environment.clock.defer(() => {
            throw error;
          }),
      },
      standbyOf: this.#flagged.has(host) ? otherSite : undefined,
      serve: async (node) => {
        const server = await Server.start(environment, {
          databases: node,
          clusterControl: node,
          ...(node instanceof ReplicatedNode && { peers: node }),
          host,
          port: PORT,
          nodeId: host,
          insecure: true,
          tls,
        });
        node.listensAt(`${host}:${PORT}`);
        this.#servers.set(host, server);
        return server;
      },
    });
    this.#running.set(host, site);
  }
}
