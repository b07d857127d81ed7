/** The hash functions of `$hash`. They are written out because expressions are evaluated without an environment. */

/** Source: RFC 1321. */
export function md5(bytes: Uint8Array): Uint8Array {
  const state = Int32Array.of(0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476);
  const message = padded(bytes, true);
  for (let block = 0; block < message.byteLength; block += 64) {
    let [a = 0, b = 0, c = 0, d = 0] = state;
    for (let step = 0; step < 64; step++) {
      const round = step >> 4;
      const mixed = [(b & c) | (~b & d), (d & b) | (~d & c), b ^ c ^ d, c ^ (b | ~d)][round]!;
      const word = [step, 5 * step + 1, 3 * step + 5, 7 * step][round]! % 16;
      const sum = a + mixed + SINES[step]! + message.getInt32(block + 4 * word, true);
      [a, d, c, b] = [d, c, b, (b + rotateRight(sum, 32 - SHIFTS[4 * round + (step % 4)]!)) | 0];
    }
    for (const [at, word] of [a, b, c, d].entries()) state[at]! += word;
  }
  return bytesOf(state, true);
}

const SHIFTS = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];
const SINES = Int32Array.from({ length: 64 }, (_, at) => Math.abs(Math.sin(at + 1)) * 2 ** 32);

/** Source: FIPS 180-4, §6.2. */
export function sha256(bytes: Uint8Array): Uint8Array {
  const state = Int32Array.from(PRIMES.slice(0, 8), (prime) => (Math.sqrt(prime) % 1) * 2 ** 32);
  const [message, words] = [padded(bytes, false), new Int32Array(64)];
  for (let block = 0; block < message.byteLength; block += 64) {
    for (let at = 0; at < 16; at++) words[at] = message.getInt32(block + 4 * at);
    for (let at = 16; at < 64; at++) {
      const [early, late] = [words[at - 15]!, words[at - 2]!];
      const first = rotateRight(early, 7) ^ rotateRight(early, 18) ^ (early >>> 3);
      const second = rotateRight(late, 17) ^ rotateRight(late, 19) ^ (late >>> 10);
      words[at] = words[at - 16]! + first + words[at - 7]! + second;
    }
    compress(state, words);
  }
  return bytesOf(state, false);
}

function compress(state: Int32Array, words: Int32Array): void {
  const held = state.slice();
  for (let step = 0; step < 64; step++) {
    const [a, e] = [held[0]!, held[4]!];
    const choice = (e & held[5]!) ^ (~e & held[6]!);
    const majority = (a & held[1]!) ^ (a & held[2]!) ^ (held[1]! & held[2]!);
    const spread = rotateRight(e, 6) ^ rotateRight(e, 11) ^ rotateRight(e, 25);
    const sum = held[7]! + spread + choice + CUBE_ROOTS[step]! + words[step]!;
    held.copyWithin(1, 0);
    held[4]! += sum;
    held[0] = sum + (rotateRight(a, 2) ^ rotateRight(a, 13) ^ rotateRight(a, 22)) + majority;
  }
  for (const [at, word] of held.entries()) state[at]! += word;
}

/** The first 64 of them end at 311, which is below 19². */
const PRIMES = Array.from({ length: 310 }, (_, at) => at + 2).filter((number) =>
  [2, 3, 5, 7, 11, 13, 17].every((factor) => number === factor || number % factor !== 0),
);
const CUBE_ROOTS = Int32Array.from(PRIMES, (prime) => (Math.cbrt(prime) % 1) * 2 ** 32);

function rotateRight(word: number, bits: number): number {
  return (word >>> bits) | (word << (32 - bits));
}

/** Blocks of 64 bytes: the message, a set bit, zeros, and the message's length in bits. */
function padded(bytes: Uint8Array, isLittleEndian: boolean): DataView {
  const blocks = new Uint8Array(Math.ceil((bytes.length + 9) / 64) * 64);
  blocks.set(bytes);
  blocks[bytes.length] = 0x80;
  const view = new DataView(blocks.buffer);
  view.setBigUint64(blocks.length - 8, BigInt(bytes.length) * 8n, isLittleEndian);
  return view;
}

function bytesOf(words: Int32Array, isLittleEndian: boolean): Uint8Array {
  const view = new DataView(new ArrayBuffer(4 * words.length));
  for (const [at, word] of words.entries()) view.setInt32(4 * at, word, isLittleEndian);
  return new Uint8Array(view.buffer);
}

const P1 = 0x9e37_79b1_85eb_ca87n;
const P2 = 0xc2b2_ae3d_27d4_eb4fn;
const P3 = 0x1656_67b1_9e37_79f9n;
const P4 = 0x85eb_ca77_c2b2_ae63n;
const P5 = 0x27d4_eb2f_1656_67c5n;

/** With the seed 0, the highest byte first. Source: Collet, "xxHash fast digest algorithm", XXH64. */
export function xxh64(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let at = length - (length % 32);
  let hash = (at === 0 ? P5 : stripesOf(view, at)) + BigInt(length);
  for (; at + 8 <= length; at += 8)
    hash = rotateLeft(hash ^ absorbed(0n, view.getBigUint64(at, true)), 27n) * P1 + P4;
  for (; at + 4 <= length; at += 4)
    hash = rotateLeft(hash ^ (BigInt(view.getUint32(at, true)) * P1), 23n) * P2 + P3;
  for (; at < length; at++) hash = rotateLeft(hash ^ (BigInt(bytes[at]!) * P5), 11n) * P1;
  const digest = new DataView(new ArrayBuffer(8));
  digest.setBigUint64(0, folded(folded(folded(hash, 33n) * P2, 29n) * P3, 32n));
  return new Uint8Array(digest.buffer);
}

function stripesOf(view: DataView, end: number): bigint {
  const lanes = [P1 + P2, P2, 0n, -P1];
  for (let at = 0; at < end; at += 8)
    lanes[(at / 8) % 4] = absorbed(lanes[(at / 8) % 4]!, view.getBigUint64(at, true));
  let hash = [1n, 7n, 12n, 18n].reduce((sum, bits, at) => sum + rotateLeft(lanes[at]!, bits), 0n);
  for (const lane of lanes) hash = (hash ^ absorbed(0n, lane)) * P1 + P4;
  return hash;
}

function absorbed(lane: bigint, word: bigint): bigint {
  return rotateLeft(lane + word * P2, 31n) * P1;
}

/** Takes the low 64 bits first, as `folded` does, so callers let their products overflow. */
function rotateLeft(wide: bigint, bits: bigint): bigint {
  const word = BigInt.asUintN(64, wide);
  return BigInt.asUintN(64, word << bits) | (word >> (64n - bits));
}

function folded(wide: bigint, bits: bigint): bigint {
  const word = BigInt.asUintN(64, wide);
  return word ^ (word >> bits);
}
