import { type Feature, FIRST_FORMAT, newestFormat } from "@kvs/codec";
import { SHARED_PAGES } from "@kvs/codec/internal";
import { type Environment, Mutex, isKvsError, sleep } from "@kvs/env";
import { type NodeRecord, notLeader, protocolError } from "@kvs/protocol";
import { type NodeId, type RaftNode, membersOf } from "@kvs/raft";
import { type MembershipStore } from "./membership/membership-store.ts";
import { type NodeFile } from "./membership/node-file.ts";
import { type ReplicaState } from "./replica-state.ts";
import { type Roster } from "./membership/roster.ts";

/** Pause between two checks of the formats that members have reported. */
const LOOK_MS = 20;
/** How long a member has to report its format: enough for many heartbeats and a slow disk. */
const SILENT_MS = 10_000;

export interface FormatGateDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly roster: Roster;
  readonly book: MembershipStore;
  readonly file: NodeFile;
  readonly state: ReplicaState;
}

/**
 * Turns on a feature that an earlier release would break or ignore, once no member can run such a release again. The
 * questions and answers travel in Raft's heartbeats:
 *
 *   leader                                             every other member
 *   all know the format? ◀─────────────────────────── answers: the newest format that its program knows
 *   raises node.json, then the page file's header
 *   heartbeats: the format of its data ──────────────▶ raises its own, likewise
 *   all have raised? ◀─────────────────────────────── answers: the format of its data
 *   writes one entry into the log: the feature is on
 *
 * 1. A program that does not know the format refuses a directory that was raised. So a member that has confirmed the
 *    raise cannot restart as an older release, and its answer stays true.
 * 2. The entry is written in the transaction that reads the member list. A node that joins later is checked as it
 *    joins.
 * 3. No step is undone. A crash or a change of leader in between is harmless: the next call continues.
 * 4. A cluster that this program founded has no earlier release to go back to. It takes these steps as soon as it has
 *    several members, so that the first use of a feature does not depend on a node that may be down by then. A single
 *    server waits until it stores a value that gains from format 24. Until then a node of an earlier release can join it.
 * 5. A running read replica of an older release also keeps a feature off. The gate does not wait for a silent replica.
 *    No write depends on that replica, and it stops by itself when it meets a format that it does not know.
 */
export class FormatGate {
  /** Gives the running read replicas whose program does not know a format. They would stop following at it. */
  oldReplicas: (format: number) => readonly { name: string; newestFormat: number }[] = () => [];
  readonly #deps: FormatGateDependencies;
  readonly #newest: number;
  readonly #enabling = new Mutex();
  /** One entry for each call of `enable` that has not ended. */
  readonly #waiting = new Set<Feature>();
  /** The format that the log has turned on, permanently. */
  #enabled = FIRST_FORMAT;
  /**
   * The members that have not answered since some request first waited for them. Later requests count from that time.
   * Otherwise each queued request would wait a full `SILENT_MS`, one after the other.
   */
  readonly #silences = new Map<NodeId, Silence>();
  /** The refusal that was logged last. It is not logged again, because a busy application meets it with every write. */
  #logged = "";

  constructor(deps: FormatGateDependencies) {
    this.#deps = deps;
    this.#newest = newestFormat(deps.environment.hooks);
    this.#tell();
  }

  /**
   * Turns a feature on permanently, for all members; returns at once if it is on. Call it on the leader.
   *
   * @throws {KvsError} `CLUSTER_VERSION`: the message names the members that do not know it, or do not answer;
   *   `NOT_LEADER`; errors of the disk. Nothing of the feature may be written then.
   */
  async enable(feature: Feature): Promise<void> {
    if (feature.format <= this.#enabled) return;
    const request = { ...feature };
    this.#waiting.add(request);
    try {
      await this.#enabling.run(() => this.#turnOn(feature));
    } finally {
      this.#waiting.delete(request);
    }
  }

  async #turnOn(feature: Feature): Promise<void> {
    this.#enabled = Math.max(this.#enabled, await this.#deps.book.format());
    if (feature.format <= this.#enabled) return;
    const old = this.#replicasBelow(feature.format);
    if (old.length > 0) throw this.#refuse(feature, old);
    const since = await this.#untilAll(feature, ({ newest }) => newest);
    // Each raise waits for the followers' next check, so one raise serves all waiting features that every node knows.
    let goal = feature;
    for (const other of this.#waiting)
      if (other.format > goal.format && this.#unreadyFor(other.format, since).length === 0)
        goal = other;
    await this.#raise(goal.format);
    await this.#untilAll(goal, ({ current }) => current);
    await this.#record(goal);
  }

  /** Whether this node has applied the entry that turns a feature on. It turns nothing on. */
  async isEnabled({ format }: Feature): Promise<boolean> {
    return format <= this.#enabled || format <= (await this.#deps.book.format());
  }

  /** As `LocalReplica.isKnownToAll`. It turns nothing on, so the cluster can still be downgraded. */
  isKnownToAll({ format }: Feature): boolean | undefined {
    if (this.#deps.file.format >= format) return true; // it was raised after all had reported that they know it
    const unready = this.#unreadyFor(format);
    if (unready.some((member) => isTooOld(member, format))) return false;
    return unready.length === 0 || undefined;
  }

  /**
   * Takes the next step towards the format of the program that founded the cluster (rule 4), without waiting for any
   * member. The leader calls it periodically.
   */
  async raiseNewCluster(): Promise<void> {
    const { book, file, roster, state } = this.#deps;
    const format = Math.min(file.foundingFormat ?? 0, this.#newest);
    if (format <= this.#enabled) return;
    // After a restart the store has forgotten its wish, but a raise that was begun is finished.
    const isWanted = file.format >= SHARED_PAGES.format || state.store.wantsSharedPages;
    if (roster.members.length === 1 && !(isWanted && format >= SHARED_PAGES.format)) return;
    this.#enabled = Math.max(this.#enabled, await book.format());
    if (format <= this.#enabled) return;
    const unready = this.#unreadyFor(format);
    // A member of an earlier release has joined. Stop raising the format unasked, so that the cluster can be downgraded
    // like one that was upgraded.
    if (unready.some((member) => isTooOld(member, format))) return file.forgetFoundingFormat();
    if (unready.length > 0) return;
    await this.#raise(format);
    if (this.#membersBelow(format, roster.members, ({ current }) => current).length > 0) return;
    await this.#record({ name: "the default data format for new clusters", format });
  }

  /** Lets a compaction of a new single server convert the values that it wrote before its next periodic check. */
  async raiseBeforeCompaction(): Promise<void> {
    if (this.#deps.roster.members.length > 1) return;
    try {
      await this.raiseNewCluster();
    } catch (error) {
      if (!isKvsError(error)) throw error; // On a full disk the compaction is needed all the more.
    }
  }

  async #record(feature: Feature): Promise<void> {
    const { book, environment } = this.#deps;
    await book.change(async (change) => {
      const { members } = await change.members();
      const missing = this.#membersBelow(feature.format, members, ({ current }) => current);
      if (missing.length > 0) throw this.#refuse(feature, missing); // members that were invited meanwhile
      await change.setFormat(feature.format);
    });
    this.#enabled = Math.max(this.#enabled, feature.format);
    environment.trace.event("info", "server.cluster", "a feature was enabled", { ...feature });
  }

  /** On a follower, raises the data format to the leader's. It is called periodically. */
  async follow(): Promise<void> {
    const { leaderFormat, role, formats } = this.#deps.node.core.state;
    // `node.json` may be ahead of what the leader was told: the store fails its part on a full disk, or while it is replaced.
    const isBehind = leaderFormat > formats.current && leaderFormat <= this.#newest;
    if (role !== "leader" && isBehind) await this.#raise(leaderFormat);
  }

  /**
   * Raises `node.json` first, because every release reads it first. After a crash in between, the next start finishes
   * the job.
   */
  async #raise(format: number): Promise<void> {
    const { file, state } = this.#deps;
    await file.raiseFormat(format);
    await state.store.raiseFormat(file.format);
    this.#tell();
  }

  #tell(): void {
    const { node, file } = this.#deps;
    node.tellFormats({ newest: this.#newest, current: file.format });
  }

  /** Waits until every member has reported a format that is new enough. @returns The round after which all have reported. */
  async #untilAll(feature: Feature, tell: (formats: Formats) => number): Promise<number> {
    const { environment, node, roster } = this.#deps;
    const { clock } = environment;
    const { term } = node.core;
    const startMs = clock.monotonicMs();
    // Only answers to later heartbeats count, because a member may have restarted with another release since its last
    // one.
    const since = node.core.state.leading?.round ?? 0;
    for (;;) {
      if (node.role !== "leader" || node.core.term !== term)
        throw notLeader(roster.hint(node.leader));
      const missing = this.#membersBelow(feature.format, roster.members, tell, since);
      if (missing.length === 0) return since;
      const isOld = missing.some((member) => isTooOld(member, feature.format));
      const nowMs = clock.monotonicMs();
      if (isOld || nowMs - startMs > SILENT_MS) throw this.#refuse(feature, missing);
      const wait = { term, round: since, sinceMs: startMs };
      const silent = missing.filter(({ id }) => nowMs - this.#silentSinceMs(id, wait) > SILENT_MS);
      if (silent.length > 0) throw this.#refuse(feature, silent);
      await sleep(clock, LOOK_MS);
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

  #refuse(feature: Feature, missing: readonly MissingMember[]): Error {
    const error = refused(feature, missing);
    if (error.message !== this.#logged) {
      const fields = { ...feature, reason: (this.#logged = error.message) };
      this.#deps.environment.trace.event(
        "warn",
        "server.cluster",
        "a feature could not be enabled",
        fields,
      );
    }
    return error;
  }

  /** The members and running replicas that have not reported a program that knows this format. */
  #unreadyFor(format: number, since = 0): MissingMember[] {
    const { members } = this.#deps.roster;
    const unready = this.#membersBelow(format, members, ({ newest }) => newest, since);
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
    tell: (formats: Formats) => number,
    since = 0,
  ): MissingMember[] {
    const { node, roster } = this.#deps;
    const ids = new Set([...members.map(({ id }) => id), ...membersOf(node.configuration)]);
    const missing: MissingMember[] = [];
    for (const id of ids) {
      const formats = this.#formatsOf(id, since);
      if (tell(formats) >= format) continue;
      missing.push({ id, name: roster.node(id)?.name ?? `node ${id}`, newest: formats.newest });
    }
    return missing;
  }

  /** @param since Only reports after this round of heartbeats count. */
  #formatsOf(id: NodeId, since: number): Formats {
    const { state } = this.#deps.node.core;
    if (id === state.self) return state.formats;
    const progress = state.leading?.peers.get(id);
    if (progress === undefined || progress.ackedRound <= since) return { newest: 0, current: 0 };
    return { newest: progress.newestFormat, current: progress.format };
  }
}

/**
 * The newest format that a member's program knows, and the format of its data. Both are 0 until the member has
 * answered.
 */
interface Formats {
  readonly newest: number;
  readonly current: number;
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

function refused({ name: feature, format }: Feature, missing: readonly MissingMember[]): Error {
  const old = missing.filter((member) => isTooOld(member, format));
  const names = (old.length > 0 ? old : missing).map(({ name }) => name).join(", ");
  const message =
    old.length > 0
      ? `the version of KVS on ${names} is too old for ${feature}; upgrade every node first`
      : `${names} did not answer, but every node must be up to enable ${feature}; ` +
        "start or remove the unreachable nodes, and try again";
  return protocolError("CLUSTER_VERSION", message, { details: { nodes: names, format } });
}
