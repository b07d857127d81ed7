/**
 * What a server shows and whom it believes. Its port and its node of the cluster share one such object.
 *
 *   encryption   accepts          dials other nodes with
 *   (none)       plain            plain
 *   optional     plain and TLS    TLS; plain if the port answers in plain
 *   required     TLS              TLS
 *
 * So neighbouring rows work together in both directions, and a cluster changes node by node.
 *
 * 1. The other end of an encrypted connection among nodes has a node's certificate, with the name of the member that
 *    it claims to be, or that was dialled. Host names are not compared: members move.
 * 2. A certificate counts only while it is unexpired, unrevoked and of a present authority, also on open connections.
 */
import {
  type Connection,
  type Environment,
  type PeerIdentity,
  type TlsCredentials,
  quote,
} from "@kvs/env/internal";
import { KnownOptions, badArgument } from "@kvs/protocol/internal";
import { serverError } from "../base/server-error.ts";
import { nodeNameOf } from "./node-identity.ts";

/** The same warning is given once in this time: a node that is refused tries four times a second. */
const WARNING_PAUSE_MS = 60_000;
/** Different warnings in that time. Strangers must not fill the log. */
const WARNINGS_MAX = 100;

export interface NetworkTlsOptions {
  /** `optional` also serves and dials without TLS, for the time of a change. */
  readonly encryption: "optional" | "required";
  readonly credentials: TlsCredentials;
  /** Whether clients need a certificate, except for `/health` and `/ready`. Default: false. */
  readonly needsClientCertificate?: boolean;
}

/** Something that the server's metrics and audit log hear of. */
export type TlsEvent =
  | { readonly type: "renewed" }
  | { readonly type: "not-renewed"; readonly reason: string }
  | ({ readonly type: "refused"; readonly isRepeated: boolean } & Refusal);

/** A peer that was turned away, or whose connection was ended. */
export interface Refusal {
  readonly host: string;
  readonly identity: PeerIdentity | undefined;
  readonly reason: string;
}

/** The other end of a connection, or the sender of an HTTP request. */
type PeerEnd = Pick<Connection, "isEncrypted" | "identity" | "remote">;

const OPTIONS: KnownOptions<NetworkTlsOptions> = new KnownOptions("NetworkTls", {
  encryption: true,
  credentials: true,
  needsClientCertificate: true,
});

/** The TLS of one server: give it to `ReplicatedNode.open` and to `Server.start`. */
export class NetworkTls {
  readonly isRequired: boolean;
  readonly needsClientCertificate: boolean;
  readonly #environment: Environment;
  #credentials: TlsCredentials;
  #listener: ((event: TlsEvent) => void) | undefined;
  /** When each recent warning was given, the oldest first. */
  readonly #warnedMs = new Map<string, number>();

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(environment: Environment, options: NetworkTlsOptions) {
    const { encryption, credentials, needsClientCertificate = false } = OPTIONS.read(options);
    if (encryption !== "optional" && encryption !== "required") {
      throw badArgument("encryption", '"encryption" must be "optional" or "required"');
    }
    this.isRequired = encryption === "required";
    if (needsClientCertificate && (!this.isRequired || credentials.authority === undefined)) {
      const message =
        '"needsClientCertificate" requires a certificate authority, and "encryption" set to "required"';
      throw badArgument("needsClientCertificate", message);
    }
    this.needsClientCertificate = needsClientCertificate;
    this.#environment = environment;
    this.#credentials = credentials;
  }

  get credentials(): TlsCredentials {
    return this.#credentials;
  }

  /** New connections use these. Open ones whose certificates no longer count end within a second. */
  renew(credentials: TlsCredentials): void {
    this.#credentials = credentials;
    this.#listener?.({ type: "renewed" });
    this.#environment.trace.event("info", "server.tls", "the certificates were reloaded", {
      fingerprint: credentials.identity.fingerprint,
      authorities: credentials.authorities.size,
      revoked: credentials.revoked.size,
    });
  }

  /** Logs and counts new credentials that were unusable. */
  notRenewed(reason: string): void {
    this.#listener?.({ type: "not-renewed", reason });
    const message = "could not reload a TLS file; its previous content stays in use";
    this.#environment.trace.event("error", "server.tls", message, { reason });
  }

  /** Sets the one receiver of events. */
  listen(listener: ((event: TlsEvent) => void) | undefined): void {
    this.#listener = listener;
  }

  /** Why a certificate that was verified in its handshake does not count now. */
  problemOf({ chain }: PeerIdentity): string | undefined {
    if (chain === undefined) return "cannot be checked";
    const { authorities, revoked } = this.#credentials;
    if (chain.serials.some((serial) => revoked.has(serial))) return "is revoked";
    if (chain.expiresAtMs < this.#environment.clock.wallMs()) return "has expired";
    const isTrusted = chain.keys.some((key) => authorities.has(key));
    return isTrusted ? undefined : "is not signed by a known authority";
  }

  /** Why a verified certificate is not a node's that counts now. */
  nodeProblemOf(identity: PeerIdentity): string | undefined {
    const isNode = nodeNameOf(identity) !== undefined;
    return (
      this.problemOf(identity) ??
      (isNode ? undefined : "is not a node certificate (URI:kvs://node/NAME)")
    );
  }

  /** Whether the other end of a connection is this member; `undefined` stands for one that is not known here. */
  isMember(connection: PeerEnd, name: string | undefined): boolean {
    const reason = this.#whyNoMember(connection, name);
    if (reason === undefined) return true;
    this.refuse({ host: connection.remote.host, identity: connection.identity, reason });
    return false;
  }

  /** @throws {KvsError} `SERVER_BAD_CERTIFICATE` if other nodes would refuse this one under that name. */
  checkNode(name: string): void {
    const { identity, authority, peerProblem } = this.#credentials;
    const named = nodeNameOf(identity);
    let problem = peerProblem ?? prefixed("it", this.problemOf(identity));
    if (named === undefined) problem = "it lacks the subject alternative name URI:kvs://node/NAME";
    else if (named !== name) problem = `it was issued for node ${quote(named)}`;
    if (authority === undefined) problem = "no certificate authority is configured to verify nodes";
    if (problem === undefined) return;
    const message =
      `the certificate is not valid for node ${quote(name)}: ${problem}; ` +
      "see: kvsctl certificate create-node --help";
    throw serverError("SERVER_BAD_CERTIFICATE", message);
  }

  /** Logs and counts a refusal. */
  refuse(refusal: Refusal): void {
    const { host, identity, reason } = refusal;
    const name = identity?.commonName.slice(0, 200) ?? "";
    const isRepeated = !this.warn("a peer was refused", { host, name, reason });
    this.#listener?.({ type: "refused", isRepeated, ...refusal });
  }

  /** Logs a warning unless it was given lately. @returns Whether it did. */
  warn(message: string, fields: Readonly<Record<string, string>>): boolean {
    const { clock, trace } = this.#environment;
    const nowMs = clock.monotonicMs();
    for (const [earlier, atMs] of this.#warnedMs) {
      if (nowMs - atMs < WARNING_PAUSE_MS) break;
      this.#warnedMs.delete(earlier);
    }
    const key = [message, ...Object.values(fields)].join("\n");
    if (this.#warnedMs.has(key) || this.#warnedMs.size >= WARNINGS_MAX) return false;
    this.#warnedMs.set(key, nowMs);
    trace.event("warn", "server.tls", message, fields);
    return true;
  }

  #whyNoMember({ isEncrypted, identity }: PeerEnd, name: string | undefined): string | undefined {
    if (!isEncrypted) return this.isRequired ? "the peer does not use TLS" : undefined;
    if (identity === undefined) return "the peer has no certificate";
    const problem = prefixed("the certificate", this.nodeProblemOf(identity));
    const named = nodeNameOf(identity)!;
    if (problem !== undefined || named === name) return problem;
    const member = name === undefined ? "a known member" : `member ${quote(name)}`;
    return `the certificate was issued for node ${quote(named)}, not for ${member}`;
  }
}

/** A sentence about a problem, if there is one. */
export function prefixed(subject: string, problem: string | undefined): string | undefined {
  return problem === undefined ? undefined : `${subject} ${problem}`;
}
