import { type ClusterStatus, type Survival } from "@kvs/protocol";
import { type Metrics, type Series } from "../base/metrics.ts";

/** Warns while the cluster survives less than its layout allows. */
export function checkSurvival({ largest, possible }: Survival): "ok" | "warn" {
  return largest === possible ? "ok" : "warn";
}

/** The metrics have series only on the leader of a cluster with regions or zones: no other node knows who answers. */
export function addSurvivalMetrics(registry: Metrics, status: () => ClusterStatus): void {
  const add = (name: string, help: string, read: SeriesOf): void =>
    registry.gauges(`kvs_cluster_${name}`, help, () => {
      const { survival, members } = status();
      return survival === undefined ? [] : read(survival, members);
    });
  add(
    "survival_reduced",
    "Whether the cluster currently tolerates fewer failures than its layout allows: 1 or 0.",
    (survival) => [[{}, Number(checkSurvival(survival) === "warn")]],
  );
  add(
    "survives_nodes",
    "Number of additional node failures that the cluster can tolerate.",
    ({ nodes }) => [[{}, nodes]],
  );
  add(
    "survives_zone",
    "Whether the cluster survives the loss of this zone: 1 or 0.",
    ({ zones }, members) => {
      const names = members.map(
        ({ region, zone }) => zone && (region ? `${region}/${zone}` : zone),
      );
      return distinct(names).map((zone) => [{ zone }, Number(zones.includes(zone))]);
    },
  );
  add(
    "survives_region",
    "Whether the cluster survives the loss of this region: 1 or 0.",
    ({ regions }, members) => {
      const names = distinct(members.map(({ region }) => region));
      return names.map((region) => [{ region }, Number(regions.includes(region))]);
    },
  );
}

type SeriesOf = (survival: Survival, members: ClusterStatus["members"]) => readonly Series[];

function distinct(names: readonly (string | undefined)[]): string[] {
  return [...new Set(names)].filter((name) => name !== undefined);
}
