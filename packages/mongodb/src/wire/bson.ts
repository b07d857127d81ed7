/** Whole documents, from BSON to the stored encoding and back. */
import { ByteSlabs, SHORT_LIVED_SLAB_BYTES, type Turns } from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { type FoundDocument } from "@kvs/protocol";
import { Bson } from "./bson-element.ts";
import { BsonArray, BsonDocument, BsonWriter } from "./bson-writer.ts";

/** BSON that is written between two looks at the clock: a fifth of a millisecond of the shortest values. */
const SLICE_BYTES: number = 64 << 10;
/** A writer that has grown beyond this is not used again, so that it does not keep the memory. */
const REUSED_BYTES_MAX: number = 1 << 20;

/** A found document as a value of a `Reply`. */
export class Found extends BsonDocument {
  /** @throws {KvsError} as `BsonWriter`. */
  constructor({ id, data }: FoundDocument) {
    const writer = writers.borrow();
    writer.stored.begin(data, id);
    writer.stored.run(Number.POSITIVE_INFINITY);
    super(writers.finish(writer));
  }
}

/** As `Found`. A long document takes several turns, and gives a promise. */
export function foundSoon({ id, data }: FoundDocument, turns: Turns): Soon<BsonDocument> {
  const writer = writers.borrow();
  writer.stored.begin(data, id);
  const finish = (): BsonDocument => new BsonDocument(writers.finish(writer));
  return writer.stored.run(SLICE_BYTES) ? finish() : finishInTurns(writer, turns).then(finish);
}

/** The documents of a cursor's batch. They are converted when they are added, so that `byteLength` is exact. */
export class FoundBatch extends BsonArray {
  /** Whether a document was left out, because the batch would have exceeded its limit. */
  isFull = false;
  readonly #bytesMax: number;

  /** @param bytesMax The limit of `byteLength`. The first document may exceed it. */
  constructor(bytesMax: number) {
    super();
    this.#bytesMax = bytesMax;
  }

  /**
   * Adds one slice of `documents[from, to)`: at least one document, unless the batch turns out to
   * be full. Only a long document gives a promise.
   *
   * @throws {KvsError} as `BsonWriter`.
   */
  add(documents: readonly FoundDocument[], from: number, to: number, turns: Turns): Soon<void> {
    const writer = writers.borrow();
    const { output, stored } = writer;
    for (let at = from; at < to && output.position < SLICE_BYTES && !this.isFull; at++) {
      const { id, data } = documents[at]!;
      const start = output.position;
      writer.element(Bson.DOCUMENT, this.length);
      stored.begin(data, id);
      if (!stored.run(SLICE_BYTES)) return this.#finishLong(writer, start, turns);
      this.#admit(writer, start);
    }
    return this.#addPiece(writer);
  }

  async #finishLong(writer: BsonWriter, start: number, turns: Turns): Promise<void> {
    await finishInTurns(writer, turns);
    this.#admit(writer, start);
    this.#addPiece(writer);
  }

  /** Counts the element that begins at `start`, or takes it back if it does not fit. */
  #admit({ output }: BsonWriter, start: number): void {
    this.isFull = this.length > 0 && this.byteLength + output.position > this.#bytesMax;
    if (this.isFull) output.truncate(start);
    else this.length++;
  }

  #addPiece(writer: BsonWriter): void {
    const piece = writers.finish(writer);
    if (piece.length > 0) this.pieces.push(piece);
    this.byteLength += piece.length;
  }
}

async function finishInTurns({ stored }: BsonWriter, turns: Turns): Promise<void> {
  do await turns.wait();
  while (!stored.run(SLICE_BYTES));
}

/** Lends one writer to all conversions. While a conversion that pauses has it, others get a new one. */
class Writers {
  readonly #results = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);
  #idle: BsonWriter | undefined;

  borrow(): BsonWriter {
    const writer = this.#idle ?? new BsonWriter(4096);
    this.#idle = undefined;
    return writer;
  }

  /** Returns what a borrowed writer has written, and takes the writer back. */
  finish(writer: BsonWriter): Uint8Array {
    const { output } = writer;
    if (output.buffer.length > REUSED_BYTES_MAX) return output.take();
    const written = this.#results.copy(output.buffer, 0, output.position);
    output.reset();
    this.#idle = writer;
    return written;
  }
}

const writers = new Writers();
