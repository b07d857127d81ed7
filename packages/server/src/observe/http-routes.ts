import { encodeUtf8 } from "@kvs/codec/internal";
import { type HttpRequest, type HttpResponse, type KvsError } from "@kvs/env";
import { type ClusterStatus, clusterStatusDocument, retryAfterMsOf } from "@kvs/protocol/internal";
import { type HttpOperation } from "../login/http-login.ts";
import { type HealthReport } from "./health.ts";

/** What the routes show. */
export interface RouteSources {
  /** Why the caller may not see this; `undefined` if it may. */
  readonly refusalOf: (operation: HttpOperation) => Promise<KvsError | undefined>;
  readonly health: () => Promise<HealthReport>;
  readonly cluster: () => ClusterStatus;
  /** Why no new requests are taken; `undefined` if they are. */
  readonly notReady: () => Promise<string | undefined>;
  /** All metrics, as text. */
  readonly metrics: () => Promise<string>;
}

/**
 * Answers plain HTTP: `GET /health` (200, or 503 if unhealthy), `GET /ready` (200 or 503),
 * `GET /cluster` (the cluster as this node sees it), `GET /metrics`, each also with HEAD, and with a slash at
 * the end. All else is 404, and other methods 405.
 *
 * `/ready` is open to all, and so is the status of `/health` to a caller without credentials or without the right.
 */
export async function answerHttp(
  request: HttpRequest,
  sources: RouteSources,
): Promise<HttpResponse> {
  const path = request.path.replace(/(?<=.)\/$/, "");
  const isKnown = ["/health", "/ready", "/cluster", "/metrics"].includes(path);
  if (!isKnown)
    return text(404, "not found; the available paths are /health, /ready, /cluster and /metrics\n");
  // The network leaves the body out of what it answers to a HEAD.
  if (request.method !== "GET" && request.method !== "HEAD") {
    return text(405, "method not allowed; use GET or HEAD\n", { allow: "GET, HEAD" });
  }
  if (path === "/ready") {
    const why = await sources.notReady();
    return why === undefined ? text(200, "ready\n") : text(503, `${why}\n`);
  }
  const operation = path.slice(1) as HttpOperation;
  const refusal = await sources.refusalOf(operation);
  if (operation === "health" && (refusal === undefined || refusal.code === "FORBIDDEN")) {
    return answerHealth(await sources.health(), refusal === undefined);
  }
  if (refusal !== undefined) return refuse(refusal);
  if (operation === "cluster") return json(200, clusterStatusDocument(sources.cluster()));
  return text(200, await sources.metrics(), {
    "content-type": "text/plain; version=0.0.4; charset=utf-8",
  });
}

function answerHealth(report: HealthReport, isInFull: boolean): HttpResponse {
  const { status, insecure } = report;
  return json(status === "unhealthy" ? 503 : 200, isInFull ? report : { status, insecure });
}

function refuse(error: KvsError): HttpResponse {
  const body = `${error.message}\n`;
  const waitMs = retryAfterMsOf(error);
  if (waitMs !== undefined)
    return text(429, body, { "retry-after": `${Math.ceil(waitMs / 1000)}` });
  if (error.retryable) return text(503, body, { "retry-after": "1" });
  if (error.code === "FORBIDDEN") return text(403, body);
  return text(401, body, {
    "www-authenticate": 'Basic realm="KVS", charset="UTF-8", Bearer realm="KVS"',
  });
}

function json(status: number, value: unknown): HttpResponse {
  const headers = new Map([["content-type", "application/json"]]);
  return { status, headers, body: encodeUtf8(`${JSON.stringify(value)}\n`) };
}

/** Status 403, for a client behind a proxy. Any other client only sees its socket close. */
export function refuseAddress(): HttpResponse {
  return text(403, "this address is blocked by the setting network.allow or network.deny\n");
}

/** Status 403, for a request that has come through a proxy. */
export function refuseProxied(reason: string): HttpResponse {
  return text(403, `${reason}\n`);
}

/** Status 403, for a web page that may not use the server. */
export function refusePage(): HttpResponse {
  return text(
    403,
    "this web page is not allowed to use the server; add its origin to the setting allowed_origins\n",
  );
}

function text(
  status: number,
  body: string,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  const all = { "content-type": "text/plain; charset=utf-8", ...headers };
  return { status, headers: new Map(Object.entries(all)), body: encodeUtf8(body) };
}
