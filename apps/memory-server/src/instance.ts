import { type Environment, MemoryDisk, hashesOf, isKvsError } from "@kvs/env";
import { Gateway } from "@kvs/mongodb";
import { createNodeEnvironment } from "@kvs/node";
import { scramVerifier } from "@kvs/protocol";
import { ReplicatedNode, Server } from "@kvs/server";
import { GatewayNetwork } from "./gateway-network.ts";
import { MemoryDatabases } from "./memory-databases.ts";
import { type Settings, type User, badOption } from "./settings.ts";

/** Suites make a database for each test, and do not wait long for a command when they end. */
const LIMITS = { databasesMax: 10_000, closeGraceMs: 1000 };
/** The defaults would fill 64 MiB for each log at the first start. */
const NODE_STORE = { memoryBytes: 32 << 20, segmentBytes: 1 << 20, checkpointLogBytes: 8 << 20 };
/** The least that drivers accept. The passwords of tests are no secrets. */
const SCRAM_ITERATIONS = 4096;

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
  #disk: MemoryDisk;
  #running: Running | undefined;

  constructor(origin: MemoryDisk = new MemoryDisk()) {
    this.#origin = origin;
    this.#disk = origin.fork();
  }

  get port(): number | undefined {
    return this.#running?.port;
  }

  /** @throws {KvsError} as `ReplicatedNode.open` and `Gateway.start`. Nothing is left open. */
  async start(settings: Settings, port: number, isPortFixed: boolean): Promise<void> {
    const { folder, users, setName } = settings;
    const real = createNodeEnvironment();
    const network = new GatewayNetwork(real, settings.host, isPortFixed);
    const environment = { ...real, network, ...(folder === undefined && { disk: this.#disk }) };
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
      const gateway = await Gateway.start(environment, { door: server.door, port, setName });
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

  /** A disk with all writes that were answered. */
  async snapshot(): Promise<MemoryDisk> {
    await this.#bare("fork").checkpoint();
    return this.#disk.fork();
  }

  async reset(): Promise<void> {
    const disk = this.#origin.fork();
    await this.#bare("reset").replace(disk);
    this.#disk = disk;
  }

  #bare(call: string): MemoryDatabases {
    const databases = this.#running?.databases;
    if (databases instanceof MemoryDatabases) return databases;
    throw badOption(`${call} needs a running server without dbPath and without auth`);
  }
}

function openNode(environment: Environment, folder: string | undefined): Promise<ReplicatedNode> {
  return ReplicatedNode.open(environment, {
    cluster: { nodeName: "node-1", nodes: [{ name: "node-1", host: "127.0.0.1", port: 5000 }] },
    store: { path: folder ?? "data", ...NODE_STORE },
    onFailure: (error) =>
      environment.clock.defer(() => {
        throw error;
      }),
  });
}

async function addUser(environment: Environment, node: ReplicatedNode, user: User): Promise<void> {
  const { name, password, roles: grant } = user;
  const hashes = hashesOf(environment);
  const verifier = await scramVerifier(hashes, environment.random, password, SCRAM_ITERATIONS);
  try {
    await node.accounts.change({ action: "createUser", name, grant, verifier }, {});
  } catch (error) {
    if (!isKvsError(error, "ACCOUNT_EXISTS")) throw error;
  }
}
