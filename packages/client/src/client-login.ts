/**
 * The client's side of a login, shared by all of its connections.
 *
 * 1. A password is never sent, and the server must prove that it has the password's verifier.
 * 2. A secret that an eavesdropper could use (an API key, JWT, token or setup code) is sent only
 *    over TLS or loopback, unless the program sets `allowPlainCredentials`.
 * 3. A server that ignores credentials is refused: the program believes that its data is protected.
 * 4. Credentials that a node has refused are not sent to it again for a while, because each attempt
 *    would count as a guess.
 * 5. A JWT function that returns nothing means "no credentials", but only until a server has
 *    accepted a JWT. From then on, a missing or expired JWT is taken to be late, and its error is
 *    retryable. So only `reauthenticate`, which makes a new login, signs a user out.
 */
import { encodeBase64 } from "@kvs/codec/internal";
import {
  type Environment,
  type KvsError,
  assert,
  hashesOf,
  isKvsError,
  scheduleUpkeep,
  withoutCode,
} from "@kvs/env/internal";
import {
  type Credentials,
  type Identity,
  type Login,
  ScramClient,
  type ScramSalting,
  type Setup,
  badArgument,
  protocolError,
  retryAfterMsOf,
  saltPassword,
  scramNonce,
  scramVerifier,
  type ScramVerifier,
} from "@kvs/protocol/internal";
import { type ConnectionTarget, type HostAddress, describeHost } from "./connection-url.ts";

type GivenJwt = string | null | undefined;

/**
 * The client's credentials: a user with a password, an API key, or a JWT. Without any of them, the
 * client's TLS certificate identifies it.
 */
export interface CredentialOptions {
  /** The user to log in as. It overrides the user in the URL. */
  readonly user?: string | undefined;
  /** The user's password. It overrides the password in the URL. */
  readonly password?: string | undefined;
  /** An API key to log in with. */
  readonly apiKey?: string | undefined;
  /**
   * A JWT to log in with, or a function that returns one. The function is called for each new
   * connection, and before an open connection's JWT expires. It should cache a JWT while it is
   * fresh, and return nothing while nobody is signed in. Call `reauthenticate` when the user
   * changes.
   */
  readonly jwt?: string | (() => GivenJwt | Promise<GivenJwt>) | undefined;
  /**
   * Creates `user` as the first administrator of a cluster without accounts. Pass the setup code
   * from the leader's log, or an empty string if the server does not require a login yet.
   */
  readonly setupCode?: string | undefined;
  /**
   * Allows sending an API key, a JWT or a setup code to another machine without TLS, where others
   * can read and use it. Default: false.
   */
  readonly allowPlainCredentials?: boolean | undefined;
}

/** The login of one connection. */
export interface LoginSteps {
  /** The credentials for the first HELLO. */
  readonly credentials: Credentials | undefined;
  /** The credentials for the next HELLO. @throws {KvsError} `PROTOCOL_HANDSHAKE`. */
  answer(challenge: string): Promise<Credentials>;
  /** Checks rules 1 and 3 against the welcome. @throws {KvsError} `UNAUTHENTICATED`. */
  checkWelcome(login: Login | undefined): void;
  /** Absent if the client cannot renew its login. */
  readonly renewal?: {
    /** The credentials for a HELLO on the open connection. */
    credentials(): Promise<Credentials>;
    onRenewed(login: Login): void;
  };
}

/** The longest that a refusal is cached. An account may have been disabled by mistake. */
const REFUSED_MS = 30_000;
/** The most characters of a secret, so that the HELLO fits the limit of a first frame. */
const SECRET_MAX: number = 14 << 10;
const JWT_FUNCTION = 'the "jwt" callback ';
const NO_JWT = "did not return a JWT; is the user signed in?";
const ANONYMOUS: Identity = { type: "anonymous", name: "", method: "none", roles: [] };

interface Refusal {
  readonly error: KvsError;
  /** The key or JWT that was refused. Another JWT gets a try of its own. */
  readonly secret: string | undefined;
}

export class ClientLogin {
  /** The identity from the newest welcome. */
  identity: Identity = ANONYMOUS;
  readonly #environment: Environment;
  readonly #options: CredentialOptions;
  /** Whether secrets may go to any host, because of TLS or `allowPlainCredentials`. */
  readonly #trustsNetwork: boolean;
  readonly #timeoutMs: number;
  /** The cached refusals of rule 4, by node address. */
  readonly #refusals = new Map<string, Refusal>();
  #setupCode: string | undefined;
  #token: string | undefined;
  /** Whether a server has accepted a JWT of the function: rule 5. */
  #hasJwt = false;
  #salted: { readonly salting: string; readonly password: Promise<Uint8Array> } | undefined;

  /** @param timeoutMs The timeout of the `jwt` function. @throws {KvsError} `BAD_OPTION`. */
  constructor(
    environment: Environment,
    target: ConnectionTarget,
    options: CredentialOptions,
    timeoutMs: number,
  ) {
    const { user = target.user, password = target.password } = options;
    this.#environment = environment;
    this.#options = checkCredentials({ ...options, user, password });
    this.#trustsNetwork = target.isEncrypted || options.allowPlainCredentials === true;
    this.#timeoutMs = timeoutMs;
    this.#setupCode = options.setupCode;
  }

  /**
   * Opens a connection with the steps of its login.
   *
   * @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`, and what `open` throws.
   */
  async attempt<T>(address: HostAddress, open: (steps: LoginSteps) => Promise<T>): Promise<T> {
    const { user, apiKey, jwt } = this.#options;
    const name = describeHost(address);
    const isPrivate = this.#trustsNetwork || LOOPBACK.test(address.host);
    if (!isPrivate && (apiKey ?? jwt ?? this.#setupCode) !== undefined)
      throw plainConnectionError(name);
    const secret = jwt === undefined ? apiKey : await this.#jwt();
    const refusal = this.#refusals.get(name);
    if (refusal !== undefined && refusal.secret === secret) throw refusal.error;
    try {
      if (user === undefined) return await open(this.#secretSteps(secret));
      return await this.#withPassword(isPrivate, open);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const explained = this.#explainRefusal(error, secret);
      this.#cacheRefusal(name, error, { error: explained, secret });
      throw explained;
    }
  }

  get hasJwtFunction(): boolean {
    return typeof this.#options.jwt === "function";
  }

  /** Makes a request's `UNAUTHENTICATED` retryable if a JWT may have expired meanwhile (rule 5). */
  explain(error: KvsError): KvsError {
    return this.#hasJwt && error.code === "UNAUTHENTICATED" ? asRetryable(error) : error;
  }

  #explainRefusal(error: KvsError, secret: string | undefined): KvsError {
    if (!this.hasJwtFunction || error.code !== "UNAUTHENTICATED" || error.retryable) return error;
    if (secret !== undefined)
      return error.details["reason"] === "expired" ? asRetryable(error) : error;
    const details = { isSignedOut: true };
    return protocolError("UNAUTHENTICATED", JWT_FUNCTION + NO_JWT, { details, cause: error });
  }

  /**
   * Logs in with a password. On a slow device, hashing it may take longer than the server waits.
   * The hash is cached, so a second attempt is quick.
   */
  async #withPassword<T>(isPrivate: boolean, open: (steps: LoginSteps) => Promise<T>): Promise<T> {
    const before = this.#salted;
    const code = this.#setupCode;
    const environment = this.#environment;
    try {
      if (code === undefined) return await open(this.#passwordSteps(isPrivate, undefined));
      const { password } = this.#options;
      const verifier = await scramVerifier(hashesOf(environment), environment.random, password!);
      return await open(this.#passwordSteps(isPrivate, setupOf(code, verifier)));
    } catch (error) {
      if (this.#salted === before || !isKvsError(error, "DEADLINE_EXCEEDED")) throw error;
      await this.#salted!.password;
      return open(this.#passwordSteps(isPrivate, undefined));
    }
  }

  /** Implements rule 4. @param error The server's original error. */
  #cacheRefusal(name: string, error: KvsError, refusal: Refusal): void {
    const isFinal = error.code === "UNAUTHENTICATED" && !error.retryable;
    const forMs = isFinal ? REFUSED_MS : retryAfterMsOf(error);
    if (forMs === undefined) return;
    this.#refusals.set(name, refusal);
    scheduleUpkeep(this.#environment.clock, Math.min(forMs, REFUSED_MS), () => {
      if (this.#refusals.get(name) === refusal) this.#refusals.delete(name);
    });
  }

  /** The steps of a login with an API key, a JWT, a certificate, or no credentials. */
  #secretSteps(text: string | undefined): LoginSteps {
    const { jwt } = this.#options;
    const method = jwt === undefined ? "key" : "jwt";
    const isRenewable = this.hasJwtFunction && text !== undefined;
    const renewal = {
      credentials: async () => ({ method, text: (await this.#jwt())! }),
      onRenewed: () => undefined,
    };
    return {
      credentials: text === undefined ? undefined : { method, text },
      answer: () => Promise.reject(unexpectedChallengeError()),
      checkWelcome: (login) => {
        if (text !== undefined && login === undefined) throw credentialsIgnoredError();
        this.#hasJwt ||= isRenewable;
        this.#setIdentity(login);
      },
      ...(isRenewable && { renewal }),
    };
  }

  #passwordSteps(isPrivate: boolean, setup: Setup | undefined): LoginSteps {
    assert(isPrivate || setup === undefined, "a setup is sent only over a private connection");
    const environment = this.#environment;
    const nonce = scramNonce(environment.random);
    const scram = new ScramClient(hashesOf(environment), this.#options.user!, nonce);
    const token = isPrivate ? this.#token : undefined;
    let isChallenged = false;
    return {
      credentials: { method: "password", text: scram.first, token, setup },
      answer: async (challenge) => {
        if (isChallenged) throw unexpectedChallengeError();
        isChallenged = true;
        this.#setupCode = undefined; // the user exists now
        const text = await scram.answer(challenge, (salting) => this.#saltedPassword(salting));
        return { method: "proof", text, takesToken: isPrivate };
      },
      checkWelcome: (login) => {
        if (login === undefined) throw credentialsIgnoredError();
        const isByToken = token !== undefined && !isChallenged;
        if (!isByToken && !scram.isSignedBy(login.signature ?? "")) throw unprovenServerError();
        this.#token = login.token ?? this.#token;
        this.#setIdentity(login);
      },
      renewal: {
        credentials: () => Promise.resolve({ method: "token", text: "" }),
        onRenewed: (login) => void (this.#token = login.token),
      },
    };
  }

  #setIdentity(login: Login | undefined): void {
    const { type, name, method, roles } = login ?? ANONYMOUS;
    this.identity = { type, name, method, roles };
  }

  /** All nodes have one salt for a user, so one slow hash serves all connections. */
  #saltedPassword(given: ScramSalting): Promise<Uint8Array> {
    const salting = `${given.iterations} ${encodeBase64(given.salt)}`;
    if (this.#salted?.salting !== salting) {
      const password = saltPassword(hashesOf(this.#environment), this.#options.password!, given);
      this.#salted = { salting, password };
    }
    return this.#salted.password;
  }

  /** @throws {KvsError} `UNAUTHENTICATED`, retryable: the issuer may be back soon. */
  async #jwt(): Promise<string | undefined> {
    const { jwt } = this.#options;
    if (typeof jwt !== "function") return jwt!.trim();
    const late = Promise.withResolvers<never>();
    const timer = this.#environment.clock.schedule(this.#timeoutMs, () => late.reject());
    let what = `failed, or did not return a JWT within ${this.#timeoutMs} ms`;
    let cause: unknown;
    try {
      const text: unknown = await Promise.race([jwt(), late.promise]);
      if (isSecret(text)) return text.trim();
      if (!text && !this.#hasJwt) return undefined;
      if (!text) what = NO_JWT;
      else if (typeof text === "object")
        what = "returned an object, but must return the JWT as a string";
      else if (typeof text === "string" && text.length > SECRET_MAX)
        what = `returned ${text.length} characters, but a JWT must have at most ${SECRET_MAX}; remove claims from it`;
    } catch (error) {
      cause = error;
    } finally {
      timer.cancel();
    }
    throw protocolError("UNAUTHENTICATED", JWT_FUNCTION + what, { retryable: true, cause });
  }
}

const LOOPBACK = /^(?:localhost|::1|127(?:\.\d{1,3}){3})$/i;

/** No message shows a value, which may be a misplaced secret. @throws {KvsError} `BAD_OPTION`. */
function checkCredentials(options: CredentialOptions): CredentialOptions {
  const { user, password, apiKey, jwt } = options;
  const texts = { user, password, apiKey, jwt: typeof jwt === "function" ? undefined : jwt };
  for (const [name, value] of Object.entries(texts)) {
    if (value === undefined || isSecret(value)) continue;
    throw badArgument(name, `"${name}" must be a string of 1 to ${SECRET_MAX} characters`);
  }
  if (typeof (options.allowPlainCredentials ?? false) !== "boolean") {
    throw badArgument("allowPlainCredentials", "allowPlainCredentials must be true or false");
  }
  checkCombination(options);
  // A key that was read from a file ends with a line break.
  return { ...options, apiKey: apiKey?.trim() };
}

function checkCombination({ user, password, apiKey, jwt, setupCode }: CredentialOptions): void {
  if ((user === undefined) !== (password === undefined)) {
    const message =
      '"user" and "password" must be specified together; omit both to log in with a certificate, an API key or a JWT';
    throw badArgument(user === undefined ? "user" : "password", message);
  }
  if ([user, apiKey, jwt].filter((each) => each !== undefined).length > 1) {
    throw badArgument("user", 'specify only one of "user", "apiKey" and "jwt"');
  }
  if (setupCode !== undefined && (user === undefined || typeof setupCode !== "string")) {
    throw badArgument(
      "setupCode",
      'setupCode must be a string, and requires the "user" and "password" of the account to create',
    );
  }
}

function isSecret(value: unknown): value is string {
  return (
    typeof value === "string" && value !== "" && value.length <= SECRET_MAX && value.isWellFormed()
  );
}

function asRetryable(error: KvsError): KvsError {
  const { outcome, details } = error;
  return protocolError("UNAUTHENTICATED", withoutCode(error), {
    outcome,
    details,
    retryable: true,
  });
}

function plainConnectionError(address: string): KvsError {
  const message =
    `the credentials were not sent, because the connection to ${address} is not encrypted; ` +
    "use kvss://, or allowPlainCredentials (--allow-plain-credentials) if the network is trusted";
  return protocolError("UNAUTHENTICATED", message, { details: { address } });
}

function credentialsIgnoredError(): KvsError {
  const message =
    "the server did not check the credentials, because its version does not support logins and accepts every client; " +
    "upgrade it, or connect without credentials";
  return protocolError("UNAUTHENTICATED", message);
}

function unprovenServerError(): KvsError {
  const message =
    "the server did not prove that it knows this user's password; you may be connected to the wrong server";
  return protocolError("UNAUTHENTICATED", message);
}

function unexpectedChallengeError(): KvsError {
  return protocolError(
    "PROTOCOL_HANDSHAKE",
    "the server sent an unexpected authentication challenge",
  );
}

function setupOf(code: string, verifier: ScramVerifier): Setup {
  return {
    code,
    iterations: verifier.iterations,
    salt: encodeBase64(verifier.salt),
    storedKey: encodeBase64(verifier.storedKey),
    serverKey: encodeBase64(verifier.serverKey),
  };
}
