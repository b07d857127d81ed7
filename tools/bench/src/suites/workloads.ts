import { untilIdle } from "../cpu.ts";
import { type Sample } from "../sample.ts";
import { type Subject } from "../subjects.ts";
import { type Contender, type Measure, type RunContext, type Suite } from "../suite.ts";
import { openKvsEmbedded, openKvsServer } from "../workloads/kvs-system.ts";
import { openReplicatedMongodb, openStandaloneMongodb } from "../workloads/mongodb-system.ts";
import { openPostgres } from "../workloads/postgres-system.ts";
import { openSqlite } from "../workloads/sqlite-system.ts";
import { type OpenSystem, type System } from "../workloads/system.ts";
import { Tpcc } from "../workloads/tpcc/tpcc.ts";
import { YCSB_WORKLOADS, Ycsb } from "../workloads/ycsb.ts";

/** Each makes about 120 MB of JSON. With their indexes and overhead, they fit in the cache of every system. */
const YCSB_RECORDS = 100_000;
const TPCC_WAREHOUSE = { items: 100_000, customers: 3000 };
const TPCC_TRANSACTIONS = 3000;
/** A quick run has these in all rows, which therefore share their servers. */
const QUICK_YCSB_RECORDS = 200;
const QUICK_TPCC_SIZE = { warehouses: 2, items: 50, customers: 20 };

/** The end of a row's name, and how many times the data it has. */
const SIZES = [
  ["", 1],
  ["-10x", 10],
] as const;

/** KVS and its peers. */
interface Lineup {
  /** The beginning of a row's name. */
  readonly prefix: string;
  readonly ours: OpenSystem;
  readonly peers: Readonly<Record<string, OpenSystem>>;
}

const EMBEDDED: Lineup = {
  prefix: "embedded-",
  ours: openKvsEmbedded,
  peers: { sqlite: openSqlite },
};

function servers(mongodb: OpenSystem): Lineup {
  return { prefix: "", ours: openKvsServer, peers: { mongodb, postgresql: openPostgres } };
}

export const workloadsSuite: Suite = {
  name: "workloads",
  description: "YCSB and TPC-C: a server beside MongoDB and PostgreSQL, embedded beside SQLite",
  measures: [
    ...[servers(openStandaloneMongodb), EMBEDDED].flatMap(ycsbMeasures),
    ...[servers(openReplicatedMongodb), EMBEDDED].flatMap(tpccMeasures),
  ],
};

function ycsbMeasures(lineup: Lineup): Measure[] {
  const quick: Load<Ycsb> = (system) => Ycsb.load(system, QUICK_YCSB_RECORDS);
  return SIZES.flatMap(([suffix, times]) => {
    const full: Load<Ycsb> = (system) => Ycsb.load(system, times * YCSB_RECORDS);
    return Object.entries(YCSB_WORKLOADS).map(([letter, workload]) =>
      measureOf(`ycsb-${letter}${suffix}`, lineup, { quick, full }, (ycsb) => ({
        run: ycsb.sampler(workload),
      })),
    );
  });
}

function tpccMeasures(lineup: Lineup): Measure[] {
  const quick: Load<Tpcc> = (system) => Tpcc.load(system, QUICK_TPCC_SIZE);
  return SIZES.map(([suffix, warehouses]) => {
    const full: Load<Tpcc> = (system) => Tpcc.load(system, { ...TPCC_WAREHOUSE, warehouses });
    return measureOf(`tpcc${suffix}`, lineup, { quick, full }, (tpcc) => ({
      run: (context) => tpcc.run(context.operations(TPCC_TRANSACTIONS)),
      check: () => tpcc.check(),
    }));
  });
}

/** Fills an empty system. Rows with the same function share its data. */
type Load<Data> = (system: System) => Promise<Data>;

/** The samples of one row on one system. */
interface Run {
  run(context: RunContext): Promise<Sample>;
  /** Follows the last sample. Between samples, its reading of all the data would change what is in the cache. */
  check?(): Promise<void>;
}

function measureOf<Data>(
  name: string,
  lineup: Lineup,
  loads: Readonly<Record<"quick" | "full", Load<Data>>>,
  begin: (data: Data) => Run,
): Measure {
  const contender = (open: OpenSystem): Contender => {
    let run: Run;
    return {
      prepare: async (context) => {
        const load = context.isQuick ? loads.quick : loads.full;
        const loaded = await context.subjects.keep(LoadedSystems).get(open, load, context);
        if (typeof loaded === "string") return { type: "unavailable", reason: loaded };
        run = begin(loaded.data);
        const { note } = loaded.system;
        return {
          type: "ready",
          dispose: () => run.check?.(),
          ...(note !== undefined && { note }),
        };
      },
      run: (context) => run.run(context),
    };
  };
  return {
    id: `workloads.${lineup.prefix}${name}`,
    unit: "1/s",
    ...contender(lineup.ours),
    peers: Object.entries(lineup.peers).map(([peer, open]) => ({ name: peer, ...contender(open) })),
  };
}

interface Loaded<Data> {
  readonly system: System;
  readonly data: Data;
}

/** Keeps systems open for as long as the rows ask for the same data: to load them takes longer than a row does. */
class LoadedSystems implements Subject {
  #load: Load<unknown> | undefined;
  readonly #systems = new Map<OpenSystem, System>();
  readonly #data = new Map<System, unknown>();

  async get<Data>(
    open: OpenSystem,
    load: Load<Data>,
    context: RunContext,
  ): Promise<Loaded<Data> | string> {
    if (load !== this.#load) await this.close();
    this.#load = load;
    const system = this.#systems.get(open) ?? (await open(context));
    if (typeof system === "string") return system;
    if (!this.#systems.has(open)) {
      this.#systems.set(open, system);
      this.#data.set(system, await load(system));
      await system.settle();
      if (!context.isQuick) await untilIdle(system.pid);
    }
    return { system, data: this.#data.get(system) as Data };
  }

  async close(): Promise<void> {
    for (const system of this.#systems.values()) await system.close();
    this.#systems.clear();
    this.#data.clear();
  }
}
