/** The objects of Kubernetes that make up a cluster. Every function here is pure. */
import { hash } from "node:crypto";
import type { Login, Start, StatefulSetState, VariableDigests } from "./observed.ts";
import {
  API_VERSION,
  type ClusterSpec,
  GROUP,
  type KvsCluster,
  type Resource,
} from "./resources.ts";

export const PORT = 5000;
const MONGODB_PORT = 27017;
/** The user and the group `node` of the image. */
const IMAGE_ID = 1000;
export const OPERATOR_NAME = "kvs-operator";

export const MANAGER_LABEL = "app.kubernetes.io/managed-by";
const CLUSTER_LABEL: string = `${GROUP}/cluster`;
const ROLE_LABEL: string = `${GROUP}/role`;
export const DIGEST_ANNOTATION: string = `${GROUP}/digest`;
export const TEMPLATE_ANNOTATION: string = `${GROUP}/template`;
export const START_ANNOTATION: string = `${GROUP}/start`;
const FIRST_VARIABLES_ANNOTATION: string = `${GROUP}/first-variables`;
const VARIABLES_ANNOTATION: string = `${GROUP}/variables`;
export const LEAVING_ANNOTATION: string = `${GROUP}/leaving`;

const NODES_FOLDER = "/etc/kvs/nodes";
const ZONES_FOLDER = "/etc/kvs/zones";
const STANDBY_FOLDER = "/etc/kvs/standby";
export const ZONE_LABEL = "topology.kubernetes.io/zone";

export type Role = "member" | "replica";

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly annotations: Readonly<Record<string, string>>;
    readonly labels: Readonly<Record<string, string>>;
    readonly ownerReferences: readonly object[];
    readonly resourceVersion?: string;
  };
  readonly spec?: object;
  readonly data?: Readonly<Record<string, string>>;
}

/** The names of a cluster's objects. */
export interface Names extends Readonly<Record<Role, string>> {
  readonly authority: string;
  readonly certificates: string;
  readonly connection: string;
  readonly administrator: string;
  readonly zones: string;
  /** The headless Services, which give the pods their host names. */
  readonly domain: Readonly<Record<Role, string>>;
}

export function namesOf({ metadata: { name }, spec }: KvsCluster): Names {
  return {
    member: name,
    replica: `${name}-replica`,
    authority: spec.tls.authoritySecret ?? `${name}-authority`,
    certificates: `${name}-nodes`,
    connection: `${name}-connection`,
    administrator: `${name}-administrator`,
    zones: `${name}-zones`,
    domain: { member: `${name}-nodes`, replica: `${name}-replicas` },
  };
}

export function podNames(cluster: KvsCluster, role: Role, count: number): string[] {
  return Array.from({ length: count }, (_, ordinal) => `${namesOf(cluster)[role]}-${ordinal}`);
}

/** Without the cluster's domain, which differs between installations. Every pod's resolver appends it. */
export function hostOf(cluster: KvsCluster, role: Role, pod: string): string {
  return `${pod}.${namesOf(cluster).domain[role]}.${cluster.metadata.namespace}.svc`;
}

/** The common name of the operator's certificate. It differs between clusters, which may share an authority. */
export function adminName({ metadata: { namespace, name } }: KvsCluster): string {
  return `${OPERATOR_NAME}-${digestOf([namespace, name])}`;
}

export function digestOf(value: unknown): string {
  return hash("sha256", JSON.stringify(value)).slice(0, 16);
}

interface Body {
  readonly annotations?: Readonly<Record<string, string>>;
  readonly spec?: object;
  readonly data?: Readonly<Record<string, string>>;
}

const API_VERSIONS = {
  ConfigMap: "v1",
  Secret: "v1",
  Service: "v1",
  StatefulSet: "apps/v1",
  PodDisruptionBudget: "policy/v1",
} as const;

export type Kind = keyof typeof API_VERSIONS;

export function apiVersionOf(kind: Kind): string {
  return API_VERSIONS[kind];
}

/** An object that Kubernetes deletes with its owner. */
function owned(owner: Resource<object, object>, kind: Kind, name: string, body: Body): Manifest {
  const { namespace, uid, name: ownerName } = owner.metadata;
  const { annotations, ...content } = body;
  return {
    apiVersion: apiVersionOf(kind),
    kind,
    metadata: {
      name,
      namespace,
      labels: { [MANAGER_LABEL]: OPERATOR_NAME },
      annotations: { ...annotations, [DIGEST_ANNOTATION]: digestOf(body) },
      ownerReferences: [
        { apiVersion: API_VERSION, kind: owner.kind, name: ownerName, uid, controller: true },
      ],
    },
    ...content,
  };
}

export function secret(
  owner: Resource<object, object>,
  name: string,
  texts: Readonly<Record<string, string>>,
  annotations?: Readonly<Record<string, string>>,
): Manifest {
  const entries = Object.entries(texts).map(
    ([key, text]) => [key, Buffer.from(text).toString("base64")] as const,
  );
  return owned(owner, "Secret", name, {
    ...(annotations && { annotations }),
    data: Object.fromEntries(entries),
  });
}

/** What a program needs to connect to a database of the cluster. */
export function connectionOf(
  { metadata: { name, namespace } }: KvsCluster,
  { username, password }: Login,
  database: string,
  authority: string,
): Record<string, string> {
  const at = `${encodeURIComponent(username)}:${encodeURIComponent(password)}@${name}.${namespace}.svc`;
  return {
    username,
    password,
    url: `kvss://${at}:${PORT}/${database}`,
    // Given one host, the drivers for C, PHP and Java would stay with whichever pod the Service picks.
    // `replicaSet` would prevent that too, but does not fit a cluster of one, which appears as a router.
    "mongodb-url": `mongodb://${at}:${MONGODB_PORT}/${database}?tls=true&directConnection=false`,
    "ca.crt": authority,
  };
}

function selectorOf({ metadata }: KvsCluster, role: Role): Record<string, string> {
  return { [CLUSTER_LABEL]: metadata.name, [ROLE_LABEL]: role };
}

export function selectorText(cluster: KvsCluster, role: Role): string {
  return Object.entries(selectorOf(cluster, role))
    .map(([key, value]) => `${key}=${value}`)
    .join();
}

/** The Service at which clients find a ready member, and the two that name the pods. */
export function services(cluster: KvsCluster): Manifest[] {
  const names = namesOf(cluster);
  const ports = [
    { name: "kvs", port: PORT },
    { name: "mongodb", port: MONGODB_PORT },
  ];
  // A node becomes ready only after the others have reached it.
  const headless = (role: Role): Manifest =>
    owned(cluster, "Service", names.domain[role], {
      spec: {
        clusterIP: "None",
        publishNotReadyAddresses: true,
        selector: selectorOf(cluster, role),
        ports,
      },
    });
  const spec = { selector: selectorOf(cluster, "member"), ports };
  return [
    owned(cluster, "Service", names.member, { spec }),
    headless("member"),
    headless("replica"),
  ];
}

/** A cluster has two members only on its way from or to one, and then needs both. */
export function disruptionBudget(cluster: KvsCluster, size: number): Manifest {
  return owned(cluster, "PodDisruptionBudget", namesOf(cluster).member, {
    spec: {
      maxUnavailable: size === 2 ? 0 : 1,
      selector: { matchLabels: selectorOf(cluster, "member") },
    },
  });
}

/** A file for each machine, with its zone. A pod knows the name of its machine, but not the machine's labels. */
export function zoneMap(cluster: KvsCluster, zones: Readonly<Record<string, string>>): Manifest {
  return owned(cluster, "ConfigMap", namesOf(cluster).zones, { data: zones });
}

export interface SetOptions {
  readonly role: Role;
  readonly size: number;
  readonly start: Start;
  /** Its digest. Older servers read the secret only at their start, so a new one must restart the pods. */
  readonly joinSecret: string;
  /** The digest of the variables from Secrets, if it is known. */
  readonly variables: string | undefined;
  readonly isIpv6: boolean;
  readonly existing: StatefulSetState | undefined;
}

/**
 * A StatefulSet brings pods back while the operator is down. It never restarts members for a new template, because it
 * knows neither the leader nor the quorum. Replicas hold nothing of their own, so it updates them and deletes their claims.
 */
export function statefulSet(cluster: KvsCluster, options: SetOptions): Manifest {
  const { role, size, start, joinSecret, existing } = options;
  const { storage, pod } = cluster.spec;
  const names = namesOf(cluster);
  const matchLabels = selectorOf(cluster, role);
  const labels = { ...matchLabels, "app.kubernetes.io/name": "kvs" };
  const spec = podSpec(cluster, options);
  const variables = nextVariables(options);
  // These count only if they are there. The digest of every other template stays, so a new operator restarts no pod.
  const further = [
    ...(Object.keys(pod.labels ?? {}).length === 0 ? [] : [pod.labels]),
    ...(variables?.last === variables?.first ? [] : [variables!.last]),
  ];
  const annotations = {
    ...pod.annotations,
    [START_ANNOTATION]: start,
    [TEMPLATE_ANNOTATION]: digestOf([spec, pod.annotations, joinSecret, ...further]),
  };
  const claim = {
    metadata: { name: "data", labels },
    spec: {
      accessModes: ["ReadWriteOnce"],
      storageClassName: storage.className,
      resources: { requests: { storage: existing?.claimSize ?? storage.size } },
    },
  };
  const fate = role === "member" ? "Retain" : "Delete";
  const manifest = owned(cluster, "StatefulSet", names[role], {
    ...(variables && {
      annotations: {
        [FIRST_VARIABLES_ANNOTATION]: variables.first,
        [VARIABLES_ANNOTATION]: variables.last,
      },
    }),
    spec: {
      replicas: size,
      serviceName: names.domain[role],
      podManagementPolicy: "Parallel",
      updateStrategy: { type: role === "member" ? "OnDelete" : "RollingUpdate" },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: fate, whenScaled: fate },
      selector: { matchLabels },
      template: { metadata: { labels: { ...pod.labels, ...labels }, annotations }, spec },
      volumeClaimTemplates: [claim],
    },
  });
  if (existing === undefined) return manifest;
  // A request that was delayed must not undo a later one.
  return {
    ...manifest,
    metadata: { ...manifest.metadata, resourceVersion: existing.resourceVersion },
  };
}

/**
 * A pod gets its variables at its start, so a change of them must change the template. The operator takes the pods to have
 * the variables that it sees first. A missing Secret changes nothing, because no pod could start without it.
 */
function nextVariables({ variables, existing }: SetOptions): VariableDigests | undefined {
  if (variables === undefined) return existing?.variables;
  return { first: existing?.variables?.first ?? variables, last: variables };
}

/** What `statefulSet` has noted in the annotations of a StatefulSet. */
export function variablesIn(
  annotations: Readonly<Record<string, string>> = {},
): VariableDigests | undefined {
  const { [FIRST_VARIABLES_ANNOTATION]: first, [VARIABLES_ANNOTATION]: last } = annotations;
  return first === undefined || last === undefined ? undefined : { first, last };
}

function podSpec(cluster: KvsCluster, options: SetOptions): object {
  const { image, cpu, memory, pod } = cluster.spec;
  const ids = pod.securityContext ?? {};
  const defaultId = ids.assignedByPlatform === true ? undefined : IMAGE_ID;
  const folders = foldersOf(cluster, options.role);
  const spread = (topologyKey: string): object => ({
    topologyKey,
    maxSkew: 1,
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector: { matchLabels: selectorOf(cluster, options.role) },
  });
  const container = {
    name: "kvs",
    image,
    command: ["kvs-server"],
    env: environmentOf(cluster, options),
    envFrom: pod.envFromSecrets.map((name) => ({ secretRef: { name } })),
    ports: [
      { name: "kvs", containerPort: PORT },
      { name: "mongodb", containerPort: MONGODB_PORT },
    ],
    resources: { requests: { cpu, memory }, limits: { memory } },
    volumeMounts: [
      { name: "data", mountPath: "/data" },
      ...folders.map(({ name, mountPath }) => ({ name, mountPath })),
    ],
    ...PROBES,
    terminationMessagePolicy: "FallbackToLogsOnError",
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    },
  };
  return {
    containers: [container],
    volumes: folders.map(({ name, source }) => ({ name, ...source })),
    topologySpreadConstraints: [spread(ZONE_LABEL), spread("kubernetes.io/hostname")],
    // Kubernetes would set variables that begin with KVS_ for a Service of that name, and the server refuses unknown ones.
    enableServiceLinks: false,
    automountServiceAccountToken: false,
    terminationGracePeriodSeconds: 60,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: ids.runAsUser ?? defaultId,
      runAsGroup: ids.runAsGroup ?? defaultId,
      fsGroup: ids.fsGroup ?? defaultId,
      supplementalGroups: ids.supplementalGroups,
      fsGroupChangePolicy: "OnRootMismatch",
      seccompProfile: { type: "RuntimeDefault" },
    },
    imagePullSecrets: pod.imagePullSecrets.map((name) => ({ name })),
    nodeSelector: pod.nodeSelector,
    tolerations: pod.tolerations,
    serviceAccountName: pod.serviceAccountName,
    priorityClassName: pod.priorityClassName,
  };
}

/**
 * A restore or a recovery may take hours before the port opens. `/health` is no liveness probe, because it also fails for
 * a full disk or an expired certificate: a restart mends neither, and would hit all nodes at once.
 */
const PROBES = {
  startupProbe: { tcpSocket: { port: PORT }, periodSeconds: 1, failureThreshold: 86_400 },
  livenessProbe: {
    tcpSocket: { port: PORT },
    periodSeconds: 10,
    timeoutSeconds: 5,
    failureThreshold: 12,
  },
  readinessProbe: {
    httpGet: { path: "/ready", port: PORT, scheme: "HTTPS" },
    periodSeconds: 2,
    timeoutSeconds: 5,
    failureThreshold: 3,
  },
};

interface Folder {
  readonly name: string;
  readonly mountPath: string;
  readonly source: object;
}

function foldersOf(cluster: KvsCluster, role: Role): Folder[] {
  const names = namesOf(cluster);
  const { standby, pod } = cluster.spec;
  const ofSecret = (secretName: string | undefined): object => ({
    secret: { secretName, defaultMode: 0o440 },
  });
  const other = role === "member" ? standby?.secret : undefined;
  return [
    { name: "nodes", mountPath: NODES_FOLDER, source: ofSecret(names.certificates) },
    { name: "zones", mountPath: ZONES_FOLDER, source: { configMap: { name: names.zones } } },
    ...(other === undefined
      ? []
      : [{ name: "standby", mountPath: STANDBY_FOLDER, source: ofSecret(other) }]),
    ...pod.mounts.map(({ path, claim, secret: secretName }, at) => ({
      name: `mount-${at}`,
      mountPath: path,
      source:
        claim === undefined
          ? ofSecret(secretName)
          : { persistentVolumeClaim: { claimName: claim } },
    })),
  ];
}

type Variables = Record<string, string | undefined>;

/** Kubernetes replaces `$(NAME)` by the value of an earlier variable. */
function environmentOf(cluster: KvsCluster, options: SetOptions): object[] {
  const { role } = options;
  const { spec } = cluster;
  const ofPod = (name: string, fieldPath: string): object => ({
    name,
    valueFrom: { fieldRef: { fieldPath } },
  });
  const other = role === "member" ? spec.standby?.secret : undefined;
  const variables: Variables = {
    KVS_HOST: options.isIpv6 ? "::" : "0.0.0.0",
    KVS_PORT: String(PORT),
    KVS_MONGODB_PORT: String(MONGODB_PORT),
    // The root of a volume may hold lost+found, and belongs to root.
    KVS_DATA_DIR: "/data/kvs",
    KVS_NODE_ID: "$(POD)",
    KVS_NODE_ADDRESS: `${hostOf(cluster, role, "$(POD)")}:${PORT}`,
    KVS_ZONE_FILE: `${ZONES_FOLDER}/$(MACHINE)`,
    KVS_NETWORK_ENCRYPTION: "required",
    KVS_TLS_CERTIFICATE_FILE: `${NODES_FOLDER}/$(POD).crt`,
    KVS_TLS_KEY_FILE: `${NODES_FOLDER}/$(POD).key`,
    KVS_TLS_AUTHORITY_FILE: `${NODES_FOLDER}/ca.crt`,
    KVS_LOGIN: "required",
    KVS_ADMIN_CERTIFICATE: adminName(cluster),
    KVS_JOIN_SECRET_FILE: `${NODES_FOLDER}/join-secret`,
    KVS_REPLICATION_FACTOR: String(spec.voters),
    ...startVariables(cluster, options),
    ...(role === "member" ? memberVariables(spec) : { KVS_READ_REPLICA: "true" }),
    ...settingsOf(spec, options),
  };
  return [
    ofPod("POD", "metadata.name"),
    ofPod("MACHINE", "spec.nodeName"),
    ...(other === undefined
      ? []
      : [{ name: "OTHER_USER", valueFrom: { secretKeyRef: { name: other, key: "username" } } }]),
    ...Object.entries(variables).flatMap(([name, value]) =>
      value === undefined ? [] : [{ name, value }],
    ),
  ];
}

function startVariables(cluster: KvsCluster, { start, size }: SetOptions): Variables {
  const { metadata, spec } = cluster;
  if (start === "found")
    return { KVS_RESTORE_FROM: spec.restore?.from, KVS_RESTORE_AT: spec.restore?.at };
  if (start === "join")
    return { KVS_JOIN: `${namesOf(cluster).domain.member}.${metadata.namespace}.svc:${PORT}` };
  const nodes = podNames(cluster, "member", size).map(
    (pod) => `${pod}=${hostOf(cluster, "member", pod)}:${PORT}`,
  );
  return { KVS_CLUSTER_NODES: nodes.join() };
}

function memberVariables({ backup, standby }: ClusterSpec): Variables {
  return {
    KVS_BACKUP_TO: backup?.to,
    KVS_BACKUP_SCHEDULE: backup?.schedule,
    KVS_BACKUP_KEEP_FOR: backup?.keepFor,
    KVS_BACKUP_VERIFY_SCHEDULE: backup?.verifySchedule,
    KVS_STANDBY_OF: standby?.of.replace(/^kvss:\/\//, () => "kvss://$(OTHER_USER)@"),
    ...(standby?.of.startsWith("kvss:") === true && {
      KVS_STANDBY_SECRET_FILE: `${STANDBY_FOLDER}/password`,
      KVS_STANDBY_AUTHORITY_FILE: `${STANDBY_FOLDER}/ca.crt`,
    }),
  };
}

/** A node refuses the settings of backups unless it writes one, or reads one. */
function settingsOf(
  { settings, backup, restore, standby }: ClusterSpec,
  { role, start }: SetOptions,
): Variables {
  const readsTarget =
    (start === "found" && restore !== undefined) || standby?.of.startsWith("kvss:") === false;
  const isUsed = (name: string): boolean =>
    role === "member" &&
    (backup !== undefined || (readsTarget && name.startsWith("KVS_BACKUP_KEY_")));
  // Kubernetes would replace `$(NAME)` and `$$` in a value.
  return Object.fromEntries(
    Object.entries(settings)
      .filter(([name]) => !name.startsWith("KVS_BACKUP_") || isUsed(name))
      .map(([name, value]) => [name, value.replaceAll("$", () => "$$")]),
  );
}
