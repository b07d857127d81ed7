import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, TurnBudget, hashesOf } from "@kvs/env/internal";
import {
  DEFAULT_DATABASE,
  type DataRequest,
  type Grant,
  type HostedReplica,
  type Principal,
  protocolError,
} from "@kvs/protocol/internal";
import { type Accounts, type UserAccount } from "../accounts/account-view.ts";
import { isLoggedOut } from "../accounts/logouts.ts";
import { type Need, Rights, grantsOf } from "../accounts/rights.ts";
import { Tenancy } from "../accounts/tenancy.ts";
import { type Caller, type Guard } from "../base/guard.ts";
import { Bucket } from "../base/usage.ts";
import { withOwnClaims } from "./own-claims.ts";
import { forbidden, loggedOut, noRightIn } from "./refusals.ts";
import { RightsGuard } from "./rights-guard.ts";
import { forVisitor, replicaForVisitor, visitorGrant } from "./visitor-guard.ts";

export interface AccessDependencies {
  readonly environment: Environment;
  /** Absent on a server whose databases are a program's own. */
  readonly accounts: Accounts | undefined;
  /** While it is false, a client without credentials may do everything. It changes only with the accounts. */
  readonly isLoginNeeded: () => boolean;
  /** What the requests pass that run under the claims of their caller. */
  readonly ruledGuard?: Guard;
}

/** What a principal wants to do. */
export interface Asked extends Need {
  /** Absent over HTTP. */
  readonly database?: string | undefined;
}

const EVERYTHING: readonly Grant[] = [{ access: "admin" }];
/** The feed decides which nodes may follow. */
const OF_NODES: readonly Grant[] = [
  { access: "admin", operations: ["cluster", "joinCluster", "follow"] },
];
/** Lists of roles and databases whose rights are remembered. Beyond it all are worked out again. */
const REMEMBERED_MAX = 10_000;
/** How long a change of the accounts waits for writes that began under the rights from before it. */
const OLD_WRITES_MS = 5000;
/** Of one connection. Each is a replicated write that needs no right; a client needs one, until that expires. */
const SESSIONS_PER_SECOND = 32;

/**
 * Says what each principal may do, and keeps open connections to that.
 *
 * 1. `rightsOf` is the one way from a principal to its rights, for the wire and for HTTP.
 * 2. A connection looks at the revision of the accounts before each request and each answer. The pass over all
 *    connections after a change only frees what the idle ones hold.
 */
export class Access {
  readonly #deps: AccessDependencies;
  readonly #guards = new Map<Caller, RightsGuard>();
  /** By database and roles, for these definitions of roles. */
  readonly #remembered = new Map<string, Rights>();
  #definitions: (readonly [string, readonly Grant[]])[] = [];
  #revision = -1;
  /** A change of an account replaces its object, and the token key outlasts all users. */
  readonly #owners = new WeakMap<UserAccount, number>();
  /** The last pass over all connections, and whether it has yet to begin. */
  #pass: Promise<void> = Promise.resolve();
  #isPassDue = false;
  /** Each resolves when the writes have ended that a connection began under rights which it no longer has. */
  readonly #oldWrites = new Set<Promise<void>>();
  readonly #unsubscribe: (() => void) | undefined;

  constructor(deps: AccessDependencies) {
    this.#deps = deps;
    this.#unsubscribe = deps.accounts?.onChange(() => this.#changed());
  }

  /** Whether a principal may do something now. */
  authorise(principal: Principal, asked: Asked): boolean {
    const rights = this.rightsOf(principal, asked.database);
    return rights !== undefined && rights.allows(asked.operation, asked.collection);
  }

  /** Whether a principal has the access `ruled`, in whatever database. */
  isRuled(principal: Principal): boolean {
    return this.rightsOf(principal, undefined)?.isRuledAnywhere === true;
  }

  /** As `authorise`, for a request. @throws {KvsError} `UNAUTHENTICATED`, `FORBIDDEN`. */
  require(caller: Caller, request: DataRequest): void {
    const guard = this.#guards.get(caller);
    const rights = this.rightsOf(guard?.principal ?? caller.principal, caller.database);
    if (rights === undefined) throw loggedOut(caller.principal);
    const missing = rights.missingFor(request);
    if (missing !== undefined) throw forbidden(caller, missing);
  }

  /**
   * The rights of a principal in a database; `undefined` if it is void. The same object is returned for as long as they
   * stay the same, as a rule.
   */
  rightsOf(principal: Principal, database: string | undefined): Rights | undefined {
    const { environment, isLoginNeeded } = this.#deps;
    const { type, expiresAtMs = Infinity } = principal;
    if (expiresAtMs <= environment.clock.wallMs()) return undefined;
    if (type === "anonymous") {
      return isLoginNeeded() ? undefined : this.#remember(database, type, () => EVERYTHING);
    }
    if (type === "node") return this.#remember(database, type, () => OF_NODES);
    if (type === "visitor") return this.#rightsOfVisitor(principal, database);
    return this.#rightsOfLogin(principal, database);
  }

  #rightsOfVisitor(principal: Principal, database: string | undefined): Rights | undefined {
    const { visitedDatabase } = principal;
    if (visitedDatabase === undefined) return undefined;
    const grants = (): Grant[] => [visitorGrant(visitedDatabase)];
    return this.#remember(
      database,
      `visitor ${JSON.stringify(visitedDatabase)}`,
      grants,
      principal,
    );
  }

  #rightsOfLogin(principal: Principal, database: string | undefined): Rights | undefined {
    const [{ accounts }, { type, ruledDatabase }] = [this.#deps, principal];
    if (ruledDatabase !== undefined) {
      const grant: Grant = { access: "ruled", database: ruledDatabase };
      return this.#remember(database, JSON.stringify(grant), () => [grant], principal);
    }
    const roles = principal.roles ?? (type === "jwt" ? [] : this.#rolesOf(principal));
    if (roles === undefined) return undefined;
    const grants = (): Grant[] => grantsOf(roles, accounts?.roles ?? new Map());
    return this.#remember(database, JSON.stringify(roles), grants, principal);
  }

  /**
   * Decides whether a connection may open its database, of which a server holds only so many. Everybody may open the
   * default one, to change a password or to ask about the cluster.
   *
   * @throws {KvsError} `FORBIDDEN`, `UNAUTHENTICATED`, `TENANT_SUSPENDED`, `TENANT_MOVED`; as `AccountView.catchUp`.
   */
  admit(caller: Caller): Promise<void> | undefined {
    const { principal, database } = caller;
    const refusal = (): Error | undefined => {
      const rights = this.rightsOf(principal, database);
      if (rights === undefined) return loggedOut(principal);
      const halt = rights.tenancy?.halt();
      if (halt !== undefined) return halt;
      const hasAny = (rights.underRules ?? rights).hasAny && principal.type !== "node";
      return hasAny || database === DEFAULT_DATABASE ? undefined : noRightIn(caller);
    };
    if (refusal() === undefined) return undefined;
    // The right may have been granted just now, at the leader.
    return (this.#deps.accounts?.catchUp() ?? Promise.resolve()).then(() => {
      const error = refusal();
      if (error !== undefined) throw error;
    });
  }

  /** Checks the requests of a connection. */
  readonly guard: Guard = (inner, caller) => {
    const { environment, accounts, isLoginNeeded } = this.#deps;
    const isOpenForGood = accounts === undefined && !isLoginNeeded();
    if (isOpenForGood && caller.principal.type === "anonymous") return inner;
    const guard = new RightsGuard(inner, caller, {
      clock: environment.clock,
      accounts,
      owner: this.ownerOf(caller.principal),
      rightsOf: (principal) => this.rightsOf(principal, caller.database),
      ruled: () => withOwnClaims(this.#deps.ruledGuard?.(inner, caller) ?? inner, caller.principal),
      outlasting: (writes) => {
        this.#oldWrites.add(writes);
        void writes.then(() => this.#oldWrites.delete(writes));
      },
    });
    this.#guards.set(caller, guard);
    caller.onEnd(() => this.#guards.delete(caller));
    return caller.principal.type === "visitor" ? forVisitor(guard) : guard;
  };

  /**
   * The replica as a connection may use it: its sessions are those of its principal. Ids of sessions are timestamps,
   * which others can guess. Nodes get none: they write no data. Call it in the same turn as `guard`.
   */
  replicaFor(principal: Principal, replica: HostedReplica | undefined): HostedReplica | undefined {
    if (replica === undefined || principal.type === "node") return undefined;
    if (principal.type === "visitor") return replicaForVisitor(replica);
    const owner = this.ownerOf(principal);
    if (owner === undefined) return replica;
    const opened = new Bucket();
    const open = (): Promise<number> => replica.openSession(owner, principal.claims !== undefined);
    return {
      get version() {
        return replica.version;
      },
      openSession: () => this.#openSession(open, opened),
      outcomeOf: (write) => replica.outcomeOf({ ...write, owner }),
      relaxed: (freshness) => replica.relaxed(freshness),
    };
  }

  /** @throws {KvsError} `RATE_LIMITED`, and as the replica. */
  async #openSession(open: () => Promise<number>, opened: Bucket): Promise<number> {
    const { clock } = this.#deps.environment;
    const max = SESSIONS_PER_SECOND;
    const retryAfterMs = Math.ceil(opened.waitMs(max, clock.monotonicMs()));
    if (retryAfterMs > 0) {
      const message = `a connection can open at most ${max} sessions per second; try again in ${retryAfterMs} ms`;
      const details = { retryAfterMs, scope: "caller", limit: "requests", max };
      throw protocolError("RATE_LIMITED", message, { details });
    }
    opened.take(1, max, clock.monotonicMs());
    try {
      return await open();
    } catch (error) {
      opened.take(-1, max, clock.monotonicMs()); // clients ask again and again during an election
      throw error;
    }
  }

  /**
   * Waits until this node has applied the accounts to all connections, and their earlier writes have ended.
   *
   * @returns False if it has stopped waiting for such a write.
   */
  async untilEnforced(): Promise<boolean> {
    await this.#pass;
    if (this.#oldWrites.size === 0) return true;
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const timer = this.#deps.environment.clock.schedule(OLD_WRITES_MS, resolve);
    const ended = await Promise.race([Promise.all(this.#oldWrites), late]);
    timer.cancel();
    return ended !== undefined;
  }

  close(): void {
    this.#unsubscribe?.();
  }

  /** The roles of a user or a key; `undefined` unless its account is the one that was proven, and is in use. */
  #rolesOf(principal: Principal): readonly string[] | undefined {
    const { type, name, keyId = "", stamp } = principal;
    const { accounts } = this.#deps;
    const account = type === "key" ? accounts?.key(keyId) : accounts?.user(name);
    if (account === undefined || account.stamp !== stamp) return undefined;
    if (isLoggedOut(accounts!.logouts, principal)) return undefined;
    return "isDisabled" in account && account.isDisabled ? undefined : account.roles;
  }

  #remember(
    database: string | undefined,
    who: string,
    grants: () => readonly Grant[],
    principal?: Principal,
  ): Rights {
    this.#forgetIfRedefined();
    const tenancy = this.#tenancyOf(principal, grants, database);
    const label = `${database ?? ""} ${who}${tenancy?.label ?? ""}`;
    let rights = this.#remembered.get(label);
    if (rights === undefined) {
      if (this.#remembered.size >= REMEMBERED_MAX) this.#remembered.clear();
      rights = new Rights(grants(), database, tenancy);
      this.#remembered.set(label, rights);
    }
    return rights;
  }

  #tenancyOf(
    principal: Principal | undefined,
    grants: () => readonly Grant[],
    database = "",
  ): Tenancy | undefined {
    const { accounts } = this.#deps;
    const own = principal && accounts?.tenantOf(principal);
    if (own !== undefined) return new Tenancy(own, true);
    const opened = accounts?.tenants.get(database);
    if (opened === undefined || (opened.state === "active" && opened.move?.phase !== "paused"))
      return undefined;
    const user = principal?.type === "user" ? principal.name : undefined;
    const isServerWide = grants().some((grant) => grant.database === undefined);
    return new Tenancy(opened, false, user, isServerWide);
  }

  #forgetIfRedefined(): void {
    const { accounts } = this.#deps;
    if (accounts === undefined || accounts.revision === this.#revision) return;
    const { roles, revision } = accounts;
    const isSame =
      roles.size === this.#definitions.length &&
      this.#definitions.every(([name, grants]) => roles.get(name) === grants);
    this.#revision = revision;
    if (isSame) return;
    this.#definitions = [...roles];
    this.#remembered.clear();
  }

  /** 52 bits that stand for an account. They stay when its password changes, and not when its name is used anew. */
  ownerOf(principal: Principal): number | undefined {
    const { type, name } = principal;
    if (type === "anonymous" || type === "node") return undefined;
    const { accounts } = this.#deps;
    const user = type === "user" ? accounts?.user(name) : undefined;
    if (user === undefined || accounts?.tokenKey === undefined)
      return this.#hashOf(principal, user);
    const owner = this.#owners.get(user) ?? this.#hashOf(principal, user);
    this.#owners.set(user, owner);
    return owner;
  }

  #hashOf({ type, name, keyId }: Principal, user: UserAccount | undefined): number {
    const { environment, accounts } = this.#deps;
    const who = encodeUtf8(JSON.stringify([type, name, keyId, user?.createdAtMs]));
    // With a key, nobody can search for a subject of a JWT that has the bits of another.
    const hash = hashesOf(environment).hmacSha256(accounts?.tokenKey ?? new Uint8Array(0), who);
    const view = new DataView(hash.buffer, hash.byteOffset);
    return 1 + (view.getUint32(0) >>> 12) * 2 ** 32 + view.getUint32(4);
  }

  #changed(): void {
    if (this.#isPassDue) return;
    this.#isPassDue = true;
    const turns = TurnBudget.of(this.#deps.environment.clock);
    this.#pass = this.#pass.then(async () => {
      this.#isPassDue = false;
      for (const guard of this.#guards.values()) {
        guard.refresh();
        await turns.wait();
      }
    });
  }
}
