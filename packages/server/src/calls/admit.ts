/**
 * Decides whether a call over HTTP comes from a node. `Proof` in node-calls.ts states the rules.
 *
 * 1. A message is decoded only after its proof has held, so strangers reach no decoder. The exception is `site-member`, whose
 *    message has the name that the certificate must match.
 * 2. `Server` keeps the clients of a proxy away from the paths of nodes before any of this runs.
 */
import { decodeBase64, decodeDocument, decodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type HttpRequest, isKvsError, unreachable } from "@kvs/env/internal";
import { type ClusterStatus, type Principal } from "@kvs/protocol";
import type * as z from "zod/mini";
import { originIn } from "../base/web-origins.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { nodeNameOf } from "../tls/node-identity.ts";
import { FORWARDED_HEADER, type HttpCall, type MessageFormat } from "./node-calls.ts";
import { verified } from "./signature.ts";

/** What the receiver knows to check each kind of proof. */
type Receiver<Message> =
  | { readonly proof: "data-node"; readonly cluster: KnownCluster }
  | {
      readonly proof: "data-node-if-login-needed";
      readonly cluster: KnownCluster;
      /** Who the sender is to `Logins.withoutCredentials`. It is anonymous only where no login is needed. */
      readonly sender: Principal;
    }
  | {
      readonly proof: "site-member";
      /** The name that the sender gives itself. */
      readonly senderOf: (message: Message) => string;
      /** Whether another node of the receiver's site has this name. */
      readonly isOfSite: (name: string) => boolean;
      readonly tls: NetworkTls | undefined;
    }
  | {
      readonly proof: "signature";
      readonly environment: Environment;
      /** `undefined` while the cluster has no accounts. */
      readonly key: Uint8Array | undefined;
    };

export interface KnownCluster {
  status(): ClusterStatus;
}

/** The status of a refusal is 403 if the proof is missing, and 400 if the message is malformed. */
type Verdict<Message> =
  | { readonly type: "admitted"; readonly message: Message }
  | { readonly type: "refused"; readonly status: 400 | 403 };

/** Checks the proof of a call, and reads its message. The compiler holds `receiver` to the proof that the call's row names. */
export function admit<Message, P extends Receiver<Message>["proof"]>(
  call: HttpCall<Message, P>,
  request: HttpRequest,
  receiver: Receiver<NoInfer<Message>> & { readonly proof: NoInfer<P> },
): Verdict<Message> {
  const bytes = provenBytes(call.path, request, receiver);
  if (bytes === undefined) return { type: "refused", status: 403 };
  const message = readMessage(call.format, call.schema, bytes);
  if (message === undefined) return { type: "refused", status: 400 };
  const isProven = isNamedSender(message, request, receiver);
  return isProven ? { type: "admitted", message } : { type: "refused", status: 403 };
}

/** Whether a request has the method and the path of a call. */
export function isCall(
  call: Pick<HttpCall<unknown>, "method" | "path">,
  { method, path }: HttpRequest,
): boolean {
  return path === call.path && method === call.method;
}

/** The bytes of the message; `undefined` if the sender lacks the proof. */
function provenBytes<Message>(
  path: string,
  request: HttpRequest,
  receiver: Receiver<Message>,
): Uint8Array | undefined {
  const { headers, identity, body } = request;
  switch (receiver.proof) {
    case "data-node": {
      const [header, name] = [headers.get(FORWARDED_HEADER), nodeNameOf(identity)];
      if (header === undefined || name === undefined) return undefined;
      return holdsData(receiver.cluster, name) ? decodeBase64(header) : undefined;
    }
    case "data-node-if-login-needed": {
      const { type, name } = receiver.sender;
      const isProven = type === "node" ? holdsData(receiver.cluster, name) : type === "anonymous";
      return isProven ? body : undefined;
    }
    case "site-member":
      return originIn(headers) === undefined ? body : undefined;
    case "signature": {
      const { environment, key } = receiver;
      return key && verified({ environment, key, path }, body);
    }
    default:
      return unreachable(receiver);
  }
}

/** The rest of the proof `site-member`, which needs the decoded message. The other proofs are complete before that. */
function isNamedSender<Message>(
  message: Message,
  request: HttpRequest,
  receiver: Receiver<Message>,
): boolean {
  if (receiver.proof !== "site-member") return true;
  const name = receiver.senderOf(message);
  return receiver.isOfSite(name) && receiver.tls?.isMember(request, name) !== false;
}

/** `undefined` if the bytes are not of the format, or the value is not of the schema. */
export function readMessage<Message>(
  format: MessageFormat,
  schema: z.ZodMiniType<Message>,
  bytes: Uint8Array,
): Message | undefined {
  let value: unknown;
  try {
    value = format === "json" ? JSON.parse(decodeUtf8(bytes)) : decodeDocument(bytes);
  } catch (error) {
    if (format === "json" || isKvsError(error)) return undefined;
    throw error;
  }
  return schema.safeParse(value).data;
}

function holdsData(cluster: KnownCluster, name: string): boolean {
  return nodesWithData(cluster.status()).some((node) => node.name === name);
}

/** The nodes whose word counts when they name a caller. */
export function nodesWithData({
  members,
  replicas = [],
}: ClusterStatus): readonly { readonly name: string; readonly address: string }[] {
  return [...members.filter(({ role }) => role !== "witness"), ...replicas];
}
