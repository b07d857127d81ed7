/**
 * The lengths of a document's first top-level containers, which are its objects and arrays.
 * MessagePack gives a container only a count, so a walk would have to visit every value in it.
 *
 *   count (4 bits) its complement (4 bits) │ checksum (1) │ count × length (2, little-endian)
 *
 * 1. The lengths are those of the containers in the document's order, with none left out between.
 * 2. The checksum also covers the document's length, so it does not fit a document that was cut or
 *    has grown. A reader checks it before it follows a length.
 */
import { ContainerLengths, isContainerToken } from "@kvs/codec/internal";
import {
  LENGTH_BYTES,
  contentAt,
  countAt,
  nameEnd,
  recordedLength,
  valueEnd,
} from "../language/stored/encoded-values.ts";

export const LENGTHS_HEAD_BYTES = 2;
/** A scan reads a longer document through a `MemberExcerpt`, which uses no lengths. */
export const MEASURED_BYTES_MAX = 4096;
/** A shorter container gets a length only if a longer one follows it. */
const CONTAINER_BYTES_MIN = 24;

/** Filled before each use in the same call. */
const shared = new ContainerLengths();

/**
 * Measures the valid document at `from`. The next call in this file overwrites the result.
 *
 * @param members How many members to look at. Default: all but the last.
 */
export function measureContainers(
  bytes: Uint8Array,
  from: number,
  members: number = countAt(bytes, from) - 1,
): ContainerLengths {
  const lengths = shared.reset();
  for (let left = members, at = contentAt(bytes, from); left > 0; left--) {
    const valueAt = nameEnd(bytes, at);
    at = valueEnd(bytes, valueAt);
    if (isContainerToken(bytes[valueAt]!)) lengths.add(at - valueAt);
  }
  return lengths;
}

/** Reads the lengths in [lengthsAt, from). The next call in this file overwrites the result. */
export function decodeLengths(
  bytes: Uint8Array,
  lengthsAt: number,
  from: number,
): ContainerLengths {
  const lengths = shared.reset();
  for (let at = lengthsAt; at < from; at += LENGTH_BYTES) lengths.add(recordedLength(bytes, at));
  return lengths;
}

/** Returns how many bytes `encodeLengths` writes, or 0 if no length is worth recording. */
export function encodedLengthsBytes(lengths: ContainerLengths, documentBytes: number): number {
  let count = documentBytes > MEASURED_BYTES_MAX ? 0 : lengths.count;
  while (count > 0 && lengths.values[count - 1]! < CONTAINER_BYTES_MIN) count--;
  return count === 0 ? 0 : LENGTHS_HEAD_BYTES + count * LENGTH_BYTES;
}

/** Writes the `encodedLengthsBytes` from `from` on, which must not be 0. */
export function encodeLengths(
  bytes: Uint8Array,
  from: number,
  lengths: ContainerLengths,
  documentBytes: number,
): void {
  const end = from + encodedLengthsBytes(lengths, documentBytes);
  let count = 0;
  for (let at = from + LENGTHS_HEAD_BYTES; at < end; at += LENGTH_BYTES) {
    const length = lengths.values[count++]!;
    bytes[at] = length;
    bytes[at + 1] = length >>> 8;
  }
  bytes[from] = (count << 4) | (count ^ 0x0f);
  bytes[from + 1] = checksumOf(bytes, from + LENGTHS_HEAD_BYTES, end, documentBytes);
}

/** Returns where the lengths at `from` end, in a row that ends at `to`; -1 if they are damaged. */
export function lengthsEnd(bytes: Uint8Array, from: number, to: number): number {
  const count = bytes[from]! >>> 4;
  const end = from + LENGTHS_HEAD_BYTES + count * LENGTH_BYTES;
  if ((bytes[from]! & 0x0f) !== (count ^ 0x0f) || end >= to) return -1;
  return bytes[from + 1] === checksumOf(bytes, from + LENGTHS_HEAD_BYTES, end, to - end) ? end : -1;
}

/**
 * The factor is odd, so every change of a single byte changes the checksum. The result is -1 if
 * the lengths do not fit into the document.
 */
function checksumOf(bytes: Uint8Array, from: number, to: number, documentBytes: number): number {
  let checksum = documentBytes;
  let left = documentBytes;
  for (let at = from; at < to; at += LENGTH_BYTES) {
    checksum = ((checksum * 31 + bytes[at]!) * 31 + bytes[at + 1]!) & 0xff;
    left -= recordedLength(bytes, at);
  }
  return left > 0 ? checksum : -1;
}

/** Whether the lengths in [lengthsAt, from) are those of the valid document at `from`. */
export function areTrueLengths(bytes: Uint8Array, lengthsAt: number, from: number): boolean {
  // The last member has a length if the `_id` came after it in the inserted document.
  const { values, count } = measureContainers(bytes, from, countAt(bytes, from));
  if (from - lengthsAt > count * LENGTH_BYTES) return false;
  for (let at = lengthsAt, index = 0; at < from; at += LENGTH_BYTES)
    if (recordedLength(bytes, at) !== values[index++]) return false;
  return true;
}
