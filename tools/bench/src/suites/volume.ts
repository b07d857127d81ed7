import { type Sample } from "../sample.ts";
import { type Make, contenderOn } from "../search/built-once.ts";
import { sharedRun } from "../shared-runs.ts";
import { type Contender, type Measure, type RunContext, type Suite } from "../suite.ts";
import { sendFarSnapshot } from "../volume/far-snapshot.ts";
import { type OrderServer, largeKvs, largeMongodb, smallKvs } from "../volume/order-server.ts";
import { findByIndex, insertBatches, insertByCallers, scan } from "../volume/slow-work.ts";
import {
  type CpuWork,
  backUp,
  buildIndex,
  countAfterRestart,
  drop,
  sortAll,
  verify,
} from "../volume/whole-store.ts";

type Take = (server: OrderServer, context: RunContext) => Promise<Sample>;

/** One side of a comparison of CPU times. */
type Part = readonly [name: string, store: Make<OrderServer>, work: CpuWork];

const ONE_SAMPLE = { samples: 1, warmUps: 0 } as const;
const THREE_SAMPLES = { samples: 3 } as const;

/**
 * A store three times as large as its server's memory. The rows share it, so their order matters:
 * the scan comes before anything has cached its orders, the inserts after the comparisons with the
 * small store, and the drop last.
 */
export const volumeSuite: Suite = {
  name: "volume",
  description: "data larger than memory on a slow volume, beside MongoDB",
  measures: [
    {
      ...besideMongodb("written-per-insert", "KB", () => async (server) => ({
        value: server.writtenBytesPerOrder / 1000,
      })),
      better: "less",
      ...ONE_SAMPLE,
    },
    {
      ...besideMongodb("scan", "docs/s", (side) => takenOnce(`scan-${side}`, scan)),
      ...ONE_SAMPLE,
    },
    { ...besideMongodb("by-index", "docs/s", findByIndex), ...THREE_SAMPLES },
    ...cpuRows("sort", ["large", largeKvs, sortAll], ["small", smallKvs, sortAll]),
    ...cpuRows("verify-small", ["verify", smallKvs, verify], ["backup", smallKvs, backUp]),
    ...cpuRows("verify-large", ["verify", largeKvs, verify], ["backup", largeKvs, backUp]),
    ...cpuRows("index-build", ["large", largeKvs, buildIndex], ["small", smallKvs, buildIndex]),
    { ...besideMongodb("insert.64", "docs/s", () => insertByCallers), ...THREE_SAMPLES },
    { ...besideMongodb("insert-batches", "docs/s", () => insertBatches), ...THREE_SAMPLES },
    {
      ...besideMongodb("count-after-restart", "ms", () => countAfterRestart),
      better: "less",
      ...ONE_SAMPLE,
    },
    cpuRow("drop", largeKvs, drop),
    { id: "volume.far-snapshot", unit: "MB/s", ...ONE_SAMPLE, run: sendFarSnapshot },
  ],
};

function besideMongodb(name: string, unit: string, takeOf: (side: string) => Take): Measure {
  return {
    id: `volume.${name}`,
    unit,
    isAloneOnlyWithoutPeers: true,
    ...contenderOn(largeKvs, takeOf("kvs")),
    peers: [{ name: "mongodb", ...contenderOn(largeMongodb, takeOf("mongodb")) }],
  };
}

/** The CPU times of two parts, and the first divided by the second. */
function cpuRows(name: string, ...parts: readonly [Part, Part]): Measure[] {
  const rows = parts.map(([part, store, work]) => cpuRow(`${name}.${part}`, store, work));
  const ratio = quotientOf(rows[0]!, rows[1]!);
  return [
    ...rows,
    { id: `volume.${name}.ratio`, unit: "×", better: "less", ...ONE_SAMPLE, ...ratio },
  ];
}

function cpuRow(name: string, store: Make<OrderServer>, work: CpuWork): Measure {
  const take = takenOnce(name, async (server) => ({ value: await work(server) }));
  return {
    id: `volume.${name}`,
    unit: "s",
    better: "less",
    ...ONE_SAMPLE,
    ...contenderOn(store, take),
  };
}

function quotientOf(dividend: Contender, divisor: Contender): Contender {
  return {
    prepare: async (context) => {
      const prepared = await dividend.prepare!(context);
      if (prepared.type === "unavailable") return prepared;
      const other = await divisor.prepare!(context);
      return other.type === "unavailable" ? other : { type: "ready" };
    },
    run: async (context) => ({
      value: (await dividend.run(context)).value / (await divisor.run(context)).value,
    }),
  };
}

/** Takes the sample only once in a run, however many rows or samples ask for it. */
function takenOnce(name: string, take: Take): Take {
  return (server, context) => sharedRun(context, { name, number: 0 }, () => take(server, context));
}
