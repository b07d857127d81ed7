/**
 * Keeps in touch with a stream reader's sources while the reader applies commits.
 *
 * 1. Once a second it asks the source to confirm its newest commit. That tells how old the reader's data can be, for
 *    reads with bounded staleness. It also reveals a source that still answers but is cut off from the primary.
 * 2. It moves the reader from such a source to one that can confirm, or else to one that has more commits.
 * 3. It moves the reader back to a source earlier in the list, once that source can confirm again.
 */
import {
  type Environment,
  type Timer,
  ignoreFailure,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { protocolError } from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { ReadIndexPacer } from "../replication/read-index-pacer.ts";
import { continues } from "../timelines/history.ts";
import { type CommitSource, type SourceHead } from "./commit-source.ts";
import { type StreamReaderStore } from "./stream-reader-store.ts";
import { type Puller } from "./puller.ts";

const CONTACT_MS = 1000;
/**
 * A source counts as cut off after this many failed confirmations in a row. An election on the primary is over sooner.
 */
const FAILURES_MAX = 3;
/** The other sources are probed once in this many contacts. */
const PROBE_CONTACTS = 5;
/** How long a read waits for the confirmed commit, before its client is sent to another node. */
export const CATCH_UP_MS = 3000;
/**
 * While clients watch changes here, the primary is told so at this interval. It keeps its change log on for much
 * longer.
 */
const WATCH_NOTE_MS = 10_000;

export interface SourceWatchDependencies {
  readonly environment: Environment;
  readonly data: StreamReaderStore;
  readonly puller: Puller;
  readonly sources: () => readonly CommitSource[];
  /** Waits until the store has this commit. Returns false after the timeout. */
  readonly untilApplied: (timestamp: Timestamp, timeoutMs: number) => Promise<boolean>;
}

export class SourceWatch {
  /** The stream reader has every write that was acknowledged before this time. */
  confirmed: { readonly monotonicMs: number; readonly wallMs: number } | undefined;
  readonly #deps: SourceWatchDependencies;
  readonly #questions: ReadIndexPacer;
  /** Failures in a row of the source in use. */
  #failures = 0;
  #contacts = 0;
  #isProbing = false;
  #isWatched = false;
  #watchNotedMs = -Infinity;
  #timer: Timer | undefined;

  constructor(deps: SourceWatchDependencies) {
    this.#deps = deps;
    this.#questions = new ReadIndexPacer(deps.environment.clock, () => this.#ask());
    this.#schedule();
  }

  /** Whether the source in use cannot confirm its data. */
  get isCutOff(): boolean {
    return this.#failures >= FAILURES_MAX;
  }

  /**
   * Waits until the reader has every write that was acknowledged before the call. Calls in the same turn share one
   * question to the source. So do all calls that arrive while an earlier question is open.
   *
   * @throws {KvsError} what the source fails with; `NOT_LEADER`.
   */
  confirm(): Promise<void> {
    return this.#questions.join(0);
  }

  /**
   * Makes the next question tell the primary to keep its change log on.
   *
   * @param isUrgent True if the log was found to be off. The primary is then told even if it was told recently.
   */
  noteWatch(isUrgent: boolean): void {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    if (!isUrgent && nowMs - this.#watchNotedMs < WATCH_NOTE_MS) return;
    this.#watchNotedMs = nowMs;
    this.#isWatched = true;
  }

  close(): void {
    this.#timer?.cancel();
  }

  async #ask(): Promise<void> {
    const { environment, data, puller, untilApplied } = this.#deps;
    const { state, source, error } = puller.progress;
    if (state !== "following")
      throw unconfirmed(error?.message ?? `its replication state is "${state}"`);
    if (source?.confirm === undefined) throw unconfirmed("it replicates from a backup target");
    const { clock } = environment;
    const asked = { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
    const isWatched = this.#isWatched;
    this.#isWatched = false;
    let head: SourceHead;
    try {
      head = await source.confirm(isWatched, data.state.readers.commonFormat);
      this.#failures = 0;
    } catch (cause) {
      this.#failures++;
      throw isKvsError(cause)
        ? unconfirmed(`its source returned the error ${cause.message}`)
        : cause;
    }
    const isOurs = (): boolean => head.history.at(-1)?.id === data.position.history.at(-1)?.id;
    if (isOurs()) puller.sourceTs = Math.max(puller.sourceTs, head.newestTs);
    if (!(await untilApplied(head.newestTs, CATCH_UP_MS)))
      throw unconfirmed("it is lagging behind its source");
    if (!isOurs()) throw unconfirmed("its source has started a new timeline");
    this.confirmed = asked;
  }

  #schedule(): void {
    this.#timer = scheduleUpkeep(this.#deps.environment.clock, CONTACT_MS, () => {
      this.#schedule();
      const { condition, store } = this.#deps.data.state;
      condition.poll(store);
      const { state, source } = this.#deps.puller.progress;
      if (state !== "following") {
        this.#failures = 0;
        return;
      }
      if (source!.confirm !== undefined) this.confirm().catch(ignoreFailure);
      const isDue = ++this.#contacts % PROBE_CONTACTS === 0 || this.#failures === FAILURES_MAX;
      if (isDue && !this.#isProbing) void this.#probe(source!);
    });
  }

  async #probe(current: CommitSource): Promise<void> {
    const { puller, sources } = this.#deps;
    const all = sources();
    if (!all.includes(current)) return;
    const isStuck = this.isCutOff;
    const others = all.filter((source, at) =>
      isStuck ? source !== current : at < all.indexOf(current),
    );
    this.#isProbing = true;
    let better = await this.#firstOf(others, (source) => source.confirm?.(false));
    if (better === undefined && isStuck) {
      better = await this.#firstOf(others, async (source) => {
        const head = await source.head();
        return head.newestTs > puller.sourceTs ? head : undefined;
      });
    }
    this.#isProbing = false;
    const { state, source } = puller.progress;
    if (better === undefined || state !== "following" || source !== current) return;
    this.#failures = 0;
    puller.restart(better);
  }

  /** Returns the first source that answers with timelines that continue the reader's data. */
  async #firstOf(
    sources: readonly CommitSource[],
    ask: (source: CommitSource) => Promise<SourceHead | undefined> | undefined,
  ): Promise<CommitSource | undefined> {
    const { data, puller } = this.#deps;
    for (const source of sources) {
      if (puller.progress.state !== "following") break;
      const head = await ask(source)?.catch(ignoreFailure);
      if (head !== undefined && continues(data.position, head.history)) return source;
    }
    return undefined;
  }
}

function unconfirmed(cause: string): Error {
  const message =
    "this standby node or read replica cannot confirm that it has the newest writes, " +
    `because ${cause}; use another node, or allow stale reads`;
  return protocolError("NOT_LEADER", message);
}
