import { encodeUtf8 } from "@kvs/codec/internal";
import {
  type Clock,
  type HttpRequest,
  type HttpResponse,
  ManyFields,
  Semaphore,
} from "@kvs/env/internal";
import {
  CALLER_LIMIT_NAMES,
  type CallerLimits,
  type Principal,
  type TenantQuotas,
  checkCallerLimits,
} from "@kvs/protocol/internal";
import { type Access } from "../access/access.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { type Caller } from "../base/guard.ts";
import { type Metrics } from "../base/metrics.ts";
import { countedAddress } from "../base/networks.ts";
import { type Usage, UsageTable } from "../base/usage.ts";
import { type Meters } from "../tenants/meters.ts";
import { type Eviction } from "./eviction.ts";
import { type Owners } from "./owners.ts";
import { CONNECTION_RETRY_MS, type Excess, Refusals } from "./refusals.ts";
import { type Share, Throttle, type ThrottleDependencies, excessOf, pay } from "./throttle.ts";

/** What an address may use of a node, over all who connect from it. */
export type AddressLimits = Omit<CallerLimits, "queryMemoryBytes">;

export interface LimiterOptions {
  /** Of each user, key or subject of a JWT whose account sets none. The memory of a query also holds for the anonymous. */
  readonly callerLimits?: CallerLimits | undefined;
  /** Lowers those for the callers that have the access `ruled`. */
  readonly ruled?: { readonly limits: CallerLimits; readonly access: Pick<Access, "isRuled"> };
  readonly addressLimits?: AddressLimits | undefined;
  readonly accounts?: Pick<Accounts, "limitsOf" | "revision"> | undefined;
  readonly tenants?: Pick<Accounts, "tenantOf" | "revision"> | undefined;
  readonly meters?: Meters | undefined;
  readonly owners?: Owners | undefined;
  readonly eviction?: Pick<Eviction, "requireAdmitted"> | undefined;
  /** Of each protocol. An owner may have a share of them. Default: no limit. */
  readonly connectionsMax?: number;
}

const NO_LIMITS: Required<CallerLimits> = {
  requestsPerSecond: 0,
  bytesPerSecond: 0,
  connections: 0,
  queryMemoryBytes: 0,
};

/** What load balancers and other nodes ask. A refusal would look like a failure of this node. */
const FREE_PATHS: ReadonlySet<string> = new Set(["/ready", "/health", "/cluster"]);
const STATUS_TOO_MANY = 429;

/** The connection of a user, key or subject of a JWT, in its own share or in that of its tenant. */
interface Entered {
  readonly caller: Caller;
  readonly share: Share;
  readonly throttle: Throttle;
}

/** The limits of callers, addresses and tenants on one node. Nodes do not share what they count. */
export class Limiter extends ManyFields {
  readonly #clock: Clock;
  readonly #accounts: LimiterOptions["accounts"];
  /** The revision of the accounts at the last sweep. */
  #revision: number | undefined;
  readonly #defaults: Required<CallerLimits>;
  readonly #ruled: LimiterOptions["ruled"];
  /** Absent if addresses have no limit. */
  readonly #ofAddress: Required<CallerLimits> | undefined;
  readonly #refusals: Refusals;
  readonly #callers = new UsageTable();
  readonly #addresses = new UsageTable();
  readonly #ofTenants = new UsageTable();
  readonly #tenants: LimiterOptions["tenants"];
  readonly #meters: Meters | undefined;
  readonly #owners: Owners | undefined;
  readonly #eviction: LimiterOptions["eviction"];
  readonly #connectionsMax: number | undefined;
  /** By protocol. Each connection with a throttle takes 1. The ports keep the limit itself. */
  readonly #connections = new Map<string | undefined, Semaphore>();
  /** Oldest first. */
  readonly #entered = new Set<Entered>();

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(clock: Clock, metrics: Metrics, options: LimiterOptions) {
    super();
    this.#clock = clock;
    this.#accounts = options.accounts;
    this.#tenants = options.tenants;
    this.#ruled = options.ruled;
    this.#meters = options.meters;
    this.#owners = options.owners;
    this.#eviction = options.eviction;
    this.#connectionsMax = options.connectionsMax;
    this.#defaults = { ...NO_LIMITS, ...checkCallerLimits(options.callerLimits ?? {}) };
    const ofAddress = { ...NO_LIMITS, ...checkCallerLimits(options.addressLimits ?? {}) };
    this.#ofAddress = Object.values(ofAddress).some((max) => max > 0) ? ofAddress : undefined;
    this.#refusals = new Refusals(metrics);
  }

  /**
   * Counts a connection until it is over. Returns its throttle; `undefined` if no limit can ever apply to it.
   *
   * @param reserve Called for a connection beyond its owner's share. Returns whether the connection
   *   has one of the slots that are reserved for administrators, which belong to no share.
   * @throws {KvsError} `RATE_LIMITED` if its caller, its address or its tenant has all the connections that it may, by a
   *   limit or by its share, or if it has just been evicted.
   */
  enter(caller: Caller, repeatsInOrder: boolean, reserve?: () => boolean): Throttle | undefined {
    const { principal } = caller;
    if (principal.type === "node" || principal.method === "join") return undefined;
    this.#eviction?.requireAdmitted(principal, this.#refusals);
    const shares: Share[] = [];
    if (this.#ofAddress !== undefined) {
      const usage = this.#hold(this.#addresses, countedAddress(principal.address), caller);
      shares.push({ scope: "address", usage, limits: this.#ofAddress });
    }
    const own = principal.type === "anonymous" ? undefined : this.#shareOf(caller);
    if (own !== undefined) shares.push(own);
    if (shares.length === 0 && this.#defaults.queryMemoryBytes === 0) return undefined;
    const ofAccount = { reload: this.#reloader(principal, own), shares };
    const parts = { clock: this.#clock, refusals: this.#refusals, repeatsInOrder };
    const throttle = new Throttle({
      ...parts,
      ...ofAccount,
      ...this.#joinTenant(caller, ofAccount),
      isRuled: this.#isRuled(principal),
      owner: this.#owners?.hold(caller),
    });
    this.#takePlace(caller, throttle.owner?.name, shares, reserve);
    for (const share of shares.filter(({ scope }) => scope !== "address")) {
      const entered = { caller, share, throttle };
      this.#entered.add(entered);
      caller.onEnd(() => this.#entered.delete(entered));
    }
    return throttle;
  }

  /** @throws {KvsError} `RATE_LIMITED` beyond a limit of connections, or beyond the owner's share of them. */
  #takePlace(
    caller: Caller,
    owner: string | undefined,
    shares: readonly Share[],
    reserve: (() => boolean) | undefined,
  ): void {
    for (const share of shares) {
      const excess = tooMany(share, share.usage.holders);
      if (excess !== undefined) throw this.#refusals.refuse(excess);
    }
    const protocol = caller.origin?.protocol;
    const slots =
      this.#connections.get(protocol) ?? new Semaphore("connections", this.#connectionsMax);
    this.#connections.set(protocol, slots);
    if (owner !== undefined && !slots.hasRoom(owner)) {
      if (reserve?.() === true) return;
      const scope = shares.some((share) => share.scope === "tenant") ? "tenant" : "caller";
      const max = slots.shareOf(owner);
      const excess = { scope, limit: "connections", max, waitMs: CONNECTION_RETRY_MS } as const;
      const advice =
        "that is its share of limits.connections, so close some connections, or try again";
      throw this.#refusals.refuse(excess, advice);
    }
    const slot = slots.charge(owner);
    caller.onEnd(() => slot.release());
  }

  /** Ends the newest connections of accounts and tenants whose limit was lowered. Called a few times a second. */
  sweep(): void {
    if (this.#revision === this.#accounts?.revision) return;
    this.#revision = this.#accounts?.revision;
    const counts = new Map<Usage, number>();
    for (const entered of this.#entered) {
      const { caller, share, throttle } = entered;
      const count = (counts.get(share.usage) ?? 0) + 1;
      counts.set(share.usage, count);
      throttle.refresh();
      const excess = tooMany(share, count);
      if (excess === undefined) continue;
      this.#entered.delete(entered);
      caller.end(this.#refusals.refuse(excess));
    }
  }

  /** Answers a request over HTTP with `answer`, or with status 429 if its address is over a rate. */
  async answerHttp(
    request: HttpRequest,
    answer: () => Promise<HttpResponse>,
  ): Promise<HttpResponse> {
    const limits = this.#ofAddress;
    if (limits === undefined || FREE_PATHS.has(request.path)) return answer();
    const response = this.#withAddress(request, limits, (shares, nowMs) => {
      const excess = excessOf(shares, nowMs);
      if (excess !== undefined) return this.#refuseHttp(excess);
      pay(shares, 1, request.body.length, nowMs);
      return undefined;
    });
    if (response !== undefined) return response;
    const answered = await answer();
    const bytes = answered.body?.length ?? 0;
    this.#withAddress(request, limits, (shares, nowMs) => pay(shares, 0, bytes, nowMs));
    return answered;
  }

  #withAddress<T>(
    { remote }: HttpRequest,
    limits: Required<CallerLimits>,
    body: (shares: readonly Share[], nowMs: number) => T,
  ): T {
    const name = countedAddress(remote.host);
    const nowMs = this.#clock.monotonicMs();
    const result = body([{ scope: "address", usage: this.#addresses.enter(name), limits }], nowMs);
    this.#addresses.leave(name, nowMs);
    return result;
  }

  #refuseHttp(excess: Excess): HttpResponse {
    const headers = new Map([
      ["content-type", "text/plain; charset=utf-8"],
      ["retry-after", String(Math.ceil(excess.waitMs / 1000))],
    ]);
    const body = encodeUtf8(`${this.#refusals.refuse(excess).message}\n`);
    return { status: STATUS_TOO_MANY, headers, body };
  }

  #shareOf(caller: Caller): Share {
    const { type, keyId, name } = caller.principal;
    const usage = this.#hold(this.#callers, `${type} ${keyId ?? name}`, caller);
    return { scope: "caller", usage, limits: this.#defaultsOf(caller.principal) };
  }

  #isRuled(principal: Principal): boolean {
    return this.#ruled?.access.isRuled(principal) === true;
  }

  #defaultsOf(principal: Principal): Required<CallerLimits> {
    if (!this.#isRuled(principal)) return this.#defaults;
    const limits = { ...this.#defaults };
    for (const name of CALLER_LIMIT_NAMES)
      limits[name] = lower(limits[name], this.#ruled!.limits[name] ?? 0);
    return limits;
  }

  #hold(table: UsageTable, name: string, caller: Caller): Usage {
    const usage = table.enter(name);
    caller.onEnd(() => table.leave(name, this.#clock.monotonicMs()));
    return usage;
  }

  #reloader(principal: Principal, share: Share | undefined): () => number {
    if (share === undefined) return () => this.#defaults.queryMemoryBytes;
    const accounts = this.#accounts;
    let revision: number | undefined;
    return () => {
      if (accounts !== undefined && accounts.revision !== revision) {
        revision = accounts.revision;
        share.limits = withDefaults(
          accounts.limitsOf(principal) ?? {},
          this.#defaultsOf(principal),
        );
      }
      return share.limits.queryMemoryBytes;
    };
  }

  /**
   * Adds the share of the caller's tenant, if it has one. The new `reload` keeps that share up to date too, and gives a query
   * the smaller of the two limits of memory.
   */
  #joinTenant(
    caller: Caller,
    ofAccount: { readonly reload: () => number; readonly shares: Share[] },
  ): Pick<ThrottleDependencies, "reload" | "meter"> | undefined {
    const tenants = this.#tenants;
    const tenant = tenants?.tenantOf(caller.principal);
    if (tenants === undefined || tenant === undefined) return undefined;
    const usage = this.#hold(this.#ofTenants, tenant.id, caller);
    const share: Share = { scope: "tenant", usage, limits: NO_LIMITS };
    ofAccount.shares.push(share);
    let revision: number | undefined;
    const reload = (): number => {
      if (tenants.revision !== revision) {
        revision = tenants.revision;
        share.limits = withDefaults(tenants.tenantOf(caller.principal)?.quotas ?? {}, NO_LIMITS);
      }
      return lower(ofAccount.reload(), share.limits.queryMemoryBytes);
    };
    return { reload, meter: this.#meters?.hold(tenant, caller) };
  }
}

/** The stricter of two limits, of which 0 is none. */
function lower(first: number, second: number): number {
  return first === 0 || second === 0 ? first + second : Math.min(first, second);
}

function withDefaults(own: TenantQuotas, defaults: Required<CallerLimits>): Required<CallerLimits> {
  const limits = { ...defaults };
  for (const name of CALLER_LIMIT_NAMES) limits[name] = own[name] ?? defaults[name];
  return limits;
}

function tooMany({ scope, limits }: Share, count: number): Excess | undefined {
  const max = limits.connections;
  if (max === 0 || count <= max) return undefined;
  return { scope, limit: "connections", max, waitMs: CONNECTION_RETRY_MS };
}
