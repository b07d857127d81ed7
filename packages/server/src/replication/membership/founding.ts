/**
 * How several nodes found a cluster. Every founder is told the same list of nodes, and the cluster begins only
 * when each of them has said that it holds no data.
 *
 * A node whose disk was lost, or is not mounted, looks like a new node. It must not go on as the member that it was.
 * Say A and B have acknowledged a write that C lacks. B loses its disk, restarts empty, and votes for C. Then C leads
 * without the write, and the write is lost. B could also vote twice in one term. Asking the others once at the start is
 * not enough, because after a power cut none of them may be up yet.
 *
 *   empty ──draws a disk id──▶ waiting ──all founders know the same disk ids──▶ member, for good
 *                                 │
 *                                 └──the cluster has begun with another disk of this node──▶ refused
 *
 * While a founder waits, it neither sends Raft messages nor receives them.
 *
 * 1. A disk id is saved before any other node sees it. So a directory has only one id, and the id of a lost directory
 *    never returns.
 * 2. A founder becomes a member when all other founders have answered in one round, and each of them reports the same
 *    disk ids that this founder knew before the round. So two founders cannot become members with different lists of
 *    ids, because each would first have had to report the other's list.
 * 3. A founder also becomes a member when another founder has become one, and lists this founder's disk id.
 * 4. If a member lists another disk id for this node, then this node had another disk, and may have voted with it. The
 *    node is refused.
 *
 * Nodes whose directory an early release created have no disk ids, and are members at once. Their status still shows
 * whether the cluster has ever sent entries to this node.
 *
 * A majority of founders is not enough, because two nodes cannot know whether the third has data. A flag for the first start,
 * like etcd's `--initial-cluster-state`, tends to stay set. A refused node never rejoins by itself: its disk is usually just
 * not mounted, and it would copy all data to the system disk.
 */
import { crc32, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type Timer, isKvsError } from "@kvs/env";
import { Backoff } from "@kvs/env/internal";
import {
  type ClusterStatus,
  type Founder,
  type FoundingRecord,
  type NodeRecord,
} from "@kvs/protocol";
import { type Message, type NodeId, type RaftTransport, type TransportHandlers } from "@kvs/raft";
import { serverError } from "../../base/server-error.ts";
import { askNode } from "../../calls/ask-node.ts";
import { type NodeFile, type NodeIdentity } from "./node-file.ts";
import { type Roster } from "./roster.ts";

/** Pause between two rounds of questions: short after a change, longer while nothing changes. */
const ROUND_PAUSE = { firstMs: 20, maxMs: 500 };
/** After this time a founder logs which nodes it is waiting for. */
const PATIENCE_MS = 3000;
/** The disk id that is listed for a founder that has no disk id and holds no data. */
const NO_DISK_ID = "";

/** The node that asks, and its disk. */
interface Self {
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** `undefined` before it has drawn one. */
  readonly diskId: string | undefined;
}

/** What the answers of the other founders mean for this one. */
type Verdict =
  /**
   * The cluster has begun, and this node is a member. `founders` is unknown if only nodes without disk ids have
   * answered.
   */
  | { readonly type: "member"; readonly founders: readonly Founder[] | undefined }
  /** The cluster has begun, and knows this node with another disk, or took it out. */
  | { readonly type: "lost" }
  /** No node that answered is a member yet. `founders` lists those nodes and this one. */
  | { readonly type: "waiting"; readonly founders: readonly Founder[] };

/** Keyed by the node that was asked. Another node may have answered, because addresses get reassigned. */
type Answers = ReadonlyMap<NodeId, ClusterStatus>;

export interface FoundingDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  /** Knows where the founders are, should they have moved. */
  readonly roster: Pick<Roster, "members">;
  /** The data directory, for messages. */
  readonly path: string;
  /** Called when the node has become a member. */
  readonly founded: () => void;
  /** Called when it never will, or when its disk failed. */
  readonly failed: (error: unknown) => void;
}

/** A node's part in founding its cluster. While the node waits, it asks the other founders, again and again. */
export class Founding {
  readonly #deps: FoundingDependencies;
  readonly #beganMs: number;
  /** The founders that the last round found. This node reports them to the others. */
  #known: readonly Founder[] = [];
  readonly #backoff = new Backoff(ROUND_PAUSE);
  #timer: Timer | undefined;
  #ending: Promise<void> | undefined;
  #isClosed = false;
  #told = "";

  constructor(deps: FoundingDependencies) {
    this.#deps = deps;
    this.#beganMs = deps.environment.clock.monotonicMs();
    if (deps.file.isFounding) this.#schedule();
  }

  /** What this node reports to the other founders, or `undefined` if it has no disk id. */
  get record(): FoundingRecord | undefined {
    const { diskId, founders } = this.#deps.file;
    if (diskId === undefined) return undefined;
    return { diskId, founders: founders ?? this.#known, isDone: founders !== undefined };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#ending?.catch(() => undefined);
  }

  #schedule(): void {
    this.#timer = this.#deps.environment.clock.schedule(this.#backoff.delayMs, () => {
      void this.#ask().catch((error: unknown) => {
        if (this.#isClosed) return;
        if (isKvsError(error) && error.retryable) this.#schedule(); // a full disk may have space later
        else this.#deps.failed(error);
      });
    });
  }

  async #ask(): Promise<void> {
    const { environment, file, roster, path } = this.#deps;
    const { identity, diskId } = file;
    const { members } = roster;
    const { clusterId, nodeId } = identity!;
    const answers = await askFounders(environment, members, nodeId);
    if (this.#isClosed) return;
    const verdict = judge({ clusterId, nodeId, diskId }, answers);
    if (verdict.type === "lost") throw lostData(path);
    if (verdict.type === "member") return (this.#ending = this.#end(verdict.founders));
    const { founders } = verdict;
    const isNews = !areEqual(founders, this.#known);
    const isComplete = founders.length === members.length;
    if (isComplete && !isNews && doAllKnow(answers, founders)) {
      return (this.#ending = this.#end(founders));
    }
    this.#known = founders;
    if (!isComplete) this.#tell(answers);
    if (isNews || isComplete) this.#backoff.reset();
    else this.#backoff.next();
    this.#schedule();
  }

  /** Saves the founders before the node becomes a member, because from then on it may vote. */
  async #end(founders: readonly Founder[] | undefined): Promise<void> {
    const { environment, file, founded } = this.#deps;
    await file.setFounders(founders);
    environment.trace.event("info", "server.cluster", "the cluster was formed");
    founded();
  }

  /** Logs which nodes this one is waiting for, once the wait is long, and again when they change. */
  #tell(answers: Answers): void {
    const { clock, trace } = this.#deps.environment;
    if (clock.monotonicMs() - this.#beganMs < PATIENCE_MS) return;
    const { file, roster } = this.#deps;
    const { clusterId, nodeId } = file.identity!;
    const missing = roster.members.flatMap(({ id, name, address }) => {
      if (id === nodeId || this.#known.some((each) => each.id === id)) return [];
      const answer = answers.get(id);
      if (answer === undefined) return [`${name} is unreachable at ${address}`];
      if (answer.clusterId !== clusterId)
        return [`a node of another cluster responds at ${address}`];
      const isHere = answer.nodeId === id;
      return [
        isHere
          ? `${name} has no leader`
          : `${answer.nodeName} responds at ${address} instead of ${name}`,
      ];
    });
    const awaited = missing.join("; ");
    if (awaited === this.#told) return;
    this.#told = awaited;
    const message =
      "this node has no data and is waiting for the other initial nodes: a new cluster forms when all of them are " +
      "up; if the cluster already exists, they will report whether this node has lost its data";
    trace.event("warn", "server.cluster", message, { awaited });
  }
}

/**
 * Asks the other founders once, before a node without data opens anything.
 *
 * @throws {KvsError} `SERVER_LOST_DATA` if the cluster has begun, and not with this disk.
 */
export async function refuseForgetful(
  environment: Environment,
  node: {
    readonly identity: NodeIdentity;
    readonly members: readonly NodeRecord[];
    readonly diskId: string | undefined;
  },
  path: string,
): Promise<void> {
  const { identity, members, diskId } = node;
  const { nodeId, clusterId } = identity;
  const answers = await askFounders(environment, members, nodeId);
  if (judge({ clusterId, nodeId, diskId }, answers).type === "lost") throw lostData(path);
}

async function askFounders(
  environment: Environment,
  members: readonly NodeRecord[],
  self: NodeId,
): Promise<Answers> {
  const answers = new Map<NodeId, ClusterStatus>();
  const others = members.filter(({ id }) => id !== self);
  const asked = await Promise.all(others.map(({ address }) => askNode(environment, address)));
  for (const [at, answer] of asked.entries()) {
    if (answer !== undefined) answers.set(others[at]!.id, answer);
  }
  return answers;
}

function judge(self: Self, answers: Answers): Verdict {
  const { clusterId } = self;
  const known = [...answers.values()].filter((status) => status.clusterId === clusterId);
  if (known.some((status) => remembersAnother(status, self))) return { type: "lost" };
  for (const { founding, role, nextId } of known) {
    if (founding?.isDone === true) return { type: "member", founders: founding.founders };
    // Until it has read the member list, a leader reports that no member has received entries.
    const isLeader = role === "leader" && nextId > 0;
    if (founding === undefined && isLeader) return { type: "member", founders: undefined };
  }
  return { type: "waiting", founders: foundersIn(known, self, answers) };
}

/** The founders that hold no data, by id: this node and those that answered. */
function foundersIn(
  known: readonly ClusterStatus[],
  { nodeId, diskId }: Self,
  answers: Answers,
): readonly Founder[] {
  const disks = new Map(diskId === undefined ? [] : [[nodeId, diskId]]);
  for (const status of known) {
    const disk = status.founding?.diskId ?? (status.term === 0 ? NO_DISK_ID : undefined);
    const id = status.nodeId;
    // Two addresses may lead to one node, or to this one, or to one that joined later.
    const isFounder = id !== undefined && answers.has(id) && !disks.has(id);
    if (isFounder && disk !== undefined) disks.set(id, disk);
  }
  return [...disks]
    .map(([id, disk]): Founder => ({ id, diskId: disk }))
    .toSorted((a, b) => a.id - b.id);
}

/** Whether a status shows that the cluster began without the asking node, or with another disk of that node. */
function remembersAnother(status: ClusterStatus, { nodeId, diskId }: Self): boolean {
  const { founding, members } = status;
  const member = members.find(({ id }) => id === nodeId);
  if (member === undefined) return true;
  if (founding === undefined) return member.hasJoined;
  const founder = founding.founders.find(({ id }) => id === nodeId);
  return founding.isDone && founder?.diskId !== diskId;
}

/** Whether all other nodes report the same founders. Nodes without disk ids report none, and count as agreeing. */
function doAllKnow(answers: Answers, founders: readonly Founder[]): boolean {
  return [...answers.values()].every(({ founding }) => {
    return founding === undefined || areEqual(founding.founders, founders);
  });
}

/**
 * Returns a checksum of the disks with which a cluster began, or 0 if they are unknown. It tells apart two clusters
 * whose nodes have the same names, and which therefore have the same id. Where addresses are reassigned, one could
 * otherwise take the other's nodes for its own.
 */
export function originOf(founders: readonly Founder[] | undefined): number {
  if (founders === undefined) return 0;
  return crc32(encodeUtf8(founders.map(({ id, diskId }) => `${id}=${diskId}`).join()));
}

function areEqual(left: readonly Founder[], right: readonly Founder[]): boolean {
  return (
    left.length === right.length &&
    left.every(({ id, diskId }, at) => id === right[at]!.id && diskId === right[at]!.diskId)
  );
}

function lostData(path: string): Error {
  const message =
    `the data directory ${path} has no data, but this node is one of the cluster's initial nodes, and cannot ` +
    "restart without its data. If its disk is not mounted, mount it. If the data is lost, join it as a new " +
    "node, with an empty directory, --join and a token from kvsctl cluster add";
  return serverError("SERVER_LOST_DATA", message, { details: { path } });
}

/**
 * The Raft transport of a node that may still have to wait for the other founders: closed until it is a member.
 *
 * A peer gets entries and snapshots only after it has been heard. The transport hears no older release, but such a
 * peer would apply what it is sent. Heartbeats and vote requests pass, because a peer may only ever respond.
 */
export class PeerGate implements RaftTransport {
  readonly #transport: RaftTransport;
  readonly #heard = new Set<NodeId>();
  #isOpen: boolean;

  constructor(transport: RaftTransport, isOpen: boolean) {
    this.#transport = transport;
    this.#isOpen = isOpen;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  open(): void {
    this.#isOpen = true;
  }

  start(handlers: TransportHandlers): void {
    this.#transport.start({
      received: (messages) => {
        this.#heard.add(messages[0]!.from); // all are from one peer
        if (this.#isOpen) handlers.received(messages);
      },
      peerLost: (node) => handlers.peerLost(node),
      extraSilenceMs: () => handlers.extraSilenceMs?.() ?? 0,
    });
  }

  send(to: NodeId, messages: readonly Message[]): void {
    if (!this.#isOpen) return;
    this.#transport.send(to, this.#heard.has(to) ? messages : messages.filter(hasNoData));
  }

  close(): Promise<void> {
    return this.#transport.close();
  }
}

function hasNoData({ type }: Message): boolean {
  return type !== "append-request" && type !== "snapshot-request";
}
