/**
 * Sends the rare requests that need a response: to join, to remove a member, to transfer leadership, and to check an id.
 *
 * They are HTTP requests to the port of the Raft transport, because a node that joins or was removed has no place in that
 * transport. Each can be repeated safely.
 */
import {
  type Environment,
  isKvsError,
  KvsError,
  type Outcome,
  withoutCode,
} from "@kvs/env/internal";

import { type NodeId } from "../core/ids.ts";
import { describeNetworkError } from "../driver/peer-link.ts";
import { type NodeIdentity } from "./entries.ts";
import { type ServiceSettings } from "./options.ts";
import { retry, type RetryOptions } from "./retry.ts";
import { messageOf, outcomeUnknown, timedOut } from "./service-error.ts";
import { decodeValue, encodeValue } from "./values.ts";

export const ADMIN_PATH = "/kvs-raft/1";
/** A silent node must leave time to ask the others. */
const ATTEMPT_MS = 2000;

export type AdminRequest =
  | ({ readonly type: "join" } & NodeIdentity)
  | {
      readonly type: "check";
      readonly origin: number;
      readonly cluster: number;
      readonly node: NodeId;
      readonly folder: number;
    }
  | { readonly type: "remove"; readonly cluster: number; readonly node: NodeId }
  /** Without `to`, any node but `node` is to lead. */
  | {
      readonly type: "transfer";
      readonly cluster: number;
      readonly node: NodeId;
      readonly to: NodeId | undefined;
    };

/** The group of the node that has answered a join or a check. */
export interface PeerResult {
  readonly cluster: number;
  /** Whether that node has never seen a term. Only a check tells. */
  readonly isNew?: boolean;
  readonly addresses: ReadonlyMap<NodeId, string>;
}

export type AdminResponse =
  | { readonly type: "result"; readonly result: PeerResult | undefined }
  | {
      readonly type: "error";
      readonly code: string;
      readonly message: string;
      readonly outcome: Outcome;
      readonly retryable: boolean;
      readonly leaderAddress: string | undefined;
    };

export class AdminClient {
  readonly #environment: Environment;
  readonly #tls: ServiceSettings["tls"];

  constructor(environment: Environment, tls: ServiceSettings["tls"]) {
    this.#environment = environment;
    this.#tls = tls;
  }

  /**
   * Asks the nodes in turn, and follows their hints, until the leader has executed the request.
   *
   * @param what Names the request in errors.
   * @param addresses Called for each attempt. It must return at least one address.
   * @throws {KvsError} `RAFT_TIMEOUT`, `RAFT_UNDECIDED`, or the leader's refusal.
   */
  callLeader(
    request: AdminRequest,
    {
      what,
      addresses,
      ...limits
    }: Omit<RetryOptions, "expired"> & { what: string; addresses: () => readonly string[] },
  ): Promise<PeerResult | undefined> {
    let attempts = 0;
    let unknownCount = 0;
    let hint: string | undefined;
    const problems = new Map<string, string>();
    const expired = (): KvsError => {
      const why =
        [...problems].map((problem) => problem.join(": ")).join("; ") || "no node responded";
      if (unknownCount === 0) return timedOut(what, limits.timeoutMs, why);
      return outcomeUnknown(`${what} timed out after ${limits.timeoutMs} ms`, why);
    };
    const calling = retry(this.#environment.clock, { ...limits, expired }, async () => {
      const known = addresses();
      const address = hint ?? known[attempts++ % known.length]!;
      unknownCount++;
      const response = await this.call(address, request);
      if (response.type === "result") return response.result;
      const { code, message, outcome } = response;
      if (outcome === "none") unknownCount--;
      // A hint that led to another hint may be a circle.
      hint = hint === undefined ? response.leaderAddress : undefined;
      problems.set(address, message);
      const retryable = response.retryable || outcome === "unknown" || TRY_ANOTHER.includes(code);
      throw new KvsError(code, message, { outcome, retryable });
    });
    return calling.catch((error: unknown) => {
      const isInterrupted = [limits.signal, limits.stopped].some(
        (signal) => signal?.aborted === true && signal.reason === error,
      );
      if (!isInterrupted || unknownCount === 0) throw error;
      throw outcomeUnknown(`${what} was interrupted`, messageOf(error), error);
    });
  }

  /** One attempt. A failure of the network comes back as a retryable error response. */
  async call(
    address: string,
    request: AdminRequest,
    timeoutMs: number = ATTEMPT_MS,
  ): Promise<AdminResponse> {
    const tls = this.#tls;
    const url = `${tls === undefined ? "http" : "https"}://${address}${ADMIN_PATH}`;
    const options = { method: "POST", body: encodeValue("a request", request), timeoutMs };
    try {
      const { status, body } = await this.#environment.network.request(url, {
        ...options,
        ...(tls && { tls }),
      });
      if (status === 200 && body !== undefined) return decodeValue(body) as AdminResponse;
      const message =
        `unexpected HTTP status ${status}; ` +
        "check the address, and that either all nodes use TLS or none do";
      // A handler that has thrown, or a proxy that has lost the response, reports a server error.
      const outcome = status >= 500 ? "unknown" : "none";
      return errorResponse(new KvsError("NET_REJECTED", message, { outcome, retryable: true }));
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const { code, outcome } = error;
      const message = withoutCode({ code, message: describeNetworkError(error) });
      return errorResponse(new KvsError(code, message, { outcome, retryable: true }));
    }
  }
}

/** These say something about the node that was asked, not about the request. */
const TRY_ANOTHER = ["RAFT_STOPPED", "RAFT_OTHER_GROUP"];

export function errorResponse(error: KvsError, leaderAddress?: string): AdminResponse {
  const { code, outcome, retryable } = error;
  return { type: "error", code, message: withoutCode(error), outcome, retryable, leaderAddress };
}
