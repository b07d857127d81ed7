import {
  type Connection,
  type Environment,
  type Timer,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import {
  type ClusterStatus,
  type ReadReplicaStatus,
  clusterStatusDocument,
  leaderAddressOf,
  notLeader,
} from "@kvs/protocol/internal";
import { type JoinGuard } from "../base/peer-listener.ts";
import { type MemberService } from "../replication/membership/member-service.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { type NodeFile } from "../replication/membership/node-file.ts";
import { type ReplicaAccess } from "../replication/replica-access.ts";
import { type ReplicatedAccounts } from "../replication/replicated-accounts.ts";
import { ReplicatedDatabase } from "../replication/replicated-database.ts";
import { type Roster } from "../replication/membership/roster.ts";
import { type Timelines } from "../replication/timelines.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { type ReportingReplica, type SourceMember, chooseSources } from "./choose-sources.ts";
import {
  type ReplicaEntry,
  type ReplicaList,
  type ReplicaRecord,
  statusOfReplica,
} from "./replica-list.ts";
import {
  type AssignedSource,
  type LeaderAnswer,
  REPORT_MS,
  type ReplicaReport,
  encodeMessage,
  readReport,
} from "./replica-messages.ts";
import {
  ReplicaRegister,
  type ReplicaRegisterDependencies,
  nodeExists,
} from "./replica-register.ts";

/** Pause between two checks of the replicas. */
const LOOK_MS = 250;
/**
 * After this long without a report or heartbeat, a node is not used as a source, and clients are not told of a replica.
 */
const SILENT_MS: number = 3.5 * REPORT_MS;
/** A replica that is silent for so long leaves the list. Most restarts are over sooner. */
const EXPIRY_MS = 60_000;
/** A replica becomes ready once it is no further behind, and stays so up to `LAG_MS_MAX`. */
const READY_LAG_MS = 1000;
const LAG_MS_MAX = 5000;
/** A replica that gets nothing from its source for so long, or stays beyond `LAG_MS_MAX`, gets another source. */
const STUCK_MS = 4000;
/** The errors that a later report would meet too. */
const FINAL_CODES: ReadonlySet<string> = new Set([
  "BAD_JOIN_TOKEN",
  "BAD_OPTION",
  "CLUSTER_FULL",
  "CLUSTER_VERSION",
  "JOIN_TOKEN_EXPIRED",
  "JOIN_TOKEN_USED",
  "NODE_EXISTS",
]);

interface ReplicaServiceDependencies extends ReplicaRegisterDependencies {
  readonly tls: NetworkTls | undefined;
  /** The members as this node sees them. Each report calls it, so it leaves out the replicas. */
  readonly status: () => ClusterStatus;
  /** The version of the member list. */
  readonly membersVersion: () => number;
  /** Whether this node leads, and takes writes. */
  readonly isLeading: () => boolean;
  /** As `Quorum.isWithdrawn`. */
  readonly isWithdrawn: (id: number) => boolean;
}

/** The parts of a member that its `ReplicaService` works with. */
export interface MemberParts {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly roster: Roster;
  readonly replica: ReplicaAccess;
  readonly members: Pick<MemberService, "book" | "formats" | "membership" | "quorum">;
  readonly accounts: Pick<ReplicatedAccounts, "clusterRows">;
  readonly timelines: Timelines;
  readonly tls: NetworkTls | undefined;
}

/** Starts the service of a member, and lets its format gate ask it. */
export function serveReplicas(parts: MemberParts, status: () => ClusterStatus): ReplicaService {
  const { environment, file, roster, replica, members, accounts, timelines, tls } = parts;
  const { clock, random } = environment;
  const service = new ReplicaService({
    environment,
    tls,
    status,
    book: members.book,
    shared: new ReplicatedDatabase(CLUSTER_DATABASE, { clock, random, replica }),
    isSharedToken: (token) => members.membership.isSharedToken(token),
    rows: accounts.clusterRows,
    history: () => timelines.history,
    beginFirstTimeline: async () => {
      replica.leadership.require();
      await timelines.begin(replica.engine);
    },
    format: () => file.format,
    version: () => replica.version,
    membersVersion: () => roster.version,
    isWithdrawn: (id) => members.quorum.isWithdrawn(id),
    isLeading: () => replica.leadership.engine !== undefined,
  });
  members.formats.oldReplicas = (format) => service.tooOldFor(format);
  return service;
}

/** The latest report of a replica. */
interface Heard {
  readonly atMs: number;
  readonly report: ReplicaReport;
  /** When it last did well with its source, or got that source. */
  readonly wellMs: number;
}

/**
 * What a member does for read replicas. Every member lists them. The leader takes their reports, and commits only what
 * has changed: which replicas are ready, which have expired, and the source of each. Without replicas the service runs
 * no timer.
 */
export class ReplicaService {
  readonly #deps: ReplicaServiceDependencies;
  readonly #register: ReplicaRegister;
  readonly #connections = new Map<Connection, Timer>();
  /** By `keyOf`. */
  readonly #heard = new Map<string, Heard>();
  /** When each member last answered this leader. */
  readonly #activeMs = new Map<string, number>();
  /** Since when this node has led without a pause. Silence before that says nothing about a replica. */
  #watchedSinceMs = 0;
  #lookedMs = -Infinity;
  #timer: Timer | undefined;
  #isUpdating = false;
  #isClosed = false;
  readonly #unsubscribe: () => void;

  constructor(deps: ReplicaServiceDependencies) {
    this.#deps = deps;
    this.#register = new ReplicaRegister(deps);
    this.#unsubscribe = deps.rows.onChange(() => this.#lookSoon());
    this.#lookSoon();
  }

  get list(): ReplicaList {
    return this.#register.list;
  }

  /** Grows whenever the members or the replicas change. */
  get version(): number {
    return Math.max(this.#deps.membersVersion(), this.list.version);
  }

  /** The ready replicas, as a part of the cluster's status. */
  status(): Pick<ClusterStatus, "replicas"> {
    const lagMsOf = (entry: ReplicaEntry): number | undefined =>
      this.#deps.isLeading() ? this.#heard.get(keyOf(entry))?.report.lagMs : undefined;
    const replicas = this.#ready(lagMsOf);
    return replicas.length === 0 ? {} : { replicas };
  }

  /** The replicas that still report, and whose program does not know this format. A silent one stops by itself if it returns. */
  tooOldFor(format: number): readonly ReplicaRecord[] {
    return this.list.replicas.filter((each) => each.newestFormat < format && this.#isAlive(each));
  }

  /** Removes the replica of this name, unless a member has the name. @returns Whether there was such a replica. */
  async remove(name: string): Promise<boolean> {
    const isMember = this.#deps.status().members.some((member) => member.name === name);
    return !isMember && this.#deps.history().length > 0 && this.#register.remove(name);
  }

  /** @throws {KvsError} `NODE_EXISTS` if a node that wants to become a member has the name of a replica. */
  refuseName(name: string): void {
    const entry = this.list.replicas.find((each) => each.name === name);
    if (entry !== undefined) throw nodeExists(entry);
  }

  /** Takes the connection of a replica, in the turn in which it was handed out. */
  accept(connection: Connection, guard: JoinGuard = (_, join) => join()): void {
    const { clock } = this.#deps.environment;
    const expectReport = (): void => {
      this.#connections.get(connection)?.cancel();
      const timer = clock.schedule(EXPIRY_MS, () => connection.close("discard"));
      this.#connections.set(connection, timer);
    };
    const told = { cluster: "" };
    let isAnswering = false;
    connection.start({
      frame: (bytes) => {
        const report = isAnswering || this.#isClosed ? undefined : readReport(bytes);
        const isProven = report && this.#deps.tls?.isMember(connection, report.replica.name);
        if (report === undefined || isProven === false) return connection.close("discard");
        isAnswering = true;
        expectReport();
        void this.#answer(report, told, guard).then((answer) => {
          isAnswering = false;
          if (!this.#connections.has(connection)) return;
          const hasRoom = connection.send(encodeMessage(answer));
          // Anybody may say that it leaves, and must not keep a connection by that.
          if (answer.type !== "registered" || report.state === "leaving") connection.close();
          else if (!hasRoom && answer.cluster === undefined) connection.close("discard");
        });
      },
      drained: () => undefined,
      closed: () => {
        this.#connections.get(connection)?.cancel();
        this.#connections.delete(connection);
      },
    });
    expectReport();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#timer?.cancel();
    for (const [connection, timer] of this.#connections) {
      timer.cancel();
      connection.close("discard");
    }
    await this.#register.close();
  }

  /** @param told What was last sent over this connection. */
  async #answer(
    report: ReplicaReport,
    told: { cluster: string },
    guard: JoinGuard,
  ): Promise<LeaderAnswer> {
    try {
      if (!this.#deps.isLeading()) throw this.#notLeader();
      await this.#take(report, guard);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const reason = withoutCode(error);
      if (FINAL_CODES.has(error.code)) return { type: "refused", code: error.code, reason };
      const leader = leaderAddressOf(error);
      return { type: "elsewhere", reason, ...(leader !== undefined && { leader }) };
    }
    const status = this.#deps.status();
    const source = this.#sourceOf(report.replica.name, status);
    const { version } = this;
    const cluster = [
      version,
      status.term,
      status.isStandby,
      ...status.members.map(({ role }) => role),
    ].join();
    const isNews = cluster !== told.cluster;
    told.cluster = cluster;
    return {
      type: "registered",
      ...(source && { source }),
      ...(isNews && { cluster: { status: this.#statusForReplicas(status), version } }),
    };
  }

  async #take(report: ReplicaReport, guard: JoinGuard): Promise<void> {
    const { replica, state } = report;
    const key = keyOf(replica);
    const isOwn = (entry: ReplicaEntry): boolean => keyOf(entry) === key;
    if (state === "leaving")
      return this.#change((entries) => entries.filter((each) => !isOwn(each)));
    const entry = this.list.replicas.find(isOwn);
    this.#note(report, entry?.source);
    const isListed = entry !== undefined && textOf(entry) === textOf(replica);
    if (!isListed || replica.newestFormat < this.#deps.format()) await this.#enter(report, guard);
    // The answer should name a source, and the clients of a draining replica learn from it that they should go.
    const isStale = !isListed || entry.source === "" || (state === "draining" && entry.isReady);
    if (isStale) await this.#update();
  }

  /** @param assigned The source that the replica should have. */
  #note(report: ReplicaReport, assigned: string | undefined): void {
    const { replica, state, source, lagMs } = report;
    const atMs = this.#deps.environment.clock.monotonicMs();
    const before = this.#latest(replica);
    const isReading = state === "following" || state === "draining";
    const isWell = state === "copying" || (isReading && lagMs <= LAG_MS_MAX);
    const isSameSource = source === assigned && source === before?.report.source;
    const wellMs = isSameSource && !isWell ? before.wellMs : atMs;
    this.#heard.set(keyOf(replica), { atMs, report, wellMs });
  }

  async #enter({ replica, token }: ReplicaReport, guard: JoinGuard): Promise<void> {
    try {
      await guard(replica.name, () =>
        this.#register.enter(replica, token, (other) => this.#isAlive(other)),
      );
    } catch (error) {
      this.#heard.delete(keyOf(replica));
      throw error;
    }
  }

  #notLeader(): Error {
    const { members, nodeName } = this.#deps.status();
    return notLeader(members.find(({ isLeader, name }) => isLeader && name !== nodeName));
  }

  #sourceOf(name: string, { members }: ClusterStatus): AssignedSource | undefined {
    const { replicas } = this.list;
    const source = replicas.find((each) => each.name === name)?.source;
    const member = members.findLast((each) => each.name === source);
    const node = member ?? replicas.find((each) => each.name === source);
    return node && { name: node.name, address: node.address, isMember: member !== undefined };
  }

  /** Without what would be out of date by the next report. */
  #statusForReplicas(status: ClusterStatus): unknown {
    const { clusterId, nodeName, role, term, leaderName, appliedIndex, nextId, members } = status;
    return clusterStatusDocument({
      clusterId,
      nodeName,
      role,
      term,
      leaderName,
      appliedIndex,
      nextId,
      commitIndex: appliedIndex,
      isStandby: status.isStandby,
      members: members.map(({ isPresumed: _isPresumed, ...each }) => ({
        ...each,
        matchIndex: undefined,
        isActive: undefined,
      })),
      replicas: this.#ready(() => undefined),
    });
  }

  #ready(lagMsOf: (entry: ReplicaEntry) => number | undefined): ReadReplicaStatus[] {
    const ready = this.list.replicas.filter(({ isReady }) => isReady);
    return ready.map((entry) => statusOfReplica(entry, lagMsOf(entry)));
  }

  #lookSoon(): void {
    if (this.#timer !== undefined || this.#isClosed || this.list.replicas.length === 0) return;
    this.#timer = this.#deps.environment.clock.schedule(LOOK_MS, () => {
      this.#timer = undefined;
      this.#lookSoon();
      if (!this.#deps.isLeading()) return;
      this.#watch();
      if (this.#isUpdating) return;
      this.#isUpdating = true;
      void this.#update()
        .catch((error: unknown) => {
          if (!isKvsError(error)) throw error; // the next check tries again, here or on the next leader
        })
        .finally(() => (this.#isUpdating = false));
    });
  }

  /** After an election, or after this process has stood still, the reports get time to arrive. */
  #watch(): number {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    if (nowMs - this.#lookedMs > REPORT_MS) this.#watchedSinceMs = nowMs;
    this.#lookedMs = nowMs;
    return nowMs;
  }

  #silentMs(lastMs: number | undefined): number {
    return this.#watch() - Math.max(lastMs ?? -Infinity, this.#watchedSinceMs);
  }

  #isAlive(entry: ReplicaEntry, limitMs: number = SILENT_MS): boolean {
    return this.#silentMs(this.#heard.get(keyOf(entry))?.atMs) < limitMs;
  }

  async #update(): Promise<void> {
    await this.#change((entries) => this.#plan(entries));
    for (const [key, { atMs }] of this.#heard) {
      if (this.#lookedMs - atMs > 2 * EXPIRY_MS) this.#heard.delete(key);
    }
  }

  /** The entries as they should be. An entry that stays as it is keeps its object. */
  #plan(entries: readonly ReplicaEntry[]): readonly ReplicaEntry[] {
    const members = this.#sourceMembers();
    if (members.length === 0) return entries; // this node has stopped leading
    const kept = entries.filter((entry) => this.#isAlive(entry, EXPIRY_MS));
    const alive = kept.filter((entry) => this.#isAlive(entry));
    const sources = chooseSources(
      alive.map((entry) => this.#asReporting(entry)),
      members,
    );
    return kept.map((entry) => {
      // A silent relay may still reach its source. It loses that, or the link would carry each write twice.
      const isRelay = members.some(
        (each) => each.name === entry.source && each.region !== entry.region,
      );
      const source = sources.get(entry.name) ?? (isRelay ? "" : entry.source);
      const isReady = alive.includes(entry) && this.#isReady(entry);
      const isSame = source === entry.source && isReady === entry.isReady;
      return isSame ? entry : { ...entry, source, isReady };
    });
  }

  #sourceMembers(): SourceMember[] {
    const { members, role } = this.#deps.status();
    if (role !== "leader") return [];
    const nowMs = this.#watch();
    for (const name of this.#activeMs.keys()) {
      if (members.every((each) => each.name !== name)) this.#activeMs.delete(name);
    }
    return members.filter(({ id, name, role: own, isActive, matchIndex = 0, hasJoined }) => {
      if (isActive === true) this.#activeMs.set(name, nowMs);
      if (this.#deps.isWithdrawn(id)) return false;
      const hasData = (hasJoined || matchIndex > 0) && (own === "voter" || own === "learner");
      return hasData && this.#silentMs(this.#activeMs.get(name)) < SILENT_MS;
    });
  }

  /** The latest report, unless it is from an earlier term of this node. */
  #latest(entry: ReplicaRecord): Heard | undefined {
    const heard = this.#heard.get(keyOf(entry));
    return heard !== undefined && this.#watch() - heard.atMs < SILENT_MS ? heard : undefined;
  }

  #asReporting(entry: ReplicaEntry): ReportingReplica {
    const heard = this.#latest(entry);
    if (heard === undefined) return { ...entry, isStuck: false, fitness: 0 };
    const { report, atMs, wellMs } = heard;
    const isStuck = report.source === entry.source && atMs - wellMs >= STUCK_MS;
    const cannotRelay = ["diverged", "outdated", "draining"].includes(report.state);
    return {
      ...entry,
      isStuck,
      isWithdrawn: report.isWithdrawn,
      fitness: cannotRelay ? -1 : Number(report.hasData),
    };
  }

  /** A change of source takes a moment, so a ready replica stays so until it lags. */
  #isReady(entry: ReplicaEntry): boolean {
    const { isReady } = entry;
    const heard = this.#latest(entry);
    if (heard === undefined) return isReady;
    const { state, source, hasData, lagMs } = heard.report;
    if (!isReady && source !== entry.source) return false;
    if (state === "following") return hasData && lagMs <= (isReady ? LAG_MS_MAX : READY_LAG_MS);
    return isReady && state === "connecting" && lagMs <= LAG_MS_MAX;
  }

  /** Several changes may wait for their turn, so each logs what its own edit has done. */
  async #change(edit: Parameters<ReplicaRegister["update"]>[0]): Promise<void> {
    let before: readonly ReplicaEntry[] = [];
    let after = before;
    await this.#register.update((entries) => (after = edit((before = entries))));
    const { trace } = this.#deps.environment;
    for (const { name, source, isReady } of after.filter((entry) => !before.includes(entry))) {
      const message = isReady ? "a read replica is ready" : "a read replica is not ready";
      trace.event("info", "server.replicas", message, { name, source });
    }
    for (const { name } of before.filter((entry) => !after.includes(entry))) {
      if (after.some((each) => each.name === name)) continue;
      trace.event(
        "info",
        "server.replicas",
        "a read replica was removed from the list of replicas",
        { name },
      );
    }
  }
}

/** A name alone may stand for a lost replica and for its successor. */
function keyOf({ name, attempt }: ReplicaRecord): string {
  return `${name} ${attempt}`;
}

/** Equal for two records of one replica that say the same. */
function textOf({ address, region, zone, newestFormat, gateways }: ReplicaRecord): string {
  return JSON.stringify([address, region, zone, newestFormat, gateways]);
}
