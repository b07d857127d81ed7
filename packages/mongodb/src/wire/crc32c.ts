/** Castagnoli's polynomial, reflected (RFC 4960, appendix B). node:zlib has only the other CRC-32. */
const POLYNOMIAL = 0x82f6_3b78;

const TABLE: Int32Array = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ ((crc & 1) * POLYNOMIAL);
  return crc;
});

/**
 * The CRC-32C of `bytes`, as a signed integer.
 *
 * @param seed The checksum of the bytes before these.
 */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  let crc = ~seed;
  for (let at = 0; at < bytes.length; at++) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc;
}
