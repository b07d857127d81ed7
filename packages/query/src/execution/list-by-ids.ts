/**
 * Runs a list of operations, each of which names its `_id`, as one autocommit write of all those ids. The list thereby takes
 * effect in the order of the calls, as a single write by `_id` does. A `DraftedWrite` of `txn` evaluates it.
 *
 * A list of inserts is first evaluated as one plain insert, which is about twice as fast. It needs a draft only if an
 * insert fails, and the answer has to say which.
 */
import { type DocumentValue } from "@kvs/codec";
import { ignoreFailure } from "@kvs/env/internal";
import { type Modification, type ModifyAnswer } from "@kvs/protocol";
import { type DraftedWrite, type Evaluator } from "@kvs/txn";
import { rowKeyOfId } from "../rows/document-id.ts";
import { idOfEncoded } from "../rows/document-input.ts";
import { KEYS_AT_ONCE_MAX, type StoreAccess, keysFrom } from "../rows/row-access.ts";
import type { StoredCollection } from "./collection-resolver.ts";
import { DocumentInsertion, type HeldPlace } from "./insert-documents.ts";
import { type ModifyCall, type TransactionBody, concernsOnlyItsOperation } from "./modify-call.ts";
import { WriteOperation } from "./write-operation.ts";

/** One try of such a list. Call `run` once. */
export class ListByIds {
  readonly #call: ModifyCall;
  readonly #rows: StoreAccess;
  readonly #collection: StoredCollection;
  readonly #drafted: DraftedWrite;
  /** The answer of the latest evaluation. */
  #answer: ModifyAnswer = {};
  /** The row keys of a draft, and for each operation the index of its key or of the next one. */
  readonly #keys: Uint8Array[] = [];
  readonly #keyIndexes: number[] = [];

  /** @param runAll Runs the operations one after the other. */
  constructor(
    call: ModifyCall,
    rows: StoreAccess,
    collection: StoredCollection,
    runAll: TransactionBody,
  ) {
    this.#call = call;
    this.#rows = rows;
    this.#collection = collection;
    this.#drafted = rows.draft(call.context, async (draft) => {
      this.#answer = await call.runWithin(draft, collection, runAll);
    });
  }

  /** @returns `undefined`, with nothing done, if the filter of an operation names no `_id`. */
  async run(place: HeldPlace): Promise<ModifyAnswer | undefined> {
    const [rows, { context }] = [this.#rows, this.#call];
    const write = (await this.#asInsert()) ?? (await this.#asDraft());
    if (write === undefined) return undefined;
    const { keys, evaluate } = write;
    const isLong = keys.length > KEYS_AT_ONCE_MAX;
    const call = isLong ? await rows.withLockKeys(place.call, keys) : place.call;
    let isDone = false;
    try {
      const written = rows.write(keys, evaluate, context.write, call, context);
      place.release?.();
      const version = await written;
      isDone = true;
      if (version !== undefined) context.onCommit?.(version);
      return this.#answer;
    } finally {
      this.#drafted.end(isDone);
    }
  }

  /** Reads ahead for the operations from this index on. */
  readAhead(index: number): void {
    this.#rows.readAhead(keysFrom(this.#keys, this.#keyIndexes[index] ?? Infinity));
  }

  /** `undefined` unless all operations are inserts, of valid documents with distinct ids. */
  async #asInsert(): Promise<KeyedWrite | undefined> {
    const request = this.#call.asInsert();
    if (request === undefined) return undefined;
    const insertion = new DocumentInsertion(this.#call, request);
    try {
      await insertion.prepare();
    } catch (error) {
      return ignoreFailure(error); // the draft reports it for its operation
    }
    if (insertion.refusal !== undefined) return undefined;
    this.#answer = { inserted: [...insertion.ids.entries()] };
    const keys = insertion.keysIn(this.#collection);
    const plain = insertion.evaluator(this.#collection, keys);
    return { keys, evaluate: this.#drafted.asFallbackOf(plain, concernsOnlyItsOperation) };
  }

  async #asDraft(): Promise<KeyedWrite | undefined> {
    const keys = this.#keys;
    for (const given of this.#call.request.operations) {
      this.#keyIndexes.push(keys.length);
      await this.#rows.budget.wait();
      try {
        const id = await this.#idOf(given);
        const key = id === undefined ? undefined : rowKeyOfId(this.#collection.space, id);
        if (key !== undefined) keys.push(key);
        else if (id === undefined && given.type !== "insert") return undefined;
      } catch (error) {
        if (!concernsOnlyItsOperation(error)) throw error; // else the operation writes nothing, and the draft reports why
      }
    }
    return { keys, evaluate: this.#drafted.evaluate };
  }

  async #idOf(given: Modification): Promise<DocumentValue | undefined> {
    if (given.type === "insert") return idOfEncoded(given.content!, this.#rows.budget);
    return (await WriteOperation.of(given, this.#rows)).under(this.#collection.collation).id;
  }
}

interface KeyedWrite {
  readonly keys: readonly Uint8Array[];
  readonly evaluate: Evaluator;
}
