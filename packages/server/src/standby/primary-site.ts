/**
 * What a node does while its site is the primary, fenced or not. promotion.ts has the protocol, and the numbered rules
 * that the comments here cite.
 */
import { type HttpRequest, type HttpResponse, Mutex } from "@kvs/env";
import {
  type FenceRequest,
  type NodeRecord,
  type PromotionResult,
  type StandbyStatus,
  notLeader,
} from "@kvs/protocol/internal";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type RaftNode } from "@kvs/raft";
import { type Timestamp } from "@kvs/txn";
import { type NodeBackup } from "../backup/node-backup.ts";
import { type PeerAnswer, type PeerState } from "../calls/site-messages.ts";
import { FENCE_KEY, type Fence, type FenceRow } from "../replication/fence.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { type NodeFile } from "../replication/membership/node-file.ts";
import { type ReplicaAccess } from "../replication/replica-access.ts";
import { type Roster } from "../replication/membership/roster.ts";
import { TIMELINES_KEY, type Timelines } from "../replication/timelines.ts";
import {
  type History,
  drawTimelineId,
  forkOf,
  resume,
  startsWith,
  supersedes,
} from "../timelines/history.ts";
import { type Departure, type NextRole, asStandby } from "../timelines/site-record.ts";
import { OtherSiteClient, type OtherState, causeOf } from "./other-site.ts";
import { refused } from "./promotion.ts";
import { SitePeers } from "./site-peers.ts";
import { Repeating, type RoleDependencies, type SiteRole, roleIn } from "./site-role.ts";

/**
 * The pause between two questions to the other site, by this node's state. `target` applies if the other site is a
 * backup target.
 */
const LOOK_MS = { active: 2000, fenced: 200, diverged: 2000, target: 30_000 } as const;
/** How often a node that is fenced or has no leader asks its peers. */
const PEERS_MS = 500;
/**
 * The most departures that are remembered. A node that was down for more changes of role than this must be replaced.
 */
const DEPARTURES_MAX = 16;

/** The parts of a `ReplicatedNode` that its site works with. */
export interface PrimaryParts {
  readonly file: NodeFile;
  readonly roster: Roster;
  readonly node: RaftNode;
  readonly replica: ReplicaAccess;
  readonly timelines: Timelines;
  readonly fence: Fence;
  readonly backup: NodeBackup | undefined;
}

export class PrimarySite implements SiteRole {
  readonly #deps: RoleDependencies & PrimaryParts;
  readonly #other: OtherSiteClient | undefined;
  readonly #peers: SitePeers;
  /** Held while the fence is committed or lifted, and while the next role is saved. */
  readonly #changing = new Mutex();
  readonly #loops: readonly Repeating[];
  /** The last answer of the other site, and why the last question got none. */
  #otherState: OtherState | undefined;
  #otherFailure: string | undefined;
  /** Why the last attempt to save the role of a standby failed. */
  #saveFailure: string | undefined;
  #loggedCause: string | undefined;
  #isClosed = false;

  /** @param otherState What the other site said before the node opened. */
  constructor(deps: RoleDependencies & PrimaryParts, otherState: OtherState | undefined) {
    const { environment, tls, otherSite } = deps;
    this.#deps = deps;
    this.#other = otherSite && new OtherSiteClient(otherSite);
    this.#otherState = otherState;
    this.#peers = new SitePeers({
      environment,
      tls,
      state: () => this.#state(),
      handle: (_request, from) => this.#handle(from),
    });
    const steps = otherSite ? [() => this.#lookAtOther(), () => this.#lookAtPeers()] : [];
    this.#loops = steps.map((step) => new Repeating(environment, step));
  }

  status(): StandbyStatus {
    const { roster, fence, replica, timelines } = this.#deps;
    return {
      nodeName: roster.name,
      role: fence.isRaised ? "fenced" : "primary",
      version: replica.version,
      history: timelines.history,
      otherSite: this.#other?.name,
      ...(fence.isRaised ? this.#fencedState() : this.#activeState()),
    };
  }

  fence({ timeline, disks }: FenceRequest): Promise<Timestamp> {
    const { replica, fence, timelines, backup } = this.#deps;
    return this.#changing.run(async () => {
      const engine = this.#requireLeading();
      if (timelines.history.at(-1)?.id !== timeline) {
        throw refused("the standby has not replicated the newest timeline of this cluster");
      }
      if (!fence.isRaised) await this.#commitFence(engine, { disks });
      else if (fence.row?.disks.some((disk) => disks.includes(disk)) !== true) {
        throw refused("this cluster is already fenced for a different standby");
      }
      // This node may have been deposed while it proposed the fence. It may then apply the fence in one run with its
      // successor's promotion back. `version` would name a later commit, which the standby's cancellation does not
      // cover, and the standby would be promoted beside a primary that takes writes.
      if (fence.row?.timeline !== timeline)
        throw refused("this cluster has canceled the switchover");
      const fenceTs = replica.version;
      // Upload the last commits at once, because the new primary will end the backup target's timeline.
      await backup?.catchUp();
      return fenceTs;
    });
  }

  promote({ isForced, isBack }: Parameters<SiteRole["promote"]>[0]): Promise<PromotionResult> {
    const { fence, file, timelines } = this.#deps;
    return this.#changing.run(async () => {
      if (fence.isRaised) {
        if (!isBack) throw refused("this cluster is fenced; the request was meant for its standby");
        return this.#promoteBack(isForced);
      }
      const { history } = timelines;
      if (history.length < 2)
        throw refused("this cluster is the primary; send the command to a node of its standby");
      const { id: timeline, forkTs: forkVersion } = history.at(-1)!;
      const promotion = file.site?.promotion;
      const isPlanned = promotion?.forkTs === forkVersion && promotion.isPlanned;
      return { timeline, forkVersion, isPlanned };
    });
  }

  cancelPromotion(): Promise<void> {
    return Promise.reject(refused("the cluster is not a standby, or has already been promoted"));
  }

  async discardDiverged(): Promise<boolean> {
    const { fence, node, roster } = this.#deps;
    if (!fence.isRaised) return false;
    const { leader } = node;
    if (leader !== undefined && leader !== roster.self) throw notLeader(roster.hint(leader));
    if (this.#other === undefined) {
      throw refused(
        "this node has no primary to replicate from; start each node with --standby-of URL",
      );
    }
    await this.#askOther();
    return this.#changing.run(async () => {
      if (!fence.isRaised) return false;
      if (this.#otherFailure !== undefined || this.#sharedTs() === undefined) {
        const why = this.#otherFailure ?? "it has not been promoted";
        throw refused(`cannot discard commits until ${this.#other!.name} is the primary: ${why}`);
      }
      await this.#depart(true);
      return true;
    });
  }

  answerPeer(request: HttpRequest): Promise<HttpResponse> | undefined {
    return this.#peers.answer(request);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const stopped = this.#loops.map((loop) => loop.close());
    await this.#other?.close();
    await Promise.all(stopped);
  }

  #activeState(): Pick<StandbyStatus, "state" | "cause"> {
    const { history } = this.#deps.timelines;
    const other = this.#otherState;
    if (this.#otherFailure !== undefined) {
      return {
        state: "active",
        cause: `cannot get the status of the other site: ${this.#otherFailure}`,
      };
    }
    if (other?.role !== "primary" || this.#other!.isTarget) return { state: "active" };
    const isRelated = forkOf(history, other.history) !== undefined;
    const advice = !isRelated
      ? "its data is unrelated to this cluster's; correct --standby-of, or start the standby with an empty directory"
      : covers(history, other.history)
        ? "restart it with --standby-of, so that it fences itself"
        : "stop one of the two sites, save its commits with kvsctl standby export, and start it with an empty directory; " +
          "then restart applications that use MongoDB drivers, which cannot tell which primary is newer";
    return { state: "conflict", cause: `the other site also accepts writes: ${advice}` };
  }

  #fencedState(): Pick<StandbyStatus, "state" | "cause" | "forkVersion"> {
    const sharedTs = this.#sharedTs() ?? this.#deps.fence.row?.forkTs;
    if (sharedTs !== undefined && this.#lastWriteTs > sharedTs) {
      const cause =
        "this cluster has commits that the new primary lacks; save them with kvsctl standby export, " +
        "then run kvsctl standby discard";
      return { state: "diverged", cause, forkVersion: sharedTs };
    }
    if (this.#saveFailure !== undefined) {
      const cause = `this node cannot save its role as a standby: ${this.#saveFailure}; check its disk, and restart it`;
      return { state: "waiting", cause };
    }
    const cause =
      this.#other === undefined
        ? "to replicate from the new primary, start each node with --standby-of URL"
        : this.#otherFailure === undefined
          ? "the standby has not been promoted yet"
          : `cannot get the status of the other site: ${this.#otherFailure}`;
    return {
      state: "waiting",
      cause: `${cause}; to cancel the switchover, run kvsctl standby promote on this cluster`,
    };
  }

  /** The timestamp of the last commit other than the fence itself. */
  get #lastWriteTs(): Timestamp {
    const { fence, replica } = this.#deps;
    return fence.row?.previousTs ?? replica.version;
  }

  /** The last commit that this node shares with the other site, if that is a primary on a timeline of its own. */
  #sharedTs(): Timestamp | undefined {
    const { history } = this.#deps.timelines;
    const other = this.#otherState;
    if (other?.role !== "primary") return undefined;
    // If this cluster's timelines cover those of a backup target, the target merely lags, and is no rival.
    if (this.#other!.isTarget && covers(history, other.history)) return undefined;
    const forkTs = forkOf(history, other.history);
    return forkTs === Infinity ? undefined : forkTs;
  }

  async #askOther(): Promise<void> {
    const { environment, fence } = this.#deps;
    try {
      this.#otherState = await this.#other!.state(environment);
      this.#otherFailure = undefined;
      fence.otherHistory = this.#otherState.history;
    } catch (error) {
      this.#otherFailure = causeOf(error);
    }
  }

  async #lookAtOther(): Promise<number> {
    const { environment, fence, replica } = this.#deps;
    await this.#askOther();
    if (this.#isClosed) return 0;
    if (!fence.isRaised) this.#saveFailure = undefined;
    const { state, cause } = this.status();
    if (cause !== this.#loggedCause && cause !== undefined) {
      environment.trace.event("warn", "server.standby", cause, { state });
    }
    this.#loggedCause = cause;
    const { engine } = replica.leadership;
    if (engine !== undefined && fence.isRaised) await this.#changing.run(() => this.#giveWay());
    if (this.#other!.isTarget) return LOOK_MS.target;
    return state === "waiting" ? LOOK_MS.fenced : LOOK_MS[fence.isRaised ? "diverged" : "active"];
  }

  /**
   * Runs on the leader of a fenced cluster. If the leader has only seen a fork, it commits a fence row, so that all
   * nodes learn of the fork. Then, if the new primary has all of this cluster's writes, the site becomes its standby
   * (rule 6).
   */
  async #giveWay(): Promise<void> {
    const { fence, replica, roster, timelines } = this.#deps;
    if (!fence.isRaised || this.#isClosed) return;
    const engine = this.#requireLeading();
    await replica.leadership.require().untilDecided();
    const sharedTs = this.#sharedTs();
    // A single node without commits beyond the fork writes no row. The row would be a commit that the new primary
    // lacks, and dropping it would take a full copy.
    const needsRow = roster.members.length > 1 || replica.version > (sharedTs ?? 0);
    if (fence.row === undefined && needsRow) {
      const forkTs = forkOf(timelines.history, this.#otherState!.history)!;
      await this.#commitFence(engine, { disks: [], forkTs });
    }
    if (sharedTs === undefined || this.#lastWriteTs > sharedTs) return;
    await this.#depart(replica.version > sharedTs);
  }

  async #commitFence(
    engine: DatabaseEngine,
    reason: Pick<FenceRow, "disks" | "forkTs">,
  ): Promise<void> {
    const { environment, fence, replica, timelines } = this.#deps;
    const log = replica.leadership.require();
    // After a fork the fence is already raised. The row is written anyway, because a restart would otherwise lower the fence.
    await fence.whileProposing(async () => {
      await log.untilDecided();
      const row: FenceRow = {
        ...reason,
        timeline: timelines.history.at(-1)!.id,
        previousTs: replica.version,
        members: this.#membersWithData(),
      };
      const database = engine.database(CLUSTER_DATABASE);
      await database.transaction((tx) => tx.put(FENCE_KEY, row), { attempts: 1 });
    });
    const fields = { version: replica.version, fork: reason.forkTs };
    environment.trace.event(
      "warn",
      "server.standby",
      "this cluster is now fenced and refuses writes",
      fields,
    );
    this.#loops[0]?.hurry();
  }

  /** Lifts the fence, and begins a new timeline. Without force, the standby must first cancel the switch (rule 5). */
  async #promoteBack(isForced: boolean): Promise<PromotionResult> {
    const { environment, replica, timelines } = this.#deps;
    const engine = this.#requireLeading();
    await replica.leadership.require().untilDecided();
    const obstacle = await this.#cancelSwitch().then(() => undefined, causeOf);
    if (obstacle !== undefined && !isForced) {
      throw refused(
        `the other site may be the primary: ${obstacle}. With --force, this cluster accepts writes ` +
          "anyway, but will lack the writes that the other site has accepted",
      );
    }
    if (obstacle !== undefined) await this.#fenceOther().catch(causeOf);
    if (this.#requireLeading() !== engine) throw notLeader(undefined);
    const position = { history: timelines.history, timestamp: replica.version };
    const history = resume(position, drawTimelineId(environment.random));
    await engine.database(CLUSTER_DATABASE).transaction(
      async (tx) => {
        await tx.delete(FENCE_KEY);
        await tx.put(TIMELINES_KEY, history);
      },
      { attempts: 1 },
    );
    environment.trace.event(
      "warn",
      "server.standby",
      "the fence was lifted; this cluster accepts writes again",
      { isForced },
    );
    const isPlanned = obstacle === undefined;
    return { timeline: history.at(-1)!.id, forkVersion: position.timestamp, isPlanned };
  }

  async #cancelSwitch(): Promise<void> {
    const { fence, replica } = this.#deps;
    const disks = fence.row?.disks ?? [];
    if (disks.length === 0) throw refused("the standby has already been promoted");
    if (this.#other === undefined)
      throw refused("this node cannot contact it without --standby-of");
    await this.#other.askInTurn({ type: "cancelPromotion", fenceVersion: replica.version, disks });
  }

  async #fenceOther(): Promise<void> {
    const other = await this.#other?.state(this.#deps.environment);
    const timeline = other?.history.at(-1)?.id;
    const isRelated = other && forkOf(other.history, this.#deps.timelines.history) !== undefined;
    if (!isRelated || timeline === undefined) return;
    await this.#other!.ask({ type: "fence", standby: { timeline, disks: [] } });
  }

  /** @throws {KvsError} `NOT_LEADER`; `PROMOTION_REFUSED` once the node is to become a standby. */
  #requireLeading(): DatabaseEngine {
    const { replica, file } = this.#deps;
    if (file.nextRole !== undefined) throw refused("this cluster has become a standby");
    replica.leadership.require();
    return replica.leadership.engine!;
  }

  #membersWithData(): NodeRecord[] {
    const { roster, node } = this.#deps;
    const { incoming, outgoing, learners, witnesses } = node.configuration;
    const ids = [...incoming, ...outgoing, ...learners].filter((id) => !witnesses.includes(id));
    return roster.members
      .filter(({ id }) => ids.includes(id))
      .map(({ id, name, address }) => ({ id, name, address }));
  }

  /** Makes the site a standby, beginning with this node. */
  async #depart(mayDiscard: boolean): Promise<void> {
    const { file, fence, timelines } = this.#deps;
    const { clusterId, site } = roleIn(file);
    const timeline = timelines.history.at(-1)!.id;
    const discardsFor = this.#otherState!.history.at(-1)?.id ?? "";
    const departure = { clusterId, timeline, mayDiscard, discardsFor };
    const departures = [...site.departures, departure].slice(-DEPARTURES_MAX);
    const members = fence.row?.members ?? this.#membersWithData();
    await this.#becomeStandby(
      { clusterId, members, site: { epoch: site.epoch + 1, departures } },
      departure,
      this.#otherState!.history,
    );
  }

  async #becomeStandby(
    { clusterId, members, site }: Omit<NextRole, "nodeId">,
    departure: Departure,
    primaryHistory: History | undefined,
  ): Promise<void> {
    const { environment, file, roster, timelines, reopen } = this.#deps;
    const nodeId = roster.self;
    if (file.nextRole !== undefined || this.#isClosed) return;
    if (members.every(({ id }) => id !== nodeId)) return; // a witness, or one that was removed
    // A node that has applied no timeline yet cannot prove that its data are an ancestor of the primary's, so it may
    // discard them.
    const mayDiscard = departure.mayDiscard || timelines.history.length === 0;
    const { discardsFor } = departure;
    const disks = file.founders ?? [];
    const record = asStandby(site, { mayDiscard, discardsFor, primaryHistory, disks });
    try {
      await file.setNextRole({ clusterId, nodeId, members, site: record });
      this.#saveFailure = undefined;
    } catch (error) {
      this.#saveFailure = causeOf(error);
      throw error;
    }
    environment.trace.event("info", "server.standby", "this node is becoming a standby node");
    void this.#peers.ask({ type: "state" });
    reopen();
  }

  async #lookAtPeers(): Promise<number> {
    const { fence, node } = this.#deps;
    if (!fence.isRaised && node.leader !== undefined) return PEERS_MS;
    for (const peer of await this.#peers.ask({ type: "state" })) await this.#learnFrom(peer);
    return PEERS_MS;
  }

  async #handle(from: PeerState): Promise<PeerAnswer> {
    await this.#learnFrom(from);
    return { ...this.#state(), isGranted: false };
  }

  async #learnFrom({ role }: PeerState): Promise<void> {
    const { roster, timelines } = this.#deps;
    const departure = role.site.departures.find(({ clusterId }) => clusterId === roster.clusterId);
    if (departure === undefined || this.#other === undefined) return;
    await this.#changing.run(async () => {
      // Ignore a departure from a timeline that this cluster has since left behind. That happens if a deposed leader
      // decided to become a standby while the other nodes were promoted back by force.
      if (timelines.history.slice(0, -1).some(({ id }) => id === departure.timeline)) return;
      await this.#becomeStandby(role, departure, role.site.standby?.primaryHistory);
    });
  }

  #state(): PeerState {
    const { file, roster, fence } = this.#deps;
    const role = file.nextRole ?? { ...roleIn(file), members: roster.members };
    const isActive = !fence.isRaised && !file.isFounding && file.nextRole === undefined;
    return { name: roster.name, diskId: file.diskId, role, isActive };
  }
}

/** Whether `history` equals, extends or supersedes `other`. */
function covers(history: History, other: History): boolean {
  return startsWith(history, other) || supersedes(history, other);
}
