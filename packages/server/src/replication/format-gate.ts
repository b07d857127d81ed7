import { BASELINE_FORMAT, FIRST_FORMAT, newestFormat } from "@kvs/codec/internal";
import { type Environment, Mutex, ignoreFailure, isKvsError, sleep } from "@kvs/env/internal";
import { type NodeRecord, notLeader, protocolError } from "@kvs/protocol/internal";
import { type NodeFormats, type NodeId, type RaftNode, membersOf } from "@kvs/raft/internal";
import { isOnlyReading } from "@kvs/txn/internal";
import { type Fence } from "./fence.ts";
import { type MembershipStore } from "./membership/membership-store.ts";
import { type ReplicaState } from "./replica-state.ts";
import { type Roster } from "./membership/roster.ts";

/** Pause between two checks of the formats that members have reported. */
const POLL_MS = 20;
/** How long a member has to report its format: enough for many heartbeats and a slow disk. */
const SILENT_MS = 10_000;

export interface FormatGateDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly roster: Roster;
  readonly book: MembershipStore;
  readonly fence: Pick<Fence, "isRaised">;
  readonly state: ReplicaState;
}

/**
 * Takes a cluster to the newest data format, once no member can run the previous release again. Each node raises its
 * own directory to the baseline when it starts, so only the step beyond the baseline has to wait. The leader begins it
 * by itself, and the formats travel in Raft's heartbeats and their responses:
 *
 *   leader                                             every other member
 *   all know the format? ◀─────────────────────────── reports the newest format that it and its readers know
 *   raises node.json, then the page file's header
 *   heartbeats: the format of its data ──────────────▶ raises its own, likewise
 *   all have raised? ◀─────────────────────────────── reports the format of its data
 *   writes one entry into the log: the format is on
 *
 * 1. A program that does not know the format refuses a directory that was raised. So a member that has confirmed the
 *    raise cannot restart as an older release, and its report stays true.
 * 2. The entry is written in the transaction that reads the member list. A node that joins later is checked as it
 *    joins.
 * 3. No step is undone. A crash or a change of leader in between is harmless: the next call continues.
 * 4. A running read replica or standby of the previous release also holds the format back. The gate does not wait for a
 *    silent one. No write depends on it, and it stops by itself when it meets a format that it does not know.
 * 5. While a member runs the previous release, the same steps record the baseline in the log. That release turns its
 *    features on by this entry.
 */
export class FormatGate {
  /**
   * Returns the running read replicas that do not know a format, and would stop following at it.
   */
  oldReplicas: (format: number) => readonly { name: string; newestFormat: number }[] = () => [];
  readonly #deps: FormatGateDependencies;
  readonly #newest: number;
  readonly #enabling = new Mutex();
  /** The newest format that this node has seen enabled in the log. It never decreases. */
  #enabled = FIRST_FORMAT;
  /**
   * The members that have not answered since some request first waited for them. Later requests count from that time.
   * Otherwise each queued request would wait a full `SILENT_MS`, one after the other.
   */
  readonly #silences = new Map<NodeId, Silence>();
  /** The last logged refusal. It is not logged again, because every write may run into it. */
  #lastLogged = "";
  #isClosed = false;

  constructor(deps: FormatGateDependencies) {
    this.#deps = deps;
    this.#newest = newestFormat(deps.environment.hooks);
    this.#reportFormats();
  }

  /**
   * Turns a format on permanently, for all members; returns at once if it is on. Call it on the leader.
   *
   * @throws {KvsError} `CLUSTER_VERSION`: the message names the members that do not know it, or do not answer;
   *   `NOT_LEADER`; errors of the disk. Nothing of the format may be written then.
   */
  async raise(format: number): Promise<void> {
    if (format <= Math.max(this.#enabled, BASELINE_FORMAT)) return;
    await this.#enabling.run(() => this.#enable(format));
  }

  /** Begins to raise the cluster in the background, as far as all members are ready. The leader calls it periodically. */
  advance(): void {
    if (this.#isClosed || this.#enabled >= this.#newest) return;
    if (this.#enabling.isHeld || !this.#mayRaiseInBackground) return;
    const { members } = this.#deps.roster;
    const known = members.map(({ id }) => this.#formatsOf(id, 0).newest);
    const format = Math.min(
      ...known,
      ...this.#replicasBelow(this.#newest).map(({ newest }) => newest),
    );
    // While a member is down, a new leader still has to read which format is already on.
    if (Math.max(format, this.#deps.state.store.format) <= this.#enabled) return;
    this.#enabling.run(() => this.#enable(format)).catch(ignoreFailure); // the next call retries
  }

  /**
   * Raises the directory of a single server at its start, unless an older program may follow it. `advance` writes the
   * entry of the log, and retries after a full disk.
   *
   * @throws {KvsError} errors of the disk that are not retryable.
   */
  async raiseIfAlone(): Promise<void> {
    const { node, roster } = this.#deps;
    const isAlone = roster.members.length === 1 && node.core.state.isSoleVoter;
    this.#reportFormats();
    if (!isAlone || !this.#mayRaiseInBackground || this.#unreadyFor(this.#newest).length > 0)
      return;
    try {
      await this.#raiseOwn(this.#newest);
    } catch (error) {
      if (!isKvsError(error) || !error.retryable) throw error;
    }
  }

  /** Ends the waits for other members. */
  close(): void {
    this.#isClosed = true;
  }

  /** False while a raise would abort a backup, or could stop the standby that the fence is for. */
  get #mayRaiseInBackground(): boolean {
    const { environment, fence, state } = this.#deps;
    return !isOnlyReading(environment) && !state.store.isBeingCopied && !fence.isRaised;
  }

  async #enable(format: number): Promise<void> {
    this.#enabled = Math.max(this.#enabled, await this.#deps.book.format());
    if (format <= this.#enabled) return;
    const old = this.#replicasBelow(format);
    if (old.length > 0) throw this.#logRefusal(format, old);
    await this.#untilAll(format, ({ newest }) => newest);
    await this.#raiseOwn(format);
    await this.#untilAll(format, ({ current }) => current);
    await this.#record(format);
  }

  async #record(format: number): Promise<void> {
    const { book, environment } = this.#deps;
    await book.change(async (change) => {
      const { members } = await change.members();
      const missing = this.#membersBelow(format, members, ({ current }) => current);
      if (missing.length > 0) throw this.#logRefusal(format, missing); // members that were invited meanwhile
      await change.setFormat(format);
    });
    this.#enabled = Math.max(this.#enabled, format);
    environment.trace.event("info", "server.cluster", "the cluster has a new data format", {
      format,
    });
  }

  /** Raises a follower to its leader's format, and retries a raise that has failed. Every member calls it periodically. */
  async follow(): Promise<void> {
    const { node, state } = this.#deps;
    const { leaderFormat, role } = node.core.state;
    const format = role !== "leader" && leaderFormat <= this.#newest ? leaderFormat : 0;
    this.#reportFormats();
    if (format > state.store.format || state.isRaiseUnfinished) await this.#raiseOwn(format);
  }

  async #raiseOwn(format: number): Promise<void> {
    await this.#deps.state.raiseFormat(format);
    this.#reportFormats();
  }

  /** Tells Raft this node's formats. The store's header is raised last, so its format counts. */
  #reportFormats(): void {
    const { node, state } = this.#deps;
    node.tellFormats({ newest: state.readers.commonFormat, current: state.store.format });
  }

  /** Waits until every member has reported a format that is new enough. */
  async #untilAll(format: number, pick: (formats: NodeFormats) => number): Promise<void> {
    const { environment, node, roster } = this.#deps;
    const { clock } = environment;
    const { term } = node.core;
    const startMs = clock.monotonicMs();
    // Only answers to later heartbeats count, because a member may have restarted with another release since its last
    // one.
    const since = node.core.state.leading?.round ?? 0;
    for (;;) {
      if (this.#isClosed || node.role !== "leader" || node.core.term !== term)
        throw notLeader(roster.hint(node.leader));
      const missing = this.#membersBelow(format, roster.members, pick, since);
      if (missing.length === 0) return;
      const isOld = missing.some((member) => isTooOld(member, format));
      const nowMs = clock.monotonicMs();
      if (isOld || nowMs - startMs > SILENT_MS) throw this.#logRefusal(format, missing);
      const wait = { term, round: since, sinceMs: startMs };
      const silent = missing.filter(({ id }) => nowMs - this.#silentSinceMs(id, wait) > SILENT_MS);
      if (silent.length > 0) throw this.#logRefusal(format, silent);
      await sleep(clock, POLL_MS);
    }
  }

  /**
   * Returns since when a member has been silent.
   *
   * @param wait The current request's wait. It is recorded as the start of the silence, unless an earlier silence still
   *   lasts.
   */
  #silentSinceMs(id: NodeId, wait: Silence): number {
    const earlier = this.#silences.get(id);
    const lasts = earlier?.term === wait.term && this.#formatsOf(id, earlier.round).newest === 0;
    if (!lasts) this.#silences.set(id, wait);
    return lasts ? earlier.sinceMs : wait.sinceMs;
  }

  #logRefusal(format: number, missing: readonly MissingMember[]): Error {
    const error = clusterVersionError(format, missing);
    if (error.message !== this.#lastLogged) {
      const fields = { format, reason: (this.#lastLogged = error.message) };
      this.#deps.environment.trace.event(
        "warn",
        "server.cluster",
        "the data format could not be raised",
        fields,
      );
    }
    return error;
  }

  /** The members and running replicas that have not reported a program that knows this format. */
  #unreadyFor(format: number): MissingMember[] {
    const { members } = this.#deps.roster;
    const unready = this.#membersBelow(format, members, ({ newest }) => newest);
    return [...unready, ...this.#replicasBelow(format)];
  }

  #replicasBelow(format: number): MissingMember[] {
    const old = this.oldReplicas(format);
    return old.map(({ name, newestFormat: newest }) => ({ id: 0, name, newest }));
  }

  /** Members of the list and of the Raft group whose format is below this one, or not known yet. */
  #membersBelow(
    format: number,
    members: readonly NodeRecord[],
    pick: (formats: NodeFormats) => number,
    since = 0,
  ): MissingMember[] {
    const { node, roster } = this.#deps;
    const ids = new Set([...members.map(({ id }) => id), ...membersOf(node.configuration)]);
    const missing: MissingMember[] = [];
    for (const id of ids) {
      const formats = this.#formatsOf(id, since);
      if (pick(formats) >= format) continue;
      missing.push({ id, name: roster.node(id)?.name ?? `node ${id}`, newest: formats.newest });
    }
    return missing;
  }

  /** Returns what a member has reported after the heartbeat round `since`, or else zeros. */
  #formatsOf(id: NodeId, since: number): NodeFormats {
    const { state } = this.#deps.node.core;
    if (id === state.self) return state.formats;
    const progress = state.leading?.peers.get(id);
    if (progress === undefined || progress.ackedRound <= since) return { newest: 0, current: 0 };
    return { newest: progress.newestFormat, current: progress.format };
  }
}

/** A member has answered no round of heartbeats after `round` in `term`. The wait for it began at `sinceMs`. */
interface Silence {
  readonly term: number;
  readonly round: number;
  readonly sinceMs: number;
}

interface MissingMember {
  readonly id: NodeId;
  readonly name: string;
  readonly newest: number;
}

function isTooOld({ newest }: MissingMember, format: number): boolean {
  return newest > 0 && newest < format;
}

function clusterVersionError(format: number, missing: readonly MissingMember[]): Error {
  const old = missing.filter((member) => isTooOld(member, format));
  const names = (old.length > 0 ? old : missing).map(({ name }) => name).join(", ");
  const message =
    old.length > 0
      ? `the version of KVS on ${names} is too old for data format ${format}, or that of a standby which follows it; ` +
        "upgrade every node first, which takes effect after about ten seconds"
      : `${names} did not answer, but every node must be up to enable data format ${format}; ` +
        "start or remove the unreachable nodes, and try again";
  // Retryable, because an upgraded member still reports the old format while old followers may reconnect.
  const details = { nodes: names, format };
  return protocolError("CLUSTER_VERSION", message, { details, retryable: true });
}
