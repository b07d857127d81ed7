/**
 * Checks JWTs against one issuer's keys. Only a server that is told of an issuer loads this file, and jose with it.
 *
 * 1. The keys are read every five minutes, when `keysVersion` changes, and for a JWT that none of them has signed at most every ten seconds.
 * 2. If they cannot be read, the earlier ones stay.
 * 3. While there are none, a JWT waits for the next reading, which is at most a second away. An issuer often starts after its database.
 * 4. The time is the environment's.
 */
import { decodeBase64, decodeUtf8, toDate } from "@kvs/codec/internal";
import {
  AssertionFailure,
  type Environment,
  type KvsError,
  isKvsError,
  sleep,
} from "@kvs/env/internal";
import { type Claims, badArgument, protocolError } from "@kvs/protocol/internal";
import {
  type JWTPayload,
  type JWTVerifyOptions,
  decodeJwt,
  decodeProtectedHeader,
  errors,
  jwtVerify,
} from "jose";
import { type JwtKeys, NO_KEYS, parseJwtKeys } from "./jwt-keys.ts";
import { type JwtOptions } from "./login-options.ts";

const READ_EVERY_MS: number = 5 * 60_000;
const READ_PAUSE_MS = 10_000;
const KEYLESS_PAUSE_MS = 1000;
const FETCH = { timeoutMs: 5000, maxBodyBytes: 256 << 10 } as const;
/** Signatures are checked on the threads that the disk uses too. These take them some 20 ms. */
const CHECKS_MAX = 256;
/** OpenID Connect's bound. */
const SUBJECT_MAX = 255;
const ROLES_MAX = 256;

/** What a valid JWT says. */
export interface JwtClaims {
  readonly subject: string;
  readonly roles: readonly string[];
  readonly payload: Claims;
  /** With the tolerance. */
  readonly expiresAtMs: number;
}

export class JwtVerifier {
  readonly #environment: Environment;
  readonly #options: JwtOptions;
  #keys: JwtKeys | undefined;
  #reading: Promise<void> | undefined;
  #readMs = -Infinity;
  /** What `keysVersion` gave before the last reading. */
  #version: unknown;
  #checkCount = 0;

  private constructor(environment: Environment, options: JwtOptions) {
    this.#environment = environment;
    this.#options = options;
  }

  /**
   * An issuer that is down does not keep a server from starting; a file that is wrong does.
   *
   * @throws {KvsError} `BAD_OPTION`, and what the function that reads the keys throws.
   */
  static async open(environment: Environment, options: JwtOptions): Promise<JwtVerifier> {
    const verifier = new JwtVerifier(environment, options);
    if (typeof options.keys === "string") verifier.sweep();
    else await verifier.#read();
    return verifier;
  }

  /** Reads the keys again when that is due, so that a withdrawn one ends. */
  sweep(): void {
    const pauseMs = this.#keys === undefined ? READ_PAUSE_MS : READ_EVERY_MS;
    void this.#readAfter(this.#options.keysVersion?.() === this.#version ? pauseMs : 0);
  }

  /**
   * @throws {KvsError} `UNAUTHENTICATED`, whose `details.reason` is `signature` or, if the issuer did sign it, `claims`
   *   or `expired`; `OVERLOADED`, also while there are no keys.
   */
  async verify(jwt: string): Promise<JwtClaims> {
    const { issuer, audience, algorithms = ["RS256", "ES256", "EdDSA"] } = this.#options;
    const { clockToleranceMs = 30_000 } = this.#options;
    if (this.#checkCount >= CHECKS_MAX) {
      throw protocolError(
        "OVERLOADED",
        `the server is already verifying ${CHECKS_MAX} JWTs; try again later`,
      );
    }
    this.#checkCount++;
    try {
      if (!isCanonical(jwt)) throw new errors.JWSInvalid();
      const payload = await this.#payloadOf(jwt, {
        issuer,
        ...(audience && { audience }),
        algorithms: [...algorithms],
        requiredClaims: ["exp", "sub"],
        clockTolerance: clockToleranceMs / 1000,
        currentDate: toDate(this.#environment.clock.wallMs()),
      });
      const expiresAtMs = Math.min(payload.exp! * 1000 + clockToleranceMs, Number.MAX_SAFE_INTEGER);
      return { ...this.#callerIn(payload), expiresAtMs };
    } catch (error) {
      throw error instanceof AssertionFailure || isKvsError(error) ? error : refusalFor(error);
    } finally {
      this.#checkCount--;
    }
  }

  #callerIn(payload: JWTPayload): Omit<JwtClaims, "expiresAtMs"> {
    const { audience, rolesClaim = "roles", ruledDatabase } = this.#options;
    // RFC 7519, 4.1.3. An issuer may sign for many applications, and the users of the others must not get in.
    if (!audience && payload.aud !== undefined)
      throw refusal(
        "claims",
        'has an "aud" claim, but the server has no audience configured; set security.jwt.audience to that audience',
      );
    requireClaimValues(payload, this.#options);
    const roles = ruledDatabase === undefined ? rolesOf(payload, rolesClaim) : [];
    return { subject: subjectOf(payload), roles, payload: payload as Claims };
  }

  /** The subject that a JWT names. Nothing is verified, so anybody may have written it. */
  claimedSubject(jwt: string): string | undefined {
    try {
      return subjectOf(decodeJwt(jwt));
    } catch {
      return undefined;
    }
  }

  /** Verifies a JWT with the known keys, and if none of them has signed it, with the issuer's present ones. */
  async #payloadOf(jwt: string, checks: JWTVerifyOptions): Promise<JWTPayload> {
    const header = decodeProtectedHeader(jwt);
    if (!checks.algorithms!.includes(header.alg!)) throw new errors.JOSEAlgNotAllowed();
    const known = this.#keys;
    const payload = known && (await verifyWithAny(jwt, await known(header), checks));
    if (payload !== undefined) return payload;
    if (known === undefined || known === NO_KEYS) await (this.#reading ?? this.#readSoon());
    else await this.#readAfter(READ_PAUSE_MS); // the issuer may have begun to use a new key
    if (this.#keys === undefined) {
      const message =
        "the server has not loaded the JWT issuer's keys yet; see the server's log for the cause";
      throw protocolError("OVERLOADED", message);
    }
    const keys = await this.#keys(header);
    const renewed = this.#keys === known ? undefined : await verifyWithAny(jwt, keys, checks);
    if (renewed !== undefined) return renewed;
    throw unsigned(keys.length === 0 && header.kid !== undefined);
  }

  /** Rule 3. The first JWT whose wait ends begins the reading for all. */
  async #readSoon(): Promise<void> {
    const [{ clock }, lastMs] = [this.#environment, this.#readMs];
    await sleep(clock, Math.max(0, lastMs + KEYLESS_PAUSE_MS - clock.monotonicMs()));
    await (this.#readMs === lastMs ? this.#readAfter(0) : this.#reading);
  }

  #readAfter(pauseMs: number): Promise<void> | undefined {
    const { clock, trace } = this.#environment;
    if (this.#reading !== undefined || clock.monotonicMs() - this.#readMs < pauseMs) {
      return this.#reading;
    }
    this.#reading = this.#read()
      .catch((error: unknown) => {
        if (error instanceof AssertionFailure) throw error;
        const fields = { error: String(error) };
        trace.event("warn", "server.login", "could not load the JWT keys", fields);
      })
      .finally(() => (this.#reading = undefined));
    return this.#reading;
  }

  async #read(): Promise<void> {
    const { clock, network } = this.#environment;
    const { keys } = this.#options;
    this.#readMs = clock.monotonicMs();
    this.#version = this.#options.keysVersion?.();
    if (typeof keys === "function") {
      this.#keys = await parseJwtKeys(await keys(), false);
      return;
    }
    const { status, body = new Uint8Array() } = await network.request(keys, FETCH);
    if (status !== 200)
      throw badArgument("keys", `the URL of the JWT keys returned status ${status}`);
    this.#keys = await parseJwtKeys(decodeUtf8(body), true);
  }
}

/** @returns `undefined` if none of the keys has signed the JWT. @throws jose's errors about its form and claims. */
async function verifyWithAny(
  jwt: string,
  keys: readonly object[],
  checks: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  for (const key of keys) {
    try {
      return (await jwtVerify(jwt, key, checks)).payload;
    } catch (error) {
      // jose refuses an RSA key that is too short with a TypeError.
      const isOtherKey = error instanceof errors.JWSSignatureVerificationFailed;
      if (!isOtherKey && !(error instanceof TypeError)) throw error;
    }
  }
  return undefined;
}

/** The platform's decoder skips spaces and spare bits, so that many texts would pass for one JWT. */
function isCanonical(jwt: string): boolean {
  return jwt.split(".", 4).every((part) => decodeBase64(part, "base64url") !== undefined);
}

function subjectOf({ sub }: JWTPayload): string {
  const isName = typeof sub === "string" && sub !== "" && sub.length <= SUBJECT_MAX;
  if (isName && sub.isWellFormed()) return sub;
  throw refusal("claims", `must have a subject ("sub") of 1 to ${SUBJECT_MAX} characters`);
}

/** @throws {KvsError} `UNAUTHENTICATED` unless the JWT has all required claims, and no refused one. */
function requireClaimValues(payload: JWTPayload, options: JwtOptions): void {
  const { requiredClaims = {}, refusedClaims = {} } = options;
  for (const [claim, values] of Object.entries(requiredClaims)) {
    if (hasClaimValue(payload, claim, values)) continue;
    const what = `must have the claim "${claim}" with a value listed in security.jwt.required_claims`;
    throw refusal("claims", what);
  }
  for (const [claim, values] of Object.entries(refusedClaims)) {
    if (!hasClaimValue(payload, claim, values)) continue;
    const what = `must not have the claim "${claim}" with a value listed in security.jwt.refused_claims`;
    throw refusal("claims", what);
  }
}

function hasClaimValue(payload: JWTPayload, claim: string, values: readonly string[]): boolean {
  return valuesAt(payload, claim).some((value) => {
    const isScalar =
      typeof value === "string" || typeof value === "number" || typeof value === "boolean";
    return isScalar && values.includes(String(value));
  });
}

/** The values under every reading of a path: a dot may be a part of a name, and arrays may stand anywhere. */
function valuesAt(parent: unknown, path: string): unknown[] {
  if (Array.isArray(parent)) return parent.flatMap((element) => valuesAt(element, path));
  if (typeof parent !== "object" || parent === null) return [];
  return Object.entries(parent).flatMap(([name, value]: [string, unknown]) => {
    if (path === name) return value;
    return path.startsWith(`${name}.`) ? valuesAt(value, path.slice(name.length + 1)) : [];
  });
}

/** Dots in the name lead into objects, unless a claim has exactly that name, as one that is named by a URL does. */
function claimOf(payload: JWTPayload, claim: string): unknown {
  let value: unknown = payload;
  for (const name of Object.hasOwn(payload, claim) ? [claim] : claim.split(".")) {
    const isThere = typeof value === "object" && value !== null && Object.hasOwn(value, name);
    value = isThere ? (value as Record<string, unknown>)[name] : undefined;
  }
  return value;
}

/** A list of texts, or one text with spaces as OAuth's `scope`. */
function rolesOf(payload: JWTPayload, claim: string): string[] {
  const value = claimOf(payload, claim);
  const all: unknown = typeof value === "string" ? value.split(" ") : value;
  const roles = (Array.isArray(all) ? all : []).filter(
    (role): role is string => typeof role === "string" && role !== "" && role.isWellFormed(),
  );
  if (roles.length > ROLES_MAX) throw refusal("claims", `lists more than ${ROLES_MAX} roles`);
  return [...new Set(roles)].toSorted();
}

/** jose looks at claims after the signature, so only those whom the issuer knows are told details. */
function refusalFor(error: unknown): KvsError {
  if (error instanceof errors.JWTExpired) return refusal("expired", "has expired; get a new one");
  if (error instanceof errors.JWTClaimValidationFailed) {
    return refusal(
      "claims",
      `lacks the claim "${error.claim}", or the server does not accept its value`,
    );
  }
  if (error instanceof errors.JWTInvalid)
    return refusal("claims", "does not contain a valid set of claims");
  return unsigned(false);
}

/** @param isKeyUnknown Whether the JWT names a key that the issuer may have published since the last reading. */
function unsigned(isKeyUnknown: boolean): KvsError {
  const what = "is not signed with a key and an algorithm that the server accepts";
  if (!isKeyUnknown) return refusal("signature", what);
  const message = `the JWT ${what}; if its key is new, try again in ${READ_PAUSE_MS / 1000} seconds`;
  const options = { details: { reason: "signature" }, retryable: true };
  return protocolError("UNAUTHENTICATED", message, options);
}

function refusal(reason: string, what: string): KvsError {
  return protocolError("UNAUTHENTICATED", `the JWT ${what}`, { details: { reason } });
}
