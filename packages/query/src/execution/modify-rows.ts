import { type DocumentValue } from "@kvs/codec";
import {
  type Reservation,
  type Soon,
  type Steps,
  andThen,
  awaited,
  finish,
  throwIfCanceled,
} from "@kvs/env/internal";
import { type ModifyAnswer, protocolError } from "@kvs/protocol/internal";
import {
  BATCH_BYTES_MAX,
  type Evaluation,
  type Mutation,
  type VersionedValue,
  type WriteCall,
} from "@kvs/txn/internal";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { updatedMark } from "../rows/change-log-rows.ts";
import {
  checkedIdKey,
  duplicateId,
  idOf,
  rowKeyOfId,
  versionMismatch,
} from "../rows/document-id.ts";
import { documentRow, nextRow, splitCheckedSoon, wholeOfStored } from "../rows/document-input.ts";
import { decodeDocumentRow, lengthsIn, storedDocument } from "../rows/rows.ts";
import { type DocumentChange } from "../rows/write-parts.ts";
import type { StoredCollection } from "./collection-resolver.ts";
import type { DocumentRows } from "./document-rows.ts";
import { FoundKeys, tooLarge } from "./found-keys.ts";
import type { Modifier, ModifyCall, TransactionBody } from "./modify-call.ts";
import { Total } from "./modify-total.ts";
import { type CollectionRows, asStored, mutationsFor } from "./mutations-for.ts";
import { QueryExecution } from "./query-execution.ts";
import type { WriteOperation } from "./write-operation.ts";

/** About what a transaction holds for a key beside its bytes: its lock, and its entry among the writes. */
const KEY_BYTES = 200;
/** From this many changed documents on, a commit takes a noticeable part of a timeout. */
const LONG_COMMIT_DOCUMENTS = 10_000;

/** Documents of one operation that are written together. */
interface Batch {
  readonly documents: DocumentRows;
  readonly operation: WriteOperation;
  readonly keys: readonly Uint8Array[];
  /** True if no other key can match, so that an upsert follows if this one does not. */
  readonly isOnlyKey: boolean;
  /** True within `atomically`, which stores the answer. Otherwise the batch stores it. */
  readonly isWithin?: boolean;
  /** The place that the write has taken already. */
  readonly place?: WriteCall | undefined;
}

/**
 * Updates and deletes in an ordinary collection, where each document has a row under its `_id`. A query finds the keys without
 * locks. The write then locks them, reads their rows again, and changes the documents that still match.
 */
export class ModifyRows implements Modifier {
  readonly collection: StoredCollection;
  readonly #call: ModifyCall;
  /** The memory that documents have gained by their updates. It is counted until their write has ended. */
  #grown: Reservation | undefined;

  constructor(call: ModifyCall, collection: StoredCollection) {
    this.#call = call;
    this.collection = collection;
  }

  atomically(isPart: boolean, body: TransactionBody): Promise<ModifyAnswer> {
    return this.#call.atomically(this.collection, isPart, body);
  }

  writeMatches(documents: DocumentRows, operation: WriteOperation): Promise<ModifyAnswer> {
    const key = this.keyOf(operation);
    if (key === undefined) return this.#writeFound(documents, operation);
    return this.#write({ documents, operation, keys: [key], isOnlyKey: true, isWithin: true });
  }

  async #writeFound(documents: DocumentRows, operation: WriteOperation): Promise<ModifyAnswer> {
    const batch = { documents, operation, isWithin: true };
    const total = new Total();
    for (let isSettled = false; !isSettled;) {
      isSettled = true;
      const chunks = await this.findKeys(documents, operation);
      const foundMs = documents.rows.clock.monotonicMs();
      for (const keys of chunks) {
        total.add(await this.#write({ ...batch, keys, isOnlyKey: false }), 0);
        if (total.writtenCount >= LONG_COMMIT_DOCUMENTS) this.#requireTimeToCommit(foundMs);
        // At `read-committed`, another transaction may have changed the one document meanwhile.
        isSettled = operation.given.isMany === true || total.matched > 0;
      }
    }
    return total.answer;
  }

  /**
   * A commit cannot be stopped, so one that outlasts the deadline leaves its caller with an unknown outcome. A cluster needs
   * about as long to commit many changes as the leader needed to compute them.
   *
   * @param foundMs When the write began to compute its changes.
   */
  #requireTimeToCommit(foundMs: number): void {
    const { context, documents } = this.#call;
    if (documents.rows.type !== "store") return; // the caller's commit has its own timeout
    const nowMs = documents.rows.clock.monotonicMs();
    if (nowMs + (nowMs - foundMs) <= (context.deadlineMs ?? Infinity)) return;
    const message =
      "the write changes too many documents to commit within its timeout, and nothing was changed; " +
      "raise the timeout (`timeoutMs` of `connect`), narrow the filter, or allow several commits with {atomic: false}";
    throw protocolError("DEADLINE_EXCEEDED", message);
  }

  locatorOf(document: StoredDocument): Uint8Array {
    return rowKeyOfId(this.collection.space, idOf(document))!;
  }

  writePart(operation: WriteOperation, keys: readonly Uint8Array[]): Promise<ModifyAnswer> {
    const batch = { documents: this.#call.documents, operation, keys, isOnlyKey: false };
    if (keys.length === 1) return this.#write(batch);
    return this.atomically(true, (documents) =>
      this.#write({ ...batch, documents, isWithin: true }),
    );
  }

  async upserted(within: DocumentRows, id: DocumentValue): Promise<StoredDocument> {
    const key = rowKeyOfId(this.collection.space, id)!;
    return storedDocument(key, (await within.rows.read(key))!.value);
  }

  /** The row key of the only document that can match, if the filter names an `_id`. */
  keyOf({ id }: WriteOperation): Uint8Array | undefined {
    return id === undefined ? undefined : rowKeyOfId(this.collection.space, id);
  }

  /** Writes or upserts the document under the key that `keyOf` gave. It needs no transaction. */
  writeByKey(operation: WriteOperation, key: Uint8Array, place?: WriteCall): Promise<ModifyAnswer> {
    const { documents } = this.#call;
    return this.#write({ documents, operation, keys: [key], isOnlyKey: true, place });
  }

  /** The row keys of the documents that match, in chunks. */
  async findKeys(
    documents: DocumentRows,
    operation: WriteOperation,
  ): Promise<Iterable<Uint8Array[]>> {
    const source = this.#call.source(documents);
    const { chunkDocuments } = documents.rows.thresholds;
    const found = new FoundKeys(operation.given.content?.length ?? 0, chunkDocuments);
    for await (const some of new QueryExecution(operation.plan, source).found()) {
      for (const document of some) found.add(this.locatorOf(document), document.data.length);
      if (operation.given.isMany === true) this.#call.hold(some.length * KEY_BYTES);
    }
    return found.chunks();
  }

  #target({ documents, operation }: Batch): CollectionRows {
    return documents.target(this.collection, operation.given.type === "replace", operation);
  }

  /** Locks documents, and writes those that match then. */
  #write(batch: Batch): Promise<ModifyAnswer> {
    const { documents, operation, keys, isWithin = false, place } = batch;
    const call = this.#call;
    const { context } = call;
    const target = this.#target(batch);
    const isCounted = isWithin && operation.given.isMany === true;
    let answer: ModifyAnswer = {};
    let changedBytes = 0;
    const withAnswer = (evaluated: Evaluation): Evaluation => {
      if (isCounted)
        changedBytes = bytesOf("mutations" in evaluated ? evaluated.mutations : evaluated);
      return isWithin ? evaluated : call.withAnswerRows(evaluated, answer);
    };
    const evaluate = (): Soon<Evaluation> => {
      this.#giveGrown();
      const changes: DocumentChange[] = [];
      return andThen(finish(this.#evaluate(batch, changes)), (found) => {
        answer = found;
        const mutations = mutationsFor(target, changes);
        if (!isCounted || changes[0]?.type !== "put") return andThen(mutations, withAnswer);
        return andThen(mutations, (evaluated) => withAnswer(withUpdatedMark(evaluated, changes)));
      });
    };
    const session = isWithin ? undefined : call.session;
    const locked = session === undefined ? keys : [...keys, session.key];
    const withSession = session?.around(evaluate, () => answer) ?? evaluate;
    const isOneTry = context.write !== undefined && !isWithin && !batch.isOnlyKey;
    const origin = isOneTry ? { ...context, triesOtherKeys: true } : context;
    return documents.rows.write(locked, withSession, context.write, place, origin).then(
      (version = 0) => {
        this.#giveGrown();
        if (version > 0) context.onCommit?.(version);
        if (isCounted) call.hold(changedBytes);
        return answer;
      },
      (error: unknown) => {
        this.#giveGrown();
        throw error;
      },
    );
  }

  /**
   * Works out what becomes of the locked documents, and adds that to `changes`. If nothing here has to wait, the write is
   * proposed within its call, and needs no place in a queue.
   */
  *#evaluate(batch: Batch, changes: DocumentChange[]): Steps<ModifyAnswer> {
    const { documents, operation, keys, isOnlyKey } = batch;
    const matches = documents.onlyShown(this.collection, this.#matcher(batch));
    let [matched, bytes] = [0, 0];
    let returned: StoredDocument | undefined;
    for (const key of keys) {
      if (matched > 0) yield documents.rows.budget.wait();
      throwIfCanceled(this.#call.context.kill);
      const row = yield* awaited(documents.rows.readForWrite(key));
      if (row === undefined || !(yield* awaited(matches(key, row.value)))) {
        if (isOnlyKey)
          return yield* awaited(this.#evaluateUnmatched(batch, row !== undefined, changes));
        continue;
      }
      documents.part?.requireRoom(changes.length, bytes);
      matched++;
      const change = yield* awaited(this.#asReturned(batch, this.#changeOf(operation, key, row)));
      returned = this.#toReturn(key, row.value, change);
      if (change === undefined) continue;
      changes.push(change);
      if (change.type !== "put") continue;
      if ((bytes += change.value.length) > BATCH_BYTES_MAX) throw tooLarge();
      this.#takeGrown(operation, row.value.length, change.value);
    }
    const document = returned && (yield* awaited(this.#call.project(operation, returned)));
    // A computed name would cost each write a call of V8's runtime.
    if (operation.counted === "deleted") return { matched, deleted: changes.length, document };
    return { matched, modified: changes.length, document };
  }

  #matcher(batch: Batch): (key: Uint8Array, row: Uint8Array) => Soon<boolean> {
    const { documents, operation } = batch;
    if (operation.isById) return () => true; // the key has decided it
    const execution = new QueryExecution(operation.plan, this.#call.source(documents));
    return (key, row) => execution.matches(storedDocument(key, row));
  }

  /** What becomes of a document that matches; `undefined` if it stays as it is. */
  #changeOf(
    operation: WriteOperation,
    key: Uint8Array,
    { value: before, version: commit }: VersionedValue,
  ): Soon<DocumentChange | undefined> {
    return andThen(operation.update(), (compiled): Soon<DocumentChange | undefined> => {
      const { documents, context } = this.#call;
      const update = compiled && documents.traced(compiled);
      const row = decodeDocumentRow(before);
      const { witness } = context;
      if (witness !== undefined || operation.given.ifVersion !== undefined) {
        const version = row.version + documents.resolver.versionBaseOf(this.collection);
        const ifVersion = witness
          ? witness.found(key, { version, commit })
          : operation.given.ifVersion;
        if (ifVersion !== undefined && ifVersion !== version)
          throw versionMismatch(idOf(storedDocument(key, before)), ifVersion, version);
      }
      if (update === undefined) return { type: "delete", key, before };
      const whole = wholeOfStored(storedDocument(key, before));
      const applying = update.apply(whole, this.#call.updateContext());
      const { hasKeptContainers } = update;
      return andThen(applying, (updated) => {
        const lengths = hasKeptContainers === true ? lengthsIn(before, row) : undefined;
        const value = updated && nextRow(row, updated, documents, lengths);
        return value && { type: "put", key, value, before, note: update.note };
      });
    });
  }

  /** A document that is returned after the write needs its defaults before `mutationsFor` adds them. */
  #asReturned(
    batch: Batch,
    changing: Soon<DocumentChange | undefined>,
  ): Soon<DocumentChange | undefined> {
    if (this.#call.request.returns !== "after") return changing;
    return andThen(changing, (change) => change && asStored(this.#target(batch), change));
  }

  #toReturn(
    key: Uint8Array,
    before: Uint8Array,
    change: DocumentChange | undefined,
  ): StoredDocument | undefined {
    const { returns } = this.#call.request;
    return (
      returns &&
      storedDocument(key, returns === "after" && change?.type === "put" ? change.value : before)
    );
  }

  /** The only document that could match is absent, or fails the filter. An upsert inserts it, unless its key is taken. */
  async #evaluateUnmatched(
    batch: Batch,
    isTaken: boolean,
    changes: DocumentChange[],
  ): Promise<ModifyAnswer> {
    const { operation, keys } = batch;
    const call = this.#call;
    const none = await operation.nothingFound();
    const update = await operation.update();
    if (operation.given.upsert !== true || update === undefined) return none;
    const value = await this.#rowOf(1, await update.upsert(call.updateContext()));
    this.#takeGrown(operation, 0, value);
    const id = idOf(storedDocument(keys[0]!, value));
    checkedIdKey(id);
    if (isTaken) throw duplicateId(this.collection.name, id);
    const given = { type: "put", key: keys[0]!, value, before: undefined } as const;
    const isReturned = call.request.returns === "after";
    const change = isReturned ? await asStored(this.#target(batch), given) : given;
    changes.push(change);
    const document = isReturned
      ? await call.project(operation, this.#toReturn(given.key, value, change)!)
      : undefined;
    return { upserted: [[0, id]], document };
  }

  /** @param bytes A document with its `_id`. */
  #rowOf(version: number, bytes: Uint8Array): Soon<Uint8Array> {
    const { documents } = this.#call;
    return andThen(splitCheckedSoon(bytes, documents.rows.budget), ({ id, rest }) =>
      documentRow(version, id!, rest, documents),
    );
  }

  /** @throws {KvsError} `MEMORY_LIMIT`. */
  #takeGrown({ given }: WriteOperation, beforeBytes: number, after: Uint8Array): void {
    const bytes = after.length - beforeBytes - (given.content?.length ?? 0);
    this.#grown = this.#call.documents.rows.sortSpace.decoding?.takeForGrowth(bytes, this.#grown);
  }

  #giveGrown(): void {
    this.#grown?.release();
    this.#grown = undefined;
  }
}

/** Lets the log of a continuous backup list a large update. An upserted document is no update. */
function withUpdatedMark(evaluated: Evaluation, changes: readonly DocumentChange[]): Evaluation {
  const { key, before } = changes[0]!;
  if (before === undefined || !("mutations" in evaluated)) return evaluated;
  return { ...evaluated, mutations: [...evaluated.mutations, updatedMark(key, changes.length)] };
}

function bytesOf(mutations: readonly Mutation[]): number {
  let bytes = 0;
  for (const each of mutations)
    bytes += each.key.length + (each.type === "put" ? each.value.length : 0);
  return bytes;
}
