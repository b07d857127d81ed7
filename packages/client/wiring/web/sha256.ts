/**
 * SHA-256 (FIPS 180-4), and HMAC and PBKDF2 with it. A library's would add 2 KB more to every page. It hashes only what a
 * login needs, and no branch or index in it depends on the values of those bytes.
 */
import { concatBytes } from "@kvs/codec/internal";
import { type Clock, yieldTurn } from "@kvs/env/internal";

const BLOCK_BYTES = 64;
const [INNER_PAD, OUTER_PAD] = [0x36, 0x5c];
/** A few milliseconds of PBKDF2, after which the page gets a turn. */
const ITERATIONS_PER_TURN = 4096;

export function sha256(message: Uint8Array): Uint8Array {
  const padded = new Uint8Array((message.length + 72) & -BLOCK_BYTES);
  padded.set(message);
  padded[message.length] = 0x80;
  new DataView(padded.buffer).setBigUint64(padded.length - 8, BigInt(8 * message.length));
  return bytesOf(stateAfter(padded));
}

/** RFC 2104. */
export function hmacSha256(key: Uint8Array, message: Uint8Array): Uint8Array {
  const inner = sha256(concatBytes([padKey(key, INNER_PAD), message]));
  return sha256(concatBytes([padKey(key, OUTER_PAD), inner]));
}

/**
 * RFC 8018, section 5.2, for a key of one block. Each iteration hashes a padded key and the previous result, twice. The padded
 * keys are hashed once, and the rest stays in words: a server waits only ten seconds for the proof.
 */
export async function pbkdf2InTurns(
  clock: Clock,
  password: Uint8Array,
  salt: Uint8Array,
  iterations: number,
): Promise<Uint8Array> {
  const starts = [INNER_PAD, OUTER_PAD].map((pad) => stateAfter(padKey(password, pad)));
  const words = wordsAt(hmacSha256(password, concatBytes([salt, Uint8Array.of(0, 0, 0, 1)])), 0);
  words[8] = 1 << 31; // the padding of a message of 96 bytes
  words[15] = 8 * 96;
  const key = words.slice(0, 8);
  const state = new Int32Array(8);
  for (let done = 1; done < iterations; done++) {
    for (const start of starts) {
      state.set(start);
      compress(state, words);
      words.set(state);
    }
    for (let at = 0; at < 8; at++) key[at]! ^= state[at]!;
    if (done % ITERATIONS_PER_TURN === 0) await yieldTurn(clock);
  }
  return bytesOf(key);
}

function padKey(key: Uint8Array, pad: number): Uint8Array {
  const block = new Uint8Array(BLOCK_BYTES);
  block.set(key.length > BLOCK_BYTES ? sha256(key) : key);
  return block.map((byte) => byte ^ pad);
}

function stateAfter(blocks: Uint8Array): Int32Array {
  const state = INITIAL_STATE.slice();
  for (let at = 0; at < blocks.length; at += BLOCK_BYTES) compress(state, wordsAt(blocks, at));
  return state;
}

/** The words of a block, with room for the rest of their schedule. */
function wordsAt(bytes: Uint8Array, offset: number): Int32Array {
  const words = new Int32Array(64);
  for (const [at, byte] of bytes.subarray(offset, offset + BLOCK_BYTES).entries()) {
    words[at >> 2]! |= byte << (24 - 8 * (at & 3));
  }
  return words;
}

function bytesOf(words: Int32Array): Uint8Array {
  return new Uint8Array(32).map((_, at) => words[at >> 2]! >> (24 - 8 * (at & 3)));
}

/** Section 6.2.2. The first 16 words stay as they are. */
function compress(state: Int32Array, words: Int32Array): void {
  let [a, b, c, d, e, f, g, h] = state as unknown as EightWords;
  for (let t = 0; t < 64; t++) {
    if (t >= 16) words[t] = nextWord(words, t);
    const choice = (e & f) ^ (~e & g);
    const majority = (a & b) ^ (a & c) ^ (b & c);
    const sigma1 = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25);
    const sum = (h + sigma1 + choice + ROUND_CONSTANTS[t]! + words[t]!) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + sum) | 0;
    d = c;
    c = b;
    b = a;
    a = (sum + (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + majority) | 0;
  }
  [a, b, c, d, e, f, g, h].forEach((word, at) => (state[at]! += word));
}

type EightWords = [number, number, number, number, number, number, number, number];

function nextWord(words: Int32Array, t: number): number {
  const early = words[t - 15]!;
  const late = words[t - 2]!;
  const sigma0 = rotate(early, 7) ^ rotate(early, 18) ^ (early >>> 3);
  const sigma1 = rotate(late, 17) ^ rotate(late, 19) ^ (late >>> 10);
  return (words[t - 16]! + sigma0 + words[t - 7]! + sigma1) | 0;
}

function rotate(word: number, bits: number): number {
  return (word >>> bits) | (word << (32 - bits));
}

const PRIMES: number[] = [];
for (let candidate = 2; PRIMES.length < 64; candidate++) {
  if (PRIMES.every((prime) => candidate % prime !== 0)) PRIMES.push(candidate);
}

/** The first 32 bits of the fractions of roots (sections 4.2.2 and 5.3.3). A double has 18 more, so rounding does not reach them. */
const ROUND_CONSTANTS = Int32Array.from(PRIMES, (prime) => Math.cbrt(prime) * 2 ** 32);
const INITIAL_STATE = Int32Array.from(PRIMES.slice(0, 8), (prime) => Math.sqrt(prime) * 2 ** 32);
