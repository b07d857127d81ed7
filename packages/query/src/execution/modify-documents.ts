/**
 * Executes the request `modify`, which takes effect as one serializable transaction. `strategyOf` names the cheapest way that
 * keeps this promise for one operation:
 *
 * 1. `transaction` is the plain case. Most operations rely on documents that are *not* there: none that sorts earlier, no
 *    further one that matches, none at all before an upsert. Only a transaction, whose reads are validated, can rely on that.
 * 2. `by-key`. If the filter names one `_id`, the lock of that key protects all that the operation reads. So the operation is
 *    an autocommit write, which takes effect in the order of the calls.
 * 3. `any-match`. If any one matching document will do, a query finds one at a snapshot, and it is written as in 2 if it still
 *    matches. It then matches at the moment of the commit, which is all that was asked.
 * 4. `in-parts`. A write of many documents that needs to be atomic only for each of them takes several commits, as
 *    write-parts.ts describes. A write with a number is not cut here, because a number covers one commit.
 *
 * A list of operations is one commit. If each operation names its `_id`, the list keeps its place as in 2 (list-by-ids.ts).
 * Any other list is a transaction. If a list needs to be atomic only for each document, it counts as one part, which its
 * caller cuts if it is refused. A `Modifier` does what depends on the type of the collection.
 */
import { type DocumentValue } from "@kvs/codec";
import {
  type Soon,
  andThen,
  ignoreFailure,
  isKvsError,
  throwIfCanceled,
  unreachable,
} from "@kvs/env/internal";
import {
  Encoded,
  type Modification,
  type ModifyAnswer,
  type ModifyRequest,
  type RequestContext,
  afterParts,
  checkCollectionName,
  decodeModifyAnswer,
} from "@kvs/protocol/internal";
import { type Requester, type WriteCall } from "@kvs/txn";
import type { Hold, NamedWrite } from "../indexes/named-writes.ts";
import { type StoreAccess } from "../rows/row-access.ts";
import { type StoredAnswers } from "../rows/stored-answers.ts";
import { LIST_BYTES, LIST_DOCUMENTS, partError, writeInParts } from "../rows/write-parts.ts";
import type { ResolvedCollection } from "./collection-resolver.ts";
import {
  CollectionInsert,
  type PlacedInsert,
  insertInto,
  modifierOf,
} from "./collection-writes.ts";
import type { DocumentRows } from "./document-rows.ts";
import { ListByIds } from "./list-by-ids.ts";
import { type Modifier, ModifyCall, concernsOnlyItsOperation } from "./modify-call.ts";
import { ModifyRows } from "./modify-rows.ts";
import { Total } from "./modify-total.ts";
import { QueryExecution } from "./query-execution.ts";
import { resolveForWrite } from "./unless-dropped.ts";
import { WriteOperation } from "./write-operation.ts";

/** How often `any-match` looks for a document, if others keep changing the one that it found. Then it takes a transaction. */
const LOOKS_MAX = 2;

/** One request `modify`. Call `run` once. */
export class ModifyDocuments implements NamedWrite<ModifyAnswer> {
  readonly #call: ModifyCall;
  readonly #answers: StoredAnswers;
  /** The only operation. A second try must not read the query again, because its caller may have changed it. */
  #compiling: Soon<WriteOperation> | undefined;
  /** How many operations of a list the latest try has done. */
  #doneCount = 0;

  constructor(
    documents: DocumentRows,
    answers: StoredAnswers,
    request: ModifyRequest,
    context: RequestContext,
  ) {
    this.#call = new ModifyCall(documents, answers, request, context);
    this.#answers = answers;
  }

  /** Everything that a caller may change afterwards is read before the first wait. */
  run(): Promise<ModifyAnswer> {
    const { session, context, documents, request } = this.#call;
    try {
      const run = (): Promise<ModifyAnswer> =>
        documents.resolver.runWrite(request.collection, this, context.hold);
      return session?.answer(run, context.onCommit) ?? run();
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** The queries of a list are encoded, so only that of a single operation can change. */
  capture(): void {
    const { request, documents } = this.#call;
    if (request.operations.length === 0 || this.#isList) return;
    this.#compiling = WriteOperation.of(request.operations[0]!, documents.rows, request.returns);
    if (this.#compiling instanceof Promise) this.#compiling.catch(ignoreFailure); // the first try reports it
  }

  get #isList(): boolean {
    const { operations, onError } = this.#call.request;
    return operations.length > 1 || onError !== "undo" || operations[0]!.type === "insert";
  }

  /** This is no async function, because each of those on the way of a write by `_id` would cost it three promises. */
  attempt(hold: Hold): Promise<ModifyAnswer> {
    const { request, context, documents } = this.#call;
    const { collection, operations, returns } = request;
    const { write, executedAt } = context;
    checkCollectionName(collection);
    if (write !== undefined && executedAt !== undefined) {
      return this.#answers
        .find(write, executedAt)
        .then((stored) => (stored ? decodeModifyAnswer(stored) : usualAnswer(operations[0]!)));
    }
    const [only] = operations;
    if (only === undefined) return Promise.resolve({});
    if (this.#isList) return this.#counted(() => this.#runList(hold));
    const compiling = (this.#compiling ??= WriteOperation.of(only, documents.rows, returns));
    const resolving = resolveForWrite(
      documents.resolver,
      collection,
      only.upsert === true,
      context,
    );
    if (resolving instanceof Promise || compiling instanceof Promise)
      return this.#counted(() => this.#runWhenKnown(resolving, compiling, hold));
    const modifier = modifierOf(this.#call, resolving);
    const operation = compiling.under(modifier?.collection.collation);
    return this.#runBy(strategyOf(operation, modifier, this.#call), operation);
  }

  /** Waits for the name and the query. The write keeps its place meanwhile, since it may turn out to be one by a key. */
  async #runWhenKnown(
    resolving: Soon<ResolvedCollection>,
    compiling: Soon<WriteOperation>,
    hold: Hold,
  ): Promise<ModifyAnswer> {
    const { rows } = this.#call.documents;
    const place = rows.begin();
    const release = hold?.();
    let answer: Promise<ModifyAnswer>;
    try {
      const [collection, compiled] = await Promise.all([resolving, compiling]);
      const modifier = modifierOf(this.#call, collection);
      const operation = compiled.under(modifier?.collection.collation);
      const strategy = strategyOf(operation, modifier, this.#call);
      answer = this.#runBy(strategy, operation, place);
      release?.();
      if (strategy.type === "by-key") return await answer;
    } finally {
      release?.();
      rows.end(place); // the other strategies take new places, and would wait for this one for ever
    }
    return answer;
  }

  #runBy(strategy: Strategy, operation: WriteOperation, place?: WriteCall): Promise<ModifyAnswer> {
    switch (strategy.type) {
      case "transaction":
        return this.#counted(() => this.#runInTransaction(strategy.modifier, operation));
      case "by-key":
        return strategy.modifier.writeByKey(operation, strategy.key, place);
      case "any-match":
        return this.#counted(() => this.#runOnAnyMatch(strategy.modifier, operation));
      case "in-parts":
        return this.#counted(() => this.#runInParts(strategy.modifier, operation));
      case "no-collection":
        return operation.nothingFound();
      default:
        return unreachable(strategy);
    }
  }

  /** Counts a write as under way from its call on, so that closing the database also waits while it looks for its documents. */
  async #counted(body: () => Promise<ModifyAnswer>): Promise<ModifyAnswer> {
    const { rows } = this.#call.documents;
    const call = rows.begin(false);
    try {
      return await body();
    } finally {
      this.#call.releaseHeld();
      rows.end(call);
    }
  }

  async #runInTransaction(modifier: Modifier, operation: WriteOperation): Promise<ModifyAnswer> {
    const { request, context } = this.#call;
    // A client that numbers its writes cuts a write of many documents itself, into requests that are parts.
    const isNumbered = operation.given.isMany === true && context.write !== undefined;
    const isPart = isNumbered && request.atomicity === "document";
    try {
      return await modifier.atomically(isPart, (within) =>
        this.#runWithin(within, modifier, operation),
      );
    } catch (error) {
      throw isPart ? partError(error, LIST_DOCUMENTS) : error;
    }
  }

  /** Runs one operation within a transaction, with its upsert if nothing matches. */
  #runWithin(
    within: DocumentRows,
    modifier: Modifier,
    operation: WriteOperation,
  ): Promise<ModifyAnswer> {
    return modifier
      .writeMatches(within, operation)
      .then((answer) =>
        answer.matched === 0 ? this.#runUnmatched(within, modifier, operation) : answer,
      );
  }

  async #runUnmatched(
    within: DocumentRows,
    modifier: Modifier,
    operation: WriteOperation,
  ): Promise<ModifyAnswer> {
    const none = await operation.nothingFound();
    const update = await operation.update();
    if (operation.given.upsert !== true || update === undefined) return none;
    const call = this.#call;
    const bytes = operation.withUpsertId(await update.upsert(call.updateContext()));
    const id = await this.#insert(within, bytes);
    if (call.request.returns !== "after") return { upserted: [[0, id]], document: undefined };
    const made = await modifier.upserted(within, id, bytes);
    return { upserted: [[0, id]], document: await call.project(operation, made) };
  }

  async #insert(within: DocumentRows, bytes: Uint8Array): Promise<DocumentValue> {
    const { collection } = this.#call.request;
    const documents = [new Encoded(bytes)];
    const { insertionOrder } = this.#call.context;
    const [id] = await insertInto(
      within,
      { type: "insert", collection, documents },
      { insertionOrder },
    );
    return id!;
  }

  async #runOnAnyMatch(modifier: ModifyRows, operation: WriteOperation): Promise<ModifyAnswer> {
    const { documents } = this.#call;
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      documents.rows.shortcuts["write-any-match"].noteTaken();
      const [keys] = await modifier.findKeys(documents, operation);
      if (keys === undefined && operation.given.upsert !== true) return operation.nothingFound();
      if (keys === undefined) break;
      const answer = await modifier.writePart(operation, keys);
      if (answer.matched !== 0) return answer;
    }
    return this.#runInTransaction(modifier, operation);
  }

  async #runInParts(modifier: Modifier, operation: WriteOperation): Promise<ModifyAnswer> {
    const answer = await this.#writeParts(modifier, operation);
    if (answer.matched !== 0) return answer;
    if (operation.given.upsert !== true) return operation.nothingFound();
    return this.#runInTransaction(modifier, operation);
  }

  /** Takes the documents that match at one moment, and writes each once if it still matches when it is locked. */
  async #writeParts(modifier: Modifier, operation: WriteOperation): Promise<ModifyAnswer> {
    const { documents, context } = this.#call;
    const total = new Total();
    const write = async (part: readonly Uint8Array[]): Promise<void> => {
      context.onPart?.();
      total.add(await modifier.writePart(operation, part), 0);
    };
    const means = { rows: documents.rows, context };
    const execution = new QueryExecution(operation.plan, this.#call.source(documents));
    const locators: Uint8Array[] = [];
    let bytes = 0;
    try {
      for await (const some of execution.found()) {
        for (const document of some) {
          locators.push(modifier.locatorOf(document));
          bytes += document.data.length + (operation.given.content?.length ?? 0);
          if (locators.length < LIST_DOCUMENTS && bytes < LIST_BYTES) continue;
          await writeInParts(locators.splice(0), write, means);
          bytes = 0;
        }
      }
      if (locators.length > 0) await writeInParts(locators, write, means);
      return total.answer;
    } catch (error) {
      throw afterParts(error, total.writtenCount);
    }
  }

  /**
   * Gateways number their writes by rows of sessions, or cut their lists into parts. They await each write, and so need no
   * place in the order. A list that is undone at its first failure comes only from `insertMany`, and gets its place as an insert.
   */
  async #runList(hold: Hold): Promise<ModifyAnswer> {
    const { request, session, documents } = this.#call;
    const { rows } = documents;
    const isOfGateway = session !== undefined || request.atomicity === "document";
    const answer = await (rows.type === "store" && !isOfGateway && request.onError !== "undo"
      ? this.#tryInPlace(rows, hold)
      : this.#tryAsInsert(hold));
    return answer ?? this.#runListInTransaction();
  }

  /** Runs a list at its place in the order of the calls. @returns `undefined`, with nothing done, if it needs a transaction. */
  async #tryInPlace(rows: StoreAccess, hold: Hold): Promise<ModifyAnswer | undefined> {
    const call = this.#call;
    const place = { call: rows.begin(), release: hold?.() };
    try {
      const collection = await this.#resolveForList();
      const modifier = modifierOf(call, collection);
      if (collection.type === "absent") return await this.#runAll(call.documents, modifier);
      if (modifier instanceof ModifyRows) {
        const list: ListByIds = new ListByIds(call, rows, collection, (within) =>
          this.#runAll(within, modifier, list),
        );
        return await list.run(place);
      }
      return await this.#tryAsInsert(hold, { collection, place });
    } finally {
      place.release?.();
      rows.end(place.call);
    }
  }

  async #runListInTransaction(): Promise<ModifyAnswer> {
    const { request, documents } = this.#call;
    const modifier = modifierOf(this.#call, await this.#resolveForList());
    if (modifier === undefined) return this.#runAll(documents, modifier);
    const isPart = this.#isListPart;
    try {
      return await modifier.atomically(isPart, (within) => this.#runAll(within, modifier));
    } catch (error) {
      throw isPart ? partError(error, request.operations.length, this.#doneCount) : error;
    }
  }

  #resolveForList(): Soon<ResolvedCollection> {
    const { collection, operations } = this.#call.request;
    const creates = operations.some(({ type, upsert }) => type === "insert" || upsert === true);
    return resolveForWrite(this.#call.documents.resolver, collection, creates, this.#call.context);
  }

  async #runAll(
    within: DocumentRows,
    modifier: Modifier | undefined,
    list?: ListByIds,
  ): Promise<ModifyAnswer> {
    const { operations, onError } = this.#call.request;
    const total = new Total();
    for (const [index, given] of operations.entries()) {
      this.#doneCount = index;
      const pause = within.rows.budget.wait();
      if (pause !== undefined) await pause;
      throwIfCanceled(this.#call.context.kill);
      list?.readAhead(index);
      try {
        total.add(await this.#runListed(within, modifier, given), index);
      } catch (error) {
        if (onError === "undo" || !concernsOnlyItsOperation(error)) throw error;
        total.fail(error, index);
        if (onError === "stop") break;
      }
    }
    return total.answer;
  }

  #runListed(
    within: DocumentRows,
    modifier: Modifier | undefined,
    given: Modification,
  ): Soon<ModifyAnswer> {
    if (given.type === "insert")
      return this.#insert(within, given.content!).then((id) => ({ inserted: [[0, id]] }));
    return andThen(WriteOperation.of(given, within.rows), (compiled) => {
      if (modifier === undefined) return compiled.nothingFound();
      const { space, collation } = modifier.collection;
      const operation = compiled.under(collation);
      const run = (): Promise<ModifyAnswer> => this.#runWithin(within, modifier, operation);
      // The list may go on after a write of many documents has failed half way, so that write gets a savepoint.
      return given.isMany === true ? within.rows.atomically({ space }, {}, run) : run();
    });
  }

  /** Whether the request is a list that its caller cuts if it is refused. */
  get #isListPart(): boolean {
    const { atomicity, operations } = this.#call.request;
    return atomicity === "document" && operations.length > 1;
  }

  /**
   * Runs a list of inserts as one insert. This is no shortcut with a switch, because it also keeps the order of the calls.
   *
   * @returns `undefined` if the list has other operations, or if an insert has failed and the answer has to say which.
   */
  async #tryAsInsert(hold: Hold, placed?: PlacedInsert): Promise<ModifyAnswer | undefined> {
    const { request, keeper, documents: all } = this.#call;
    const insert = this.#call.asInsert();
    if (insert === undefined) return undefined;
    const documents = this.#isListPart ? all.asPart() : all;
    const context = insertContextOf(this.#call);
    try {
      const inserting = new CollectionInsert({ documents, context, keeper }, insert);
      await (placed === undefined ? inserting.attempt(hold) : inserting.attemptAt(placed));
      return { inserted: [...inserting.ids.entries()] };
    } catch (error) {
      const isRefusal = isKvsError(error) && !error.retryable && error.outcome === "none";
      if (request.onError === "undo" || !isRefusal) throw error;
      if (error.code === "TXN_TOO_LARGE" && this.#isListPart) throw error;
      return undefined;
    }
  }
}

/** How one operation is executed. The header of this file describes the cases. */
type Strategy =
  | { readonly type: "transaction"; readonly modifier: Modifier }
  | { readonly type: "by-key"; readonly modifier: ModifyRows; readonly key: Uint8Array }
  | { readonly type: "any-match"; readonly modifier: ModifyRows }
  | { readonly type: "in-parts"; readonly modifier: Modifier }
  | { readonly type: "no-collection" };

/** Chooses the strategy for the only operation of a request. It reads and changes nothing. */
function strategyOf(
  operation: WriteOperation,
  modifier: Modifier | undefined,
  { request, context, documents: { rows } }: ModifyCall,
): Strategy {
  if (modifier === undefined) return { type: "no-collection" };
  // Only documents that have rows of their own can be locked one by one.
  if (modifier instanceof ModifyRows) {
    const key = modifier.keyOf(operation);
    if (key !== undefined) return { type: "by-key", modifier, key };
    if (operation.isOfAny && rows.shortcuts["write-any-match"].isOn)
      return { type: "any-match", modifier };
  }
  const isNumbered = (context.write ?? context.retryable) !== undefined;
  const mayBeCut = request.atomicity === "document" && !isNumbered && rows.type === "store";
  if (operation.given.isMany === true && mayBeCut) return { type: "in-parts", modifier };
  return { type: "transaction", modifier };
}

/** The context in which a list of inserts runs as one insert. */
function insertContextOf({ request, context }: ModifyCall): RequestContext & Requester {
  const { kill, span, write, principal, memoryQuota, onCommit, insertionOrder } = context;
  const witness = onCommit && { found: () => undefined, committed: onCommit };
  const origin = { kill, span, write, principal, memoryQuota, witness, insertionOrder };
  // If an insert fails, a transaction may run the list under the same number, so the failure must not close that number.
  return { ...origin, triesOtherKeys: request.onError !== "undo" };
}

/** The answer of one operation that has written one existing document. */
function usualAnswer({ type }: Modification): ModifyAnswer {
  return type === "delete" ? { matched: 1, deleted: 1 } : { matched: 1, modified: 1 };
}
