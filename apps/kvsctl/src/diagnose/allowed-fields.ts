/**
 * The fields of a node's answers that go into a bug report. All others stay out, also those that a newer server adds. Left out on
 * purpose are the values of queries, locked keys, accounts, the addresses of clients, and the texts of errors.
 */

/** The names of fields with a plain value or a list of such, and the fields of objects below. */
export type AllowedFields = readonly [
  plain: string,
  below?: Readonly<Record<string, AllowedFields>>,
];

const SURVIVAL: AllowedFields = ["largest possible nodes zones regions"];

export const CLUSTER_FIELDS: AllowedFields = [
  `clusterId nodeName nodeId role term leaderName commitIndex appliedIndex nextId preferredRegion declinesLeadership isStandby
   timelineStart`,
  {
    members: ["id name address role isLeader hasJoined matchIndex isActive isPresumed region zone"],
    replicas: ["name address source lagMs region zone"],
    survival: SURVIVAL,
    timing: ["electionTimeoutMs syncMs isDiskSlow"],
    founding: ["isDone"],
  },
];

export const HEALTH_FIELDS: AllowedFields = [
  "status version node_id role cluster_size replication_status audit_lost_records insecure",
  {
    timing: ["election_timeout_ms sync_ms"],
    checks: [
      "storage memory disk_space disk_speed backlog network certificate audit backup survival follower standby verify",
    ],
    backlog: ["seconds"],
    follower: ["state version source_version lag_seconds fork_version error"],
    backup: [
      "state held_bytes timeline lag_seconds full_backup_age_seconds proof_age_seconds error",
    ],
    standby: ["role state fork_version"],
    verify: ["verdict ended_ms running quarantined damaged"],
    survival: SURVIVAL,
  },
];

export const HISTORY_FIELDS: AllowedFields = [
  "nowMs intervalMs",
  {
    events: ["atMs type member term role"],
    samples: [
      `atMs readsPerSecond writesPerSecond errorsPerSecond latencyP50Ms latencyP99Ms connections lagEntries lagMs processorPercent
       memoryBytes diskBytes cacheHitPercent`,
    ],
  },
];

export const OPERATION_FIELDS: AllowedFields = [
  "omittedCount",
  {
    operations: [
      "id type name database collection ageMs isActive isKilled transaction shape connection protocol accountType",
      { waitsFor: ["operation waitedMs"] },
    ],
  },
];

export const SLOW_QUERY_FIELDS: AllowedFields = [
  "thresholdMs",
  {
    queries: [
      "database collection shape plan count timeMs timeMsMax keysExamined documentsExamined documentsReturned lastAtMs",
    ],
  },
];

/** Of `node.json`. Its `attempt` proves who asked to join. */
export const NODE_FILE_FIELDS: AllowedFields = [
  "format isReadReplica isSeceded state",
  {
    identity: ["clusterId formerClusterId nodeId isWitness"],
    members: ["id name address"],
  },
];

/** A copy of an object, or of a list of objects, with only these fields. */
export function keepFields(value: unknown, fields: AllowedFields): unknown {
  if (Array.isArray(value)) return value.map((item) => keepFields(item, fields));
  if (typeof value !== "object" || value === null) return undefined;
  const [plain, below = {}] = fields;
  const names = new Set(plain.split(/\s+/));
  const kept = Object.entries(value).flatMap(([name, member]: [string, unknown]) => {
    if (Object.hasOwn(below, name)) return [[name, keepFields(member, below[name]!)]];
    const isPlain = [member].flat().every((item) => typeof item !== "object");
    return names.has(name) && isPlain ? [[name, member]] : [];
  });
  return Object.fromEntries(kept);
}
