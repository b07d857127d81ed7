import { type HttpRequest, type HttpResponse } from "@kvs/env";
import { type CheckStatus } from "./check-status.ts";
import { type Metrics } from "./metrics.ts";

/**
 * A feature that runs beside the requests of clients, such as the backup or the metering of tenants. `Server` knows only
 * this interface, and calls each method of all its services in turn. server/services.ts lists them.
 */
export interface Service {
  /** The server calls it once, before it listens. */
  addMetrics(registry: Metrics): void;
  /** The service's part of `GET /health`; `undefined` if it has nothing to report. */
  health(): ServiceHealth | undefined;
  /** Answers a call of another node; `undefined` if the request is not for this service. */
  answerNode(request: HttpRequest): Promise<HttpResponse> | undefined;
  /** The server calls it a few times a second, until it begins to close. */
  sweep(nowMs: number): void;
  /** The server calls it after its last client has gone. `undefined` if there is nothing to wait for. */
  close(): Promise<unknown> | undefined;
}

export interface ServiceHealth {
  /** The report has `check` under this name among its checks, and `details` under this name at its top. */
  readonly name: string;
  readonly check: CheckStatus;
  readonly details: object;
  /** Set by a service that brings the node's data in the place of Raft. */
  readonly replication?: ReplicationStatus;
}

export type ReplicationStatus = "single" | "healthy" | "lagging" | "broken";

/** A service that does nothing. Others spread it, and replace the methods that they need. */
export const IDLE_SERVICE: Service = {
  addMetrics: () => undefined,
  health: () => undefined,
  answerNode: () => undefined,
  sweep: () => undefined,
  close: () => undefined,
};
