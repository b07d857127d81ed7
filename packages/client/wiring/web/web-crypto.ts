/**
 * Chance and hashes on a web platform. `crypto.subtle` cannot give the hashes: its calls are asynchronous, and a page
 * that came over plain HTTP does not have it. It only speeds up PBKDF2.
 */
import { concatBytes } from "@kvs/codec/internal";
import { type Hashes, type Random } from "@kvs/env";
import { hmac } from "@noble/hashes/hmac.js";
import { pbkdf2Async } from "@noble/hashes/pbkdf2.js";
import { sha256 } from "@noble/hashes/sha2.js";

/** A client draws pauses, ids and nonces: few numbers, and far less than the 64 KiB that one call may fill. */
export const webRandom: Random = {
  fill: (target) => crypto.getRandomValues(target as Uint8Array<ArrayBuffer>),
  nextUint32: () => crypto.getRandomValues(new Uint32Array(1))[0]!,
  nextFloat: () => (webRandom.nextUint32() + (webRandom.nextUint32() >>> 11) / 2 ** 21) / 2 ** 32,
  below: (bound) => Math.floor(webRandom.nextFloat() * bound),
  chance: (probability) => webRandom.nextFloat() < probability,
  split: () => webRandom,
};

export const webHashes: Hashes = {
  sha256: (...parts) => sha256(concatBytes(parts)),
  hmacSha256: (key, ...parts) => hmac(sha256, key, concatBytes(parts)),
  areEqual: (left, right) =>
    left.length === right.length &&
    left.reduce((differing, byte, at) => differing | (byte ^ right[at]!), 0) === 0,
  async pbkdf2Sha256(password, salt, iterations) {
    const { subtle } = crypto as Partial<typeof crypto>;
    if (subtle === undefined) return pbkdf2Async(sha256, password, salt, { c: iterations });
    const key = await subtle.importKey("raw", password.slice(), "PBKDF2", false, ["deriveBits"]);
    const method = { name: "PBKDF2", hash: "SHA-256", salt: salt.slice(), iterations };
    return new Uint8Array(await subtle.deriveBits(method, key, 256));
  },
};
