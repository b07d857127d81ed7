import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Mongod } from "@kvs/oracle-tool/mongod";
import {
  type HotTransactionRates,
  runHotTransactions,
  runSortedClaims,
} from "../measures/hot-document.ts";
import { type OverloadResult, measureOverload } from "../measures/overload.ts";
import { runStarvedNodes, whyNoCpuLimit } from "../measures/starved-nodes.ts";
import { type StressResult, runPauses, runSlowDisks, runSlowFailover } from "../measures/stress.ts";
import { CONTENDED_KINDS, OVERLOAD_KINDS, type OverloadKind } from "../overload/kinds.ts";
import {
  type StressedCluster,
  startEtcd,
  startKvs,
  whyNoEtcd,
} from "../servers/stressed-clusters.ts";
import { sharedRun } from "../shared-runs.ts";
import { type Contender, type Measure, type RunContext, type Suite } from "../suite.ts";

/** One row of a run. */
interface Figure<T> extends Required<Pick<Measure, "unit" | "better">> {
  readonly name: string;
  readonly read: (result: T) => number;
}

/** A system in one situation. All its rows are read from one run. */
interface Run<T> {
  readonly start: (context: RunContext, folder: string) => Promise<T>;
  readonly whyNot?: () => string | undefined;
}

const SUCCEEDED: Figure<{ readonly succeededPercent: number }> = {
  name: "succeeded",
  unit: "%",
  better: "more",
  read: (result) => result.succeededPercent,
};
const TERMS: Figure<{ readonly terms: number }> = {
  name: "terms",
  unit: "1",
  better: "less",
  read: (result) => result.terms,
};
const UNKNOWN_OUTCOMES: Figure<{ readonly unknownOutcomes: number }> = {
  name: "unknown-outcomes",
  unit: "1",
  better: "less",
  read: (result) => result.unknownOutcomes,
};
const OF_OVERLOAD: readonly Figure<OverloadResult>[] = [
  rate("peak", (result) => result.peakPerS),
  { name: "of-peak", unit: "%", better: "more", read: (result) => 100 * result.successShare },
  {
    name: "bystander-p99-ms",
    unit: "ms",
    better: "less",
    read: (result) => result.bystander.p99Ms,
  },
  UNKNOWN_OUTCOMES,
  { name: "recovery-ms", unit: "ms", better: "less", read: (result) => result.recoveryMs },
];
const OF_WRITES: readonly Figure<StressResult>[] = [
  SUCCEEDED,
  TERMS,
  { name: "p50-ms", unit: "ms", better: "less", read: (result) => result.p50Ms },
];

/** Servers at their default settings on slow disks, with pauses, with little CPU time, with too much load, and far apart. */
export const stressSuite: Suite = {
  name: "stress",
  description: "default settings under slow disks, pauses, CPU limits, overload and hot documents",
  measures: [
    ...[200, 400, 1000].flatMap((syncMs) =>
      besideEtcd(`sync-${syncMs}`, OF_WRITES, (cluster, context) =>
        runSlowDisks(cluster, syncMs, minutes(1, context)),
      ),
    ),
    ...besideEtcd(
      "slow-failover",
      [{ name: "outage-ms", unit: "ms", better: "less", read: (ms: number) => ms }],
      (cluster) => runSlowFailover(cluster, 400),
    ),
    ...besideEtcd("pauses", OF_WRITES, (cluster, context) =>
      runPauses(cluster, minutes(5, context)),
    ),
    ...rowsOf("quarter-core", { kvs: { start: runStarvedNodes, whyNot: whyNoCpuLimit } }, [
      SUCCEEDED,
      TERMS,
      UNKNOWN_OUTCOMES,
    ]),
    ...Object.keys(OVERLOAD_KINDS).flatMap((kind) => overloadRows(kind as OverloadKind, 1)),
    ...Object.keys(CONTENDED_KINDS).flatMap((kind) => overloadRows(kind as OverloadKind, 3)),
    ...hotDocumentRows(),
  ],
};

function minutes(count: number, { isQuick }: RunContext): number {
  return isQuick ? 1000 : Math.round(count * 60_000);
}

function overloadRows(kind: OverloadKind, nodes: 1 | 3): Measure[] {
  const start = (context: RunContext, folder: string): Promise<OverloadResult> =>
    measureOverload(kind, { folder, nodes, durationMs: minutes(1, context) });
  const figures = [...OF_OVERLOAD];
  if (kind === "conditional-put") figures.push(rate("applied", (result) => result.appliedPerS));
  if (nodes === 3) figures.push(TERMS);
  return rowsOf(`${nodes === 3 ? "cluster-" : ""}overload-${kind}`, { kvs: { start } }, figures);
}

function hotDocumentRows(): Measure[] {
  const transactions: Run<HotTransactionRates> = {
    start: (context, folder) => runHotTransactions(folder, minutes(1 / 6, context)),
  };
  const claimsOn = (system: "kvs" | "mongodb"): Run<number> => ({
    start: (context, folder) => runSortedClaims(system, folder, minutes(1 / 6, context)),
  });
  const mongodb = { ...claimsOn("mongodb"), whyNot: () => Mongod.whyMissing() };
  return [
    ...rowsOf("hot-document", { kvs: transactions }, [
      rate("at-commit", (rates: HotTransactionRates) => rates.atCommit),
      rate("get-for-update", (rates: HotTransactionRates) => rates.getForUpdate),
      rate("get", (rates: HotTransactionRates) => rates.get),
    ]),
    ...rowsOf("hot-queue", { kvs: claimsOn("kvs"), mongodb }, [rate("claims", Number)]),
  ];
}

function rate<T>(name: string, read: Figure<T>["read"]): Figure<T> {
  return { name, unit: "1/s", better: "more", read };
}

function besideEtcd<T>(
  situation: string,
  figures: readonly Figure<T>[],
  body: (cluster: StressedCluster, context: RunContext) => Promise<T>,
): Measure[] {
  const runOn = (startCluster: typeof startKvs): Run<T> => ({
    start: async (context, folder) => {
      await using cluster = await startCluster(folder);
      await cluster.put("first");
      return await body(cluster, context);
    },
  });
  return rowsOf(
    situation,
    { kvs: runOn(startKvs), etcd: { ...runOn(startEtcd), whyNot: whyNoEtcd } },
    figures,
  );
}

function rowsOf<T>(
  situation: string,
  { kvs, ...peers }: { readonly kvs: Run<T>; readonly [peer: string]: Run<T> },
  figures: readonly Figure<NoInfer<T>>[],
): Measure[] {
  const rowOf = ({ name, unit, better, read }: Figure<T>): Measure => ({
    id: `stress.${situation}.${name}`,
    unit,
    better,
    samples: 1,
    warmUps: 0,
    ...contenderOf(`${situation}-kvs`, kvs, read),
    peers: Object.entries(peers).map(([peer, run]) => ({
      name: peer,
      ...contenderOf(`${situation}-${peer}`, run, read),
    })),
  });
  return figures.map(rowOf);
}

function contenderOf<T>(
  name: string,
  { start, whyNot }: Run<T>,
  read: Figure<T>["read"],
): Contender {
  return {
    prepare: async () => {
      const reason = whyNot?.();
      return reason === undefined ? { type: "ready" } : { type: "unavailable", reason };
    },
    run: async (context) => {
      const result = await sharedRun(context, { name, number: 0 }, () => {
        const folder = mkdtempSync(join(context.folder, "stress-"));
        return start(context, folder).finally(() =>
          rmSync(folder, { recursive: true, force: true }),
        );
      });
      return { value: read(result) };
    },
  };
}
