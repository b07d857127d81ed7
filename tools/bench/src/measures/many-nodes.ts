/**
 * What nodes cost each other. All of them share one machine, so rates would only show its cores. The rows count processor
 * time and bytes instead, as Linux reports them for each process.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MongoClient } from "mongodb";
import { cpuMicrosOf, untilIdle } from "../cpu.ts";
import { runCallers } from "../load.ts";
import { memoryOf } from "../process-memory.ts";
import { FLEET_SETTINGS, type FleetOptions, KvsFleet } from "../servers/kvs-fleet.ts";
import { median, spreadOf } from "../statistics.ts";
import { type Measure, type RunContext } from "../suite.ts";
import { diskBytesOf } from "./space.ts";

const FULL = {
  voters: 5,
  replicas: 95,
  rounds: 3,
  puts: 10_000,
  reads: 20_000,
  idleMs: 10_000,
  documents: 100_000,
};
const QUICK = {
  voters: 1,
  replicas: 1,
  rounds: 1,
  puts: 500,
  reads: 64,
  idleMs: 100,
  documents: 100,
};
type Sizes = typeof FULL;

const REPLICA_COUNTS = [1, 3, 9, 27];
/** Each has one relay. */
const REGIONS = 5;
const CALLERS = 64;
const KEYS = 1000;
const VALUE = "x".repeat(100);

/** The studies measure the CPU time of the leader's process, so the leader must stay while a hundred nodes share the cores. */
const FIXED_LEADER = [...FLEET_SETTINGS, "--election-timeout=3s", "--heartbeat-interval=500ms"];
/** A single server with the settings of docs/operating/regions.md, "Use more cores". */
const SINGLE: FleetOptions = { voters: 1, hasGateways: true, settings: ["--total-memory", "2GB"] };

/** The figures of each round, by row. */
class Figures extends Map<string, number[]> {
  add(name: string, value: number): void {
    this.set(name, [...(this.get(name) ?? []), value]);
  }
}

type Study = (fleet: KvsFleet, sizes: Sizes, figures: Figures) => Promise<void>;

/** A study fills many rows, and runs once for all of them. */
class Studies {
  readonly #done = new Map<Study, Promise<Figures>>();

  figuresOf(study: Study, context: RunContext): Promise<Figures> {
    if (!this.#done.has(study)) this.#done.set(study, runStudy(study, context));
    return this.#done.get(study)!;
  }

  async close(): Promise<void> {}
}

export function manyNodes(): Measure[] {
  return [
    row(writes, "leader-cpu-100-by-5", "ratio"),
    row(writes, "leader-put-micros.5", "µs"),
    row(writes, "leader-put-micros.100", "µs"),
    row(writes, "replica-put-micros", "µs"),
    row(writes, "voter-put-bytes", "bytes"),
    row(writes, "replica-put-bytes", "bytes"),
    row(writes, "leader-idle-percent", "%"),
    row(writes, "replica-idle-percent", "%"),
    row(writes, "leader-idle-bytes", "bytes/s"),
    row(writes, "replica-idle-bytes", "bytes/s"),
    ...["replica", "voter", "leader"].flatMap((node) =>
      REPLICA_COUNTS.map((count) => row(reads, `${node}-read-micros.${count}`, "µs")),
    ),
    ...["get", "lone-get", "stale-get", "find-one", "put"].flatMap((work) =>
      ["alone", "server", "replica"].map((node) => row(cores, `cores.${work}-${node}`, "µs")),
    ),
    ...["memory", "disk"].flatMap((room) =>
      ["server", "replica"].map((node) => row(cores, `cores.${room}-${node}`, "MB")),
    ),
  ];
}

function row(study: Study, name: string, unit: string): Measure {
  return {
    id: `cloud.${name}`,
    unit,
    better: "less",
    samples: 1,
    prepare: async () =>
      process.platform === "linux"
        ? { type: "ready" }
        : { type: "unavailable", reason: "it needs Linux's /proc" },
    run: async (context) => {
      const values = (await context.subjects.keep(Studies).figuresOf(study, context)).get(name)!;
      return { value: median(values), spread: spreadOf(values) };
    },
  };
}

async function runStudy(study: Study, { folder, isQuick }: RunContext): Promise<Figures> {
  const sizes = isQuick ? QUICK : FULL;
  const figures = new Figures();
  const options = study === cores ? SINGLE : { ...sizes, settings: FIXED_LEADER };
  await using fleet = await KvsFleet.start(join(folder, `fleet-${study.name}`), options);
  await study(fleet, sizes, figures);
  return figures;
}

/** The same puts with the voters alone, and with replicas behind relays. A round ends when every replica has them all. */
async function writes(fleet: KvsFleet, sizes: Sizes, figures: Figures): Promise<void> {
  const { puts, rounds, idleMs } = sizes;
  const round = (): Promise<Costs> => costsOf(fleet, puts, () => putAll(fleet, puts));
  await putAll(fleet, 2 * rounds * puts); // compiles the code
  for (let left = rounds; left > 0; left--)
    figures.add("leader-put-micros.5", (await round()).leader.micros);
  const aloneMicros = median(figures.get("leader-put-micros.5")!);

  await fleet.growTo(sizes.replicas, (at) => `region-${at % REGIONS}`);
  await round();
  for (let left = rounds; left > 0; left--) {
    const { leader, voters, replicas } = await round();
    figures.add("leader-cpu-100-by-5", leader.micros / aloneMicros);
    figures.add("leader-put-micros.100", leader.micros);
    figures.add("replica-put-micros", replicas.micros / sizes.replicas);
    figures.add("voter-put-bytes", voters.bytes / Math.max(1, sizes.voters - 1));
    figures.add("replica-put-bytes", replicas.bytes / sizes.replicas);
  }

  await fleet.untilListed();
  for (let left = rounds; left > 0; left--) {
    const { leader, replicas } = await costsOf(fleet, idleMs / 1000, () => sleep(idleMs));
    figures.add("leader-idle-percent", leader.micros / 10_000);
    figures.add("replica-idle-percent", replicas.micros / 10_000 / sizes.replicas);
    figures.add("leader-idle-bytes", leader.bytes);
    figures.add("replica-idle-bytes", replicas.bytes / sizes.replicas);
  }
}

/** Linearizable gets, the only reads that cost other nodes anything. Each replica has a client with 64 callers. */
async function reads(fleet: KvsFleet, sizes: Sizes, figures: Figures): Promise<void> {
  await putAll(fleet, KEYS);
  for (const count of REPLICA_COUNTS) {
    await fleet.growTo(Math.min(count, sizes.replicas));
    const clients = await Promise.all(fleet.replicas.map((name) => fleet.connectTo(name)));
    const readAll = (): Promise<unknown> =>
      Promise.all(
        clients.map(({ kv }) => runCallers(CALLERS, sizes.reads, (at) => kv.get(keyOf(at)))),
      );
    await readAll();
    for (let left = sizes.rounds; left > 0; left--) {
      const { leader, voters, replicas } = await costsOf(
        fleet,
        clients.length * sizes.reads,
        readAll,
      );
      figures.add(`replica-read-micros.${count}`, replicas.micros);
      figures.add(`voter-read-micros.${count}`, voters.micros);
      figures.add(`leader-read-micros.${count}`, leader.micros);
    }
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** The same work on a single server alone, and then with one replica, which gets all the reads. */
async function cores(fleet: KvsFleet, sizes: Sizes, figures: Figures): Promise<void> {
  const server = fleet.voters[0]!;
  await runCallers(1, sizes.documents / 100, (batch) =>
    fleet.database
      .collection("items")
      .insertMany(Array.from({ length: 100 }, (_, at) => ({ _id: 100 * batch + at, text: VALUE }))),
  );
  for await (const [work, { leader }] of roundsAt(fleet, server, sizes))
    figures.add(`cores.${work}-alone`, leader.micros);

  await fleet.growTo(1);
  const replica = fleet.replicas[0]!;
  for await (const [work, { leader, replicas }] of roundsAt(fleet, replica, sizes)) {
    figures.add(`cores.${work}-server`, leader.micros);
    figures.add(`cores.${work}-replica`, replicas.micros);
  }
  for (const [node, name] of Object.entries({ server, replica })) {
    figures.add(`cores.memory-${node}`, memoryOf(fleet.node(name).pid).residentMb);
    figures.add(`cores.disk-${node}`, diskBytesOf(fleet.folderOf(name)) / 2 ** 20);
  }
}

/** The costs of an operation in each round of each kind of work. All reads go to the node `name`. */
async function* roundsAt(
  fleet: KvsFleet,
  name: string,
  sizes: Sizes,
): AsyncGenerator<[work: string, costs: Costs]> {
  const { mongodbUrl, pid } = fleet.node(name);
  await using client = await fleet.connectTo(name);
  await using driver = new MongoClient(
    `${mongodbUrl}/?directConnection=true&readPreference=nearest`,
  );
  const items = driver.db("default").collection<{ _id: number }>("items");
  const get = (at: number): Promise<unknown> => client.kv.get(keyOf(at));
  const getStale = (at: number): Promise<unknown> =>
    client.kv.get(keyOf(at), { consistency: "bounded" });
  const findOne = (at: number): Promise<unknown> => items.findOne({ _id: at });
  // Linux counts in steps of 10 ms, so cheaper operations need longer rounds.
  const works: [string, number, (count: number) => Promise<unknown>][] = [
    ["put", 2 * sizes.puts, (count) => putAll(fleet, count)],
    ["get", 5 * sizes.reads, (count) => runCallers(CALLERS, count, get)],
    ["lone-get", sizes.reads / 4, (count) => runCallers(1, count, get)],
    ["stale-get", 5 * sizes.reads, (count) => runCallers(CALLERS, count, getStale)],
    ["find-one", sizes.reads / 2, (count) => runCallers(CALLERS, count, findOne)],
  ];
  for (const [work, count, run] of works) {
    await run(2 * count); // compiles the code
    await untilIdle(pid);
    for (let left = sizes.rounds; left > 0; left--)
      yield [work, await costsOf(fleet, count, () => run(count))];
  }
}

async function putAll(fleet: KvsFleet, count: number): Promise<void> {
  await runCallers(CALLERS, count, (at) => fleet.database.kv.put(keyOf(at), VALUE));
  await fleet.untilCaughtUp();
}

function keyOf(at: number): string {
  return `key-${KEYS + (at % KEYS)}`;
}

/** Processor time, and bytes received. */
interface Cost {
  readonly micros: number;
  readonly bytes: number;
}

/** `voters` are those that do not lead. Each group is summed. */
type Costs = Readonly<Record<"leader" | "voters" | "replicas", Cost>>;

/** What the nodes spend while `work` runs, divided by `units`. It repeats the work if the leader has changed. */
async function costsOf(
  fleet: KvsFleet,
  units: number,
  work: () => Promise<unknown>,
): Promise<Costs> {
  const leader = await fleet.leader();
  const meter = (names: readonly string[]): (() => Cost) => {
    const pids = names.map((name) => fleet.node(name).pid);
    const sum = (of: (pid: number) => number): number =>
      pids.reduce((all, pid) => all + of(pid), 0);
    const [micros, bytes] = [sum(cpuMicrosOf), sum(bytesReadBy)];
    return () => ({
      micros: (sum(cpuMicrosOf) - micros) / units,
      bytes: (sum(bytesReadBy) - bytes) / units,
    });
  };
  const ofLeader = meter([leader]);
  const ofVoters = meter(fleet.voters.filter((name) => name !== leader));
  const ofReplicas = meter(fleet.replicas);
  await work();
  const costs = { leader: ofLeader(), voters: ofVoters(), replicas: ofReplicas() };
  return (await fleet.leader()) === leader ? costs : costsOf(fleet, units, work);
}

/** From sockets and files. The data fit into the cache, so nearly all are from sockets. */
function bytesReadBy(pid: number): number {
  return Number(/^rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, "utf8"))![1]);
}
