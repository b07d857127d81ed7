/**
 * What a node does while its site is a standby. promotion.ts has the protocol, and the numbered rules that the comments
 * here cite.
 */
import {
  CancelSource,
  type HttpRequest,
  type HttpResponse,
  type KvsError,
  Mutex,
  assert,
  sleep,
  withoutCode,
} from "@kvs/env/internal";
import { type NodeRecord, type PromotionResult, type StandbyStatus } from "@kvs/protocol";
import { type Timestamp } from "@kvs/txn";
import { type PeerAnswer, type PeerRequest, type PeerState } from "../calls/site-messages.ts";
import { type CommitSource } from "../follow/commit-source.ts";
import { NodeSource } from "../follow/node-source.ts";
import { type StreamFollower } from "../follow/stream-follower.ts";
import { type NodeFile } from "../replication/membership/node-file.ts";
import { type Position, forkOf, leadsTo } from "../timelines/history.ts";
import { type NextRole, type Promotion, asStandby } from "../timelines/site-record.ts";
import { Acceptor } from "./acceptor.ts";
import { BallotBudget } from "./ballot-budget.ts";
import { fencePrimary } from "./fence-primary.ts";
import { Laggards } from "./laggards.ts";
import { OtherSiteClient, causeOf } from "./other-site.ts";
import { PromoteCommand } from "./promote-command.ts";
import {
  ALL_WITHDRAWN,
  type Intent,
  type PromoteIntent,
  type BallotResult,
  belongsTo,
  blockedFork,
  canReach,
  decidedAmong,
  divergedFrom,
  forkIn,
  isAt,
  isMajority,
  isMajorityAtFork,
  possiblyDecided,
  refused,
  resultOf,
  runBallot,
  unfinished,
} from "./promotion.ts";
import { SitePeers } from "./site-peers.ts";
import { Repeating, type RoleDependencies, type SiteRole, roleIn } from "./site-role.ts";

const LOOK_MS = 500;
/** If a promotion makes no progress for this long, the node that drove it is assumed to be gone. */
const ABANDONED_MS = 15_000;
/**
 * The longest pause between two ballots. The pause is random, so that two competing nodes stop interrupting each other.
 */
const BALLOT_PAUSE_MS = 500;

type Condition = Pick<StandbyStatus, "state" | "cause" | "forkVersion">;

export interface StandbyParts {
  readonly file: NodeFile;
  readonly follower: StreamFollower;
  /** All nodes of the standby, at the addresses that the settings give. */
  readonly members: readonly NodeRecord[];
  /** As `Verifier.wrongStandbyNode`. */
  readonly wrongNode: () => string | undefined;
}

export class StandbySite implements SiteRole {
  readonly #deps: RoleDependencies & StandbyParts;
  readonly #other: OtherSiteClient | undefined;
  readonly #peers: SitePeers;
  readonly #acceptor: Acceptor;
  /** Held while the node votes, or changes what its file says. */
  readonly #acting = new Mutex();
  /** Held while the node drives a promotion. */
  readonly #driving = new Mutex();
  /**
   * Held while the node cancels a switch. It is separate from `#driving`, because a cancellation must not wait for a
   * promotion's catch-up.
   */
  readonly #canceling = new Mutex();
  readonly #laggards: Laggards;
  readonly #closing = new CancelSource();
  readonly #loop: Repeating;
  /** The names of the stream reader's sources. */
  #sourceNames: string | undefined;
  /**
   * Set if the other nodes are a primary without this node: the role of one of them, and whether diverged commits keep
   * this node out.
   */
  #leftOut: { readonly role: NextRole; readonly isDiverged: boolean } | undefined;
  /** The fork of a promotion that cannot succeed unless this node discards commits. */
  #blocked: Position | undefined;
  /** The latest command that has not ended. */
  #latest:
    | { readonly command: PromoteCommand; readonly result: Promise<PromotionResult> }
    | undefined;

  constructor(deps: RoleDependencies & StandbyParts) {
    const { environment, tls, otherSite, file, follower } = deps;
    this.#deps = deps;
    this.#laggards = new Laggards(environment.clock, deps.members.length);
    this.#other = otherSite && new OtherSiteClient(otherSite);
    this.#peers = new SitePeers({
      environment,
      tls,
      secret: secretOf(file),
      state: () => this.#state(),
      handle: (request, from) => this.#handle(request, from),
    });
    const sources = (): CommitSource[] => this.#sources(this.#peers.others, true);
    this.#acceptor = new Acceptor({ environment, file, follower, sources });
    const { mayDiscard, discardsFor } = this.#acceptor.record;
    if (mayDiscard) follower.discardDiverged(discardsFor);
    this.#loop = new Repeating(environment, () => this.#look());
  }

  status(): StandbyStatus {
    const { follower, file } = this.#deps;
    const { history, timestamp: version } = follower.position;
    const { lagMs } = follower.status();
    return {
      nodeName: this.#name,
      role: "standby",
      version,
      history,
      otherSite: this.#other?.name,
      lagMs,
      disks: [
        ...new Set([file.diskId!, ...this.#acceptor.record.disks.map(({ diskId }) => diskId)]),
      ],
      catchUp: this.#acceptor.catchUp?.progress,
      ...this.#condition(),
    };
  }

  promote({
    isForced,
    isBack,
    signal,
  }: Parameters<SiteRole["promote"]>[0]): Promise<PromotionResult> {
    if (isBack) {
      const message = "this cluster has just become a standby; check its status again";
      return Promise.reject(refused(message));
    }
    // A caller whose request times out repeats it. During a long catch-up the repeated request joins the running
    // command, or commands would pile up.
    const latest = this.#latest;
    if (
      latest?.command.isForced === isForced &&
      (latest.command.hasWaited || this.#laggards.areAwaited)
    ) {
      return Promise.race([latest.result, latest.command.addCaller(signal)]);
    }
    const command = new PromoteCommand(this.#deps.environment.clock, isForced);
    const dismissed = command.addCaller(signal);
    const result = this.#driving
      .run(() => this.#promote(command))
      .catch((error: unknown) => command.fail(error, this.#closing.signal))
      .finally(() => {
        if (this.#latest?.command === command) this.#latest = undefined;
      });
    this.#latest = { command, result };
    return Promise.race([result, dismissed]);
  }

  async #promote(command: PromoteCommand): Promise<PromotionResult> {
    command.noteTurn();
    const intent = await this.#prepare(
      await this.#afterCatchUp(await this.#survey(), command),
      command,
    );
    return resultOf(
      this.#promotion ?? (await this.#decide(await this.#survey(), intent, command))!,
    );
  }

  /**
   * Settles earlier ballots, and fences the primary. If the standby is promoted meanwhile, the caller ignores the
   * result.
   */
  async #prepare(first: readonly PeerState[], command: PromoteCommand): Promise<PromoteIntent> {
    const { environment, follower, members } = this.#deps;
    const { isForced } = command;
    const unfenced = { type: "promote", fenceTs: undefined, isForced } as const;
    if (this.#promotion !== undefined) return unfenced;
    const up = await this.#finishEarlier(first, command);
    if (this.#promotion !== undefined) return unfenced;
    await this.#acting.run(() => this.#acceptor.resume());
    if (up.every(({ isWithdrawn }) => isWithdrawn)) throw refused(ALL_WITHDRAWN);
    if (follower.condition.isWithdrawn) throw refused(this.#askAnother(up));
    const wrong = this.#deps.wrongNode();
    if (wrong !== undefined && !isForced)
      throw refused(
        `the data on ${wrong} differs from the primary's; run "kvsctl cluster repair ${wrong}" on the primary. ` +
          "--force promotes the incorrect data anyway, and also accepts the loss of commits that the standby lacks",
      );
    const blocked = blockedFork(up, members.length);
    if (blocked !== undefined) throw twoBranches(up, blocked);
    const fenceTs = await fencePrimary({
      environment,
      follower,
      other: this.#other,
      disks: up.map(({ diskId }) => diskId!),
      peers: up.slice(1),
      isForced,
      mayLoseUpToMs: command.mayLoseUpToMs,
      missing: (position) => this.#missing(position),
      signal: this.#closing.signal,
    }).catch((error: unknown) => {
      if (this.#promotion === undefined) throw error; // otherwise another command has succeeded meanwhile
      return undefined;
    });
    if (follower.condition.isWithdrawn && this.#promotion === undefined)
      throw unfinished(this.#askAnother(up));
    return { ...unfenced, fenceTs };
  }

  /** Sends the caller of a withdrawn node to a sound one (rule 11). */
  #askAnother([, ...peers]: readonly PeerState[]): string {
    const sound = this.#recordsOf(peers.filter(({ isWithdrawn }) => !isWithdrawn))[0];
    if (sound === undefined) return ALL_WITHDRAWN;
    return `${this.#deps.follower.condition.whyWithdrawn}; send the command to ${sound.name} at ${sound.address}`;
  }

  /** As `FenceOrder.missing`. */
  async #missing(goal: Position): Promise<readonly string[]> {
    const { members } = this.#deps;
    const having = (await this.#survey()).filter(
      ({ position }) => position && leadsTo(goal, position),
    );
    if (this.#promotion !== undefined || isMajority(having.length, members.length)) return [];
    return members
      .map(({ name }) => name)
      .filter((name) => having.every((each) => each.name !== name));
  }

  /** Whether the other site answers as a primary that takes writes. */
  async #isPrimaryUp(): Promise<boolean> {
    const state = await this.#other?.state(this.#deps.environment).catch(causeOf);
    return typeof state === "object" && state.role === "primary";
  }

  fence(): Promise<Timestamp> {
    return Promise.reject(refused("the other site is also a standby"));
  }

  cancelPromotion(fenceTs: Timestamp, disks: readonly string[]): Promise<void> {
    return this.#canceling.run(async () => {
      const up = await this.#survey();
      if (this.#promotion === undefined) {
        this.#requireMajority(up);
        if (!up.some(({ diskId }) => disks.includes(diskId!))) {
          throw refused("the primary was fenced for a different standby");
        }
        if ((await this.#decide(up, { type: "cancel", fenceTs })) === undefined) return;
      }
      throw refused("the standby has already been promoted");
    });
  }

  async discardDiverged(): Promise<boolean> {
    const answers = await this.#askAll({ type: "discard" });
    return answers.some(({ isGranted }) => isGranted);
  }

  answerPeer(request: HttpRequest): Promise<HttpResponse> | undefined {
    return this.#peers.answer(request);
  }

  async close(): Promise<void> {
    this.#closing.cancel(unfinished("the node has shut down"));
    const stopped = this.#loop.close();
    await this.#other?.close();
    await stopped;
    await this.#acting.run(async () => this.#acceptor.catchUp?.stop());
  }

  get #name(): string {
    const { members, file } = this.#deps;
    return members.find(({ id }) => id === file.identity!.nodeId)!.name;
  }

  /** The promotion that this node knows to be decided. */
  get #promotion(): Promotion | undefined {
    return (this.#deps.file.nextRole ?? this.#leftOut?.role)?.site.promotion;
  }

  #condition(): Condition {
    const { follower, file } = this.#deps;
    const { state, forkTs, error } = follower.status();
    if (file.nextRole !== undefined) return { state: "promoting" };
    if (this.#leftOut?.isDiverged === true) {
      const forkVersion = sharedVersion(follower.position, forkIn(this.#promotion!));
      const cause = `the other nodes were promoted without this node's newest commits; ${discardAdvice(forkVersion)}`;
      return { state: "diverged", cause, forkVersion };
    }
    if (this.#leftOut !== undefined) {
      const cause =
        "the other nodes have become a primary that does not recognize this data directory; " +
        "mount the node's disk, or join it as a new node with an empty directory, --join and a token from kvsctl " +
        "cluster add";
      return { state: "conflict", cause };
    }
    const inBallot = this.#ballotCondition();
    if (inBallot !== undefined) return inBallot;
    if (state === "paused") return { state: "promoting", cause: this.#waitsFor() };
    if (state === "diverged") {
      const cause = `this node has commits that the primary lacks; check --standby-of, or ${discardAdvice(forkTs)}`;
      return { state, cause, forkVersion: forkTs };
    }
    if (this.#other === undefined && state !== "following") {
      const cause =
        "this standby was started without --standby-of; " +
        "restart it with that option, or run kvsctl standby promote --force";
      return { state, cause };
    }
    return { state, cause: error && withoutCode(error) };
  }

  /**
   * The node's condition if it is catching up for a promotion, or if its diverged commits block one. Otherwise
   * `undefined`.
   */
  #ballotCondition(): Condition | undefined {
    const { follower } = this.#deps;
    const { state } = follower.status();
    const { catchUp, missedFork } = this.#acceptor;
    if (catchUp?.progress !== undefined)
      return state === "diverged" ? undefined : { state: "promoting", cause: this.#waitsFor() };
    const blocked = this.#blocked ?? missedFork;
    if (blocked !== undefined && ["paused", "connecting"].includes(state))
      return beyondFork(follower.position, blocked);
    return undefined;
  }

  /** Why the promotion has not ended, as far as this node knows. */
  #waitsFor(): string | undefined {
    return this.#acceptor.catchUp?.describe() ?? this.#laggards.describe();
  }

  #state(): PeerState {
    const { file, follower, members } = this.#deps;
    const { catchUp } = this.#acceptor;
    const condition = this.#condition();
    return {
      name: this.#name,
      diskId: file.diskId,
      role: file.nextRole ?? { ...roleIn(file), members },
      position: follower.position,
      isAheadOfSource: follower.isAheadOfSource || undefined,
      divergedTimeline: follower.divergedTimeline,
      feed: this.#feed(),
      isWithdrawn: follower.condition.isWithdrawn || undefined,
      catchUpTs: catchUp?.progress?.version,
      copy: catchUp?.progress && follower.copyProgress,
      obstacle: condition.state === "diverged" ? condition.cause : catchUp?.describe(),
    };
  }

  #feed(): PeerState["feed"] {
    if (this.#deps.follower.condition.isWithdrawn) return "none";
    const { state, error } = this.#deps.follower.status();
    if (state === "following") return this.#acceptor.record.mayDiscard ? "soon" : "ready";
    return error === undefined && (state === "connecting" || state === "copying") ? "soon" : "none";
  }

  async #look(): Promise<number> {
    const up = await this.#survey();
    if (this.#closing.signal.aborted || this.#promotion !== undefined) return LOOK_MS;
    this.#chooseSources(up);
    const serving = up.filter(({ isWithdrawn, position }) => !isWithdrawn && position?.timestamp);
    this.#deps.follower.standIn = this.#recordsOf(serving)[0];
    const acceptor = this.#acceptor;
    if (this.#deps.follower.status().state === "following") {
      acceptor.missedFork = undefined;
      if (acceptor.record.mayDiscard)
        await this.#acting.run(() => acceptor.save({ mayDiscard: false }));
    }
    if ((acceptor.waitedMs ?? 0) > ABANDONED_MS) {
      await this.#acting.run(() => acceptor.resume());
      if (acceptor.record.accepted) await this.#driving.run(() => this.#finishEarlier(up));
    }
    return LOOK_MS;
  }

  /**
   * Chooses the reader's sources: first the nodes with lower ids that are following, then the primary. So each commit
   * normally crosses the remote link once, and no two nodes wait for each other. A node that needs a full copy leaves
   * the primary out while a node with a lower id has the data or is getting them.
   */
  #chooseSources([own, ...peers]: readonly PeerState[]): void {
    const { follower } = this.#deps;
    const before = peers.filter(({ role }) => role.nodeId < own!.role.nodeId);
    const relays = before.filter(
      ({ name, feed }) => feed === "ready" && this.#peers.secretOf(name) !== undefined,
    );
    const needsCopy = own!.position!.timestamp === 0 || this.#acceptor.record.mayDiscard;
    const isRemoteUsed = !(needsCopy && before.some(({ feed }) => feed !== "none"));
    const names = `${relays.map(({ name }) => name).join()} ${isRemoteUsed}`;
    if (names === this.#sourceNames) return;
    this.#sourceNames = names;
    follower.setSources(this.#sources(this.#recordsOf(relays), isRemoteUsed));
  }

  #sources(peers: readonly NodeRecord[], isRemoteUsed: boolean): CommitSource[] {
    const { environment, otherSite } = this.#deps;
    const near = peers.map(({ name, address }) => {
      const login = { node: this.#name, secret: () => this.#peers.secretOf(name) ?? "" };
      return new NodeSource(environment, { address, login });
    });
    return isRemoteUsed ? [...near, ...(otherSite?.sources() ?? [])] : near;
  }

  #recordsOf(states: readonly PeerState[]): NodeRecord[] {
    return this.#peers.others.filter(({ name }) => states.some((state) => state.name === name));
  }

  /**
   * Asks the peers for their state, and acts on it, for example by joining a promotion that was decided.
   *
   * @returns The nodes that are up and are standbys of this epoch, this node first.
   */
  async #survey(): Promise<readonly PeerState[]> {
    const answers = await this.#peers.ask({ type: "state" });
    return this.#acting.run(async () => {
      if (this.#promotion === undefined) this.#leftOut = undefined;
      for (const answer of answers) await this.#learnFrom(answer);
      const up = [this.#state(), ...answers.filter((answer) => this.#isFellow(answer))];
      const records = up.flatMap(({ role }) => role.site.standby ?? []);
      const decided = decidedAmong(records, this.#deps.members.length);
      if (decided !== undefined) await this.#joinDecided(decided);
      this.#noteProgress(this.#promotion === undefined && !this.#isOver ? up : undefined);
      return up;
    });
  }

  /** @param up `undefined` once this node has no more ballots to take part in. */
  #noteProgress(up: readonly PeerState[] | undefined): void {
    const { follower, members } = this.#deps;
    const fork = up && blockedFork(up, members.length);
    const isAble = fork === undefined || canReach(follower.position, this.#acceptor.record, fork);
    this.#blocked = isAble ? undefined : fork;
    this.#laggards.note(up ?? []);
    if (this.#laggards.areAwaited) this.#acceptor.keepWaiting();
  }

  /**
   * Waits until the promotion needs neither a node's catch-up nor the return of a caller (rules 9 and 10).
   *
   * @param up The latest survey.
   * @returns A survey from after the wait, or `up` itself if there was no wait.
   */
  async #afterCatchUp(
    up: readonly PeerState[],
    command: PromoteCommand | undefined,
  ): Promise<readonly PeerState[]> {
    const mustWait = (): boolean => this.#laggards.areAwaited || command?.needsCaller === true;
    let latest = up;
    while (this.#promotion === undefined && mustWait()) {
      command?.noteWait();
      await this.#sleep(LOOK_MS);
      latest = await this.#survey();
    }
    return latest;
  }

  #isFellow({ role: { clusterId, site } }: PeerState): boolean {
    const { file } = this.#deps;
    const isSame = clusterId === file.identity!.clusterId && site.epoch === file.site!.epoch;
    return isSame && site.standby !== undefined;
  }

  /** @throws {KvsError} `PROMOTION_REFUSED`. */
  #requireMajority(up: readonly PeerState[]): void {
    const { members } = this.#deps;
    if (isMajority(up.length, members.length)) return;
    const missing = members.filter(({ name }) => up.every((state) => state.name !== name));
    throw refused(
      `a majority of the standby's nodes must be up; start ${missing.map(({ name }) => name).join(" or ")}. ` +
        "If they are lost, stop this node and make it a single-node standby with kvsctl cluster recover",
    );
  }

  /**
   * Completes a promotion that some nodes have accepted, or cancels it if it cannot have been decided. If the command
   * has waited, a ballot runs in any case, because it resumes the nodes that the last ballot paused.
   *
   * @returns The nodes that are up afterwards.
   */
  async #finishEarlier(
    up: readonly PeerState[],
    command?: PromoteCommand,
  ): Promise<readonly PeerState[]> {
    this.#requireMajority(up);
    const isAccepted = up.some(({ role }) => role.site.standby?.accepted !== undefined);
    if (!isAccepted && command?.hasWaited !== true) return up;
    const promotion = await this.#decide(up, { type: "cancel", fenceTs: 0 }, command);
    return promotion === undefined ? this.#survey() : up;
  }

  /** Runs ballots until one decides. @returns `undefined` if it has canceled. */
  async #decide(
    first: readonly PeerState[],
    firstIntent: Intent,
    command?: PromoteCommand,
  ): Promise<Promotion | undefined> {
    const { environment, members } = this.#deps;
    const budget = new BallotBudget(environment.clock);
    let intent = firstIntent;
    let granted: readonly string[] = [];
    let seen = first;
    while (this.#promotion === undefined) {
      // A ballot that will cancel has no use for a catch-up.
      const mayWait = intent.type === "promote" || this.#mayBeDecided(seen);
      const up = mayWait ? await this.#afterCatchUp(seen, command) : seen;
      if (this.#promotion !== undefined) break;
      if (up !== seen) budget.noteWait(isMajorityAtFork(up, members.length));
      if (budget.isSpent) throw this.#disagreement(up, granted, intent);
      const renewed = up === seen ? undefined : await this.#renew(intent, command);
      budget.skip();
      if (renewed !== undefined) {
        [intent, seen] = [renewed, await this.#survey()];
        continue;
      }
      const result = await this.#runBallot(up, intent);
      if (result.type === "canceled") return undefined;
      if (result.type === "promoted") return result.promotion;
      ({ granted } = result);
      await this.#sleep(environment.random.below(BALLOT_PAUSE_MS));
      seen = await this.#survey();
      budget.noteBallot();
    }
    return this.#promotion;
  }

  /**
   * After a wait, a forced command tries again to fence a primary that has returned (rule 10). A planned command need
   * not, because its fence holds until a ballot cancels it.
   *
   * @returns The new intent, or `undefined` if the old one still holds.
   */
  async #renew(intent: Intent, command: PromoteCommand | undefined): Promise<Intent | undefined> {
    if (intent.type !== "promote" || !intent.isForced || !(await this.#isPrimaryUp()))
      return undefined;
    return this.#prepare(await this.#afterCatchUp(await this.#survey(), command), command!);
  }

  async #runBallot(up: readonly PeerState[], intent: Intent): Promise<BallotResult> {
    const { environment, file, members } = this.#deps;
    const promised = up.map(({ role }) => role.site.standby?.promised ?? 0);
    const electorate = {
      count: members.length,
      epoch: file.site!.epoch,
      ballot: Math.max(...promised, this.#acceptor.record.promised) + 1,
      ask: (request: PeerRequest, only = up) => this.#askAll(request, only),
    };
    const result = await runBallot(environment, electorate, intent);
    if (result.type === "promoted")
      await this.#acting.run(() => this.#joinDecided(result.promotion));
    return result;
  }

  /**
   * Sleeps, and throws if the node closes. A node also closes when another node's ballot has promoted it, and that does
   * not fail the command.
   */
  async #sleep(ms: number): Promise<void> {
    await sleep(this.#deps.environment.clock, ms, this.#closing.signal).catch((error: unknown) => {
      if (this.#promotion === undefined) throw error;
    });
  }

  #mayBeDecided(up: readonly PeerState[]): boolean {
    return !this.#isOver && possiblyDecided(up, this.#deps.members.length) !== undefined;
  }

  /** Says for each node that has not granted the last ballot why that is so. */
  #disagreement(up: readonly PeerState[], granted: readonly string[], intent: Intent): KvsError {
    const others = this.#deps.members.filter(({ name }) => !granted.includes(name));
    const causes = others.map(({ name }) => {
      const state = up.find((each) => each.name === name);
      if (state === undefined) return `${name} is unreachable`;
      return `${name}: ${state.obstacle ?? "another command may have superseded this one; see the node's log"}`;
    });
    const why = `too few nodes of the standby agreed (${granted.join(", ") || "none"}); ${causes.join("; ")}`;
    return unfinished(why, intent.type === "promote" && intent.fenceTs !== undefined);
  }

  /** @param only Default: all nodes, also those that seem to be down. */
  async #askAll(request: PeerRequest, only?: readonly PeerState[]): Promise<PeerAnswer[]> {
    const isAsked = only?.some(({ name }) => name === this.#name) ?? true;
    const [own, others] = await Promise.all([
      isAsked ? this.#handle(request, undefined) : [],
      this.#peers.ask(request, only && this.#recordsOf(only)),
    ]);
    // A node that has learned of a promotion meanwhile has no vote any more.
    return [own, others]
      .flat()
      .filter((each) => request.type === "discard" || this.#isFellow(each));
  }

  async #handle(request: PeerRequest, from: PeerState | undefined): Promise<PeerAnswer> {
    // Answer without waiting for `#acting`. A vote can hold it for seconds, and the asking node would conclude that
    // this node is down.
    if (request.type === "state") {
      void this.#acting.run(() => this.#learnFrom(from!)).catch(causeOf);
      return { ...this.#state(), isGranted: false };
    }
    return this.#acting.run(async () => {
      const isGranted = await this.#grant(request, from).catch((error: unknown) => {
        const fields = { request: request.type, error: causeOf(error) };
        this.#deps.environment.trace.event(
          "warn",
          "server.standby",
          "could not vote on a promotion request",
          fields,
        );
        return false;
      });
      return { ...this.#state(), isGranted };
    });
  }

  async #grant(request: PeerRequest, from: PeerState | undefined): Promise<boolean> {
    if (this.#isOver || (from !== undefined && !this.#isFellow(from))) return false;
    if (!("ballot" in request)) return this.#discard();
    return this.#promotion === undefined && this.#acceptor.vote(request);
  }

  async #discard(): Promise<boolean> {
    const { environment, follower } = this.#deps;
    if (this.#condition().state !== "diverged") return false;
    const blocked = this.#blocked ?? this.#acceptor.missedFork;
    const discardsFor =
      this.#promotion?.history.at(-1)!.id ??
      (follower.status().state === "diverged"
        ? follower.divergedTimeline
        : blocked?.history.findLast(({ forkTs }) => forkTs < blocked.timestamp)?.id);
    this.#blocked = undefined;
    this.#acceptor.missedFork = undefined;
    await this.#acceptor.save({ mayDiscard: true, discardsFor });
    const fields = { version: follower.position.timestamp };
    environment.trace.event("warn", "server.standby", "discarding diverged commits", fields);
    if (this.#leftOut === undefined) follower.discardDiverged(discardsFor);
    else await this.#join(this.#leftOut.role);
    return true;
  }

  get #isOver(): boolean {
    return this.#closing.signal.aborted || this.#deps.file.nextRole !== undefined;
  }

  async #learnFrom(peer: PeerState): Promise<void> {
    const { role, diskId } = peer;
    const { epoch } = this.#deps.file.site!;
    const { disks, mayDiscard, discardsFor } = this.#acceptor.record;
    if (this.#isOver || role.site.epoch < epoch) return;
    if (role.site.promotion !== undefined) return this.#join(role);
    if (role.site.standby === undefined) {
      if (peer.isActive === true) this.#leftOut ??= { role, isDiverged: false };
    } else if (role.site.epoch > epoch) {
      // The site was promoted and has become a standby again while this node was down, or this node has lost its disk.
      // The node joins the new epoch.
      const nodeId = role.members.find(({ name }) => name === this.#name)?.id;
      const { primaryHistory } = role.site.standby;
      const site = asStandby(role.site, { mayDiscard, discardsFor, primaryHistory });
      if (nodeId !== undefined) await this.#become({ ...role, nodeId, site });
    } else if (diskId !== undefined && disks.every((each) => each.diskId !== diskId)) {
      const others = disks.filter(({ id }) => id !== role.nodeId);
      await this.#acceptor.save({ disks: [...others, { id: role.nodeId, diskId }] });
    }
  }

  async #joinDecided(promotion: Promotion): Promise<void> {
    const { file, members } = this.#deps;
    const { epoch, departures } = file.site!;
    const site = { epoch, departures, promotion };
    if (!this.#isOver) await this.#join({ ...roleIn(file), members, site });
  }

  /** Becomes a member of the promoted cluster of which `role` is a node (rules 3 and 4). */
  async #join(role: NextRole): Promise<void> {
    const { file, follower } = this.#deps;
    const promotion = role.site.promotion!;
    const { clusterId, members, founders } = promotion;
    const nodeId = founders.find(({ diskId }) => diskId === file.diskId)?.id;
    if (nodeId === undefined || role.members.every(({ id }) => id !== nodeId)) {
      this.#leftOut = { role, isDiverged: false };
      return;
    }
    await this.#acceptor.catchUp?.stop();
    const position = await follower.pause();
    const belongs = belongsTo(promotion, position, follower.isAheadOfSource);
    if (!belongs && !this.#acceptor.record.mayDiscard) {
      this.#leftOut = { role, isDiverged: true };
      return;
    }
    await this.#become({ clusterId, nodeId, members, site: role.site, dropsStore: !belongs });
  }

  async #become(role: NextRole): Promise<void> {
    const { environment, file, reopen } = this.#deps;
    assert(role.site.epoch >= file.site!.epoch, "a standby's epoch never goes back");
    await file.setNextRole(role);
    const { forkTs: fork, isPlanned: planned } = role.site.promotion ?? {};
    if (fork !== undefined) {
      environment.trace.event(
        "info",
        "server.standby",
        "this node was promoted and is now part of the primary",
        { fork, planned },
      );
    }
    void this.#peers.ask({ type: "state" });
    reopen();
  }
}

function beyondFork(position: Position, fork: Position): Condition {
  const forkVersion = sharedVersion(position, fork);
  const cause =
    "the promotion needs this node's vote, but this node has commits that the data being " +
    `promoted lacks; start the nodes that are down, or ${discardAdvice(forkVersion)}`;
  return { state: "diverged", cause, forkVersion };
}

/**
 * The error for a standby whose nodes are on two branches, so that any promotion would give up the commits of one
 * branch.
 */
function twoBranches(up: readonly PeerState[], fork: Position): KvsError {
  const diverged = divergedFrom(fork, up);
  const holders = up.filter(({ position }) => position && isAt(position, fork));
  const [names, newest] = [diverged, holders].map((nodes) =>
    nodes
      .map(({ name }) => name)
      .toSorted()
      .join(", "),
  );
  if (diverged.every(({ isWithdrawn, position }) => isWithdrawn && leadsTo(fork, position!))) {
    return refused(
      `the quarantined or damaged data on ${names} is ahead of ${newest}, so no majority can start from healthy ` +
        `data. Start the nodes that are down, or stop ${holders[0]!.name}, make it a single-node standby with ` +
        "kvsctl cluster recover, and start it. Then run the command again",
    );
  }
  const forkVersion = Math.min(...diverged.map(({ position }) => sharedVersion(position!, fork)));
  return refused(
    `the newest data (version ${fork.timestamp} on ${newest}) lacks commits that exist on ${names}. ` +
      `To promote the newest data without those commits, ${discardAdvice(forkVersion)}. ` +
      `To promote those commits instead, stop ${newest}. Then run the command again`,
  );
}

/**
 * Returns the last commit that a diverged store shares with a fork, or 0 if the timelines do not show it, as after a
 * rollback.
 */
function sharedVersion({ history, timestamp }: Position, fork: Position): Timestamp {
  const sharedTs = Math.min(forkOf(history, fork.history) ?? 0, fork.timestamp);
  return sharedTs < timestamp ? sharedTs : 0;
}

/**
 * The advice names the version, because the export cannot find it: a standby's node records no fork, and there may be
 * no new primary to ask yet.
 */
function discardAdvice(forkVersion: Timestamp | undefined): string {
  return `save the commits with kvsctl standby export --after ${forkVersion ?? 0}, then run kvsctl standby discard`;
}

/**
 * The secret that a peer must present to read this node's commit stream without TLS. It is a random number of the data
 * directory, which no status reports.
 */
export function secretOf(file: NodeFile): string {
  return file.logId.join("-");
}
