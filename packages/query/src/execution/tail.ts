/**
 * One step of a tailable cursor. The caller keeps the position, so any node can answer the next step.
 *
 * The inserts of a capped collection commit in the order of their numbers (ordered-writes.ts). So a snapshot that has a
 * number has all lower ones, and a cursor that continues after that number misses nothing, unless a document was evicted first.
 * This holds only while the data keep their history. So a position says from which history it comes: see tail-proof.ts.
 */
import { encodeDocument } from "@kvs/codec";
import { CancelSource, quote } from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  Encoded,
  type FoundDocument,
  type RequestContext,
  type RequestOf,
  TAIL_WAIT_MS,
  decodeQuerySoon,
  protocolError,
} from "@kvs/protocol/internal";
import { rowKeyOfEntry } from "../indexes/index-rows.ts";
import { cappedStateKey, decodeCappedState } from "../indexes/natural/capped-state.ts";
import { type OrderIndex, entriesAfter, numberOfEntry } from "../indexes/natural/order-index.ts";
import { readTimelines } from "../indexes/stored-timelines.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import {
  type CollectionView,
  type DocumentSource,
  isInTransaction,
} from "../plans/collection-view.ts";
import { type QueryPlan, planOf } from "../plans/query-plan.ts";
import { pollEndMs } from "../rows/long-poll.ts";
import { QueryExecution } from "./query-execution.ts";
import { type Standing, proofOf, standingOf } from "./tail-proof.ts";

type Position = Pick<RequestOf<"tail">, "id" | "after" | "proof">;

/** The documents of a step, and the position behind them. */
interface Found extends Position {
  readonly documents: readonly StoredDocument[];
  /** The timestamp of the snapshot that was read. */
  readonly timestamp: number;
}

type Project = (
  execution: QueryExecution,
  documents: readonly StoredDocument[],
) => Batches<FoundDocument>;

/** The answer to the request `tail`: the next position, and then the documents. */
export class TailStep implements Batches<FoundDocument> {
  readonly #request: RequestOf<"tail">;
  readonly #source: DocumentSource;
  readonly #project: Project;
  readonly #context: RequestContext;
  readonly #closing = new CancelSource();
  #execution: QueryExecution | undefined;
  #results: Batches<FoundDocument> | undefined;

  constructor(
    request: RequestOf<"tail">,
    source: DocumentSource,
    project: Project,
    context: RequestContext,
  ) {
    this.#request = request;
    this.#context = context;
    this.#source = source;
    this.#project = project;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<FoundDocument>> {
    if (this.#results !== undefined) return this.#results.next(itemsMax, bytesMax);
    if (itemsMax === 0) return { items: [], isEnd: false };
    const execution = new QueryExecution(await this.#plan(), this.#source);
    this.#execution = execution;
    // An invalid shape or regular expression is an error also while no document comes.
    if (execution.plan.lists.length > 0) await execution.matching([]);
    const { documents, id, after, proof } = await this.#await(execution);
    this.#results = this.#project(execution, documents);
    const batch = await this.#results.next(itemsMax - 1, bytesMax);
    const position = encodeDocument({ id, after, ...(proof !== undefined && { proof }) });
    return { ...batch, items: [{ data: position }, ...batch.items] };
  }

  async close(): Promise<void> {
    this.#closing.cancel();
    this.#execution?.cancel();
    await this.#results?.close();
  }

  async #plan(): Promise<QueryPlan> {
    const [{ query }, source] = [this.#request, this.#source];
    if (isInTransaction(source))
      throw badTail("cannot be used in a transaction; open it outside the transaction", 72);
    const plan = planOf(
      query instanceof Encoded ? await decodeQuerySoon(query.bytes, source.turns) : query,
    );
    checkPlan(plan);
    const own = plan.under && (await source.collation?.());
    return own === undefined ? plan : plan.under!(own);
  }

  /** Looks again after each commit, until it finds a document or its time is over. */
  async #await(execution: QueryExecution): Promise<Found> {
    const { clock } = this.#source;
    const { signal } = this.#closing;
    const waitMs = Math.min(this.#request.waitMs, TAIL_WAIT_MS);
    const endMs = pollEndMs(clock.monotonicMs(), waitMs, this.#context);
    for (let found = await this.#look(execution, this.#request); ;) {
      const leftMs = Math.ceil(endMs - clock.monotonicMs());
      if (found.documents.length > 0 || leftMs <= 0 || signal.aborted) return found;
      await this.#source.untilCommit!(found.timestamp, leftMs, signal);
      found = await this.#look(execution, found);
    }
  }

  async #look(execution: QueryExecution, from: Position): Promise<Found> {
    const { collection } = this.#source;
    const isFirst = from.id === 0;
    await execution.wait();
    const view = await this.#source.open();
    try {
      if (view === undefined || (!isFirst && view.space !== from.id))
        throw notFound(collection, isFirst);
      const { order } = await view.catalog();
      if (order?.cap === undefined)
        throw badTail(`requires a capped collection, but ${quote(collection)} is not capped`);
      const found = await this.#readAfter(view, order, from, execution);
      return { ...found, id: view.space, timestamp: view.rows.timestamp! };
    } finally {
      view?.close();
    }
  }

  async #readAfter(
    view: CollectionView,
    order: OrderIndex,
    from: Position,
    execution: QueryExecution,
  ): Promise<Pick<Found, "documents" | "after" | "proof">> {
    const { collection } = this.#source;
    const isFirst = from.id === 0;
    const { evicted, last } = decodeCappedState(await view.rows.read(cappedStateKey(order)));
    const standing = isFirst ? "same" : await this.#standing(view, order, from, last);
    if (standing === "other") throw ofOtherHistory(collection);
    if (standing === "behind") return { documents: [], after: from.after, proof: from.proof };
    if (!isFirst && evicted > from.after) throw overtaken(collection);
    const found = await matchesAfter(view, order, isFirst ? evicted : from.after, execution);
    const hasMoved = found.after > (isFirst ? 0 : from.after);
    return {
      ...found,
      proof: hasMoved ? await proofOf(view.rows, order, found.after) : from.proof,
    };
  }

  /** @param last The highest number that the collection has given. */
  async #standing(
    { rows }: CollectionView,
    order: OrderIndex,
    { after, proof }: Position,
    last: number,
  ): Promise<Standing> {
    if (proof !== undefined) return standingOf(rows, order, after, proof);
    // Without a proof, a lost history shows only if the newest data have never given their number.
    const isCurrent = (this.#context.consistency?.consistency ?? "linearizable") === "linearizable";
    if (after <= last || !isCurrent) return "same";
    return (await readTimelines(rows)).timelines.length > 1 ? "other" : "behind";
  }
}

/** A batch of the documents that match, and the number of the last document that was tested. */
async function matchesAfter(
  view: CollectionView,
  order: OrderIndex,
  from: number,
  execution: QueryExecution,
): Promise<Pick<Found, "documents" | "after">> {
  const documents: StoredDocument[] = [];
  let [after, bytes] = [from, 0];
  for await (const entries of view.rows.walk(entriesAfter(order, from))) {
    for (const entry of entries) {
      const { id, data } = (await view.documentAt(rowKeyOfEntry(view.space, entry)))!;
      const document = { id, data: data.slice() }; // it outlives the snapshot
      after = numberOfEntry(entry);
      if (!(await execution.matches(document))) continue;
      bytes += data.length;
      // One place of the batch is for the position.
      if (documents.push(document) === CURSOR_BATCH_DEFAULT - 1 || bytes >= CURSOR_BATCH_BYTES)
        return { documents, after };
    }
    await execution.wait();
  }
  return { documents, after };
}

function checkPlan({ sort, hint, skip, limit, indexSearch }: QueryPlan): void {
  if (sort.length > 0 || (hint?.type === "natural" && hint.direction < 0))
    throw badTail("always returns documents in insertion order; remove the sort");
  if (skip > 0 || limit < Infinity)
    throw badTail('does not support "skip" or "limit"; break out of the loop instead');
  if (indexSearch !== undefined) throw badTail(`cannot use ${indexSearch.operator}`);
}

function badTail(problem: string, mongoCode = 2): Error {
  return protocolError("BAD_OPTION", `a tailable cursor ${problem}`, { details: { mongoCode } });
}

function notFound(collection: string, isFirst: boolean): Error {
  const message = isFirst
    ? `cannot tail collection ${quote(collection)} because it does not exist; create it with capped: true`
    : `the collection ${quote(collection)} was dropped, renamed or replaced while it was being tailed; ` +
      "open a new cursor";
  const details = { mongoCode: isFirst ? 26 : 175 };
  return protocolError("COLLECTION_NOT_FOUND", message, { details });
}

function ofOtherHistory(collection: string): Error {
  const message =
    `the cursor has read documents of ${quote(collection)} that are not in the history of this database, ` +
    "which can happen after a forced promotion or a restore; open a new cursor";
  return protocolError("HISTORY_LOST", message, { details: { mongoCode: 136 } });
}

function overtaken(collection: string): Error {
  const message =
    `the capped collection ${quote(collection)} has evicted documents that the cursor had not read yet; ` +
    `open a new cursor, and read faster or raise the collection's "size" and "max"`;
  return protocolError("HISTORY_LOST", message, { details: { mongoCode: 136 } });
}
