/**
 * What a server offers to the gateway that answers HTTP under `/v1` on its own port. The server keeps logins, limits, memory,
 * guards and the rule for web pages. The gateway knows the routes, and calls for each request, in this order:
 *
 *   begin ─▶ open …, or forward ─▶ the server finishes the exchange with the answer
 *
 * Data are reached only through `open`, whose executors stand behind all guards.
 */
import type { CancelSignal, HttpRequest, HttpResponse, KvsError, Outcome, Span } from "@kvs/env";
import { protocolError } from "../base/protocol-error.ts";
import type { Principal } from "../base/principal.ts";
import type { CursorCharge } from "../executors/request-scope.ts";
import type { ShareOwned } from "../data/transaction-options.ts";
import type { GatewayCommandKind, GatewayUse } from "./gateway-host.ts";

export interface HttpGateway {
  /** The longest body that it takes, and its error for a longer one, which the server then does not keep. Default: any. */
  readonly bodyLimit?: { readonly bytesMax: number; errorFor(length: number): KvsError };
  /** Gives every `KvsError` as an answer. A rejection is a bug. */
  answer(exchange: HttpExchange): Promise<HttpResponse>;
  /** The answer to a request that the server refuses. */
  refuse(request: HttpRequest, error: KvsError): HttpResponse;
  /** Ends what has expired. Called a few times a second. */
  sweep(nowMs: number): void;
  /** Ends all cursors, transactions and streams. */
  close(): Promise<void>;
}

/** One request and its answer. */
export interface HttpExchange extends ShareOwned {
  readonly request: HttpRequest;
  /** Of the node that serves it. */
  readonly nodeName: string;
  /** The name of the leader, if that is another node and this request may be forwarded to it. */
  readonly otherLeader: string | undefined;
  /** By `Clock.monotonicMs`. Soon after it, the network hangs up. */
  readonly deadlineMs: number;
  /** Set at the deadline, unless the exchange has finished. */
  readonly timeout: CancelSignal;
  /** As `RequestScope.callerGone`, with the reason `CANCELED`, unless the exchange has finished. */
  readonly callerGone: CancelSignal;
  /** Set with `timeout` or `callerGone`. */
  readonly signal: CancelSignal;
  /** From `begin` on, if the request is sampled. */
  readonly span?: Span | undefined;
  /**
   * Checks the credentials, and waits for the request's turn. Called once.
   *
   * @param name For metrics: one of a fixed list.
   * @throws {KvsError} as `GatewayClient.begin`; `NOT_LEADER` on a witness.
   */
  begin(kind: Exclude<GatewayCommandKind, "greeting">, name: string): Promise<HttpCaller>;
  /** For a new cursor of the caller, after `begin`. */
  newCursorCharge?(): CursorCharge | undefined;
  /**
   * Has another member answer a request for the caller. A request that was forwarded is not forwarded again.
   *
   * @param request What differs from this one.
   * @returns `undefined` if that member was not reached, or has not taken the request: nothing happened.
   * @throws {KvsError} `NOT_LEADER` with the outcome `unknown`: the member was lost before it answered.
   */
  forward(
    member: string,
    request?: Partial<Pick<HttpRequest, "method" | "path" | "query" | "body">>,
  ): Promise<HttpResponse | undefined>;
}

/** A principal at one address. Its requests share it, as those of a connection do. */
export interface HttpCaller {
  readonly principal: Principal;
  readonly roles: readonly string[];
  /** As `GatewayClient.owner`. */
  readonly owner: string;
  /** Why its login has ended, if it has. What was opened for it must then be released. */
  readonly refusal: KvsError | undefined;
  /** As `GatewayClient.open`. */
  open(database: string): GatewayUse | Promise<GatewayUse>;
  /** Whether it may read the documents of a collection now, or without one the keys of the database. */
  mayRead(database: string, collection: string | undefined): boolean;
  /**
   * Whether its roles allow any change in a collection, or without one anywhere in the database.
   *
   * @throws {KvsError} `BAD_DATABASE_NAME`.
   */
  mayWrite(database: string, collection: string | undefined): boolean;
  /** A token that stands for the password with which the request has logged in. @throws {KvsError} `FORBIDDEN` without one. */
  newToken(request: HttpRequest): Promise<{ readonly token: string; readonly expiresAtMs: number }>;
  /**
   * Ends the caller's token on this node, until the node restarts.
   *
   * @returns The other nodes that accept it.
   * @throws {KvsError} `FORBIDDEN` if the caller has no token.
   */
  logOut(): readonly string[];
  /** Ends the token permanently, on all nodes. Call it after `logOut`. @throws {KvsError} `NOT_LEADER`, and as a write. */
  storeLogout(): Promise<void>;
}

/** The error of an exchange that has passed its deadline. */
export function tooLateForHttp(outcome: Outcome = "none"): KvsError {
  const message =
    "the request exceeded the time limit for HTTP requests; narrow the request, or use a KVS client";
  return protocolError("DEADLINE_EXCEEDED", message, { outcome });
}
