/**
 * One seed: three voters, and in turn no further copy, a learner, a read replica or a standby. The schedule starts one
 * verification after the other, while a client writes keys and documents that expire.
 *
 *   disturb  in a drawn order, each when a step of rows or indexes is ordered: index builds and drops, a compaction,
 *            an outage that may need a snapshot, and a rolling upgrade that raises the format
 *   agree    all copies agree, and no run has raised an alarm
 *   spoil    at every fifth seed one copy gets a wrong row, which must raise every alarm, be named and be repaired;
 *            at the seed after it, all copies get a wrong index entry, which must be found
 *
 * A probe `verify.EVENT.TASK` counts the events that came while a step with that task was open.
 */
import { type ConnectedDatabase } from "@kvs/client";
import { newestFormat } from "@kvs/codec/internal";
import {
  type Environment,
  type Random,
  createRandom,
  pick,
  shuffle,
  within,
} from "@kvs/env/internal";
import { type ReplicatedNode, type ReplicatedNodeOptions } from "@kvs/server";
import { BatchReader, MUTATION_DELETE, type Store } from "@kvs/txn/internal";
import { type SeedOptions, type SeedResult } from "../../scenario.ts";
import { ROLLING_FAULT } from "../cluster/rolling-restart.ts";
import { untilAnswered } from "../cluster/until-answered.ts";
import {
  ALARMS,
  NO_FALSE_ALARM,
  describeReport,
  verifyRow,
  watchRuns,
} from "../cluster/verify-copies.ts";
import { GrownCluster } from "../nodes/grown-cluster.ts";
import { FOLLOWER, startFollower } from "./follower.ts";

const OUTAGE_FAULT = "process.outage";
const ROW_FAULT = "store.wrong-row";
const ENTRY_FAULT = "store.wrong-entry";
export const VERIFY_FAULTS: readonly string[] = [
  OUTAGE_FAULT,
  ROLLING_FAULT,
  ROW_FAULT,
  ENTRY_FAULT,
];

const FURTHER_COPIES = ["none", "learner", "read-replica", "standby"] as const;
const SEEDS_PER_WRONG_ROW = 5;
const DOCUMENTS = 20;
const THINK_MS_MAX = 200;
const STALL_MS = 20;
const FILL_MS = 20;
const SNAPSHOT_ENTRIES = 20;
/** Only expiry deletes the rows whose keys contain these texts. */
const EXPIRING = { key: "expiring-key", document: "expiring-document" } as const;
const RIGHT = "the right value";

export class VerifyRun {
  readonly #cluster: GrownCluster;
  readonly #random: Random;
  readonly #further: (typeof FURTHER_COPIES)[number];
  readonly #partBytes: number;
  readonly #upgraded = new Set<string>();
  #database!: ConnectedDatabase;
  #follower: { readonly store: Store } | undefined;
  /** The alarms since a row was spoiled. Before that, each alarm is a violation. */
  #alarms: Set<string> | undefined;
  #stepOrdered = Promise.withResolvers<void>();
  #isBusy = true;
  #writeCount = 0;

  constructor(seed: number, options: SeedOptions) {
    const random = createRandom(seed).split("verify");
    this.#random = random;
    this.#further = FURTHER_COPIES[seed % FURTHER_COPIES.length]!;
    this.#partBytes = pick(random, [400, 800]);
    this.#cluster = new GrownCluster({
      ...options,
      seed,
      nodes: this.#further === "learner" ? 4 : 3,
      knobs: { buggify: true, shortcutsOff: "drawn" },
      node: { raft: { snapshotEntries: SNAPSHOT_ENTRIES, keptEntries: 5 } },
      verify: { intervalMs: 1, bytesPerSecond: 1000 * this.#partBytes },
      environmentOf: (name, world) => this.#environmentOf(name, world),
      storeOf: (name) => this.#storeOf(name),
      onStart: (node) => this.#watch(node),
    });
  }

  async run(): Promise<SeedResult> {
    const result = await this.#cluster.run(() => this.#live());
    return { ...result, operations: this.#writeCount };
  }

  get #followers(): string[] {
    return this.#further === "read-replica" || this.#further === "standby" ? [FOLLOWER] : [];
  }

  async #live(): Promise<void> {
    const cluster = this.#cluster;
    await this.#prepare();
    const writing = this.#keepWriting();
    const disturbances = [
      () => this.#changeIndexes(),
      () => this.#compact(),
      () => this.#loseNode(),
      () => this.#upgrade(),
    ];
    for (const disturb of shuffle(this.#random, disturbances)) {
      await this.#untilStep();
      await disturb();
    }
    await cluster.verify(this.#followers);
    if (cluster.simulation.seed % SEEDS_PER_WRONG_ROW === 0)
      await cluster.untilDone("a repair ends", this.#spoilAndRepair());
    if (cluster.simulation.seed % SEEDS_PER_WRONG_ROW === 1)
      await cluster.untilDone("a verification ends", this.#spoilIndex());
    this.#isBusy = false;
    await writing;
  }

  async #prepare(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.grow();
    const database = (this.#database = await cluster.connect());
    await database.collection("visits").createIndex({ due: 1 }, { expireAfterSeconds: 0 });
    const things = database.collection("things");
    await things.createIndex({ size: 1 });
    await things.insertMany(
      Array.from({ length: DOCUMENTS }, (_, at) => ({ _id: `${at}`, ...this.#drawFields() })),
    );
    if (this.#followers.length === 0) return;
    const { token } = this.#further === "standby" ? {} : await database.cluster().addNode({});
    const host = cluster.simulation.addHost(FOLLOWER);
    host.start(async (world) => {
      this.#follower = await startFollower(this.#environmentOf(FOLLOWER, world), {
        seeds: cluster.addresses,
        token,
        store: this.#storeOf(FOLLOWER),
        onFailure: (error) => host.failed(error),
      });
    });
    await this.#untilFollowing();
  }

  async #keepWriting(): Promise<void> {
    const [database, random, { environment, notes }] = [
      this.#database,
      this.#random,
      this.#cluster,
    ];
    const writes: readonly ((number: number) => Promise<unknown>)[] = [
      (number) =>
        database.kv.put(`${EXPIRING.key}-${number}`, number, { ttlMs: 1 + random.below(500) }),
      (number) =>
        database.collection("visits").insertOne({
          _id: `${EXPIRING.document}-${number}`,
          due: new Date(environment.clock.wallMs()),
        }),
      (number) =>
        database
          .collection("things")
          .updateOne({ _id: `${number % DOCUMENTS}` }, { $set: this.#drawFields() }),
    ];
    while (this.#isBusy) {
      await pick(
        random,
        writes,
      )(this.#writeCount++).catch((error: unknown) => notes.refused(error));
      this.#stepOrdered = Promise.withResolvers();
      await within(environment.clock, random.below(THINK_MS_MAX), this.#stepOrdered.promise);
    }
  }

  #drawFields(): { size: number; tags: number[]; text: string } {
    const random = this.#random;
    return {
      size: random.below(10),
      tags: [random.below(5), random.below(5)],
      text: "x".repeat(random.below(3000)),
    };
  }

  async #changeIndexes(): Promise<void> {
    const things = this.#database.collection("things");
    this.#note("index-build");
    await things.createIndex({ tags: 1 });
    await this.#untilStep();
    this.#note("index-drop");
    await things.dropIndex(pick(this.#random, ["tags_1", "size_1"]));
  }

  /** One node compacts at once. The others do so within seconds, if the leader asks them. */
  async #compact(): Promise<void> {
    const store = this.#storeAt(pick(this.#random, [...this.#cluster.names, ...this.#followers]));
    this.#note("compaction");
    await (this.#random.chance(0.5) ? store.compact() : this.#database.compact());
  }

  async #loseNode(): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    const name = pick(random, cluster.names);
    const { statePath, isLeading, raft } = cluster.nodes.get(name)!;
    this.#note(isLeading ? "loss-of-leader" : "loss-of-follower");
    cluster.simulation.countFault(OUTAGE_FAULT);
    cluster.lose(name, pick(random, ["kill", "crash"] as const));
    const isCutOff = (): boolean =>
      (cluster.leader?.raft.core.state.log.baseIndex ?? 0) > raft.core.lastIndex;
    // A cluster keeps its log for a read replica or a standby.
    const writesMax = this.#followers.length === 0 ? 2 * SNAPSHOT_ENTRIES : 1;
    for (let left = writesMax; left > 0 && !isCutOff(); left--) {
      await this.#database.kv.put("filler", this.#writeCount++);
      await cluster.sleep(FILL_MS);
    }
    cluster.simulation.host(name).restart();
    await cluster.untilCaughtUp([name]);
    if (cluster.nodes.get(name)!.statePath !== statePath) this.#note("snapshot");
  }

  async #upgrade(): Promise<void> {
    const cluster = this.#cluster;
    for (const name of shuffle(this.#random, [...cluster.names, ...this.#followers])) {
      this.#note("upgrade");
      cluster.simulation.countFault(ROLLING_FAULT);
      if (name === FOLLOWER) this.#follower = undefined;
      else await cluster.stop(name);
      this.#upgraded.add(name);
      cluster.simulation.host(name).restart();
      await (name === FOLLOWER ? this.#untilFollowing() : cluster.untilCaughtUp([name]));
    }
    await this.#untilStep();
    const { hooks, clock } = cluster.environment;
    const format = newestFormat(hooks) + 1;
    this.#note("format-raise");
    await untilAnswered(clock, async () => (await cluster.untilLed()).raiseFormat(format));
  }

  async #spoilAndRepair(): Promise<void> {
    const [cluster, database] = [this.#cluster, this.#database];
    const name = this.#followers[0] ?? pick(this.#random, cluster.names);
    const alarms = (this.#alarms = new Set());
    cluster.simulation.countFault(ROW_FAULT);
    misapply(this.#storeAt(name), RIGHT);
    await database.kv.put("spoiled", RIGHT);
    let found = await database.verify();
    // A run that was under way may have passed the row before it was written.
    if (found.isScheduled && found.verdict === "ok") found = await database.verify();
    const odd = found.copies
      .filter(({ state }) => state !== "agrees")
      .map((copy) => [copy.name, copy.difference?.kind, copy.difference?.key, copy.isQuarantined]);
    if (odd.join() !== `${name},altered,"spoiled",true` || alarms.size < ALARMS.length)
      cluster.notes.broke(
        "a wrong row is named",
        `on ${name}, with ${alarms.size} alarms: ${describeReport(found)}`,
      );
    const repaired = await database.cluster().repair(name);
    if (repaired.verdict === "ok") this.#probe("repaired");
    else cluster.notes.broke("a wrong copy is repaired", describeReport(repaired));
  }

  /** Each copy alters the key of one entry alike, so the copies agree and the counts are right. */
  async #spoilIndex(): Promise<void> {
    const cluster = this.#cluster;
    const labels = this.#database.collection("labels");
    await labels.createIndex({ label: -1 });
    this.#alarms = new Set();
    cluster.simulation.countFault(ENTRY_FAULT);
    // A descending field has inverted bytes, so this text is only in the entry.
    const inverted = RIGHT.replaceAll(/./gu, (char) =>
      String.fromCharCode(255 - char.charCodeAt(0)),
    );
    for (const name of [...cluster.names, ...this.#followers])
      misapply(this.#storeAt(name), inverted);
    await labels.insertMany([{ label: "another value" }, { _id: "spoiled", label: RIGHT }]);
    let found = await this.#database.verify();
    if (found.isScheduled && found.verdict === "ok") found = await this.#database.verify();
    const problems = found.indexFindings.map(({ problem }) => problem).join();
    if (problems === 'the index "label_-1" is missing an entry for the document "spoiled"')
      this.#probe("wrong-index-found");
    else cluster.notes.broke("a wrong index is named", describeReport(found));
  }

  #untilStep(): Promise<void> {
    return this.#cluster.until("the schedule keeps verifying", () =>
      ["rows", "indexes"].includes(taskAt(this.#cluster.leader)),
    );
  }

  async #untilFollowing(): Promise<void> {
    const { publishedTs } = (await this.#cluster.untilLed()).store;
    await this.#cluster.until(
      "a follower catches up",
      () => (this.#follower?.store.publishedTs ?? 0) >= publishedTs,
    );
  }

  #watch(node: ReplicatedNode): void {
    watchRuns(node, {
      onAlarm: (alarm, facts) => {
        if (this.#alarms !== undefined) this.#alarms.add(alarm);
        else this.#cluster.notes.broke(NO_FALSE_ALARM, `${alarm}: ${facts}`);
      },
      onVerdict: (verdict) => this.#probe(`verdict-${verdict}`),
    });
    node.clusterRows.onChange(() => {
      if (node.isLeading && taskAt(node) === "rows") this.#crowdStep();
    });
    // The other nodes apply their batches without a listener, as in production.
    if (node.name !== "n1") return;
    const { store } = node;
    store.onBatch((batch) => {
      const deleted = batch === undefined ? "" : deletedKeysOf(batch);
      for (const [kind, text] of Object.entries(EXPIRING))
        if (deleted.includes(text)) this.#note(`expiry-of-${kind}`, node);
      if (deleted !== "" && store.history !== undefined) this.#note("deletion-with-history", node);
    });
  }

  /** Stalls a copy, and writes at once, so that this copy meets the step and the next batch in one turn. */
  #crowdStep(): void {
    const { simulation, names, leader } = this.#cluster;
    const others = [...names, ...(this.#follower ? [FOLLOWER] : [])].filter(
      (name) => name !== leader?.name,
    );
    const host = simulation.host(pick(this.#random, others));
    if (host.isAlive) host.pause(STALL_MS);
    this.#stepOrdered.resolve();
  }

  #storeAt(name: string): Store {
    return (name === FOLLOWER ? this.#follower : this.#cluster.nodes.get(name))!.store;
  }

  /** `n1` always keeps history and `n2` never does. Other nodes draw it at each start. */
  #storeOf(name: string): ReplicatedNodeOptions["store"] {
    const random = this.#random;
    const hasHistory = name === "n1" || (name !== "n2" && random.chance(0.5));
    return {
      path: "data",
      memoryBytes: 4096 * pick(random, [32, 64]),
      segmentBytes: 1 << 16,
      historyMs: hasHistory ? pick(random, [100, 1000, 600_000]) : 0,
    };
  }

  #environmentOf(name: string, world: Environment): Environment {
    const { hooks } = world;
    return {
      ...world,
      hooks: {
        ...hooks,
        buggify: (site) => site === "query.short-slices" || hooks.buggify(site),
        threshold: (key, usual) => (key === "verify.partBytes" ? this.#partBytes : usual),
        furtherFormats: Number(this.#upgraded.has(name)),
      },
    };
  }

  #note(event: string, node = this.#cluster.leader): void {
    this.#probe(`${event}.${taskAt(node)}`);
  }

  #probe(state: string): void {
    this.#cluster.simulation.hooks.probe(`verify.${state}`);
  }
}

function taskAt(node: ReplicatedNode | undefined): string {
  return (node && verifyRow(node, "verifyStep")?.task.type) ?? "none";
}

/** Makes a store alter a text in each batch that it applies, under valid checksums. */
function misapply({ replicated }: Store, text: string): void {
  const apply = replicated.apply.bind(replicated);
  replicated.applyRun = (_batches, from) => from;
  replicated.apply = (batch, timestamp) => {
    const at = String.fromCharCode(...batch).indexOf(text);
    return apply(at === -1 ? batch : batch.with(at, batch[at]! + 1), timestamp);
  };
}

function deletedKeysOf(batch: Uint8Array): string {
  let keys = "";
  for (const reader = new BatchReader().reset(batch); reader.next();) {
    if (reader.type === MUTATION_DELETE)
      keys += String.fromCharCode(...batch.subarray(reader.keyFrom, reader.keyTo));
  }
  return keys;
}
