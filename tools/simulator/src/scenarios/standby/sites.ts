import { type Environment, pick, type Random } from "@kvs/env/internal";
import { type StandbyStatus } from "@kvs/protocol";
import {
  NodeSource,
  type OtherSite,
  ReplicatedNode,
  type ReplicatedNodeOptions,
  type RoleNode,
  Server,
  SiteNode,
} from "@kvs/server/internal";
import { archiveSource, clusterBackup } from "@kvs/server/backup/internal";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { type FaultyTarget } from "../backup/faulty-target.ts";
import { type ClusterFleet } from "../cluster/cluster-fleet.ts";
import { TRANSACTION_TIMEOUT_MS } from "../cluster/node-process.ts";
import { newMemory, RaftJudge } from "../raft/raft-judge.ts";
import { toyKeyProvider } from "../storage/toy-key-provider.ts";
import { otherThan, type Site, SITES, type StandbyKnobs } from "./standby-knobs.ts";

const BLOWS = ["kill", "crash", "stop"] as const;
export const BLACKOUT_FAULT = "site.blackout";
const SLOW_COPY_FAULT = "site.slow-copy";
export const SITE_FAULTS: readonly string[] = [
  ...BLOWS.map((blow) => `site.${blow}-at-step`),
  BLACKOUT_FAULT,
  SLOW_COPY_FAULT,
];

/** The files in which a node saves its role, its votes and its history. */
const ROLE_FILES = /node\.json|history/;
/** Between two roles a node makes many other calls, each of which is less likely to be its last. */
const OTHER_CALLS = 30;
const DOWN_MS_MAX = 2500;

export interface SitesDependencies {
  readonly knobs: StandbyKnobs;
  /** It has the clients, and restarts a process that a failing disk has ended. */
  readonly fleet: ClusterFleet;
  readonly random: Random;
  readonly target: FaultyTarget | undefined;
  /** Each cluster that is founded adds its judge. */
  readonly judges: RaftJudge[];
}

export function hostsOf({ sizes }: StandbyKnobs, site: Site): string[] {
  return Array.from({ length: sizes[site] }, (_, at) => `${site}${at + 1}`);
}

/** The nodes of two sites, each of which runs as `kvs-server --standby-of` does. */
export class Sites {
  /** Site `a` gets the flag after it has been founded, since an empty directory would become a standby. */
  isFounded = false;
  /** How many more processes may die at a step of a change of role. */
  blows = 0;
  /** How much longer a copy of a store takes. */
  copyMs = 0;
  /** Hosts that have no power, whoever tries to start them. */
  readonly dark: Set<string> = new Set();
  readonly #deps: SitesDependencies;
  readonly #running = new Map<string, { readonly site: SiteNode; readonly generation: number }>();
  readonly #judges = new Map<string, RaftJudge>();

  constructor(deps: SitesDependencies) {
    const { simulation } = deps.fleet.deps;
    this.#deps = deps;
    for (const site of SITES) {
      simulation.network.place(site, this.hosts(site));
      for (const name of this.hosts(site)) {
        simulation.addHost(name, {
          main: (environment) => this.#run(name, environment),
          onDiskCall: (call) => {
            this.#mayStrike(name, call);
            return this.#delayOf(call);
          },
        });
      }
    }
  }

  /** The options of the stores, which an export needs too. */
  get store(): ReplicatedNodeOptions["store"] {
    const { knobs, fleet } = this.#deps;
    const encryption = knobs.isEncrypted && { encryption: { provider: toyKeyProvider } };
    return { ...fleet.deps.knobs.store, ...encryption, path: "data" };
  }

  hosts(site: Site): string[] {
    return hostsOf(this.#deps.knobs, site);
  }

  /** `undefined` while the host is down, or between two roles. */
  node(name: string): RoleNode | undefined {
    return this.#siteNode(name)?.node;
  }

  status(name: string): StandbyStatus | undefined {
    return this.node(name)?.site?.status();
  }

  restart(name: string): void {
    this.#deps.fleet.host(name).restart((environment) => this.#run(name, environment));
  }

  #siteNode(name: string): SiteNode | undefined {
    const { isAlive, generation } = this.#deps.fleet.host(name);
    const running = this.#running.get(name);
    return isAlive && running?.generation === generation ? running.site : undefined;
  }

  async #run(name: string, environment: Environment): Promise<void> {
    if (this.dark.has(name)) return;
    const { fleet, target } = this.#deps;
    const { knobs, observer } = fleet.deps;
    const host = fleet.host(name);
    const own = name[0] as Site;
    const keyProvider = this.store.encryption?.provider;
    const site = await SiteNode.start(environment, {
      node: {
        cluster: {
          nodeName: name,
          nodes: this.hosts(own).map((each) => ({
            name: each,
            host: each,
            port: fleet.portOf(each),
          })),
        },
        store: this.store,
        raft: { ...knobs.raft, ...(observer !== undefined && { observer }) },
        backup:
          target !== undefined
            ? clusterBackup({ target: target.open(host, environment, () => false), keyProvider })
            : undefined,
        onFailure: (error) => {
          environment.clock.defer(() => {
            throw error;
          });
        },
      },
      standbyOf: own === "b" || this.isFounded ? this.#otherSite(own, environment) : undefined,
      serve: (node) => this.#serve(name, environment, node),
    });
    this.#running.set(name, { site, generation: host.generation });
  }

  #otherSite(own: Site, environment: Environment): OtherSite {
    const { fleet, target } = this.#deps;
    if (own === "b" && target !== undefined) {
      const options = {
        target: target.openReader(environment),
        keyProvider: this.store.encryption?.provider,
      };
      return { name: options.target.url, sources: () => [archiveSource(environment, options)] };
    }
    const addresses = this.hosts(otherThan(own)).map((name) => `${name}:${fleet.portOf(name)}`);
    return {
      name: `kvs://${addresses.join()}`,
      sources: () => addresses.map((address) => new NodeSource(environment, { address })),
    };
  }

  async #serve(name: string, environment: Environment, node: RoleNode): Promise<Server> {
    const port = this.#deps.fleet.portOf(name);
    const server = await Server.start(environment, {
      databases: node,
      clusterControl: node,
      ...(node instanceof ReplicatedNode && { peers: node }),
      host: name,
      port,
      nodeId: name,
      insecure: true,
      limits: { transactionTimeoutMsMax: TRANSACTION_TIMEOUT_MS },
    });
    node.listensAt(`${name}:${port}`);
    if (node instanceof ReplicatedNode) this.#judge(name, node);
    return server;
  }

  #judge(name: string, node: ReplicatedNode): void {
    const { fleet, judges } = this.#deps;
    const key = `${name[0]} ${node.status().clusterId}`;
    let judge = this.#judges.get(key);
    if (judge === undefined) {
      judge = new RaftJudge((state) => fleet.deps.simulation.hooks.probe(state));
      this.#judges.set(key, judge);
      judges.push(judge);
    }
    const host = fleet.host(name);
    const { generation } = host;
    const id = node.raft.core.self;
    const isUp = (): boolean =>
      host.isAlive && host.generation === generation && !node.raft.isStopped;
    judge.members.set(id, {
      id,
      host: id,
      isUp,
      node: node.raft,
      machine: undefined,
      known: undefined,
      memory: newMemory(),
    });
  }

  /** Each copy opens its page file once. */
  #delayOf({ operation, path }: DiskCall): DiskVerdict | undefined {
    if (this.copyMs === 0 || operation !== "open" || !path.endsWith(".restoring")) return undefined;
    this.#deps.fleet.deps.simulation.countFault(SLOW_COPY_FAULT);
    return { type: "delay", micros: this.copyMs * 1000 };
  }

  #mayStrike(name: string, { path }: DiskCall): void {
    const { knobs, random, fleet } = this.#deps;
    const { simulation } = fleet.deps;
    if (this.blows === 0) return;
    const site = this.#siteNode(name);
    const isChanging = site !== undefined && site.node === undefined;
    const share = ROLE_FILES.test(path) ? 1 : isChanging ? 1 / OTHER_CALLS : 0;
    if (share === 0 || !random.chance(share * knobs.blowProbability)) return;
    this.blows--;
    const blow = pick(random, site === undefined ? BLOWS.slice(0, 2) : BLOWS);
    const host = fleet.host(name);
    const { generation } = host;
    const end = (): void => {
      simulation.after(0, () => {
        if (host.generation !== generation) return;
        host[blow === "crash" ? "crash" : "kill"]();
        simulation.after(random.below(DOWN_MS_MAX), () => {
          if (!host.isAlive) host.restart();
        });
      });
    };
    simulation.countFault(`site.${blow}-at-step`);
    if (blow !== "stop") end();
    else
      host.environment.clock.defer(
        () => void site!.close().then(end, (error: unknown) => host.failed(error)),
      );
  }
}
