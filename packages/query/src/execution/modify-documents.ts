import { type DocumentValue, SHORT_DOCUMENT_BYTES } from "@kvs/codec";
import {
  KvsError,
  type Soon,
  type Steps,
  andThen,
  awaited,
  finish,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env";
import {
  Encoded,
  type FindQuery,
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  type RequestContext,
  afterParts,
  checkCollectionName,
  decodeModifyAnswer,
  encodeModifyAnswer,
  hasModified,
} from "@kvs/protocol";
import {
  BATCH_BYTES_MAX,
  type Evaluation,
  type Mutation,
  type VersionedValue,
  type WriteCall,
} from "@kvs/txn";
import { type StoredDocument, wholeBytes } from "../language/sort/sorted-runs.ts";
import { type CompiledUpdate, type UpdateContext } from "../language/update/compile-update.ts";
import { type DocumentSource } from "../plans/collection-view.ts";
import {
  duplicateId,
  idOf,
  checkedIdKey,
  rowKeyOfId,
  versionMismatch,
} from "../rows/document-id.ts";
import { documentRow, splitChecked, splitInTurns } from "../rows/document-input.ts";
import { type DocumentRows } from "./document-rows.ts";
import { untilRoom, withId } from "./append-points.ts";
import { FoundKeys, tooLarge } from "./found-keys.ts";
import { ModifyPoints, copyOfPoint } from "./modify-points.ts";
import { Total } from "./modify-total.ts";
import { catalogForWrite, mutationsFor } from "./mutations-for.ts";
import { QUERIES } from "./queries.ts";
import { QueryExecution } from "./query-execution.ts";
import { type WriteScope } from "../rows/row-access.ts";
import {
  type DocumentRow,
  decodeDocumentRow,
  encodeDocumentRow,
  storedDocument,
} from "../rows/rows.ts";
import { type SessionRow } from "../rows/session-rows.ts";
import { takeGeoRule } from "../indexes/geo/pairs-first.ts";
import { whileMoved } from "../indexes/space-list.ts";
import { type StoredAnswers } from "../rows/stored-answers.ts";
import { WriteOperation } from "./write-operation.ts";
import {
  LIST_BYTES,
  LIST_DOCUMENTS,
  partError,
  writeInParts,
  type DocumentChange,
} from "../rows/write-parts.ts";
import { withMeta } from "../language/document-meta.ts";

/** The limit of a document counts its `_id`. A result of this length fits with any, and is copied within a turn. */
const WITHOUT_ID_BYTES_MAX: number = 1 << 20;
/** How often a write of any one document looks for another, after others have changed the one that it found. */
const LOOKS_MAX = 2;
/** About what a transaction holds for a key beside its bytes: its lock, and its entry among the writes. */
const KEY_BYTES = 200;
/** A write of a time series holds each point twice, as it was found and in its batch. More than this cannot be committed. */
const POINTS_BYTES_MAX: number = 2 * BATCH_BYTES_MAX;

/**
 * Executes the request `modify`, which is one serializable transaction. It takes the cheapest way that keeps it so:
 *
 * 1. One document, named by its `_id`: an autocommit write under the lock of that key, in the order of the calls.
 * 2. Any one document that matches: found at a snapshot, and then written as in 1 if it still matches. It matches at the
 *    moment of the commit, which is all that was asked.
 * 3. All else relies on documents that are *not* there: none earlier in the sort, none further that matches, none at
 *    all before an upsert. That takes a transaction, whose reads are validated.
 *
 * The points of a time series have no keys, so they always take the third way.
 *
 * A request that needs to be atomic only for each document is bounded as write-parts.ts describes. A list is one part,
 * which its caller cuts if it is refused. A write of many documents is cut here, unless it has a number: a number covers
 * one commit.
 */
export class ModifyDocuments {
  readonly #request: ModifyRequest;
  readonly #context: RequestContext;
  readonly #answers: StoredAnswers;
  readonly #documents: DocumentRows;
  /** Of a write that a gateway has numbered. */
  readonly #session: SessionRow | undefined;
  /** One time for all documents of the request. */
  #nowMs: number | undefined;
  /** The memory of what the current attempt has found and changed by filters of many. It holds them until it commits. */
  #heldBytes = 0;
  /** The memory of documents that updates have made longer, until their write has ended. */
  #grownBytes = 0;
  /** The only operation. A second try must not read the query again: its caller may have changed it. */
  #compiling: WriteOperation | Promise<WriteOperation> | undefined;

  constructor(
    documents: DocumentRows,
    answers: StoredAnswers,
    request: ModifyRequest,
    context: RequestContext,
  ) {
    this.#documents = request.bypassValidation ? documents.within(documents.rows, true) : documents;
    this.#answers = answers;
    this.#request = request;
    this.#context = context;
    const { retryable, answerOwner } = context;
    this.#session =
      retryable &&
      answers.sessions.rowOf(retryable, answerOwner, `${documents.database}.${request.collection}`);
  }

  /** Everything that a caller may change afterwards is read before the first wait. */
  run(): Promise<ModifyAnswer> {
    try {
      const run = (): Promise<ModifyAnswer> => whileMoved((isFirst) => this.#run(isFirst));
      return this.#session?.answer(run, this.#context.onCommit) ?? run();
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** No async function: each on the way of a write of one `_id` would cost it three promises. */
  #run(isFirst: boolean): Promise<ModifyAnswer> {
    const { collection, operations, onError, returns } = this.#request;
    const { write, executedAt } = this.#context;
    checkCollectionName(collection);
    if (write !== undefined && executedAt !== undefined) {
      return this.#answers
        .find(write, executedAt)
        .then((stored) => (stored ? decodeModifyAnswer(stored) : usualAnswer(operations[0]!)));
    }
    const [only] = operations;
    if (only === undefined) return Promise.resolve({});
    if (this.#takesInsertList) return this.#counted(() => this.#runInserts());
    if (operations.length > 1 || onError !== "undo" || only.type === "insert")
      return this.#counted(() => this.#runList());
    const compiling = (this.#compiling ??= WriteOperation.of(only, this.#documents.rows, returns));
    const finding = this.#documents.space(collection, only.upsert === true);
    const isKnown = typeof finding === "number" && !(compiling instanceof Promise);
    if (isKnown)
      return this.#runOne(finding, compiling.under(this.#documents.collationOf(finding)));
    return this.#counted(() => this.#runWhenKnown(finding, compiling, isFirst));
  }

  /** A write of one `_id` keeps the place of its call meanwhile. */
  async #runWhenKnown(
    finding: ReturnType<DocumentRows["space"]>,
    compiling: WriteOperation | Promise<WriteOperation>,
    isFirst: boolean,
  ): Promise<ModifyAnswer> {
    const { rows } = this.#documents;
    const call = rows.begin();
    const release = isFirst ? this.#context.hold?.() : undefined;
    let answer: Promise<ModifyAnswer>;
    try {
      const [space, compiled] = await Promise.all([finding, compiling]);
      const operation = compiled.under(this.#documents.collationOf(space));
      const isByKey = space !== undefined && this.#keyOf(space, operation) !== undefined;
      answer = space === undefined ? nothingFound(operation) : this.#runOne(space, operation, call);
      release?.();
      if (isByKey) return await answer;
    } finally {
      release?.();
      rows.end(call); // what goes another way takes a new place, and must not wait for this one
    }
    return answer;
  }

  #runOne(space: number, operation: WriteOperation, call?: WriteCall): Promise<ModifyAnswer> {
    const documents = this.#documents;
    const key = this.#keyOf(space, operation);
    if (key !== undefined)
      return this.#write({ documents, space, operation, keys: [key], isLast: true, call });
    return this.#counted(() => this.#runByFilter(space, operation));
  }

  /** The row key of the only document that can match. */
  #keyOf(space: number, { id }: WriteOperation): Uint8Array | undefined {
    return id === undefined || this.#documents.isSeries(space) ? undefined : rowKeyOfId(space, id);
  }

  /** Closing the database waits for a write from its call on, also while it only looks for its documents. */
  async #counted(body: () => Promise<ModifyAnswer>): Promise<ModifyAnswer> {
    const { rows } = this.#documents;
    const call = rows.begin(false);
    try {
      return await body();
    } finally {
      this.#giveHeld();
      rows.end(call);
    }
  }

  async #runByFilter(space: number, operation: WriteOperation): Promise<ModifyAnswer> {
    const documents = this.#documents;
    const { isMany, upsert } = operation.given;
    if (isMany === true && this.#mayTakeSeveralCommits) return this.#runMany(space, operation);
    const shortcut = documents.rows.shortcuts["write-any-match"];
    const looksMax =
      shortcut.isOn && operation.isOfAny && !documents.isSeries(space) ? LOOKS_MAX : 0;
    for (let looks = 0; looks < looksMax; looks++) {
      shortcut.noteTaken();
      const [keys] = await this.#find(documents, space, operation);
      if (keys === undefined && upsert !== true) return nothingFound(operation);
      if (keys === undefined) break;
      const answer = await this.#write({ documents, space, operation, keys, isLast: false });
      if (answer.matched !== 0) return answer;
    }
    return this.#runInTransaction(space, operation);
  }

  /** A client that numbers its writes cuts one of many documents itself, into requests that are parts. */
  async #runInTransaction(space: number, operation: WriteOperation): Promise<ModifyAnswer> {
    const isNumbered = operation.given.isMany === true && this.#context.write !== undefined;
    const isPart = isNumbered && this.#request.atomicity === "document";
    try {
      return await this.#atomically({ space, isPart }, (within) =>
        this.#runWithin(within, space, operation),
      );
    } catch (error) {
      throw isPart ? partError(error, LIST_DOCUMENTS) : error;
    }
  }

  async #runMany(space: number, operation: WriteOperation): Promise<ModifyAnswer> {
    const answer = await this.#runInParts(space, operation);
    if (answer.matched !== 0) return answer;
    if (operation.given.upsert !== true) return nothingFound(operation);
    return this.#runInTransaction(space, operation);
  }

  get #mayTakeSeveralCommits(): boolean {
    const { write, retryable } = this.#context;
    const isAlone = this.#documents.rows.type === "store";
    return this.#request.atomicity === "document" && (write ?? retryable) === undefined && isAlone;
  }

  /** Whether the request is a list that its caller cuts if it is refused. */
  get #isPart(): boolean {
    return this.#request.atomicity === "document" && this.#request.operations.length > 1;
  }

  /** Takes the documents that match at one moment, and writes each once if it still matches when it is locked. */
  async #runInParts(space: number, operation: WriteOperation): Promise<ModifyAnswer> {
    const documents = this.#documents;
    const total = new Total();
    const isSeries = documents.isSeries(space);
    const writePoints = async (points: readonly Uint8Array[]): Promise<void> => {
      const body = (within: DocumentRows): Promise<ModifyAnswer> =>
        this.#points(within, space, operation).write(points);
      total.add(await this.#atomically({ space, isPart: points.length > 1 }, body), 0);
    };
    const writeDocuments = async (keys: readonly Uint8Array[]): Promise<void> => {
      const batch = { documents, space, operation, keys, isLast: false };
      const answer = await (keys.length === 1
        ? this.#write(batch)
        : this.#atomically({ space, isPart: true }, (within) =>
            this.#write({ ...batch, documents: within, isWithin: true }),
          ));
      total.add(answer, 0);
    };
    const write = isSeries ? writePoints : writeDocuments;
    const means = { rows: documents.rows, context: this.#context };
    const execution = new QueryExecution(operation.plan, this.#source(documents), false);
    const keys: Uint8Array[] = [];
    let bytes = 0;
    try {
      for await (const some of execution.found()) {
        for (const document of some) {
          keys.push(isSeries ? copyOfPoint(document) : rowKeyOfId(space, idOf(document))!);
          bytes += document.data.length + (operation.given.content?.length ?? 0);
          if (keys.length < LIST_DOCUMENTS && bytes < LIST_BYTES) continue;
          await writeInParts(keys.splice(0), write, means);
          bytes = 0;
        }
      }
      if (keys.length > 0) await writeInParts(keys, write, means);
      return total.answer;
    } catch (error) {
      throw afterParts(error, total.writtenCount);
    }
  }

  get #takesInsertList(): boolean {
    const isPlain = this.#context.write === undefined;
    return isPlain && this.#request.operations.every(({ type }) => type === "insert");
  }

  /**
   * Inserts need no transaction, unless it has to be found out which of them fail. This is no shortcut with a switch, because
   * it is also what gives the inserts their place in the order of the calls.
   */
  async #runInserts(): Promise<ModifyAnswer> {
    const { collection, operations, onError } = this.#request;
    const documents = operations.map(({ content }) => new Encoded(content!));
    try {
      const request = { type: "insert", collection, documents } as const;
      const target = this.#isPart ? this.#documents.asPart() : this.#documents;
      const { kill, span, onCommit } = this.#context;
      const witness = onCommit && { found: () => undefined, committed: onCommit };
      const ids = await target.insert(request, { kill, span, witness }, this.#session);
      return { inserted: [...ids.entries()] };
    } catch (error) {
      const isAlone = operations.length === 1 && onError === "undo";
      if (isAlone || !isKvsError(error) || error.retryable || error.outcome !== "none") throw error;
      if (error.code === "TXN_TOO_LARGE" && (this.#isPart || onError === "undo")) throw error;
      return this.#runList();
    }
  }

  async #runList(): Promise<ModifyAnswer> {
    const { collection, operations, onError } = this.#request;
    const makes = operations.some(({ type, upsert }) => type === "insert" || upsert === true);
    const space = await this.#documents.space(collection, makes);
    let doneCount = 0;
    const runAll = async (documents: DocumentRows): Promise<ModifyAnswer> => {
      const total = new Total();
      for (const [index, given] of operations.entries()) {
        doneCount = index;
        await documents.rows.budget.wait();
        throwIfCanceled(this.#context.kill);
        try {
          total.add(await this.#runListed(documents, space, given), index);
        } catch (error) {
          if (onError === "undo" || !concernsOnlyItsOperation(error)) throw error;
          total.fail(error, index);
          if (onError === "stop") break;
        }
      }
      return total.answer;
    };
    if (space === undefined) return runAll(this.#documents);
    const isPart = this.#isPart;
    try {
      return await this.#atomically({ space, isPart }, runAll);
    } catch (error) {
      throw isPart ? partError(error, operations.length, doneCount) : error;
    }
  }

  async #runListed(
    documents: DocumentRows,
    space: number | undefined,
    given: Modification,
  ): Promise<ModifyAnswer> {
    if (given.type === "insert")
      return { inserted: [[0, await this.#insert(documents, given.content!)]] };
    const compiled = await WriteOperation.of(given, documents.rows);
    const operation = compiled.under(documents.collationOf(space));
    if (space === undefined) return nothingFound(operation);
    if (given.isMany !== true) return this.#runWithin(documents, space, operation);
    return documents.rows.atomically({ space }, {}, () =>
      this.#runWithin(documents, space, operation),
    );
  }

  /** Runs `body` in a transaction, or under a savepoint of the caller's, and stores its answer with its writes. */
  async #atomically(
    scope: WriteScope,
    body: (documents: DocumentRows) => Promise<ModifyAnswer>,
  ): Promise<ModifyAnswer> {
    try {
      if (this.#documents.isSeries(scope.space)) await untilRoom(this.#documents, scope.space);
      return await this.#documents.rows.atomically(scope, this.#context, async (rows) => {
        // After a rename, a further try would keep other writers out of the wrong space.
        this.#documents.target(this.#request.collection, scope.space).requireNamed!();
        this.#giveHeld();
        if (this.#session !== undefined) await this.#session.lock(rows);
        const within = this.#documents.within(rows);
        const answer = await body(scope.isPart === true ? within.asPart() : within);
        const ofSession = hasModified(answer) ? this.#session?.mutations(answer) : undefined;
        const stored = ofSession ?? this.#stored(answer);
        if (stored.length > 0) await rows.write([], () => stored);
        return answer;
      });
    } catch (error) {
      const isOfCommit = isKvsError(error, "TXN_TOO_LARGE") && !("memoryBytes" in error.details);
      throw isOfCommit && this.#documents.part === undefined && scope.isPart !== true
        ? tooLarge(error)
        : error;
    }
  }

  /** One operation, within a transaction. It finds all documents before it writes any, or it could meet one twice. */
  async #runWithin(
    documents: DocumentRows,
    space: number,
    operation: WriteOperation,
  ): Promise<ModifyAnswer> {
    const batch = { documents, space, operation, isWithin: true };
    const key = this.#keyOf(space, operation);
    if (key !== undefined) return this.#write({ ...batch, keys: [key], isLast: true });
    const total = new Total();
    const isSeries = documents.isSeries(space);
    if (isSeries) await this.#points(documents, space, operation).writeAll(total);
    for (let isSettled = isSeries; !isSettled;) {
      isSettled = true;
      for (const keys of await this.#find(documents, space, operation)) {
        total.add(await this.#write({ ...batch, keys, isLast: false }), 0);
        // At `read-committed`, another transaction may have changed the one document meanwhile.
        isSettled = operation.given.isMany === true || total.matched > 0;
      }
    }
    return total.matched > 0 ? total.answer : this.#upsert(batch);
  }

  /** Nothing has matched, within a transaction. */
  async #upsert({
    documents,
    space,
    operation,
  }: Omit<Batch, "keys" | "isLast">): Promise<ModifyAnswer> {
    const update = await operation.update();
    const none = await nothingFound(operation);
    if (operation.given.upsert !== true || update === undefined) return none;
    const bytes = operation.withUpsertId(await update.upsert(this.#updateContext()));
    const id = await this.#insert(documents, bytes);
    if (this.#request.returns !== "after") return { upserted: [[0, id]], document: undefined };
    const made = documents.isSeries(space)
      ? { id: undefined, data: withId(id, splitChecked(bytes).rest) }
      : await documents.source(this.#request.collection).byId(id);
    return { upserted: [[0, id]], document: made && (await this.#returned(operation, made)) };
  }

  #points(documents: DocumentRows, space: number, operation: WriteOperation): ModifyPoints {
    return new ModifyPoints({
      target: documents.target(this.#request.collection, space),
      source: this.#source(documents),
      operation,
      updateContext: this.#updateContext(),
      returns: this.#request.returns,
      project: (point) => this.#returned(operation, point),
      hold: (bytes) => this.#hold(bytes, POINTS_BYTES_MAX),
    });
  }

  async #insert(documents: DocumentRows, bytes: Uint8Array): Promise<DocumentValue> {
    const { collection } = this.#request;
    const [id] = await documents.insert(
      { type: "insert", collection, documents: [new Encoded(bytes)] },
      {},
    );
    return id!;
  }

  /** The row keys of the documents that match, in chunks. */
  async #find(
    documents: DocumentRows,
    space: number,
    operation: WriteOperation,
  ): Promise<Iterable<Uint8Array[]>> {
    const source = this.#source(documents);
    const { chunkDocuments } = documents.rows.thresholds;
    const found = new FoundKeys(operation.given.content?.length ?? 0, chunkDocuments);
    for await (const some of new QueryExecution(operation.plan, source, false).found()) {
      for (const document of some)
        found.add(rowKeyOfId(space, idOf(document))!, document.data.length);
      if (operation.given.isMany === true) this.#hold(some.length * KEY_BYTES);
    }
    return found.chunks();
  }

  #source(documents: DocumentRows): DocumentSource {
    return documents.source(this.#request.collection, this.#context);
  }

  #giveHeld(): void {
    this.#context.memoryQuota?.add(-this.#heldBytes);
    this.#heldBytes = 0;
  }

  /**
   * @throws {KvsError} `TXN_TOO_LARGE` beyond the memory of a query, which makes a write in parts halve its part;
   *   `MEMORY_LIMIT` beyond the quota.
   */
  #hold(bytes: number, bytesMax = Infinity): void {
    const memoryBytes = Math.min(this.#context.memoryBytes ?? Infinity, bytesMax);
    this.#heldBytes += bytes;
    this.#context.memoryQuota?.add(bytes);
    if (this.#heldBytes <= memoryBytes) return this.#context.memoryQuota?.require(0);
    const message =
      `the changes take more than the ${memoryBytes} bytes of memory that a query may, and nothing was changed; ` +
      "narrow the filter, or allow several commits with {atomic: false} outside a transaction";
    throw new KvsError("TXN_TOO_LARGE", message, { outcome: "none", details: { memoryBytes } });
  }

  /** Locks documents, and writes those that match then. */
  #write(batch: Batch): Promise<ModifyAnswer> {
    const { documents, space, keys, isWithin = false, call } = batch;
    const { rows } = documents;
    const replaces = batch.operation.given.type === "replace";
    const target = documents.target(this.#request.collection, space, replaces);
    const isCounted = isWithin && batch.operation.given.isMany === true;
    let answer: ModifyAnswer = {};
    let changedBytes = 0;
    const withAnswer = (evaluated: Evaluation): Evaluation => {
      if (isCounted)
        changedBytes = bytesOf("mutations" in evaluated ? evaluated.mutations : evaluated);
      const stored = isWithin ? [] : this.#stored(answer);
      if (stored.length === 0 || !("mutations" in evaluated)) return evaluated;
      return { ...evaluated, mutations: [...evaluated.mutations, ...stored] };
    };
    const evaluate = (): Evaluation | Promise<Evaluation> => {
      this.#giveGrown();
      const changes: DocumentChange[] = [];
      return andThen(finish(this.#evaluate(batch, changes)), (found) => {
        answer = found;
        return andThen(mutationsFor(target, changes), withAnswer);
      });
    };
    const session = isWithin ? undefined : this.#session;
    const locked = session === undefined ? keys : [...keys, session.key];
    const withSession = session?.around(evaluate, () => answer) ?? evaluate;
    const { write } = this.#context;
    const isOneTry = write !== undefined && !isWithin && !batch.isLast;
    const origin = isOneTry ? { ...this.#context, triesOtherKeys: true } : this.#context;
    return rows.write(locked, withSession, write, call, origin).then(
      (version = 0) => {
        this.#giveGrown();
        if (version > 0) this.#context.onCommit?.(version);
        if (isCounted) this.#hold(changedBytes);
        return answer;
      },
      (error: unknown) => {
        this.#giveGrown();
        throw error;
      },
    );
  }

  /** @throws {KvsError} `MEMORY_LIMIT`. */
  #takeGrown({ given }: WriteOperation, beforeBytes: number, after: Uint8Array): void {
    const bytes = after.length - beforeBytes - (given.content?.length ?? 0);
    this.#grownBytes += this.#documents.rows.sortSpace.decoding?.takeForGrowth(bytes) ?? 0;
  }

  #giveGrown(): void {
    if (this.#grownBytes > 0) this.#documents.rows.sortSpace.decoding!.give(this.#grownBytes);
    this.#grownBytes = 0;
  }

  /**
   * A write that waits for nothing here is proposed within its call, and needs no place in a queue.
   *
   * @param changes Takes what becomes of the documents.
   */
  *#evaluate(batch: Batch, changes: DocumentChange[]): Steps<ModifyAnswer> {
    const { documents, operation, keys, isLast } = batch;
    const matches = this.#matcher(batch);
    let [matched, bytes] = [0, 0];
    let returned: StoredDocument | undefined;
    for (const key of keys) {
      if (matched > 0) yield documents.rows.budget.wait();
      throwIfCanceled(this.#context.kill);
      const row = yield* awaited(documents.rows.readForWrite(key));
      if (row === undefined || !(yield* awaited(matches(key, row.value)))) {
        if (isLast)
          return yield* awaited(this.#evaluateUnmatched(batch, row !== undefined, changes));
        continue;
      }
      documents.part?.requireRoom(changes.length, bytes);
      matched++;
      const change = yield* awaited(this.#changeOf(operation, key, row));
      returned = this.#toReturn(key, row.value, change);
      if (change === undefined) continue;
      changes.push(change);
      if (change.type !== "put") continue;
      if ((bytes += change.value.length) > BATCH_BYTES_MAX) throw tooLarge();
      this.#takeGrown(operation, row.value.length, change.value);
    }
    const document = returned && (yield* awaited(this.#returned(operation, returned)));
    // A computed name would cost each write a call of V8's runtime.
    if (operation.counted === "deleted") return { matched, deleted: changes.length, document };
    return { matched, modified: changes.length, document };
  }

  #matcher(batch: Batch): (key: Uint8Array, row: Uint8Array) => Soon<boolean> {
    const { documents, space, operation, isLast } = batch;
    if (operation.isById) return () => true; // the key has decided it
    const execution = new QueryExecution(operation.plan, this.#source(documents), false);
    const { rows, catalogs } = documents;
    return (key, row) => {
      // Only a write by `_id` has no query before it, which takes the rule.
      const ruling = isLast
        ? takeGeoRule(operation.plan, () => catalogForWrite({ rows, catalogs, space }))
        : undefined;
      return andThen(ruling, () => execution.matches(storedDocument(key, row)));
    };
  }

  /** What becomes of a document that matches; `undefined`: it stays as it is. */
  #changeOf(
    operation: WriteOperation,
    key: Uint8Array,
    { value: before, version: commit }: VersionedValue,
  ): Soon<DocumentChange | undefined> {
    return andThen(operation.update(), (compiled): Soon<DocumentChange | undefined> => {
      const update = compiled && this.#documents.traced(compiled);
      const row = decodeDocumentRow(before);
      const { witness } = this.#context;
      const ifVersion = witness
        ? witness.found(key, { version: row.version, commit })
        : operation.given.ifVersion;
      if (ifVersion !== undefined && ifVersion !== row.version)
        throw versionMismatch(idOf(storedDocument(key, before)), ifVersion, row.version);
      if (update === undefined) return { type: "delete", key, before };
      const whole = (): Soon<Uint8Array | undefined> =>
        this.#updatedWhole(update, storedDocument(key, before), row.version);
      const shortcut = this.#documents.rows.shortcuts["update-in-place"];
      const isInPlace =
        shortcut.isOn && update.ignoresId && row.data.length <= SHORT_DOCUMENT_BYTES;
      if (isInPlace) shortcut.noteTaken();
      return andThen(
        isInPlace ? this.#updatedInPlace(update, row, whole) : whole(),
        (value) => value && { type: "put", key, value, before, note: update.note },
      );
    });
  }

  /** The next row of a document that is updated as it is stored: a text `_id` is not put in and taken out again. */
  #updatedInPlace(
    update: CompiledUpdate,
    { version, data: old, hasId }: DocumentRow,
    whole: () => Soon<Uint8Array | undefined>,
  ): Soon<Uint8Array | undefined> {
    return andThen(update.apply(old, this.#updateContext()), (data) => {
      if (data === undefined) return undefined;
      if (data.length > WITHOUT_ID_BYTES_MAX) return whole();
      return encodeDocumentRow({ version: version + 1, data, hasId }, this.#documents.memory);
    });
  }

  #updatedWhole(
    update: CompiledUpdate,
    document: StoredDocument,
    version: number,
  ): Soon<Uint8Array | undefined> {
    return andThen(
      update.apply(wholeBytes(document), this.#updateContext()),
      (updated) => updated && this.#rowOf(version + 1, updated),
    );
  }

  #toReturn(
    key: Uint8Array,
    before: Uint8Array,
    change: DocumentChange | undefined,
  ): StoredDocument | undefined {
    const { returns } = this.#request;
    return (
      returns &&
      storedDocument(key, returns === "after" && change?.type === "put" ? change.value : before)
    );
  }

  /** The one document that can match does not, or is absent. */
  async #evaluateUnmatched(
    { operation, keys }: Batch,
    isTaken: boolean,
    changes: DocumentChange[],
  ): Promise<ModifyAnswer> {
    const none = await nothingFound(operation);
    const update = await operation.update();
    if (operation.given.upsert !== true || update === undefined) return none;
    const value = await this.#rowOf(1, await update.upsert(this.#updateContext()));
    this.#takeGrown(operation, 0, value);
    const made = storedDocument(keys[0]!, value);
    const id = idOf(made);
    checkedIdKey(id);
    if (isTaken) throw duplicateId(this.#request.collection, id);
    changes.push({ type: "put", key: keys[0]!, value, before: undefined });
    const document =
      this.#request.returns === "after" ? await this.#returned(operation, made) : undefined;
    return { upserted: [[0, id]], document };
  }

  /** @param bytes A document with its `_id`. */
  #rowOf(version: number, bytes: Uint8Array): Soon<Uint8Array> {
    const { rows, memory } = this.#documents;
    return andThen(
      bytes.length <= SHORT_DOCUMENT_BYTES ? splitChecked(bytes) : splitInTurns(bytes, rows.budget),
      ({ id, rest }) => documentRow(version, id!, rest, memory),
    );
  }

  async #returned(operation: WriteOperation, document: StoredDocument): Promise<Uint8Array> {
    const { projecting } = operation;
    if (projecting === undefined) return wholeBytes(document);
    const { collection } = this.#request;
    const matched = withMeta({ ...document }, operation.plan.indexSearch?.lastMeta);
    const byId = async (): Promise<StoredDocument> => matched;
    const source = { ...this.#source(this.#documents), byId, isSeries: () => false };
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

  /** The rows that keep an answer for a repetition of the request: none if the request itself tells it. */
  #stored(answer: ModifyAnswer): Mutation[] {
    const { write, answerOwner } = this.#context;
    const { operations } = this.#request;
    if (write === undefined || !hasModified(answer)) return [];
    const isUsual =
      operations.length === 1 && answer.matched === 1 && answer.document === undefined;
    return isUsual ? [] : this.#answers.mutations(write, encodeModifyAnswer(answer), answerOwner);
  }

  #updateContext(): UpdateContext {
    const { rows } = this.#documents;
    return {
      nowMs: (this.#nowMs ??= rows.valueSource?.nextMs() ?? Math.floor(rows.nowMs())),
      turns: rows.budget,
      random: rows.random,
      timeZones: rows.timeZones,
      decoding: rows.sortSpace.decoding,
    };
  }
}

/** Documents of one operation that are written together. */
interface Batch {
  readonly documents: DocumentRows;
  readonly space: number;
  readonly operation: WriteOperation;
  readonly keys: readonly Uint8Array[];
  /** Whether it is the one key that can match, so that an upsert follows if it does not. */
  readonly isLast: boolean;
  /** Whether it is a part of what `#atomically` runs. */
  readonly isWithin?: boolean;
  readonly call?: WriteCall | undefined;
}

function bytesOf(mutations: readonly Mutation[]): number {
  let bytes = 0;
  for (const each of mutations)
    bytes += each.key.length + (each.type === "put" ? each.value.length : 0);
  return bytes;
}

/** A malformed update is an error whatever the collection holds. */
async function nothingFound(operation: WriteOperation): Promise<ModifyAnswer> {
  await operation.update();
  const { ifVersion = 0 } = operation.given;
  if (ifVersion !== 0) throw versionMismatch(operation.id, ifVersion, 0);
  return { matched: 0 };
}

/** The answer of one operation that has written one document that was there. */
function usualAnswer({ type }: Modification): ModifyAnswer {
  return type === "delete" ? { matched: 1, deleted: 1 } : { matched: 1, modified: 1 };
}

/** Whether the transaction goes on after this error, and a repetition of the operation would fail alike. */
function concernsOnlyItsOperation(error: unknown): error is KvsError {
  if (!isKvsError(error) || error.retryable || error.outcome !== "none") return false;
  return /^(?:QUERY|UPDATE|EXPRESSION|INDEX|DUPLICATE|SCHEMA|CODEC|VERSION|BAD)_/u.test(error.code);
}
