/**
 * Turns credentials into a principal, for every listener of a server. It knows no wire.
 *
 * 1. An unknown user, a disabled one and a wrong password get the same challenge, work and words.
 * 2. A refusal is final only if the node has caught up with its leader since the attempt began. Otherwise it is
 *    retryable: the account may be too new for this node.
 * 3. Wrong credentials are refused even where none are needed.
 * 4. Every refusal is counted and logged here. The listener logs a success, once it knows what came of it.
 */
import {
  type Connection,
  type Environment,
  type KvsError,
  hashesOf,
  isKvsError,
  sleep,
} from "@kvs/env/internal";
import {
  type Claims,
  type ClusterStatus,
  type Principal,
  SCRAM_ITERATIONS,
  ScramServer,
  type ScramVerifier,
  type Setup,
  checkedClaims,
  notLeader,
  parseApiKey,
  protocolError,
  scramNonce,
} from "@kvs/protocol/internal";
import { type Accounts, type UserAccount } from "../accounts/account-view.ts";
import { decoySalt } from "../accounts/salt-lengths.ts";
import { evaluateLogout, isLoggedOut } from "../accounts/logouts.ts";
import { grantsOf, isRuled } from "../accounts/rights.ts";
import { type AuditEvent, type AuditSink } from "../base/audit-sink.ts";
import { countedAddress, plainAddress } from "../base/networks.ts";
import { type JoinGuard } from "../base/peer-listener.ts";
import { nodeNameOf } from "../tls/node-identity.ts";
import { FirstAdministrator, verifierOf } from "./first-administrator.ts";
import { type HttpToken, HttpTokens } from "./http-tokens.ts";
import type { JwtVerifier } from "./jwt-verifier.ts";
import { type Claim, LoginLog, NOBODY, type Origin, principalOf } from "./login-log.ts";
import { type LoginOptions } from "./login-options.ts";
import { LoginThrottle, throttledSubject } from "./login-throttle.ts";
import { TOKEN_MS, type TokenClaims, readToken, signToken } from "./login-token.ts";
import { PasswordCheck } from "./password-check.ts";

/** How long a known user waits for the node to catch up. Without a quorum, users still log in for local reads. */
const CATCH_UP_KNOWN_MS = 250;
/** How long the others wait, who would be refused otherwise. */
const CATCH_UP_MS = 3000;
const CATCH_UP_PAUSE_MS = 100;
/**
 * No account has a longer name or password. Longer ones are not normalized: that takes quadratic time, 40 ms for a HELLO
 * full of combining marks.
 */
const CHARACTERS_MAX = { name: 512, password: 1024 } as const;

const WRONG_PASSWORD = "the user name or password is wrong";
const WRONG_KEY = "the API key is wrong, or was revoked";
const ENDED_TOKEN = "the login has expired or was ended, or its account has changed; log in again";
const NO_CREDENTIALS =
  "the server requires a login: provide a user name and password, an API key, a JWT or " +
  "a certificate (if your client is too old to support logins, upgrade the client)";
const NO_ACCOUNTS = "the server has no accounts";
const SETUP_ADVICE = "run `kvsctl setup` with the setup code from the leader's log";

export interface LoginDependencies {
  readonly options: LoginOptions;
  /** Absent where the databases are not a cluster's. */
  readonly accounts?: Accounts | undefined;
  /** Whether the server listens beyond loopback, and was not told that this is safe. */
  readonly isExposed?: boolean;
  readonly status: () => ClusterStatus;
  readonly audit?: AuditSink | undefined;
}

/** A login by SCRAM that waits for the client's proof. */
export interface ScramLogin {
  readonly challenge: string;
  /** Takes the client's final message, once. @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`. */
  finish(final: string): ProvenPassword;
}

export interface ProvenPassword {
  readonly principal: Principal;
  readonly signature: string;
  /** Makes a token. A token earns no other, or a stolen one would never end. */
  readonly newToken: () => string;
}

/** One attempt, and whether the node has caught up since it began. */
interface Attempt {
  readonly origin: Origin;
  readonly claim: Claim;
  readonly isCurrent: boolean;
}

interface PasswordAttempt {
  readonly attempt: Attempt;
  readonly stamp: string | undefined;
  readonly verifier: ScramVerifier;
}

export class Logins {
  readonly log: LoginLog;
  readonly httpTokens: HttpTokens;
  /** Ends each connection that has not logged in yet, the oldest first. */
  readonly unproven: Set<() => void> = new Set();
  readonly #environment: Environment;
  readonly #deps: LoginDependencies;
  readonly #throttle: LoginThrottle;
  readonly #first: FirstAdministrator | undefined;
  #jwts: JwtVerifier | undefined;
  #passwords: PasswordCheck | undefined;

  constructor(environment: Environment, deps: LoginDependencies) {
    const { accounts, options, audit } = deps;
    this.#environment = environment;
    this.#deps = deps;
    this.#throttle = new LoginThrottle(environment.clock);
    this.httpTokens = new HttpTokens(environment);
    this.log = new LoginLog(environment, audit);
    const created = (name: string): void => {
      const event = this.#logCreated({ connection: 0, address: "" }, name);
      audit?.note(event);
    };
    this.#first =
      accounts &&
      new FirstAdministrator(environment, accounts, options.firstAdministrator, created);
  }

  /** Whether a caller without credentials is refused. */
  get isNeeded(): boolean {
    const { options, isExposed = false } = this.#deps;
    const { mode = "auto", jwt, firstAdministrator, visitorDatabase } = options;
    if (mode !== "auto") return mode === "required";
    const isConfigured = (jwt ?? firstAdministrator ?? visitorDatabase) !== undefined;
    return isExposed || isConfigured || this.hasAccounts;
  }

  get hasAccounts(): boolean {
    return this.#deps.accounts?.hasAccounts === true;
  }

  hasUser(name: string): boolean {
    return this.#deps.accounts?.user(name) !== undefined;
  }

  get acceptsJwts(): boolean {
    return this.#deps.options.jwt !== undefined;
  }

  /** Whether this node votes without data, and so without accounts. */
  get isWitness(): boolean {
    return this.#deps.status().role === "witness";
  }

  /** Whether this node came with an empty disk, and still has the accounts of the past. */
  get isBehind(): boolean {
    const { accounts } = this.#deps;
    return accounts !== undefined && !this.isWitness && !accounts.isComplete;
  }

  /** Gives a node that is behind a moment to catch up. */
  async catchUpBriefly(): Promise<void> {
    await this.#catchUpWithin(CATCH_UP_KNOWN_MS);
  }

  /** Loads what JWTs need, if any are accepted. @throws {KvsError} as `JwtVerifier.open`. */
  async start(): Promise<void> {
    const { jwt } = this.#deps.options;
    if (jwt === undefined) return;
    const { JwtVerifier } = await import("./jwt-verifier.ts");
    this.#jwts = await JwtVerifier.open(this.#environment, jwt);
  }

  /** Called a few times a second. */
  sweep(): void {
    this.#jwts?.sweep();
    void this.#prepareFirst();
  }

  /** `NOT_LEADER`, which sends a client to the leader. */
  redirect(): KvsError {
    return notLeader(this.#deps.status().members.find(({ isLeader }) => isLeader));
  }

  /** The database that clients without credentials may read, if there is one. */
  get visitorDatabase(): string | undefined {
    return this.#deps.options.visitorDatabase;
  }

  /**
   * The principal of a client that has sent no credentials. Its name is its address, so the limits of
   * a ruled caller hold for each address.
   *
   * @returns `undefined` if visitors may not read this database, or if the client has shown a certificate.
   */
  asVisitor(origin: Origin, database: string | undefined): Principal | undefined {
    if (database === undefined || database !== this.visitorDatabase) return undefined;
    if (origin.identity !== undefined) return undefined;
    const name = countedAddress(origin.address);
    const claim: Claim = { type: "visitor", name, method: "none", claims: {} };
    return principalOf(origin, { ...claim, visitedDatabase: database });
  }

  /** The node or the user that the certificate names; else anonymous. @throws {KvsError} `UNAUTHENTICATED`. */
  async withoutCredentials(origin: Origin): Promise<Principal> {
    const { identity } = origin;
    const node = nodeNameOf(identity);
    if (node !== undefined && this.isNeeded) {
      return principalOf(origin, { type: "node", name: node, method: "certificate" });
    }
    if (identity !== undefined && node === undefined) return this.#withCertificate(origin);
    if (!this.isNeeded) return principalOf(origin, NOBODY);
    const advice = this.#lacksAccounts ? `. It has no accounts yet: ${SETUP_ADVICE}` : "";
    throw this.log.refused(origin, NOBODY, unauthenticated(NO_CREDENTIALS + advice, "missing"));
  }

  async #withCertificate(origin: Origin): Promise<Principal> {
    const claim: Claim = { type: "user", name: origin.identity!.commonName, method: "certificate" };
    if (claim.name === this.#deps.options.adminCertificate) {
      // Limits, sessions and operations go by the name, and must not be shared with an account that has the plain one.
      const name = `${claim.name} (certificate)`;
      return principalOf(origin, { ...claim, name, roles: ["admin"] });
    }
    const find = (): UserAccount | undefined => this.#user(claim.name);
    const isCurrent = this.isNeeded && find() === undefined && (await this.#catchUp());
    const user = find();
    if (user !== undefined) return userAs(origin, user, "certificate");
    if (!this.isNeeded) return principalOf(origin, NOBODY);
    const message =
      "the common name of the client's certificate does not match a user who is allowed to log in";
    throw this.#refuse({ origin, claim, isCurrent }, message);
  }

  /**
   * A right key that has arrived is never throttled, for nobody can guess one.
   *
   * @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`.
   */
  async withKey(origin: Origin, text: string): Promise<Principal> {
    const claim: Claim = { type: "key", name: "", method: "key" };
    let key = this.#key(text);
    if (key === undefined) {
      this.#checkThrottle(origin, claim);
      const isCurrent = await this.#catchUp();
      key = this.#key(text);
      if (key === undefined) throw this.#refuse({ origin, claim, isCurrent }, WRONG_KEY);
    }
    if ((key.expiresAtMs ?? Infinity) > this.#environment.clock.wallMs()) {
      return principalOf(origin, key);
    }
    throw this.#refuse({ origin, claim: key, isCurrent: true }, "the API key has expired");
  }

  #key(text: string): Claim | undefined {
    const deps = parseApiKey(text);
    if (deps === undefined) return undefined;
    const hashes = hashesOf(this.#environment);
    const key = this.#deps.accounts?.key(deps.id);
    const isRight = hashes.areEqual(hashes.sha256(deps.secret), key?.hash ?? new Uint8Array(32));
    if (key === undefined || !isRight) return undefined;
    const { name, id: keyId, stamp, expiresAtMs } = key;
    const ending = expiresAtMs === undefined ? {} : { expiresAtMs };
    return { type: "key", name, method: "key", keyId, stamp, ...ending };
  }

  /** Only a ruled JWT keeps its payload. It goes along with every forwarded request, and gives each token a caller of its own. */
  #ruledPart(roles: readonly string[], claims: Claims): Partial<Claim> {
    const { options, accounts } = this.#deps;
    const { ruledDatabase } = options.jwt!;
    const grants = grantsOf(roles, accounts?.roles ?? new Map());
    if (ruledDatabase === undefined && !grants.some(isRuled)) return {};
    checkedClaims(claims);
    return { claims, ...(ruledDatabase !== undefined && { ruledDatabase }) };
  }

  /**
   * Many pages may share an address, and some of them keep sending JWTs that are no longer good. They must not lock the others
   * out. An expired JWT is no guess, so it does not count as a failure. And while the address has to wait, a subject that has
   * logged in from there is still checked, at the pace of a name whose password is guessed.
   *
   * @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`, `OVERLOADED`.
   */
  async withJwt(origin: Origin, jwt: string): Promise<Principal> {
    const claim: Claim = { type: "jwt", name: "", method: "jwt" };
    const { address } = origin;
    const claimed =
      this.#throttle.waitMs(address) > 0 ? this.#jwts?.claimedSubject(jwt) : undefined;
    const name = claimed === undefined ? undefined : throttledSubject(claimed);
    this.#checkThrottle(origin, claim, name);
    try {
      if (this.#jwts === undefined) {
        throw unauthenticated(
          "the server does not accept JWTs; set security.jwt.issuer to enable them",
          "signature",
        );
      }
      const { subject, roles, payload, expiresAtMs } = await this.#jwts.verify(jwt);
      this.#throttle.succeeded(address, throttledSubject(subject));
      const ruled = this.#ruledPart(roles, payload);
      return principalOf(origin, { ...claim, name: subject, roles, expiresAtMs, ...ruled });
    } catch (error) {
      if (!isKvsError(error, "UNAUTHENTICATED")) throw error;
      if (error.details["reason"] !== "expired") this.#throttle.failed(address, name);
      throw this.log.refused(origin, claim, error);
    }
  }

  /** Counts a wrong join token on a node's own connection as a failed login of its address. */
  joinGuard({ id, remote, identity, path }: Connection): JoinGuard {
    const address = plainAddress(remote.host);
    const origin: Origin = {
      connection: id,
      address,
      identity,
      action: "login",
      details: { path },
    };
    return async (name, join) => {
      const claim: Claim = { type: "node", name, method: "join" };
      this.#checkThrottle(origin, claim);
      try {
        await join();
      } catch (error) {
        if (!isKvsError(error, "BAD_JOIN_TOKEN", "JOIN_TOKEN_EXPIRED", "JOIN_TOKEN_USED"))
          throw error;
        this.#throttle.failed(address);
        throw this.log.refused(origin, claim, error);
      }
    };
  }

  /** The user of a valid token; `undefined` for any other text. */
  withToken(origin: Origin, token: string): Principal | undefined {
    const key = this.#deps.accounts?.tokenKey;
    return this.#withClaims(origin, key && readToken(hashesOf(this.#environment), key, token));
  }

  #withClaims(origin: Origin, claims: TokenClaims | undefined): Principal | undefined {
    const hashes = hashesOf(this.#environment);
    if (claims === undefined || claims.expiresAtMs <= this.#environment.clock.wallMs()) {
      return undefined;
    }
    const user = this.#user(claims.name);
    if (user?.scram === undefined || user.stamp !== claims.stamp) return undefined;
    const isProven = hashes.areEqual(hashes.sha256(claims.clientKey), user.scram.storedKey);
    return isProven ? userAs(origin, user, "token") : undefined;
  }

  /**
   * As a right key, a right token is never throttled.
   *
   * @param isLogout Accepts a token whose logout is not stored yet, so that a failed logout can be repeated.
   * @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`.
   */
  async withHttpToken(origin: Origin, token: string, isLogout = false): Promise<Principal> {
    const { accounts } = this.#deps;
    const find = (): Principal | undefined => {
      const key = accounts?.tokenKey;
      const claims = key && this.httpTokens.read(key, token);
      const user = this.#withClaims(origin, claims);
      const principal = user && { ...user, expiresAtMs: claims!.expiresAtMs };
      if (principal === undefined || isLoggedOut(accounts!.logouts, principal)) return undefined;
      return isLogout || !this.httpTokens.isLoggedOut(principal) ? principal : undefined;
    };
    const known = find();
    if (known !== undefined) return known;
    const claim: Claim = { type: "user", name: "", method: "token" };
    this.#checkThrottle(origin, claim);
    const isCurrent = await this.#catchUp();
    const principal = find();
    if (principal === undefined) throw this.#refuse({ origin, claim, isCurrent }, ENDED_TOKEN);
    return principal;
  }

  /** A token for a user whom `withPassword` has just accepted. @throws {KvsError} `UNAUTHENTICATED`, `OVERLOADED`. */
  async newHttpToken({ name, stamp }: Principal, password: string): Promise<HttpToken> {
    const user = this.#user(name);
    const verifier = user?.stamp === stamp ? user?.scram : undefined;
    const clientKey = verifier && (await this.#clientKeyOf(password, verifier));
    if (clientKey === undefined) throw protocolError("UNAUTHENTICATED", WRONG_PASSWORD);
    return this.httpTokens.sign(this.#deps.accounts!.tokenKey!, { name, stamp: stamp!, clientKey });
  }

  /** Stores the logout of a token that `withHttpToken` has accepted. @throws {KvsError} as `Accounts.commit`. */
  async storeLogout(principal: Principal): Promise<void> {
    const accounts = this.#deps.accounts!;
    const { clock } = this.#environment;
    await accounts.commit(() => evaluateLogout(accounts.logouts, principal, clock.wallMs()));
  }

  #tokenFor({ name, stamp }: Principal, clientKey: Uint8Array): string {
    const expiresAtMs = this.#environment.clock.wallMs() + TOKEN_MS;
    const claims = { name, stamp: stamp!, expiresAtMs, clientKey };
    return signToken(hashesOf(this.#environment), this.#deps.accounts!.tokenKey!, claims);
  }

  /**
   * @param setup Creates the user first.
   * @throws {KvsError} `PROTOCOL_HANDSHAKE`, `UNAUTHENTICATED`, `RATE_LIMITED`; with `setup`, `NOT_LEADER` and as
   *   `Accounts.createFirstAdministrator`.
   */
  async withScram(origin: Origin, first: string, setup?: Setup): Promise<ScramLogin> {
    const environment = this.#environment;
    const scram = new ScramServer(hashesOf(environment), first, scramNonce(environment.random));
    if (setup !== undefined) await this.#setUp(origin, scram.user, setup);
    const { attempt, stamp, verifier } = await this.#beginPassword(origin, scram.user);
    return {
      challenge: scram.challenge(verifier),
      finish: (final) => {
        this.#checkThrottle(origin, attempt.claim); // or many exchanges could begin before the first fails
        const signature = scram.verify(final, verifier);
        const principal = this.#endPassword(attempt, signature === undefined ? undefined : stamp);
        const newToken = (): string => this.#tokenFor(principal, scram.clientKey!);
        return { principal, signature: signature!, newToken };
      },
    };
  }

  /** For a password that has arrived as it is. @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`, `OVERLOADED`. */
  async withPassword(origin: Origin, given: string, password: string): Promise<Principal> {
    const begun = await this.#beginPassword(origin, given);
    const check = (): Promise<Principal> => this.#checkPassword(begun, password);
    return this.#throttle.inTurn(origin.address, begun.attempt.claim.name, check);
  }

  async #checkPassword(begun: PasswordAttempt, password: string): Promise<Principal> {
    const { attempt, stamp, verifier } = begun;
    const { origin } = attempt;
    const { name } = attempt.claim;
    this.#checkThrottle(origin, attempt.claim);
    const isRight =
      password.length <= CHARACTERS_MAX.password &&
      (await this.#clientKeyOf(password, verifier).catch((error: unknown) => {
        // A remembered password needs no place in the queue, so "overloaded" tells a guesser that this one is wrong.
        this.#checkThrottle(origin, attempt.claim);
        this.#throttle.failed(origin.address, name);
        throw error;
      })) !== undefined;
    // The hash has cost its time, whether or not the answer is held back.
    if (this.#throttle.waitMs(origin.address, name) > 0) this.#throttle.failed(origin.address);
    this.#checkThrottle(origin, attempt.claim);
    return this.#endPassword(attempt, isRight ? stamp : undefined);
  }

  #clientKeyOf(password: string, verifier: ScramVerifier): Promise<Uint8Array | undefined> {
    this.#passwords ??= new PasswordCheck(hashesOf(this.#environment), this.#environment.random);
    return this.#passwords.clientKeyOf(password, verifier);
  }

  /** Always catches up, because the salt of an old password would fail the new one, and so that all names take as long. */
  async #beginPassword(origin: Origin, given: string): Promise<PasswordAttempt> {
    const name = given.length <= CHARACTERS_MAX.name ? given : "";
    const claim: Claim = { type: "user", name, method: "password" };
    this.#checkThrottle(origin, claim);
    const isKnown = this.#user(name) !== undefined;
    const isCurrent = await (isKnown ? this.#catchUpWithin(CATCH_UP_KNOWN_MS) : this.#catchUp());
    await this.#prepareFirst();
    const attempt = { origin, claim, isCurrent };
    const key = this.#deps.accounts?.tokenKey;
    if (key === undefined && this.#deps.options.firstAdministrator !== undefined) {
      const message =
        "the first administrator has not been created yet; see the leader's log for the cause";
      throw protocolError("UNAUTHENTICATED", message, { retryable: true });
    }
    if (key === undefined) throw this.#refuse(attempt, NO_ACCOUNTS);
    const decoy = this.#decoy(key, name);
    const user = this.#deps.accounts?.user(name); // a disabled user keeps the salt
    return { attempt, stamp: user?.scram && user.stamp, verifier: user?.scram ?? decoy };
  }

  /** @param stamp Of the account whose password was proven, if one was. */
  #endPassword(attempt: Attempt, stamp: string | undefined): Principal {
    const { origin, claim } = attempt;
    const user = this.#user(claim.name);
    if (user === undefined || user.stamp !== stamp) throw this.#refuse(attempt, WRONG_PASSWORD);
    this.#throttle.succeeded(origin.address, claim.name);
    return userAs(origin, user, "password");
  }

  /** The verifier of a user who is not there. Its salt is the same on each node and at each attempt, as a real one is. */
  #decoy(key: Uint8Array, name: string): ScramVerifier {
    const { shortSaltShare } = this.#deps.accounts!;
    const salt = decoySalt(hashesOf(this.#environment), key, name, shortSaltShare);
    const nothing = new Uint8Array(32);
    return { salt, iterations: SCRAM_ITERATIONS, storedKey: nothing, serverKey: nothing };
  }

  /** Where no login is needed, anybody may create accounts, and needs no code. */
  async #setUp(origin: Origin, name: string, setup: Setup): Promise<void> {
    const { accounts, audit } = this.#deps;
    const attempt: Attempt = {
      origin,
      claim: { type: "user", name, method: "setup" },
      isCurrent: true,
    };
    this.#checkThrottle(origin, attempt.claim);
    if (accounts === undefined)
      throw this.#refuse(attempt, "this server does not support accounts");
    if (accounts.hasAccounts) {
      throw this.#refuse(attempt, "the cluster already has an administrator; log in as that user");
    }
    if (!accounts.isLeading) throw this.redirect();
    if (this.isNeeded && !this.#first!.isCode(setup.code)) {
      throw this.#refuse(attempt, `the setup code is missing or wrong; ${SETUP_ADVICE}`);
    }
    await accounts.createFirstAdministrator(name, verifierOf(setup));
    const event = this.#logCreated(origin, name);
    await audit?.noteAndWait(event);
  }

  #prepareFirst(): Promise<void> | undefined {
    const isWanted = this.isNeeded || this.#deps.options.firstAdministrator !== undefined;
    return isWanted ? this.#first?.prepare() : undefined;
  }

  /** Logs the creation of the first administrator, and returns its event for the audit log. */
  #logCreated(
    { connection, address }: Pick<Origin, "connection" | "address">,
    name: string,
  ): AuditEvent {
    const principal: Principal = { type: "user", name, method: "setup", connection, address };
    const message = "the first administrator was created";
    this.#environment.trace.event("info", "server.login", message, { user: name });
    return { category: "admin", action: "setup", principal, outcome: "ok" };
  }

  /** The roles of a principal now. */
  rolesOf({ type, name, keyId = "", roles, ruledDatabase }: Principal): readonly string[] {
    if (ruledDatabase !== undefined) return [`ruled@${ruledDatabase}`];
    if (roles !== undefined) return roles;
    if (type === "user") return this.#user(name)?.roles ?? [];
    return type === "key" ? (this.#deps.accounts?.key(keyId)?.roles ?? []) : [];
  }

  /** A user who may log in. */
  #user(name: string): UserAccount | undefined {
    const user = this.#deps.accounts?.user(name);
    return user?.isDisabled === true ? undefined : user;
  }

  /** Whether nobody could log in before there is a first administrator. */
  get #lacksAccounts(): boolean {
    const { accounts, options } = this.#deps;
    const hasOtherWay = options.jwt !== undefined || options.firstAdministrator !== undefined;
    return accounts?.hasAccounts === false && !hasOtherWay && !this.isWitness;
  }

  /** Whether the node has caught up in time. For a caller that would be refused otherwise, it waits out an election. */
  async #catchUp(): Promise<boolean> {
    const { clock } = this.#environment;
    const endMs = clock.monotonicMs() + CATCH_UP_MS;
    while (!(await this.#catchUpWithin(Math.max(0, endMs - clock.monotonicMs())))) {
      if (clock.monotonicMs() + CATCH_UP_PAUSE_MS >= endMs) return false;
      await sleep(clock, CATCH_UP_PAUSE_MS);
    }
    return true;
  }

  #catchUpWithin(patienceMs: number): Promise<boolean> {
    const { accounts } = this.#deps;
    if (accounts === undefined) return Promise.resolve(true);
    return new Promise((resolve, reject) => {
      const timer = this.#environment.clock.schedule(patienceMs, () => resolve(false));
      void accounts
        .catchUp()
        .then(
          () => resolve(true),
          (error: unknown) => (isKvsError(error) ? resolve(false) : reject(error)),
        )
        .finally(() => timer.cancel());
    });
  }

  /** @throws {KvsError} `RATE_LIMITED`. */
  #checkThrottle(origin: Origin, claim: Claim, name = guessedName(claim)): void {
    const retryAfterMs = this.#throttle.waitMs(origin.address, name);
    if (retryAfterMs === 0) return;
    const message = `too many logins from this address have failed; try again in ${Math.ceil(retryAfterMs / 1000)} s`;
    const error = protocolError("RATE_LIMITED", message, { details: { retryAfterMs } });
    throw this.log.refused(origin, claim, error);
  }

  /** A refusal that is not final counts too: it tells a guesser as much. */
  #refuse({ origin, claim, isCurrent }: Attempt, why: string): KvsError {
    this.#throttle.failed(origin.address, guessedName(claim));
    let message = why;
    if (!isCurrent) {
      message +=
        ", as far as this node knows; it cannot reach a leader, so try again or use another node";
    } else if (!this.hasAccounts && claim.method !== "setup") {
      message = this.isNeeded
        ? `${NO_ACCOUNTS} yet; ${SETUP_ADVICE}`
        : `${NO_ACCOUNTS} and does not check credentials; connect without them, or run \`kvsctl setup\``;
    }
    const error = protocolError("UNAUTHENTICATED", message, { retryable: !isCurrent });
    return this.log.refused(origin, claim, error);
  }
}

function userAs(origin: Origin, user: UserAccount, method: Principal["method"]): Principal {
  return principalOf(origin, { type: "user", name: user.name, method, stamp: user.stamp });
}

/** The name whose password the caller may be guessing. */
function guessedName({ method, name }: Claim): string | undefined {
  return method === "password" ? name : undefined;
}

function unauthenticated(message: string, reason: string): KvsError {
  return protocolError("UNAUTHENTICATED", message, { details: { reason } });
}
