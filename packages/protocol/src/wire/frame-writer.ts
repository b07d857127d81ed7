import {
  ByteWriter,
  type DocumentValue,
  type EncodeOptions,
  type Key,
  KEY_MAX_BYTES,
  encodeDocumentInto,
  encodeKeyInto,
  prependMember,
} from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import type { FoundDocument } from "../data/encoded.ts";
import { FRAME_BYTES_MAX, FRAME_MESSAGES_MAX } from "../base/limits.ts";
import { packMessage } from "./message.ts";
import type { NumberedWrite } from "../data/numbered-write.ts";
import { ResponseStatus } from "./wire-code.ts";

/**
 * Gathers messages into a frame: the counterpart of `FrameReader`.
 *
 *   offset  size  field
 *        0     1  dc           an array
 *        1     2  count        of messages, big-endian
 *        3        messages     [id, code, …]
 *
 * The id and the timeout of a request (bytes 2–5 and 8–11) have a fixed width, so that they can be overwritten when it
 * is resent. Format: docs/formats/wire.md.
 *
 * The writer is reusable: after `take` it is empty and keeps its storage.
 *
 * Gets and puts use the same frame as all other requests. Leaner frames for them, with fixed fields or with fields shared
 * between requests, changed the rate by no more than the noise, and would add a second decoder for untrusted input.
 */
export class FrameWriter {
  readonly #writer: ByteWriter = new ByteWriter({ initialBytes: 1024, maxBytes: FRAME_BYTES_MAX });
  #count = 0;
  #messageFrom = 0;
  #isOpen = false;

  constructor() {
    this.#writer.claim(FRAME_HEAD_BYTES);
  }

  /** Complete messages. */
  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count === FRAME_MESSAGES_MAX;
  }

  /** Bytes so far. */
  get sizeBytes(): number {
    return this.#writer.position;
  }

  /** Where the current message, or the one just ended, begins. */
  get messageFrom(): number {
    return this.#messageFrom;
  }

  /**
   * Begins a request; its fields follow, then `end`.
   *
   * @param fields How many follow. More than 12 make the head two bytes longer.
   * @param remainingMs An integer in [0, 2^32).
   */
  beginRequest(fields: number, id: number, code: number, remainingMs: number): void {
    assert(fields + 3 <= 0xff && code < 0x80, "the head of a request has a fixed width");
    const shift = fields > 12 ? WIDE_HEAD_SHIFT : 0;
    const at = this.#begin(REQUEST_HEAD_BYTES + shift) + shift;
    const bytes = this.#writer.buffer;
    if (shift === 0) bytes[at] = 0x90 | (fields + 3);
    else bytes.set([0xdc, 0, fields + 3], at - shift);
    bytes[at + 1] = 0xce;
    writeUint32(bytes, at + 2, id);
    bytes[at + 6] = code;
    bytes[at + 7] = 0xce;
    writeUint32(bytes, at + 8, remainingMs);
  }

  /** Begins a response with this status; its fields follow, then `end`. */
  beginResponse(fields: number, id: number, status: number = ResponseStatus.OK): void {
    assert(fields <= 13 && status < 0x80, "the head of a response has a fixed width");
    const at = this.#begin(RESPONSE_HEAD_BYTES);
    const bytes = this.#writer.buffer;
    bytes[at] = 0x90 | (fields + 2);
    bytes[at + 1] = 0xce;
    writeUint32(bytes, at + 2, id);
    bytes[at + 6] = status;
  }

  /** Copies a request from another frame, keeping its id and updating its timeout. */
  copyRequest(frame: Uint8Array, from: number, to: number, remainingMs: number): void {
    const at = this.#begin(to - from);
    this.#writer.buffer.set(frame.subarray(from, to), at);
    writeUint32(this.#writer.buffer, at + this.#headShift() + 8, remainingMs);
    this.end();
  }

  /** How much later than usual the id of the current request begins. */
  #headShift(): number {
    return this.#writer.buffer[this.#messageFrom] === 0xdc ? WIDE_HEAD_SHIFT : 0;
  }

  /**
   * Writes the fields that begin a ONCE; those of the request with `code` follow. The first two have a
   * fixed width, for `renumber`.
   */
  once(write: NumberedWrite, code: number): void {
    const at = this.#writer.claim(ONCE_HEAD_BYTES);
    this.#writer.buffer[at] = write.isRepeated ? 1 : 0;
    this.#writer.buffer[at + 1] = 0xcf;
    writeUint64(this.#writer.buffer, at + 2, write.session);
    this.uint(write.sequence);
    this.uint(write.floor);
    this.uint(code);
  }

  /** Sets the repeat flag, and optionally the session, of the ONCE that was just copied. */
  renumber(isRepeated: boolean, session: number | undefined): void {
    const at = this.#messageFrom + this.#headShift() + REQUEST_HEAD_BYTES;
    const { buffer } = this.#writer;
    assert(buffer[at]! <= 1 && buffer[at + 1] === 0xcf, "only a ONCE has a number");
    buffer[at] = isRepeated ? 1 : 0;
    if (session !== undefined) writeUint64(buffer, at + 2, session);
  }

  /** A copy of what was written since `sizeBytes` was `from`, for `copyFields`. */
  fieldsSince(from: number): Uint8Array {
    return new Uint8Array(this.#writer.buffer.subarray(from, this.sizeBytes));
  }

  copyFields(fields: Uint8Array): void {
    this.#writer.bytes(fields);
  }

  /** Ends the current message. */
  end(): void {
    assert(this.#isOpen, "only what was begun is ended");
    this.#isOpen = false;
    this.#count++;
    assert(this.#count <= FRAME_MESSAGES_MAX, "a frame has a bounded number of messages");
  }

  /** Discards the unfinished message, if any. */
  abort(): void {
    if (this.#isOpen) this.#writer.truncate(this.#messageFrom);
    this.#isOpen = false;
  }

  /** Returns the frame, which the caller then owns, and empties the writer. */
  take(): Uint8Array {
    assert(this.#count > 0 && !this.#isOpen, "a frame has at least one message, all complete");
    const bytes = this.#writer.buffer;
    bytes[0] = 0xdc;
    bytes[1] = this.#count >>> 8;
    bytes[2] = this.#count;
    const frame = this.#writer.take();
    this.#count = 0;
    this.#writer.claim(FRAME_HEAD_BYTES);
    return frame;
  }

  nil(): void {
    this.#writer.u8(0xc0);
  }

  bool(value: boolean): void {
    this.#writer.u8(value ? 0xc3 : 0xc2);
  }

  /** An integer in [0, 2^53). */
  uint(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "an integer of a message is in [0, 2^53)");
    if (value < 0x80) {
      this.#writer.u8(value);
    } else if (value <= 0xffff_ffff) {
      const at = this.#writer.claim(5);
      this.#writer.buffer[at] = 0xce;
      writeUint32(this.#writer.buffer, at + 1, value);
    } else {
      const at = this.#writer.claim(9);
      this.#writer.buffer[at] = 0xcf;
      writeUint64(this.#writer.buffer, at + 1, value);
    }
  }

  /** An integer, or nil for `undefined`. */
  uintIfAny(value: number | undefined): void {
    if (value === undefined) this.nil();
    else this.uint(value);
  }

  /** @throws {KvsError} `CODEC_UNSUPPORTED` for a lone surrogate. */
  text(text: string): void {
    const at = this.#writer.claim(5);
    const length = this.#writer.string(text);
    this.#writer.buffer[at] = 0xdb;
    writeUint32(this.#writer.buffer, at + 1, length);
  }

  bytes(source: Uint8Array): void {
    const { length } = source;
    const at = this.#bytesHead(length);
    const target = this.#writer.buffer;
    // A call out of JavaScript costs more than a short loop.
    if (length > SHORT_BYTES) target.set(source, at);
    else for (let byte = 0; byte < length; byte++) target[at + byte] = source[byte]!;
  }

  /** Bytes, or nil for `undefined`. */
  bytesIfAny(source: Uint8Array | undefined): void {
    if (source === undefined) this.nil();
    else this.bytes(source);
  }

  /** A key, as bytes. @throws {KvsError} as `encodeKey`; then call `abort`. */
  key(key: Key): void {
    const writer = this.#writer;
    const at = writer.claim(3 + KEY_MAX_BYTES);
    const length = encodeKeyInto(key, writer.buffer, at + 3);
    const bytes = writer.buffer;
    bytes[at] = 0xc5;
    bytes[at + 1] = length >>> 8;
    bytes[at + 2] = length;
    writer.truncate(at + 3 + length);
  }

  /** A document, as bytes. @throws {KvsError} as `encodeDocument`; then call `abort`. */
  document(value: DocumentValue, options?: EncodeOptions): void {
    const writer = this.#writer;
    const at = writer.claim(5);
    encodeDocumentInto(value, writer, options);
    writer.buffer[at] = 0xc6;
    writeUint32(writer.buffer, at + 1, writer.position - at - 5);
  }

  /** A document that was found, as bytes: its `_id`, then the members as they are stored. */
  found({ id, data }: FoundDocument): void {
    const writer = this.#writer;
    const at = writer.claim(5);
    if (id === undefined) writer.bytes(data);
    else prependMember(writer, "_id", id, data);
    writer.buffer[at] = 0xc6;
    writeUint32(writer.buffer, at + 1, writer.position - at - 5);
  }

  /** An administrative message, as bytes. */
  message(message: object): void {
    const bytes = packMessage(message);
    const at = this.#writer.claim(5 + bytes.length);
    this.#writer.buffer[at] = 0xc6;
    writeUint32(this.#writer.buffer, at + 1, bytes.length);
    this.#writer.buffer.set(bytes, at + 5);
  }

  /** The head of an array; its elements follow as fields. */
  array(count: number): void {
    const at = this.#writer.claim(5);
    this.#writer.buffer[at] = 0xdd;
    writeUint32(this.#writer.buffer, at + 1, count);
  }

  /** Claims the head and space for `length` bytes; returns where these begin. */
  #bytesHead(length: number): number {
    const writer = this.#writer;
    const headBytes = length < 0x100 ? 2 : 5;
    const at = writer.claim(headBytes + length);
    const bytes = writer.buffer;
    if (length < 0x100) {
      bytes[at] = 0xc4;
      bytes[at + 1] = length;
    } else {
      bytes[at] = 0xc6;
      writeUint32(bytes, at + 1, length);
    }
    return at + headBytes;
  }

  #begin(headBytes: number): number {
    assert(!this.#isOpen, "a message ends before the next begins");
    this.#isOpen = true;
    this.#messageFrom = this.#writer.position;
    return this.#writer.claim(headBytes);
  }
}

/** The head of the array of messages, with a count of 16 bits. */
const FRAME_HEAD_BYTES = 3;
const REQUEST_HEAD_BYTES = 12;
/** An array of more than 15 elements has a longer header. */
const WIDE_HEAD_SHIFT = 2;
const RESPONSE_HEAD_BYTES = 7;
/** Whether it is repeated, and the session. */
const ONCE_HEAD_BYTES = 10;
const SHORT_BYTES = 64;

/** Writes a safe integer. */
function writeUint64(bytes: Uint8Array, at: number, value: number): void {
  writeUint32(bytes, at, Math.floor(value / 0x1_0000_0000));
  writeUint32(bytes, at + 4, value >>> 0);
}

function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}
