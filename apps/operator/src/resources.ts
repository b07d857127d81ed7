/**
 * The resources `KvsCluster` and `KvsDatabase`. The chart's definitions are generated from these schemas (`pnpm crds`), so
 * the API server fills in the defaults, and refuses a wrong specification before the operator sees it.
 */
import * as z from "zod";

export const GROUP = "kvs.dev";
export const VERSION = "v1alpha1";
export const API_VERSION: string = `${GROUP}/${VERSION}`;

/** A resource as the API server returns it. */
export interface Resource<Spec, Status> {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly generation?: number;
    readonly resourceVersion?: string;
    readonly deletionTimestamp?: string | Date;
    readonly finalizers?: readonly string[];
  };
  readonly spec: Spec;
  readonly status?: Status;
}

export type KvsCluster = Resource<ClusterSpec, ClusterState>;
export type KvsDatabase = Resource<DatabaseSpec, DatabaseState>;

/** The schemas below describe the fields. */
export interface ClusterSpec {
  readonly image: string;
  readonly nodes: number;
  readonly voters: number;
  readonly replicas: number;
  readonly storage: {
    readonly size: string;
    readonly maxSize?: string;
    readonly className?: string;
  };
  readonly cpu: string;
  readonly memory: string;
  readonly tls: {
    readonly authoritySecret?: string;
    readonly hosts: readonly string[];
    readonly validFor: string;
  };
  readonly backup?: {
    readonly to: string;
    readonly schedule?: string;
    readonly keepFor?: string;
    readonly verifySchedule?: string;
  };
  readonly restore?: { readonly from: string; readonly at?: string };
  readonly standby?: {
    readonly of: string;
    readonly secret?: string;
    readonly promotion: number;
    readonly force: boolean;
  };
  readonly settings: Readonly<Record<string, string>>;
  readonly pod: PodOptions;
}

interface PodOptions {
  readonly envFromSecrets: readonly string[];
  readonly mounts: readonly {
    readonly path: string;
    readonly claim?: string;
    readonly secret?: string;
  }[];
  readonly imagePullSecrets: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly securityContext?: {
    readonly runAsUser?: number;
    readonly runAsGroup?: number;
    readonly fsGroup?: number;
    readonly supplementalGroups?: readonly number[];
    readonly assignedByPlatform?: boolean;
  };
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly tolerations?: readonly object[];
  readonly serviceAccountName?: string;
  readonly priorityClassName?: string;
}

export interface Condition {
  readonly type: string;
  readonly status: "True" | "False";
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration: number;
  readonly lastTransitionTime: string;
}

/** What the operator has to remember of a cluster, and cannot see elsewhere. */
export interface ClusterRecord {
  readonly founded?: boolean;
  readonly promotion?: number;
  readonly login?: string;
}

export interface ClusterState extends ClusterRecord {
  readonly role?: string;
  readonly leader?: string;
  readonly readyNodes?: number;
  readonly replicas?: number;
  readonly readyReplicas?: number;
  readonly selector?: string;
  readonly conditions?: readonly Condition[];
}

export interface DatabaseSpec {
  readonly cluster: string;
  readonly name?: string;
  readonly quotas: {
    readonly storage?: string;
    readonly requestsPerSecond?: number;
    readonly connections?: number;
    readonly memory?: string;
  };
  readonly suspended: boolean;
  readonly adopt: boolean;
  readonly onDelete: "Retain" | "Drop";
}

export interface DatabaseState {
  readonly tenantId?: string;
  readonly suspended?: boolean;
  readonly login?: string;
  readonly conditions?: readonly Condition[];
}

/** The settings that the operator gives each pod, or that would contradict those. */
const RESERVED_SETTINGS =
  "^KVS_(PORT|CONFIG|DATA_DIR|MODE|INSECURE|LOGIN|HTTP_API|NETWORK_ENCRYPTION|ADMIN_CERTIFICATE|READ_REPLICA|" +
  "REPLICATION_FACTOR|REMOVE_AFTER|CLUSTER_NODES|MONGODB_(PORT|ADDRESS)|TLS_(CERTIFICATE|KEY|AUTHORITY)_FILE|" +
  "BACKUP_(TO|SCHEDULE|KEEP_FOR|VERIFY_SCHEDULE)|(NODE|JOIN|ZONE|RESTORE|STANDBY).*)$";

/** A rule in the Common Expression Language, which only the API server evaluates. */
function rules(...list: readonly (readonly [rule: string, message: string, fieldPath?: string])[]) {
  return {
    "x-kubernetes-validations": list.map(([rule, message, fieldPath]) => ({
      rule,
      message,
      fieldPath,
    })),
  };
}

/** The API server estimates the cost of a rule from the longest text that it may get. */
const text = (description: string, length = 253) =>
  z.string().min(1).max(length).describe(description);

const size = (description: string) =>
  text(description, 20).meta(
    rules([
      "self.matches('^[1-9][0-9]*(Ki|Mi|Gi|Ti|k|M|G|T)$')",
      "must be a whole number with a unit, such as 10Gi or 512Mi",
    ]),
  );

const time = (description: string) =>
  text(description, 12).meta(
    rules(["self.matches('^[1-9][0-9]*[mhd]$')", "must be a duration such as 12h or 90d"]),
  );

const schedule = (description: string) =>
  text(description, 100).meta(
    rules([
      "self.matches('^([1-9][0-9]*[smhd]|[^ ]+( +[^ ]+){4})$')",
      "must be an interval such as 6h, or a five-field cron expression such as 30 2 * * *",
    ]),
  );

const TARGET = "(/|file:///|s3://|azblob://)";
const target = (description: string) =>
  text(description, 1024).meta(
    rules([
      `self.matches('^${TARGET}')`,
      "must be s3://bucket/prefix, azblob://container/prefix or a path in spec.pod.mounts",
    ]),
  );

const names = (description: string) =>
  z.array(z.string().min(1).max(253)).max(32).default([]).describe(description);
const texts = (description: string) => z.record(z.string(), z.string()).describe(description);
const count = (description: string) => z.int().min(0).describe(description);

/** A comparison of two sizes that leaves a wrong size to the rule of its own field. */
function atLeast(larger: string, smaller: string): string {
  return `!isQuantity(${larger}) || !isQuantity(${smaller}) || quantity(${larger}).compareTo(quantity(${smaller})) >= 0`;
}

const STORAGE = z
  .object({
    size: size("The size of each node's volume. It can only grow."),
    maxSize: size(
      "The maximum volume size. A volume that is 80 % full is expanded by half, up to this size.",
    ).optional(),
    className: text(
      "The storage class. Default: the default storage class of the Kubernetes cluster.",
    ).optional(),
  })
  .meta(
    rules(
      [atLeast("self.size", "oldSelf.size"), "cannot be decreased", ".size"],
      [
        `!has(self.maxSize) || ${atLeast("self.maxSize", "self.size")}`,
        "must not be less than spec.storage.size",
        ".maxSize",
      ],
      [
        "has(self.className) ? has(oldSelf.className) && self.className == oldSelf.className : !has(oldSelf.className)",
        "cannot be changed",
        ".className",
      ],
    ),
  );

/** Kubernetes takes no higher id of a user or a group. */
const ID_MAX = 2 ** 31 - 1;
const groupId = z.int().min(0).max(ID_MAX);

const POD = z.object({
  envFromSecrets: names(
    "Secrets whose keys become environment variables, such as the credentials of a backup target. " +
      "A change restarts one node at a time.",
  ),
  mounts: z
    .array(
      z
        .object({
          path: text("The mount path in the pods.").regex(/^\//),
          claim: text("A PersistentVolumeClaim that all pods can mount.").optional(),
          secret: text("A Secret to mount.").optional(),
        })
        .meta(
          rules([
            "has(self.claim) != has(self.secret)",
            "must have exactly one of claim and secret",
          ]),
        ),
    )
    .max(16)
    .default([])
    .describe("Additional volumes to mount, for backups and key files."),
  imagePullSecrets: names("Secrets for pulling the image from its registry."),
  labels: z
    .record(z.string(), z.string().max(63))
    .describe("Additional labels for the pods.")
    .meta({
      maxProperties: 64,
      ...rules([
        `self.all(name, !name.startsWith('${GROUP}/') && name != 'app.kubernetes.io/name')`,
        `must not set ${GROUP}/ labels or app.kubernetes.io/name, which the operator manages`,
      ]),
    })
    .optional(),
  annotations: texts("Annotations for the pods.").optional(),
  securityContext: z
    .object({
      runAsUser: z.int().min(1).max(ID_MAX).describe("The user id. Default: 1000."),
      runAsGroup: groupId.describe("The group id. Default: 1000."),
      fsGroup: groupId.describe("The group that owns the volumes. Default: 1000."),
      supplementalGroups: z
        .array(groupId)
        .max(32)
        .describe("Additional groups, such as one with write access to a shared claim."),
      assignedByPlatform: z
        .boolean()
        .describe(
          "Omits the default user and group ids, for a platform that assigns them, such as OpenShift.",
        ),
    })
    .partial()
    .describe("The user and groups that the pods run as.")
    .optional(),
  nodeSelector: texts("The pods' nodeSelector.").optional(),
  tolerations: z
    .array(
      z
        .object({
          key: z.string(),
          operator: z.enum(["Exists", "Equal"]),
          value: z.string(),
          effect: z.string(),
          tolerationSeconds: z.int().min(0),
        })
        .partial(),
    )
    .describe("The pods' tolerations.")
    .optional(),
  serviceAccountName: text(
    "The pods' service account, for example to give them a cloud identity.",
  ).optional(),
  priorityClassName: text("The pods' priority class.").optional(),
});

const STANDBY = z
  .object({
    of: text(
      "The other site: either kvss://host:5000,… listing all its nodes, or a backup target.",
      2048,
    ).meta(
      rules([
        `self.matches('^(kvss://[^@]+$|${TARGET})')`,
        "must be kvss://host:5000,… without credentials, or a backup target",
      ]),
    ),
    secret: text(
      "A Secret with the username, password and ca.crt of the other site's administrator.",
    ).optional(),
    promotion: count("Increase this number to promote the standby to primary.").default(0),
    force: z
      .boolean()
      .default(false)
      .describe(
        "Allows a promotion while the primary is unreachable. The primary's last writes are then lost.",
      ),
  })
  .meta(
    rules([
      "has(self.secret) || !self.of.startsWith('kvss:')",
      "is required to log in to the other site",
      ".secret",
    ]),
  );

export const CLUSTER_SPEC: z.ZodType = z
  .object({
    image: text("The kvs-server image. A change upgrades one node at a time.", 1024),
    nodes: z
      .int()
      .min(1)
      .max(100)
      .default(3)
      .describe("The number of members.")
      .meta(
        rules([
          "self != 2",
          "must be 1 or at least 3, because a two-node cluster stops when either node fails",
        ]),
      ),
    voters: z
      .int()
      .min(3)
      .max(9)
      .default(5)
      .describe("The maximum number of voters. Additional members are learners.")
      .meta(rules(["self % 2 == 1", "must be 3, 5, 7 or 9"])),
    replicas: z
      .int()
      .min(0)
      .max(250)
      .default(0)
      .describe("The number of read replicas. kubectl scale and autoscalers set this field."),
    storage: STORAGE,
    cpu: text("The CPU request of each pod.", 20)
      .default("500m")
      .meta(
        rules([
          "self.matches('^([0-9]+([.][0-9]+)?|[0-9]+m)$')",
          "must be a number of cores such as 2 or 500m",
        ]),
      ),
    memory: text("The memory request and limit of each pod.", 20)
      .default("1Gi")
      .meta(
        rules([
          "isQuantity(self) && quantity(self).compareTo(quantity('512Mi')) >= 0",
          "must be a size of at least 512Mi",
        ]),
      ),
    tls: z
      .object({
        authoritySecret: text(
          "A Secret with the tls.crt and tls.key (ECDSA P-256) of your own certificate authority.",
        ).optional(),
        hosts: names("Additional host names and addresses at which clients reach the nodes."),
        validFor: time(
          "The lifetime of the nodes' certificates. They are renewed after two thirds of their lifetime.",
        ).default("365d"),
      })
      .prefault({}),
    backup: z
      .object({
        to: target("The target of the continuous backup."),
        schedule: schedule("The schedule of full backups, in UTC. Default: 1d.").optional(),
        keepFor: text("How far back you can restore. Default: 7d.", 12)
          .meta(
            rules(["self.matches('^[1-9][0-9]*[hd]$')", "must be a duration such as 12h or 30d"]),
          )
          .optional(),
        verifySchedule: schedule("The schedule of test restores. Default: none.").optional(),
      })
      .optional(),
    restore: z
      .object({
        from: target("The backup target from which to restore a new cluster."),
        at: text("The point in time to restore to. Default: the latest commit.", 40)
          .meta(
            rules([
              "self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$')",
              "must be a time such as 2026-03-01T12:00:00Z",
            ]),
          )
          .optional(),
      })
      .optional(),
    standby: STANDBY.optional(),
    settings: z
      .record(z.string(), z.string().max(4096))
      .default({})
      .describe("Additional kvs-server settings, by environment variable name.")
      .meta({
        maxProperties: 64,
        ...rules(
          [
            "self.all(name, name.startsWith('KVS_') || name.startsWith('OTEL_') || name == 'NODE_OPTIONS')",
            "keys must be environment variables of the server, such as KVS_LOG_LEVEL",
          ],
          [
            `self.all(name, !name.matches('${RESERVED_SETTINGS}'))`,
            "must not set addresses, membership, TLS, login, backups or standbys, which the operator manages",
          ],
          [
            "!('KVS_HOST' in self) || self['KVS_HOST'] in ['0.0.0.0', '::']",
            "KVS_HOST must be 0.0.0.0 or ::",
          ],
        ),
      }),
    pod: POD.prefault({}),
  })
  .meta(
    rules(
      [
        "!has(self.restore) || has(oldSelf.restore)",
        "can only be set when the cluster is created",
        ".restore",
      ],
      [
        "!has(self.restore) || !has(self.standby)",
        "cannot be combined with standby; remove restore once the cluster is running",
        ".restore",
      ],
    ),
  );

const CONDITIONS = z
  .array(
    z.object({
      type: z.string(),
      status: z.enum(["True", "False"]),
      reason: z.string(),
      message: z.string(),
      observedGeneration: z.int().min(0),
      lastTransitionTime: z.string(),
    }),
  )
  .meta({ "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["type"] });

const LOGIN = z.string().describe("Identifies the password that was last set.");

export const CLUSTER_STATE: z.ZodType = z
  .object({
    founded: z
      .boolean()
      .describe("True once the cluster has been initialized. No pod initializes it again."),
    promotion: count("The last spec.standby.promotion that was carried out."),
    login: LOGIN,
    role: z.string().describe("The role of this site: primary, fenced or standby."),
    leader: z.string(),
    readyNodes: count("The number of members that are up and have caught up."),
    replicas: count("The number of read replica pods."),
    readyReplicas: count("The number of read replicas that are serving reads."),
    selector: z.string().describe("The label selector of the read replica pods, for autoscalers."),
    conditions: CONDITIONS,
  })
  .partial();

/** Names of pods, and labels made from them, must fit 63 characters. The suffixes are those of another cluster's objects. */
export const CLUSTER_RULES: object = rules([
  "self.metadata.name.matches('^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$') && !self.metadata.name.matches('-(nodes|replicas?)$')",
  "metadata.name must be at most 40 lower-case letters, digits and hyphens, begin with a letter, and not end in -nodes, -replica or -replicas",
]);

export const DATABASE_SPEC: z.ZodType = z
  .object({
    cluster: text(
      "The KvsCluster, in the same namespace. Change it after kvsctl has moved the tenant.",
      40,
    ),
    name: text(
      "The name of the tenant, its database and its user. Default: the name of this resource.",
      63,
    ).optional(),
    quotas: z
      .object({
        storage: size("The storage quota. Above this size, the tenant can only read and delete."),
        requestsPerSecond: count("The maximum number of requests per second on each node."),
        connections: count("The maximum number of connections on each node."),
        memory: size("The maximum total memory for the tenant's queries on each node."),
      })
      .partial()
      .prefault({}),
    suspended: z
      .boolean()
      .default(false)
      .describe("Blocks the tenant's logins, but keeps its data."),
    adopt: z
      .boolean()
      .default(false)
      .describe("Takes over an existing tenant or database with this name."),
    onDelete: z
      .enum(["Retain", "Drop"])
      .default("Retain")
      .describe("Whether deleting the resource drops the tenant and its data."),
  })
  .meta(
    rules([
      "has(self.name) ? has(oldSelf.name) && self.name == oldSelf.name : !has(oldSelf.name)",
      "cannot be changed",
      ".name",
    ]),
  );

export const DATABASE_STATE: z.ZodType = z
  .object({
    tenantId: z
      .string()
      .describe("Distinguishes this resource's tenant from another tenant with the same name."),
    suspended: z.boolean().describe("Whether the operator has suspended the tenant."),
    login: LOGIN,
    conditions: CONDITIONS,
  })
  .partial();

const SIZE_UNITS: ReadonlyMap<string, number> = new Map([
  ["", 1],
  ...["k", "M", "G", "T", "P"].map((unit, at) => [unit, 1000 ** (at + 1)] as const),
  ...["Ki", "Mi", "Gi", "Ti", "Pi"].map((unit, at) => [unit, 1024 ** (at + 1)] as const),
]);

/** The bytes of a size as Kubernetes writes it, such as `10Gi`; 0 for any other text. */
export function bytesOf(quantity: string | undefined): number {
  const [, number = "0", unit = ""] = /^([\d.]+(?:e\d+)?)([A-Za-z]*)$/.exec(quantity ?? "") ?? [];
  return Number(number) * (SIZE_UNITS.get(unit) ?? 0);
}

/** The milliseconds of a time in minutes, hours or days, such as `90d`. */
export function millisecondsOf(duration: string): number {
  const minutes = duration.endsWith("d") ? 1440 : duration.endsWith("h") ? 60 : 1;
  return Number.parseInt(duration, 10) * minutes * 60_000;
}
