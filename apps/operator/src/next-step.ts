/**
 * All decisions about a cluster, as a pure function. It gives one step, which may be repeated, and remembers nothing, so
 * the operator may be killed at any moment.
 *
 *   founding:   pod 0 founds ──answers──▶ the template says "join" ──pod 0 restarts──▶ the others are added, and join
 *   shrinking:  mark the last claim ──▶ remove the member ──▶ remove the pod ──▶ delete the claim
 *   upgrading:  change the template ──▶ restart one follower after another ──▶ restart the leader, which hands over
 *   lost disk:  delete the claim and the pod ──▶ the new pod joins under a new id, and the leader drops the old one
 *
 * 1. No second pod exists, and no login is set, while a pod could found a cluster. No pod can found one afterwards, even
 *    if all volumes are lost.
 * 2. A pod that runs is stopped only if a healthy majority remains. A cluster of one has none, and is restarted anyway.
 * 3. A claim is deleted only if its volume is gone, or if its node has no pod and a confirmed leader does not list it.
 * 4. The StatefulSet has a pod for every member, and for every claim that is not marked as leaving.
 *
 * Raft does not rely on any of these: the leader chooses the voters, and refuses a removal that would cost its majority.
 */
import { loginSecrets, wantedAccounts } from "./login-secrets.ts";
import {
  DIGEST_ANNOTATION,
  type Manifest,
  type Role,
  digestOf,
  disruptionBudget,
  namesOf,
  podNames,
  services,
  statefulSet,
  zoneMap,
} from "./manifests.ts";
import type { Account, ClaimState, Observed, PodState, Start } from "./observed.ts";
import { Quorum } from "./quorum.ts";
import { type ClusterRecord, type KvsCluster, bytesOf } from "./resources.ts";

/** One request to Kubernetes or to the database. */
export type Action =
  | { readonly type: "apply"; readonly manifest: Manifest }
  | { readonly type: "record"; readonly record: ClusterRecord }
  | { readonly type: "make-authority" }
  /** Keeps the certificates that exist, unless it is a renewal. */
  | { readonly type: "issue"; readonly holders: Holders; readonly isRenewal: boolean }
  | { readonly type: "delete-pod"; readonly pod: PodState }
  | { readonly type: "delete-claim" | "mark-leaving"; readonly claim: ClaimState }
  | { readonly type: "enlarge"; readonly claim: ClaimState; readonly bytes: number }
  | { readonly type: "remove-member"; readonly via: string; readonly name: string }
  | {
      readonly type: "set-login";
      readonly via: string;
      readonly accounts: readonly Account[];
      /** Goes into the status once the accounts are set. */
      readonly id: string;
    }
  | { readonly type: "promote"; readonly via: string; readonly isForced: boolean };

export type Holders = Readonly<Record<Role, readonly string[]>>;

export type Step = (Action | { readonly type: "wait" } | { readonly type: "none" }) & {
  /** One word, for conditions and events. */
  readonly reason: string;
  readonly message: string;
};

/** A volume grows by half when less than this share of it is free. */
const FREE_SHARE_MIN = 0.2;
/** A kubelet that can enlarge a file system in use does so within about two minutes. Others do it when a pod starts. */
const RESIZE_PATIENCE_MS = 300_000;
/** The operator's own authority is replaced this long before it expires. */
const AUTHORITY_MARGIN_MS: number = 365 * 86_400_000;

interface Situation extends Observed {
  readonly cluster: KvsCluster;
  readonly quorum: Quorum;
  /** The number of members' pods that the StatefulSet asks for. */
  readonly size: number;
  readonly start: Start;
}

type Rule = (situation: Situation) => Iterable<Step>;

/** The first step that a rule gives is taken. A rule that waits does not hold up later ones, so each checks its own safety. */
const RULES: readonly Rule[] = [
  keepRecord,
  keepObjects,
  keepMembers,
  setLogin,
  promote,
  enlargeClaims,
  replaceLostVolumes,
  beginRemoval,
  finishRemoval,
  restartOutdated,
  keepReplicas,
  awaitHealth,
  awaitReplicas,
  awaitExpansions,
];

/** The next step towards the specification; or else the first reason to wait; or else that nothing is left to do. */
export function nextStep(cluster: KvsCluster, observed: Observed): Step {
  const quorum = quorumOf(cluster, observed);
  const size = observed.members.set?.size ?? 0;
  const situation = {
    ...observed,
    cluster,
    quorum,
    size,
    start: startOf(cluster, observed, quorum),
  };
  const obstacle = obstacleOf(situation);
  if (obstacle !== undefined) return obstacle;
  const waits: Step[] = [];
  // The pods cannot start without their certificates, and the operator cannot ask them anything.
  for (const rule of [
    keepAuthority,
    keepCertificates,
    ...(observed.certificates === undefined ? [] : RULES),
  ]) {
    for (const step of rule(situation)) {
      const failure = observed.failures.get(step.message);
      if (failure !== undefined) waits.unshift(wait("StepFailed", `${step.message}: ${failure}`));
      else if (step.type === "wait") waits.push(step);
      else return step;
    }
  }
  return waits[0] ?? { type: "none", reason: "Settled", message: "the cluster matches its spec" };
}

export function quorumOf(cluster: KvsCluster, { members }: Observed): Quorum {
  return new Quorum(podNames(cluster, "member", members.set?.size ?? 0), [
    ...members.pods.values(),
  ]);
}

function wait(reason: string, message: string): Step {
  return { type: "wait", reason, message };
}

/** Somebody else's objects, or the claims of an earlier cluster of this name, keep the operator from doing anything. */
function obstacleOf({ cluster, objects, members, record }: Situation): Step | undefined {
  const taken = [...objects].find(([, { isOwn }]) => !isOwn);
  if (taken !== undefined) {
    return wait(
      "NameTaken",
      `${taken[0]} already exists and is not owned by this cluster; delete it, or give the cluster another name`,
    );
  }
  if (members.set !== undefined || record.founded === true) return undefined;
  const claims = [...members.claims.values()];
  const going = claims.find(({ isTerminating }) => isTerminating);
  if (going !== undefined)
    return wait("OldClaims", `waiting for Kubernetes to delete ${going.name}`);
  if (cluster.spec.restore === undefined || claims.length === 0) return undefined;
  const names = claims.map(({ name }) => name).join(", ");
  return wait(
    "OldClaims",
    `spec.restore: a restore needs new volumes; delete ${names}, or remove spec.restore to keep using their data`,
  );
}

/** What the template of members should say. */
function startOf({ spec }: KvsCluster, { record, members }: Observed, quorum: Quorum): Start {
  if (quorum.isStandby) return "standby";
  if (quorum.leader !== undefined) return "join";
  const { set, claims, pods } = members;
  if (set !== undefined && set.start !== "found") return set.start;
  // One claim alone proves nothing, because its restore may have failed. If it has data, its pod keeps them.
  const hasOtherClaims = [...claims.keys()].some((ordinal) => ordinal > 0);
  if (record.founded === true || hasOtherClaims || pods.get(0)?.answer !== undefined) return "join";
  return spec.standby === undefined ? "found" : "standby";
}

/** Whether no pod can found a cluster any more. */
function isPastFounding({ members: { set, pods }, size }: Situation): boolean {
  if (set === undefined || set.start === "found") return false;
  // The controller of StatefulSets may not have seen the new template yet, so only a new pod 0 proves it.
  return size > 1 || (pods.has(0) && pods.get(0)!.start !== "found");
}

/** The digest of what a certificate depends on, apart from its holder and its authority. */
export function termsOf({ spec: { tls } }: KvsCluster): string {
  return digestOf([tls.hosts, tls.validFor]);
}

function* keepAuthority({ cluster, authority, nowMs }: Situation): Iterable<Step> {
  const { authoritySecret } = cluster.spec.tls;
  const leftMs = (authority?.expiresAtMs ?? 0) - nowMs;
  if (authoritySecret === undefined && leftMs < AUTHORITY_MARGIN_MS) {
    yield {
      type: "make-authority",
      reason: "MakingAuthority",
      message: "creating a certificate authority",
    };
  } else if (leftMs <= 0) {
    const needs =
      "the tls.crt and tls.key of a self-signed CA that uses ECDSA P-256 and has not expired";
    yield wait(
      "BadAuthority",
      `spec.tls.authoritySecret: the Secret ${authoritySecret} must contain ${needs}`,
    );
  }
}

function* keepCertificates(situation: Situation): Iterable<Step> {
  const { cluster, authority, certificates, nowMs } = situation;
  const { validFor } = cluster.spec.tls;
  if (authority === undefined || authority.expiresAtMs <= nowMs) return;
  const holders = holdersOf(situation);
  const issue = (isRenewal: boolean, reason: string, message: string): Step => ({
    type: "issue",
    holders,
    isRenewal,
    reason,
    message,
  });
  const missing = [...holders.member, ...holders.replica].filter(
    (pod) => certificates?.holders.includes(pod) !== true,
  );
  if (certificates === undefined)
    yield issue(true, "IssuingCertificates", `issuing certificates valid for ${validFor}`);
  else if (!certificates.trusted.includes(authority.certificate)) {
    yield issue(
      false,
      "ChangingAuthority",
      "trusting the new certificate authority alongside the old one",
    );
  } else if (nowMs >= certificates.renewAtMs || certificates.terms !== termsOf(cluster)) {
    yield issue(true, "RenewingCertificates", `renewing all certificates, valid for ${validFor}`);
  } else if (missing.length > 0)
    yield issue(false, "IssuingCertificates", `issuing certificates for ${missing.join(", ")}`);
}

function holdersOf(situation: Situation): Holders {
  const { cluster, size, replicas } = situation;
  const { nodes, replicas: replicaCount } = cluster.spec;
  return {
    member: podNames(cluster, "member", Math.max(nodes, size, sizeNeeded(situation))),
    replica: podNames(cluster, "replica", Math.max(replicaCount, replicas.set?.size ?? 0)),
  };
}

function* keepRecord({ cluster, record, quorum, start }: Situation): Iterable<Step> {
  const { promotion = 0 } = cluster.spec.standby ?? {};
  const note = (change: ClusterRecord, reason: string, message: string): Step => ({
    type: "record",
    record: change,
    reason,
    message,
  });
  // A resource that is created anew from an old manifest must not repeat that manifest's promotion.
  if (record.promotion === undefined || promotion < record.promotion) {
    yield note({ promotion }, "Accepted", "accepting the spec");
  } else if (promotion > record.promotion && quorum.leader?.site === "primary") {
    yield note({ promotion }, "Promoted", "this site is the primary");
  }
  if (record.founded !== true && start === "join")
    yield note({ founded: true }, "Founded", "the cluster has been initialized");
}

function* apply(
  { objects }: Situation,
  manifest: Manifest,
  reason: string,
  message?: string,
): Iterable<Step> {
  const key = `${manifest.kind}/${manifest.metadata.name}`;
  if (objects.get(key)?.digest === manifest.metadata.annotations[DIGEST_ANNOTATION]) return;
  yield { type: "apply", manifest, reason, message: message ?? `applying ${key}` };
}

function* keepObjects(situation: Situation): Iterable<Step> {
  const { cluster, zones, size, certificates, logins, start } = situation;
  const followsOther = start === "standby" && cluster.spec.standby?.secret !== undefined;
  const manifests = [
    ...services(cluster),
    zoneMap(cluster, zones),
    disruptionBudget(cluster, size),
    ...loginSecrets(cluster, logins, { authority: certificates!.trusted, followsOther }),
  ];
  for (const manifest of manifests) yield* apply(situation, manifest, "Applying");
}

/** The fewest pods that leave out no member, and no claim that may hold a member's data. */
function sizeNeeded({ cluster, members, quorum }: Situation): number {
  const answers =
    quorum.leader === undefined
      ? [...members.pods.values()].map(({ answer }) => answer)
      : [quorum.leader];
  const prefix = `${namesOf(cluster).member}-`;
  const listed = answers
    .flatMap((answer) => answer?.members ?? [])
    .filter(({ name }) => name.startsWith(prefix) && /^\d{1,2}$/.test(name.slice(prefix.length)))
    .map(({ name }) => Number(name.slice(prefix.length)));
  const kept = [...members.claims]
    .filter(([, claim]) => !claim.isLeaving)
    .map(([ordinal]) => ordinal);
  return Math.max(0, ...listed, ...kept) + 1;
}

function sizeWanted(situation: Situation): number {
  const { cluster, members, quorum, size, start } = situation;
  const needed = sizeNeeded(situation);
  if (size === 0 && start === "standby") return Math.max(needed, cluster.spec.nodes);
  if (needed > size) return needed;
  if (quorum.leader?.site !== "primary" || !isPastFounding(situation)) return size;
  const isLeaving = [...members.claims.values()].some((claim) => claim.isLeaving);
  if (!isLeaving) return Math.max(size, cluster.spec.nodes);
  const hasLeft = members.claims.get(size - 1)?.isLeaving === true && needed < size;
  return hasLeft && canStopLast(situation) ? size - 1 : size;
}

/**
 * Whether the last pod, which the leader does not list, may go. If it has never joined, it may do so in this very moment, and
 * get a vote that is free. A cluster of one cannot wait until it could spare that vote, and gets the pod back instead.
 */
function canStopLast({ cluster, quorum, size }: Situation): boolean {
  const { voterCount } = quorum;
  if (voterCount === 1 || voterCount >= cluster.spec.voters) return true;
  return quorum.canSpare(memberName(cluster, size - 1));
}

function* keepMembers(situation: Situation): Iterable<Step> {
  const { cluster, members, certificates, logins, size, start } = situation;
  const other = cluster.spec.standby?.secret;
  if (other !== undefined && logins.other === undefined) {
    yield wait(
      "BadStandbySecret",
      `spec.standby.secret: the Secret ${other} must contain ca.crt, and the username and password of an ` +
        "account that may follow the primary; use a copy of the primary's Secret NAME-administrator",
    );
    return;
  }
  if (start === "standby" && cluster.spec.standby === undefined) {
    yield wait(
      "NotPrimary",
      "spec.standby cannot be removed while the cluster is a standby; put the field back, and promote the cluster first",
    );
    return;
  }
  const wanted = sizeWanted(situation);
  const { joinSecret } = certificates!;
  const manifest = statefulSet(cluster, {
    role: "member",
    size: wanted,
    start,
    joinSecret,
    variables: situation.variables.member,
    isIpv6: situation.isIpv6,
    existing: members.set,
  });
  if (wanted === size) {
    yield* apply(situation, manifest, "Updating", "updating the pod template of the members");
    return;
  }
  // The digest does not decide here, because somebody else may have scaled the StatefulSet.
  const reason = size === 0 ? "Creating" : wanted > size ? "Growing" : "Shrinking";
  const message = `scaling the member pods from ${size} to ${wanted}`;
  yield { type: "apply", manifest, reason, message };
}

function* setLogin(situation: Situation): Iterable<Step> {
  const { logins, record, quorum } = situation;
  const wanted = wantedAccounts(logins);
  if (wanted === undefined || wanted.id === record.login) return;
  if (quorum.leader?.site !== "primary" || !isPastFounding(situation)) return;
  const names = wanted.accounts.map(({ username }) => username).join(" and ");
  const message = `setting the password of ${names} from the Secrets`;
  yield {
    type: "set-login",
    via: quorum.leader.leaderName!,
    ...wanted,
    reason: "SettingLogin",
    message,
  };
}

function* promote({ cluster, record, members, quorum }: Situation): Iterable<Step> {
  const { standby } = cluster.spec;
  if (standby === undefined || standby.promotion <= (record.promotion ?? Infinity)) return;
  const [via] = quorum.isStandby ? quorum.healthy : [];
  if (via === undefined) {
    const state = [...members.pods.values()].find(({ answer }) => answer?.siteState !== undefined)
      ?.answer?.siteState;
    yield wait(
      "Promoting",
      "waiting for a majority of the nodes to be ready as a standby before " +
        `promoting${state === undefined ? "" : `; one node is ${state}`}`,
    );
    return;
  }
  const message = `promoting the standby${standby.force ? " by force" : ""}`;
  yield { type: "promote", via, isForced: standby.force, reason: "Promoting", message };
}

/** All nodes hold the same data, so all claims get the size that any of them needs. */
function* enlargeClaims({ cluster, members, replicas }: Situation): Iterable<Step> {
  const { size, maxSize = size } = cluster.spec.storage;
  const bytesMax = bytesOf(maxSize);
  let bytes = bytesOf(size);
  for (const [ordinal, claim] of members.claims) {
    bytes = Math.max(bytes, Math.min(bytesMax, claim.requestedBytes));
    if (!needsGrowth(claim, members.pods.get(ordinal))) continue;
    const grown = Math.ceil((claim.capacityBytes * 1.5) / 2 ** 20) * 2 ** 20;
    bytes = Math.max(bytes, Math.min(bytesMax, grown));
  }
  for (const claim of [...members.claims.values(), ...replicas.claims.values()]) {
    if (!isUsed(claim) || Math.max(claim.requestedBytes, claim.capacityBytes) >= bytes) continue;
    const message = `expanding ${claim.name} to ${Math.ceil(bytes / 2 ** 20)}Mi`;
    yield { type: "enlarge", claim, bytes, reason: "Enlarging", message };
  }
}

function isUsed(claim: ClaimState): boolean {
  return claim.capacityBytes > 0 && !claim.isLeaving && !isDoomed(claim);
}

/** Whether the volume of a pod is known to be nearly full. */
export function isFilling(pod: PodState | undefined): boolean {
  const volume = pod?.answer?.volume;
  return volume !== undefined && volume.freeBytes < FREE_SHARE_MIN * volume.sizeBytes;
}

/** A volume that is still growing does not count, or it would grow again for the same cause. */
function needsGrowth(claim: ClaimState, pod: PodState | undefined): boolean {
  if (!isFilling(pod) || claim.capacityBytes < claim.requestedBytes) return false;
  // A file system takes some of its volume for itself, but less than the third that the last enlargement added.
  return pod!.answer!.volume!.sizeBytes > 0.7 * claim.capacityBytes;
}

/** Says what a claim waits for; `undefined` unless it is being expanded. */
export function describeExpansion(claim: ClaimState): string | undefined {
  if (!isUsed(claim) || claim.capacityBytes >= claim.requestedBytes) return undefined;
  const cause = claim.expansionProblem ?? `see kubectl describe pvc ${claim.name}`;
  return `the expansion of ${claim.name} to ${Math.ceil(claim.requestedBytes / 2 ** 20)}Mi has not finished: ${cause}`;
}

function* awaitExpansions({ members, replicas }: Situation): Iterable<Step> {
  for (const claim of [...members.claims.values(), ...replicas.claims.values()]) {
    const message = describeExpansion(claim);
    if (message !== undefined) yield wait("Enlarging", message);
  }
}

/** Whether only a new pod enlarges the file system. A pod that has started since then has had its chance, and stays. */
function holdsUpResize({ members, nowMs }: Situation, ordinal: number, pod: PodState): boolean {
  const sinceMs = members.claims.get(ordinal)?.resizePendingSinceMs;
  return (
    sinceMs !== undefined && pod.createdAtMs < sinceMs && nowMs >= sinceMs + RESIZE_PATIENCE_MS
  );
}

function isDoomed(claim: ClaimState | undefined): boolean {
  return claim !== undefined && (claim.isLost || claim.isTerminating);
}

/** A deleted claim lasts as long as its pod. Deleting that pod therefore deletes the data. */
function* replaceLostVolumes(situation: Situation): Iterable<Step> {
  const { members, replicas } = situation;
  const reason = "ReplacingVolume";
  for (const group of [members, replicas]) {
    for (const [ordinal, claim] of group.claims) {
      const pod = group.pods.get(ordinal);
      if (!isDoomed(claim) || pod === undefined) continue;
      if (group === members && !canReplace(situation, pod, claim)) {
        yield wait(
          "VolumeLost",
          `${claim.name} was deleted or lost, but ${pod.name} cannot be replaced yet because the cluster still needs it`,
        );
      } else if (!claim.isTerminating) {
        yield {
          type: "delete-claim",
          claim,
          reason,
          message: `deleting ${claim.name}, whose volume is gone`,
        };
      } else if (pod.isScheduled && !pod.isTerminating) {
        yield {
          type: "delete-pod",
          pod,
          reason,
          message: `deleting ${pod.name} so that it restarts with an empty volume`,
        };
      } else yield wait(reason, `waiting for Kubernetes to delete ${claim.name}`);
    }
  }
}

function canReplace(
  { cluster, record, members, quorum }: Situation,
  { name }: PodState,
  { isLost }: ClaimState,
): boolean {
  if (!quorum.canSpare(name)) return false;
  if (!quorum.isStandby || isLost) return true;
  // The node of a standby may have voted in a promotion, or be the only one that has got the primary's last commits.
  const isPromoting = (cluster.spec.standby?.promotion ?? 0) > (record.promotion ?? 0);
  return (
    !isPromoting &&
    [...members.pods.values()].some(
      (other) => other.name !== name && other.answer?.siteState === "following",
    )
  );
}

function* beginRemoval(situation: Situation): Iterable<Step> {
  const { cluster, members, quorum, size } = situation;
  const claim = members.claims.get(size - 1);
  if (size <= cluster.spec.nodes || quorum.leader?.site !== "primary" || claim === undefined)
    return;
  if ([...members.claims.values()].some(({ isLeaving }) => isLeaving)) return;
  const message = `starting to remove ${memberName(cluster, size - 1)}`;
  yield (
    whyNeeded(situation, size - 1) ?? { type: "mark-leaving", claim, reason: "Shrinking", message }
  );
}

/** A removal is finished even if the specification changes, because a removed node cannot return with its data. */
function* finishRemoval(situation: Situation): Iterable<Step> {
  const { cluster, members, quorum, size } = situation;
  const leaving = [...members.claims].find(([, claim]) => claim.isLeaving);
  if (leaving === undefined || quorum.leader?.site !== "primary") return;
  const [ordinal, claim] = leaving;
  const [name, reason] = [memberName(cluster, ordinal), "Shrinking"];
  if (quorum.isMember(name)) {
    const [via, message] = [quorum.leader.leaderName!, `removing the member ${name}`];
    yield whyNeeded(situation, ordinal) ?? { type: "remove-member", via, name, reason, message };
  } else if (ordinal < size && !canStopLast(situation)) {
    yield wait(reason, `waiting to delete the pod ${name}; ${describeAiling(situation)}`);
  } else if (ordinal < size || members.pods.has(ordinal) || claim.isTerminating) {
    yield wait(reason, `waiting for Kubernetes to delete ${name} and its claim`);
  } else {
    const message = `deleting ${claim.name}, whose node has left the cluster`;
    yield { type: "delete-claim", claim, reason, message };
  }
}

/** The wait for a member that the cluster cannot do without yet; `undefined` if it can. */
function whyNeeded(situation: Situation, ordinal: number): Step | undefined {
  const { cluster, members, quorum } = situation;
  const name = memberName(cluster, ordinal);
  // Fewer than three nodes cannot replace a volume, so this one may hold the only copy that lasts.
  const [, doomed] =
    [...members.claims].find(([at, claim]) => at < ordinal && isDoomed(claim)) ?? [];
  if (ordinal < 3 && doomed !== undefined)
    return wait(
      "Shrinking",
      `cannot remove ${name} yet, because ${doomed.name} was deleted or lost`,
    );
  const staying = podNames(cluster, "member", Math.min(ordinal, cluster.spec.nodes));
  if (!quorum.isMember(name) || quorum.canRemove(name, staying)) return undefined;
  const message = `cannot remove ${name} until the cluster can run without it; ${describeAiling(situation)}`;
  return wait("Shrinking", message);
}

function memberName(cluster: KvsCluster, ordinal: number): string {
  return `${namesOf(cluster).member}-${ordinal}`;
}

/** Restarts the pods of an earlier template or file system: those that are down first, and the leader last. */
function* restartOutdated(situation: Situation): Iterable<Step> {
  const { members, quorum, size } = situation;
  const template = members.set?.template;
  const isDown = (pod: PodState): boolean => !pod.isRunning && pod.answer === undefined;
  const pods = [...members.pods].filter(
    ([ordinal]) => ordinal < size && members.claims.get(ordinal)?.isLeaving !== true,
  );
  const isOutdated = (ordinal: number, pod: PodState): boolean =>
    pod.template !== template || holdsUpResize(situation, ordinal, pod);
  const outdated = pods
    .filter(([ordinal, pod]) => isOutdated(ordinal, pod) && !isDoomed(members.claims.get(ordinal)))
    .map(([, pod]) => pod);
  if (outdated.length === 0) return;
  // The new template may be what keeps a pod down, and then it must not reach a second one.
  const isRestarting =
    members.pods.size < size ||
    pods.some(
      ([ordinal, pod]) =>
        pod.isTerminating || (!isOutdated(ordinal, pod) && pod.answer === undefined),
    );
  const rank = ({ name }: PodState): number =>
    name === quorum.leader?.leaderName ? 2 : Number(quorum.healthy.has(name));
  const pod = outdated.toSorted(
    (a, b) => rank(a) - rank(b) || Number(isDown(b)) - Number(isDown(a)),
  )[0]!;
  const isAlone = size === 1 && (pod.answer !== undefined || pod.start !== "found");
  const [reason, purpose] =
    pod.template === template
      ? ["Enlarging", "to expand its file system"]
      : ["Upgrading", "with the new template"];
  if (!isRestarting && (isDown(pod) || isAlone || quorum.canSpare(pod.name))) {
    yield { type: "delete-pod", pod, reason, message: `restarting ${pod.name} ${purpose}` };
  } else yield wait(reason, `waiting to restart ${pod.name}; ${describeAiling(situation)}`);
}

function* keepReplicas(situation: Situation): Iterable<Step> {
  const { cluster, replicas, certificates, quorum, start } = situation;
  const existing = replicas.set;
  if (!isPastFounding(situation)) return;
  if (existing === undefined && (cluster.spec.replicas === 0 || quorum.leader === undefined))
    return;
  // Replicas join through a leader, and a standby has none.
  const size = start === "standby" ? 0 : cluster.spec.replicas;
  const { joinSecret } = certificates!;
  const manifest = statefulSet(cluster, {
    role: "replica",
    size,
    start: "join",
    joinSecret,
    variables: situation.variables.replica,
    isIpv6: situation.isIpv6,
    existing,
  });
  const message = `scaling the read replicas to ${size}`;
  if (existing?.size !== size)
    yield { type: "apply", manifest, reason: "ScalingReplicas", message };
  else
    yield* apply(situation, manifest, "Updating", "updating the pod template of the read replicas");
}

function* awaitReplicas({ replicas: { set, pods } }: Situation): Iterable<Step> {
  if (set === undefined) return;
  const unsettled = [...pods.values()].find(
    (pod) => !pod.isReady || pod.isTerminating || pod.template !== set.template,
  );
  if (unsettled === undefined && pods.size === set.size) return;
  const problem =
    unsettled?.problem === undefined ? "" : `; ${unsettled.name}: ${unsettled.problem}`;
  yield wait(
    "ScalingReplicas",
    `waiting until ${set.size} read replicas are ready and up to date${problem}`,
  );
}

function* awaitHealth(situation: Situation): Iterable<Step> {
  const { cluster, quorum, size } = situation;
  if (quorum.ailing.length > 0 || !isPastFounding(situation))
    yield wait("WaitingForNodes", describeAiling(situation));
  if (size !== cluster.spec.nodes) {
    yield wait(
      "NotPrimary",
      `spec.nodes: the cluster has ${size} nodes, and cannot be resized unless it is the primary`,
    );
  }
  if (quorum.voterCount < Math.min(size, cluster.spec.voters))
    yield wait("WaitingForNodes", "waiting for learners to become voters");
}

/** Names the first node that is not healthy, with the cause. */
function describeAiling({ quorum, members }: Situation): string {
  const pods = quorum.ailing.map((name) => ({
    name,
    pod: [...members.pods.values()].find((each) => each.name === name),
  }));
  const first = pods.find(({ pod }) => pod?.answer === undefined) ?? pods[0];
  if (first === undefined) return "there are not enough voters yet";
  const hasLeader = quorum.leader !== undefined || quorum.isStandby;
  return `${hasLeader ? "" : "there is no leader; "}${first.name} ${troubleOf(first.pod)}`;
}

function troubleOf(pod: PodState | undefined): string {
  if (pod === undefined) return "has no pod";
  if (pod.isTerminating) return "is stopping";
  if (pod.answer === undefined)
    return `is unreachable${pod.problem === undefined ? "" : `: ${pod.problem}`}`;
  return pod.answer.siteState === undefined ? "has not caught up" : `is ${pod.answer.siteState}`;
}
