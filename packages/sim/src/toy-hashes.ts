import { concatBytes } from "@kvs/codec/internal";
import { type Hashes } from "@kvs/env";
import { hashBytes } from "./trace-hash.ts";

/**
 * Hashes with the shape of SHA-256 and none of its security. They are fast, the same on every platform, and change with
 * every byte of their input. For simulations only.
 */
export const toyHashes: Hashes = {
  sha256: (...parts) => digest(0, parts),
  hmacSha256: (key, ...parts) => digest(1, [digest(2, [key]), ...parts]),
  areEqual: (left, right) =>
    left.length === right.length && left.every((byte, at) => byte === right[at]),
  pbkdf2Sha256: (password, salt, iterations) =>
    Promise.resolve(digest(3 + iterations, [digest(2, [password]), salt])),
};

function digest(seed: number, parts: Uint8Array[]): Uint8Array {
  const input = concatBytes(parts);
  const result = new Uint8Array(32);
  const view = new DataView(result.buffer);
  for (let word = 0; word < 8; word++) {
    view.setUint32(4 * word, hashBytes(input, Math.imul(8 * seed + word + 1, 0x9e3779b9)));
  }
  return result;
}
