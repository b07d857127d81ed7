/**
 * A frame as a series of pieces, in which some ranges are compressed. Integers are little-endian.
 *
 *   offset  size  field
 *        0     5  c1 METHOD 00 00 c1    METHOD: 1 fast, 2 zstd
 *        5     4  frameBytes            of the whole frame
 *        9     4  offset                of this piece in it
 *       13        parts                 plainBytes:u16 packedBytes:u16 bytes; packedBytes is 0 if they are plain
 *
 * No other frame looks like this: msgpack never uses c1, and the fifth byte of a frame of Raft is its version.
 *
 * 1. Each part is compressed alone, and lies within one range. So the length of a piece never tells whether bytes of one
 *    range occur in another (Kelsey, "Compression and Information Leakage of Plaintext", 2002).
 * 2. A piece stands for at most `PIECE_BYTES`, with at most 60 compressed parts: about 2 ms of work, whoever wrote it.
 *
 * Format: docs/formats/compression.md.
 */
import { assert } from "./assert.ts";
import { type CompressionMethod, type Compressor, type Compressors } from "./compressors.ts";
import { KvsError } from "./kvs-error.ts";

/** A byte range [from, to) within a frame. The bytes in one range may be compressed together. */
export type CompressibleRange = readonly [from: number, to: number];

/**
 * The minimum size of a range that is compressed. Each call of a compressor has a fixed cost of 10
 * to 40 µs.
 */
export const COMPRESSED_BYTES_MIN = 1024;
/** With the heads of its parts, a piece stays below `LONG_FRAME_BYTES`. */
const PIECE_BYTES: number = 60 << 10;
/** Handing parts to another thread takes about as long as compressing a quarter of this. */
const THREAD_BYTES_MIN: number = 16 << 10;

/** A part stays plain unless it shrinks by an eighth. */
const PACKED_SHARE_MAX = 7 / 8;
const MARK = 0xc1;
const HEAD_BYTES = 13;
const PART_HEAD_BYTES = 4;
/** By their number on the wire, less one. */
const METHODS: readonly CompressionMethod[] = ["fast", "zstd"];

interface Part {
  readonly plainBytes: number;
  /** Compressed if they are fewer than `plainBytes`. */
  readonly bytes: Uint8Array;
}

/** The bytes of one range within one piece. */
interface Candidate {
  readonly from: number;
  readonly plain: Uint8Array;
  readonly rangeTo: number;
}

/** Cuts one frame into pieces. Each is compressed when it is asked for. */
export class FrameCutter {
  readonly #frame: Uint8Array;
  readonly #ranges: readonly CompressibleRange[];
  #offset = 0;
  #rangeAt = 0;
  /** What another thread has made of the candidates of the next piece, once it was asked. */
  #prepared: readonly Uint8Array[] | undefined;

  /** @param ranges In order, and without overlap. */
  constructor(frame: Uint8Array, ranges: readonly CompressibleRange[]) {
    this.#frame = frame;
    this.#ranges = ranges;
  }

  /** Bytes of the frame that are in no piece yet. */
  get remainingBytes(): number {
    return this.#frame.length - this.#offset;
  }

  /**
   * Lets another thread compress for the next piece, if there is one and it pays.
   *
   * @returns Whether `done` will be called. That must call `next`, or give up the frame.
   */
  prepare({ thread }: Compressors, method: CompressionMethod, done: () => void): boolean {
    if (thread === undefined || this.#prepared !== undefined) return false;
    const plains = this.#candidates().map(({ plain }) => plain);
    if (plains.reduce((sum, { length }) => sum + length, 0) < THREAD_BYTES_MIN) return false;
    return thread.compress(method, plains, (results) => {
      this.#prepared = results;
      done();
    });
  }

  /** The next piece; or the frame itself, if it is short and nothing of it shrinks. */
  next(compressors: Compressors, method: CompressionMethod): Uint8Array {
    assert(this.remainingBytes > 0, "a piece has at least one byte");
    const [frame, from] = [this.#frame, this.#offset];
    const parts = this.#takeParts(compressors[method]);
    if (parts.length === 1 && parts[0]!.bytes.length === frame.length) return frame;
    let at = HEAD_BYTES;
    const piece = new Uint8Array(parts.reduce((sum, part) => sum + lengthOf(part), at));
    const view = new DataView(piece.buffer);
    piece.set([MARK, METHODS.indexOf(method) + 1, 0, 0, MARK]);
    view.setUint32(5, frame.length, true);
    view.setUint32(9, from, true);
    for (const part of parts) {
      const { plainBytes, bytes } = part;
      view.setUint16(at, plainBytes, true);
      view.setUint16(at + 2, bytes.length < plainBytes ? bytes.length : 0, true);
      piece.set(bytes, at + PART_HEAD_BYTES);
      at += lengthOf(part);
    }
    return piece;
  }

  get #pieceTo(): number {
    return Math.min(this.#frame.length, this.#offset + PIECE_BYTES);
  }

  /** What is worth compressing of the next piece, in order. */
  #candidates(): Candidate[] {
    const to = this.#pieceTo;
    const candidates: Candidate[] = [];
    for (let at = this.#rangeAt; (this.#ranges[at]?.[0] ?? to) < to; at++) {
      const [rangeFrom, rangeTo] = this.#ranges[at]!;
      const [partFrom, partTo] = [Math.max(this.#offset, rangeFrom), Math.min(to, rangeTo)];
      if (partTo - partFrom < COMPRESSED_BYTES_MIN) continue;
      candidates.push({ from: partFrom, plain: this.#frame.subarray(partFrom, partTo), rangeTo });
    }
    return candidates;
  }

  /** The parts of the next piece, after which the cutter stands at the following one. */
  #takeParts(compressor: Compressor): Part[] {
    const to = this.#pieceTo;
    const parts: Part[] = [];
    let plainFrom = this.#offset;
    let triedTo = to;
    const addPlain = (plainTo: number): void => {
      const bytes = this.#frame.subarray(plainFrom, plainTo);
      if (bytes.length > 0) parts.push({ plainBytes: bytes.length, bytes });
    };
    for (const [at, { from, plain, rangeTo }] of this.#candidates().entries()) {
      const bytes = this.#prepared?.[at] ?? compressor.compress(plain);
      if (bytes.length > plain.length * PACKED_SHARE_MAX) {
        triedTo = Math.max(to, rangeTo); // nor is the rest of this range tried
        continue;
      }
      addPlain(from);
      parts.push({ plainBytes: plain.length, bytes });
      plainFrom = from + plain.length;
    }
    addPlain(to);
    while ((this.#ranges[this.#rangeAt]?.[1] ?? Infinity) <= triedTo) this.#rangeAt++;
    this.#offset = to;
    this.#prepared = undefined;
    return parts;
  }
}

function lengthOf({ bytes }: Part): number {
  return PART_HEAD_BYTES + bytes.length;
}

export function isFramePiece(bytes: Uint8Array): boolean {
  return bytes[0] === MARK && bytes[4] === MARK;
}

/** Joins the pieces that arrive on one connection. After an error it is of no further use. */
export class FrameJoiner {
  readonly #compressors: Compressors;
  readonly #frameBytesMax: number;
  #frame: Uint8Array | undefined;
  #filled = 0;

  constructor(compressors: Compressors, frameBytesMax: number) {
    this.#compressors = compressors;
    this.#frameBytesMax = frameBytesMax;
  }

  /** Whether a frame is begun and not whole. */
  get isJoining(): boolean {
    return this.#frame !== undefined;
  }

  /**
   * The length of the frame that this piece belongs to. Nothing is allocated or restored.
   *
   * @throws {KvsError} `CODEC_COMPRESSED` if that is beyond the limit, or the piece is not the next one.
   */
  frameBytesOf(piece: Uint8Array): number {
    const isPiece = isFramePiece(piece) && piece.length > HEAD_BYTES + PART_HEAD_BYTES;
    if (!isPiece || piece[2] !== 0 || piece[3] !== 0 || METHODS[piece[1]! - 1] === undefined) {
      throw badPiece("a piece is truncated, missing, or uses an unknown compression method");
    }
    const view = new DataView(piece.buffer, piece.byteOffset, HEAD_BYTES);
    const frameBytes = view.getUint32(5, true);
    if (frameBytes > this.#frameBytesMax) {
      throw badPiece(`its size of ${frameBytes} bytes exceeds the limit of ${this.#frameBytesMax}`);
    }
    const isOfFrame = frameBytes === (this.#frame?.length ?? frameBytes);
    if (!isOfFrame || view.getUint32(9, true) !== this.#filled) {
      throw badPiece("a piece does not match the previous pieces");
    }
    return frameBytes;
  }

  /**
   * @returns The frame, if this is its last piece.
   * @throws {KvsError} `CODEC_COMPRESSED`.
   */
  add(piece: Uint8Array): Uint8Array | undefined {
    const frameBytes = this.frameBytesOf(piece);
    const frame = (this.#frame ??= new Uint8Array(frameBytes));
    const compressor = this.#compressors[METHODS[piece[1]! - 1]!];
    const view = new DataView(piece.buffer, piece.byteOffset, piece.length);
    const end = Math.min(frameBytes, this.#filled + PIECE_BYTES);
    for (let at = HEAD_BYTES; at < piece.length;) {
      if (at + PART_HEAD_BYTES > piece.length) throw badPiece("a part is truncated");
      const [plainBytes, packedBytes] = [view.getUint16(at, true), view.getUint16(at + 2, true)];
      const from = at + PART_HEAD_BYTES;
      at = from + (packedBytes || plainBytes);
      const isTooShort = plainBytes < (packedBytes === 0 ? 1 : COMPRESSED_BYTES_MIN);
      if (isTooShort || at > piece.length || this.#filled + plainBytes > end) {
        throw badPiece("a part has an invalid length");
      }
      const bytes = piece.subarray(from, at);
      frame.set(packedBytes === 0 ? bytes : compressor.decompress(bytes, plainBytes), this.#filled);
      this.#filled += plainBytes;
    }
    if (this.#filled < end) throw badPiece("a piece is shorter than expected");
    if (end < frameBytes) return undefined;
    this.#frame = undefined;
    this.#filled = 0;
    return frame;
  }
}

export function badPiece(what: string): KvsError<"CODEC_COMPRESSED"> {
  const message = `invalid compressed frame: ${what}; reconnect, or turn compression off`;
  return new KvsError("CODEC_COMPRESSED", message, { outcome: "none" });
}
