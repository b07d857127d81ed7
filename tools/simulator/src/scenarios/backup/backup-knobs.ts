import { pick, type Random } from "@kvs/env/internal";
import { NO_FAULTS } from "@kvs/sim/internal";
import { type ClusterOverrides } from "../cluster/cluster-knobs.ts";
import { drawTargetKnobs, type TargetKnobs } from "./faulty-target.ts";

/** What one seed decides about the backup. The schedules are so short that a run of seconds meets them often. */
export interface BackupKnobs {
  readonly target: TargetKnobs;
  /** `data`: the nodes' stores, and so their backups. `backups`: only those. */
  readonly encrypts: "nothing" | "backups" | "data";
  readonly fullMs: number;
  readonly verifyMs: number | undefined;
  readonly retainMs: number;
  /** `undefined`: more than any run writes. */
  readonly holdBytes: number | undefined;
  readonly segmentBytes: number;
  readonly partBytes: number;
  /** What differs from the scenario `cluster`. */
  readonly cluster: ClusterOverrides;
}

const THREE = ["n1", "n2", "n3"];
const HOUR_MS = 3_600_000;

export function drawBackupKnobs(random: Random): BackupKnobs {
  return {
    target: drawTargetKnobs(random.split("target")),
    encrypts: pick(random, ["nothing", "nothing", "backups", "data"]),
    fullMs: pick(random, [700, 2000, HOUR_MS]),
    verifyMs: pick(random, [undefined, undefined, 3000]),
    retainMs: pick(random, [500, 3000, HOUR_MS]),
    holdBytes: pick(random, [undefined, undefined, 20_000]),
    segmentBytes: pick(random, [2000, 20_000, 1 << 20]),
    partBytes: pick(random, [4000, 20_000, 1 << 20]),
    cluster: {
      // A cluster that is down most of the time takes few backups, so the nemesis often leaves it to the target's faults.
      ...(random.chance(0.4) && { plan: NO_FAULTS }),
      nodes: pick(random, [["n1"], THREE, THREE, THREE]),
      hasIndexes: random.chance(0.15),
      safetyMs: pick(random, [4000, 8000]),
      thinkMs: pick(random, [30, 80]),
      // These concern clients and the founding of a cluster, and would only cost time here.
      cutsMs: undefined,
      requestBytes: undefined,
      hasHotKeys: false,
      uncommittedMaxBytes: undefined,
      losesMounts: false,
      fillsFollowers: false,
    },
  };
}
