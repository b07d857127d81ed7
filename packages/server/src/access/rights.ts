/**
 * What each request needs, and what a list of roles allows. Nothing else in the server knows either.
 *
 * An *operation* is the type of a request, the name of a route of HTTP, or `createWithOptions`.
 */
import {
  type Access,
  type DataRequest,
  type Grant,
  REQUEST_FORMATS,
  type RequestType,
  pipelineTargets,
  splitHeldRole,
} from "@kvs/protocol";

export type Operation = RequestType | "health" | "metrics" | "cluster" | "createWithOptions";

/** An operation, and its collection if it has one. */
export interface Need {
  readonly operation: Operation;
  readonly collection?: string | undefined;
}

interface Rule {
  /**
   * What a grant must cover. `target`: the collection of the request, or else the whole database. `part`: any part of
   * the database. `server`: all databases. `none`: no grant is needed.
   */
  readonly place: "target" | "part" | "server" | "none";
  /** The name under which it is granted, where that is not its own. */
  readonly grantedAs?: Operation;
  /** A read that it needs besides, because its answer or its errors show what is stored. */
  readonly shows?: "get" | "find";
  /** Whether `write` allows it, too: `collection()` asks for it before the first write. */
  readonly isForWriters?: true;
}

const TARGET: Rule = { place: "target" };
const SERVER: Rule = { place: "server" };
const FREE: Rule = { place: "none" };

/** The compiler demands a row for each new request. */
const RULES: Readonly<Record<Operation, Rule>> = {
  get: TARGET,
  put: TARGET,
  delete: TARGET,
  batch: TARGET,
  scan: TARGET,
  getForUpdate: { place: "target", shows: "get" },
  insert: TARGET,
  fetch: TARGET,
  fetchEnvelope: { place: "target", grantedAs: "fetch" },
  update: TARGET,
  remove: TARGET,
  drop: TARGET,
  find: TARGET,
  count: TARGET,
  explain: TARGET,
  distinct: TARGET,
  // These two rules hold for each collection that a pipeline reads or writes.
  aggregate: { place: "target", grantedAs: "find" },
  aggregateInto: { place: "target", grantedAs: "modify", shows: "find" },
  // A filter tests what is stored, and the number of matches tells the result.
  modify: { place: "target", shows: "find" },
  // A unique index that fails names two documents and their key.
  createIndex: { place: "target", shows: "find" },
  awaitIndex: { place: "target", grantedAs: "createIndex", shows: "find" },
  dropIndex: TARGET,
  indexes: { place: "target", isForWriters: true },
  setSchema: TARGET,
  schema: { place: "target", isForWriters: true },
  checkSchema: TARGET,
  createCollection: { place: "target", grantedAs: "insert" },
  // A grant of `changeCollection` allows it, too.
  createWithOptions: TARGET,
  changeCollection: TARGET,
  // It holds for both names. Under the new one, others may read the documents.
  renameCollection: { place: "target", shows: "find" },
  dropDatabase: TARGET,
  // For the keys of a database it needs `scan` besides.
  watch: { place: "target", shows: "find" },
  startChanges: { place: "target", grantedAs: "watch", shows: "find" },
  watchAll: SERVER,
  changeRetention: { place: "part", grantedAs: "stats" },
  setChangeRetention: SERVER,
  stats: { place: "part" },
  collections: { place: "part", grantedAs: "stats" },
  // It needs a grant that shows some database.
  databases: { place: "part", grantedAs: "stats" },
  prepare: { place: "part" },
  // The rights for the writes of a transaction are checked again at its end.
  commit: FREE,
  rollback: FREE,
  savepoint: FREE,
  rollbackTo: FREE,
  // Prepared transactions have one list for all databases; a copy holds all of them, and the accounts.
  inDoubt: SERVER,
  decidePrepared: SERVER,
  checkpoint: SERVER,
  copy: SERVER,
  // All databases share their files.
  compact: SERVER,
  // Every client needs it to find the leader.
  clusterStatus: FREE,
  transferLeadership: SERVER,
  addNode: SERVER,
  joinCluster: SERVER,
  leaveCluster: SERVER,
  accounts: SERVER,
  changeAccounts: SERVER,
  health: SERVER,
  metrics: SERVER,
  cluster: SERVER,
};

const OF_PIPELINE = {
  read: "aggregate",
  write: "aggregateInto",
  admin: "changeCollection",
} as const;

/** The names that the `operations` of a grant may have. */
export const GRANTED_OPERATIONS: readonly Operation[] = (Object.keys(RULES) as Operation[]).filter(
  (operation) => RULES[operation].place !== "none" && RULES[operation].grantedAs === undefined,
);

/**
 * The one built-in role that a definition of the same name replaces. Format 2 has no such built-in role, so its stores and
 * the scripts written for it may define one.
 */
export const REPLACEABLE_ROLE = "readWrite";

/** What MongoDB's role `readWrite` allows beyond reads and writes. It lacks `collMod`, `dropDatabase` and bypassing validators. */
const OF_READ_WRITE: readonly Operation[] = [
  "createIndex",
  "dropIndex",
  "createWithOptions",
  "renameCollection",
  "drop",
];

export const BUILT_IN_ROLES: ReadonlyMap<string, readonly Grant[]> = new Map<string, Grant[]>([
  ["admin", [{ access: "admin" }]],
  ["backup", [{ access: "admin", operations: ["copy", "checkpoint"] }]],
  ["monitor", [{ access: "admin", operations: ["health", "metrics", "cluster", "stats"] }]],
  ["read", [{ access: "read" }]],
  [
    REPLACEABLE_ROLE,
    [{ access: "read" }, { access: "write" }, { access: "admin", operations: OF_READ_WRITE }],
  ],
  ["write", [{ access: "read" }, { access: "write" }]],
]);

/** The grants of some held roles. A role that does not exist has none. */
export function grantsOf(
  held: readonly string[],
  defined: ReadonlyMap<string, readonly Grant[]>,
): Grant[] {
  return held.flatMap((each) => {
    const { role, database } = splitHeldRole(each);
    const grants = defined.get(role) ?? BUILT_IN_ROLES.get(role) ?? [];
    if (database === undefined) return grants;
    const within = grants.filter((grant) => (grant.database ?? database) === database);
    return within.map((grant): Grant => Object.assign({}, grant, { database }));
  });
}

/** What some grants allow on a connection to one database. It never changes, and remembers what it has decided. */
export class Rights {
  /** Whether any grant applies to the database. */
  readonly hasAny: boolean;
  readonly #grants: readonly Grant[];
  readonly #ofDatabase: Grant[] = [];
  readonly #ofCollections = new Map<string, Grant[]>();
  /** Whether an operation is allowed whatever its collection. */
  readonly #everywhere = new Map<Operation, boolean>();

  /** @param database `undefined` over HTTP, where only grants for all databases count. */
  constructor(grants: readonly Grant[], database: string | undefined) {
    this.#grants = grants;
    for (const grant of grants) {
      if (grant.database !== undefined && grant.database !== database) continue;
      const { collection } = grant;
      if (collection === undefined) this.#ofDatabase.push(grant);
      else if (this.#ofCollections.has(collection))
        this.#ofCollections.get(collection)!.push(grant);
      else this.#ofCollections.set(collection, [grant]);
    }
    this.hasAny = this.#ofDatabase.length + this.#ofCollections.size > 0;
  }

  /** What is missing for a request; `undefined` if it is allowed. Cost: one look-up, with a right to the whole database. */
  missingFor(request: DataRequest): Need | undefined {
    if (request.type === "aggregate" || request.type === "aggregateInto") {
      return pipelineTargets(request)
        .map(({ collection, access }) =>
          this.missing({ operation: OF_PIPELINE[access], collection }),
        )
        .find((need) => need !== undefined);
    }
    if (request.type === "databases" && this.#grants.some(showsName)) return undefined;
    if (request.type === "collections" && request.name !== undefined) {
      const collection = request.name;
      if (request.sizes !== undefined)
        return this.knowsSizeOf(collection) ? undefined : { operation: "count", collection };
      if (this.allows("indexes", collection)) return undefined;
    }
    const missing = this.#missingOwn(request);
    return missing ?? furtherNeeds(request)?.find((need) => this.missing(need) !== undefined);
  }

  #missingOwn(request: DataRequest): Need | undefined {
    const operation = request.type;
    if (this.#everywhere.get(operation) === true) return undefined;
    if (isOwnPassword(request)) return undefined;
    const collection = "collection" in request ? request.collection : undefined;
    if (operation !== "modify" || request.operations.some(({ type }) => type !== "insert")) {
      return this.missing({ operation, collection });
    }
    // A list of inserts reads nothing, unless it returns the document, which is the caller's own.
    return this.#has(operation, collection) ? undefined : { operation, collection };
  }

  /** What is missing for an operation; `undefined` if it is allowed. */
  missing(need: Need): Need | undefined {
    const { operation, collection } = need;
    let isAllowed = this.#everywhere.get(operation);
    if (isAllowed === undefined) {
      isAllowed = this.#missing(operation, undefined) === undefined;
      this.#everywhere.set(operation, isAllowed);
    }
    return isAllowed ? undefined : this.#missing(operation, collection);
  }

  allows(operation: Operation, collection?: string): boolean {
    return this.missing({ operation, collection }) === undefined;
  }

  /** Whether some grant allows more than reads, in whatever database. */
  get writesAnywhere(): boolean {
    return this.#grants.some(({ access }) => access !== "read");
  }

  /** Whether a list of collections may name this one. */
  knowsOf(collection: string): boolean {
    return this.#ofCollections.has(collection) || this.#ofDatabase.some((g) => covers(g, "stats"));
  }

  /** Whether the caller may learn how many documents a collection has, and how large they and its indexes are. */
  knowsSizeOf(collection: string): boolean {
    const grants = [...this.#ofDatabase, ...(this.#ofCollections.get(collection) ?? [])];
    return grants.some((grant) => covers(grant, "stats") || covers(grant, "count"));
  }

  /** Whether some grant allows `stats`, whose counters are those of the whole server, in whatever database. */
  get hasStatsAnywhere(): boolean {
    return this.#grants.some((grant) => covers(grant, "stats"));
  }

  /** Whether a list of databases may name this one. */
  knowsOfDatabase(name: string): boolean {
    return this.#grants.some((grant) => (grant.database ?? name) === name && showsName(grant));
  }

  #missing(operation: Operation, collection: string | undefined): Need | undefined {
    const { grantedAs = operation, shows } = RULES[operation];
    if (!this.#has(grantedAs, collection)) return { operation: grantedAs, collection };
    if (shows === undefined || this.#has(shows, collection)) return undefined;
    return { operation: shows, collection };
  }

  #has(operation: Operation, collection: string | undefined): boolean {
    const { place } = RULES[operation];
    const isCovered = (grant: Grant): boolean => covers(grant, operation);
    if (place === "none") return true;
    if (place === "server") {
      return this.#ofDatabase.some((grant) => grant.database === undefined && isCovered(grant));
    }
    if (this.#ofDatabase.some(isCovered)) return true;
    if (place === "part") return [...this.#ofCollections.values()].flat().some(isCovered);
    return (
      collection !== undefined && this.#ofCollections.get(collection)?.some(isCovered) === true
    );
  }
}

/** What the members of a request need, beside its operation. Whoever may remove a validator may set or bypass it. */
function furtherNeeds(request: DataRequest): readonly Need[] | undefined {
  if (request.type === "renameCollection") {
    const operations: Operation[] = request.dropTarget ? [request.type, "drop"] : [request.type];
    return operations.map((operation) => ({ operation, collection: request.to }));
  }
  if (request.type === "watch" && request.withKeys) return [{ operation: "scan" }];
  if (request.type === "createCollection" && request.options !== undefined)
    return [{ operation: "createWithOptions", collection: request.collection }];
  return request.type === "modify" && request.bypassValidation === true
    ? [{ operation: "changeCollection", collection: request.collection }]
    : undefined;
}

function showsName(grant: Grant): boolean {
  return grant.collection !== undefined || covers(grant, "stats");
}

/** Every user may change its own password. The accounts see to it that it is its own. */
function isOwnPassword(request: DataRequest): boolean {
  if (request.type === "accounts") return request.of === "password";
  return request.type === "changeAccounts" && request.change.action === "changePassword";
}

/** Whether a grant includes an operation, wherever it applies. */
export function covers({ access, operations }: Grant, operation: Operation): boolean {
  if (operations !== undefined && !operations.includes(operation)) {
    if (operation !== "createWithOptions" || !operations.includes("changeCollection")) return false;
  }
  if (access === "admin" || access === accessOf(operation)) return true;
  return access === "write" && RULES[operation].isForWriters === true;
}

export function accessOf(operation: Operation): Access {
  const isRoute = operation === "health" || operation === "metrics" || operation === "cluster";
  return isRoute || operation === "createWithOptions" ? "admin" : REQUEST_FORMATS[operation].access;
}

/** Whether only a grant for all databases allows an operation. */
export function concernsServer(operation: Operation): boolean {
  return RULES[operation].place === "server";
}
