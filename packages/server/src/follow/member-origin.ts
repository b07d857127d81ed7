import { BASELINE_FORMAT } from "@kvs/codec/internal";
import { type CancelSignal, type Environment, ignoreFailure } from "@kvs/env/internal";
import { type FollowRequest, notLeader } from "@kvs/protocol/internal";
import { type RaftNode } from "@kvs/raft";
import { type WalGroupLog } from "@kvs/raft/wal";
import { type Timestamp } from "@kvs/txn";
import { type ClusterRows } from "../replication/cluster-rows.ts";
import { hasOwnData } from "../replication/data-log.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { permitsRepair } from "../replication/repair-permit.ts";
import { type ReplicaAccess } from "../replication/replica-access.ts";
import { type ReplicaState } from "../replication/replica-state.ts";
import { type ReplicatedAccounts } from "../replication/replicated-accounts.ts";
import { type Roster } from "../replication/membership/roster.ts";
import { type Timelines } from "../replication/timelines.ts";
import { type History } from "../timelines/history.ts";
import { type StreamedCommit } from "./commit-source.ts";
import { type CommitReader, type StreamOrigin } from "./commit-stream-server.ts";
import { StreamHold, type StreamHoldDependencies } from "./stream-hold.ts";
import { NodeSource } from "./node-source.ts";
import { RaftCommitStream } from "./raft-commit-stream.ts";

/** The row that makes every member keep its recent log. */
const FOLLOWED_KEY = "followed";
/** The pause between two attempts to write that row. */
const MARK_PAUSE_MS = 30_000;

/** Whether a node may follow. @param secret `undefined` if a certificate has proven the name. */
export type StreamReaderCheck = (name: string, secret: string | undefined) => boolean;

export interface MemberOriginDependencies {
  /** The environment in which this node connects to other nodes. */
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly groupLog: WalGroupLog;
  readonly state: ReplicaState;
  readonly roster: Roster;
  readonly replica: ReplicaAccess;
  readonly timelines: Timelines;
  readonly accounts: ReplicatedAccounts;
  readonly hold: StreamHold;
  readonly admitsFollower: StreamReaderCheck;
}

/** Makes the hold, which turns on as soon as the cluster is known to have stream readers. */
export function openHold(deps: StreamHoldDependencies, rows: ClusterRows): StreamHold {
  const hold = new StreamHold(deps);
  const look = (): void => {
    if (rows.get(FOLLOWED_KEY) === true) hold.turnOn();
  };
  rows.onChange(look);
  look();
  // A standby of the previous release needs a moment to find a node that has just started.
  if (hold.isOn) deps.state.readers.note(BASELINE_FORMAT);
  return hold;
}

/**
 * Serves commit streams from the Raft log of a member. Any member with data can do so, which spares the leader. Some
 * steps need a write, such as beginning the first timeline or turning the change log on. A member that does not lead
 * asks the leader for those.
 */
export class MemberOrigin implements StreamOrigin {
  readonly #deps: MemberOriginDependencies;
  #leader: NodeSource | undefined;
  #markedMs = -Infinity;

  constructor(deps: MemberOriginDependencies) {
    this.#deps = deps;
  }

  get state(): ReplicaState {
    return this.#deps.state;
  }

  get history(): History {
    return this.#deps.timelines.history;
  }

  get newestTs(): Timestamp {
    const { store } = this.state;
    return hasOwnData(store) ? store.publishedTs : 0;
  }

  get isAdvancing(): boolean {
    return this.#deps.node.leader !== undefined;
  }

  async prepare(): Promise<void> {
    const { environment, node, roster, replica, hold } = this.#deps;
    if (node.configuration.witnesses.includes(roster.self))
      throw notLeader(roster.hint(node.leader));
    hold.turnOn();
    if (this.history.length === 0) {
      await this.#beginFirstTimeline();
      await replica.confirm();
    }
    const nowMs = environment.clock.monotonicMs();
    if (this.#isMarked || nowMs - this.#markedMs < MARK_PAUSE_MS) return;
    this.#markedMs = nowMs;
    // A failure is harmless: without the mark, a reader may merely need a full copy after a break.
    this.#markFollowed().catch(ignoreFailure);
  }

  async confirm(isWatched: boolean): Promise<void> {
    const { replica } = this.#deps;
    // If this fails, the client that watches finds out that the change log is off.
    if (isWatched) await this.#noteWatch().catch(ignoreFailure);
    await replica.confirm();
  }

  onCommit(listener: () => void): () => void {
    return this.state.store.onPublished(listener);
  }

  openReader(signal: CancelSignal, isForCopy: boolean): CommitReader {
    const { replica, hold, node, state } = this.#deps;
    const pin = hold.pin(signal, isForCopy);
    const stream = new RaftCommitStream(this.#deps, state.store);
    const { baseIndex } = node.core.state.log;
    // The log of a promoted or restored cluster begins at its fork.
    if (baseIndex <= 1)
      stream.remember({ timestamp: this.history.at(-1)?.forkTs ?? 0, index: baseIndex });
    return async (timestamp, bytes) => {
      const mark = hold.markBefore(timestamp);
      if (mark !== undefined) stream.remember(mark);
      const found = await stream.after(timestamp, bytes);
      pin.index = stream.positionOf(timestamp)?.index ?? pin.index;
      if (found.type === "commits")
        return { ...found, commits: this.#withPlainAccounts(found.commits) };
      // Just after a start, the store may be ahead of the commit index that the node knows. The commits then look gone
      // although they are not, so the reader is told to wait.
      return found.type === "gone" && !replica.hasCaughtUp && !this.#leads
        ? { type: "behind" }
        : found;
    };
  }

  /**
   * Admits stream readers, and lets other members ask for the head, which is how they make the leader write. Without
   * TLS a member's secret is the cluster id, as between Raft's peers, and anybody can learn that id. A single server
   * has no other members, so a stranger cannot use this to make it write.
   */
  admits(name: string, secret: string | undefined, request: FollowRequest["type"]): boolean {
    const { roster, admitsFollower } = this.#deps;
    const isMember = name !== roster.name && roster.members.some((member) => member.name === name);
    const isShown = secret === undefined || secret === String(roster.clusterId);
    return (request === "followHead" && isMember && isShown) || admitsFollower(name, secret);
  }

  /** The cluster id proves nothing here. A witness is trusted with no store, whatever its certificate. */
  admitsRepair(name: string, secret: string | undefined): boolean {
    const { roster, node, accounts } = this.#deps;
    const id = roster.idOf(name);
    const holdsData = id !== undefined && !node.configuration.witnesses.includes(id);
    return (
      (holdsData && secret === undefined) ||
      permitsRepair(this.#deps.environment, accounts.clusterRows, name, secret)
    );
  }

  async close(): Promise<void> {
    await this.#leader?.close();
  }

  /**
   * Turns compression off for commits to the cluster's own database. It holds the secrets of accounts beside names that
   * users choose, and the compressed length could reveal a secret.
   */
  #withPlainAccounts(commits: readonly StreamedCommit[]): readonly StreamedCommit[] {
    const isSecret = ({ isCompressible, batch }: StreamedCommit): boolean =>
      isCompressible === true && this.#deps.accounts.keysIn(batch) !== undefined;
    return commits.map((each) => (isSecret(each) ? { ...each, isCompressible: false } : each));
  }

  /** Whether the cluster has recorded that it keeps its log for stream readers. */
  get #isMarked(): boolean {
    return this.#deps.accounts.clusterRows.get(FOLLOWED_KEY) === true;
  }

  get #leads(): boolean {
    return this.#deps.replica.leadership.engine !== undefined;
  }

  async #beginFirstTimeline(): Promise<void> {
    const { engine } = this.#deps.replica.leadership;
    await (engine === undefined ? this.#askLeader().head() : this.#deps.timelines.begin(engine));
  }

  async #markFollowed(): Promise<void> {
    const { engine } = this.#deps.replica.leadership;
    if (engine === undefined) return void (await this.#askLeader().head());
    await engine.database(CLUSTER_DATABASE).kv.put(FOLLOWED_KEY, true);
  }

  async #noteWatch(): Promise<void> {
    await (this.#leads ? this.#deps.replica.noteWatch() : this.#askLeader().confirm(true));
  }

  #askLeader(): NodeSource {
    const { environment, node, roster } = this.#deps;
    const address = node.leader === roster.self ? undefined : roster.hint(node.leader)?.address;
    if (address === undefined) throw notLeader(undefined);
    if (this.#leader?.name !== address) {
      void this.#leader?.close();
      const login = { node: roster.name, secret: String(roster.clusterId) };
      this.#leader = new NodeSource(environment, { address, login });
    }
    return this.#leader;
  }
}
