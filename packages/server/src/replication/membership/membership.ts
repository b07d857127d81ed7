import { FIRST_FORMAT, fromHex, toHex } from "@kvs/codec/internal";
import { type Environment, KEY_BYTES, NONCE_BYTES, TAG_BYTES, isKvsError } from "@kvs/env/internal";
import {
  CLUSTER_VERSION,
  type Invitation,
  type JoinRequest,
  type JoinToken,
  checkNodeName,
  protocolError,
} from "@kvs/protocol/internal";
import { type NodeId, type RaftNode } from "@kvs/raft";
import { parseAddress } from "../cluster-options.ts";
import { type MembershipSettings } from "./membership-settings.ts";
import {
  type BookChange,
  type MembershipStore,
  type MemberEntry,
  type MemberList,
  type TokenRecord,
  changeMember,
  entryOf,
} from "./membership-store.ts";
import { type NodeFile } from "./node-file.ts";
import { checkJoiningRelease } from "./older-releases.ts";
import { type Quorum } from "./quorum.ts";
import { type Roster } from "./roster.ts";

/** The default lifetime of a token: an hour. */
const TOKEN_MS = 3_600_000;
/** The longest: a month. */
const TOKEN_MS_MAX: number = 30 * 24 * 3_600_000;
/** Nodes generate shorter ids than this. */
const ATTEMPT_LENGTH_MAX = 64;
/** The shared token has no row, and always counts as unused. */
const SHARED_TOKEN: TokenRecord = { name: "", expiresAtMs: Infinity, attempt: "" };

/** Options for a join token. */
export interface AddNodeOptions {
  /** The name that the node must have. If absent, the node chooses. */
  readonly name?: string | undefined;
  /** The token's lifetime in milliseconds, up to a month. Default: an hour. */
  readonly ttlMs?: number | undefined;
}

export interface MembershipDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly roster: Roster;
  readonly book: MembershipStore;
  readonly quorum: Quorum;
  readonly settings: MembershipSettings;
  readonly file: NodeFile;
}

/**
 * Admits and removes members. A decision is committed before it is answered, and `MembershipReconciler` carries it out. Nodes
 * other than the leader answer `NOT_LEADER`.
 */
export class Membership {
  readonly #deps: MembershipDependencies;

  constructor(deps: MembershipDependencies) {
    this.#deps = deps;
  }

  /** Gives out a token with which one node may join. */
  async addNode({ name = "", ttlMs = TOKEN_MS }: AddNodeOptions): Promise<JoinToken> {
    if (name !== "") checkNodeName(name);
    if (!Number.isSafeInteger(ttlMs) || ttlMs < 1 || ttlMs > TOKEN_MS_MAX) {
      throw protocolError(
        "BAD_OPTION",
        `a join token's lifetime must be from 1 to ${TOKEN_MS_MAX} ms, but got ${ttlMs}`,
      );
    }
    const { environment, book, roster } = this.#deps;
    const own = roster.node(roster.self)?.address ?? "";
    if (/^(?:0\.0\.0\.0|\[::\]):/.test(own)) {
      const message =
        `this node's address is ${own}, which other nodes cannot connect to; ` +
        "start it with --node-address host:port";
      throw protocolError("BAD_OPTION", message);
    }
    const token = drawToken(environment);
    const expiresAtMs = Math.floor(environment.clock.wallMs()) + ttlMs;
    const proof = proofOf(environment, token)!;
    await book.change((change) => change.setToken(proof, { name, expiresAtMs, attempt: "" }));
    return { token, expiresAtMs };
  }

  /** Whether this is the token that all nodes share. Digests are compared, so the time taken reveals nothing of it. */
  isSharedToken(token: string): boolean {
    const { environment, settings } = this.#deps;
    const { sharedToken = "" } = settings;
    const proof = proofOf(
      environment,
      typeof sharedToken === "string" ? sharedToken : sharedToken(),
    );
    return proof !== undefined && proof === proofOf(environment, token);
  }

  /** Admits a node that has a token. A repeated attempt gets the same answer. */
  async join(request: JoinRequest): Promise<Invitation> {
    try {
      return await this.#join(request);
    } catch (error) {
      if (!isKvsError(error, "NODE_EXISTS")) throw error;
      if (!(await this.#deps.quorum.provesSilent(error.details["id"] as NodeId))) throw error;
      return this.#join(request);
    }
  }

  async #join(request: JoinRequest): Promise<Invitation> {
    const { environment, book } = this.#deps;
    checkRequest(request);
    const proof = proofOf(environment, request.token);
    if (proof === undefined) throw badToken();
    const isShared = this.isSharedToken(request.token);
    return book.change(async (change) => {
      const token = isShared ? SHARED_TOKEN : await change.token(proof);
      if (token === undefined) throw badToken();
      const list = await change.members();
      // The format is checked only after the list is locked. `FormatGate` locks the list too, so no format is turned
      // on between this check and the commit.
      this.#checkFormat(request);
      const known = list.members.find(({ attempt, isLeaving }) => {
        return attempt === request.attempt && !isLeaving;
      });
      const isAgain = known !== undefined && token.attempt === request.attempt;
      if (!isAgain) checkToken(token, environment.clock.wallMs());
      if (!isAgain && !isShared)
        await change.setToken(proof, { ...token, attempt: request.attempt });
      if (known !== undefined) return this.#invitation(list, known);
      const name = token.name === "" ? request.name : token.name;
      const { next, member } = this.#admit(list, { ...request, name });
      await change.setMembers(next);
      return this.#invitation(next, member);
    });
  }

  /** Marks a node as leaving. It is removed soon after. */
  async leave(name: string): Promise<void> {
    const { node, quorum, book } = this.#deps;
    await Promise.all(node.configuration.incoming.map((id) => quorum.provesSilent(id)));
    return book.change(async (change) => {
      const list = await change.members();
      const member = list.members.find((each) => each.name === name);
      if (member === undefined) throw unknownNode(name, list);
      if (member.isLeaving && member.successor === 0) return;
      const other = list.members.find((each) => each.isLeaving && each.successor === 0);
      if (other !== undefined) throw changing(other);
      const reason = quorum.whyNeeded(member, list.members.length);
      if (reason !== undefined) throw needed(name, reason);
      await change.setMembers(changeMember(list, member.id, { isLeaving: true, successor: 0 }));
    });
  }

  /** Once the leader has raised its data format, every joining node must support that format. */
  #checkFormat({ name, newestFormat = FIRST_FORMAT }: JoinRequest): void {
    checkJoiningRelease(name, newestFormat, this.#deps.file.format);
  }

  /**
   * Returns the list with a new member. If a silent member has the same name or address, the new member replaces it.
   */
  #admit(
    list: MemberList,
    request: Pick<JoinRequest, "name" | "address" | "attempt">,
  ): { readonly next: MemberList; readonly member: MemberEntry } {
    const { node, quorum, settings } = this.#deps;
    const { name, address, attempt } = request;
    const before = list.members.filter((each) => each.name === name || each.address === address);
    const alive = before.find(({ id }) => quorum.isActive(id));
    if (alive !== undefined) throw nodeExists(alive);
    if (list.members.length - before.length >= settings.maxClusterSize) throw full(settings);
    const id = list.nextId;
    const isWitness =
      before.length > 0 ? before.some((each) => each.isWitness) : this.#lacksWitness(list);
    const member = entryOf({ id, name, address }, { isWitness, attempt });
    let next: MemberList = { nextId: list.nextId + 1, members: [...list.members, member] };
    const { incoming } = node.configuration;
    for (const lost of before) {
      const successor = incoming.includes(lost.id) ? id : 0;
      next = changeMember(next, lost.id, { isLeaving: true, successor });
    }
    return { next, member };
  }

  /** Whether all wanted voters are present, their number is even, and no witness breaks a tie. */
  #lacksWitness({ members }: MemberList): boolean {
    const { replicationFactor } = this.#deps.settings;
    const staying = members.filter(({ isLeaving }) => !isLeaving);
    const withData = staying.filter(({ isWitness }) => !isWitness).length;
    return (
      replicationFactor % 2 === 0 && withData >= replicationFactor && staying.length === withData
    );
  }

  #invitation({ members }: MemberList, { id, name, isWitness }: MemberEntry): Invitation {
    const known = members.map((each) => ({ id: each.id, name: each.name, address: each.address }));
    const { roster, file } = this.#deps;
    const { clusterId } = roster;
    const { format } = file;
    const invitation = { clusterId, nodeId: id, nodeName: name, isWitness, members: known };
    return format > FIRST_FORMAT ? { ...invitation, format } : invitation;
  }
}

/**
 * Uses up a token for a read replica.
 *
 * @throws {KvsError} `BAD_JOIN_TOKEN`, `JOIN_TOKEN_EXPIRED`, `JOIN_TOKEN_USED`; `BAD_OPTION` if it was made for another name.
 */
export async function spendToken(
  environment: Environment,
  change: BookChange,
  { token: text, attempt, name }: Pick<JoinRequest, "token" | "attempt" | "name">,
): Promise<void> {
  const { proof, token } = await findToken(environment, change, text);
  if (token.attempt === attempt) {
    const message =
      `this join token was used by ${name}, which is no longer in the cluster; ` +
      "create a new token with: kvsctl cluster add";
    throw protocolError("JOIN_TOKEN_USED", message);
  }
  checkToken(token, environment.clock.wallMs());
  if (token.name !== "" && token.name !== name) {
    throw protocolError(
      "BAD_OPTION",
      `the join token was issued for ${token.name}; pass --node-id ${token.name}`,
    );
  }
  await change.setToken(proof, { ...token, attempt });
}

/** The record of a token that this cluster has made, be it used or expired. @throws {KvsError} `BAD_JOIN_TOKEN`. */
export async function findToken(
  environment: Environment,
  change: BookChange,
  text: string,
): Promise<{ readonly proof: string; readonly token: TokenRecord }> {
  const proof = proofOf(environment, text);
  const token = proof === undefined ? undefined : await change.token(proof);
  if (proof === undefined || token === undefined) throw badToken();
  return { proof, token };
}

function checkToken(token: TokenRecord, nowMs: number): void {
  if (token.attempt !== "") {
    const message =
      "another node has already used this join token; create a token for each node with: kvsctl cluster add";
    throw protocolError("JOIN_TOKEN_USED", message);
  }
  if (nowMs <= token.expiresAtMs) return;
  const message = "the join token has expired; create a new token with: kvsctl cluster add";
  throw protocolError("JOIN_TOKEN_EXPIRED", message);
}

function checkRequest({ name, address, attempt, version }: JoinRequest): void {
  if (version !== CLUSTER_VERSION) {
    const message =
      `the node uses version ${version} of the cluster protocol, but the cluster uses version ` +
      `${CLUSTER_VERSION}; run the same version of KVS on all nodes`;
    throw protocolError("CLUSTER_VERSION", message, { details: { version } });
  }
  checkNodeName(name);
  try {
    parseAddress(address);
  } catch (error) {
    if (!isKvsError(error, "SERVER_BAD_CLUSTER")) throw error;
    throw protocolError("BAD_OPTION", error.message);
  }
  if (attempt === "" || attempt.length > ATTEMPT_LENGTH_MAX) {
    throw protocolError("BAD_OPTION", `"attempt" must have 1 to ${ATTEMPT_LENGTH_MAX} characters`);
  }
}

function badToken(): Error {
  const message =
    "the join token was not issued by this cluster; create a token with: kvsctl cluster add";
  return protocolError("BAD_JOIN_TOKEN", message);
}

function nodeExists({ id, name, address }: MemberEntry): Error {
  const message =
    `${name} at ${address} is already an active member; ` +
    "choose another name and address, or remove that member first";
  return protocolError("NODE_EXISTS", message, { details: { id, name, address } });
}

function full({ maxClusterSize }: MembershipSettings): Error {
  const message =
    `the cluster has reached its limit of ${maxClusterSize} nodes; ` +
    "remove one, or raise cluster.max_cluster_size";
  return protocolError("CLUSTER_FULL", message, { details: { maxClusterSize } });
}

function needed(name: string, reason: string): Error {
  const message = `${name} cannot be removed: ${reason}; first bring other nodes back up, or add nodes`;
  return protocolError("NODE_NEEDED", message, { details: { name } });
}

function changing({ name }: MemberEntry): Error {
  const message = `${name} is being removed; try again when the removal is complete`;
  return protocolError("CLUSTER_CHANGING", message, { details: { name } });
}

function unknownNode(name: string, { members }: MemberList): Error {
  const names = members.map((each) => each.name).join(", ");
  return protocolError("BAD_OPTION", `unknown node ${name}; the nodes are ${names}`);
}

const NOTHING = new Uint8Array(0);

/** Generates a token: 256 random bits, as text. */
function drawToken({ random }: Environment): string {
  return toHex(random.fill(new Uint8Array(KEY_BYTES)));
}

/**
 * A one-way digest of a token, which the cluster stores in its place: the AES-256-GCM tag of an empty message, with the
 * token as the key. Reversing it means recovering the key.
 *
 * @returns `undefined` if the text is no token.
 */
function proofOf({ ciphers }: Environment, token: string): string | undefined {
  const key = fromHex(token);
  if (key?.length !== KEY_BYTES) return undefined;
  const tag = new Uint8Array(TAG_BYTES);
  const message = { nonce: new Uint8Array(NONCE_BYTES), associated: NOTHING, tag };
  ciphers.aes256Gcm(key).seal(message, NOTHING, new Uint8Array(0));
  return toHex(tag);
}
