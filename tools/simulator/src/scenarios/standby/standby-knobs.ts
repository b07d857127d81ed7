import { pick, type Random } from "@kvs/env/internal";
import { drawTargetKnobs, type TargetKnobs } from "../backup/faulty-target.ts";
import { type ClusterOverrides } from "../cluster/cluster-knobs.ts";
import { drawWideAreaKnobs } from "../regions/regions-knobs.ts";

/** Site `a` begins as the primary. */
export type Site = "a" | "b";
export const SITES: readonly Site[] = ["a", "b"];

/** One exchange of roles. */
export interface Switch {
  /**
   * - `planned`: one operator, or two at once, promote the standby.
   * - `contested`: another operator calls the switch off meanwhile, on the fenced primary.
   * - `forced`: the promotion is forced, whatever state the primary is in.
   */
  readonly kind: "planned" | "contested" | "forced";
  /** What happens to the primary shortly before the command. With `split`, a minority of the standby stays on its side. */
  readonly disaster: "none" | "cut" | "split" | "power";
  /** If given, it takes the place of `disaster`. */
  readonly blackout?: Blackout | undefined;
  readonly operators: number;
  /** When the command is given, and how long the faults go on after that. */
  readonly afterMs: number;
  readonly faultsMs: number;
}

/**
 * The standby's nodes lose power one after the other, and then the primary does, which stays down until the promotion has ended.
 * The standby's nodes restart at different positions, and without the commits that they could have given each other.
 */
export interface Blackout {
  /** How much longer each copy takes. */
  readonly copyMs: number;
  /** Whether a minority of the standby stays down, too. */
  readonly losesMinority: boolean;
}

/** What one seed decides about the sites. */
export interface StandbyKnobs {
  readonly sizes: Readonly<Record<Site, number>>;
  /** If given, site `b` follows the backups of site `a`, and takes their target over when it is promoted. */
  readonly target: TargetKnobs | undefined;
  readonly switches: readonly Switch[];
  /** The probability that a process dies at a call that saves its role, its vote or its history. */
  readonly blowProbability: number;
  readonly cutsLinks: boolean;
  readonly isEncrypted: boolean;
  /** What differs from the scenario `cluster`. */
  readonly cluster: ClusterOverrides;
}

export function drawStandbyKnobs(random: Random): StandbyKnobs {
  const target = random.chance(0.2) ? drawTargetKnobs(random.split("target")) : undefined;
  const forces = random.chance(0.5);
  const count = target === undefined ? pick(random, [1, 2, 2, 3]) : 1;
  return {
    sizes: { a: pick(random, [1, 3]), b: pick(random, [1, 3, 3]) },
    target,
    switches: Array.from({ length: count }, (_, at) => {
      const drawn = drawSwitch(random, forces && (at === 0 || random.chance(0.6)));
      return drawn.disaster === "power" || (drawn.kind === "forced" && drawn.disaster === "none")
        ? { ...drawn, blackout: drawBlackout(random.split(`blackout ${at}`)) }
        : drawn;
    }),
    blowProbability: pick(random, [0, 0.05, 0.2]),
    cutsLinks: random.chance(0.3),
    isEncrypted: random.chance(0.2),
    cluster: {
      ...drawWideAreaKnobs(random.split("cluster")),
      clientHosts: ["c1", "c2"],
      clientsPerHost: 1 + random.below(3),
      diskBytes: undefined,
    },
  };
}

function drawSwitch(random: Random, isForced: boolean): Switch {
  return {
    kind: isForced ? "forced" : pick(random, ["planned", "planned", "contested"]),
    disaster: isForced ? pick(random, ["none", "cut", "split", "power"]) : "none",
    operators: pick(random, [1, 1, 2]),
    afterMs: random.below(4000),
    faultsMs: pick(random, [1000, 4000, 12_000]),
  };
}

function drawBlackout(random: Random): Blackout | undefined {
  if (random.chance(0.3)) return undefined;
  return { copyMs: pick(random, [0, 6000, 25_000]), losesMinority: random.chance(0.3) };
}

export function otherThan(site: Site): Site {
  return site === "a" ? "b" : "a";
}
