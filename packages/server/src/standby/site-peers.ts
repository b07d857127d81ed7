/**
 * What the nodes of one site say to each other about its role: `POST /cluster/site`, with JSON both ways. Every message
 * carries the state of its sender, so news spreads by asking as well as by being asked.
 *
 * A sender proves itself as in Raft: by a member's certificate where TLS is on, and otherwise by reaching the port. A web page is
 * never a node, even if its origin may use the server.
 */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec";
import { type Environment, type HttpRequest, type HttpResponse, isKvsError } from "@kvs/env";
import { type NodeRecord } from "@kvs/protocol";
import { type Timestamp } from "@kvs/txn";
import * as z from "zod/mini";
import { originIn } from "../base/web-origins.ts";
import { type CopyProgress } from "../follow/puller.ts";
import { type Position } from "../timelines/history.ts";
import { TIMELINES } from "../timelines/timelines-schema.ts";
import { type NextRole, type Promotion } from "../timelines/site-record.ts";
import { COUNT, NEXT_ROLE, PROMOTION } from "../timelines/site-schemas.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { nodeNameOf } from "../tls/node-identity.ts";

const SITE_PATH = "/cluster/site";
/** A healthy node tells its state well within the first time. The second includes a short catch-up. */
const TIMEOUT_MS = { state: 1000, other: 8000 } as const;

export interface PeerState {
  readonly name: string;
  readonly diskId?: string | undefined;
  /** The role that the node has, or has saved as its next one. */
  readonly role: NextRole;
  /** Of a primary: whether it takes writes, as opposed to being fenced or waiting for its founders. */
  readonly isActive?: boolean | undefined;
  /** Of a standby. */
  readonly position?: Position | undefined;
  /** Of a standby: as `TimelinesNote.isAheadOfSource`. */
  readonly isAheadOfSource?: boolean | undefined;
  /** Of a standby: as `Puller.divergedTimeline`. */
  readonly divergedTimeline?: string | undefined;
  /** Of a standby: whether it has the primary's commits for the others, or will have them after its copy. */
  readonly feed?: "ready" | "soon" | "none" | undefined;
  /** Of a standby: the fork to which it is catching up. */
  readonly catchUpTs?: Timestamp | undefined;
  /** Of a standby that catches up by a copy. */
  readonly copy?: CopyProgress | undefined;
  /** Of a standby: what keeps it from accepting a promotion. */
  readonly obstacle?: string | undefined;
}

export type PeerRequest =
  | { readonly type: "state" | "discard" }
  | (Ballot & { readonly type: "promise" })
  /** In a trial the node only goes to the fork. One that does not know trials accepts, which is safe. */
  | (Ballot & {
      readonly type: "accept";
      readonly promotion: Promotion;
      readonly isTrial?: boolean | undefined;
    })
  | (Ballot & { readonly type: "cancel"; readonly fenceTs: Timestamp });

interface Ballot {
  readonly epoch: number;
  readonly ballot: number;
}

/** The state of a node after it has handled a request. */
export interface PeerAnswer extends PeerState {
  readonly isGranted: boolean;
}

const STATE = {
  name: z.string(),
  diskId: z.optional(z.string()),
  role: NEXT_ROLE,
  isActive: z.optional(z.boolean()),
  position: z.optional(z.object({ history: TIMELINES, timestamp: COUNT })),
  isAheadOfSource: z.optional(z.boolean()),
  divergedTimeline: z.optional(z.string()),
  feed: z.optional(z.enum(["ready", "soon", "none"])),
  catchUpTs: z.optional(COUNT),
  copy: z.optional(z.object({ copiedBytes: COUNT, totalBytes: z.optional(COUNT) })),
  obstacle: z.optional(z.string()),
};
const BALLOT = { epoch: COUNT, ballot: COUNT };
const ANSWER = z.object({ ...STATE, isGranted: z.boolean() });
const MESSAGE = z.object({
  from: z.object(STATE),
  secret: z.optional(z.string()),
  request: z.union([
    z.object({ type: z.enum(["state", "discard"]) }),
    z.object({ ...BALLOT, type: z.literal("promise") }),
    z.object({
      ...BALLOT,
      type: z.literal("accept"),
      promotion: PROMOTION,
      isTrial: z.optional(z.boolean()),
    }),
    z.object({ ...BALLOT, type: z.literal("cancel"), fenceTs: COUNT }),
  ]),
});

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
    const isOurs = request.path === SITE_PATH && request.method === "POST";
    return isOurs ? this.#answer(request) : undefined;
  }

  async #answer(http: HttpRequest): Promise<HttpResponse> {
    const { tls, handle } = this.#deps;
    if (originIn(http.headers) !== undefined) return { status: 403 };
    const message = MESSAGE.safeParse(parse(http.body)).data;
    if (message === undefined) return { status: 400 };
    const { from, secret, request } = message;
    const isKnown = this.others.some(({ name }) => name === from.name);
    if (!isKnown || tls?.isMember(http, from.name) === false) return { status: 403 };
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
      const { status, body, identity } = await environment.network.request(
        `http://${node.address}${SITE_PATH}`,
        {
          method: "POST",
          body: encodeUtf8(JSON.stringify({ from: state(), secret, request })),
          timeoutMs: request.type === "state" ? TIMEOUT_MS.state : TIMEOUT_MS.other,
        },
      );
      const answer = status === 200 ? ANSWER.safeParse(parse(body)).data : undefined;
      const isProven = identity === undefined || nodeNameOf(identity) === node.name;
      return answer?.name === node.name && isProven ? answer : undefined;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return undefined;
    }
  }
}

function parse(body: Uint8Array | undefined): unknown {
  try {
    return body && JSON.parse(decodeUtf8(body));
  } catch {
    return undefined;
  }
}
