import { MemoryDisk } from "@kvs/env";
import { Gateway } from "@kvs/mongodb";
import { createNodeEnvironment } from "@kvs/node";
import { type ReplicatedNode, Server } from "@kvs/server";
import { GatewayNetwork } from "./gateway-network.ts";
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
  readonly port: number;
}

/**
 * One server with its gateway. Users and a folder need a cluster of one, whose folder `kvs-server` can open, too. All
 * others get a bare engine, which opens quickly enough for forks.
 */
export class Instance {
  /** The data that it began with. Never written. */
  readonly #origin: MemoryDisk;
  readonly #values: SeededValues | undefined;
  #disk: MemoryDisk;
  #running: Running | undefined;

  constructor(values: SeededValues | undefined, origin: MemoryDisk = new MemoryDisk()) {
    this.#origin = origin;
    this.#values = values;
    this.#disk = origin.fork();
  }

  get port(): number | undefined {
    return this.#running?.port;
  }

  /** @throws {KvsError} as `ReplicatedNode.open` and `Gateway.start`. Nothing is left open. */
  async start(settings: Settings, port: number, isPortFixed: boolean): Promise<void> {
    const { folder, users, setName, hasTestCommands: testCommands } = settings;
    const real = createNodeEnvironment();
    const network = new GatewayNetwork(real, settings.host, isPortFixed);
    const disk = folder === undefined ? this.#disk : real.disk;
    const environment = { ...real, network, disk, valueSource: this.#values };
    const isBare = folder === undefined && users.length === 0;
    const node = isBare ? undefined : await openNode(environment, folder);
    const databases = node ?? (await MemoryDatabases.open(environment));
    let server: Server | undefined;
    try {
      for (const user of users) await addUser(environment, node!, user);
      server = await Server.start(environment, {
        databases,
        limits: LIMITS,
        login: { mode: users.length > 0 ? "required" : "optional" },
        ...(node && { clusterControl: node, nodeId: node.name }),
      });
      const { door } = server;
      const options = { door, port, setName, testCommands, isolation: "snapshot" } as const;
      const gateway = await Gateway.start(environment, options);
      this.#running = { databases, network, server, port: gateway.port };
    } catch (error) {
      await server?.close();
      await databases.close();
      throw error;
    }
  }

  async stop(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    await running?.network.untilWatched();
    await running?.server.close();
    await running?.databases.close();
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
    throw badOption(`${call} needs a running server without dbPath and without auth`);
  }
}
