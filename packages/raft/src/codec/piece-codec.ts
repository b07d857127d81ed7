/**
 * A long message as a series of frames, between which other frames may be sent.
 *
 *   piece = checksum:u32 0x81 length:varint offset:varint bytes
 *
 * `length` is that of the whole message. The checksum is a CRC-32 of all that follows it. A frame of whole messages has
 * its version in place of 0x81. A connection carries the pieces of one message at a time, in order.
 */
import { ByteReader, ByteWriter, crc32 } from "@kvs/codec";
import { FRAME_MAX_BYTES } from "@kvs/env/internal";

import { type Message } from "../core/message.ts";
import { type DecodedFrame } from "./frame-codec.ts";
import { decodeMessage, encodeMessage } from "./message-codec.ts";
import { frameDamaged, frameMalformed } from "./message-error.ts";

const PIECE_MARK = 0x81;
const CHECKSUM_BYTES = 4;
const HEADER_MAX_BYTES = 21;
/** 2 ms on a link of 1 Gbit/s, and less than that to copy and sum. */
const PIECE_BYTES: number = 256 << 10;

/** The pieces of a message. Each is copied and summed when it is asked for. */
export function* encodePieces(message: Message): Generator<Uint8Array, undefined, undefined> {
  const whole = new BorrowingWriter({ initialBytes: 256 });
  encodeMessage(whole, message);
  const parts = whole.parts();
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  let offset = 0;
  for (const part of parts) {
    for (let from = 0; from < part.length; from += PIECE_BYTES) {
      const bytes = part.subarray(from, from + PIECE_BYTES);
      const writer = new ByteWriter({ initialBytes: HEADER_MAX_BYTES + bytes.length });
      writer.zeros(CHECKSUM_BYTES);
      writer.u8(PIECE_MARK);
      writer.varint(length);
      writer.varint(offset);
      writer.bytes(bytes);
      writer.patchU32(0, crc32(writer.view(CHECKSUM_BYTES)));
      offset += bytes.length;
      yield writer.view();
    }
  }
}

export function isPiece(frame: Uint8Array): boolean {
  return frame[CHECKSUM_BYTES] === PIECE_MARK;
}

/** Joins the pieces that arrive on one connection. */
export class PieceJoiner {
  #message: Uint8Array | undefined;
  #filled = 0;

  /**
   * @returns The message if this is its last piece, else none.
   * @throws {KvsError} if the piece is damaged or out of order.
   */
  add(piece: Uint8Array): DecodedFrame {
    const reader = new ByteReader(piece);
    const [expected, found] = [reader.u32(), crc32(piece.subarray(CHECKSUM_BYTES))];
    if (expected !== found) throw frameDamaged(expected, found);
    reader.skip(1);
    const [length, offset] = [reader.varint(), reader.varint()];
    if (length > FRAME_MAX_BYTES) throw frameMalformed("a message is too long");
    const bytes = (this.#message ??= new Uint8Array(length));
    if (length !== bytes.length || offset !== this.#filled || offset + reader.remaining > length) {
      throw frameMalformed("a piece of a split message does not match the previous pieces");
    }
    bytes.set(piece.subarray(reader.position), offset);
    this.#filled += reader.remaining;
    if (this.#filled < length) return { messages: [], unknownCount: 0 };
    this.#message = undefined;
    this.#filled = 0;
    const message = decodeMessage(bytes, 0, length);
    if (message === undefined) return { messages: [], unknownCount: 1 };
    return { messages: [message], unknownCount: 0 };
  }
}

/** Notes where long payloads belong, and does not copy them. `position` does not count them. */
class BorrowingWriter extends ByteWriter {
  readonly #borrowed: { readonly at: number; readonly payload: Uint8Array }[] = [];

  override bytes(payload: Uint8Array): void {
    if (payload.length < PIECE_BYTES) super.bytes(payload);
    else this.#borrowed.push({ at: this.position, payload });
  }

  /** All that was written, in order. */
  parts(): Uint8Array[] {
    const own = this.view();
    const parts: Uint8Array[] = [];
    let from = 0;
    for (const { at, payload } of this.#borrowed) {
      parts.push(own.subarray(from, at), payload);
      from = at;
    }
    return [...parts, own.subarray(from)];
  }
}
