/**
 * The calls between nodes, beside the messages of Raft. They arrive at the same port as the requests of clients, so each has a
 * proof by which the receiver tells a node from anybody else. send.ts makes the calls over HTTP, and admit.ts checks them.
 *
 * The proofs differ, because a cluster may run without TLS or without logins, and some calls must work even then. Nodes of
 * different releases call each other, so a change of a path, a format or a proof needs a new data format of the cluster.
 *
 * A standby asks its primary by ordinary requests of the client protocol, with a login and rights. Those have their rows in
 * `@kvs/protocol`.
 */
import { type CancelSignal, HTTP_BODY_MAX_BYTES } from "@kvs/env/internal";
import { type Principal, WIRE_PATH } from "@kvs/protocol/internal";
import * as z from "zod/mini";
import { type UsageReport, type WriteQuestion } from "./call-messages.ts";
import { PRINCIPAL, SITE_MESSAGE, USAGE_REPORT, WRITE_QUESTION } from "./call-schemas.ts";
import { type SiteMessage } from "./site-messages.ts";

/** What the sender of a call must show. */
export type Proof =
  /** What a user would need: the right `cluster`, which every node's certificate gives. The routes of HTTP check it. */
  | "login"
  /**
   * The certificate of a member or read replica that holds data. A node that was removed keeps its certificate until somebody
   * revokes it, so the name must also be on the cluster's lists.
   */
  | "data-node"
  /** As `data-node` where a login is needed. Elsewhere anybody may call, and counts as anonymous. Users are refused. */
  | "data-node-if-login-needed"
  /**
   * The message names another node of the receiver's site. As in Raft, the sender has that node's certificate where TLS is on,
   * and otherwise needs only to reach the port. A web page is never a node, even if its origin may use the server.
   */
  | "site-member"
  /** An HMAC with the key of the login tokens, which only nodes with the cluster's data have. It needs no TLS. */
  | "signature"
  /**
   * A token of `addNode`, until the cluster knows the node. `Membership` and `ReplicaService` check it. Where TLS is on, a read
   * replica also needs the certificate of its name.
   */
  | "join-token"
  /** The name of a node that may follow, proven by its certificate or its secret. `CommitStreamServer` checks it. */
  | "listed-follower";

/** A call that is one exchange of HTTP. The body of a request is bounded by `HTTP_BODY_MAX_BYTES`, as all bodies are. */
export interface HttpCall<Message, P extends Proof = Proof> {
  /** `relayed`: the call has the method of the client's request, and its path, which lies below `path`. */
  readonly method: "GET" | "POST" | "relayed";
  readonly path: string;
  readonly format: MessageFormat;
  readonly schema: z.ZodMiniType<Message>;
  readonly answerBytesMax: number;
  /** How long the sender waits for the whole answer. */
  readonly timeoutMs: (outgoing: Outgoing<Message>) => number;
  readonly proof: P;
}

/**
 * Where a message travels, and how. `json` and `document` are the body, `query` is the query of the URL, and `header` is a
 * document in base64 in `FORWARDED_HEADER`.
 */
export type MessageFormat = "json" | "document" | "query" | "header";

export const FORWARDED_HEADER = "kvs-forwarded";

/** What the sender of a call hands to `send`. */
export interface Outgoing<Message> {
  readonly message: Message;
  /** Needed for the proof `signature`. */
  readonly key?: Uint8Array | undefined;
  /** Needed for the method `relayed`. */
  readonly relayed?: RelayedRequest;
}

/** The request of a client that a node passes on. */
interface RelayedRequest {
  readonly method: string;
  /** The path and the query. */
  readonly target: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Uint8Array;
  /** The server's limit of this name, from which the deadlines of the HTTP API follow. */
  readonly handshakeTimeoutMs: number;
  /** Closes the connection to the other node, which then cancels the request too. */
  readonly signal?: CancelSignal | undefined;
}

/** A call over a WebSocket that stays open. Its protocol has its own messages and timeouts. */
interface ConnectionCall {
  readonly path: string;
  readonly proof: Proof;
}

interface NodeCalls {
  /** Asks what a node knows of its cluster; see ask-node.ts. */
  readonly status: HttpCall<string, "login">;
  /** Has the leader run a pipeline that writes; see gateway/forwarded-writes.ts. */
  readonly forwardedWrite: HttpCall<WriteQuestion, "data-node-if-login-needed">;
  /** Passes a request of the HTTP API on, with its caller; see gateway/http-forwarding.ts. */
  readonly forwardedRequest: HttpCall<Principal, "data-node">;
  /** Tells another node of the site about its role; see standby/site-peers.ts. */
  readonly site: HttpCall<SiteMessage, "site-member">;
  /** Brings what tenants have used to the leader; see tenants/usage-reports.ts. */
  readonly usage: HttpCall<UsageReport, "signature">;
  /** A read replica reports to the leader; see replicas/replica-messages.ts. */
  readonly replicaReport: ConnectionCall;
  /** A standby node or a read replica reads the stream of commits; see follow/commit-stream-server.ts. */
  readonly follow: ConnectionCall;
  /** A new node asks to become a member; see replication/membership/membership.ts. */
  readonly join: ConnectionCall;
}

/** After this long without a question or an answer about a forwarded write, the other node counts as gone. */
export const WRITE_SILENT_MS = 20_000;

export const NODE_CALLS: NodeCalls = {
  status: {
    method: "GET",
    path: "/cluster",
    format: "query",
    schema: z.string(),
    answerBytesMax: 256 << 10, // enough for the status of the largest cluster
    timeoutMs: () => 1000, // a healthy node answers well within this time
    proof: "login",
  },
  forwardedWrite: {
    method: "POST",
    path: "/cluster/write",
    format: "document",
    schema: WRITE_QUESTION,
    answerBytesMax: HTTP_BODY_MAX_BYTES,
    timeoutMs: () => WRITE_SILENT_MS,
    proof: "data-node-if-login-needed",
  },
  forwardedRequest: {
    method: "relayed",
    path: "/v1",
    format: "header",
    schema: PRINCIPAL,
    answerBytesMax: 4 * HTTP_BODY_MAX_BYTES, // the largest document, as JSON
    // This is more than the receiver's deadline, and less than the time after which the network hangs up on the client.
    timeoutMs: ({ relayed }) => Math.ceil(2.8 * relayed!.handshakeTimeoutMs),
    proof: "data-node",
  },
  site: {
    method: "POST",
    path: "/cluster/site",
    format: "json",
    schema: SITE_MESSAGE,
    answerBytesMax: HTTP_BODY_MAX_BYTES,
    // A healthy node tells its state at once. The other requests may include a short catch-up.
    timeoutMs: ({ message }) => (message.request.type === "state" ? 1000 : 8000),
    proof: "site-member",
  },
  usage: {
    method: "POST",
    path: "/cluster/usage",
    format: "document",
    schema: USAGE_REPORT,
    answerBytesMax: HTTP_BODY_MAX_BYTES,
    timeoutMs: () => 3000,
    proof: "signature",
  },
  replicaReport: { path: "/replica", proof: "join-token" },
  follow: { path: WIRE_PATH, proof: "listed-follower" },
  join: { path: WIRE_PATH, proof: "join-token" },
};

/** The path of the connections of read replicas, beside those of clients and members. */
export const REPLICA_PATH: string = NODE_CALLS.replicaReport.path;
