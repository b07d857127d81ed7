/**
 * Says whose share of a node's pools a caller uses: that of its tenant, or else that of its account.
 *
 * 1. A server with one account or none has no shares. That can change while a connection is open, so a reservation
 *    keeps the `Owner.name` under which it was made.
 * 2. A tenant and the subject of a JWT always have shares, because the server cannot know how many subjects there are.
 * 3. The pools count by name, so what outlasts an owner's last connection, such as a live query, still counts when it is back.
 * 4. The long work of accounts takes turns, as that of tenants does behind their `TenantGuard`. Only tenants also make the turns
 *    shorter: that costs throughput, and a second account is often just a monitor.
 * 5. A ruled JWT or a visitor is a *subject*, which has only a part of the shares of its group. The
 *    group of a JWT is its tenant, or else the issuer. All visitors are a group of their own, so that
 *    they cannot crowd out the users who have signed in.
 */
import {
  type Environment,
  MemoryBudget,
  SUBJECT_SHARE,
  SubjectTurns,
  TurnBudget,
  groupOfOwner,
  subjectOwner,
} from "@kvs/env/internal";
import {
  type Batches,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  type Executor,
  PassedTransaction,
  type Principal,
  REQUEST_FORMATS,
  type RequestContext,
  type ShareOwned,
} from "@kvs/protocol/internal";
import { type Accounts } from "../accounts/account-view.ts";
import { type Caller, type Guard } from "../base/guard.ts";
import { withTurnOwner } from "../tenants/turn-sharing.ts";
import { type Admission } from "./admission.ts";
import { IdleCursors } from "./idle-cursors.ts";
import { QueryQuota } from "./query-quota.ts";

/** The parts of the requests, and of their bytes, that a server accepts at once. Tenants are many, and accounts often two. */
const ADMITTED_SHARE = { ofTenant: 1 / 8, ofAccount: 1 / 2 } as const;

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
    this.#queries = new MemoryBudget("queries", memory);
    this.idleCursors = new IdleCursors(memory, this.#queries);
  }

  /** The owner of a caller, which stays for as long as the caller does. Nodes and anonymous callers have none. */
  hold(caller: Caller): Owner | undefined {
    const { principal } = caller;
    const label = this.#groupLabelOf(principal);
    if (label === undefined) return undefined;
    const group = this.#hold(label, caller, () => this.#make(label, principal));
    if (principal.claims === undefined) return group;
    const name = subjectOwner(principal.name, label);
    return this.#hold(name, caller, () => this.#makeSubject(principal.name, group));
  }

  #hold(label: string, caller: Caller, make: () => Owner): Owner {
    const owner = this.#owners.get(label) ?? make();
    this.#owners.set(label, owner);
    owner.holders++;
    caller.onEnd(() => {
      if (--owner.holders === 0) this.#owners.delete(label);
    });
    return owner;
  }

  /** What `Owner.name` is for a principal while the server has shares. */
  labelOf(principal: Principal): string | undefined {
    const label = this.#groupLabelOf(principal);
    if (label === undefined || principal.claims === undefined) return label;
    return subjectOwner(principal.name, label);
  }

  /** The tenant, account or other group that a principal belongs to. */
  #groupLabelOf(principal: Principal): string | undefined {
    const { type, name } = principal;
    if (type === "anonymous" || type === "node") return undefined;
    if (type === "visitor") return "the anonymous visitors";
    const tenant = this.#accounts?.tenantOf(principal)?.name;
    // Anybody may sign up many times, and would get a share each time. A server believes one issuer.
    if (tenant === undefined && principal.claims !== undefined) return "the issuer of ruled JWTs";
    return `${tenant === undefined ? NOUNS[type] : "the tenant"} ${JSON.stringify(tenant ?? name)}`;
  }

  isOfTenant(principal: Principal): boolean {
    return this.#accounts?.tenantOf(principal) !== undefined;
  }

  /**
   * The owner that holds most memory in its callers, requests, answers, queries and cursors.
   *
   * @param group Compares the subjects of this group. By default, subjects count only for their groups.
   */
  largest(group?: string): Holding | undefined {
    let largest: Holding | undefined;
    for (const { name, answersName, holders } of this.#owners.values()) {
      if (name === undefined || groupOfOwner(name) !== group) continue;
      const ofRequests =
        (this.#memory?.heldBy(name) ?? 0) + (this.#memory?.heldBy(answersName!) ?? 0);
      const ofQueries = this.#queries.heldBy(name) + this.idleCursors.heldBy(name);
      const bytes = holders * HOLDER_BYTES + ofRequests + ofQueries;
      if (bytes > (largest?.bytes ?? 0)) largest = { owner: name, bytes };
    }
    return largest;
  }

  /** Names the owner in the requests and transactions of a caller. A get or a put without rules runs no query, and keeps its context. */
  readonly guard: Guard = (inner, caller) => {
    const owner = this.hold(caller);
    if (owner === undefined) return inner;
    const hasTenant = this.isOfTenant(caller.principal);
    const isSubject = caller.principal.claims !== undefined;
    const takeTurn = owner.quota.takeTurn ?? ((): void => void (this.#turns.owner = owner));
    const pass = (executor: Executor, request: DataRequest, context: RequestContext): unknown => {
      if (owner.name === undefined) return executor.execute(request, context);
      if (!hasTenant) takeTurn();
      if (!isSubject && (request.type === "get" || request.type === "put"))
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
      principal.type === "visitor" ||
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

  /** @param group It always has shares, by rule 2. */
  #makeSubject(subject: string, group: Owner): Owner {
    const turnOwner = new SubjectTurns(subject, group.name!);
    const { name } = turnOwner;
    return {
      name,
      answersName: subjectOwner(subject, group.answersName!),
      admission: group.admission.part(SUBJECT_SHARE, () => name),
      quota: group.quota.forSubject(name, () => void (this.#turns.owner = turnOwner)),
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
  readonly quota: QueryQuota;
  holders: number;
}
