/**
 * Carries what the nodes of one site say to each other about its role, as the call `site` of calls/node-calls.ts. Every
 * message has the state of its sender, so news spreads by asking as well as by being asked.
 */
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type HttpRequest, type HttpResponse, isKvsError } from "@kvs/env";
import { type NodeRecord } from "@kvs/protocol";
import { admit, isCall, readMessage } from "../calls/admit.ts";
import { SITE_ANSWER } from "../calls/call-schemas.ts";
import { NODE_CALLS } from "../calls/node-calls.ts";
import { isAnswerOf, send } from "../calls/send.ts";
import { type PeerAnswer, type PeerRequest, type PeerState } from "../calls/site-messages.ts";
import { type NetworkTls } from "../tls/network-tls.ts";

export interface SitePeersDependencies {
  /** That in which a node dials other nodes. */
  readonly environment: Environment;
  readonly tls: NetworkTls | undefined;
  /** What a peer must show to follow this node. Only requests carry it, because they go to the members' addresses. */
  readonly secret?: string;
  readonly state: () => PeerState;
  readonly handle: (request: PeerRequest, from: PeerState) => Promise<PeerAnswer>;
}

export class SitePeers {
  readonly #deps: SitePeersDependencies;
  readonly #secrets = new Map<string, string>();

  constructor(deps: SitePeersDependencies) {
    this.#deps = deps;
  }

  /** The other nodes of the site. */
  get others(): readonly NodeRecord[] {
    const { members, nodeId } = this.#deps.state().role;
    return members.filter(({ id }) => id !== nodeId);
  }

  /** The secret that a peer has sent; `undefined` before its first request. */
  secretOf(name: string): string | undefined {
    return this.#secrets.get(name);
  }

  /** The answers of those that gave one in time. It does not throw. */
  async ask(
    request: PeerRequest,
    nodes: readonly NodeRecord[] = this.others,
  ): Promise<PeerAnswer[]> {
    const answers = await Promise.all(nodes.map((node) => this.#askOne(node, request)));
    return answers.filter((answer) => answer !== undefined);
  }

  /** `undefined` for a request of another path. */
  answer(request: HttpRequest): Promise<HttpResponse> | undefined {
    return isCall(NODE_CALLS.site, request) ? this.#answer(request) : undefined;
  }

  async #answer(http: HttpRequest): Promise<HttpResponse> {
    const { tls, handle } = this.#deps;
    const admitted = admit(NODE_CALLS.site, http, {
      proof: "site-member",
      senderOf: ({ from }) => from.name,
      isOfSite: (name) => this.others.some((node) => node.name === name),
      tls,
    });
    if (admitted.type === "refused") return { status: admitted.status };
    const { from, secret, request } = admitted.message;
    if (secret !== undefined) this.#secrets.set(from.name, secret);
    try {
      return { status: 200, body: encodeUtf8(JSON.stringify(await handle(request, from))) };
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return { status: 503 };
    }
  }

  async #askOne(node: NodeRecord, request: PeerRequest): Promise<PeerAnswer | undefined> {
    const { environment, secret, state } = this.#deps;
    try {
      const message = { from: state(), secret, request };
      const response = await send(environment, NODE_CALLS.site, node.address, { message });
      const { status, body } = response;
      const answer = status === 200 ? body && readMessage("json", SITE_ANSWER, body) : undefined;
      return answer?.name === node.name && isAnswerOf(node.name, response) ? answer : undefined;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return undefined;
    }
  }
}
