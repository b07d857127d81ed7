import { type Finding, conditionsOf } from "./conditions.ts";
import { selectorText } from "./manifests.ts";
import { type Step, describeExpansion, isFilling, quorumOf } from "./next-step.ts";
import type { Observed } from "./observed.ts";
import type { Quorum } from "./quorum.ts";
import type { ClusterState, KvsCluster } from "./resources.ts";

type Report = { readonly [Key in keyof ClusterState]?: ClusterState[Key] | undefined };

/** What the status of a cluster shows, apart from the operator's record. */
export function clusterStatus(cluster: KvsCluster, observed: Observed, step: Step): Report {
  const quorum = quorumOf(cluster, observed);
  const replicas = [...observed.replicas.pods.values()].filter(
    ({ isTerminating }) => !isTerminating,
  );
  const findings = [
    readiness(cluster, observed, quorum, step),
    { type: "Settled", isTrue: step.type === "none", reason: step.reason, message: step.message },
    space(observed),
    ...(cluster.spec.backup === undefined || quorum.leader === undefined
      ? []
      : [backup(quorum.leader.isBackupFailing)]),
  ];
  return {
    role: quorum.isStandby ? "standby" : quorum.leader?.site,
    leader: quorum.leader?.leaderName,
    readyNodes: quorum.healthy.size,
    replicas: replicas.length,
    readyReplicas: replicas.filter(({ isReady }) => isReady).length,
    selector: selectorText(cluster, "replica"),
    conditions: conditionsOf(cluster, findings, observed.nowMs),
  };
}

/** A new cluster is ready once it has all its nodes and its login. After that a majority is enough. */
function readiness(
  { spec, status }: KvsCluster,
  { record }: Observed,
  quorum: Quorum,
  step: Step,
): Finding {
  const finding = (isTrue: boolean, reason: string, message: string): Finding => ({
    type: "Ready",
    isTrue,
    reason,
    message,
  });
  const isNew =
    (status?.conditions?.find(({ type }) => type === "Ready")?.reason ?? "Creating") === "Creating";
  const isComplete =
    quorum.healthy.size >= spec.nodes && (quorum.isStandby || record.login !== undefined);
  if (isNew && !isComplete) return finding(false, "Creating", step.message);
  if (quorum.isStandby)
    return finding(
      quorum.healthy.size > 0,
      "Standby",
      `${quorum.healthy.size} standby nodes have data`,
    );
  if (quorum.leader === undefined)
    return finding(
      false,
      "NoLeader",
      "the cluster has no leader: a majority of the voters must respond and report one",
    );
  if (quorum.leader.site === "fenced")
    return finding(
      false,
      "Fenced",
      "the cluster rejects writes because its standby has been promoted",
    );
  return finding(true, "Serving", "the cluster accepts reads and writes");
}

function space({ members }: Observed): Finding {
  const full = [...members.claims].find(([ordinal]) => isFilling(members.pods.get(ordinal)));
  if (full === undefined)
    return {
      type: "HasSpace",
      isTrue: true,
      reason: "HasSpace",
      message: "no volume is known to be 80 % full",
    };
  const [, claim] = full;
  const prospect = describeExpansion(claim) ?? "it can grow up to spec.storage.maxSize";
  const message = `${claim.name} is 80 % full; ${prospect}`;
  return { type: "HasSpace", isTrue: false, reason: "VolumeFilling", message };
}

function backup(isFailing: boolean): Finding {
  return isFailing
    ? {
        type: "BackupWorks",
        isTrue: false,
        reason: "BackupFailing",
        message: "the backup is failing or lagging; see the leader's log for the cause",
      }
    : {
        type: "BackupWorks",
        isTrue: true,
        reason: "BackupWorks",
        message: "the leader reports no backup failures",
      };
}
