import { type Random, shuffle } from "@kvs/env/internal";
import { SimStorage } from "@kvs/sim";
import { type ClusterFleet } from "./cluster-fleet.ts";

/** The fault of a machine that starts before the others, with an empty folder where its disk should be. */
export const MISSING_DISK_FAULT = "disk.not-mounted";

/** Between two power cuts, at most. */
const PEACE_MS_MAX = 2500;
/** One node misses what the others answer for this long, at most, before they go down, too. */
const MISSED_MS_MAX = 200;
/** It comes back this long after the one without its disk, at most; the others may be away for longer. */
const AHEAD_MS_MAX = 400;
const AWAY_MS_MAX = 2000;
/** Somebody notices, and mounts the disk, within this time. */
const UNNOTICED_MS_MAX = 3000;

/**
 * Cuts the power of all nodes, again and again. One comes back first, and without its disk: who takes it for
 * the member that it was loses what it had promised.
 */
export class MissingDisk {
  readonly #fleet: ClusterFleet;
  readonly #random: Random;
  #isOver = false;

  constructor(fleet: ClusterFleet, random: Random) {
    this.#fleet = fleet;
    this.#random = random;
  }

  start(): void {
    this.#later(PEACE_MS_MAX, () => this.#cutPower());
  }

  /** Mounts what is missing, for good. */
  stop(): void {
    this.#isOver = true;
    for (const name of this.#fleet.unmounted.keys()) this.#mount(name);
  }

  /** One node dies first, and misses what the others still answer. */
  #cutPower(): void {
    const [bare, behind, ...others] = shuffle(this.#random, [...this.#fleet.deps.knobs.nodes]);
    this.#crash(behind!);
    this.#later(MISSED_MS_MAX, () => {
      for (const name of [bare!, ...others]) this.#crash(name);
      this.#crash(behind!);
      this.#startBare(bare!);
      this.#later(AHEAD_MS_MAX, () => this.#restart(behind!));
      for (const name of others) this.#later(AWAY_MS_MAX, () => this.#restart(name));
      this.#later(UNNOTICED_MS_MAX, () => {
        this.#mount(bare!);
        this.start();
      });
    });
  }

  #startBare(name: string): void {
    const host = this.#fleet.host(name);
    this.#fleet.unmounted.set(name, host.storage);
    host.replaceStorage(new SimStorage({ random: this.#random.split("empty folder") }));
    host.restart();
    this.#fleet.deps.simulation.countFault(MISSING_DISK_FAULT);
  }

  #crash(name: string): void {
    this.#fleet.host(name).crash();
    this.#fleet.forget(name);
  }

  #restart(name: string): void {
    if (!this.#fleet.host(name).isAlive) this.#fleet.host(name).restart();
  }

  #mount(name: string): void {
    const storage = this.#fleet.unmounted.get(name);
    if (storage === undefined) return;
    const host = this.#fleet.host(name);
    host.kill();
    this.#fleet.forget(name);
    host.replaceStorage(storage);
    this.#fleet.unmounted.delete(name);
    host.restart();
  }

  #later(withinMs: number, action: () => void): void {
    this.#fleet.deps.simulation.after(1 + this.#random.below(withinMs), () => {
      if (!this.#isOver) action();
    });
  }
}
