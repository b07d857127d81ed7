import { type Random, shuffle } from "@kvs/env/internal";
import { type SimStorage, Simulation } from "@kvs/sim";
import { connect } from "./client-host.ts";
import { type ClusterFleet } from "./cluster-fleet.ts";
import { runNode } from "./node-process.ts";
import { untilAnswered } from "./until-answered.ts";

/** Answers of one run whose disks are looked at. */
const MOMENTS_MAX = 2;
const MOMENT_PROBABILITY = 0.02;
/** A majority that has nothing but its disks answers within this time. */
const RECOVERY_MS = 20_000;

/** An answer to a client, and what the disks would keep if the power failed then. */
interface Moment {
  readonly key: string;
  readonly version: number;
  /** Of a majority, one of those that could go on alone. */
  readonly images: ReadonlyMap<string, SimStorage>;
}

/**
 * Checks that what a client is told is durable on a majority at that very moment: from the least that a power
 * cut would leave on the disks of some majority, that majority recovers, and has it.
 */
export class DurableAnswers {
  readonly #fleet: ClusterFleet;
  readonly #random: Random;
  readonly #moments: Moment[] = [];

  constructor(fleet: ClusterFleet, random: Random) {
    this.#fleet = fleet;
    this.#random = random;
  }

  /** A client is told that a key has this version. */
  onAcknowledged(key: string, version: number): void {
    if (this.#moments.length >= MOMENTS_MAX || !this.#random.chance(MOMENT_PROBABILITY)) return;
    const { nodes } = this.#fleet.deps.knobs;
    const majority = shuffle(this.#random, [...nodes]).slice(0, Math.floor(nodes.length / 2) + 1);
    const images = majority.map((name) => [name, this.#fleet.diskOf(name).worstCase()] as const);
    this.#moments.push({ key, version, images: new Map(images) });
  }

  /** Recovers all images that were kept. */
  async check(): Promise<void> {
    for (const moment of this.#moments.splice(0)) await this.#recover(moment);
  }

  async #recover({ key, version, images }: Moment): Promise<void> {
    const { notes, knobs } = this.#fleet.deps;
    const simulation = new Simulation({
      seed: this.#random.nextUint32(),
      knobs: { traceLevel: "error" },
    });
    const fleet = this.#fleet.inAnother(simulation);
    for (const [name, storage] of images) {
      const main = (environment: Parameters<typeof runNode>[2]): Promise<void> =>
        runNode(fleet, name, environment);
      simulation.addHost(name, { storage, main });
    }
    // The others are machines without power.
    for (const name of knobs.nodes) if (!images.has(name)) simulation.addHost(name).crash();
    let found: number | undefined;
    simulation.addHost("reader", {
      main: async (environment) => {
        const database = await connect(fleet, environment);
        const entry = await untilAnswered(environment.clock, () => database.kv.getEntry(key));
        found = entry?.version ?? 0;
      },
    });
    await simulation.run({ untilMs: RECOVERY_MS, until: () => found !== undefined });
    notes.probe("images-recovered");
    if (found !== undefined && found >= version) return;
    if (found === 0 && notes.removable.has(key)) return;
    const facts = `${key} had version ${version}, and ${found ?? "no answer"} if all power failed then`;
    notes.broke("what is answered is durable on a majority", facts);
  }
}
