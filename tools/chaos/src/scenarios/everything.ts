/**
 * All parts of a deployment together, under every fault. A run has these stages, however short it is:
 *
 *   upgrade   the nodes begin as the last release, and are upgraded one by one
 *   faults    cycles of all faults, each with a planned switch and a forced promotion, until two thirds of the time have passed
 *   calm      the same load without faults or restarts, in which memory, descriptors and disk must level
 *   end       the cluster compares its copies, and each copy is compared with a restore from the backup
 *
 * The load comes in rounds. Each has its own databases, model and history, which are judged at its end and then forgotten.
 */
import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { shuffle } from "@kvs/env/internal";
import { changedEnvironment, changesOf } from "@kvs/mutants-tool";
import { bundleProgram } from "@kvs/released-tool/bundle-program";
import { PREVIOUS_RELEASE, ReleasedProgram, whyAbsent } from "@kvs/released-tool/released-program";
import { builtFile } from "../built-package.ts";
import { HistoryFile } from "../cluster/history-file.ts";
import { findDifferences, readReplica } from "../cluster/kept-data.ts";
import { verifyCopies } from "../cluster/verify-copies.ts";
import { FAULTS, type Fault, rollingUpgrade } from "../everything/faults.ts";
import { JUDGED_MS_MIN, SAMPLES_MIN, type Sample, judgeLevels } from "../everything/levels.ts";
import { Load } from "../everything/load.ts";
import { type Machine, type Program } from "../everything/machine.ts";
import { PROMOTIONS } from "../everything/promotions.ts";
import { Sites } from "../everything/sites.ts";
import { Slots } from "../everything/slots.ts";
import { until } from "../everything/until.ts";
import { isRoot } from "../requirements.ts";
import { type Scenario, type ScenarioContext, skippedBecause } from "../scenario.ts";
import { type Tally, emptyTally, note } from "../tally.ts";

const SERVER_SOURCE = "apps/server/src/main.ts";
const DEFAULT_MINUTES = 60;
/** The shortest fault outlasts an election. The longest outlasts the ten seconds after which a silent node is given up. */
const HOLD_MS_MIN = 1500;
const HOLD_MS_MAX = 12_000;
/** A round or a check that takes longer hangs. */
const HANG_MS = 400_000;
/** A run goes on after a violation, because rounds are judged apart, but not after so many. */
const VIOLATIONS_MAX = 20;
/** The change log has 32 MiB, and a follower keeps as much of its last commits in memory. */
const FILLER = { count: 144, bytes: 256 << 10 } as const;

export const everything: Scenario = {
  name: "everything",
  description:
    "a cluster, a read replica, a standby, a backup and tenants under all faults; an hour, or --minutes",
  rounds: Infinity,
  isOnlyByName: true,
  async run(context) {
    const lack = isRoot()
      ? await whyAbsent(PREVIOUS_RELEASE)
      : "it mounts file systems, which needs root";
    if (lack !== undefined) return skippedBecause(lack);
    const { sandbox, progress } = context;
    const tally = emptyTally();
    const [released, current] = await buildPrograms(context);
    try {
      const sites = await Sites.found(sandbox, released, (text) => tally.violations.push(text));
      await new Run(context, sites, tally).play(current);
    } catch (error) {
      tally.violations.unshift(`the run cannot go on: ${(error as Error).stack}`);
    }
    if (tally.violations.length > 0) {
      const folder = mkdtempSync(join(tmpdir(), "kvs-logs-"));
      cpSync(sandbox.makeFolder("logs"), folder, { recursive: true });
      progress(`the logs of the servers are kept in ${folder}`);
    }
    const { acknowledged, counts, violations } = tally;
    progress(
      `${acknowledged} operations, ${counts["faults"] ?? 0} faults, ${violations.length} violations`,
    );
    return { ...tally, violations: [...violations] };
  },
};

class Run {
  readonly #context: ScenarioContext;
  readonly #sites: Sites;
  readonly #tally: Tally;
  readonly #slots: Slots;
  readonly #historyFile: HistoryFile | undefined;
  readonly #lengthMs: number;
  /** The longest that a fault lasts in this run. */
  readonly #holdMs: number;
  readonly #startMs = performance.now();

  constructor(context: ScenarioContext, sites: Sites, tally: Tally) {
    const { historyFile, minutes = DEFAULT_MINUTES } = context;
    this.#context = context;
    this.#sites = sites;
    this.#tally = tally;
    this.#slots = new Slots(sites);
    this.#historyFile = historyFile === undefined ? undefined : new HistoryFile(historyFile);
    this.#lengthMs = minutes * 60_000;
    this.#holdMs = Math.round(Math.min(HOLD_MS_MAX, HOLD_MS_MIN + this.#lengthMs / 100));
  }

  async play(current: Program): Promise<void> {
    const { random } = this.#context;
    await this.#playRound(rollingUpgrade(current));
    do {
      // The single node in the west is the primary for only one of the other faults.
      const [there, back] = shuffle(random, [...PROMOTIONS]);
      const [inWest, ...inEast] = shuffle(random, [...FAULTS]);
      for (const fault of [...inEast, there!, inWest!, back!]) await this.#playRound(fault);
    } while (performance.now() < this.#startMs + (this.#lengthMs * 2) / 3);
    await this.#playCalm();
    await this.#check("data of earlier rounds", () => this.#slots.findChanges());
    await this.#check("comparison of all copies", async () => {
      await using operator = await this.#sites.connect();
      return await verifyCopies(
        operator,
        this.#sites.machines.map(({ name }) => name),
      );
    });
    for (const machine of this.#sites.machines)
      await this.#check(`restore beside ${machine.name}`, () => this.#compareWithRestore(machine));
  }

  /** @param fault Absent in the calm stage. */
  async #playRound(fault?: Fault): Promise<void> {
    const [sites, tally] = [this.#sites, this.#tally];
    const name = `round-${tally.rounds}`;
    const random = this.#context.random.split(name);
    const slot = Slots.of(tally.rounds);
    await this.#check(`${name}, ${fault?.name ?? "calm"}`, async () => {
      const changes = await this.#slots.renew(slot);
      await using load = new Load({ sites, slot, random, tally, hasModel: tally.rounds > 0 });
      await load.connect();
      load.resume();
      await load.watch(this.#holdMs / 2);
      if (fault !== undefined) {
        const holdMs = HOLD_MS_MIN + random.below(this.#holdMs - HOLD_MS_MIN + 1);
        const details = await fault.play({ sites, load, random, tally, holdMs });
        this.#say(`${name}, ${fault.name}: ${details}`);
        note(tally, "faults");
        note(tally, fault.name);
        await sites.untilWhole();
      }
      await load.watch(this.#holdMs / 2);
      await load.rest();
      const violations = await load.audit();
      this.#historyFile?.append(name, load.history.events);
      await this.#slots.remember(slot);
      tally.rounds++;
      return [...changes, ...violations];
    });
  }

  async #playCalm(): Promise<void> {
    const { machines } = this.#sites;
    // A member that has given a copy lets its log grow for ten minutes, unless it restarts.
    for (const machine of this.#sites.primary) {
      await machine.stop("SIGTERM");
      await this.#sites.start(machine);
    }
    await this.#fillBuffers();
    const leader = await this.#sites.findLeader();
    const samples: Sample[][] = [];
    const calmMs = this.#lengthMs / 3;
    const endMs = performance.now() + calmMs;
    while (samples.length < SAMPLES_MIN || performance.now() < endMs) {
      await this.#playRound();
      samples.push(await this.#sampleAll(leader));
    }
    const isJudged = calmMs >= JUDGED_MS_MIN;
    if (!isJudged) this.#say("the run is too short to judge these levels");
    writeFileSync(
      join(this.#context.sandbox.makeFolder("logs"), "samples.json"),
      JSON.stringify(samples),
    );
    for (const [at, { name }] of machines.entries()) {
      const levels = judgeLevels(samples.map((row) => row[at]!));
      this.#say(`${name}: ${levels.map(({ text }) => text).join(", ")}`);
      for (const { hasLevelled, text } of levels)
        if (isJudged && !hasLevelled)
          this.#tally.violations.push(`${name} has not levelled: ${text}`);
    }
  }

  /**
   * The collections of a sample can outlast the election timeout, above all if five servers make them at once. A node that
   * begins to lead compiles about 15 MiB of code, which would look like a leak, so the same node leads in every round.
   */
  async #sampleAll(leader: Machine): Promise<Sample[]> {
    const sites = this.#sites;
    const samples: Sample[] = [];
    for (const machine of sites.machines) samples.push(await machine.sample());
    await until(`${leader.name} leads again`, async () => {
      if ((await sites.findLeader()) === leader) return true;
      await using operator = await sites.connect();
      await operator.cluster().transferLeadership(leader.name);
      return false;
    });
    return samples;
  }

  /** The light load would fill the change log and the followers' buffers so slowly that they would look like leaks. */
  async #fillBuffers(): Promise<void> {
    await using operator = await this.#sites.connect();
    for (let left = FILLER.count; left > 0; left--)
      await operator.kv.put("filler", randomBytes(FILLER.bytes));
    await this.#sites.untilWhole();
  }

  /** Stops a node, restores the backup to its newest commit, and compares every row of every tree with its version. */
  async #compareWithRestore(machine: Machine): Promise<string[]> {
    const sites = this.#sites;
    await machine.stop("SIGTERM");
    const copy = await readReplica(machine.name, machine.folder);
    await sites.start(machine);
    await sites.untilWhole();
    const folder = join(sites.folder, "restored");
    const flags = [`--from=${sites.backupFolder}`, `--at=${copy.newestTs}`, `--data-dir=${folder}`];
    const restored = await until(`the backup reaches version ${copy.newestTs}`, async () => {
      rmSync(folder, { recursive: true, force: true });
      await sites.kvsctl(["backup", "restore", ...flags]);
      const found = await readReplica("the restore", folder);
      return found.newestTs >= copy.newestTs && found;
    });
    note(this.#tally, "rows compared with restores", restored.rows.size);
    return [...copy.damage, ...restored.damage, ...findDifferences([copy, restored])];
  }

  /** Notes and prints what a step finds. @throws {Error} if the step fails or hangs, or if the violations are too many. */
  async #check(name: string, step: () => Promise<readonly string[]>): Promise<void> {
    const { violations } = this.#tally;
    const before = violations.length;
    const found = await Promise.race([step(), wait(HANG_MS, undefined, { ref: false })]).catch(
      (error: unknown) => {
        this.#say(`${name}: ${String(error)}`);
        throw error;
      },
    );
    if (found === undefined) throw new Error(`${name} has not ended after ${HANG_MS} ms`);
    violations.push(...found.map((text) => `${name}: ${text}`));
    const ownMiB = Math.round(process.memoryUsage.rss() / 2 ** 20);
    this.#say(violations[before] ?? `${name}: ok (the checker holds ${ownMiB} MiB)`);
    if (violations.length >= VIOLATIONS_MAX) throw new Error("there are too many violations");
  }

  #say(text: string): void {
    this.#context.progress(`${new Date().toISOString().slice(11, 19)} ${text}`);
  }
}

/** The servers of the release and of today. Mutants change sources as they load, so they cannot use a build. */
async function buildPrograms({ sandbox, mutants }: ScenarioContext): Promise<[Program, Program]> {
  const released = await ReleasedProgram.unpack(PREVIOUS_RELEASE);
  sandbox.later(() => rmSync(released.folder, { recursive: true, force: true }));
  const file = await bundleProgram(released.pathOf(SERVER_SOURCE), released.pathOf("bundle"));
  const built = builtFile("kvs-server.js");
  if (mutants.length === 0) return [{ file }, { file: built }];
  const variables = changedEnvironment(changesOf(mutants), {});
  return [{ file }, { file: join(import.meta.dirname, "../../../..", SERVER_SOURCE), variables }];
}
