/**
 * A token stands for a user's password for a few minutes, on every node:
 *
 *   body   = base64url(["name", "stamp", expiresAtMs])
 *   sealed = base64url(SCRAM's client key XOR HMAC(token key, "seal " + body))
 *   token  = body "." sealed "." base64url(HMAC(token key, "token " + body "." sealed))
 *
 * 1. No node stores it. It is void once the account has another stamp.
 * 2. A copy of the store has the token key and the stamps, but only the hash of the client key: its reader cannot make
 *    a token that counts.
 * 3. Who has a token and no such copy cannot unseal the client key. A stamp has one client key, so no mask covers two.
 */
import { decodeBase64, decodeUtf8, encodeBase64, encodeUtf8 } from "@kvs/codec/internal";
import { type Hashes } from "@kvs/env";

/** Longer than an election and the reconnects after it; short enough that a stolen token is soon of no use. */
export const TOKEN_MS: number = 10 * 60_000;

export interface TokenClaims {
  readonly name: string;
  readonly stamp: string;
  readonly expiresAtMs: number;
  readonly clientKey: Uint8Array;
}

export function signToken(hashes: Hashes, key: Uint8Array, claims: TokenClaims): string {
  const json = JSON.stringify([claims.name, claims.stamp, claims.expiresAtMs]);
  const body = encodeBase64(encodeUtf8(json), "base64url");
  const sealed = encodeBase64(masked(hashes, key, body, claims.clientKey), "base64url");
  const signature = signatureOf(hashes, key, `${body}.${sealed}`);
  return `${body}.${sealed}.${encodeBase64(signature, "base64url")}`;
}

/** The claims of a token that was signed with this key, else `undefined`. The caller checks each of them. */
export function readToken(hashes: Hashes, key: Uint8Array, token: string): TokenClaims | undefined {
  const [, body = "", sealed = "", signed = ""] =
    /^([\w-]+)\.([\w-]{43})\.([\w-]+)$/.exec(token) ?? [];
  const signature = decodeBase64(signed, "base64url") ?? new Uint8Array();
  if (!hashes.areEqual(signature, signatureOf(hashes, key, `${body}.${sealed}`))) return undefined;
  const json = decodeUtf8(decodeBase64(body, "base64url")!);
  const [name, stamp, expiresAtMs] = JSON.parse(json) as [string, string, number];
  const clientKey = masked(hashes, key, body, decodeBase64(sealed, "base64url")!);
  return { name, stamp, expiresAtMs, clientKey };
}

/** Seals a client key, or unseals it. */
function masked(hashes: Hashes, key: Uint8Array, body: string, bytes: Uint8Array): Uint8Array {
  const mask = hashes.hmacSha256(key, encodeUtf8(`seal ${body}`));
  return bytes.map((byte, at) => byte ^ mask[at]!);
}

/** The prefix keeps this use of the key apart from the salts of unknown users, which anybody can ask for. */
function signatureOf(hashes: Hashes, key: Uint8Array, text: string): Uint8Array {
  return hashes.hmacSha256(key, encodeUtf8(`token ${text}`));
}
