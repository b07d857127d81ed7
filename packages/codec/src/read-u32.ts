/**
 * Reads a little-endian number without a `DataView`, which takes longer to make than a few fields take to read.
 * Bytes behind the end count as zero.
 */
export function readU32(bytes: Uint8Array, at: number): number {
  const low = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
  return (low | (bytes[at + 3]! << 24)) >>> 0;
}
