/**
 * Passes a request of the HTTP API to another member: a write to the leader, and a step of a cursor or a transaction to the
 * node that has it. A redirect would not do. `curl` and `fetch` drop the credentials when they follow one to another host,
 * and a client behind a load balancer may not reach that host at all.
 *
 * 1. The header `KVS-Forwarded` names the principal. It is believed only from the certificate of a member or read replica that holds data.
 * 2. Without TLS a member cannot prove who it is, so the caller's credentials go along and are checked again. Credentials that
 *    arrived encrypted are never sent on. With the credentials goes the caller's address, in `X-Forwarded-For`.
 * 3. A request is forwarded once, and only to an address in the lists of members and read replicas.
 * 4. A request counts as not executed only if the network says that it was not sent, or the member has refused it.
 */
import {
  type HttpRequest,
  type HttpResponse,
  type KvsError,
  type Span,
  isKvsError,
} from "@kvs/env";
import { type Principal, protocolError } from "@kvs/protocol/internal";
import { type KnownCluster, admit, nodesWithData } from "../calls/admit.ts";
import { FORWARDED_HEADER, NODE_CALLS } from "../calls/node-calls.ts";
import { send } from "../calls/send.ts";
import { FORWARDED_FOR } from "../limits/trusted-proxies.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";

const REQUEST_HEADERS = ["if-match", "if-none-match", "idempotency-key", "traceparent"];
/** Of the connection between the nodes, and not of the answer. */
const HOP_HEADERS = ["connection", "keep-alive", "transfer-encoding", "content-length", "date"];
/** The only server error with which a port refuses a request before its handler has run. */
const STATUS_UNAVAILABLE = 503;

export function isForwarded({ headers }: HttpRequest): boolean {
  return headers.has(FORWARDED_HEADER);
}

/**
 * The principal for which a member asks; `undefined` if the request does not come from a member that has proven it.
 *
 * @throws {KvsError} `UNAUTHENTICATED` if such a member has sent a malformed principal.
 */
export function forwardedPrincipal(
  cluster: KnownCluster,
  request: HttpRequest,
): Principal | undefined {
  if (!isForwarded(request)) return undefined;
  const admitted = admit(NODE_CALLS.forwardedRequest, request, { proof: "data-node", cluster });
  if (admitted.type === "admitted") return admitted.message;
  if (admitted.status === 403) return undefined;
  // The request would otherwise run with the rights of the node that has sent it.
  throw protocolError(
    "UNAUTHENTICATED",
    `the header ${FORWARDED_HEADER} does not identify a caller`,
  );
}

interface Forwarding {
  readonly member: string;
  readonly principal: Principal;
  readonly request: HttpRequest;
  /** The parent of the member's span. Without one, the caller's `traceparent` is passed on. */
  readonly span?: Span | undefined;
}

/** As `HttpExchange.forward`. */
export async function forwardRequest(
  { cluster, amongNodes, limits, tlsListener }: GatewayDependencies,
  { member, principal, request, span }: Forwarding,
): Promise<HttpResponse | undefined> {
  const address = nodesWithData(cluster.status()).find(({ name }) => name === member)?.address;
  if (address === undefined || isForwarded(request)) return undefined;
  const { method, path, query, body, signal } = request;
  const headers = headersFor(request, principal);
  if (span !== undefined) headers.set("traceparent", span.traceparent);
  const { handshakeTimeoutMs } = limits;
  const relayed = {
    method,
    target: escaped(path, query),
    headers,
    body,
    handshakeTimeoutMs,
    signal,
  };
  // By rule 2 the JWT itself goes along, and the headers may have no room for its payload twice.
  const { claims: _claims, ...withoutClaims } = principal;
  let answer: HttpResponse;
  try {
    answer = await send(amongNodes, NODE_CALLS.forwardedRequest, address, {
      message: tlsListener === undefined ? withoutClaims : { ...principal },
      relayed,
    });
  } catch (error) {
    if (!isKvsError(error)) throw error;
    if (error.outcome === "none") return undefined;
    throw outcomeUnknown(
      `the connection to ${member} was lost before that node responded`,
      request,
      error,
    );
  }
  // Every response of the API has this header. Any other response comes from the member's port.
  if (answer.headers?.has("x-content-type-options") === true) return passedOn(answer);
  if (isRefusal(answer)) return undefined;
  throw outcomeUnknown(`${member} failed while it executed the request`, request);
}

function isRefusal({ status }: HttpResponse): boolean {
  return status < 500 || status === STATUS_UNAVAILABLE;
}

function outcomeUnknown(
  problem: string,
  { method, headers }: HttpRequest,
  cause?: KvsError,
): KvsError {
  const message = `${problem}; retry the request if it is read-only or has an Idempotency-Key`;
  const retryable = method === "GET" || headers.has("idempotency-key");
  return protocolError("NOT_LEADER", message, { outcome: "unknown", retryable, cause });
}

function headersFor(
  { headers: given, isEncrypted }: HttpRequest,
  principal: Principal,
): Map<string, string> {
  const headers = new Map<string, string>();
  for (const name of isEncrypted ? REQUEST_HEADERS : [...REQUEST_HEADERS, "authorization"]) {
    const value = given.get(name);
    if (value !== undefined) headers.set(name, value);
  }
  if (!isEncrypted) headers.set(FORWARDED_FOR, principal.address);
  return headers;
}

function passedOn({ status, headers = new Map(), body }: HttpResponse): HttpResponse {
  const kept = [...headers].filter(([name]) => !HOP_HEADERS.includes(name));
  return { status, headers: new Map(kept), ...(body && { body }) };
}

/**
 * A parser of URLs reads a backslash as a slash, and cuts at `#`. The member must see the same key as this node. The gateway
 * has refused segments that are `.` or `..`, which that parser would resolve.
 */
function escaped(path: string, query: string): string {
  return `${path}?${query}`.replaceAll(/[\\#]/g, encodeURIComponent);
}
