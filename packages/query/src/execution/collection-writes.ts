/**
 * Chooses the code that writes a collection, by the type that its name resolves to.
 *
 *   type        insert                                      update and delete by a filter
 *   documents   DocumentInsertion (insert-documents.ts)     ModifyRows (modify-rows.ts)
 *   series      PointInsertion (append-points.ts)           ModifyPoints (modify-points.ts)
 */
import { type DocumentValue } from "@kvs/codec";
import { type Soon, unreachable } from "@kvs/env";
import {
  BATCH_OPERATIONS_MAX,
  type InsertRequest,
  type RequestContext,
  batchTooLarge,
  checkCollectionName,
} from "@kvs/protocol";
import { whileMoved } from "../indexes/space-list.ts";
import { PointInsertion } from "./append-points.ts";
import type { ResolvedCollection, StoredCollection } from "./collection-resolver.ts";
import type { DocumentRows } from "./document-rows.ts";
import {
  type AnswerKeeper,
  DocumentInsertion,
  type HeldPlace,
  type InsertCall,
} from "./insert-documents.ts";
import type { Modifier, ModifyCall } from "./modify-call.ts";
import { ModifyPoints } from "./modify-points.ts";
import { ModifyRows } from "./modify-rows.ts";
import { checkSequences } from "./ordered-writes.ts";

/** What updates and deletes the documents of this collection; `undefined` if the collection is absent. */
export function modifierOf(call: ModifyCall, collection: ResolvedCollection): Modifier | undefined {
  switch (collection.type) {
    case "absent":
      return undefined;
    case "documents":
      return new ModifyRows(call, collection);
    case "series":
      return new ModifyPoints(call, collection);
    default:
      return unreachable(collection);
  }
}

/**
 * Inserts all documents of a request or none, and creates their collection if it is absent.
 *
 * @returns The ids of the documents.
 */
export async function insertInto(
  documents: DocumentRows,
  request: InsertRequest,
  context: RequestContext,
  keeper?: AnswerKeeper,
): Promise<DocumentValue[]> {
  const count = request.documents.length;
  checkCollectionName(request.collection);
  if (count > BATCH_OPERATIONS_MAX) throw batchTooLarge(count);
  if (count === 0) return [];
  if (request.sequences !== undefined) checkSequences(request.sequences, count);
  const insert = new CollectionInsert({ documents, context, keeper }, request);
  await whileMoved((isFirst) => insert.attempt(isFirst));
  return insert.ids;
}

/** What a caller has that has resolved the collection itself, while it held a place in the order of writes. */
export interface PlacedInsert {
  readonly collection: StoredCollection;
  readonly place: HeldPlace;
}

/** One try of `insertInto` for such a caller. */
export async function insertAtPlace(
  call: InsertCall,
  request: InsertRequest,
  { collection, place }: PlacedInsert,
): Promise<DocumentValue[]> {
  const insertion = insertionFor(collection.type, call, request);
  await insertion.prepare();
  await insertion.write(collection, place);
  return insertion.ids;
}

type Insertion = DocumentInsertion | PointInsertion;

function insertionFor(
  type: StoredCollection["type"],
  call: InsertCall,
  request: InsertRequest,
): Insertion {
  return type === "documents"
    ? new DocumentInsertion(call, request)
    : new PointInsertion(call, request);
}

/**
 * One insert, over all its tries.
 *
 * The documents are encoded before the name is resolved, for two reasons: the caller may change them as soon as the call
 * returns, and an insert that is refused must not create its collection. So they are prepared for the type that the
 * collection is expected to have. If it has the other type, they are prepared again, from their encoded form.
 */
class CollectionInsert {
  readonly #call: InsertCall;
  readonly #name: string;
  #insertion: Insertion;

  constructor(call: InsertCall, request: InsertRequest) {
    this.#call = call;
    this.#name = request.collection;
    this.#insertion = insertionFor(call.documents.resolver.expectedType(this.#name), call, request);
  }

  get ids(): DocumentValue[] {
    return this.#insertion.ids;
  }

  /** A short insert into an ordinary collection whose name is cached is proposed within the call. */
  attempt(isFirst: boolean): Promise<unknown> {
    const insertion = this.#insertion;
    const preparing = insertion.prepare();
    const found = preparing === undefined ? this.#resolve() : undefined;
    const waits = found === undefined || found instanceof Promise || insertion.isLong;
    if (!waits && found.type === "documents" && insertion.type === "documents")
      return insertion.write(found);
    return this.#writeInPlace(found ?? preparing!.then(() => this.#resolve()), waits && isFirst);
  }

  #resolve(): Soon<ResolvedCollection> {
    return this.#call.documents.resolver.resolve(this.#name, this.#insertion.refusal === undefined);
  }

  /**
   * Keeps the place of the insert in the order of writes while it waits.
   *
   * @param holds Whether the caller's later requests wait too, until the insert has asked for its locks.
   */
  async #writeInPlace(resolving: Soon<ResolvedCollection>, holds: boolean): Promise<void> {
    const { documents, context } = this.#call;
    const call = documents.rows.begin();
    const release = holds ? context.hold?.() : undefined;
    try {
      const collection = await resolving;
      if (collection.type === "absent") throw this.#insertion.refusal!;
      if (collection.type !== this.#insertion.type) {
        this.#insertion = insertionFor(collection.type, this.#call, this.#insertion.encodedRequest);
        await this.#insertion.prepare();
      }
      await this.#insertion.write(collection, { call, release });
    } finally {
      release?.();
      documents.rows.end(call);
    }
  }
}
