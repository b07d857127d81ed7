import { type DocumentValue, encodeBase64, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type HttpResponse, assert } from "@kvs/env/internal";
import { DIRECT_OPTION } from "../base/proxy-headers.ts";
import { nodeNameOf } from "../tls/node-identity.ts";
import { FORWARDED_HEADER, type HttpCall, type Outgoing } from "./node-calls.ts";
import { signed } from "./signature.ts";

/**
 * Makes a call of `NODE_CALLS`, and gives the answer whatever its status.
 *
 * @param environment From `amongNodes`, which adds this node's certificate and lets only nodes answer.
 * @param address Host and port.
 * @throws {KvsError} At once if the message cannot be encoded. The promise rejects as that of `Network.request`.
 */
export function send<Message>(
  environment: Environment,
  call: HttpCall<Message>,
  address: string,
  outgoing: Outgoing<Message>,
): Promise<HttpResponse> {
  const { target, ...request } = requestOf(environment, call, outgoing);
  const limits = { timeoutMs: call.timeoutMs(outgoing), maxBodyBytes: call.answerBytesMax };
  const headers = new Map(request.headers).set("connection", `close, ${DIRECT_OPTION}`);
  return environment.network.request(`http://${address}${target}`, {
    ...request,
    headers,
    ...limits,
    signal: outgoing.relayed?.signal,
  });
}

/** Whether the named node has given an answer. Without TLS nobody can tell, and every answer counts. */
export function isAnswerOf(name: string, { identity }: HttpResponse): boolean {
  return identity === undefined || nodeNameOf(identity) === name;
}

interface Request {
  readonly method: string;
  /** The path and the query. */
  readonly target: string;
  readonly headers?: ReadonlyMap<string, string>;
  readonly body?: Uint8Array;
}

function requestOf<Message>(
  environment: Environment,
  { method, path, format, proof }: HttpCall<Message>,
  { message, key, relayed }: Outgoing<Message>,
): Request {
  if (format === "query")
    return { method, target: message === "" ? path : `${path}?${String(message)}` };
  const bytes =
    format === "json"
      ? encodeUtf8(JSON.stringify(message))
      : encodeDocument(message as DocumentValue);
  if (format === "header") {
    assert(relayed !== undefined, "a message in a header goes with the request of a client");
    const headers = new Map([[FORWARDED_HEADER, encodeBase64(bytes)], ...relayed.headers]);
    return { method: relayed.method, target: relayed.target, headers, body: relayed.body };
  }
  if (proof !== "signature") return { method, target: path, body: bytes };
  assert(key !== undefined, "the sender of a signed call has the key");
  return { method, target: path, body: signed({ environment, key, path }, bytes) };
}
