/**
 * The main loop of a stream reader. In each round it asks its sources, in order, for the commits after the store's
 * position, and acts on the answer:
 *
 *   commits ──▶ note the timelines, apply pages until the stream ends
 *   gone ─────▶ try the others; if none has the commits, take a copy
 *   behind ───▶ try the others; wait for this one rather than copy from a later, more distant one
 *   diverged ─▶ try the others; keep the data, and report the fork
 *
 * During a promotion, a round aims at a given position, and works differently. Its sources include other nodes of the
 * standby, which may lag too, and two of them could wait for each other's commits. So the round uses only sources that
 * have reached the position, and takes a copy only from a source that is exactly there.
 *
 * 1. The store changes only if it is empty, or an ancestor of the source's data, or an administrator has discarded it.
 * 2. After a stream has failed, the next round begins with the next source. `SourceWatch` later moves the reader back
 *    to a source that it prefers.
 * 3. A source whose files were replaced by older ones keeps its timelines, so they do not show the rollback. Say the
 *    reader has commit 100, and the source is rolled back to commit 80 and goes on with commit 120. While the source's
 *    log covers that time, the source answers `diverged`, because it has no commit 100. Once the log is truncated it
 *    answers `gone`, and a copy would silently drop the commits 81 to 100. So the reader records the first answer
 *    durably, as `isAheadOfSource`, and from then on treats `gone` as `diverged`.
 * 4. Readers with that mark hold the same lost commits, each up to its own position. So in a round towards a position,
 *    one of them may copy another. The mark travels with the data. Otherwise the next copy from the rolled-back source
 *    would replace the lost commits.
 */
import {
  Backoff,
  type CancelSignal,
  CancelSource,
  type Environment,
  type KvsError,
  assert,
  ignoreFailure,
  isKvsError,
  orCanceled,
  sleep,
  throwIfCanceled,
  within,
} from "@kvs/env/internal";
import { CopyLog } from "@kvs/raft/internal";
import { type Timestamp, timestampToMs } from "@kvs/txn/internal";
import { serverError } from "../base/server-error.ts";
import {
  type Position,
  continues,
  forkOf,
  isAncestor,
  leadsTo,
  mayDiscardFor,
} from "../timelines/history.ts";
import {
  type CommitPage,
  type CommitSource,
  type SourceCopy,
  type SourceHead,
} from "./commit-source.ts";
import { type StreamReaderStore } from "./stream-reader-store.ts";

/** The pause after a round without progress. */
const RETRY = { firstMs: 50, maxMs: 2000 };
/** The longest pause after a failed copy. It is longer because each attempt may move all data over the link. */
const COPY_PAUSE_MS_MAX = 60_000;
/**
 * Once a round has found a source to copy from, it waits this long for each further source, which may still have the
 * commits.
 */
const HEAD_MS = 1000;

/**
 * The states that need an explanation:
 * - `connecting`: no source is giving commits, and `error` says why.
 * - `diverged`: the data are not an ancestor of the source's data.
 * - `outdated`: the source's data have a format that this program does not know.
 */
export type StreamReaderState =
  | "connecting"
  | "copying"
  | "following"
  | "diverged"
  | "outdated"
  | "paused";

/** What the loop is doing. */
export interface Progress {
  readonly state: StreamReaderState;
  /** The source in use, or the one that `error` is from. */
  readonly source?: CommitSource | undefined;
  readonly error?: KvsError | undefined;
  /** In the state `diverged`, the last commit that this node and the source share, or 0 if none is known. */
  readonly forkTs?: Timestamp | undefined;
}

/** How much of a copy has arrived. */
export interface CopyProgress {
  readonly copiedBytes: number;
  /** As `SourceCopy.totalBytes`. */
  readonly totalBytes?: number | undefined;
}

export interface PullerDependencies {
  readonly environment: Environment;
  readonly data: StreamReaderStore;
  /** Called after each page, copy and change of `progress`. */
  readonly changed: () => void;
}

export class Puller {
  progress: Progress = { state: "paused" };
  /** The newest commit that a source has named. */
  sourceTs: Timestamp = 0;
  /**
   * The newest timeline of the source from which the data were last found to have diverged. It is cleared when the
   * reader follows a source again.
   */
  divergedTimeline: string | undefined;
  /** If set, `mayDiscard` applies only to a source whose timelines include this one. */
  discardsFor: string | undefined;
  /** Whether the next copy may replace data that have diverged. */
  mayDiscard = false;
  readonly #deps: PullerDependencies;
  /** The source with which the next round begins. Default: the first. */
  #first: string | undefined;
  /** Ends the current round, or the pause after it. */
  #round = new CancelSource();
  readonly #backoff = new Backoff(RETRY);
  #logged = "";
  #copyLog: CopyLog | undefined;

  constructor(deps: PullerDependencies) {
    this.#deps = deps;
  }

  /** Present while the state is `copying`. */
  get copyProgress(): CopyProgress | undefined {
    return this.#copyLog?.progress;
  }

  /** Whether the store is at a goal of `run`. */
  hasReached(goal: Timestamp | Position): boolean {
    const { data } = this.#deps;
    if (typeof goal === "number") return data.version >= goal;
    return data.version === goal.timestamp && isAncestor(data.position, goal.history);
  }

  /** Pulls until the store has reached the goal, or the signal is canceled. It throws only bugs. */
  async run(
    sources: () => readonly CommitSource[],
    goal: Timestamp | Position,
    signal: CancelSignal,
  ): Promise<void> {
    const { environment, data } = this.#deps;
    const stop = (): void => this.restart();
    signal.addEventListener("abort", stop);
    this.#report({ state: "connecting" });
    while (!signal.aborted && !this.hasReached(goal) && !data.state.store.isPoisoned) {
      const round = (this.#round = new CancelSource());
      const { version } = data;
      if (typeof goal === "number") await this.#runRound(sources(), goal, round.signal);
      else await this.#runRoundTo(sources(), goal, round.signal);
      if (this.progress.state === "following" || this.progress.state === "copying")
        this.#report({ state: "connecting" });
      if (data.version !== version) this.#backoff.reset();
      else await sleep(environment.clock, this.#backoff.next(), round.signal).catch(ignoreFailure);
    }
    signal.removeEventListener("abort", stop);
    this.#report({ state: "paused" });
  }

  /** Ends the current stream or copy, and begins a round at once. @param first Default: the first source. */
  restart(first?: CommitSource): void {
    this.#first = first?.name;
    this.#backoff.reset();
    this.#round.cancel();
  }

  async #runRound(
    sources: readonly CommitSource[],
    untilTs: Timestamp,
    signal: CancelSignal,
  ): Promise<void> {
    const from = Math.max(
      0,
      sources.findIndex(({ name }) => name === this.#first),
    );
    this.#first = undefined;
    const outcomes = new Map<CommitSource, Outcome>();
    for (const source of [...sources.slice(from), ...sources.slice(0, from)]) {
      const outcome = await attempt(signal, (own) => this.#ask(source, untilTs, own));
      if (signal.aborted || outcome === "ended") return;
      if (typeof outcome === "object" && this.progress.state === "following") {
        this.#first = sources[sources.indexOf(source) + 1]?.name;
        return this.#report(failureOf(source, outcome));
      }
      outcomes.set(source, typeof outcome === "object" ? failureOf(source, outcome) : outcome);
      if (this.#deps.data.version === 0 && typeof outcome === "string") break;
    }
    await this.#conclude(sources, outcomes, untilTs, signal);
  }

  async #runRoundTo(
    sources: readonly CommitSource[],
    goal: Position,
    signal: CancelSignal,
  ): Promise<void> {
    const { environment } = this.#deps;
    // All are asked at once, so that the sources which are down cost one timeout together.
    const heads = sources.map((source) => attempt(signal, (own) => orCanceled(source.head(), own)));
    let exact: CommitSource | undefined;
    let failure: Progress = { state: "connecting" };
    for (const [at, source] of sources.entries()) {
      const head = await (exact ? within(environment.clock, HEAD_MS, heads[at]!) : heads[at]);
      const outcome = signal.aborted ? "ended" : await this.#askFor(goal, source, head, signal);
      if (signal.aborted || outcome === "ended") return;
      if (outcome === "exact") exact ??= source;
      else if (outcome !== "useless" && !failure.error) failure = failureOf(source, outcome);
    }
    if (exact === undefined) return this.#report(failure);
    await this.#takeCopy(exact, goal.timestamp, signal);
  }

  /**
   * Applies a source's commits up to the goal.
   *
   * @returns `exact` if the source cannot give the commits but is exactly at the goal, so that a copy of it would do.
   */
  async #askFor(
    goal: Position,
    source: CommitSource,
    head: SourceHead | KvsError | undefined,
    signal: CancelSignal,
  ): Promise<"ended" | "exact" | "useless" | KvsError> {
    if (head === undefined || isKvsError(head)) return head ?? "useless";
    if (!leadsTo(goal, { history: head.history, timestamp: head.newestTs })) return "useless";
    if (leadsTo(this.#deps.data.position, goal)) {
      const outcome = await attempt(signal, (own) => this.#ask(source, goal.timestamp, own));
      if (outcome !== "gone" && outcome !== "behind") return outcome;
    }
    return head.newestTs === goal.timestamp ? "exact" : "useless";
  }

  /**
   * Ends a round in which no source gave commits. The first source that answered `gone` or `behind` decides: the reader
   * copies from it, or waits for it. If all sources failed, the most informative failure is reported.
   */
  async #conclude(
    sources: readonly CommitSource[],
    outcomes: ReadonlyMap<CommitSource, Outcome>,
    untilTs: Timestamp,
    signal: CancelSignal,
  ): Promise<void> {
    const chosen = sources.find((source) => typeof outcomes.get(source) === "string");
    if (chosen === undefined) {
      const failures = sources.map((source) => outcomes.get(source) as Progress);
      const telling = failures.find(({ state }) => state !== "connecting");
      return this.#report(telling ?? failures.at(-1) ?? { state: "connecting" });
    }
    if (outcomes.get(chosen) === "behind")
      return this.#report({ state: "connecting", source: chosen });
    if (await this.#takeCopy(chosen, untilTs, signal)) return;
    if (!signal.aborted) this.#first = sources[sources.indexOf(chosen) + 1]?.name;
  }

  /** @returns Whether the copy has replaced the store. */
  async #takeCopy(
    source: CommitSource,
    untilTs: Timestamp,
    signal: CancelSignal,
  ): Promise<boolean> {
    const failure = await attempt(signal, (own) => this.#copy(source, untilTs, own));
    this.#copyLog?.end(failure === undefined);
    this.#copyLog = undefined;
    if (failure === undefined || signal.aborted) return failure === undefined;
    this.#report(failureOf(source, failure));
    this.#backoff.next(COPY_PAUSE_MS_MAX);
    return false;
  }

  async #ask(
    source: CommitSource,
    untilTs: Timestamp,
    signal: CancelSignal,
  ): Promise<"ended" | "gone" | "behind"> {
    const { data } = this.#deps;
    const { position } = data;
    const answer = await orCanceled(source.commitsAfter(position, signal), signal);
    if (answer.type === "behind") return "behind";
    if (answer.type === "diverged" && continues(position, answer.history))
      await data.noteAheadOfSource();
    const isAheadToo = hasLostCommits(answer, untilTs);
    const isLacking =
      answer.type === "gone" ? data.isAheadOfSource && !isAheadToo : answer.type === "diverged";
    if (isLacking || !continues(position, answer.history)) {
      if (mayDiscardFor(this, answer.history)) return "gone";
      throw this.#diverged(position, answer);
    }
    this.sourceTs = answer.newestTs;
    if (answer.type !== "commits") return "gone";
    await data.adopt(answer.history, isAheadToo);
    if (untilTs === Infinity) this.divergedTimeline = undefined;
    this.mayDiscard = false;
    await this.#apply(source, answer.pages, untilTs, signal);
    return "ended";
  }

  async #apply(
    source: CommitSource,
    pages: AsyncIterable<CommitPage>,
    untilTs: Timestamp,
    signal: CancelSignal,
  ): Promise<void> {
    const { data, changed } = this.#deps;
    const following: Progress = { state: "following", source };
    const onWait = (error: KvsError): void => this.#report({ ...following, error });
    for await (const page of pages) {
      throwIfCanceled(signal);
      this.sourceTs = Math.max(this.sourceTs, page.newestTs);
      await data.apply(page, { untilTs, signal, onWait });
      this.#backoff.delayMs = Math.min(this.#backoff.delayMs, RETRY.maxMs);
      if (this.progress === following) changed();
      else this.#report(following);
      if ((page.commits.at(-1)?.timestamp ?? 0) >= untilTs) return;
    }
  }

  async #copy(source: CommitSource, untilTs: Timestamp, signal: CancelSignal): Promise<undefined> {
    const { data } = this.#deps;
    const { position } = data;
    const copy = await orCanceled(source.copy(signal), signal);
    const mayDiscard = mayDiscardFor(this, copy.history);
    const isAheadOfSource = hasLostCommits(copy, untilTs);
    const isLacking = data.isAheadOfSource && !isAheadOfSource;
    if (!mayDiscard && (isLacking || !continues(position, copy.history)))
      throw this.#diverged(position, copy);
    this.#copyLog = new CopyLog(this.#deps.environment, "receiving", source.name);
    this.#copyLog.note({ copiedBytes: 0, totalBytes: copy.totalBytes });
    this.#report({ state: "copying", source });
    const accepts = (timestamp: Timestamp): boolean =>
      timestamp <= untilTs && (mayDiscard || timestamp >= position.timestamp);
    if (!(await data.install({ ...copy, isAheadOfSource, chunks: this.#counted(copy) }, accepts))) {
      const message =
        "the source's copy is older than this node's data, or newer than the requested commit";
      throw serverError("SERVER_DIFFERS", message, { retryable: true });
    }
    assert(
      mayDiscard || data.state.store.publishedTs >= position.timestamp,
      "a copy takes commits away only with an administrator's permission",
    );
    this.mayDiscard = false;
    this.#first = source.name;
    return undefined;
  }

  async *#counted({ chunks, totalBytes }: SourceCopy): AsyncIterable<Uint8Array> {
    let copiedBytes = 0;
    for await (const chunk of chunks) {
      copiedBytes += chunk.length;
      // A copy also holds a part of the log, so it may outgrow the estimate.
      const estimate = totalBytes === undefined ? undefined : Math.max(totalBytes, copiedBytes);
      this.#copyLog?.note({ copiedBytes, totalBytes: estimate });
      yield chunk;
    }
  }

  #diverged(position: Position, source: Pick<SourceHead, "history">): KvsError {
    this.divergedTimeline = source.history.at(-1)?.id;
    return diverged(position, source);
  }

  #report(progress: Progress): void {
    this.progress = progress;
    this.#log(progress);
    this.#deps.changed();
  }

  #log({ state, source, error }: Progress): void {
    const { environment, data } = this.#deps;
    const message =
      error === undefined ? EVENTS[state] : "this node cannot replicate from its source";
    const fields = { source: source?.name ?? "", ...(error && { error: error.message }) };
    const line = JSON.stringify([message, fields]);
    if (message === undefined || line === this.#logged) return;
    this.#logged = line;
    const level = error === undefined ? "info" : "warn";
    const event = { ...fields, version: data.version };
    environment.trace.event(
      NEEDS_HELP.has(state) ? "error" : level,
      "server.follow",
      message,
      event,
    );
  }
}

const EVENTS: Partial<Record<StreamReaderState, string>> = {
  following: "this node is replicating from its source",
};

/** States that last until an administrator acts. */
const NEEDS_HELP: ReadonlySet<StreamReaderState> = new Set(["diverged", "outdated"]);

type Outcome = "gone" | "behind" | Progress;

/**
 * Runs one use of a source with a signal of its own, which is canceled afterwards. A `KvsError` is returned, not
 * thrown.
 */
export async function attempt<T>(
  signal: CancelSignal,
  body: (signal: CancelSignal) => Promise<T>,
): Promise<T | KvsError> {
  const own = new CancelSource();
  const cancel = (): void => own.cancel();
  signal.addEventListener("abort", cancel);
  try {
    return await body(own.signal);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return error;
  } finally {
    signal.removeEventListener("abort", cancel);
    cancel();
  }
}

/** Whether this round aims at a position, and the source holds commits that the primary has lost (rule 4). */
function hasLostCommits(source: Pick<SourceHead, "isAheadOfSource">, untilTs: Timestamp): boolean {
  return source.isAheadOfSource === true && untilTs !== Infinity;
}

function failureOf(source: CommitSource, error: KvsError): Progress {
  if (error.code === "SERVER_DIVERGED")
    return { state: "diverged", source, error, forkTs: Number(error.details["forkVersion"]) };
  const isOutdated = error.code === "CLUSTER_VERSION" || error.code === "TXN_UNKNOWN_VERSION";
  return { state: isOutdated ? "outdated" : "connecting", source, error };
}

function diverged(position: Position, { history }: Pick<SourceHead, "history">): KvsError {
  const fork = forkOf(position.history, history);
  const forkVersion = fork === undefined || fork >= position.timestamp ? 0 : fork;
  let cause = "the source's data belongs to another cluster; check the source's address";
  if (forkVersion > 0) {
    const seconds = (timestampToMs(position.timestamp) - timestampToMs(forkVersion)) / 1000;
    cause = `the source's history diverges from this node's at version ${forkVersion}, and this node has ${seconds} s of later commits`;
  } else if (fork !== undefined) {
    cause =
      "the source lacks this node's newest commit; its files may have been replaced by older ones";
  }
  const message =
    `${cause}. This node has kept its data; ` +
    "to replicate from that source, discard the data or use an empty directory";
  return serverError("SERVER_DIVERGED", message, { details: { forkVersion } });
}
