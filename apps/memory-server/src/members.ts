/**
 * The ports of one server. As members of a replica set they share its data, so a secondary is never behind, and forks and
 * resets work as on a single server. Separate nodes would take seconds to found a cluster, and could not fork.
 *
 * 1. The set has a primary while more than half of its members run. A primary stays until it stops or loses that majority.
 * 2. A secondary refuses writes and transactions.
 */
import type { Environment } from "@kvs/env";
import { Gateway, type GatewayConfig } from "@kvs/mongodb";
import {
  type ClusterStatus,
  type DataRequest,
  type DatabaseExecutor,
  type GatewayClient,
  type GatewayCluster,
  type GatewayHost,
  type GatewayPortOptions,
  REQUEST_FORMATS,
  notLeader,
} from "@kvs/protocol/internal";

interface Member {
  /** It stays when the member stops, so that drivers keep looking for it. */
  address: string | undefined;
  gateway: Gateway | undefined;
  /** Tells its gateway to look at the set again. */
  changed: (() => void) | undefined;
}

export class Members {
  /** By the key of the server, in the order of their first starts. */
  readonly #members = new Map<number, Member>();
  #primary: Member | undefined;
  #term = 0;

  get runningCount(): number {
    return this.#running().length;
  }

  portOf(key: number): number | undefined {
    return this.#members.get(key)?.gateway?.port;
  }

  /** @throws {KvsError} as `Gateway.start`. */
  async start(key: number, environment: Environment, options: GatewayConfig): Promise<void> {
    const member: Member = this.#members.get(key) ?? {
      address: undefined,
      gateway: undefined,
      changed: undefined,
    };
    const host: GatewayHost = { open: (given) => this.#open(member, options.host, given) };
    member.gateway = await Gateway.start(environment, { ...options, host });
    this.#members.set(key, member);
    this.#elect();
  }

  async stop(key: number): Promise<void> {
    const member = this.#members.get(key);
    const gateway = member?.gateway;
    if (member === undefined || gateway === undefined) return;
    member.gateway = undefined;
    await gateway.close();
    this.#elect();
  }

  #running(): Member[] {
    return [...this.#members.values()].filter(({ gateway }) => gateway !== undefined);
  }

  #elect(): void {
    const running = this.#running();
    const kept = running.find((member) => member === this.#primary);
    const primary = 2 * running.length > this.#members.size ? (kept ?? running[0]) : undefined;
    if (primary !== undefined && primary !== this.#primary) this.#term++;
    this.#primary = primary;
    for (const { changed } of running) changed?.();
  }

  async #open(
    member: Member,
    host: GatewayHost,
    options: GatewayPortOptions,
  ): ReturnType<GatewayHost["open"]> {
    const serve = (client: GatewayClient): Promise<void> =>
      options.serve(this.#members.size > 1 ? this.#clientOf(member, client) : client);
    const port = await host.open({ ...options, serve });
    member.address = port.cluster().members.find(({ isSelf }) => isSelf)?.address;
    member.changed = () => options.changed();
    return overriding(port, {
      cluster: () => this.#clusterOf(member, port.cluster()),
      // Members share their data, so each running member has every write.
      progress: () =>
        member === this.#primary
          ? { commitIndex: 0, storedIndexes: this.#running().map(() => 0) }
          : undefined,
    });
  }

  #clusterOf(own: Member, alone: GatewayCluster): GatewayCluster {
    if (this.#members.size <= 1 && this.#primary === own) return alone;
    const members = Array.from(this.#members.values(), (member) => ({
      address: member.address,
      role: "voter" as const,
      isLeader: member === this.#primary,
      isSelf: member === own,
    }));
    const isLeading = alone.isLeading && own === this.#primary;
    return { ...alone, term: alone.term + this.#term, isLeading, members };
  }

  /** `replSetGetStatus` takes the ids of the members and their health from it. */
  #statusOf(alone: ClusterStatus): ClusterStatus {
    const members = Array.from(this.#members.values(), ({ gateway }, id) => ({
      ...alone.members[0]!,
      id,
      isActive: gateway !== undefined,
    }));
    return { ...alone, members };
  }

  /** Rule 2. */
  #clientOf(member: Member, client: GatewayClient): GatewayClient {
    const requirePrimary = (): void => {
      if (member === this.#primary) return;
      const address = this.#primary?.address;
      throw notLeader(address === undefined ? undefined : { name: address, address });
    };
    const guarded = (executor: DatabaseExecutor): DatabaseExecutor => ({
      execute: (request, context) => {
        if (needsPrimary(request)) requirePrimary();
        const answer = executor.execute(request, context);
        if (request.type !== "clusterStatus") return answer;
        return Promise.resolve(answer).then((status) =>
          this.#statusOf(status as ClusterStatus),
        ) as never;
      },
      begin: async (options) => {
        requirePrimary();
        return executor.begin(options);
      },
    });
    return overriding(client, {
      open: async (database) => {
        const use = await client.open(database);
        return { executor: guarded(use.executor), release: () => use.release() };
      },
    });
  }
}

/** MongoDB's secondaries serve streams, which here turn the shared change log on, and pass `$out` and `$merge` to the primary. */
function needsPrimary({ type }: DataRequest): boolean {
  return REQUEST_FORMATS[type].kind.isWrite && type !== "startChanges" && type !== "aggregateInto";
}

/** The object with some methods replaced. Its class has private fields, so the other methods must be called on itself. */
function overriding<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get(_target, name) {
      const value: unknown = Reflect.get(name in methods ? methods : target, name);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
    set: (_target, name, value) => Reflect.set(target, name, value),
  });
}
