import { KvsError } from "./kvs-error.ts";

/**
 * Cryptographic hash functions. They are pure, and are part of the environment because the platform
 * implements them.
 */
export interface Hashes {
  /** Returns the SHA-256 hash (32 bytes) of the concatenated parts. */
  sha256(...parts: Uint8Array[]): Uint8Array;
  /** Returns the HMAC-SHA-256 (RFC 2104, 32 bytes) of the concatenated parts. */
  hmacSha256(key: Uint8Array, ...parts: Uint8Array[]): Uint8Array;
  /** Compares two buffers in constant time, which depends only on their lengths. */
  areEqual(left: Uint8Array, right: Uint8Array): boolean;
  /**
   * Derives 32 bytes with PBKDF2 (RFC 8018) and HMAC-SHA-256. Calls run off the event loop, one at
   * a time, so that threads remain free for disk I/O. Callers must limit how many calls are
   * waiting.
   */
  pbkdf2Sha256(password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array>;
  /**
   * Creates an MD5 hash (RFC 1321), for protocols that use it as a checksum. It offers no
   * protection against an attacker.
   */
  createMd5?(): { update(bytes: Uint8Array): void; hexDigest(): string };
}

/**
 * Returns the hash functions of an environment.
 *
 * @throws {KvsError} `BAD_OPTION` if the environment was created without them.
 */
export function hashesOf(environment: { readonly hashes?: Hashes }): Hashes {
  if (environment.hashes !== undefined) return environment.hashes;
  const message =
    "logins and the audit log require an environment with `hashes`; use the hash functions from createNodeEnvironment()";
  throw new KvsError("BAD_OPTION", message, { outcome: "none" });
}
