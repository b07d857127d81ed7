/**
 * The chain: the undecided commits that a transaction may read. It serves fast path B of the
 * [commit pipeline](./commit-pipeline.ts).
 *
 *   published ◀── A ◀── B ◀── C      X      D      E        the log's order
 *                 └── the chain ┘    └ large, or changes a catalog
 *
 * A following transaction takes its snapshot at the version that the log has promised to C. That is
 * a state which the store will have unless A, B or C fails, so validation needs no special case.
 *
 * 1. The chain has no gap. It ends before the first undecided commit that cannot be read.
 * 2. A prefix of the chain is durable when all its commits are published. Only their listeners can
 *    tell: after a failover, the store's timestamp passes commits that were dropped.
 * 3. When a commit fails, every prefix that contains it is lost, even if its outcome is unknown.
 *    The chain does not grow until the lost commits have left it.
 *
 * Cost: commits join only when a transaction asks for the chain's end.
 * Source: DeWitt et al., "Implementation Techniques for Main Memory Database Systems" (1984), §5.2.
 */
import { type KvsError, type TestHooks, assert } from "@kvs/env/internal";
import { BatchReader } from "../base/batch-format.ts";
import type { Timestamp } from "../base/timestamp.ts";
import type { ConflictWindow, WindowEntry } from "../isolation/conflict-window.ts";
import { lostPredecessorError } from "../isolation/transaction-error.ts";
import type { CommitDependency } from "../store/commit-log.ts";
import type { ChainLink } from "./chain-link.ts";
import type { ProposedRows } from "./proposed-rows.ts";

/** The rows of all commits in the chain. Each scan of a following transaction looks at them all. */
const ROWS_MAX = 8192;
/** A value of a longer batch would be copied without the memory that a reader has to wait for. */
const BATCH_BYTES_MAX: number = 1 << 20;

export interface CommitChainDependencies {
  readonly hooks: TestHooks;
  readonly source: { readonly publishedTs: Timestamp };
  readonly window: ConflictWindow;
  readonly proposed: ProposedRows;
  /** See `CommitPipeline.isInDoubt`. */
  readonly isInDoubt: () => boolean;
}

export class CommitChain {
  readonly #deps: CommitChainDependencies;
  /** One prefix for each commit, the shortest first. */
  readonly #prefixes: ChainPrefix[] = [];
  #rowCount = 0;
  /** Every entry of the conflict window up to this sequence is decided, or is in the chain. */
  #sequence = 0;

  constructor(deps: CommitChainDependencies) {
    this.#deps = deps;
  }

  /** Returns the longest prefix, or `undefined` if no undecided commit can be read. */
  longest(): ChainPrefix | undefined {
    const { window, source, isInDoubt } = this.#deps;
    if (this.#prefixes.at(-1)?.isLost === true || isInDoubt()) return undefined;
    for (;;) {
      const entry = window.nextEntry(this.#sequence, source.publishedTs);
      if (entry === undefined || !this.#tryAppend(entry)) return this.#prefixes.at(-1);
    }
  }

  /** Whether a snapshot at the end of the chain would include this commit. */
  includes(link: ChainLink): boolean {
    return this.longest() !== undefined && link.ownPrefix !== undefined;
  }

  /** Counts that a transaction has taken its snapshot at the end of a prefix. */
  noteRead(prefix: ChainPrefix): void {
    prefix.isRead = true;
    this.#deps.hooks.probe("txn.chain-formed");
  }

  /** Call it for every batch that is published, before the conflict window settles its entry. */
  notePublished(entry: WindowEntry, version: Timestamp): void {
    this.#sequence = Math.max(this.#sequence, entry.sequence);
    const prefix = this.#withdraw(entry);
    if (prefix === undefined) return;
    assert(version === prefix.timestamp, "a batch gets the version that it was promised");
    this.#noteDecided(prefix);
  }

  /** Call it for every batch that fails, before the conflict window settles or removes its entry. */
  noteFailed(entry: WindowEntry): void {
    const prefix = this.#withdraw(entry);
    if (prefix === undefined) return;
    // If this prefix is lost already, then so are all longer ones.
    const lost = prefix.isLost ? [] : this.#prefixes.slice(this.#prefixes.indexOf(prefix));
    for (const each of lost) each.settle("lost");
    if (lost.some(({ isRead }) => isRead)) this.#deps.hooks.probe("txn.chain-broken");
    this.#noteDecided(prefix);
  }

  /** Hides the rows of a decided commit. Returns its prefix if the commit is in the chain. */
  #withdraw(entry: WindowEntry): ChainPrefix | undefined {
    const link = linkOf(entry);
    if (link !== undefined) this.#deps.proposed.hide(link);
    return link?.ownPrefix;
  }

  #tryAppend(entry: WindowEntry): boolean {
    const link = linkOf(entry);
    if (link?.batch === undefined || link.refusal !== undefined) return false;
    const rowCount = new BatchReader().reset(link.batch).remaining;
    if (link.batch.length > BATCH_BYTES_MAX || this.#rowCount + rowCount > ROWS_MAX) return false;
    link.ownPrefix = new ChainPrefix(link, rowCount, this.#prefixes.at(-1));
    this.#prefixes.push(link.ownPrefix);
    this.#rowCount += rowCount;
    this.#sequence = entry.sequence;
    this.#deps.proposed.show(link);
    this.#deps.window.promise(entry, link.version);
    return true;
  }

  /** Rule 2. Listeners may be called out of order, so a commit leaves only after all earlier ones. */
  #noteDecided(prefix: ChainPrefix): void {
    prefix.isLastDecided = true;
    while (this.#prefixes[0]?.isLastDecided === true) {
      const first = this.#prefixes.shift()!;
      this.#rowCount -= first.rowCount;
      first.settle("durable");
    }
  }
}

/** One commit of the chain, with all undecided commits before it. */
export class ChainPrefix implements CommitDependency {
  readonly after = undefined;
  /** The version that was promised to the last commit. */
  readonly timestamp: Timestamp;
  /** The number of rows in the last commit. */
  readonly rowCount: number;
  isLastDecided = false;
  /** Whether any transaction has taken its snapshot at `timestamp`. */
  isRead = false;
  #state: "undecided" | "durable" | "lost" = "undecided";
  /** Both are dropped once the prefix is durable or lost. */
  #last: CommitDependency | undefined;
  #shorter: ChainPrefix | undefined;
  #settled: PromiseWithResolvers<void> | undefined;

  constructor(last: ChainLink, rowCount: number, shorter: ChainPrefix | undefined) {
    this.timestamp = last.version;
    this.rowCount = rowCount;
    this.#last = last;
    this.#shorter = shorter;
  }

  get isDurable(): boolean {
    return this.#state === "durable";
  }

  get isLost(): boolean {
    return this.#state === "lost";
  }

  /** The log marks a refused commit before its listener hears of that, so each commit is checked. */
  get refusal(): KvsError | undefined {
    if (this.isLost) return lostPredecessorError();
    let refusal = this.#last?.refusal;
    for (let each = this.#shorter; refusal === undefined && each; each = each.#shorter)
      refusal = each.#last?.refusal;
    return refusal;
  }

  /**
   * Waits until the prefix is durable.
   *
   * @returns `undefined` if it is durable now.
   * @throws {KvsError} `TXN_CONFLICT` (retryable) if it is lost.
   */
  untilDurable(): Promise<void> | undefined {
    if (this.#state === "durable") return undefined;
    if (this.#state === "lost") return Promise.reject(lostPredecessorError());
    return (this.#settled ??= Promise.withResolvers()).promise.then(() => this.untilDurable());
  }

  /** Only the first call has an effect. */
  settle(state: "durable" | "lost"): void {
    if (this.#state !== "undecided") return;
    this.#state = state;
    this.#last = this.#shorter = undefined;
    this.#settled?.resolve();
  }
}

function linkOf(entry: WindowEntry): ChainLink | undefined {
  return entry.link as ChainLink | undefined;
}
