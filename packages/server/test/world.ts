import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type MemoryBudget, sleep } from "@kvs/env";
import { type Database, type DatabaseProvider } from "@kvs/protocol";
import { Simulation, type SimulationOptions } from "@kvs/sim";
import { Server } from "../src/server/server.ts";
import { type ServerOptions } from "../src/server/server-options.ts";
import {
  type EngineDatabase,
  EngineDatabases,
  type EngineDatabasesOptions,
  EngineStorage,
} from "../src/testing/engine-databases.ts";
import { Peer } from "./peer.ts";

export interface WorldOptions extends Partial<SimulationOptions> {
  readonly server?: Partial<ServerOptions>;
  readonly memory?: EngineDatabasesOptions;
  /** What the server's requests may hold together. Default: what they need. */
  readonly budget?: MemoryBudget;
  /** Makes a database that was opened behave otherwise. */
  readonly change?: (database: EngineDatabase, environment: Environment) => void;
}

/** A server on the host `server`, and a body that runs on the host `client`. */
export interface World {
  readonly simulation: Simulation;
  /** Of the client. */
  readonly environment: Environment;
  readonly server: Server;
  readonly databases: EngineDatabases;
  readonly storage: EngineStorage;
  /** Opens a connection; says hello unless told not to. */
  readonly peer: (options?: {
    readonly hello?: boolean;
    readonly database?: string;
  }) => Promise<Peer>;
  /** The value of a series of the metrics, by its name and labels as they are printed. */
  readonly metric: (series: string) => number;
  readonly sleep: (ms: number) => Promise<void>;
}

/** Runs a body beside a server, in virtual time, until the body ends. */
export async function withServer(
  options: WorldOptions,
  body: (world: World) => Promise<void>,
): Promise<Simulation> {
  const { server: serverOptions, memory, budget, change, ...simulationOptions } = options;
  const simulation = new Simulation({ seed: 1, ...simulationOptions });
  const storage = memory?.storage ?? new EngineStorage();
  let server: Server | undefined;
  let databases: EngineDatabases | undefined;
  const isStarted = (): boolean => server !== undefined;
  let isDone = false;
  simulation.addHost("server", {
    main: async (bare) => {
      const environment = budget === undefined ? bare : { ...bare, memory: budget };
      const opened = new EngineDatabases(environment, { ...memory, storage });
      databases = opened;
      const engine = await opened.engine();
      const provider: DatabaseProvider = {
        transactionFigures: () => engine.transactionFigures(),
        open: async (name) => {
          const database = await opened.open(name);
          change?.(database, environment);
          return database;
        },
      };
      server = await Server.start(environment, {
        databases: provider,
        host: "server",
        insecure: true,
        ...serverOptions,
      });
    },
  });
  simulation.addHost("client", {
    main: async (environment) => {
      while (!isStarted()) await sleep(environment.clock, 1);
      const started = server!;
      await body({
        simulation,
        environment,
        server: started,
        databases: databases!,
        storage,
        peer: (peerOptions) => Peer.open(environment, peerOptions),
        metric: (series) => readMetric(started, series),
        sleep: (ms) => sleep(environment.clock, ms),
      });
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 3_600_000 });
  if (!isDone) throw new Error("the body did not end within a virtual hour");
  return simulation;
}

function readMetric(server: Server, series: string): number {
  for (const line of server.metrics().split("\n")) {
    if (line.startsWith(`${series} `)) return Number(line.slice(series.length + 1));
  }
  throw new Error(`there is no series ${series}`);
}

/** How many keys with values a database has. */
export async function countKeys({ kv }: Database): Promise<number> {
  let count = 0;
  for await (const { value } of kv.scan()) count += Number(value !== undefined);
  return count;
}

/** The encoded key that is this text. */
export function keyOf(text: string): Uint8Array {
  return new Uint8Array([0x40, ...encodeUtf8(text), 0]);
}
