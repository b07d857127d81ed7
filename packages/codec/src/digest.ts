/**
 * Sixteen bytes that tell long keys apart. Stored keys hold them, so they never change.
 *
 * It is no cryptographic hash: whoever chooses the input can make two with one digest. Where equal digests would merge two
 * values, compare the values.
 */
export function digestOf(bytes: Uint8Array): Uint8Array {
  return murmur3(bytes, 0);
}

const C1 = 0x239b_961b;
const C2 = 0xab0e_9789;
const C3 = 0x38b3_4ae5;
const C4 = 0xa1e3_8b93;

/** MurmurHash3_x86_128, by Austin Appleby: four lanes of 32 bits, which JavaScript multiplies without a `bigint`. */
export function murmur3(bytes: Uint8Array, seed: number): Uint8Array {
  const { length } = bytes;
  let [a, b, c, d] = [seed, seed, seed, seed];
  let at = 0;
  for (; at + 16 <= length; at += 16) {
    a = step(a ^ scramble(wordAt(bytes, at), C1, 15, C2), 19, b, 0x561c_cd1b);
    b = step(b ^ scramble(wordAt(bytes, at + 4), C2, 16, C3), 17, c, 0x0bca_a747);
    c = step(c ^ scramble(wordAt(bytes, at + 8), C3, 17, C4), 15, d, 0x96cd_1c35);
    d = step(d ^ scramble(wordAt(bytes, at + 12), C4, 18, C1), 13, a, 0x32ac_3b17);
  }
  a ^= scramble(lastWordAt(bytes, at), C1, 15, C2) ^ length;
  b ^= scramble(lastWordAt(bytes, at + 4), C2, 16, C3) ^ length;
  c ^= scramble(lastWordAt(bytes, at + 8), C3, 17, C4) ^ length;
  d ^= scramble(lastWordAt(bytes, at + 12), C4, 18, C1) ^ length;
  a = (a + b + c + d) | 0;
  [b, c, d] = [avalanche(b + a), avalanche(c + a), avalanche(d + a)];
  a = (avalanche(a) + b + c + d) | 0;
  const digest = new Uint8Array(16);
  for (let byte = 0; byte < 4; byte++) {
    digest[byte] = a >>> (8 * byte);
    digest[byte + 4] = (b + a) >>> (8 * byte);
    digest[byte + 8] = (c + a) >>> (8 * byte);
    digest[byte + 12] = (d + a) >>> (8 * byte);
  }
  return digest;
}

function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

/** As `wordAt`, with zeros beyond the end. */
function lastWordAt(bytes: Uint8Array, at: number): number {
  let word = 0;
  for (let next = Math.min(at + 4, bytes.length) - 1; next >= at; next--)
    word = (word << 8) | bytes[next]!;
  return word;
}

function scramble(word: number, before: number, bits: number, after: number): number {
  return Math.imul(rotate(Math.imul(word, before), bits), after);
}

function step(lane: number, bits: number, nextLane: number, constant: number): number {
  return (Math.imul((rotate(lane, bits) + nextLane) | 0, 5) + (constant | 0)) | 0;
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

function avalanche(lane: number): number {
  const first = Math.imul(lane ^ (lane >>> 16), 0x85eb_ca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2_ae35);
  return second ^ (second >>> 16);
}
