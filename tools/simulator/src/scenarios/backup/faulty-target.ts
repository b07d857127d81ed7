import { type ObjectStore } from "@kvs/archive/core";
import { MemoryObjectStore, type ObjectStoreFaults } from "@kvs/archive/testing";
import { type Environment, pick, type Random, sleep } from "@kvs/env/internal";
import { type SimHost, type Simulation } from "@kvs/sim";
import { type Trouble } from "../cluster/cluster-extension.ts";

/** What the target does for a while. */
const SPELLS = ["down", "refusing", "full", "slow", "lossy", "damaging"] as const;
/** What happens to a process just before or after one of its requests. */
const BLOWS = ["kill", "crash", "pause", "isolate"] as const;
export const TARGET_FAULTS: readonly string[] = [
  ...SPELLS.map((spell) => `target.${spell}`),
  ...BLOWS.map((blow) => `target.${blow}-at-request`),
];

const SPELL_MS_MAX = 2500;
const BLOW_MS_MAX = 2000;

/** What a seed decides about the target. */
export interface TargetKnobs {
  readonly delayMs: number;
  readonly spells: readonly (typeof SPELLS)[number][];
  /** The probability of a blow at a request that changes the target. */
  readonly blowProbability: number;
}

export function drawTargetKnobs(random: Random): TargetKnobs {
  const isSound = random.chance(0.2);
  return {
    delayMs: pick(random, [0, 3, 30]),
    spells: SPELLS.filter(() => !isSound && random.chance(0.4)),
    blowProbability: pick(random, [0, 0.05, 0.15]),
  };
}

/** One backup target for all hosts. It has spells of faults, and brings down processes in the middle of their work. */
export class FaultyTarget {
  readonly objects: Map<string, Uint8Array> = new Map();
  /** The latest time that a process believed it to be when it deleted an object. */
  lastDeletionMs = 0;
  /** The ids of full backups whose manifest may have arrived after another node had become the leader. */
  readonly #lateBackups = new Set<string>();
  readonly #simulation: Simulation;
  readonly #knobs: TargetKnobs;
  readonly #random: Random;
  readonly #stores: MemoryObjectStore[] = [];
  #faults: ObjectStoreFaults;
  #isTroubled = false;

  constructor(simulation: Simulation, knobs: TargetKnobs, random: Random) {
    this.#simulation = simulation;
    this.#knobs = knobs;
    this.#random = random;
    this.#faults = { delayMs: knobs.delayMs };
  }

  /** How many requests all processes have made. */
  get requests(): number {
    return this.#stores
      .flatMap(({ requests }) => Object.values(requests))
      .reduce((sum, count) => sum + count, 0);
  }

  /** Whether a report of damage is about a late manifest, whose parts the new leader has removed. Its next retention mends that. */
  isAboutLateBackup(message: string): boolean {
    const isLate = [...this.#lateBackups].some((id) => message.includes(id));
    if (isLate) this.#simulation.hooks.probe("backup.late-manifest");
    return isLate;
  }

  /** Replaces the faults; `{}` leaves only the usual delay. */
  setFaults(faults: ObjectStoreFaults): void {
    this.#faults = { delayMs: this.#knobs.delayMs, ...faults };
    for (const store of this.#stores) store.faults = this.#faults;
  }

  /** A connection for a process that only reads. @param objects Default: the live ones. */
  openReader(
    environment: Environment,
    objects: Map<string, Uint8Array> = this.objects,
  ): MemoryObjectStore {
    const store = new MemoryObjectStore(environment, objects);
    store.faults = this.#faults;
    this.#stores.push(store);
    return store;
  }

  /** A connection for the process of a node. */
  open(host: SimHost, environment: Environment, isDeposed: () => boolean): ObjectStore {
    const store = this.openReader(environment);
    const change = async (step: string, request: () => Promise<void>): Promise<void> => {
      await this.#mayStrike(host, environment, `before-${step}`);
      await request();
      this.#simulation.hooks.probe(`backup.${step}`);
      await this.#mayStrike(host, environment, `after-${step}`);
    };
    const create: ObjectStore["create"] = async (name, bytes, options) => {
      const id = folderOf(name) === "manifests" ? name.split("/")[2]! : undefined;
      if (id !== undefined) this.#lateBackups.add(id);
      await store.create(name, bytes, options);
      if (id !== undefined && !isDeposed()) this.#lateBackups.delete(id);
    };
    return {
      url: store.url,
      read: (name, options) => store.read(name, options),
      list: (prefix, options) => store.list(prefix, options),
      create: (name, bytes, options) =>
        change(`create-${folderOf(name)}`, () => create(name, bytes, options)),
      delete: (name, options) => {
        this.lastDeletionMs = Math.max(this.lastDeletionMs, environment.clock.wallMs());
        return change(`delete-${folderOf(name)}`, () => store.delete(name, options));
      },
      close: () => store.close(),
    };
  }

  startTroubles(): Trouble {
    this.#isTroubled = true;
    if (this.#knobs.spells.length > 0) this.#later(() => this.#beginSpell());
    return {
      stop: () => {
        this.#isTroubled = false;
        this.setFaults({});
      },
    };
  }

  #beginSpell(): void {
    const spell = pick(this.#random, this.#knobs.spells);
    const bytes = [...this.objects.values()].reduce((sum, { length }) => sum + length, 0);
    const faults = {
      down: { isDown: true },
      refusing: { isRefusing: true },
      full: { capacityBytes: bytes + this.#random.below(20_000) },
      slow: { delayMs: 600 },
      lossy: { lostRequests: 0.1, lostAnswers: 0.2, lateRequests: 0.1 },
      damaging: { damagedReads: 0.05 },
    };
    this.setFaults(faults[spell]);
    this.#simulation.countFault(`target.${spell}`);
    this.#later(() => {
      this.setFaults({});
      this.#later(() => this.#beginSpell());
    });
  }

  #later(action: () => void): void {
    this.#simulation.after(1 + this.#random.below(SPELL_MS_MAX), () => {
      if (this.#isTroubled) action();
    });
  }

  /** A process that is paused or isolated goes on with its request after another node has become the leader. */
  async #mayStrike(host: SimHost, { clock }: Environment, step: string): Promise<void> {
    const simulation = this.#simulation;
    // Parts are most of the requests, and would take the blows from the rarer steps.
    const probability = this.#knobs.blowProbability / (step.endsWith("parts") ? 8 : 1);
    if (!this.#isTroubled || !this.#random.chance(probability)) return;
    const blow = pick(this.#random, BLOWS);
    const forMs = 1 + this.#random.below(BLOW_MS_MAX);
    simulation.countFault(`target.${blow}-at-request`);
    simulation.hooks.probe(`backup.struck-${step}`);
    simulation.after(0, () => {
      if (blow === "pause") host.pause(forMs);
      else if (blow === "isolate")
        simulation.network.healAfter(simulation.network.clogHost(host.name), forMs);
      else {
        host[blow]();
        simulation.after(forMs / 4, () => {
          if (this.#isTroubled && !host.isAlive) host.restart();
        });
      }
    });
    await sleep(clock, blow === "isolate" ? forMs / 2 : 1);
  }
}

function folderOf(name: string): string {
  return name.slice(0, name.indexOf("/"));
}
