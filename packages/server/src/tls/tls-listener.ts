import {
  type Arrival,
  type Connection,
  type Environment,
  type KvsError,
  type Listener,
  type PeerIdentity,
  type ServerTls,
} from "@kvs/env";
import { type Principal, WIRE_PATH } from "@kvs/protocol/internal";
import { type AuditEvent, type AuditSink } from "../base/audit-sink.ts";
import { type CheckStatus } from "../base/check-status.ts";
import { type Metrics } from "../base/metrics.ts";
import { serverError } from "../base/server-error.ts";
import { type NetworkTls, type Refusal, type TlsEvent, prefixed } from "./network-tls.ts";
import { nodeNameOf } from "./node-identity.ts";

/** Health warns this long before the certificate expires, or in the last fifth of a shorter life. */
const EXPIRY_WARNING_MS: number = 30 * 86_400_000;
const EXPIRY_WARNING_SHARE = 1 / 5;
/** The log repeats that warning once a day. */
const EXPIRY_LOG_MS = 86_400_000;
/** The probes of Kubernetes and of load balancers have no certificate. */
const PROBE_PATH = /^\/(?:health|ready)\/?$/;

export interface TlsListenerDependencies {
  readonly environment: Environment;
  readonly tls: NetworkTls;
  readonly registry: Metrics;
  readonly audit: AuditSink | undefined;
}

interface Client {
  readonly connection: Pick<Connection, "remote" | "identity" | "isEncrypted">;
  readonly end: (error: KvsError) => void;
}

/**
 * Applies a server's TLS to its port. Certificates are refused after the handshake and not in it, where a server can
 * only hang up: this way the client learns the cause.
 *
 * Connections stay open for weeks, so their certificates are compared with the current authorities and revocations for as long
 * as they are open. OpenSSL's own check of revocations cannot end an open connection, and closing all connections at each
 * reload would roll back every client's transactions.
 */
export class TlsListener {
  readonly #deps: TlsListenerDependencies;
  /** By connection id. */
  readonly #clients = new Map<string, Client>();
  readonly #counts = { renewed: 0, "not-renewed": 0, refused: 0 };
  readonly #listeners = new Set<Listener>();
  #told: { readonly problem: string; readonly atMs: number } | undefined;

  constructor(deps: TlsListenerDependencies) {
    this.#deps = deps;
    this.#addMetrics();
  }

  /** What the listener is opened with. */
  get serverTls(): ServerTls {
    const { credentials, isRequired } = this.#deps.tls;
    const { certificate, key, authority } = credentials;
    return {
      certificate,
      key,
      ...(authority !== undefined && { authority }),
      acceptsPlain: !isRequired,
    };
  }

  /** Of the server's own certificate. */
  get status(): CheckStatus {
    const problem = this.#ownProblem();
    if (problem === undefined) return "ok";
    return problem === "has expired" && this.#deps.tls.isRequired ? "fail" : "warn";
  }

  /** Keeps the listener's certificates current, until `close`. */
  open(listener: Listener): void {
    this.#deps.tls.listen((event) => this.#note(event));
    this.keepCurrent(listener);
  }

  /** The same for a further listener, until the returned function is called. */
  keepCurrent(listener: Listener): () => void {
    this.#listeners.add(listener);
    listener.renewTls?.(this.serverTls); // they may have changed while it opened
    return () => void this.#listeners.delete(listener);
  }

  close(): void {
    this.#deps.tls.listen(undefined);
  }

  /** As `ListenOptions.refusalOf`. */
  refusalOf(arrival: Arrival): string | undefined {
    const reason = this.#whyNot(arrival);
    const { remote, identity } = arrival;
    if (reason !== undefined) this.#deps.tls.refuse({ host: remote.host, identity, reason });
    return reason;
  }

  /** Watches a client's connection until `forget`. */
  watch(id: string, client: Client): void {
    this.#clients.set(id, client);
  }

  forget(id: string): void {
    this.#clients.delete(id);
  }

  /** Ends the connections of clients whose certificates no longer count. */
  sweep(nowMs: number): void {
    const { tls } = this.#deps;
    for (const [id, { connection, end }] of this.#clients) {
      const { identity, remote } = connection;
      const reason = identity && prefixed("the certificate", tls.problemOf(identity));
      if (reason === undefined) continue;
      this.#clients.delete(id);
      tls.refuse({ host: remote.host, identity, reason });
      end(serverError("CERTIFICATE_REFUSED", `${reason}; reconnect with another certificate`));
    }
    this.#logOwnProblem(nowMs);
  }

  #whyNot({ type, path, isEncrypted, identity, certificateProblem }: Arrival): string | undefined {
    const { tls } = this.#deps;
    if (!isEncrypted) return undefined; // the listener has refused it if TLS is required
    if (certificateProblem !== undefined) return certificateProblem;
    const isOfPeers = type === "connection" && path !== WIRE_PATH;
    if (identity !== undefined) {
      return prefixed(
        "the certificate",
        isOfPeers ? tls.nodeProblemOf(identity) : tls.problemOf(identity),
      );
    }
    if (isOfPeers) return "a node certificate is required";
    const isProbe = type === "request" && PROBE_PATH.test(path);
    return tls.needsClientCertificate && !isProbe ? "a client certificate is required" : undefined;
  }

  #ownProblem(): string | undefined {
    const { environment, tls } = this.#deps;
    const { identity, validFromMs, revoked } = tls.credentials;
    const { expiresAtMs, serials } = identity.chain;
    const leftMs = expiresAtMs - environment.clock.wallMs();
    if (leftMs < 0) return "has expired";
    if (serials.some((serial) => revoked.has(serial))) return "is revoked";
    const warningMs = Math.min(
      EXPIRY_WARNING_MS,
      (expiresAtMs - validFromMs) * EXPIRY_WARNING_SHARE,
    );
    return leftMs < warningMs ? "expires soon" : undefined;
  }

  #logOwnProblem(nowMs: number): void {
    const { environment, tls } = this.#deps;
    const problem = this.#ownProblem();
    const told = this.#told;
    if (problem === undefined) return;
    if (problem === told?.problem && nowMs - told.atMs < EXPIRY_LOG_MS) return;
    this.#told = { problem, atMs: nowMs };
    const leftMs = tls.credentials.identity.chain.expiresAtMs - environment.clock.wallMs();
    const message = `the server's certificate ${problem}; replace its files`;
    environment.trace.event("warn", "server.tls", message, {
      hours_left: Math.floor(leftMs / 3_600_000),
    });
  }

  #note(event: TlsEvent): void {
    const { audit, tls } = this.#deps;
    this.#counts[event.type]++;
    if (event.type === "renewed")
      for (const each of this.#listeners) each.renewTls?.(this.serverTls);
    if (event.type !== "refused") audit?.note(reloadEvent(event, tls.credentials.identity));
    else if (!event.isRepeated) audit?.note(refusalEvent(event));
  }

  #addMetrics(): void {
    const { registry, tls } = this.#deps;
    const counts = this.#counts;
    registry.gauge("kvs_tls_certificate_expiry_timestamp_seconds", () =>
      Math.floor(tls.credentials.identity.chain.expiresAtMs / 1000),
    );
    registry.gauge(
      "kvs_tls_plain_connections",
      () => [...this.#clients.values()].filter(({ connection }) => !connection.isEncrypted).length,
    );
    registry.total("kvs_tls_reloads_total", () => counts.renewed);
    registry.total("kvs_tls_reload_failures_total", () => counts["not-renewed"]);
    registry.total("kvs_tls_refusals_total", () => counts.refused);
  }
}

function reloadEvent(event: TlsEvent, own: PeerIdentity): AuditEvent {
  const name = nodeNameOf(own) ?? "";
  const isDone = event.type === "renewed";
  return {
    category: "admin",
    action: "reload-certificates",
    principal: { type: "node", name, method: "none", connection: 0, address: "" },
    outcome: isDone ? "ok" : "NET_TLS",
    details: isDone ? { fingerprint: own.fingerprint } : { reason: event.reason },
  };
}

function refusalEvent({ host, identity, reason }: Refusal): AuditEvent {
  const node = nodeNameOf(identity);
  const principal: Principal = {
    type: identity === undefined ? "anonymous" : node === undefined ? "user" : "node",
    name: node ?? identity?.commonName ?? "",
    method: "certificate",
    connection: 0,
    address: host.replace(/^::ffff:(?=\d+\.)/, ""),
  };
  const outcome = "CERTIFICATE_REFUSED";
  return { category: "login", action: "certificate", principal, outcome, details: { reason } };
}
