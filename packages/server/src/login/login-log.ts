import { type Environment, type KvsError, type PeerIdentity } from "@kvs/env";
import { type Principal } from "@kvs/protocol";
import { type AuditSink } from "../base/audit-sink.ts";
import { type Metrics } from "../base/metrics.ts";
import { Floods } from "./login-throttle.ts";

/** Where an attempt to log in comes from. */
export interface Origin extends Pick<Principal, "connection" | "address"> {
  /** Of a verified certificate. */
  readonly identity: PeerIdentity | undefined;
  /** The listener, as the audit log names it. */
  readonly action: "login" | "http";
  readonly details: Readonly<Record<string, string>>;
}

/** Who a caller is, or claims to be. */
export type Claim = Omit<Principal, "connection" | "address">;

export const NOBODY: Claim = { type: "anonymous", name: "", method: "none" };

export function principalOf({ connection, address }: Origin, claim: Claim): Principal {
  return { ...claim, connection, address };
}

/** Refusals and unproven nodes that are written down in a second. Strangers must not be able to fill a disk faster. */
const REFUSALS_PER_SECOND = 50;
const NAME_SHOWN_MAX = 128;

/** Counts logins and refusals, and tells the server's log and the audit log of them. */
export class LoginLog {
  readonly floods: Floods;
  readonly #environment: Environment;
  readonly #audit: Pick<AuditSink, "note"> | undefined;
  #acceptedCount = 0;
  #refusedCount = 0;
  #throttledCount = 0;
  #secondBeganMs = -Infinity;
  #writtenCount = 0;
  #omittedCount = 0;

  constructor(environment: Environment, audit: Pick<AuditSink, "note"> | undefined) {
    this.floods = new Floods(environment.clock);
    this.#environment = environment;
    this.#audit = audit;
  }

  addMetrics(registry: Metrics): void {
    registry.total("kvs_logins_total", () => this.#acceptedCount);
    registry.total("kvs_logins_refused_total", () => this.#refusedCount);
    registry.total("kvs_logins_throttled_total", () => this.#throttledCount);
  }

  /** @param outcome `ok`, or the code with which the caller was turned away although it is known. */
  accepted({ action, details }: Origin, principal: Principal, outcome: string = "ok"): void {
    const isVisitor = principal.type === "visitor";
    if (principal.type !== "anonymous" && !isVisitor) this.#acceptedCount++;
    if (!["none", "join"].includes(principal.method)) this.floods.succeeded(principal.address);
    // Anybody can visit, or say that it is a node that joins.
    const omitted = isVisitor || principal.method === "join" ? this.#takeLine() : {};
    if (omitted === undefined) return;
    const all = { ...details, ...omitted };
    this.#audit?.note({ category: "login", action, principal, outcome, details: all });
  }

  loggedOut(principal: Principal): void {
    this.#audit?.note({ category: "login", action: "logout", principal, outcome: "ok" });
  }

  /** What the next line about a stranger says of those left out before it; `undefined` if it is left out itself. */
  #takeLine(): { omitted?: number } | undefined {
    const { clock } = this.#environment;
    if (clock.monotonicMs() - this.#secondBeganMs >= 1000) {
      this.#secondBeganMs = clock.monotonicMs();
      this.#writtenCount = 0;
    }
    if (++this.#writtenCount > REFUSALS_PER_SECOND) {
      this.#omittedCount++;
      return undefined;
    }
    const omitted = this.#omittedCount > 0 ? { omitted: this.#omittedCount } : {};
    this.#omittedCount = 0;
    return omitted;
  }

  /** Returns the error, for the caller to throw. */
  refused(origin: Origin, claim: Claim, error: KvsError): KvsError {
    const { trace } = this.#environment;
    if (error.code === "RATE_LIMITED") {
      this.#throttledCount++;
      this.floods.throttled(origin.address);
    } else this.#refusedCount++;
    const omitted = this.#takeLine();
    if (omitted === undefined) return error;
    const name = claim.name.slice(0, NAME_SHOWN_MAX).toWellFormed();
    const { action, address } = origin;
    const fields = { address, user: name, method: claim.method, code: error.code, ...omitted };
    trace.event("info", "server.login", "a login was refused", fields);
    const principal = principalOf(origin, { ...claim, name });
    const details = { ...origin.details, ...omitted };
    this.#audit?.note({ category: "login", action, principal, outcome: error.code, details });
    return error;
  }
}
