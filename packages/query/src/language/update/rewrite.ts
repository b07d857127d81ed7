import {
  ByteSlabs,
  ByteWriter,
  DOCUMENT_MAX_BYTES,
  type DocumentValue,
  encodeDocumentInto,
  rewriteCount,
} from "@kvs/codec/internal";
import { DONE, type Steps } from "@kvs/env/internal";
import { Effort, type UpdateContext } from "./effort.ts";
import { Mongo, updateError } from "./update-error.ts";

/** Bytes copied between two looks at the clock. */
const SLICE_BYTES: number = 256 << 10;
/** A shorter run is copied without the cost of a generator. */
const SHORT_COPY_BYTES = 1024;

/**
 * Storage for rewriting short documents, used again and again: allocating it costs as much as the rest of a small
 * update. A rewrite owns the writer until it ends; one that fails or is still under way leaves the next to make its own.
 */
let spareWriter: ByteWriter | undefined;
/** A longer document gets a writer of its own, so that its result need not be copied out of the spare one. */
const SPARE_SOURCE_BYTES_MAX: number = 32 << 10;
const results = new ByteSlabs();

/** One new document in the making: its bytes so far, and the work that it has taken. */
export class Rewrite extends Effort {
  /** Whether an operator has changed something, by MongoDB's rules. The bytes may be the same nevertheless. */
  isModified = false;
  /** Set by an operator that has only appended to an array: the position of the first new element. */
  appendedFrom: number | undefined;
  /** Whether the document is the one that an upsert inserts. */
  isInsert = false;
  /** The values that `$rename` moves, by their old paths. */
  moved: ReadonlyMap<string, Uint8Array> | undefined;
  readonly #writer: ByteWriter;
  readonly #usesSpare: boolean;
  readonly #maxBytes: number;

  /** @param sourceBytes Of the old document, which may exceed the limit by its generated `_id`. */
  constructor(context: UpdateContext, sourceBytes: number) {
    super(context);
    this.#maxBytes = Math.max(DOCUMENT_MAX_BYTES, sourceBytes);
    this.#usesSpare = sourceBytes <= SPARE_SOURCE_BYTES_MAX;
    if (this.#usesSpare) {
      this.#writer = spareWriter ?? new ByteWriter();
      spareWriter = undefined;
    } else {
      // Room to grow: a writer that is full copies all of its bytes in one turn.
      this.#writer = new ByteWriter({ initialBytes: sourceBytes + (sourceBytes >> 2) });
    }
  }

  /** How many bytes are written. */
  get position(): number {
    return this.#writer.position;
  }

  /** Whether the bytes written from `position` on are those in [from, to) of `source`. */
  endsWith(position: number, source: Uint8Array, from: number, to: number): boolean {
    const { buffer } = this.#writer;
    if (this.#writer.position - position !== to - from) return false;
    for (let at = from; at < to; at++)
      if (buffer[position + at - from] !== source[at]) return false;
    return true;
  }

  /** Ends the rewrite, and returns the new document. */
  take(): Uint8Array {
    const writer = this.#writer;
    if (!this.#usesSpare || writer.position > SLICE_BYTES) return writer.view();
    const bytes = results.copy(writer.buffer, 0, writer.position);
    this.discard();
    return bytes;
  }

  /** Ends the rewrite without a result. */
  discard(): undefined {
    if (!this.#usesSpare) return;
    this.#writer.reset();
    spareWriter = this.#writer;
  }

  /** Appends the bytes [from, to) of `source`, in slices if they are many. */
  copy(source: Uint8Array, from = 0, to: number = source.length): Steps {
    if (to - from > SHORT_COPY_BYTES) return this.#copyInSlices(source, from, to);
    this.count((to - from) >> 2);
    this.write(source, from, to);
    return DONE;
  }

  *#copyInSlices(source: Uint8Array, from: number, to: number): Steps {
    for (let at = from; at < to; at += SLICE_BYTES) {
      const end = Math.min(to, at + SLICE_BYTES);
      if (this.isDue((end - at) >> 2)) yield this.pause();
      this.write(source, at, end);
    }
  }

  /** Appends a name or another short value. */
  encode(value: DocumentValue): Steps {
    encodeDocumentInto(value, this.#writer);
    if (this.#writer.position > this.#maxBytes) throw tooLarge();
    return DONE;
  }

  /** Appends a few bytes. */
  write(source: Uint8Array, from = 0, to: number = source.length): void {
    if (this.#writer.position + to - from > this.#maxBytes) throw tooLarge();
    this.#writer.bytesOf(source, from, to);
  }

  /** Appends one byte so many times. */
  fill(byte: number, count: number): void {
    if (this.#writer.position + count > this.#maxBytes) throw tooLarge();
    const at = this.#writer.claim(count);
    this.#writer.buffer.fill(byte, at, at + count);
  }

  /** Changes the count of the array or object that was written at a position. */
  recount(position: number, count: number): void {
    rewriteCount(this.#writer, position, count);
    if (this.#writer.position > this.#maxBytes) throw tooLarge();
  }
}

/** `UPDATE_TOO_LARGE` for a result that exceeds the size of a document. */
export function tooLarge(): Error {
  return updateError(
    "UPDATE_TOO_LARGE",
    Mongo.BSON_OBJECT_TOO_LARGE,
    `the updated document would exceed the size limit of ${DOCUMENT_MAX_BYTES} bytes; split it into several documents`,
  );
}
