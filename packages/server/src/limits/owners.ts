/**
 * Says whose share of a node's pools a caller uses: that of its tenant, or else that of its account.
 *
 * 1. A server with one account or none has no shares. That can change while a connection is open, so whoever takes room
 *    reads `Owner.name` once, and gives the room back under that name.
 * 2. A tenant and the subject of a JWT always have shares, because the server cannot know how many subjects there are.
 * 3. The pools count by name, so what outlasts an owner's last connection, such as a live query, still counts when it is back.
 * 4. The long work of accounts takes turns, as that of tenants does behind their `TenantGuard`. Only tenants also make the turns
 *    shorter: that costs throughput, and a second account is often just a monitor.
 */
import { type Environment, KvsError, MemoryBudget, TurnBudget } from "@kvs/env";
import {
  type Batches,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  type Executor,
  type OwnedQuota,
  PassedTransaction,
  type Principal,
  REQUEST_FORMATS,
  type RequestContext,
  type ShareOwned,
} from "@kvs/protocol";
import { type Accounts } from "../accounts/account-view.ts";
import { type Caller, type Guard } from "../base/guard.ts";
import { withTurnOwner } from "../tenants/turn-sharing.ts";
import { type Admission } from "./admission.ts";
import { IdleCursors } from "./idle-cursors.ts";

/** The parts of the requests, and of their bytes, that a server accepts at once. Tenants are many, and accounts often two. */
const ADMITTED_SHARE = { ofTenant: 1 / 8, ofAccount: 1 / 2 } as const;
/** Of the memory of queries. One query may take half of that memory, and must leave its owner room for others. */
const QUERIES_SHARE = 3 / 4;
/** Of that memory, for each owner whatever the others hold. Scans of long documents can exceed it for a moment. */
const QUERIES_SHARE_MIN = 1 / 16;
/** Sorts and groups can go on in a file, so they leave the rest of a quota or a share to the queries that cannot. */
const SPARE_SHARE = 0.75;

/** A sort's file has each document and its key, so a tenant can run two sorts of all that it may store. */
const FILES_PER_STORAGE = 4;
const FILES_BYTES_MIN: number = 16 << 20;

/** An idle connection takes about 20 KB, and holds its owner twice: for its limits, and for its guards. */
const HOLDER_BYTES: number = 10 << 10;

const NOUNS = { user: "the user", key: "the API key", jwt: "the JWT subject" } as const;

export interface Holding {
  /** As `Owner.name`. */
  readonly owner: string;
  readonly bytes: number;
}

/** The owners that have a caller on this node. */
export class Owners {
  readonly idleCursors: IdleCursors;
  readonly #accounts: Accounts | undefined;
  readonly #admission: Admission;
  /** Counts by owner what queries hold of the memory of requests. */
  readonly #queries: MemoryBudget;
  readonly #memory: MemoryBudget | undefined;
  readonly #turns: TurnBudget;
  readonly #owners = new Map<string, Owner>();

  constructor(
    accounts: Accounts | undefined,
    admission: Admission,
    { memory, clock }: Pick<Environment, "memory" | "clock">,
  ) {
    this.#memory = memory;
    this.#turns = TurnBudget.of(clock);
    this.#accounts = accounts;
    this.#admission = admission;
    this.#queries = new MemoryBudget(memory?.limitBytes ?? Number.MAX_SAFE_INTEGER, QUERIES_SHARE);
    this.idleCursors = new IdleCursors(memory, this.#queries);
  }

  /** The owner of a caller, which stays for as long as the caller does. Nodes and anonymous callers have none. */
  hold(caller: Caller): Owner | undefined {
    const { principal } = caller;
    const label = this.labelOf(principal);
    if (label === undefined) return undefined;
    const owner = this.#owners.get(label) ?? this.#make(label, principal);
    this.#owners.set(label, owner);
    owner.holders++;
    caller.onEnd(() => {
      if (--owner.holders === 0) this.#owners.delete(label);
    });
    return owner;
  }

  /** What `Owner.name` is for a principal while the server has shares. */
  labelOf(principal: Principal): string | undefined {
    const { type, name } = principal;
    if (type === "anonymous" || type === "node") return undefined;
    const tenant = this.#accounts?.tenantOf(principal)?.name;
    // Anybody may sign up many times, and would get a share each time. A server believes one issuer.
    if (tenant === undefined && principal.claims !== undefined) return "the issuer of ruled JWTs";
    return `${tenant === undefined ? NOUNS[type] : "the tenant"} ${JSON.stringify(tenant ?? name)}`;
  }

  isOfTenant(principal: Principal): boolean {
    return this.#accounts?.tenantOf(principal) !== undefined;
  }

  /** The owner that holds most memory in its callers, requests, answers, queries and cursors. */
  largest(): Holding | undefined {
    let largest: Holding | undefined;
    for (const { name, answersName, holders } of this.#owners.values()) {
      if (name === undefined) continue;
      const ofRequests =
        (this.#memory?.heldBy(name) ?? 0) + (this.#memory?.heldBy(answersName!) ?? 0);
      const ofQueries = this.#queries.heldBy(name) + this.idleCursors.heldBy(name);
      const bytes = holders * HOLDER_BYTES + ofRequests + ofQueries;
      if (bytes > (largest?.bytes ?? 0)) largest = { owner: name, bytes };
    }
    return largest;
  }

  /** Names the owner in the requests and transactions of a caller. A get or a put runs no query, and keeps its context. */
  readonly guard: Guard = (inner, caller) => {
    const owner = this.hold(caller);
    if (owner === undefined) return inner;
    const hasTenant = this.isOfTenant(caller.principal);
    const takeTurn = (): void => void (this.#turns.owner = owner);
    const pass = (executor: Executor, request: DataRequest, context: RequestContext): unknown => {
      if (owner.name === undefined) return executor.execute(request, context);
      if (!hasTenant) takeTurn();
      if (request.type === "get" || request.type === "put")
        return executor.execute(request, context);
      const memoryQuota = owner.quota;
      if (hasTenant) return executor.execute(request, { ...context, memoryQuota });
      const answer = executor.execute(request, { ...context, memoryQuota, onResume: takeTurn });
      const isCursor = REQUEST_FORMATS[request.type].answer.type === "batches";
      return isCursor ? withTurnOwner(answer as Batches<unknown>, takeTurn) : answer;
    };
    const passTo =
      (executor: Executor): Executor["execute"] =>
      (request, context) =>
        pass(executor, request, context) as never;
    const begin: DatabaseExecutor["begin"] = async (options) => {
      const owned: BeginOptions & ShareOwned = { ...options, shareOwner: owner.name };
      const transaction = await inner.begin(owned);
      return new PassedTransaction(transaction, passTo(transaction));
    };
    return { execute: passTo(inner), begin };
  };

  #make(label: string, principal: Principal): Owner {
    const accounts = this.#accounts;
    const tenant = accounts?.tenantOf(principal)?.name;
    const hasShares = (): boolean =>
      tenant !== undefined ||
      principal.type === "jwt" ||
      (accounts !== undefined && accounts.users.size + accounts.keys.size > 1);
    const quotaBytes = (): number | undefined =>
      tenant === undefined ? undefined : accounts!.tenants.get(tenant)?.quotas.queryMemoryBytes;
    const files = {
      usedBytes: 0,
      get limitBytes() {
        const record = tenant === undefined ? undefined : accounts!.tenants.get(tenant);
        return Math.max(
          FILES_BYTES_MIN,
          FILES_PER_STORAGE * (record?.quotas.storageBytes ?? Infinity),
        );
      },
    };
    const share = tenant === undefined ? ADMITTED_SHARE.ofAccount : ADMITTED_SHARE.ofTenant;
    const ofAnswers = `the unread answers of ${label}`;
    const name = (): string | undefined => (hasShares() ? label : undefined);
    return {
      get name() {
        return name();
      },
      get answersName() {
        return hasShares() ? ofAnswers : undefined;
      },
      admission: this.#admission.part(share, name),
      quota: new QueryQuota(this.#queries, this.idleCursors, label, { quotaBytes, files }),
      holders: 0,
    };
  }
}

export interface Owner {
  /** As `MemoryBudget` takes it; `undefined` while the server has no shares. */
  readonly name: string | undefined;
  /**
   * The same for its unread answers, which have a share of their own. Short requests wait while that share is exceeded. They
   * must not wait for the owner's long requests, which may wait for a lock that a short one would release.
   */
  readonly answersName: string | undefined;
  readonly admission: Admission;
  readonly quota: OwnedQuota;
  holders: number;
}

/** Holds the queries of one owner to what its idle cursors leave of its share, and those of a tenant to its quota too. */
class QueryQuota implements OwnedQuota {
  readonly shareOwner: string;
  readonly files: NonNullable<OwnedQuota["files"]>;
  readonly #queries: MemoryBudget;
  readonly #idleCursors: IdleCursors;
  readonly #quotaBytes: () => number | undefined;

  constructor(
    queries: MemoryBudget,
    idleCursors: IdleCursors,
    owner: string,
    { quotaBytes, files }: { quotaBytes: () => number | undefined; files: QueryQuota["files"] },
  ) {
    this.shareOwner = owner;
    this.files = files;
    this.#queries = queries;
    this.#idleCursors = idleCursors;
    this.#quotaBytes = quotaBytes;
  }

  get isShareOnly(): boolean {
    return this.#quotaBytes() === undefined;
  }

  hasSpare(bytes: number): boolean {
    return this.#queries.heldBy(this.shareOwner) + bytes <= this.#limitBytes * SPARE_SHARE;
  }

  require(bytes: number): void {
    const limitBytes = this.#limitBytes;
    if (this.#queries.heldBy(this.shareOwner) + bytes <= limitBytes) return;
    const [limit, remedy] =
      limitBytes === this.#quotaBytes()
        ? ["its", "ask for a larger quota"]
        : ["its share of", "give the server more memory"];
    const message =
      `the queries of ${this.shareOwner} need more than ${limit} ${limitBytes} bytes of memory; ` +
      `run fewer at once, close cursors and live queries, or ${remedy}`;
    const details = { limitBytes, mongoCode: 146 };
    throw new KvsError("MEMORY_LIMIT", message, { outcome: "none", details });
  }

  add(bytes: number): void {
    if (bytes > 0) this.#queries.charge(bytes, this.shareOwner);
    else if (bytes < 0) this.#queries.give(-bytes, this.shareOwner);
  }

  get #limitBytes(): number {
    const queries = this.#queries;
    const leastBytes = Math.floor(queries.limitBytes * QUERIES_SHARE_MIN);
    const leftBytes = queries.shareOf(this.shareOwner) - this.#idleCursors.heldBy(this.shareOwner);
    const shareBytes = Math.max(leftBytes, leastBytes);
    return Math.min(shareBytes, this.#quotaBytes() ?? Infinity);
  }
}
