import { type TurnBudget, assert } from "@kvs/env/internal";
import { codecError } from "./codec-error.ts";
import { copyBytes } from "./copy-bytes.ts";
import { writeFloat64LittleEndian } from "./float64.ts";
import { encodeUtf8Into, utf8Length } from "./utf8.ts";
import { varintLength, writeVarint } from "./varint.ts";

/** A writer's limit unless told otherwise: one largest batch (64 MiB) and as much again. */
const WRITER_MAX_BYTES: number = 128 << 20;
/** What `reset` keeps of the storage: enough for a steady flow, too little to waste. */
const KEPT_BYTES = 1 << 20;
/** Room behind a long piece for what mostly follows, some short fields: for them all of it would be copied again. */
const SPARE_BYTES = 64;
/** Bytes copied between two looks at the clock. */
const SLICE_BYTES: number = 512 << 10;

export interface ByteWriterOptions {
  /** Storage at the start, at least 1. Default: 256. It doubles when it is full. */
  readonly initialBytes?: number;
  /** Longest output. Default: `WRITER_MAX_BYTES`. */
  readonly maxBytes?: number;
  /** Internal to KVS. Supplies the buffers, and gets back those that the writer has outgrown. */
  readonly pool?:
    | { take(bytes: number): Uint8Array; giveBack(buffer: Uint8Array): void }
    | undefined;
}

/**
 * Appends fields to a buffer that grows as needed. It is designed for reuse: once the buffer is
 * large enough, writing again after `reset` allocates nothing.
 *
 * Integers are little-endian unless the method's name ends in `be`. A value outside its type's
 * range is a bug in the caller, not an operational error.
 *
 * Every write throws {KvsError} `CODEC_TOO_LARGE`, and changes nothing, if the output would become
 * longer than `maxBytes`.
 */
export class ByteWriter {
  readonly #maxBytes: number;
  readonly #initialBytes: number;
  readonly #pool: ByteWriterOptions["pool"];
  #bytes: Uint8Array;
  #position = 0;

  constructor(options: ByteWriterOptions = {}) {
    this.#maxBytes = options.maxBytes ?? WRITER_MAX_BYTES;
    this.#initialBytes = Math.min(options.initialBytes ?? 256, this.#maxBytes);
    assert(Number.isSafeInteger(this.#maxBytes), "the limit is an integer");
    assert(this.#initialBytes >= 1, "a writer has room for at least one byte");
    this.#pool = options.pool;
    this.#bytes = this.#allocate(this.#initialBytes);
  }

  /** The number of bytes written, which is also the offset of the next byte. */
  get position(): number {
    return this.#position;
  }

  /**
   * The underlying buffer, for callers that fill claimed bytes themselves. Any write may replace
   * the buffer, so get it again after each write.
   */
  get buffer(): Uint8Array {
    return this.#bytes;
  }

  /** Discards the output, and releases a buffer that has grown beyond 1 MiB. */
  reset(): void {
    this.#position = 0;
    if (this.#bytes.length > KEPT_BYTES && this.#initialBytes <= KEPT_BYTES) {
      this.#bytes = new Uint8Array(this.#initialBytes);
    }
  }

  /** Discards the output from `position` onward. */
  truncate(position: number): void {
    assert(position >= 0 && position <= this.#position, "truncation only shortens the output");
    this.#position = position;
  }

  /** Returns a view of the output, which is valid until the next write or `reset`. */
  view(from = 0, to: number = this.#position): Uint8Array {
    assert(from >= 0 && from <= to && to <= this.#position, "the range lies within the output");
    return this.#bytes.subarray(from, to);
  }

  /** Returns a copy of the output. */
  toBytes(): Uint8Array {
    return this.#bytes.slice(0, this.#position);
  }

  /**
   * Returns the output, and resets the writer. Large output is not copied: the writer hands over
   * its buffer instead.
   */
  take(): Uint8Array {
    const isFull = this.#position > KEPT_BYTES && this.#position * 2 > this.#bytes.length;
    const taken = isFull ? this.#bytes.subarray(0, this.#position) : this.toBytes();
    if (isFull)
      this.#bytes = new Uint8Array(this.#initialBytes > KEPT_BYTES ? 1 : this.#initialBytes);
    this.reset();
    return taken;
  }

  /**
   * Appends `count` uninitialized bytes. The caller must fill them all through
   * {@link ByteWriter.buffer}, or truncate the output.
   *
   * @returns The offset of the first claimed byte.
   */
  claim(count: number): number {
    assert(Number.isSafeInteger(count) && count >= 0, "a count of bytes is an integer >= 0");
    const at = this.#position;
    this.reserve(count);
    this.#position = at + count;
    return at;
  }

  u8(value: number): void {
    assert((value & 0xff) === value, "a u8 is an integer in [0, 2^8)");
    const at = this.claim(1);
    this.#bytes[at] = value;
  }

  u16(value: number): void {
    assert((value & 0xffff) === value, "a u16 is an integer in [0, 2^16)");
    const at = this.claim(2);
    this.#bytes[at] = value;
    this.#bytes[at + 1] = value >>> 8;
  }

  u16be(value: number): void {
    assert((value & 0xffff) === value, "a u16 is an integer in [0, 2^16)");
    const at = this.claim(2);
    this.#bytes[at] = value >>> 8;
    this.#bytes[at + 1] = value;
  }

  u32(value: number): void {
    assert(value >>> 0 === value, "a u32 is an integer in [0, 2^32)");
    this.#u32At(this.claim(4), value);
  }

  u32be(value: number): void {
    assert(value >>> 0 === value, "a u32 is an integer in [0, 2^32)");
    const at = this.claim(4);
    this.#bytes[at] = value >>> 24;
    this.#bytes[at + 1] = value >>> 16;
    this.#bytes[at + 2] = value >>> 8;
    this.#bytes[at + 3] = value;
  }

  /** Writes an integer in [0, 2^48) as six bytes. */
  u48(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "a u48 is an integer >= 0");
    assert(value < 0x1_0000_0000_0000, "a u48 is below 2^48");
    const at = this.claim(6);
    const high = Math.floor(value / 0x1_0000_0000);
    this.#u32At(at, value >>> 0);
    this.#bytes[at + 4] = high;
    this.#bytes[at + 5] = high >>> 8;
  }

  /** Writes an integer in [0, 2^53), such as an LSN, as eight bytes. It creates no `bigint`. */
  u64(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "a u64 is an integer in [0, 2^53)");
    const at = this.claim(8);
    this.#u32At(at, value >>> 0);
    this.#u32At(at + 4, Math.floor(value / 0x1_0000_0000));
  }

  /** Writes an integer like `u64`, but big-endian, so that the bytes sort in numeric order. */
  u64be(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "a u64 is an integer in [0, 2^53)");
    this.u32be(Math.floor(value / 0x1_0000_0000));
    this.u32be(value >>> 0);
  }

  /** Writes a double. Every NaN is written as the same bytes. */
  f64(value: number): void {
    const at = this.claim(8);
    writeFloat64LittleEndian(this.#bytes, at, value);
  }

  /** Writes an integer in [0, 2^53) as one to eight bytes. */
  varint(value: number): void {
    if ((value & 0x7f) === value) return this.u8(value);
    const at = this.claim(varintLength(value));
    writeVarint(this.#bytes, at, value);
  }

  /** Writes all bytes of `source`. */
  bytes(source: Uint8Array): void {
    const at = this.claim(source.length);
    this.#bytes.set(source, at);
  }

  /** Writes the bytes [from, to) of `source`. */
  bytesOf(source: Uint8Array, from: number, to: number): void {
    const at = this.claim(to - from);
    copyBytes(this.#bytes, at, source, from, to - from);
  }

  /**
   * Writes `source` like `bytes`, but spreads the work over turns of the event loop, because
   * copying into new memory takes up to a millisecond per megabyte. Until the call resolves, do not
   * change `source` or write anything else.
   */
  async bytesInTurns(source: Uint8Array, turns: Pick<TurnBudget, "wait">): Promise<void> {
    this.reserve(source.length);
    for (let from = 0; from < source.length; from += SLICE_BYTES) {
      if (from > 0) await turns.wait();
      this.bytes(source.subarray(from, from + SLICE_BYTES));
    }
  }

  /** Writes the length of `source` as a varint, followed by its bytes. */
  varBytes(source: Uint8Array): void {
    const at = this.claim(varintLength(source.length) + source.length);
    this.#bytes.set(source, writeVarint(this.#bytes, at, source.length));
  }

  /**
   * Writes the UTF-8 bytes of `text`, without a length prefix.
   *
   * @returns The number of bytes written.
   * @throws {KvsError} `CODEC_UNSUPPORTED` if `text` has a lone surrogate; nothing is written.
   */
  string(text: string): number {
    const at = this.#position;
    const isRoomCertain = text.length * 3 <= this.#bytes.length - at;
    if (!isRoomCertain) this.reserve(utf8Length(text)); // counted only when it matters
    const written = encodeUtf8Into(text, this.#bytes, at);
    this.#position = at + written;
    return written;
  }

  /**
   * Writes the UTF-8 length of `text` as a varint, followed by its UTF-8 bytes. It throws the same
   * errors as `string`.
   */
  varString(text: string): void {
    const length = utf8Length(text);
    this.reserve(varintLength(length) + length);
    const at = writeVarint(this.#bytes, this.#position, length);
    this.#position = at + encodeUtf8Into(text, this.#bytes, at);
  }

  /** Writes `count` zero bytes. */
  zeros(count: number): void {
    const at = this.claim(count);
    this.#bytes.fill(0, at, at + count);
  }

  /** Overwrites four bytes of the output at `position`, to fill in a length or a checksum. */
  patchU32(position: number, value: number): void {
    assert(value >>> 0 === value, "a u32 is an integer in [0, 2^32)");
    assert(position >= 0 && position + 4 <= this.#position, "only written bytes are patched");
    this.#u32At(position, value);
  }

  /**
   * Ensures that `count` more bytes fit in the buffer. Call it before writing a large amount of
   * data, because growing the buffer step by step uses three times as much memory.
   */
  reserve(count: number): void {
    const needed = this.#position + count;
    if (needed <= this.#bytes.length) return;
    if (needed > this.#maxBytes) throw this.#tooLarge(needed);
    const wanted = Math.max(this.#bytes.length * 2, needed + SPARE_BYTES);
    const grown = this.#allocate(Math.min(wanted, this.#maxBytes));
    grown.set(this.#bytes.subarray(0, this.#position));
    this.#pool?.giveBack(this.#bytes);
    this.#bytes = grown;
  }

  #allocate(bytes: number): Uint8Array {
    return this.#pool?.take(bytes) ?? new Uint8Array(bytes);
  }

  #tooLarge(neededBytes: number): Error {
    return codecError(
      "CODEC_TOO_LARGE",
      `the output would need ${neededBytes} bytes, but at most ${this.#maxBytes} are allowed; ` +
        "write less data at once",
      { neededBytes, maxBytes: this.#maxBytes },
    );
  }

  #u32At(at: number, value: number): void {
    const bytes = this.#bytes;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    bytes[at + 2] = value >>> 16;
    bytes[at + 3] = value >>> 24;
  }
}
