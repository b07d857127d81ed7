import { type ClusterStatus, type Survival } from "@kvs/protocol";
import { type MetricName } from "../base/metric-table.ts";
import { type Metrics, type Series } from "../base/metrics.ts";

/** Warns while the cluster survives less than its layout allows. */
export function checkSurvival({ largest, possible }: Survival): "ok" | "warn" {
  return largest === possible ? "ok" : "warn";
}

/** The metrics have series only on the leader of a cluster with regions or zones: no other node knows who answers. */
export function addSurvivalMetrics(registry: Metrics, status: () => ClusterStatus): void {
  const add = (name: MetricName, read: SeriesOf): void =>
    registry.gauges(name, () => {
      const { survival, members } = status();
      return survival === undefined ? [] : read(survival, members);
    });
  add("kvs_cluster_survival_reduced", (survival) => [
    [{}, Number(checkSurvival(survival) === "warn")],
  ]);
  add("kvs_cluster_survives_nodes", ({ nodes }) => [[{}, nodes]]);
  add("kvs_cluster_survives_zone", ({ zones }, members) => {
    const names = members.map(({ region, zone }) => zone && (region ? `${region}/${zone}` : zone));
    return distinct(names).map((zone) => [{ zone }, Number(zones.includes(zone))]);
  });
  add("kvs_cluster_survives_region", ({ regions }, members) => {
    const names = distinct(members.map(({ region }) => region));
    return names.map((region) => [{ region }, Number(regions.includes(region))]);
  });
}

type SeriesOf = (survival: Survival, members: ClusterStatus["members"]) => readonly Series[];

function distinct(names: readonly (string | undefined)[]): string[] {
  return [...new Set(names)].filter((name) => name !== undefined);
}
