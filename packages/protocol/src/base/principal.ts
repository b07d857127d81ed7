import type { DocumentObject } from "@kvs/codec";
import type { Connection } from "@kvs/env";

/** Who asks. The handshake makes one for each connection, before a database is opened. */
export interface Principal {
  /** A caller without credentials is `anonymous` where no login is needed, and may be a `visitor` where one is. */
  readonly type: "anonymous" | "visitor" | "user" | "key" | "jwt" | "node";
  /** The name of the user, the API key, the JWT's subject or the node; a visitor's address or IPv6 network. Empty if anonymous. */
  readonly name: string;
  /** How it was proven. */
  readonly method: "none" | "password" | "certificate" | "key" | "jwt" | "token" | "setup" | "join";
  /** The connection as the server's log names it; 0 for a request over HTTP. */
  readonly connection: Connection["id"];
  /** The host of the other side. An IPv4 address that is mapped into IPv6 appears as IPv4. */
  readonly address: string;
  /** Of an API key: its id. */
  readonly keyId?: string;
  /** The stamp of the account when it was proven. The principal is void once the account has another. */
  readonly stamp?: string;
  /** The roles that a JWT claims, or that of the server's `adminCertificate`. Those of other users and keys are read from their accounts. */
  readonly roles?: readonly string[];
  /** The payload of a JWT that had the access `ruled` when it was proven. Without it, a JWT cannot use that access. */
  readonly claims?: Readonly<DocumentObject>;
  /** The database in which the server gives every JWT the access `ruled`. It is no role, since a stored role may have that name. */
  readonly ruledDatabase?: string;
  /** The database that a visitor may read. A node of an earlier release would let it write in a `ruledDatabase`. */
  readonly visitedDatabase?: string;
  /** Of a JWT, an API key or a token for HTTP: when it ends, by the wall clock. */
  readonly expiresAtMs?: number;
}
