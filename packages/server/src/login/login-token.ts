/**
 * A token stands for a user's password for a few minutes, on every node:
 *
 *   base64url(["name", "stamp", expiresAtMs]) "." base64url(HMAC(token key, "token " + the first part))
 *
 * No node stores it. It is void once the account has another stamp.
 */
import { decodeBase64, decodeUtf8, encodeBase64, encodeUtf8 } from "@kvs/codec";
import { type Hashes } from "@kvs/env";

/** Longer than an election and the reconnects after it; short enough that a stolen token is soon of no use. */
export const TOKEN_MS: number = 10 * 60_000;

export interface TokenClaims {
  readonly name: string;
  readonly stamp: string;
  readonly expiresAtMs: number;
}

export function signToken(hashes: Hashes, key: Uint8Array, claims: TokenClaims): string {
  const json = JSON.stringify([claims.name, claims.stamp, claims.expiresAtMs]);
  const body = encodeBase64(encodeUtf8(json), "base64url");
  return `${body}.${encodeBase64(signatureOf(hashes, key, body), "base64url")}`;
}

/** The claims of a token that was signed with this key, even if it has expired; else `undefined`. */
export function readToken(hashes: Hashes, key: Uint8Array, token: string): TokenClaims | undefined {
  const [, body = "", signed = ""] = /^([\w-]+)\.([\w-]+)$/.exec(token) ?? [];
  const signature = decodeBase64(signed, "base64url") ?? new Uint8Array();
  if (!hashes.areEqual(signature, signatureOf(hashes, key, body))) return undefined;
  const json = decodeUtf8(decodeBase64(body, "base64url")!);
  const [name, stamp, expiresAtMs] = JSON.parse(json) as [string, string, number];
  return { name, stamp, expiresAtMs };
}

/** The prefix keeps this use of the key apart from the salts of unknown users, which anybody can ask for. */
function signatureOf(hashes: Hashes, key: Uint8Array, body: string): Uint8Array {
  return hashes.hmacSha256(key, encodeUtf8(`token ${body}`));
}
