import { pick, type Random } from "@kvs/env/internal";
import { type NodeLocation } from "@kvs/protocol";
import { NO_FAULTS } from "@kvs/sim/internal";
import { type ClusterOverrides, drawPlan } from "../cluster/cluster-knobs.ts";

export const REGIONS = ["eu", "us", "ap"] as const;
export const FOUNDERS = 3;

/** Where the servers are, as `region/zone`. The first three members found the cluster, and the others join it. */
interface Layout {
  readonly members: readonly string[];
  readonly replicas: readonly string[];
  /** Where the voters belong, if the cluster prefers `eu`: their regions, in alphabetical order. */
  readonly voters: string;
}

export const LAYOUTS: Readonly<Record<"spread" | "lopsided" | "relayed" | "twoSites", Layout>> = {
  /** A learner stands by, and the replicas are fed by a member of their region. */
  spread: {
    members: ["eu/a", "us/a", "ap/a", "eu/b"],
    replicas: ["ap/a", "us/b"],
    voters: "ap,eu,us",
  },
  /** A founder has to give its vote to the node that joins. */
  lopsided: { members: ["us/a", "us/b", "eu/a", "ap/a"], replicas: ["ap/b"], voters: "ap,eu,us" },
  /** Two regions have only replicas, of which one is a relay. */
  relayed: {
    members: ["eu/a", "eu/b", "eu/c"],
    replicas: ["us/a", "us/b", "ap/a"],
    voters: "eu,eu,eu",
  },
  /** Two regions cannot survive the loss of either, so the preferred one gets the majority. */
  twoSites: {
    members: ["us/a", "us/b", "eu/a", "eu/b"],
    replicas: ["ap/a", "ap/b"],
    voters: "eu,eu,us",
  },
};

export const PREFERRED_REGION = "eu";

/** What one seed decides about regions. */
export interface RegionsKnobs {
  readonly layout: keyof typeof LAYOUTS;
  /** The longest time for which a region is cut off; a voter loses its vote after ten seconds. */
  readonly cutMsMax: number;
  /** Whether the replicas start in the middle of the faults. */
  readonly startsReplicasLate: boolean;
  /** As `ReadReplicaOptions.tailBytes`. With a short tail, a replica that was away needs a copy. */
  readonly tailBytes: number | undefined;
  /** What differs from the scenario `cluster`. */
  readonly cluster: ClusterOverrides;
}

export function drawRegionsKnobs(random: Random): RegionsKnobs {
  const safetyMs = pick(random, [6000, 6000, 18_000]);
  return {
    layout: pick(random, ["spread", "lopsided", "relayed", "relayed", "twoSites"]),
    cutMsMax: safetyMs - 2000,
    startsReplicasLate: random.chance(0.3),
    tailBytes: pick(random, [undefined, 5000]),
    cluster: { ...drawWideAreaKnobs(random.split("cluster")), safetyMs },
  };
}

/** Clients that are patient enough for remote links, and the faults of a nemesis without the other troubles of `cluster`. */
export function drawWideAreaKnobs(random: Random): ClusterOverrides {
  const plan = random.chance(0.4) ? NO_FAULTS : drawPlan(random.split("plan"));
  // A bounded read may be too stale after a machine was suspended, as the manual says.
  const { "process.suspend": _suspend, ...intervals } = plan.process.intervals;
  return {
    plan: { ...plan, process: { intervals } },
    thinkMs: pick(random, [80, 200]),
    timeoutMs: pick(random, [4000, 10_000]),
    // Each transfer away from the preferred region doubles the wait for the leader's return.
    canTransfer: false,
    canMove: false,
    hasIndexes: false,
    cutsMs: undefined,
    requestBytes: undefined,
    hasHotKeys: false,
    uncommittedMaxBytes: undefined,
    losesMounts: false,
    fillsFollowers: false,
  };
}

/** The location of each member (n1, n2, …) and replica (r1, r2, …). */
export function locationsOf({ members, replicas }: Layout): Map<string, Required<NodeLocation>> {
  const named = (prefix: string, places: readonly string[]): [string, Required<NodeLocation>][] =>
    places.map((place, at) => {
      const [region = "", zone = ""] = place.split("/");
      return [`${prefix}${at + 1}`, { region, zone, preferredRegion: PREFERRED_REGION }];
    });
  return new Map([...named("n", members), ...named("r", replicas)]);
}
