/**
 * The login of one connection, in HELLOs:
 *
 *   no credentials, key, jwt, password with a valid token ─────────────▶ proven ──(jwt, token)──▶ renewed
 *   password ──▶ challenged ──(proof)──────────────────────────────────▲
 *
 * 1. Any other order is refused, and the connection ends.
 * 2. A renewal never changes who the caller is or which roles it has. Later requests under rules have the claims of the new JWT.
 *
 * Spreading a login's work over several turns does not help other clients: it raised the 99th percentile of their gets.
 */
import { type Connection, type Environment, type KvsError } from "@kvs/env";
import {
  type Credentials,
  DEFAULT_DATABASE,
  type Hello,
  type Login,
  type Principal,
  protocolError,
} from "@kvs/protocol/internal";
import { plainAddress } from "../base/networks.ts";
import { NOBODY, type Origin, principalOf } from "./login-log.ts";
import { TOKEN_MS } from "./login-token.ts";
import { type Logins, type ScramLogin } from "./logins.ts";

/** The client name by which a joining node identifies itself. */
const JOINING_CLIENT = "kvs-server";

/** Connections that have not logged in where they must. Each holds at most two short frames: some 100 MB in all. */
const UNPROVEN_MAX = 1000;

/** A client that has logged in, or need not. */
export interface Proven {
  readonly principal: Principal;
  /** For the welcome. */
  readonly login: Login | undefined;
}

export class ConnectionLogin {
  readonly #environment: Environment;
  readonly #logins: Logins;
  readonly #connection: Connection;
  readonly #evict: () => void;
  #origin: Origin;
  #scram: ScramLogin | undefined;
  #principal: Principal | undefined;
  /** Only once a password is proven. */
  #newToken: (() => string) | undefined;

  /** @param evict Ends the connection, to make room for a newer one that has not logged in either. */
  constructor(environment: Environment, logins: Logins, connection: Connection, evict: () => void) {
    const { id, remote } = connection;
    const identity = connection.isProxied === true ? undefined : connection.identity;
    this.#environment = environment;
    this.#logins = logins;
    this.#connection = connection;
    const address = plainAddress(remote.host);
    this.#origin = { connection: id, address, identity, action: "login", details: {} };
    this.#evict = evict;
    if (!logins.isNeeded) return;
    // Refusing the newest would let a stranger keep everybody out with connections that say nothing.
    for (const oldest of logins.unproven) {
      if (logins.unproven.size < UNPROVEN_MAX) break;
      logins.unproven.delete(oldest);
      oldest();
    }
    logins.unproven.add(evict);
  }

  /** The connection has closed. */
  close(): void {
    this.#logins.unproven.delete(this.#evict);
  }

  /** Whether the client has logged in, or need not. */
  get isProven(): boolean {
    return this.#principal !== undefined;
  }

  /** `UNAUTHENTICATED` once the key or the JWT has expired. */
  expiry(): KvsError | undefined {
    const { type, expiresAtMs } = this.#principal ?? NOBODY;
    if (expiresAtMs === undefined || this.#environment.clock.wallMs() < expiresAtMs)
      return undefined;
    const what = type === "jwt" ? "JWT" : "API key";
    return protocolError("UNAUTHENTICATED", `the ${what} has expired; connect with a new one`);
  }

  /**
   * Takes a HELLO. Where no login is needed and none is tried, it answers at once.
   *
   * @returns SCRAM's challenge if another HELLO is due.
   * @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`, `PROTOCOL_HANDSHAKE`, and as `Logins`.
   */
  step(hello: Hello): Proven | Promise<Proven | string> {
    const { credentials, database, client } = hello;
    const logins = this.#logins;
    const origin = { ...this.#origin, details: { database, client } };
    this.#origin = origin;
    if (this.#scram !== undefined) return this.#finish(this.#scram, credentials);
    if (credentials === undefined && origin.identity === undefined && !logins.isNeeded) {
      return this.#proven(principalOf(origin, NOBODY));
    }
    if (logins.isWitness) throw logins.redirect();
    if (credentials !== undefined) return this.#check(credentials);
    // Without TLS, nodes cannot prove who they are. The request to join has a token, and little else is allowed.
    const isJoining = client === JOINING_CLIENT && database === DEFAULT_DATABASE;
    if (isJoining && isPlainAndDirect(this.#connection)) {
      return this.#proven(principalOf(origin, { type: "node", name: "", method: "join" }));
    }
    const visitor = logins.asVisitor(origin, database);
    if (visitor !== undefined) return this.#proven(visitor);
    return logins.withoutCredentials(origin).then((principal) => this.#proven(principal));
  }

  #finish(scram: ScramLogin, credentials: Credentials | undefined): Proven {
    this.#scram = undefined;
    if (credentials?.method !== "proof")
      throw outOfOrder("the response to a challenge must be a proof");
    const { principal, signature, newToken } = scram.finish(credentials.text);
    this.#newToken = newToken;
    const token = credentials.takesToken === true ? this.#token() : {};
    return this.#proven(principal, { signature, ...token });
  }

  async #check({ method, text, token, setup }: Credentials): Promise<Proven | string> {
    const logins = this.#logins;
    const origin = this.#origin;
    if (method === "key") return this.#proven(await logins.withKey(origin, text));
    if (method === "jwt") return this.#proven(await logins.withJwt(origin, text));
    if (method !== "password")
      throw outOfOrder("a login must start with a password, an API key or a JWT");
    const principal = token === undefined ? undefined : logins.withToken(origin, token);
    if (principal !== undefined) return this.#proven(principal);
    this.#scram = await logins.withScram(origin, text, setup);
    return this.#scram.challenge;
  }

  /** Writes down what came of a proven login: `ok`, or the code with which the database or a guard refused. */
  note(outcome: string): void {
    if (this.#principal !== undefined) {
      this.#logins.log.accepted(this.#origin, this.#principal, outcome);
    }
  }

  /**
   * Takes the credentials of a HELLO on an open connection: a newer JWT, or the wish for a new token.
   *
   * @returns `undefined` if the JWT is valid, but of another subject or with other roles.
   * @throws {KvsError} `PROTOCOL_HANDSHAKE`, and as `Logins.withJwt`.
   */
  async renew({ method, text }: Credentials): Promise<Login | undefined> {
    const principal = this.#principal!;
    if (method === "token" && principal.method === "password") {
      return this.#describe(principal, this.#token());
    }
    if (method !== "jwt" || principal.type !== "jwt") {
      throw outOfOrder("an open connection can renew only its JWT or its token");
    }
    const renewed = await this.#logins.withJwt(this.#origin, text);
    const [before, after] = [principal, renewed].map(({ name, roles, claims }) =>
      JSON.stringify([name, roles, claims === undefined]),
    );
    if (before !== after) return undefined;
    const { expiresAtMs, claims } = renewed;
    Object.assign(principal, { expiresAtMs }, claims && { claims }); // the guards hold this object
    this.note("ok");
    return this.#describe(principal, {});
  }

  #token(): Partial<Login> {
    return { token: this.#newToken?.(), expiresInMs: TOKEN_MS };
  }

  #proven(principal: Principal, more: Partial<Login> = {}): Proven {
    this.#principal = principal;
    this.#logins.unproven.delete(this.#evict);
    const login = principal.type === "anonymous" ? undefined : this.#describe(principal, more);
    return { principal, login };
  }

  /** A duration, not a time: the client's clock may differ. */
  #describe(principal: Principal, more: Partial<Login>): Login {
    const { type, name, method, expiresAtMs = 0 } = principal;
    const leftMs = Math.max(0, Math.floor(expiresAtMs - this.#environment.clock.wallMs()));
    const expiresInMs = type === "jwt" ? leftMs : undefined;
    return { type, name, method, roles: this.#logins.rolesOf(principal), expiresInMs, ...more };
  }
}

/** Nodes do not come through a proxy. */
function isPlainAndDirect({ isEncrypted, isProxied }: Connection): boolean {
  return !isEncrypted && isProxied !== true;
}

function outOfOrder(rule: string): Error {
  return protocolError(
    "PROTOCOL_HANDSHAKE",
    `the credentials are malformed or out of order: ${rule}`,
  );
}
