import { randomBytes } from "node:crypto";
import type {
  KubernetesObject,
  V1ContainerStatus,
  V1PersistentVolumeClaim,
  V1Pod,
  V1Secret,
  V1StatefulSet,
} from "@kubernetes/client-node";
import { type Texts, readAuthority, readCertificates } from "./certificates.ts";
import { type Kubernetes, keptBy, messageOf, textsOf } from "./kubernetes.ts";
import { APPLICATION_ANNOTATION, APPLICATION_KEYS, APPLICATION_USER } from "./login-secrets.ts";
import {
  type Kind,
  LEAVING_ANNOTATION,
  PORT,
  type Role,
  START_ANNOTATION,
  TEMPLATE_ANNOTATION,
  apiVersionOf,
  digestOf,
  hostOf,
  namesOf,
  selectorText,
  variablesIn,
} from "./manifests.ts";
import { type Gauges, NodeClient } from "./node-client.ts";
import type {
  ClaimState,
  Group,
  Logins,
  NodeAnswer,
  Observed,
  PodState,
  Start,
  StatefulSetState,
  StoredLogin,
} from "./observed.ts";
import { type KvsCluster, bytesOf } from "./resources.ts";

/** What was observed, and what the steps need beyond that. */
export interface Observation {
  readonly observed: Omit<Observed, "failures">;
  readonly authority: Texts | undefined;
  readonly certificates: Texts | undefined;
  /** The members that have an address, by their names. */
  readonly nodes: ReadonlyMap<string, NodeClient>;
}

/**
 * Reads Kubernetes first and asks the nodes afterwards. A leader that does not list a node therefore says so at a time when
 * that node's pod was already gone, and could not join again.
 *
 * @param gauges Those that are recent enough, by the uid of their pod.
 */
export async function observe(
  kubernetes: Kubernetes,
  cluster: KvsCluster,
  gauges: ReadonlyMap<string, Gauges | undefined>,
): Promise<Observation> {
  const {
    metadata: { namespace },
    spec,
    status = {},
  } = cluster;
  const names = namesOf(cluster);
  const objects = await readObjects(kubernetes, cluster);
  const secretOf = (name: string): V1Secret | undefined => objects.get(`Secret/${name}`);
  const setOf = (role: Role): V1StatefulSet | undefined =>
    objects.get(`StatefulSet/${names[role]}`);
  const readGiven = async (name: string | undefined): Promise<V1Secret | undefined> =>
    name === undefined ? undefined : kubernetes.secret(namespace, name);
  const [ownAuthority, other, sources, zones, members, replicas] = await Promise.all([
    readGiven(spec.tls.authoritySecret),
    readGiven(spec.standby?.secret),
    Promise.all(spec.pod.envFromSecrets.map(readGiven)),
    kubernetes.zones.byMachine(),
    readGroup(kubernetes, cluster, "member"),
    readGroup(kubernetes, cluster, "replica"),
  ]);
  const authority = textsOf(ownAuthority ?? secretOf(names.authority));
  const certificates = textsOf(secretOf(names.certificates));
  const nodes = new Map<string, NodeClient>();
  for (const { metadata, status: { podIP: ip } = {} } of members.pods) {
    if (ip === undefined || certificates === undefined) continue;
    nodes.set(
      metadata!.name!,
      new NodeClient(
        { host: hostOf(cluster, "member", metadata!.name!), ip, port: PORT },
        certificates,
      ),
    );
  }
  const observed = {
    nowMs: Date.now(),
    record: status,
    objects: new Map([...objects].map(([key, object]) => [key, keptBy(cluster, object)])),
    members: await groupOf(setOf("member"), members, ({ name, uid }) =>
      nodes.get(name)?.describe(gauges.get(uid)),
    ),
    replicas: await groupOf(setOf("replica"), replicas, () => undefined),
    zones,
    isIpv6: kubernetes.isIpv6,
    variables: variablesOf(sources.map(textsOf), textsOf(other), certificates),
    authority: readAuthority(authority),
    certificates: readCertificates(certificates),
    logins: loginsOf(secretOf(names.connection), secretOf(names.administrator), other),
  };
  return { observed, authority, certificates, nodes };
}

/**
 * Of the standby's Secret, only the user's name is a variable; the server follows the other keys as files. The digests go into
 * annotations. They are salted with the secret for joins, so that a reader of a StatefulSet cannot test guesses of credentials.
 *
 * @param sources The Secrets of `pod.envFromSecrets`.
 */
export function variablesOf(
  sources: readonly (Texts | undefined)[],
  other: Texts | undefined,
  certificates: Texts | undefined,
): Observed["variables"] {
  const salt = certificates?.["join-secret"];
  if (salt === undefined || sources.includes(undefined))
    return { member: undefined, replica: undefined };
  // A later Secret overrides an earlier one.
  const merged = new Map(sources.flatMap((texts) => Object.entries(texts!)));
  const entries = [...merged].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return {
    member: digestOf([salt, entries, other?.["username"]]),
    replica: digestOf([salt, entries]),
  };
}

export function drawPassword(): string {
  return randomBytes(20).toString("hex");
}

/** @param other The Secret of `spec.standby`. */
export function loginsOf(
  connection: V1Secret | undefined,
  administrator: V1Secret | undefined,
  other: V1Secret | undefined,
): Logins {
  const login = loginOf(connection);
  const isAdministrator = connection?.metadata?.annotations?.[APPLICATION_ANNOTATION] === undefined;
  return {
    connection: login && { ...login, isAdministrator },
    administrator: loginOf(administrator),
    other: primaryLoginOf(other),
    newPassword: drawPassword(),
  };
}

/** `undefined` if a key is missing, or if the login is that of the primary's applications, which may not follow it. */
function primaryLoginOf(secret: V1Secret | undefined): Logins["other"] {
  const login = loginOf(secret);
  if (login === undefined || login.username === APPLICATION_USER) return undefined;
  const texts = textsOf(secret)!;
  if (texts["ca.crt"] === undefined) return undefined;
  const username = texts[APPLICATION_KEYS.username];
  const password = texts[APPLICATION_KEYS.password];
  return { ...login, application: username && password ? { username, password } : undefined };
}

/** The id goes into a status. It is salted with the Secret's uid, so that a reader of the status cannot test passwords. */
export function loginOf(secret: V1Secret | undefined): StoredLogin | undefined {
  const { username, password } = textsOf(secret) ?? {};
  if (!username || !password) return undefined;
  return { username, password, id: digestOf([secret!.metadata!.uid, username, password]) };
}

async function readObjects(
  kubernetes: Kubernetes,
  cluster: KvsCluster,
): Promise<Map<string, KubernetesObject>> {
  const { member, replica, authority, certificates, connection, administrator, zones, domain } =
    namesOf(cluster);
  const kept: Record<Kind, readonly string[]> = {
    Secret: [
      certificates,
      connection,
      administrator,
      ...(cluster.spec.tls.authoritySecret === undefined ? [authority] : []),
    ],
    ConfigMap: [zones],
    Service: [member, domain.member, domain.replica],
    PodDisruptionBudget: [member],
    StatefulSet: [member, replica],
  };
  const { namespace } = cluster.metadata;
  const reads = (Object.keys(kept) as Kind[]).flatMap((kind) =>
    kept[kind].map(async (name) => {
      const object = await kubernetes.get<KubernetesObject>({
        apiVersion: apiVersionOf(kind),
        kind,
        metadata: { name, namespace },
      });
      return object === undefined ? [] : [[`${kind}/${name}`, object] as const];
    }),
  );
  return new Map((await Promise.all(reads)).flat());
}

interface Listed {
  readonly pods: readonly V1Pod[];
  readonly claims: readonly V1PersistentVolumeClaim[];
}

async function readGroup(kubernetes: Kubernetes, cluster: KvsCluster, role: Role): Promise<Listed> {
  const [{ namespace }, labels] = [cluster.metadata, selectorText(cluster, role)];
  // Somebody may copy the labels, as `kubectl debug` and a clone of a claim do.
  const named =
    (prefix: string) =>
    ({ metadata }: KubernetesObject): boolean =>
      new RegExp(`^${prefix}-\\d+$`).test(metadata!.name!);
  const pods = await kubernetes.list<V1Pod>("Pod", namespace, labels);
  const claims = await kubernetes.list<V1PersistentVolumeClaim>(
    "PersistentVolumeClaim",
    namespace,
    labels,
  );
  const set = namesOf(cluster)[role];
  return { pods: pods.filter(named(set)), claims: claims.filter(named(`data-${set}`)) };
}

async function groupOf(
  set: V1StatefulSet | undefined,
  { pods, claims }: Listed,
  ask: (pod: PodState) => Promise<NodeAnswer> | undefined,
): Promise<Group> {
  const asked = pods.map(podOf).map(async (pod): Promise<PodState> => {
    try {
      return { ...pod, answer: await ask(pod) };
    } catch (error) {
      return { ...pod, problem: pod.problem ?? messageOf(error) };
    }
  });
  return {
    set: set && setStateOf(set),
    pods: byOrdinal(await Promise.all(asked)),
    claims: byOrdinal(claims.map(claimOf)),
  };
}

function byOrdinal<T extends { readonly name: string }>(list: readonly T[]): Map<number, T> {
  const entries = list.map(
    (each) => [Number(each.name.slice(each.name.lastIndexOf("-") + 1)), each] as const,
  );
  return new Map(entries.toSorted(([a], [b]) => a - b));
}

function templateOf(annotations: Texts = {}): { readonly start: Start; readonly template: string } {
  return {
    start: (annotations[START_ANNOTATION] ?? "join") as Start,
    template: annotations[TEMPLATE_ANNOTATION] ?? "",
  };
}

function setStateOf({ metadata, spec }: V1StatefulSet): StatefulSetState {
  return {
    ...templateOf(spec!.template.metadata?.annotations),
    size: spec!.replicas ?? 1,
    claimSize: spec!.volumeClaimTemplates?.[0]?.spec?.resources?.requests?.["storage"] ?? "",
    variables: variablesIn(metadata!.annotations),
    resourceVersion: metadata!.resourceVersion!,
  };
}

function podOf({ metadata, spec, status = {} }: V1Pod): PodState {
  const { conditions = [], containerStatuses = [] } = status;
  const container = containerStatuses.find(({ name }) => name === "kvs");
  const isReady = conditions.some((each) => each.type === "Ready" && each.status === "True");
  const unscheduled = conditions.find((each) => each.type === "PodScheduled")?.message;
  return {
    ...templateOf(metadata!.annotations),
    name: metadata!.name!,
    uid: metadata!.uid!,
    createdAtMs: new Date(metadata!.creationTimestamp!).getTime(),
    isScheduled: spec!.nodeName !== undefined,
    isRunning: container?.state?.running !== undefined,
    isReady,
    isTerminating: metadata!.deletionTimestamp !== undefined,
    problem: isReady ? undefined : (problemOf(container ?? {}) ?? unscheduled),
    answer: undefined,
  };
}

/** The server's last words say more than `CrashLoopBackOff`. */
function problemOf({ state = {}, lastState = {} }: Partial<V1ContainerStatus>): string | undefined {
  const { message = "" } = state.terminated ?? lastState.terminated ?? {};
  const lastWords = message.trim().split("\n").slice(-3).join(" ").slice(-600);
  return (
    lastWords ||
    [state.waiting?.reason, state.waiting?.message].filter(Boolean).join(": ") ||
    undefined
  );
}

const RESIZE_PENDING = "FileSystemResizePending";
/** The conditions of a claim that tell why its expansion has not ended, the most telling first. */
const EXPANSION_CONDITIONS = ["ControllerResizeError", "NodeResizeError", RESIZE_PENDING];

export function claimOf({ metadata, spec, status = {} }: V1PersistentVolumeClaim): ClaimState {
  const conditionOf = (type: string) =>
    status.conditions?.find((each) => each.type === type && each.status === "True");
  const problem = EXPANSION_CONDITIONS.map(conditionOf).find((each) => each !== undefined);
  const pendingSince = conditionOf(RESIZE_PENDING)?.lastTransitionTime;
  return {
    name: metadata!.name!,
    uid: metadata!.uid!,
    requestedBytes: bytesOf(spec!.resources?.requests?.["storage"]),
    capacityBytes: bytesOf(status.capacity?.["storage"]),
    expansionProblem: problem && (problem.message?.slice(0, 600) || problem.type),
    resizePendingSinceMs: pendingSince ? new Date(pendingSince).getTime() : undefined,
    isLost: status.phase === "Lost",
    isTerminating: metadata!.deletionTimestamp !== undefined,
    isLeaving: metadata!.annotations?.[LEAVING_ANNOTATION] !== undefined,
  };
}
