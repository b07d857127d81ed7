import { contender } from "../documents/contender.ts";
import { openKvsGateway, openMongodb } from "../documents/document-stores.ts";
import * as workloads from "../documents/workloads.ts";
import { type Workload } from "../documents/workloads.ts";
import { memoryServerMeasures } from "../measures/memory-server.ts";
import { type Measure, type Suite } from "../suite.ts";

/** The driver sends both servers the same commands: either both get retryable writes, or neither does. */
const PLAIN = { ours: openKvsGateway(false), theirs: openMongodb(false) };
const RETRYABLE = { ours: openKvsGateway(true), theirs: openMongodb(true) };
/** Fewer than in `documents`: this driver is several times slower than the client of KVS. */
const CALL_SIZES = { places: 50_000, operations: 2500 };
/** Another process's time comes in steps of 10 ms, which are about 1 % of such a sample. */
const CPU_SIZES = { places: 50_000, operations: 10_000 };
const GROUP_SIZES = { places: Infinity, operations: 3 };
/** A warm-up is twice a sample and not a quarter, for both the driver and the server have much to compile. */
const WARM_UP_FACTOR = 8;
/** The driver's work does not depend on the size of the collection. */
const FEW_PLACES = 2000;

const CALLS: readonly (readonly [name: string, Workload])[] = [
  ["insert.64", workloads.inserts],
  ["update.64", workloads.updates],
  ["find-one.64", workloads.gets],
];

export const mongodbSuite: Suite = {
  name: "mongodb",
  description: "MongoDB's driver on KVS and on MongoDB; the servers for tests of both",
  measures: [
    ...memoryServerMeasures,
    ...CALLS.map(([name, workload]) => compared(name, "1/s", shortened(workload), PLAIN)),
    compared("retryable-insert.64", "1/s", shortened(workloads.inserts), RETRYABLE),
    compared("group", "docs/s", shortened(workloads.groups, GROUP_SIZES), PLAIN),
    ...CALLS.map(([name, workload]): Measure => ({
      ...compared(
        `server-cpu-${name.replace(".64", "")}`,
        "µs",
        serverCpu(shortened(workload, CPU_SIZES)),
        PLAIN,
      ),
      better: "less",
    })),
    ...CALLS.map(([name, workload]): Measure => ({
      id: `mongodb.driver-${name}`,
      unit: "1/s",
      samples: 3,
      ...contender(PLAIN.ours, driverLimit(shortened(workload))),
    })),
  ],
};

function compared(name: string, unit: string, workload: Workload, open: typeof PLAIN): Measure {
  return {
    id: `mongodb.${name}`,
    unit,
    ...contender(open.ours, workload),
    peers: [{ name: "mongodb", ...contender(open.theirs, workload) }],
  };
}

function shortened(workload: Workload, sizes = CALL_SIZES): Workload {
  return async (store, places) => {
    const sample = await workload(store, places.slice(0, sizes.places));
    return (context) => {
      const full = sizes.operations * (context.isWarmUp ? WARM_UP_FACTOR : 1);
      return sample({ ...context, operations: () => context.operations(full) });
    };
  };
}

/** The server's processor time for a call, in all its threads. A quick sample may be too short to show any, and is then repeated. */
function serverCpu(workload: Workload): Workload {
  return async (store, places) => {
    const sample = await workload(store, places);
    return async (context) => {
      for (;;) {
        const taken = await sample(context);
        if (taken.cpuMicrosPerOp! > 0) return { ...taken, value: taken.cpuMicrosPerOp! };
      }
    };
  };
}

/** The rate at which the driver's thread would be busy all the time. No server can be faster through one driver. */
function driverLimit(workload: Workload): Workload {
  return async (store, places) => {
    const sample = await workload(store, places.slice(0, FEW_PLACES));
    return async (context) => {
      const [before, startMs] = [process.threadCpuUsage(), performance.now()];
      const { value } = await sample(context);
      const { user, system } = process.threadCpuUsage(before);
      const busyShare = (user + system) / 1000 / (performance.now() - startMs);
      return { value: value / busyShare, cpuMicrosPerOp: (1e6 * busyShare) / value };
    };
  };
}
