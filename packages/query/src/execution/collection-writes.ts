/**
 * Chooses the code that writes a collection, by the type that its name resolves to.
 *
 *   type        insert                                      update and delete by a filter
 *   documents   DocumentInsertion (insert-documents.ts)     ModifyRows (modify-rows.ts)
 *   series      PointInsertion (append-points.ts)           ModifyPoints (modify-points.ts)
 */
import { type DocumentValue } from "@kvs/codec";
import { type Soon, unreachable } from "@kvs/env/internal";
import {
  BATCH_OPERATIONS_MAX,
  Encoded,
  type InsertRequest,
  type RequestContext,
  batchTooLarge,
  checkCollectionName,
} from "@kvs/protocol/internal";
import type { Hold, NamedWrite } from "../indexes/named-writes.ts";
import { PointInsertion } from "./append-points.ts";
import type { ResolvedCollection, StoredCollection } from "./collection-resolver.ts";
import type { DocumentRows } from "./document-rows.ts";
import { DocumentInsertion, type HeldPlace, type InsertCall } from "./insert-documents.ts";
import type { Modifier, ModifyCall } from "./modify-call.ts";
import { ModifyPoints } from "./modify-points.ts";
import { ModifyRows } from "./modify-rows.ts";
import { checkSequences } from "./ordered-writes.ts";
import { resolveForWrite } from "./unless-dropped.ts";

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
): Promise<DocumentValue[]> {
  const count = request.documents.length;
  checkCollectionName(request.collection);
  if (count > BATCH_OPERATIONS_MAX) throw batchTooLarge(count);
  if (count === 0) return [];
  if (request.sequences !== undefined) checkSequences(request.sequences, count);
  const insert = new CollectionInsert({ documents, context, keeper: undefined }, request);
  await documents.resolver.runWrite(request.collection, insert, context.hold);
  return insert.ids;
}

/** What a caller has that has resolved the collection itself, while it held a place in the order of writes. */
export interface PlacedInsert {
  readonly collection: StoredCollection;
  readonly place: HeldPlace;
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
export class CollectionInsert implements NamedWrite<unknown> {
  readonly #call: InsertCall;
  readonly #name: string;
  readonly #isEncoded: boolean;
  #insertion: Insertion;

  constructor(call: InsertCall, request: InsertRequest) {
    this.#call = call;
    this.#name = request.collection;
    this.#isEncoded = request.documents[0] instanceof Encoded;
    this.#insertion = insertionFor(call.documents.resolver.expectedType(this.#name), call, request);
  }

  get ids(): DocumentValue[] {
    return this.#insertion.ids;
  }

  capture(): void {
    if (!this.#isEncoded) void this.#insertion.prepare(); // objects are read at once
  }

  /** A short insert into an ordinary collection whose name is cached is proposed within the call. */
  attempt(hold: Hold): Promise<unknown> {
    const insertion = this.#insertion;
    const preparing = insertion.prepare();
    const found = preparing === undefined ? this.#resolve() : undefined;
    const waits = found === undefined || found instanceof Promise || insertion.isLong;
    if (!waits && found.type === "documents" && insertion.type === "documents")
      return insertion.write(found);
    return this.#writeInPlace(
      found ?? preparing!.then(() => this.#resolve()),
      waits ? hold : undefined,
    );
  }

  /** One try of an insert of encoded documents, whose caller has resolved the collection and holds a place. */
  async attemptAt({ collection, place }: PlacedInsert): Promise<unknown> {
    await this.#insertion.prepare();
    if (collection.type !== this.#insertion.type) await this.#prepareFor(collection);
    return this.#insertion.write(collection, place);
  }

  #prepareFor({ type }: StoredCollection): Promise<void> | undefined {
    this.#insertion = insertionFor(type, this.#call, this.#insertion.encodedRequest);
    return this.#insertion.prepare();
  }

  #resolve(): Soon<ResolvedCollection> {
    const { documents, context } = this.#call;
    const creates = this.#insertion.refusal === undefined;
    return resolveForWrite(documents.resolver, this.#name, creates, context);
  }

  /**
   * Keeps the place of the insert in the order of writes while it waits.
   *
   * @param hold Makes the caller's later requests wait too, until the insert has asked for its locks.
   */
  async #writeInPlace(resolving: Soon<ResolvedCollection>, hold: Hold): Promise<void> {
    const { documents } = this.#call;
    const call = documents.rows.begin();
    const release = hold?.();
    try {
      const collection = await resolving;
      if (collection.type === "absent") throw this.#insertion.refusal!;
      if (collection.type !== this.#insertion.type) await this.#prepareFor(collection);
      await this.#insertion.write(collection, { call, release });
    } finally {
      release?.();
      documents.rows.end(call);
    }
  }
}
