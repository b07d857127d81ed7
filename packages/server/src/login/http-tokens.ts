/**
 * Tokens that stand for a password over HTTP, so that a browser need not keep the password. They have the form of those in
 * login-token.ts, after the prefix `kvt_`.
 *
 * 1. They are signed with a key of their own, derived from the token key. A connection would outlive its token, so the wire
 *    must not accept these long-lived ones.
 * 2. Every node accepts a token until it expires, or its account gets another stamp.
 * 3. A logout is stored with the accounts (accounts/logouts.ts). Each node that is told of a logout also remembers it in
 *    memory, so that it applies at once, and also while it cannot be stored, as on a standby or without a leader.
 */
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, hashesOf } from "@kvs/env/internal";
import { type Principal } from "@kvs/protocol";
import {
  type Logouts,
  isLoggedOut,
  usersWithExpiredLogouts,
  withLogout,
} from "../accounts/logouts.ts";
import { type TokenClaims, readToken, signToken } from "./login-token.ts";

export const HTTP_TOKEN_PREFIX = "kvt_";
/** A working day. A token earns no other, or a stolen one would never end. */
const HTTP_TOKEN_MS = 8 * 3_600_000;
/**
 * How much later a token may expire so that it differs from the one before. Without this bound, a flood of logins, or a
 * clock that was once ahead, would prolong the tokens of all users.
 */
const LATER_MS_MAX = 10_000;

export interface HttpToken {
  readonly token: string;
  readonly expiresAtMs: number;
}

export class HttpTokens {
  readonly #environment: Environment;
  /** By the name of the user. */
  readonly #logouts = new Map<string, Logouts>();
  #lastExpiryMs = 0;

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  sign(tokenKey: Uint8Array, claims: Omit<TokenClaims, "expiresAtMs">): HttpToken {
    const dueMs = Math.floor(this.#environment.clock.wallMs()) + HTTP_TOKEN_MS;
    const distinctMs = Math.max(dueMs, this.#lastExpiryMs + 1);
    const expiresAtMs = distinctMs - dueMs > LATER_MS_MAX ? dueMs : distinctMs;
    this.#lastExpiryMs = expiresAtMs;
    const text = signToken(hashesOf(this.#environment), this.#keyOf(tokenKey), {
      ...claims,
      expiresAtMs,
    });
    return { token: HTTP_TOKEN_PREFIX + text, expiresAtMs };
  }

  /** As `readToken`. */
  read(tokenKey: Uint8Array, token: string): TokenClaims | undefined {
    return readToken(
      hashesOf(this.#environment),
      this.#keyOf(tokenKey),
      token.slice(HTTP_TOKEN_PREFIX.length),
    );
  }

  /** Revokes the token with which a principal has logged in, in this node's memory. */
  logOut(principal: Principal): void {
    const logouts = this.#logouts;
    const nowMs = this.#environment.clock.wallMs();
    for (const name of usersWithExpiredLogouts(logouts, nowMs)) logouts.delete(name);
    if (!this.isLoggedOut(principal)) logouts.set(principal.name, withLogout(logouts, principal));
  }

  /** Whether this node was told of the logout. The accounts may have further logouts. */
  isLoggedOut(principal: Principal): boolean {
    return isLoggedOut(this.#logouts, principal);
  }

  #keyOf(tokenKey: Uint8Array): Uint8Array {
    return hashesOf(this.#environment).hmacSha256(tokenKey, encodeUtf8("key of tokens for HTTP"));
  }
}
