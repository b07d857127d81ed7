/** Inserts documents into an ordinary collection, where each gets a row under its `_id`. collection-writes.ts is the caller. */
import { type ByteWriter, type DocumentValue } from "@kvs/codec";
import { type KvsError, type Soon, andThen, isKvsError } from "@kvs/env/internal";
import { Encoded, type InsertRequest, type RequestContext } from "@kvs/protocol";
import { type Evaluation, type Evaluator, type WriteCall } from "@kvs/txn";
import { NewKeys, duplicateId, requireDistinct } from "../rows/document-id.ts";
import { Insertion, ROW_HEAD_BYTES } from "../rows/document-input.ts";
import { firstTaken } from "../rows/first-taken.ts";
import { KEYS_AT_ONCE_MAX } from "../rows/row-access.ts";
import { decodeDocumentRow } from "../rows/rows.ts";
import type { SessionRow } from "../rows/session-rows.ts";
import type { DocumentChange } from "../rows/write-parts.ts";
import type { StoredCollection } from "./collection-resolver.ts";
import type { DocumentRows } from "./document-rows.ts";
import { mutationsFor } from "./mutations-for.ts";
import { InsertedRow } from "./versioned-changes.ts";

/** What an insert needs besides its documents. */
export interface InsertCall {
  readonly documents: DocumentRows;
  readonly context: RequestContext;
  readonly keeper: AnswerKeeper | undefined;
}

/** Stores the answer of a request with its documents, so that a repetition gets the same answer. A `SessionRow` is one. */
export interface AnswerKeeper extends Pick<SessionRow, "around"> {
  /** A row that the write has to lock for this. */
  readonly key?: Uint8Array;
}

/** The place that a write has taken in the order of writes, before it knew its keys. */
export interface HeldPlace {
  readonly call: WriteCall;
  /** Lets the caller's later requests begin. Call it once the write has asked for its locks. */
  readonly release: (() => void) | undefined;
}

/** An insert within both bounds never looks at the clock. So many documents are decoded and evaluated in some 3 ms. */
const AT_ONCE_DOCUMENTS_MAX = 512;
const AT_ONCE_BYTES_MAX: number = 40 << 10;
/** A longer insert looks at the clock after each document, and after so many keys. */
const SLICE_KEYS = 64;

/** The documents of one insert, on their way into rows. Call `prepare`, and then `write` once for each try. */
export class DocumentInsertion {
  readonly type = "documents";
  /** Set by `prepare` if an ordinary collection cannot take these ids. It is thrown only when the collection is known to be one. */
  refusal: KvsError | undefined;
  readonly #call: InsertCall;
  readonly #request: InsertRequest;
  /** False if the documents are objects. Their caller may change them after the call, so they are all read at once. */
  readonly #areEncoded: boolean;
  readonly #mayPause: boolean;
  readonly #encoder: ByteWriter;
  readonly #insertion: Insertion;
  readonly #keys: NewKeys;
  #rows: readonly Uint8Array[] | undefined;
  /** How many ids have their keys, and how many are known to differ from those before them. */
  #keyedCount = 0;
  #distinctCount = 0;
  #seen: Set<string> | undefined;
  #isPrepared = false;

  constructor(call: InsertCall, request: InsertRequest) {
    const { documents } = call;
    this.#call = call;
    this.#request = request;
    this.#areEncoded = request.documents[0] instanceof Encoded;
    const bytes = this.#areEncoded ? rowBytesOf(request.documents) : 0;
    const isMuch = request.documents.length > AT_ONCE_DOCUMENTS_MAX || bytes > AT_ONCE_BYTES_MAX;
    this.#mayPause = this.#areEncoded && isMuch;
    this.#encoder = documents.catalogs.scratch.borrowEncoder();
    this.#insertion = new Insertion(this.#encoder, documents.rows, request.ids);
    this.#keys = new NewKeys(this.#encoder);
    this.#encoder.reserve(bytes);
  }

  get ids(): DocumentValue[] {
    return this.#insertion.ids;
  }

  /** Whether `write` needs a held place, because it takes several turns to name its locks. */
  get isLong(): boolean {
    return this.#mayPause && this.ids.length > KEYS_AT_ONCE_MAX;
  }

  /** The same insert in a form that its caller cannot change. Call it after `prepare`. */
  get encodedRequest(): InsertRequest {
    if (this.#areEncoded) return this.#request;
    const documents = this.#rows!.map((row) => new Encoded(decodeDocumentRow(row).data));
    // A row lacks its `_id` only if that is a text.
    const ids = this.ids.map((id) => (typeof id === "string" ? id : undefined));
    return { ...this.#request, documents, ids };
  }

  /**
   * Makes the rows and their keys. It returns a promise only if it has to pause, and a second call does nothing.
   *
   * @throws {KvsError} `CODEC_…`, `BAD_OPTION`.
   */
  prepare(): Promise<void> | undefined {
    const pause = this.#isPrepared ? undefined : this.#advance();
    return pause && this.#prepareAfter(pause);
  }

  async #prepareAfter(first: Promise<void>): Promise<void> {
    for (let pause: Promise<void> | undefined = first; pause !== undefined; pause = this.#advance())
      await pause;
  }

  /** Works until the next pause, which it returns. Counters keep the position, because a generator would slow down each short insert. */
  #advance(): Promise<void> | undefined {
    const pause = this.#encodeRows() ?? this.#makeKeys();
    if (pause !== undefined) return pause;
    this.#isPrepared = true;
    this.#call.documents.catalogs.scratch.returnEncoder(this.#encoder);
    return undefined;
  }

  #encodeRows(): Promise<void> | undefined {
    if (this.#rows !== undefined) return undefined;
    const { rows, memory } = this.#call.documents;
    const { documents } = this.#request;
    const insertion = this.#insertion;
    while (insertion.ids.length < documents.length) {
      const document = documents[insertion.ids.length]!;
      if (document instanceof Encoded) {
        const pause = insertion.addSoon(document.bytes, rows.budget) ?? this.#pause();
        if (pause !== undefined) return pause;
      } else insertion.add(document);
    }
    this.#rows = insertion.rows(memory);
    return undefined;
  }

  #makeKeys(): Promise<void> | undefined {
    const { ids } = this;
    try {
      while (this.#keyedCount < ids.length) {
        this.#keys.add(ids[this.#keyedCount++]!);
        const pause = this.#keyedCount % SLICE_KEYS === 0 ? this.#pause() : undefined;
        if (pause !== undefined) return pause;
      }
      while (!this.#keys.isAscending && this.#distinctCount < ids.length) {
        const some = ids.slice(this.#distinctCount, (this.#distinctCount += KEYS_AT_ONCE_MAX));
        requireDistinct(this.#request.collection, some, (this.#seen ??= new Set()));
        const pause = this.#distinctCount < ids.length ? this.#pause() : undefined;
        if (pause !== undefined) return pause;
      }
    } catch (error) {
      if (!isKvsError(error, "DUPLICATE_ID", "QUERY_BAD_ID")) throw error;
      this.refusal = error;
    }
    this.#seen = undefined;
    return undefined;
  }

  #pause(): Promise<void> | undefined {
    return this.#mayPause ? this.#call.documents.rows.budget.wait() : undefined;
  }

  /** Writes the rows, unless one of them is there already. @throws {KvsError} `refusal`, `DUPLICATE_ID`; as `mutationsFor`. */
  write(collection: StoredCollection, place?: HeldPlace): Promise<unknown> {
    if (this.refusal !== undefined) throw this.refusal;
    const { documents, keeper } = this.#call;
    const keys = this.keysIn(collection);
    const locked = keeper?.key === undefined ? keys : [...keys, keeper.key];
    if (place === undefined || !this.isLong || documents.rows.type !== "store")
      return this.#writeRows(collection, keys, locked, place);
    return documents.rows
      .withLockKeys(place.call, locked)
      .then((call) => this.#writeRows(collection, keys, locked, { ...place, call }));
  }

  #writeRows(
    collection: StoredCollection,
    keys: readonly Uint8Array[],
    locked: readonly Uint8Array[],
    place: HeldPlace | undefined,
  ): Promise<unknown> {
    const { documents, context } = this.#call;
    const evaluate = this.evaluator(collection, keys);
    const written = documents.rows.write(locked, evaluate, context.write, place?.call, context);
    place?.release?.();
    return written;
  }

  /** The row keys of the documents. Call it after `prepare`. */
  keysIn({ space }: StoredCollection): readonly Uint8Array[] {
    return this.#keys.in(space);
  }

  /** Evaluates the insert for a write that has locked `keys`, the result of `keysIn`. */
  evaluator(collection: StoredCollection, keys: readonly Uint8Array[]): Evaluator {
    const { documents, context, keeper } = this.#call;
    const { ids } = this.#insertion;
    const { sequences } = this.#request;
    const { witness } = context;
    const target = Object.assign(documents.target(collection), { sequences, witness });
    const mutationsIfAbsent = (taken: number): Soon<Evaluation> => {
      if (taken >= 0) throw duplicateId(collection.name, ids[taken]!);
      witness?.found(keys[0]!, undefined);
      return mutationsFor(
        target,
        keys.map((key, at): DocumentChange => new InsertedRow(key, this.#rows![at]!)),
      );
    };
    const evaluate = (): Soon<Evaluation> =>
      andThen(firstTaken(documents.rows, keys), mutationsIfAbsent);
    return keeper?.around(evaluate, () => ({ inserted: [...ids.entries()] })) ?? evaluate;
  }
}

/** The room to reserve for the rows of the encoded documents. */
function rowBytesOf(documents: readonly (object | Encoded)[]): number {
  let bytes = 0;
  for (const document of documents)
    if (document instanceof Encoded) bytes += ROW_HEAD_BYTES + document.bytes.length;
  return bytes;
}
