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
      "must be a whole size such as 10Gi or 512Mi",
    ]),
  );

const time = (description: string) =>
  text(description, 12).meta(
    rules(["self.matches('^[1-9][0-9]*[mhd]$')", "must be a time such as 12h or 90d"]),
  );

const schedule = (description: string) =>
  text(description, 100).meta(
    rules([
      "self.matches('^([1-9][0-9]*[smhd]|[^ ]+( +[^ ]+){4})$')",
      "must be an interval such as 6h, or five fields of cron such as 30 2 * * *",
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
    maxSize: size("Volumes that are 80 % full grow by half, up to this size.").optional(),
    className: text("The storage class. Default: that of Kubernetes.").optional(),
  })
  .meta(
    rules(
      [atLeast("self.size", "oldSelf.size"), "cannot shrink", ".size"],
      [
        `!has(self.maxSize) || ${atLeast("self.maxSize", "self.size")}`,
        "must be at least size",
        ".maxSize",
      ],
      [
        "has(self.className) ? has(oldSelf.className) && self.className == oldSelf.className : !has(oldSelf.className)",
        "cannot change",
        ".className",
      ],
    ),
  );

/** Kubernetes takes no higher id of a user or a group. */
const ID_MAX = 2 ** 31 - 1;
const groupId = z.int().min(0).max(ID_MAX);

const POD = z.object({
  envFromSecrets: names(
    "Secrets whose keys become variables, such as the credentials of a backup target. A change restarts one node at a time.",
  ),
  mounts: z
    .array(
      z
        .object({
          path: text("Where the pods see it.").regex(/^\//),
          claim: text("A claim that all pods can mount.").optional(),
          secret: text("A Secret.").optional(),
        })
        .meta(rules(["has(self.claim) != has(self.secret)", "needs either claim or secret"])),
    )
    .max(16)
    .default([])
    .describe("Further folders, for backups and key files."),
  imagePullSecrets: names("Secrets for the registry of the image."),
  labels: z
    .record(z.string(), z.string().max(63))
    .describe("Further labels of the pods.")
    .meta({
      maxProperties: 64,
      ...rules([
        `self.all(name, !name.startsWith('${GROUP}/') && name != 'app.kubernetes.io/name')`,
        `must leave ${GROUP}/ and app.kubernetes.io/name to the operator`,
      ]),
    })
    .optional(),
  annotations: texts("Annotations of the pods.").optional(),
  securityContext: z
    .object({
      runAsUser: z.int().min(1).max(ID_MAX).describe("Default: 1000."),
      runAsGroup: groupId.describe("Default: 1000."),
      fsGroup: groupId.describe("The group that owns the volumes. Default: 1000."),
      supplementalGroups: z
        .array(groupId)
        .max(32)
        .describe("Further groups, such as the one that may write a shared claim."),
      assignedByPlatform: z
        .boolean()
        .describe("Drops these defaults, for a platform that assigns the ids, as OpenShift does."),
    })
    .partial()
    .describe("The user and the groups of the pods.")
    .optional(),
  nodeSelector: texts("As in a pod.").optional(),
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
    .describe("As in a pod.")
    .optional(),
  serviceAccountName: text("As in a pod, for an identity in the cloud.").optional(),
  priorityClassName: text("As in a pod.").optional(),
});

const STANDBY = z
  .object({
    of: text(
      "The other site, as kvss://host:5000,… with all its nodes, or a backup target.",
      2048,
    ).meta(
      rules([
        `self.matches('^(kvss://[^@]+$|${TARGET})')`,
        "must be kvss://host:5000,… without a login, or a backup target",
      ]),
    ),
    secret: text("A Secret with the username, password and ca.crt of the other site.").optional(),
    promotion: count("Raise this number to make the standby the primary.").default(0),
    force: z
      .boolean()
      .default(false)
      .describe("Lets a promotion go on without the primary, whose last writes are then lost."),
  })
  .meta(
    rules([
      "has(self.secret) || !self.of.startsWith('kvss:')",
      "is needed to log in at the other site",
      ".secret",
    ]),
  );

export const CLUSTER_SPEC: z.ZodType = z
  .object({
    image: text("The image of kvs-server. A change upgrades one node at a time.", 1024),
    nodes: z
      .int()
      .min(1)
      .max(100)
      .default(3)
      .describe("The number of members.")
      .meta(
        rules([
          "self != 2",
          "must be 1, or at least 3, because a cluster of two stops when either node does",
        ]),
      ),
    voters: z
      .int()
      .min(3)
      .max(9)
      .default(5)
      .describe("The most members that vote. Further members are learners.")
      .meta(rules(["self % 2 == 1", "must be 3, 5, 7 or 9"])),
    replicas: z
      .int()
      .min(0)
      .max(250)
      .default(0)
      .describe("The number of read replicas, which kubectl scale and autoscalers set."),
    storage: STORAGE,
    cpu: text("The processor time that each pod requests.", 20)
      .default("500m")
      .meta(
        rules([
          "self.matches('^([0-9]+([.][0-9]+)?|[0-9]+m)$')",
          "must be a number of cores such as 2 or 500m",
        ]),
      ),
    memory: text("The memory that each pod requests, and its limit.", 20)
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
          "A Secret with the tls.crt and tls.key (ECDSA P-256) of your own authority.",
        ).optional(),
        hosts: names("Further names and addresses under which clients reach the nodes."),
        validFor: time(
          "The lifetime of the nodes' certificates. They are renewed after two thirds of it.",
        ).default("365d"),
      })
      .prefault({}),
    backup: z
      .object({
        to: target("The target of the continuous backup."),
        schedule: schedule("Of full backups, in UTC. Default: 1d.").optional(),
        keepFor: text("The restore window. Default: 7d.", 12)
          .meta(rules(["self.matches('^[1-9][0-9]*[hd]$')", "must be a time such as 12h or 30d"]))
          .optional(),
        verifySchedule: schedule("Of test restores. Default: none.").optional(),
      })
      .optional(),
    restore: z
      .object({
        from: target("The target whose data a new cluster begins with."),
        at: text("The moment. Default: the newest commit.", 40)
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
      .describe("Further settings of kvs-server, by the names of their variables.")
      .meta({
        maxProperties: 64,
        ...rules(
          [
            "self.all(name, name.startsWith('KVS_') || name.startsWith('OTEL_') || name == 'NODE_OPTIONS')",
            "must be named like the server's variables, such as KVS_LOG_LEVEL",
          ],
          [
            `self.all(name, !name.matches('${RESERVED_SETTINGS}'))`,
            "must leave addresses, membership, TLS, login, backups and standbys to the operator",
          ],
          [
            "!('KVS_HOST' in self) || self['KVS_HOST'] in ['0.0.0.0', '::']",
            "must have a KVS_HOST of 0.0.0.0 or ::",
          ],
        ),
      }),
    pod: POD.prefault({}),
  })
  .meta(
    rules(
      ["!has(self.restore) || has(oldSelf.restore)", "applies only to a new cluster", ".restore"],
      [
        "!has(self.restore) || !has(self.standby)",
        "cannot be combined with standby; remove it once the cluster runs",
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
    founded: z.boolean().describe("True once the cluster has begun. No pod founds it again."),
    promotion: count("The last spec.standby.promotion that was carried out."),
    login: LOGIN,
    role: z.string().describe("primary, fenced or standby."),
    leader: z.string(),
    readyNodes: count("The members that are up and have caught up."),
    replicas: count("The pods of read replicas."),
    readyReplicas: count("The read replicas that serve reads."),
    selector: z.string().describe("Selects the pods of read replicas, for autoscalers."),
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
      "The name of the tenant, its database and its user. Default: that of the resource.",
      63,
    ).optional(),
    quotas: z
      .object({
        storage: size("Above this size the tenant can only read and delete."),
        requestsPerSecond: count("On each node."),
        connections: count("On each node."),
        memory: size("For its queries together, on each node."),
      })
      .partial()
      .prefault({}),
    suspended: z
      .boolean()
      .default(false)
      .describe("Refuses the tenant's logins, and keeps its data."),
    adopt: z
      .boolean()
      .default(false)
      .describe("Takes over a tenant or a database that has this name already."),
    onDelete: z
      .enum(["Retain", "Drop"])
      .default("Retain")
      .describe("Whether deleting the resource drops the tenant and its data."),
  })
  .meta(
    rules([
      "has(self.name) ? has(oldSelf.name) && self.name == oldSelf.name : !has(oldSelf.name)",
      "cannot change",
      ".name",
    ]),
  );

export const DATABASE_STATE: z.ZodType = z
  .object({
    tenantId: z
      .string()
      .describe("Tells the tenant of this resource from another one of its name."),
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
