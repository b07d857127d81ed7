/**
 * Compares restores with the journal that the clients have kept.
 *
 * 1. A target that only the cluster has changed has no missing or damaged object, at whatever moment it was frozen.
 * 2. Every moment of its window can be restored, and equals the journal at that moment. A moment outside is refused.
 * 3. What could once be restored stays so for the time of retention.
 * 4. With a missing or damaged object, a restore is right or refused. The version that a refusal offers can be restored.
 */
import { type RestoreMoment, type RestoreRange, readRestoreWindow } from "@kvs/archive/core";
import { MemoryObjectStore } from "@kvs/archive/testing";
import { type Environment, pick, type Random } from "@kvs/env/internal";
import { timestampFromMs, timestampToMs } from "@kvs/txn/internal";
import { findDifference } from "../cluster/replica-rows.ts";
import { type RunDriver } from "../cluster/run-driver.ts";
import { type Journal } from "../cluster/workloads/journal.ts";
import { type FaultyTarget } from "./faulty-target.ts";
import {
  type RestoreJob,
  Restorer,
  type RestorerDependencies,
  type RestoreResult,
} from "./restorer.ts";

type Objects = Map<string, Uint8Array>;
type Restored = Extract<RestoreResult, { type: "restored" }>;

const RESTORES_MS = 300_000;
const DAMAGES = ["remove", "flip", "truncate", "swap"] as const;
const DAMAGED_TARGETS = 2;

export interface RestoreAuditDependencies extends RestorerDependencies {
  readonly driver: RunDriver;
  readonly journal: Journal;
  readonly target: FaultyTarget;
}

/** The cluster at the end of a run, when the target has all its commits. */
export interface FinalState {
  readonly version: number;
  readonly rows: ReadonlyMap<string, number>;
  /** Retention must have kept the moments since this one. */
  readonly keptFromMs: number;
}

export class RestoreAudit {
  readonly #deps: RestoreAuditDependencies;
  readonly #restorer: Restorer;
  readonly #frozen: Objects[] = [];
  /** They are judged at the end, when the journal knows the version of every write. */
  readonly #restored: Restored[] = [];

  constructor(deps: RestoreAuditDependencies) {
    this.#deps = deps;
    this.#restorer = new Restorer(deps);
  }

  /** Keeps the target as it is. Also begins a restore from the live one, which retention or faults may refuse. */
  freeze(): void {
    const { target, journal, random } = this.#deps;
    this.#frozen.push(new Map(target.objects));
    const versions = journal.writes.flatMap(({ version }) => version ?? []);
    if (!this.#restorer.isIdle || versions.length === 0) return;
    const at = { version: pick(random, versions) };
    this.#restorer.add({
      open: (environment) => target.openReader(environment),
      drawMoment: () => at,
      interruptions: 1,
      done: (result) => this.#keep(result, "live"),
    });
  }

  async run(final: FinalState): Promise<void> {
    const { target, notes, random } = this.#deps;
    const objects = new Map(target.objects);
    const ranges = await this.#rangesOf(objects);
    if (ranges.at(-1)?.toVersion !== final.version) {
      notes.broke(
        "the window ends with the newest commit",
        `${JSON.stringify(ranges)}, not ${final.version}`,
      );
      return;
    }
    this.#restoreNewest(objects, final);
    for (const range of ranges.slice(-3)) this.#restoreWithin(objects, range);
    this.#restoreOutside(objects, ranges);
    for (const frozen of this.#frozen) {
      const earlier = await this.#rangesOf(frozen);
      this.#requireKept(earlier, ranges, final.keptFromMs);
      if (earlier.length > 0) this.#restoreWithin(frozen, pick(random, earlier));
    }
    for (let left = DAMAGED_TARGETS; left > 0; left--)
      this.#restoreDamaged(objects, pick(random, ranges));
    const isDone = await this.#deps.driver.until(() => this.#restorer.isIdle, RESTORES_MS);
    if (!isDone) notes.broke("restores end", `not within ${RESTORES_MS} ms`);
    for (const restored of this.#restored) this.#judge(restored);
  }

  async #rangesOf(objects: Objects): Promise<readonly RestoreRange[]> {
    const { driver, keyProvider, notes } = this.#deps;
    let ranges: readonly RestoreRange[] = [];
    await driver.perform(async (environment) => {
      const target = new MemoryObjectStore(environment, objects);
      const window = await readRestoreWindow(environment, { target, keyProvider });
      for (const { message } of window.problems) {
        if (!this.#deps.target.isAboutLateBackup(message))
          notes.broke("the cluster leaves its target whole", message);
      }
      if (window.gaps.length > 0) this.#probe("window-with-gap");
      ranges = window.ranges;
    }, RESTORES_MS);
    return ranges;
  }

  #requireKept(
    earlier: readonly RestoreRange[],
    now: readonly RestoreRange[],
    keptFromMs: number,
  ): void {
    const { journal, notes } = this.#deps;
    const lost = journal.versions.filter(
      (version) => covers(earlier, version) && !covers(now, version),
    );
    if (lost.length > 0) this.#probe("moments-expired");
    const early = lost.find((version) => timestampToMs(version) > keptFromMs);
    if (early !== undefined) notes.broke("retention keeps its time", `version ${early} is gone`);
  }

  /** The rows of all trees are compared here, also those of the other workloads. */
  #restoreNewest(objects: Objects, final: FinalState): void {
    this.#restore(
      objects,
      () => undefined,
      (result) => {
        this.#require(result);
        const difference =
          result.type === "restored" ? findDifference(final.rows, result.rows) : undefined;
        if (difference !== undefined)
          this.#deps.notes.broke("the newest backup equals the cluster", `not in ${difference}`);
      },
    );
  }

  #restoreWithin(objects: Objects, range: RestoreRange): void {
    const { random } = this.#deps;
    let at = this.#drawMoment(range);
    const drawMoment = (): RestoreMoment =>
      (at = random.chance(0.3) ? this.#drawMoment(range) : at);
    this.#restore(objects, drawMoment, (result) => this.#require(result));
  }

  #restoreOutside(objects: Objects, ranges: readonly RestoreRange[]): void {
    const { journal, random, notes } = this.#deps;
    const outside = journal.versions.filter((version) => !covers(ranges, version));
    if (outside.length === 0) return;
    const at = { version: random.chance(0.5) ? outside.at(-1)! : pick(random, outside) };
    this.#restore(
      objects,
      () => at,
      (result) => {
        if (result.type === "refused") this.#probe("refused-outside");
        else notes.broke("a moment outside the window is refused", `version ${at.version} is not`);
      },
    );
  }

  #restoreDamaged(intact: Objects, range: RestoreRange): void {
    const { random, notes } = this.#deps;
    const objects = damage(intact, random);
    // Without its newest segment, a target looks like one that has had no commits since. So times are not asked for.
    const at = random.chance(0.3) ? undefined : { version: this.#drawVersion(range) };
    this.#restore(
      objects,
      () => at,
      (result) => {
        this.#keep(result, "damaged");
        if (result.type === "restored") return;
        const version = result.error.details["newestVersion"];
        if (typeof version !== "number") return;
        if (!result.error.message.includes(String(version)))
          notes.broke("a refusal names the window", result.error.message);
        this.#restore(
          objects,
          () => ({ version }),
          (offered) => this.#require(offered),
        );
      },
    );
  }

  #restore(objects: Objects, drawMoment: RestoreJob["drawMoment"], done: RestoreJob["done"]): void {
    const { random } = this.#deps;
    const open = (environment: Environment): MemoryObjectStore => {
      const store = new MemoryObjectStore(environment, objects);
      store.faults = { delayMs: 2, lostRequests: random.chance(0.2) ? 0.2 : 0 };
      return store;
    };
    this.#restorer.add({ open, drawMoment, done, interruptions: random.below(4) });
  }

  #drawMoment(range: RestoreRange): RestoreMoment {
    const { random } = this.#deps;
    const version = this.#drawVersion(range);
    const timeMs = timestampToMs(version) - random.below(2);
    return random.chance(0.5) && timeMs > range.fromMs && timeMs <= range.toMs
      ? { timeMs }
      : { version };
  }

  /** One end of a range, the version of a write, or the one just before it. */
  #drawVersion(range: RestoreRange): number {
    const { random, journal } = this.#deps;
    const within = journal.versions
      .flatMap((version) => [version, version - 1])
      .filter((each) => covers([range], each));
    const isEnd = within.length === 0 || random.chance(0.2);
    return pick(random, isEnd ? [range.fromVersion, range.toVersion] : within);
  }

  #require(result: RestoreResult): void {
    this.#keep(result, "frozen");
    if (result.type === "refused")
      this.#deps.notes.broke("the window can be restored", result.error.message);
  }

  #keep(result: RestoreResult, target: "live" | "frozen" | "damaged"): void {
    this.#probe(`${result.type}-from-${target}`);
    if (result.type === "restored") this.#restored.push(result);
  }

  #judge({ at, version: reported, contents }: Restored): void {
    const { journal, notes } = this.#deps;
    const asked = at && ("version" in at ? at.version : timestampFromMs(at.timeMs + 1) - 1);
    const newest = Math.max(0, ...contents.receipts.values());
    for (const version of new Set([asked ?? newest, reported ?? newest])) {
      const difference = journal.differenceAt(version, contents);
      if (difference !== undefined)
        notes.broke("a restore equals the model", `at ${version}, ${difference}`);
    }
  }

  #probe(state: string): void {
    this.#deps.simulation.hooks.probe(`backup.${state}`);
  }
}

function covers(ranges: readonly RestoreRange[], version: number): boolean {
  return ranges.some(
    ({ fromVersion, toVersion }) => version >= fromVersion && version <= toVersion,
  );
}

/** A copy of the objects with one that is missing or damaged. The folder is drawn first, since most objects are in two of them. */
function damage(intact: Objects, random: Random): Objects {
  const objects = new Map(intact);
  const folder = pick(random, ["log/", "log/", "parts/", "manifests/", ""]);
  const within = [...objects.keys()].filter((name) => name.startsWith(folder));
  const name = pick(random, within);
  const bytes = objects.get(name)!.slice();
  const how = pick(random, DAMAGES);
  if (how === "flip") bytes[random.below(bytes.length)]! ^= 1 << random.below(8);
  if (how === "remove") objects.delete(name);
  else if (how === "swap") objects.set(name, intact.get(pick(random, within))!);
  else objects.set(name, how === "flip" ? bytes : bytes.slice(0, random.below(bytes.length)));
  return objects;
}
