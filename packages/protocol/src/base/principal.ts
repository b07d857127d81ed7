import type { DocumentObject } from "@kvs/codec";
import type { Connection } from "@kvs/env";

/**
 * The identity of a caller. The handshake creates one for each connection, before a database is
 * opened.
 */
export interface Principal {
  /**
   * The kind of caller. A caller without credentials is `anonymous` if the server needs no login,
   * and may be admitted as a `visitor` if it does.
   */
  readonly type: "anonymous" | "visitor" | "user" | "key" | "jwt" | "node";
  /**
   * The name of the user, API key or node, or the JWT's subject. It is the address or IPv6 network
   * for a visitor, and empty for an anonymous caller.
   */
  readonly name: string;
  /** How the caller was authenticated. */
  readonly method: "none" | "password" | "certificate" | "key" | "jwt" | "token" | "setup" | "join";
  /** The id of the connection in the server's log, or 0 for an HTTP request. */
  readonly connection: Connection["id"];
  /** The caller's host. An IPv4-mapped IPv6 address appears as IPv4. */
  readonly address: string;
  /** The id of the API key, if the caller logged in with one. */
  readonly keyId?: string;
  /**
   * The account's security stamp at the time of the login. The stamp is replaced when the password
   * changes, for example, which invalidates this principal.
   */
  readonly stamp?: string;
  /**
   * The roles that a JWT claims, or the role of the server's `adminCertificate`. The roles of other
   * users and of API keys are read from their accounts instead.
   */
  readonly roles?: readonly string[];
  /**
   * The JWT's payload, which rules refer to as `$$user`. It is set only if the JWT had `ruled`
   * access when it was verified, and is required to use that access.
   */
  readonly claims?: Readonly<DocumentObject>;
  /**
   * The database in which the server gives every JWT `ruled` access. It is not expressed as a role,
   * because a stored role could have the same name.
   */
  readonly ruledDatabase?: string;
  /**
   * The database that a visitor (a caller without credentials) may read. Unlike
   * `ruledDatabase`, it allows no writes.
   */
  readonly visitedDatabase?: string;
  /** When the caller's JWT, API key or HTTP token expires, in milliseconds since 1970. */
  readonly expiresAtMs?: number;
}
