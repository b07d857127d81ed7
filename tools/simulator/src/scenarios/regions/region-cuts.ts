import { pick, type Random } from "@kvs/env/internal";
import { type Simulation } from "@kvs/sim";
import { type Trouble } from "../cluster/cluster-extension.ts";

export const REGION_FAULT = "network.region-cut";

const PAUSE_MS_MAX = 2000;

/** Cuts one region after the other off, often for the longest time. */
export function startRegionCuts(
  simulation: Simulation,
  random: Random,
  { regions, forMsMax }: { readonly regions: readonly string[]; readonly forMsMax: number },
): Trouble {
  const { network } = simulation;
  let isOver = false;
  const cutLater = (afterMs: number): void => {
    simulation.after(afterMs + random.below(PAUSE_MS_MAX), () => {
      if (isOver) return;
      const forMs = random.chance(0.3) ? forMsMax : random.below(forMsMax);
      network.healAfter(network.cutRegion(pick(random, regions)), forMs);
      simulation.countFault(REGION_FAULT);
      cutLater(forMs);
    });
  };
  cutLater(0);
  return { stop: () => (isOver = true) };
}
