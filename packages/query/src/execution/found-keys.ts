import { ByteReader, ByteWriter } from "@kvs/codec";
import { KvsError } from "@kvs/env";
import { BATCH_BYTES_MAX } from "@kvs/txn/internal";

/** A chunk ends at so many bytes of documents. The length of the update is added for each, because a document may grow by it. */
const CHUNK_BYTES: number = 1 << 20;

/** The row keys that a write has found, packed into one buffer. A million separate arrays would take ten times the memory. */
export class FoundKeys {
  readonly #writer = new ByteWriter({ initialBytes: 128 });
  readonly #updateBytes: number;
  readonly #chunkDocuments: number;
  #chunk = { count: 0, bytes: 0 };

  constructor(updateBytes: number, chunkDocuments: number) {
    this.#updateBytes = updateBytes;
    this.#chunkDocuments = chunkDocuments;
  }

  /** @throws {KvsError} `TXN_TOO_LARGE` if the keys alone exceed a batch. */
  add(key: Uint8Array, documentBytes: number): void {
    if (this.#writer.position > BATCH_BYTES_MAX) throw tooLarge();
    this.#writer.varint(key.length);
    this.#writer.bytes(key);
    this.#chunk.bytes += documentBytes + this.#updateBytes;
    if (++this.#chunk.count < this.#chunkDocuments && this.#chunk.bytes < CHUNK_BYTES) return;
    this.#writer.varint(0);
    this.#chunk = { count: 0, bytes: 0 };
  }

  *chunks(): Iterable<Uint8Array[]> {
    const keys: Uint8Array[] = [];
    for (const reader = new ByteReader(this.#writer.view()); reader.remaining > 0;) {
      const length = reader.varint();
      if (length > 0) keys.push(reader.bytes(length));
      if (length === 0 || reader.remaining === 0) yield keys.splice(0);
    }
  }
}

/** The error of a write by a filter whose changes exceed one commit. */
export function tooLarge(cause?: KvsError): Error {
  const message =
    "the changes are too large for one commit; nothing was changed. " +
    "Narrow the filter, or allow several commits with {atomic: false} outside a transaction";
  return new KvsError("TXN_TOO_LARGE", message, { outcome: "none", cause });
}
