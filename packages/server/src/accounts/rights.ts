/**
 * What a list of roles allows. What a request needs is in the targets of its row of `REQUEST_FORMATS`.
 *
 * An *operation* is a name that a grant may list: one that a target states, or that of a route of HTTP.
 */
import { assert } from "@kvs/env/internal";
import {
  type Access,
  type DataRequest,
  type GatewayRights,
  type Grant,
  REQUEST_FORMATS,
  type Operation as RequestOperation,
  type RequestType,
  type Target,
  splitHeldRole,
} from "@kvs/protocol/internal";
import { type Tenancy } from "./tenancy.ts";

const ROUTES = ["cluster"] as const;

export type Operation = RequestOperation | (typeof ROUTES)[number];

/** An operation, and its collection if it has one. */
export interface Need {
  readonly operation: Operation;
  readonly collection?: string | undefined;
}

/** One target of a request, with one of its collections. */
export interface Reached {
  readonly target: Target;
  readonly collection: string | undefined;
}

/** The targets of each request that need a grant. */
const GUARDED_TARGETS: ReadonlyMap<string, readonly Target[]> = new Map(
  Object.entries(REQUEST_FORMATS).map(([type, { targets }]) => [
    type,
    targets.filter(({ checkedBy }) => checkedBy.includes("roles")),
  ]),
);

interface OperationRule {
  readonly access: Access;
  readonly isForWriters: boolean;
  /** Whether only a grant for all databases allows it. */
  readonly isOfServer: boolean;
}

const OPERATIONS: ReadonlyMap<Operation, OperationRule> = new Map<Operation, OperationRule>([
  ...Array.from(
    Map.groupBy([...GUARDED_TARGETS.values()].flat(), ({ operation }) => operation),
    ([operation, targets]) => [operation, ruleFrom(targets)] as const,
  ),
  ...ROUTES.map(
    (route) => [route, { access: "admin", isForWriters: false, isOfServer: true }] as const,
  ),
]);

/** The rule of an operation, from all targets that name it. Grants are checked against it when a role is defined. */
function ruleFrom(targets: readonly Target[]): OperationRule {
  const { access, scope } = targets[0]!;
  const isOfServer = scope === "server";
  assert(
    targets.every((each) => each.access === access && (each.scope === "server") === isOfServer),
    "the targets of one operation agree on its access, and on whether it concerns all databases",
  );
  return { access, isForWriters: targets.some((each) => each.isForWriters), isOfServer };
}

/** The names that the `operations` of a grant may have. */
export const GRANTED_OPERATIONS: readonly Operation[] = [...OPERATIONS.keys()];

/** The operations that change the keys or collections of a database. */
const CHANGES: readonly Operation[] = Object.values(REQUEST_FORMATS)
  .filter(({ kind }) => kind.isWrite)
  .map(({ targets }) => targets[0]!)
  .filter(({ scope }) => scope === "database" || scope === "collection")
  .map(({ operation }) => operation)
  .filter((operation) => (OPERATIONS.get(operation)?.access ?? "read") !== "read");

/**
 * The built-in roles that a definition of the same name replaces. Earlier formats lack them, so their stores and the scripts
 * written for those may define them.
 */
export const REPLACEABLE_ROLES: readonly string[] = ["readWrite", "ruled"];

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
  [
    "backup",
    [{ access: "admin", operations: ["copy", "checkpoint", "follow", "standbyStatus", "backups"] }],
  ],
  [
    "monitor",
    [
      {
        access: "admin",
        operations: [
          "health",
          "metrics",
          "cluster",
          "stats",
          "standbyStatus",
          "backups",
          "diagnostics",
          "operations",
          "top",
          "slowQueries",
        ],
      },
    ],
  ],
  ["read", [{ access: "read" }]],
  [
    "readWrite",
    [{ access: "read" }, { access: "write" }, { access: "admin", operations: OF_READ_WRITE }],
  ],
  ["ruled", [{ access: "ruled" }]],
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

export function isRuled({ access }: Grant): boolean {
  return access === "ruled";
}

/** What a grant counts as for a request that obeys the rules of documents. */
export function grantsUnderRules(grant: Grant): Grant[] {
  if (!isRuled(grant)) return [grant];
  return [
    { ...grant, access: "read" },
    { ...grant, access: "write" },
  ];
}

/** What some grants allow in each place that one of them names. An account may have thousands, so each is read for one place only. */
export function rightsByPlace(grants: readonly Grant[]): GatewayRights[] {
  const places = Map.groupBy(
    grants.filter((grant) => !isRuled(grant)),
    placeKeyOf,
  );
  const allowed = new Map<string, Operation[]>();
  for (const [key, own] of places) {
    const { database, collection } = own[0]!;
    const rights = new Rights(own, database);
    const operations = GRANTED_OPERATIONS.filter((each) => rights.allows(each, collection));
    allowed.set(key, operations);
  }
  return Array.from(places.values(), (own) => {
    const { database, collection } = own[0]!;
    const around = [{}, { database }, { collection }, { database, collection }];
    const operations = new Set(around.flatMap((place) => allowed.get(placeKeyOf(place)) ?? []));
    return { database, collection, operations };
  });
}

function placeKeyOf({ database, collection }: Pick<Grant, "database" | "collection">): string {
  return JSON.stringify([database, collection]);
}

/**
 * What some grants allow on a connection to one database. It never changes, and remembers what it has decided.
 *
 * The access `ruled` allows nothing here, so a check that does not know of rules refuses its holder. It counts in `underRules`.
 */
export class Rights {
  /** Whether any grant applies to the database. */
  readonly hasAny: boolean;
  /** Present if the account is bound to a tenant, or if the database is that of a tenant that is not active. */
  readonly tenancy: Tenancy | undefined;
  /** Whether some grant allows more than reads, in whatever database. */
  readonly writesAnywhere: boolean;
  readonly isRuledAnywhere: boolean;
  /** The rights of a request that runs under the caller's own claims. Absent without the access `ruled` in the database. */
  readonly underRules: Rights | undefined;
  readonly #grants: readonly Grant[];
  readonly #ofDatabase: Grant[] = [];
  readonly #ofCollections = new Map<string, Grant[]>();
  /** For each type of request, the targets that the grants do not allow in every collection. */
  readonly #restricted = new Map<RequestType, readonly Target[]>();

  /** @param database `undefined` over HTTP, where only grants for all databases count. */
  constructor(grants: readonly Grant[], database: string | undefined, tenancy?: Tenancy) {
    this.tenancy = tenancy;
    this.writesAnywhere = grants.some(({ access }) => access !== "read");
    this.isRuledAnywhere = grants.some(isRuled);
    const hasRuled = grants.some(
      (each) => isRuled(each) && (each.database ?? database) === database,
    );
    this.underRules = hasRuled
      ? new Rights(grants.flatMap(grantsUnderRules), database, tenancy)
      : undefined;
    this.#grants = grants.filter((grant) => !isRuled(grant));
    for (const grant of this.#grants) {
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
    const targets = this.#restricted.get(request.type) ?? this.#findRestricted(request.type);
    return targets.length === 0 ? undefined : this.missingAmong(reachedOf(targets, request));
  }

  #findRestricted(type: RequestType): readonly Target[] {
    const targets = GUARDED_TARGETS.get(type)!.filter(
      ({ operation, scope }) => !this.#has(operation, scope, undefined),
    );
    this.#restricted.set(type, targets);
    return targets;
  }

  /** What the first target needs that is not allowed; `undefined` if all are. */
  missingAmong(reached: readonly Reached[]): Need | undefined {
    for (const { target, collection } of reached) {
      const { operation, scope, or, refusedAs = operation } = target;
      if (this.#has(operation, scope, collection)) continue;
      if (collection !== undefined && or?.some((other) => this.allows(other, collection))) continue;
      return { operation: refusedAs, collection: scope === "collection" ? collection : undefined };
    }
    return undefined;
  }

  /** Whether an operation is allowed on a collection; without one, on the whole database or server. */
  allows(operation: Operation, collection?: string): boolean {
    return this.#has(operation, concernsServer(operation) ? "server" : "collection", collection);
  }

  /** Whether some change is allowed in a collection; without one, anywhere in the database. */
  allowsAnyChange(collection: string | undefined): boolean {
    const scope = collection === undefined ? "anyPart" : "collection";
    return CHANGES.some((operation) => this.#has(operation, scope, collection));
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

  /** Whether some grant allows `stats`, whose counters are those of the whole server, in whatever database. No tenant may see those. */
  get hasStatsAnywhere(): boolean {
    if (this.tenancy?.isBound === true) return false;
    return this.#grants.some((grant) => covers(grant, "stats"));
  }

  /** Whether some grant allows `watch`, in whatever database. */
  get watchesAnywhere(): boolean {
    return this.#grants.some((grant) => covers(grant, "watch"));
  }

  /** Whether a list of databases may name this one. */
  knowsOfDatabase(name: string): boolean {
    return this.#grants.some(
      (grant) => (grant.database ?? name) === name && showsName(grant, "stats"),
    );
  }

  #has(operation: Operation, scope: Target["scope"], collection: string | undefined): boolean {
    const isCovered = (grant: Grant): boolean => covers(grant, operation);
    if (scope === "anyDatabase") return this.#grants.some((grant) => showsName(grant, operation));
    if (scope === "server") {
      return this.#ofDatabase.some((grant) => grant.database === undefined && isCovered(grant));
    }
    if (this.#ofDatabase.some(isCovered)) return true;
    if (scope === "anyPart") return [...this.#ofCollections.values()].flat().some(isCovered);
    if (scope === "database" || collection === undefined) return false;
    return this.#ofCollections.get(collection)?.some(isCovered) === true;
  }
}

/** All that a request reaches and needs a grant for. It holds nothing of the request but names of collections. */
export function reachedBy(request: DataRequest): Reached[] {
  return reachedOf(GUARDED_TARGETS.get(request.type)!, request);
}

function reachedOf(targets: readonly Target[], request: DataRequest): Reached[] {
  const reached: Reached[] = [];
  for (const target of targets) {
    for (const collection of target.collectionsOf(request)) reached.push({ target, collection });
  }
  return reached;
}

/** A text that two requests share only if they need the same rights. */
export function rightsKeyOf(request: DataRequest): string {
  let key: string = request.type;
  for (const { operation, isFixed, collectionsOf } of GUARDED_TARGETS.get(request.type)!) {
    for (const collection of collectionsOf(request)) {
      // A name may hold any character, so its length tells where it ends.
      if (collection !== undefined) key += ` ${operation} ${collection.length} ${collection}`;
      else if (!isFixed) key += ` ${operation}`;
    }
  }
  return key;
}

/** Whether a grant lets its holder learn the name of its database. */
function showsName(grant: Grant, operation: Operation): boolean {
  return grant.collection !== undefined || covers(grant, operation);
}

/** Whether a grant includes an operation, wherever it applies. */
export function covers({ access, operations }: Grant, operation: Operation): boolean {
  if (operations !== undefined && !operations.includes(operation)) return false;
  const rule = ruleOf(operation);
  return access === "admin" || access === rule.access || (access === "write" && rule.isForWriters);
}

export function accessOf(operation: Operation): Access {
  return ruleOf(operation).access;
}

/** Whether only a grant for all databases allows an operation. */
export function concernsServer(operation: Operation): boolean {
  return ruleOf(operation).isOfServer;
}

function ruleOf(operation: Operation): OperationRule {
  const rule = OPERATIONS.get(operation);
  assert(rule !== undefined, "only operations that can be granted are asked for");
  return rule;
}
