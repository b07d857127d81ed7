import { KvsError } from "./kvs-error.ts";

/** Cryptographic hashes. They are pure; they are in the environment because their implementations belong to the platform. */
export interface Hashes {
  /** SHA-256 of the parts, one after the other: 32 bytes. */
  sha256(...parts: Uint8Array[]): Uint8Array;
  /** HMAC (RFC 2104) with SHA-256 of the parts, one after the other: 32 bytes. */
  hmacSha256(key: Uint8Array, ...parts: Uint8Array[]): Uint8Array;
  /** Compares in a time that depends on the lengths alone. */
  areEqual(left: Uint8Array, right: Uint8Array): boolean;
  /**
   * PBKDF2 (RFC 8018) with HMAC-SHA-256: 32 bytes. It runs off the event loop, one call after the other, so that the
   * disk keeps its threads. Callers bound how many calls wait.
   */
  pbkdf2Sha256(password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array>;
  /** MD5 (RFC 1321), for protocols that take it as a checksum. It protects nothing against an attacker. */
  createMd5?(): { update(bytes: Uint8Array): void; hexDigest(): string };
}

/**
 * The hashes of an environment.
 *
 * @throws {KvsError} `BAD_OPTION` if a program made the environment without them.
 */
export function hashesOf(environment: { readonly hashes?: Hashes }): Hashes {
  if (environment.hashes !== undefined) return environment.hashes;
  const message =
    "logins and the audit log need `hashes` in the environment; take them from createNodeEnvironment()";
  throw new KvsError("BAD_OPTION", message, { outcome: "none" });
}
