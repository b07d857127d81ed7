import { keyValueLoad } from "../measures/key-value-load.ts";
import { putVerifying } from "../measures/put-verifying.ts";
import { type KeyLoad, openEtcd, openKvsCluster } from "../servers/key-values.ts";
import { type Measure, type Suite } from "../suite.ts";

const openThreeEtcds = openEtcd(3);

/** Three servers on this machine that are one cluster, with one client in this process. */
export const clusterSuite: Suite = {
  name: "cluster",
  description: "three servers as one cluster and one client: linearizable gets, durable puts",
  measures: [
    load("get", 64, 60_000),
    load("get", 512, 100_000),
    load("put", 64, 20_000),
    load("put", 512, 50_000),
    putVerifying(),
  ],
};

function load(operation: KeyLoad["operation"], callers: number, operations: number): Measure {
  return keyValueLoad({
    id: `cluster.${operation}.${callers}`,
    unit: "1/s",
    operation,
    callers,
    operations,
    open: openKvsCluster,
    peers: { etcd: openThreeEtcds },
  });
}
