import { pick, type Random } from "@kvs/env/internal";
import { type ReplicatedNodeOptions } from "@kvs/server";
import { drawFaultPlan, type FaultPlan, NO_FAULTS } from "@kvs/sim/internal";
import { type FocusName } from "../model/focuses.ts";
import { FULL_FOLLOWERS_MS } from "./full-followers.ts";

/** All that one seed decides before anything happens. */
export interface ClusterKnobs {
  readonly nodes: readonly string[];
  /** Machines of clients; each has one connection to the cluster. */
  readonly clientHosts: readonly string[];
  /** Clients that share such a connection. */
  readonly clientsPerHost: number;
  /** Clients within the process of each node. */
  readonly residents: number;
  readonly plan: FaultPlan;
  readonly store: Omit<ReplicatedNodeOptions["store"], "path">;
  readonly raft: NonNullable<ReplicatedNodeOptions["raft"]>;
  /** Small chunks make the small snapshots of a simulation fill a window. */
  readonly snapshotChunkBytes: number;
  /** Nodes with leases for reads: mostly none or all, for they may be switched on one by one. */
  readonly leasers: readonly string[];
  /** How long anything may break. */
  readonly safetyMs: number;
  readonly registers: readonly string[];
  readonly readShare: number;
  /** Mean pause of a client between two things it does, and the longest within a transaction. */
  readonly thinkMs: number;
  readonly pauseMs: number;
  /** Of each request. */
  readonly timeoutMs: number;
  /** An operator hands leadership over, and restarts nodes one after the other. */
  readonly canTransfer: boolean;
  readonly canRoll: boolean;
  /** Mean time after which connections of clients are cut; `undefined`: never. */
  readonly cutsMs: number | undefined;
  /** Power fails everywhere, and a node comes back without its disk. */
  readonly losesMounts: boolean;
  /** Nodes come back at other addresses: one of them, or all at once. */
  readonly canMove: boolean;
  /** Space on the disk of each node; `undefined`: more than enough. */
  readonly diskBytes: number | undefined;
  /** The disks of all followers are full at once, for long. Nothing else breaks then, so that the leader stays. */
  readonly fillsFollowers: boolean;
  /** What the requests of each server may hold of its memory; `undefined`: what they need. Then nothing long is written. */
  readonly requestBytes: number | undefined;
  /** Whether clients also write to collections with indexes, which is then most of what they do. */
  readonly hasIndexes: boolean;
  /** What the model is about in those collections. Only the scenarios of the model set it. Default: `documents`. */
  readonly focus?: FocusName;
  /** Whether clients also make many writes of one key at once. */
  readonly hasHotKeys: boolean;
  /** Whether transactions also read the fields of shared documents by projections. */
  readonly hasFieldLists?: boolean;
  /** Whether the run has the workload `HotTransactions`, and a `ChainBreaker`. */
  readonly hasHotTransactions?: boolean;
  /** Whether clients also write over HTTP, through any node, and the run has `NodeResets`. */
  readonly hasHttpWrites?: boolean;
  /** Whether clients compare the dates that they get with the true time. */
  readonly hasTrueDates?: boolean;
  /** Whether clients also follow change feeds. */
  readonly hasFeeds?: boolean;
  /** Whether scheduled verifications run during the faults. */
  readonly verifies?: boolean;
  /** Whether the run has a phase of `Stress`. */
  readonly hasStress?: boolean;
  /** Whether the nodes' disks read slowly during the faults. */
  readonly hasSlowReads?: boolean;
  /** What a leader may have proposed and not committed. With little, it refuses some writes and takes the next. */
  readonly uncommittedMaxBytes: number | undefined;
}

/** What a directed run sets, whatever the seed would draw. */
export type ClusterOverrides = Partial<ClusterKnobs>;

/** Most have three nodes. */
const SIZES = [1, 3, 3, 3, 3, 5];

/** Draws what kind of cluster a seed has, and what may happen to it. */
export function drawClusterKnobs(random: Random): ClusterKnobs {
  const knobs = withHotKeys(drawUsualKnobs(random), random.split("hot keys"));
  if (knobs.nodes.length === 1 || !random.split("followers").chance(0.04)) return knobs;
  const calm = { canTransfer: false, canRoll: false, losesMounts: false, canMove: false };
  const safetyMs = FULL_FOLLOWERS_MS + 1000;
  return { ...knobs, ...calm, plan: NO_FAULTS, safetyMs, fillsFollowers: true };
}

function withHotKeys(knobs: ClusterKnobs, random: Random): ClusterKnobs {
  if (!random.chance(0.2)) return knobs;
  const hasLongWrites = knobs.hasIndexes || knobs.requestBytes !== undefined;
  const uncommittedMaxBytes = hasLongWrites ? undefined : pick(random, [undefined, 4000, 8000]);
  return { ...knobs, hasHotKeys: true, uncommittedMaxBytes };
}

function drawUsualKnobs(random: Random): ClusterKnobs {
  const plan = drawPlan(random.split("plan"));
  const names = (prefix: string, count: number): string[] =>
    Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`);
  const leases = random.split("leases");
  const leaseShare = leases.chance(0.6) ? 0 : pick(leases, [0.5, 1, 1]);
  const segments = [1 << 16, 1 << 18, 1 << 20];
  // On a small disk both logs begin with a segment or two, whatever else there is room for.
  const tightSegment = pick(random.split("segments"), segments);
  const diskBytes = random.chance(0.15)
    ? (7 << 20) + 4 * tightSegment + random.below(2 << 20)
    : undefined;
  const memory = random.split("memory");
  const hasIndexes = random.split("index").chance(0.25);
  const nodes = names("n", pick(random, SIZES));
  return {
    nodes,
    leasers: nodes.filter(() => leases.chance(leaseShare)),
    clientHosts: names("c", 1 + random.below(2)),
    clientsPerHost: 1 + random.below(4),
    residents: random.below(2),
    plan,
    store: {
      memoryBytes: 4096 * pick(random, [32, 64, 256]),
      segmentBytes: diskBytes === undefined ? pick(random, segments) : tightSegment,
      checkpointLogBytes: pick(random, [1 << 16, 1 << 20]),
      checkpointIntervalMs: pick(random, [500, 60_000]),
    },
    raft: {
      snapshotEntries: pick(random, [5, 20, 100, 10_000]),
      keptEntries: pick(random, [0, 5, 50]),
    },
    snapshotChunkBytes: pick(random.split("chunks"), [4 << 10, 16 << 10, 128 << 10]),
    safetyMs: pick(random, [2000, 4000, 8000]),
    registers: names("register-", 1 + random.below(4)),
    readShare: pick(random, [0.2, 0.5, 0.8]),
    thinkMs: pick(random, [hasIndexes ? 20 : 5, 20, 50]), // their steps cost more
    pauseMs: pick(random, [0.3, 3, 30]),
    timeoutMs: pick(random, [500, 2000, 10_000]),
    canTransfer: random.chance(0.4),
    canRoll: random.chance(0.3),
    cutsMs: random.chance(0.4) ? pick(random, [30, 100, 500]) : undefined,
    losesMounts: random.split("mounts").chance(0.25) && nodes.length > 1 && diskBytes === undefined,
    canMove: random.split("addresses").chance(0.25),
    hasIndexes,
    hasHotKeys: false,
    uncommittedMaxBytes: undefined,
    diskBytes,
    fillsFollowers: false,
    requestBytes:
      diskBytes === undefined && memory.chance(0.2)
        ? pick(memory, [800_000, 2_000_000])
        : undefined,
  };
}

/** Whether the wall clocks of all hosts stay right under a plan. */
export function areClocksRight({
  clock: { offsetMaxMs, driftMaxPpm, intervals },
}: FaultPlan): boolean {
  return offsetMaxMs === 0 && driftMaxPpm === 0 && Object.keys(intervals).length === 0;
}

/** One in ten has no faults; the others a subset, each with an intensity of its own. */
export function drawPlan(random: Random): FaultPlan {
  const plan = drawFaultPlan(random, { canFailDisks: random.chance(0.4) });
  if (plan === NO_FAULTS) return plan;
  const { calls } = plan.disk;
  // A disk whose every call takes a second is worth a fault of its own, not a whole run.
  const latencyMeanMicros = Math.min(calls.latencyMeanMicros ?? 0, 5000);
  const latencyMinMicros = Math.min(calls.latencyMinMicros ?? 0, 1000);
  return {
    ...plan,
    disk: {
      ...plan.disk,
      calls: { ...calls, latencyMeanMicros, latencyMinMicros, stallMaxMicros: 3_000_000 },
    },
  };
}
