import { type DocumentValue } from "@kvs/codec";
import { KvsError, type Soon, andThen, isKvsError } from "@kvs/env/internal";
import {
  BATCH_OPERATIONS_MAX,
  Encoded,
  type FindQuery,
  type InsertRequest,
  type ModifyAnswer,
  type ModifyRequest,
  type RequestContext,
  encodeModifyAnswer,
  hasModified,
} from "@kvs/protocol/internal";
import { type Evaluation, type Mutation } from "@kvs/txn";
import { withMeta } from "../language/document-meta.ts";
import { projectStored } from "../language/projection/project-in-turns.ts";
import { type StoredDocument, wholeBytes } from "../language/sort/sorted-runs.ts";
import { type UpdateContext } from "../language/update/compile-update.ts";
import { type DocumentSource } from "../plans/collection-view.ts";
import { idOf } from "../rows/document-id.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { type SessionRow } from "../rows/session-rows.ts";
import { type StoredAnswers } from "../rows/stored-answers.ts";
import type { StoredCollection } from "./collection-resolver.ts";
import type { DocumentRows } from "./document-rows.ts";
import { tooLarge } from "./found-keys.ts";
import type { AnswerKeeper } from "./insert-documents.ts";
import { QUERIES } from "./queries.ts";
import type { WriteOperation } from "./write-operation.ts";
import { sourceOf } from "./collection-source.ts";

/** Runs within a transaction, and gets the documents as that transaction sees them. It may be called more than once. */
export type TransactionBody = (within: DocumentRows) => Promise<ModifyAnswer>;

/** Updates and deletes in one type of collection, for one request. `modifierOf` chooses among the implementations. */
export interface Modifier {
  readonly collection: StoredCollection;
  /** As `ModifyCall.atomically`. */
  atomically(isPart: boolean, body: TransactionBody): Promise<ModifyAnswer>;
  /**
   * Writes all that an operation matches, within a transaction. It finds all documents before it writes any, because it
   * could otherwise meet a changed one again. The answer has `matched: 0` if an upsert is still to be done.
   */
  writeMatches(within: DocumentRows, operation: WriteOperation): Promise<ModifyAnswer>;
  /** The bytes by which `writePart` finds a document again. */
  locatorOf(document: StoredDocument): Uint8Array;
  /** Writes those of these documents that still match, in one commit. */
  writePart(operation: WriteOperation, locators: readonly Uint8Array[]): Promise<ModifyAnswer>;
  /** The stored form of the document that an upsert has just inserted from these bytes. */
  upserted(within: DocumentRows, id: DocumentValue, bytes: Uint8Array): Promise<StoredDocument>;
}

/** What all steps and tries of one request `modify` share: its memory, its time, and how its answer is kept. */
export class ModifyCall {
  readonly request: ModifyRequest;
  readonly context: RequestContext;
  readonly documents: DocumentRows;
  /** The row of a retryable write, which a gateway has numbered. */
  readonly session: SessionRow | undefined;
  readonly #answers: StoredAnswers;
  /** All documents of the request get the same time. */
  #nowMs: number | undefined;
  /** The memory that the current try holds until its commit, for what its filters of many have found and changed. */
  #heldBytes = 0;

  constructor(
    documents: DocumentRows,
    answers: StoredAnswers,
    request: ModifyRequest,
    context: RequestContext,
  ) {
    this.request = request;
    this.context = context;
    this.documents = request.bypassValidation ? documents.within(documents.rows, true) : documents;
    const { retryable, answerOwner } = context;
    this.session =
      retryable &&
      answers.sessions.rowOf(retryable, answerOwner, `${documents.database}.${request.collection}`);
    this.#answers = answers;
  }

  /** Where a query of this request finds the documents. */
  source(documents: DocumentRows): DocumentSource {
    return documents.source(this.request.collection, this.context);
  }

  /**
   * Runs `body` in a transaction, or under a savepoint of the caller's transaction, and stores its answer with its writes.
   *
   * @param isPart As `WriteScope.isPart`.
   */
  async atomically(
    collection: StoredCollection,
    isPart: boolean,
    body: TransactionBody,
  ): Promise<ModifyAnswer> {
    const { documents, context } = this;
    const scope = { space: collection.space, isPart };
    try {
      return await documents.rows.atomically(scope, context, (rows) =>
        this.runWithin(rows, collection, (within) => body(isPart ? within.asPart() : within)),
      );
    } catch (error) {
      const isOfCommit = isKvsError(error, "TXN_TOO_LARGE") && !("memoryBytes" in error.details);
      throw isOfCommit && documents.part === undefined && !isPart ? tooLarge(error) : error;
    }
  }

  /** One try of `atomically`, on the rows of its transaction. */
  async runWithin(
    rows: RowAccess,
    collection: StoredCollection,
    body: TransactionBody,
  ): Promise<ModifyAnswer> {
    const { documents } = this;
    // After a rename, a further try would keep other writers out of the wrong space.
    documents.resolver.requireUnchanged(collection);
    this.releaseHeld();
    return this.keepingAnswer(rows, () => body(documents.within(rows)));
  }

  /** Stores the answer of `body` among the writes of its transaction. */
  async keepingAnswer(rows: RowAccess, body: () => Promise<ModifyAnswer>): Promise<ModifyAnswer> {
    const { session } = this;
    if (session !== undefined) await session.lock(rows);
    const answer = await body();
    const ofSession = hasModified(answer) ? session?.mutations(answer) : undefined;
    const stored = ofSession ?? this.#answerRows(answer);
    if (stored.length > 0) await rows.write([], () => stored);
    return answer;
  }

  /** The request as one insert; `undefined` unless all its operations are inserts, and one insert can take them. */
  asInsert(): InsertRequest | undefined {
    const { collection, operations } = this.request;
    if (operations.length > BATCH_OPERATIONS_MAX) return undefined;
    if (operations.some(({ type }) => type !== "insert")) return undefined;
    const documents = operations.map(({ content }) => new Encoded(content!));
    return { type: "insert", collection, documents };
  }

  /** The rows that keep an answer for a repetition of the request. The usual answer follows from the request, and needs none. */
  #answerRows(answer: ModifyAnswer): Mutation[] {
    const { write, answerOwner } = this.context;
    const { operations } = this.request;
    if (write === undefined || !hasModified(answer)) return [];
    const isUsual =
      operations.length === 1 && answer.matched === 1 && answer.document === undefined;
    return isUsual ? [] : this.#answers.mutations(write, encodeModifyAnswer(answer), answerOwner);
  }

  /** What stores the answer of a list of inserts that runs without a transaction. */
  get keeper(): AnswerKeeper | undefined {
    if (this.session !== undefined || this.context.write === undefined) return this.session;
    return {
      around: (evaluate, answer) => () =>
        andThen(evaluate(), (evaluated) => this.withAnswerRows(evaluated, answer())),
    };
  }

  /** Adds the rows that keep its answer to a write that changes something. */
  withAnswerRows(evaluated: Evaluation, answer: ModifyAnswer): Evaluation {
    const stored = this.#answerRows(answer);
    if (stored.length === 0 || !("mutations" in evaluated)) return evaluated;
    return { ...evaluated, mutations: [...evaluated.mutations, ...stored] };
  }

  /**
   * Counts memory that the current try holds until its commit.
   *
   * @throws {KvsError} `TXN_TOO_LARGE` beyond the memory of a query, which makes a write in parts halve its part;
   *   `MEMORY_LIMIT` beyond the quota.
   */
  hold(bytes: number, bytesMax: number = Infinity): void {
    const memoryBytes = Math.min(this.context.memoryBytes ?? Infinity, bytesMax);
    this.#heldBytes += bytes;
    this.context.memoryQuota?.add(bytes);
    if (this.#heldBytes <= memoryBytes) return this.context.memoryQuota?.require(0);
    const message =
      `the changes exceed the query memory limit of ${memoryBytes} bytes; nothing was changed. ` +
      "Narrow the filter, or allow several commits with {atomic: false} outside a transaction";
    throw new KvsError("TXN_TOO_LARGE", message, { outcome: "none", details: { memoryBytes } });
  }

  releaseHeld(): void {
    this.context.memoryQuota?.add(-this.#heldBytes);
    this.#heldBytes = 0;
  }

  updateContext(): UpdateContext {
    const { rows } = this.documents;
    return {
      nowMs: (this.#nowMs ??= rows.valueSource?.nextMs() ?? Math.floor(rows.calendarMs())),
      turns: rows.budget,
      random: rows.random,
      timeZones: rows.timeZones,
      decoding: rows.sortSpace.decoding,
    };
  }

  /** A document as the request returns it. */
  project(operation: WriteOperation, document: StoredDocument): Soon<Uint8Array> {
    const { projection } = operation;
    if (projection === undefined) return wholeBytes(document);
    if (projection.computed !== undefined) return this.#projectByQuery(operation, document);
    return projectStored(projection, document, this.documents.rows.budget);
  }

  /** A query that can find only this document applies the projection. */
  async #projectByQuery(operation: WriteOperation, document: StoredDocument): Promise<Uint8Array> {
    const { projecting } = operation;
    const { collection } = this.request;
    const matched = withMeta({ ...document }, operation.plan.indexSearch?.lastMeta);
    const byId = async (): Promise<StoredDocument> => matched;
    const source = {
      ...sourceOf(this.documents.resolver, collection, this.context),
      byId,
      isSeries: () => false,
    };
    const query = { ...projecting, id: idOf(document) } as unknown as FindQuery; // a plan passes for its query
    const found = await QUERIES.find({ type: "find", collection, query }, source, {});
    try {
      const {
        items: [projected],
      } = await found.next(1, Infinity);
      return wholeBytes({ id: projected!.id, data: projected!.data });
    } finally {
      await found.close();
    }
  }
}

/** Whether the transaction goes on after this error, and a repetition of the operation would fail alike. */
export function concernsOnlyItsOperation(error: unknown): error is KvsError {
  if (!isKvsError(error) || error.retryable || error.outcome !== "none") return false;
  return /^(?:QUERY|UPDATE|EXPRESSION|INDEX|DUPLICATE|SCHEMA|CODEC|VERSION|BAD)_/u.test(error.code);
}
