/**
 * Passes a request of the HTTP API to another member: a write to the leader, and a step of a cursor or a transaction to the
 * node that has it. A redirect would not do. `curl` and `fetch` drop the credentials when they follow one to another host,
 * and a client behind a load balancer may not reach that host at all.
 *
 * 1. The header `KVS-Forwarded` names the principal. It is believed only from the certificate of a member or read replica that holds data.
 * 2. Without TLS a member cannot prove who it is, so the caller's credentials go along and are checked again. Credentials that
 *    arrived encrypted are never sent on. With the credentials goes the caller's address, in `X-Forwarded-For`.
 * 3. A request is forwarded once, and only to an address in the lists of members and read replicas.
 */
import { decodeBase64, decodeDocument, encodeBase64, encodeDocument } from "@kvs/codec";
import {
  HTTP_BODY_MAX_BYTES,
  type HttpRequest,
  type HttpResponse,
  type Span,
  isKvsError,
} from "@kvs/env";
import { type Principal, protocolError } from "@kvs/protocol";
import { FORWARDED_FOR } from "../limits/trusted-proxies.ts";
import { nodeNameOf } from "../tls/node-identity.ts";
import { nodesWithData } from "./forwarded-writes.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";

const FORWARDED = "kvs-forwarded";
const REQUEST_HEADERS = ["if-match", "if-none-match", "idempotency-key", "traceparent"];
/** Of the connection between the nodes, and not of the answer. */
const HOP_HEADERS = ["connection", "keep-alive", "transfer-encoding", "content-length", "date"];
/** More than the member's deadline, and less than the time after which the network hangs up on the caller. */
const TIMEOUT_HANDSHAKES = 2.8;
/** The largest document, as JSON. */
const ANSWER_BYTES_MAX: number = 4 * HTTP_BODY_MAX_BYTES;
/** These errors come before a connection stands. */
const NOT_SENT = ["NET_REFUSED", "NET_TLS"];

export function isForwarded({ headers }: HttpRequest): boolean {
  return headers.has(FORWARDED);
}

/** The principal for which a member asks; `undefined` if the request does not come from a member that has proven it. */
export function forwardedPrincipal(
  { cluster }: GatewayDependencies,
  { headers, identity }: HttpRequest,
): Principal | undefined {
  const header = headers.get(FORWARDED);
  const sender = header === undefined ? undefined : nodeNameOf(identity);
  if (sender === undefined) return undefined;
  // A node that was removed keeps its certificate until somebody revokes it.
  if (!nodesWithData(cluster.status()).some(({ name }) => name === sender)) return undefined;
  const bytes = decodeBase64(header!);
  return bytes && (decodeDocument(bytes) as unknown as Principal);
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
  { cluster, amongNodes, limits }: GatewayDependencies,
  { member, principal, request, span }: Forwarding,
): Promise<HttpResponse | undefined> {
  const address = nodesWithData(cluster.status()).find(({ name }) => name === member)?.address;
  if (address === undefined || isForwarded(request)) return undefined;
  const { method, path, query, body } = request;
  const headers = headersFor(request, principal);
  if (span !== undefined) headers.set("traceparent", span.traceparent);
  const timeoutMs = Math.ceil(TIMEOUT_HANDSHAKES * limits.handshakeTimeoutMs);
  const options = { method, headers, body, timeoutMs, maxBodyBytes: ANSWER_BYTES_MAX };
  let answer: HttpResponse;
  try {
    answer = await amongNodes.network.request(`http://${address}${escaped(path, query)}`, options);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    if (error.outcome === "none" || NOT_SENT.includes(error.code)) return undefined;
    const message = `${member} was lost before it answered; repeat the request if it reads or has an Idempotency-Key`;
    const retryable = method === "GET" || headers.has("idempotency-key");
    throw protocolError("NOT_LEADER", message, { outcome: "unknown", retryable, cause: error });
  }
  return passedOn(answer);
}

function headersFor(
  { headers: given, isEncrypted }: HttpRequest,
  principal: Principal,
): Map<string, string> {
  const headers = new Map([[FORWARDED, encodeBase64(encodeDocument({ ...principal }))]]);
  for (const name of isEncrypted ? REQUEST_HEADERS : [...REQUEST_HEADERS, "authorization"]) {
    const value = given.get(name);
    if (value !== undefined) headers.set(name, value);
  }
  if (isEncrypted !== true) headers.set(FORWARDED_FOR, principal.address);
  return headers;
}

function passedOn({ status, headers, body }: HttpResponse): HttpResponse | undefined {
  // Every answer of the API has this header. A member of an earlier release, or one with the API off, has done nothing.
  if (headers?.has("x-content-type-options") !== true) return undefined;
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
