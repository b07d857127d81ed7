import { FRAME_MAX_BYTES } from "@kvs/env/internal";
import { endianness } from "node:os";

/** The longest head: two bytes, a length of eight, a mask of four. */
const HEAD_BYTES_MAX = 14;
const MASKED = 0x80;
const MASK_BYTES = 4;
const IS_LAST = 0x80;
const OPCODE = 0x0f;
const BINARY = 2;
/** A length below says the length itself; these say that it follows in two bytes, or in eight. */
const LENGTH_IN_2_BYTES = 126;
const LENGTH_IN_8_BYTES = 127;
/** Up to this length ws unmasks a frame as fast. */
const LEFT_MASKED_BYTES = 1000;
/** Longer frames are gathered here. */
const GATHERED_BYTES: number = 1 << 20;
/** Memory for all of a frame is taken when more has come: a head costs its sender nothing, and may wait for room. */
const FIRST_BYTES: number = 256 << 10;
const IS_LITTLE_ENDIAN: boolean = endianness() === "LE";

/**
 * Follows the bytes of a WebSocket before ws sees them, for three things that ws does only when all of a frame is in memory:
 *
 * 1. It tells how long a frame is as soon as its head is there. How long a message of several fragments gets, no head
 *    says: it is not told of.
 * 2. It unmasks all but the shortest frames as they come. ws does that byte by byte in one turn: 80 ms of the processor for 64 MB. It
 *    skips a mask of zeros, which is what it finds here.
 * 3. It gathers the longest frames into one buffer as they come. ws copies them in one turn, 50 ms for 64 MB, unless it
 *    gets them in one chunk.
 *
 * Source: RFC 6455, sections 5.2 to 5.4; `getData` and `consume` in lib/receiver.js of ws 8.
 */
export class FrameHeads {
  readonly #longBytes: number;
  readonly #head = new Uint8Array(HEAD_BYTES_MAX);
  #headBytes = 0;
  /** Bytes of the current frame that are still to come. */
  #restBytes = 0;
  /** What the rest of the current frame is masked with, its next byte lowest; `undefined`: nothing, or ws sees to it. */
  #mask: number | undefined;
  /** What has come of the current frame, if it is gathered. */
  #gathered: Buffer<ArrayBuffer> | undefined;
  #gatheredBytes = 0;

  /** @param longBytes Frames up to this length are not told of. */
  constructor(longBytes: number) {
    this.#longBytes = longBytes;
  }

  /** Whether a frame is being gathered. */
  get isGathering(): boolean {
    return this.#gathered !== undefined;
  }

  /**
   * Takes the next bytes, and calls `announce` for each long frame that begins in them, unless it is a fragment.
   *
   * @param chunk Is changed: all but the shortest frames are unmasked.
   * @returns What ws is to read now.
   */
  read(chunk: Uint8Array, announce: (frameBytes: number) => void): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    let from = 0;
    for (let at = 0; at < chunk.length;) {
      if (this.#restBytes > 0) {
        const passed = Math.min(this.#restBytes, chunk.length - at);
        if (this.#mask !== undefined) this.#mask = unmask(chunk, at, passed, this.#mask);
        this.#restBytes -= passed;
        if (this.#gathered !== undefined) {
          if (from < at) chunks.push(chunk.subarray(from, at));
          from = at + passed;
          this.#gather(this.#gathered, chunk.subarray(at, from), chunks);
        }
        at += passed;
        continue;
      }
      this.#head[this.#headBytes++] = chunk[at++]!;
      if (this.#headBytes < 2 || this.#headBytes < this.#headLength()) continue;
      this.#beginFrame(chunk, at, announce);
    }
    if (from < chunk.length) chunks.push(from === 0 ? chunk : chunk.subarray(from));
    return chunks;
  }

  /** Frees the memory of an unfinished frame at once. Call it after the last `read`. */
  discard(): void {
    this.#gathered?.buffer.transfer(0);
    this.#gathered = undefined;
  }

  /** A head is whole, and ends at an offset. */
  #beginFrame(chunk: Uint8Array, at: number, announce: (frameBytes: number) => void): void {
    this.#restBytes = this.#frameLength();
    const isLong = this.#restBytes > this.#longBytes;
    this.#mask = this.#restBytes > LEFT_MASKED_BYTES ? this.#takeMask(chunk, at) : undefined;
    this.#headBytes = 0;
    if (this.#restBytes > GATHERED_BYTES && this.#restBytes <= FRAME_MAX_BYTES) {
      this.#gathered = Buffer.allocUnsafeSlow(FIRST_BYTES);
      this.#gatheredBytes = 0;
    }
    const isFragment = (this.#head[0]! & IS_LAST) === 0 || (this.#head[0]! & OPCODE) === 0;
    if (isLong && !isFragment) announce(this.#restBytes);
  }

  /** Adds bytes to the current frame, and the frame to `chunks` once it is whole. */
  #gather(before: Buffer<ArrayBuffer>, bytes: Uint8Array, chunks: Uint8Array[]): void {
    const end = this.#gatheredBytes + bytes.length;
    const frame = end <= before.length ? before : Buffer.allocUnsafeSlow(end + this.#restBytes);
    if (frame !== before) before.copy(frame, 0, 0, this.#gatheredBytes);
    frame.set(bytes, this.#gatheredBytes);
    this.#gatheredBytes = end;
    this.#gathered = this.#restBytes > 0 ? frame : undefined;
    if (this.#restBytes === 0) chunks.push(frame);
  }

  /** Puts zeros in the place of the mask, which ends at an offset. One that came in two chunks is left to ws. */
  #takeMask(chunk: Uint8Array, end: number): number | undefined {
    if ((this.#head[1]! & MASKED) === 0 || end < MASK_BYTES) return undefined;
    let mask = 0;
    for (let at = end - 1; at >= end - MASK_BYTES; at--) mask = (mask << 8) | chunk[at]!;
    chunk.fill(0, end - MASK_BYTES, end);
    return mask;
  }

  #headLength(): number {
    const second = this.#head[1]!;
    const length = second & ~MASKED;
    const lengthBytes = length === LENGTH_IN_8_BYTES ? 8 : length === LENGTH_IN_2_BYTES ? 2 : 0;
    return 2 + lengthBytes + ((second & MASKED) === 0 ? 0 : 4);
  }

  #frameLength(): number {
    const length = this.#head[1]! & ~MASKED;
    if (length < LENGTH_IN_2_BYTES) return length;
    const end = length === LENGTH_IN_2_BYTES ? 4 : 10;
    let value = 0;
    for (let at = 2; at < end; at++) value = value * 0x100 + this.#head[at]!;
    return value;
  }
}

/**
 * A binary message with its head, in one buffer. ws makes two, and masks byte by byte: up to 15 ms a megabyte.
 *
 * A mask of zeros would gain nothing, and would break section 5.3 of RFC 6455, which protects proxies from chosen bytes.
 *
 * @param mask 32 random bits from a client; `undefined` from a server.
 */
export function binaryFrame(payload: Uint8Array, mask: number | undefined): Uint8Array {
  const { length } = payload;
  const lengthBytes = length < LENGTH_IN_2_BYTES ? 0 : length < 0x1_0000 ? 2 : 8;
  const from = 2 + lengthBytes + (mask === undefined ? 0 : MASK_BYTES);
  const frame = Buffer.allocUnsafe(from + length);
  frame[0] = IS_LAST | BINARY;
  frame[1] = lengthBytes === 0 ? length : lengthBytes === 2 ? LENGTH_IN_2_BYTES : LENGTH_IN_8_BYTES;
  for (let at = 1 + lengthBytes, rest = length; at > 1; at--, rest >>>= 8) frame[at] = rest;
  frame.set(payload, from);
  if (mask === undefined) return frame;
  frame[1] |= MASKED;
  for (let byte = 0; byte < MASK_BYTES; byte++)
    frame[from - MASK_BYTES + byte] = mask >>> (8 * byte);
  unmask(frame, from, length, mask); // masking is the same operation
  return frame;
}

/**
 * Unmasks bytes, four at a time.
 *
 * @param mask The byte for `bytes[from]` is its lowest.
 * @returns The mask for the bytes that follow.
 */
function unmask(bytes: Uint8Array, from: number, count: number, mask: number): number {
  const head = Math.min(count, -(bytes.byteOffset + from) & 3);
  const wordCount = IS_LITTLE_ENDIAN ? (count - head) >>> 2 : 0;
  const rest = unmaskBytes(bytes, from, head, mask | 0);
  if (wordCount > 0) {
    // Not a DataView: V8 may give up inlining its methods, and each word is two calls from then on.
    const words = new Int32Array(bytes.buffer, bytes.byteOffset + from + head, wordCount);
    for (let at = 0; at < wordCount; at++) words[at]! ^= rest;
  }
  const done = head + 4 * wordCount;
  return unmaskBytes(bytes, from + done, count - done, rest);
}

function unmaskBytes(bytes: Uint8Array, from: number, count: number, mask: number): number {
  let rest = mask;
  for (let at = from; at < from + count; at++) {
    bytes[at]! ^= rest;
    rest = (rest >>> 8) | (rest << 24);
  }
  return rest;
}
