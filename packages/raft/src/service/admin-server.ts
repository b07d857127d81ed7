/** Executes the requests of `AdminClient`. */
import {
  type HttpRequest,
  type HttpResponse,
  KvsError,
  isKvsError,
  requireInteger,
  requireObject,
  requireOneOf,
} from "@kvs/env/internal";

import { type MembershipOperation, membersOf } from "../core/configuration.ts";
import { bestSuccessor } from "../core/election.ts";
import { type NodeId } from "../core/ids.ts";
import { changePending, invalidChange, notLeader } from "../core/raft-error.ts";
import { type RaftState } from "../core/raft-state.ts";
import { type RaftNode } from "../driver/raft-node.ts";
import {
  ADMIN_PATH,
  type AdminRequest,
  type AdminResponse,
  errorResponse,
  type PeerResult,
} from "./admin-client.ts";
import { encodeEntry, type NodeIdentity } from "./entries.ts";
import { type MemberTable } from "./member-table.ts";
import { parseAddress } from "./options.ts";
import { type Peers } from "./peers.ts";
import { idInUse, otherGroup, otherHistory } from "./service-error.ts";
import { decodeValue, encodeValue } from "./values.ts";

/** Far more than the longest request, which has an address. It also bounds the depth of what is decoded. */
const REQUEST_BYTES_MAX = 1024;

export class AdminServer {
  readonly #node: RaftNode;
  readonly #table: MemberTable;
  readonly #peers: Peers;

  constructor(node: RaftNode, table: MemberTable, peers: Peers) {
    this.#node = node;
    this.#table = table;
    this.#peers = peers;
  }

  async serve({ method, path, body }: HttpRequest): Promise<HttpResponse> {
    if (method !== "POST" || path !== ADMIN_PATH) return { status: 404 };
    if (body.length > REQUEST_BYTES_MAX) return { status: 413 };
    let response: AdminResponse;
    try {
      response = { type: "result", result: await this.#execute(decodeRequest(body)) };
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const { leader } = this.#node;
      const isRedirect = error.code === "RAFT_NOT_LEADER" && leader !== undefined;
      response = errorResponse(error, isRedirect ? this.#peers.addressOf(leader) : undefined);
    }
    return { status: 200, body: encodeValue("a response", response) };
  }

  async #execute(request: AdminRequest): Promise<PeerResult | undefined> {
    if (request.type === "join") return await this.#join(request);
    const { cluster, addresses } = this.#peers;
    const isNew = this.#node.core.term === 0;
    if (request.cluster !== cluster) {
      // A node that has never had a leader may itself be the one with the wrong options.
      if (request.type === "check" && isNew) return { cluster, addresses: new Map(), isNew };
      throw otherGroup(this.#peers.ownAddress);
    }
    if (request.type === "check") {
      this.#check(request.node, request.folder, request.origin);
      return { cluster, addresses, isNew };
    }
    if (request.type === "remove") await this.#remove(request.node);
    else await this.#transfer(request.node, request.to);
    return undefined;
  }

  #check(node: NodeId, folder: number, origin = 0): void {
    const own = this.#peers.origin;
    if (origin !== 0 && own !== 0 && origin !== own) throw otherHistory(this.#peers.ownAddress);
    const refusal = this.#table.refusalOf(node, folder);
    if (refusal !== undefined) throw refusal;
  }

  /** The node becomes a learner. The leader makes it a voter once it has caught up. */
  async #join({ node, folder, address }: NodeIdentity): Promise<PeerResult> {
    await this.#confirmLeadership();
    // The other member cannot be running, so the group would gain a voter and tolerate one failure less.
    const other = membersOf(this.#node.configuration).find(
      (id) => id !== node && this.#peers.addressOf(id) === address,
    );
    if (other !== undefined)
      throw invalidChange(
        `node ${other} already has the address ${address}; call removeMember(${other}) first`,
      );
    await this.#node.propose(encodeEntry({ type: "admit", node, folder, address }));
    this.#check(node, folder);
    if (this.#table.recordOf(node) === undefined) throw idInUse(node);
    if (!this.#isMember(node)) await this.#change({ type: "add-learner", node });
    return { cluster: this.#peers.cluster, addresses: this.#peers.addresses };
  }

  async #remove(node: NodeId): Promise<void> {
    if (this.#table.content.removed.has(node)) return;
    await this.#confirmLeadership();
    if (this.#table.content.removed.has(node)) return;
    if (!this.#isMember(node) && !this.#table.content.members.includes(node))
      throw invalidChange(`node ${node} is not a member`);
    await this.#change({ type: "remove", node });
  }

  /**
   * A configuration counts as soon as it is in the log, but the table learns of it only when it is
   * applied. In between, a node that was removed would look like one that may be added.
   */
  async #change(operation: MembershipOperation): Promise<void> {
    const { core } = this.#node;
    if (core.state.membership.currentIndex > core.appliedIndex)
      throw changePending("the previous membership change is not applied yet");
    await this.#node.changeMembership([operation]);
  }

  async #transfer(from: NodeId, to: NodeId | undefined): Promise<void> {
    await this.#confirmLeadership();
    const { self, state } = this.#node.core;
    if (to === undefined ? self !== from : self === to) return;
    const target = to ?? bestSuccessor(state as RaftState)?.id;
    if (target === undefined) {
      const message = "leadership cannot be transferred, because the group has no other voter";
      throw new KvsError("RAFT_INVALID_TRANSFER", message, { outcome: "none" });
    }
    await this.#node.transferLeadership(target);
  }

  /** Afterwards this node leads, and has applied all that was committed before the call. */
  async #confirmLeadership(): Promise<void> {
    const node = this.#node;
    if (node.role === "leader") await node.readIndex();
    if (node.role !== "leader") throw notLeader(node.leader ?? 0);
  }

  #isMember(node: NodeId): boolean {
    return membersOf(this.#node.configuration).includes(node);
  }
}

/** @throws {KvsError} `BAD_ARGUMENT`, or an error of the codec. */
function decodeRequest(body: Uint8Array): AdminRequest {
  const request = decodeValue(body) as AdminRequest;
  requireObject("the request", request);
  requireOneOf("type", request.type, ["join", "check", "remove", "transfer"]);
  requireInteger("node", request.node, 1);
  if (request.type === "join") {
    requireInteger("folder", request.folder, 1);
    parseAddress("address", request.address);
  }
  return request;
}
