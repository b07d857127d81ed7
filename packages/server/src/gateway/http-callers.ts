/**
 * Who asks over HTTP. HTTP has no connection to which a login could belong, so the requests of one principal from one address
 * share a caller. It has the guards of a connection, counts as one connection in the limits, and gets one record of its login
 * in the audit log. It ends some seconds after its last request, cursor, transaction or stream.
 */
import { type HttpRequest, type KvsError, isKvsError } from "@kvs/env";
import {
  type GatewayUse,
  type HttpCaller,
  type Principal,
  checkDatabaseName,
  protocolError,
  toKvsError,
} from "@kvs/protocol/internal";
import { loggedOut } from "../access/refusals.ts";
import { plainAddress } from "../base/networks.ts";
import { nodesWithData } from "../calls/admit.ts";
import { type Throttle } from "../limits/throttle.ts";
import { basicOf, principalOfHeader } from "../login/http-login.ts";
import { type Origin } from "../login/login-log.ts";
import { type Logins } from "../login/logins.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";
import { GatewayLogin } from "./gateway-login.ts";
import { type GatewayMetrics } from "./gateway-metrics.ts";
import { forwardedPrincipal } from "./http-forwarding.ts";

/** A client that asks more often than this keeps its caller, and gets only one record of its login. */
const IDLE_MS = 5000;
const LOGOUT_PATH = "/v1/logout";
const CLIENT = "http";
const DETAILS = { client: CLIENT };

export class HttpCallers {
  readonly #host: GatewayDependencies;
  readonly #metrics: GatewayMetrics;
  readonly #callers = new Map<string, SharedCaller>();

  constructor(host: GatewayDependencies, metrics: GatewayMetrics) {
    this.#host = host;
    this.#metrics = metrics;
  }

  /**
   * Checks the credentials of a request. The result is held, and must be released.
   *
   * @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`, `OVERLOADED`; `NOT_LEADER` on a witness.
   */
  async enter(request: HttpRequest): Promise<SharedCaller> {
    const { logins } = this.#host;
    const { identity, remote, headers } = request;
    const address = remote.host.includes(":") ? plainAddress(remote.host) : remote.host;
    const origin: Origin = { connection: 0, address, identity, action: "http", details: DETAILS };
    // A witness has no accounts and no data. Asking costs time, and a node that has callers is none.
    if (this.#callers.size === 0 && logins.isWitness) throw logins.redirect();
    const isLogout = request.path === LOGOUT_PATH;
    const principal =
      this.#principalWithoutLogin(origin, request) ??
      (await principalOfHeader(logins, origin, headers.get("authorization"), isLogout));
    const shown = identity ?? request.proxy?.identity;
    const key = keyOf(principal, shown?.fingerprint);
    const known = this.#callers.get(key);
    if (known !== undefined && !known.hasEnded) return known.hold();
    const caller = this.#add(key, { ...origin, address: principal.address }, principal);
    const end = (error: KvsError): void => caller.end(error);
    const connection = { remote, identity: shown, isEncrypted: true };
    if (shown !== undefined) this.#host.tlsListener?.watch(key, { connection, end });
    return caller.hold();
  }

  /** The caller for whom another node asks, or a visitor. */
  #principalWithoutLogin(origin: Origin, request: HttpRequest): Principal | undefined {
    const { cluster, logins } = this.#host;
    return forwardedPrincipal(cluster, request) ?? visitorOf(logins, origin, request);
  }

  /** Ends the callers that are idle, or whose account has ended. */
  sweep(nowMs: number): void {
    for (const [key, caller] of this.#callers) {
      if (caller.sweep(nowMs)) continue;
      this.#callers.delete(key);
      this.#host.tlsListener?.forget(key);
    }
    this.#metrics.openCount = this.#callers.size;
  }

  #add(key: string, origin: Origin, principal: Principal): SharedCaller {
    const { logins, limits } = this.#host;
    try {
      if (this.#callers.size >= limits.connectionsMax) {
        throw protocolError(
          "OVERLOADED",
          "the HTTP API has reached its limit of concurrent callers; try again",
        );
      }
      const caller = new SharedCaller(this.#host, origin, principal);
      this.#callers.set(key, caller);
      this.#metrics.connections.add();
      logins.log.accepted(origin, principal);
      return caller;
    } catch (error) {
      logins.log.accepted(origin, principal, toKvsError(error, "none").code);
      throw error;
    }
  }
}

/**
 * The visitor who has sent a request, if it has no credentials and concerns the visitors' database or a
 * cursor. All other routes still ask for a login, which is how the console knows to show its form.
 */
function visitorOf(logins: Logins, origin: Origin, request: HttpRequest): Principal | undefined {
  const database = logins.visitorDatabase;
  if (database === undefined || request.headers.has("authorization")) return undefined;
  const { path } = request;
  const isOpen =
    path.startsWith(`/v1/databases/${encodeURIComponent(database)}/`) ||
    path.startsWith("/v1/cursors/");
  return isOpen ? logins.asVisitor(origin, database) : undefined;
}

/** All that the guards know of a principal, and the certificate whose revocation ends it. */
function keyOf(principal: Principal, fingerprint: string | undefined): string {
  const { type, method, address, stamp, keyId, expiresAtMs, roles, name, claims } = principal;
  const ruled = JSON.stringify([claims, principal.ruledDatabase, principal.visitedDatabase]);
  const known = `http ${type} ${method} ${address} ${stamp} ${keyId} ${expiresAtMs} ${fingerprint}`;
  return `${known} ${roles && JSON.stringify(roles)} ${ruled} ${name}`;
}

export class SharedCaller implements HttpCaller {
  readonly principal: Principal;
  readonly owner: string;
  readonly throttle: Throttle | undefined;
  readonly #host: GatewayDependencies;
  readonly #origin: Origin;
  readonly #login: GatewayLogin;
  #refusal: KvsError | undefined;
  /** Its requests under way, and the databases that were opened for it. */
  #holders = 0;
  /** The first sweep after its last use. */
  #usedMs: number | undefined;

  /** @throws {KvsError} `RATE_LIMITED`. */
  constructor(host: GatewayDependencies, origin: Origin, principal: Principal) {
    this.#host = host;
    this.#origin = origin;
    this.principal = principal;
    const end = (error: KvsError): void => this.end(error);
    this.#login = new GatewayLogin(host, {
      principal,
      client: CLIENT,
      origin: { protocol: CLIENT },
      end,
    });
    this.owner = this.#login.owner;
    this.throttle = this.#login.throttle;
  }

  get roles(): readonly string[] {
    return this.#host.logins.rolesOf(this.principal);
  }

  get hasEnded(): boolean {
    return this.#refusal !== undefined;
  }

  /** The guards notice a change of the accounts, but not an expiry, or a logout that is not stored yet. */
  get refusal(): KvsError | undefined {
    const { access, logins } = this.#host;
    if (this.hasEnded) return this.#refusal;
    const isVoid = access.rightsOf(this.principal, undefined) === undefined;
    if (isVoid || logins.httpTokens.isLoggedOut(this.principal))
      this.end(loggedOut(this.principal));
    return this.#refusal;
  }

  async newToken({ headers }: HttpRequest): ReturnType<HttpCaller["newToken"]> {
    const basic = basicOf(headers.get("authorization"));
    if (basic !== undefined) return this.#host.logins.newHttpToken(this.principal, basic.password);
    const message =
      "a token is issued only for a password, sent as Authorization: " +
      "Basic; use an API key or JWT directly, without a token";
    throw protocolError("FORBIDDEN", message);
  }

  logOut(): string[] {
    const { logins, cluster } = this.#host;
    if (this.principal.method !== "token") {
      throw protocolError("FORBIDDEN", "logout requires a token from /v1/login");
    }
    logins.httpTokens.logOut(this.principal);
    logins.log.loggedOut(this.principal);
    const status = cluster.status();
    return nodesWithData(status)
      .map(({ name }) => name)
      .filter((name) => name !== status.nodeName);
  }

  storeLogout(): Promise<void> {
    return this.#host.logins.storeLogout(this.principal);
  }

  open(database: string): GatewayUse | Promise<GatewayUse> {
    if (this.#refusal !== undefined) throw this.#refusal;
    const use = this.#login.find(database);
    return use === undefined ? this.#open(database) : this.#holding(use);
  }

  mayRead(database: string, collection: string | undefined): boolean {
    const operation = collection === undefined ? "get" : "find";
    return this.#host.access.authorise(this.principal, { database, collection, operation });
  }

  mayWrite(database: string, collection: string | undefined): boolean {
    checkDatabaseName(database); // rights are remembered by this name
    const rights = this.#host.access.rightsOf(this.principal, database);
    return (rights?.underRules ?? rights)?.allowsAnyChange(collection) === true;
  }

  async #open(database: string): Promise<GatewayUse> {
    checkDatabaseName(database); // rights are remembered by this name
    try {
      await this.#login.admit(database);
    } catch (error) {
      const origin = { ...this.#origin, details: { ...DETAILS, database } };
      if (isKvsError(error)) this.#host.logins.log.accepted(origin, this.principal, error.code);
      throw error;
    }
    const lease = await this.#host.databases.acquire(database, this.#login.throttle?.owner?.name);
    return this.#holding(this.#login.open(database, lease));
  }

  #holding(use: GatewayUse): GatewayUse {
    this.hold();
    return {
      executor: use.executor,
      release: () => {
        use.release();
        this.release();
      },
    };
  }

  hold(): this {
    this.#holders++;
    return this;
  }

  release(): void {
    this.#holders--;
    this.#usedMs = undefined;
  }

  end(error: KvsError): void {
    if (this.hasEnded) return;
    this.#refusal = error;
    this.#login.close();
  }

  /** @returns Whether it goes on. */
  sweep(nowMs: number): boolean {
    if (this.refusal !== undefined) return false;
    const isIdle = this.#holders === 0 && nowMs - (this.#usedMs ??= nowMs) >= IDLE_MS;
    if (isIdle || nowMs === Infinity) this.end(loggedOut(this.principal));
    else this.#login.sweep(nowMs);
    return !this.hasEnded;
  }
}
