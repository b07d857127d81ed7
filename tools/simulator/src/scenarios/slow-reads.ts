import { type Random, pick } from "@kvs/env/internal";
import { type SimHost, type Simulation } from "@kvs/sim";

export const SLOW_READS_FAULT = "disk.slow-reads";

const SEEDS_PER_SLOW_READS = 6;
/** From a fast network volume to a throttled one. */
const READ_MICROS: readonly number[] = [500, 2000, 5000, 20_000];

/** Every sixth seed, from 5 on, has slow reads. */
export function hasSlowReads(seed: number): boolean {
  return seed % SEEDS_PER_SLOW_READS === SEEDS_PER_SLOW_READS - 1;
}

/**
 * Draws a read latency for each host's disk, which lasts until the simulation is healed. A read
 * then often ends after writes that began later. Call it after `startNemesis`, which replaces the
 * disks' plans.
 */
export function slowDownReads(
  simulation: Simulation,
  hosts: readonly SimHost[],
  random: Random,
): void {
  for (const host of hosts) {
    host.configureDisk({ ...host.diskPlan, readMicros: pick(random, READ_MICROS) });
    simulation.countFault(SLOW_READS_FAULT);
  }
}
