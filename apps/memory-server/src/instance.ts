import {
  type Environment,
  MemoryDisk,
  isKvsError,
  noTestHooks,
  withoutCode,
} from "@kvs/env/internal";
import { type GatewayConfig, ServerParameters } from "@kvs/mongodb";
import { createNodeEnvironment } from "@kvs/node";
import { type ReplicatedNode, Server } from "@kvs/server";
import { GatewayNetwork } from "./gateway-network.ts";
import { Members } from "./members.ts";
import { MemoryDatabases } from "./memory-databases.ts";
import { type SeededValues } from "./seeded-values.ts";
import { type Settings, badOption } from "./settings.ts";
import { addUser, openNode } from "./single-node.ts";

/** Suites do not wait long for a command when they end. */
const LIMITS = { closeGraceMs: 1000 };

interface Running {
  readonly databases: MemoryDatabases | ReplicatedNode;
  readonly network: GatewayNetwork;
  readonly server: Server;
  readonly environment: Environment;
  readonly parameters: ServerParameters;
}

export interface MemberStart {
  readonly key: number;
  readonly settings: Settings;
  readonly port: number;
  /** If false, a port that is taken is replaced by a free one. */
  readonly isPortFixed: boolean;
  readonly onDifference: GatewayConfig["onDifference"];
}

/**
 * One server with a gateway for each of its members. Users and a folder need a cluster of one, whose folder `kvs-server` can open, too. All
 * others get a bare engine, which opens quickly enough for forks.
 */
export class Instance {
  /** The data that it began with. Never written. */
  readonly #origin: MemoryDisk;
  readonly #values: SeededValues | undefined;
  readonly #members = new Members();
  #disk: MemoryDisk;
  #running: Running | undefined;

  constructor(values: SeededValues | undefined, origin: MemoryDisk = new MemoryDisk()) {
    this.#origin = origin;
    this.#values = values;
    this.#disk = origin.fork();
  }

  portOf(key: number): number | undefined {
    return this.#members.portOf(key);
  }

  /**
   * Starts a member. The first one to run opens the data, with its settings.
   *
   * @throws {KvsError} `BAD_OPTION`; as `ReplicatedNode.open` and `Gateway.start`. Nothing of this member is left open.
   */
  async start({ key, settings, port, isPortFixed, onDifference }: MemberStart): Promise<void> {
    const { environment, network, server, parameters } = (this.#running ??=
      await this.#open(settings));
    const { setName, hasTestCommands: testCommands } = settings;
    const ofTests = {
      testCommands,
      parameters,
      onDifference,
      isolation: "snapshot",
    } as const;
    network.isPortFixed = isPortFixed;
    try {
      await this.#members.start(key, environment, {
        host: server.gatewayHost,
        port,
        setName,
        ...ofTests,
      });
    } finally {
      await this.#closeIfUnused();
    }
  }

  async stop(key: number): Promise<void> {
    await this.#running?.network.untilWatched();
    await this.#members.stop(key);
    await this.#closeIfUnused();
  }

  async #open(settings: Settings): Promise<Running> {
    const { folder, users } = settings;
    const parameters = parametersOf(settings);
    const real = createNodeEnvironment({
      hooks: { ...noTestHooks, expiryPauseMs: () => expiryPauseMsOf(parameters) },
    });
    const network = new GatewayNetwork(real, settings.host);
    const disk = folder === undefined ? this.#disk : real.disk;
    const environment = { ...real, network, disk, valueSource: this.#values };
    const isBare = folder === undefined && users.length === 0;
    const node = isBare ? undefined : await openNode(environment, folder);
    const databases = node ?? (await MemoryDatabases.open(environment));
    try {
      for (const user of users) await addUser(environment, node!, user);
      const server = await Server.start(environment, {
        databases,
        limits: LIMITS,
        login: { mode: users.length > 0 ? "required" : "optional" },
        ...(node && { clusterControl: node, nodeId: node.name }),
      });
      return { databases, network, server, environment, parameters };
    } catch (error) {
      await databases.close();
      throw error;
    }
  }

  async #closeIfUnused(): Promise<void> {
    const running = this.#running;
    if (running === undefined || this.#members.runningCount > 0) return;
    this.#running = undefined;
    await running.server.close();
    await running.databases.close();
  }

  /** One that does not run yet, with all writes that were answered. */
  async fork(): Promise<Instance> {
    await this.#bare("fork").checkpoint();
    return new Instance(this.#values?.fork(), this.#disk.fork());
  }

  async reset(): Promise<void> {
    const databases = this.#bare("reset");
    const disk = this.#origin.fork();
    this.#values?.reset();
    await databases.replace(disk);
    this.#disk = disk;
  }

  #bare(call: string): MemoryDatabases {
    const databases = this.#running?.databases;
    if (databases instanceof MemoryDatabases) return databases;
    throw badOption(`${call} requires a running server that uses neither dbPath nor auth`);
  }
}

/** Those that KVS does not know have no effect, as the other flags of `mongod` have none. @throws {KvsError} `BAD_OPTION`. */
function parametersOf({ parameters: given }: Settings): ServerParameters {
  const parameters = new ServerParameters();
  const known = new Map(given.filter(([name]) => parameters.has(name)));
  try {
    if (known.size > 0) parameters.set(known);
  } catch (error) {
    throw isKvsError(error) ? badOption(`invalid instance.args: ${withoutCode(error)}`) : error;
  }
  return parameters;
}

/** The engine looks once a second by itself, so that second is no part of the pause. */
function expiryPauseMsOf({ values }: ServerParameters): number {
  return values.ttlMonitorEnabled ? 1000 * (values.ttlMonitorSleepSecs - 1) : Infinity;
}
