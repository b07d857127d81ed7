import { KvsError, type MemoryBudget, Mutex } from "@kvs/env";

/** Smaller values are bounded by the number of requests. */
const FREE_BYTES: number = 1 << 20;
/** Decoded values take at most this part of the memory of all requests. */
const SHARE = 0.5;

/**
 * Bounds the memory that queries take to decode members of long documents: a list of 8 million empty objects has
 * 8 MB encoded, and 500 MB decoded.
 *
 * A query holds memory already, for its document or its sort, so two that waited for the budget could wait for each
 * other. They decode one at a time instead, and charge the budget meanwhile, which makes new requests wait.
 */
export class DecodingMemory {
  /** What one decoding may take. */
  readonly maxBytes: number;
  readonly #memory: MemoryBudget;
  readonly #mutex: Mutex;

  constructor(memory: MemoryBudget, maxBytes: number = Infinity, mutex: Mutex = new Mutex()) {
    this.#memory = memory;
    this.#mutex = mutex;
    this.maxBytes = Math.min(maxBytes, Math.floor(memory.limitBytes * SHARE));
  }

  /** The same memory, for a query that may take only so much of it. */
  within(maxBytes: number): DecodingMemory {
    return new DecodingMemory(this.#memory, maxBytes, this.#mutex);
  }

  /**
   * Runs `body`, which holds so many bytes until it ends, and waits for nothing but turns.
   *
   * @throws {KvsError} `MEMORY_LIMIT` beyond `maxBytes`.
   */
  async run<T>(bytes: number, body: () => Promise<T>): Promise<T> {
    if (bytes <= FREE_BYTES) return body();
    if (bytes > this.maxBytes) throw tooLarge(bytes, this.maxBytes);
    return this.#mutex.run(async () => {
      this.#memory.charge(bytes);
      try {
        return await body();
      } finally {
        this.#memory.give(bytes);
      }
    });
  }
}

function tooLarge(bytes: number, limitBytes: number): KvsError<"MEMORY_LIMIT"> {
  const message =
    `the fields that the query looks into take ${bytes} bytes of memory in one document, and ${limitBytes} ` +
    "are allowed; query other fields, split the document, or give the server or the query more memory";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { bytes, limitBytes } });
}
