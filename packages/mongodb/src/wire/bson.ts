/** Whole documents, from BSON to the stored encoding and back. */
import {
  ByteSlabs,
  type ByteWriter,
  SHORT_LIVED_SLAB_BYTES,
  type Turns,
} from "@kvs/codec/internal";
import { type BufferPool, type Soon, assert } from "@kvs/env/internal";
import { type FoundDocument, type ResultSink } from "@kvs/protocol/internal";
import { Bson } from "./bson-element.ts";
import { BsonArray, BsonDocument, BsonWriter } from "./bson-writer.ts";

/** BSON that is written between two looks at the clock: a fifth of a millisecond of the shortest values. */
const SLICE_BYTES: number = 64 << 10;
/** A writer that has grown beyond this is not used again, so that it does not keep the memory. */
const REUSED_BYTES_MAX: number = 1 << 20;
/** The first piece of a batch grows from this size. All further pieces begin with `PIECE_BYTES`. */
const FIRST_PIECE_BYTES = 4096;
const PIECE_BYTES: number = 1 << 20;
/** Room for a document's name and its separate `_id`. */
const SPARE_BYTES = 2048;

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
export class FoundBatch extends BsonArray implements ResultSink {
  /** The number of documents. */
  length = 0;
  /** Whether a document was left out, because the batch would have exceeded its limit. */
  isFull = false;
  readonly #bytesMax: number;
  readonly #pool: BufferPool | undefined;
  /** The outputs of all pieces. `#writer` appends to the last. */
  readonly #outputs: ByteWriter[];
  #writer: BsonWriter;
  /** The length of all pieces but the last. */
  #earlierBytes = 0;

  /** @param bytesMax The limit of `byteLength`. The first document may exceed it. */
  constructor(bytesMax: number, pool?: BufferPool) {
    super();
    this.#bytesMax = bytesMax;
    this.#pool = pool;
    this.#writer = new BsonWriter(FIRST_PIECE_BYTES, pool);
    this.#outputs = [this.#writer.output];
  }

  get byteLength(): number {
    return this.#earlierBytes + this.#writer.output.position;
  }

  get pieces(): Uint8Array[] {
    assert(this.#outputs.length > 0, "a batch is not read after its release");
    return this.#outputs.filter(({ position }) => position > 0).map((output) => output.view());
  }

  /**
   * Adds one slice of `documents[from, to)`: at least one document, unless the batch turns out to
   * be full. Only a long document gives a promise.
   *
   * @throws {KvsError} as `BsonWriter`.
   */
  add(documents: readonly FoundDocument[], from: number, to: number, turns: Turns): Soon<void> {
    const sliceEnd = this.byteLength + SLICE_BYTES;
    for (let at = from; at < to && this.byteLength < sliceEnd && !this.isFull; at++) {
      const { id, data } = documents[at]!;
      const start = this.#begin(data, 0, data.length, id);
      if (!this.#writer.stored.run(SLICE_BYTES))
        return finishInTurns(this.#writer, turns).then(() => void this.#admit(start));
      this.#admit(start);
    }
  }

  /** Adds a document without a pause, and returns whether it fits. @throws {KvsError} as `add`. */
  take(bytes: Uint8Array, from: number, to: number, id: string | undefined): boolean {
    if (this.isFull) return false;
    const start = this.#begin(bytes, from, to, id);
    this.#writer.stored.run(Number.POSITIVE_INFINITY);
    return this.#admit(start);
  }

  /** Gives the buffers back to the pool. Call it only when nothing reads the pieces any more. */
  release(): void {
    for (const { buffer } of this.#outputs.splice(0)) this.#pool?.giveBack(buffer);
  }

  /** Begins an element, in a new piece if the last one would have to grow. Returns its offset. */
  #begin(bytes: Uint8Array, from: number, to: number, id: string | undefined): number {
    const { position } = this.#writer.output;
    if (position > PIECE_BYTES / 2 && position + 2 * (to - from) + SPARE_BYTES > PIECE_BYTES) {
      this.#earlierBytes += position;
      this.#writer = new BsonWriter(PIECE_BYTES, this.#pool);
      this.#outputs.push(this.#writer.output);
    }
    const start = this.#writer.element(Bson.DOCUMENT, this.length);
    this.#writer.stored.begin(bytes, id, from, to);
    return start;
  }

  /** Counts the element that begins at `start`, or takes it back if it does not fit. */
  #admit(start: number): boolean {
    this.isFull = this.length > 0 && this.byteLength > this.#bytesMax;
    if (this.isFull) this.#writer.output.truncate(start);
    else this.length++;
    return !this.isFull;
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
