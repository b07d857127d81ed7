/**
 * What the nodes of a cluster send each other: idle, under writes, and under reads on the nodes that do not lead.
 *
 * Requests arrive at random moments, each in a turn of its own, as those of many clients do. Turns take no time in a
 * simulation, so it batches less than a real server, and counts more messages.
 */
import { type Random, pick } from "@kvs/env/internal";
import { type ReadOptions } from "@kvs/protocol";
import { type RaftNode, payloadAt } from "@kvs/raft";
import { type Scenario, type SeedOptions, type SeedResult } from "../scenario.ts";
import { DATABASE } from "./cluster/node-process.ts";
import { GrownCluster } from "./nodes/grown-cluster.ts";
import { TrafficMeter } from "./nodes/traffic-meter.ts";

const NODES = 100;
/** What a node may send in a second, beyond the entries of the log. */
const OVERHEAD_BYTES_MAX = 1_000_000;
/** A load lasts so long, or for so many requests a node. */
const LOAD_MS = 200;
const REQUESTS_MAX = 300;
const IDLE_MS = 1000;
/** Requests a second. */
const WRITE_RATES = [100, 1000, 5000, 20_000];
const READ_RATES = [1000, 10_000, 100_000];
const VALUE = "x".repeat(100);

const READS: Readonly<Record<string, ReadOptions>> = {
  linearizable: {},
  bounded: { consistency: "bounded" },
};

export const trafficScenario: Scenario = {
  name: "traffic",
  description: "what a hundred servers send each other: idle, under writes, under reads",
  faultKinds: [],
  hasNodes: true,
  run: (seed, options) => new TrafficRun(seed, options).run(),
};

class TrafficRun {
  readonly #cluster: GrownCluster;
  readonly #random: Random;
  readonly #meter = new TrafficMeter();
  #requests = 0;

  constructor(seed: number, options: SeedOptions) {
    this.#cluster = new GrownCluster({
      ...options,
      seed,
      nodes: options.nodes ?? NODES,
      environmentOf: (name, world) => this.#meter.watch(name, world),
    });
    this.#random = this.#cluster.simulation.random.split("traffic");
  }

  async run(): Promise<SeedResult> {
    const result = await this.#cluster.run(() => this.#measureAll());
    return { ...result, operations: this.#requests };
  }

  async #measureAll(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.grow();
    const { kv } = await cluster.connect();
    await kv.put("read", VALUE);
    await cluster.sleep(IDLE_MS);
    await this.#measure("idle", () => cluster.sleep(IDLE_MS));
    for (const rate of WRITE_RATES) {
      await this.#load(`writes.${rate}`, rate, () => kv.put(this.#requests, VALUE));
    }
    cluster.figure("entry-of-a-put.bytes", lastEntryBytes((await cluster.untilLed()).raft));
    const followers = [...cluster.nodes.values()].filter(({ isLeading }) => !isLeading);
    const databases = await Promise.all(followers.map((node) => node.open(DATABASE)));
    for (const [name, options] of Object.entries(READS)) {
      for (const rate of READ_RATES) {
        const read = (): Promise<unknown> => pick(this.#random, databases).kv.get("read", options);
        await this.#load(`${name}.${rate}`, rate, read);
      }
    }
    await cluster.verify();
  }

  /** Makes so many requests a second, whether or not earlier ones are answered. */
  async #load(name: string, rate: number, request: () => Promise<unknown>): Promise<void> {
    const cluster = this.#cluster;
    const count = Math.min((rate * LOAD_MS) / 1000, REQUESTS_MAX * cluster.names.length);
    const loadMs = (1000 * count) / rate;
    let waitedMs = 0;
    const ask = async (): Promise<void> => {
      const atMs = loadMs * this.#random.nextFloat();
      await new Promise<void>((resolve) => cluster.simulation.after(atMs, resolve));
      const beganMs = cluster.nowMs;
      this.#requests++;
      await request();
      waitedMs += cluster.nowMs - beganMs;
    };
    await this.#measure(name, () =>
      Promise.all([cluster.sleep(loadMs), ...Array.from({ length: count }, ask)]),
    );
    cluster.figure(`${name}.mean-wait-µs`, (1000 * waitedMs) / count);
  }

  async #measure(name: string, body: () => Promise<unknown>): Promise<void> {
    const cluster = this.#cluster;
    await cluster.untilCaughtUp(cluster.names);
    const leader = await cluster.untilLed();
    const [fromMs, fromIndex] = [cluster.nowMs, leader.raft.core.lastIndex];
    this.#meter.take();
    await body();
    const counts = this.#meter.take();
    const seconds = (cluster.nowMs - fromMs) / 1000;
    const { sentBytes, messages } = counts.get(leader.name) ?? { sentBytes: 0, messages: 0 };
    const others = [...counts].filter(([each]) => each !== leader.name);
    const otherBytes = Math.max(0, ...others.map(([, each]) => each.sentBytes));
    const overheadBytes = sentBytes - sentEntryBytes(leader.raft, fromIndex);
    cluster.figure(`${name}.leader-messages/s`, messages / seconds);
    cluster.figure(`${name}.leader-kB/s`, overheadBytes / seconds / 1000);
    cluster.figure(`${name}.follower-kB/s`, otherBytes / seconds / 1000);
    if (Math.max(overheadBytes, otherBytes) / seconds <= OVERHEAD_BYTES_MAX) return;
    const facts = `${name}: ${Math.round(Math.max(overheadBytes, otherBytes) / seconds)} bytes a second`;
    cluster.notes.broke("a node sends at most 1 MB/s beyond the data", facts);
  }
}

function lastEntryBytes({ core: { state, lastIndex } }: RaftNode): number {
  return payloadAt(state.log.read(lastIndex, lastIndex, Infinity)![0]!, lastIndex).length;
}

/** The bytes of the entries behind `fromIndex`, once for each peer that they were sent to. */
function sentEntryBytes({ core }: RaftNode, fromIndex: number): number {
  const { log, leading } = core.state;
  let bytes = 0;
  for (const { nextIndex } of leading!.others) {
    if (nextIndex - 1 <= fromIndex) continue;
    for (const { offsets } of log.read(fromIndex + 1, nextIndex - 1, Infinity)!) {
      bytes += offsets.at(-1)! - offsets[0]!;
    }
  }
  return bytes;
}
