/**
 * The shortcut `filter-first`. A scan in insertion order looks up each document by its `_id`, which
 * costs several times as much as testing it in its page. If most documents are rejected, this
 * reader tests all of them in one scan by `_id`, and then skips the entries of the rejected ones.
 *
 *   in order ── a scan becomes cheaper ──▶ marking ── the scan ends ──▶ marked entries only
 *
 * 1. The order always comes from the index of the insertion order. A mark says only that a document
 *    may match, so the caller tests each document that it reads.
 * 2. The marks take at most a mebibyte. Positions share a mark if there are more of them.
 * 3. The reader begins in order, and scans only if it expects to save that much work soon. So small
 *    limits and the first results of a cursor do not wait for a scan of a large collection.
 */
import { type Entry } from "@kvs/txn";
import { numberOfEntry } from "../indexes/natural/order-index.ts";
import { rowRange } from "../rows/rows.ts";
import { type IndexPlan } from "./index-plan.ts";
import { MarkedEntries, Marks } from "./marked-entries.ts";
import type { PlanReader, PlanReaderDependencies, Sink } from "./plan-reader.ts";
import { type RowReader, type Rows } from "./range-reader.ts";

/** The documents that are read in order before their share of rejections counts. */
const SAMPLE_DOCUMENTS = 64;
/** A scan by `_id` tests about this many documents in the time of one lookup. */
const LOOKUP_COST = 4;
/** The caller is expected to go on for at most this multiple of what it has read so far. */
const LOOKAHEAD = 16;
/** The matches that a sample without any is taken to have. */
const PRIOR_MATCHES = 0.25;

type State =
  | { readonly type: "in order" }
  | { readonly type: "marking"; readonly marks: Marks; readonly scan: PlanReader }
  | { readonly type: "marked"; readonly marks: Marks; readonly entries: RowReader };

export class FilterFirstReader implements RowReader {
  readonly #plan: IndexPlan;
  readonly #inOrder: RowReader;
  readonly #deps: PlanReaderDependencies;
  readonly #openScan: (sink: Sink) => PlanReader;
  #state: State = { type: "in order" };
  /** The entries that were read in order, the last of them, and how many led to rejected documents. */
  #readCount = 0;
  #last: Entry | undefined;
  #rejectedCount = 0;
  /** The estimated size of the collection, once it is needed. */
  #documentCount: number | undefined;

  /**
   * @param inOrder Reads all entries of `plan`, which is a scan in insertion order.
   * @param openScan Begins a scan by `_id` that tests the filter and reads positions.
   */
  constructor(
    plan: IndexPlan,
    inOrder: RowReader,
    deps: PlanReaderDependencies,
    openScan: (sink: Sink) => PlanReader,
  ) {
    this.#plan = plan;
    this.#inOrder = inOrder;
    this.#deps = deps;
    this.#openScan = openScan;
  }

  get isAtEnd(): boolean {
    return this.#state.type === "in order" && this.#inOrder.isAtEnd === true;
  }

  get heldBytes(): number {
    return this.#state.type === "in order" ? 0 : this.#state.marks.sizeBytes;
  }

  /** Whether its scan has counted all documents as examined, so that the caller must not count them again. */
  get hasExaminedAll(): boolean {
    return this.#state.type === "marked";
  }

  /** Call it for each document that the filter or the sink rejects. */
  noteRejected(): void {
    this.#rejectedCount++;
  }

  /** Call it only after handling all entries of the previous call. */
  next(): Rows | Promise<Rows> {
    const state = this.#state;
    if (state.type === "marked") return state.entries.next();
    if (state.type === "marking") return this.#mark(state);
    const mayPay =
      this.#readCount >= SAMPLE_DOCUMENTS && this.#rejectedCount * LOOKUP_COST > this.#readCount;
    return mayPay ? this.#scanIfCheaper() : this.#readInOrder();
  }

  close(): Promise<unknown> | undefined {
    const state = this.#state;
    if (state.type === "marked") return state.entries.close();
    return state.type === "marking" ? state.scan.close() : this.#inOrder.close();
  }

  #readInOrder(): Rows | Promise<Rows> {
    const note = (entries: Rows): Rows => {
      this.#readCount += entries?.length ?? 0;
      this.#last = entries?.at(-1) ?? this.#last;
      return entries;
    };
    const reading = this.#inOrder.next();
    return reading instanceof Promise ? reading.then(note) : note(reading);
  }

  /** Rule 3. */
  async #scanIfCheaper(): Promise<Rows> {
    const { view, query, examined } = this.#deps;
    this.#documentCount ??= await view.rows.estimate(rowRange(view.space, undefined, undefined));
    const readCount = this.#readCount;
    const matchCount = readCount - this.#rejectedCount;
    const untilLimit = ((query.wanted - matchCount) * readCount) / (matchCount + PRIOR_MATCHES);
    const ahead = Math.min(this.#documentCount - readCount, LOOKAHEAD * readCount, untilLimit);
    const savedLookups = (ahead * this.#rejectedCount) / readCount;
    if (savedLookups * LOOKUP_COST <= this.#documentCount) return this.#readInOrder();

    view.rows.shortcuts["filter-first"].noteTaken();
    await this.#inOrder.close();
    examined.documentsExamined -= readCount; // the scan counts them again
    const marks = new Marks(this.#documentCount);
    this.#state = { type: "marking", marks, scan: this.#openScan(this.#sinkFor(marks)) };
    return [];
  }

  /** Returns a sink that marks the matches, except those that the query's own sink drops. */
  #sinkFor(marks: Marks): Sink {
    const { sink } = this.#deps;
    const dropping = sink?.onlyDrops === true ? sink : undefined;
    const drop = dropping?.take;
    const last = numberOfEntry(this.#last!);
    const sign = this.#plan.isReverse ? -1 : 1;
    // oxlint-disable-next-line eslint/max-params -- an object of options would be made for each row
    const take: Sink["take"] = (bytes, from, to, position, lengthsAt) => {
      const distance = sign * (position! - last);
      // The query's sink counts what it drops, so it must not see a document that was read in order.
      if (
        distance === 0 ||
        (distance > 0 && drop?.(bytes, from, to, undefined, lengthsAt) !== true)
      )
        marks.add(position!);
      return true;
    };
    return { take, paths: dropping?.paths ?? [], onlyDrops: true };
  }

  /** Takes one step of the scan. Its documents are those that could not be decided in their pages. */
  async #mark({ marks, scan }: State & { readonly type: "marking" }): Promise<Rows> {
    const step = await scan.next();
    for (const { position } of step?.documents ?? []) marks.add(position!);
    if (step !== undefined) return [];
    await scan.close();
    const entries = new MarkedEntries(this.#deps.view.rows, this.#plan, marks, this.#last!.key);
    this.#state = { type: "marked", marks, entries };
    return [];
  }
}
