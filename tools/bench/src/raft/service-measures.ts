/** The rows of `openService`: its rate beside etcd and beside `openReplica`, and a join by a large snapshot. */
import { randomBytes } from "node:crypto";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { keyValueLoad } from "../measures/key-value-load.ts";
import { type OpenKeyValues, openEtcd } from "../servers/key-values.ts";
import { sharedRun } from "../shared-runs.ts";
import { type Measure, type RunContext } from "../suite.ts";
import { type GroupOptions, ServiceGroup } from "./service-group.ts";

const LOAD = { unit: "1/s", operation: "put", callers: 64, operations: 40_000 } as const;
const STATE_MIB = 1024;

interface Join {
  readonly peakMb: number;
  readonly elections: number;
  readonly elapsedMs: number;
}

export function serviceMeasures(): Measure[] {
  const etcd = openEtcd(3);
  return [
    keyValueLoad({
      ...LOAD,
      id: "raft.service-on-leader",
      open: openGroup("service", "leader"),
      peers: { etcd, replica: openGroup("replica", "leader") },
    }),
    keyValueLoad({
      ...LOAD,
      id: "raft.service-on-follower",
      open: openGroup("service", "follower"),
      peers: { etcd },
    }),
    joinMeasure("rss-mb", "MB", "peakMb"),
    joinMeasure("elections", "count", "elections"),
    joinMeasure("ms", "ms", "elapsedMs"),
  ];
}

/** The callers run inside one of the nodes, as those of a library do. */
function openGroup(type: GroupOptions["type"], where: "leader" | "follower"): OpenKeyValues {
  return async ({ folder }) => {
    const group = await ServiceGroup.found(folder, { type });
    return {
      run: async ({ callers, operations }) => {
        const leader = await group.leader();
        const node = where === "leader" ? leader : (leader % 3) + 1;
        return (await group.ask(node, { type: "load", callers, operations })).sample!;
      },
      close: () => group[Symbol.asyncDispose](),
    };
  };
}

function joinMeasure(name: string, unit: string, figure: keyof Join): Measure {
  return {
    id: `raft.join-${name}`,
    unit,
    better: "less",
    samples: 1,
    run: async (context) => {
      if (context.isWarmUp) return { value: 0 };
      const run = await sharedRun(context, { name: "raft-join", number: 0 }, () =>
        runJoin(context),
      );
      return { value: run[figure] };
    },
  };
}

/** A write that fails ends its node, and with it the run. */
async function runJoin(context: RunContext): Promise<Join> {
  const statePath = join(context.folder, "raft-state");
  const block = randomBytes(1 << 20);
  await writeFile(
    statePath,
    Array.from({ length: context.operations(STATE_MIB) }, () => block),
    { flush: true },
  );
  await using group = await ServiceGroup.found(context.folder, { type: "service", statePath });
  const leader = await group.leader();
  await group.ask(leader, { type: "start-load", callers: LOAD.callers });
  // The logs are cut, so the new node needs a snapshot. A leader keeps the entries that a follower still lacks.
  for (const node of [1, 2, 3]) await group.ask(node, { type: "catch-up" });
  for (const node of [1, 2, 3]) await group.ask(node, { type: "snapshot" });
  const before = await group.ask(leader, { type: "status" });
  const startMs = performance.now();
  await group.start(4);
  await group.ask(4, { type: "catch-up" });
  const elapsedMs = performance.now() - startMs;
  const after = await group.ask(leader, { type: "stop-load" });
  await rm(statePath);
  if (!group.hasRestored(4)) throw new Error("the new node caught up without a snapshot");
  return { peakMb: group.peakMb(), elections: after.term - before.term, elapsedMs };
}
