import {
  KvsError,
  type MemoryBudget,
  type Reservation,
  Semaphore,
  type Soon,
  type TurnBudget,
} from "@kvs/env/internal";
import { type MemoryQuota } from "@kvs/protocol";

/** Smaller values are bounded by the number of requests. */
const FREE_BYTES: number = 1 << 20;
/** Decoded values take at most this part of the memory of all requests. */
const SHARE = 0.5;
/** A result may exceed what it was made of by so much without being counted. */
const FREE_GROWTH_BYTES: number = 16 << 10;
/** A computed result exists so often on its way to a socket or a log, with the garbage that computing it leaves. */
const RESULT_COPIES = 8;

/** What one query has of the memory for decoding. */
interface Part {
  readonly maxBytes: number;
  readonly quota?: MemoryQuota | undefined;
  readonly slots: Semaphore;
}

/**
 * Bounds the memory that queries take to decode members of long documents: a list of 8 million empty objects has
 * 8 MB encoded, and 500 MB decoded.
 *
 * A query holds memory already, for its document or its sort, so two that waited for the budget could wait for each
 * other. They decode one at a time instead, and charge the budget meanwhile, which makes new requests wait. Their owners take turns.
 */
export class DecodingMemory {
  /** What one decoding may take. */
  readonly maxBytes: number;
  readonly #memory: MemoryBudget;
  readonly #slots: Semaphore;
  readonly #turns: TurnBudget | undefined;
  readonly #quota: MemoryQuota | undefined;

  /** @param turns Names the owner of work that has no quota, such as the keys of indexes that a write computes. */
  constructor(
    memory: MemoryBudget,
    turns?: TurnBudget,
    { maxBytes, quota, slots }: Part = { maxBytes: Infinity, slots: new Semaphore("decodings") },
  ) {
    this.#memory = memory;
    this.#quota = quota;
    this.#slots = slots;
    this.#turns = turns;
    this.maxBytes = Math.min(maxBytes, Math.floor(memory.limitBytes * SHARE));
  }

  /** The same memory, for a query that may take only so much of it. */
  within(maxBytes: number, quota?: MemoryQuota): DecodingMemory {
    return new DecodingMemory(this.#memory, this.#turns, { maxBytes, quota, slots: this.#slots });
  }

  /**
   * Runs `body`, which holds so many bytes until it ends, and waits for nothing but turns.
   *
   * @throws {KvsError} `MEMORY_LIMIT` beyond `maxBytes` or the quota.
   */
  async run<T>(bytes: number, body: () => Promise<T>): Promise<T> {
    if (bytes <= FREE_BYTES) return body();
    if (bytes > this.maxBytes) throw tooLarge(bytes, this.maxBytes);
    return this.#inTurn(async () => {
      this.#quota?.require(bytes);
      const held = this.#memory.charge(bytes, undefined, this.#quota);
      try {
        return await body();
      } finally {
        held.release();
      }
    });
  }

  /** Runs `body`, which may hold values of unknown size while it waits for turns. Only one at a time may wait so. */
  alone<T>(body: () => Soon<T>): Soon<T> {
    if (!this.#slots.hasRoom()) return this.#inTurn(body);
    const result = body();
    return result instanceof Promise ? this.#inTurn(() => result) : result;
  }

  async #inTurn<T>(body: () => Soon<T>): Promise<T> {
    const turns = this.#turns;
    const owner = turns?.owner;
    const slot = await this.#slots.takeInTurn(this.#quota?.shareOwner ?? owner);
    if (turns !== undefined) turns.owner = owner;
    try {
      return await body();
    } finally {
      slot.release();
    }
  }

  /**
   * Takes memory for a result that is longer than its request and its document, which are counted already: an
   * expression of a hundred bytes can make 16 MB. The result exists, so it cannot wait.
   *
   * @param held What earlier calls have returned. It grows, and is returned again.
   * @throws {KvsError} `MEMORY_LIMIT`.
   */
  takeForGrowth(grownBytes: number, held?: Reservation): Reservation | undefined {
    if (grownBytes <= FREE_GROWTH_BYTES) return held;
    const bytes = RESULT_COPIES * grownBytes;
    const { usedBytes, limitBytes } = this.#memory;
    if (usedBytes + bytes > limitBytes) throw noRoom(bytes, limitBytes);
    this.#quota?.require(bytes);
    held?.add(bytes);
    return held ?? this.#memory.charge(bytes, undefined, this.#quota);
  }
}

function tooLarge(bytes: number, limitBytes: number): KvsError<"MEMORY_LIMIT"> {
  const message =
    `the fields that the query reads from one document need ${bytes} bytes of memory, but the limit is ${limitBytes}; ` +
    "query other fields, split the document, or give the server or the query more memory";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { bytes, limitBytes } });
}

function noRoom(bytes: number, limitBytes: number): KvsError<"MEMORY_LIMIT"> {
  const message =
    `a computed result needs ${bytes} bytes, but too little of the request memory (${limitBytes} bytes) is free; ` +
    "compute smaller results, or run fewer queries at once";
  return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details: { bytes, limitBytes } });
}
