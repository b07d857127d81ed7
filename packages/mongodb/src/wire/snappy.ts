/**
 * Snappy's raw format. The lowest two bits of an element's first byte say what it is:
 *
 *   stream      plain length (varint)  element …
 *   00 literal  length - 1 in the upper six bits; 60 to 63 there: in the next 1 to 4 bytes.  Then the bytes
 *   01 copy     length - 4 in three bits, then the upper three bits of the distance.  Then its lower byte
 *   10 copy     length - 1 in the upper six bits.  Then the distance in 2 bytes, little-endian
 *   11 copy     the same, with 4 bytes
 *
 * Libraries for JavaScript do a message in one step, which for 48 MB would outlast an election timeout. This takes turns.
 */
import { ByteWriter, type Turns, varintLength, writeVarint } from "@kvs/codec/internal";
import type { StandardCompressor } from "@kvs/env";
import { readInt32 } from "./bson-element.ts";
import { messageError } from "./message-body.ts";

/** Plain bytes between two looks at the clock. A copy that is written stays within them, so 2 bytes hold its distance. */
const BLOCK_BYTES: number = 64 << 10;
const HASH_BITS = 12;
const COPY_BYTES_MAX = 64;

export function snappy(turns: Turns): StandardCompressor {
  return {
    compress: (plain) => compress(plain, turns),
    decompress: (packed, plainBytes) => decompress(packed, plainBytes, turns),
  };
}

async function compress(plain: Uint8Array, turns: Turns): Promise<Uint8Array> {
  const output = new ByteWriter({ initialBytes: 64 + (plain.length >> 1) });
  output.varint(plain.length);
  for (let from = 0; from < plain.length; from += BLOCK_BYTES) {
    if (from > 0) await turns.wait();
    compressBlock(plain.subarray(from, from + BLOCK_BYTES), output);
  }
  return output.view();
}

function compressBlock(block: Uint8Array, output: ByteWriter): void {
  /** Where four bytes with this hash were seen last. */
  const seen = new Uint16Array(1 << HASH_BITS);
  let literalFrom = 0;
  for (let at = 1; at + 4 <= block.length;) {
    const word = readInt32(block, at);
    const hash = Math.imul(word, 0x9e37_79b1) >>> (32 - HASH_BITS);
    const earlier = seen[hash]!;
    seen[hash] = at;
    if (readInt32(block, earlier) !== word) {
      at += 1 + ((at - literalFrom) >> 5); // faster through what does not repeat
      continue;
    }
    const lengthMax = Math.min(COPY_BYTES_MAX, block.length - at);
    let length = 4;
    while (length < lengthMax && block[at + length] === block[earlier + length]) length++;
    writeLiteral(block.subarray(literalFrom, at), output);
    writeElement(((length - 1) << 2) | 2, at - earlier, output);
    literalFrom = at += length;
  }
  writeLiteral(block.subarray(literalFrom), output);
}

function writeLiteral(bytes: Uint8Array, output: ByteWriter): void {
  if (bytes.length > 60) writeElement(61 << 2, bytes.length - 1, output);
  else if (bytes.length > 0) output.u8((bytes.length - 1) << 2);
  output.bytes(bytes);
}

function writeElement(tag: number, number: number, output: ByteWriter): void {
  output.u8(tag);
  output.u8(number & 0xff);
  output.u8(number >> 8);
}

/** @throws {KvsError} `MONGODB_MESSAGE` unless the stream is whole, and gives exactly `plainBytes`. */
async function decompress(
  packed: Uint8Array,
  plainBytes: number,
  turns: Turns,
): Promise<Uint8Array> {
  const head = new Uint8Array(varintLength(plainBytes));
  writeVarint(head, 0, plainBytes);
  // No element gives more than 64 bytes for 3.
  check(head.every((byte, at) => packed[at] === byte) && plainBytes <= 22 * packed.length);
  const place = { at: head.length, filled: 0 };
  const plain = new Uint8Array(plainBytes);
  while (place.at < packed.length) {
    if (place.filled > 0) await turns.wait();
    expandBlock(packed, plain, place);
  }
  check(place.at === packed.length && place.filled === plainBytes);
  return plain;
}

function expandBlock(
  packed: Uint8Array,
  plain: Uint8Array,
  place: { at: number; filled: number },
): void {
  let { at, filled } = place;
  while (at < packed.length && filled < place.filled + BLOCK_BYTES) {
    const tag = packed[at++]!;
    const [kind, upper] = [tag & 3, tag >> 2];
    const width = kind === 0 ? Math.max(0, upper - 59) : 1 << (kind - 1);
    const number = littleEndian(packed, at, width);
    at += width;
    if (kind === 0) {
      const length = 1 + (width === 0 ? upper : number);
      check(at + length <= packed.length && filled + length <= plain.length);
      plain.set(packed.subarray(at, (at += length)), filled);
      filled += length;
      continue;
    }
    const end = filled + (kind === 1 ? 4 + (upper & 7) : 1 + upper);
    const distance = kind === 1 ? number + ((upper >> 3) << 8) : number;
    check(distance > 0 && distance <= filled && end <= plain.length);
    for (; filled < end; filled++) plain[filled] = plain[filled - distance]!; // it may overlap itself
  }
  [place.at, place.filled] = [at, filled];
}

/** `NaN` beyond the end, which fails every check. */
function littleEndian(bytes: Uint8Array, from: number, width: number): number {
  let number = 0;
  for (let at = from + width - 1; at >= from; at--) number = number * 256 + bytes[at]!;
  return number;
}

function check(isSound: boolean): void {
  if (!isSound) throw messageError("its compressed bytes are damaged");
}
