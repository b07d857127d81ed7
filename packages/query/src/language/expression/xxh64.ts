/** A hash function of `$hash`. */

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
