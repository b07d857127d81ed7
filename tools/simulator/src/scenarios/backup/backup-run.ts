/**
 * One seed: a `ClusterRun` whose nodes back up into a faulty target.
 *
 *   safety   the target fails, processes die at their requests, and another host restores meanwhile;
 *            now and then the target is frozen, as if the cluster had burnt down at that moment
 *   audit    writes do not wait for a target that hangs; the backup catches up, and comes to rest;
 *            then `RestoreAudit` restores from each frozen target and from damaged ones
 */
import { type Schedule } from "@kvs/archive/core";
import {
  createRandom,
  type Environment,
  type KeyProvider,
  type KvsError,
  pick,
  type Random,
  sleep,
} from "@kvs/env/internal";
import {
  type NodeBackupStatus,
  type ReplicatedNode,
  type ReplicatedNodeOptions,
} from "@kvs/server";
import { clusterBackup } from "@kvs/server/backup";
import { type SeedOptions, type SeedResult } from "../../scenario.ts";
import { connect } from "../cluster/client-host.ts";
import { type ClusterExtension, type Trouble } from "../cluster/cluster-extension.ts";
import { type ClusterFleet } from "../cluster/cluster-fleet.ts";
import { areClocksRight } from "../cluster/cluster-knobs.ts";
import { ClusterRun } from "../cluster/cluster-run.ts";
import { rowsOf } from "../cluster/replica-rows.ts";
import { type RunDriver } from "../cluster/run-driver.ts";
import { untilAnswered } from "../cluster/until-answered.ts";
import { type Workload } from "../cluster/workload.ts";
import { Journal } from "../cluster/workloads/journal.ts";
import { toyKeyProvider } from "../storage/toy-key-provider.ts";
import { type BackupKnobs, drawBackupKnobs } from "./backup-knobs.ts";
import { FaultyTarget } from "./faulty-target.ts";
import { RestoreAudit } from "./restore-audit.ts";
import { SMALL_STORE } from "./restorer.ts";

/** About as many steps as all other workloads together. */
const JOURNAL_WEIGHT = 40;
const FREEZE_MS_MAX = 5000;
/** The target hangs for this long, while each write must be answered in a fraction of that. */
const HANG_MS = 6000;
const WRITE_MS_MAX = 500;
const WRITES = 10;
/** The promise of the manual, for a sound target. */
const LAG_MS_MAX = 2000;
/** The pauses between failed attempts double, so they are at most as long as the faults have lasted. */
const CATCH_UP_MS = 60_000;
/** Longer than the longest pause between two attempts to upload. */
const REST_MS = 6000;
const FAR_FUTURE_MS = 4e12;
/** What the backup may report although nobody has damaged its target. */
const EXPECTED =
  /^(TARGET_|DISK_|WAL_|PAGER_|TXN_|RAFT_|ARCHIVE_(GAP|TOO_SLOW)$|NOT_LEADER|DEADLINE_EXCEEDED|OVERLOADED|SHUTTING_DOWN)/;

/** @param overrides What a directed run sets, whatever the seed would draw. */
export function runBackup(
  seed: number,
  options: SeedOptions,
  overrides: Partial<BackupKnobs> = {},
): Promise<SeedResult> {
  const random = createRandom(seed).split("backup");
  const knobs = { ...drawBackupKnobs(random.split("knobs")), ...overrides };
  return new ClusterRun(seed, options, knobs.cluster, new BackupRun(knobs, random)).run();
}

class BackupRun implements ClusterExtension {
  readonly #journal = new Journal(JOURNAL_WEIGHT);
  readonly workloads: readonly Workload[] = [this.#journal];
  readonly #knobs: BackupKnobs;
  readonly #random: Random;
  readonly #keyProvider: KeyProvider | undefined;
  #fleet!: ClusterFleet;
  #driver!: RunDriver;
  #target!: FaultyTarget;
  #restores!: RestoreAudit;
  #hasSchedules = true;
  #reportedGaps = 0;

  constructor(knobs: BackupKnobs, random: Random) {
    this.#knobs = knobs;
    this.#random = random;
    this.#keyProvider = knobs.encrypts === "nothing" ? undefined : toyKeyProvider;
  }

  begin(fleet: ClusterFleet, driver: RunDriver): void {
    const { simulation, notes } = fleet.deps;
    this.#fleet = fleet;
    this.#driver = driver;
    this.#target = new FaultyTarget(simulation, this.#knobs.target, this.#random.split("target"));
    this.#restores = new RestoreAudit({
      simulation,
      notes,
      driver,
      random: this.#random.split("restores"),
      keyProvider: this.#keyProvider,
      journal: this.#journal,
      target: this.#target,
    });
    this.#probe(`encrypts-${this.#knobs.encrypts}`);
  }

  nodeOptions(
    name: string,
    environment: Environment,
    usual: ReplicatedNodeOptions,
  ): ReplicatedNodeOptions {
    const { encrypts, fullMs, verifyMs, retainMs, holdBytes, segmentBytes, partBytes } =
      this.#knobs;
    const keyProvider = this.#keyProvider;
    const every =
      (intervalMs: number): Schedule =>
      (lastMs) =>
        this.#hasSchedules ? lastMs + intervalMs : FAR_FUTURE_MS;
    const backup = clusterBackup({
      target: this.#target.open(this.#fleet.host(name), environment, () => this.#isDeposed(name)),
      keyProvider,
      fullSchedule: every(fullMs),
      verify:
        verifyMs === undefined
          ? undefined
          : { schedule: every(verifyMs), scratchPath: "scratch", store: SMALL_STORE },
      retainMs,
      holdBytes,
      segmentBytes,
      partBytes,
      onError: (error) => this.#onError(error),
    });
    const store =
      encrypts === "data"
        ? { ...usual.store, encryption: { provider: keyProvider! } }
        : usual.store;
    return { ...usual, store, backup };
  }

  startTroubles(): Trouble[] {
    let isOver = false;
    const freezeLater = (): void => {
      this.#fleet.deps.simulation.after(this.#random.below(FREEZE_MS_MAX), () => {
        if (isOver) return;
        this.#restores.freeze();
        freezeLater();
      });
    };
    freezeLater();
    return [this.#target.startTroubles(), { stop: () => (isOver = true) }];
  }

  async audit(): Promise<void> {
    const phases = [
      () => this.#catchUp(CATCH_UP_MS),
      () => this.#writeDuringHang(),
      () => this.#catchUp(CATCH_UP_MS),
      () => this.#rest(),
      () => this.#write(1),
      () => this.#catchUp(LAG_MS_MAX),
      () => this.#auditRestores(),
    ];
    for (const name of this.#fleet.deps.knobs.clientHosts) this.#fleet.host(name).kill();
    for (const phase of phases) if (!this.#driver.isBroken) await phase();
  }

  #onError({ code, message, retryable }: KvsError): void {
    this.#probe(`reported.${code}`);
    if (code === "ARCHIVE_GAP") this.#reportedGaps++;
    const isRace = code === "ARCHIVE_TARGET_IN_USE" && retryable;
    if (!isRace && !EXPECTED.test(code) && !this.#target.isAboutLateBackup(message))
      this.#fleet.deps.notes.broke("the backup raises no false alarm", message);
  }

  #isDeposed(name: string): boolean {
    const { nodes } = this.#fleet;
    const term = nodes.get(name)?.raft.core.term ?? 0;
    return [...nodes.values()].some(({ raft }) => raft.core.term > term);
  }

  get #leader(): ReplicatedNode | undefined {
    return [...this.#fleet.nodes.values()].find(({ raft }) => raft.core.role === "leader");
  }

  get #status(): NodeBackupStatus | undefined {
    return this.#leader?.backupStatus();
  }

  async #catchUp(withinMs: number): Promise<void> {
    const isArchived = (): boolean => {
      const status = this.#status;
      return (
        status?.lastFullBackupMs !== undefined &&
        status.archivedVersion === this.#leader?.store.publishedTs
      );
    };
    if (await this.#driver.until(isArchived, withinMs)) return;
    this.#fleet.deps.notes.broke(
      `commits reach a sound target within ${withinMs} ms`,
      JSON.stringify(this.#status),
    );
  }

  async #writeDuringHang(): Promise<void> {
    this.#target.setFaults(
      pick(this.#random, [{ delayMs: HANG_MS }, { isDown: true }, { capacityBytes: 0 }]),
    );
    await this.#write(WRITES);
    this.#target.setFaults({});
    this.#hasSchedules = false;
  }

  /** Writes to the journal, and audits it, so that its model has every write. */
  async #write(count: number): Promise<void> {
    const { notes, knobs, history } = this.#fleet.deps;
    const isDone = await this.#driver.perform(async (environment) => {
      const { clock, random } = environment;
      const database = await connect(this.#fleet, environment);
      await untilAnswered(clock, () => database.kv.get("alive"));
      for (let left = count; left > 0; left--) {
        const startMs = clock.monotonicMs();
        await this.#journal
          .step({ database, random, knobs, history })
          .catch((error: unknown) => notes.refused(error));
        const tookMs = clock.monotonicMs() - startMs;
        if (tookMs >= WRITE_MS_MAX) notes.broke("writes never wait for the target", `${tookMs} ms`);
        if (left > 1) await sleep(clock, random.below(400));
      }
      for (const problem of await this.#journal.audit({ database }))
        notes.broke("all is there", problem);
      await database.close();
    }, CATCH_UP_MS);
    if (!isDone) notes.broke("writes never wait for the target", "they have not ended");
  }

  /** Work that was due, and the expiry of documents, may go on for a while. Then there are no requests. */
  async #rest(): Promise<void> {
    const { simulation, notes } = this.#fleet.deps;
    const endMicros = simulation.nowMicros + CATCH_UP_MS * 1000;
    while (simulation.nowMicros < endMicros && !this.#driver.isBroken) {
      const before = this.#target.requests;
      let quietMs = 0;
      for (; quietMs < REST_MS && this.#target.requests === before; quietMs += 500)
        await this.#driver.forMs(500);
      if (this.#target.requests === before) return;
    }
    notes.broke("an idle cluster makes no requests", `it still does after ${CATCH_UP_MS} ms`);
  }

  async #auditRestores(): Promise<void> {
    const { notes, knobs } = this.#fleet.deps;
    const { timeline = 0, archivedVersion = 0 } = this.#status ?? {};
    const hadSnapshot = [...this.#fleet.nodes.values()].some(
      ({ statePath }) => statePath !== "data",
    );
    const mayLose =
      hadSnapshot || this.#knobs.holdBytes !== undefined || knobs.diskBytes !== undefined;
    if (timeline > 1 && !mayLose)
      notes.broke("a new leader continues without a gap", `timeline ${timeline}`);
    if (timeline > 1 && this.#reportedGaps === 0)
      notes.broke("every gap is reported", `timeline ${timeline}`);
    let rows: ReadonlyMap<string, number> = new Map();
    const { store } = this.#leader!;
    await this.#driver.perform(async () => void (rows = await rowsOf(store)), CATCH_UP_MS);
    // Retention follows the clocks, so what it must keep is known only if they are right.
    const keptFromMs = areClocksRight(knobs.plan)
      ? this.#target.lastDeletionMs - this.#knobs.retainMs
      : Infinity;
    await this.#restores.run({ version: archivedVersion, rows, keptFromMs });
  }

  #probe(state: string): void {
    this.#fleet.deps.simulation.hooks.probe(`backup.${state}`);
  }
}
